//! Creating a namespace that was finalized by force lets its terminating claims go. Their disks must stay.

use std::io::{self, BufReader, Read};

use gc_tests::sim::{Effect, FaultRule, Method};
use serde_json::{Value, json};

use super::Lab;
use crate::world::run_with;

const CLAIMS: &str = "*/persistentvolumeclaims*";
const VOLUMES: &str = "*/persistentvolumes*";

/// Finalizes the namespace by force while the command waits for an answer, and then says yes.
struct ForcingUser<'a>(&'a Lab);

impl Read for ForcingUser<'_> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        self.0.then("forced shop");
        "y\n".as_bytes().read(buffer)
    }
}

fn forced_namespace() -> Lab {
    namespace_after("forced shop")
}

/// The namespace `shop` with a terminating and a living claim, after the lines in `deletion`.
fn namespace_after(deletion: &str) -> Lab {
    let lab = Lab::new(
        r#"ns/shop
         post /api/v1/namespaces/shop/persistentvolumeclaims {"metadata": {"name": "data", "finalizers": ["kubernetes.io/pvc-protection"]}, "spec": {"volumeName": "going"}}
         pvc/living @shop
         volume pv/going shop/data
         volume pv/staying shop/living
         status pv/going {"phase": "Bound"}
         status pv/staying {"phase": "Bound"}
         delete persistentvolumeclaim/data @shop"#,
    );
    lab.then(deletion);
    write_namespace(&lab, "shop");
    lab
}

fn write_namespace(lab: &Lab, name: &str) {
    let namespace = json!({"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": name}});
    lab.write("namespace.json", namespace.to_string());
}

fn forbid(lab: &Lab, method: Method, path: &str) {
    let effect = Effect::Status {
        code: 403,
        reason: "Forbidden".into(),
        message: "not for you".into(),
        retry_after_s: None,
    };
    lab.front.with(|server| server.faults.push(FaultRule::new(path, effect).for_method(method)));
}

fn policy(lab: &Lab, volume: &str) -> Value {
    lab.object("persistentvolumes", "", volume)["spec"]["persistentVolumeReclaimPolicy"].clone()
}

fn has_namespace(lab: &Lab, name: &str) -> bool {
    !lab.object("namespaces", "", name).is_null()
}

#[test]
fn volume_of_a_leftover_claim_is_retained() {
    let lab = forced_namespace();
    let output = lab.run("restore -f DIR --dry-run=client");
    assert!(output.contains("their namespace is missing: shop/data."), "{output}");
    let output = lab.run(&format!("restore -f DIR --yes --expect {}", "0".repeat(32)));
    assert!(output.contains("that could destroy data") && lab.writes().is_empty(), "{output}");
    let output = lab.run("restore -f DIR --yes");
    assert_eq!([policy(&lab, "going"), policy(&lab, "staying")], ["Retain", "Delete"], "{output}");
    assert!(has_namespace(&lab, "shop"), "{output}");
}

#[test]
fn volume_of_an_unreadable_claim_is_retained() {
    let lab = forced_namespace();
    forbid(&lab, Method::Get, CLAIMS);
    let output = lab.run("restore -f DIR --yes");
    assert_eq!(policy(&lab, "going"), "Retain", "{output}");
}

#[test]
fn volume_that_cannot_be_retained_stops_the_restore() {
    let lab = forced_namespace();
    forbid(&lab, Method::Patch, VOLUMES);
    let output = lab.says("restore -f DIR --yes", 3, "that could destroy data");
    assert!(output.contains("shop/data") && !has_namespace(&lab, "shop"), "{output}");
}

#[test]
fn unreadable_volumes_stop_the_restore_only_for_leftover_claims() {
    let lab = forced_namespace();
    forbid(&lab, Method::Get, VOLUMES);
    let output = lab.says("restore -f DIR --yes", 3, "as soon as it exists again: data (volume going).");
    assert!(lab.writes().is_empty(), "{output}");
    write_namespace(&lab, "new");
    let output = lab.says("restore -f DIR --yes", 0, "Created 1 object.");
    assert!(has_namespace(&lab, "new") && !output.contains("by force"), "{output}");
}

#[test]
fn user_who_can_read_neither_creates_no_namespace() {
    let lab = forced_namespace();
    forbid(&lab, Method::Get, VOLUMES);
    forbid(&lab, Method::Get, CLAIMS);
    let output = lab.says("restore -f DIR --yes", 3, "If it was finalized by force");
    assert!(!has_namespace(&lab, "shop"), "{output}");
}

#[test]
fn user_who_can_read_neither_is_stopped_after_the_question() {
    let lab = namespace_after("stopped namespace-controller\ndelete ns/shop");
    forbid(&lab, Method::Get, CLAIMS);
    forbid(&lab, Method::Get, VOLUMES);
    let mut user = BufReader::new(ForcingUser(&lab));
    let command = format!("restore -f {}", lab.directory.path().display());
    let (output, _) = run_with(&lab.front, &command, Some(&mut user));
    assert!(output.contains("could destroy the data of claims") && !has_namespace(&lab, "shop"), "{output}");
}

#[test]
fn released_volume_is_no_reason_to_refuse() {
    let lab = forced_namespace();
    lab.then(
        r#"status pv/going {"phase": "Released"}
           status pv/staying {"phase": "Released"}"#,
    );
    forbid(&lab, Method::Get, CLAIMS);
    forbid(&lab, Method::Patch, VOLUMES);
    lab.says("restore -f DIR --yes", 0, "Created 1 object.");
}

#[test]
fn namespace_that_is_forced_during_the_question_is_not_created() {
    let lab = namespace_after("stopped namespace-controller\ndelete ns/shop");
    let mut user = BufReader::new(ForcingUser(&lab));
    let command = format!("restore -f {}", lab.directory.path().display());
    let (output, _) = run_with(&lab.front, &command, Some(&mut user));
    assert!(output.contains("could destroy the data of these claims: shop/data."), "{output}");
    assert!(!has_namespace(&lab, "shop"), "{output}");
    let output = lab.run("restore -f DIR --yes");
    assert_eq!(policy(&lab, "going"), "Retain", "{output}");
    assert!(has_namespace(&lab, "shop"), "{output}");
}
