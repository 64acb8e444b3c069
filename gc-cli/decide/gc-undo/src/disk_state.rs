//! Which disks a deletion puts at stake. The past names the claims, and [`Volumes::judge`] says what has become of them.

use std::collections::BTreeMap;

use gc_claims::VolumeClaim;
use gc_graph::{Coordinate, Uid};
pub use gc_journal::journal::DiskState;
use gc_journal::journal::{DeletedVolume, Fate, Volumes};
use gc_volumes::Volume;

use crate::history::History;
use crate::record::Record;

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
        let retained = retained_by_name(history);
        for item in &mut noted.items {
            item.was_retained = item.volume.as_ref().is_some_and(|it| retained.get(&*it.name) == Some(&true));
        }
        let closing = members.iter().filter(|it| it.is_core("Namespace") && it.is_terminating());
        Stakes { noted, closing: closing.map(|it| (it.home(), history.period(it).latest_s)).collect() }
    }

    /// Whether there is nothing for which the volumes have to be listed.
    pub fn is_empty(&self) -> bool {
        self.noted.items.is_empty() && self.closing.is_empty()
    }

    /// Adds the `live` volumes of the terminating namespaces, which delete their claims only after their pods.
    pub fn into_volumes(mut self, live: &[Volume<'_>]) -> Volumes {
        self.noted.extend(live.iter().filter(|volume| volume.goes_with_claim()).filter_map(|volume| {
            let time_s = self.closing.get(volume.claim?.namespace)?;
            Some(DeletedVolume::of_volume(*time_s, Fate::NamespaceTerminating, volume))
        }));
        self.noted
    }
}

/// For each deleted volume, whether its last state has the policy Retain, and that has come in time.
fn retained_by_name(history: &History) -> BTreeMap<&str, bool> {
    let mut by_name = BTreeMap::new();
    for record in history.found.records.values().filter(|record| record.is_core("PersistentVolume")) {
        let object = record.object().unwrap_or_default();
        let volume = Volume::new(&object);
        // A provisioner of local disks uses a name again, so each object of that name has to agree.
        *by_name.entry(&*record.id.name).or_insert(true) &=
            !volume.policy.destroys_data() && !volume.was_retained_late();
    }
    by_name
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
