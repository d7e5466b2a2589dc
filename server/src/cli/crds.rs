//! `crds` and `policies`: what a Kubernetes API server must know of the kinds.

use ipledger_core::api::{Kind, crd, ownership};
use serde_json::Value;

use super::exit::CliError;
use super::output::{Terminal, to_yaml};

pub(super) fn run(terminal: &mut Terminal) -> Result<(), CliError> {
    let definitions = Kind::for_kubernetes().map(crd::definition);
    print("crds", definitions, terminal)
}

pub(super) fn policies(terminal: &mut Terminal) -> Result<(), CliError> {
    let policies = Kind::for_kubernetes().flat_map(ownership::policies);
    print("policies", policies, terminal)
}

fn print(
    command: &str,
    documents: impl Iterator<Item = Value>,
    terminal: &mut Terminal,
) -> Result<(), CliError> {
    let documents: String = documents.map(|d| format!("---\n{}", to_yaml(&d))).collect();
    terminal.print(&format!(
        "# Made by `ipledger {command}`; tests/run lint compares it.\n{documents}"
    ))
}
