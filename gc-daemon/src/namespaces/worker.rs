//! The workers of the namespace controller. They send the requests of each attempt.

use std::sync::Arc;

use gc_client::{ApiResource, Error};
use gc_core::journal::Reason;
use gc_core::namespaces::{Listing, Namespace, Outcome, Reply, Step, Termination};
use gc_core::recording::ControllerInput;
use gc_graph::Uid;
use log::{debug, info};
use serde_json::Value;

use super::{Shared, namespaces};
use crate::controller::Context;
use crate::requests::{self};
use crate::threads::lock;
use crate::workers::in_parallel;

/// The number of requests that each worker sends in parallel.
pub(crate) const REQUESTS_IN_PARALLEL: usize = 4;

/// Runs a worker until the program stops.
pub(super) fn run(shared: &Shared) {
    shared.context.run_worker(&shared.queue, |item| {
        let termination = lock(&shared.terminations).get(&*item).cloned();
        let Some(mut termination) = termination else { return item.finish_ok() };
        let Some(outcome) = attempt(shared, &item, &mut termination) else { return };
        let name = termination.name().to_owned();
        match outcome {
            Outcome::Wait(delay, reason) => {
                debug!("namespace {name} stays for now: {reason}");
                if let Some(waiting) = lock(&shared.terminations).get_mut(&*item) {
                    *waiting = termination;
                }
                return item.requeue_after(delay);
            }
            Outcome::Finalized => info!("deleted namespace {name}: it was empty"),
            Outcome::NotTerminating => debug!("namespace {name} does not wait for its contents"),
        }
        lock(&shared.terminations).remove(&*item);
        item.finish_ok();
    });
}

/// Runs one attempt. Returns `None` if the program is stopping.
fn attempt(shared: &Shared, uid: &Uid, termination: &mut Termination) -> Option<Outcome> {
    let mut reply = None;
    loop {
        let (uid, now) = (uid.clone(), shared.now());
        let input = shared.context.copy_input(|| match reply.clone() {
            None => ControllerInput::NamespaceStart { uid, now, termination: termination.clone() },
            Some(reply) => ControllerInput::NamespaceStep { uid, now, reply },
        });
        let step = termination.step(now, reply.take());
        shared.context.record(input, || step.to_string());
        if let Step::Done(outcome) = step {
            return Some(outcome);
        }
        if shared.context.is_stopping() {
            return None;
        }
        reply = Some(send(shared, termination.name(), &step));
    }
}

fn send(shared: &Shared, name: &str, step: &Step) -> Reply {
    let Context { client, metrics, .. } = &*shared.context;
    let replace = |subresource, namespace: &Namespace| {
        let send = || shared.writer.replace(&namespaces(), ("", name, subresource), namespace.object());
        to_reply(name, metrics.measure("PUT", send))
    };
    match step {
        Step::Read => to_reply(name, metrics.measure("GET", || client.read_object(&namespaces(), "", name))),
        Step::FindKinds => shared.kinds.read(client).map_or_else(
            |error| Reply::Failed(format!("the kinds cannot be discovered: {error}")),
            Reply::Kinds,
        ),
        Step::List(resources) => {
            Reply::Listed(in_parallel(resources, REQUESTS_IN_PARALLEL, "namespace-list", |resource| {
                list(shared, name, resource)
            }))
        }
        Step::Delete(requests, before) => {
            let replies = in_parallel(requests, REQUESTS_IN_PARALLEL, "namespace-delete", |request| {
                let is_due = shared.now() < *before && !shared.context.is_stopping();
                let send =
                    || requests::send(&shared.context, request, Reason::NamespaceDeleted, None, None).0;
                is_due.then(|| (request.clone(), send()))
            });
            Reply::Deleted(replies.into_iter().flatten().collect())
        }
        Step::UpdateStatus(namespace) => replace("status", namespace),
        Step::Finalize(namespace) => replace("finalize", namespace),
        Step::Done(_) => Reply::Failed("the attempt has ended".into()),
    }
}

/// Converts the answer to a read or an update of the namespace itself.
fn to_reply(name: &str, answer: Result<Value, Error>) -> Reply {
    match answer {
        Ok(object) => Namespace::new(object)
            .map_or_else(|| Reply::Failed("the answer is not a namespace".into()), Reply::Namespace),
        Err(Error::Status(status)) if status.proves_absent(&namespaces(), name) => Reply::NotFound,
        Err(error) => Reply::Failed(error.to_string()),
    }
}

fn list(shared: &Shared, namespace: &str, resource: &Arc<ApiResource>) -> Listing {
    let mut listing = Listing::new(Arc::clone(resource));
    let list = || shared.context.client.list(resource, namespace, &mut |object| listing.add(&object));
    match shared.context.metrics.measure("LIST", list) {
        // Treat a 405 as an empty list. Some aggregated APIs advertise the verb `list` but do not support it.
        Err(Error::Status(status)) if status.code == 405 => {}
        Err(error) => listing.fail(format!("{resource}: {error}")),
        Ok(()) => {}
    }
    listing
}
