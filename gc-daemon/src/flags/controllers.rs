//! The names in `--controllers`.

use gc_protection::Controller as Protection;

/// The controllers that `--controllers` can turn on or off.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Controller {
    /// Deletes objects whose owners no longer exist.
    GarbageCollector,
    /// Deletes finished `batch/v1` Jobs, and the resources in `--ttl-config`, when their TTL has expired.
    TtlAfterFinished,
    /// Deletes finished Volcano Jobs when their TTL has expired.
    VolcanoGc,
    /// Deletes the contents of deleted namespaces, and then the namespaces.
    Namespace,
    /// Finishes the deletions of claims, volumes or pods. `*` does not include these controllers.
    Protection(Protection),
}

impl Controller {
    /// All controllers.
    pub(crate) const ALL: [Controller; 7] = [
        Controller::GarbageCollector,
        Controller::TtlAfterFinished,
        Controller::VolcanoGc,
        Controller::Namespace,
        Controller::Protection(Protection::Claims),
        Controller::Protection(Protection::Volumes),
        Controller::Protection(Protection::NodelessPods),
    ];

    /// Whether `*` turns the controller on.
    pub(super) fn is_in_star(self) -> bool {
        !matches!(self, Controller::Protection(_))
    }

    /// The name in `--controllers`.
    pub(crate) fn name(self) -> &'static str {
        self.names().0
    }

    /// The controller's current name, and the older name that kube-controller-manager used before version 1.28.
    /// `--controllers` accepts both.
    pub(super) fn names(self) -> (&'static str, &'static str) {
        match self {
            Controller::GarbageCollector => ("garbage-collector-controller", "garbagecollector"),
            Controller::TtlAfterFinished => ("ttl-after-finished-controller", "ttl-after-finished"),
            // This controller has no older name.
            Controller::VolcanoGc => ("volcano-gc-controller", "volcano-gc-controller"),
            Controller::Namespace => ("namespace-controller", "namespace"),
            Controller::Protection(Protection::Claims) => {
                ("persistentvolumeclaim-protection-controller", "pvc-protection")
            }
            Controller::Protection(Protection::Volumes) => {
                ("persistentvolume-protection-controller", "pv-protection")
            }
            // kube-controller-manager's pod-garbage-collector-controller does more, so the name is different.
            Controller::Protection(Protection::NodelessPods) => {
                ("nodeless-pod-controller", "nodeless-pod-controller")
            }
        }
    }
}

/// One entry of `--controllers`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct ControllerChoice {
    /// The controller that the entry names. `None` for the entry `*`.
    pub controller: Option<Controller>,
    /// False if the entry turns the controller off, as in `-NAME`.
    pub runs: bool,
}
