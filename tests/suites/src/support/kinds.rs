//! The Kubernetes resources that xtask uses, and builders for owner references and CustomResourceDefinitions.

use gc_client::ApiResource;
use serde_json::{Value, json};

use crate::support::json::ValueExt;

/// Defines one function per row, which returns an `ApiResource` with the version `v1`. A row contains the function's
/// name, and the resource's scope, group, plural name and kind. `ALL` lists the functions.
macro_rules! resources {
    ($($name:ident: $scope:ident $group:literal $resource:literal $kind:literal,)*) => {
        $(pub fn $name() -> ApiResource {
            $scope($group, "v1", $resource, $kind)
        })*

        const ALL: &[fn() -> ApiResource] = &[$($name),*];
    };
}

resources! {
    api_service: cluster_scoped "apiregistration.k8s.io" "apiservices" "APIService",
    claim: namespaced "" "persistentvolumeclaims" "PersistentVolumeClaim",
    cluster_role: cluster_scoped "rbac.authorization.k8s.io" "clusterroles" "ClusterRole",
    cluster_role_binding: cluster_scoped "rbac.authorization.k8s.io" "clusterrolebindings" "ClusterRoleBinding",
    config_map: namespaced "" "configmaps" "ConfigMap",
    controller_revision: namespaced "apps" "controllerrevisions" "ControllerRevision",
    custom_resource_definition: cluster_scoped "apiextensions.k8s.io" "customresourcedefinitions" "CustomResourceDefinition",
    daemon_set: namespaced "apps" "daemonsets" "DaemonSet",
    deployment: namespaced "apps" "deployments" "Deployment",
    event: namespaced "" "events" "Event",
    flow_schema: cluster_scoped "flowcontrol.apiserver.k8s.io" "flowschemas" "FlowSchema",
    job: namespaced "batch" "jobs" "Job",
    lease: namespaced "coordination.k8s.io" "leases" "Lease",
    namespace: cluster_scoped "" "namespaces" "Namespace",
    node: cluster_scoped "" "nodes" "Node",
    pod: namespaced "" "pods" "Pod",
    pod_disruption_budget: namespaced "policy" "poddisruptionbudgets" "PodDisruptionBudget",
    replica_set: namespaced "apps" "replicasets" "ReplicaSet",
    role: namespaced "rbac.authorization.k8s.io" "roles" "Role",
    role_binding: namespaced "rbac.authorization.k8s.io" "rolebindings" "RoleBinding",
    secret: namespaced "" "secrets" "Secret",
    service: namespaced "" "services" "Service",
    service_account: namespaced "" "serviceaccounts" "ServiceAccount",
    stateful_set: namespaced "apps" "statefulsets" "StatefulSet",
    validating_admission_policy: cluster_scoped "admissionregistration.k8s.io" "validatingadmissionpolicies" "ValidatingAdmissionPolicy",
    validating_admission_policy_binding: cluster_scoped "admissionregistration.k8s.io" "validatingadmissionpolicybindings" "ValidatingAdmissionPolicyBinding",
    validating_webhook_configuration: cluster_scoped "admissionregistration.k8s.io" "validatingwebhookconfigurations" "ValidatingWebhookConfiguration",
    volume: cluster_scoped "" "persistentvolumes" "PersistentVolume",
}

/// A namespaced resource with `version` as its preferred version.
pub fn namespaced(group: &str, version: &str, resource: &str, kind: &str) -> ApiResource {
    ApiResource {
        group: group.into(),
        version: version.into(),
        resource: resource.into(),
        kind: kind.into(),
        namespaced: true,
        preferred: true,
        can_delete: true,
        can_list: true,
        can_watch: true,
    }
}

pub fn cluster_scoped(group: &str, version: &str, resource: &str, kind: &str) -> ApiResource {
    ApiResource { namespaced: false, ..namespaced(group, version, resource, kind) }
}

/// Finds the resource for an object in a manifest. Supports only the kinds above.
pub fn of_manifest(api_version: &str, kind: &str) -> Option<ApiResource> {
    let mut all = ALL.iter().map(|resource| resource());
    all.find(|resource| resource.api_version() == api_version && resource.kind == kind)
}

pub fn owner_reference(resource: &ApiResource, name: &str, uid: &str, blocks: bool) -> Value {
    json!({
        "apiVersion": resource.api_version(),
        "kind": resource.kind,
        "name": name,
        "uid": uid,
        "blockOwnerDeletion": blocks,
    })
}

/// An owner reference to `owner`, which is an object as the API server returned it.
pub fn reference_to(resource: &ApiResource, owner: &Value, blocks: bool) -> Value {
    owner_reference(resource, owner.meta("name"), owner.meta("uid"), blocks)
}

/// The URL path of a resource's CustomResourceDefinition.
pub fn definition_path(resource: &ApiResource) -> String {
    custom_resource_definition().path("", &format!("{}.{}", resource.resource, resource.group))
}

/// A CustomResourceDefinition with a single version, which accepts any fields.
pub fn simple_definition(resource: &ApiResource) -> Value {
    definition(resource, &[version(&resource.version, true)])
}

/// A CustomResourceDefinition with the given `versions`, see [`version`].
pub fn definition(resource: &ApiResource, versions: &[Value]) -> Value {
    json!({
        "apiVersion": "apiextensions.k8s.io/v1",
        "kind": "CustomResourceDefinition",
        "metadata": { "name": format!("{}.{}", resource.resource, resource.group) },
        "spec": {
            "group": resource.group,
            "scope": if resource.namespaced { "Namespaced" } else { "Cluster" },
            "names": {
                "plural": resource.resource,
                "singular": resource.kind.to_lowercase(),
                "kind": resource.kind,
                "listKind": format!("{}List", resource.kind),
            },
            "versions": versions,
        },
    })
}

/// A patch for a CustomResourceDefinition whose objects are stored as `v1`. The patch adds `v2`, which becomes the
/// preferred version, and a conversion webhook at `url`. If the webhook does not work, the objects cannot be listed as
/// `v2`.
pub fn conversion_webhook(url: &str) -> Value {
    let webhook = json!({ "clientConfig": { "url": url }, "conversionReviewVersions": ["v1"] });
    json!({ "spec": {
        "versions": [version("v1", true), version("v2", false)],
        "conversion": { "strategy": "Webhook", "webhook": webhook },
    } })
}

/// A served version of a CustomResourceDefinition, which accepts any fields. Exactly one version must be the storage
/// version.
pub fn version(name: &str, storage: bool) -> Value {
    json!({
        "name": name,
        "served": true,
        "storage": storage,
        "schema": {
            "openAPIV3Schema": { "type": "object", "x-kubernetes-preserve-unknown-fields": true },
        },
    })
}

/// The smallest valid spec of a claim.
pub fn claim_spec() -> Value {
    json!({ "accessModes": ["ReadWriteOnce"], "resources": { "requests": { "storage": "1Gi" } } })
}
