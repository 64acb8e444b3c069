//! Why the trash does not free a volume, in the words of the log, of Events and of `kubectl gc why`.

use super::{Advice, Doubt, Phase, Reclaim, Volume, keys};

/// Something about a volume that needs a person.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Problem {
    /// The volume of this name has the same disk.
    SharedDisk(String),
    /// This pending claim names the volume, which is in the trash.
    WaitingClaim {
        /// The namespace of the claim.
        namespace: String,
        /// The name of the claim.
        name: String,
    },
    /// It is in the trash, and has the protection label.
    Protected,
    /// It is in the trash without a record of its own.
    Unrecorded,
    /// It is reserved for a claim that has not come.
    NeverRestored,
    /// The earlier trash has set it to Retain.
    Legacy {
        /// Another volume that has the same disk.
        shares_disk_with: Option<String>,
    },
    /// The object was deleted in the trash, and its provisioner has not destroyed the disk.
    DiskLeft,
    /// It is in the trash, and a later volume may have its storage.
    NoEvidence,
    /// It has lost its mark, because a later volume may get its storage.
    NoLongerKept {
        /// The flag with which its class is kept.
        flag: String,
    },
}

impl Problem {
    /// The reason of its Event.
    pub fn reason(&self) -> &'static str {
        match self {
            Problem::WaitingClaim { .. } => "VolumeInTrash",
            Problem::Legacy { .. } => "VolumeNotConverted",
            Problem::DiskLeft => "DiskLeftBehind",
            Problem::NoLongerKept { .. } => "VolumeNoLongerKept",
            Problem::NoEvidence
            | Problem::SharedDisk(_)
            | Problem::Protected
            | Problem::Unrecorded
            | Problem::NeverRestored => "VolumeNotFreed",
        }
    }

    /// A clause about the volume.
    pub fn describe(&self, volume: &Volume<'_>) -> String {
        match self {
            Problem::SharedDisk(other) => {
                format!("it is not freed while persistentvolume/{other} names the same disk; to be rid of only this object, retain it and then delete it")
            }
            Problem::WaitingClaim { namespace, name } if volume.is_terminating() => format!(
                "the claim {namespace}/{name} names it, and cannot get it; a deleted volume cannot be bound again"
            ),
            Problem::WaitingClaim { namespace, name } => format!(
                "the claim {namespace}/{name} names it, and cannot get it; the volume is not freed while that claim waits"
            ),
            Problem::Protected => "it is not freed while it has the label gc-daemon/protected".into(),
            Problem::Unrecorded => "it is never freed, because gc-daemon has not put this object into the trash; if it \
                                    comes from a backup, its disk may be in use elsewhere"
                .into(),
            Problem::NeverRestored => "it is reserved for a claim that does not use it yet, and is not freed".into(),
            Problem::Legacy { shares_disk_with: Some(other) } => format!(
                "an earlier build of gc-daemon has set it to Retain, and persistentvolume/{other} names the same disk"
            ),
            Problem::Legacy { shares_disk_with: None } => {
                "an earlier build of gc-daemon has set it to Retain; it is never freed, because somebody may rely on that"
                    .into()
            }
            Problem::NoEvidence => format!(
                "it is never freed, because a later volume of the storage class {} may have the same storage; if you only \
                 delete this object, the next claim can get its files",
                volume.class_name()
            ),
            Problem::NoLongerKept { flag } => {
                let problem = format!(
                    "the trash no longer keeps it, because a later volume of the storage class {} may get the same storage; \
                     to end this report for all such volumes: kubectl label pv -l {label}=none {label}-",
                    volume.class_name(),
                    label = keys::EVIDENCE
                );
                // If only the class can show the location, it may have shown that the storage is used again.
                if !matches!(volume.doubt(), Some(Doubt::Driver(_))) {
                    return problem;
                }
                format!(
                    "{problem} ; to keep the class anyway, at the risk that new claims wait, get old files or lose their \
                     own, set {flag} (in the chart: trash.keepVolumesClasses)"
                )
            }
            Problem::DiskLeft => {
                let disk = volume.disk().map(|disk| format!(" {disk}")).unwrap_or_default();
                // Longhorn deletes the volume after it has destroyed the disk.
                format!(
                    "it was deleted, but its provisioner ignores deleted volumes; if the disk{disk} still exists, it stays \
                     until you remove it"
                )
            }
        }
    }

    /// What a person can do, the safest first.
    pub fn advice(&self, volume: &Volume<'_>) -> Vec<Advice> {
        match self {
            Problem::SharedDisk(_) if volume.policy == Reclaim::Retain => Vec::new(),
            Problem::SharedDisk(_) | Problem::Unrecorded | Problem::NoEvidence => {
                vec![Advice::retain(volume)]
            }
            Problem::WaitingClaim { .. } if volume.is_terminating() => Vec::new(),
            Problem::WaitingClaim { namespace, name } => {
                vec![Advice::Bind { namespace: namespace.clone(), name: name.clone() }]
            }
            Problem::Legacy { shares_disk_with: Some(_) } => vec![Advice::AcceptRetain],
            Problem::Legacy { shares_disk_with: None } => match volume.phase {
                Phase::Bound => vec![Advice::AcceptRetain, Advice::Convert],
                Phase::Released => vec![Advice::AcceptRetain, Advice::FreeReleased(Reclaim::Delete)],
                Phase::Unbound => vec![Advice::AcceptRetain],
            },
            Problem::Protected
            | Problem::NeverRestored
            | Problem::DiskLeft
            | Problem::NoLongerKept { .. } => Vec::new(),
        }
    }
}
