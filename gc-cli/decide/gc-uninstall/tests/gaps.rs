//! Whether a deletion may go on although some resources could not be listed.

use std::collections::BTreeSet;

use gc_api::{ApiResource, ObjectMeta};
use gc_graph::Uid;
use gc_inventory::Inventory;
use gc_uninstall::gaps::{Doomed, Unlisted};

use crate::world::resource;

/// Calls `check` for a plan that deletes one object.
fn deleting<T>(resource: &ApiResource, name: &str, check: impl Fn(Doomed<'_>) -> T) -> T {
    let namespace = if resource.namespaced { "shop" } else { "" };
    let meta = ObjectMeta {
        namespace: namespace.into(),
        name: name.into(),
        uid: "it".into(),
        ..ObjectMeta::default()
    };
    let mut inventory = Inventory::default();
    let source = inventory.add_resource(resource).unwrap();
    meta.lend(&[], |meta| inventory.observe(source, meta));
    check(Doomed { graph: inventory.graph(), uids: &[Uid::new("it")] })
}

fn unlisted(resource: &ApiResource) -> Unlisted<'_> {
    Unlisted {
        name: &resource.resource,
        resource: Some(resource),
        is_part_of_kubernetes: resource.group != "example.com",
    }
}

#[test]
fn tenant_passes_if_no_data_can_hide() {
    for (deleted, forbidden, is_refused, is_acceptable) in [
        ("Deployment", "Service", false, false),
        ("Deployment", "Secret", true, false),
        ("Deployment", "PersistentVolumeClaim", true, false),
        ("Deployment", "Pod", true, false),
        ("Deployment", "Widget", true, true),
        ("Deployment", "Gadget", true, false),
        ("Namespace", "Service", true, false),
        ("Namespace", "Widget", true, false),
    ] {
        let forbidden = resource(forbidden);
        let found = deleting(&resource(deleted), "web", |doomed| {
            let refused = !doomed.affected().refused(&[unlisted(&forbidden)], &BTreeSet::new()).is_empty();
            (refused, !doomed.affected().acceptable(&[unlisted(&forbidden)]).is_empty())
        });
        assert_eq!(found, (is_refused, is_acceptable), "{deleted} without {forbidden}");
    }
}

#[test]
fn only_an_extension_can_have_an_outage() {
    for (kind, is_unavailable, is_outage) in
        [("Widget", true, true), ("Widget", false, false), ("Secret", true, false)]
    {
        assert_eq!(unlisted(&resource(kind)).is_outage(false, is_unavailable), is_outage, "{kind}");
    }
}

#[test]
fn deleted_api_is_not_needed_for_its_plan() {
    let services = ApiResource {
        namespaced: false,
        ..ApiResource::new("apiregistration.k8s.io", "v1", "apiservices", "APIService")
    };
    let widgets = resource("Widget");
    for (name, is_included) in [("v1.example.com", true), ("v1.other.example.com", false)] {
        assert_eq!(
            deleting(&services, name, |doomed| doomed.includes_api_of(&unlisted(&widgets))),
            is_included
        );
    }
}
