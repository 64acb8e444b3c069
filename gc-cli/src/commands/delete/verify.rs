//! Checks the cluster after the last stage, before the command says "Done."

use std::time::Duration;

use gc_api::{Reference, Target};
use gc_graph::Uid;
use gc_print::Command;
use gc_read::read_metadata;
use gc_threads::Instant;

use super::object::Object;
use super::registrations::{Registrations, Sweep};
use super::waiting;
use crate::cluster::{Cluster, ClusterView};
use crate::output::failure::Failure;
use crate::output::report::Report;
use crate::output::text::and_more;

/// How long the operator's pods get to stop. The usual grace period is 30 s.
const PODS_WAIT_MAX: Duration = Duration::from_secs(45);
/// How long the garbage collector gets to reach these pods.
const COLLECTOR_WAIT_MAX: Duration = Duration::from_secs(3);
const PAUSE: Duration = Duration::from_millis(250);

/// Deletes the registrations that have returned, and says so.
pub(super) fn sweep(cluster: &ClusterView, registrations: &Registrations<'_>, out: &mut Report<'_>) -> Sweep {
    let sweep = registrations.sweep(cluster);
    for object in &sweep.deleted_again {
        out.warn(format!(
            "{} was created again, and called a deleted Service; deleted it again",
            object.name(cluster)
        ));
    }
    sweep
}

/// Waits until no deleted pod can create a registration again, but at most for `limit`.
pub(super) fn outlast_pods(
    cluster: &ClusterView,
    registrations: &Registrations<'_>,
    limit: Option<Duration>,
    out: &mut Report<'_>,
) {
    let (start, mut pods) = (Instant::now(), registrations.pods.clone());
    let is_terminating = |Object { target, .. }: &Object| {
        cluster
            .get_metadata(&target.resource, &target.namespace, &target.name)
            .for_advice()
            .is_some_and(|meta| meta.being_deleted)
    };
    while registrations.can_return() {
        let error = waiting::remove_gone(cluster, &mut pods);
        let Some(first) = pods.first() else { return };
        let patience = if pods.iter().any(is_terminating) { PODS_WAIT_MAX } else { COLLECTOR_WAIT_MAX };
        if limit.unwrap_or(patience).min(patience) <= start.elapsed() {
            let names = and_more(first.name(cluster), pods.len() - 1);
            let state = match error {
                Some(error) => format!("cannot check whether {names} has stopped ({error})"),
                None => format!("{names} has not stopped yet"),
            };
            return out.warn(format!("{state}; if it creates a webhook again, delete that by hand"));
        }
        sweep(cluster, registrations, out);
        gc_threads::sleep(PAUSE);
    }
}

/// Fails if a webhook configuration or an API service calls a deleted Service.
pub(super) fn check_registrations(
    cluster: &ClusterView,
    registrations: &Registrations<'_>,
    out: &mut Report<'_>,
) -> Result<(), Failure> {
    let mut last = sweep(cluster, registrations, out);
    if last.error.is_some() {
        gc_threads::sleep(PAUSE);
        last = sweep(cluster, registrations, out);
    }
    let cause = last.error.map(|error| error.to_string());
    if last.broken.is_empty() {
        return cause.map_or(Ok(()), |cause| {
            Err(Failure::new("cannot check for webhooks that were left behind").because(cause))
        });
    }
    let mut command = Command::kubectl("delete");
    for Target { resource, namespace, name } in last.broken.iter().map(|object| &object.target) {
        command = command.object(&Reference::new(&resource.group, &resource.kind, namespace, name));
    }
    Err(Failure::new(format!(
        "the API server will refuse requests, because these still call a deleted Service{}",
        cause.map(|cause| format!(" ({cause})")).unwrap_or_default()
    ))
    .hint_to_run("check that nothing else needs them, and run:", command, out.style))
}

/// Warns about the `selected` objects that somebody has created again, for example from Git.
pub(super) fn warn_about_returned(cluster: &Cluster, selected: &[Object], out: &mut Report<'_>) {
    let targets: Vec<Target> = selected.iter().map(|object| object.target.clone()).collect();
    let reads = targets.iter().zip(read_metadata(cluster, &targets));
    let uids = reads
        .map(|(target, read)| Some(Uid::new(&cluster.outcome(&target.resource, read).for_advice()??.uid)));
    let is_new = |(object, uid): &(&Object, _)| matches!(uid, Some(uid) if *uid != object.uid);
    let returned: Vec<&Object> = selected.iter().zip(uids).filter(is_new).map(|(object, _)| object).collect();
    if let Some(first) = returned.first() {
        let names = and_more(first.name(cluster), returned.len() - 1);
        let (verb, rest) =
            if returned.len() == 1 { ("was", "object stays") } else { ("were", "objects stay") };
        out.warn(format!("{names} {verb} created again in the meantime; the new {rest}"));
    }
}
