//! The inputs of decisions as plain data, for those who observe the controller.

use std::time::Duration;

use gc_graph::Uid;

use crate::termination::{Reply, Termination};

/// Everything that one decision depends on.
#[derive(Clone, Debug)]
#[allow(missing_docs, reason = "the fields are the parameters of the named functions")]
#[expect(clippy::large_enum_variant, reason = "an input is passed on at once, and never stored")]
pub enum Input {
    /// The first [`Termination::step`] of an attempt.
    Start { uid: Uid, now: Duration, termination: Termination },
    /// A later [`Termination::step`].
    Step { uid: Uid, now: Duration, reply: Reply },
}
