//! Records what attempts learn from the replies to their requests.

use std::sync::Arc;
use std::time::Duration;

use gc_api::{ApiResource, Evidence, Finding, Outcome, Reply, Target, Why};
use gc_graph::{Coordinate, Uid};

use super::State;
use super::owner_cache::CONFIRM_DELAY;

impl State {
    /// Whether a read that found no object at `coordinate` proves it absent (D16). If the graph contains the object,
    /// the server and the watch disagree, so a second read must confirm the absence after [`CONFIRM_DELAY`].
    pub(crate) fn is_proved_absent(&mut self, coordinate: &Coordinate) -> bool {
        let is_in_graph = self.observed_at(coordinate).is_some();
        if is_in_graph && !self.owners.confirms_absence(coordinate, self.now()) {
            return false;
        }
        // The first 404 does not count, because it is often just ahead of the watch's event.
        self.absence_unconfirmed_total += u64::from(is_in_graph);
        self.owners.forget_unconfirmed(&coordinate.uid);
        true
    }

    /// The outcome of an attempt whose read found no object. If the graph still has the object, a later read must
    /// confirm the absence, which gives the watch time to report the deletion. A wrong 404 could otherwise leave a
    /// finalizer in place or get dependents deleted (D16).
    pub(crate) fn gone(&mut self, coordinate: &Coordinate, target: &Target, evidence: Evidence) -> Outcome {
        if self.graph.get(&coordinate.uid).is_none() {
            return Outcome::Forget(Why::Gone);
        }
        if !self.is_proved_absent(coordinate) {
            let reason = format!("a read did not find {target}, but no watch has shown its deletion");
            return Outcome::RetryAfter(CONFIRM_DELAY, reason);
        }
        // The object may be registered as waiting for watches to catch up. Remove that entry now, because no later
        // attempt would do so.
        self.watches.forget(&coordinate.uid);
        Outcome::Found(Finding::Absent(coordinate.clone(), evidence))
    }

    /// Every step of an attempt calls this first. If `reply` contains an object, that object exists, so an earlier read
    /// that did not find it no longer counts (D16).
    pub(crate) fn begin_step(&mut self, now: Duration, reply: Option<&Reply>) {
        self.set_now(now);
        if let Some(Reply::Object(live) | Reply::Malformed(live)) = reply {
            let uid = Uid::new(&live.uid);
            self.absence_unconfirmed_total += u64::from(self.owners.is_confirmation_due(&uid, now));
            self.owners.forget_unconfirmed(&uid);
        }
    }

    /// Ends an attempt that needs an unserved kind. [`State::set_kinds`] requeues `uid` when the kind is served (D17).
    pub(crate) fn wait_for_kind(&mut self, uid: &Uid, api_version: &str, kind: &str) -> Outcome {
        self.kind_queue.add(&self.graph, uid, api_version, kind);
        Outcome::WaitForKind { api_version: api_version.into(), kind: kind.into() }
    }

    pub(crate) fn supports_strategic_merge(&self, resource: &Arc<ApiResource>) -> bool {
        !self.json_patch_only.contains(resource)
    }

    /// Switches `resource` to JSON patches, after the server has rejected a strategic merge patch.
    pub(crate) fn stop_strategic_merge(&mut self, resource: &Arc<ApiResource>) {
        self.json_patch_only.insert(Arc::clone(resource));
    }
}
