//! What an attempt tells its worker besides the outcome.

use gc_fair::WriteGroup;

/// The facts that decide how an object is requeued, and how it is counted meanwhile.
#[derive(Debug, Default)]
pub(super) struct Notes {
    /// See [`gc_core::DeleteAttempt::polls_owner`].
    pub polls_owner: bool,
    /// Set if a write has been sent. If the attempt then fails, [`gc_fair::FailedWrites`] decides about its retry.
    pub write_group: Option<WriteGroup>,
    /// The attempt has ended because other objects occupy all places for its work.
    pub lacks_place: bool,
}
