//! Passes the cascading deletions that `--cascade-limit` holds between the state, the Lease and the user (R5).

use gc_api::printable;
use gc_core::cascades::{CascadeCause, HeldWithData};
use gc_core::watches::Input;
use gc_telemetry::cascades;
use log::{info, warn};

use super::Loop;
use crate::held_annotation;
use crate::leader_election::Requests;

/// Each tick reports at most this many held cascades. Later ticks report the rest.
const REPORTED_CASCADES_MAX: usize = 20;

impl Loop<'_> {
    /// Loads the cascading deletions that the previous leader held because of `--cascade-limit` and saved in the Lease
    /// (R5g).
    pub(super) fn inherit_cascades(&mut self) {
        let cascades = held_annotation::from_annotation(&self.context.leadership.inherited_cascades());
        if self.is_leader && self.builder.is_collecting() && !cascades.is_empty() {
            let mut state = self.shared.state();
            self.change(&mut state, Input::Inherited(cascades));
            self.context.leadership.save_cascades(state.cascades(), Requests::new());
        }
    }

    /// Resumes the cascades that a user has confirmed. Returns the held cascades that have to be reported, or `None` if
    /// this instance does not collect garbage.
    pub(super) fn recheck_cascades(&mut self) -> Option<Vec<HeldWithData>> {
        if !self.builder.is_collecting() {
            return None;
        }
        self.inherit_cascades();
        // Only the leader resumes confirmed cascades. A former leader still rechecks its held cascades, to drop any that
        // the new leader has completed.
        let leadership = &self.context.leadership;
        let (mut releases, requests) = if self.is_leader {
            (leadership.releases(), leadership.new_requests())
        } else {
            Default::default()
        };
        // With a comma, a request could pass for a release, which would outlast the request.
        for request in requests.values().filter(|it| !it.contains([',', ':'])) {
            info!("the Lease has a request for a held deletion: {}", printable(request));
            releases.extend([",", request]);
        }
        let mut state = self.shared.state();
        if state.cascades().needs_recheck() || !releases.is_empty() {
            self.change(&mut state, Input::Releases(releases));
        }
        if !self.is_leader {
            return None;
        }
        let held = state.take_held_cascades(REPORTED_CASCADES_MAX);
        self.context.leadership.save_cascades(state.cascades(), requests);
        Some(held.into_iter().map(|cascade| state.cascades().with_data(cascade)).collect())
    }

    pub(super) fn report_held_cascades(&self, held: Vec<HeldWithData>) {
        let lease = self.election.map(|election| &election.lease);
        for hold in held {
            if self.context.is_dry_run() {
                self.report_in_dry_run(hold);
                continue;
            }
            let message = cascades::describe_hold(&hold, lease);
            warn!("{message}");
            let object = match hold.cascade.cause {
                CascadeCause::Owner(owner) => Some(owner),
                CascadeCause::Kind(_) | CascadeCause::Restored => lease.cloned(),
            };
            if let Some(object) = object {
                self.context.recorder.cascade_held(object, &message);
            }
        }
    }

    /// Reports only the first count of a cascade. Later counts show how much another collector has left of it.
    fn report_in_dry_run(&self, hold: HeldWithData) {
        let message = cascades::describe_hold_in_dry_run(&hold);
        if self.context.metrics.sources().would_hold.record_hold(hold) {
            self.context.metrics.count_hold();
            warn!("{message}");
        }
    }
}
