//! Says which pods have to stop before a claim can go.

use std::collections::{BTreeMap, BTreeSet};

use gc_api::json::Json;
use gc_api::{ObjectExt, claims_of};
use gc_loss::volume::{Advice, Volume};
use gc_print::Command;
use serde_json::Value;

use crate::cluster::Cluster;
use crate::output::finding::{Finding, Topic};

const RESERVATION: &str =
    "Without the patch, a new pod gets an empty disk; after it, the old claim shows as Lost.";
const REPLICAS: &str =
    "First stop the clients and let the replicas catch up, or the newest writes can be lost.";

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
pub(crate) struct Mounted {
    pub(crate) namespace: String,
    pub(crate) claim: String,
    /// The result of [`pods_of`]. Those without a controller must have been saved.
    pub(crate) pods: Option<Vec<Value>>,
    /// Its whole volume. `None` if that is reserved already, so that any new claim of this name gets it.
    pub(crate) volume: Option<Value>,
    /// Whether only its volume was deleted. That goes only after the claim, which must have been saved.
    pub(crate) needs_deletion: bool,
}

/// How the user lets mounted claims go.
///
/// A StatefulSet replaces a deleted pod at once, with an empty claim, and the members of a database that stop one after
/// the other can lose commits. Beside Patroni, two orders were safe: scaling to 0, and reserving the volumes and then
/// deleting all pods at once. An operator scales up again, so it needs the second.
#[derive(Clone, Default)]
pub(crate) struct Unmounting {
    /// What to know before running `commands`.
    cautions: BTreeSet<String>,
    /// In the order in which they must run.
    commands: Vec<Command>,
    /// The commands that start the application again, once the claims are back.
    restarts: Vec<Command>,
    /// The UIDs of the StatefulSets in `restarts`.
    scaled: BTreeSet<String>,
}

impl Unmounting {
    pub(crate) fn plan(cluster: &Cluster, claims: &[Mounted]) -> Unmounting {
        let mut plan = Unmounting::default();
        let namespaces: BTreeSet<&str> = claims.iter().map(|claim| &*claim.namespace).collect();
        for namespace in namespaces {
            let here: Vec<&Mounted> = claims.iter().filter(|claim| claim.namespace == namespace).collect();
            plan.add_namespace(cluster, namespace, &here);
        }
        plan
    }

    fn add_namespace(&mut self, cluster: &Cluster, namespace: &str, claims: &[&Mounted]) {
        // kubectl cannot name a UID. If these commands run again after the restore, the disk has to outlive its new claim.
        for volume in claims.iter().filter(|claim| claim.needs_deletion).flat_map(|claim| &claim.volume) {
            let patch = Command::kubectl("patch pv").mergeable(volume.name());
            self.commands.push(patch.volume_patch(&Advice::Retain));
        }
        for Mounted { claim, .. } in claims.iter().filter(|claim| claim.needs_deletion) {
            self.cautions.insert(
                "A deleted volume keeps working, and goes only after its claim, which is saved too.".into(),
            );
            let delete = Command::kubectl("delete pvc").mergeable(claim);
            self.commands.push(delete.words(["--cascade=orphan", "--wait=false"]).namespace(namespace));
        }
        // These follow all reservations.
        let mut stops = Vec::new();
        for (set_name, pods) in self.pods_by_set(cluster, claims) {
            let set = set_name.map(|name| cluster.read_built_in("apps", "statefulsets", namespace, name));
            if let Some(set) = &set {
                if Some(1) < set["spec"]["replicas"].as_u64() {
                    self.cautions.insert(REPLICAS.into());
                }
                let own =
                    claims.iter().filter(|it| it.pods.iter().flatten().any(|pod| pods.contains(pod.name())));
                let volumes: Vec<Volume<'_>> = own.flat_map(|it| &it.volume).map(Volume::new).collect();
                // Scaling stops the other pods too. That is worth it only if nothing else prevents an empty claim.
                let may_stop_all = set["spec"]["replicas"] == pods.len()
                    || volumes.iter().any(Volume::is_terminating)
                        && endangers_no_other_claim(cluster, namespace, claims);
                if self.stop_set(set, may_stop_all, &volumes) == Stop::ScaleDown {
                    let scale = |replicas: u64| {
                        Command::kubectl("scale statefulset")
                            .mergeable(set.name())
                            .flag("replicas", &replicas.to_string())
                            .namespace(namespace)
                    };
                    stops.push(scale(0));
                    self.scaled.insert(set.uid().into());
                    self.restarts.push(scale(set["spec"]["replicas"].as_u64().unwrap_or(1)));
                    continue;
                }
            }
            for pod in pods {
                stops.push(Command::kubectl("delete pod").mergeable(pod).namespace(namespace));
            }
        }
        self.commands.append(&mut stops);
    }

    /// The names of the pods that may be stopped, by the name of their StatefulSet.
    fn pods_by_set<'a>(
        &mut self,
        cluster: &Cluster,
        claims: &[&'a Mounted],
    ) -> BTreeMap<Option<&'a str>, BTreeSet<&'a str>> {
        let mut by_set: BTreeMap<Option<&str>, BTreeSet<&str>> = BTreeMap::new();
        for Mounted { claim, pods, .. } in claims {
            if pods.is_none() {
                self.cautions.insert(format!("The pods of {claim} have to stop, and cannot be listed."));
            }
            for pod in pods.iter().flatten() {
                if let Some(other) = other_terminating_claim(cluster, pod, claims) {
                    self.cautions.insert(format!(
                        "Do not stop pod/{} before the volume of {other} is retained; that claim is terminating too.",
                        pod.name()
                    ));
                    continue;
                }
                if pod
                    .items("spec.volumes")
                    .iter()
                    .any(|it| it["emptyDir"].is_object() || it["ephemeral"].is_object())
                {
                    self.cautions.insert("A pod loses its emptyDir and ephemeral volumes.".into());
                }
                let set = pod.controller().filter(|owner| owner["kind"] == "StatefulSet");
                by_set.entry(set.map(|owner| owner.text("name"))).or_default().insert(pod.name());
            }
        }
        by_set
    }

    /// Chooses how the pods of a whole StatefulSet stop, and reserves their `volumes` if that is needed.
    fn stop_set(&mut self, set: &Value, may_stop_all: bool, volumes: &[Volume<'_>]) -> Stop {
        let may_scale = may_stop_all
            && Some(0) < set["spec"]["replicas"].as_u64()
            && set["spec"]["persistentVolumeClaimRetentionPolicy"]["whenScaled"] != "Delete";
        if may_scale && !may_be_scaled_up(set) && !volumes.is_empty() {
            return Stop::ScaleDown;
        }
        // A terminating volume cannot be bound again, so a reservation would not help.
        if volumes.iter().any(Volume::is_terminating) {
            let name = format!("{} -n {}", set.name(), set.namespace());
            self.cautions.insert(if may_scale {
                format!("Pause whatever manages statefulset/{name} first, or it gets empty claims.")
            } else {
                format!("statefulset/{name} may create an empty claim, which --replace exchanges.")
            });
            return if may_scale { Stop::ScaleDown } else { Stop::DeletePods };
        }
        for volume in volumes {
            let Some(uid) = volume.claim_uid() else { continue };
            self.cautions.insert(RESERVATION.into());
            self.commands.push(Command::patch_volumes(&[volume.name], &Advice::Reserve(uid.into())));
        }
        Stop::DeletePods
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.cautions.is_empty() && self.commands.is_empty()
    }

    pub(crate) fn restarts(&self, set: &Value) -> bool {
        self.scaled.contains(set.uid())
    }

    pub(crate) fn append(&mut self, other: Unmounting) {
        self.cautions.extend(other.cautions);
        self.commands.extend(other.commands);
        self.restarts.extend(other.restarts);
        self.scaled.extend(other.scaled);
    }

    /// `invitation` leads to the commands.
    pub(crate) fn stop(&self, invitation: &str) -> Option<Finding> {
        let mut sentences = Vec::from_iter(self.cautions.iter().map(String::as_str));
        if !self.commands.is_empty() {
            sentences.insert(0, "A claim can return only when its pods have stopped.");
            sentences.push(invitation);
        }
        (!sentences.is_empty())
            .then(|| Finding::new(Topic::Todo, sentences.join(" ")).with(self.commands.clone()))
    }

    pub(crate) fn restart(&self, text: &str) -> Option<Finding> {
        (!self.restarts.is_empty()).then(|| Finding::new(Topic::Todo, text).with(self.restarts.clone()))
    }
}

#[derive(PartialEq, Eq)]
enum Stop {
    ScaleDown,
    DeletePods,
}

/// The command that stops a StatefulSet. `None` if that could let a claim go.
pub(crate) fn scale_to_zero(cluster: &Cluster, namespace: &str, name: &str) -> Option<Command> {
    let set = cluster.read_built_in("apps", "statefulsets", namespace, name);
    let is_safe = set.is_object()
        && set["spec"]["persistentVolumeClaimRetentionPolicy"]["whenScaled"] != "Delete"
        && endangers_no_other_claim(cluster, namespace, &[]);
    is_safe.then(|| {
        Command::kubectl("scale statefulset").mergeable(name).flag("replicas", "0").namespace(namespace)
    })
}

/// Whether the `safe` claims are known to be the only terminating ones of a namespace.
fn endangers_no_other_claim(cluster: &Cluster, namespace: &str, safe: &[&Mounted]) -> bool {
    let Some(resource) = cluster.built_in("", "persistentvolumeclaims") else { return false };
    let mut has_other = false;
    let listed = cluster.client.list(resource, namespace, &mut |claim| {
        has_other |= claim.being_deleted && safe.iter().all(|it| it.claim != claim.name);
    });
    listed.is_ok() && !has_other
}

/// Zalando's operator and Argo CD set no owner, but their writes show them.
fn may_be_scaled_up(set: &Value) -> bool {
    let mut writers =
        set.items("metadata.managedFields").iter().filter(|it| it["fieldsV1"]["f:spec"].is_object());
    let runs_once = |manager: &str| manager.starts_with("kubectl") || manager == "helm";
    !set.owners().is_empty() || writers.any(|writer| !runs_once(writer.text("manager")))
}

/// A claim that goes as soon as `pod` stops, and that is not among the `safe` ones.
fn other_terminating_claim(cluster: &Cluster, pod: &Value, safe: &[&Mounted]) -> Option<String> {
    let mut others = claims_of(pod).into_iter().map(|used| used.claim.to_string());
    others.find(|name| {
        safe.iter().all(|it| it.claim != *name)
            && cluster.read_built_in("", "persistentvolumeclaims", pod.namespace(), name).is_terminating()
    })
}
