//! Property tests: random changes must have the same results in the graph and in the model, and must leak no memory.

use proptest::prelude::*;
use proptest::sample::{select, subsequence};

use super::model::{Effects, Model};
use crate::fixture::{Change, Object, print};
use crate::{Coordinate, Effect, Graph, Node, OwnerReference, SourceId, Uid};

const CANONICAL: &str = "00000000-0000-4000-8000-00000000000";

/// Picks from a small set of UIDs, so that generated objects often refer to each other.
fn uid() -> impl Strategy<Value = Uid> {
    select(vec!["a", "b", "c", "", "0", "1", "2"]).prop_map(|text| match text {
        "0" | "1" | "2" => Uid::new(&format!("{CANONICAL}{text}")),
        text => Uid::new(text),
    })
}

fn kind() -> impl Strategy<Value = (String, String, u16)> {
    let kinds = [("v1", "ConfigMap"), ("apps/v1", "Deployment"), ("apps/v2", "Deployment"), ("v1", "Node")];
    select((0..4u16).zip(kinds).collect::<Vec<_>>())
        .prop_map(|(source, (api_version, kind))| (api_version.to_owned(), kind.to_owned(), source))
}

prop_compose! {
    fn reference()(
        uid in uid(), (api_version, kind, _) in kind(), name in "[xy]",
        controller: bool, blocks: bool,
    ) -> OwnerReference {
        // Never generate `Some(false)`: the graph treats it like `None` and reports it as `None`.
        let (controller, block_owner_deletion) = (controller.then_some(true), blocks.then_some(true));
        OwnerReference { api_version, kind, name, uid: uid.to_string(), controller, block_owner_deletion }
    }
}

prop_compose! {
    fn object()(
        uid in uid(), (api_version, kind, source) in kind(), name in "[xy]", namespace in "|n|m",
        resource_version in "[12]|1[01]", being_deleted: bool,
        finalizers in subsequence(vec!["foregroundDeletion", "orphan", "other"], 0..3),
        owner_references in prop_oneof![
            3 => prop::collection::vec(reference(), 0..4),
            1 => prop::collection::vec(reference(), 8..14),
        ],
        is_malformed in prop::bool::weighted(0.2),
    ) -> Object {
        Object {
            coordinate: Coordinate { kind, api_version, namespace, name, uid },
            source: SourceId(source),
            resource_version,
            being_deleted,
            finalizers: finalizers.into_iter().map(str::to_owned).collect(),
            owner_references,
            is_malformed,
        }
    }
}

fn change() -> impl Strategy<Value = Change> {
    let source = || (0..4u16).prop_map(SourceId);
    prop_oneof![
        10 => object().prop_map(Change::Observe),
        3 => object().prop_map(Change::Delete),
        4 => object().prop_map(|object| Change::VirtualDelete(object.coordinate)),
        2 => object().prop_map(|object| Change::ChooseCoordinate(object.coordinate)),
        1 => source().prop_map(Change::BeginList),
        1 => source().prop_map(Change::EndList),
        1 => source().prop_map(Change::Unserve),
        1 => Just(Change::ForgetProofsAndVersions),
    ]
}

/// Gives some `VirtualDelete` changes the coordinate that their node has in the graph, as a real worker would. Random
/// coordinates rarely match a node.
fn with_existing_coordinate(change: &Change, graph: &Graph) -> Change {
    let Change::VirtualDelete(at) = change else { return change.clone() };
    let node = graph.get(&at.uid).filter(|_| at.name == "x");
    node.map_or_else(|| change.clone(), |node| Change::VirtualDelete(node.coordinate()))
}

/// The model does not store the order in which dependents were added, so the order of effects is ignored.
fn sorted(effects: &[Effect]) -> Vec<String> {
    let mut printed: Vec<String> = effects.iter().map(Effect::to_string).collect();
    printed.sort();
    printed
}

/// The results of the queries, as text.
fn answers(graph: &Graph) -> String {
    let mut answers = format!("{}{}{:?}\n", print(graph), graph.dot(&[]), graph.cycles());
    for node in graph.nodes() {
        let all: Vec<Node<'_>> = node.dependents().collect();
        let blocking: Vec<Node<'_>> = node.blocking_dependents().collect();
        answers += &format!("{node:?} <- {all:?} / {blocking:?}\n");
    }
    answers
}

proptest! {
    /// After each random change, the graph and the model must have the same nodes and return the same effects.
    /// Rebuilding the store must not change the result of any query.
    #[test]
    fn graph_matches_the_model(script in prop::collection::vec((change(), any::<bool>()), 0..40)) {
        let (mut graph, mut model) = (Graph::new(), Model::default());
        for (change, rebuild) in script {
            let change = with_existing_coordinate(&change, &graph);
            let mut effects = Vec::new();
            change.apply(&mut graph, &mut effects);
            let Effects { required: mut expected, deferrable } = model.apply(&change);
            for attempt in deferrable.into_iter().map(Effect::AttemptToDelete) {
                if effects.contains(&attempt) && !expected.contains(&attempt) {
                    expected.push(attempt);
                }
            }
            prop_assert_eq!(sorted(&effects), sorted(&expected), "{:?}", change);
            prop_assert_eq!(print(&graph), model.print(), "{:?}", change);
            prop_assert_eq!(graph.check_invariants(), Ok(()), "{:?}", change);
            if rebuild {
                let before = answers(&graph);
                graph.store.rebuild();
                prop_assert_eq!(graph.check_invariants(), Ok(()), "rebuilt");
                prop_assert_eq!(answers(&graph), before);
            }
        }
    }

    /// The same changes return the same effects in the same order (G2), whatever the seeds of the hash tables are.
    #[test]
    fn g2_the_graph_is_deterministic(script in prop::collection::vec(change(), 0..40)) {
        let (mut one, mut other) = (Graph::new(), Graph::new());
        for change in script {
            let (mut effects, mut other_effects) = (Vec::new(), Vec::new());
            change.apply(&mut one, &mut effects);
            change.apply(&mut other, &mut other_effects);
            prop_assert_eq!(effects, other_effects);
        }
        let uids = |graph: &Graph| graph.nodes().map(Node::uid).collect::<Vec<_>>();
        prop_assert_eq!(uids(&one), uids(&other));
    }

    #[test]
    fn deleting_all_objects_empties_the_graph(script in prop::collection::vec(change(), 0..40)) {
        let mut graph = Graph::new();
        let mut effects = Vec::new();
        for change in &script {
            change.apply(&mut graph, &mut effects);
        }
        for object in script.iter().filter_map(|change| match change { Change::Observe(it) => Some(it), _ => None }) {
            Change::Delete(object.clone()).apply(&mut graph, &mut effects);
        }
        prop_assert_eq!((graph.len(), graph.virtual_len()), (0, 0));
        prop_assert_eq!((graph.store.nodes.len(), graph.store.edges.len()), (0, 0));
        prop_assert_eq!(graph.store.texts.used_bytes(), 0);
        prop_assert_eq!((graph.store.kinds.len(), graph.store.namespaces.len()), (0, 1));
        prop_assert_eq!(graph.store.aliases.len(), 0);
    }
}
