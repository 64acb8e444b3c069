//! Which coordinate of a virtual node is read next (G9), with the cases of kube-controller-manager's
//! garbagecollector_test.go.

use expect_test::expect;
use gc_api::{ApiResource, Finding, Kinds};
use gc_core::{Options, State};
use gc_graph::Uid;
use gc_graph::fixture::Fixture;

use super::world::check;

/// Adds `dependents` to the graph, and records that their owner (UID `u`) is absent at its first coordinate. Returns
/// that coordinate and the one to read next, as `first -> next`.
fn next_coordinate(dependents: &str) -> String {
    let (mut state, mut effects) = (State::new(Options::default()), Vec::new());
    let nodes = ApiResource { namespaced: false, ..crate::resource("", "nodes", "Node") };
    state.set_kinds(Kinds::new([nodes]), &mut effects);
    for object in Fixture::new().objects(dependents).unwrap() {
        object.observed(|seen| state.observe(seen, &mut effects));
    }
    let uid = Uid::new("u");
    let absent = state.graph().get(&uid).unwrap().coordinate();
    state.apply(&Finding::Absent(absent.clone(), state.evidence()), &mut effects);
    let next = state.graph().get(&uid).map(|node| node.coordinate().to_string());
    format!("{absent} -> {}\n", next.as_deref().unwrap_or("none"))
}

#[test]
fn g9_reference_alternate_owner() {
    let cases = [
        // The second dependent refers to the owner by another version, kind, namespace or name.
        "pod/1 @ns1 owners=[cm/p#u]\npod/2 @ns1 owners=[configmap/xx/p#u]",
        "pod/1 @ns1 owners=[cm/p#u]\npod/2 @ns1 owners=[xxx/v1/p#u]",
        "pod/1 @ns1 owners=[cm/p#u]\npod/2 @ns2 owners=[cm/p#u]",
        "pod/1 @ns1 owners=[cm/p#u]\npod/2 @ns1 owners=[cm/xxx#u]",
        // A cluster-scoped owner, which all namespaces share.
        "node/1 owners=[node/p#u]\npod/2 @ns1 owners=[node/xx/p#u]",
        "node/1 owners=[node/p#u]\npod/2 @ns1 owners=[xxx/v1/p#u]",
        "node/1 owners=[node/p#u]\npod/2 @ns1 owners=[node/p#u]\npod/3 @ns2 owners=[node/p#u]",
        "node/1 owners=[node/p#u]\npod/2 @ns1 owners=[node/xxx#u]",
        // Coordinates are tried in sorted order, wrapping around.
        "pod/1 @ns1 owners=[k/v5/p#u, k/v1/p#u, k/v2/p#u, k/v3/p#u, k/v4/p#u]",
        "pod/1 @ns1 owners=[k/v4/p#u, k/v1/p#u, k/v2/p#u, k/v3/p#u, k/v5/p#u]",
        "node/1 owners=[k/v5/p#u, k/v1/p#u, k/v2/p#u, k/v3/p#u, k/v4/p#u]",
        "node/1 owners=[k/v4/p#u, k/v1/p#u, k/v2/p#u, k/v3/p#u, k/v5/p#u]",
        // References to another owner, and duplicate references.
        "node/1 owners=[node/p#u, parent/v1/name#another]",
        "node/1 owners=[node/p#u, node/p#u]",
        "node/1 owners=[node/p#u, xxx/v1/p#u, xxx/v1/p#u]",
    ];
    expect![[r#"
        ConfigMap.v1 ns1/p (u) -> ConfigMap.xx ns1/p (u)
        ConfigMap.v1 ns1/p (u) -> xxx.v1 ns1/p (u)
        ConfigMap.v1 ns1/p (u) -> ConfigMap.v1 ns2/p (u)
        ConfigMap.v1 ns1/p (u) -> ConfigMap.v1 ns1/xxx (u)
        Node.v1 p (u) -> Node.xx ns1/p (u)
        Node.v1 p (u) -> xxx.v1 ns1/p (u)
        Node.v1 p (u) -> none
        Node.v1 p (u) -> Node.v1 xxx (u)
        k.v5 ns1/p (u) -> k.v1 ns1/p (u)
        k.v4 ns1/p (u) -> k.v5 ns1/p (u)
        k.v5 p (u) -> k.v1 p (u)
        k.v4 p (u) -> k.v5 p (u)
        Node.v1 p (u) -> none
        Node.v1 p (u) -> none
        Node.v1 p (u) -> xxx.v1 p (u)
    "#]]
    .assert_eq(&cases.map(next_coordinate).concat());
}

/// Found by simulation. The attempt for `1` has proved the owner absent, so no further read is needed. But the
/// invalid reference keeps the virtual node in the graph.
#[test]
fn g9_skipped_coordinate_queues_its_dependents() {
    check(expect![[r#"
        both node/invalid uid=i owners=[cm/o#u]
        both cm/1 @ns uid=1 owners=[cm/o#u]
        both cm/2 @ns uid=2 owners=[cm/o#u]
        attempt 1
        > read ns/1 -> 1 v1; read ns/o -> 404; delete ns/1 1 v1 Background -> ok; = deleted (Background)
        attempt u
        > = ConfigMap.v1 o (u) cannot be read
        apply
        effects
        > AttemptToDelete(Uid("i")); AttemptToDelete(Uid("1")); AttemptToDelete(Uid("2"))
    "#]]);
}
