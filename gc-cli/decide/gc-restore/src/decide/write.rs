//! The requests that change the cluster.

use gc_api::Target;
use serde_json::Value;

use crate::key::Key;
use crate::object::patch_for;
use crate::saved::progress_mark::{is_unfinished, unmark};

/// What a [`Write`] does.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Method {
    /// A POST to the collection of the target.
    Create,
    /// A JSON merge patch. Its body has the UID and the resourceVersion as preconditions.
    Patch,
    /// The same for the subresource `status`.
    PatchStatus,
}

/// A request that the caller sends once. It passes the reply to [`Restore::written`](crate::Restore::written).
#[derive(Clone, Debug)]
pub struct Write {
    /// The kind of request.
    pub method: Method,
    /// The object.
    pub target: Target,
    /// The body.
    pub body: Value,
    /// The item for which it is sent. For a claim, the target can be its volume.
    pub(crate) item: usize,
    /// The status that the created object gets.
    pub(crate) status: Option<Value>,
    /// For the creation of an item: that item, or the workload whose pods start with it.
    pub(crate) starts: Option<Key>,
}

impl Write {
    /// Whether the reply may be a `PartialObjectMetadata`. Secrets and ConfigMaps can be large, and no later write depends
    /// on their stored data. The last step reads them whole.
    pub fn is_metadata_enough(&self) -> bool {
        let resource = &self.target.resource;
        matches!((resource.group.as_str(), resource.kind.as_str()), ("", "Secret" | "ConfigMap"))
    }

    /// The request that can follow this one at once, to get ahead of an operator. `stored` is the server's reply. If the
    /// caller does not send it, the next step does.
    pub fn follow_up(&self, stored: &Value) -> Option<Write> {
        let mut body = patch_for(stored);
        body["status"] = self.status.clone()?;
        Some(Write {
            method: Method::PatchStatus,
            target: self.target.clone(),
            body,
            item: self.item,
            status: None,
            starts: None,
        })
    }
}

/// The merge patch that removes the mark of an unfinished restore from this version of `live`. `None` if it has no mark.
pub fn unmarking(live: &Value) -> Option<Value> {
    let mut patch = patch_for(live);
    unmark(&mut patch, live);
    is_unfinished(live).then_some(patch)
}
