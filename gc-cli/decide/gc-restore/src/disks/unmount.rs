//! Decides which pods have to stop before a claim can go, and in which order.
//!
//! A StatefulSet replaces a deleted pod at once, with an empty claim, and the members of a database that stop one after
//! the other can lose commits. Beside Patroni, two orders were safe: scaling to 0, and reserving the volumes and then
//! deleting all pods at once. An operator scales up again, so it needs the second. So does a partition: at 0 replicas,
//! Kubernetes takes the rollout for complete.

use std::collections::{BTreeMap, BTreeSet};

use gc_api::json::Json;
use gc_api::stateful_set::deletes_scaled_claims;
use gc_api::{ObjectExt, claims_of};
use gc_volumes::Volume;
use serde_json::Value;

/// What the decisions ask about one namespace.
pub trait Namespace {
    /// The whole StatefulSet, or null if it cannot be read.
    fn stateful_set(&self, name: &str) -> Value;
    /// Whether this claim is terminating, or cannot be read.
    fn is_claim_terminating(&self, name: &str) -> bool;
    /// The names of all terminating claims. `None` if they cannot be listed.
    fn terminating_claims(&self) -> Option<Vec<String>>;
}

/// A claim that has to go, and whose volume is retained.
pub struct Mounted {
    /// Its namespace.
    pub namespace: String,
    /// Its name.
    pub claim: String,
    /// The pods that [hold](held_claims) it, or `None` if they cannot be listed. Those without a controller must have
    /// been saved.
    pub pods: Option<Vec<Value>>,
    /// Its whole volume. `None` if that is reserved already, so that any new claim of this name gets it.
    pub volume: Option<Value>,
    /// Whether only its volume was deleted. That goes only after the claim, which must have been saved.
    pub needs_deletion: bool,
}

/// What the user does. Each has the name of its object.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Step {
    /// Sets the policy Retain.
    RetainVolume(String),
    /// Deletes the claim without its dependents.
    DeleteClaim(String),
    /// Lets the next claim of the same name have the volume.
    ReserveVolume {
        /// The volume.
        name: String,
        /// The claim that it has now.
        claim_uid: String,
    },
    /// Scales a StatefulSet to 0.
    ScaleDown {
        /// The StatefulSet.
        name: String,
        /// Its UID.
        uid: String,
        /// The number to which it is scaled again, once the claims are back.
        replicas: u64,
    },
    /// Deletes the pod. The pods of all these steps should go at once.
    DeletePod(String),
}

/// What the user has to know before the steps.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Caution {
    /// A claim is deleted, because its deleted volume goes only after it.
    VolumeGoesAfterClaim,
    /// The replicas may lack the newest writes.
    Replicas,
    /// A volume is reserved, so its old claim shows as Lost.
    Reservation,
    /// A pod has an emptyDir or an ephemeral volume.
    EphemeralVolumes,
    /// The pods of this claim cannot be listed.
    UnlistedPods(String),
    /// A pod is not stopped, because another claim would go with it.
    OtherClaim {
        /// The pod.
        pod: String,
        /// The claim that may be terminating, and whose volume is not known to be retained.
        claim: String,
    },
    /// Somebody may scale this StatefulSet up again, and it would then get empty claims.
    MayBeScaledUp(String),
    /// Nothing keeps this StatefulSet from creating an empty claim.
    MayCreateEmptyClaim(String),
    /// Pods of this StatefulSet run an earlier revision, and start again on the latest.
    Upgrade(String),
}

/// How the user lets the mounted claims of one namespace go.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Plan {
    /// What to know first.
    pub cautions: BTreeSet<Caution>,
    /// In the order in which they must be taken.
    pub steps: Vec<Step>,
}

#[derive(PartialEq, Eq)]
enum Stop {
    ScaleDown,
    DeletePods,
}

/// The claims that cannot go because of this pod. A terminating pod stops by itself.
pub fn held_claims(pod: &Value) -> BTreeSet<String> {
    let is_scheduled = pod["spec"]["nodeName"].is_string();
    if !is_scheduled || pod.is_terminating() {
        return BTreeSet::new();
    }
    claims_of(pod).into_iter().map(|used| used.claim.to_string()).collect()
}

/// Whether this StatefulSet can be scaled to 0 without letting any claim go.
pub fn may_scale_to_zero(namespace: &dyn Namespace, name: &str) -> bool {
    let set = namespace.stateful_set(name);
    set.is_object() && !deletes_scaled_claims(&set) && endangers_no_other_claim(namespace, &[])
}

/// Whether a whole StatefulSet has pods on an earlier revision. Scaling it to 0 and back upgrades them all.
pub fn is_in_rollout(set: &Value) -> bool {
    let count = |field: &str| set["status"][field].as_u64().unwrap_or(0);
    let has_two_revisions = set.text("status.currentRevision") != set.text("status.updateRevision");
    has_two_revisions && count("updatedReplicas") < count("replicas")
}

impl Plan {
    /// `claims` are all in `namespace`.
    pub fn new(namespace: &dyn Namespace, claims: &[&Mounted]) -> Plan {
        let mut plan = Plan::default();
        plan.delete_claims(claims);
        // No pod stops before all volumes are reserved.
        let mut stops = Vec::new();
        for (set_name, pods) in plan.pods_by_set(namespace, claims) {
            let set = set_name.map(|name| namespace.stateful_set(name));
            match set {
                Some(set) if plan.stop_set(namespace, &set, &pods, claims) == Stop::ScaleDown => {
                    if is_in_rollout(&set) {
                        plan.cautions.insert(Caution::Upgrade(set.name().into()));
                    }
                    let replicas = replicas(&set).unwrap_or(1);
                    stops.push(Step::ScaleDown { name: set.name().into(), uid: set.uid().into(), replicas });
                }
                set => {
                    let whole_pods = claims.iter().flat_map(|it| it.pods.iter().flatten());
                    let mut stopped = whole_pods.filter(|pod| pods.contains(pod.name()));
                    let upgraded = set.filter(|set| stopped.any(|pod| returns_upgraded(pod, set)));
                    plan.cautions.extend(upgraded.map(|set| Caution::Upgrade(set.name().into())));
                    stops.extend(pods.into_iter().map(|pod| Step::DeletePod(pod.into())));
                }
            }
        }
        plan.steps.append(&mut stops);
        plan
    }

    fn delete_claims(&mut self, claims: &[&Mounted]) {
        // kubectl cannot name a UID. If these steps run again after the restore, the disk has to outlive its new claim.
        for volume in claims.iter().filter(|claim| claim.needs_deletion).flat_map(|claim| &claim.volume) {
            self.steps.push(Step::RetainVolume(volume.name().into()));
        }
        for Mounted { claim, .. } in claims.iter().filter(|claim| claim.needs_deletion) {
            self.cautions.insert(Caution::VolumeGoesAfterClaim);
            self.steps.push(Step::DeleteClaim(claim.clone()));
        }
    }

    /// The names of the pods that may be stopped, by the name of their StatefulSet.
    fn pods_by_set<'a>(
        &mut self,
        namespace: &dyn Namespace,
        claims: &[&'a Mounted],
    ) -> BTreeMap<Option<&'a str>, BTreeSet<&'a str>> {
        let mut by_set: BTreeMap<Option<&str>, BTreeSet<&str>> = BTreeMap::new();
        for Mounted { claim, pods, .. } in claims {
            if pods.is_none() {
                self.cautions.insert(Caution::UnlistedPods(claim.clone()));
            }
            for pod in pods.iter().flatten() {
                if let Some(other) = other_terminating_claim(namespace, pod, claims) {
                    self.cautions.insert(Caution::OtherClaim { pod: pod.name().into(), claim: other });
                    continue;
                }
                let mut volumes = pod.items("spec.volumes").iter();
                if volumes.any(|it| it["emptyDir"].is_object() || it["ephemeral"].is_object()) {
                    self.cautions.insert(Caution::EphemeralVolumes);
                }
                let set = pod.controller().filter(|owner| owner["kind"] == "StatefulSet");
                by_set.entry(set.map(|owner| owner.text("name"))).or_default().insert(pod.name());
            }
        }
        by_set
    }

    /// Chooses how these `pods` of a whole StatefulSet stop, and reserves their volumes if that is needed.
    fn stop_set(
        &mut self,
        namespace: &dyn Namespace,
        set: &Value,
        pods: &BTreeSet<&str>,
        claims: &[&Mounted],
    ) -> Stop {
        if Some(1) < replicas(set) || 1 < pods.len() {
            self.cautions.insert(Caution::Replicas);
        }
        let own = claims.iter().filter(|it| it.pods.iter().flatten().any(|pod| pods.contains(pod.name())));
        let volumes: Vec<Volume<'_>> = own.flat_map(|it| &it.volume).map(Volume::new).collect();
        let has_terminating_volume = volumes.iter().any(Volume::is_terminating);

        // Scaling stops the other pods too. That is worth it only if nothing else prevents an empty claim.
        let may_stop_all = set["spec"]["replicas"] == pods.len()
            || has_terminating_volume && endangers_no_other_claim(namespace, claims);
        let may_scale = may_stop_all && Some(0) < replicas(set) && !deletes_scaled_claims(set);
        let is_held = is_in_rollout(set) && 0 < partition(set);
        let needs_reservation = may_be_scaled_up(set) || is_held && !has_terminating_volume;
        if may_scale && !needs_reservation && !volumes.is_empty() {
            return Stop::ScaleDown;
        }
        // A terminating volume cannot be bound again, so a reservation would not help.
        if has_terminating_volume && may_scale {
            self.cautions.insert(Caution::MayBeScaledUp(set.name().into()));
            return Stop::ScaleDown;
        }
        if has_terminating_volume {
            self.cautions.insert(Caution::MayCreateEmptyClaim(set.name().into()));
            return Stop::DeletePods;
        }
        for volume in volumes {
            let Some(uid) = volume.claim_uid() else { continue };
            self.cautions.insert(Caution::Reservation);
            self.steps.push(Step::ReserveVolume { name: volume.name.into(), claim_uid: uid.into() });
        }
        Stop::DeletePods
    }
}

fn replicas(set: &Value) -> Option<u64> {
    set["spec"]["replicas"].as_u64()
}

/// How many replicas return on the current revision, and not on the latest.
fn partition(set: &Value) -> u64 {
    set["spec"]["updateStrategy"]["rollingUpdate"]["partition"].as_u64().unwrap_or(0)
}

/// Whether `set` replaces this pod with one of a later revision.
fn returns_upgraded(pod: &Value, set: &Value) -> bool {
    let first = set["spec"]["ordinals"]["start"].as_u64().unwrap_or(0);
    let ordinal = pod.name().rsplit('-').next().and_then(|it| it.parse::<u64>().ok());
    let is_held = ordinal.is_some_and(|it| it.saturating_sub(first) < partition(set));
    let revisions = pod.label("controller-revision-hash").zip(set["status"]["updateRevision"].as_str());
    !is_held && revisions.is_some_and(|(own, latest)| own != latest)
}

/// Whether the `safe` claims are known to be the only terminating ones of the namespace.
fn endangers_no_other_claim(namespace: &dyn Namespace, safe: &[&Mounted]) -> bool {
    let Some(terminating) = namespace.terminating_claims() else { return false };
    terminating.iter().all(|name| safe.iter().any(|it| it.claim == *name))
}

/// Zalando's operator and Argo CD set no owner, but their writes show them.
fn may_be_scaled_up(set: &Value) -> bool {
    let writers = set.managers().iter().filter(|it| it["fieldsV1"]["f:spec"].is_object());
    let mut names = writers.map(|writer| writer.text("manager"));
    !set.owners().is_empty() || names.any(|name| !name.starts_with("kubectl") && name != "helm")
}

/// A claim that goes as soon as `pod` stops, and that is not among the `safe` ones.
fn other_terminating_claim(namespace: &dyn Namespace, pod: &Value, safe: &[&Mounted]) -> Option<String> {
    let mut others = claims_of(pod).into_iter().map(|used| used.claim.to_string());
    others.find(|name| safe.iter().all(|it| it.claim != *name) && namespace.is_claim_terminating(name))
}
