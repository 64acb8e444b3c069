//! Owner references to kinds that the API server does not serve.

use serde_json::{Value, json};

use crate::command::Command;
use crate::context::Context;
use crate::facts::{Answer, Question};
use crate::finding::{Finding, Label, REACTION_S, stuck_if};
use crate::json::Json;
use crate::object::ObjectId;

/// Explains dependents that `parent` waits for in a foreground deletion.
pub(super) fn blocking(cx: Context<'_>, sample: &[&Value], parent: &ObjectId) -> Vec<Finding> {
    // If the parent has the UID, its kind is the one that was meant.
    let explain = |object: &&Value| {
        let found = references(cx, object).iter().map(|(owner, similar)| {
            finding(cx, object, owner, Some(parent).filter(|it| it.uid == owner.uid).or(similar.as_ref()))
        });
        found.collect::<Vec<_>>()
    };
    sample.iter().flat_map(explain).collect()
}

/// The references of an object that look like mistakes.
pub(crate) fn mistakes(cx: Context<'_>, object: &Value) -> Vec<Finding> {
    let found = references(cx, object).iter().filter(|(_, similar)| similar.is_some());
    found.map(|(owner, similar)| finding(cx, object, owner, similar.as_ref())).collect()
}

fn references<'a>(cx: Context<'a>, object: &Value) -> &'a [(ObjectId, Option<ObjectId>)] {
    // The facts have only the preferred versions. Asking about the others reads all owners.
    let is_preferred = |reference: &Value| {
        let id = ObjectId::new(reference.text("apiVersion"), reference.text("kind"), "", "", "");
        cx.facts.kind_of(&id).is_some_and(|it| it.object("", "") == id)
    };
    if object.items("metadata.ownerReferences").iter().all(is_preferred) {
        return &[];
    }
    match cx.facts.ask(Question::Owners(ObjectId::of(object))) {
        Some(Answer::Owners(owners)) => &owners.unserved,
        _ => &[],
    }
}

fn finding(cx: Context<'_>, object: &Value, owner: &ObjectId, meant: Option<&ObjectId>) -> Finding {
    let (id, kind) = (ObjectId::of(object), |it: &ObjectId| format!("{} in {}", it.kind, it.api_version));
    let title = format!(
        "An owner reference of {} has the kind {}, which is not served",
        cx.name(object),
        kind(owner)
    );
    let mut finding = Finding::new("UnservedOwner", title, vec![id.clone()]);
    // gc-daemon looks an owner up in another version, so its dependent may be about to go.
    let is_version = cx.facts.kind_of(owner).is_some();
    let deleted_s = || cx.facts.read(meant?).ok()?.deleted_s();
    finding.outlook = stuck_if(!is_version || deleted_s().is_some_and(|it| REACTION_S <= cx.facts.since(it)));
    let reason = match is_version {
        true => {
            "kube-controller-manager, unlike gc-daemon, does not delete an object whose owner has such a version"
        }
        false => "no garbage collector deletes an object with an owner that it cannot look up",
    };
    let advice = meant.map(|it| format!("; did you mean {}?", kind(it))).unwrap_or_default();
    finding.row(Label::Reason, format!("{reason}{advice}"));
    let is_it = |it: &Value| it["uid"] == owner.uid.as_str() && it["kind"] == owner.kind.as_str();
    let index = object.items("metadata.ownerReferences").iter().position(is_it);
    let (Some(meant), Some(index)) = (meant, index) else {
        let text = "install the definition of this kind again, or delete the object yourself if you no longer need it";
        finding.step(Label::Fix, text, Command::on("gc delete", &id));
        finding.deletes("if the object is deleted", vec![id]);
        return finding;
    };
    let step = |op, key, value| json!({"op": op, "path": format!("/metadata/ownerReferences/{index}/{key}"), "value": value});
    let patch = json!([
        step("test", "uid", &owner.uid),
        step("replace", "apiVersion", &meant.api_version),
        step("replace", "kind", &meant.kind),
    ]);
    finding.row(
        Label::Destroys,
        "with the right kind, the object is deleted unless an owner exists that is not being deleted",
    );
    finding.deletes("if the object is deleted", vec![id.clone()]);
    let command = Command::on("patch", &id).word("--type=json").word("-p").word(&patch.to_string());
    finding.step(
        Label::Fix,
        "correct the reference, also in the manifest or program that has written it",
        command,
    );
    finding
}
