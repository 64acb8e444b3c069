//! Sends the requests of `kubectl gc delete`. Its only other write retains a volume, so it removes no finalizer.

use std::sync::Mutex;
use std::thread;
use std::time::Duration;

use gc_client::{Error, MERGE_PATCH, Method, Request, Writer};
use gc_core::{Propagation, Target};
use gc_graph::Uid;
use gc_threads::lock;
use serde_json::{Value, json};

use super::object::{Object, Options};
use crate::cluster::{Cluster, send_in_parallel};
use crate::output::failure::Failure;
use crate::output::report::Report;
use crate::output::text::and_more;

/// How often a request is sent if the server answers 429. kubectl does the same.
const ATTEMPTS_MAX: usize = 10;
const PAUSE_MAX: Duration = Duration::from_secs(10);

#[derive(Clone, Copy)]
pub(super) enum Mode<'a> {
    Real,
    /// With a function that says whether an error is only worth a warning.
    DryRun(&'a (dyn Fn(&Object, &Error) -> bool + Sync)),
}

/// Sends the requests in parallel. After an error, no further request is started.
pub(super) fn send(
    cluster: &Cluster,
    batch: &[(Object, Options)],
    mode: Mode<'_>,
    out: &mut Report<'_>,
) -> Result<(), Failure> {
    let writer = Writer::new(cluster.client.clone());
    let (failure, replaced) = (Mutex::new(None), Mutex::new(Vec::new()));
    let (is_dry_run, tolerated) = (matches!(mode, Mode::DryRun(_)), Mutex::new(Vec::new()));
    send_in_parallel(batch.iter().collect(), |(object, options)| {
        if lock(&failure).is_some() {
            return;
        }
        let Target { resource, namespace, name } = &object.target;
        let error = match delete(&writer, (object, None), *options, is_dry_run) {
            Ok(()) => return,
            // The object or its definition is gone. Nothing relies on this answer: the next stage lists again.
            Err(Error::Status(status)) if status.code == 404 => return,
            Err(Error::Status(status)) if status.code == 409 => {
                match cluster.client.read(resource, namespace, name) {
                    Ok(meta) if Uid::new(&meta.uid) != object.uid => return lock(&replaced).push(object),
                    Err(Error::Status(status)) if status.proves_absent(resource, name) => return,
                    _ => Error::Status(status),
                }
            }
            Err(error) => error,
        };
        if matches!(mode, Mode::DryRun(tolerates) if tolerates(object, &error)) {
            return lock(&tolerated).push((object.name(cluster), error));
        }
        lock(&failure).get_or_insert((object, error));
    });
    let tolerated = lock(&tolerated);
    if let Some((name, error)) = tolerated.iter().min_by_key(|(name, _)| name) {
        let names = and_more(name.clone(), tolerated.len() - 1);
        out.warn(format!("{names} cannot be deleted now; unless the earlier stages change that, the command will stop there: {error}"));
    }
    for object in lock(&replaced).iter() {
        out.warn(format!("{} was created again in the meantime; the new object stays", object.name(cluster)));
    }
    let Some((object, error)) = lock(&failure).take() else { return Ok(()) };
    let name = object.name(cluster);
    Err(match &error {
        Error::Status(status) if is_dry_run && status.code < 500 => {
            Failure::Refused(format!("nothing was deleted, because a dry run for {name} was denied: {error}"))
        }
        _ if is_dry_run => {
            Failure::Other(format!("nothing was deleted, because a dry run for {name} has failed: {error}"))
        }
        _ => Failure::Other(format!("cannot delete {name}: {error}")),
    })
}

/// Deletes exactly this version of an object. The user has not seen it, and the decision depends on its content.
pub(super) fn delete_version(cluster: &Cluster, object: &Object, version: &str) -> Result<(), Error> {
    let options = Options { policy: Propagation::Background, grace_period_s: None };
    match delete(&Writer::new(cluster.client.clone()), (object, Some(version)), options, false) {
        Err(Error::Status(status)) if status.code == 404 => Ok(()),
        sent => sent,
    }
}

/// Sends a merge patch, which has the UID and the resourceVersion as preconditions. Returns the stored object.
pub(super) fn patch(
    cluster: &Cluster,
    target: &Target,
    patch: &Value,
    is_dry_run: bool,
) -> Result<Value, Error> {
    let path = target.resource.path(&target.namespace, &target.name);
    let url = format!("{path}?fieldManager=kubectl-gc{}", if is_dry_run { "&dryRun=All" } else { "" });
    let body = patch.to_string();
    let request =
        Request { content_type: MERGE_PATCH, ..Request::json(Method::PATCH, &url, body.as_bytes()) };
    let response = Writer::new(cluster.client.clone()).send_ok(&request)?;
    Ok(serde_json::from_slice(&response.body).unwrap_or_default())
}

/// Without a `version`, the UID is the only precondition. The user has confirmed the deletion of this object whatever its
/// content, and its controller may change the resourceVersion at any time.
fn delete(
    writer: &Writer,
    (object, version): (&Object, Option<&str>),
    options: Options,
    is_dry_run: bool,
) -> Result<(), Error> {
    let Options { policy, grace_period_s } = options;
    let Target { resource, namespace, name } = &object.target;
    let mut path = resource.path(namespace, name);
    // Without a name, the path would address all objects of the resource.
    if name.is_empty() || name.contains('/') || object.uid.is_empty() {
        let cause = "the object has no valid name or no UID".into();
        return Err(Error::Invalid { request: format!("DELETE {path}"), cause });
    }
    let mut options = json!({
        "kind": "DeleteOptions",
        "apiVersion": "v1",
        "propagationPolicy": policy.as_str(),
        "preconditions": {"uid": object.uid.to_string()},
    });
    if let Some(version) = version {
        options["preconditions"]["resourceVersion"] = version.into();
    }
    if let Some(seconds) = grace_period_s {
        options["gracePeriodSeconds"] = seconds.into();
    }
    if is_dry_run {
        // The API server ignores the query of a DELETE that has a body. The query is for the audit log.
        options["dryRun"] = json!(["All"]);
        path += "?dryRun=All";
    }
    let body = options.to_string();
    let mut attempts = 1;
    loop {
        match writer.send_ok(&Request::json(Method::DELETE, &path, body.as_bytes())) {
            Err(Error::Status(status)) if status.code == 429 && attempts < ATTEMPTS_MAX => {
                thread::sleep(status.retry_after.unwrap_or(Duration::from_secs(1)).min(PAUSE_MAX));
                attempts += 1;
            }
            sent => return sent.map(drop),
        }
    }
}
