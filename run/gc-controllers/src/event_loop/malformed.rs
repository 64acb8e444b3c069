//! Reports the objects that cannot be read in full (S9).

use gc_api::shorten;
use gc_graph::{Coordinate, Node};
use log::{debug, warn};

use crate::workers::Shared;

/// The maximum number of malformed objects that the event loop remembers. `/readyz` and `/status` list them by name,
/// and a new leader posts their Events. `/metrics` reports the total number.
const NAMED_OBJECTS_MAX: usize = 20;
/// The size limit for the message that says why an object is malformed. The message can quote a megabyte of metadata.
const MALFORMED_REASON_BYTES_MAX: usize = 500;

/// Some of the malformed objects, and why they cannot be read.
#[derive(Debug, Default)]
pub(super) struct MalformedObjects(Vec<(Coordinate, String)>);

impl MalformedObjects {
    /// Reports an object that cannot be read in full (S9). A tenant can create many such objects, so the warning has a
    /// constant text, which the logger prints at most once a minute.
    pub(super) fn report(&mut self, shared: &Shared, is_leader: bool, object: Coordinate, why: &str) {
        let effect = if shared.health.is_dry_run() {
            "gc-daemon would never delete it, and its owners would wait for it"
        } else {
            "the garbage collector never deletes it, and its owners wait for it"
        };
        warn!("an object is malformed: {effect}; see /status");
        debug!("{object} is malformed: {why}");
        let why = shorten(why, MALFORMED_REASON_BYTES_MAX);
        if is_leader {
            shared.context.recorder.malformed(object.clone(), &why);
        }
        if self.0.len() < NAMED_OBJECTS_MAX {
            self.0.push((object, why));
        }
        self.show(shared);
    }

    /// Updates the health checks.
    pub(super) fn show(&mut self, shared: &Shared) {
        let state = shared.state();
        let count = state.graph().malformed_len();
        self.0.retain(|(object, _)| state.graph().get(&object.uid).is_some_and(Node::is_malformed));
        drop(state);
        let name =
            |(object, _): &(Coordinate, _)| format!("{} {}/{}", object.kind, object.namespace, object.name);
        shared.health.state().malformed = (count, self.0.iter().map(name).collect());
    }

    /// Posts the Events for the objects that this instance has found on standby. The graph builder does not report these
    /// objects again.
    pub(super) fn post_events(&self, shared: &Shared) {
        for (object, why) in &self.0 {
            shared.context.recorder.malformed(object.clone(), why);
        }
    }
}
