//! The workers of the namespace controller. They send the requests of each attempt.

use std::sync::Arc;
use std::time::Duration;

use gc_api::Request;
use gc_client::wire::Parts;
use gc_client::{ApiResource, Error, Terminating};
use gc_controllers::{Context, send};
use gc_core::Reason;
use gc_graph::Uid;
use gc_namespaces::{Input, Listing, Namespace, Outcome, Reply, Step, Termination};
use gc_threads::{in_parallel, lock};
use log::{debug, info};
use serde_json::Value;

use super::{NamespaceController, namespaces};

/// The maximum number of lists or writes that each namespace worker sends in parallel.
pub const REQUESTS_IN_PARALLEL: usize = 4;

impl NamespaceController {
    /// Runs a worker until the program stops.
    pub(crate) fn work(&self) {
        self.context.run_worker(&self.queue, |item| {
            let termination = lock(&self.terminations).get(&*item).cloned();
            let Some(mut termination) = termination else { return item.finish_ok() };
            let Some((outcome, waits_for)) = self.attempt(&item, &mut termination) else {
                return item.finish_without_retry();
            };
            let name = termination.name().to_owned();
            match outcome {
                Outcome::Wait(delay, reason) => {
                    debug!("namespace {name} stays for now: {reason}");
                    if let Some(waiting) = lock(&self.terminations).get_mut(&*item) {
                        *waiting = termination;
                    }
                    return item.requeue_after(delay);
                }
                Outcome::Finalized => match waits_for {
                    None => info!("deleted namespace {name}: it was empty"),
                    Some(it) => info!("emptied namespace {name}; it waits for {it}"),
                },
                Outcome::NotTerminating => debug!("namespace {name} does not wait for its contents"),
            }
            lock(&self.terminations).remove(&*item);
            item.finish_ok();
        });
    }

    /// Runs one attempt. Also returns what else a finalized namespace waits for. Returns `None` if the program is stopping.
    fn attempt(&self, uid: &Uid, termination: &mut Termination) -> Option<(Outcome, Option<Terminating>)> {
        let (mut reply, mut waits_for) = (None, None);
        loop {
            let (uid, now) = (uid.clone(), self.now());
            let input = self.on_decision.is_some().then(|| match reply.clone() {
                None => Input::Start { uid, now, termination: termination.clone() },
                Some(reply) => Input::Step { uid, now, reply },
            });
            let step = termination.step(now, reply.take());
            if let Some((on_decision, input)) = self.on_decision.as_ref().zip(input) {
                on_decision(input, step.to_string());
            }
            if let Step::Done(outcome) = step {
                return Some((outcome, waits_for));
            }
            if self.context.is_stopping() {
                return None;
            }
            reply = Some(self.send(termination.name(), &step));
            if let (Step::Finalize(_), Some(Reply::Namespace(namespace))) = (&step, &reply) {
                waits_for = Terminating::new(namespace.all_finalizers(), 0);
            }
        }
    }

    fn send(&self, name: &str, step: &Step) -> Reply {
        let Context { client, metrics, .. } = &*self.context;
        let replace = |subresource, namespace: &Namespace| {
            let send = || self.writer.replace(&namespaces(), ("", name, subresource), namespace.object());
            to_reply(name, metrics.measure("PUT", send))
        };
        match step {
            Step::Read => {
                to_reply(name, metrics.measure("GET", || client.read_object(&namespaces(), "", name)))
            }
            Step::FindKinds => self.kinds.read(client).map_or_else(
                |error| Reply::Failed(format!("the kinds cannot be discovered: {error}")),
                Reply::Kinds,
            ),
            Step::List(resources) => {
                let list = |resource: &_| self.list(name, resource);
                Reply::Listed(in_parallel(resources, REQUESTS_IN_PARALLEL, "namespace-list", list))
            }
            Step::Delete(requests, deadline) => self.delete_all(requests, *deadline),
            Step::UpdateStatus(namespace) => replace("status", namespace),
            Step::Finalize(namespace) => replace("finalize", namespace),
            Step::Done(_) => Reply::Failed("the attempt has ended".into()),
        }
    }

    /// Sends the writes that empty a namespace. Skips those that cannot be sent before `deadline`.
    fn delete_all(&self, requests: &[Request], deadline: Duration) -> Reply {
        let (reason, parts) = (Reason::NamespaceDeleted, Parts::WithoutOwners);
        let replies = in_parallel(requests, REQUESTS_IN_PARALLEL, "namespace-delete", |request| {
            if deadline <= self.now() || self.context.is_stopping() {
                return None;
            }
            let (reply, _) = send(&self.context, request, reason, parts, Duration::MAX);
            // Trim the reply: the attempt does not need the patched object, which can take megabytes (F3).
            Some((request.clone(), reply.trimmed()))
        });
        Reply::Deleted(replies.into_iter().flatten().collect())
    }

    fn list(&self, namespace: &str, resource: &Arc<ApiResource>) -> Listing {
        let mut listing = Listing::new(Arc::clone(resource));
        let list = || self.context.client.list(resource, namespace, &mut |object| listing.add(&object));
        match self.context.metrics.measure("LIST", list) {
            // Treat a 405 as an empty list. Some aggregated APIs advertise the verb `list` but do not support it.
            Err(Error::Status(status)) if status.code == 405 => {}
            Err(error) => listing.fail(format!("{resource}: {error}")),
            Ok(()) => {}
        }
        listing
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
