//! The rows about destroyed data. Data is never shortened to "and 5 more".

use std::collections::{BTreeMap, BTreeSet};

use gc_loss::RETAIN_PATCH;

use crate::command::Command;
use crate::context::Context;
use crate::facts::Loss;
use crate::finding::{Finding, Label};
use crate::object::ObjectId;
use crate::words::shorten;

pub(super) const CLAIMS: &str = "persistentvolumeclaims";

/// Adds the rows `Destroys`, each with `indent`, and the rows `Keep`.
pub(super) fn add(cx: Context<'_>, finding: &mut Finding, losses: &[&Loss], indent: &str) {
    let mut lines: BTreeSet<String> = BTreeSet::new();
    let mut groups: BTreeMap<(bool, String), BTreeSet<String>> = BTreeMap::new();
    for loss in losses {
        let (name, perhaps) =
            (loss.object.shown(cx.namespace), if loss.doubt.is_some() { "perhaps " } else { "" });
        let doubt = loss.doubt.as_ref().map(|doubt| format!(" ({doubt})")).unwrap_or_default();
        // People know their claims, not the names of volumes.
        let line = |(claim, volume): &(ObjectId, String)| {
            let place = match loss.object.kind.starts_with("PersistentVolume") {
                true => format!("persistentvolume/{volume}"),
                false => format!("{name}, whatever the volume's reclaim policy"),
            };
            format!("{perhaps}the data of {}, in {place}{doubt}", claim.shown(cx.namespace))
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
    // Two steps can destroy the same data, and each has to name it.
    for line in lines.into_iter().chain(groups) {
        finding.repeat(Label::Destroys, format!("{indent}{line}"));
    }
    add_remedies(finding, losses);
}

fn add_remedies(finding: &mut Finding, losses: &[&Loss]) {
    let mut volumes: BTreeSet<ObjectId> = BTreeSet::new();
    let mut patched: BTreeMap<(&str, &str), BTreeSet<&ObjectId>> = BTreeMap::new();
    let mut secrets: BTreeMap<&str, BTreeSet<&ObjectId>> = BTreeMap::new();
    for Loss { object, keep, claims, .. } in losses {
        if object.is("", "PersistentVolume") {
            volumes.insert(object.clone());
        } else if object.is("", "PersistentVolumeClaim") {
            // The volume could not be read. Its claim has its name, for somebody who may change it.
            volumes
                .extend(claims.iter().map(|(_, name)| ObjectId::new("v1", "PersistentVolume", "", name, "")));
        } else if object.is("", "Secret") {
            secrets.entry(&object.namespace).or_default().insert(object);
        } else if !keep.is_empty() {
            patched.entry((keep, &object.namespace)).or_default().insert(object);
        }
    }
    if !volumes.is_empty() {
        let text = "to keep the data, first retain the volumes, also in Git if they come from there";
        finding.step(Label::Keep, text, Command::patch(&Vec::from_iter(&volumes), RETAIN_PATCH));
    }
    for ((keep, _), objects) in patched {
        let text = "to keep what the controller would delete, first run";
        finding.step(Label::Keep, text, Command::patch(&Vec::from_iter(objects), keep));
    }
    for secrets in secrets.into_values() {
        let command = Command::on_each("get -o yaml", &Vec::from_iter(secrets));
        finding.step(Label::Keep, "to keep the Secrets, first save the output of", command);
    }
}

pub(super) fn add_unlisted(finding: &mut Finding, when: &str, unlisted: &[String]) {
    let mut unlisted = unlisted.to_vec();
    unlisted.sort_by_key(|resource| resource != CLAIMS);
    if !unlisted.is_empty() {
        let resources = shorten(unlisted, 0, 3);
        finding.row(
            Label::Destroys,
            format!("{when}perhaps the data of objects that cannot be listed: {resources}"),
        );
    }
}

pub(super) fn add_protected(cx: Context<'_>, finding: &mut Finding, losses: &[&Loss]) {
    let owner =
        |loss: &&Loss| loss.claims.first().map_or(&loss.object, |(claim, _)| claim).shown(cx.namespace);
    let names: BTreeSet<String> = losses.iter().map(owner).collect();
    if !names.is_empty() {
        let names = Vec::from_iter(names).join(", ");
        finding.row(Label::Stays, format!("while the protection label is there: the data of {names}"));
    }
}
