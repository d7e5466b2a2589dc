//! Who may write which field.

use json_patch::merge;

use super::*;

/// Every part of the ownership table: a change of it, and who may make it.
#[tokio::test]
async fn each_field_is_written_by_its_owner_alone_whatever_the_method() {
    let world = World::new().await;
    let class = json!({"apiVersion": Kind::IPAddressClass.api_version(), "kind": "IPAddressClass",
        "metadata": {"name": "lan"}, "spec": {"provisioner": "example.com/x"}});
    let claim = json!({"apiVersion": Kind::IPAddressClaim.api_version(), "kind": "IPAddressClaim",
        "metadata": {"name": "web"}, "spec": {"className": "lan"}});
    let address = json!({"apiVersion": Kind::IPAddress.api_version(), "kind": "IPAddress",
        "metadata": {"name": "ip-192-0-2-7"}, "spec": {"address": "192.0.2.7", "className": "lan"}});
    for (kind, object) in [
        (Kind::IPAddressClass, class),
        (Kind::IPAddressClaim, claim),
        (Kind::IPAddress, address),
    ] {
        let (code, answer) = world
            .ask("owner", "POST", &path_of(kind, "a"), Some(&object))
            .await;
        assert_eq!(code, 201, "{answer}");
    }
    let claim = format!("{LOCAL}/namespaces/a/ipaddressclaims/web");
    let address = format!("{LOCAL}/ipaddresses/ip-192-0-2-7");
    let annotation = |name: &str| json!({"metadata": {"annotations": {name: "x"}}});
    let finalizer = |name: &str| json!({"metadata": {"finalizers": [name]}});
    let condition = |name: &str| {
        json!({"status": {"conditions": [{"type": name, "status": "True", "reason": "X", "message": "",
            "lastTransitionTime": "2026-01-01T00:00:00Z"}]}})
    };
    let owner_reference = json!({"metadata": {"ownerReferences": [
        {"apiVersion": "v1", "kind": "Pod", "name": "p", "uid": "u"}]}});
    let tenants = ["editor", "admin"].as_slice();
    let claim_status = format!("{claim}/status");
    let address_status = format!("{address}/status");
    for (path, change, writers) in [
        (
            &claim,
            annotation("local.sdn.cozystack.io/provisioner"),
            ["controller"].as_slice(),
        ),
        (
            &claim,
            annotation("local.sdn.cozystack.io/provisioning-status"),
            &["driver"],
        ),
        (&claim, annotation("example.com/team"), tenants),
        (
            &claim,
            finalizer("local.sdn.cozystack.io/claim-protection"),
            &["controller"],
        ),
        (
            &claim,
            finalizer("x.drivers.local.sdn.cozystack.io/y"),
            &["controller", "driver"],
        ),
        (
            &claim,
            finalizer("example.com/y"),
            &["editor", "admin", "driver"],
        ),
        (&claim, json!({"metadata": {"labels": {"a": "b"}}}), tenants),
        (&claim, json!({"spec": {"family": "IPv6"}}), tenants),
        (&claim, owner_reference.clone(), tenants),
        (
            &claim_status,
            json!({"status": {"phase": "Pending"}}),
            &["controller"],
        ),
        (
            &address,
            json!({"spec": {"claimRef": {"namespace": "a", "name": "web"}}}),
            &["controller"],
        ),
        (&address, json!({"spec": {"className": "other"}}), &[]),
        (&address, json!({"spec": {"inUseBy": "printer"}}), &[]),
        (
            &address,
            annotation("local.sdn.cozystack.io/bound-by-core"),
            &["controller"],
        ),
        (&address, annotation("local.sdn.cozystack.io/reserved"), &[]),
        (
            &address,
            finalizer("local.sdn.cozystack.io/address-protection"),
            &["controller"],
        ),
        (
            &address,
            finalizer("x.drivers.local.sdn.cozystack.io/y"),
            &["driver"],
        ),
        (&address, owner_reference, &[]),
        (
            &address_status,
            json!({"status": {"phase": "Available"}}),
            &["controller"],
        ),
        (
            &address_status,
            json!({"status": {"phase": "Conflict"}}),
            &["driver"],
        ),
        (&address_status, condition("Bound"), &["controller"]),
        (
            &address_status,
            json!({"status": {"associatedTo": {"kind": "Service", "namespace": "a", "name": "s"}}}),
            &["driver"],
        ),
    ] {
        let (_, before) = world.ask("owner", "GET", path, None).await;
        world.only_these_write(writers, path, &change, true).await;
        if !path.ends_with("/status") {
            world.only_these_create(writers, path, &change).await;
        }
        // And the way back: who may not set a field may not remove it either.
        let (code, after) = world.ask("owner", "PATCH", path, Some(&change)).await;
        assert_eq!(code, 200, "{after}");
        if after == before {
            // The server drops the mark of a reservation that names no claim.
            continue;
        }
        let back = undo(&change, &before);
        world.only_these_write(writers, path, &back, false).await;
        assert_eq!(world.ask("owner", "PATCH", path, Some(&back)).await.0, 200);
    }
}

/// The merge patch that takes a change back.
fn undo(change: &Value, before: &Value) -> Value {
    match change.as_object().filter(|_| before.is_object()) {
        Some(fields) => {
            let back = |(name, value): (&String, _)| (name.clone(), undo(value, &before[name]));
            Value::Object(fields.iter().map(back).collect())
        }
        None => before.clone(),
    }
}

impl World {
    /// Each user tries a change with each method. A server-side apply removes no field that others have set, so it is
    /// tried only if the change `adds`.
    async fn only_these_write(&self, writers: &[&str], path: &str, change: &Value, adds: bool) {
        let path = format!("{path}?dryRun=All&fieldManager=test&force=true");
        let (_, mut object) = self.ask("owner", "GET", &path, None).await;
        merge(&mut object, change);
        let step = |part: &String| match &object[part] {
            Value::Null => json!({"op": "remove", "path": format!("/{part}")}),
            value => json!({"op": "add", "path": format!("/{part}"), "value": value}),
        };
        let steps = change.as_object().unwrap().keys().map(step).collect();
        let mut ways = vec![
            ("PUT", "json", &object),
            ("PATCH", "merge-patch+json", change),
            ("PATCH", "json-patch+json", &steps),
        ];
        ways.extend(adds.then_some(("PATCH", "apply-patch+yaml", &object)));
        for who in self.tokens.keys() {
            let may = *who == "owner" || writers.contains(who);
            for (method, form, body) in &ways {
                let (code, answer) = self.send(who, (method, form), &path, Some(body)).await;
                let right = if may { 200 } else { 403 };
                assert_eq!(
                    code, right,
                    "{who} {method} {form} {path} {change}: {answer}"
                );
            }
            let strategic = ("PATCH", "strategic-merge-patch+json");
            let (code, _) = self.send(who, strategic, &path, Some(change)).await;
            assert!([403, 415].contains(&code), "{who} {path}: {code}");
        }
    }

    /// Each user tries to create an object like the one at this path, with the change in it.
    async fn only_these_create(&self, writers: &[&str], path: &str, change: &Value) {
        let (_, like) = self.ask("owner", "GET", path, None).await;
        let mut object = json!({"apiVersion": like["apiVersion"], "kind": like["kind"],
            "metadata": {"name": "ip-192-0-2-8"}, "spec": like["spec"]});
        let is_address = like["kind"] == "IPAddress";
        if is_address {
            object["spec"]["address"] = json!("192.0.2.8");
        }
        merge(&mut object, change);
        // Whoever creates an address says what it is, and who owns it.
        let is_free = !change["spec"].is_null() || !change["metadata"]["ownerReferences"].is_null();
        let path = format!("{}?dryRun=All", path.rsplit_once('/').unwrap().0);
        for who in self.tokens.keys() {
            let may = match *who {
                "owner" => true,
                "driver" => is_address && (is_free || writers.contains(who)),
                "editor" | "admin" => writers.contains(who),
                _ => false,
            };
            let (code, answer) = self.ask(who, "POST", &path, Some(&object)).await;
            assert_eq!(
                code,
                if may { 201 } else { 403 },
                "{who} {object}: {answer}"
            );
        }
    }
}

#[tokio::test]
async fn a_service_that_is_called_status_is_no_way_to_a_status() {
    let world = World::new().await;
    let path = path_of(Kind::Service, "a");
    let service = |name: &str| {
        json!({"apiVersion": "v1", "kind": "Service", "metadata": {"name": name},
            "spec": {"type": "LoadBalancer"}, "status": {"loadBalancer": {"ingress": [{"ip": "192.0.2.9"}]}}})
    };
    for name in ["status", "web"] {
        let (code, answer) = world
            .ask("editor", "POST", &path, Some(&service(name)))
            .await;
        assert_eq!(code, 201, "{answer}");
        let status = format!("{path}/{name}/status");
        assert_eq!(
            world
                .ask("editor", "PUT", &status, Some(&service(name)))
                .await
                .0,
            403
        );
        let own = format!("{path}/{name}");
        let label = json!({"metadata": {"labels": {"a": "b"}}});
        assert_eq!(
            world.ask("editor", "PATCH", &own, Some(&label)).await.0,
            200
        );
    }
    let large = json!({"apiVersion": "v1", "kind": "Service", "metadata": {"name": "large",
        "annotations": {"a": "x".repeat(70_000)}}, "spec": {}});
    assert_eq!(
        world.ask("editor", "POST", &path, Some(&large)).await.0,
        403
    );
}

#[tokio::test]
async fn a_new_object_has_only_what_its_maker_may_write() {
    let world = World::new().await;
    let claim = json!({"apiVersion": Kind::IPAddressClaim.api_version(), "kind": "IPAddressClaim",
        "metadata": {"name": "web"}, "spec": {"className": "lan"}});
    let address = json!({"apiVersion": Kind::IPAddress.api_version(), "kind": "IPAddress",
        "metadata": {"name": "ip-192-0-2-7"}, "spec": {"address": "192.0.2.7", "className": "lan"}});
    let annotation = |name: &str| json!({"metadata": {"annotations": {name: "x"}}});
    let finalizer = |name: &str| json!({"metadata": {"finalizers": [name]}});
    let bound = json!({"spec": {"claimRef": {"namespace": "a", "name": "web", "uid": "u"}}});
    for (who, kind, object, with, expected) in [
        ("editor", Kind::IPAddressClaim, &claim, json!({}), 201),
        (
            "editor",
            Kind::IPAddressClaim,
            &claim,
            annotation("local.sdn.cozystack.io/provisioner"),
            403,
        ),
        (
            "editor",
            Kind::IPAddressClaim,
            &claim,
            annotation("local.sdn.cozystack.io/provisioning-status"),
            403,
        ),
        (
            "editor",
            Kind::IPAddressClaim,
            &claim,
            finalizer("local.sdn.cozystack.io/claim-protection"),
            403,
        ),
        (
            "editor",
            Kind::IPAddressClaim,
            &claim,
            finalizer("example.com/y"),
            201,
        ),
        (
            "editor",
            Kind::IPAddressClaim,
            &claim,
            json!({"status": {"phase": "Bound"}}),
            201,
        ),
        ("controller", Kind::IPAddressClaim, &claim, json!({}), 403),
        ("driver", Kind::IPAddressClaim, &claim, json!({}), 403),
        ("editor", Kind::IPAddress, &address, json!({}), 403),
        ("controller", Kind::IPAddress, &address, json!({}), 403),
        ("driver", Kind::IPAddress, &address, bound, 201),
        (
            "driver",
            Kind::IPAddress,
            &address,
            annotation("local.sdn.cozystack.io/bound-by-core"),
            403,
        ),
        (
            "driver",
            Kind::IPAddress,
            &address,
            finalizer("local.sdn.cozystack.io/address-protection"),
            403,
        ),
        (
            "driver",
            Kind::IPAddress,
            &address,
            finalizer("x.drivers.local.sdn.cozystack.io/y"),
            201,
        ),
    ] {
        let mut object = object.clone();
        merge(&mut object, &with);
        let path = format!("{}?dryRun=All", path_of(kind, "a"));
        let (code, answer) = world.ask(who, "POST", &path, Some(&object)).await;
        assert_eq!(code, expected, "{who} {object}: {answer}");
        assert!(answer["status"]["phase"].is_null(), "{answer}");
    }
}
