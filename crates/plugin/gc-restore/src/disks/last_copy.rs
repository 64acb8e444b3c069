//! Finds the copy from which a claim without its disk can be made again.

use gc_api::ObjectExt;
use gc_api::json::Json;
use gc_loss::volume::{Content, Copies, Snapshot, Volume, VolumeClaim, WantedSnapshot};
use jiff::Timestamp;
use serde_json::{Value, json};

use crate::disks::import::{content_for_copy, import_name};
use crate::disks::snapshots::{claim_name, is_same_copy};
use crate::key::{Key, SNAPSHOT, SNAPSHOT_CONTENT, VOLUME, kind_of};
use crate::saved::body::GUARDED_VOLUME;

/// A copy of a claim's disk that the user has made.
pub(crate) struct OwnCopy<'a> {
    pub(crate) snapshot: &'a Value,
    pub(crate) content: Content<'a>,
    pub(crate) cut: Option<Timestamp>,
    /// Whether it is known to be of the old disk. Any other can be of a later claim of the same name.
    pub(crate) is_of_old_disk: bool,
}

impl OwnCopy<'_> {
    /// If a `live` snapshot with other data has its name: a content and a snapshot that give the copy another name. With
    /// `Retain`, deleting them destroys nothing.
    pub(crate) fn under_free_name(&self, live: &[Value]) -> Option<[Value; 2]> {
        let key = Key::of(self.snapshot);
        let holder = Snapshot::new(live.iter().find(|it| Key::of(it) == key && !it.is_terminating())?);
        let held = Key::new(
            SNAPSHOT_CONTENT,
            "",
            holder.bound_content().or(holder.source_content()).unwrap_or_default(),
        );
        let origin = self.content.object;
        if live.iter().any(|it| Key::of(it) == held && is_same_copy(it, origin)) {
            return None;
        }
        let renamed =
            WantedSnapshot { uid: origin.uid(), ..WantedSnapshot::of_content(&self.content, false) };
        let name = import_name(&renamed.import_prefix(), live);
        let content =
            content_for_copy(origin, json!({"name": name}), &Key::new(SNAPSHOT, &key.namespace, &name));
        let snapshot = json!({
            "apiVersion": self.snapshot.api_version(), "kind": SNAPSHOT.1,
            "metadata": {"name": name, "namespace": key.namespace},
            "spec": {"source": {"volumeSnapshotContentName": name}},
        });
        Some([content, snapshot])
    }
}

/// The snapshots, contents and volumes in the files and in the cluster.
pub(crate) struct Storage<'a> {
    saved: Vec<&'a Value>,
    live: &'a [Value],
    copies: Copies<'a>,
}

impl<'a> Storage<'a> {
    pub(crate) fn new(saved: Vec<&'a Value>, live: &'a [Value]) -> Storage<'a> {
        let copies = Copies::new(live.iter().chain(saved.iter().copied()));
        Storage { saved, live, copies }
    }

    /// The newest copy of a saved claim whose disk is gone.
    pub(crate) fn last_copy(&self, claim: &Value) -> Option<OwnCopy<'a>> {
        let volume = VolumeClaim::new(claim).volume.filter(|_| VolumeClaim::new(claim).was_bound())?;
        let live_volumes = Vec::from_iter(self.live.iter().filter(|object| kind_of(object) == VOLUME));
        let saved_volume = self.saved.iter().copied().find(|it| kind_of(it) == VOLUME && it.name() == volume);
        if live_volumes.iter().any(|live| live.name() == volume) || self.has_retained_volume(volume) {
            return None;
        }
        let mut found = Vec::new();
        let objects = self.live.iter().chain(self.saved.iter().copied());
        for snapshot in objects.filter(|object| is_own_snapshot_of(object, claim)) {
            let name = Snapshot::new(snapshot).bound_content().unwrap_or_default();
            let (Some(content), Some(copy)) = (self.copies.content(name), self.copies.copy_of(name)) else {
                continue;
            };
            let is_live = self.live.iter().any(|it| it.uid() == snapshot.uid() && !it.is_terminating());
            let is_saved = self.saved.iter().any(|it| it.uid() == snapshot.uid());
            let is_available = is_live || is_saved && content.view().is_retained();
            // A later claim of the same name can have snapshots too, of a disk without the old data.
            let disk = copy.source_disk();
            let is_of_live_disk =
                live_volumes.iter().any(|it| disk == Some(it.text("spec.csi.volumeHandle")));
            if is_available && content.view().is_ready() && !is_of_live_disk {
                let is_of_old_disk =
                    is_saved || disk.is_some_and(|disk| is_disk_of(disk, volume, saved_volume));
                found.push(OwnCopy { snapshot, content, cut: copy.cut_time(), is_of_old_disk });
            }
        }
        found.into_iter().max_by_key(|copy| (copy.is_of_old_disk, copy.cut))
    }

    /// Whether the files have the volume of this name, and its disk has stayed.
    fn has_retained_volume(&self, name: &str) -> bool {
        let named = self.saved.iter().filter(|object| kind_of(object) == VOLUME && object.name() == name);
        named
            .map(|it| Volume::new(it))
            .any(|volume| !volume.policy.destroys_data() && !volume.was_retained_late())
    }
}

/// Whether `disk` is the ID of the disk of the volume `name`. Many drivers end the ID with that name.
pub(crate) fn is_disk_of(disk: &str, name: &str, saved_volume: Option<&Value>) -> bool {
    let handle = saved_volume.and_then(|volume| volume["spec"]["csi"]["volumeHandle"].as_str());
    Some(disk) == handle || disk.ends_with(name)
}

fn is_own_snapshot_of(object: &Value, claim: &Value) -> bool {
    kind_of(object) == SNAPSHOT
        && object.annotation(GUARDED_VOLUME).is_none()
        && object.namespace() == claim.namespace()
        && claim_name(object) == Some(claim.name())
        && claim.created_s() <= object.created_s()
}
