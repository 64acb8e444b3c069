//! What has become of the disk of a deleted claim. The past names the claims, and the cluster shows their volumes.

use std::collections::BTreeMap;

use gc_api::ObjectExt;
use gc_claims::VolumeClaim;
use gc_graph::{Coordinate, Uid};
use gc_journal::journal::{DeletedVolume, Fate, Volumes};
use gc_loss::volume::{DiskLoss, Volume, keys};
use serde_json::Value;

use crate::history::History;
use crate::record::Record;

/// What has become of a disk.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum DiskState {
    /// The journal has seen its provisioner finish.
    Destroyed,
    /// Its volume is gone, and the disk may be too.
    VolumeGone,
    /// Its volume is gone, and had the policy Retain, so that only the object went.
    RetainedVolumeGone,
    /// Its claim is gone, and no volume is known.
    NoVolumeKnown,
    /// Its claim is terminating, and has no volume.
    NoVolume,
    /// The volumes cannot be listed.
    Unknown,
    /// Its volume belongs to another claim now.
    Taken,
    /// The driver's own object or the volume says that it is lost, or may be.
    Lost(DiskLoss),
    /// Its volume has the policy Retain.
    Retained,
    /// The trash keeps it for a known time.
    KeptForNow,
    /// Its volume is reserved, so that its policy does not act.
    KeptWithoutLimit,
    /// A running trash is going to keep it.
    LeftToTrash,
    /// Its claim is gone, and its volume is not retained.
    Reclaiming,
    /// Its claim is going, and its volume is not retained.
    Doomed,
}

/// Whether the user can still do something for a disk, in the order of urgency.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Risk {
    /// The volume exists, and its policy is not known to be `Retain`.
    CanBeSaved,
    /// The volume is gone, or the claim is gone and no volume is known.
    Gone,
    /// The volume is or was retained, or has another claim, or the terminating claim has no volume.
    None,
}

impl DiskState {
    /// For a disk whose volume was not found.
    pub fn without_volume(item: &DeletedVolume, history: &History, are_volumes_listed: bool) -> DiskState {
        match item.fate {
            Fate::Destroyed => DiskState::Destroyed,
            Fate::VolumeDeleted if was_retained(item, history) => DiskState::RetainedVolumeGone,
            Fate::VolumeDeleted => DiskState::VolumeGone,
            Fate::ClaimDeleted if item.volume.is_none() => DiskState::NoVolumeKnown,
            _ if are_volumes_listed => DiskState::NoVolume,
            _ => DiskState::Unknown,
        }
    }

    /// For a disk whose volume exists. `loss` asks its driver.
    pub fn with_volume(
        item: &DeletedVolume,
        volume: &Volume<'_>,
        now_s: i64,
        loss: impl FnOnce() -> Option<DiskLoss>,
    ) -> DiskState {
        let claims = item.claim.as_ref().zip(volume.claim_uid());
        if claims.is_some_and(|(own, present)| own.uid != Uid::new(present)) {
            return DiskState::Taken;
        }
        let is_claim_gone = matches!(item.fate, Fate::VolumeRemains | Fate::VolumeReclaiming);
        DiskState::of_volume(volume, is_claim_gone, now_s, loss())
    }

    /// For a live volume whose claim is gone or going. `loss` is the answer of its driver.
    pub fn of_volume(
        volume: &Volume<'_>,
        is_claim_gone: bool,
        now_s: i64,
        loss: Option<DiskLoss>,
    ) -> DiskState {
        match loss.or_else(|| volume.possible_loss()) {
            Some(loss) => DiskState::Lost(loss),
            None if !volume.policy.destroys_data() => DiskState::Retained,
            None if volume.fate(now_s).until().is_some() => DiskState::KeptForNow,
            None if !volume.goes_with_claim() => DiskState::KeptWithoutLimit,
            None if volume.object.label(keys::LABEL) == Some("true") => DiskState::LeftToTrash,
            None if is_claim_gone => DiskState::Reclaiming,
            None => DiskState::Doomed,
        }
    }

    /// `volume` is the live one.
    pub fn risk(&self, volume: Option<&Volume<'_>>) -> Risk {
        match self {
            DiskState::Destroyed | DiskState::VolumeGone | DiskState::NoVolumeKnown => Risk::Gone,
            DiskState::Lost(loss) if loss.is_certain => Risk::Gone,
            DiskState::RetainedVolumeGone | DiskState::NoVolume | DiskState::Taken => Risk::None,
            _ if volume.is_some_and(|volume| !volume.policy.destroys_data()) => Risk::None,
            _ => Risk::CanBeSaved,
        }
    }

    /// Whether the disk may still have the data, and no claim has got it since.
    pub fn may_wait_for_undo(&self) -> bool {
        !matches!(self, DiskState::NoVolume | DiskState::Taken) && self.risk(None) != Risk::Gone
    }
}

/// Whether the last state of a deleted volume has the policy Retain, and that has come in time.
fn was_retained(item: &DeletedVolume, history: &History) -> bool {
    let Some(volume) = &item.volume else { return false };
    let named = history
        .found
        .records
        .values()
        .filter(|it| it.is_core("PersistentVolume") && it.id.name == volume.name);
    // A provisioner of local disks uses a name again, so each object of that name has to agree.
    let states: Vec<Option<Value>> = named.map(Record::object).collect();
    let mut volumes = states.iter().map(|state| state.as_ref().map(Volume::new));
    !states.is_empty()
        && volumes.all(|it| it.is_some_and(|it| !it.policy.destroys_data() && !it.was_retained_late()))
}

/// The claims and volumes that some deletions put at stake.
pub struct Stakes<'a> {
    noted: Volumes,
    /// Each terminating namespace, with the time of its deletion.
    closing: BTreeMap<&'a str, i64>,
}

impl<'a> Stakes<'a> {
    /// Those among `members`, and those that the journal has `noted`.
    pub fn new(history: &History, members: &[&'a Record], mut noted: Volumes) -> Stakes<'a> {
        for kind in ["PersistentVolumeClaim", "PersistentVolume"] {
            noted.extend(members.iter().filter(|it| it.is_core(kind)).filter_map(|it| item_of(it, history)));
        }
        let closing = members.iter().filter(|it| it.is_core("Namespace") && it.is_terminating());
        Stakes { noted, closing: closing.map(|it| (it.home(), history.period(it).latest_s)).collect() }
    }

    /// Whether there is nothing for which the volumes have to be listed.
    pub fn is_empty(&self) -> bool {
        self.noted.items.is_empty() && self.closing.is_empty()
    }

    /// Adds what all `live` volumes show, if they can be listed. With a `whole_namespace`, which is empty for all, that
    /// includes its volumes in the trash.
    pub fn compare(mut self, live: Option<&[Volume<'_>]>, whole_namespace: Option<&str>) -> Volumes {
        let Some(live) = live else { return self.noted };
        // A namespace deletes its claims only after its pods.
        self.noted.extend(live.iter().filter(|volume| volume.goes_with_claim()).filter_map(|volume| {
            let time_s = self.closing.get(volume.claim?.namespace)?;
            Some(DeletedVolume::of_volume(*time_s, Fate::NamespaceTerminating, volume))
        }));
        self.noted
            .add_trashed(live, &|namespace| whole_namespace.is_some_and(|it| ["", namespace].contains(&it)));
        self.noted.compare(live);
        self.noted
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
    let volume = coordinate("PersistentVolume", "", VolumeClaim::new(&object).volume?, "");
    let fate = if record.is_terminating() { Fate::ClaimTerminating } else { Fate::ClaimDeleted };
    Some(DeletedVolume::new(time_s, fate, Some(claim), Some(volume)))
}
