//! The two sources of gc-undo: the API server's past, and the trash.

use std::collections::BTreeSet;
use std::sync::Arc;

use gc_api::is_built_in;
use gc_client::{ApiResource, Error};
use gc_past::{Past, Place};
use gc_undo::{Answer, Gap, Query, Record, Records, Scope, Selection, Wanted};
use serde_json::Value;

use super::trash::{Trash, Window};
use crate::cluster::connection::Connection;
use crate::cluster::daemon::Daemon;
use crate::cluster::is_metrics;
use crate::cluster::{Cluster, both};
use crate::output::failure::{Failure, Kind};
use crate::output::style::Style;

/// A list of all recent deletions reads this much JSON from the trash.
const LISTED_TRASH_BYTES_MAX: u64 = 24 << 20;

pub(crate) fn resources(cluster: &Cluster) -> Vec<ApiResource> {
    cluster.discovery.resources.iter().filter(|resource| resource.preferred).cloned().collect()
}

pub(crate) fn open(cluster: &Cluster) -> Result<Past, Failure> {
    open_with(cluster, stored_resources(cluster))
}

fn stored_resources(cluster: &Cluster) -> Vec<ApiResource> {
    let mut resources = resources(cluster);
    // Deleted objects expire, so an error must not end the search.
    cluster.use_stored_versions(&mut resources).optional();
    resources
}

/// Records no gaps in `cluster`, so it can run beside other reads.
fn open_with(cluster: &Cluster, resources: Vec<ApiResource>) -> Result<Past, Failure> {
    let progress = cluster.progress.clone();
    let show = move |done, total| progress.show(|| format!("Read the past of {done} of {total} resources"));
    Past::open(Arc::clone(cluster.reader()), resources, &cluster.namespace, show).map_err(|error| match error
    {
        Error::Status(status) if status.code == 403 => Failure::new(format!(
            "you may not list anything in the namespace {}",
            cluster.namespace
        ))
        .hint_if(!cluster.is_namespace_given, "add -n with your own namespace")
        .hint(
            "if your namespace or its role bindings were deleted, your permissions went with them, so ask an \
                     administrator to run this command at once",
        ),
        error => error.into(),
    })
}

/// The names of the deleted objects of a resource, for shell completion. A source that fails adds none.
pub(crate) fn deleted_names(
    cluster: &Cluster,
    connection: &Connection,
    resource: &ApiResource,
    namespace: &str,
) -> BTreeSet<String> {
    let selection = Selection {
        types: vec![Wanted::new(resource, "")],
        namespace: namespace.into(),
        ..Selection::default()
    };
    let of_server = || {
        let past = open_with(cluster, vec![resource.clone()]).ok()?.in_a_hurry();
        Some(past.scan(vec![Place::new(resource, namespace)]).records)
    };
    let of_trash = || {
        let trash = Trash::open(cluster, connection, None, None).ok()??;
        Some(read_trash(&trash, &selection.scope(), &Style::default()).0)
    };
    let (of_trash, of_server) = both(of_trash, of_server);
    let records = of_server.into_iter().chain(of_trash).flat_map(Records::into_values);
    records.filter(|record| selection.selects(record)).map(|record| record.id.name).collect()
}

pub(crate) struct Sources {
    pub(crate) server: Past,
    /// `None` if the cluster has none, and an error if it cannot be opened.
    pub(crate) trash: Option<Result<Trash, Failure>>,
}

impl Sources {
    /// Looks for a trash: in the gc-daemon at the address `daemon`, and then in the cluster.
    pub(crate) fn find(
        cluster: &Cluster,
        connection: &Connection,
        daemon: Option<&str>,
    ) -> Result<Sources, Failure> {
        let has_trash = |url: &&str| {
            Daemon::new(url).is_ok_and(|daemon| daemon.flag("trash-dir").is_some_and(|it| !it.is_empty()))
        };
        Sources::beside(cluster, || Trash::open(cluster, connection, daemon.filter(has_trash), None))
    }

    /// Like [`Sources::find`], for a search of built-in resources only. It does not have to list the CRDs.
    pub(crate) fn of_built_in(cluster: &Cluster, connection: &Connection) -> Result<Sources, Failure> {
        let mut resources = resources(cluster);
        resources.retain(|resource| is_built_in(&resource.group));
        Sources::of_resources(cluster, &resources, || Trash::open(cluster, connection, None, None))
    }

    /// Opens the server's past while `open_trash` runs.
    pub(crate) fn beside(
        cluster: &Cluster,
        open_trash: impl FnOnce() -> Result<Option<Trash>, Failure>,
    ) -> Result<Sources, Failure> {
        Sources::of_resources(cluster, &stored_resources(cluster), open_trash)
    }

    fn of_resources(
        cluster: &Cluster,
        resources: &[ApiResource],
        open_trash: impl FnOnce() -> Result<Option<Trash>, Failure>,
    ) -> Result<Sources, Failure> {
        let (server, trash) = both(|| open_with(cluster, resources.to_vec()), open_trash);
        Ok(Sources { server: server?, trash: trash.transpose() })
    }

    /// The form in which gc-undo takes the sources.
    pub(crate) fn with<'a>(&'a self, cluster: &'a Cluster, style: &'a Style) -> impl gc_undo::Sources {
        Connected { sources: self, cluster, style }
    }

    /// `None` if the cluster has no trash, or if that cannot be opened.
    pub(crate) fn open_trash(&self) -> Option<&Trash> {
        self.trash.as_ref()?.as_ref().ok()
    }

    /// Whether the user may not find out if the cluster has a trash.
    pub(crate) fn is_trash_hidden(&self) -> bool {
        matches!(self.trash, Some(Err(Failure { kind: Kind::Hidden, .. })))
    }

    /// A sentence if the cluster has a trash that cannot be opened.
    pub(crate) fn trash_failure(&self) -> Option<String> {
        self.trash_error().map(|failure| format!("The trash was not searched: {failure}."))
    }

    /// The reason, if the cluster has a trash that cannot be opened.
    pub(crate) fn trash_error(&self) -> Option<&Failure> {
        self.trash.as_ref()?.as_ref().err().filter(|_| !self.is_trash_hidden())
    }
}

struct Connected<'a> {
    sources: &'a Sources,
    cluster: &'a Cluster,
    style: &'a Style,
}

impl gc_undo::Sources for Connected<'_> {
    fn ask_server(&self, query: &Query, known: &Records) -> Answer {
        let mut answer = self.sources.server.answer(query, known);
        if !matches!(query, Query::Deleted(scope) if !scope.kinds.is_empty()) {
            // The resources of these API versions are unknown.
            let failed =
                self.cluster.discovery.failed.iter().filter(|(version, _)| !is_metrics(version)).cloned();
            answer.found.gaps.extend(failed.map(|(version, cause)| (version, Gap::Failed(cause))));
        }
        answer
    }

    fn ask_trash(&self, query: &Query) -> Option<Answer> {
        let trash = self.sources.open_trash()?;
        let mut answer = Answer::default();
        match query {
            Query::Deleted(scope) => {
                (answer.found.records, answer.omissions) = read_trash(trash, scope, self.style);
            }
            Query::Coverage(scope) => {
                answer.omissions = trash.gaps(&window(scope), self.now_s(), self.style);
                let watched =
                    self.sources.server.resources.iter().filter(|resource| gc_trash::is_watched(resource));
                answer.unrecorded =
                    watched.map(ToString::to_string).filter(|it| !trash.records(it)).collect();
            }
            Query::Pinpoint(_) | Query::Around(_) => {}
        }
        Some(answer)
    }

    fn now_s(&self) -> i64 {
        self.cluster.now_s()
    }
}

/// The deleted objects in a scope, and a sentence for each part that was not read.
fn read_trash(trash: &Trash, scope: &Scope, style: &Style) -> (Records, Vec<String>) {
    let is_named = !scope.kinds.is_empty() && scope.kinds.iter().all(|it| !it.name.is_empty());
    let is_bounded = is_named || !scope.uids.is_empty() || scope.from_s != 0;
    let bytes_max = if is_bounded { u64::MAX } else { LISTED_TRASH_BYTES_MAX };
    let is_wanted = |object: &Value| scope.contains(&Record::listed(object, 0));
    trash.read(&window(scope), bytes_max, &is_wanted, style)
}

/// The part of the trash that has the objects of a scope. A Namespace is kept with its contents.
fn window(scope: &Scope) -> Window {
    let wanted = scope.kinds.iter().filter(|wanted| wanted.is_core("Namespace"));
    let named: BTreeSet<String> = wanted.map(|wanted| wanted.name.clone()).collect();
    let namespaces = scope.namespaces.as_ref().filter(|_| !named.contains("")).map(|listed| listed | &named);
    Window { namespaces, from_s: scope.from_s, to_s: scope.to_s, words: scope.words.clone() }
}
