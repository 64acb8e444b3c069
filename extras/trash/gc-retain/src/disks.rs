//! Finds out from a list of all volumes whether another one names a volume's disk.

use std::collections::BTreeMap;
use std::time::Duration;

use gc_volumes::{Disk, Volume};

/// How long a list can be used, like the garbage collector's proofs. Volumes that are due together share one list.
const VALID_FOR: Duration = Duration::from_secs(5);

/// Whether another volume names the same disk.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Sharing {
    /// None does.
    Alone,
    /// The volume of this name does.
    With(String),
}

/// The disks in one complete list of volumes.
#[derive(Debug, Default)]
pub struct Disks {
    by_volume: BTreeMap<String, Listed>,
    listed_at: Duration,
}

#[derive(Debug)]
struct Listed {
    version: String,
    disk: Option<Disk>,
}

impl Disks {
    /// Begins a list at `now`, the time of a monotonic clock.
    pub fn new(now: Duration) -> Disks {
        Disks { by_volume: BTreeMap::new(), listed_at: now }
    }

    /// Adds a volume of the list.
    pub fn add(&mut self, volume: &Volume<'_>) {
        let listed = Listed { version: volume.version().into(), disk: volume.disk() };
        self.by_volume.insert(volume.name.into(), listed);
    }

    /// Whether the list can be used again for this volume. It must be newer than the volume's last change, because a
    /// person who moves a disk creates the new volume and then deletes the old one.
    pub fn is_valid_for(&self, volume: &Volume<'_>, now: Duration) -> bool {
        let has_this_version =
            self.by_volume.get(volume.name).is_some_and(|it| it.version == volume.version());
        has_this_version && now.saturating_sub(self.listed_at) < VALID_FOR
    }

    /// Compares the disk of a volume with those of all others.
    pub fn sharing(&self, volume: &Volume<'_>) -> Sharing {
        let Some(disk) = volume.disk() else { return Sharing::Alone };
        let mut others = self.by_volume.iter().filter(|(name, _)| *name != volume.name);
        match others.find(|(_, other)| other.disk.as_ref().is_some_and(|other| other.may_be(&disk))) {
            Some((name, _)) => Sharing::With(name.clone()),
            None => Sharing::Alone,
        }
    }
}
