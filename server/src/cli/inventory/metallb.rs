//! MetalLB's pools (`IPAddressPool`, `AddressPool`, or the ConfigMap of old versions) and the Services that use them.

use std::collections::BTreeSet;

use ipledger_core::api::Key;
use ipledger_core::net::{Family, Ip, IpRange, RangeSet};
use ipledger_core::store::rules::{check_name, check_namespace};

use super::cells;
use super::model::{Entry, Fault, Inventory, Network, Place, Use};
use crate::cli::lines::{Node, Tree};
use crate::cli::manifest::split;

/// `avoidBuggyIPs` takes an exclusion for each /24, and a class has to fit into one object.
const MAX_AVOIDING: u128 = 1 << 20;

/// Reads manifests, or what `kubectl get -o yaml` or `-o json` prints.
pub(super) fn read(text: &str, file: &Place, namespace: &str, inventory: &mut Inventory) {
    let mut reader = Reader {
        file,
        namespace,
        inventory,
        has_content: false,
    };
    for (first_line, document) in split(text) {
        if let Some(node) = reader.parse(&document, first_line) {
            reader.object(&node);
        }
    }
    if !reader.has_content {
        let text = "there is no pool and no Service in it; save the output of \
                    `kubectl get ipaddresspools.metallb.io,services -A -o yaml`";
        inventory.findings.error(&file.line(1), text);
    }
    drop_vain_requests(inventory);
}

/// A pending Service often asks for an address that another one has.
fn drop_vain_requests(inventory: &mut Inventory) {
    let held = inventory
        .entries
        .iter()
        .filter(|entry| matches!(entry.used, Use::Claim(_)));
    let held: BTreeSet<Ip> = held.map(|entry| entry.ip).collect();
    let findings = &mut inventory.findings;
    inventory.entries.retain(|entry| match &entry.used {
        Use::Reserved(key) if held.contains(&entry.ip) => {
            let text = format!(
                "Service {}/{} asks for {}, which another one has; it is skipped",
                key.namespace, key.name, entry.ip
            );
            findings.warn(&entry.at, text);
            false
        }
        _ => true,
    });
}

struct Reader<'a> {
    file: &'a Place,
    namespace: &'a str,
    inventory: &'a mut Inventory,
    has_content: bool,
}

impl Reader<'_> {
    fn parse(&mut self, text: &str, first_line: u64) -> Option<Node> {
        let parsed = Node::parse(text, first_line);
        parsed
            .map_err(|e| self.note(Err((self.file.line(e.line), e.message))))
            .ok()
    }

    fn note(&mut self, outcome: Result<(), Fault>) {
        self.has_content = true;
        self.inventory.findings.errors.extend(outcome.err());
    }

    fn fault(&self, node: &Node, text: impl ToString) -> Fault {
        (self.file.line(node.line), text.to_string())
    }

    fn object(&mut self, node: &Node) {
        let (metadata, spec) = (
            node.get("metadata").unwrap_or(node),
            node.get("spec").unwrap_or(node),
        );
        let outcome = match node.get("kind").and_then(Node::text) {
            Some("IPAddressPool" | "AddressPool") => self.pool(metadata, spec),
            Some("Service") => self.service(node, metadata),
            Some("ConfigMap") => return self.config_map(node),
            _ => {
                return items(node.get("items"))
                    .iter()
                    .for_each(|item| self.object(item));
            }
        };
        self.note(outcome);
    }

    fn config_map(&mut self, node: &Node) {
        let Some(field) = node.get("data").and_then(|data| data.field("config")) else {
            return;
        };
        let text = field
            .value
            .text()
            .filter(|text| text.contains("address-pools"));
        let Some(config) = text.and_then(|text| self.parse(text, field.line + 1)) else {
            return;
        };
        for pool in items(config.get("address-pools")) {
            let outcome = self.pool(pool, pool);
            self.note(outcome);
        }
    }

    fn name<'n>(&self, metadata: &'n Node) -> Result<&'n str, Fault> {
        let name = metadata
            .get("name")
            .and_then(Node::text)
            .unwrap_or_default();
        check_name(name)
            .map_err(|e| self.fault(metadata, format!("name `{name}`: {e}; rename it")))?;
        Ok(name)
    }

    fn pool(&mut self, metadata: &Node, spec: &Node) -> Result<(), Fault> {
        let name = self.name(metadata)?;
        let addresses = items(spec.get("addresses"));
        if addresses.is_empty() {
            return Err(self.fault(spec, format!("pool {name} lists no addresses; write `addresses` as a list of networks or ranges")));
        }
        if let Some(field) = spec.field("serviceAllocation") {
            let text = format!(
                "serviceAllocation is not imported; give the use of class {name} only to those who may draw from it"
            );
            self.inventory
                .findings
                .warn(&self.file.line(field.line), text);
        }
        let avoids = spec.get("avoidBuggyIPs").or(spec.get("avoid-buggy-ips"));
        let avoids = avoids.is_some_and(|flag| cells::is_yes(&flag.to_value().to_string()));
        for item in addresses {
            let range = cells::surrounding(&written(item))
                .map_err(|e| self.fault(item, e))?
                .range;
            self.inventory.networks.push(Network {
                at: self.file.line(item.line),
                range,
                usable: usable(range, avoids).map_err(|e| self.fault(item, e))?,
                class: Some(name.to_owned()),
                description: String::new(),
            });
        }
        Ok(())
    }

    /// A Service gets a claim for the addresses that it has, or else a reservation of those that it asks for.
    fn service(&mut self, node: &Node, metadata: &Node) -> Result<(), Fault> {
        let namespace = metadata
            .get("namespace")
            .and_then(Node::text)
            .unwrap_or(self.namespace);
        check_namespace(namespace).map_err(|e| {
            self.fault(metadata, format!("namespace `{namespace}`: {e}; rename it"))
        })?;
        let key = Key::claim(namespace, self.name(metadata)?);
        let user = format!("Service {namespace}/{}", key.name);
        for item in items(at(node, &["spec", "externalIPs"])) {
            let ip = Ip::parse(&written(item)).map_err(|e| self.fault(item, e))?;
            self.inventory
                .mention(&self.file.line(item.line), ip, &user);
        }
        let ingress = items(at(node, &["status", "loadBalancer", "ingress"]));
        let held: Vec<&Node> = ingress.iter().filter_map(|entry| entry.get("ip")).collect();
        let asked =
            annotation(metadata, "loadBalancerIPs").or(at(node, &["spec", "loadBalancerIP"]));
        let (nodes, used) = match held.is_empty() {
            false => (held, Use::Claim(key)),
            true => (
                Vec::from_iter(asked.filter(|node| !node.is_null())),
                Use::Reserved(key),
            ),
        };
        // The address of another load balancer matters only if it lies in a pool.
        let class = at(node, &["spec", "loadBalancerClass"]).and_then(Node::text);
        let is_foreign = class.is_some_and(|class| !class.contains("metallb"))
            && annotation(metadata, "ip-allocated-from-pool").is_none();
        for node in nodes {
            for text in written(node).split_terminator(',') {
                let ip = Ip::parse(text.trim()).map_err(|e| self.fault(node, e))?;
                if is_foreign {
                    self.inventory
                        .mention(&self.file.line(node.line), ip, &user);
                    continue;
                }
                self.inventory.entries.push(Entry {
                    at: self.file.line(node.line),
                    ip,
                    used: used.clone(),
                    class: None,
                    description: String::new(),
                    is_shared: annotation(metadata, "allow-shared-ip").is_some(),
                });
            }
        }
        Ok(())
    }
}

/// The range, perhaps without the addresses that end in .0 and .255.
fn usable(range: IpRange, avoids: bool) -> Result<RangeSet, String> {
    if !avoids || range.family() == Family::V6 {
        return Ok(RangeSet::from_ranges([range]));
    }
    if range.size() > MAX_AVOIDING {
        return Err(format!(
            "{range} is too large for avoidBuggyIPs; split it into pools of a /12 or less"
        ));
    }
    let networks = (range.first() >> 8..=range.last() >> 8).map(|number| number << 8);
    Ok(networks
        .filter_map(|zero| IpRange::new(Family::V4, zero + 1, zero + 254)?.common(&range))
        .collect())
}

fn annotation<'a>(metadata: &'a Node, name: &str) -> Option<&'a Node> {
    let domains = ["metallb.io", "metallb.universe.tf"];
    domains
        .iter()
        .find_map(|domain| at(metadata, &["annotations", &format!("{domain}/{name}")]))
}

fn at<'a>(node: &'a Node, path: &[&str]) -> Option<&'a Node> {
    path.iter().try_fold(node, |node, name| node.get(name))
}

fn items(node: Option<&Node>) -> &[Node] {
    match node.map(|node| &node.tree) {
        Some(Tree::List(items)) => items,
        _ => &[],
    }
}

fn written(node: &Node) -> String {
    node.text()
        .map_or_else(|| node.to_value().to_string(), str::to_owned)
}
