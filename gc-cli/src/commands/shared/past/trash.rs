//! Reads the trash of gc-daemon, from its port or its directory.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::process::Stdio;

use gc_trash::{Entry, FORMAT, Index, Segment};
use gc_trash_store::{Error, PrivateKey, read_index, read_segment};
use gc_undo::{Records, Replay};
use serde_json::Value;

use crate::cluster::Cluster;
use crate::cluster::connection::Connection;
use crate::cluster::daemon::{self, Daemon};
use crate::cluster::port_forward::{self, PortForward};
use crate::output::failure::Failure;
use crate::output::json::time;
use crate::output::style::Style;

/// The label `app.kubernetes.io/name` of an instance that runs only the trash.
const POD_LABEL: &str = "gc-daemon-trash";

enum Source {
    Directory(PathBuf),
    Daemon(Daemon),
}

pub(crate) struct Trash {
    source: Source,
    index: Index,
    key: PrivateKey,
}

/// A part of the trash.
pub(crate) struct Window {
    /// The namespaces, besides the cluster-scoped objects. `None` for all.
    pub(crate) namespaces: Option<BTreeSet<String>>,
    pub(crate) from_s: i64,
    pub(crate) to_s: i64,
}

impl Window {
    fn has_bucket(&self, bucket: &str) -> bool {
        bucket.contains('.') || self.namespaces.as_ref().is_none_or(|namespaces| namespaces.contains(bucket))
    }
}

impl Trash {
    /// `place` is a directory or a URL. Without it, the result is `None` if no trash is found in the cluster.
    pub(crate) fn open(
        cluster: &Cluster,
        connection: &Connection,
        place: Option<&str>,
        key_file: Option<&Path>,
    ) -> Result<Option<Trash>, Failure> {
        let source = match place {
            Some(url) if url.contains("://") => Source::Daemon(Daemon::of_flag("--trash", url)?),
            Some(directory) => Source::Directory(directory.into()),
            None => match find(cluster, connection)? {
                Some(daemon) => Source::Daemon(daemon),
                None => return Ok(None),
            },
        };
        let index: Index = match &source {
            Source::Directory(directory) => read_index(directory).map_err(Failure::of)?,
            Source::Daemon(daemon) if daemon.flag("trash-dir").is_some_and(|it| it.is_empty()) => {
                return Err(Failure::new("this gc-daemon runs without --trash-dir"));
            }
            Source::Daemon(daemon) => daemon.get("/debug/trash")?,
        };
        if FORMAT < index.state.format {
            return Err(Failure::of(Error::Format(index.state.format.into())));
        }
        let key = key_file.map_or_else(|| key_of_secret(cluster, &index.state.key_secret), key_of_file)?;
        Ok(Some(Trash { source, index, key }))
    }

    pub(super) fn records(&self, resource: &str) -> bool {
        self.index.state.cursors.contains_key(resource)
    }

    pub(crate) fn since_s(&self) -> i64 {
        self.index.state.since_s
    }

    /// Reads the newest files of a window, up to `bytes_max`. Returns the wanted objects, and a sentence for each part
    /// that was not read.
    pub(crate) fn read(
        &self,
        window: &Window,
        bytes_max: u64,
        is_wanted: &dyn Fn(&Value) -> bool,
        style: &Style,
    ) -> (Records, Vec<String>) {
        let is_inside = |it: &&Segment| {
            window.has_bucket(&it.bucket) && window.from_s <= it.end_s() && it.started_s <= window.to_s
        };
        let (segments, mut bytes) = (Vec::from_iter(self.index.segments.iter().filter(is_inside)), 0);
        let skipped = segments.iter().rposition(|segment| {
            bytes += segment.bytes;
            bytes_max < bytes
        });
        let (mut replay, mut unread) = (Replay::default(), BTreeSet::new());
        for name in segments[skipped.map_or(0, |index| index + 1)..].iter().map(|segment| segment.file_name())
        {
            let frames: Option<Vec<String>> = match &self.source {
                Source::Directory(directory) => read_segment(directory, &name).ok(),
                Source::Daemon(daemon) => daemon.get(&daemon::path("/debug/trash", &[("file", &name)])).ok(),
            };
            let failed = frames
                .map(|all| all.iter().filter(|it| self.replay(it, is_wanted, &mut replay).is_none()).count());
            unread.extend((failed != Some(0)).then_some(name));
        }
        let cut = skipped.map(|index| {
            let since = time(segments[index].started_s);
            format!("The files of the trash that begin by {since} were not read; to read all, name a type or add --since.")
        });
        let damage = (!unread.is_empty()).then(|| {
            format!(
                "Files of the trash are unavailable, damaged, or encrypted for another key: {}.",
                style.list(&unread)
            )
        });
        (replay.finish().0, cut.into_iter().chain(damage).collect())
    }

    fn replay(&self, frame: &str, is_wanted: &dyn Fn(&Value) -> bool, replay: &mut Replay) -> Option<()> {
        for line in self.key.open(frame)?.split_inclusive(|byte| *byte == b'\n') {
            let entry: Entry<'_> = serde_json::from_slice(line).ok()?;
            let object: Value = serde_json::from_str(entry.object.get()).ok()?;
            if is_wanted(&object) {
                replay.apply_trashed(entry.kind, &object, (entry.after_s, entry.time_s));
            }
        }
        Some(())
    }

    /// A sentence for each of the newest gaps in a window.
    pub(crate) fn gaps(&self, window: &Window, now_s: i64, style: &Style) -> Vec<String> {
        let mut gaps = self.index.state.all_gaps(now_s);
        gaps.retain(|gap| {
            gap.overlaps(window.from_s, window.to_s)
                && (gap.buckets.is_empty() || gap.buckets.iter().any(|it| window.has_bucket(it)))
        });
        let hidden = gaps.len().saturating_sub(style.shown_max());
        let sentences = gaps[hidden..].iter().map(|gap| {
            let names = |word: &str, names: &BTreeSet<String>| match names.is_empty() {
                true => String::new(),
                false => format!(" {word} {}", style.list(names)),
            };
            let what = names("of", &gap.resources) + &names("in", &gap.buckets);
            format!(
                "The trash may lack deletions{what} from {} to {}, because {}.",
                time(gap.from_s),
                time(gap.to_s),
                gap.reason
            )
        });
        sentences.chain((0 < hidden).then(|| format!("-o wide shows {hidden} earlier gaps."))).collect()
    }
}

fn find(cluster: &Cluster, connection: &Connection) -> Result<Option<Daemon>, Failure> {
    if let Ok(pod) = port_forward::find_labelled(cluster, connection, POD_LABEL) {
        return Daemon::behind(PortForward::to(&pod, connection, 0, Stdio::inherit()).map_err(Failure::of)?)
            .map(Some);
    }
    Ok(Daemon::reach_quietly(cluster, connection)
        .filter(|daemon| daemon.flag("trash-dir").is_some_and(|it| !it.is_empty())))
}

fn key_of_secret(cluster: &Cluster, secret: &str) -> Result<PrivateKey, Failure> {
    let failure = || {
        Failure::new(format!("cannot read its key from the Secret {secret}"))
            .hint("ask an administrator, or name a copy with --trash-key")
    };
    let (resource, (namespace, name)) =
        cluster.built_in("", "secrets").zip(secret.split_once('/')).ok_or_else(failure)?;
    let secret =
        cluster.client.read_object(resource, namespace, name).map_err(|error| failure().because(error))?;
    PrivateKey::of_secret(&secret).ok_or_else(failure)
}

fn key_of_file(path: &Path) -> Result<PrivateKey, Failure> {
    let failure = || Failure::new(format!("--trash-key {}", path.display()));
    let mut bytes = std::fs::read(path).map_err(|error| failure().because(error))?;
    // PowerShell writes a byte order mark and UTF-16.
    bytes.retain(u8::is_ascii_graphic);
    PrivateKey::parse(&String::from_utf8_lossy(&bytes)).ok_or_else(|| {
        failure()
            .because("this is not a key")
            .hint("save the output of: kubectl get secret NAME -o jsonpath={.data.key}")
    })
}
