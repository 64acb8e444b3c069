//! What the terminating objects in gc-daemon's state wait for, with the causes and the counts of `kubectl gc stuck` (R14).

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::time::Duration;

use gc_explain::blockers::{Blockers, Objects, Step, is_namespace};
use gc_explain::{Cause, FinalizerEntry, NAMESPACE_FINALIZER};
use gc_graph::{Coordinate, Graph, Node, Uid, group_of};
use hashbrown::HashSet;
use serde::Serialize;

use crate::{ApiResource, State};

/// The maximum number of causes.
const CAUSES_MAX: usize = 50;
/// The maximum number of objects that a cause names.
const EXAMPLES_MAX: usize = 10;
/// The length at which a chain of blocked objects ends. It can be a cycle.
const CHAIN_MAX: usize = 10;

/// The objects that are being deleted, by cause.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
#[non_exhaustive]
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
#[non_exhaustive]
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
        Some(self.watches.resource(node.source()?)?)
    }

    fn finalizers(&self, uid: &Uid) -> Option<Vec<&str>> {
        Some(self.terminating.objects.get(uid)?.finalizers.iter().map(|finalizer| &**finalizer).collect())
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
        let terminating = state.terminating.objects.iter();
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
        let deletion =
            chain.find_map(|index| self.state.terminating.objects.get(&self.steps.get(index)?.object));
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

#[cfg(test)]
mod tests {
    use expect_test::expect;
    use gc_graph::SourceId;

    use super::*;
    use crate::Options;
    use crate::api::MetaRef;
    use crate::explain::Inventory;

    /// The kind, the namespace, the name, and the finalizers if the object is terminating.
    type Object<'a> = (&'a str, &'a str, &'a str, Option<&'a [&'a str]>);

    /// Puts the objects into gc-daemon's state and into the plugin's inventory. Each is one second newer than the last.
    fn observe(objects: &[Object<'_>]) -> (State, Inventory) {
        let (mut state, mut inventory) = (State::new(Options::default()), Inventory::default());
        for (second, (kind, namespace, name, finalizers)) in (0..).zip(objects) {
            let (being_deleted, finalizers) = (finalizers.is_some(), finalizers.unwrap_or_default());
            let meta =
                MetaRef { namespace, name, uid: name, being_deleted, finalizers, ..MetaRef::default() };
            state.terminating.observe(Duration::from_secs(second), &meta, false);
            state.observe(&meta.observation(SourceId(0), "v1", kind), &mut Vec::new());
            let source = inventory.add_resource(&ApiResource::new("", "v1", kind, kind)).unwrap();
            inventory.observe(source, &meta);
        }
        (state, inventory)
    }

    fn show(state: &State, namespace: &str) -> String {
        let names =
            |objects: &[Coordinate]| objects.iter().map(|it| format!(" {}", it.name)).collect::<String>();
        let stuck = Stuck::new(state, Duration::from_secs(100), namespace);
        let lines =
            stuck.causes.iter().map(|StuckCause { cause, finalizer, seconds, objects, holds, .. }| {
                format!("{seconds} s, {cause}({finalizer}):{}, holds{}\n", names(objects), names(holds))
            });
        format!("{}\n{}", stuck.count, lines.collect::<String>())
    }

    #[test]
    fn r14_stuck_namespace_names_what_holds_it() {
        let (state, inventory) = observe(&[
            ("Namespace", "", "shop", Some(&[])),
            ("ConfigMap", "shop", "settings", Some(&["example.com/hold"])),
            ("Secret", "shop", "protected", None),
            ("Namespace", "", "empty", Some(&[])),
            ("Pod", "other", "web", Some(&[])),
        ]);
        expect![[r#"
            4
            100 s, NotDeleted(kubernetes): protected, holds shop
            99 s, Finalizer(example.com/hold): settings, holds shop
            97 s, Finalizer(kubernetes): empty, holds
            96 s, Containers(): web, holds
        "#]]
        .assert_eq(&show(&state, ""));
        assert!(
            show(&state, "shop").starts_with("1\n100 s, NotDeleted(kubernetes): protected, holds shop\n99 s")
        );

        let of_plugin = inventory.causes_by_api_group(&["shop", "settings", "empty", "web"].map(Uid::new));
        let mut of_plugin: Vec<Vec<Uid>> = of_plugin.into_iter().map(|found| found.objects).collect();
        let of_page = Stuck::new(&state, Duration::ZERO, "").causes.into_iter();
        let mut of_page: Vec<Vec<Uid>> =
            of_page.map(|cause| cause.objects.into_iter().map(|it| it.uid).collect()).collect();
        of_plugin.sort();
        of_page.sort();
        assert_eq!(of_page, of_plugin);
    }

    #[test]
    fn r14_contents_wait_for_pods_without_being_a_cause() {
        let (state, _) = observe(&[
            ("Namespace", "", "shop", Some(&[])),
            ("Pod", "shop", "web", Some(&[])),
            ("Secret", "shop", "token", None),
        ]);
        assert_eq!(show(&state, ""), "2\n99 s, Containers(): web, holds shop\n");
    }

    #[test]
    fn r14_claim_from_before_the_start_can_be_saved() {
        use crate::journal::{DeletionQuery, Fate, Journal, Volumes};
        let (state, _) =
            observe(&[("PersistentVolumeClaim", "shop", "data", Some(&["kubernetes.io/pvc-protection"]))]);
        let fates = |query: DeletionQuery| {
            let pairs = Journal::default().deleted(&query, &|_, _| true).claims_and_volumes(&state);
            Volumes::new(pairs, &|_, _| true).counts.into_keys().collect::<Vec<_>>()
        };
        let with = |change: fn(&mut DeletionQuery)| {
            let mut query = DeletionQuery::default();
            change(&mut query);
            query
        };
        assert_eq!(fates(with(|query| query.namespace = "shop".into())), [Fate::ClaimTerminating]);
        assert_eq!(fates(with(|query| query.namespace = "other".into())), []);
        assert_eq!(fates(with(|query| query.because = "cm/other".into())), []);
    }

    #[test]
    fn r14_claim_in_a_terminating_namespace_can_be_saved() {
        use crate::journal::{DeletionQuery, Journal, Volumes};
        let (state, _) = observe(&[
            ("Namespace", "", "shop", Some(&[])),
            ("PersistentVolumeClaim", "shop", "data", None),
            ("PersistentVolumeClaim", "other", "safe", None),
        ]);
        let pairs =
            Journal::default().deleted(&DeletionQuery::default(), &|_, _| true).claims_and_volumes(&state);
        let items = Volumes::new(pairs, &|_, _| true).items;
        assert!(
            matches!(&items[..], [item] if item.retain_command.contains("get pvc data -n shop")),
            "{items:?}"
        );
    }
}
