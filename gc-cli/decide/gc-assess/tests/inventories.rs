//! What the finalizers of Flux, Argo CD and Crossplane delete, and their opt-outs.

use gc_assess::Remedy;
use serde_json::{Value, json};

use crate::world::{World, object, owned_by, with};

fn kustomization(spec: &Value) -> Value {
    let ids = [
        "_shop__Namespace",
        "shop_web_apps_Deployment",
        "_web__view_rbac.authorization.k8s.io_ClusterRole",
        "other_a_b__Secret",
    ];
    let entries = ids.map(|id| json!({"id": id, "v": "v1"}));
    let rest = json!({"metadata": {"finalizers": ["finalizers.fluxcd.io"]}, "spec": spec, "status": {"inventory": {"entries": entries}}});
    object("kustomize.toolkit.fluxcd.io/v1 Kustomization flux/apps", rest)
}

fn applied_by_flux(id: &str) -> Value {
    let labels =
        json!({"kustomize.toolkit.fluxcd.io/name": "apps", "kustomize.toolkit.fluxcd.io/namespace": "flux"});
    object(id, json!({"metadata": {"labels": labels}}))
}

fn flux(spec: &Value) -> World {
    let ids = [
        "v1 Namespace shop",
        "apps/v1 Deployment shop/web",
        "rbac.authorization.k8s.io/v1 ClusterRole web:view",
        "v1 Secret other/a_b",
    ];
    let by_hand = object("v1 ConfigMap shop/by-hand", json!({}));
    World::of(ids.map(applied_by_flux).into_iter().chain([by_hand, kustomization(spec)]))
}

#[test]
fn kustomization_prunes_as_its_spec_says() {
    for (spec, prunes) in [
        (json!({"prune": true}), true),
        (json!({"prune": false}), false),
        (json!({"prune": true, "suspend": true}), false),
        (json!({"prune": true, "deletionPolicy": "Orphan"}), false),
        (json!({"prune": true, "deletionPolicy": "MirrorPrune"}), true),
        (json!({"prune": false, "deletionPolicy": "MirrorPrune"}), false),
        (json!({"prune": false, "deletionPolicy": "Delete"}), true),
        (json!({"prune": false, "deletionPolicy": "WaitForTermination"}), true),
    ] {
        let expected = if prunes { "a_b apps by-hand shop web web:view" } else { "apps" };
        assert_eq!(flux(&spec).deleted("apps"), expected, "{spec}");
    }
}

#[test]
fn flux_leaves_marked_and_foreign_objects() {
    for (field, key, value) in [
        ("annotations", "kustomize.toolkit.fluxcd.io/prune", "disabled"),
        ("labels", "kustomize.toolkit.fluxcd.io/prune", "disabled"),
        ("annotations", "kustomize.toolkit.fluxcd.io/reconcile", "disabled"),
        ("labels", "kustomize.toolkit.fluxcd.io/name", "another"),
    ] {
        let mut world = flux(&json!({"prune": true}));
        world.objects[0]["metadata"][field][key] = value.into();
        assert_eq!(world.deleted("apps"), "a_b apps web web:view", "{key}");
    }
}

#[test]
fn pruned_namespace_and_secret_are_unexpected() {
    let world = flux(&json!({"prune": true}));
    assert_eq!(world.losses("apps"), "a_b:Secret!");
    assert!(!world.assess("apps").prunings[0].is_expected);
    let both = world.assess("apps shop");
    assert!(!both.prunings[0].is_expected && both.prunings[0].objects.len() == 2, "{both:?}");
    assert!(world.assess("apps shop a_b").prunings[0].is_expected);
}

#[test]
fn objects_that_cannot_be_named_are_a_loss() {
    let remote = flux(&json!({"prune": true, "kubeConfig": {"secretRef": {"name": "prod"}}}));
    assert_eq!((remote.deleted("flux"), remote.losses("flux")), ("apps flux".into(), "apps:Objects!".into()));
    let limited = World { forbidden: "Secret", ..flux(&json!({"prune": true})) };
    assert_eq!(limited.losses("flux"), "apps:Objects?!");
}

#[test]
fn helm_release_is_found_by_its_status() {
    let status = json!({"storageNamespace": "records", "history": [{"name": "shop-web"}]});
    let rest = json!({"metadata": {"finalizers": ["finalizers.fluxcd.io"]}, "status": status});
    let (holder, web) = (
        object("helm.toolkit.fluxcd.io/v2 HelmRelease flux/chart", rest),
        object("apps/v1 Deployment shop/web", json!({})),
    );
    let world = |holder: Value| World { release: vec![web.clone()], ..World::of([holder, web.clone()]) };
    assert_eq!(world(holder.clone()).deleted("chart"), "chart web");
    assert_eq!(world(with(holder, &["spec", "suspend"], true)).deleted("chart"), "chart");
}

fn argo(change: impl Fn(Value) -> Value) -> World {
    let resources = json!([
        {"group": "apps", "version": "v1", "kind": "Deployment", "namespace": "shop", "name": "web"},
        {"version": "v1", "kind": "Service", "namespace": "shop", "name": "not-synced-yet"},
        {"group": "apiextensions.k8s.io", "version": "v1", "kind": "CustomResourceDefinition", "name": "crd"},
    ]);
    let rest = json!({
        "metadata": {"finalizers": ["resources-finalizer.argocd.argoproj.io/background"]},
        "spec": {"destination": {"server": "https://kubernetes.default.svc"}},
        "status": {"resources": resources},
    });
    World::of([
        object("argoproj.io/v1alpha1 Application argocd/app", rest),
        change(object("apps/v1 Deployment shop/web", json!({}))),
        object("apiextensions.k8s.io/v1 CustomResourceDefinition crd", json!({})),
    ])
}

#[test]
fn application_spares_definitions_and_marked_objects() {
    for (key, value, is_deleted) in [
        ("argocd.argoproj.io/sync-options", "Prune=false", true),
        ("argocd.argoproj.io/sync-options", "Prune=false, Delete=false", false),
        ("argocd.argoproj.io/sync-options", "Delete=confirm", true),
        ("helm.sh/resource-policy", "keep", false),
        ("argocd.argoproj.io/tracking-id", "app:apps/Deployment:shop/web", true),
        ("argocd.argoproj.io/tracking-id", "argocd_app:apps/Deployment:shop/web", true),
        ("argocd.argoproj.io/tracking-id", "another:apps/Deployment:shop/web", false),
    ] {
        let world = argo(|web| with(web, &["metadata", "annotations", key], value));
        assert_eq!(world.deleted("app"), if is_deleted { "app web" } else { "app" }, "{value}");
    }
}

#[test]
fn application_for_another_cluster_deletes_no_namesake() {
    let mut world = argo(|web| web);
    world.objects[0]["spec"]["destination"] = json!({"name": "prod"});
    assert_eq!((world.deleted("app"), world.losses("app")), ("app".into(), "app:Objects".into()));
    world.objects[0]["spec"]["destination"] = json!({"name": "in-cluster"});
    assert_eq!(world.deleted("app"), "app web");
}

#[test]
fn advised_patch_stops_the_pruning() {
    for (mut world, holder) in [(flux(&json!({"prune": true})), "apps"), (argo(|web| web), "app")] {
        let Remedy::Patch(patch) = world.assess(holder).prunings[0].keep[0].1 else {
            panic!("no patch for {holder}")
        };
        let patch: Value = serde_json::from_str(patch).unwrap();
        let object = world.objects.iter_mut().find(|object| object["metadata"]["name"] == holder).unwrap();
        for (section, fields) in patch.as_object().unwrap() {
            fields.as_object().unwrap().iter().for_each(|(key, value)| object[section][key] = value.clone());
        }
        assert_eq!(world.deleted(holder), holder);
    }
}

#[test]
fn crossplane_claim_reaches_the_cloud_resource() {
    let finalizer = |name: &str| json!({"metadata": {"finalizers": [name]}});
    let claim = object("example.org/v1 Store shop/claim", finalizer("finalizer.apiextensions.crossplane.io"));
    let claim = with(
        claim,
        &["spec", "resourceRef"],
        json!({"apiVersion": "example.org/v1", "kind": "XStore", "name": "composite"}),
    );
    let composite =
        object("example.org/v1 XStore composite", finalizer("composite.apiextensions.crossplane.io"));
    let bucket = object(
        "s3.aws.upbound.io/v1beta1 Bucket bucket",
        finalizer("finalizer.managedresource.crossplane.io"),
    );
    for (spec, is_destroyed) in [
        (json!({"deletionPolicy": "Delete", "managementPolicies": ["*"]}), true),
        (json!({"deletionPolicy": "Orphan", "managementPolicies": ["*"]}), false),
        (json!({"deletionPolicy": "Orphan", "managementPolicies": ["Observe", "Delete"]}), true),
        (json!({"deletionPolicy": "Delete", "managementPolicies": ["Observe"]}), false),
        (json!({}), true),
    ] {
        let bucket = owned_by(with(bucket.clone(), &["spec"], spec.clone()), &composite);
        let world = World::of([claim.clone(), composite.clone(), bucket]);
        assert_eq!(world.deleted("claim"), "bucket claim composite");
        assert_eq!(world.assess("shop").prunings, []);
        assert_eq!(world.losses("claim"), if is_destroyed { "bucket:Cloud!" } else { "" }, "{spec}");
    }
}

#[test]
fn holder_above_is_changed_first() {
    let mut world = flux(&json!({"prune": true}));
    let mut root = with(
        kustomization(&json!({"prune": true})),
        &["status", "inventory", "entries"],
        json!([{"id": "flux_apps_kustomize.toolkit.fluxcd.io_Kustomization"}]),
    );
    (root["metadata"]["name"], root["metadata"]["uid"]) = ("root".into(), "root".into());
    let labels =
        json!({"kustomize.toolkit.fluxcd.io/name": "root", "kustomize.toolkit.fluxcd.io/namespace": "flux"});
    world.objects.last_mut().unwrap()["metadata"]["labels"] = labels;
    world.objects.push(root);
    for (targets, expected) in [("flux", &["root", "apps"][..]), ("root", &["root"])] {
        let prunings = world.assess(targets).prunings;
        let apps = prunings.iter().find(|pruning| pruning.holder.to_string() == "apps").unwrap();
        assert_eq!(Vec::from_iter(apps.keep.iter().map(|(holder, _)| holder.to_string())), expected);
    }
}
