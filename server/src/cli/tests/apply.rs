//! `apply` when something goes wrong on the way, and what it makes of unusual manifests.

use ipledger_core::api::names::ADDRESS_PROTECTION;
use ipledger_core::store::ListOptions;

use super::*;

/// This many claims in one file.
fn claims(count: usize) -> File {
    let one = |n: usize| CLAIM.replace("web", &format!("c{n:03}"));
    file(&(0..count).map(one).collect::<Vec<_>>().join("---\n"))
}

async fn count(bench: &Bench) -> usize {
    let options = ListOptions::default();
    let page = bench.store.list(Kind::IPAddressClaim, &options).await;
    page.unwrap().items.len()
}

#[tokio::test]
async fn output_that_nobody_reads_stops_no_work_and_fails_at_the_end() {
    let mut bench = Bench::new().await;
    let manifest = claims(100);
    bench.terminal.close_output();
    assert_eq!(bench.run(&["apply", "-f", &manifest.path]).await, 1);
    assert_eq!(count(&bench).await, 100);
    assert!(
        bench.err.text().contains("the output cannot be written"),
        "{}",
        bench.err.text()
    );
    assert_eq!(bench.run(&["delete", "-f", &manifest.path]).await, 1);
    assert_eq!(count(&bench).await, 0);
}

#[tokio::test]
async fn what_was_not_tried_is_reported_when_the_server_goes() {
    let mut bench = Bench::new().await;
    // Nobody listens there.
    let gone = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let server = format!("http://{}", gone.local_addr().unwrap());
    drop(gone);
    bench.client = Client::new(&server).unwrap();
    assert_eq!(bench.run(&["apply", "-f", &claims(100).path]).await, 8);
    let (out, err) = (bench.out.text(), bench.err.text());
    let not_tried = out.lines().filter(|l| l.ends_with(" not tried")).count();
    assert!(not_tried > 0, "{err}");
    assert_eq!(not_tried, out.lines().count(), "{out}");
    assert_eq!(not_tried + err.lines().count(), 100, "{out}{err}");
    assert!(
        out.ends_with("ipaddressclaim/default/c099 not tried\n"),
        "{out}"
    );
}

#[tokio::test]
async fn what_get_prints_changes_nothing_when_it_is_applied() {
    let mut bench = Bench::new().await;
    bench.run(&["apply", "-f", &file(CLAIM).path]).await;
    // One that `apply` has not made, with fields of others and a status.
    let other = Key::claim("default", "other");
    let value = json!({"apiVersion": Kind::IPAddressClaim.api_version(), "kind": "IPAddressClaim",
        "metadata": {"namespace": "default", "name": "other"}});
    let object = Object::from_value(value).unwrap();
    bench.store.create(object).await.unwrap();
    bench
        .change(&other, Part::Main, |c| {
            c.metadata.add_finalizer("example.com/hold");
        })
        .await;
    bench
        .change(&other, Part::Status, |c| {
            let status = json!({"phase": "Pending"});
            c.fields.insert("status".to_owned(), status);
        })
        .await;
    let before = (bench.stored(&web()).await, bench.stored(&other).await);
    for words in [
        vec!["get", "claim", "web", "-o", "yaml"],
        vec!["get", "claim", "other", "-o", "json"],
        vec!["get", "claims", "-o", "yaml"],
    ] {
        (bench.terminal, bench.out, bench.err) = captured();
        assert_eq!(bench.run(&words).await, 0);
        let printed = file(&bench.out.text());
        (bench.terminal, bench.out, bench.err) = captured();
        let code = bench.run(&["apply", "-f", &printed.path]).await;
        assert_eq!(code, 0, "{}", bench.err.text());
        let out = bench.out.text();
        assert!(out.lines().all(|l| l.ends_with(" unchanged")), "{out}");
        let says_so = bench.err.text().matches("`status`").count();
        assert_eq!(says_so, usize::from(!words.contains(&"web")));
    }
    let after = (bench.stored(&web()).await, bench.stored(&other).await);
    assert_eq!(before, after);
}

#[tokio::test]
async fn a_class_with_15000_ranges_is_applied() {
    let mut bench = Bench::new().await;
    let ranges = |n: usize| {
        let items = (0..n).map(|i| format!("    - 10.{}.{}.0/24\n", i / 256, i % 256));
        file(&format!(
            "apiVersion: local.sdn.cozystack.io/v1alpha1\nkind: IPAddressClass\nmetadata:\n  name: c\n\
             spec:\n  provisioner: range.drivers.local.sdn.cozystack.io\n  parameters:\n    addresses:\n{}",
            items.collect::<String>()
        ))
    };
    let (many, more) = (ranges(15_000), ranges(15_001));
    assert_eq!(bench.run(&["apply", "-f", &many.path]).await, 0);
    assert_eq!(bench.run(&["apply", "-f", &many.path]).await, 0);
    assert_eq!(bench.run(&["apply", "-f", &more.path]).await, 0);
    assert_eq!(
        bench.out.text(),
        "ipaddressclass/c created\nipaddressclass/c unchanged\nipaddressclass/c configured\n"
    );
    assert_eq!(bench.err.text(), "");
}

#[tokio::test]
async fn a_class_that_its_driver_will_refuse_is_warned_of_and_applied() {
    let mut bench = Bench::new().await;
    let class = file(
        "apiVersion: local.sdn.cozystack.io/v1alpha1\nkind: IPAddressClass\nmetadata:\n  name: c\n\
         spec:\n  provisioner: range.drivers.local.sdn.cozystack.io\n  parameters: {adresses: [192.0.2.1]}\n",
    );
    let of_another = file(
        "apiVersion: local.sdn.cozystack.io/v1alpha1\nkind: IPAddressClass\nmetadata:\n  name: d\n\
         spec:\n  provisioner: example.com/other\n  parameters: {adresses: [192.0.2.1]}\n",
    );
    assert_eq!(
        bench.run(&["apply", "-f", &class.path, "--dry-run"]).await,
        0
    );
    assert_eq!(bench.run(&["apply", "-f", &class.path]).await, 0);
    assert_eq!(
        bench.run(&["apply", "-f", &class.path, "-o", "json"]).await,
        0
    );
    assert_eq!(bench.run(&["apply", "-f", &of_another.path]).await, 0);
    let err = bench.err.text();
    let lines: Vec<&str> = err.lines().collect();
    assert_eq!(lines.len(), 3, "{err}");
    let start = "ipaddressclass/c: InvalidParameters: unknown parameter `adresses`";
    for line in &lines[..2] {
        assert!(line.starts_with(&format!("warning: {start}")), "{line}");
    }
    let json: Value = serde_json::from_str(lines[2]).unwrap();
    assert!(
        json["warning"].as_str().unwrap().starts_with(start),
        "{json}"
    );
}

fn address(labels: &Value, more: &Value) -> Value {
    let mut address = json!({"apiVersion": Kind::IPAddress.api_version(), "kind": "IPAddress",
        "metadata": {"name": "ip-192-0-2-7", "labels": labels}, "spec": more});
    address["spec"]["address"] = json!("192.0.2.7");
    address["spec"]["className"] = json!("c");
    address
}

/// Applies an address; what is said of it, and what is stored then.
async fn apply(bench: &mut Bench, manifest: &Value) -> (String, Value) {
    (bench.terminal, bench.out, bench.err) = captured();
    let code = bench
        .run(&["apply", "-f", &file(&manifest.to_string()).path])
        .await;
    assert_eq!(code, 0, "{}", bench.err.text());
    let said = bench
        .out
        .text()
        .split_whitespace()
        .last()
        .unwrap()
        .to_owned();
    (
        said,
        bench.stored(&Key::address("ip-192-0-2-7")).await.to_value(),
    )
}

#[tokio::test]
async fn a_line_that_leaves_the_manifest_leaves_the_object_and_what_others_wrote_stays() {
    let reserved =
        json!({"claimRef": {"namespace": "n", "name": "gone"}, "reclaimPolicy": "Delete"});
    let first = address(&json!({"x": "1", "y": "2"}), &reserved);
    for made_by in ["ipledger apply", "a create", "kubectl apply"] {
        let mut bench = Bench::new().await;
        let mut object = Object::from_value(first.clone()).unwrap();
        let key = object.key();
        if made_by == "kubectl apply" {
            let last = (crate::api::LAST_APPLIED.to_owned(), first.to_string());
            object.metadata.annotations.extend([last]);
        }
        match made_by {
            "ipledger apply" => assert_eq!(apply(&mut bench, &first).await.0, "created"),
            _ => drop(bench.store.create(object).await.unwrap()),
        }
        let others = |object: &mut Object| {
            object.fields["spec"]["claimRef"]["uid"] = json!("u");
            object.metadata.add_finalizer("example.com/hold");
            object
                .metadata
                .labels
                .insert("z".to_owned(), "3".to_owned());
        };
        bench.change(&key, Part::Main, others).await;
        if made_by != "kubectl apply" {
            let (said, stored) = apply(&mut bench, &first).await;
            assert_eq!(
                (&*said, &stored["spec"]["claimRef"]["uid"]),
                ("unchanged", &json!("u"))
            );
        }
        let second = address(&json!({"x": "4"}), &json!({}));
        let (said, stored) = apply(&mut bench, &second).await;
        assert_eq!(said, "configured");
        let left = address(
            &json!({"x": "4", "z": "3"}),
            &json!({"reclaimPolicy": "Retain"}),
        );
        assert_eq!(stored["spec"], left["spec"], "{made_by}");
        assert_eq!(
            stored["metadata"]["labels"], left["metadata"]["labels"],
            "{made_by}"
        );
        assert_eq!(
            stored["metadata"]["finalizers"],
            json!(["example.com/hold"])
        );
        assert_eq!(
            apply(&mut bench, &second).await,
            ("unchanged".to_owned(), stored)
        );
    }
}

#[tokio::test]
async fn a_finalizer_of_the_ledger_stays_although_a_manifest_has_brought_it() {
    let mut bench = Bench::new().await;
    let plain = address(&json!({"x": "1"}), &json!({}));
    let mut printed = plain.clone();
    printed["metadata"]["finalizers"] = json!([ADDRESS_PROTECTION, "example.com/hold"]);
    apply(&mut bench, &printed).await;
    let (_, stored) = apply(&mut bench, &plain).await;
    assert_eq!(
        stored["metadata"]["finalizers"],
        json!([ADDRESS_PROTECTION])
    );
}

#[tokio::test]
async fn the_first_manifest_of_a_class_replaces_its_parameters() {
    let mut bench = Bench::new().await;
    let class = |parameters: Value| {
        json!({"apiVersion": Kind::IPAddressClass.api_version(), "kind": "IPAddressClass",
        "metadata": {"name": "c"}, "spec": {"provisioner": "example.com/p", "parameters": parameters}})
    };
    let made = Object::from_value(class(json!({"a": 1, "misspelt": 2}))).unwrap();
    bench.store.create(made).await.unwrap();
    let manifest = file(&class(json!({"a": 1})).to_string());
    assert_eq!(bench.run(&["apply", "-f", &manifest.path]).await, 0);
    assert_eq!(
        bench.stored(&Key::class("c")).await.fields["spec"]["parameters"],
        json!({"a": 1})
    );
}
