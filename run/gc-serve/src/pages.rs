//! The data that the pages show.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::{Arc, Mutex};

use gc_client::{Client, Config};
use gc_graph::{Coordinate, Uid};
use gc_telemetry::metrics::Metrics;
use gc_telemetry::sources::Sources;
use gc_threads::lock;

use crate::storage_probe::StorageProbe;

/// The number of pages that are served concurrently, not counting health checks. This is enough for a scraper and two
/// users. The limit bounds memory, because each dump of a large graph can take hundreds of megabytes.
pub(crate) const PAGES_MAX: usize = 4;

/// The effective value of each flag, by name.
pub type FlagValues = Arc<Mutex<BTreeMap<String, String>>>;

/// Converts flag values to the keys and values of an equivalent configuration file.
pub type ToConfig = fn(BTreeMap<String, String>) -> BTreeMap<String, String>;

/// The data sources from which the server renders its pages.
#[derive(Clone)]
pub struct Pages {
    /// The state, the queues, the health and the journal.
    pub(crate) sources: Sources,
    /// The metrics that `/metrics` serves.
    pub metrics: Arc<Metrics>,
    /// Renders the debug graph.
    pub(crate) graph_dot: GraphDot,
    /// The leader election Lease, if any. `/status` names it in the command that confirms a held cascade.
    pub(crate) lease: Option<Coordinate>,
    /// The current flag values, which `/flagz` and `/configz` show.
    pub flags: FlagValues,
    /// Renders `/configz`.
    pub(crate) to_config: ToConfig,
    /// True on the secure port. There the `Host` header is not checked.
    pub(crate) is_secure: bool,
    /// True in the process of `kubectl gc ui`.
    pub(crate) is_in_plugin: bool,
    /// The commit that `/statusz` names.
    pub(crate) commit: &'static str,
    /// The name of the cluster on the live page; empty if it is not known.
    pub(crate) cluster: String,
    /// The only namespace that is watched; empty for all.
    pub(crate) watched_namespace: String,
    /// Reads until when a volume is kept. Another instance may be the one that keeps it.
    pub(crate) client: Option<Client>,
    pub(crate) storage: Arc<StorageProbe>,
    /// The value of `--trash-dir`.
    pub(crate) trash: Option<PathBuf>,
}

impl Pages {
    /// Creates the pages. `lease` is the Lease of the leader election, if there is one.
    pub fn new(
        sources: Sources,
        metrics: Arc<Metrics>,
        lease: Option<Coordinate>,
        flags: FlagValues,
        to_config: ToConfig,
    ) -> Pages {
        let state = Arc::clone(&sources.state);
        let graph_dot: GraphDot = Arc::new(move |uids| lock(&state).graph().dot(uids));
        let cluster = String::new();
        Pages {
            sources,
            metrics,
            graph_dot,
            lease,
            flags,
            to_config,
            is_secure: false,
            is_in_plugin: false,
            commit: "unknown",
            cluster,
            watched_namespace: String::new(),
            client: None,
            storage: Arc::default(),
            trash: None,
        }
    }

    /// Makes the live page say until when volumes are kept, and serves the encrypted files in `directory`.
    #[must_use]
    pub fn with_trash(self, client: &Client, directory: Option<PathBuf>) -> Pages {
        Pages { client: Some(client.clone()), trash: directory, ..self }
    }

    /// Makes the live page speak of `kubectl gc ui`, and not of a gc-daemon, which the cluster may not have.
    #[must_use]
    pub fn in_plugin(self) -> Pages {
        Pages { is_in_plugin: true, ..self }
    }

    /// Makes `/statusz` name the commit that the program was built from.
    #[must_use]
    pub fn of_commit(self, commit: &'static str) -> Pages {
        Pages { commit, ..self }
    }

    /// Makes the live page name the cluster of `config`: by its context and the address of its API server.
    #[must_use]
    pub fn of_cluster(self, config: &Config) -> Pages {
        let cluster = match config.context() {
            "" => config.server().to_owned(),
            context => format!("{context} ({})", config.server()),
        };
        Pages { cluster, watched_namespace: config.watched_namespace().into(), ..self }
    }
}

/// Renders the graph in DOT format: the connected components of the given UIDs, or the whole graph if the slice is
/// empty. Tests replace it with a function that panics or returns a huge page.
pub(crate) type GraphDot = Arc<dyn Fn(&[Uid]) -> String + Send + Sync>;
