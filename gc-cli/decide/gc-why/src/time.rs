//! How long things take in a cluster that works, in seconds.

/// Most finalizers are removed by then, so a slow search for their controller is rarely in vain.
pub(crate) const PROMPT_S: i64 = 10;
/// A controller that works has reacted to a deletion.
pub(crate) const REACTION_S: i64 = 60;
/// A failure is no longer transient. Cloud APIs refuse deletions for some minutes while they detach what depends on a
/// resource.
pub(crate) const LASTING_S: i64 = 10 * 60;
/// A controller that says the same for so long shows no progress. Deleting a managed database takes half of this.
pub(crate) const STALLED_S: i64 = 60 * 60;
/// Writing to an object or saying "waiting" no longer shows that a deletion goes on.
pub(crate) const SLOW_S: i64 = 6 * 60 * 60;
