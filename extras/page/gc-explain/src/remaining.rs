//! Searches gc-daemon's graph for the objects that block a deletion, so that `kubectl gc why` need not list them from
//! the API server (X1c).

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::time::Duration;

use gc_api::{DEFINITION_FINALIZER, FOREGROUND_FINALIZER, NAMESPACE_FINALIZER, ObjectMeta};
use gc_core::State;
use gc_graph::{Node, Uid};
use hashbrown::HashSet;
use serde::{Deserialize, Serialize};

use crate::blockers::{is_definition, is_namespace};

/// The maximum number of terminating objects that a search copies while it holds the state lock.
const OBJECTS_MAX: usize = 10_000;
/// The maximum number of namespaces and CRDs in one search, because each needs a scan of the whole graph.
const SCANS_MAX: usize = 10;
/// The maximum number of examples per finalizer, among the blocking objects that are not being deleted yet.
const EXAMPLES_MAX: usize = 3;

/// The objects that must be deleted before a terminating object can be removed.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Remaining {
    /// The resources whose watches are caught up. The result covers only these, so the caller has to list all other
    /// resources itself.
    pub watched: BTreeSet<String>,
    /// The blocking objects by resource: all that are being deleted, and a few examples of those that are not.
    pub objects: BTreeMap<String, Vec<ObjectMeta>>,
    /// The number of blocking objects that are not being deleted yet, grouped by the finalizer that waits for them.
    pub not_deleted: BTreeMap<String, usize>,
    /// Seconds since a blocking object was last removed. The caller of [`Remaining::new`] sets this from the journal.
    pub last_gone_seconds: Option<u64>,
}

impl Remaining {
    /// Finds the objects that block `target`. `None` if `target` is not a terminating object in the graph, or if the
    /// result would be incomplete.
    pub fn new(state: &State, target: &Uid, now: Duration) -> Option<Remaining> {
        let graph = state.graph();
        let watched = state.watches().caught_up(now);
        let resource = |node: Node<'_>| watched.get(&node.source()?);
        let mut queue = VecDeque::from([graph.get(target).filter(|node| node.is_being_deleted())?]);
        let (mut seen, mut scans) = (HashSet::<Uid>::from([target.clone()]), 0);
        let (mut found, mut not_deleted) = (Vec::new(), BTreeMap::<&str, Vec<Node<'_>>>::new());
        while let Some(node) = queue.pop_front() {
            let mut holders = Vec::new();
            if is_namespace(node) {
                let contents = graph.nodes().filter(|it| it.namespace() == node.name());
                holders.extend(contents.map(|it| (it, NAMESPACE_FINALIZER)));
                scans += 1;
            } else if is_definition(node) {
                let contents =
                    graph.nodes().filter(|it| resource(*it).is_some_and(|name| name == node.name()));
                holders.extend(contents.map(|it| (it, DEFINITION_FINALIZER)));
                scans += 1;
            }
            if node.is_in_foreground_deletion() {
                holders.extend(node.blocking_dependents().map(|it| (it, FOREGROUND_FINALIZER)));
            }
            holders.retain(|(it, _)| resource(*it).is_some() && seen.insert(it.uid()));
            for (holder, finalizer) in holders {
                if holder.is_being_deleted() {
                    found.push(holder);
                    queue.push_back(holder);
                } else {
                    not_deleted.entry(finalizer).or_default().push(holder);
                }
            }
            if OBJECTS_MAX < found.len() || SCANS_MAX < scans {
                return None;
            }
        }
        let mut remaining =
            Remaining { watched: watched.values().cloned().collect(), ..Remaining::default() };
        for (finalizer, mut nodes) in not_deleted {
            remaining.not_deleted.insert(finalizer.to_owned(), nodes.len());
            if EXAMPLES_MAX < nodes.len() {
                nodes.select_nth_unstable_by_key(EXAMPLES_MAX, |node| (node.kind(), node.name()));
            }
            found.extend(nodes.into_iter().take(EXAMPLES_MAX));
        }
        for node in found {
            remaining.objects.entry(resource(node)?.clone()).or_default().push(metadata(state, node)?);
        }
        Some(remaining)
    }
}

fn metadata(state: &State, node: Node<'_>) -> Option<ObjectMeta> {
    let being_deleted = node.is_being_deleted();
    Some(ObjectMeta {
        name: node.name().to_owned(),
        namespace: node.namespace().to_owned(),
        uid: node.uid().to_string(),
        being_deleted,
        finalizers: if being_deleted { state.terminating().finalizers(&node.uid())? } else { Vec::new() },
        owner_references: node.owner_references().collect(),
        ..ObjectMeta::default()
    })
}
