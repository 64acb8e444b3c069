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

/// The last refusal for each resource. A write that succeeds says nothing about other objects, because a policy can
/// select objects by any of their fields. So it removes an entry only if no other object was refused.
#[derive(Debug, Default)]
pub struct Refusals(Mutex<BTreeMap<String, Refusal>>);

#[derive(Debug)]
struct Refusal {
    /// `None` if writes to several objects were refused.
    only_object: Option<Target>,
    problem: Problem,
}

impl Refusals {
    /// Records the reply to a request. `with_advice` adds advice to the message of a refusal.
    pub fn record(&self, request: &Request, reply: &Reply, with_advice: fn(&str) -> String) {
        let (verb, error) = match (request, reply) {
            (Request::Delete { .. }, Reply::Refused(error) | Reply::Invalid(error)) => ("delete", error),
            // A patch is also invalid if its object has changed.
            (Request::Patch { .. }, Reply::Refused(error)) => ("patch", error),
            (Request::Delete { target, .. }, Reply::Deleted)
            | (Request::Patch { target, .. }, Reply::Object(_)) => {
                return lock(&self.0).retain(|_, refusal| refusal.only_object.as_ref() != Some(target));
            }
            _ => return,
        };
        let target = request.target();
        let resource = target.resource.to_string();
        let mut refusals = lock(&self.0);
        let before = refusals.remove(&resource);
        if refusals.len() < NAMED_MAX {
            let is_only_object = before.as_ref().is_none_or(|it| it.only_object.as_ref() == Some(target));
            let since = before.map_or_else(current_time, |it| it.problem.since);
            let message = format!("cannot {verb} {}: {}", shorten(&target.to_string()), with_advice(error));
            let problem = Problem { since, ..Problem::of(&resource, message) };
            refusals
                .insert(resource, Refusal { only_object: is_only_object.then(|| target.clone()), problem });
        }
    }

    pub(crate) fn problems(&self) -> Problems {
        let refusals = lock(&self.0);
        Problems::new(refusals.len(), refusals.values().map(|refusal| refusal.problem.clone()))
    }
}
