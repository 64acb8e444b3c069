//! What becomes of the disk of a claim.

use gc_print::Command;
use gc_volumes::{Advice, Fate};
use serde_json::Value;

use super::application_name;
use super::reason::Reason;
use super::remark::Remark;
use super::snapshots::{copy_may_be_gone, copy_unchecked, fails, last_copy, other_source, survivor};
use crate::disks::findings::{Candidate, DiskFinding, Loss, Mismatch, Reuse, SearchFinding};
use crate::key::Key;
use crate::live::findings::Remains;
use crate::object::set;
use crate::options::Options;

pub(super) fn disk(finding: &DiskFinding, options: &Options) -> Remark {
    match finding {
        DiskFinding::Rebound(volume, reuse) => rebound(volume, *reuse),
        DiskFinding::Lost(cause) => loss(cause, options),
        DiskFinding::Forbidden(volume) => {
            let effect = "the new claim stays pending without an administrator";
            Remark::warning(Reason::VolumeUnknown, format!("you may not read {volume}; {effect}"))
                .in_short(format!("you may not read the volume; {effect}"))
        }
        DiskFinding::Terminating { volume, is_retained: false } => terminating(volume, options),
        DiskFinding::Terminating { volume, is_retained: true } => terminating_and_retained(volume, options),
        DiskFinding::Detached { used, saved, fate, may_share_storage } => {
            detached(used, &saved_data(saved, expiry(*fate, options), *may_share_storage))
        }
        DiskFinding::Wiped(volume) => Remark::warning(
            Reason::VolumeWiped,
            format!(
                "probably lacks the old data: {volume} has the old name, but was reclaimed and offered again"
            ),
        ),
        DiskFinding::MayBeDestroyed(loss) => Remark::warning(Reason::DiskUnknown, loss.to_string()),
        DiskFinding::MayRemain(remains) => {
            Remark::warning(Reason::DiskUnknown, format!("lacks the old data: {}", describe_remains(remains)))
        }
        DiskFinding::Unread(error) => Remark::warning(
            Reason::DiskUnknown,
            format!("the state of its disk is unknown: {}", error.message),
        ),
        DiskFinding::NoSafePoint => Remark::warning(
            Reason::NoSafePoint,
            "its planned snapshot is not confirmed, so the application can overwrite the only copy; check the newest \
             data",
        ),
        DiskFinding::GoneSinceSaved { is_claim_saved } => {
            // The claim gets the warning, so this one is left for scripts.
            let remark = if *is_claim_saved { Remark::routine } else { Remark::warning };
            remark(
                Reason::DiskUnknown,
                "has gone since it was saved; if its policy was no longer Retain then, its disk is gone too, and it \
                 has no data",
            )
        }
        DiskFinding::MadeAgain { is_probably_freed, was_retained } => {
            let message = if *is_probably_freed || !was_retained {
                "the old volume had gone, and is only created again from the file, so its disk may be gone too"
            } else {
                "its volume was retained, and is created again; it has the old data unless somebody has freed the disk \
                 since"
            };
            Remark::note(Reason::DiskUnknown, message).warning_if(*is_probably_freed)
        }
        DiskFinding::Mixed { application } => {
            let name = application_name(application);
            Remark::warning(
                Reason::MixedDisks,
                format!("held back, because {name} would get both empty and rescued disks"),
            )
        }
        DiskFinding::EarlierSnapshot => Remark::note(
            Reason::EarlierSnapshot,
            "if the disk lacks data, --from-snapshots goes back to its earlier snapshot",
        ),
        DiskFinding::OnlyLeftDisk => Remark::warning(
            Reason::HeldBack,
            "held back, because it would start empty, and an old disk may still exist",
        ),
        DiskFinding::BoundToDeleted(loss) => Remark::warning(
            Reason::DiskUnknown,
            format!(
                "{loss}; if so, delete the claim, restore it again for an empty disk, and use your backup"
            ),
        ),
        DiskFinding::NotRetained(volume) => Remark::warning(
            Reason::DiskUnknown,
            "the policy of its old volume destroys the data; to keep it, run at once",
        )
        .with_command(retain_command(volume), options),
        DiskFinding::Imported => Remark::routine(Reason::SnapshotImported, "gets its old data"),
        DiskFinding::CopyMayBeGone => copy_may_be_gone(),
        DiskFinding::CopyUnchecked => copy_unchecked(),
        DiskFinding::OtherSnapshotSource => other_source(),
        DiskFinding::SnapshotFails { snapshot, error, is_claim } => fails(snapshot, error, *is_claim),
        DiskFinding::OnlyOwnSnapshot { snapshot, cut, older_contents } => {
            last_copy(snapshot, *cut, older_contents)
        }
        DiskFinding::SnapshotSurvives { snapshot, cut, is_safe_point } => {
            survivor(snapshot, *cut, *is_safe_point)
        }
        DiskFinding::Search(finding) => search(finding, options),
    }
}

fn terminating(volume: &Key, options: &Options) -> Remark {
    let message = format!(
        "{volume} is terminating, and cannot be bound; retain it, which lets the object go without its disk, and add \
         the output to the files of this command"
    );
    let command = retain_command(volume).select_cluster().words(["-o", "yaml"]);
    Remark::warning(Reason::VolumeTerminating, message).with_command(command, options)
}

fn terminating_and_retained(volume: &Key, options: &Options) -> Remark {
    let message = format!(
        "{volume} is terminating, and only this object names the disk; save it at once, and add that file to this \
         command"
    );
    let command = Command::kubectl("get").object(&volume.reference()).words(["-o", "yaml"]);
    Remark::warning(Reason::VolumeTerminating, message).with_command(command, options)
}

pub(super) fn describe_remains(Remains { disk, was_retained_late }: &Remains) -> String {
    if *was_retained_late {
        format!("the volume was retained too late, and was deleted, so its disk {disk} is probably destroyed")
    } else {
        format!("the volume was deleted, but its disk {disk} may still exist")
    }
}

/// The clause that says where the old data of a claim is.
fn saved_data(volume: &Key, expiry: Option<String>, may_share_storage: bool) -> String {
    let mut clause = format!("its saved data is in {volume}");
    if let Some(expiry) = expiry {
        clause += &format!(", which is {expiry}");
    }
    if may_share_storage {
        clause += "; both may name the same storage, so deleting this claim can destroy the saved data too";
    }
    clause
}

fn rebound(volume: &Key, reuse: Reuse) -> Remark {
    if reuse == Reuse::RuledOut {
        return Remark::routine(Reason::VolumeRebound, format!("bound to {volume} again"));
    }
    let advice = "check its files, because a claim that was created meanwhile may have had the same storage, and changed \
                  or destroyed them";
    let remark =
        Remark::note(Reason::VolumeRebound, format!("bound to {volume} again; {advice}")).in_short(advice);
    // With a driver that is merely unknown, each restore would count as incomplete.
    remark.warning_if(reuse == Reuse::Likely)
}

fn loss(loss: &Loss, options: &Options) -> Remark {
    match loss {
        Loss::VolumeGone(volume) => new_volume(volume, "is gone"),
        Loss::VolumeTaken { volume, claim } => {
            new_volume(volume, &format!("belongs to the claim {}/{}", claim.namespace, claim.name))
        }
        Loss::NotRetained(volume) => {
            let cause =
                "still exists, but its policy destroys it; to keep it, run this at once, before the restore";
            new_volume(volume, cause).with_command(retain_command(volume), options)
        }
        Loss::DiskDestroyed(loss) => lost(format!("gets a new volume; {loss}")),
        Loss::SourceGone(source) => lost(format!("starts empty, because its source {source} is gone too")),
        Loss::HasOtherVolume(volume) => lost(format!("does not have the old data: {volume} is gone"))
            .in_short("does not have the old data: the old volume is gone"),
        Loss::MayHaveOtherVolume(volume) => {
            lost(format!("was made again without the old data, which is lost unless {volume} was retained"))
        }
        Loss::WaitsInVain(volume) => lost(format!(
            "waits for {volume}, which is gone; for an empty volume, delete the claim and restore it again"
        )),
    }
}

fn lost(message: String) -> Remark {
    Remark::warning(Reason::VolumeLost, message)
}

fn new_volume(old: &Key, cause: &str) -> Remark {
    let effect = "gets a new volume without the old data";
    lost(format!("{effect}: {old} {cause}")).in_short(format!("{effect}: the old volume {cause}"))
}

/// `earlier` is a clause that says where the old data of the claim is.
fn detached(used: &str, earlier: &str) -> Remark {
    Remark::warning(Reason::VolumeDetached, format!("uses persistentvolume/{used}, but {earlier}"))
}

fn retain_command(volume: &Key) -> Command {
    Command::kubectl("patch pv").mergeable(&volume.name).volume_patch(&Advice::Retain)
}

fn expiry(fate: Fate, options: &Options) -> Option<String> {
    matches!(fate, Fate::KeptUntil(_)).then(|| fate.describe(options.now_s))
}

fn search(finding: &SearchFinding, options: &Options) -> Remark {
    match finding {
        SearchFinding::Unreadable(error) => {
            Remark::warning(Reason::Unreadable, format!("cannot look for its volume: {}", error.message))
        }
        SearchFinding::Forbidden => Remark::warning(
            Reason::VolumeUnknown,
            "may get an empty volume, because you may not look for a released one; if it had data, ask an \
             administrator to run this command instead",
        ),
        SearchFinding::UsesOther { used, others } => {
            let earlier = format!(
                "an earlier claim of this name had {}; to change back, name the old volume in spec.volumeName of the \
                 claim's manifest, and add --replace",
                describe_all(others, options)
            );
            detached(used, &earlier)
        }
        SearchFinding::Ambiguous { candidates, manifest } => {
            ambiguous(candidates, manifest.as_ref(), options)
        }
        SearchFinding::DoesNotFit(candidate, mismatch) => {
            let what = match mismatch {
                Mismatch::StorageClass => "storage class",
                Mismatch::Size => "size",
                Mismatch::AccessMode => "access mode",
                Mismatch::VolumeMode => "volume mode",
            };
            let message = format!(
                "a claim of this name had {}, which has another {what}; change the claim to match",
                describe(candidate, options)
            );
            Remark::warning(Reason::VolumeMismatch, message)
        }
        SearchFinding::GetsSubstitute { saved, candidate } => {
            let message = format!(
                "may lack the old data: {saved} is gone, and it gets {}, which another claim of this name had",
                describe(candidate, options)
            );
            Remark::warning(Reason::OtherVolume, message)
        }
        SearchFinding::HasSubstitute { saved, used, others } => {
            let mut message =
                format!("may lack the old data: {saved} is gone, and it has {}", describe(used, options));
            if !others.is_empty() {
                message += &format!("; an earlier claim of this name had {}", describe_all(others, options));
            }
            Remark::warning(Reason::OtherVolume, message)
        }
        SearchFinding::NewestOfSeveral { chosen, others } => {
            let message = format!(
                "gets {chosen}, which the newest saved claim had; an earlier one had {}; for that data, restore only \
                 its file, with --replace",
                describe_all(others, options)
            );
            Remark::warning(Reason::OtherVolume, message)
        }
    }
}

fn ambiguous(candidates: &[Candidate], manifest: Option<&Value>, options: &Options) -> Remark {
    let mut message = format!(
        "several volumes belonged to a claim of this name: {}; choose one in spec.volumeName of the claim's manifest",
        describe_all(candidates, options)
    );
    if let Some(manifest) = manifest {
        let mut manifest = manifest.clone();
        set(&mut manifest, &["spec", "volumeName"], "NAME");
        message += &format!(", and add that to the files: {manifest}");
    }
    Remark::warning(Reason::VolumeAmbiguous, message)
}

fn describe_all(candidates: &[Candidate], options: &Options) -> String {
    Vec::from_iter(candidates.iter().map(|candidate| describe(candidate, options))).join(", ")
}

fn describe(candidate: &Candidate, options: &Options) -> String {
    let details = [
        candidate.capacity.clone(),
        candidate.created.as_ref().map(|time| format!("created {time}")),
        candidate.released.as_ref().map(|time| format!("released {time}")),
        expiry(candidate.fate, options),
    ];
    let details: Vec<String> = details.into_iter().flatten().collect();
    format!("persistentvolume/{} ({})", candidate.name, details.join(", "))
}
