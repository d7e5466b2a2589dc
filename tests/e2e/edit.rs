//! `ipledger edit` with editors that are small scripts.

use std::io::Write;
use std::path::Path;
use std::process::{Command, Stdio};

use ipledger_tests::program::{binary, class};
use serde_json::json;

use crate::commands::{Ledger, Said};

/// Edits an object: the editor is this shell script, `$1` the file; the answers are what the user types.
fn edit(ledger: &Ledger, what: &str, script: &str, answers: &str) -> Said {
    let folder = tempfile::tempdir().unwrap();
    let editor = folder.path().join("my editor");
    std::fs::write(&editor, script).unwrap();
    let mut child = Command::new(binary())
        .args(["edit", what])
        .env("IPLEDGER_SERVER", &ledger.server.url)
        .env("VISUAL", format!("sh '{}'", editor.display()))
        .env("EDITOR", "false")
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .spawn()
        .unwrap();
    let mut input = child.stdin.take().unwrap();
    input.write_all(answers.as_bytes()).unwrap();
    drop(input);
    Said::of(&child.wait_with_output().unwrap())
}

fn policy(ledger: &Ledger) -> String {
    let class = ledger.server.get("ipaddressclasses/pool");
    class["spec"]["reclaimPolicy"].as_str().unwrap().to_owned()
}

const TO_RETAIN: &str = "sed -i 's/Policy: Delete/Policy: Retain/' \"$1\"";

#[test]
fn an_edited_object_is_written_and_one_without_a_change_is_not() {
    let ledger = Ledger::new();
    let before = ledger.server.get("ipaddressclasses/pool")["metadata"].clone();
    let said = edit(&ledger, "class/pool", "echo '# a remark' >>\"$1\"", "");
    assert_eq!(said.out, "ipaddressclass/pool unchanged\n", "{said:?}");
    assert_eq!(said.code, Some(0));
    assert_eq!(
        ledger.server.get("ipaddressclasses/pool")["metadata"]["generation"],
        before["generation"]
    );
    let said = edit(&ledger, "class/pool", TO_RETAIN, "");
    assert_eq!(
        (said.code, said.out.as_str()),
        (Some(0), "ipaddressclass/pool edited\n"),
        "{said:?}"
    );
    assert_eq!(policy(&ledger), "Retain");
}

#[test]
fn a_refused_text_is_edited_again_or_stays_in_a_file() {
    let ledger = Ledger::new();
    // The first time it writes a typo, the second time it mends it.
    let script = "if grep -q Retian \"$1\"; then sed -i s/Retian/Retain/ \"$1\"; \
                  else sed -i 's/Policy: Delete/Policy: Retian/' \"$1\"; fi";
    let said = edit(&ledger, "class/pool", script, "");
    assert_eq!(said.code, Some(2), "{said:?}");
    assert!(said.err.contains("Retian"), "{said:?}");
    assert!(said.err.contains("spec.reclaimPolicy"), "{said:?}");
    let file = said.err.trim().rsplit(' ').next().unwrap();
    let text = std::fs::read_to_string(file).unwrap();
    assert!(text.contains("reclaimPolicy: Retian"), "{text}");
    std::fs::remove_dir_all(Path::new(file).parent().unwrap()).unwrap();
    assert_eq!(policy(&ledger), "Delete", "nothing was written");
    let said = edit(&ledger, "class/pool", script, "y\n");
    assert_eq!(
        (said.code, said.out.as_str()),
        (Some(0), "ipaddressclass/pool edited\n"),
        "{said:?}"
    );
    assert_eq!(policy(&ledger), "Retain");
}

#[test]
fn what_somebody_else_has_changed_meanwhile_is_not_written_over_unseen() {
    let ledger = Ledger::new();
    let file = tempfile::NamedTempFile::new().unwrap();
    let other = "apiVersion: local.sdn.cozystack.io/v1alpha1\nkind: IPAddressClass\nmetadata:\n  name: pool\n  \
                 labels: {by: another}\nspec:\n  provisioner: range.drivers.local.sdn.cozystack.io\n";
    std::fs::write(&file, other).unwrap();
    let meanwhile = format!(
        "{TO_RETAIN}\n'{}' apply -f '{}' >/dev/null",
        binary().display(),
        file.path().display()
    );
    let said = edit(&ledger, "class/pool", &meanwhile, "");
    assert_eq!(said.code, Some(4), "{said:?}");
    assert!(
        said.err.contains("changed by somebody else meanwhile"),
        "{said:?}"
    );
    let kept = said.err.trim().rsplit(' ').next().unwrap();
    let text = std::fs::read_to_string(kept).unwrap();
    assert!(text.contains("\n  reclaimPolicy: Retain"), "{text}");
    assert!(text.contains("\n#     by: another"), "{text}");
    std::fs::remove_dir_all(Path::new(kept).parent().unwrap()).unwrap();
    assert_eq!(policy(&ledger), "Delete");
}

#[test]
fn an_edit_is_not_written_to_a_later_object_of_the_same_name() {
    let ledger = Ledger::new();
    ledger.prints("claim web --class pool --wait");
    let script = format!(
        "'{0}' release web && '{0}' claim web --class pool --wait && sed -i 's/^metadata:/&\\n  labels: {{a: b}}/' \"$1\"",
        binary().display()
    );
    let said = edit(&ledger, "claim/web", &script, "");
    assert_eq!(said.code, Some(4), "{said:?}");
    let kept = said.err.trim().rsplit(' ').next().unwrap();
    std::fs::remove_dir_all(Path::new(kept).parent().unwrap()).unwrap();
}

#[test]
fn an_editor_that_fails_writes_nothing() {
    let ledger = Ledger::new();
    let said = edit(&ledger, "class/pool", &format!("{TO_RETAIN}; exit 3"), "");
    assert_eq!(said.code, Some(2), "{said:?}");
    assert!(said.err.contains("VISUAL or EDITOR"), "{said:?}");
    assert_eq!(policy(&ledger), "Delete");
    for (what, code) in [("class/nothing", 3), ("class", 2), ("clas/pool", 2)] {
        assert_eq!(edit(&ledger, what, "", "").code, Some(code), "{what}");
    }
}

#[test]
fn a_class_that_its_driver_refuses_is_warned_of_whoever_has_written_it() {
    let ledger = Ledger::new();
    let mut lab = class("lab", &["203.0.113.0/29"], "Delete");
    lab["spec"]["parameters"]["exclude"] = json!(["203.0.113.0"]);
    let file = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(file.path(), lab.to_string()).unwrap();
    let apply = format!("apply -f {}", file.path().display());
    ledger.prints(&apply);
    let unknown = "unknown parameter `exclud`";
    let edited = edit(
        &ledger,
        "class/lab",
        "sed -i 's/exclude:/exclud:/' \"$1\"",
        "",
    );
    assert!(
        edited.code == Some(0) && edited.err.contains(unknown),
        "{edited:?}"
    );
    // The manifest is right, and leaves what it does not know.
    for outcome in ["configured", "unchanged"] {
        let applied = ledger.run(&apply);
        assert!(
            applied.out.contains(outcome) && applied.err.contains(unknown),
            "{applied:?}"
        );
    }
    let who = ledger.run("who 203.0.113.3");
    assert!(who.out.contains("class lab may have it"), "{who:?}");
    let reserve = ledger.run("reserve 203.0.113.3");
    assert!(reserve.err.contains("class lab may have it"), "{reserve:?}");
}
