//! The requests of attempts and their replies, as plain data.

use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use gc_graph::Uid;
use serde::{Deserialize, Serialize};

use crate::{ApiResource, Error, ObjectFields, ObjectMeta, PatchType, Propagation};
use crate::{FOREGROUND_FINALIZER, ORPHAN_FINALIZER};

/// The object that a request reads or changes.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Target {
    /// The resource that serves the object.
    pub resource: Arc<ApiResource>,
    /// Empty if and only if the resource is cluster-scoped.
    pub namespace: String,
    /// The object's name.
    pub name: String,
}

impl fmt::Display for Target {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.resource.fmt(f)?;
        if self.namespace.is_empty() {
            write!(f, " {}", self.name)
        } else {
            write!(f, " {}/{}", self.namespace, self.name)
        }
    }
}

/// The field that a patch changes, for logs and metrics.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum PatchedField {
    /// Owner references are removed or made non-blocking.
    OwnerReferences,
    /// The finalizer `orphan` or `foregroundDeletion` is removed.
    Finalizers,
}

impl PatchedField {
    /// The field's name as a metric label value.
    pub fn as_str(self) -> &'static str {
        match self {
            PatchedField::OwnerReferences => "owner_references",
            PatchedField::Finalizers => "finalizers",
        }
    }
}

/// One request to the API server.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Request {
    /// Read the object's metadata, with a quorum read (without the parameter `resourceVersion`).
    Read(Target),
    /// Delete the object if it still has this UID and this resourceVersion. Both are always sent.
    Delete {
        /// The object to delete.
        target: Target,
        /// The precondition on the UID.
        uid: Uid,
        /// The precondition on the resourceVersion: the version that the decision was based on.
        resource_version: String,
        /// The propagation policy, which is always sent explicitly (kubernetes/kubernetes#44058).
        policy: Propagation,
    },
    /// Patch the object's metadata. The body contains its own preconditions.
    Patch {
        /// The object to patch.
        target: Target,
        /// The object's UID. The body also contains it, as a precondition.
        uid: Uid,
        /// The field that the patch changes.
        change: PatchedField,
        /// The format of the body.
        kind: PatchType,
        /// The patch as JSON.
        body: String,
    },
}

impl Request {
    /// The object that the request reads or changes.
    pub fn target(&self) -> &Target {
        match self {
            Request::Read(target) | Request::Delete { target, .. } | Request::Patch { target, .. } => target,
        }
    }
}

/// Recordings store this text, and a replay compares it.
impl fmt::Display for Request {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Request::Read(target) => write!(f, "read {target}"),
            Request::Delete { target, uid, resource_version, policy } => {
                write!(
                    f,
                    "delete {target} if it has UID {uid} and version {resource_version}, policy {policy}"
                )
            }
            Request::Patch { target, body, .. } => write!(f, "patch {target}: {body}"),
        }
    }
}

/// The API server's answer, reduced to the parts that affect decisions.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum Reply {
    /// The object as it was read, or as it is after the patch.
    Object(ObjectMeta),
    /// The object was read, but some of its metadata could not be decoded. It exists and has this UID. It must not
    /// be written to, because the missing metadata would be lost.
    Malformed(ObjectMeta),
    /// The object as it was read: its metadata, and the additional fields that the controller requested.
    Fields(ObjectFields),
    /// The server accepted the deletion. The object is gone or is being deleted.
    Deleted,
    /// 404.
    NotFound {
        /// Whether the answer proves that the object does not exist, because it is a Status that names the object. A plain 404, as for a path that is not served, proves nothing.
        proof: bool,
    },
    /// 409: a precondition failed, or another client wrote at the same time.
    Conflict,
    /// 422: a `test` operation of the patch failed, for example on the UID, or the patched object failed validation.
    Invalid(String),
    /// 415: the resource does not support this patch format.
    UnsupportedMediaType,
    /// 429: the server is overloaded and has not processed the request.
    TooManyRequests {
        /// How long to wait before the next request, at most [`RETRY_AFTER_MAX`].
        retry_after: Duration,
        /// The server's message.
        message: String,
    },
    /// The write was not sent, because this is a dry run.
    DryRun,
    /// 403, most other 4xx codes, a denial by admission, or an undecodable object of a resource that cannot be watched. A quick retry will not
    /// help. The reply says nothing about whether the object exists.
    Refused(String),
    /// Any other error, such as a 5xx, a 401, a timeout or a broken connection. The reply says nothing about whether
    /// the object exists.
    Failed(String),
}

/// The longest `Retry-After` that an attempt respects. API servers ask for 1 to 32 s (`droppedRequestsTracker` in
/// kube-apiserver). A server that asks for more is broken, and must not stall the work on other objects.
pub const RETRY_AFTER_MAX: Duration = Duration::from_secs(32);
/// The delay after a 429 without `Retry-After`. It is the shortest one that API servers ask for.
const RETRY_AFTER_DEFAULT: Duration = Duration::from_secs(1);

impl Reply {
    /// Converts an error to a reply. A 404 proves that the object does not exist only if it names the object
    /// ([`Status::proves_absent`](crate::Status::proves_absent)).
    pub fn from_error(target: &Target, error: &Error) -> Reply {
        let status = match error {
            Error::Status(status) => status,
            // A resource that cannot be watched may compute its objects instead of storing them. Such objects may never
            // be decodable, so a retry would not help. For example, a ComponentStatus never has a UID.
            Error::Decode { .. } if !target.resource.can_watch => return Reply::Refused(error.to_string()),
            _ => return Reply::Failed(error.to_string()),
        };
        let message = status.to_string();
        match status.code {
            404 => Reply::NotFound { proof: status.proves_absent(&target.resource, &target.name) },
            // Admission chooses its own code, and no precondition has failed.
            409 | 422 if status.is_denial() => Reply::Refused(message),
            409 => Reply::Conflict,
            422 => Reply::Invalid(message),
            415 => Reply::UnsupportedMediaType,
            429 => Reply::TooManyRequests {
                retry_after: status.retry_after.unwrap_or(RETRY_AFTER_DEFAULT).min(RETRY_AFTER_MAX),
                message,
            },
            // Both are transient: credentials are renewed after a 401, and 408 is a timeout.
            401 | 408 => Reply::Failed(message),
            400..500 => Reply::Refused(message),
            _ => Reply::Failed(message),
        }
    }

    /// The delay that a 429 asks for. `None` for all other replies.
    pub fn retry_after(&self) -> Option<Duration> {
        if let Reply::TooManyRequests { retry_after, .. } = self { Some(*retry_after) } else { None }
    }

    /// Drops the object's owner references and the finalizers of other controllers, which can take megabytes. A
    /// `DeleteAttempt` does not need them when it reads an owner.
    ///
    /// ```
    /// use gc_api::{ObjectMeta, Reply};
    ///
    /// let owner = |finalizers: &[&str], owner_references| {
    ///     let finalizers = finalizers.iter().map(|it| it.to_string()).collect();
    ///     Reply::Object(ObjectMeta { finalizers, owner_references, ..ObjectMeta::default() })
    /// };
    /// let read = owner(&["example.com/hold", "orphan"], vec![Default::default()]);
    /// assert_eq!(read.trimmed(), owner(&["orphan"], Vec::new()));
    /// ```
    #[must_use]
    pub fn trimmed(mut self) -> Reply {
        if let Reply::Object(owner) | Reply::Malformed(owner) = &mut self {
            owner.owner_references = Vec::new();
            owner.finalizers.retain(|it| [FOREGROUND_FINALIZER, ORPHAN_FINALIZER].contains(&it.as_str()));
            owner.finalizers.shrink_to_fit();
        }
        self
    }

    /// Describes an unexpected reply, as the reason for a retry.
    pub fn describe(reply: Option<Reply>) -> String {
        let Some(reply) = reply else { return "no answer".into() };
        match reply {
            Reply::Failed(reason) | Reply::Refused(reason) => reason,
            Reply::TooManyRequests { message, .. } => message,
            Reply::Invalid(reason) => format!("the server refused the change: {reason}"),
            Reply::Malformed(_) => "it is malformed, and is never changed".into(),
            Reply::Conflict => "another client keeps changing it".into(),
            Reply::NotFound { proof: true } => "not found".into(),
            Reply::NotFound { proof: false } => {
                "404 without naming the object: the path is not served, which proves nothing".into()
            }
            Reply::Object(_) | Reply::Fields(_) | Reply::Deleted => {
                "an answer that does not match the request".into()
            }
            Reply::UnsupportedMediaType => "the server does not support this patch format".into(),
            Reply::DryRun => "this is a dry run".into(),
        }
    }
}

impl From<ObjectMeta> for Reply {
    /// Converts the answer to a read or a patch.
    fn from(meta: ObjectMeta) -> Reply {
        if meta.malformed.is_some() { Reply::Malformed(meta) } else { Reply::Object(meta) }
    }
}
