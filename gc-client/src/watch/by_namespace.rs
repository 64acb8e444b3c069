//! Lists a resource one namespace at a time, while the API server cannot read one of its objects (S11).
//!
//! A tenant can store such an object, for example a custom resource that is nested too deeply. All watches of the
//! resource then fail, and all lists that would contain the object.

use std::collections::BTreeSet;
use std::ops::ControlFlow;
use std::time::Duration;

use crossbeam_channel::{Receiver, RecvTimeoutError};

use super::Reflector;
use super::list_watch::Sink;
use crate::{ApiResource, Error, WatchEvent};

/// The pause between the lists of two namespaces. Each list reads from etcd, and a cluster can have thousands of
/// namespaces.
const LIST_INTERVAL: Duration = Duration::from_millis(50);
/// No tenant can write to this namespace. If its list fails, the whole resource is broken.
const TRUSTED_NAMESPACE: &str = "kube-system";

impl Reflector {
    /// Lists each namespace separately, if requests keep failing with an error that one unreadable object can cause.
    pub(super) fn list_by_namespace(
        &mut self,
        error: &Error,
        stop: &Receiver<()>,
        sink: Sink<'_>,
    ) -> ControlFlow<()> {
        let may_help =
            self.resource.namespaced && self.list_watch.keeps_failing() && may_be_unreadable_object(error);
        let Some(Ok(namespaces)) = may_help.then(|| self.namespaces()) else {
            return ControlFlow::Continue(());
        };
        // Relist afterwards: a resumed watch would replay older versions.
        self.list_watch.start_list();
        sink(WatchEvent::ListStarted)?;
        let (mut listed, fields) = (BTreeSet::new(), self.options.fields.as_ref());
        // A namespace that was deleted since the previous round is listed once more, so that the sink learns that its
        // objects are gone.
        for namespace in namespaces.union(&self.previous_namespaces) {
            let mut flow = ControlFlow::Continue(());
            let result = self.client.list_fields(&self.resource, namespace, fields, &mut |meta| {
                flow = sink(WatchEvent::Listed(meta));
                flow
            });
            flow?;
            match result {
                Ok(()) => _ = listed.insert(namespace.clone()),
                // If that list fails too, etcd may be in trouble, and more lists would only add load.
                Err(error) if self.list_trusted_namespace().is_ok() => {
                    log::warn!("{} in the namespace {namespace} cannot be listed: {error}", self.resource);
                }
                Err(error) => return sink(WatchEvent::Failed(error)),
            }
            if stop.recv_timeout(LIST_INTERVAL) != Err(RecvTimeoutError::Timeout) {
                return ControlFlow::Break(());
            }
        }
        self.previous_namespaces = namespaces;
        sink(WatchEvent::NamespacesListed(listed))
    }

    /// The names of all namespaces, or an error if the resource is broken in all of them.
    fn namespaces(&self) -> Result<BTreeSet<String>, Error> {
        self.list_trusted_namespace()?;
        let resource =
            ApiResource { version: "v1".into(), resource: "namespaces".into(), ..ApiResource::default() };
        let mut names = BTreeSet::new();
        self.client.list(&resource, "", &mut |meta| _ = names.insert(meta.name.to_owned()))?;
        Ok(names)
    }

    fn list_trusted_namespace(&self) -> Result<(), Error> {
        self.client.list(&self.resource, TRUSTED_NAMESPACE, &mut |_| {})
    }
}

/// Whether one unreadable object can cause this error. A list then fails with 500 or 504, or its response
/// cannot be decoded. The body of such an error is ignored, because it can quote the object.
fn may_be_unreadable_object(error: &Error) -> bool {
    match error {
        // The watch cache cannot list the resource. Without these words, a later list fails and shows the same.
        Error::Status(status) if status.code == 429 => status.message.contains("failed to list"),
        Error::Status(status) => matches!(status.code, 500 | 504),
        _ => matches!(error, Error::Decode { .. }),
    }
}
