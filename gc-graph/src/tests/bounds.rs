//! The exact limits of the graph, and the memory use that the crate's documentation states.

use super::{apply, world};
use crate::Graph;
use crate::fixture::Fixture;
use crate::pages::reserve_one_eighth;
use crate::store::{Edge, Limits, NodeSlot};

/// Adds `objects` in order to a graph with `limits`. Returns whether the last object was accepted.
#[track_caller]
fn fits(limits: Limits, objects: &str) -> bool {
    let mut fixture = Fixture::new();
    fixture.graph.store.limits = limits;
    apply(&mut fixture, objects);
    let refused = fixture.graph.refused();
    assert!(refused <= 1, "only the last object may be refused");
    refused == 0
}

#[test]
fn g2_nodes_fit_up_to_the_limit() {
    let limits = Limits { nodes: 4, ..Limits::MAX };
    assert!(fits(limits, "cm/a @ns\ncm/b @ns owners=[cm/x, cm/y]"));
    assert!(!fits(limits, "cm/a @ns\ncm/b @ns owners=[cm/x, cm/y, cm/z]"));
}

#[test]
fn g2_references_fit_up_to_the_limit() {
    let limits = Limits { edges: 3, ..Limits::MAX };
    assert!(fits(limits, "cm/a @ns owners=[cm/x]\ncm/b @ns owners=[cm/x, cm/y]"));
    assert!(!fits(limits, "cm/a @ns owners=[cm/x]\ncm/b @ns owners=[cm/x, cm/y, cm/z]"));
}

/// An alias stores the coordinates of a reference that differ from its owner's. `Store::fits` reserves two aliases per
/// reference: one for the reference itself, and one in case the coordinates of the owner's node change.
#[test]
fn g2_written_coordinates_fit_up_to_the_limit() {
    let script =
        |owners| format!("cm/owner @ns\ncm/a @ns owners=[cm/wrong#owner]\ncm/b @ns owners=[{owners}]");
    let limits = Limits { aliases: 7, ..Limits::MAX };
    assert!(fits(limits, &script("cm/p#owner, cm/q#owner")));
    assert!(!fits(limits, &script("cm/p#owner, cm/q#owner, cm/r#owner")));
}

#[test]
fn g2_texts_fit_up_to_the_limit() {
    // Strings are stored in units of 8 bytes and rounded up to a size class. As an upper bound, `Store::fits` assumes 1
    // unit each for the UID and the name, plus 2 units per 8 bytes of text.
    let object = |name: &str| format!("cm/{name} @ns uid=12345678");
    let limits = Limits { text_units: 2 + 2 * 3, ..Limits::MAX };
    assert!(fits(limits, &object("n2345678")), "16 bytes");
    assert!(fits(limits, &object("n2345678901234567890123")), "31 bytes");
    assert!(!fits(limits, &object("n23456789012345678901234")), "32 bytes");
    // An owner reference adds two more strings: the owner's UID and name.
    let limits = Limits { text_units: 4 + 2 * 4, ..Limits::MAX };
    let owned = |owner: &str| format!("cm/n2345678 @ns uid=12345678 owners=[cm/{owner}#u2345678]");
    assert!(fits(limits, &owned("o2345678")) && fits(limits, &owned("o23456789012345")));
    assert!(!fits(limits, &owned("o234567890123456")));
}

/// The crate's documentation states 113 bytes for an object with one owner and a name of 24 characters.
#[test]
fn g12_object_size_matches_the_documentation() {
    let bytes_per_object = |namespaces: usize, aliases: usize| {
        let mut script = "cm/owner @ns uid=00000000-0000-4000-8000-000000000000\n".to_owned();
        for i in 0..20_000 {
            let (namespace, owner) = (i % namespaces, i % aliases);
            let owner = if owner == 0 { "owner".into() } else { format!("wrong-{owner}") };
            script += &format!(
                "cm/a-name-of-24-chars-{i:05} @ns-{namespace} uid={:08x}-0000-4000-8000-000000000000 \
                 owners=[cm/{owner}#00000000-0000-4000-8000-000000000000]\n",
                i + 1
            );
        }
        world(&script).memory_bytes() as f64 / 20_000.0
    };
    let object = bytes_per_object(1, 1);
    assert!((110.0..120.0).contains(&object), "{object} bytes an object");
    // `memory_bytes` also counts namespaces and aliases (coordinates in references that differ from the owner's).
    let namespace = bytes_per_object(20_000, 1) - object;
    assert!((35.0..55.0).contains(&namespace), "{namespace} bytes a namespace");
    let alias = bytes_per_object(1, 20_000) - object;
    assert!((45.0..65.0).contains(&alias), "{alias} bytes for each alias");
}

/// `Graph::memory_bytes` must be within 10% of the allocated memory, because operators see it in `/metrics`.
#[test]
fn g12_reported_memory_is_what_is_allocated() {
    let objects =
        (0..20_000).map(|i| format!("pod/web-7f9c6d8b54-{i:09} @ns-{} owners=[rs/{}]\n", i / 100, i / 20));
    let steps = Fixture::new().parse(&objects.collect::<String>()).unwrap();
    let mut graph = Graph::new();
    let memory = allocation_counter::measure(|| {
        steps.iter().for_each(|step| step.change.apply(&mut graph, &mut Vec::new()));
    });
    let (allocated, reported) = (memory.bytes_current as usize, graph.memory_bytes());
    assert!(allocated.abs_diff(reported) < allocated / 10, "{allocated} bytes, reported as {reported}");
}

#[test]
fn g12_reported_memory_includes_kinds_and_reference_counts() {
    let bytes = |object: fn(usize) -> String| world(&(0..100).map(object).collect::<String>()).memory_bytes();
    let plain = bytes(|i| format!("cm/{i}\n"));
    let kinds = bytes(|i| format!("kind{i}/v1/{i}\n"));
    let waiting = bytes(|i| format!("cm/{i} finalizers=[foreground] deleting\n"));
    assert!(
        [kinds, waiting].iter().all(|it| (plain + 1..2 * plain).contains(it)),
        "{plain} {kinds} {waiting}"
    );
}

#[test]
fn g12_queueing_many_dependents_keeps_no_memory() {
    let mut graph = world(&(0..5_000).map(|i| format!("cm/{i} owners=[cm/o#o]\n")).collect::<String>());
    let memory = allocation_counter::measure(|| graph.virtual_delete_all(&"o".into(), &mut Vec::new()));
    assert!(memory.bytes_current <= 0, "{memory:?}");
}

/// The test builds three graphs. Most of the memory goes to references in the first, to aliases in the second, and to
/// long owner names in the third. In each graph, removing the references must free most of the memory.
#[test]
fn g12_every_kind_of_memory_is_freed() {
    let uid = |number: usize| format!("{number:08x}-0000-4000-8000-000000000000");
    let object = |i: usize, owners: &str| format!("cm/n{i} @ns uid={} owners=[{owners}]\n", uid(i));
    let all = |count: usize, owners: &dyn Fn(usize) -> String| -> String {
        (0..count).map(|i| object(i, &owners(i))).collect()
    };
    let many = |i: usize| {
        (0..40).map(|j| format!("cm/o{j}#{}", uid((1 << 20) + (i + j) % 64))).collect::<Vec<_>>().join(", ")
    };
    let spelled =
        |i: usize| (0..10).map(|j| format!("cm/w{i}-{j}#{}", uid(1 << 20))).collect::<Vec<_>>().join(", ");
    let long = |i: usize| format!("cm/{}{i}#{}", "x".repeat(400), uid((2 << 20) + i));
    for (what, full) in
        [("references", all(1_000, &many)), ("aliases", all(2_000, &spelled)), ("names", all(1_500, &long))]
    {
        let mut fixture = Fixture::new();
        fixture.run(&full).unwrap();
        let held = fixture.graph.memory_bytes();
        // The objects stay, but their references are removed.
        apply(&mut fixture, &all(2_000, &|_| String::new()));
        let left = fixture.graph.memory_bytes();
        assert!(left < 512 << 10 && left < held / 2, "{what}: {held} bytes, then {left}");
    }
}

#[test]
fn g12_node_and_edge_have_fixed_sizes() {
    assert_eq!((size_of::<NodeSlot>(), size_of::<Edge>()), (52, 24));
}

#[test]
fn g12_mass_deletion_frees_memory() {
    let mut fixture = Fixture::new();
    apply(&mut fixture, "cm/owner @ns");
    let empty = fixture.graph.memory_bytes();
    let mut bytes_after = |verb: &str, numbers: std::ops::Range<usize>| {
        let line = |i: usize| {
            let attributes = format!("@namespace-{} uid={i:08x}-0000-4000-8000-000000000000", i / 10);
            format!("{verb} cm/a-name-of-usual-length-{i} {attributes} owners=[cm/owner!#owner]\n")
        };
        apply(&mut fixture, &numbers.map(line).collect::<String>());
        fixture.graph.memory_bytes()
    };
    let full = bytes_after("observe", 0..50_000);
    let few = bytes_after("delete", 0..49_000);
    assert!(full > 5_500_000 && few < full / 12, "{full} bytes for 50,000 objects, {few} for 1,000");
    let last = bytes_after("delete", 49_000..50_000);
    assert!(last < empty + (512 << 10), "{empty} bytes at first, {last} at last");
}

#[test]
fn g12_graph_is_rebuilt_below_half_use() {
    let mut fixture = Fixture::new();
    let lines = |verb: &str, numbers: std::ops::Range<usize>| -> String {
        numbers.map(|i| format!("{verb} cm/a-name-of-usual-length-{i} @namespace-{i}\n")).collect()
    };
    fixture.run(&lines("observe", 0..20_000)).unwrap();
    let full = fixture.graph.memory_bytes();
    fixture.run(&lines("delete", 0..9_000)).unwrap();
    let nodes = &fixture.graph.store.nodes;
    assert_eq!(nodes.slots.len(), 20_000);
    // No rebuild yet. Memory use has even grown, by two free lists of equal size: for nodes and for namespaces.
    assert_eq!(fixture.graph.memory_bytes() - full, 2 * nodes.free.capacity() * size_of::<u32>());
    fixture.run(&lines("delete", 9_000..13_000)).unwrap();
    assert!(fixture.graph.store.nodes.slots.len() < 11_000);
}

/// Small graphs are never rebuilt, because it would save almost nothing.
#[test]
fn g12_a_small_graph_keeps_its_memory() {
    let all: String = (0..1_500).map(|i| format!("cm/a-name-of-usual-length-{i} @ns\n")).collect();
    let gone: String = (0..1_499).map(|i| format!("delete cm/a-name-of-usual-length-{i} @ns\n")).collect();
    assert_eq!(world(&(all + &gone)).store.nodes.slots.len(), 1_500);
}

#[test]
fn g12_buffers_grow_by_an_eighth() {
    let grown = |len: usize, more: usize| {
        let mut buffer = vec![0_u8; len];
        reserve_one_eighth(&mut buffer, more);
        buffer.capacity()
    };
    assert_eq!(grown(8_008, 1), 8_008 + 1_001);
    assert_eq!(grown(8, 1), 8 + 64, "by 64 at least");
    assert_eq!(grown(8, 500), 508, "by what is needed at least");
    let mut roomy: Vec<u8> = Vec::with_capacity(1_000);
    roomy.resize(990, 0);
    reserve_one_eighth(&mut roomy, 10);
    assert_eq!(roomy.capacity(), 1_000, "there is room");
    reserve_one_eighth(&mut roomy, 11);
    assert_eq!(roomy.capacity(), 990 + 123);
}

/// An owner's propagation policy changes from Foreground to Background and back, and a dependent is added in between.
/// With up to 1,000 dependents, all of them are queued again. With more, only the owner is queued, unless a restore
/// from a backup has undone its deletion (S7).
#[test]
fn f2_policy_changes_queue_many_dependents_only_once() {
    for (dependents, state, effects_len) in
        [(1_000, "deleting", 1_002), (1_001, "deleting", 1), (1_001, "", 1_003)]
    {
        let mut fixture = Fixture::new();
        let script: String = (0..dependents).map(|i| format!("cm/{i} @ns owners=[cm/o!]\n")).collect();
        let waits = "cm/o @ns finalizers=[hold, foregroundDeletion] deleting";
        fixture.run(&format!("cm/o @ns\n{script}{waits}\ncm/o @ns finalizers=[hold] {state}")).unwrap();
        apply(&mut fixture, "cm/late @ns owners=[cm/o!]");
        assert_eq!(apply(&mut fixture, waits).len(), effects_len);
    }
}
