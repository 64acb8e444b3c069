//! What stays after `undo --finish`, and the commands for it.

use std::collections::BTreeMap;

use gc_api::ObjectExt;
use gc_fence::rescue::ClaimState;
use gc_restore::finish::{Disk, Facts, MayDestroy, Verdict};
use serde_json::Value;

use super::print::{ONLY_COPY, claims, identify, snapshots_of};
use crate::output::finding::{Finding, Topic};
use crate::output::report::Report;
use crate::volumes::{finish_command, restore_command};

/// Without `-o wide`, this many disks are described one by one: the old and the new ones of three replicas.
const DESCRIBED_MAX: usize = 6;

/// Says why the rescue of these disks goes on.
pub(super) fn open_disks(facts: &Facts, disks: &[Disk], out: &mut Report<'_>) {
    let mut waiting: BTreeMap<&str, Vec<&Disk>> = BTreeMap::new();
    let mut unclaimed = Vec::new();
    for disk in disks {
        match facts.verdict(disk) {
            Verdict::LastCopy(cause) if facts.claim_state(disk) == ClaimState::Gone => {
                unclaimed.push((disk, cause));
            }
            Verdict::LastCopy(cause) | Verdict::Open(cause) => waiting.entry(cause).or_default().push(disk),
            Verdict::Safe => {}
        }
    }
    for (cause, disks) in waiting {
        out.conclude(Finding::new(
            Topic::Warning,
            format!("Still kept for {}: {cause}.", claims(&disks, out)),
        ));
    }
    unclaimed.sort_by_key(|(disk, _)| {
        (&disk.namespace, &disk.claim, disk.volume.as_ref().and_then(Value::created_s))
    });
    let hidden = unclaimed.split_off(shown_count(unclaimed.len(), out));
    for (disk, cause) in unclaimed {
        unclaimed_disk(facts, disk, cause, out);
    }
    if !hidden.is_empty() {
        let text = format!("{} more disks have no claim; -o wide lists them.", hidden.len());
        out.conclude(Finding::new(Topic::Warning, text));
    }
}

fn shown_count(count: usize, out: &Report<'_>) -> usize {
    count.min(out.style.shown_max().max(DESCRIBED_MAX))
}

/// Each disk gets commands of its own, so that none destroys an original together with an empty one.
fn unclaimed_disk(facts: &Facts, disk: &Disk, cause: &str, out: &mut Report<'_>) {
    let mut finding = Finding::new(Topic::Warning, format!("Still open: {}", identify(disk, out)));
    if 0 < disk.snapshot_count() {
        finding.text += &format!(", with {}", snapshots_of(disk));
    }
    finding.text += &format!("; {cause}. ");
    let restore = disk.volume.as_ref().map(|volume| restore_command(volume, &facts.volumes));
    if disk.volume.is_none() {
        finding.text += "To get its data, restore the saved file with --from-snapshots.";
    } else if facts.has_claim_named_like(disk) {
        finding.text += "If this is the one that you need:";
        finding.commands.extend(restore.map(|command| command.word("--replace")));
    } else {
        if 0 < disk.snapshot_count() {
            finding.text += "For the snapshot, restore the saved file with --from-snapshots. ";
        }
        finding.text += "To get the disk, restore the saved file, or only the claim:";
        finding.commands.extend(restore);
    }
    out.conclude(finding);
    let text =
        format!("If you no longer need pv/{}, which may be the last copy, this destroys it:", disk.name);
    out.todo(&text, finish_command([&*disk.name]).word("--allow-data-loss"));
}

/// Lists the snapshots that stay, although the rescue of their disks ends.
pub(super) fn snapshots(facts: &Facts, finished: &[Disk], may_destroy: MayDestroy, out: &mut Report<'_>) {
    let kept = finished
        .iter()
        .filter(|disk| !disk.snapshots.is_empty() && !may_destroy.removes_snapshots(facts, disk));
    let mut kept = Vec::from_iter(kept);
    let hidden = kept.split_off(shown_count(kept.len(), out));
    let mut removable = Vec::new();
    for disk in kept {
        let mut text = format!("{} keeps {}", claims(&[disk], out), snapshots_of(disk));
        if facts.has_claim_from_snapshot(disk) {
            text += ", for as long as the claim exists that was made from one";
        } else {
            removable.push(&*disk.name);
        }
        out.conclude(Finding::new(Topic::Note, text + "."));
    }
    if !hidden.is_empty() {
        let text = format!("{} more disks keep snapshots; -o wide lists them.", hidden.len());
        out.conclude(Finding::new(Topic::Note, text));
    }
    if !removable.is_empty() {
        let text = format!("Snapshots cost money, but {ONLY_COPY}. To destroy those named here:");
        out.conclude(
            Finding::new(Topic::Note, text).with([finish_command(removable).word("--delete-snapshots")]),
        );
    }
}
