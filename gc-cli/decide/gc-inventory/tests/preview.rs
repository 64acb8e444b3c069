//! Previews of deletions (X2), also of cycles and invalid references, which gc-cli's tests cannot describe.

use gc_api::Propagation::{self, Background, Foreground, Orphan};
use gc_api::{ApiResource, Kinds, MetaRef};
use gc_fixtures::resource;
use gc_graph::fixture::Fixture;
use gc_graph::{OwnerReference, Uid};
use gc_inventory::{Inventory, Preview};

/// Previews the deletion of `targets` among the Nodes in `text`. Prints each list that is not empty.
fn preview(text: &str, targets: &str, policy: Propagation) -> String {
    let nodes = ApiResource { namespaced: false, ..resource("", "nodes", "Node") };
    let mut inventory = Inventory::default();
    let source = inventory.add_resource(&nodes).unwrap();
    for object in Fixture::new().objects(text).unwrap() {
        let meta = MetaRef {
            name: &object.coordinate.name,
            uid: &object.coordinate.name,
            being_deleted: object.being_deleted,
            finalizers: &object.finalizers.iter().map(String::as_str).collect::<Vec<_>>(),
            owner_references: &object.owner_references.iter().map(OwnerReference::as_ref).collect::<Vec<_>>(),
            ..MetaRef::default()
        };
        inventory.observe(source, &meta);
    }
    let kinds = Kinds::new([nodes, resource("", "configmaps", "ConfigMap")]);
    let targets: Vec<Uid> = targets.split(' ').map(Uid::new).collect();
    let Preview { deleted, released, unknown, blocked } = inventory.preview(&kinds, &targets, policy);
    let lists = [("deleted", deleted), ("released", released), ("unknown", unknown), ("blocked", blocked)];
    let lists = lists.into_iter().filter(|(_, uids)| !uids.is_empty()).map(|(name, uids)| {
        format!("{name}: {}", uids.iter().map(Uid::to_string).collect::<Vec<_>>().join(" "))
    });
    lists.collect::<Vec<_>>().join("; ")
}

/// The garbage collector never deletes `stuck`, because a cluster-scoped object cannot have a namespaced owner (D6).
#[test]
fn x2_d3_only_undeletable_dependents_block_for_ever() {
    let chain = "node/top\nnode/mid owners=[node/top!]\nnode/other\nnode/self owners=[node/self!]";
    let cycle = "node/a owners=[node/b!]\nnode/b owners=[node/a!]";
    let (shared, stuck) =
        ("node/shared owners=[node/mid!, node/other]", "node/stuck owners=[node/mid!, cm/x]");
    for (objects, more, targets, expected) in [
        (chain, shared, "top", "deleted: top mid; released: shared"),
        (chain, stuck, "top self", "deleted: top self mid; blocked: top mid"),
        (cycle, "", "a", "deleted: a b"),
        // The references of `b` become non-blocking (D9), so `a` does not wait for it.
        (cycle, "node/stuck owners=[node/b!, cm/x]", "a", "deleted: a b; blocked: b"),
    ] {
        assert_eq!(preview(&format!("{objects}\n{more}"), targets, Foreground), expected);
    }
}

/// In a cluster, `both` stays if `late` is deleted before `orphaning` releases it (O1). The preview assumes the other
/// order, which deletes more.
#[test]
fn x2_d10_finalizer_orphan_ends_the_cascade() {
    let objects = "node/top
        node/orphaning owners=[node/top] finalizers=[orphan]
        node/mid owners=[node/top]
        node/late owners=[node/mid]
        node/kept owners=[node/orphaning]
        node/both owners=[node/orphaning, node/late]";
    assert_eq!(preview(objects, "top", Background), "deleted: top orphaning mid late both; released: kept");
}

#[test]
fn x2_o1_only_orphaning_keeps_objects_without_solid_owners() {
    let objects = "node/other
        node/waiting finalizers=[foreground] deleting
        node/top owners=[node/waiting]
        node/misnames owners=[node/top, node/wrong#other]
        node/child owners=[node/top, node/waiting!]";
    assert_eq!(preview(objects, "top", Background), "deleted: top misnames child");
    assert_eq!(preview(objects, "top", Orphan), "deleted: top; released: misnames child");
    let objects =
        "node/top\nnode/waiting finalizers=[foreground] deleting\nnode/a owners=[node/top, node/waiting]";
    assert_eq!(preview(objects, "top", Background), "deleted: top a");
}

/// The patch that orphans `child` also removes its reference to `waiting`.
#[test]
fn x2_o1_orphaned_dependent_does_not_block() {
    let objects = "node/top
        node/waiting owners=[node/top] finalizers=[foreground] deleting
        node/orphaning owners=[node/top] finalizers=[orphan]";
    for owners in ["node/waiting!, node/orphaning", "node/waiting!, node/orphaning, cm/x"] {
        let objects = format!("{objects}\nnode/child owners=[{owners}]");
        assert_eq!(preview(&objects, "top", Background), "deleted: top waiting orphaning; released: child");
    }
}
