//! What an attempt tells its worker besides the outcome.

use gc_fair::WriteGroup;

/// The facts that decide how an object is requeued, and how it is counted meanwhile.
#[derive(Debug, Default)]
pub(super) struct Notes {
    /// See [`gc_core::DeleteAttempt::polls_owner`].
    pub polls_owner: bool,
    /// See [`gc_core::OrphanAttempt::has_tried_late_dependents`].
    pub has_tried_late_dependents: bool,
    /// Set if the server has answered a write with a 5xx, or not at all; see [`gc_fair::FailedWrites`].
    pub failed_write_group: Option<WriteGroup>,
    /// The attempt has ended because other objects occupy all places for its work.
    pub lacks_place: bool,
}
