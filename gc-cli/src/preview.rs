//! `kubectl gc preview delete`: which objects a deletion would cascade to.

use std::collections::{BTreeMap, BTreeSet};
use std::io::Write;
use std::ops::ControlFlow;

use gc_client::Fields;
use gc_core::explain::{
    CLAIM_FINALIZER, ControllerEvidence, DEFINITION_FINALIZER, Health, KnownFinalizer, LeaseStatus,
    ObjectHistory, Preview, VOLUME_FINALIZER,
};
use gc_core::{FOREGROUND_FINALIZER, ORPHAN_FINALIZER, Propagation};
use gc_graph::{Node, Uid};
use serde_json::{Value, json};

use crate::args::{Format, Objects};
use crate::cluster::Cluster;
use crate::evidence::read_evidence;
use crate::failure::Failure;
use crate::json;
use crate::report::Report;
use crate::selector::select;
use crate::text::{printable, words_for_health, write_table};

/// Kinds whose deletion can destroy more than the object itself, such as a volume's data. The preview prints them
/// first, in this order.
const DANGEROUS: [&str; 3] = ["PersistentVolumeClaim", "Namespace", "CustomResourceDefinition"];
/// Routine finalizers that Kubernetes itself removes. The preview omits them from its table of finalizers.
const USUAL: [&str; 5] =
    [FOREGROUND_FINALIZER, ORPHAN_FINALIZER, DEFINITION_FINALIZER, CLAIM_FINALIZER, VOLUME_FINALIZER];

/// The deletion to preview.
pub(crate) struct Deletion<'a> {
    pub(crate) objects: &'a Objects,
    pub(crate) cascade: Propagation,
    /// The digest from `--expect`, which the preview must match.
    pub(crate) expected: Option<&'a str>,
}

/// Prints what would be deleted, what stays, and which controllers have to clean up first. Returns whether the deletion
/// would get stuck.
pub(crate) fn preview(
    cluster: &mut Cluster,
    deletion: &Deletion<'_>,
    out: &mut Report<'_>,
) -> Result<bool, Failure> {
    let found = select(cluster, deletion.objects, out)?.existing(out);
    let targets: Vec<Uid> = found.iter().map(|it| Uid::new(&it.meta.uid)).collect();
    if targets.is_empty() && out.has_failed() {
        return Ok(false);
    }
    cluster.list_families(&targets);
    cluster.read_missing_owners();
    let preview = cluster.inventory.preview(&cluster.kinds, &targets, deletion.cascade);
    let digest = digest(&preview);
    if deletion.expected.is_some_and(|expected| expected != digest) {
        return Err(Failure::Refused(format!(
            "the plan has changed, its digest is now {digest}; run the command without --expect to see it"
        )));
    }
    let volumes = volumes(cluster, &preview);
    let held = held(cluster, &preview);
    let is_stuck = held.iter().any(|held| held.is_stuck) || !preview.blocked.is_empty();
    if out.format != Format::Text {
        let fields = json!({
            "digest": digest,
            "deleted": json::objects(&cluster.inventory, &preview.deleted),
            "released": json::objects(&cluster.inventory, &preview.released),
            "unknown": json::objects(&cluster.inventory, &preview.unknown),
            "blocked": json::objects(&cluster.inventory, &preview.blocked),
            "volumes": volumes.as_ref().map(Volumes::to_json),
            "finalizers": held.iter().map(|held| held.to_json(cluster)).collect::<Value>(),
        });
        out.add(fields);
        return Ok(is_stuck);
    }
    if targets.is_empty() {
        return Ok(false);
    }
    write_deleted(cluster, &preview, out)?;
    if let Some(volumes) = volumes {
        writeln!(out, "\n{}", printable(&volumes.describe()))?;
    }
    if !preview.released.is_empty() {
        let stay = cluster.names(&preview.released, &cluster.namespace);
        writeln!(out, "\nThese objects stay, and lose an owner reference: {}", printable(&stay))?;
    }
    if !preview.unknown.is_empty() {
        let unknown = cluster.names(&preview.unknown, &cluster.namespace);
        let why = "an owner cannot be looked up";
        writeln!(
            out,
            "\nThese objects may be deleted with their dependents, because {why}: {}",
            printable(&unknown)
        )?;
    }
    if !preview.blocked.is_empty() {
        let blocked = cluster.names(&preview.blocked, &cluster.namespace);
        let why = "a dependent that the garbage collector cannot delete blocks them";
        writeln!(out, "\nThese objects stay terminating, because {why}: {}", printable(&blocked))?;
    }
    write_held(&held, out)?;
    Ok(is_stuck)
}

/// The digest for `--expect`: a hash of the sorted UIDs of the objects that would be deleted, would lose an owner, or
/// have an unknown outcome.
fn digest(preview: &Preview) -> String {
    let sorted = |uids: &[Uid]| uids.iter().map(Uid::to_string).collect::<BTreeSet<_>>();
    let [deleted, released, unknown] =
        [&preview.deleted, &preview.released, &preview.unknown].map(|it| sorted(it));
    crate::text::digest(&format!("{deleted:?} {released:?} {unknown:?}"))
}

fn write_deleted(cluster: &Cluster, preview: &Preview, out: &mut dyn Write) -> Result<(), Failure> {
    let inventory = &cluster.inventory;
    let mut by_resource: BTreeMap<(usize, String), Vec<Uid>> = BTreeMap::new();
    for node in preview.deleted.iter().filter_map(|uid| inventory.graph().get(uid)) {
        let rank = DANGEROUS.iter().position(|kind| *kind == node.kind()).unwrap_or(DANGEROUS.len());
        let resource = inventory.resource(node).map(ToString::to_string).unwrap_or_default();
        by_resource.entry((rank, resource)).or_default().push(node.uid());
    }
    let mut rows = vec![["DELETED", "COUNT", "OBJECTS"].map(str::to_owned).to_vec()];
    rows.extend(by_resource.iter().map(|((_, resource), uids)| {
        vec![resource.clone(), uids.len().to_string(), cluster.names(uids, &cluster.namespace)]
    }));
    write_table(out, "", &rows)?;
    Ok(())
}

/// What would happen to the volumes of the PersistentVolumeClaims that the deletion removes.
enum Volumes {
    Listed { destroyed: Vec<String>, kept: Vec<String> },
    Unknown(String),
}

/// Finds the volumes of the claims that the deletion would remove. Returns `None` if it would remove no claim.
fn volumes(cluster: &Cluster, preview: &Preview) -> Option<Volumes> {
    let nodes = preview.deleted.iter().filter_map(|uid| cluster.inventory.graph().get(uid));
    let claims: Vec<Uid> =
        nodes.filter(|it| it.kind() == "PersistentVolumeClaim").map(|it| it.uid()).collect();
    if claims.is_empty() {
        return None;
    }
    let fields =
        Fields::new([vec!["spec", "claimRef", "uid"], vec!["spec", "persistentVolumeReclaimPolicy"]]);
    let (Some(resource), Ok(fields)) = (cluster.built_in("", "persistentvolumes"), fields) else {
        return Some(Volumes::Unknown("persistentvolumes are not served".into()));
    };
    let (mut destroyed, mut kept) = (Vec::new(), Vec::new());
    let listed = cluster.client.list_fields(resource, "", Some(&fields), &mut |volume| {
        let text = |index: usize| volume.fields.get(index)?.value()?.as_str();
        if text(0).is_some_and(|claim| claims.contains(&Uid::new(claim))) {
            let list = if text(1) == Some("Retain") { &mut kept } else { &mut destroyed };
            list.push(volume.name.to_owned());
        }
        ControlFlow::Continue(())
    });
    Some(match listed {
        Ok(()) => Volumes::Listed { destroyed, kept },
        Err(error) => {
            cluster.note_read_failure(resource, &error);
            Volumes::Unknown(error.to_string())
        }
    })
}

impl Volumes {
    fn describe(&self) -> String {
        match self {
            Volumes::Unknown(error) => format!(
                "The data of these claims may be destroyed, because the volumes cannot be listed: {error}"
            ),
            Volumes::Listed { destroyed, .. } if !destroyed.is_empty() => {
                format!("These volumes and their data are destroyed: {}", destroyed.join(", "))
            }
            Volumes::Listed { kept, .. } if !kept.is_empty() => {
                format!("These volumes stay, because their policy is Retain: {}", kept.join(", "))
            }
            Volumes::Listed { .. } => "These claims have no volumes.".into(),
        }
    }

    fn to_json(&self) -> Value {
        match self {
            Volumes::Listed { destroyed, kept } => json!({"destroyed": destroyed, "kept": kept}),
            Volumes::Unknown(error) => json!({"error": error}),
        }
    }
}

/// Objects that would stay terminating until a controller removes `finalizer`.
struct Held {
    finalizer: String,
    objects: Vec<Uid>,
    controller: &'static str,
    health: Health,
    /// Whether the cascade also deletes the controller's pods.
    is_controller_deleted: bool,
    /// Whether the controller would be missing or stopped after the deletion.
    is_stuck: bool,
}

/// Finds the finalizers of the objects that would be deleted, and checks the health of each finalizer's controller.
/// Skips the finalizers in `USUAL`.
fn held(cluster: &mut Cluster, preview: &Preview) -> Vec<Held> {
    let mut held: BTreeMap<String, Vec<Uid>> = BTreeMap::new();
    for uid in &preview.deleted {
        let finalizers = cluster.inventory.finalizers(uid).iter().filter(|it| !USUAL.contains(&it.as_str()));
        for finalizer in finalizers {
            held.entry(finalizer.clone()).or_default().push(uid.clone());
        }
    }
    if held.is_empty() {
        return Vec::new();
    }
    let before = read_evidence(cluster, held.keys().map(String::as_str));
    let after = without_deleted(cluster, preview, &before);
    let judge = |(finalizer, objects): (String, Vec<Uid>)| {
        let health = |evidence: &ControllerEvidence| evidence.health(&finalizer, &ObjectHistory::default());
        let (health, then) = (health(&before), health(&after));
        Held {
            controller: KnownFinalizer::find(&finalizer).map_or("unknown controller", |it| it.controller),
            is_controller_deleted: !matches!(health, Health::Missing(_))
                && matches!(then, Health::Missing(_)),
            is_stuck: matches!(then, Health::Missing(_) | Health::Stopped(_)),
            health,
            finalizer,
            objects,
        }
    };
    held.into_iter().map(judge).collect()
}

impl Held {
    fn to_json(&self, cluster: &Cluster) -> Value {
        json!({
            "finalizer": self.finalizer,
            "objects": json::objects(&cluster.inventory, &self.objects),
            "controller": self.controller,
            "isControllerDeleted": self.is_controller_deleted,
            "health": json::health(&self.health),
        })
    }
}

fn write_held(held: &[Held], out: &mut dyn Write) -> Result<(), Failure> {
    if held.is_empty() {
        return Ok(());
    }
    let mut rows = vec![["WAITS FOR FINALIZER", "COUNT", "CONTROLLER"].map(str::to_owned).to_vec()];
    rows.extend(held.iter().map(|held| {
        let state = if held.is_controller_deleted {
            "is deleted at the same time: delete these objects first, and wait until they are gone".into()
        } else {
            words_for_health(&held.health)
        };
        let controller = format!("{}, which {state}", held.controller);
        vec![held.finalizer.clone(), held.objects.len().to_string(), controller]
    }));
    writeln!(out)?;
    write_table(out, "", &rows)?;
    Ok(())
}

/// Returns `evidence` without the pods that the deletion would remove, and without the Leases that these pods hold.
fn without_deleted(
    cluster: &Cluster,
    preview: &Preview,
    evidence: &ControllerEvidence,
) -> ControllerEvidence {
    let deleted = preview.deleted.iter().filter_map(|uid| cluster.inventory.graph().get(uid));
    let deleted: Vec<Node<'_>> = deleted.filter(|node| node.kind() == "Pod").collect();
    let names: BTreeSet<String> =
        deleted.iter().map(|node| format!("{}/{}", node.namespace(), node.name())).collect();
    // A Lease's `holderIdentity` is usually `<pod name>_<UUID>`, but some controllers, such as cert-manager, use
    // `<pod name>-<suffix>`. Namespaces are not compared, because a Lease can be in a different namespace than its pod.
    let is_held_by_deleted = |lease: &LeaseStatus| {
        let mut suffixes = deleted.iter().filter_map(|pod| lease.holder.strip_prefix(pod.name()));
        suffixes.any(|suffix| match suffix.split_once('_') {
            Some((rest_of_name, _)) => rest_of_name.is_empty(),
            None => !suffix.starts_with(char::is_alphanumeric),
        })
    };
    let pods = evidence.pods.iter().flatten().filter(|pod| !names.contains(*pod)).cloned().collect();
    ControllerEvidence {
        now_s: evidence.now_s,
        leases: evidence.leases.iter().filter(|lease| !is_held_by_deleted(lease)).cloned().collect(),
        pods: evidence.pods.is_some().then_some(pods),
    }
}
