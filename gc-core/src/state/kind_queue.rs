//! A queue of objects that wait until the API server serves a kind (D17).

use std::cmp::Reverse;
use std::sync::Arc;

use gc_api::quoted;
use gc_fair::memory::shorten;
use gc_graph::{Graph, Node, Uid};
use hashbrown::{HashMap, HashSet};
use serde::{Deserialize, Serialize};

/// [`KindQueue::add`] prunes items that have left the graph only if the queue has at least this many items. The queue
/// also keeps this much capacity when it shrinks.
const ITEMS_KEPT: usize = 1_000;

/// An apiVersion and a kind.
type KindKey = (String, String);

/// The objects (items) that cannot be processed until a kind is served. Each item waits for one kind only, so repeated
/// changes to its owner references cannot grow the queue.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct KindQueue {
    items: HashMap<Uid, Arc<KindKey>>,
    /// The interned kinds that `items` refers to.
    kinds: HashSet<Arc<KindKey>>,
    /// The number of items after the last pruning.
    kept: usize,
}

impl KindQueue {
    /// The number of items, and the number of kinds that they wait for.
    pub(crate) fn len(&self) -> (usize, usize) {
        (self.items.len(), self.kinds.len())
    }

    /// The apiVersions and kinds that items wait for.
    pub(crate) fn kinds(&self) -> impl Iterator<Item = (&str, &str)> {
        self.kinds.iter().map(|key| (key.0.as_str(), key.1.as_str()))
    }

    /// The items that wait for this kind.
    pub(crate) fn items_of(&self, api_version: &str, kind: &str) -> impl Iterator<Item = &Uid> {
        self.items.iter().filter(move |(_, key)| key.0 == api_version && key.1 == kind).map(|(uid, _)| uid)
    }

    /// The kinds with the most waiting objects, each with these objects. Long names are shortened.
    pub(crate) fn objects<'g>(&self, graph: &'g Graph, max: usize) -> Vec<(String, Vec<Node<'g>>)> {
        let mut kinds: HashMap<&KindKey, Vec<Node<'g>>> = HashMap::new();
        for (uid, kind) in &self.items {
            let objects = kinds.entry(kind).or_default();
            // A virtual node is an owner that is known only from owner references. Take its dependents instead: they
            // wait for the kind too, but are often not in this queue.
            let is_item = |dependent: &Node<'_>| self.items.contains_key(&dependent.uid());
            match graph.get(uid) {
                Some(node) if node.is_virtual() => {
                    objects.extend(node.dependents().filter(|it| !is_item(it)));
                }
                node => objects.extend(node),
            }
        }
        let mut kinds: Vec<(&KindKey, Vec<Node<'g>>)> = kinds.into_iter().collect();
        kinds.sort_unstable_by_key(|(kind, objects)| (Reverse(objects.len()), *kind));
        let name = |(api_version, kind): &KindKey| {
            format!("{}.{}", quoted(&shorten(kind)), quoted(&shorten(api_version)))
        };
        kinds.into_iter().take(max).map(|(kind, objects)| (name(kind), objects)).collect()
    }

    /// Adds an item, which [`KindQueue::take_served`] returns when the kind is served.
    pub(crate) fn add(&mut self, graph: &Graph, uid: &Uid, api_version: &str, kind: &str) {
        if ITEMS_KEPT.max(2 * self.kept) <= self.items.len() {
            self.items.retain(|uid, _| graph.get(uid).is_some());
            self.shrink();
        }
        let key = (api_version.to_owned(), kind.to_owned());
        let kind = Arc::clone(self.kinds.get_or_insert_with(&key, |key| Arc::new(key.clone())));
        let before = self.items.insert(uid.clone(), kind);
        // If the item was waiting for another kind, drop that kind unless other items wait for it. A count of 2 means
        // that only `self.kinds` and `before` refer to it.
        if let Some(before) = before.filter(|before| Arc::strong_count(before) == 2) {
            self.kinds.remove(&before);
        }
    }

    /// Removes and returns the items that no longer have to wait, sorted by UID. `is_decided` returns whether a kind is
    /// now served or permanently removed. Items that have left the graph are dropped.
    pub(crate) fn take_served(&mut self, graph: &Graph, is_decided: impl Fn(&str, &str) -> bool) -> Vec<Uid> {
        let mut served = Vec::new();
        self.items.retain(|uid, awaited| {
            let Some(node) = graph.get(uid) else { return false };
            let (api_version, kind) = &**awaited;
            let waits = !is_decided(api_version, kind)
                && needs_kind(&node, api_version, kind)
                && !node.other_kinds().any(|[api_version, kind]| is_decided(api_version, kind));
            served.extend((!waits).then(|| uid.clone()));
            waits
        });
        self.shrink();
        served.sort_unstable();
        served
    }

    /// Frees the memory of removed items.
    fn shrink(&mut self) {
        self.kinds.retain(|kind| Arc::strong_count(kind) > 1);
        self.kept = self.items.len();
        self.items.shrink_to(ITEMS_KEPT.max(2 * self.kept));
        self.kinds.shrink_to(2 * self.kinds.len());
    }

    /// Formats the waiting items in sorted order, so that tests can compare two states.
    #[cfg(any(test, feature = "fixture"))]
    pub(crate) fn print(&self) -> String {
        let mut items: Vec<_> = self.items.iter().collect();
        items.sort();
        format!("waiting for kinds {items:?}\n")
    }
}

/// Whether `node` or one of its owners has the given kind. If `node` is orphaning its dependents, only its own kind
/// counts. An orphaning node that waits for a dependent's kind is therefore requeued, in case that dependent is gone.
fn needs_kind(node: &Node<'_>, api_version: &str, kind: &str) -> bool {
    let is_own = node.api_version() == api_version && node.kind() == kind;
    let mut references = node.named_owners();
    is_own || (!node.is_orphaning() && references.any(|([v, k, _], _)| v == api_version && k == kind))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn f3_items_that_left_the_graph_are_removed() {
        let (mut queue, graph) = (KindQueue::default(), Graph::new());
        for i in 0..100_000 {
            queue.add(&graph, &Uid::new(&format!("gone-{i}")), "example.com/v1", &format!("Kind{i}"));
        }
        assert!(queue.len().0 <= ITEMS_KEPT);
        assert!(queue.items.capacity() <= 4 * ITEMS_KEPT);
        assert!(queue.take_served(&graph, |_, _| false).is_empty());
        assert_eq!(queue.len(), (0, 0));
    }

    /// Pruning scans all items. If it ran more often, a tenant's waiting objects would take quadratic time.
    #[test]
    fn f2_large_queue_is_pruned_only_after_doubling() {
        let (mut queue, graph) = (KindQueue { kept: ITEMS_KEPT, ..KindQueue::default() }, Graph::new());
        (0..2 * ITEMS_KEPT).for_each(|i| queue.add(&graph, &Uid::new(&i.to_string()), "v1", "Kind"));
        assert_eq!(queue.len(), (2 * ITEMS_KEPT, 1));
    }

    #[test]
    fn r2b_names_of_awaited_kinds_are_shortened() {
        let (mut queue, graph) = (KindQueue::default(), Graph::new());
        queue.add(&graph, &Uid::new("o"), "v1", &"K".repeat(1_000_000));
        assert_eq!(queue.objects(&graph, 9), [("K".repeat(253) + ".v1", Vec::new())]);
    }

    #[test]
    fn d17_item_waits_only_for_its_latest_kind() {
        let (mut queue, graph) = (KindQueue::default(), Graph::new());
        for i in 0..1_000 {
            queue.add(&graph, &Uid::new("rewritten"), "example.com/v1", &format!("Kind{i}"));
            queue.add(&graph, &Uid::new("other"), "example.com/v1", "Kind0");
        }
        assert_eq!(queue.len(), (2, 2));
        queue.add(&graph, &Uid::new("rewritten"), "example.com/v1", "Kind0");
        assert_eq!(queue.len(), (2, 1));
    }
}
