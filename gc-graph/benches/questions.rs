//! Times each question with 100,000 and 1,000,000 objects, in three shapes: `cargo bench -p gc-graph --bench questions`.
#![allow(clippy::print_stdout, reason = "a benchmark prints its result")]

use std::hint::black_box;
use std::time::Instant;

use gc_graph::{Graph, Node, Observation, OwnerReferenceRef, SourceId, Uid};

const SIZES: [usize; 2] = [100_000, 1_000_000];

/// Gives the owners of an object, from its number and the number of objects.
type Shape = fn(usize, usize) -> std::ops::Range<usize>;
/// Asks about the graph, with its first and its last object. The result only keeps the work from being optimized away.
type Question = fn(&Graph, &Uid, &Uid) -> usize;

const SHAPES: [(&str, Shape); 3] = [
    ("tree", |at, _| at.saturating_sub(1) / 20..at.div_ceil(20)),
    ("chain", |at, _| at.saturating_sub(1)..at),
    // The first object owns all others, and these all own the last.
    ("diamond", |at, len| if at == len - 1 { 1..at } else { 0..at.min(1) }),
];

const QUESTIONS: [(&str, Question); 12] = [
    ("deleted_with", |graph, first, _| graph.deleted_with(first).len()),
    ("deleted_with_all", |graph, _, _| {
        graph.deleted_with_all(&graph.nodes().step_by(2).map(Node::uid).collect::<Vec<Uid>>()).len()
    }),
    ("kept_by", |graph, _, _| graph.nodes().map(|node| graph.kept_by(&node.uid()).len()).sum()),
    ("dangling_references", |graph, _, _| graph.dangling_references().count()),
    ("blocking_chain", |graph, first, _| graph.blocking_chain(first).to_string().len()),
    ("roots", |graph, _, _| graph.roots().count()),
    ("cycles", |graph, _, _| graph.cycles().len()),
    ("nodes_of_kind", |graph, _, _| graph.nodes_of_kind("v1", "ConfigMap").count()),
    ("dot", |graph, _, last| graph.dot(std::slice::from_ref(last)).len()),
    ("owner_states", |graph, _, _| graph.nodes().flat_map(Node::owner_states).count()),
    ("dependents", |graph, _, _| graph.nodes().flat_map(Node::dependents).count()),
    ("clone, and an empty list", |graph, _, _| {
        let mut graph = graph.clone();
        let mut effects = Vec::new();
        graph.forget_proofs_and_versions(None, &mut effects);
        graph.begin_list(SourceId(0));
        graph.end_list(SourceId(0), &mut effects);
        effects.len()
    }),
];

fn main() {
    println!("{:>12} {:>12}  milliseconds", SIZES[0], SIZES[1]);
    for (shape_name, shape) in SHAPES {
        let graphs = SIZES.map(|len| (graph_of(shape, len), Uid::new(&uid(0)), Uid::new(&uid(len - 1))));
        for (name, question) in QUESTIONS {
            let [small, large] = graphs.each_ref().map(|(graph, first, last)| {
                let start = Instant::now();
                black_box(question(graph, first, last));
                start.elapsed().as_secs_f64() * 1e3
            });
            println!("{small:>12.1} {large:>12.1}  {shape_name}: {name}");
        }
    }
}

fn uid(number: usize) -> String {
    format!("00000000-0000-4000-8000-{number:012x}")
}

/// Only the first object is in foreground deletion, so that all others keep their dependents.
fn graph_of(shape: Shape, len: usize) -> Graph {
    let uids: Vec<String> = (0..len).map(uid).collect();
    let object = |at: usize| Observation::new(SourceId(0), "v1", "ConfigMap", "shop", &uids[at], &uids[at]);
    let mut graph = Graph::new();
    for at in 0..len {
        let blocking =
            |owner| OwnerReferenceRef { block_owner_deletion: Some(true), ..object(owner).as_owner() };
        let owner_references = &shape(at, len).map(blocking).collect::<Vec<_>>();
        let is_first = at == 0;
        let seen = Observation {
            owner_references,
            being_deleted: is_first,
            has_foreground_finalizer: is_first,
            ..object(at)
        };
        graph.observe(&seen, &mut Vec::new());
    }
    graph
}
