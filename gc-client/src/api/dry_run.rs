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
        self.send_dry_run(&object_path(&Method::PATCH, resource, namespace, name)?, b"{}")
    }

    /// Asks whether the API server would accept a merge patch of an object's status now.
    ///
    /// The request is a dry run. Choose a patch that does no harm even if it is stored.
    ///
    /// # Errors
    ///
    /// As [`Client::check_update`].
    pub fn check_status_patch(
        &self,
        resource: &ApiResource,
        namespace: &str,
        name: &str,
        patch: &[u8],
    ) -> Result<(), Error> {
        let path = object_path(&Method::PATCH, resource, namespace, name)? + "/status";
        self.send_dry_run(&path, patch)
    }

    fn send_dry_run(&self, path: &str, patch: &[u8]) -> Result<(), Error> {
        let path = format!("{path}?dryRun=All");
        let request = Request::json(Method::PATCH, &path, patch);
        let request = Request { accept: ACCEPT_METADATA, content_type: MERGE_PATCH, ..request };
        require_success(self.send_write(&request, &|_| Ok(()))?)?;
        Ok(())
    }
}
