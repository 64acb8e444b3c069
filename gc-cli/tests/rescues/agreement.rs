//! What the user has agreed to, for which disk. With `--yes`, a warning before the harm counts as agreement. To go on
//! without a snapshot, the user also has to pass the flag that says so.

use gc_api::ObjectExt;
use gc_api::json::Json;
use gc_tests::sim::ApiServer;

use super::api::VOLUME;
use super::world::World;

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Harm {
    /// A finalizer has erased a mounted disk.
    Wiped,
    /// An empty disk was copied over the others.
    Emptied,
    /// An older disk was.
    Overwritten,
    /// A running application has overwritten a disk that was exchanged under it.
    Resynced,
    /// A disk or a snapshot has gone with its object.
    Destroyed,
}

/// Why one disk may come to harm.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Reason {
    /// A command has said that the application gets the only copy, and the user has passed `--no-snapshot`.
    OnlyCopy,
    /// A command has said that an empty disk can be copied over this one.
    EmptyPeer,
    /// `delete` has said that a finalizer may erase it, and the user has passed `--allow-data-loss`.
    Finalizer,
    /// The rescue of a planned deletion has ended by itself.
    PlannedEnd,
    /// No agreement, but a limit in SAFETY.md: a sync has created the application when the disk was back under the name
    /// of its claim, and had no snapshot yet.
    SyncWasFaster,
}

impl World {
    /// Call this for each line that a command has printed so far.
    pub fn read_warning(&mut self, server: &ApiServer, line: &str) {
        let is_impossible = !self.setup.can_take_snapshots() || self.is_tenant;
        let may_lack_snapshot = is_impossible && self.check.waives_snapshots;
        let phrases = [
            ("the only copy of persistentvolumeclaim", Reason::OnlyCopy, may_lack_snapshot),
            ("over the rescued ones (", Reason::EmptyPeer, !line.contains("To take that risk")),
            (
                "may erase the data in ",
                Reason::Finalizer,
                may_lack_snapshot && !line.contains("is taken first"),
            ),
        ];
        for (phrase, reason, applies) in phrases {
            let Some((_, rest)) = line.split_once(phrase).filter(|_| applies) else { continue };
            let claims = rest.split(['.', ')']).next().unwrap();
            for volume in VOLUME.list(server) {
                if claims.contains(volume.text("spec.claimRef.name").trim_start_matches("deleted:")) {
                    self.agree(volume.name(), reason);
                }
            }
        }
    }

    pub fn agree(&mut self, disk: &str, reason: Reason) {
        self.check.reasons.insert((disk.into(), reason));
    }

    /// The reason that excuses this harm to this disk.
    pub fn excuse(&self, disk: &str, harm: Harm) -> Option<Reason> {
        let has = |reason: &Reason| self.check.reasons.contains(&(disk.into(), *reason));
        let reasons: &[Reason] = match harm {
            Harm::Emptied if has(&Reason::OnlyCopy) => &[Reason::EmptyPeer, Reason::SyncWasFaster],
            Harm::Emptied | Harm::Resynced => &[Reason::SyncWasFaster],
            Harm::Overwritten => &[Reason::OnlyCopy, Reason::SyncWasFaster],
            // The user or a sync has deleted the application that has the only copy.
            Harm::Wiped if self.check.has_deleted_again => {
                &[Reason::Finalizer, Reason::OnlyCopy, Reason::SyncWasFaster]
            }
            Harm::Wiped => &[Reason::Finalizer],
            Harm::Destroyed => &[Reason::PlannedEnd],
        };
        reasons.iter().copied().find(has)
    }
}
