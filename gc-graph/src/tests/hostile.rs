//! Tests with malformed, oversized or malicious input. Users write owner references, so the graph cannot trust them.

use expect_test::expect;

use super::{apply, check, world};
use crate::fixture::Fixture;
use crate::store::{Limits, edges_read};
use crate::{Effect, Graph, Observation, OwnerReferenceRef, SourceId, Uid};

/// A malformed object blocks its owner like any other dependent. It is checked as soon as it has been repaired.
#[test]
fn s9_a_malformed_object_blocks_its_owner_until_repaired() {
    check(expect![[r#"
        cm/owner @ns finalizers=[foreground] deleting  => attempt-to-delete owner
        cm/bad @ns owners=[cm/owner!] malformed  => attempt-to-delete bad
        cm/bad @ns owners=[cm/owner!] malformed rv=2
        cm/bad @ns owners=[cm/owner!] rv=3  => attempt-to-delete bad
        cm/bad @ns owners=[cm/owner!] malformed rv=4
        delete cm/bad @ns  => attempt-to-delete owner
        ---
        ConfigMap.v1 ns/owner (owner) rv=1 being-deleted deleting-dependents
    "#]]);
}

/// The report of an invalid reference must truncate the owner's name, because thousands of objects may each have a
/// cross-namespace reference with a 1 MB name.
#[test]
fn f3_reports_of_invalid_references_are_short() {
    let script = format!("cm/owner @ns\ncm/a @other owners=[cm/{}#owner]", "n".repeat(1 << 20));
    let effects = apply(&mut Fixture::new(), &script);
    let Effect::InvalidOwnerReference(invalid) = &effects[0] else { panic!("not reported: {effects:?}") };
    assert_eq!(invalid.reference.name.len(), 253);
}

#[test]
fn uids_are_case_sensitive() {
    check(expect![[r#"
        cm/a @ns uid=0123abcd-4567-89ab-cdef-0123456789ab
        cm/b @ns uid=0123ABCD-4567-89AB-CDEF-0123456789AB
        cm/c @ns owners=[cm/a#0123abcd-4567-89ab-cdef-0123456789ab, cm/a#0123ABCD-4567-89ab-cdef-0123456789AB]
            => attempt-to-delete 0123ABCD-4567-89ab-cdef-0123456789AB
        delete cm/b @ns uid=0123ABCD-4567-89AB-CDEF-0123456789AB
        ---
        as observed: 0123abcd-4567-89ab-cdef-0123456789ab, c
        ConfigMap.v1 ns/a (0123ABCD-4567-89ab-cdef-0123456789AB) virtual
    "#]]);
}

#[test]
fn only_numeric_resource_versions_are_stored() {
    let version = |text| world(&format!("cm/a rv=5\ncm/a rv={text}")).get(&"a".into()).unwrap().version();
    assert_eq!(["7", "18446744073709551615"].map(version), [7, u64::MAX]);
    assert_eq!(["", "007", "+1", "-1", "opaque", "18446744073709551616"].map(version), [0; 6]);
}

/// Updates of an object with 50,000 references must take linear time, or this test does not finish. The references
/// point to different owners, then all to one owner, then to different owners again.
#[test]
fn many_references_in_one_object_take_linear_time() {
    let count = 50_000;
    let different: Vec<String> = (0..count).map(|i| format!("cm/o#{i}")).collect();
    let different = format!("cm/a @ns owners=[{}]", different.join(","));
    let same = format!("cm/a @ns owners=[{}]", vec!["cm/o!#0"; count].join(","));
    let mut fixture = Fixture::new();
    let changes = [&different, &same, &different, "delete cm/a @ns"];
    let counts = changes.map(|change| (apply(&mut fixture, change).len(), fixture.graph.len()));
    assert_eq!(counts, [(count, count + 1), (0, 2), (count - 1, count + 1), (0, 0)]);
}

/// The object has two references to each owner: same UID, different names. A query for one owner must not scan all of
/// the object's references.
#[test]
fn f2_repeated_references_are_found_in_constant_time() {
    let count = 10_000;
    let owners = |name| (0..count).map(|i| format!("cm/{name}#{i}")).collect::<Vec<_>>().join(",");
    let graph = world(&format!("cm/a @ns owners=[{},{}]", owners("x"), owners("y")));
    let before = edges_read();
    for i in 0..count {
        let owner = graph.get(&Uid::new(&i.to_string())).unwrap();
        assert_eq!(owner.coordinates().map(|it| it.name).collect::<Vec<_>>(), ["x", "y"]);
    }
    assert!(edges_read() - before < 20 * count);
}

/// Users can create ownership chains of any length, so traversing a chain must not overflow the stack.
#[test]
fn deep_ownership_does_not_overflow_the_stack() {
    let depth = 200_000;
    let mut graph = Graph::new();
    let mut effects = Vec::new();
    for i in 0..depth {
        let (uid, owner) = (i.to_string(), ((i + 1) % depth).to_string());
        let owners = [OwnerReferenceRef { uid: &owner, ..OWNER }];
        graph.observe(&Observation { uid: &uid, owner_references: &owners, ..OBSERVATION }, &mut effects);
    }
    let cycles = graph.cycles();
    assert_eq!((cycles.len(), cycles[0].len()), (1, depth));
    assert!(graph.blocking_chain(&"0".into()).truncated);
    graph.check_invariants().unwrap();
}

#[test]
fn object_beyond_the_limits_is_refused_completely() {
    let mut graph = Graph::new();
    graph.store.limits = Limits { nodes: 3, edges: 2, ..Limits::MAX };
    let mut effects = Vec::new();
    let one = [OwnerReferenceRef { uid: "o", ..OWNER }];
    let three = [OWNER, OWNER, OWNER];
    let a = Observation { uid: "a", ..OBSERVATION };
    graph.observe(&Observation { owner_references: &one, ..a }, &mut effects);
    graph.begin_list(SourceId(0));
    let refused = Observation { resource_version: "2", owner_references: &three, ..a };
    graph.observe(&refused, &mut effects);
    graph.end_list(SourceId(0), &mut effects);
    // The update was refused, but it still marks the node as seen, so `end_list` does not remove the node. The node
    // keeps its stale resourceVersion, so a DELETE with that precondition would fail.
    let node = graph.get(&"a".into()).unwrap();
    assert_eq!((node.version(), node.owner_references().count(), graph.refused()), (1, 1, 1));
    assert_eq!(effects, [Effect::AttemptToDelete("o".into()), Effect::AttemptToDelete("a".into())]);
    graph.observe(&Observation { uid: "b", owner_references: &one, ..OBSERVATION }, &mut effects);
    assert_eq!((graph.len(), graph.refused()), (2, 2));
    graph.delete(&a, &mut effects);
    assert_eq!(graph.len(), 0);
    graph.check_invariants().unwrap();
}

const OWNER: OwnerReferenceRef<'static> = OwnerReferenceRef {
    api_version: "v1",
    kind: "ConfigMap",
    name: "o",
    uid: "o",
    controller: None,
    block_owner_deletion: Some(true),
};

const OBSERVATION: Observation<'static> = Observation {
    resource_version: "1",
    being_deleted: true,
    has_foreground_finalizer: true,
    ..Observation::new(SourceId(0), "v1", "ConfigMap", "ns", "a", "a")
};
