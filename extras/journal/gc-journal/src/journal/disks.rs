//! The one judgment of the disk of a deleted claim, for `kubectl gc deleted`, `why`, `undo` and the live page.

use gc_api::ObjectExt;
use gc_graph::Uid;
use gc_volumes::{DiskLoss, Volume, keys};
use hashbrown::HashMap;
use serde::Serialize;

use super::{DeletedVolume, Fate, Volumes};

/// What has become of a disk.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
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
    Lost(#[serde(skip)] DiskLoss),
    /// Its volume has the policy Retain.
    Retained,
    /// The same, but the volume of this name can destroy the same disk.
    Shared(#[serde(skip)] String),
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
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "camelCase")]
pub enum Risk {
    /// The volume exists, and its policy is not known to be `Retain`.
    CanBeSaved,
    /// The volume is gone, or the claim is gone and no volume is known.
    Gone,
    /// The volume is or was retained, or has another claim, or the terminating claim has no volume.
    None,
}

/// A deleted claim or volume, and what has become of its disk.
#[derive(Clone, Debug, Serialize)]
#[serde(rename_all = "camelCase")]
#[expect(clippy::struct_excessive_bools, reason = "these are fields of the JSON")]
pub struct Disk {
    /// The claim and the volume.
    #[serde(flatten)]
    pub item: DeletedVolume,
    /// What has become of the disk.
    pub state: DiskState,
    /// The same in words.
    pub description: String,
    /// Whether the user can still do something.
    pub risk: Risk,
    /// When gc-daemon frees the volume at the earliest.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub kept_until: Option<String>,
    /// Whether a new claim may get the storage of the volume, also with the policy Retain.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub is_exposed_despite_retain: bool,
    /// Empty if the volume is gone or cannot be read.
    reclaim_policy: &'static str,
    is_doomed: bool,
    /// Whether the claim is being deleted, and its volume has the policy Retain.
    has_retain: bool,
    /// Whether that is known to keep the disk.
    is_retained: bool,
}

impl Volumes {
    /// Corrects the items by all `live` volumes, which are `None` if they cannot be listed, and judges each. `loss` asks
    /// the driver of a volume.
    pub fn judge(
        &mut self,
        live: Option<&[Volume<'_>]>,
        now_s: i64,
        loss: &mut dyn FnMut(&Volume<'_>) -> Option<DiskLoss>,
    ) -> Vec<Disk> {
        if let Some(live) = live {
            self.compare(live);
        }
        let volumes = live.unwrap_or_default();
        let by_uid: HashMap<Uid, &Volume<'_>> = volumes.iter().map(|it| (Uid::new(it.uid), it)).collect();
        let expiring = volumes.iter().filter(|volume| volume.can_expire());
        let expiring: Vec<(gc_volumes::Disk, &str)> =
            expiring.filter_map(|it| Some((it.disk()?, it.name))).collect();
        let mut disks = Vec::new();
        for item in self.items.iter().cloned() {
            let Some(&volume) = item.volume.as_ref().and_then(|volume| by_uid.get(&volume.uid)) else {
                let state = DiskState::without_volume(&item, live.is_some());
                disks.push(Disk::new(item, state, None, now_s));
                continue;
            };
            if item.claim.as_ref().zip(volume.claim_uid()).is_some_and(|(own, now)| own.uid != Uid::new(now))
            {
                disks.push(Disk::new(item, DiskState::Taken, None, now_s));
                continue;
            }
            let mut state = DiskState::of_volume(volume, item.fate.has_outlived_claim(), now_s, loss(volume));
            if state == DiskState::Retained
                && let Some(own) = volume.disk()
                && let Some((_, other)) = expiring.iter().find(|(disk, _)| disk.may_be(&own))
            {
                state = DiskState::Shared((*other).into());
            }
            disks.push(Disk::new(item, state, Some(volume), now_s));
        }
        disks
    }
}

impl Fate {
    fn has_outlived_claim(self) -> bool {
        matches!(self, Fate::VolumeRemains | Fate::VolumeReclaiming)
    }
}

impl Disk {
    fn new(mut item: DeletedVolume, state: DiskState, volume: Option<&Volume<'_>>, now_s: i64) -> Disk {
        let risk = state.risk(volume);
        if risk != Risk::CanBeSaved {
            item.retain_command.clear();
        }
        if risk == Risk::Gone && item.fate.has_outlived_claim() {
            item.fate = Fate::Destroyed;
        }
        let is_claim_going = matches!(item.fate, Fate::ClaimTerminating | Fate::NamespaceTerminating);
        let has_retain = is_claim_going && volume.is_some_and(|volume| !volume.policy.destroys_data());
        let is_exposed = volume.is_some_and(Volume::is_exposed_despite_retain);
        let intact = volume.filter(|_| !matches!(state, DiskState::Lost(_)));
        Disk {
            item,
            description: state.describe(),
            risk,
            kept_until: intact.and_then(|volume| volume.fate(now_s).until()),
            is_exposed_despite_retain: is_exposed,
            reclaim_policy: volume.map_or("", |volume| volume.policy.as_str()),
            is_doomed: state == DiskState::Doomed,
            has_retain,
            is_retained: has_retain && state == DiskState::Retained && !is_exposed,
            state,
        }
    }
}

impl DiskState {
    fn without_volume(item: &DeletedVolume, are_volumes_listed: bool) -> DiskState {
        match item.fate {
            Fate::Destroyed => DiskState::Destroyed,
            Fate::VolumeDeleted if item.was_retained => DiskState::RetainedVolumeGone,
            Fate::VolumeDeleted => DiskState::VolumeGone,
            Fate::ClaimDeleted if item.volume.is_none() => DiskState::NoVolumeKnown,
            _ if are_volumes_listed => DiskState::NoVolume,
            _ => DiskState::Unknown,
        }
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
    fn risk(&self, volume: Option<&Volume<'_>>) -> Risk {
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

    fn describe(&self) -> String {
        let words = match self {
            DiskState::Destroyed => "destroyed",
            DiskState::VolumeGone => "the volume is gone, and its disk may be destroyed",
            DiskState::RetainedVolumeGone => {
                "the volume is gone, but had the policy Retain, so its disk stays"
            }
            DiskState::NoVolumeKnown => "no volume of it is known",
            DiskState::NoVolume => "it has no volume",
            DiskState::Unknown => "unknown, because the volumes cannot be listed",
            DiskState::Taken => "the volume belongs to another claim now",
            DiskState::Lost(loss) => return loss.to_string(),
            DiskState::Retained => "retained",
            DiskState::Shared(other) => {
                return format!("retained, but its data can go with persistentvolume/{other}");
            }
            DiskState::KeptForNow => "kept",
            DiskState::KeptWithoutLimit => "kept, without a time limit",
            DiskState::LeftToTrash => "not retained, but a running trash keeps it for a while",
            DiskState::Reclaiming => "not retained, and may be destroyed already",
            DiskState::Doomed => "not retained, and will be destroyed after the claim is gone",
        };
        words.into()
    }
}
