//! What has become of the disks of deleted claims. The past names the claims, and the cluster shows their volumes.

use std::collections::BTreeMap;

use gc_api::ObjectExt;
use gc_api::json::Json;
use gc_core::journal::{DeletedVolume, Fate, Volumes};
use gc_graph::{Coordinate, Uid};
use gc_loss::volume::{Advice, RETAIN_WARNING, Volume, keys};
use gc_print::Command;
use gc_undo::{History, Record};
use serde::Serialize;

use crate::cluster::Cluster;
use crate::commands::shared::volumes::{disk_loss, name_claims};
use crate::output::report::Report;
use crate::output::style::Style;

/// In the order in which they are printed.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "camelCase")]
enum Risk {
    /// The volume exists, and its policy is not known to be `Retain`.
    CanBeSaved,
    /// The volume is gone, or the claim is gone and no volume is known.
    Gone,
    /// The volume is retained or has another claim, or the terminating claim has no volume.
    None,
}

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct Disk {
    #[serde(flatten)]
    item: DeletedVolume,
    risk: Risk,
    /// Empty if the volume is gone or cannot be read.
    reclaim_policy: String,
    /// Whether a new claim may get the storage of the volume, also with the policy Retain.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    is_exposed_despite_retain: bool,
    /// When gc-daemon frees the volume at the earliest.
    #[serde(skip_serializing_if = "Option::is_none")]
    kept_until: Option<String>,
    /// Disks in the same state share a line.
    #[serde(skip)]
    state: String,
}

pub(crate) struct Disks {
    pub(crate) items: Vec<Disk>,
    /// Includes those that the journal has not named.
    pub(crate) count: usize,
}

impl Disks {
    /// The disks of `members`, and those that the journal has `noted`. With a `whole_namespace`, which is empty for all,
    /// also its volumes in the trash.
    pub(crate) fn read(
        cluster: &Cluster,
        history: &History,
        members: &[&Record],
        mut noted: Volumes,
        whole_namespace: Option<&str>,
        style: &Style,
    ) -> Disks {
        for kind in ["PersistentVolumeClaim", "PersistentVolume"] {
            noted.extend(members.iter().filter(|it| it.is_core(kind)).filter_map(|it| item_of(it, history)));
        }
        let closing = members.iter().filter(|it| it.is_core("Namespace") && it.is_terminating());
        let closing: BTreeMap<&str, i64> =
            closing.map(|it| (it.home(), history.period(it).latest_s)).collect();
        if noted.items.is_empty() && closing.is_empty() && whole_namespace.is_none() {
            return Disks { items: Vec::new(), count: 0 };
        }
        // Each line says so if the volumes cannot be listed.
        let objects = cluster.list_volumes(|_| true).ok();
        let live: Vec<Volume<'_>> = objects.iter().flatten().map(Volume::new).collect();
        // A namespace deletes its claims only after its pods.
        noted.extend(live.iter().filter(|volume| volume.goes_with_claim()).filter_map(|volume| {
            let time_s = closing.get(volume.claim?.namespace)?;
            Some(DeletedVolume::of_volume(*time_s, Fate::NamespaceTerminating, volume))
        }));
        noted
            .add_trashed(&live, &|namespace| whole_namespace.is_some_and(|it| ["", namespace].contains(&it)));
        if objects.is_some() {
            noted.compare(&live);
        }
        let by_uid: BTreeMap<Uid, &Volume<'_>> = live.iter().map(|it| (Uid::new(it.uid), it)).collect();
        let mut items = Vec::new();
        for item in noted.items {
            let mut disk = match item.volume.as_ref().and_then(|volume| by_uid.get(&volume.uid)) {
                Some(volume) => Disk::with_volume(cluster, item, volume),
                None => Disk::without_volume(item, objects.is_some()),
            };
            let command = retain(&disk.item).filter(|_| disk.risk == Risk::CanBeSaved);
            disk.item.retain_command = command.map(|it| style.renderer.line(&it)).unwrap_or_default();
            items.push(disk);
        }
        Disks { items, count: noted.counts.values().sum() }
    }

    pub(crate) fn can_be_saved(&self) -> bool {
        self.items.iter().any(|disk| disk.risk == Risk::CanBeSaved)
    }

    /// Like [`Disks::can_be_saved`], for the claims and volumes among `members`.
    pub(crate) fn can_be_saved_among(&self, members: &[&Record]) -> bool {
        let savable = self.items.iter().filter(|disk| disk.risk == Risk::CanBeSaved);
        let mut objects = savable.flat_map(|disk| disk.item.claim.iter().chain(&disk.item.volume));
        objects.any(|object| members.iter().any(|member| Uid::new(&member.uid) == object.uid))
    }

    /// Writes one line for each state, or with `-o wide` for each disk.
    pub(crate) fn write(&self, out: &mut Report<'_>) {
        let mut sorted = Vec::from_iter(&self.items);
        sorted.sort_by_key(|disk| (disk.risk, &disk.state, &disk.kept_until));
        if !sorted.is_empty() {
            out.tell("The disks:");
        }
        let is_wide = out.style.is_wide;
        for disks in sorted.chunk_by(|first, next| first.state == next.state && !is_wide) {
            let Some(first) = disks.first() else { continue };
            let which = if disks.iter().all(|it| it.kept_until == first.kept_until) {
                ""
            } else {
                ", the earliest only"
            };
            let expiry =
                first.kept_until.as_ref().map(|until| format!("{which} until {until}, and then destroyed"));
            let line = format!("{}: {}{}", names(disks, out.style), first.state, expiry.unwrap_or_default());
            out.hanging("  ", "    ", &line);
        }
        sorted.retain(|disk| disk.is_exposed_despite_retain);
        if !sorted.is_empty() {
            out.hanging(
                "  ",
                "    ",
                &format!("Warning for {}: {RETAIN_WARNING}.", names(&sorted, out.style)),
            );
        }
        if self.items.len() < self.count {
            let more = self.count - self.items.len();
            out.lines("  ", &format!("{more} more are not named; select fewer with -n or --since."));
        }
    }
}

impl Disk {
    fn new(item: DeletedVolume, risk: Risk, state: &str) -> Disk {
        let state = state.into();
        Disk {
            item,
            risk,
            state,
            reclaim_policy: String::new(),
            is_exposed_despite_retain: false,
            kept_until: None,
        }
    }

    fn without_volume(item: DeletedVolume, are_volumes_listed: bool) -> Disk {
        let (risk, state) = match item.fate {
            Fate::Destroyed => (Risk::Gone, "destroyed"),
            Fate::VolumeDeleted => (Risk::Gone, "the volume is gone, and its disk may be destroyed"),
            Fate::ClaimDeleted if item.volume.is_none() => (Risk::Gone, "no volume of it is known"),
            _ if are_volumes_listed => (Risk::None, "it has no volume"),
            _ => (Risk::CanBeSaved, "unknown, because the volumes cannot be listed"),
        };
        Disk::new(item, risk, state)
    }

    fn with_volume(cluster: &Cluster, item: DeletedVolume, volume: &Volume<'_>) -> Disk {
        let claims = item.claim.as_ref().zip(volume.claim_uid());
        if claims.is_some_and(|(own, present)| own.uid != Uid::new(present)) {
            return Disk::new(item, Risk::None, "the volume belongs to another claim now");
        }
        let loss = disk_loss(cluster, volume);
        let kept_until = volume.fate(cluster.now_s()).until().filter(|_| loss.is_none());
        let is_claim_gone = matches!(item.fate, Fate::VolumeRemains | Fate::VolumeReclaiming);
        let risk = if volume.policy.destroys_data() { Risk::CanBeSaved } else { Risk::None };
        let disk = match loss {
            Some(loss) => Disk::new(item, if loss.is_certain { Risk::Gone } else { risk }, &loss.to_string()),
            None if risk == Risk::None => Disk::new(item, risk, "retained"),
            None if kept_until.is_some() => Disk::new(item, risk, "kept"),
            None if !volume.goes_with_claim() => Disk::new(item, risk, "kept, without a time limit"),
            None if volume.object.label(keys::LABEL) == Some("true") => {
                Disk::new(item, risk, "not retained, but a running trash keeps it for a while")
            }
            None if is_claim_gone => Disk::new(item, risk, "not retained, and may be destroyed already"),
            None => Disk::new(item, risk, "not retained, and will be destroyed after the claim is gone"),
        };
        Disk {
            reclaim_policy: volume.policy.as_str().into(),
            is_exposed_despite_retain: volume.is_exposed_despite_retain(),
            kept_until,
            ..disk
        }
    }
}

/// `record` is a claim or a volume. `None` if it has had no data of its own.
fn item_of(record: &Record, history: &History) -> Option<DeletedVolume> {
    let object = record.object().filter(|_| !record.is_routine)?;
    let time_s = history.shown_period(record).latest_s;
    if record.is_core("PersistentVolume") {
        let volume = Volume::new(&object);
        let claim = volume.claim_uid().and_then(|uid| history.found.records.get(uid));
        let fate = if record.is_terminating() { Fate::VolumeTerminating } else { Fate::VolumeDeleted };
        return claim
            .is_none_or(|it| !it.is_routine)
            .then(|| DeletedVolume::of_volume(time_s, fate, &volume));
    }
    let coordinate = |kind: &str, namespace: &str, name: &str, uid: &str| Coordinate {
        api_version: "v1".into(),
        kind: kind.into(),
        namespace: namespace.into(),
        name: name.into(),
        uid: Uid::new(uid),
    };
    let claim = coordinate(&record.id.kind, &record.id.namespace, &record.id.name, &record.uid);
    let volume = coordinate("PersistentVolume", "", object.text("spec.volumeName"), "");
    let fate = if record.is_terminating() { Fate::ClaimTerminating } else { Fate::ClaimDeleted };
    (!volume.name.is_empty()).then(|| DeletedVolume::new(time_s, fate, Some(claim), Some(volume)))
}

fn names(disks: &[&Disk], style: &Style) -> String {
    let claims = disks.iter().filter_map(|disk| disk.item.claim.as_ref());
    let by_volume = disks.iter().filter(|disk| disk.item.claim.is_none() || style.is_wide);
    let volumes = Vec::from_iter(
        by_volume.filter_map(|disk| Some(format!("persistentvolume/{}", disk.item.volume.as_ref()?.name))),
    );
    let mut parts =
        vec![name_claims(claims.map(|it| [&*it.namespace, &*it.name]), style), style.list(&volumes)];
    parts.retain(|part| !part.is_empty());
    parts.join(", ")
}

/// The command that sets the policy `Retain`. If the volume is unknown, it reads the name from the claim.
fn retain(item: &DeletedVolume) -> Option<Command> {
    if let Some(volume) = &item.volume {
        return Some(Command::patch_volumes(&[&volume.name], &Advice::Retain));
    }
    let claim = item.claim.as_ref()?;
    let get = Command::kubectl("get pvc").select_cluster().word(&claim.name).namespace(&claim.namespace);
    let name = get.word("-o").portable("jsonpath={.spec.volumeName}");
    Some(Command::kubectl("patch pv").select_cluster().output_of(name).volume_patch(&Advice::Retain))
}
