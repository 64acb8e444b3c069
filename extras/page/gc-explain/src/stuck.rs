//! What the terminating objects in gc-daemon's state wait for, with the causes and the counts of `kubectl gc stuck` (R14).

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::time::Duration;

use gc_api::{ApiResource, NAMESPACE_FINALIZER};
use gc_core::State;
use gc_graph::{Coordinate, Graph, Node, Uid, group_of};
use hashbrown::HashSet;
use serde::Serialize;

use crate::blockers::{Blockers, Objects, Step, is_namespace};
use crate::{Cause, FinalizerEntry};

/// The maximum number of causes.
const CAUSES_MAX: usize = 50;
/// The maximum number of objects that a cause names.
const EXAMPLES_MAX: usize = 10;
/// The length at which a chain of blocked objects ends. It can be a cycle.
const CHAIN_MAX: usize = 10;

/// The objects that are being deleted, by cause.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Stuck {
    /// The number of objects that are being deleted. For one namespace, the namespace itself does not count.
    pub count: usize,
    /// The number of causes, including those that `causes` omits.
    pub cause_count: usize,
    /// Up to 50 causes, the oldest first.
    pub causes: Vec<StuckCause>,
}

/// A [`Cause`], and the objects to which it applies.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct StuckCause {
    /// The variant of [`Cause`]: `Finalizer`, `NotDeleted`, `Containers` or `Nothing`.
    pub cause: &'static str,
    /// The finalizer that the objects have. For `NotDeleted`, the finalizer that waits for them.
    pub finalizer: String,
    /// The controller of the finalizer; empty if it is not known.
    pub controller: &'static str,
    /// What the controller destroys when it finishes; empty if nothing is known.
    pub destroys: &'static str,
    /// What to look at or do if the controller cannot finish; empty if nothing is known.
    pub fix: &'static str,
    /// The number of objects.
    pub count: usize,
    /// Seconds since this process first saw one of the deletions that wait.
    pub seconds: u64,
    /// Up to ten of the objects, the oldest deletion first.
    pub objects: Vec<Coordinate>,
    /// The terminating namespaces, definitions and owners that wait for `objects`, and for which nothing else waits.
    pub holds: Vec<Coordinate>,
}

impl Objects for State {
    fn graph(&self) -> &Graph {
        self.graph()
    }

    fn resource(&self, node: Node<'_>) -> Option<&ApiResource> {
        Some(self.watches().resource(node.source()?)?)
    }

    fn finalizers(&self, uid: &Uid) -> Option<Vec<&str>> {
        Some(self.terminating().get(uid)?.finalizers.iter().map(|finalizer| &**finalizer).collect())
    }

    /// Metadata does not show which pods use a claim, so the cause is the claim's finalizer.
    fn users(&self, _: &Uid) -> &[Uid] {
        &[]
    }
}

impl Stuck {
    /// Finds the causes for one namespace and the objects in it. An empty `namespace` means the whole cluster. Scans the
    /// graph if a namespace or a definition is terminating.
    pub fn new(state: &State, now: Duration, namespace: &str) -> Stuck {
        let is_selected = |node: &Node<'_>| {
            let home = if is_namespace(*node) { node.name() } else { node.namespace() };
            node.is_being_deleted() && ["", home].contains(&namespace)
        };
        let terminating = state.terminating().iter();
        let nodes =
            terminating.filter_map(|(uid, deletion)| Some((deletion.first_seen, state.graph().get(uid)?)));
        // The order decides which objects are named, and must not change between two updates of the page.
        let mut targets: Vec<(Duration, Uid)> =
            nodes.filter(|(_, node)| is_selected(node)).map(|(since, node)| (since, node.uid())).collect();
        targets.sort_unstable();
        let targets: Vec<Uid> = targets.into_iter().map(|(_, uid)| uid).collect();
        let blockers = Blockers::new(state);
        let steps = blockers.steps(&targets);
        let search = Search { state, now, steps: &steps };
        let nodes = targets.iter().filter_map(|uid| state.graph().get(uid));
        let with_pods: HashSet<&str> =
            nodes.clone().filter(|node| is_pod(*node)).map(Node::namespace).collect();
        let found = blockers.causes(&steps, true).into_iter();
        let found = found.filter(|(cause, indexes)| !search.waits_for_pods(cause, indexes, &with_pods));
        let by_age: BTreeMap<_, _> = found
            .enumerate()
            .map(|(position, (cause, indexes))| {
                ((Reverse(search.seconds(&indexes)), position), (cause, indexes))
            })
            .collect();
        let causes = by_age.values().take(CAUSES_MAX).map(|(cause, indexes)| search.describe(cause, indexes));
        let count = nodes.filter(|node| ["", node.namespace()].contains(&namespace)).count();
        Stuck { count, cause_count: by_age.len(), causes: causes.collect() }
    }
}

struct Search<'a> {
    state: &'a State,
    now: Duration,
    steps: &'a [Step],
}

impl<'a> Search<'a> {
    fn node(&self, index: usize) -> Option<Node<'a>> {
        self.state.graph().get(&self.steps.get(index)?.object)
    }

    /// The index of a step, and those of the steps that wait for it, the nearest first.
    fn chain(&self, index: usize) -> impl Iterator<Item = usize> {
        std::iter::successors(Some(index), |index| self.steps.get(*index)?.blocks).take(CHAIN_MAX)
    }

    /// The age of the first object's deletion. If it is not deleted yet, that of the deletion that waits for it.
    fn seconds(&self, indexes: &[usize]) -> u64 {
        let mut chain = indexes.first().into_iter().flat_map(|first| self.chain(*first));
        let deletion = chain.find_map(|index| self.state.terminating().get(&self.steps.get(index)?.object));
        deletion.map_or(0, |deletion| self.now.saturating_sub(deletion.first_seen).as_secs())
    }

    /// The namespace controller deletes the other objects only after all pods are gone, so they are no cause.
    fn waits_for_pods(
        &self,
        cause: &Cause,
        indexes: &[usize],
        with_terminating_pods: &HashSet<&str>,
    ) -> bool {
        let mut nodes = indexes.iter().filter_map(|index| self.node(*index));
        *cause == Cause::NotDeleted(NAMESPACE_FINALIZER)
            && nodes.all(|node| !is_pod(node) && with_terminating_pods.contains(node.namespace()))
    }

    fn describe(&self, cause: &Cause, indexes: &[usize]) -> StuckCause {
        let (name, finalizer) = match cause {
            Cause::Finalizer(finalizer) => ("Finalizer", finalizer.as_str()),
            Cause::NotDeleted(finalizer) => ("NotDeleted", *finalizer),
            Cause::InUse(finalizer) => ("InUse", *finalizer),
            Cause::Containers => ("Containers", ""),
            Cause::Nothing => ("Nothing", ""),
        };
        let named = indexes.iter().take(EXAMPLES_MAX);
        let objects: Vec<Coordinate> =
            named.clone().filter_map(|index| Some(self.node(*index)?.coordinate())).collect();
        let mut holds = Vec::new();
        for top in named.filter_map(|index| self.node(self.chain(*index).last()?)).map(Node::coordinate) {
            if !holds.contains(&top) && !objects.contains(&top) {
                holds.push(top);
            }
        }
        let entry = objects.first().filter(|_| !finalizer.is_empty()).and_then(|object| {
            FinalizerEntry::find_for_kind(finalizer, &object.kind, group_of(&object.api_version))
        });
        let own = entry.filter(|_| matches!(cause, Cause::Finalizer(_)));
        let rule = objects.first().filter(|_| matches!(cause, Cause::Finalizer(_))).and_then(|object| {
            gc_loss::Rule::of_finalizer(finalizer, &object.kind, group_of(&object.api_version))
        });
        StuckCause {
            cause: name,
            finalizer: finalizer.to_owned(),
            controller: entry.map_or("", |entry| entry.known.controller),
            destroys: rule.map_or("", |rule| rule.destroys),
            fix: own.map_or("", |entry| entry.known.fix),
            count: indexes.len(),
            seconds: self.seconds(indexes),
            objects,
            holds,
        }
    }
}

fn is_pod(node: Node<'_>) -> bool {
    (node.api_version(), node.kind()) == ("v1", "Pod")
}
