//! The workers, which send the requests of each attempt.

use std::ops::ControlFlow;
use std::time::Duration;

use gc_api::{Reply, Target};
use gc_client::{ApiResource, Fields, MetaRef};
use gc_controllers::{Context, Grace, send_write};
use gc_protection::{Answer, Attempt, Change, Controller, FieldPaths, Key, Outcome, Step};
use gc_threads::lock;
use log::{Level, log};

use super::ProtectionController;
use super::report::report_write;

/// An object that waits is checked again after this time, in case the watch of its blocker has stalled.
const CHECK_AGAIN_AFTER: Duration = Duration::from_secs(120);
/// A key gets a warning after this many failures in a row, which take about a second. Single conflicts are normal.
const WARN_AFTER_FAILURES: u32 = 8;

impl ProtectionController {
    /// Runs a worker until the program stops.
    pub(crate) fn work(&self) {
        let resource = self.controller.resource();
        self.context.run_worker(&self.queue, |item| {
            if !lock(&self.tracker).begin(&item) {
                return item.finish_ok();
            }
            match self.attempt(&item) {
                None => item.finish_without_retry(),
                Some(Outcome::Retry(reason)) => {
                    let level =
                        if item.num_requeues() == WARN_AFTER_FAILURES { Level::Warn } else { Level::Debug };
                    log!(level, "{resource} {} cannot be processed; will retry: {reason}", *item);
                    item.retry();
                }
                Some(Outcome::Finished(waits)) => {
                    let is_waiting = !waits.is_empty();
                    let new_waits = lock(&self.tracker).finish(&item, waits);
                    // In a cluster, every deleted pod waits for its kubelet.
                    let level =
                        if self.controller == Controller::NodelessPods { Level::Debug } else { Level::Info };
                    for wait in new_waits {
                        log!(level, "{resource} {} stays for now: {}", wait.object, wait.reason);
                    }
                    if is_waiting {
                        item.finish_ok_and_requeue_after(CHECK_AGAIN_AFTER);
                    } else {
                        item.finish_ok();
                    }
                }
            }
        });
    }

    /// Runs one attempt. Returns `None` if the program is stopping.
    fn attempt(&self, key: &Key) -> Option<Outcome> {
        let context = &*self.context;
        let (mut attempt, mut answer) = (Attempt::new(self.controller, key), None);
        loop {
            let step = attempt.step(self.start.elapsed(), &lock(&self.tracker), answer.take());
            answer = Some(match step {
                Step::Done(outcome) => return Some(outcome),
                _ if context.is_stopping() => return None,
                Step::Read(target, paths) => Answer::Reply(read(context, &target, paths)),
                Step::List(resource, namespace, paths) => {
                    Answer::Listed(list(context, &resource, &namespace, paths, &mut attempt))
                }
                Step::Write(write) => {
                    let grace =
                        if write.change == Change::EndGracePeriod { Grace::Zero } else { Grace::Default };
                    let send = |audit_id: &str| send_write(context, &write.request, grace, audit_id);
                    Answer::Reply(report_write(context, &self.metrics, &write, send))
                }
            });
        }
    }
}

/// `None` if the metadata is enough.
fn fields(paths: FieldPaths) -> Result<Option<Fields>, String> {
    (!paths.is_empty()).then(|| Fields::new(paths.iter().map(|path| path.iter().copied()))).transpose()
}

fn read(Context { client, metrics, .. }: &Context, target: &Target, paths: FieldPaths) -> Reply {
    let Target { resource, namespace, name } = target;
    let fields = match fields(paths) {
        Ok(fields) => fields,
        Err(problem) => return Reply::Failed(problem),
    };
    let read = || match &fields {
        Some(fields) => client.read_fields(resource, namespace, name, fields).map(Reply::Fields),
        None => client.read(resource, namespace, name).map(Reply::from),
    };
    metrics.measure("GET", read).unwrap_or_else(|error| Reply::from_error(target, &error))
}

fn list(
    Context { client, metrics, .. }: &Context,
    resource: &ApiResource,
    namespace: &str,
    paths: FieldPaths,
    attempt: &mut Attempt,
) -> Result<(), String> {
    let fields = fields(paths)?;
    let mut add = |object: MetaRef<'_>| {
        attempt.add_listed(&object);
        ControlFlow::Continue(())
    };
    let list = || client.list_fields(resource, namespace, fields.as_ref(), &mut add);
    metrics.measure("LIST", list).map_err(|error| format!("{resource} cannot be listed: {error}"))
}
