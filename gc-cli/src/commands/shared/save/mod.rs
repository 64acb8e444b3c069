//! Saves objects to a file before they are deleted.

mod read;
mod write;

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use gc_core::Target;
use gc_graph::Uid;
use gc_restore::file;
use gc_why::shell_word;

pub(crate) use self::read::read_objects;
use crate::cluster::Cluster;
use crate::output::failure::Failure;
use crate::output::{json, text};

/// A file that is complete on disk.
pub(crate) struct Saved {
    pub(crate) path: PathBuf,
    /// The number of objects in the file that are about to be deleted.
    pub(crate) count: usize,
    /// The number of objects in the file that only lose an owner.
    survivors: usize,
    secrets: usize,
    /// The file that had the wanted name already.
    earlier: Option<PathBuf>,
}

impl Saved {
    /// What the user has to know about the file, in lines that are safe for a terminal.
    pub(crate) fn notice(&self, cluster: &Cluster, program: &str) -> String {
        let path = self.path.display().to_string();
        let objects = if self.count == 1 { "1 object".into() } else { format!("{} objects", self.count) };
        let objects = match self.survivors {
            0 => objects,
            1 => format!("{objects}, and 1 that only loses an owner,"),
            count => format!("{objects}, and {count} that only lose an owner,"),
        };
        let secrets = match self.secrets {
            0 => "no Secrets".into(),
            1 => "1 Secret, not encrypted,".into(),
            count => format!("{count} Secrets, not encrypted,"),
        };
        // Nothing in the cluster shows for certain whether this run continues another.
        let example =
            self.earlier.as_ref().map(|it| format!(", such as -f {}", shell_word(&it.display().to_string())));
        let undo = format!("{program} restore -f {}{}", shell_word(&path), cluster.cluster_flags);
        let fill = |text: String| cluster.layout.fill("", "", &text);
        let lines = [
            fill(format!("Saved {objects} in {path}. The file has {secrets} and no data of volumes.")),
            cluster.layout.command("To undo this run: ", &undo),
            fill(format!(
                "If earlier runs have deleted a part, add their files too{}.",
                example.unwrap_or_default()
            )),
        ];
        lines.join("\n")
    }
}

/// Saves those of `objects` that still exist. They must be in the inventory. Dependents that outlive them are saved too,
/// if they can be read, so that a restore can give them their owners back.
///
/// `path` is a file or a directory; the default is the current directory. No file is overwritten.
pub(crate) fn save(cluster: &mut Cluster, objects: &[Uid], path: Option<&Path>) -> Result<Saved, Failure> {
    let deleted: BTreeSet<Uid> = objects.iter().cloned().collect();
    let (uids, targets) = locate(cluster, &(&deleted | &direct_dependents(cluster, &deleted)))?;
    let reads = read_objects(&cluster.client, &targets, |index, object| {
        let is_same = Uid::new(object["metadata"]["uid"].as_str().unwrap_or_default()) == uids[index];
        is_same.then(|| file::document(object))
    });
    let (mut documents, mut count, mut secrets) = (Vec::new(), 0, 0);
    for ((uid, Target { resource, namespace, name }), read) in uids.iter().zip(&targets).zip(reads) {
        let document = match read {
            Ok(Some(document)) => document,
            Err(error) if deleted.contains(uid) => {
                let name = text::name(&resource.kind, &resource.api_version(), namespace, name, "");
                return Err(not_saved(&format!("cannot read {name}: {error}")));
            }
            Ok(None) | Err(_) => continue,
        };
        count += usize::from(deleted.contains(uid));
        secrets += usize::from(resource.to_string() == "secrets");
        documents.push(document);
    }
    let time = json::time(cluster.now_s());
    let name = format!("kubectl-gc-{}.yaml", time.replace(':', ""));
    let wanted = match path {
        Some(path) if !path.is_dir() => path.to_owned(),
        directory => directory.unwrap_or(Path::new("")).join(name),
    };
    let header = file::header(&format!("{time}, {}", cluster.server));
    let parts = [&header].into_iter().chain(&documents).map(String::as_str);
    let path = write::write_new(&wanted, parts)
        .map_err(|error| not_saved(&format!("cannot write {}: {error}", wanted.display())))?;
    let earlier = (path != wanted).then_some(wanted);
    Ok(Saved { path, count, survivors: documents.len() - count, secrets, earlier })
}

fn direct_dependents(cluster: &Cluster, owners: &BTreeSet<Uid>) -> BTreeSet<Uid> {
    let owners = owners.iter().filter_map(|uid| cluster.inventory.graph().get(uid));
    owners.flat_map(|owner| owner.dependents()).map(|dependent| dependent.uid()).collect()
}

/// The objects, sorted by namespace, resource and name.
fn locate(cluster: &Cluster, objects: &BTreeSet<Uid>) -> Result<(Vec<Uid>, Vec<Target>), Failure> {
    let mut located = Vec::new();
    for uid in objects {
        let target = cluster.target_of(uid);
        located.push((
            uid.clone(),
            target.ok_or_else(|| not_saved(&format!("the object with the UID {uid} was not listed")))?,
        ));
    }
    located.sort_by_cached_key(|(_, it)| (it.namespace.clone(), it.resource.to_string(), it.name.clone()));
    Ok(located.into_iter().unzip())
}

fn not_saved(cause: &str) -> Failure {
    Failure::Other(format!(
        "nothing was deleted, because the objects cannot be saved: {cause}; to delete without saving, add --no-save"
    ))
}
