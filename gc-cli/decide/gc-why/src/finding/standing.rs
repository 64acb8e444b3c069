//! The state of a program that runs in the cluster.

use gc_api::ObjectId;

use super::candidate::Candidate;
use super::step::{Setting, Step};
use crate::facts::Missing;
use crate::signs::logs::Container;

/// Whether a controller can do its work. A better state is smaller.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum State {
    /// It runs.
    Healthy,
    /// Its pods are new, and not ready yet.
    Starting,
    /// There is no conclusive evidence.
    Unknown,
    /// It runs, but may not update the object.
    LacksPermission,
    /// Its pods are not ready, or it has stopped renewing its Lease.
    NotRunning,
    /// Its container exits again and again, or cannot be started.
    Crashing,
    /// No node accepts its pod.
    Unschedulable,
    /// Its workload has no replicas.
    ScaledToZero,
    /// It does not watch the namespace of the object.
    ServesAnotherNamespace,
    /// It has no workload.
    Gone,
}

impl State {
    /// Whether somebody has to act before the controller does anything for the object.
    pub fn is_down(self) -> bool {
        State::Unknown < self
    }
}

/// A state, its proof, and the steps that lead to a better state.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Standing {
    pub(crate) state: State,
    pub(crate) proof: Proof,
    pub(crate) steps: Vec<Step>,
    /// The container whose log is of interest.
    pub(crate) container: Option<Container>,
}

impl Standing {
    pub(crate) fn new(state: State, proof: Proof) -> Standing {
        Standing { state, proof, steps: Vec::new(), container: None }
    }

    pub(crate) fn advising(mut self, step: Step) -> Standing {
        self.steps.push(step);
        self
    }

    pub(crate) fn logging(self, container: Option<Container>) -> Standing {
        Standing { container, ..self }
    }
}

/// Who a controller is, and its standing.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Identity {
    pub(crate) name: Option<String>,
    /// Whether the name is a guess.
    pub(crate) is_guess: bool,
    /// Whether it is certain which workload runs it, or that none does.
    pub(crate) is_certain: bool,
    pub(crate) candidates: Vec<Candidate>,
    pub(crate) standing: Standing,
    /// Another copy that is down, although the first runs.
    pub(crate) broken_copy: Option<(State, Proof)>,
}

/// What shows a state.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Proof {
    And(Box<[Proof; 2]>),
    But(Box<[Proof; 2]>),
    Because(Box<[Proof; 2]>),
    Unread(Missing, Unread),

    // Kubernetes' own controllers.
    ApiServerAnswers,
    /// gc-daemon has stopped, and may have replaced this controller of kube-controller-manager.
    MayBeTurnedOff,
    Lease(Lease),
    /// A Lease is renewed, but nothing shows that this controller of its holder works.
    OnlyLease,
    /// The names are separated by commas.
    NoLease(&'static str),
    DaemonNamespaces(Vec<String>),

    // A workload and its pods.
    Ready(ObjectId),
    /// With the reason, which can be empty.
    NotReady(ObjectId, String),
    NoReplicas(ObjectId),
    ReadyWithoutPod(ObjectId),
    NoPod {
        workload: ObjectId,
        is_new: bool,
    },
    /// No pod matches this selector.
    NoPodWith(String),
    /// The object has an annotation that stops its pods.
    Annotated(ObjectId, &'static str),
    CannotCreatePod(ObjectId, String),
    Pending(ObjectId, String),
    /// `end` is the reason and the exit code of the last run.
    Crashes {
        pod: ObjectId,
        container: String,
        is_backing_off: bool,
        restarts: i64,
        end: Option<(String, i64)>,
    },
    CannotStart {
        pod: ObjectId,
        container: String,
        reason: String,
        message: String,
    },

    // What a workload watches, and may do.
    Limited {
        workload: ObjectId,
        setting: Setting,
        namespaces: Vec<String>,
    },
    NoPermission {
        workload: ObjectId,
        account: String,
        resource: String,
    },
    PermittedElsewhere {
        workload: ObjectId,
        resource: String,
        namespaces: Vec<String>,
    },
    /// No copy of the controller is for the object's namespace, and this one is for others.
    OtherCopy {
        workload: ObjectId,
        resource: String,
        namespaces: Vec<String>,
    },
    RoleMissing {
        binding: ObjectId,
        kind: String,
        name: String,
    },
    /// The RoleBindings of this namespace are deleted with it.
    NamespaceClosed(String),

    // A controller without a workload.
    AddedByTool(String),
    AddedBy(Option<String>),
    /// There are only candidates.
    Unproven,
    NoWorkload,
    NoWorkloadNamed(&'static str),
    NoWorkloadMayUpdate(String),
    NoSidecar(&'static str),
    MayRunOutside,
    /// This workload looks like the controller, and was deleted together with the object.
    DeletedToo(ObjectId),
    /// This field manager has written to the object so many seconds ago.
    Writes(String, i64),
    /// An event about the object is recent. Its source can be empty.
    Reports {
        source: String,
        age_s: i64,
    },
    MayUpdate(ObjectId),
    /// A binding names a service account that no workload uses.
    LeftBinding {
        binding: ObjectId,
        namespace: String,
        account: String,
    },

    // A Service.
    Exists(ObjectId),
    Absent(ObjectId),
    NoEndpoint(ObjectId),
    SelectsNothing,
}

impl Proof {
    pub(crate) fn and(self, next: Proof) -> Proof {
        Proof::And(Box::new([self, next]))
    }

    pub(crate) fn but(self, next: Proof) -> Proof {
        Proof::But(Box::new([self, next]))
    }

    pub(crate) fn because(self, next: Proof) -> Proof {
        Proof::Because(Box::new([self, next]))
    }
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Unread {
    Lease,
    Pods,
    Workloads,
    Object(ObjectId),
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Lease {
    pub(crate) namespace: String,
    pub(crate) name: String,
    pub(crate) holder: String,
    /// The seconds since the last renewal.
    pub(crate) age_s: Option<i64>,
    pub(crate) is_held: bool,
}
