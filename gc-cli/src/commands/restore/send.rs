//! Sends the writes of a restore. They create objects, or patch one version of an object. None deletes.

use std::sync::Mutex;
use std::sync::atomic::{AtomicUsize, Ordering};

use gc_api::ObjectExt;
use gc_client::Error;
use gc_restore::{Method, Write};
use gc_threads::lock;
use serde_json::Value;

use crate::cluster::{Cluster, map_in_parallel};
use crate::driver::Sender;
use crate::volumes::patch_volume;

/// Sends the writes in parallel, and returns each with the object that the server has stored.
pub(super) fn send_all(
    cluster: &Cluster,
    writes: Vec<Write>,
    sender: &Sender,
) -> Vec<(Write, Result<Value, Error>)> {
    let total = writes.len();
    let replies = Mutex::new(Vec::new());
    let sent = AtomicUsize::new(0);
    map_in_parallel(writes, |write| {
        let reply = send(sender, &write);
        let follow_up =
            reply.as_ref().ok().filter(|_| !sender.is_dry_run()).and_then(|it| write.follow_up(it));
        let second_reply = follow_up.as_ref().map(|follow_up| send(sender, follow_up));
        let mut replies = lock(&replies);
        replies.push((write, reply));
        replies.extend(follow_up.zip(second_reply));
        let sent = sent.fetch_add(1, Ordering::Relaxed) + 1;
        cluster.progress.show(|| format!("Sent {sent} of {total} requests"));
    });
    std::mem::take(&mut *lock(&replies))
}

fn send(sender: &Sender, write: &Write) -> Result<Value, Error> {
    let Write { method, target, body, .. } = write;
    let sender = if write.is_metadata_enough() { &sender.with_metadata_replies() } else { sender };
    let object = match method {
        Method::Create => sender.create(target, body),
        Method::Patch if target.resource.kind == "PersistentVolume" => {
            patch_volume(sender, target, body).map_err(|error| error.into_error(target))
        }
        Method::Patch => sender.patch(target, body),
        Method::PatchStatus => sender.patch_status(target, body),
    }?;
    // The UID in the reply goes into owner references. With a wrong one, the dependents would be collected.
    if object.name() != target.name {
        let request = target.resource.path(&target.namespace, &target.name);
        return Err(Error::Decode { request, cause: "the answer is not the object that was sent".into() });
    }
    Ok(object)
}
