//! Kubernetes cannot cancel a deletion. This says what has to happen before it finishes, and does none of it.

use std::collections::BTreeMap;
use std::sync::Arc;

use gc_api::{ObjectExt, Target};
use gc_claims::VolumeClaim;
use gc_read::read_objects;
use gc_restore::unmount::Mounted;
use gc_restore::{may_be_cleaned_up, with_cleanup_note};
use gc_undo::Record;
use gc_undo::disks::{Release, companions, surviving_pods};
use gc_volumes::{ClaimRef, Volume};
use serde_json::Value;

use crate::cluster::{Cluster, Lookup, map_in_parallel};
use crate::commands::restore::urge_retaining;
use crate::output::report::Report;
use crate::past::print;
use crate::volumes::MountingPods;

/// What keeps the terminating claims and volumes from going.
#[derive(Default)]
pub(super) struct Obstacles {
    pub(super) mounted: Vec<Mounted>,
    /// The live claims and pods that the user is told to delete. They must be saved before that advice is printed.
    pub(super) companions: Vec<Value>,
    /// The claims whose pods must go on running, by what threatens their volumes.
    endangered: BTreeMap<String, Vec<String>>,
}

/// `volumes` are those of `members`, if they can be read.
pub(super) fn explain(
    cluster: &Cluster,
    members: &[&Record],
    volumes: Option<&[Value]>,
    out: &mut Report<'_>,
) -> Obstacles {
    let terminating: Vec<&Record> =
        members.iter().copied().filter(|it| it.is_terminating() && !it.is_routine).collect();
    let mut obstacles = Obstacles::default();
    if terminating.is_empty() {
        return obstacles;
    }
    let text = format!("Still terminating: {}.", print::names(terminating.iter().copied(), out.style));
    let pods = members.iter().copied().filter(|member| member.is_core("Pod") && member.gone_by.is_none());
    match print::names(pods, out.style).as_str() {
        "" => out.detail(&text),
        pods => out.tell(&format!("{text} If the deletion goes on, these pods stop: {pods}.")),
    }
    let Some(volumes) = volumes else {
        ask_administrator(cluster, terminating, members, out);
        return obstacles;
    };
    let mounting_pods = MountingPods::new(cluster);
    let found = map_in_parallel(terminating, |record| {
        let is_its = |it: &&Value| it.uid() == record.uid || Volume::new(it).claim_uid() == Some(&record.uid);
        find_obstacle(cluster, record, volumes.iter().find(is_its)?, members, &mounting_pods)
    });
    for obstacle in found.into_iter().flatten() {
        match obstacle {
            Obstacle::Pods { mounted, companions } => {
                obstacles.mounted.push(mounted);
                obstacles.companions.extend(companions);
            }
            Obstacle::Danger { danger, claim } => obstacles.endangered.entry(danger).or_default().push(claim),
        }
    }
    for (danger, claims) in &obstacles.endangered {
        out.tell(&format!(
            "Do not stop the pods of {} yet. Its volume is not safe: {danger}.",
            out.style.list(claims)
        ));
    }
    obstacles
}

/// The saved copies of the terminating members whose operators have begun to clean up, each with a note that says so.
pub(super) fn with_cleanup_notes(cluster: &Cluster, members: &[&Record]) -> Vec<Value> {
    let terminating = members.iter().filter(|it| it.is_terminating()).filter_map(|it| it.object());
    let located = terminating.filter(may_be_cleaned_up).filter_map(|saved| {
        let resource = Arc::clone(cluster.kinds.resolve(saved.api_version(), saved.kind())?);
        Some((Target { resource, namespace: saved.namespace().into(), name: saved.name().into() }, saved))
    });
    let (targets, saved): (Vec<Target>, Vec<Value>) = located.unzip();
    let reads = read_objects(cluster, &targets, |_, object| Some(object));
    let noted = targets.iter().zip(&saved).zip(reads).filter_map(|((target, saved), read)| {
        with_cleanup_note(saved, &cluster.outcome(&target.resource, read).optional()??)
    });
    noted.collect()
}

fn ask_administrator(cluster: &Cluster, mut claims: Vec<&Record>, members: &[&Record], out: &mut Report<'_>) {
    claims.retain(|record| record.is_core("PersistentVolumeClaim"));
    let objects: Vec<Value> = claims.iter().filter_map(|claim| claim.object()).collect();
    let bound: Vec<&Value> =
        objects.iter().filter(|claim| VolumeClaim::new(claim).volume.is_some()).collect();
    if !bound.is_empty() {
        let mounting_pods =
            MountingPods::in_namespaces(cluster, claims.iter().map(|claim| &*claim.id.namespace));
        let is_held = claims.iter().all(|claim| {
            let pods = mounting_pods.of(&claim.id.namespace, &claim.id.name).unwrap_or_default();
            !surviving_pods(pods, members).is_empty()
        });
        let danger =
            format!("The volume of {} cannot be read, and may go with it.", print::names(claims, out.style));
        urge_retaining(&danger, &bound, is_held, out);
    }
}

/// One part of [`Obstacles`].
enum Obstacle {
    Pods { mounted: Mounted, companions: Vec<Value> },
    Danger { danger: String, claim: String },
}

/// `record` is the volume or its claim.
fn find_obstacle(
    cluster: &Cluster,
    record: &Record,
    volume: &Value,
    members: &[&Record],
    mounting_pods: &MountingPods<'_>,
) -> Option<Obstacle> {
    let Some(ClaimRef { namespace, name, uid: Some(_) }) = Volume::new(volume).claim else { return None };
    let shown = format!("persistentvolumeclaim/{name} -n {namespace}");
    let claim = match cluster.look_up("", "persistentvolumeclaims", namespace, name) {
        Lookup::Found(claim) => claim,
        Lookup::Absent => return None,
        Lookup::Unknown => {
            return Some(Obstacle::Danger { danger: "its claim cannot be read".into(), claim: shown });
        }
    };
    let needs_deletion = match Release::decide(record, volume, &claim, members, cluster.now_s()) {
        Release::Nothing => return None,
        Release::NotYet(danger) => return Some(Obstacle::Danger { danger, claim: shown }),
        Release::StopPods { needs_deletion } => needs_deletion,
    };
    let pods = mounting_pods.of(namespace, name).map(|pods| surviving_pods(pods, members));
    let companions = companions(volume, &claim, pods.as_deref().unwrap_or_default());
    let volume = Some(volume.clone());
    let mounted = Mounted { namespace: namespace.into(), claim: name.into(), pods, volume, needs_deletion };
    Some(Obstacle::Pods { mounted, companions })
}
