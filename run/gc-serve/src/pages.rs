//! The data that the pages show.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};

use gc_graph::{Coordinate, Uid};
use gc_telemetry::metrics::Metrics;
use gc_telemetry::sources::Sources;
use gc_threads::lock;

use crate::access::Viewer;
use crate::answer::Answer;
use crate::request::Query;

/// The effective value of each flag, by name.
pub type FlagValues = Arc<Mutex<BTreeMap<String, String>>>;

/// Converts flag values to the keys and values of an equivalent configuration file.
pub type ToConfig = fn(BTreeMap<String, String>) -> BTreeMap<String, String>;

/// The pages of an optional part.
pub trait Routes: Send + Sync {
    /// Its lines for the page `/`.
    fn index(&self) -> &'static str;

    /// A file that everybody may read, so it must have no data of the cluster. `None` if `path` is not such a file.
    fn file(&self, _path: &str) -> Option<Answer> {
        None
    }

    /// The page for a client who may get `path`. `None` if the part has no such page.
    fn page(&self, path: &str, query: &Query, viewer: &Viewer<'_>) -> Option<Answer>;
}

/// The data sources from which the server renders its pages.
#[derive(Clone)]
pub struct Pages {
    /// The state, the queues and the health.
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
    /// The commit that `/statusz` names.
    pub(crate) commit: &'static str,
    pub(crate) parts: Vec<Arc<dyn Routes>>,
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
        Pages {
            sources,
            metrics,
            graph_dot,
            lease,
            flags,
            to_config,
            is_secure: false,
            commit: "unknown",
            parts: Vec::new(),
        }
    }

    /// Also serves the pages of these optional parts.
    #[must_use]
    pub fn with_parts(self, parts: Vec<Arc<dyn Routes>>) -> Pages {
        Pages { parts, ..self }
    }

    /// Makes `/statusz` name the commit that the program was built from.
    #[must_use]
    pub fn of_commit(self, commit: &'static str) -> Pages {
        Pages { commit, ..self }
    }
}

/// Renders the graph in DOT format: the connected components of the given UIDs, or the whole graph if the slice is
/// empty. Tests replace it with a function that panics or returns a huge page.
pub(crate) type GraphDot = Arc<dyn Fn(&[Uid]) -> String + Send + Sync>;
