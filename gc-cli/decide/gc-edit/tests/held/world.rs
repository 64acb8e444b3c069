//! Objects as text: `[KIND/]NAME[#N]`, then `^OWNER`, `@NAMESPACE` or `terminating`. The UID is `NAME[#N]`.
//!
//! The owner `absent` is known to be gone. The kind `Removed` is not served, and the API of `Failing` is down.

use gc_api::{ApiResource, Discovery, ObjectMeta, OwnerReference, Target};
use gc_core::cascades::{CascadeCause, HeldCascade};
use gc_graph::Uid;
use gc_inventory::Inventory;
use serde_json::json;

pub struct World {
    pub inventory: Inventory,
    pub discovery: Discovery,
}

fn resource(kind: &str) -> ApiResource {
    let group = match kind {
        "ConfigMap" | "Secret" => "",
        "CustomResourceDefinition" => "apiextensions.k8s.io",
        "Failing" => "down.example.com",
        _ => "example.com",
    };
    ApiResource {
        namespaced: true,
        preferred: true,
        ..ApiResource::new(group, "v1", &format!("{}s", kind.to_lowercase()), kind)
    }
}

fn reference(line: &str) -> OwnerReference {
    let word = line.split(' ').next().unwrap();
    let (kind, uid) = word.split_once('/').unwrap_or(("ConfigMap", word));
    let name = uid.split('#').next().unwrap().into();
    OwnerReference {
        api_version: resource(kind).api_version(),
        kind: kind.into(),
        name,
        uid: uid.into(),
        ..OwnerReference::default()
    }
}

pub fn meta(line: &str) -> ObjectMeta {
    let OwnerReference { name, uid, .. } = reference(line);
    let words = |sign| line.split(' ').filter_map(move |word| word.strip_prefix(sign));
    ObjectMeta {
        name,
        uid,
        namespace: words('@').next().unwrap_or("shop").into(),
        being_deleted: line.ends_with("terminating"),
        owner_references: words('^').map(reference).collect(),
        ..ObjectMeta::default()
    }
}

/// The hold of an owner, that of the `kind` Removed, or that of `restored` objects.
pub fn hold(key: &str) -> HeldCascade {
    let (cause, namespace) = match key {
        "kind" => (
            CascadeCause::Kind(
                serde_json::from_value(json!({"group": "example.com", "kind": "Removed"})).unwrap(),
            ),
            "",
        ),
        "restored" => (CascadeCause::Restored, "shop"),
        owner => (CascadeCause::Owner(reference(owner).coordinate_in("shop")), "shop"),
    };
    HeldCascade::new(cause, key.into(), namespace.into(), Default::default())
}

pub fn names(uids: &[Uid]) -> String {
    Vec::from_iter(uids.iter().map(Uid::to_string)).join(" ")
}

impl World {
    pub fn new(objects: &str) -> World {
        let mut world = World { inventory: Inventory::default(), discovery: Discovery::default() };
        world.discovery.resources = ["Secret", "Widget", "ConfigMap"].map(resource).into();
        world.discovery.failed = vec![("down.example.com/v1".into(), "503".into())];
        for line in objects.split(", ") {
            let source = world.inventory.add_resource(&resource(&reference(line).kind)).unwrap();
            meta(line).lend(&[], |meta| world.inventory.observe(source, meta));
            world.inventory.record_absent(reference("absent").coordinate_in(&meta(line).namespace));
        }
        world
    }

    pub fn find(&self, Target { resource, namespace, name }: &Target) -> Option<Uid> {
        let mut nodes = self.inventory.graph().nodes().filter(|node| !node.is_virtual());
        Some(
            nodes
                .find(|node| {
                    [node.kind(), node.namespace(), node.name()] == [&resource.kind, namespace, name]
                })?
                .uid(),
        )
    }
}
