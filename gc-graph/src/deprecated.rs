//! Deprecated names, so that programs that use them keep working.

use crate::change::{Coordinate, Effect};
use crate::graph::Graph;
use crate::node::Node;

/// The result of [`Node::version`].
#[doc(hidden)]
#[deprecated(note = "use `u64`")]
pub type ResourceVersion = u64;

impl<'g> Node<'g> {
    /// The same as [`Node::is_in_foreground_deletion`].
    #[doc(hidden)]
    #[deprecated(note = "use `is_in_foreground_deletion`")]
    pub fn is_deleting_dependents(self) -> bool {
        self.is_in_foreground_deletion()
    }

    /// The same as [`Node::has_policy_finalizer`].
    #[doc(hidden)]
    #[deprecated(note = "use `has_policy_finalizer`")]
    pub fn names_policy(self) -> bool {
        self.has_policy_finalizer()
    }

    /// The last observed resourceVersion as text. Empty where [`Node::version`] is 0: for a virtual node, and for a
    /// resourceVersion that is not a number, which the graph does not store.
    #[doc(hidden)]
    #[deprecated(note = "use `version`")]
    pub fn resource_version(self) -> String {
        match self.version() {
            0 => String::new(),
            version => version.to_string(),
        }
    }

    /// The coordinates by which dependents refer to a virtual node, except the node's own. There is one for each such
    /// reference, so a coordinate may repeat.
    #[doc(hidden)]
    #[deprecated(note = "use `coordinates`, which includes the node's own coordinate")]
    pub fn other_coordinates(self) -> impl Iterator<Item = Coordinate> + 'g {
        let store = self.store;
        self.references_to_check().filter(move |edge| store.is_mismatched(*edge)).map(move |edge| {
            store.owner_reference(edge).coordinate_in(store.namespace(store.edge(edge).dependent))
        })
    }
}

impl Graph {
    /// The same as [`Graph::set_proof_time`].
    #[doc(hidden)]
    #[deprecated(note = "use `set_proof_time`")]
    pub fn set_stamp(&mut self, stamp: u32) {
        self.set_proof_time(stamp);
    }

    /// Like [`Graph::forget_proofs_and_versions`] for all groups, but observed nodes keep their resourceVersion.
    #[doc(hidden)]
    #[deprecated(note = "use `forget_proofs_and_versions`")]
    pub fn forget_absent(&mut self, effects: &mut Vec<Effect>) {
        self.forget_proofs(None, false, effects);
    }

    /// Moves a virtual node from the coordinate `impossible` to the next one that its dependents use, in sort order and
    /// wrapping around, and requeues the node with rate limiting. This proves nothing absent. Does nothing if the node
    /// is not at `impossible`, or if there is no other coordinate.
    #[doc(hidden)]
    #[deprecated(note = "pass one of `Node::coordinates` to `choose_coordinate`")]
    pub fn reconsider(&mut self, impossible: &Coordinate, effects: &mut Vec<Effect>) {
        let Some(node) = self.get(&impossible.uid).filter(|node| node.coordinate() == *impossible) else {
            return;
        };
        let (later, earlier): (Vec<_>, Vec<_>) =
            node.coordinates().filter(|it| it != impossible).partition(|it| impossible < it);
        if let Some(next) = later.iter().min().or(earlier.iter().min()) {
            self.choose_coordinate(next, effects);
        }
    }
}

#[cfg(test)]
#[allow(deprecated)]
mod tests {
    use super::*;
    use crate::{Observation, OwnerReferenceRef, SourceId, Uid};

    fn seen<'a>(name: &'a str, owner_references: &'a [OwnerReferenceRef<'a>]) -> Observation<'a> {
        Observation {
            source: SourceId(0),
            api_version: "v1",
            kind: "ConfigMap",
            namespace: "ns",
            name,
            uid: name,
            resource_version: "7",
            being_deleted: false,
            has_foreground_finalizer: false,
            has_orphan_finalizer: false,
            is_malformed: false,
            owner_references,
        }
    }

    /// A graph with one dependent for each name. They all refer to the UID `o`.
    fn with_owner_names(names: &[&str]) -> Graph {
        let mut graph = Graph::new();
        for &name in names {
            let owner =
                OwnerReferenceRef { api_version: "v1", kind: "Pod", name, uid: "o", ..Default::default() };
            graph.observe(&seen(&format!("of-{name}"), &[owner]), &mut Vec::new());
        }
        graph
    }

    fn node<'g>(graph: &'g Graph, uid: &str) -> Node<'g> {
        graph.get(&Uid::new(uid)).unwrap()
    }

    #[test]
    fn deprecated_getters_describe_the_node() {
        let mut graph = with_owner_names(&["a"]);
        for (being_deleted, expected) in [(false, (true, false)), (true, (false, true))] {
            let object = Observation { being_deleted, has_foreground_finalizer: true, ..seen("x", &[]) };
            graph.observe(&object, &mut Vec::new());
            let node = node(&graph, "x");
            assert_eq!((node.names_policy(), node.is_deleting_dependents()), expected);
        }
        let version: ResourceVersion = node(&graph, "x").version();
        assert_eq!(version, 7);
        assert_eq!(["x", "o"].map(|uid| node(&graph, uid).resource_version()), ["7", ""]);
    }

    #[test]
    fn reconsider_goes_round_the_other_coordinates() {
        let (mut graph, mut effects) = (with_owner_names(&["b", "c", "a"]), Vec::new());
        let first = node(&graph, "o").coordinate();
        let others: Vec<String> = node(&graph, "o").other_coordinates().map(|it| it.name).collect();
        assert_eq!(others, ["c", "a"]);
        for expected in ["c", "a", "b", "c"] {
            graph.reconsider(&node(&graph, "o").coordinate(), &mut effects);
            assert_eq!(node(&graph, "o").name(), expected);
        }
        graph.reconsider(&first, &mut effects);
        with_owner_names(&["b"]).reconsider(&first, &mut effects);
        assert_eq!(effects, vec![Effect::AttemptToDeleteRateLimited(Uid::new("o")); 4]);
        graph.check_invariants().unwrap();
    }

    #[test]
    fn forget_absent_drops_proofs_and_keeps_versions() {
        let (mut graph, mut effects) = (with_owner_names(&["a"]), Vec::new());
        let owner = node(&graph, "o").coordinate();
        graph.set_stamp(5);
        graph.virtual_delete(&owner, &mut Vec::new());
        assert_eq!(graph.absent_since(&owner), Some(5));
        graph.forget_absent(&mut effects);
        assert_eq!((graph.absent_since(&owner), node(&graph, "of-a").version()), (None, 7));
        assert_eq!(effects, [Effect::AttemptToDelete(owner.uid)]);
    }
}
