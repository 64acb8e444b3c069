//! Tests of UIDs that appear under several coordinates, and of how nodes are compared.

use expect_test::expect;

use super::check;
use crate::fixture::Fixture;
use crate::{Coordinate, Node, Uid};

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

#[test]
fn g9_virtual_node_with_only_absent_coordinates_is_deleted() {
    let mut fixture = Fixture::new();
    fixture.run("cm/a @ns owners=[cm/x#o]\ncm/b @ns owners=[cm/y#o]\ncm/seen @ns").unwrap();
    let mut effects = Vec::new();
    for uid in ["o", "seen", "nobody"] {
        fixture.graph.virtual_delete_all(&Uid::new(uid), &mut effects);
        fixture.graph.check_invariants().unwrap();
    }
    let effects: Vec<String> = effects.iter().map(ToString::to_string).collect();
    assert_eq!(effects, ["absent ConfigMap.v1 ns/x (o)", "attempt-to-delete a", "attempt-to-delete b"]);
    assert_eq!((fixture.graph.len(), fixture.graph.virtual_len()), (3, 0), "what is seen stays");
}

#[test]
fn g11_virtual_node_has_no_resource_version() {
    let mut fixture = Fixture::new();
    fixture.run("cm/a @ns rv=7 owners=[cm/x#o]\ncm/b @ns owners=[cm/y#o]").unwrap();
    let version = |uid: &str| fixture.graph.get(&Uid::new(uid)).unwrap().version();
    assert_eq!((version("a"), version("o")), (7, 0));
}

#[test]
fn g11_nodes_are_compared_by_identity() {
    let mut fixture = Fixture::new();
    assert!(fixture.graph.is_empty());
    fixture.run("cm/a @ns owners=[cm/o]\ncm/o @ns").unwrap();
    assert!(!fixture.graph.is_empty());
    let node = |uid: &str| fixture.graph.get(&Uid::new(uid)).unwrap();
    let owner = node("a").owners().next();
    assert!(owner == Some(node("o")) && owner != Some(node("a")));
    assert_eq!([node("a"), node("o")].map(|node: Node<'_>| node.has_dependents()), [false, true]);
}

#[test]
fn g10_same_object_differs_only_in_its_version() {
    let mut fixture = Fixture::new();
    fixture.run("ingress.extensions/v1/i @ns uid=u").unwrap();
    let known = fixture.graph.get(&Uid::new("u")).unwrap().coordinate();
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
    let mut fixture = Fixture::new();
    fixture.run("cm/a @ns owners=[cm/o]").unwrap();
    assert!(fixture.graph.was_never_observed(&Uid::new("o")));
    fixture.run("cm/o @ns").unwrap();
    assert!(!fixture.graph.was_never_observed(&Uid::new("o")));
}
