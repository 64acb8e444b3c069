//! The finalizers that delete a list of other objects. A vendor is one row.

use gc_api::{ObjectExt, Reference};
use gc_loss::{Condition, matches};
use serde_json::Value;

use crate::assessment::Route;
use crate::entries::Entries;
use crate::facts::Question;

/// An object whose finalizer deletes the objects that it lists. That object is the *holder*.
pub(crate) struct Inventory {
    pub(crate) vendor: &'static str,
    /// The kind and the API group of the holder. `*` matches any text, also in the finalizer.
    kind: (&'static str, &'static str),
    finalizer: &'static str,
    pub(crate) entries: Entries,
    pub(crate) route: Route,
    /// If the holder meets this, nothing is deleted.
    pub(crate) unless: Condition,
    /// If the holder meets this, the objects are in another cluster.
    pub(crate) elsewhere: Condition,
    /// If the holder meets this, the dependents of the objects stay.
    pub(crate) orphans: Condition,
    /// A listed object that meets this stays.
    spares: Condition,
    mark: Mark,
    /// The labels that can replace the mark. Claims that have one go too, although they are not listed.
    pub(crate) labels: &'static [&'static str],
    /// The merge patch of the holder after which nothing is deleted.
    pub(crate) keep: &'static str,
    /// What else it takes to remove the operator and keep its workloads.
    pub(crate) advice: &'static str,
}

/// How a listed object shows that it still belongs to the holder. Otherwise it stays.
enum Mark {
    None,
    /// It has the labels `DOMAIN/name` and `DOMAIN/namespace` of the holder.
    Labels(&'static str),
    /// If it has this annotation, that begins with `NAME:` or `NAMESPACE_NAME:`.
    Prefix(&'static str),
}

const NEVER: Condition = Condition("");
const PLAIN: Inventory = Inventory {
    vendor: "",
    kind: ("*", "*"),
    finalizer: "",
    entries: Entries::Dependents,
    route: Route::Inventory,
    unless: NEVER,
    elsewhere: NEVER,
    orphans: NEVER,
    spares: NEVER,
    mark: Mark::None,
    labels: &[],
    keep: "",
    advice: "",
};

const SUSPEND: &str = r#"{"spec":{"suspend":true}}"#;
const FLUX_ADVICE: &str = "To remove all of Flux and keep its workloads, you can also run flux uninstall.";

/// The comment of each row names the vendor's source file that it follows.
const INVENTORIES: &[Inventory] = &[
    // fluxcd/kustomize-controller: internal/controller/kustomization_controller.go; fluxcd/pkg: ssa/manager_delete.go
    // Before 1.9, it also prunes the objects with `ssa: Ignore`.
    Inventory {
        vendor: "Flux",
        kind: ("Kustomization", "kustomize.toolkit.fluxcd.io"),
        finalizer: "finalizers.fluxcd.io",
        entries: Entries::Ids("/status/inventory/entries"),
        unless: Condition(
            "/spec/suspend=true or /spec/deletionPolicy=Orphan \
             or /spec/prune!=true and /spec/deletionPolicy!=Delete and /spec/deletionPolicy!=WaitForTermination",
        ),
        elsewhere: Condition("/spec/kubeConfig"),
        spares: Condition(
            "label:kustomize.toolkit.fluxcd.io/prune=disabled \
             or annotation:kustomize.toolkit.fluxcd.io/prune=disabled \
             or label:kustomize.toolkit.fluxcd.io/reconcile=disabled \
             or annotation:kustomize.toolkit.fluxcd.io/reconcile=disabled",
        ),
        mark: Mark::Labels("kustomize.toolkit.fluxcd.io"),
        keep: SUSPEND,
        advice: FLUX_ADVICE,
        ..PLAIN
    },
    // fluxcd/helm-controller: internal/controller/helmrelease_controller.go
    Inventory {
        vendor: "Flux",
        kind: ("HelmRelease", "helm.toolkit.fluxcd.io"),
        finalizer: "finalizers.fluxcd.io",
        entries: Entries::Release { name: "/status/history/0/name", namespace: "/status/storageNamespace" },
        unless: Condition("/spec/suspend=true or !/status/storageNamespace"),
        elsewhere: Condition("/spec/kubeConfig"),
        orphans: Condition("/spec/uninstall/deletionPropagation=orphan"),
        keep: SUSPEND,
        advice: FLUX_ADVICE,
        ..PLAIN
    },
    // k3s-io/helm-controller: pkg/controllers/chart/chart.go
    Inventory {
        vendor: "the Helm controller",
        kind: ("HelmChart", "helm.cattle.io"),
        finalizer: "wrangler.cattle.io/on-helm-chart-remove",
        entries: Entries::Release { name: "/metadata/name", namespace: "/spec/targetNamespace" },
        ..PLAIN
    },
    // controlplaneio-fluxcd/flux-operator: internal/controller/resourceset_controller.go
    Inventory {
        vendor: "the Flux operator",
        kind: ("ResourceSet", "fluxcd.controlplane.io"),
        finalizer: "fluxcd.controlplane.io/finalizer",
        entries: Entries::Ids("/status/inventory/entries"),
        unless: Condition("annotation:fluxcd.controlplane.io/reconcile=disabled"),
        spares: Condition(
            "label:fluxcd.controlplane.io/prune=disabled or annotation:fluxcd.controlplane.io/prune=disabled",
        ),
        mark: Mark::Labels("resourceset.fluxcd.controlplane.io"),
        keep: r#"{"metadata":{"annotations":{"fluxcd.controlplane.io/reconcile":"disabled"}}}"#,
        ..PLAIN
    },
    // argoproj/argo-cd: controller/appcontroller.go, util/argo/resource_tracking.go. Before 3.4, Argo CD ignores the
    // option Delete=false of the Application itself.
    Inventory {
        vendor: "Argo CD",
        kind: ("Application", "argoproj.io"),
        finalizer: "resources-finalizer.argocd.argoproj.io*",
        entries: Entries::References("/status/resources"),
        elsewhere: Condition(
            "/spec/destination/server!=https://kubernetes.default.svc and /spec/destination/name!=in-cluster",
        ),
        spares: Condition(
            "/kind=CustomResourceDefinition or /metadata/ownerReferences \
             or annotation:argocd.argoproj.io/sync-options~Delete=false or annotation:helm.sh/resource-policy~keep",
        ),
        mark: Mark::Prefix("argocd.argoproj.io/tracking-id"),
        labels: &["argocd.argoproj.io/instance", "app.kubernetes.io/instance"],
        keep: r#"{"metadata":{"finalizers":null}}"#,
        advice: "An ApplicationSet puts the finalizer back, so first set its spec.syncPolicy.preserveResourcesOnDeletion \
                 to true, and remove the finalizer from its template.",
        ..PLAIN
    },
    // crossplane/crossplane: internal/controller/apiextensions/claim/reconciler.go
    Inventory {
        vendor: "Crossplane",
        finalizer: "finalizer.apiextensions.crossplane.io",
        entries: Entries::References("/spec/resourceRef"),
        route: Route::Composite,
        ..PLAIN
    },
    // The same folder: a composite owns its composed resources, and a composite's definition owns its CRDs.
    Inventory { vendor: "Crossplane", finalizer: "composite.apiextensions.crossplane.io", ..PLAIN },
    Inventory { vendor: "Crossplane", finalizer: "defined.apiextensions.crossplane.io", ..PLAIN },
    Inventory { vendor: "Crossplane", finalizer: "offered.apiextensions.crossplane.io", ..PLAIN },
    // kubernetes-csi/external-snapshotter: pkg/common-controller/snapshot_controller.go
    Inventory {
        vendor: "the snapshot controller",
        kind: ("VolumeSnapshot", "snapshot.storage.k8s.io"),
        finalizer: "snapshot.storage.kubernetes.io/volumesnapshot-bound-protection",
        entries: Entries::Name {
            field: "/status/boundVolumeSnapshotContentName",
            kind: "VolumeSnapshotContent",
            group: "snapshot.storage.k8s.io",
        },
        route: Route::Reclaim,
        spares: Condition("/spec/deletionPolicy=Retain"),
        ..PLAIN
    },
];

impl Inventory {
    pub(crate) fn find(finalizer: &str, kind: &str, group: &str) -> Option<&'static Inventory> {
        INVENTORIES.iter().find(|row| {
            matches(row.finalizer, finalizer) && matches(row.kind.0, kind) && matches(row.kind.1, group)
        })
    }

    /// Whether `object` shows that it belongs to `holder` by `label`, and by no mark or label that takes precedence.
    pub(crate) fn tracks_by_label(&self, holder: &Value, object: &Value, label: &str) -> bool {
        let first =
            self.labels.iter().find(|key| names_holder(object.label(key).unwrap_or_default(), holder));
        first == Some(&label) && !matches!(self.mark, Mark::Prefix(key) if object.annotation(key).is_some())
    }

    /// Whether the finalizer of `holder` deletes an object that it lists. Both are whole objects.
    pub(crate) fn deletes(&self, holder: &Value, object: &Value) -> bool {
        let name = holder.name();
        let namespace = holder.namespace();

        let is_marked = match self.mark {
            Mark::None => true,
            Mark::Labels(domain) => {
                let label = |key: &str| object.label(&format!("{domain}/{key}"));
                label("name") == Some(name) && label("namespace") == Some(namespace)
            }
            Mark::Prefix(key) => object
                .annotation(key)
                .unwrap_or_default()
                .split_once(':')
                .is_none_or(|(owner, _)| names_holder(owner, holder)),
        };
        is_marked && !self.spares.holds(object)
    }
}

/// What the finalizer of a whole object may delete in this cluster: the objects that it lists, and a Helm release.
pub fn pruned_by(holder: &Value) -> (Vec<Reference>, Option<Question>) {
    active_inventory(holder)
        .filter(|row| !row.elsewhere.holds(holder))
        .map(|row| (row.entries.references(holder), row.entries.release(holder)))
        .unwrap_or_default()
}

/// The objects of this cluster in the inventory of a whole object, whether or not its deletion takes them along.
pub fn listed_by(holder: &Value) -> Vec<Reference> {
    let own = INVENTORIES.iter().find(|row| row.kind == (holder.kind(), holder.group()));
    own.filter(|row| !row.elsewhere.holds(holder))
        .map(|row| row.entries.references(holder))
        .unwrap_or_default()
}

/// Whether the finalizer of a whole object deletes objects in another cluster.
pub fn prunes_elsewhere(holder: &Value) -> bool {
    active_inventory(holder).is_some_and(|row| row.elsewhere.holds(holder))
}

/// The finalizer with which a whole object deletes what it has deployed, in any cluster.
pub fn pruning_finalizer(holder: &Value) -> Option<&str> {
    let row = active_inventory(holder)?;
    let has_list = row.route == Route::Inventory && !matches!(row.entries, Entries::Dependents);
    holder.finalizers().find(|name| has_list && matches(row.finalizer, name))
}

fn active_inventory(holder: &Value) -> Option<&'static Inventory> {
    let row = holder.finalizers().find_map(|name| Inventory::find(name, holder.kind(), holder.group()));
    row.filter(|row| !row.unless.holds(holder))
}

/// Whether `mark` is the `NAME` or the `NAMESPACE_NAME` of `holder`.
fn names_holder(mark: &str, holder: &Value) -> bool {
    let name = holder.name();
    let namespace = holder.namespace();
    mark == name || mark == format!("{namespace}_{name}")
}
