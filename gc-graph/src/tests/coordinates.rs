//! Tests of UIDs that appear under several coordinates, and of how nodes are compared.

use expect_test::expect;

use super::{check, world};
use crate::fixture::Fixture;
use crate::store::edges_read;
use crate::{Coordinate, Graph, Node, Uid};

/// A server can serve one object in two API groups, as it did for `Ingress` in `extensions` and `networking.k8s.io`.
#[test]
fn g5b_object_in_two_groups_keeps_its_group() {
    check(expect![[r#"
        ingress.extensions/v1beta1/i @ns uid=u rv=1 source=8
        ingress.networking.k8s.io/v1/i @ns uid=u rv=2 source=9
        ---
        ingress.extensions/v1beta1 ns/i (u) rv=2
    "#]]);
}

/// From `TestConflictingData` in kube-controller-manager's garbagecollector_test.go. `changes.rs` has related cases.
#[test]
fn g9_reference_bad_child_then_good_child() {
    check(expect![[r#"
        pod/bad @ns1 owners=[secret/s#d]  => attempt-to-delete d
        pod/good @ns1 owners=[deploy/d]  => attempt-to-delete good
        vdelete secret/s @ns1 uid=d  => absent Secret.v1 ns1/s (d); attempt-to-delete bad
        deploy/d @ns1  => attempt-to-delete bad
        delete pod/bad @ns1
        ---
        as observed: d, good
    "#]]);
}

#[test]
fn g9_virtual_node_with_only_absent_coordinates_is_deleted() {
    let mut graph = world("cm/a @ns owners=[cm/x#o]\ncm/b @ns owners=[cm/y#o]\ncm/seen @ns");
    let mut effects = Vec::new();
    for uid in ["o", "seen", "nobody"] {
        graph.virtual_delete_all(&Uid::new(uid), &mut effects);
        graph.check_invariants().unwrap();
    }
    let effects: Vec<String> = effects.iter().map(ToString::to_string).collect();
    assert_eq!(effects, ["absent ConfigMap.v1 ns/x (o)", "attempt-to-delete a", "attempt-to-delete b"]);
    assert_eq!((graph.len(), graph.virtual_len()), (3, 0), "what is seen stays");
}

#[test]
fn g11_virtual_node_has_no_resource_version() {
    let graph = world("cm/a @ns rv=7 owners=[cm/x#o]\ncm/b @ns owners=[cm/y#o]");
    let version = |uid: &str| graph.get(&Uid::new(uid)).unwrap().version();
    assert_eq!((version("a"), version("o")), (7, 0));
}

#[test]
fn g11_nodes_are_compared_by_identity() {
    let graph = world("cm/a @ns owners=[cm/o]\ncm/o @ns");
    assert!(Graph::new().is_empty() && !graph.is_empty());
    let node = |uid: &str| graph.get(&Uid::new(uid)).unwrap();
    let owner = node("a").owners().next();
    assert!(owner == Some(node("o")) && owner != Some(node("a")));
    assert_eq!([node("a"), node("o")].map(Node::has_dependents), [false, true]);
}

#[test]
fn g10_same_object_differs_only_in_its_version() {
    let graph = world("ingress.extensions/v1/i @ns uid=u");
    let known = graph.get(&Uid::new("u")).unwrap().coordinate();
    let others = [
        Coordinate { api_version: "extensions/v2".into(), ..known.clone() },
        Coordinate { api_version: "apps/v1".into(), ..known.clone() },
        Coordinate { kind: "Other".into(), ..known.clone() },
        Coordinate { namespace: "other".into(), ..known.clone() },
        Coordinate { name: "other".into(), ..known.clone() },
        Coordinate { uid: Uid::new("other"), ..known.clone() },
    ];
    assert_eq!(others.map(|it| known.is_same_object(&it)), [true, false, false, false, false, false]);
}

#[test]
fn g3_owner_is_unobserved_until_its_first_event() {
    assert!(world("cm/a @ns owners=[cm/o]").was_never_observed(&Uid::new("o")));
    assert!(!world("cm/a @ns owners=[cm/o]\ncm/o @ns").was_never_observed(&Uid::new("o")));
}

#[test]
fn g9_matching_references_are_not_scanned_for_coordinates() {
    let graph = world(&(0..100).map(|i| format!("cm/{i} @ns owners=[cm/o]\n")).collect::<String>());
    let before = edges_read();
    assert_eq!(graph.get(&Uid::new("o")).unwrap().coordinates().count(), 1);
    assert!(edges_read() - before < 20);
}

#[test]
fn g1_copies_of_an_observation_keep_all_fields() {
    let object = Fixture::new().objects("rs/r @ns uid=u owners=[deploy/d!*#o]").unwrap().remove(0);
    let (coordinate, owner) =
        object.observed(|seen| (seen.coordinate(), seen.owner_references[0].to_owned()));
    assert_eq!((&coordinate, &owner), (&object.coordinate, &object.owner_references[0]));
    assert_eq!(format!("{:?}", coordinate.uid), r#"Uid("u")"#);
    #[cfg(feature = "serde")]
    {
        let text = serde::de::value::StrDeserializer::<serde::de::value::Error>::new("u");
        assert_eq!(serde::Deserialize::deserialize(text), Ok(coordinate.uid));
    }
}
