//! Measures changes per second and allocated memory with 100,000 and 1,000,000 nodes: `cargo bench -p gc-graph`.
//!
//! The time and memory for creating the input are not included. The row `first list` starts with an empty graph, so it
//! shows the memory of the whole graph.
#![allow(clippy::print_stdout, reason = "a benchmark prints its result")]

use std::time::{Duration, Instant};

use gc_graph::{Effect, Graph};
use objects::{Object, objects, shuffled, under_one_owner};

mod objects;

/// The number of runs. The fastest is reported, because it has the least noise from other processes.
const RUNS: usize = 5;

fn main() {
    println!("{:>10} {:>14} {:>10}", "objects", "changes/s", "memory");
    for count in [100_000, 1_000_000] {
        let listed = objects(count);
        let random = shuffled(&listed);
        let [empty, filled] = [Graph::new(), graph_of(&listed)];
        let observe = |version| {
            move |object: &Object, graph: &mut Graph, effects: &mut Vec<Effect>| {
                object.observe(version, graph, effects);
            }
        };
        measure("first list", &empty, &listed, observe("1000"));
        measure("first list in random order", &empty, &random, observe("1000"));
        measure("updates", &filled, &listed, observe("1001"));
        measure("updates in random order", &filled, &random, observe("1001"));
        // Deleting an object and observing it again counts as one change in the result.
        measure("deleted and observed again in random order", &filled, &random, |object, graph, effects| {
            object.delete(graph, effects);
            object.observe("1002", graph, effects);
        });
        measure("all deleted in random order", &filled, &random, Object::delete);
        // The next two benchmarks give all objects the same owner. Compare them with the results above to see the cost
        // of an owner with many dependents.
        let dependents = under_one_owner(&random);
        measure("first list under one owner", &empty, &dependents, observe("1000"));
        let filled = graph_of(&dependents);
        measure("dependents of one owner deleted", &filled, &dependents, Object::delete);
    }
}

fn graph_of(objects: &[Object]) -> Graph {
    let mut graph = Graph::new();
    objects.iter().for_each(|object| object.observe("1000", &mut graph, &mut Vec::new()));
    graph
}

/// Applies `change` to a copy of `graph` once per object, and prints the speed and the allocated memory.
fn measure(
    name: &str,
    graph: &Graph,
    objects: &[Object],
    change: impl Fn(&Object, &mut Graph, &mut Vec<Effect>),
) {
    let mut fastest = Duration::MAX;
    let mut bytes = 0;
    for _ in 0..RUNS {
        let mut graph = graph.clone();
        let mut effects = Vec::new();
        let allocations = allocation_counter::measure(|| {
            let start = Instant::now();
            for object in objects {
                change(object, &mut graph, &mut effects);
                effects.clear();
            }
            fastest = fastest.min(start.elapsed());
        });
        bytes = allocations.bytes_max;
    }
    let rate = objects.len() as f64 / fastest.as_secs_f64();
    println!("{:>10} {rate:>14.0} {:>7.1} MB  {name}", objects.len(), bytes as f64 / 1e6);
}
