//! `ipledger gc`: addresses of blocks that nobody has any more.

use std::collections::BTreeSet;
use std::net::IpAddr;
use std::path::Path;
use std::time::{Duration, SystemTime};

use ipledger_core::api::{IPHolderSpec, Key, Kind, NodeSpec, Timestamp};
use ipledger_core::gc::LiveList;
use ipledger_core::net::Ip;

use super::args::GcArgs;
use super::client::Client;
use super::exit::CliError;
use super::output::Terminal;
use super::table;
use crate::ipam::{LeakReport, LeaksReport};

/// How often a node is read again because somebody else has written to it.
const ATTEMPTS: usize = 16;
/// Less than the default grace, so that a file which nobody renews releases nothing.
const OLDEST_LIST: Duration = Duration::from_secs(600);
/// The clock of a file server may be ahead by this much.
const AHEAD: Duration = Duration::from_secs(10);
/// The times of files lag behind the clock by less than this.
const FILE_TICK: Duration = Duration::from_millis(20);

/// Shows what leaks, or hands over what lives on a node.
///
/// # Errors
/// The file cannot be read or names no address; there is no such node; the server refuses or cannot be reached.
pub(super) async fn run(
    client: &Client,
    args: GcArgs,
    terminal: &mut Terminal,
) -> Result<(), CliError> {
    match (args.node, args.valid_file) {
        (Some(node), Some(file)) => hand_over(client, &node, &file, terminal).await,
        _ => show(client, terminal).await,
    }
}

async fn show(client: &Client, terminal: &mut Terminal) -> Result<(), CliError> {
    let report: LeaksReport = client.report("leaks", &[]).await?;
    if report.leaks.is_empty() {
        return terminal.line("every address that is held has somebody who lives, or may");
    }
    let rows = report.leaks.into_iter().map(|leak| {
        let (ips, when) = (leak.ips.join(", "), when(&leak));
        [leak.node, leak.handle, ips, leak.reason, when]
    });
    let columns = ["NODE", "HANDLE", "ADDRESSES", "WHY", "RELEASED"];
    terminal.print(&table::plain(&columns, rows))?;
    let uptime = seconds(report.uptime_seconds);
    terminal.line(&format!("\nthe collector has looked for {uptime}"))
}

/// When the addresses of a leak are released, for people.
pub(super) fn when(leak: &LeakReport) -> String {
    match leak.released_in_seconds {
        Some(0) if leak.waits_for_list => "with the next list of its host".to_owned(),
        Some(0) => "now".to_owned(),
        Some(left) => format!("in {}", seconds(left)),
        None => "never (leakGraceSeconds is 0)".to_owned(),
    }
}

fn seconds(count: u64) -> String {
    humantime::format_duration(Duration::from_secs(count)).to_string()
}

async fn hand_over(
    client: &Client,
    node: &str,
    file: &Path,
    terminal: &mut Terminal,
) -> Result<(), CliError> {
    let text = std::fs::read_to_string(file)
        .map_err(|e| CliError::Usage(format!("{}: {e}", file.display())))?;
    let written = written(file);
    let age = written.and_then(|time| time.elapsed().ok());
    let outdated = |when: &str| {
        let file = file.display();
        CliError::Usage(format!(
            "{file} was written {when}, and lacks what has started since; write it anew before each call"
        ))
    };
    if let Some(age) = age.filter(|age| *age > OLDEST_LIST) {
        return Err(outdated(&format!("{} ago", seconds(age.as_secs()))));
    }
    // Otherwise a file that nobody renews would never be too old.
    if written.is_some_and(|time| time > SystemTime::now() + AHEAD) {
        return Err(outdated("before the clock was set back"));
    }
    let ips = addresses(&text);
    // With a port it is rather part of an error message.
    let has_loopback = text
        .split("127.0.0.1")
        .skip(1)
        .any(|rest| !rest.starts_with(':'));
    if ips.is_empty() && !has_loopback {
        // A host always has one. Releasing all because a command has failed would be wrong.
        let message = format!(
            "{} names no address; has the command that wrote it failed?",
            file.display()
        );
        return Err(CliError::Usage(message));
    }
    let count = ips.len();
    for _ in 0..ATTEMPTS {
        let holder = Key::cluster(Kind::IPHolder, node);
        let holder = client.find_as::<IPHolderSpec>(&holder).await?;
        let key = Key::cluster(Kind::Node, node);
        let Some(mut found) = client.find_as::<NodeSpec>(&key).await? else {
            let message = format!("there is no node {node}; see `ipledger get nodes`");
            return Err(CliError::Missing(message));
        };
        let now = Timestamp::from(SystemTime::now());
        // A time in the future is from before the clock was corrected.
        let last = LiveList::handed_over(&found).filter(|last| *last <= now);
        if written.is_some_and(|written| Some(Timestamp::from(written + FILE_TICK)) < last) {
            return Err(outdated("before the last list was handed over"));
        }
        LiveList::hand_over(&mut found, holder.as_ref(), ips.clone(), now);
        match client.replace_as(&found).await {
            Ok(_) => return terminal.line(&format!("{count} addresses live on {node}")),
            Err(e) if e.code() == 409 => {}
            Err(e) => return Err(e.into()),
        }
    }
    let message = format!("others write to node {node} all the time; try again");
    Err(CliError::Taken(message))
}

/// When a regular file was written.
fn written(file: &Path) -> Option<SystemTime> {
    let metadata = file.metadata().ok().filter(|metadata| metadata.is_file())?;
    metadata.modified().ok()
}

/// Every address in a text, whatever stands around them. Where it is not clear where one ends, all that could be meant count:
/// what is missed would be taken from somebody.
fn addresses(text: &str) -> BTreeSet<Ip> {
    let is_part = |c: char| c.is_ascii_hexdigit() || c == ':' || c == '.';
    let (mut found, mut before) = (BTreeSet::new(), None);
    // Some write `fd00\:\:7`.
    for piece in text.replace('\\', "").split_inclusive(|c| !is_part(c)) {
        let word = piece.trim_end_matches(|c| !is_part(c));
        // In `eth0:fd00::7` and `db:fd00::7`, the first part is a name.
        let is_in_a_name = |c: char| c.is_alphanumeric() || c == '-' || c == '_';
        let behind = word.split_once(':').map(|(_, behind)| behind);
        let behind = behind.filter(|rest| before.is_some_and(is_in_a_name) || begins_ipv6(rest));
        before = piece.chars().next_back();
        for word in behind.into_iter().chain([word]) {
            // A port or the name of an interface may follow, unless a prefix length does.
            let ahead = word
                .trim_end_matches(':')
                .rsplit_once(':')
                .filter(|_| before != Some('/'));
            let ahead = ahead.and_then(|(ip, _)| parse(ip));
            // A sentence may end here.
            let plain = [
                word,
                word.trim_end_matches('.'),
                word.trim_start_matches(':'),
            ];
            match plain
                .into_iter()
                .find_map(parse)
                .or(ahead.filter(IpAddr::is_ipv4))
            {
                Some(ip) => found.extend(ahead.into_iter().chain([ip]).filter_map(assignable)),
                None => found.extend(within(word)),
            }
        }
    }
    found
}

fn parse(word: &str) -> Option<IpAddr> {
    word.parse().ok()
}

fn assignable(ip: IpAddr) -> Option<Ip> {
    Ip::parse(&ip.to_canonical().to_string()).ok()
}

/// Whether a text begins as global and unique local IPv6 addresses do.
fn begins_ipv6(text: &str) -> bool {
    text.find(':') == Some(4) && text.starts_with(['2', '3', 'f', 'F'])
}

/// Everything in a word that can be read as an address.
fn within(word: &str) -> impl Iterator<Item = Ip> {
    let is_long = |part: &&str| part.contains("::") || part.matches(['.', ':']).count() >= 3;
    let starts = 0..word.len();
    let parts =
        starts.flat_map(|from| (from + 2..=word.len().min(from + 45)).map(move |to| (from, to)));
    let parts = parts.filter_map(|(from, to)| word.get(from..to));
    parts
        .filter(is_long)
        .filter_map(|part| Ip::parse(part).ok())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn addresses_are_found_in_whatever_a_command_prints() {
        let json = r#"[{"ifname":"eth0","address":"02:42:ac:11:00:02","addr_info":[{"local":"10.244.3.7","prefixlen":16},
            {"local":"fd00::7"}]}]"#;
        let found: Vec<String> = addresses(json).iter().map(Ip::to_string).collect();
        assert_eq!(found, ["10.244.3.7", "fd00::7"]);
        let table = "web  10.0.0.1/24,10.0.0.2  Up 12:30:01\n";
        assert_eq!(addresses(table).len(), 2);
        assert!(addresses("no such container, exit code 125").is_empty());
        assert!(addresses("inet 127.0.0.1/8").is_empty());
        for (text, ip) in [
            ("inet addr:10.244.1.0  Bcast:10.244.1.255", "10.244.1.0"),
            ("inet6 addr: fd00::7/64 Scope:Global", "fd00::7"),
            ("0.0.0.0:80->10.244.1.9:8080/tcp", "10.244.1.9"),
            ("IP4.ADDRESS[1]:10.244.1.9/22", "10.244.1.9"),
            ("IP6.ADDRESS[1]:fd00\\:\\:7/64", "fd00::7"),
            ("It is 10.244.1.9.", "10.244.1.9"),
            ("eth0:fd00::7", "fd00::7"),
            ("fd00::3081: up", "fd00::3081"),
            ("fd00::3081:80", "fd00::3081"),
            ("fd00::3098:eth0", "fd00::3098"),
            ("db:fd00::3090:8080", "fd00::3090"),
            ("::ffff:10.244.1.9", "10.244.1.9"),
            ("br-a:fd00::7 ens3:fd00::8", "fd00::8"),
            ("br-a:fd00::7 ens3:fd00::8", "fd00::7"),
            ("172.17.0.2172.18.0.3", "172.17.0.2"),
            ("172.17.0.2172.18.0.3", "172.18.0.3"),
            ("172.17.0.2fd00::7", "fd00::7"),
        ] {
            let ip = Ip::parse(ip).unwrap();
            assert!(
                addresses(text).contains(&ip),
                "{text}: {:?}",
                addresses(text)
            );
        }
    }
}
