//! Lists and watches (S2, S5).

use expect_test::expect;

use super::check;
use crate::{Graph, Observation, SourceId};

/// prometheus-operator#6298: an owner that is missing from a relist becomes absent at its last known coordinate. A
/// dependent that is missing from the same relist is not queued.
#[test]
fn s5_object_missing_in_new_list_is_deleted() {
    check(expect![[r#"
        cm/owner @ns
        cm/a @ns owners=[cm/owner]
        secret/b @ns owners=[cm/owner]
        cm/kept @ns
        relist cm
        cm/kept @ns rv=2
        cm/new @ns
        listed cm  => absent ConfigMap.v1 ns/owner (owner); attempt-to-delete b
        ---
        as observed: kept, new
        Secret.v1 ns/b (b) rv=1 owners=[owner absent]
    "#]]);
}

/// When widgets are no longer served, the widget that owns a ConfigMap becomes virtual, as after a restart. The other
/// widgets are removed, and so is the virtual node `never-seen`, which only a widget referred to.
#[test]
fn s2_unserved_resource_proves_no_absence() {
    check(expect![[r#"
        widget/top @ns
        widget/owner @ns owners=[cm/up!, widget/top!]  => attempt-to-delete up
        widget/leaf @ns owners=[widget/owner, cm/up!, cm/never-seen]  => attempt-to-delete never-seen
        cm/up @ns finalizers=[foreground] deleting  => attempt-to-delete owner, leaf, up
        cm/child @ns owners=[widget/owner!]
        unserve widget  => attempt-to-delete owner, up
        ---
        as observed: child
        Widget.example.com/v1 ns/owner (owner) virtual
        ConfigMap.v1 ns/up (up) rv=1 being-deleted deleting-dependents
    "#]]);
}

#[test]
fn s11_partial_list_deletes_only_in_listed_namespaces() {
    let (mut graph, source, effects) = (Graph::new(), SourceId(0), &mut Vec::new());
    let object = |namespace, uid| Observation {
        source,
        namespace,
        uid,
        name: uid,
        api_version: "v1",
        kind: "ConfigMap",
        resource_version: "1",
        being_deleted: false,
        has_foreground_finalizer: false,
        has_orphan_finalizer: false,
        owner_references: &[],
        is_malformed: false,
    };
    for seen in [object("listed", "kept"), object("listed", "gone"), object("failed", "unknown")] {
        graph.observe(&seen, effects);
    }
    let left = |graph: &Graph| ["kept", "gone", "unknown"].map(|uid| graph.get(&uid.into()).is_some());
    graph.begin_list(source);
    graph.observe(&object("listed", "kept"), effects);
    graph.delete_unlisted(source, |namespace| namespace == "listed", effects);
    assert_eq!(left(&graph), [true, false, true]);
    graph.begin_list(source);
    graph.end_list(source, effects);
    assert_eq!(left(&graph), [false; 3]);
}
