//! What the kind and the finalizers of an object mean for the order.

use gc_api::{
    CLAIM_FINALIZER, DEFINITION_FINALIZER, FOREGROUND_FINALIZER, ORPHAN_FINALIZER, VOLUME_FINALIZER,
};
use gc_graph::{Node, Uid, group_of};
use gc_inventory::Inventory;

/// Finalizers that Kubernetes removes as soon as other objects are gone.
pub(crate) const ROUTINE: [&str; 5] =
    [FOREGROUND_FINALIZER, ORPHAN_FINALIZER, DEFINITION_FINALIZER, CLAIM_FINALIZER, VOLUME_FINALIZER];

/// The finalizers of an object that wait for the work of a controller.
pub(crate) fn controller_finalizers<'a>(
    inventory: &'a Inventory,
    uid: &Uid,
) -> impl Iterator<Item = &'a str> + use<'a> {
    inventory.finalizers(uid).iter().map(String::as_str).filter(|it| !ROUTINE.contains(it))
}

/// Whether objects elsewhere in the cluster can depend on an object of this kind.
pub fn can_serve(node: Node<'_>) -> bool {
    match Role::of(node) {
        Role::Workload | Role::Permission | Role::Service => true,
        Role::Registration => node.kind() == "APIService",
        Role::Other | Role::Configuration | Role::Storage | Role::Definition | Role::Namespace => false,
    }
}

/// What a kind can be for a controller. A stage sends its requests in this order, but as a rule those for
/// permissions last.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Role {
    /// A webhook configuration or an APIService.
    Registration,
    Workload,
    Other,
    Service,
    Configuration,
    Storage,
    Permission,
    Definition,
    Namespace,
}

impl Role {
    pub(crate) fn of(node: Node<'_>) -> Role {
        match (group_of(node.api_version()), node.kind()) {
            (
                "admissionregistration.k8s.io",
                "ValidatingWebhookConfiguration" | "MutatingWebhookConfiguration",
            )
            | ("apiregistration.k8s.io", "APIService") => Role::Registration,
            ("apps", "Deployment" | "StatefulSet" | "DaemonSet" | "ReplicaSet")
            | ("batch", "Job" | "CronJob")
            | ("", "Pod" | "ReplicationController") => Role::Workload,
            ("", "Service") => Role::Service,
            ("", "Secret" | "ConfigMap") => Role::Configuration,
            ("", "PersistentVolumeClaim" | "PersistentVolume") => Role::Storage,
            ("", "ServiceAccount") | ("rbac.authorization.k8s.io", _) => Role::Permission,
            ("apiextensions.k8s.io", "CustomResourceDefinition") => Role::Definition,
            ("", "Namespace") => Role::Namespace,
            _ => Role::Other,
        }
    }

    /// Objects that others wait for are deleted in this order. The kinds that a controller consists of come late, which
    /// also protects a controller that the caller has not found.
    pub(crate) fn rank(self) -> u8 {
        match self {
            Role::Other => 0,
            Role::Service | Role::Configuration | Role::Permission => 1,
            Role::Workload | Role::Storage => 2,
            Role::Registration => 3,
            Role::Definition | Role::Namespace => 4,
        }
    }

    /// Whether deleting the object deletes its contents at once, even while a finalizer holds it.
    pub(crate) fn is_container(self) -> bool {
        matches!(self, Role::Definition | Role::Namespace)
    }
}
