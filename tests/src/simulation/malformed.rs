//! Malformed objects: the API server stores them, but gc-client cannot decode them in full (S9). Any tenant can create
//! such objects.

use super::truth::Truth;
use crate::random::Random;

/// The share of runs with malformed objects.
const WORLDS_PERMILLE: u32 = 100;
/// Whether users create malformed objects in the run with this seed.
pub(super) fn has_malformed(seed: u64) -> bool {
    Random::apart(seed, 6).permille(WORLDS_PERMILLE)
}

/// Whether the Orphan deletion of this owner is blocked because the owner or one of its dependents is malformed.
pub(super) fn blocks_orphaning(truth: &Truth, owner: &str) -> bool {
    let mut malformed = truth.objects.values().filter(|object| object.is_malformed);
    malformed.any(|object| object.meta.uid == owner || object.names(owner))
}

/// Whether every pending Orphan deletion is blocked by a malformed object.
pub(super) fn all_orphaning_is_blocked(truth: &Truth) -> bool {
    let mut orphaning = truth.objects.values().filter(|object| object.is_orphaning());
    orphaning.all(|owner| blocks_orphaning(truth, &owner.meta.uid))
}

/// Whether a malformed dependent keeps an owner in the orphan record, so that sweeps go on.
pub(super) fn blocks_record(truth: &Truth) -> bool {
    let malformed = truth.objects.values().filter(|object| object.is_malformed);
    malformed.flat_map(|object| &object.meta.owner_references).any(|it| truth.record.has(&it.uid))
}
