//! Sends the writes of a restore. They create objects, or patch one version of an object. None deletes.

use std::sync::Mutex;

use gc_client::{Error, MERGE_PATCH, Request, Writer};
use gc_core::Target;
use gc_restore::{FIELD_MANAGER, Method, PATCH_MANAGER, Write};
use gc_threads::lock;
use serde_json::Value;

use crate::cluster::{Cluster, send_in_parallel};

/// The progress line is redrawn after this number of writes.
const PROGRESS_EVERY: usize = 100;

/// Sends the writes in parallel, and returns each with the object that the server has stored.
pub(super) fn send_all(
    cluster: &Cluster,
    writes: Vec<Write>,
    is_dry_run: bool,
) -> Vec<(Write, Result<Value, Error>)> {
    let (writer, total) = (Writer::new(cluster.client.clone()), writes.len());
    let progress = cluster.progress.filter(|_| PROGRESS_EVERY < total);
    let show = |text: &str| progress.iter().for_each(|it| (it.write)(&format!("\r{text:40}\r")));
    let replies = Mutex::new(Vec::new());
    send_in_parallel(writes, |write| {
        let reply = send(&writer, &write, is_dry_run);
        let mut replies = lock(&replies);
        replies.push((write, reply));
        if replies.len().is_multiple_of(PROGRESS_EVERY) {
            show(&format!("Sent {} of {total} requests", replies.len()));
        }
    });
    show("");
    std::mem::take(&mut *lock(&replies))
}

fn send(writer: &Writer, write: &Write, is_dry_run: bool) -> Result<Value, Error> {
    let Target { resource, namespace, name } = &write.target;
    let (path, manager) = match write.method {
        Method::Create => (resource.path(namespace, ""), FIELD_MANAGER),
        Method::Patch => (resource.path(namespace, name), PATCH_MANAGER),
        Method::PatchStatus => (resource.path(namespace, name) + "/status", PATCH_MANAGER),
    };
    let url = format!("{path}?fieldManager={manager}{}", if is_dry_run { "&dryRun=All" } else { "" });
    let body = write.body.to_string();
    let create = Request::json(gc_client::Method::POST, &url, body.as_bytes());
    let request = match write.method {
        Method::Create => create,
        Method::Patch | Method::PatchStatus => {
            Request { method: gc_client::Method::PATCH, content_type: MERGE_PATCH, ..create }
        }
    };
    let object: Value = serde_json::from_slice(&writer.send_ok(&request)?.body).unwrap_or_default();
    // The UID in the reply goes into owner references. With a wrong one, the dependents would be collected.
    if object["metadata"]["name"] != **name {
        let cause = "the answer is not the object that was sent".into();
        return Err(Error::Decode { request: format!("{} {path}", request.method), cause });
    }
    Ok(object)
}
