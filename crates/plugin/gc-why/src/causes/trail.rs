//! What the controller of a finalizer waits for: objects that the terminating object names, uses or owns.

use serde_json::Value;

use super::{drain, hooks};
use crate::context::Context;
use crate::facts::{Answer, Question};
use crate::finding::Finding;
use crate::json::Json;
use crate::object::{ObjectId, is_built_in};

/// The number of objects that are read from a list of references.
const REFERENCES_MAX: usize = 30;

/// Fields with references, or lists of them, to what a controller deletes before it removes its finalizer.
const PARTS: [&str; 9] = [
    "spec.infrastructureRef",
    "spec.controlPlaneRef",
    "spec.bootstrap.configRef",
    "spec.resourceRef",
    "spec.resourceRefs",
    "spec.crossplane.resourceRefs",
    "status.resources",
    "status.managedResources",
    "status.relatedObjects",
];

/// The end of a kind that is kept while it is in use, a part of that finalizer, the resource of its users, and their
/// field with its name. A resource that ends with a dot is in the same API group.
const USERS: [[&str; 4]; 9] = [
    [
        "PersistentVolume",
        "external-attacher/",
        "volumeattachments.storage.k8s.io",
        "spec.source.persistentVolumeName",
    ],
    [
        "PersistentVolumeClaim",
        "as-source-protection",
        "volumesnapshots.snapshot.storage.k8s.io",
        "spec.source.persistentVolumeClaimName",
    ],
    ["VolumeSnapshot", "as-source-protection", "persistentvolumeclaims", "spec.dataSource.name"],
    ["VolumeAttributesClass", "vac-protection", "persistentvolumeclaims", "spec.volumeAttributesClassName"],
    ["NodeClass", "/termination", "nodeclaims.karpenter.sh", "spec.nodeClassRef.name"],
    ["GatewayClass", "gateway-exists", "gateways.gateway.networking.k8s.io", "spec.gatewayClassName"],
    ["ProviderConfig", "in-use.", "providerconfigusages.", "providerConfigRef.name"],
    ["AppProject", "argocd", "applications.argoproj.io", "spec.project"],
    ["SecretStore", "secretstore.", "pushsecrets.external-secrets.io", "spec.secretStoreRefs"],
];

#[derive(Default)]
pub(super) struct Trail {
    /// Terminating objects, which have causes of their own.
    pub(super) terminating: Vec<ObjectId>,
    /// Objects that use the object, and that nobody has deleted.
    pub(super) users: Vec<ObjectId>,
    /// Pods that a drain has yet to evict.
    pub(super) evicted: Vec<ObjectId>,
    pub(super) findings: Vec<Finding>,
}

impl Trail {
    pub(super) fn is_empty(&self) -> bool {
        self.terminating.is_empty()
            && self.users.is_empty()
            && self.evicted.is_empty()
            && self.findings.is_empty()
    }
}

pub(super) fn follow(cx: Context<'_>, object: &Value, finalizer: &str) -> Trail {
    let mut trail = Trail { findings: hooks::explain(cx, object), ..Trail::default() };
    let parts = parts(cx, object).into_iter().filter_map(|it| cx.facts.read(&it).ok());
    trail.terminating.extend(parts.filter(|it| it.is_terminating()).map(ObjectId::of));
    for user in users(cx, object, finalizer) {
        // A ProviderConfigUsage only stands for the resource that owns it.
        let user =
            cx.facts.controlling_owner(user).filter(|_| user.text("kind").ends_with("Usage")).unwrap_or(user);
        if user.is_terminating() { &mut trail.terminating } else { &mut trail.users }
            .push(ObjectId::of(user));
    }
    add_node(cx, object, finalizer, &mut trail);
    trail
}

/// Adds the dependents that are terminating, and the Jobs that were created to clean up. This needs many lists.
pub(super) fn follow_dependents(cx: Context<'_>, object: &Value, trail: &mut Trail) {
    let id = ObjectId::of(object);
    let answer = if is_built_in(id.group()) { None } else { cx.facts.ask_last(Question::Dependents(id)) };
    let Some(Answer::Dependents(dependents)) = answer else { return };
    for (dependent, is_terminating) in dependents {
        if *is_terminating {
            trail.terminating.push(dependent.clone());
        } else if dependent.is("batch", "Job")
            && let Ok(job) = cx.facts.read(dependent)
            && object.deleted_s() <= job.time_s("metadata.creationTimestamp")
        {
            trail.findings.extend(hooks::of_job(cx, job, "The clean-up"));
        }
    }
}

fn parts(cx: Context<'_>, object: &Value) -> Vec<ObjectId> {
    // The resources of an Application can be in another cluster.
    let destination = object.at("spec.destination");
    let places = [destination.text("server"), destination.text("name")];
    if !places.iter().all(|it| ["", "in-cluster", "https://kubernetes.default.svc"].contains(it)) {
        return Vec::new();
    }
    let lists = PARTS.iter().map(|path| object.at(path));
    let mut references: Vec<&Value> =
        lists.flat_map(|it| it.as_array().map_or(std::slice::from_ref(it), Vec::as_slice)).collect();
    references.sort_by_key(|it| !it.text("health.message").contains("deletion"));
    let resolve = |reference: &Value| {
        let groups = [
            gc_graph::group_of(reference.text("apiVersion")),
            reference.text("apiGroup"),
            reference.text("group"),
        ];
        let group = groups.into_iter().find(|it| !it.is_empty()).unwrap_or_default();
        let kind =
            cx.facts.kinds().iter().find(|it| it.group == group && reference["kind"] == it.kind.as_str())?;
        let namespace =
            Some(reference.text("namespace")).filter(|it| !it.is_empty()).unwrap_or(object.namespace());
        Some(kind.object(namespace, reference.text("name")))
    };
    let mut parts: Vec<ObjectId> = references.into_iter().filter_map(resolve).take(REFERENCES_MAX).collect();
    let content = object.text("status.boundVolumeSnapshotContentName");
    parts.push(ObjectId::new("snapshot.storage.k8s.io/v1", "VolumeSnapshotContent", "", content, ""));
    parts
}

fn users<'a>(cx: Context<'a>, object: &Value, finalizer: &str) -> Vec<&'a Value> {
    let id = ObjectId::of(object);
    let Some([.., resource, path]) =
        USERS.iter().find(|[kind, part, ..]| id.kind.ends_with(kind) && finalizer.contains(part))
    else {
        return Vec::new();
    };
    let resource =
        if resource.ends_with('.') { format!("{resource}{}", id.group()) } else { (*resource).to_owned() };
    let names = |user: &&Value| {
        user.text(path) == id.name || user.items(path).iter().any(|it| it["name"] == id.name.as_str())
    };
    // A source is in use only until its copy is ready.
    let is_copied =
        |user: &Value| user.at("status.readyToUse") == true || user.text("status.phase") == "Bound";
    let users = cx.facts.list(&resource, &id.namespace).unwrap_or_default().iter().filter(names);
    users.filter(|it| !(finalizer.contains("as-source") && is_copied(it))).collect()
}

/// Follows a node, or the object that stands for one, to the pods and volumes that have to leave it.
fn add_node(cx: Context<'_>, object: &Value, finalizer: &str, trail: &mut Trail) {
    let is_node = ObjectId::of(object).is("", "Node");
    let names = [object.text("status.nodeName"), object.text("status.nodeRef.name"), object.label("node")];
    let name = names
        .into_iter()
        .find(|it| !it.is_empty() && ["NodeClaim", "Machine"].contains(&object.text("kind")));
    let node = if is_node { Some(object) } else { name.and_then(|it| cx.facts.get("nodes", "", it).ok()) };
    let Some(node) = node else { return };
    if !is_node && node.is_terminating() {
        return trail.terminating.push(ObjectId::of(node));
    }
    // A finalizer of a node need not drain it, but the controller of a machine does.
    if !(finalizer.contains("karpenter") || (!is_node && node.at("spec.unschedulable") == true)) {
        return;
    }
    let pods = drain::pods(cx, node);
    // The deadline of a drain is on the claim, which owns the node.
    let claim = node.items("metadata.ownerReferences").iter().find(|it| is_node && it["kind"] == "NodeClaim");
    let claim = claim.and_then(|it| cx.facts.get("nodeclaims.karpenter.sh", "", it.text("name")).ok());
    trail.findings.extend(drain::obstacles(
        cx,
        claim.filter(|it| it.is_terminating()).unwrap_or(object),
        node,
        &pods,
    ));
    for pod in &pods {
        if pod.is_terminating() { &mut trail.terminating } else { &mut trail.evicted }
            .push(ObjectId::of(pod));
    }
    if pods.is_empty() {
        let attachments = cx.facts.list("volumeattachments.storage.k8s.io", "").unwrap_or_default().iter();
        let attachments =
            attachments.filter(|it| it.text("spec.nodeName") == node.name() && it.is_terminating());
        trail.terminating.extend(attachments.map(ObjectId::of));
    }
}
