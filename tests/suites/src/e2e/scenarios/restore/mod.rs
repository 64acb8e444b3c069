//! `kubectl gc delete` and `kubectl gc restore`, beside kube-controller-manager with its garbage collector.

mod contents;
mod lab;

use gc_client::{ApiResource, Propagation};
use serde_json::{Value, json};

use self::contents::Contents;
use self::lab::{Lab, SHOP};
use crate::e2e::scenario::{Scenario, own};
use crate::e2e::world::{DEADLINE, HOLD, World};
use crate::support::failure::{Result, ensure};
use crate::support::json::ValueExt;
use crate::support::kinds;
use crate::support::poll::{Poll, eventually};

pub const SCENARIOS: &[Scenario] = &[own("restore_after_delete", restore_after_delete)
    .only_on_rig("it starts its own API server")
    .not_for_reference()
    .needs("StatefulSets that own their claims", 27)];

const DELETE: &str = "delete validatingwebhookconfiguration/databases crd/databases.restore.example ns/shop \
                      --ignore-not-found --yes --save saved/shop.yaml";
/// The restore waits this long for a Pod behind the webhook.
const RESTORE: &str = "restore -f saved --yes --timeout 3s";

fn databases() -> ApiResource {
    kinds::namespaced("restore.example", "v1", "databases", "Database")
}

fn restore_after_delete(world: &mut World<'_>) -> Result<()> {
    let lab = Lab::start(world.flags())?;
    let before = install(&lab)?;
    kill_delete(&lab)?;
    lab.gc(DELETE, 0, "Saved")?;
    eventually("the namespace is gone", DEADLINE, || lab.api().is_gone(&kinds::namespace().path("", SHOP)))?;
    kill_restore(&lab)?;
    lab.gc(RESTORE, 2, "service/db has no ready Pod")?;
    is_restored(&lab, &before)?;
    lab.gc("restore -f saved", 0, "Nothing to do.")?;
    kubectl_reads_the_file(&lab)?;
    // The fields belong to their earlier manager again, so this is no conflict.
    lab.write("changed.yaml", &include_str!("shop.yaml").replace("replicas: 2", "replicas: 3"))?;
    lab.kubectl("apply --server-side -f changed.yaml")?;
    lab.kubectl("apply --server-side -f shop.yaml")?;
    dump_with_history(&lab, &before)?;
    dump_without_managers(&lab)?;
    taken_addresses(&lab)
}

/// Creates the application, and waits until the controllers have done their part.
fn install(lab: &Lab) -> Result<Contents> {
    lab.write("shop.yaml", include_str!("shop.yaml"))?;
    lab.kubectl("apply --server-side -f shop.yaml")?;
    let api = lab.api();
    api.wait_until_served(&databases())?;
    let metadata = json!({"name": "orders", "finalizers": [HOLD]});
    let database = json!({"apiVersion": "restore.example/v1", "kind": "Database", "metadata": metadata, "spec": {"size": 0.5}});
    let database = api.create(&databases().path(SHOP, ""), &database)?;
    let owned_by = |name: &str, resource: &ApiResource, owner: &Value| json!({"name": name, "ownerReferences": [kinds::reference_to(resource, owner, true)]});
    let password =
        json!({"metadata": owned_by("password", &databases(), &database), "stringData": {"password": "a"}});
    api.create("/api/v1/namespaces/shop/secrets", &password)?;
    let config_maps = kinds::config_map();
    for chain in 0..50 {
        let mut owner =
            api.create_bare(&config_maps, SHOP, &owned_by(&format!("c{chain}-0"), &databases(), &database))?;
        for level in 1..4 {
            owner = api.create_bare(
                &config_maps,
                SHOP,
                &owned_by(&format!("c{chain}-{level}"), &config_maps, &owner),
            )?;
        }
    }
    let first = api.create_bare(&config_maps, SHOP, &json!({"name": "cycle-a"}))?;
    let second = api.create_bare(&config_maps, SHOP, &owned_by("cycle-b", &config_maps, &first))?;
    api.patch_existing(
        &config_maps.path(SHOP, "cycle-a"),
        &json!({"metadata": owned_by("cycle-a", &config_maps, &second)}),
    )?;
    lab.write("webhook.yaml", include_str!("webhook.yaml"))?;
    lab.kubectl("create -f webhook.yaml")?;
    lab.kubectl("wait -n shop --for=create serviceaccount/default --timeout 60s")?;
    let account = kinds::service_account().path(SHOP, "default");
    api.patch_existing(&account, &json!({"imagePullSecrets": [{"name": "registry"}]}))?;
    eventually("the controllers have made their objects", DEADLINE, || {
        let contents = Contents::read(api)?;
        Ok(contents.missing().map_or(Poll::Done(contents), Poll::NotYet))
    })
}

/// Kills the deletion while it waits for a finalizer, and then removes the finalizer.
fn kill_delete(lab: &Lab) -> Result<()> {
    let path = databases().path(SHOP, "orders");
    lab.kill_when(DELETE, || {
        Ok(lab.api().get(&path)?.is_some_and(|it| !it.meta("deletionTimestamp").is_empty()))
    })?;
    lab.api().patch_existing(&path, &json!({"metadata": {"finalizers": null}}))
}

/// Kills the restore while it creates the chains of ConfigMaps, or at the latest while it waits for the webhook.
fn kill_restore(lab: &Lab) -> Result<()> {
    let path = kinds::config_map().path(SHOP, "c0-0");
    lab.kill_when("restore -f saved --yes", || Ok(lab.api().get(&path)?.is_some()))
}

/// Waits until the objects are as before, and checks that the garbage collector leaves them alone.
fn is_restored(lab: &Lab, before: &Contents) -> Result<()> {
    let after = eventually("the objects are as before", DEADLINE, || {
        let after = Contents::read(lab.api())?;
        Ok(before.difference(&after).map_or(Poll::Done(after), Poll::NotYet))
    })?;
    let config_maps = kinds::config_map();
    for name in ["canary-1", "canary-2"] {
        let nobody =
            kinds::owner_reference(&config_maps, "nobody", "00000000-dead-4bad-8bad-000000000000", false);
        lab.api().create_bare(&config_maps, SHOP, &json!({"name": name, "ownerReferences": [nobody]}))?;
        eventually("garbage is collected", DEADLINE, || lab.api().is_gone(&config_maps.path(SHOP, name)))?;
    }
    let later = Contents::read(lab.api())?;
    ensure(after.uids.is_subset(&later.uids), || format!("WRONG DELETE: {:?}", after.difference(&later)))
}

fn kubectl_reads_the_file(lab: &Lab) -> Result<()> {
    let output = lab.kubectl("create --dry-run=client -o json -f saved/shop.yaml")?;
    let mut objects = serde_json::Deserializer::from_str(&output).into_iter::<Value>().flatten();
    let read = objects.find(|it| it.meta("name") == "odd").unwrap_or_default();
    let live = lab.api().get(&kinds::config_map().path(SHOP, "odd"))?.unwrap_or_default();
    ensure(read["data"].is_object() && read["data"] == live["data"], || format!("kubectl reads {read}"))
}

/// Restores a dump of kubectl at once after a plain deletion, with the objects that controllers would replace.
fn dump_with_history(lab: &Lab, before: &Contents) -> Result<()> {
    is_restored(lab, before)?;
    let dump = lab.kubectl("get -n shop deploy,rs,sts,controllerrevisions,pods,pvc -o yaml")?;
    lab.write("dump.yaml", &dump)?;
    let pods = || lab.kubectl("get -n shop pods -l app=web -o name");
    let names = pods()?;
    lab.kubectl("delete -n shop deploy/web sts/db --cascade=foreground --timeout 60s")?;
    lab.gc("restore -f dump.yaml --yes --include-controlled", 0, "1 claim with its old volume")?;
    is_restored(lab, before)?;
    ensure(pods()? == names, || "the ReplicaSet has not kept the restored Pods".into())
}

/// A server-side apply meets no conflict although kubectl has hidden the field managers. After one without changes, it
/// also removes fields.
fn dump_without_managers(lab: &Lab) -> Result<()> {
    let apply = |name: &str, data: Value| {
        let object =
            json!({"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": name}, "data": data});
        lab.write("applied.json", &object.to_string())?;
        lab.kubectl("apply --server-side -n shop -f applied.json -o jsonpath={.data}")
    };
    apply("changed", json!({"a": "1"}))?;
    apply("shrunk", json!({"a": "1", "b": "1"}))?;
    lab.write("hidden.yaml", &lab.kubectl("get -n shop cm changed shrunk -o yaml")?)?;
    lab.kubectl("delete -n shop cm changed shrunk")?;
    lab.gc("restore -f hidden.yaml --yes", 0, "apply once without changes")?;
    apply("shrunk", json!({"a": "1", "b": "1"}))?;
    for name in ["changed", "shrunk"] {
        let data = apply(name, json!({"a": "2"}))?;
        ensure(data == r#"{"a":"2"}"#, || format!("configmap/{name} has {data}"))?;
    }
    Ok(())
}

/// Another Service has the cluster IP and the node port by now.
fn taken_addresses(lab: &Lab) -> Result<()> {
    let (api, services) = (lab.api(), "/api/v1/namespaces/shop/services");
    let saved = api.get(&format!("{services}/web"))?.unwrap_or_default();
    lab.write("service.json", &saved.to_string())?;
    api.delete(&format!("{services}/web"), Propagation::Background)?;
    api.create(services, &json!({"metadata": {"name": "other"}, "spec": saved["spec"]}))?;
    let output = lab.gc("restore -f service.json --yes", 2, "the saved cluster IP is not available")?;
    ensure(output.contains("a saved node port is not available"), || output.clone())
}
