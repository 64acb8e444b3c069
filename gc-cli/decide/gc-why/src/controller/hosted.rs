//! The state of a controller that runs in a pod of another object, such as the primary of a database.

use gc_api::json::Json;
use gc_api::{ObjectExt, ObjectId};
use serde_json::Value;

use super::pods;
use crate::facts::{Facts, Missing};
use crate::finding::{Proof, Standing, State, Step, Unread};
use crate::vendors::Host;

pub(super) fn standing(facts: &Facts, host: &Host, object: &Value) -> Standing {
    let name = object.text(host.path);
    let selector = format!("{}{name}", host.selector);
    let pods = match facts.select_unless_replayed("pods", object.namespace(), &selector, "") {
        Ok(pods) => pods,
        Err(missing) => return Standing::new(State::Unknown, Proof::Unread(missing, Unread::Pods)),
    };
    let running = pods.iter().map(|pod| pods::of_pod(facts, pod, host.container)).min_by_key(|it| it.state);
    let id = ObjectId::new(object.api_version(), host.kind, object.namespace(), name, "");
    let read = facts.read(&id);
    let mut standing = match running {
        Some(standing) if standing.state == State::Healthy => return standing,
        Some(standing) => standing,
        None if read == Err(Missing::Absent) => return Standing::new(State::Gone, Proof::Absent(id)),
        None if facts.closed_namespace(object.namespace()).is_some() => {
            return Standing::new(State::Gone, Proof::NoPodWith(selector));
        }
        None => {
            Standing::new(State::NotRunning, Proof::NoPodWith(selector)).advising(Step::FindPod(id.clone()))
        }
    };
    for (key, harmless) in host.stops {
        if read.is_ok_and(|whole| whole.annotation(key).is_some_and(|value| value != *harmless)) {
            standing.state = State::NotRunning;
            standing.proof = standing.proof.and(Proof::Annotated(id.clone(), key));
        }
    }
    standing
}
