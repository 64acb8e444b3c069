//! What an inventory keeps, and what it asks to be listed.

use gc_api::{ApiResource, MetaRef};
use gc_explain::Cause;
use gc_graph::{SourceId, Uid};
use gc_inventory::Inventory;

/// An inventory without objects, and the source of each kind.
fn inventory<const N: usize>(kinds: [&str; N]) -> (Inventory, [SourceId; N]) {
    let mut inventory = Inventory::default();
    let sources = kinds.map(|kind| {
        let resource = ApiResource { version: "v1".into(), kind: kind.into(), ..ApiResource::default() };
        inventory.add_resource(&resource).unwrap()
    });
    (inventory, sources)
}

/// Lists run in parallel, so either resource can report the object first.
#[test]
fn x2_openshift_projects_do_not_replace_namespaces() {
    for order in [[0, 0, 1], [1, 0, 1], [1, 1, 0]] {
        let (mut inventory, sources) = inventory(["Namespace", "Project"]);
        for (at, finalizer) in order.into_iter().zip(["0", "1", "2"]) {
            let meta = MetaRef { name: "shop", uid: "ns", finalizers: &[finalizer], ..MetaRef::default() };
            inventory.observe(sources[at], &meta);
        }
        let (uid, last) = (Uid::new("ns"), order.iter().rposition(|at| *at == 0).unwrap());
        assert_eq!(inventory.graph().get(&uid).unwrap().kind(), "Namespace", "{order:?}");
        assert_eq!(inventory.finalizers(&uid), [last.to_string()], "{order:?}");
    }
}

/// The object is not a real CRD, because it is in another API group.
#[test]
fn x1_object_with_foreign_finalizer_needs_no_lists() {
    let (mut inventory, [source]) = inventory(["CustomResourceDefinition"]);
    let finalizers = &["example.com/hold"];
    inventory.observe(source, &MetaRef { uid: "u", being_deleted: true, finalizers, ..MetaRef::default() });
    assert_eq!(inventory.scopes(&Uid::new("u")), []);
}

#[test]
fn x1_all_contents_of_a_namespace_are_searched() {
    let (mut inventory, [namespaces, configmaps, pods]) = inventory(["Namespace", "ConfigMap", "Pod"]);
    let namespace = MetaRef { name: "shop", uid: "ns", being_deleted: true, ..MetaRef::default() };
    inventory.observe(namespaces, &namespace);
    for number in 0..10_001 {
        let uid = number.to_string();
        inventory.observe(configmaps, &MetaRef { namespace: "shop", uid: &uid, ..MetaRef::default() });
    }
    let finalizers = ["example.com/hold"];
    let pod = MetaRef { namespace: "shop", uid: "pod", finalizers: &finalizers, ..namespace };
    inventory.observe(pods, &pod);
    let causes = inventory.causes(&[Uid::new("ns")]);
    assert!(causes.iter().any(|it| it.cause == Cause::Finalizer("example.com/hold".into())));
}
