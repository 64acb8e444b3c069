//! What a volume is now comes from the cluster. The journal sees only metadata, and forgets in a restart.

use gc_api::ObjectExt;
use gc_api::json::Json;
use gc_graph::{Coordinate, Uid};
use gc_loss::claim_uid_of_volume;
use gc_volumes::{Phase, Volume};
use hashbrown::{HashMap, HashSet};
use jiff::Timestamp;

use super::{DeletedVolume, Fate, Volumes, retain_command};

/// A provisioner usually takes a released volume within seconds, and those of scratch data are released all day.
const RECLAIM_S: i64 = 60;

impl DeletedVolume {
    /// The item for a deletion that another source has shown.
    pub fn new(
        time_s: i64,
        fate: Fate,
        claim: Option<Coordinate>,
        volume: Option<Coordinate>,
    ) -> DeletedVolume {
        DeletedVolume {
            time: Timestamp::from_second(time_s).unwrap_or_default(),
            fate,
            is_claim_deleted: claim.is_some()
                && !matches!(fate, Fate::NamespaceTerminating | Fate::VolumeTerminating),
            claim,
            volume,
            cause: None,
            retain_command: String::new(),
            was_retained: false,
        }
    }

    /// The same for a whole volume, with the claim that it names.
    pub fn of_volume(time_s: i64, fate: Fate, volume: &Volume<'_>) -> DeletedVolume {
        let claim = volume.claim.and_then(|claim| {
            Some(coordinate("PersistentVolumeClaim", claim.namespace, claim.name, claim.uid?))
        });
        DeletedVolume::new(time_s, fate, claim, Some(coordinate_of(volume)))
    }

    fn uid(&self) -> Option<Uid> {
        Some(self.claim.as_ref().or(self.volume.as_ref())?.uid.clone())
    }

    /// Whether a later claim of the same name has got the disk of this one from a restore.
    fn is_restored_on(&self, volume: &Volume<'_>) -> bool {
        let (Some(claim), Some(later)) = (&self.claim, volume.claim) else { return false };
        let is_successor = later.namespace == claim.namespace
            && later.name == claim.name
            && later.uid.is_some_and(|uid| Uid::new(uid) != claim.uid);
        if !is_successor {
            return false;
        }
        let is_older = volume.object.created_s() <= Some(self.time.as_second());
        let is_inherited =
            claim_uid_of_volume(volume.name).is_some_and(|first| Some(first) != later.uid.map(Uid::new));
        match &self.volume {
            // A provisioner of local disks wipes a disk, and offers it under the same name.
            Some(own) => own.name == volume.name && (is_older || is_inherited),
            None => is_older && is_inherited,
        }
    }

    fn set_volume(&mut self, volume: Option<&Volume<'_>>) {
        let Some(volume) = volume else {
            self.retain_command.clear();
            if self.volume.is_some() && self.fate != Fate::Destroyed {
                self.fate = Fate::VolumeDeleted;
            }
            return;
        };
        let is_claim_gone =
            volume.is_in_trash || volume.phase == Phase::Released || Fate::VolumeReclaiming <= self.fate;
        self.fate = match (is_claim_gone, volume.is_terminating()) {
            (true, true) => Fate::VolumeReclaiming,
            (true, false) => Fate::VolumeRemains,
            (false, true) => Fate::VolumeTerminating,
            (false, false) => self.fate,
        };
        self.volume = Some(coordinate_of(volume));
        self.retain_command = retain_command(volume.name);
    }
}

impl Volumes {
    /// Adds the claims and volumes that are new. A known claim only learns the name of its volume.
    pub fn extend(&mut self, more: impl IntoIterator<Item = DeletedVolume>) {
        let mut positions: HashMap<Uid, usize> = HashMap::new();
        for (position, item) in self.items.iter().enumerate() {
            positions.extend(item.uid().map(|uid| (uid, position)));
        }
        // The counts have the items that a long list omits, and those must not count twice.
        let mut omitted = self.counts.values().sum::<usize>().saturating_sub(self.items.len());
        for item in more {
            let Some(uid) = item.uid() else { continue };
            if let Some(known) = positions.get(&uid).and_then(|position| self.items.get_mut(*position)) {
                known.volume = known.volume.take().or(item.volume);
                continue;
            }
            match omitted.checked_sub(1) {
                Some(rest) => omitted = rest,
                None => *self.counts.entry(item.fate).or_default() += 1,
            }
            positions.insert(uid, self.items.len());
            self.items.push(item);
        }
    }

    /// Adds the volumes that wait to be destroyed, however long ago their claims have gone: those in the trash, and those
    /// that their provisioner has not taken. `is_wanted` gets the namespace of a claim.
    pub fn add_waiting(&mut self, live: &[Volume<'_>], now_s: i64, is_wanted: &dyn Fn(&str) -> bool) {
        self.extend(live.iter().filter_map(|volume| {
            let since_s =
                volume.record.map(|record| record.since_s).or_else(|| overdue_since_s(volume, now_s))?;
            is_wanted(volume.claim?.namespace)
                .then(|| DeletedVolume::of_volume(since_s, Fate::VolumeRemains, volume))
        }));
    }

    /// Corrects the items by all `live` volumes. A claim that has its disk back is left out, and no volume comes twice.
    pub(super) fn compare(&mut self, live: &[Volume<'_>]) {
        let by_claim: HashMap<Uid, &Volume<'_>> =
            live.iter().filter_map(|volume| Some((Uid::new(volume.claim_uid()?), volume))).collect();
        let by_name: HashMap<&str, &Volume<'_>> = live.iter().map(|volume| (volume.name, volume)).collect();
        for item in &self.items {
            self.counts.entry(item.fate).and_modify(|count| *count = count.saturating_sub(1));
        }
        // The journal lists a volume without its claim unless it is named after that.
        let pairs = self.items.iter().filter(|item| item.claim.is_some());
        let pairs: HashMap<String, DeletedVolume> =
            pairs.filter_map(|it| Some((it.volume.as_ref()?.name.clone(), it.clone()))).collect();
        for item in self.items.iter_mut().filter(|item| item.claim.is_none()) {
            if let Some(pair) = item.volume.as_ref().and_then(|volume| pairs.get(&volume.name)) {
                item.claim.clone_from(&pair.claim);
                item.is_claim_deleted = pair.is_claim_deleted;
            }
        }
        let mut listed = HashSet::new();
        self.items.retain_mut(|item| {
            let bound = item.claim.as_ref().and_then(|claim| by_claim.get(&claim.uid));
            if bound.is_none() && live.iter().any(|volume| item.is_restored_on(volume)) {
                return false;
            }
            let named = item.volume.as_ref().and_then(|volume| by_name.get(&*volume.name));
            // A later volume can have the same name. A claim knows only the name of its volume, and not the UID.
            let named = named.filter(|named| {
                let has_uid = item.volume.as_ref().is_some_and(|own| own.uid == Uid::new(named.uid));
                has_uid || named.object.created_s() <= Some(item.time.as_second())
            });
            item.set_volume(bound.or(named).copied());
            item.volume.as_ref().is_none_or(|volume| listed.insert(volume.name.clone()))
        });
        for item in &self.items {
            *self.counts.entry(item.fate).or_default() += 1;
        }
        self.counts.retain(|_, count| 0 < *count);
    }
}

/// When a volume was released, if its provisioner should have destroyed it by now. With the phase Failed, none will.
fn overdue_since_s(volume: &Volume<'_>, now_s: i64) -> Option<i64> {
    let object = volume.object;
    let released_s = object.time_s("status.lastPhaseTransitionTime").or(object.created_s())?;
    // A provisioner deletes only the disks that it has created.
    object.annotation("pv.kubernetes.io/provisioned-by")?;
    let is_due = volume.goes_with_claim() && object.text("status.phase") == "Released";
    (is_due && released_s + RECLAIM_S <= now_s).then_some(released_s)
}

fn coordinate_of(volume: &Volume<'_>) -> Coordinate {
    coordinate("PersistentVolume", "", volume.name, volume.uid)
}

fn coordinate(kind: &str, namespace: &str, name: &str, uid: &str) -> Coordinate {
    let [api_version, kind, namespace, name] = ["v1", kind, namespace, name].map(String::from);
    Coordinate { api_version, kind, namespace, name, uid: Uid::new(uid) }
}
