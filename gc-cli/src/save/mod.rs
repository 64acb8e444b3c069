//! Saves objects to a file that `restore` reads.

mod place;
mod tracker;
mod write;

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use gc_api::{ObjectExt, Target, shell_word};
use gc_client::ApiResource;
use gc_graph::Uid;
use gc_print::{Block, Command, Document};
use gc_read::read_objects;
use gc_restore::file;
use gc_volumes::keys;
use serde_json::Value;

use self::tracker::{Entry, server_version};
pub(crate) use self::tracker::{Tracker, Unread};
pub(crate) use self::write::create_private;
use crate::cluster::{Cluster, ClusterView};
use crate::output::failure::Failure;
use crate::output::{json, text};

/// A file that is complete on disk.
pub(crate) struct Saved {
    pub(crate) path: PathBuf,
    /// The number of objects in the file that are about to be deleted.
    pub(crate) count: usize,
    /// The number of objects in the file that only lose an owner.
    survivors: usize,
    /// The number of claims and volumes in the file that are expected to stay.
    precautions: usize,
    secrets: usize,
    /// The file that had the wanted name already.
    earlier: Option<PathBuf>,
}

impl Saved {
    pub(crate) fn undo_command(&self) -> Command {
        Command::plugin("restore -f").word(&self.path.to_string_lossy())
    }

    /// The path of a file that belongs to this one, such as `saved-nearby.yaml` for `saved.yaml`.
    pub(crate) fn sibling(&self, suffix: &str, extension: &str) -> PathBuf {
        sibling(&self.path, suffix, extension)
    }

    pub(crate) fn has_secrets(&self) -> bool {
        0 < self.secrets
    }

    /// Replaces the contents in one step. If that fails, the file stays as it was.
    pub(crate) fn rewrite(
        &mut self,
        cluster: &Cluster,
        objects: impl Iterator<Item = Value>,
    ) -> Result<(), Failure> {
        let new = save_copies(cluster, objects, Some(&self.path))?;
        let is_renamed = std::fs::rename(&new.path, &self.path).is_ok();
        *self = if is_renamed { Saved { path: self.path.clone(), ..new } } else { new };
        Ok(())
    }

    pub(crate) fn to_json(&self) -> Value {
        serde_json::json!({"file": self.path.display().to_string(), "count": self.count})
    }

    /// Two sentences about the file and its contents.
    pub(crate) fn summary(&self) -> String {
        let path = self.path.display().to_string();
        let objects = text::objects(self.count);
        let objects = match self.survivors {
            0 => objects,
            1 => format!("{objects}, and 1 that only loses an owner,"),
            count => format!("{objects}, and {count} that only lose an owner,"),
        };
        let kept = if 0 < self.precautions { ", with the kept volumes and their claims" } else { "" };
        let secrets = match self.secrets {
            0 => "no Secrets".into(),
            1 => "1 Secret, not encrypted,".into(),
            count => format!("{count} Secrets, not encrypted,"),
        };
        format!("Saved {objects} in {path}{kept}. The file has {secrets} and no data of volumes.")
    }

    /// Like [`Saved::summary`], if a command with the path follows.
    pub(crate) fn short_summary(&self) -> String {
        let secrets = if self.has_secrets() { ", with unencrypted Secrets" } else { "" };
        format!("Saved {}{secrets}.", text::objects(self.count))
    }

    /// What the user of `delete` has to know about the file.
    pub(crate) fn notice(&self) -> Document {
        // Nothing in the cluster shows for certain whether this run continues another.
        let example =
            self.earlier.as_ref().map(|it| format!(", such as -f {}", shell_word(&it.display().to_string())));
        let example = example.unwrap_or_default();
        let mut notice = Document::default();
        notice.paragraph("", "", &self.summary());
        notice.push(Block::Instruction("To undo this run:".into(), self.undo_command()));
        notice.paragraph(
            "",
            "",
            &format!("If earlier runs have deleted a part, add their files too{example}."),
        );
        notice
    }
}

/// See [`Saved::sibling`].
pub(crate) fn sibling(path: &Path, suffix: &str, extension: &str) -> PathBuf {
    let stem = path.file_stem().unwrap_or_default().to_string_lossy();
    let dot = if extension.is_empty() { "" } else { "." };
    path.with_file_name(format!("{stem}-{suffix}{dot}{extension}"))
}

/// Saves those of `objects` that still exist. They must be in the inventory. Dependents that outlive them are saved too,
/// if they can be read, so that a restore can give them their owners back.
/// `copies` are saved as they are, in place of the objects with their UIDs. The tracker keeps the others up to date.
///
/// `path` is a file or a directory; [`place`] has the default. No file is overwritten.
pub(crate) fn save(
    cluster: &mut ClusterView,
    objects: &[Uid],
    mut copies: Vec<Value>,
    path: Option<&Path>,
) -> Result<(Saved, Tracker), Failure> {
    let deleted: BTreeSet<Uid> = objects.iter().cloned().collect();
    // The copy of a claim that goes has no mark, so the claim is tracked like any other object.
    copies.retain(|copy| {
        let is_plain = copy.is("", "PersistentVolumeClaim") && copy.annotation(keys::PRECAUTION).is_none();
        !(is_plain && deleted.contains(&copy.graph_uid()))
    });
    let copied: BTreeSet<Uid> = copies.iter().map(Value::graph_uid).collect();
    let wanted = &deleted | &direct_dependents(cluster, &deleted);
    let (uids, mut targets) = locate(cluster, &(&wanted - &copied))?;
    use_stored_versions(cluster, &mut targets).map_err(not_saved)?;
    let read_after = server_version(cluster, &targets);
    let reads = read_objects(cluster, &targets, |index, object| {
        if object.graph_uid() != uids[index] {
            None
        } else if deleted.contains(&uids[index]) {
            Some(Entry::tracked(object, targets[index].clone(), read_after))
        } else {
            Some(Entry::fixed(object))
        }
    });
    let (mut entries, mut count, mut secrets) = (Vec::new(), 0, 0);
    for ((uid, target), read) in uids.iter().zip(&targets).zip(reads) {
        let entry = match read {
            Ok(Some(entry)) => entry.map_err(not_saved)?,
            Err(error) if deleted.contains(uid) => {
                return Err(not_saved(
                    Failure::new(format!("cannot read {}", name_of(target))).because(error),
                ));
            }
            Ok(None) | Err(_) => continue,
        };
        count += usize::from(deleted.contains(uid));
        secrets += usize::from(target.resource.to_string() == "secrets");
        entries.push(entry);
    }
    let (survivors, precautions) = (entries.len() - count, copied.difference(&deleted).count());
    count += copied.len() - precautions;
    for copy in copies {
        entries.push(Entry::fixed(copy).map_err(not_saved)?);
    }
    let header = header(cluster, file::BEFORE_DELETION);
    let documents = entries.iter().map(|entry| entry.document.as_str());
    let (wanted, path) = write_file(cluster, &header, documents, path).map_err(not_saved)?;
    let tracker = Tracker::new(path.clone(), header, entries, deleted);
    let earlier = (path != wanted).then_some(wanted);
    Ok((Saved { path, count, survivors, precautions, secrets, earlier }, tracker))
}

/// See [`Cluster::use_stored_versions`].
fn use_stored_versions(cluster: &Cluster, targets: &mut [Target]) -> Result<(), Failure> {
    let listed: BTreeMap<String, &ApiResource> =
        targets.iter().map(|target| (target.resource.to_string(), &*target.resource)).collect();
    let mut resources = Vec::from_iter(listed.into_values().cloned());
    cluster.use_stored_versions(&mut resources).needed()?;
    let stored = BTreeMap::from_iter(resources.into_iter().map(|it| (it.to_string(), Arc::new(it))));
    for target in targets {
        if let Some(resource) = stored.get(&target.resource.to_string()) {
            target.resource = Arc::clone(resource);
        }
    }
    Ok(())
}

/// Saves whole objects as they are. `path` is as for [`save`].
pub(crate) fn save_copies(
    cluster: &Cluster,
    objects: impl Iterator<Item = Value>,
    path: Option<&Path>,
) -> Result<Saved, Failure> {
    let mut secrets = 0;
    let objects =
        objects.inspect(|it| secrets += usize::from(it["apiVersion"] == "v1" && it["kind"] == "Secret"));
    let documents: Vec<String> = objects.map(document).collect::<Result<_, _>>()?;
    let (_, path) = write_file(cluster, &header(cluster, ""), documents.iter().map(String::as_str), path)
        .map_err(|failure| failure.hint("name another file or directory with --save"))?;
    Ok(Saved { path, count: documents.len(), survivors: 0, precautions: 0, secrets, earlier: None })
}

fn document(object: Value) -> Result<String, Failure> {
    let name = object.reference().type_and_name();
    file::document(object)
        .map_err(|error| Failure::new(format!("cannot write {name} as YAML")).because(error))
}

fn header(cluster: &Cluster, occasion: &str) -> String {
    file::header(&format!("{}, {}{occasion}", json::time(cluster.now_s()), cluster.server))
}

/// Returns the wanted name of the file, and the one that it has.
fn write_file<'a>(
    cluster: &Cluster,
    header: &'a str,
    documents: impl Iterator<Item = &'a str>,
    path: Option<&Path>,
) -> Result<(PathBuf, PathBuf), Failure> {
    let name = format!("kubectl-gc-{}.yaml", json::time(cluster.now_s()).replace(':', ""));
    let wanted = match path {
        Some(path) if !path.is_dir() => path.to_owned(),
        Some(directory) => directory.join(name),
        None => place::default_directory().join(name),
    };
    match write::write_new(&wanted, [header].into_iter().chain(documents)) {
        Ok(path) => Ok((wanted, path)),
        Err(error) => Err(cannot_write(&wanted, error)),
    }
}

fn cannot_write(path: &Path, error: io::Error) -> Failure {
    Failure::new(format!("cannot write {}", path.display())).because(error)
}

fn name_of(Target { resource, namespace, name }: &Target) -> String {
    text::name(&resource.kind, &resource.api_version(), namespace, name, "")
}

fn direct_dependents(cluster: &ClusterView, owners: &BTreeSet<Uid>) -> BTreeSet<Uid> {
    let owners = owners.iter().filter_map(|uid| cluster.inventory.graph().get(uid));
    owners.flat_map(|owner| owner.dependents()).map(|dependent| dependent.uid()).collect()
}

/// The objects, sorted by namespace, resource and name.
fn locate(cluster: &ClusterView, objects: &BTreeSet<Uid>) -> Result<(Vec<Uid>, Vec<Target>), Failure> {
    let mut located = Vec::new();
    for uid in objects {
        let target = cluster.target_of(uid);
        located.push((
            uid.clone(),
            target.ok_or_else(|| {
                not_saved(Failure::new(format!("the object with the UID {uid} was not listed")))
            })?,
        ));
    }
    located.sort_by_cached_key(|(_, it)| (it.namespace.clone(), it.resource.to_string(), it.name.clone()));
    Ok(located.into_iter().unzip())
}

fn not_saved(cause: Failure) -> Failure {
    Failure::new("nothing was deleted, because the objects cannot be saved")
        .because(cause)
        .hint("to delete without saving, add --no-save")
}
