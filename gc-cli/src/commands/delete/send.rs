//! Sends the DELETE requests of `kubectl gc delete`, and interprets the replies.

use std::sync::Mutex;

use gc_api::{Propagation, Target};
use gc_client::Error;
use gc_graph::Uid;
use gc_threads::lock;

use super::object::Object;
use crate::cluster::{Cluster, map_in_parallel};
use crate::driver::{DeleteOptions, Sender};
use crate::output::failure::Failure;
use crate::output::report::Report;
use crate::output::text::and_more;

/// Sends the requests in parallel. After an error, no further request is started, unless `tolerates` says that it is
/// only worth a warning.
pub(super) fn send(
    cluster: &Cluster,
    sender: &Sender,
    batch: &[(Object, DeleteOptions<'_>)],
    tolerates: &(dyn Fn(&Object, &Error) -> bool + Sync),
    out: &mut Report<'_>,
) -> Result<(), Failure> {
    let (failure, replaced) = (Mutex::new(None), Mutex::new(Vec::new()));
    let (is_dry_run, tolerated) = (sender.is_dry_run(), Mutex::new(Vec::new()));
    map_in_parallel(batch.iter().collect(), |(object, options)| {
        if lock(&failure).is_some() {
            return;
        }
        let Target { resource, namespace, name } = &object.target;
        let error = match sender.delete(&object.target, &object.uid, *options) {
            Ok(()) => return,
            // The object or its definition is gone. Nothing relies on this answer: the next stage lists again.
            Err(Error::Status(status)) if status.code == 404 => return,
            Err(Error::Status(status)) if status.code == 409 => {
                match cluster.find_metadata(resource, namespace, name).needed() {
                    Ok(Some(meta)) if Uid::new(&meta.uid) != object.uid => {
                        return lock(&replaced).push(object);
                    }
                    Ok(None) => return,
                    _ => Error::Status(status),
                }
            }
            Err(error) => error,
        };
        if tolerates(object, &error) {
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
            Failure::refused(format!("nothing was deleted, because a dry run for {name} was denied"))
                .because(error)
        }
        _ if is_dry_run => {
            Failure::new(format!("nothing was deleted, because a dry run for {name} has failed"))
                .because(error)
        }
        _ => Failure::new(format!("cannot delete {name}")).because(error),
    })
}

/// Deletes exactly this version of an object. The user has not seen it, and the decision depends on its content.
pub(super) fn delete_version(sender: &Sender, object: &Object, version: &str) -> Result<(), Error> {
    let options =
        DeleteOptions { version: Some(version), policy: Propagation::Background, grace_period_s: None };
    match sender.delete(&object.target, &object.uid, options) {
        Err(Error::Status(status)) if status.code == 404 => Ok(()),
        sent => sent,
    }
}
