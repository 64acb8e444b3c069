//! What the caller may ask an attempt in order to schedule, share and prefetch its requests. No verdict depends on the
//! answers.

use gc_api::{HUGE_OBJECT_THRESHOLD, Target};

use super::{DeleteAttempt, Stage};
use crate::State;
use crate::collect::classify::Known;
use crate::collect::decision::Item;
use crate::collect::owner_check::Pending;

impl DeleteAttempt {
    /// Whether the request in flight is a read of an owner that other attempts may share. False for the read that
    /// confirms an owner just before a patch, because that read must be sent after the verdict.
    pub fn reads_owner(&self) -> bool {
        matches!(self.stage, Stage::CheckOwners(Pending::ReadOwner(..)))
    }

    /// Whether the request in flight reads the item itself, and the item is only known from owner references.
    pub fn reads_virtual_item(&self) -> bool {
        matches!(self.stage, Stage::CheckOwners(Pending::ReadItem(Item { is_virtual: true, .. })))
    }

    /// Whether the attempt has ended with [`gc_api::Outcome::Retry`] although nothing failed: an owner exists, but its
    /// kind is not watched, so only further reads can detect its deletion.
    pub fn polls_owner(&self) -> bool {
        self.check.polls_owner
    }

    /// Whether the attempt has put off the deletion of garbage that keeps coming back, and is the first to do so (D19).
    pub fn begins_back_off(&self) -> bool {
        self.begins_back_off
    }

    /// Whether the attempt needs the owner references in the next reply. If not, the caller may skip them to save
    /// memory.
    pub fn needs_owner_references(&self) -> bool {
        match &self.stage {
            Stage::CheckOwners(pending) => pending.needs_owner_references(),
            Stage::ReadDefinition(..) => false,
            _ => true,
        }
    }

    /// The number of the item's owner references, if the request in flight reads one of the owners.
    pub fn owners_len(&self) -> Option<usize> {
        let Stage::CheckOwners(Pending::ReadOwner(decision)) = &self.stage else { return None };
        Some(decision.live.owner_references.len())
    }

    /// Up to `max` owners that this attempt reads next, including the read in flight. The caller may prefetch them in
    /// parallel and pass the replies to later steps. See [`DeleteAttempt::was_sent_at`].
    ///
    /// The lookahead is bounded, because it would otherwise scan all references if none needs a read.
    pub fn next_owner_reads(&self, state: &mut State, max: usize) -> Vec<Target> {
        let Stage::CheckOwners(Pending::ReadOwner(decision)) = &self.stage else { return Vec::new() };
        let unclassified = decision.live.owner_references.iter().skip(decision.classes.len());
        let reads = unclassified.take(HUGE_OBJECT_THRESHOLD).filter_map(|it| {
            match decision.classify_reference(state, it) {
                Known::NeedsRead(target) => Some(target),
                _ => None,
            }
        });
        reads.take(max).collect()
    }
}
