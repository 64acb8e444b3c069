//! Recognizes the volumes that Git or a chart describes.

use gc_api::ObjectExt;
use gc_api::json::text;
use gc_graph::Node;
use serde_json::Value;

use gc_loss::field;
use gc_loss::matches;

/// A program that applies manifests again and again.
struct Applier {
    vendor: &'static str,
    /// The field of an applied object that names its source.
    mark: &'static str,
    /// The kind of the source's object, and the pattern of its name. `{}` stands for the name in the mark.
    source: (&'static str, &'static str),
}

const APPLIERS: [Applier; 4] = [
    Applier {
        vendor: "Flux",
        mark: "label:kustomize.toolkit.fluxcd.io/name",
        source: ("Kustomization", "{}"),
    },
    Applier {
        vendor: "Argo CD",
        mark: "annotation:argocd.argoproj.io/tracking-id",
        source: ("Application", "{}"),
    },
    Applier { vendor: "Argo CD", mark: "label:argocd.argoproj.io/instance", source: ("Application", "{}") },
    Applier {
        vendor: "Helm",
        mark: "annotation:meta.helm.sh/release-name",
        source: ("Secret", "sh.helm.release.v1.{}.v*"),
    },
];

/// Why a change of the reclaim policy of a whole PersistentVolume would not last, if its source is not among `deleted`.
pub fn managed_reason(volume: &Value, deleted: &[Node<'_>]) -> Option<String> {
    let survives = |Applier { mark, source: (kind, pattern), .. }: &&Applier| {
        // Argo CD writes `[NAMESPACE_]NAME:…`.
        let name = text(field(mark, volume))
            .split(':')
            .next()
            .and_then(|name| name.rsplit('_').next())
            .unwrap_or_default();
        let pattern = pattern.replace("{}", name);
        !name.is_empty() && !deleted.iter().any(|node| node.kind() == *kind && matches(&pattern, node.name()))
    };
    let vendor = APPLIERS.iter().find(survives)?.vendor;
    Some(format!("{vendor} manages the volume and puts its policy back; set Retain in its manifest"))
}

/// The entries of `managedFields` that own the reclaim policy of a whole volume.
pub(crate) fn policy_managers(volume: &Value) -> impl Iterator<Item = &Value> {
    let entries = volume.managers().iter();
    entries.filter(|entry| entry["fieldsV1"]["f:spec"]["f:persistentVolumeReclaimPolicy"].is_object())
}

/// Whether a whole volume comes from somebody's manifest, and not only from a provisioner.
pub fn has_manifest(volume: &Value) -> bool {
    volume.annotation("pv.kubernetes.io/provisioned-by").is_none()
        || volume.annotation("kubectl.kubernetes.io/last-applied-configuration").is_some()
        || policy_managers(volume).any(|entry| entry["operation"] == "Apply")
        || managed_reason(volume, &[]).is_some()
}
