//! Lasting obstacles to a deletion: admission refuses the writes to an object, or its API answers 503.

use std::collections::BTreeMap;
use std::time::Duration;

use gc_api::Request;

use super::malformed;
use super::truth::{Object, Truth};
use crate::random::Random;
use crate::sim::Effect;

/// The share of runs with obstacles.
const WORLDS_PERMILLE: u32 = 250;

/// Runs with Jobs have none, because the operators would take steps from the few that change Jobs.
pub(super) fn has_obstacles(seed: u64, has_jobs: bool) -> bool {
    !has_jobs && Random::apart(seed, 30).permille(WORLDS_PERMILLE)
}

/// Which of the collector's requests for one object fail.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Failing {
    /// An admission policy answers 422.
    Updates,
    /// A webhook answers 403.
    Writes,
    /// The API answers 503.
    Everything,
}

#[derive(Clone, Copy, Debug)]
pub(super) struct Obstacle {
    pub failing: Failing,
    pub until: Duration,
}

/// The obstacles by the path of their object, so they outlast the object.
#[derive(Debug, Default)]
pub(super) struct Obstacles(BTreeMap<String, Obstacle>);

impl Obstacles {
    pub(super) fn add(&mut self, object: &Object, obstacle: Obstacle) {
        self.0.insert(object.path(), obstacle);
    }

    pub(super) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// How `request` fails, if it meets an obstacle.
    pub(super) fn effect(&self, request: &Request, now: Duration) -> Option<Effect> {
        let target = request.target();
        let path = target.resource.path(&target.namespace, &target.name);
        let obstacle = self.0.get(&path).filter(|it| now < it.until)?;
        let (code, reason) = match (obstacle.failing, request) {
            (Failing::Updates, Request::Patch { .. }) => (422, "Invalid"),
            (Failing::Writes, Request::Patch { .. } | Request::Delete { .. }) => (403, "Forbidden"),
            (Failing::Everything, _) => (503, "ServiceUnavailable"),
            _ => return None,
        };
        Some(Effect::Status {
            code,
            reason: reason.into(),
            message: "an obstacle".into(),
            retry_after_s: None,
        })
    }

    /// An owner that still has the finalizer `orphan`, although it and all its dependents can be changed.
    pub(super) fn needlessly_orphaning<'t>(&self, truth: &'t Truth) -> Option<&'t Object> {
        let mut orphaning = truth.objects.values().filter(|object| object.is_orphaning());
        orphaning.find(|owner| !self.blocks_orphaning(truth, &owner.meta.uid))
    }

    fn blocks_orphaning(&self, truth: &Truth, owner: &str) -> bool {
        let mut involved = truth.objects.values().filter(|it| it.meta.uid == owner || it.names(owner));
        involved.any(|object| self.0.contains_key(&object.path()))
            || malformed::blocks_orphaning(truth, owner)
    }
}
