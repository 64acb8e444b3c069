//! The names in `--controllers`.

use crate::features::Feature;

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
    /// Finishes the deletions of claims.
    ClaimProtection,
    /// Finishes the deletions of volumes.
    VolumeProtection,
    /// Ends terminating pods whose Node does not exist.
    NodelessPods,
}

impl Controller {
    /// All controllers.
    pub(crate) const ALL: [Controller; 7] = [
        Controller::GarbageCollector,
        Controller::TtlAfterFinished,
        Controller::VolcanoGc,
        Controller::Namespace,
        Controller::ClaimProtection,
        Controller::VolumeProtection,
        Controller::NodelessPods,
    ];

    /// Whether `*` turns the controller on.
    pub(super) fn is_in_star(self) -> bool {
        !self.is_protection()
    }

    pub(super) fn is_protection(self) -> bool {
        matches!(self, Controller::ClaimProtection | Controller::VolumeProtection | Controller::NodelessPods)
    }

    /// The feature that the controller needs, if it is optional.
    pub(super) fn feature(self) -> Option<Feature> {
        match self {
            Controller::GarbageCollector | Controller::TtlAfterFinished | Controller::VolcanoGc => None,
            Controller::Namespace => Some(Feature::Namespaces),
            Controller::ClaimProtection | Controller::VolumeProtection | Controller::NodelessPods => {
                Some(Feature::Protection)
            }
        }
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
            Controller::ClaimProtection => ("persistentvolumeclaim-protection-controller", "pvc-protection"),
            Controller::VolumeProtection => ("persistentvolume-protection-controller", "pv-protection"),
            // kube-controller-manager's pod-garbage-collector-controller does more, so the name is different.
            Controller::NodelessPods => ("nodeless-pod-controller", "nodeless-pod-controller"),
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
