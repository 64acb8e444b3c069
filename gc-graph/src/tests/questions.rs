//! Queries of the graph (G11).

use expect_test::expect;

use super::{apply, world};
use crate::fixture::Fixture;
use crate::{Coordinate, Effect, Graph, Node, SourceId, Uid};

const WORLD: &str = "
    deploy/d @ns finalizers=[foreground] deleting
    rs/r @ns owners=[deploy/d!*] finalizers=[foreground] deleting
    pod/p1 @ns owners=[rs/r!*]
    pod/p2 @ns owners=[rs/r!*] finalizers=[x] deleting
    cm/loose @ns owners=[deploy/d]
    cm/dangling @ns owners=[cm/gone]
    cm/alone @ns";

fn names<'g>(nodes: impl Iterator<Item = Node<'g>>) -> String {
    nodes.map(|node| node.name()).collect::<Vec<_>>().join(" ")
}

fn chain(text: &str, uid: &str) -> String {
    world(text).blocking_chain(&uid.into()).to_string()
}

#[test]
fn g11_nodes_of_a_kind_roots_and_dependents() {
    let graph = world(WORLD);
    assert_eq!(names(graph.nodes_of_kind("v1", "Pod")), "p1 p2");
    assert_eq!(names(graph.nodes_of_kind("v1", "ConfigMap")), "loose dangling gone alone");
    assert_eq!(names(graph.nodes_of_kind("v2", "Pod")), "");
    assert_eq!(names(graph.roots()), "d gone alone");
    let deployment = graph.get(&"d".into()).unwrap();
    assert_eq!(format!("{deployment:?}"), "Node(Deployment.apps/v1 ns/d (d))");
    assert_eq!(names(deployment.dependents()), "r loose");
    assert_eq!(names(deployment.blocking_dependents()), "r");
    assert_eq!((graph.len(), graph.virtual_len()), (8, 1));
    let source = |uid: &str| graph.get(&uid.into()).unwrap().source();
    assert_eq!(["p1", "gone"].map(source), [Some(SourceId(2)), None]);
    assert_eq!([2, 3, 9].map(|source| graph.source_len(SourceId(source))), [2, 3, 0]);
}

#[test]
fn g11_owners_of_a_kind_include_absent_ones() {
    let graph = world(
        "deploy/gone @ns
        deploy/childless @ns
        cm/a @ns owners=[deploy/gone, deployment.apps/v2/new, deployment.other/v1/other, rs/r]
        delete deploy/gone @ns",
    );
    assert_eq!(graph.owners_of_kind("apps", "Deployment").collect::<Vec<_>>(), ["gone", "new"].map(Uid::new));
    assert_eq!(["gone", "childless", "nobody"].map(|uid| graph.is_owner(&uid.into())), [true, false, false]);
}

/// The namespace of a virtual owner is only a guess, so every blocking reference counts until the owner is observed.
#[test]
fn d3_d9_dependents_in_other_namespaces_do_not_count() {
    let dependents = "cm/a @ns owners=[cm/o!, cm/o]\ncm/b @other owners=[cm/o!]\n";
    for (owner, blocking, local) in [("", "a b", "a"), ("cm/o @ns", "a", "a"), ("cm/o", "a b", "a b")] {
        let graph = world(&format!("{dependents}{owner}"));
        let node = graph.get(&"o".into()).unwrap();
        assert_eq!([names(node.blocking_dependents()), names(node.local_dependents())], [blocking, local]);
        assert_eq!(node.incoming_references_len(), 3);
    }
}

#[test]
fn d3_only_owners_in_foreground_deletion_are_blocked() {
    let graph = world(&format!("{WORLD}\ncm/a @ns owners=[deploy/d!, rs/r, cm/alone!, cm/none!#]"));
    let owners = graph.get(&"a".into()).unwrap().blocked_owners().map(|owner| owner.map(Node::name));
    assert_eq!(owners.collect::<Vec<_>>(), [Some("d"), None, None, None]);
}

#[test]
fn g11_node_returns_the_observed_values() {
    let graph = world(
        "cm/o @ns
        cm/a @ns uid=0123abcd-4567-89ab-cdef-0123456789ab rv=5 owners=[secret/x!#o, cm/o, deployment.apps/v1beta1/d*#o, cm/none#]",
    );
    let node = graph.get(&"0123abcd-4567-89ab-cdef-0123456789ab".into()).unwrap();
    let references = node.owner_references().map(|reference| format!("{reference:?}\n")).collect::<String>();
    expect![[r#"
        ConfigMap.v1 ns/a (0123abcd-4567-89ab-cdef-0123456789ab) at 5
        OwnerReference { api_version: "v1", kind: "Secret", name: "x", uid: "o", controller: None, block_owner_deletion: Some(true) }
        OwnerReference { api_version: "v1", kind: "ConfigMap", name: "o", uid: "o", controller: None, block_owner_deletion: None }
        OwnerReference { api_version: "apps/v1beta1", kind: "Deployment", name: "d", uid: "o", controller: Some(true), block_owner_deletion: None }
        OwnerReference { api_version: "v1", kind: "ConfigMap", name: "none", uid: "", controller: None, block_owner_deletion: None }
    "#]].assert_eq(&format!("{} at {}\n{references}", node.coordinate(), node.version()));
    assert_eq!(node.owners().count(), 3);
}

#[test]
fn g11_blocking_chain_ends_at_unblocked_objects() {
    expect![[r#"
        Deployment.apps/v1 ns/d (d)
        ReplicaSet.apps/v1 ns/r (r) blocks Deployment d
        Pod.v1 ns/p1 (p1) blocks ReplicaSet r: it is not being deleted
        Pod.v1 ns/p2 (p2) blocks ReplicaSet r: it waits for a finalizer or its grace period
    "#]]
    .assert_eq(&chain(WORLD, "d"));
}

#[test]
fn g11_blocking_chain_of_unblocked_object_is_itself() {
    assert_eq!(chain(WORLD, "p2"), "Pod.v1 ns/p2 (p2): it waits for a finalizer or its grace period\n");
    assert_eq!(chain(WORLD, "not there"), "");
}

/// kubernetes#50047: objects in a cycle of blocking references block each other.
#[test]
fn g11_blocking_chain_visits_a_cycle_once() {
    let cycle = "cm/a @ns owners=[cm/c!] finalizers=[foreground] deleting
        cm/b @ns owners=[cm/a!, cm/b!] finalizers=[foreground] deleting
        cm/c @ns owners=[cm/b!, cm/a] finalizers=[foreground] deleting";
    expect![[r#"
        ConfigMap.v1 ns/a (a)
        ConfigMap.v1 ns/b (b) blocks ConfigMap a
        ConfigMap.v1 ns/b (b) blocks ConfigMap b: it is listed above
        ConfigMap.v1 ns/c (c) blocks ConfigMap b
        ConfigMap.v1 ns/a (a) blocks ConfigMap c: it is listed above
    "#]]
    .assert_eq(&chain(cycle, "a"));
}

#[test]
fn r5_g11_cascade_excludes_objects_with_other_owners() {
    let graph = world(
        "cm/o @ns
        deploy/other @ns
        cm/a @ns owners=[cm/o]
        cm/a-a @ns owners=[cm/a, cm/o]
        cm/a-b @ns owners=[cm/a, cm/nobody]
        cm/wrong-name @ns owners=[cm/o, deploy/x#other]
        cm/wrong-namespace @other owners=[cm/o]
        cm/wrong-namespace-too @other owners=[cm/a#a]
        cm/kept @ns owners=[cm/o, deploy/other]
        cm/kept-too @ns owners=[cm/kept]
        cm/kept-by-another-version @ns owners=[cm/o, deployment.apps/v1beta1/other#other]
        cm/malformed @ns owners=[cm/o] malformed
        cm/orphaning @ns owners=[cm/o] finalizers=[orphan] deleting
        cm/orphaned @ns owners=[cm/orphaning]
        delete cm/o @ns",
    );
    let cascade = |references_max| {
        let mut found = Vec::new();
        let is_complete = graph.cascade(&"o".into(), "ns", references_max, |node| found.push(node));
        found.sort_by_key(|node| node.name());
        (names(found.into_iter()), is_complete)
    };
    assert_eq!(cascade(100), ("a a-a a-b orphaning wrong-name".into(), true));
    assert_eq!(cascade(1), ("a".into(), false));
}

const SHARED: &str = "
    cm/o @ns owners=[cm/a-a]
    cm/other @ns
    cm/waiting @ns finalizers=[foreground] deleting
    cm/orphaning @ns finalizers=[orphan] deleting
    cm/a @ns owners=[cm/o, cm/waiting]
    cm/a-a @ns owners=[cm/a]
    cm/unsure @ns owners=[cm/o, cm/nobody]
    cm/kept @ns owners=[cm/o, cm/other, cm/other, cm/gone]
    cm/orphaned @ns owners=[cm/o, cm/orphaning]
    cm/only-orphaned @ns owners=[cm/orphaning]
    cm/foreign @elsewhere owners=[cm/o]
    cm/here @ns owners=[node/unseen]
    cm/there @elsewhere owners=[node/unseen]
    vdelete cm/gone @ns";

#[test]
fn g11_deleted_with_spares_what_others_keep() {
    let graph = world(SHARED);
    let deleted_with = |uid: &str| {
        let mut nodes = graph.deleted_with(&uid.into());
        nodes.sort_by_key(|node| node.name());
        names(nodes.into_iter())
    };
    assert_eq!(deleted_with("o"), "a a-a orphaned unsure");
    assert_eq!(deleted_with("unseen"), "here there");
    assert_eq!(["other", "orphaning", "unknown"].map(deleted_with), [""; 3]);
}

#[test]
fn g11_kept_by_names_owners_that_may_exist() {
    let graph = world(SHARED);
    let kept_by = |uid: &str| names(graph.kept_by(&uid.into()).into_iter());
    assert_eq!(["a", "unsure", "kept", "orphaned"].map(kept_by), ["o", "o nobody", "o other", "o orphaning"]);
    assert_eq!(["foreign", "other", "unknown"].map(kept_by), [""; 3]);
}

#[test]
fn r5_cascade_of_owners_counts_every_reference() {
    let graph = world("cm/o @ns\ncm/a @ns owners=[cm/o]\ncm/b @ns owners=[cm/o, cm/a]");
    // The search reads the three references, and then reaches `b` a second time.
    for (references_max, is_complete) in [(3, false), (4, true)] {
        let mut found = Vec::new();
        assert_eq!(graph.cascade_of_owners([&"o".into()], references_max, |it| found.push(it)), is_complete);
        assert_eq!(names(found.into_iter()), "a b");
    }
}

#[test]
fn r5_cascade_of_never_observed_owners_needs_proof() {
    let graph = world(
        "cm/seen @ns
        cm/of-seen @ns owners=[cm/seen]
        cm/of-absent @ns owners=[node/absent]
        cm/elsewhere @other owners=[node/absent]
        cm/of-proved @ns owners=[cm/proved]
        cm/of-virtual @ns owners=[cm/virtual]
        delete cm/seen @ns
        vdelete node/absent",
    );
    let (mut found, is_absent) = (Vec::new(), |uid: &Uid| *uid == "proved".into());
    assert!(graph.cascade_of_never_observed("ns", is_absent, 100, |it| found.push(it)));
    assert_eq!(names(found.into_iter()), "of-proved of-absent");
    assert!(!graph.cascade_of_never_observed("ns", is_absent, 1, |_| {}));
}

#[test]
fn g11_cycles_are_found_once() {
    let graph = world(
        "cm/z @ns owners=[cm/a]
        cm/b @ns owners=[cm/z, cm/outside]
        cm/a @ns owners=[cm/b]
        cm/below @ns owners=[cm/a]
        cm/self @ns owners=[cm/self]
        cm/x @ns owners=[cm/y]
        cm/y @ns owners=[cm/x, cm/w]
        cm/w @ns owners=[cm/x]
        cm/outside @ns",
    );
    let expected = ["a b z", "self", "w x y"].map(|cycle| cycle.split(' ').map(Uid::new).collect::<Vec<_>>());
    assert_eq!(graph.cycles(), expected);
    assert!(world(WORLD).cycles().is_empty());
}

#[test]
fn g11_full_drawing_leaves_out_unrelated_objects() {
    let graph = world(
        "cm/alone @ns
        deploy/d @ns
        rs/r @ns owners=[deploy/d] finalizers=[foreground] deleting
        delete deploy/d @ns",
    );
    expect![[r#"
        strict digraph full {
          // Node definitions.
          "d" [
            label="uid=d\nnamespace=ns\nDeployment.v1.apps/d\nmissing\n"
            group="apps"
            version="v1"
            kind="Deployment"
            namespace="ns"
            name="d"
            uid="d"
            missing="true"
            beingDeleted="false"
            deletingDependents="false"
            virtual="false"
          ];
          "r" [
            label="uid=r\nnamespace=ns\nReplicaSet.v1.apps/r\nbeingDeleted,deletingDependents\n"
            group="apps"
            version="v1"
            kind="ReplicaSet"
            namespace="ns"
            name="r"
            uid="r"
            missing="false"
            beingDeleted="true"
            deletingDependents="true"
            virtual="false"
          ];
          // Edge definitions.
          "r" -> "d";
        }
    "#]]
    .assert_eq(&graph.dot(&[]));
}

#[test]
fn g11_partial_drawing_follows_owners_and_dependents() {
    let graph =
        world("pod/a @ns owners=[pod/b, pod/c, pod/c]\npod/d @ns owners=[pod/f]\npod/f @ns owners=[pod/g]");
    let nodes = |around: &[Uid]| {
        let dot = graph.dot(around);
        let lines = dot.lines().map(str::trim).filter(|line| line.ends_with('[') || line.contains("->"));
        lines.collect::<Vec<_>>().join("\n")
    };
    expect![[r#"
          "d" [
          "f" [
          "g" [
          "d" -> "f";
          "f" -> "g";"#]]
    .assert_eq(&nodes(&["f".into()]));
    expect![[r#"
          "a" [
          "b" [
          "c" [
          "a" -> "b";
          "a" -> "c";"#]]
    .assert_eq(&nodes(&["b".into(), "a".into(), "not there".into()]));
    expect![[r#"
        strict digraph full {
        }
    "#]]
    .assert_eq(&graph.dot(&["not there".into()]));
}

#[test]
fn g11_drawing_escapes_names() {
    let graph = world("pod/\"x\\\u{1b}é🐹 @ns uid=\"];evil->\"\\ owners=[pod/o]");
    expect![[r#"
        strict digraph full {
          // Node definitions.
          "\"];evil->\"\\" [
            label="uid=\"];evil->\"\\\nnamespace=ns\nPod.v1/\"x\\�é🐹\n"
            group=""
            version="v1"
            kind="Pod"
            namespace="ns"
            name="\"x\\�é🐹"
            uid="\"];evil->\"\\"
            missing="false"
            beingDeleted="false"
            deletingDependents="false"
            virtual="false"
          ];
          "o" [
            label="uid=o\nnamespace=ns\nPod.v1/o\nvirtual\n"
            group=""
            version="v1"
            kind="Pod"
            namespace="ns"
            name="o"
            uid="o"
            missing="false"
            beingDeleted="false"
            deletingDependents="false"
            virtual="true"
          ];
          // Edge definitions.
          "\"];evil->\"\\" -> "o";
        }
    "#]]
    .assert_eq(&graph.dot(&[]));
}

#[test]
fn d15_proof_of_absence_has_its_time() {
    let mut fixture = Fixture::new();
    apply(&mut fixture, "cm/a @ns owners=[cm/early cm/late cm/read cm/never]");
    apply(&mut fixture, "cm/early @ns\ncm/late @ns\ncm/read @ns");
    fixture.graph.set_proof_time(7);
    fixture.run("delete cm/early @ns").unwrap();
    fixture.graph.set_proof_time(8);
    fixture.run("delete cm/late @ns\nvdelete cm/read @ns").unwrap();
    let coordinate = |uid: &str| Coordinate {
        kind: "ConfigMap".into(),
        api_version: "v1".into(),
        namespace: "ns".into(),
        name: uid.into(),
        uid: uid.into(),
    };
    let since = |graph: &Graph| {
        ["early", "late", "read", "never", "a", "unheard"].map(|uid| graph.absent_since(&coordinate(uid)))
    };
    assert_eq!(since(&fixture.graph), [Some(7), Some(8), Some(8), None, None, None]);
    // The proof applies only if every field of the coordinate matches.
    for other in [
        Coordinate { namespace: "elsewhere".into(), ..coordinate("late") },
        Coordinate { namespace: String::new(), ..coordinate("late") },
        Coordinate { name: "other".into(), ..coordinate("late") },
        Coordinate { kind: "Secret".into(), ..coordinate("late") },
        Coordinate { api_version: "v2".into(), ..coordinate("late") },
    ] {
        assert_eq!(fixture.graph.absent_since(&other), None, "{other}");
    }

    apply(&mut fixture, "forget");
    assert_eq!(since(&fixture.graph), [None; 6]);
}

#[test]
fn d15_proof_in_any_version_needs_same_object() {
    let absent = "cm/a @ns owners=[node/o]\nvdelete node/o";
    for (change, asked, expected) in [
        ("", "Node/v2/o", Some(7)),
        ("", "node/o @ns", None),
        ("", "Node.example.com/v1/o", None),
        ("", "node/other uid=o", None),
        // A new dependent makes the owner virtual. The proof stays only if the coordinate does.
        ("node/b owners=[node/o]", "node/o", Some(7)),
        ("node/b owners=[node/other#o]", "node/other uid=o", None),
        ("forget", "node/o", None),
    ] {
        let mut fixture = Fixture::new();
        fixture.graph.set_proof_time(7);
        apply(&mut fixture, &format!("{absent}\n{change}"));
        let asked = fixture.objects(asked).unwrap().remove(0).coordinate;
        assert_eq!(fixture.graph.absent_since_in_any_version(&asked), expected, "{change}: {asked}");
    }
}

#[test]
fn s7_restore_of_one_group_keeps_other_proofs() {
    let mut graph = world("cm/a @ns owners=[cm/c, rs/r]\nvdelete cm/c @ns\nvdelete rs/r @ns");
    let mut effects = Vec::new();
    graph.forget_proofs_and_versions(Some("apps"), &mut effects);
    assert_eq!(effects, [Effect::AttemptToDelete("r".into())]);
}

#[test]
fn g11_snapshot_restores_unobserved_owners() {
    let dependent = "cm/a @ns owners=[cm/deleted, node/absent, cm/virtual]";
    let mut fixture = Fixture::new();
    fixture.graph.set_proof_time(7);
    apply(&mut fixture, &format!("{dependent}\ncm/deleted @ns\ndelete cm/deleted @ns\nvdelete node/absent"));
    let snapshot: Vec<_> = fixture.graph.unobserved().collect();
    let states: Vec<_> = snapshot.iter().map(|it| (it.proof_time, it.is_absent, it.was_observed)).collect();
    assert_eq!(states, [(7, true, true), (7, true, false), (0, false, false)]);
    let mut restored = world(dependent);
    snapshot.iter().for_each(|owner| restored.restore_unobserved(owner));
    restored.check_invariants().unwrap();
    assert_eq!(restored.unobserved().collect::<Vec<_>>(), snapshot);
}

#[test]
fn d10_policy_finalizer_is_reported_before_deletion() {
    let has_flag = |object: &str| world(object).get(&"a".into()).unwrap().has_policy_finalizer();
    assert!(has_flag("cm/a finalizers=[orphan]") && has_flag("cm/a finalizers=[x foreground]"));
    assert!(!has_flag("cm/a finalizers=[x]") && !has_flag("cm/a finalizers=[orphan] deleting"));
    assert!(!has_flag("cm/a finalizers=[orphan]\ncm/a"));
    assert!(!has_flag("cm/a finalizers=[orphan]\nunserve cm\ncm/a"));
}

#[test]
fn d15_object_listed_under_two_kinds_is_flagged() {
    let has_flag = |text: &str| world(text).get(&"u".into()).unwrap().has_two_kinds();
    assert!(has_flag("ns/n uid=u\nproject.example.com/v1/n uid=u\nns/n uid=u"));
    assert!(!has_flag("ns/n uid=u\nns/n uid=u rv=2"));
    assert!(!has_flag(
        "cm/a owners=[ns/n#u]\nns/n uid=u\nproject.example.com/v1/n uid=u\ndelete ns/n uid=u\nns/n uid=u"
    ));
}

#[test]
fn g11_blocked_nodes_and_idle_blocking_dependents() {
    let print = |text: &str, uid: &str| {
        let graph = world(text);
        let node = graph.get(&uid.into()).unwrap();
        format!("blocked {}, by an idle one {}", node.is_blocked(), node.has_idle_blocking_dependents())
    };
    // The only dependent that blocks `d` is already being deleted. `r` is blocked by the Pod `p1`, which is not.
    assert_eq!(print(WORLD, "d"), "blocked true, by an idle one false");
    assert_eq!(print(WORLD, "r"), "blocked true, by an idle one true");
    assert_eq!(print(WORLD, "p1"), "blocked false, by an idle one false");
    // The queries must also work for a node that is not in foreground deletion, and so has no cached counts.
    let without = "rs/r @ns\n pod/p @ns owners=[rs/r!]\n pod/q @ns owners=[rs/r]";
    assert_eq!(print(without, "r"), "blocked true, by an idle one true");
    let on_its_way = "rs/r @ns\n pod/p @ns owners=[rs/r!] finalizers=[x] deleting\n pod/q @ns owners=[rs/r]";
    assert_eq!(print(on_its_way, "r"), "blocked true, by an idle one false");
    let waits_for_nobody = "rs/r @ns finalizers=[foreground] deleting\n pod/q @ns owners=[rs/r]";
    assert_eq!(print(waits_for_nobody, "r"), "blocked false, by an idle one false");
}

#[test]
fn g9_g11_coordinates_of_a_virtual_node() {
    let coordinates = |text: &str, uid: &str| {
        let graph = world(text);
        let coordinates = graph.get(&uid.into()).unwrap().coordinates();
        coordinates.map(|coordinate| coordinate.to_string()).collect::<Vec<_>>().join(", ")
    };
    let named_in_two_ways = "
        cm/a @ns owners=[cm/o]
        cm/b @ns owners=[secret/x#o]
        cm/c @elsewhere owners=[cm/o]
        cm/d @ns owners=[cm/o]
        cm/e @ns owners=[secret/x#o secret/x!#o]";
    assert_eq!(
        coordinates(named_in_two_ways, "o"),
        "ConfigMap.v1 ns/o (o), Secret.v1 ns/x (o), ConfigMap.v1 elsewhere/o (o)"
    );
    assert_eq!(coordinates("cm/a @ns owners=[cm/o]\n cm/b @ns owners=[cm/o]", "o"), "ConfigMap.v1 ns/o (o)");
    let graph = world("cm/a @ns owners=[cm/o]\ncm/b @ns owners=[rs/x#o]");
    assert_eq!(
        graph.get(&"o".into()).unwrap().other_kinds().collect::<Vec<_>>(),
        [["apps/v1", "ReplicaSet"]]
    );
    // Once the owner is observed, no coordinates are left to check.
    assert_eq!(coordinates(&format!("{named_in_two_ways}\n cm/o @ns"), "o"), "");
}

/// Each attempt for an owner in foreground deletion iterates over its dependents, so the owner is queued only after an
/// eighth of them has been deleted. If all remaining dependents are terminating, the owner is queued after every
/// deletion. The first deletion queues it too, because these dependents may be late. The snapshot has one character
/// per deletion: `r` if it queues the owner.
#[test]
fn g11_waiting_owner_is_queued_after_each_eighth() {
    let pattern = |attributes: &str| -> String {
        let mut fixture = Fixture::new();
        apply(&mut fixture, "rs/r @ns finalizers=[foreground] deleting");
        for n in 0..64 {
            apply(&mut fixture, &format!("pod/p{n} @ns owners=[rs/r!] {attributes}"));
        }
        let deletions = (0..64).map(|n| apply(&mut fixture, &format!("delete pod/p{n} @ns")));
        let queue_owner = Effect::AttemptToDelete("r".into());
        deletions.map(|effects| if effects.contains(&queue_owner) { 'r' } else { '.' }).collect()
    };
    expect!["r.......r......r.....r....r....r...r...r..r..r..r.r.r.r.rrrrrrrr"].assert_eq(&pattern(""));
    assert_eq!(pattern("finalizers=[x] deleting"), "r".repeat(64));
}
