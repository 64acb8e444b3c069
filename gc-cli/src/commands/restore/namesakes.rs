//! Names the other disks of a claim that was deleted more than once, and those of its replicas.

use std::collections::BTreeSet;

use gc_api::ObjectExt;
use gc_print::Command;
use gc_volumes::Volume;
use serde_json::Value;

use super::plan::Plan;
use crate::output::finding::{Finding, Topic};
use crate::output::report::Report;
use crate::volumes::{describe_life, name_claims_of, restore_command};

pub(super) fn name(plan: &Plan<'_>, out: &mut Report<'_>) {
    name_siblings(plan, out);
    let (mut older, newer): (Vec<&Value>, Vec<&Value>) =
        plan.namesakes.iter().partition(|it| may_be_original(plan, it));
    older.sort_by_key(|volume| volume.created_s());
    let hidden = older.split_off(older.len().min(out.style.shown_max()));
    for volume in older.into_iter().map(Volume::new) {
        let text = format!(
            "{} had another disk before: pv/{} ({}). If that is the one that you need:",
            name_claims_of([&volume], out.style),
            volume.name,
            describe_life(&volume)
        );
        let command = restore_command(volume.object, &plan.namesakes).word("--replace");
        out.conclude(Finding::new(Topic::Warning, text).with([command]));
    }
    let others = Vec::from_iter(newer.into_iter().chain(hidden).map(Volume::new));
    if !others.is_empty() {
        let text = format!(
            "There are more disks of {}. undo --finish lists the retained ones, each with the command that brings it back.",
            name_claims_of(&others, out.style)
        );
        out.conclude(Finding::new(Topic::Note, text));
    }
}

fn name_siblings(plan: &Plan<'_>, out: &mut Report<'_>) {
    let siblings = Vec::from_iter(plan.siblings.values().flatten().map(Volume::new));
    if siblings.is_empty() {
        return;
    }
    let text = format!(
        "What may be another replica still lacks its old disk: {}. A replica on an empty disk can overwrite the restored \
         ones, so before the application starts, run:",
        name_claims_of(&siblings, out.style)
    );
    let names = siblings.iter().map(|volume| volume.name).chain(plan.siblings.keys().map(String::as_str));
    let words = BTreeSet::from_iter(names.map(|name| format!("pv/{name}")));
    let command = Command::plugin("restore").words(words).word("--replace");
    out.conclude(Finding::new(Topic::Warning, text).with([command]));
}

/// Whether a volume is older than the one that its claim gets.
fn may_be_original(plan: &Plan<'_>, volume: &Value) -> bool {
    let claim_name = |object| Volume::new(object).claim.map(|claim| claim.to_string());
    let mut chosen = plan.released.iter().filter(|other| !plan.namesakes.contains(other));
    chosen.any(|other| claim_name(other) == claim_name(volume) && volume.created_s() < other.created_s())
}
