//! Sends all writes of the plugin. Only the driver can make a [`Sender`].

use std::time::Duration;

use gc_api::{Propagation, Target};
use gc_client::{Error, MERGE_PATCH, Method, Request, Writer};
use gc_graph::Uid;
use gc_restore::{FIELD_MANAGER, PATCH_MANAGER};
use serde_json::{Value, json};

use crate::cluster::Cluster;

/// How often a write is sent if the server answers 429. kubectl does the same.
const ATTEMPTS_MAX: usize = 10;
const PAUSE_MAX: Duration = Duration::from_secs(10);

const ACCEPT_WHOLE: &str = "application/json";
const ACCEPT_METADATA: &str = "application/json;as=PartialObjectMetadata;g=meta.k8s.io;v=v1,application/json";

#[derive(Clone)]
pub(crate) struct Sender {
    /// The form in which the server returns the stored object.
    accept: &'static str,
    writer: Writer,
    /// Does not wait while the server has too many requests.
    urgent_writer: Writer,
    is_urgent: bool,
    is_dry_run: bool,
}

/// The options of a DELETE request.
#[derive(Clone, Copy)]
pub(crate) struct DeleteOptions<'a> {
    pub(crate) policy: Propagation,
    pub(crate) grace_period_s: Option<i64>,
    /// Without a resourceVersion, the UID is the only precondition. That is enough if the user has confirmed the
    /// deletion of this object whatever its content, and its controller may change the version at any time.
    pub(crate) version: Option<&'a str>,
}

impl Sender {
    pub(super) fn for_dry_runs(cluster: &Cluster) -> Sender {
        Sender {
            accept: ACCEPT_WHOLE,
            writer: Writer::from(&cluster.requests),
            urgent_writer: Writer::from(&cluster.requests.urgent()),
            is_urgent: false,
            is_dry_run: true,
        }
    }

    pub(super) fn for_writes(cluster: &Cluster) -> Sender {
        Sender { is_dry_run: false, ..Sender::for_dry_runs(cluster) }
    }

    /// The same sender, but the server may return only the metadata of the stored object.
    pub(crate) fn with_metadata_replies(&self) -> Sender {
        Sender { accept: ACCEPT_METADATA, ..self.clone() }
    }

    /// The same sender, but its first attempt goes before all requests that wait. This is for retaining a disk.
    pub(crate) fn urgent(&self) -> Sender {
        Sender { is_urgent: true, ..self.clone() }
    }

    pub(crate) fn is_dry_run(&self) -> bool {
        self.is_dry_run
    }

    /// Returns the stored object.
    pub(crate) fn create(&self, target: &Target, object: &Value) -> Result<Value, Error> {
        let url = self.url(&target.resource.path(&target.namespace, ""), FIELD_MANAGER);
        self.send(Request::json(Method::POST, &url, encode_as_go(object).as_bytes()))
    }

    /// Sends a merge patch, which has its preconditions in `metadata`. Returns the stored object.
    pub(crate) fn patch(&self, target: &Target, patch: &Value) -> Result<Value, Error> {
        self.patch_at(&path_of(target), patch)
    }

    pub(crate) fn patch_metadata(&self, target: &Target, metadata: &Value) -> Result<(), Error> {
        self.with_metadata_replies().patch(target, &json!({ "metadata": metadata })).map(drop)
    }

    pub(crate) fn patch_status(&self, target: &Target, patch: &Value) -> Result<Value, Error> {
        self.patch_at(&(path_of(target) + "/status"), patch)
    }

    pub(crate) fn delete(&self, target: &Target, uid: &Uid, options: DeleteOptions<'_>) -> Result<(), Error> {
        let mut path = path_of(target);
        // Without a name, the path would address all objects of the resource.
        if target.name.is_empty() || target.name.contains('/') || uid.is_empty() {
            let cause = "the object has no valid name or no UID".into();
            return Err(Error::Invalid { request: format!("DELETE {path}"), cause });
        }
        let mut body = json!({
            "kind": "DeleteOptions",
            "apiVersion": "v1",
            "propagationPolicy": options.policy.as_str(),
            "preconditions": {"uid": uid.to_string()},
        });
        if let Some(version) = options.version {
            body["preconditions"]["resourceVersion"] = version.into();
        }
        if let Some(seconds) = options.grace_period_s {
            body["gracePeriodSeconds"] = seconds.into();
        }
        if self.is_dry_run {
            // The API server ignores the query of a DELETE that has a body. The query is for the audit log.
            body["dryRun"] = json!(["All"]);
            path += "?dryRun=All";
        }
        self.send(Request::json(Method::DELETE, &path, body.to_string().as_bytes())).map(drop)
    }

    fn patch_at(&self, path: &str, patch: &Value) -> Result<Value, Error> {
        let (url, body) = (self.url(path, PATCH_MANAGER), patch.to_string());
        self.send(Request {
            content_type: MERGE_PATCH,
            ..Request::json(Method::PATCH, &url, body.as_bytes())
        })
    }

    fn url(&self, path: &str, manager: &str) -> String {
        format!("{path}?fieldManager={manager}{}", if self.is_dry_run { "&dryRun=All" } else { "" })
    }

    /// The server has not carried out a write that it refuses with 429, and the preconditions hold for each attempt.
    fn send(&self, request: Request<'_>) -> Result<Value, Error> {
        let request = Request { accept: self.accept, ..request };
        let mut attempts = 1;
        loop {
            let writer = if self.is_urgent && attempts == 1 { &self.urgent_writer } else { &self.writer };
            match writer.send_ok(&request) {
                Err(Error::Status(status)) if status.code == 429 && attempts < ATTEMPTS_MAX => {
                    gc_threads::sleep(status.retry_after.unwrap_or(Duration::from_secs(1)).min(PAUSE_MAX));
                    attempts += 1;
                }
                sent => return Ok(gc_api::parse_object(&sent?.body).unwrap_or_default()),
            }
        }
    }
}

/// The API server stores the `data` of a ControllerRevision as it was sent. With other escapes than its own, each later
/// patch counts as a change of that immutable field, and the controller, which cannot adopt it, makes no pod.
fn encode_as_go(object: &Value) -> String {
    let escape = |text: String, it: char| text.replace(it, &format!("\\u{:04x}", u32::from(it)));
    ['&', '<', '>', '\u{2028}', '\u{2029}'].into_iter().fold(object.to_string(), escape)
}

fn path_of(target: &Target) -> String {
    target.resource.path(&target.namespace, &target.name)
}
