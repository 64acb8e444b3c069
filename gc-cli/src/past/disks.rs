//! Reads and words what [`gc_undo::disk_state`] decides: what has become of the disks of deleted claims.

use std::collections::BTreeMap;

use gc_graph::Uid;
use gc_journal::journal::{DeletedVolume, Volumes};
use gc_loss::volume::{Advice, RETAIN_WARNING, Volume};
use gc_print::Command;
use gc_undo::disk_state::{DiskState, Risk, Stakes};
use gc_undo::{History, Record};
use serde::{Serialize, Serializer};

use crate::cluster::Cluster;
use crate::output::report::Report;
use crate::output::style::Style;
use crate::volumes::{disk_loss, name_claims};

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct Disk {
    #[serde(flatten)]
    item: DeletedVolume,
    #[serde(serialize_with = "as_word")]
    risk: Risk,
    /// Empty if the volume is gone or cannot be read.
    reclaim_policy: String,
    /// Whether a new claim may get the storage of the volume, also with the policy Retain.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    is_exposed_despite_retain: bool,
    /// Whether its data is destroyed as soon as its claim is gone.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    is_doomed: bool,
    /// When gc-daemon frees the volume at the earliest.
    #[serde(skip_serializing_if = "Option::is_none")]
    kept_until: Option<String>,
    /// Disks in the same state share a line.
    #[serde(skip)]
    state: String,
    #[serde(skip)]
    may_wait_for_undo: bool,
}

#[expect(clippy::trivially_copy_pass_by_ref, reason = "serde passes a reference")]
fn as_word<S: Serializer>(risk: &Risk, serializer: S) -> Result<S::Ok, S::Error> {
    serializer.serialize_str(match risk {
        Risk::CanBeSaved => "canBeSaved",
        Risk::Gone => "gone",
        Risk::None => "none",
    })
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
        noted: Volumes,
        whole_namespace: Option<&str>,
        style: &Style,
    ) -> Disks {
        let stakes = Stakes::new(history, members, noted);
        if stakes.is_empty() && whole_namespace.is_none() {
            return Disks { items: Vec::new(), count: 0 };
        }
        // Each line says so if the volumes cannot be listed.
        let objects = cluster.list_volumes(|_| true).for_advice();
        let live: Vec<Volume<'_>> = objects.iter().flatten().map(Volume::new).collect();
        let noted = stakes.compare(objects.is_some().then_some(&live), whole_namespace);
        let by_uid: BTreeMap<Uid, &Volume<'_>> = live.iter().map(|it| (Uid::new(it.uid), it)).collect();
        let mut items = Vec::new();
        for item in noted.items {
            let mut disk = match item.volume.as_ref().and_then(|volume| by_uid.get(&volume.uid)) {
                Some(volume) => Disk::with_volume(cluster, item, volume),
                None => {
                    let state = DiskState::without_volume(&item, history, objects.is_some());
                    Disk::new(item, &state, None)
                }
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

    /// Whether a disk may still have the data of its deleted claim.
    pub(crate) fn may_wait_for_undo(&self) -> bool {
        self.items.iter().any(|disk| disk.may_wait_for_undo)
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
    fn new(item: DeletedVolume, state: &DiskState, volume: Option<&Volume<'_>>) -> Disk {
        Disk {
            item,
            risk: state.risk(volume),
            state: describe(state),
            may_wait_for_undo: state.may_wait_for_undo(),
            reclaim_policy: volume.map(|volume| volume.policy.as_str().into()).unwrap_or_default(),
            is_exposed_despite_retain: volume.is_some_and(Volume::is_exposed_despite_retain),
            is_doomed: *state == DiskState::Doomed,
            kept_until: None,
        }
    }

    fn with_volume(cluster: &Cluster, item: DeletedVolume, volume: &Volume<'_>) -> Disk {
        let now_s = cluster.now_s();
        match DiskState::with_volume(&item, volume, now_s, || disk_loss(cluster, volume)) {
            // The volume says nothing about this claim any more.
            state @ DiskState::Taken => Disk::new(item, &state, None),
            state @ DiskState::Lost(_) => Disk::new(item, &state, Some(volume)),
            state => Disk { kept_until: volume.fate(now_s).until(), ..Disk::new(item, &state, Some(volume)) },
        }
    }
}

fn describe(state: &DiskState) -> String {
    let words = match state {
        DiskState::Destroyed => "destroyed",
        DiskState::VolumeGone => "the volume is gone, and its disk may be destroyed",
        DiskState::RetainedVolumeGone => "the volume is gone, but had the policy Retain, so its disk stays",
        DiskState::NoVolumeKnown => "no volume of it is known",
        DiskState::NoVolume => "it has no volume",
        DiskState::Unknown => "unknown, because the volumes cannot be listed",
        DiskState::Taken => "the volume belongs to another claim now",
        DiskState::Lost(loss) => return loss.to_string(),
        DiskState::Retained => "retained",
        DiskState::KeptForNow => "kept",
        DiskState::KeptWithoutLimit => "kept, without a time limit",
        DiskState::LeftToTrash => "not retained, but a running trash keeps it for a while",
        DiskState::Reclaiming => "not retained, and may be destroyed already",
        DiskState::Doomed => "not retained, and will be destroyed after the claim is gone",
    };
    words.into()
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
