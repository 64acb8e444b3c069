//! Says which pods have to stop before a claim can go.

use std::collections::BTreeSet;

use gc_api::{ObjectExt, claims_of};
use gc_why::shell_word;
use serde_json::Value;

use crate::cluster::Cluster;
use crate::output::report::Report;

/// The pods that mount a claim, and are not terminating.
pub(crate) fn pods_of(cluster: &Cluster, namespace: &str, claim: &str) -> Option<Vec<Value>> {
    let holds = |pod: &Value| {
        claims_of(pod).iter().any(|used| used.claim == claim)
            && pod["spec"]["nodeName"].is_string()
            && !pod.is_terminating()
    };
    let (resource, mut pods) = (cluster.built_in("", "pods")?, Vec::new());
    let listed =
        cluster.client.list_objects(resource, namespace, &mut |pod| pods.extend(Some(pod).filter(holds)));
    cluster.noting(resource, listed).map(|()| pods)
}

/// A claim that has to go, and whose volume is retained.
pub(crate) struct Mounted<'a> {
    pub(crate) namespace: &'a str,
    pub(crate) claim: &'a str,
    /// Whether the wanted volume is reserved, so that any new claim of this name gets it.
    pub(crate) is_reserved: bool,
}

impl Mounted<'_> {
    /// `pods` is the result of [`pods_of`]. Those without a controller must have been saved.
    pub(crate) fn advise(&self, cluster: &Cluster, pods: Option<&[Value]>, out: &mut Report<'_>) {
        let claim = format!("persistentvolumeclaim/{} -n {}", self.claim, self.namespace);
        let Some(pods) = pods else {
            return out
                .tell(&format!("{claim} goes only when its pods have stopped, and they cannot be listed."));
        };
        let end = format!("-n {}{}", shell_word(self.namespace), out.style.cluster_flags);
        let mut told = BTreeSet::new();
        for pod in pods {
            let name = pod.name();
            let delete = format!("kubectl delete pod {} {end}", shell_word(name));
            let (how, command) = match pod.controller() {
                None => ("No controller creates it again, so it is saved too.".into(), delete),
                Some(owner) if owner["kind"] == "StatefulSet" && !self.is_reserved => {
                    let how =
                        "Its StatefulSet may then create an empty claim first, which --replace exchanges.";
                    self.scale_down(cluster, owner, &end).unwrap_or((how.into(), delete))
                }
                Some(_) => ("It has a controller.".into(), delete),
            };
            if told.insert(command.clone()) {
                let text = format!(
                    "{claim} goes only when pod/{name} has stopped. A pod loses its emptyDir and ephemeral volumes. \
                     {how} While this command waits, run in another terminal:"
                );
                out.advise(&text, &command);
            }
        }
    }

    /// `None` unless this stops only one pod, and deletes no other claim.
    fn scale_down(&self, cluster: &Cluster, owner: &Value, end: &str) -> Option<(String, String)> {
        let name = owner["name"].as_str()?;
        let set = cluster.read_built_in("apps", "statefulsets", self.namespace, name);
        let is_harmless = set.uid() == owner["uid"]
            && set.owners().is_empty()
            && set["spec"]["replicas"] == 1
            && set["spec"]["persistentVolumeClaimRetentionPolicy"]["whenScaled"] != "Delete";
        let how = "Its StatefulSet would create an empty claim, so scale it down, and back to 1 when the claim is restored.";
        is_harmless.then(|| {
            (how.into(), format!("kubectl scale statefulset {} --replicas=0 {end}", shell_word(name)))
        })
    }
}
