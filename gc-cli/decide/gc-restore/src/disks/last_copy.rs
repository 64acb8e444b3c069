//! Finds the copy from which a claim without its disk can be made again.

use gc_api::ObjectExt;
use gc_api::json::Json;
use gc_claims::{Content, Copies, Snapshot, StoredCopy, VolumeClaim, WantedSnapshot};
use gc_volumes::Volume;
use jiff::Timestamp;
use serde_json::{Value, json};

use crate::disks::import::{content_for_copy, import_name};
use crate::disks::snapshots::{claim_name, is_same_copy};
use crate::key::{Key, SNAPSHOT, SNAPSHOT_CONTENT, VOLUME, kind_of};
use crate::saved::body::GUARDED_VOLUME;

/// A copy of a claim's disk that the user has made.
#[derive(Clone, Copy)]
pub(crate) struct OwnCopy<'a> {
    /// `None` if only the content is left, as after a backup with Velero.
    pub(crate) snapshot: Option<&'a Value>,
    pub(crate) content: Content<'a>,
    pub(crate) cut: Option<Timestamp>,
    /// Whether it is known to be of the old disk. Any other can be of a later claim of the same name.
    pub(crate) is_of_old_disk: bool,
}

impl OwnCopy<'_> {
    /// The object by which the user knows it.
    pub(crate) fn key(&self) -> Key {
        Key::of(self.snapshot.unwrap_or(self.content.object))
    }

    /// The name of the snapshot from which a claim in `namespace` is made, with the objects that this needs.
    pub(crate) fn source(&self, namespace: &str, live: &[Value]) -> Source {
        let origin = self.content.object;
        if let Some(snapshot) = self.snapshot.filter(|snapshot| !is_name_taken(snapshot, origin, live)) {
            return Source { snapshot: snapshot.name().into(), imports: Vec::new() };
        }
        let renamed =
            WantedSnapshot { uid: origin.uid(), ..WantedSnapshot::of_content(&self.content, false) };
        let name = import_name(&renamed.import_prefix(), live);
        let content = content_for_copy(origin, json!({"name": name}), &Key::new(SNAPSHOT, namespace, &name));
        let snapshot = json!({
            "apiVersion": origin.api_version(), "kind": SNAPSHOT.1,
            "metadata": {"name": name, "namespace": namespace},
            "spec": {"source": {"volumeSnapshotContentName": name}},
        });
        Source { snapshot: name, imports: vec![content, snapshot] }
    }
}

/// How a claim gets the data of an [`OwnCopy`].
pub(crate) struct Source {
    /// The name of the snapshot.
    pub(crate) snapshot: String,
    /// A content and a snapshot that give the copy this name, unless it has that. With `Retain`, deleting them destroys
    /// nothing.
    pub(crate) imports: Vec<Value>,
}

/// Whether a `live` snapshot with other data than that of `content` has the name of `snapshot`.
fn is_name_taken(snapshot: &Value, content: &Value, live: &[Value]) -> bool {
    let key = Key::of(snapshot);
    let Some(holder) = live.iter().find(|it| Key::of(it) == key && !it.is_terminating()) else {
        return false;
    };
    let holder = Snapshot::new(holder);
    let held = Key::new(
        SNAPSHOT_CONTENT,
        "",
        holder.bound_content().or(holder.source_content()).unwrap_or_default(),
    );
    !live.iter().any(|it| Key::of(it) == held && is_same_copy(it, content))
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

    /// The copies of a saved claim whose disk is gone. The best comes first: the newest that is known to be of that disk.
    pub(crate) fn last_copies(&self, claim: &Value) -> Vec<OwnCopy<'a>> {
        let claimed = VolumeClaim::new(claim);
        let Some(volume) = claimed.volume.filter(|_| claimed.was_bound()) else { return Vec::new() };
        if self.live_volumes().any(|live| live.name() == volume) || self.has_retained_volume(volume) {
            return Vec::new();
        }
        let saved_volume = self.saved.iter().copied().find(|it| kind_of(it) == VOLUME && it.name() == volume);
        let mut found = self.with_snapshots(claim, volume, saved_volume);
        if let Some(disk) = saved_volume.and_then(disk_of) {
            let is_new = |copy: &&StoredCopy<'a>| {
                copy.contents.iter().all(|content| found.iter().all(|it| it.content.name() != content.name()))
            };
            let others = self.copies.all().iter().filter(|copy| copy.source_disk() == Some(disk));
            let others = Vec::from_iter(others.filter(is_new).filter_map(|copy| self.without_snapshot(copy)));
            found.extend(others);
        }
        found.sort_by_key(|copy| (copy.is_of_old_disk, copy.cut));
        found.reverse();
        found
    }

    fn live_volumes(&self) -> impl Iterator<Item = &'a Value> + use<'a> {
        self.live.iter().filter(|object| kind_of(object) == VOLUME)
    }

    /// The copies of the snapshots of the claim or of its disk that exist, or that can return.
    fn with_snapshots(&self, claim: &Value, volume: &str, saved_volume: Option<&Value>) -> Vec<OwnCopy<'a>> {
        let mut found = Vec::new();
        let objects = self.live.iter().chain(self.saved.iter().copied());
        for snapshot in objects.filter(|object| is_own_snapshot_in(object, claim.namespace())) {
            let name = Snapshot::new(snapshot).bound_content().unwrap_or_default();
            let (Some(content), Some(copy)) = (self.copies.content(name), self.copies.copy_of(name)) else {
                continue;
            };
            let disk = copy.source_disk();
            let names_claim =
                claim_name(snapshot) == Some(claim.name()) && claim.created_s() <= snapshot.created_s();
            // A snapshot that has returned in an earlier rescue can be older than the claim.
            let names_disk = disk.is_some() && disk == saved_volume.and_then(disk_of);
            if !names_claim && !names_disk {
                continue;
            }
            let is_live = self.live.iter().any(|it| it.uid() == snapshot.uid() && !it.is_terminating());
            let is_saved = self.saved.iter().any(|it| it.uid() == snapshot.uid());
            let is_available = is_live || is_saved && copy.is_kept_by(&content);
            // A later claim of the same name can have snapshots too, of a disk without the old data.
            let is_of_live_disk = disk.is_some() && self.live_volumes().any(|live| disk_of(live) == disk);
            if is_available && content.view().is_ready() && !is_of_live_disk {
                let is_of_old_disk =
                    is_saved || disk.is_some_and(|disk| is_disk_of(disk, volume, saved_volume));
                found.push(OwnCopy {
                    snapshot: Some(snapshot),
                    content,
                    cut: copy.cut_time(),
                    is_of_old_disk,
                });
            }
        }
        found
    }

    /// The copy, if a live content keeps it. That of a safe point has rules of its own.
    fn without_snapshot(&self, copy: &StoredCopy<'a>) -> Option<OwnCopy<'a>> {
        let keeping = copy.contents.iter().filter(|content| {
            let is_live = self.live.iter().any(|it| it.uid() == content.object.uid() && !it.is_terminating());
            let is_safe_point = content.object.annotation(GUARDED_VOLUME).is_some();
            is_live && !is_safe_point && copy.is_kept_by(content) && content.view().is_ready()
        });
        // Later runs have to choose the same one, and not the import of this run.
        let content = *keeping.min_by_key(|content| content.object.created_s())?;
        Some(OwnCopy { snapshot: None, content, cut: copy.cut_time(), is_of_old_disk: true })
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
    Some(disk) == saved_volume.and_then(disk_of) || disk.ends_with(name)
}

fn disk_of(volume: &Value) -> Option<&str> {
    volume.at("spec.csi.volumeHandle").as_str()
}

fn is_own_snapshot_in(object: &Value, namespace: &str) -> bool {
    kind_of(object) == SNAPSHOT
        && object.annotation(GUARDED_VOLUME).is_none()
        && object.namespace() == namespace
}
