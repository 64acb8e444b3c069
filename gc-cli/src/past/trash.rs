//! Reads the trash of gc-daemon, from its port or its directory.

mod find;
mod key;
mod reading;
mod source;

use std::collections::BTreeSet;
use std::path::Path;

use gc_trash::{FORMAT, Query, State};
use gc_trash_store::{Error, PrivateKey};
use gc_undo::Records;
use serde_json::Value;

use self::reading::Reading;
use self::source::Source;
use crate::cluster::Cluster;
use crate::cluster::connection::Connection;
use crate::cluster::daemon::Daemon;
use crate::output::failure::Failure;
use crate::output::json::time;
use crate::output::style::Style;

/// A window is read with this much more at each end. An entry reaches the disk a little after its event, and the first
/// entry of a slow deletion has more of the object than the last.
const MARGIN_S: i64 = 120;

pub(crate) struct Trash {
    source: Source,
    state: State,
    key: PrivateKey,
}

/// A part of the trash.
#[derive(Clone)]
pub(crate) struct Window {
    /// The namespaces, besides the cluster-scoped objects. `None` for all.
    pub(crate) namespaces: Option<BTreeSet<String>>,
    pub(crate) from_s: i64,
    pub(crate) to_s: i64,
    /// A wanted object has one of these [words](gc_trash::Entry::words). Empty for all objects.
    pub(crate) words: BTreeSet<String>,
}

impl Window {
    fn query(&self) -> Query {
        let mut query = Query::new(self.from_s.saturating_sub(MARGIN_S), self.to_s.saturating_add(MARGIN_S));
        query.namespaces.clone_from(&self.namespaces);
        query
    }
}

impl Trash {
    /// `place` is a directory or a URL. Without it, the result is `None` if nothing in the cluster points to a trash.
    pub(crate) fn open(
        cluster: &Cluster,
        connection: &Connection,
        place: Option<&str>,
        key_file: Option<&Path>,
    ) -> Result<Option<Trash>, Failure> {
        let (source, state) = match place {
            Some(url) if url.contains("://") => Source::of_daemon(Daemon::of_flag("--trash", url)?)?,
            Some(directory) => Source::of_directory(directory.as_ref())?,
            None => match find::find(cluster, connection)? {
                Some(daemon) => Source::of_daemon(daemon)?,
                None => return Ok(None),
            },
        };
        if FORMAT < state.format {
            return Err(Failure::of(Error::Format(state.format.into())));
        }
        let key = match key_file {
            Some(path) => key::of_file(path)?,
            None => key::of_secret(cluster, &state.key_secret)?,
        };
        Ok(Some(Trash { source, state, key }))
    }

    pub(super) fn records(&self, resource: &str) -> bool {
        self.state.cursors.contains_key(resource)
    }

    pub(crate) fn since_s(&self) -> i64 {
        self.state.since_s
    }

    /// Reads a window from its end, until the wanted objects have about `bytes_max` of JSON. Returns them, and a
    /// sentence for each part that was not read.
    pub(crate) fn read(
        &self,
        window: &Window,
        bytes_max: u64,
        is_wanted: &dyn Fn(&Value) -> bool,
        style: &Style,
    ) -> (Records, Vec<String>) {
        let public = self.key.public();
        let mut query = window.query();
        query.key = public.id();
        query.tags = public.tags(&window.words);
        let mut reading = Reading::new(&self.key, query, &window.words, bytes_max, is_wanted);
        reading.run(&self.source);
        let sentences = reading.sentences(style);
        (reading.into_records(), sentences)
    }

    /// A sentence for each of the newest gaps in a window.
    pub(crate) fn gaps(&self, window: &Window, now_s: i64, style: &Style) -> Vec<String> {
        let mut gaps = self.state.all_gaps(now_s);
        let query = window.query();
        gaps.retain(|gap| {
            gap.overlaps(window.from_s, window.to_s)
                && (gap.buckets.is_empty() || gap.buckets.iter().any(|it| query.has_bucket(it)))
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
