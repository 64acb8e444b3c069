//! Says which pods have to stop before a claim can go, as [`gc_restore::unmount`] decides.

use std::collections::BTreeSet;
use std::sync::OnceLock;

use gc_api::ObjectExt;
use gc_api::json::Json;
use gc_print::Command;
use gc_restore::unmount::{Caution, Mounted, Namespace, Plan, Step, is_in_rollout, may_scale_to_zero};
use gc_volumes::Advice;
use serde_json::Value;

use crate::cluster::{Cluster, Lookup, SharedReads, map_in_parallel};
use crate::output::finding::{Finding, Topic};

/// Reads each StatefulSet once, and lists the claims once.
struct LiveNamespace<'a> {
    cluster: &'a Cluster,
    name: &'a str,
    sets: SharedReads<Value>,
    terminating_claims: OnceLock<Option<Vec<String>>>,
}

impl<'a> LiveNamespace<'a> {
    fn new(cluster: &'a Cluster, name: &'a str) -> LiveNamespace<'a> {
        LiveNamespace { cluster, name, sets: SharedReads::default(), terminating_claims: OnceLock::new() }
    }

    /// Reads the StatefulSets of these claims' pods in parallel.
    fn read_sets_of(&self, claims: &[&Mounted]) {
        let pods = claims.iter().flat_map(|claim| claim.pods.iter().flatten());
        let sets = pods.filter_map(ObjectExt::controller).filter(|owner| owner["kind"] == "StatefulSet");
        map_in_parallel(sets.collect(), |set| drop(self.stateful_set(set.text("name"))));
    }

    fn list_terminating_claims(&self) -> Option<Vec<String>> {
        let resource = self.cluster.built_in("", "persistentvolumeclaims")?;
        let mut names = Vec::new();
        let listed = self.cluster.scan(resource, self.name, |claim| {
            if claim.being_deleted {
                names.push(claim.name.to_owned());
            }
        });
        listed.for_advice().map(|()| names)
    }
}

impl Namespace for LiveNamespace<'_> {
    fn stateful_set(&self, name: &str) -> Value {
        let set =
            self.sets.get(name, || match self.cluster.look_up("apps", "statefulsets", self.name, name) {
                Lookup::Found(set) => set,
                // Neither is scaled down.
                Lookup::Absent | Lookup::Unknown => Value::Null,
            });
        Value::clone(&set)
    }

    fn is_claim_terminating(&self, name: &str) -> bool {
        self.cluster.look_up("", "persistentvolumeclaims", self.name, name).may_be_terminating()
    }

    fn terminating_claims(&self) -> Option<Vec<String>> {
        self.terminating_claims.get_or_init(|| self.list_terminating_claims()).clone()
    }
}

/// The words and commands with which the user lets mounted claims go.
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
        let plans = map_in_parallel(namespaces.iter().collect(), |name| {
            let here: Vec<&Mounted> = claims.iter().filter(|claim| claim.namespace == *name).collect();
            let namespace = LiveNamespace::new(cluster, name);
            namespace.read_sets_of(&here);
            Plan::new(&namespace, &here)
        });
        for (namespace, of_namespace) in namespaces.into_iter().zip(plans) {
            plan.add(namespace, of_namespace);
        }
        plan
    }

    fn add(&mut self, namespace: &str, plan: Plan) {
        self.cautions.extend(plan.cautions.iter().map(|caution| sentence(caution, namespace)));
        for step in plan.steps {
            self.commands.push(command(&step, namespace));
            if let Step::ScaleDown { name, uid, replicas } = step {
                self.scaled.insert(uid);
                self.restarts.push(scale(namespace, &name, replicas));
            }
        }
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

fn sentence(caution: &Caution, namespace: &str) -> String {
    match caution {
        Caution::VolumeGoesAfterClaim => {
            "A deleted volume keeps working, and goes only after its claim, which is saved too.".into()
        }
        Caution::Replicas => {
            "First stop the clients and let the replicas catch up, or the newest writes can be lost.".into()
        }
        Caution::Reservation => {
            "Without the patch, a new pod gets an empty disk; after it, the old claim shows as Lost.".into()
        }
        Caution::EphemeralVolumes => "A pod loses its emptyDir and ephemeral volumes.".into(),
        Caution::UnlistedPods(claim) => format!("The pods of {claim} have to stop, and cannot be listed."),
        Caution::OtherClaim { pod, claim } => {
            format!("Do not stop pod/{pod} before the volume of {claim} is retained; that claim may go too.")
        }
        Caution::MayBeScaledUp(set) => {
            format!("Pause whatever manages statefulset/{set} -n {namespace} first, or it gets empty claims.")
        }
        Caution::MayCreateEmptyClaim(set) => {
            format!("statefulset/{set} -n {namespace} may create an empty claim, which --replace exchanges.")
        }
        Caution::Upgrade(set) => format!(
            "statefulset/{set} -n {namespace} is in a rollout: its old pods will start again on the latest revision."
        ),
    }
}

fn command(step: &Step, namespace: &str) -> Command {
    match step {
        Step::RetainVolume(name) => {
            Command::kubectl("patch pv").mergeable(name).volume_patch(&Advice::Retain)
        }
        Step::DeleteClaim(name) => {
            let delete = Command::kubectl("delete pvc").mergeable(name);
            delete.words(["--cascade=orphan", "--wait=false"]).namespace(namespace)
        }
        Step::ReserveVolume { name, claim_uid } => {
            Command::patch_volumes(&[name], &Advice::Reserve(claim_uid.clone()))
        }
        Step::ScaleDown { name, .. } => scale(namespace, name, 0),
        Step::DeletePod(name) => Command::kubectl("delete pod").mergeable(name).namespace(namespace),
    }
}

fn scale(namespace: &str, name: &str, replicas: u64) -> Command {
    Command::kubectl("scale statefulset")
        .mergeable(name)
        .flag("replicas", &replicas.to_string())
        .namespace(namespace)
}

/// The command that stops a StatefulSet. `None` if that could let a claim go.
pub(crate) fn scale_to_zero(cluster: &Cluster, namespace: &str, name: &str) -> Option<Command> {
    may_scale_to_zero(&LiveNamespace::new(cluster, namespace), name).then(|| scale(namespace, name, 0))
}

/// What to know before [`scale_to_zero`], if that ends a rollout.
pub(crate) fn upgrade_caution(cluster: &Cluster, namespace: &str, name: &str) -> Option<String> {
    let set = LiveNamespace::new(cluster, namespace).stateful_set(name);
    is_in_rollout(&set).then(|| sentence(&Caution::Upgrade(name.into()), namespace))
}
