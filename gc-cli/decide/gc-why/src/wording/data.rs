//! The rows about destroyed data. Data is never shortened to "and 5 more".

use std::collections::{BTreeMap, BTreeSet};

use gc_api::ObjectId;
use gc_api::list_names;
use gc_print::Command;
use gc_volumes::Volume;
use serde_json::{Value, json};

use super::command::{self, Style};
use super::names::reference_json;
use super::row::{Label, Row};
use crate::diagnosis::View;
use crate::facts::{CLAIMS, Loss, Losses};
use crate::finding::{Destruction, When};

/// The rows of the section that comes before all causes.
pub(super) fn of_deletion(view: &View, Losses { losses, unlisted }: &Losses) -> Vec<Row> {
    let (protected, lost): (Vec<&Loss>, Vec<&Loss>) = losses.iter().partition(|loss| loss.is_protected);
    let mut rows = of_losses(view, &lost, "");
    rows.extend((!unlisted.is_empty()).then(|| Label::Destroys.says(of_unlisted(unlisted))));
    let owner = |loss: &&Loss| view.name(loss.claims.first().map_or(&loss.object, |(claim, _)| claim));
    let names = Vec::from_iter(protected.iter().map(owner).collect::<BTreeSet<String>>()).join(", ");
    rows.extend(
        (!names.is_empty())
            .then(|| Label::Stays.says(format!("while the protection label is there: the data of {names}"))),
    );
    rows
}

/// The rows about the price of a step.
pub(super) fn of_price(view: &View, when: &When, destruction: &Destruction) -> Vec<Row> {
    let when = match when {
        When::ControllerFinishes => "when the controller finishes",
        When::ControllerFinishesOthers => "when it finishes its other deletions too",
        When::ControllerWorks => "other deletions that wait for this controller finish too",
        When::WebhookPasses => "other deletions that wait for this webhook finish too",
        When::ApiPasses => "other deletions that wait for this API finish too",
        When::Unused => "when nothing uses it any more",
        When::PodGone => "when the pod is gone",
        When::NodeEmpty => "when all pods of the node are gone",
        When::Stopped(id) => &format!("if you stop {}", view.name(id)),
        When::Deleted(id) => &format!("if you delete {}", view.name(id)),
        When::Deletes(id) => &format!("when the controller may delete {}", view.name(id)),
        When::UsersDeleted => "if you delete what uses it",
        When::TaskDeleted => "if you delete the Job",
        When::ObjectDeleted => "if the object is deleted",
        When::KindCorrected => "with the right kind",
        When::ClaimsDeleted => "if the claims are deleted",
        When::Uninstalled => "when Helm has uninstalled the release",
        When::Unprotected => "when the protection ends",
        When::Allowed => "when the deletion is allowed",
        When::Confirmed => "if you confirm it",
        When::VolumeFreed => "if you free it",
        When::NamespaceCreated => "when the namespace exists again, and all deletions in it go on",
    };
    let text = match destruction {
        Destruction::Losses(losses) => {
            return [
                vec![Label::Destroys.says(format!("{when}:"))],
                of_losses(view, &Vec::from_iter(losses), "  "),
            ]
            .concat();
        }
        Destruction::OtherDeletions => {
            return vec![
                Label::Destroys.runs(format!("{when}; to see their data"), Command::kubectl("gc stuck")),
            ];
        }
        Destruction::NamedAbove => format!("{when}: data that is named above"),
        Destruction::Unlisted(resources) => format!("{when}: {}", of_unlisted(resources)),
        Destruction::ByRule { destroys, is_certain: true } => format!("{when}: {destroys}"),
        Destruction::ByRule { destroys, is_certain: false } => format!("{when}: probably {destroys}"),
        Destruction::Perhaps(destroys) => format!("{when}: perhaps {destroys}"),
        Destruction::Rest => format!("{when}: what the pending deletion has not deleted yet, at once"),
        Destruction::Object => {
            format!("{when}, the object is deleted unless an owner exists that is not being deleted")
        }
        Destruction::AtStake(data) => {
            return data.iter().map(|it| Label::Destroys.says(format!("{when}: {it}"))).collect();
        }
        Destruction::Claims(count) => {
            format!("{when}: deleting {count} persistentvolumeclaims can destroy their data")
        }
    };
    vec![Label::Destroys.says(text)]
}

/// The rows `Destroys`, each with `indent`, and the rows `Keep`.
fn of_losses(view: &View, losses: &[&Loss], indent: &str) -> Vec<Row> {
    let mut lines: BTreeSet<String> = BTreeSet::new();
    let mut groups: BTreeMap<(bool, String), BTreeSet<String>> = BTreeMap::new();
    for loss in losses {
        let (name, perhaps) =
            (loss.object.shown(&view.namespace), if loss.doubt.is_some() { "perhaps " } else { "" });
        let doubt = loss.doubt.as_ref().map(|doubt| format!(" ({doubt})")).unwrap_or_default();
        // People know their claims, not the names of volumes.
        let line = |(claim, volume): &(ObjectId, String)| {
            let place = match loss.object.kind.starts_with("PersistentVolume") {
                true => format!("persistentvolume/{volume}"),
                false => format!("{name}, whatever the volume's reclaim policy"),
            };
            let delay =
                loss.kept_until.as_ref().map(|until| format!(", after the trash has kept it until {until}"));
            format!(
                "{perhaps}the data of {}, in {place}{doubt}{}",
                claim.shown(&view.namespace),
                delay.unwrap_or_default()
            )
        };
        lines.extend(loss.claims.iter().map(line));
        if loss.claims.is_empty() {
            let key = (loss.object.is("", "Secret"), format!("{perhaps}{}{doubt}", loss.destroys));
            groups.entry(key).or_default().insert(name);
        }
    }
    let groups = groups
        .into_iter()
        .map(|((_, what), names)| format!("with {}: {what}", Vec::from_iter(names).join(", ")));
    let rows = lines.into_iter().chain(groups).map(|line| Label::Destroys.says(format!("{indent}{line}")));
    rows.chain(remedies(view, losses)).collect()
}

fn remedies(view: &View, losses: &[&Loss]) -> Vec<Row> {
    let mut volumes: BTreeSet<ObjectId> = BTreeSet::new();
    let mut patched: BTreeMap<(&str, &str), BTreeSet<ObjectId>> = BTreeMap::new();
    let mut secrets: BTreeMap<&str, BTreeSet<ObjectId>> = BTreeMap::new();
    for loss in losses {
        for object in loss.keepers() {
            if object.is("", "PersistentVolume") {
                volumes.insert(object);
            } else if object.is("", "Secret") {
                secrets.entry(&loss.object.namespace).or_default().insert(object);
            } else {
                patched.entry((&loss.keep, &loss.object.namespace)).or_default().insert(object);
            }
        }
    }
    let mut rows = Vec::new();
    let in_trash: BTreeSet<&ObjectId> =
        losses.iter().filter(|it| it.is_in_trash).map(|it| &it.object).collect();
    if !in_trash.is_empty() {
        let text = "a deleted volume in the trash needs its claim back first; for the steps";
        rows.push(Label::Keep.runs(text, command::on_each("gc why", &Vec::from_iter(in_trash))));
    }
    let mut add =
        |text: &str, objects: &BTreeSet<ObjectId>, command: Command| {
            let denied = objects.iter().find_map(|it| view.unkeepable.get(it));
            rows.push(Label::Keep.runs(text, command).unless_denied(denied));
            rows.extend(denied.map(|_| {
                Label::Keep.says("wait until the administrator has done that, before any other step")
            }));
        };
    if !volumes.is_empty() {
        let text = "to keep the data, first retain the volumes, also in Git if they come from there";
        add(text, &volumes, command::patch(&Vec::from_iter(&volumes), Volume::RETAIN_PATCH));
    }
    for ((keep, _), objects) in &patched {
        let text = "to keep what the controller would delete, first run";
        add(text, objects, command::patch(&Vec::from_iter(objects), keep));
    }
    for secrets in secrets.values() {
        let command = command::on_each("get -o yaml", &Vec::from_iter(secrets));
        add("to keep the Secrets, first save the output of", secrets, command);
    }
    rows
}

fn of_unlisted(unlisted: &[String]) -> String {
    let mut unlisted = unlisted.to_vec();
    unlisted.sort_by_key(|resource| resource != CLAIMS);
    format!("perhaps the data of objects that cannot be listed: {}", list_names(&unlisted, unlisted.len(), 3))
}

/// The same fields as in `kubectl gc preview delete`.
pub(super) fn as_json(losses: &[Loss], style: Style<'_>) -> Value {
    let claim = |(claim, volume): &(ObjectId, String)| json!({"namespace": claim.namespace, "name": claim.name, "volume": volume});
    let keep = |loss: &Loss| style.line(&command::patch(&[&loss.object], &loss.keep));
    let fields = |loss: &Loss| {
        json!({
            "object": reference_json(&loss.object),
            "class": loss.class,
            "destroys": loss.destroys,
            "claims": loss.claims.iter().map(claim).collect::<Value>(),
            "doubt": loss.doubt,
            "isProtected": loss.is_protected,
            "keep": Vec::from_iter((!loss.keep.is_empty()).then(|| keep(loss))),
        })
    };
    losses.iter().map(fields).collect()
}
