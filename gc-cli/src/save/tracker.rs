//! Keeps the file of a deletion up to date, so that it has each object as it was when its deletion began.
//!
//! Most objects get no request from the command, and go with an owner or a namespace at some later time. So the objects
//! are read again and again, and the watch cache tells what has happened between the last read and the deletion.

use std::collections::{BTreeMap, BTreeSet};
use std::hash::{DefaultHasher, Hash, Hasher};
use std::path::PathBuf;
use std::sync::Mutex;
use std::time::Duration;

use gc_api::json::Json;
use gc_api::{ObjectExt, Target};
use gc_client::Error;
use gc_graph::Uid;
use gc_past::{Place, current_version, last_intact};
use gc_read::{read_metadata, read_objects};
use gc_restore::file;
use gc_threads::{Instant, lock};
use gc_undo::{Record, is_being_deleted, version_of};
use serde_json::Value;

use super::{cannot_write, document, name_of, sibling, write};
use crate::cluster::{Cluster, map_in_parallel};
use crate::output::failure::Failure;

/// The shortest time between two reads while the command waits.
const PAUSE_MIN: Duration = Duration::from_secs(1);
/// With many objects, the pause is this many times as long as the read.
const PAUSE_PER_READ: u32 = 4;

/// One object in the file.
pub(super) struct Entry {
    pub(super) document: String,
    /// `None` if the document is final.
    tracked: Option<Tracked>,
    /// The document that was saved first, if the content has changed since.
    first: Option<String>,
}

/// An object whose deletion is planned, and was not seen to begin.
struct Tracked {
    uid: Uid,
    target: Target,
    resource_version: String,
    /// See [`content_hash`].
    content: Option<u64>,
    owners: Vec<Value>,
    /// A version of the server from before the last read.
    read_after: Option<u64>,
}

impl Entry {
    pub(super) fn fixed(object: Value) -> Result<Entry, Failure> {
        Ok(Entry { document: document(object)?, tracked: None, first: None })
    }

    /// `read_after` is the result of [`server_version`] before the object was read.
    pub(super) fn tracked(object: Value, target: Target, read_after: Option<u64>) -> Result<Entry, Failure> {
        let tracked = (!is_being_deleted(&object)).then(|| Tracked {
            uid: object.graph_uid(),
            target,
            resource_version: object.resource_version().into(),
            content: content_hash(&object),
            owners: object.owners().to_vec(),
            read_after,
        });
        Ok(Entry { tracked, ..Entry::fixed(object)? })
    }
}

/// What a read has shown of a tracked object.
enum Seen {
    Unchanged,
    Changed(Value),
    /// It is gone or terminating.
    Deleted,
}

/// The result of [`Tracker::refresh`].
#[derive(Default)]
pub(crate) struct Refreshed {
    /// The names of the objects whose content has changed for the first time.
    pub(crate) edited: Vec<String>,
    /// The objects that could not be read.
    pub(crate) unread: Vec<Unread>,
}

pub(crate) struct Unread {
    pub(crate) uid: Uid,
    pub(crate) name: String,
    pub(crate) error: Error,
}

pub(crate) struct Tracker {
    path: PathBuf,
    header: String,
    entries: Vec<Entry>,
    /// The UIDs of the objects that go.
    doomed: BTreeSet<Uid>,
    /// The namespaces among them whose deletion has begun.
    deleted_namespaces: BTreeSet<String>,
    /// The file with the first versions of the edited objects.
    first_path: Option<PathBuf>,
    is_written: bool,
    due: Instant,
}

impl Tracker {
    /// The file at `path` has `header` and the `entries`.
    pub(super) fn new(path: PathBuf, header: String, entries: Vec<Entry>, doomed: BTreeSet<Uid>) -> Tracker {
        Tracker {
            path,
            header,
            entries,
            doomed,
            deleted_namespaces: BTreeSet::new(),
            first_path: None,
            is_written: true,
            due: Instant::now() + PAUSE_MIN,
        }
    }

    /// Whether a command that waits should call [`Tracker::refresh`] now.
    pub(crate) fn is_due(&self) -> bool {
        self.due <= Instant::now()
    }

    /// The file that has the edited objects as they were saved first.
    pub(crate) fn first_path(&self) -> Option<&PathBuf> {
        self.first_path.as_ref()
    }

    /// Reads the objects again, and replaces the file in one step if one has changed. Fails if it cannot be written.
    pub(crate) fn refresh(&mut self, cluster: &Cluster) -> Result<Refreshed, Failure> {
        let start = Instant::now();
        let mut refreshed = Refreshed::default();
        let (changed, deleted) = self.read(cluster, &mut refreshed.unread);
        let deleted_versions = self.last_versions(cluster, &deleted);
        let namespaces = deleted.iter().filter_map(|index| self.entries[*index].tracked.as_ref());
        let namespaces = namespaces.filter(|it| it.target.resource.to_string() == "namespaces");
        self.deleted_namespaces.extend(namespaces.map(|it| it.target.name.clone()));
        for (index, object) in changed.into_iter().chain(deleted_versions) {
            refreshed.edited.extend(self.update(index, object)?);
        }
        for index in deleted {
            self.entries[index].tracked = None;
        }
        self.due = Instant::now() + PAUSE_MIN.max(PAUSE_PER_READ * start.elapsed());
        self.write()?;
        Ok(refreshed)
    }

    /// Returns the new versions of intact objects, and the objects whose deletion has begun, by their positions.
    fn read(&mut self, cluster: &Cluster, unread: &mut Vec<Unread>) -> (BTreeMap<usize, Value>, Vec<usize>) {
        let entries = self.entries.iter_mut().enumerate();
        let tracked = Vec::from_iter(entries.filter_map(|(index, it)| Some((index, it.tracked.as_mut()?))));
        let targets = Vec::from_iter(tracked.iter().map(|(_, it)| it.target.clone()));
        let read_after = server_version(cluster, &targets);
        let reads = read_changes(cluster, &Vec::from_iter(tracked.iter().map(|(_, it)| &**it)));
        let mut changed = BTreeMap::new();
        let mut deleted = Vec::new();
        for ((index, known), read) in tracked.into_iter().zip(reads) {
            match read {
                Ok(Seen::Unchanged) => known.read_after = read_after.or(known.read_after),
                Ok(Seen::Changed(object)) => {
                    known.read_after = read_after.or(known.read_after);
                    changed.insert(index, object);
                }
                Ok(Seen::Deleted) => deleted.push(index),
                Err(error) => {
                    unread.push(Unread { uid: known.uid.clone(), name: name_of(&known.target), error });
                }
            }
        }
        (changed, deleted)
    }

    /// The versions that the `deleted` objects got between their last read and their deletion.
    fn last_versions(&self, cluster: &Cluster, deleted: &[usize]) -> BTreeMap<usize, Value> {
        let mut places: BTreeMap<String, Vec<(usize, &Tracked)>> = BTreeMap::new();
        for &index in deleted {
            let Some(tracked) = &self.entries[index].tracked else { continue };
            let Target { resource, namespace, .. } = &tracked.target;
            places.entry(resource.path(namespace, "")).or_default().push((index, tracked));
        }
        let versions = Mutex::new(BTreeMap::new());
        map_in_parallel(places.into_values().collect(), |group| {
            let Some((_, Tracked { target, .. })) = group.first() else { return };
            let Some(from) = group.iter().filter_map(|(_, it)| it.read_after).min() else { return };
            let positions = BTreeMap::from_iter(group.iter().map(|(index, it)| (it.uid.to_string(), *index)));
            let place = Place::new(&target.resource, &target.namespace);
            for object in last_intact(&**cluster.reader(), place, from, positions.keys().cloned().collect()) {
                let index = positions.get(object.uid());
                lock(&versions).extend(index.map(|index| (*index, object)));
            }
        });
        std::mem::take(&mut *lock(&versions))
    }

    /// Takes a later version of an object. Returns its name if its content has changed for the first time.
    fn update(&mut self, index: usize, mut object: Value) -> Result<Option<String>, Failure> {
        let entry = &mut self.entries[index];
        let Some(tracked) = entry.tracked.as_mut() else { return Ok(None) };
        // A watch that was cut off can end with a version from before the last read.
        if tracked.resource_version.parse().is_ok_and(|known: u64| version_of(&object) <= known) {
            return Ok(None);
        }
        let content = content_hash(&object);
        let is_edited = content != tracked.content;
        // A namespace loses its pods first. What their controllers and elections then record is part of the deletion.
        if !is_edited && self.deleted_namespaces.contains(object.namespace()) {
            return Ok(None);
        }
        // So is the removal of a reference to a deleted owner.
        let owners = tracked.owners.iter().filter(|it| self.doomed.contains(&Uid::new(it.text("uid"))));
        file::keep_references(&mut object, owners);
        let owners = object.owners().to_vec();
        let resource_version = object.resource_version().to_owned();
        let earlier = std::mem::replace(&mut entry.document, document(object)?);
        tracked.owners = owners;
        tracked.resource_version = resource_version;
        tracked.content = content;
        self.is_written = false;
        if !is_edited || entry.first.is_some() {
            return Ok(None);
        }
        entry.first = Some(earlier);
        Ok(Some(name_of(&tracked.target)))
    }

    fn write(&mut self) -> Result<(), Failure> {
        if self.is_written {
            return Ok(());
        }
        // A finalizer or a hook can empty an object before it goes, so the content that the user saw is kept too.
        let firsts = Vec::from_iter(self.entries.iter().filter_map(|entry| entry.first.as_deref()));
        if !firsts.is_empty() {
            let header = file::header("the first versions of objects that changed during a deletion");
            let parts = [header.as_str()].into_iter().chain(firsts);
            match &self.first_path {
                Some(path) => write::replace(path, parts).map_err(|error| cannot_write(path, error))?,
                None => {
                    let wanted = sibling(&self.path, "earlier", "yaml");
                    let path = write::write_new(&wanted, parts).map_err(|it| cannot_write(&wanted, it))?;
                    self.first_path = Some(path);
                }
            }
        }
        let documents = self.entries.iter().map(|entry| entry.document.as_str());
        write::replace(&self.path, [self.header.as_str()].into_iter().chain(documents))
            .map_err(|error| cannot_write(&self.path, error))?;
        self.is_written = true;
        Ok(())
    }
}

/// Reads the metadata of all objects, and the content of only those that have changed.
fn read_changes(cluster: &Cluster, tracked: &[&Tracked]) -> Vec<Result<Seen, Error>> {
    let targets = Vec::from_iter(tracked.iter().map(|it| it.target.clone()));
    let mut seen = Vec::new();
    let mut changed = Vec::new();
    for (known, read) in tracked.iter().zip(read_metadata(cluster, &targets)) {
        let intact = read.map(|meta| meta.filter(|it| Uid::new(&it.uid) == known.uid && !it.being_deleted));
        if matches!(&intact, Ok(Some(meta)) if meta.resource_version != known.resource_version) {
            changed.push(seen.len());
        }
        seen.push(intact.map(|meta| if meta.is_some() { Seen::Unchanged } else { Seen::Deleted }));
    }
    let targets = Vec::from_iter(changed.iter().map(|position| targets[*position].clone()));
    let reads = read_objects(cluster, &targets, |index, object| {
        let is_intact = object.graph_uid() == tracked[changed[index]].uid && !is_being_deleted(&object);
        is_intact.then_some(object)
    });
    for (position, read) in changed.into_iter().zip(reads) {
        seen[position] = read.map(|object| object.map_or(Seen::Deleted, Seen::Changed));
    }
    seen
}

/// The present version of the server, if `targets` are any and the user may list something.
pub(super) fn server_version(cluster: &Cluster, targets: &[Target]) -> Option<u64> {
    let home = targets.iter().map(|target| &target.namespace).max()?;
    let home = if home.is_empty() { &cluster.namespace } else { home };
    let read = current_version(&**cluster.reader(), &cluster.discovery.resources, home);
    cluster.outcome(&"the current version", read).for_advice().map(|(version, _)| version)
}

/// A hash of everything but the metadata and the status. `None` for an object that a controller derives from others.
fn content_hash(object: &Value) -> Option<u64> {
    if Record::listed(object, 0).is_routine {
        return None;
    }
    let mut hasher = DefaultHasher::new();
    let fields =
        object.as_object()?.iter().filter(|(name, _)| !matches!(name.as_str(), "metadata" | "status"));
    BTreeMap::from_iter(fields).hash(&mut hasher);
    Some(hasher.finish())
}
