//! What a plan has to list, and the needs that follow from finalizers and Services.

use gc_api::{ObjectId, ObjectMeta, OwnerReference};
use gc_graph::Uid;
use gc_uninstall::controllers::{Installation, groups, merge};
use gc_uninstall::services::Callers;
use gc_uninstall::{Index, Need, scope};
use serde_json::json;

use crate::world::{World, resource, uids};

/// The clients of each need, and what it loses with `deleted`.
fn describe(needs: &[Need], deleted: &str) -> Vec<String> {
    let names = |uids: &[Uid]| Vec::from_iter(uids.iter().map(Uid::to_string)).join(" ");
    needs
        .iter()
        .map(|need| format!("{}: {}", names(&need.clients), names(&need.lost(&uids(deleted)))))
        .collect()
}

#[test]
fn outline_has_what_a_distant_deletion_can_reach() {
    for (namespace, owner, finalizer, expected) in [
        ("shop", "Pod", "kubernetes.io/pvc-protection", false),
        ("shop", "Pod", "batch.kubernetes.io/job-tracking", false),
        ("shop", "Pod", "example.com/clean", true),
        ("shop", "Namespace", "orphan", true),
        ("shop", "NotServed", "orphan", true),
        ("", "Pod", "orphan", true),
    ] {
        let owner_references = vec![OwnerReference {
            api_version: "v1".into(),
            kind: owner.into(),
            ..OwnerReference::default()
        }];
        let meta = ObjectMeta {
            namespace: namespace.into(),
            finalizers: vec![finalizer.into()],
            owner_references,
            ..ObjectMeta::default()
        };
        assert_eq!(meta.lend(&[], |meta| scope::is_in_outline(meta, &World::kinds())), expected, "{meta:?}");
    }
}

#[test]
fn related_scopes_follow_definitions_and_dependents() {
    let world = World::parse(
        "CustomResourceDefinition gadgets.example.com\nGadget g\nNamespace a ^g\nPod p @b ^a\nPod other @c ^p",
    );
    let scopes = scope::related(&world.inventory(), &[Uid::new("gadgets.example.com")]);
    assert_eq!(
        format!("{scopes:?}"),
        r#"{Cluster, Namespace("a"), Namespace("b"), Resource("gadgets.example.com")}"#
    );
}

#[test]
fn access_in_a_third_namespace_is_not_required() {
    let objects = "Widget a @a !clean\nWidget b @b !clean\nWidget c @c !clean\nServiceAccount own @system\nServiceAccount near @a";
    let inventory = World::parse(objects).inventory();
    let id = |kind, namespace, name| ObjectId::new("v1", kind, namespace, name, name);
    let access = [id("ServiceAccount", "system", "own"), id("ServiceAccount", "a", "near")];
    let controller =
        Installation { name: "operator", workloads: &[id("Pod", "system", "operator")], access: &access };
    let needs = groups(&inventory, |_| true)
        .into_iter()
        .map(|group| group.need(controller, &[].into(), &Index::new(&inventory)));
    assert_eq!(
        describe(&merge(needs.collect()), "operator own near"),
        ["b c: operator own", "a: operator own near"]
    );
}

#[test]
fn callers_need_the_service_and_its_workload() {
    let inventory =
        World::parse("Service web @system\nDeployment server @system\nWidget w @shop").inventory();
    let (service, labels) = (json!({"namespace": "system", "name": "web"}), json!({"app": "web"}));
    let callers = Callers {
        configurations: vec![
            json!({"metadata": {"uid": "hook"}, "webhooks": [{"clientConfig": {"service": service}}]}),
        ],
        api_services: vec![
            json!({"metadata": {"uid": "api"}, "spec": {"group": "apps", "version": "v1", "service": service}}),
        ],
        conversions: [("widgets.example.com".into(), ("system".into(), "web".into()))].into(),
        services: vec![json!({"metadata": service, "spec": {"selector": labels}})],
        workloads: vec![
            json!({"metadata": {"namespace": "system", "uid": "server"}, "spec": {"template": {"metadata": {"labels": labels}}}}),
        ],
    };
    for (deleted, lost) in [("server", "server"), ("web", "web"), ("w", "")] {
        let (needs, services) = callers.needs(&inventory, &[Uid::new(deleted)], |service| service.1.clone());
        assert_eq!(
            describe(&needs, deleted),
            ["hook", "api", "server", "w"].map(|client| format!("{client}: {lost}"))
        );
        assert_eq!(services.webhooks.is_empty(), lost.is_empty());
    }
    let served = |namespaces, deleted| {
        ["Widget", "Deployment", "Pod"]
            .map(|kind| callers.is_served_from(&resource(kind), &namespaces, &[Uid::new(deleted)]))
    };
    assert_eq!(served(callers.called_namespaces(), ""), [true, true, false]);
    assert_eq!(served([].into(), "api"), [false, true, false]);
}
