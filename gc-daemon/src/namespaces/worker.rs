//! The workers of the namespace controller. They send the requests of each attempt.

use std::sync::Arc;

use gc_client::wire::Parts;
use gc_client::{ApiResource, Error};
use gc_core::journal::Reason;
use gc_core::namespaces::{Listing, Namespace, Outcome, Reply, Step, Termination};
use gc_core::recording::ControllerInput;
use gc_graph::Uid;
use log::{debug, info};
use serde_json::Value;

use super::{NamespaceController, namespaces};
use crate::controller::Context;
use crate::requests;
use crate::threads::lock;
use crate::workers::in_parallel;

/// The maximum number of lists or writes that each namespace worker sends in parallel.
pub const REQUESTS_IN_PARALLEL: usize = 4;

/// Runs a worker until the program stops.
pub fn work(controller: &NamespaceController) {
    controller.context.run_worker(&controller.queue, |item| {
        let termination = lock(&controller.terminations).get(&*item).cloned();
        let Some(mut termination) = termination else { return item.finish_ok() };
        let Some(outcome) = attempt(controller, &item, &mut termination) else { return };
        let name = termination.name().to_owned();
        match outcome {
            Outcome::Wait(delay, reason) => {
                debug!("namespace {name} stays for now: {reason}");
                if let Some(waiting) = lock(&controller.terminations).get_mut(&*item) {
                    *waiting = termination;
                }
                return item.requeue_after(delay);
            }
            Outcome::Finalized => info!("deleted namespace {name}: it was empty"),
            Outcome::NotTerminating => debug!("namespace {name} does not wait for its contents"),
        }
        lock(&controller.terminations).remove(&*item);
        item.finish_ok();
    });
}

/// Runs one attempt. Returns `None` if the program is stopping.
fn attempt(controller: &NamespaceController, uid: &Uid, termination: &mut Termination) -> Option<Outcome> {
    let mut reply = None;
    loop {
        let (uid, now) = (uid.clone(), controller.now());
        let input = controller.context.copy_input(|| match reply.clone() {
            None => ControllerInput::NamespaceStart { uid, now, termination: termination.clone() },
            Some(reply) => ControllerInput::NamespaceStep { uid, now, reply },
        });
        let step = termination.step(now, reply.take());
        controller.context.record(input, || step.to_string());
        if let Step::Done(outcome) = step {
            return Some(outcome);
        }
        if controller.context.is_stopping() {
            return None;
        }
        reply = Some(send(controller, termination.name(), &step));
    }
}

fn send(controller: &NamespaceController, name: &str, step: &Step) -> Reply {
    let Context { client, metrics, .. } = &*controller.context;
    let replace = |subresource, namespace: &Namespace| {
        let send = || controller.writer.replace(&namespaces(), ("", name, subresource), namespace.object());
        to_reply(name, metrics.measure("PUT", send))
    };
    match step {
        Step::Read => to_reply(name, metrics.measure("GET", || client.read_object(&namespaces(), "", name))),
        Step::FindKinds => controller.kinds.read(client).map_or_else(
            |error| Reply::Failed(format!("the kinds cannot be discovered: {error}")),
            Reply::Kinds,
        ),
        Step::List(resources) => {
            Reply::Listed(in_parallel(resources, REQUESTS_IN_PARALLEL, "namespace-list", |resource| {
                list(controller, name, resource)
            }))
        }
        Step::Delete(requests, deadline) => {
            let replies = in_parallel(requests, REQUESTS_IN_PARALLEL, "namespace-delete", |request| {
                let may_send = controller.now() < *deadline && !controller.context.is_stopping();
                // Trim the reply: the attempt does not need the patched object, which can take megabytes (F3).
                let send = || {
                    requests::send(
                        &controller.context,
                        request,
                        Reason::NamespaceDeleted,
                        Parts::WithoutOwners,
                        None,
                    )
                    .0
                    .trimmed()
                };
                may_send.then(|| (request.clone(), send()))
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

fn list(controller: &NamespaceController, namespace: &str, resource: &Arc<ApiResource>) -> Listing {
    let mut listing = Listing::new(Arc::clone(resource));
    let list = || controller.context.client.list(resource, namespace, &mut |object| listing.add(&object));
    match controller.context.metrics.measure("LIST", list) {
        // Treat a 405 as an empty list. Some aggregated APIs advertise the verb `list` but do not support it.
        Err(Error::Status(status)) if status.code == 405 => {}
        Err(error) => listing.fail(format!("{resource}: {error}")),
        Ok(()) => {}
    }
    listing
}
