//! Remembers the resources for which the API server has refused a write of the garbage collector (R2c).
//!
//! Beside the built-in collector, the object of a refused DELETE is gone a moment later. Without this list, nothing
//! would show that an admission policy admits only that collector.

use std::collections::BTreeMap;
use std::sync::Mutex;

use gc_api::{Reply, Request, Target};
use gc_fair::memory::shorten;
use gc_threads::lock;

use crate::problems::{NAMED_MAX, Problem, Problems, current_time};

/// The last refusal for each resource. It stays until a write to the same object succeeds, because a policy can select
/// objects by any of their fields.
#[derive(Debug, Default)]
pub struct Refusals(Mutex<BTreeMap<String, (Target, Problem)>>);

impl Refusals {
    /// Records the reply to a request. `with_advice` adds advice to the message of a refusal.
    pub fn record(&self, request: &Request, reply: &Reply, with_advice: fn(&str) -> String) {
        let (verb, error) = match (request, reply) {
            (Request::Delete { .. }, Reply::Refused(error) | Reply::Invalid(error)) => ("delete", error),
            // A patch is also invalid if its object has changed.
            (Request::Patch { .. }, Reply::Refused(error)) => ("patch", error),
            (Request::Delete { target, .. }, Reply::Deleted)
            | (Request::Patch { target, .. }, Reply::Object(_)) => {
                return lock(&self.0).retain(|_, (refused, _)| refused != target);
            }
            _ => return,
        };
        let (target, mut refusals) = (request.target(), lock(&self.0));
        let resource = target.resource.to_string();
        let since = refusals.remove(&resource).map_or_else(current_time, |(_, before)| before.since);
        if refusals.len() < NAMED_MAX {
            let message = format!("cannot {verb} {}: {}", shorten(&target.to_string()), with_advice(error));
            refusals.insert(
                resource.clone(),
                (target.clone(), Problem { since, ..Problem::of(&resource, message) }),
            );
        }
    }

    pub(crate) fn problems(&self) -> Problems {
        let refusals = lock(&self.0);
        Problems::new(refusals.len(), refusals.values().map(|(_, problem)| problem.clone()))
    }
}
