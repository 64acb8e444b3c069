//! Kubernetes cannot cancel a deletion. This says what has to happen before it finishes, and does none of it.

use gc_api::ObjectExt;
use gc_loss::volume::{Advice, ClaimRef, Volume};
use gc_undo::{Record, disks};
use gc_why::shell_word;
use serde_json::Value;

use crate::cluster::{Cluster, ClusterView};
use crate::commands::shared::mounts::{Mounted, Unmounting, pods_of};
use crate::commands::shared::past::print;
use crate::output::report::Report;

/// Returns the live claims and pods that the user is told to delete. They must be saved before the advice is printed.
/// `volumes` are those of `members`, if they can be read.
pub(super) fn explain(
    cluster: &ClusterView,
    members: &[&Record],
    volumes: Option<&[Value]>,
    out: &mut Report<'_>,
) -> Vec<Value> {
    let terminating: Vec<&Record> =
        members.iter().copied().filter(|it| it.is_terminating() && !it.is_routine).collect();
    if terminating.is_empty() {
        return Vec::new();
    }
    let pods = members.iter().copied().filter(|member| member.is_core("Pod") && member.gone_by.is_none());
    let pods = Some(print::names(pods, out.style)).filter(|names| !names.is_empty());
    out.tell(&format!(
        "Still terminating: {}. An object can be created again only when the old one is gone, and the restore \
         removes no finalizer.{}",
        print::names(terminating.iter().copied(), out.style),
        pods.map(|names| format!(" If the deletion goes on, these pods stop: {names}.")).unwrap_or_default()
    ));
    let mut companions = Vec::new();
    let mut mounted = Vec::new();
    for record in terminating {
        let is_its = |it: &&Value| it.uid() == record.uid || Volume::new(it).claim_uid() == Some(&record.uid);
        match volumes.map(|volumes| volumes.iter().find(is_its)) {
            Some(Some(volume)) => {
                companions.extend(explain_volume(cluster, record, volume, members, &mut mounted, out))
            }
            None if record.is_core("PersistentVolumeClaim") => ask_administrator(record, out),
            _ => {}
        }
    }
    Unmounting::plan(cluster, &mounted, out.style).advise(out);
    companions
}

fn ask_administrator(claim: &Record, out: &mut Report<'_>) {
    if let Some(volume) = claim.object().unwrap_or_default()["spec"]["volumeName"].as_str() {
        let text = format!(
            "The volume of {} cannot be read, and may go with it. Do not stop its pods before an administrator has run:",
            print::name(claim)
        );
        out.advise(&text, &Advice::Retain.command(&[volume]));
    }
}

/// `record` is the volume or its claim.
fn explain_volume(
    cluster: &Cluster,
    record: &Record,
    volume: &Value,
    members: &[&Record],
    mounted: &mut Vec<Mounted>,
    out: &mut Report<'_>,
) -> Vec<Value> {
    let Some(ClaimRef { namespace, name, uid: Some(uid) }) = Volume::new(volume).claim else {
        return Vec::new();
    };
    let is_member = |uid: &str| members.iter().any(|member| member.uid == uid);
    let claim = cluster.read_built_in("", "persistentvolumeclaims", namespace, name);
    if claim.uid() != uid || record.uid != uid && is_member(uid) {
        return Vec::new();
    }
    if let Some(danger) = disks::danger(volume, cluster.now_s()) {
        out.tell(&format!(
            "Do not stop the pods of persistentvolumeclaim/{name} -n {namespace} yet. Its volume is not safe: {danger}."
        ));
        return Vec::new();
    }
    let mut companions = Vec::new();
    // Otherwise nothing would name the disk any more.
    if Volume::new(volume).is_terminating() {
        companions.push(volume.clone());
    }
    if !claim.is_terminating() {
        let text = format!(
            "{} keeps working, and goes only after its claim. The claim is saved too. To let it finish:",
            print::name(record)
        );
        let (name, flags) = (shell_word(name), &out.style.cluster_flags);
        out.advise(
            &text,
            &format!("kubectl delete pvc {name} -n {namespace} --cascade=orphan --wait=false{flags}"),
        );
        companions.push(claim);
    }
    let mut pods = pods_of(cluster, namespace, name);
    if let Some(pods) = &mut pods {
        pods.retain(|pod| !is_member(pod.uid()));
    }
    companions.extend(pods.iter().flatten().filter(|pod| pod.controller().is_none()).cloned());
    mounted.push(Mounted {
        namespace: namespace.into(),
        claim: name.into(),
        pods,
        volume: Some(volume.clone()),
    });
    companions
}
