//! Data that goes although neither an owner reference nor an inventory leads to it.

use gc_graph::Uid;
use serde_json::{Value, json};

use crate::storage::{claim, volume};
use crate::world::{World, object, owned_by, with};

fn labelled(object: Value, labels: Value) -> Value {
    with(object, &["metadata", "labels"], labels)
}

fn finalized(id: &str, finalizer: &str, rest: Value) -> Value {
    with(object(id, rest), &["metadata", "finalizers"], json!([finalizer]))
}

#[test]
fn operator_deletes_the_claims_with_its_label() {
    let postgres = object("acid.zalan.do/v1 postgresql shop/db", json!({}));
    let clickhouse = object("clickhouse.altinity.com/v1 ClickHouseInstallation shop/db", json!({}));
    for (holder, labels, losses) in [
        (&postgres, json!({"application": "spilo", "cluster-name": "db"}), "disk:Volume:data!"),
        (&postgres, json!({"application": "spilo", "cluster-name": "other"}), "db:Database"),
        (&clickhouse, json!({"clickhouse.altinity.com/chi": "db"}), "disk:Volume:data!"),
        (
            &clickhouse,
            json!({"clickhouse.altinity.com/chi": "db", "clickhouse.altinity.com/reclaimPolicy": "Retain"}),
            "",
        ),
    ] {
        let world = World::of([holder.clone(), labelled(claim("data"), labels), volume("data", "Delete")]);
        assert_eq!(world.losses("db"), losses);
    }
}

#[test]
fn helm_chart_of_k3s_uninstalls_its_release() {
    for (place, spec, losses) in [
        ("kube-system", json!({"targetNamespace": "records"}), "disk:Volume:data!"),
        ("records", json!({}), "disk:Volume:data!"),
        ("kube-system", json!({}), "shop-web:Objects?"),
    ] {
        let id = format!("helm.cattle.io/v1 HelmChart {place}/shop-web");
        let chart = finalized(&id, "wrangler.cattle.io/on-helm-chart-remove", json!({ "spec": spec }));
        let world = World::of([chart, claim("data"), volume("data", "Delete")]);
        assert_eq!(World { release: vec![claim("data")], ..world }.losses("shop-web"), losses);
    }
}

#[test]
fn argo_cd_deletes_claims_that_it_tracks_by_label() {
    let listed = json!([{"group": "apps", "kind": "StatefulSet", "namespace": "shop", "name": "db"}]);
    let rest = json!({"spec": {"destination": {"name": "in-cluster"}}, "status": {"resources": listed}});
    let app = finalized(
        "argoproj.io/v1alpha1 Application argocd/app",
        "resources-finalizer.argocd.argoproj.io",
        rest,
    );
    let label = json!({"app.kubernetes.io/instance": "app"});
    let set = labelled(object("apps/v1 StatefulSet shop/db", json!({})), label.clone());
    let tracked_by = |field, key, value| with(set.clone(), &["metadata", field, key], value);
    for (set, deleted) in [
        (set.clone(), "app data db"),
        (
            tracked_by("annotations", "argocd.argoproj.io/tracking-id", "app:apps/StatefulSet:shop/db"),
            "app db",
        ),
        (tracked_by("labels", "argocd.argoproj.io/instance", "app"), "app db"),
    ] {
        let world = World::of([app.clone(), set, labelled(claim("data"), label.clone()), claim("other")]);
        assert_eq!(world.deleted("app"), deleted);
    }
}

#[test]
fn generated_password_is_in_no_vault() {
    for (source, losses) in [
        (json!({"sourceRef": {"generatorRef": {"kind": "Password"}}}), "password:Secret"),
        (json!({"sourceRef": {"generatorRef": {"kind": "ECRAuthorizationToken"}}}), ""),
        (json!({"extract": {"key": "db"}}), ""),
    ] {
        let owner =
            object("external-secrets.io/v1 ExternalSecret shop/db", json!({"spec": {"dataFrom": [source]}}));
        let secret = owned_by(object("v1 Secret shop/password", json!({})), &owner);
        assert_eq!(World::of([owner, secret]).losses("db"), losses);
    }
}

#[test]
fn cloud_resource_goes_with_its_resource_group() {
    let azure = |id| finalized(id, "serviceoperator.azure.com/finalizer", json!({}));
    let detached = |object: &Value| {
        with(
            object.clone(),
            &["metadata", "annotations", "serviceoperator.azure.com/reconcile-policy"],
            "detach-on-delete",
        )
    };
    let group = azure("resources.azure.com/v1 ResourceGroup shop/group");
    let account = owned_by(azure("storage.azure.com/v1 StorageAccount shop/account"), &group);
    for account in [account.clone(), detached(&account)] {
        let losses = World::of([group.clone(), account]).assess("group").losses;
        let loss = losses.iter().find(|loss| loss.object == Uid::new("account")).unwrap();
        assert_eq!(Vec::from_iter(loss.remedies().map(|(uid, _)| uid.to_string())), ["group", "account"]);
    }
    assert_eq!(World::of([detached(&group), detached(&account)]).losses("group"), "");

    let managed =
        |id, spec: Value| finalized(id, "finalizer.managedresource.crossplane.io", json!({ "spec": spec }));
    let spec = json!({"deletionPolicy": "Orphan", "forProvider": {"resourceGroupName": "group"}});
    let world = World::of([
        managed("azure.upbound.io/v1 ResourceGroup group", json!({})),
        managed("storage.azure.upbound.io/v1 Account account", spec),
    ]);
    assert_eq!(
        (&*world.losses("account"), &*world.losses("account group")),
        ("", "account:Cloud group:Cloud")
    );
}

#[test]
fn policy_of_a_placeholder_keeps_nothing() {
    let placeholder = labelled(volume("data", "Retain"), json!({"vcluster.loft.sh/fake-pv": "true"}));
    let world = World::of([claim("data"), placeholder]);
    assert_eq!((&*world.losses("shop"), world.assess("shop").retained.len()), ("data:Volume:data?!", 0));
}
