//! `import aws`: adopts the elastic IPs that an account has already. It only reads at AWS.

use ipledger_core::api::{IPAddressClass, IPAddressClassSpec, IPAddressSpec};
use ipledger_core::net::Ip;
use ipledger_core::store::{ReadAt, Store, StoreError, StoreExt};
use ipledger_drivers::provider::{AWS, Failure, Reservation};

use crate::cli::args::provider::ImportAwsArgs;
use crate::cli::exit::{CliError, Exit};
use crate::cli::output::Terminal;
use crate::cli::reserve::record;
use crate::kubernetes;
use crate::providers::ec2::Ec2;

enum Outcome {
    Adopted,
    Known,
    Left(String),
}

/// # Errors
/// AWS or the ledger does not answer, the class does not fit, or an address was left alone (exit code 10).
pub(in crate::cli) async fn run(
    args: ImportAwsArgs,
    terminal: &mut Terminal,
) -> Result<(), CliError> {
    let store = kubernetes::open(&args.cluster.into(), "ipledger").await?;
    let class = choose(store.list_all::<IPAddressClassSpec>().await?, &args.class)?;
    let ec2 = Ec2::new(args.account.region, args.account.endpoint_url)
        .await
        .map_err(CliError::Usage)?;
    let all = ec2.all().await.map_err(|e| match e.failure {
        Failure::Denied => CliError::Ledger(Exit::Unauthorised, e.to_string()),
        _ => CliError::unavailable(e),
    })?;
    let cluster = args.cluster_id.as_deref();
    let (mut adopted, mut known, mut left) = (0, 0, 0);
    for found in select(all, &args.only)? {
        let line = format!("{}  {}", found.address, found.id);
        match adopt(&*store, &found, &class, cluster, args.dry_run).await? {
            Outcome::Known => known += 1,
            Outcome::Adopted => {
                adopted += 1;
                let state = user(&found).map_or_else(
                    || "free for claims".to_owned(),
                    |user| format!("in use by {user}"),
                );
                terminal.line(&format!("{line}  {state}"))?;
            }
            Outcome::Left(reason) => {
                left += 1;
                terminal.warn(&format!("{line}: {reason}"));
            }
        }
    }
    let done = if args.dry_run {
        "would be adopted"
    } else {
        "adopted"
    };
    terminal.line(&format!(
        "{adopted} {done} into class {}, {known} in the ledger already, {left} left alone",
        args.class
    ))?;
    match left {
        0 => Ok(()),
        _ => Err(CliError::Reported(Exit::Found)),
    }
}

fn choose(classes: Vec<IPAddressClass>, name: &str) -> Result<IPAddressClass, CliError> {
    let fits =
        |class: &IPAddressClass| class.metadata.name == name && class.spec.provisioner == AWS.name;
    classes.into_iter().find(fits).ok_or_else(|| {
        CliError::Usage(format!("there is no class {name} with the provisioner {}; create it, or name another one in --class", AWS.name))
    })
}

fn select(mut all: Vec<Reservation>, only: &[String]) -> Result<Vec<Reservation>, CliError> {
    let is = |one: &Reservation, word: &String| [&one.id, &one.address].contains(&word);
    if let Some(word) = only
        .iter()
        .find(|word| !all.iter().any(|one| is(one, word)))
    {
        return Err(CliError::Missing(format!(
            "this account has no elastic IP {word} in this region; nothing was imported"
        )));
    }
    all.retain(|one| only.is_empty() || only.iter().any(|word| is(one, word)));
    all.sort_by_key(Reservation::ip);
    Ok(all)
}

fn user(found: &Reservation) -> Option<&str> {
    let Some(used) = &found.attachment else {
        // It was allocated for somebody, and must not fall to the next claim of anybody.
        return found.keeper().map(|_| "a claim that the ledger has lost");
    };
    Some(if used.interface.is_empty() {
        &used.id
    } else {
        &used.interface
    })
}

async fn adopt(
    store: &dyn Store,
    found: &Reservation,
    class: &IPAddressClass,
    cluster: Option<&str>,
    dry_run: bool,
) -> Result<Outcome, StoreError> {
    let mut address = match Ip::parse(&found.address) {
        Ok(_) if found.id.is_empty() => {
            return Ok(Outcome::Left("it has no allocation id".to_owned()));
        }
        Ok(ip) => record(ip, &class.metadata.name),
        Err(e) => return Ok(Outcome::Left(e.to_string())),
    };
    // The reclaim policy stays Retain: under Delete the ledger would forget an address that is still paid for.
    address.spec.in_use_by = user(found).unwrap_or_default().to_owned();
    if found.owner.is_some() {
        // The driver must remove the tags before the object goes, or its sweep would release the address.
        address.metadata.add_finalizer(AWS.finalizer);
    }
    let source = address.spec.source.get_or_insert_default();
    source.provider_ref.get_or_insert_default().id = found.id.clone();
    if let Some(there) = store
        .find::<IPAddressSpec>(&address.key(), ReadAt::Latest)
        .await?
    {
        return Ok(match there.spec.source == address.spec.source {
            true => Outcome::Known,
            false => Outcome::Left(format!(
                "the ledger has this IP from another source; see `ipledger describe address {}`",
                found.address
            )),
        });
    }
    if let Some(other) = found.keeper().filter(|other| Some(*other) != cluster) {
        return Ok(Outcome::Left(format!(
            "it is tagged for cluster {other}; if that is this one, add --cluster-id {other}"
        )));
    }
    if dry_run {
        return Ok(Outcome::Adopted);
    }
    match store.create_resource(&address).await {
        Err(StoreError::AlreadyExists { .. }) => Ok(Outcome::Known),
        created => created.map(|_| Outcome::Adopted),
    }
}
