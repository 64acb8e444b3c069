//! Earlier names, for the programs that use them.

use std::sync::Arc;

use crossbeam_channel::Receiver;
use gc_telemetry::sources::Sources;

use crate::state::Reports;
use crate::{
    Context, ControllerState, Controllers, Election, Error, Reloadable, Scheduling, Settings, run_event_loop,
};

/// Creates the empty graph, the queues and the limits. Pass both results to [`run`].
#[deprecated = "use ControllerState::new"]
pub fn initial_state(settings: &Settings) -> (Sources, Arc<Scheduling>) {
    let (owned, sources) = ControllerState::new(settings);
    (sources, owned.scheduling)
}

/// Like [`run_event_loop`], with the state, the queues and the clock of `sources`.
///
/// # Errors
///
/// A required thread could not be started, or has ended.
#[deprecated = "use run_event_loop"]
pub fn run(
    (sources, scheduling): (Sources, Arc<Scheduling>),
    context: Arc<Context>,
    watches_max: usize,
    reloads: &Receiver<Box<Reloadable>>,
    controllers: Controllers,
    election: Option<&Election>,
    stop: &Receiver<()>,
) -> Result<(), Error> {
    let Sources { state, to_delete, to_orphan, namespaces, changes, health, journal, failures, .. } = sources;
    let (start, reports) = (journal.start(), Reports { health, failures, changes });
    let owned = ControllerState { state, to_delete, to_orphan, namespaces, scheduling, start, reports };
    run_event_loop(owned, context, watches_max, reloads, controllers, election, stop)
}
