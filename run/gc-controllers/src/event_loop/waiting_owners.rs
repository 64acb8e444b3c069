//! Reports owners whose Orphan deletion is blocked because some kinds cannot be listed.

use log::warn;

use crate::workers::Shared;

/// Each call reports at most this many owners. Later calls report the rest.
const REPORTED_WAITS_MAX: usize = 20;

/// Call this about once per second.
pub(super) fn report_long_waits(shared: &Shared) {
    let mut state = shared.state();
    let waits = state.take_long_waits(REPORTED_WAITS_MAX);
    let (waiting, kinds) = (state.watches().orphaning_len(), state.watches().waited_for());
    drop(state);
    shared.health.state().waiting_owners = (waiting, kinds.clone());
    let Some(first) = waits.first() else { return };
    let (keeps, wait) =
        if shared.health.is_dry_run() { ("would keep", "would wait") } else { ("keeps", "wait") };
    warn!(
        "{first} {keeps} the finalizer orphan until these kinds have been listed, or --orphan-wait-limit is over, because \
         they may hold its dependents: {}; {} other owners {wait} too",
        kinds.join(", "),
        waiting.saturating_sub(1)
    );
    for owner in waits {
        shared.context.recorder.orphaning_waits(owner, &kinds);
    }
}
