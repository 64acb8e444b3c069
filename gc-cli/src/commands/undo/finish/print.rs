//! The plan of `undo --finish`.

use std::collections::BTreeMap;

use gc_fence::rescue::ClaimState;
use gc_loss::volume::{REUSE_WARNING, Volume};
use gc_restore::finish::{Disk, Facts, Verdict};
use serde_json::{Value, json};

use crate::commands::shared::volumes::{finish_command, name_claims};
use crate::output::finding::{Finding, Topic};
use crate::output::report::Report;

/// What happens to a disk, as the start of a row.
fn effect(facts: &Facts, disk: &Disk) -> String {
    let claim = facts.claim_state(disk);
    let volume = match disk.returning_policy(claim, true) {
        Some(_) if claim == ClaimState::Gone => Some("destroy the disk".to_owned()),
        Some(policy) => Some(format!("put the policy {} back", policy.as_str())),
        None => disk.volume.as_ref().map(|it| format!("keep the policy {}", Volume::new(it).policy.as_str())),
    };
    let snapshots = match disk.snapshot_count() {
        0 => None,
        1 => Some("destroy 1 snapshot".to_owned()),
        count => Some(format!("destroy {count} snapshots")),
    };
    Vec::from_iter(volume.into_iter().chain(snapshots)).join(", and ")
}

fn claims(disks: &[&Disk], out: &Report<'_>) -> String {
    name_claims(disks.iter().map(|disk| [&*disk.namespace, &*disk.claim]), out.style)
}

pub(super) fn plan(facts: &Facts, ending: &[Disk], out: &mut Report<'_>) {
    let mut safe: BTreeMap<String, Vec<&Disk>> = BTreeMap::new();
    let mut last_copies = Vec::new();
    for disk in ending {
        match facts.verdict(disk) {
            Verdict::LastCopy(cause) => last_copies.push((disk, cause)),
            Verdict::Safe | Verdict::Open(_) => safe.entry(effect(facts, disk)).or_default().push(disk),
        }
    }
    if !safe.is_empty() {
        out.paragraph("Check the data first. Afterwards, a deletion of these claims is an ordinary one:");
    }
    for (effect, disks) in safe {
        let each = if 1 < disks.len() { ", for each" } else { "" };
        out.lines("  ", &format!("{}{each}: {effect}", claims(&disks, out)));
    }
    if !last_copies.is_empty() {
        out.paragraph("MAY DESTROY THE LAST COPY");
    }
    // Each is named, however many there are.
    for (disk, cause) in last_copies {
        let mut row =
            format!("pv/{} of {}: {}; {cause}", disk.name, claims(&[disk], out), effect(facts, disk));
        let may_be_used_again = disk.volume.as_ref().is_some_and(|it| Volume::new(it).may_be_used_again());
        if may_be_used_again && facts.claim_state(disk) == ClaimState::Gone {
            row += &format!(" (warning: {REUSE_WARNING})");
        }
        out.hanging("  ", "    ", &row);
    }
}

/// Says why the rescue of these disks goes on.
pub(super) fn left(facts: &Facts, disks: &[Disk], out: &mut Report<'_>) {
    let mut by_verdict: BTreeMap<Verdict, Vec<&Disk>> = BTreeMap::new();
    for disk in disks {
        by_verdict.entry(facts.verdict(disk)).or_default().push(disk);
    }
    for (verdict, disks) in by_verdict {
        let (Verdict::LastCopy(cause) | Verdict::Open(cause)) = verdict else { continue };
        let mut finding =
            Finding::new(Topic::Warning, format!("Still kept for {}: {cause}.", claims(&disks, out)));
        if let Verdict::LastCopy(_) = verdict {
            finding.text += " It may be the last copy. If you no longer need that data,";
            if disks.len() <= out.style.shown_max() {
                finding.text += " this asks, and destroys it:";
                finding
                    .commands
                    .push(finish_command(disks.iter().map(|disk| &*disk.name)).word("--allow-data-loss"));
            } else {
                finding.text += " add --allow-data-loss.";
            }
        }
        out.conclude(finding);
    }
}

pub(super) fn json(facts: &Facts, disk: &Disk, is_finished: bool) -> Value {
    let (state, cause) = match facts.verdict(disk) {
        Verdict::Safe => ("Safe", None),
        Verdict::LastCopy(cause) => ("LastCopy", Some(cause)),
        Verdict::Open(cause) => ("Open", Some(cause)),
    };
    json!({
        "volume": disk.name, "namespace": disk.namespace, "claim": disk.claim, "snapshots": disk.snapshot_count(),
        "state": state, "cause": cause, "finished": is_finished,
    })
}
