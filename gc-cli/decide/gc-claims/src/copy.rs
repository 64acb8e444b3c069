//! The data of a snapshot in the storage system: its *copy*. Several contents can name one copy, and each can destroy it.

use std::collections::{BTreeMap, BTreeSet};

use gc_api::ObjectExt;
use gc_api::json::Json;
use gc_volumes::keys;
use jiff::Timestamp;
use serde_json::Value;

use crate::Snapshot;

const GROUP: &str = "snapshot.storage.k8s.io";

/// The copies that one read shows.
#[derive(Debug)]
pub struct Copies<'a> {
    copies: Vec<StoredCopy<'a>>,
    /// The position in `copies`, by the name of each content.
    positions: BTreeMap<&'a str, usize>,
}

/// One copy.
#[derive(Debug)]
pub struct StoredCopy<'a> {
    /// Its ID in the storage system. `None` until the driver has reported that.
    pub handle: Option<&'a str>,
    /// The contents that name it. There is at least one.
    pub contents: Vec<Content<'a>>,
}

/// One VolumeSnapshotContent.
#[derive(Clone, Copy, Debug)]
pub struct Content<'a> {
    /// The whole object.
    pub object: &'a Value,
    /// The namespace of its snapshot.
    pub namespace: &'a str,
    /// The name of its snapshot.
    pub snapshot_name: &'a str,
    /// The UID of its snapshot. Empty until it has had one.
    pub snapshot_uid: &'a str,
    /// The snapshot with that UID, if the read has it.
    pub snapshot: Option<&'a Value>,
}

impl<'a> Copies<'a> {
    /// Finds the copies of the whole contents among `objects`, and their snapshots.
    pub fn new(objects: impl IntoIterator<Item = &'a Value>) -> Copies<'a> {
        let of_group = objects.into_iter().filter(|object| object.group() == GROUP);
        let (snapshots, mut contents): (Vec<&Value>, Vec<&Value>) =
            of_group.partition(|object| object.kind() == "VolumeSnapshot");
        contents.retain(|object| object.kind() == "VolumeSnapshotContent");
        Copies::of(contents, snapshots)
    }

    /// The same for two lists. The metadata of the snapshots is enough. Of two versions of one object, the first counts.
    pub fn of(
        contents: impl IntoIterator<Item = &'a Value>,
        snapshots: impl IntoIterator<Item = &'a Value>,
    ) -> Copies<'a> {
        let mut by_uid = BTreeMap::new();
        for snapshot in snapshots.into_iter().filter(|snapshot| !snapshot.uid().is_empty()) {
            by_uid.entry(snapshot.uid()).or_insert(snapshot);
        }

        let mut found = Copies { copies: Vec::new(), positions: BTreeMap::new() };
        let mut by_handle = BTreeMap::new();
        let mut seen = BTreeSet::new();
        for object in contents.into_iter().filter(|content| seen.insert([content.name(), content.uid()])) {
            let mut content = Content::new(object);
            content.snapshot = by_uid.get(content.snapshot_uid).copied();
            let handle = content.handle();
            let next = found.copies.len();
            let position = match handle {
                Some(handle) => *by_handle.entry([object.text("spec.driver"), handle]).or_insert(next),
                None => next,
            };
            match found.copies.get_mut(position) {
                Some(copy) => copy.contents.push(content),
                None => found.copies.push(StoredCopy { handle, contents: vec![content] }),
            }
            found.positions.entry(object.name()).or_insert(position);
        }
        found
    }

    /// All copies.
    pub fn all(&self) -> &[StoredCopy<'a>] {
        &self.copies
    }

    /// The copy that the content of this name has.
    pub fn copy_of(&self, content: &str) -> Option<&StoredCopy<'a>> {
        self.copies.get(*self.positions.get(content)?)
    }

    /// The content of this name.
    pub fn content(&self, name: &str) -> Option<Content<'a>> {
        self.copy_of(name)?.contents.iter().copied().find(|content| content.name() == name)
    }

    /// The copy that a content names, although the read may lack that content.
    pub fn copy_like(&self, content: &Value) -> Option<&StoredCopy<'a>> {
        let handle = Content::new(content).handle()?;
        let has_driver = |copy: &StoredCopy<'_>| {
            copy.contents.iter().any(|known| known.object["spec"]["driver"] == content["spec"]["driver"])
        };
        self.copies.iter().find(|copy| copy.handle == Some(handle) && has_driver(copy))
    }

    pub(crate) fn contents(&self) -> impl Iterator<Item = Content<'a>> {
        self.copies.iter().flat_map(|copy| &copy.contents).copied()
    }
}

impl<'a> StoredCopy<'a> {
    /// The storage system's ID of the disk of which it was taken.
    pub fn source_disk(&self) -> Option<&'a str> {
        self.contents.iter().find_map(Content::source_disk)
    }

    /// The ID of the [group](Snapshot::group) with which it goes.
    pub fn group(&self) -> Option<&'a str> {
        self.contents.iter().find_map(|content| content.view().group())
    }

    /// Whether the policy of `content` keeps this copy. No policy of a content keeps a copy that goes with a group.
    pub fn is_kept_by(&self, content: &Content<'_>) -> bool {
        content.view().is_retained() && self.group().is_none()
    }

    /// When it was cut, if it is ready and its driver says so.
    pub fn cut_time(&self) -> Option<Timestamp> {
        self.contents.iter().filter_map(|content| content.view().cut_time()).min()
    }
}

impl<'a> Content<'a> {
    /// Views a whole content, without its snapshot.
    pub fn new(object: &'a Value) -> Content<'a> {
        Content {
            object,
            namespace: object.text("spec.volumeSnapshotRef.namespace"),
            snapshot_name: object.text("spec.volumeSnapshotRef.name"),
            snapshot_uid: object.text("spec.volumeSnapshotRef.uid"),
            snapshot: None,
        }
    }

    /// Its name.
    pub fn name(&self) -> &'a str {
        self.object.name()
    }

    /// Its policy and its status.
    pub fn view(&self) -> Snapshot<'a> {
        Snapshot::new(self.object)
    }

    pub(crate) fn handle(&self) -> Option<&'a str> {
        self.view().copy().or(self.view().source_copy())
    }

    /// The ID of the disk that it names, or that the plugin has recorded on it.
    pub fn source_disk(&self) -> Option<&'a str> {
        self.view().source_disk().or(self.object.annotation(keys::SOURCE_DISK))
    }

    /// Its policy before a rescue. `None` if no rescue is open for it.
    pub fn earlier_policy(&self) -> Option<&'a str> {
        self.object.annotation(keys::EARLIER_DELETION_POLICY)
    }

    /// Whether it has had a snapshot that the read lacks.
    pub fn is_abandoned(&self) -> bool {
        !self.snapshot_uid.is_empty() && self.snapshot.is_none()
    }

    /// Whether both are for snapshots of one name.
    pub fn is_for_name_of(&self, other: &Content<'_>) -> bool {
        self.namespace == other.namespace && self.snapshot_name == other.snapshot_name
    }
}
