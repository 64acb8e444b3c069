//! What a seed chooses, and the manifests that follow from it.

use gc_client::ApiResource;
use gc_tests::random::Random;
use serde_json::{Value, json};

use crate::support::kinds;
use crate::support::workloads::mount;

/// The workload that is deleted.
pub const WORKLOAD: &str = "worker";
/// A workload of the same kind, whose selector also matches the pods of [`WORKLOAD`], as in many charts.
pub const NEIGHBOR: &str = "app";
/// The image of all pods before the rollout.
pub const INSTALLED: &str = "app:15";
/// A pod with this image never starts.
pub const UNPULLABLE: &str = "app:unpullable";
/// A pod with this image starts, and never becomes ready.
pub const CRASHING: &str = "app:crashing";
/// Also the number of nodes.
pub const REPLICAS: usize = 3;
pub const PARTITION: usize = 2;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Kind {
    Deployment,
    StatefulSet,
    DaemonSet,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Strategy {
    /// The manifest names none, so an apply does not repair it.
    Default,
    Partition,
    OnDelete,
    Paused,
    Recreate,
}

/// The rollout that follows the installation.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Rollout {
    None,
    /// The new pods start, as far as the strategy lets them.
    Healthy,
    /// The first new pod is ready, and the second is pending.
    Midway,
    /// The first new pod could start, and has not yet.
    Pending,
    Unpullable,
    Crashing,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Installer {
    Kubectl,
    Helm,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Deletion {
    Background,
    Foreground,
    /// `kubectl delete all --all`, which deletes the pods first.
    All,
    Namespace,
    /// `helm uninstall`
    Uninstall,
    /// `kubectl gc delete`, which `restore` takes back.
    Plugin,
}

#[derive(Clone, Copy, Debug)]
pub struct Interruption {
    /// How many writes of workloads and revisions reach the API server.
    pub after_writes: usize,
    /// Whether the user then runs the command that continues the rescue.
    pub is_continued: bool,
}

#[derive(Clone, Copy, Debug)]
#[expect(clippy::struct_excessive_bools, reason = "the choices are independent of each other")]
pub struct Case {
    pub seed: u64,
    pub kind: Kind,
    pub strategy: Strategy,
    pub rollout: Rollout,
    /// Whether a rollout has finished before that one.
    pub has_history: bool,
    pub has_pvc: bool,
    /// The pod management of a StatefulSet.
    pub is_parallel: bool,
    /// Whether no pod starts until the rescue has ended.
    pub starts_slowly: bool,
    pub stops_slowly: bool,
    pub installer: Installer,
    pub deletion: Deletion,
    pub interruption: Option<Interruption>,
}

impl Kind {
    pub fn resource(self) -> ApiResource {
        match self {
            Kind::Deployment => kinds::deployment(),
            Kind::StatefulSet => kinds::stateful_set(),
            Kind::DaemonSet => kinds::daemon_set(),
        }
    }

    pub fn revisions(self) -> ApiResource {
        if self == Kind::Deployment { kinds::replica_set() } else { kinds::controller_revision() }
    }
}

fn choose<T: Copy>(random: &mut Random, choices: &[T]) -> T {
    choices[random.below(choices.len())]
}

fn toss(random: &mut Random) -> bool {
    random.below(2) == 0
}

impl Case {
    pub fn new(seed: u64) -> Case {
        let random = &mut Random::new(seed);
        let kind = choose(random, &[Kind::Deployment, Kind::StatefulSet, Kind::StatefulSet, Kind::DaemonSet]);
        let strategies: &[Strategy] = match kind {
            Kind::Deployment => &[Strategy::Default, Strategy::Default, Strategy::Paused, Strategy::Recreate],
            Kind::StatefulSet => &[Strategy::Default, Strategy::Partition, Strategy::OnDelete],
            Kind::DaemonSet => &[Strategy::Default, Strategy::OnDelete],
        };
        let rollouts = [
            Rollout::None,
            Rollout::Healthy,
            Rollout::Healthy,
            Rollout::Midway,
            Rollout::Pending,
            Rollout::Unpullable,
            Rollout::Crashing,
        ];
        let installer = choose(random, &[Installer::Kubectl, Installer::Helm]);
        let deletions = [
            if installer == Installer::Helm { Deletion::Uninstall } else { Deletion::Background },
            Deletion::Background,
            Deletion::Foreground,
            Deletion::All,
            Deletion::All,
            Deletion::Namespace,
            Deletion::Plugin,
        ];
        let interruption = Interruption { after_writes: 1 + random.below(3), is_continued: toss(random) };
        Case {
            seed,
            kind,
            strategy: choose(random, strategies),
            rollout: choose(random, &rollouts),
            has_history: toss(random),
            has_pvc: toss(random),
            is_parallel: toss(random),
            starts_slowly: toss(random),
            stops_slowly: toss(random),
            installer,
            deletion: choose(random, &deletions),
            interruption: choose(random, &[None, None, Some(interruption)]),
        }
    }

    pub fn namespace(&self) -> String {
        format!("seed-{}", self.seed)
    }

    /// A deletion that takes everything leaves no neighbor to look at.
    pub fn has_neighbor(&self) -> bool {
        !matches!(self.deletion, Deletion::All | Deletion::Namespace)
    }

    /// The image of the rollout, and how many pods the kubelet starts with it.
    pub fn next_image(&self) -> Option<(&'static str, usize)> {
        match self.rollout {
            Rollout::None => None,
            Rollout::Healthy => Some(("app:16", usize::MAX)),
            Rollout::Midway => Some(("app:16", 1)),
            Rollout::Pending => Some(("app:16", 0)),
            Rollout::Unpullable => Some((UNPULLABLE, usize::MAX)),
            Rollout::Crashing => Some((CRASHING, usize::MAX)),
        }
    }

    /// The manifest of [`WORKLOAD`] without a partition or a pause, so that an image can reach all pods.
    pub fn plain_manifest(&self, image: &str) -> Value {
        let mut manifest = self.workload(WORKLOAD, &json!({"app": "shop", "component": "worker"}), image);
        let spec = &mut manifest["spec"];
        if self.has_pvc && self.kind == Kind::StatefulSet {
            spec["volumeClaimTemplates"] = json!([{"metadata": {"name": "data"}, "spec": claim_spec()}]);
        } else if self.has_pvc {
            spec["template"]["spec"]["volumes"] = mount("data");
        }
        match self.strategy {
            Strategy::Recreate => spec["strategy"] = json!({"type": "Recreate"}),
            Strategy::OnDelete => spec["updateStrategy"] = json!({"type": "OnDelete"}),
            Strategy::Default | Strategy::Partition | Strategy::Paused => {}
        }
        manifest
    }

    /// The manifest of [`WORKLOAD`].
    pub fn manifest(&self, image: &str) -> Value {
        let mut manifest = self.plain_manifest(image);
        let spec = &mut manifest["spec"];
        match self.strategy {
            Strategy::Partition => {
                spec["updateStrategy"] = json!({"rollingUpdate": {"partition": PARTITION}});
            }
            Strategy::Paused => spec["paused"] = true.into(),
            Strategy::Default | Strategy::OnDelete | Strategy::Recreate => {}
        }
        manifest
    }

    pub fn neighbor(&self) -> Value {
        self.workload(NEIGHBOR, &json!({"app": "shop"}), "web:1")
    }

    fn workload(&self, name: &str, labels: &Value, image: &str) -> Value {
        let pod = json!({
            "containers": [{"name": name, "image": image}],
            "tolerations": [{"operator": "Exists"}],
            // The namespace controller waits for a share of this time.
            "terminationGracePeriodSeconds": 4,
        });
        let mut spec = json!({
            "selector": {"matchLabels": labels},
            "template": {"metadata": {"labels": labels}, "spec": pod},
        });
        if self.kind != Kind::DaemonSet {
            spec["replicas"] = REPLICAS.into();
        }
        if self.kind == Kind::StatefulSet && self.is_parallel {
            spec["podManagementPolicy"] = "Parallel".into();
        }
        let kind = self.kind.resource().kind;
        json!({"apiVersion": "apps/v1", "kind": kind, "metadata": {"name": name}, "spec": spec})
    }
}

/// The storage class retains its PVs, so no case races with the provisioner.
pub fn claim_spec() -> Value {
    let resources = json!({"requests": {"storage": "1Gi"}});
    json!({"accessModes": ["ReadWriteOnce"], "storageClassName": "retained", "resources": resources})
}
