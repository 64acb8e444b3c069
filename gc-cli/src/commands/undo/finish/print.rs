//! The plan of `undo --finish`.

use std::collections::BTreeMap;

use gc_fence::rescue::ClaimState;
use gc_restore::finish::{Disk, Facts, MayDestroy, Verdict};
use gc_volumes::{REUSE_WARNING, Volume};
use serde_json::{Value, json};

use crate::output::finding::{Finding, Topic};
use crate::output::report::Report;
use crate::volumes::{describe_life, name_claims};

pub(super) const ONLY_COPY: &str = "may be the only copy of what the application has overwritten since";

/// What happens to a disk, as the start of a row.
fn effect(facts: &Facts, disk: &Disk, may_destroy: MayDestroy) -> String {
    let claim = facts.claim_state(disk);
    let is_in_trash = disk.volume.as_ref().is_some_and(|volume| Volume::new(volume).is_in_trash);
    let volume = match disk.returning_policy(claim, true) {
        Some(_) if claim == ClaimState::Gone && is_in_trash => {
            Some("destroy the disk when its time in the trash is over".to_owned())
        }
        Some(_) if claim == ClaimState::Gone => Some("destroy the disk".to_owned()),
        Some(policy) => Some(format!("put the policy {} back", policy.as_str())),
        None => disk.volume.as_ref().map(|it| format!("keep the policy {}", Volume::new(it).policy.as_str())),
    };
    let snapshots =
        may_destroy.removes_snapshots(facts, disk).then(|| format!("destroy {}", snapshots_of(disk)));
    Vec::from_iter(volume.into_iter().chain(snapshots)).join(", and ")
}

/// For example "1 snapshot (cut 2026-01-31T08:00:00Z)".
pub(super) fn snapshots_of(disk: &Disk) -> String {
    let count = disk.snapshot_count();
    let mut times = Vec::from_iter(disk.cut_times().iter().map(|time| format!("cut {time}")));
    if times.len() < count {
        times.push(format!("{} not seen ready in time", count - times.len()));
    }
    match count {
        0 => "what is left of its snapshots".into(),
        1 => format!("1 snapshot ({})", times.join(", ")),
        _ => format!("{count} snapshots ({})", times.join(", ")),
    }
}

pub(super) fn claims(disks: &[&Disk], out: &Report<'_>) -> String {
    name_claims(disks.iter().map(|disk| [&*disk.namespace, &*disk.claim]), out.style)
}

/// Names a disk, with what tells the original from an empty one that a sync has made.
pub(super) fn identify(disk: &Disk, out: &Report<'_>) -> String {
    let mut text = format!("pv/{}", disk.name);
    if !disk.claim.is_empty() {
        text += &format!(" of {}", claims(&[disk], out));
    }
    if let Some(volume) = &disk.volume {
        text += &format!(" ({})", describe_life(&Volume::new(volume)));
    }
    text
}

pub(super) fn plan(facts: &Facts, ending: &[Disk], may_destroy: MayDestroy, out: &mut Report<'_>) {
    let mut safe: BTreeMap<String, Vec<&Disk>> = BTreeMap::new();
    let mut last_copies = Vec::new();
    for disk in ending {
        match facts.verdict(disk) {
            Verdict::LastCopy(cause) => last_copies.push((disk, cause)),
            Verdict::Safe | Verdict::Open(_) => {
                safe.entry(effect(facts, disk, may_destroy)).or_default().push(disk);
            }
        }
    }
    if !safe.is_empty() {
        out.paragraph("Check the data first. Afterwards, a deletion of these claims is an ordinary one:");
    }
    for (effect, disks) in safe {
        let each = if 1 < disks.len() { ", for each" } else { "" };
        out.lines("  ", &format!("{}{each}: {effect}", claims(&disks, out)));
    }
    let mut doubted: BTreeMap<String, Vec<&Disk>> = BTreeMap::new();
    for disk in ending.iter().filter(|disk| facts.verdict(disk) == Verdict::Safe) {
        if let Some(doubt) = doubt(disk) {
            doubted.entry(doubt).or_default().push(disk);
        }
    }
    for (doubt, disks) in doubted {
        let text = format!("{}: {doubt}. After this, no command warns of that.", claims(&disks, out));
        out.show("", &Finding::new(Topic::Warning, text));
    }
    if ending
        .iter()
        .any(|disk| facts.verdict(disk) == Verdict::Safe && may_destroy.removes_snapshots(facts, disk))
    {
        out.lines("", &format!("These snapshots {ONLY_COPY}."));
    }
    if !last_copies.is_empty() {
        out.paragraph("MAY DESTROY THE LAST COPY");
    }
    // Each is named, however many there are.
    for (disk, cause) in last_copies {
        let mut row = format!("{}: {}; {cause}", identify(disk, out), effect(facts, disk, may_destroy));
        let may_be_used_again = disk.volume.as_ref().is_some_and(|it| Volume::new(it).may_be_used_again());
        if may_be_used_again && facts.claim_state(disk) == ClaimState::Gone {
            row += &format!(" (warning: {REUSE_WARNING})");
        }
        out.hanging("  ", "    ", &row);
    }
}

/// Why the disk may be destroyed already. Finishing removes the mark that says so.
fn doubt(disk: &Disk) -> Option<String> {
    let volume = Volume::new(disk.volume.as_ref()?);
    volume.possible_loss().filter(|_| volume.was_retained_late()).map(|loss| loss.to_string())
}

pub(super) fn json(facts: &Facts, disk: &Disk, is_finished: bool) -> Value {
    let (state, cause) = match facts.verdict(disk) {
        Verdict::Safe => ("Safe", None),
        Verdict::LastCopy(cause) => ("LastCopy", Some(cause)),
        Verdict::Open(cause) => ("Open", Some(cause)),
    };
    json!({
        "volume": disk.name, "namespace": disk.namespace, "claim": disk.claim, "snapshots": disk.snapshot_count(),
        "snapshotTimes": disk.cut_times(), "state": state, "cause": cause, "doubt": doubt(disk),
        "finished": is_finished,
    })
}
