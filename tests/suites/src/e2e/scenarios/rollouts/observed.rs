//! What the cluster shows of one workload.

use std::collections::BTreeSet;

use serde_json::Value;

use super::case::{Case, Kind};
use crate::support::api::Api;
use crate::support::failure::Result;
use crate::support::json::ValueExt;
use crate::support::kinds;

#[derive(Default, PartialEq)]
pub struct Observed {
    /// Null if it does not exist.
    pub workload: Value,
    /// The ReplicaSets or ControllerRevisions that it controls.
    pub revisions: Vec<Value>,
    /// The pods with its container, whoever controls them. They are sorted by name.
    pub pods: Vec<Value>,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Pods {
    All,
    Running,
}

/// The image of a pod or of a pod template.
pub fn image(pod: &Value) -> &str {
    pod["spec"]["containers"][0]["image"].text()
}

pub fn owner_uid(object: &Value) -> &str {
    object["metadata"]["ownerReferences"][0]["uid"].text()
}

impl Observed {
    pub fn read(api: &Api, case: &Case, name: &str) -> Result<Observed> {
        let namespace = case.namespace();
        let workload = api.get(&case.kind.resource().path(&namespace, name))?.unwrap_or_default();
        let mut revisions = api.list(&case.kind.revisions().path(&namespace, ""))?;
        revisions.retain(|revision| !workload.is_null() && owner_uid(revision) == workload.meta("uid"));
        let mut pods = api.list(&kinds::pod().path(&namespace, ""))?;
        pods.retain(|pod| pod["spec"]["containers"][0]["name"] == name);
        Ok(Observed { workload, revisions, pods })
    }

    pub fn exists(&self) -> bool {
        !self.workload.is_null()
    }

    /// Whether the controllers have acted on the latest spec of the workload and of its ReplicaSets.
    pub fn is_observed(&self) -> bool {
        let objects = self.revisions.iter().chain([&self.workload]);
        let mut controlled = objects.filter(|object| !object["status"].is_null());
        controlled.all(|object| object["status"]["observedGeneration"] == object["metadata"]["generation"])
    }

    pub fn images(&self) -> Vec<&str> {
        self.pods.iter().map(image).collect()
    }

    /// The images of its revisions.
    pub fn history(&self) -> BTreeSet<&str> {
        self.revisions.iter().map(revision_image).collect()
    }

    /// The image that `kubectl rollout undo` would bring back.
    pub fn previous_image(&self, kind: Kind) -> Option<&str> {
        let number = |revision: &&Value| match kind {
            Kind::Deployment => {
                revision["metadata"]["annotations"]["deployment.kubernetes.io/revision"].text().parse().ok()
            }
            Kind::StatefulSet | Kind::DaemonSet => revision["revision"].as_u64(),
        };
        let mut revisions = Vec::from_iter(&self.revisions);
        revisions.sort_by_key(number);
        revisions.into_iter().nth_back(1).map(revision_image)
    }

    /// Each PVC with the image of each pod that mounts it.
    pub fn mounts(&self, pods: Pods) -> BTreeSet<(&str, &str)> {
        let mut mounts = BTreeSet::new();
        for pod in self.pods.iter().filter(|pod| pods == Pods::All || pod["status"]["phase"] == "Running") {
            let volumes = pod["spec"]["volumes"].elements();
            let claims = volumes.filter_map(|volume| volume["persistentVolumeClaim"]["claimName"].as_str());
            mounts.extend(claims.map(|claim| (claim, image(pod))));
        }
        mounts
    }
}

fn revision_image(revision: &Value) -> &str {
    image(&revision.get("data").unwrap_or(revision)["spec"]["template"])
}
