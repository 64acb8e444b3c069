//! Runs the steps of attempts under the lock of the state, and records them (R5d).

use std::fmt::Display;
use std::time::Duration;

use gc_api::Reply;
use gc_core::AttemptStep;
use gc_core::State;

use crate::host::Host;

/// Runs one step of an attempt while the state is locked. With `--record`, also records the reply that the step
/// received and its decision.
pub(crate) fn step<D: Display>(
    host: &impl Host,
    recorded: AttemptStep,
    reply: Option<Reply>,
    step: impl FnOnce(&mut State, Duration, Option<Reply>) -> D,
) -> D {
    step_and_record_if(host, |_| true, recorded, reply, step)
}

/// Like [`step`], but records the step only if `is_recorded` returns true for its decision.
pub(crate) fn step_and_record_if<D: Display>(
    host: &impl Host,
    is_recorded: impl FnOnce(&D) -> bool,
    recorded: AttemptStep,
    reply: Option<Reply>,
    step: impl FnOnce(&mut State, Duration, Option<Reply>) -> D,
) -> D {
    let is_recording = host.mode().is_recording;
    let copy = if is_recording { reply.clone() } else { None };
    let mut state = host.state();
    let now = state.now();
    let decision = step(&mut state, now, reply);
    if is_recording && is_recorded(&decision) {
        host.record_step(&state, AttemptStep { reply: copy, decision: decision.to_string(), ..recorded });
    }
    decision
}
