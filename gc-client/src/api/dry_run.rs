//! Asks whether the API server would accept a change.

use crate::api::read::{ACCEPT_METADATA, MERGE_PATCH, object_path};
use crate::http::{Client, Method, Request, require_success};
use crate::{ApiResource, Error};

impl Client {
    /// Asks whether the API server and its webhooks would accept an update of an object now.
    ///
    /// This cannot change anything. The request is a dry run, and its patch is empty, in case an aggregated API server
    /// ignores `dryRun`. kube-apiserver calls the webhooks even for an empty patch.
    ///
    /// # Errors
    ///
    /// As [`Client::read`]. [`Error::Status`] has the reason why an update is refused.
    pub fn check_update(&self, resource: &ApiResource, namespace: &str, name: &str) -> Result<(), Error> {
        let path = object_path(&Method::PATCH, resource, namespace, name)? + "?dryRun=All";
        let request = Request::json(Method::PATCH, &path, b"{}");
        let request = Request { accept: ACCEPT_METADATA, content_type: MERGE_PATCH, ..request };
        require_success(self.send_write(&request, &|_| Ok(()))?)?;
        Ok(())
    }
}
