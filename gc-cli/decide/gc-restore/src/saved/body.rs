//! Removes from a saved object what belongs to its earlier life.

use gc_api::json::{items, text};
use gc_api::{FOREGROUND_FINALIZER, ORPHAN_FINALIZER, ObjectExt};
use gc_volumes::{Mark, Volume, keys};
use serde_json::{Value, json};

use crate::key::{
    ACCOUNT, CLAIM, DEFINITION, JOB, Key, POD, SECRET, SERVICE, SNAPSHOT_CONTENT, VOLUME, is_custom,
};
use crate::object::{is_empty, remove, set};
use crate::saved::archive::{FROM_SNAPSHOT, Item};
use crate::saved::postponed::POSTPONED;
use crate::saved::progress_mark::{self, RECEIVER, UNFINISHED};

/// Marks a claim that is in no file, and was made from the template of a StatefulSet. It is never sent.
pub(crate) const FROM_TEMPLATE: &str = "kubectl-gc/from-template";

/// Marks the saved copy of a newcomer. That keeps its UID when it is patched, and can still be changed back. It is never
/// sent.
pub(crate) const REPLACED: &str = "kubectl-gc/replaced";

/// On a saved copy: what the operator wrote into the status after the deletion began. It is never sent.
pub(crate) const CLEANUP_BEGUN: &str = "kubectl-gc/cleanup-begun";

/// On the snapshot of a safe point and its content: the name of the volume that stays retained while either exists.
pub(crate) const GUARDED_VOLUME: &str = "kubectl-gc/volume";

/// On the content of a safe point that no command has seen ready in time. On a claim that is made from such a content,
/// it is never sent.
pub(crate) const UNCONFIRMED: &str = "kubectl-gc/unconfirmed";

/// On a claim that is made from a snapshot which may be of a later disk, without the old data. It is never sent.
pub(crate) const FROM_LATER_DISK: &str = "kubectl-gc/from-later-disk";

pub(crate) const LAST_APPLIED: &str = "kubectl.kubernetes.io/last-applied-configuration";

/// On a token Secret: the UID of its service account.
pub(crate) const ACCOUNT_UID: &str = "kubernetes.io/service-account.uid";

const TOKEN: &str = "kubernetes.io/service-account-token";
const JOB_UID_LABELS: [&str; 2] = ["controller-uid", "batch.kubernetes.io/controller-uid"];
/// With the first two, the volume controller takes a claim for bound, and declares it lost.
const BINDING_ANNOTATIONS: [&str; 5] = [
    "pv.kubernetes.io/bind-completed",
    "pv.kubernetes.io/bound-by-controller",
    "volume.kubernetes.io/selected-node",
    "volume.kubernetes.io/storage-provisioner",
    "volume.beta.kubernetes.io/storage-provisioner",
];

/// Each stands for work on the old object, so its controller would never remove it from a new one.
const FINALIZERS_OF_PAST_WORK: [&str; 4] = [
    "argocd.argoproj.io/hook-finalizer",
    "customresourcecleanup.apiextensions.k8s.io",
    "batch.kubernetes.io/job-tracking",
    "snapshot.storage.kubernetes.io/pvc-as-source-protection",
];

/// The object to create, without owner references.
pub(crate) fn fresh(key: &Key, object: &Value) -> Value {
    let (saved, mut body) = (&object["metadata"], object.clone());
    set(&mut body, &["metadata"], json!({"name": key.name}));
    if !key.namespace.is_empty() {
        set(&mut body, &["metadata", "namespace"], key.namespace.as_str());
    }
    for field in ["generateName", "labels", "annotations"].into_iter().filter(|it| !is_empty(&saved[it])) {
        set(&mut body, &["metadata", field], saved[field].clone());
    }
    let finalizers = items(&saved["finalizers"]).iter().filter(|it| !is_stale_finalizer(object, text(it)));
    let finalizers: Vec<Value> = finalizers.cloned().collect();
    if !finalizers.is_empty() {
        set(&mut body, &["metadata", "finalizers"], finalizers);
    }
    remove(
        &mut body,
        "/metadata/annotations",
        &[
            UNFINISHED,
            RECEIVER,
            POSTPONED,
            REPLACED,
            CLEANUP_BEGUN,
            FROM_SNAPSHOT,
            FROM_TEMPLATE,
            keys::PRECAUTION,
            keys::DELETED_FIRST,
        ],
    );
    // For a custom resource without the subresource, `status` is ordinary data. With it, the server drops the field.
    if !is_custom(key) {
        remove(&mut body, "", &["status"]);
    }
    clean_kind(key, object, &mut body);
    body
}

/// The body that creates a saved CustomResourceDefinition ahead of a restore. The restore then gives it its owners.
pub fn early_definition(saved: &Value) -> Value {
    let mut body = fresh(&Key::new(DEFINITION, "", saved.name()), saved);
    if !saved.owners().is_empty() {
        progress_mark::mark(&mut body);
    }
    body
}

fn is_stale_finalizer(object: &Value, name: &str) -> bool {
    FINALIZERS_OF_PAST_WORK.contains(&name)
        || object.is_terminating() && [FOREGROUND_FINALIZER, ORPHAN_FINALIZER].contains(&name)
}

fn clean_kind(key: &Key, object: &Value, body: &mut Value) {
    match key.kind() {
        JOB if body["spec"]["manualSelector"] != true => {
            // The server gives a Job without labels those of its template, with the new UID.
            if body["metadata"]["labels"] == body["spec"]["template"]["metadata"]["labels"] {
                remove(body, "/metadata", &["labels"]);
            }
            remove(body, "/spec", &["selector"]);
            remove(body, "/metadata/labels", &JOB_UID_LABELS);
            remove(body, "/spec/template/metadata/labels", &JOB_UID_LABELS);
        }
        POD => {
            // Admission sets the priority, and refuses one that differs from the class.
            remove(body, "/spec", &["ephemeralContainers", "priority"]);
            // Kubernetes deletes a Pod whose node is gone. Keep the node only if the user has chosen it.
            let applied = object.annotation(LAST_APPLIED);
            let applied: Value = applied.and_then(|it| serde_json::from_str(it).ok()).unwrap_or_default();
            if applied["spec"]["nodeName"].is_null() {
                remove(body, "/spec", &["nodeName"]);
            }
        }
        // The token controller deletes a Secret that names another UID, and fills in the token again.
        SECRET if object["type"] == TOKEN => {
            remove(body, "/metadata/annotations", &[ACCOUNT_UID]);
            remove(body, "/metadata/labels", &["kubernetes.io/legacy-token-invalid-since"]);
            remove(body, "/data", &["token", "ca.crt", "namespace"]);
        }
        CLAIM => {
            remove(body, "/metadata/annotations", &BINDING_ANNOTATIONS);
            remove(body, "/metadata/annotations", &[UNCONFIRMED, FROM_LATER_DISK]);
        }
        // With the old UID, a controller takes the claim or the snapshot for deleted, and may delete the data.
        VOLUME => {
            // The marks of the trash belong to the old object, but a person's exemption stays.
            let volume = Volume::new(object);
            if volume.mark() != Mark::Exempt {
                remove(body, "/metadata/labels", &[keys::LABEL]);
                remove(body, "/metadata/annotations", &[keys::LEGACY_PERIOD, keys::LEGACY_COUNTDOWN]);
            }
            remove(body, "/metadata/annotations", &[keys::PERIOD, keys::RECORD]);
            if let Some(claim) = volume.claim.filter(|_| volume.is_in_trash) {
                set(body, &["spec", "claimRef", "name"], claim.name);
            }
            remove(body, "/spec/claimRef", &["uid", "resourceVersion"]);
            remove(body, "/metadata/annotations", &BINDING_ANNOTATIONS);
        }
        SNAPSHOT_CONTENT => {
            remove(body, "/spec/volumeSnapshotRef", &["uid", "resourceVersion"]);
        }
        _ => {}
    }
}

/// The service account of a token Secret.
pub(crate) fn token_account(item: &Item) -> Option<Key> {
    let is_token = item.key.kind() == SECRET && item.object["type"] == TOKEN;
    let name = item.object.annotation("kubernetes.io/service-account.name").filter(|_| is_token)?;
    Some(Key::new(ACCOUNT, &item.key.namespace, name))
}

/// Whether this is a namespace's service account `default`, as the controller creates it.
pub(crate) fn is_plain_default_account(key: &Key, object: &Value) -> bool {
    let is_default = key.kind() == ACCOUNT && key.name == "default";
    is_default && account_settings(object).is_empty()
}

/// What users add to a service account, each with its path.
pub(crate) fn account_settings(object: &Value) -> Vec<(&'static [&'static str], &Value)> {
    let paths: [&[&str]; 4] = [
        &["metadata", "labels"],
        &["metadata", "annotations"],
        &["imagePullSecrets"],
        &["automountServiceAccountToken"],
    ];
    let settings = paths.into_iter().map(|path| (path, path.iter().fold(object, |value, key| &value[key])));
    settings.filter(|(_, value)| !is_empty(value)).collect()
}

/// A value that the server allocates for a Service. Firewalls and configuration files can depend on it, so a restore
/// asks for the saved one first.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Allocation {
    ClusterIp,
    NodePorts,
}

impl Allocation {
    pub(crate) const ALL: [Allocation; 2] = [Allocation::ClusterIp, Allocation::NodePorts];

    /// Whether the server's error `message` about the object `key` concerns this allocation.
    pub(crate) fn is_refused(self, key: &Key, message: &str) -> bool {
        let words: &[&str] = match self {
            Allocation::ClusterIp => &["spec.clusterIP", "spec.ipFamilies"],
            Allocation::NodePorts => &["].nodePort", "healthCheckNodePort", "HealthCheck NodePort"],
        };
        key.kind() == SERVICE && words.iter().any(|word| message.contains(word))
    }

    pub(crate) fn remove_from(self, body: &mut Value) {
        match self {
            Allocation::ClusterIp if body["spec"]["clusterIP"] == "None" => {
                remove(body, "/spec", &["ipFamilies"]);
            }
            Allocation::ClusterIp => remove(body, "/spec", &["clusterIP", "clusterIPs", "ipFamilies"]),
            Allocation::NodePorts => {
                remove(body, "/spec", &["healthCheckNodePort"]);
                let ports = body.pointer_mut("/spec/ports").and_then(Value::as_array_mut);
                ports.into_iter().flatten().for_each(|port| remove(port, "", &["nodePort"]));
            }
        }
    }
}
