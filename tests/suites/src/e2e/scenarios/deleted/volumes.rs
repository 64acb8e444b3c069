//! Claims are deleted beside the real volume controllers. The log, the alerts, the plugin and the live page must say
//! what is destroyed and what can be saved, and agree with each other.

use gc_client::Propagation;
use serde_json::{Value, json};

use super::lab::Lab;
use crate::e2e::scenarios::chains::unschedulable_pod;
use crate::e2e::scenarios::observer::{alerts, wait_for_line, wait_for_metric};
use crate::e2e::world::{DEADLINE, HOLD, World};
use crate::support::failure::{Doing, Result, ensure};
use crate::support::json::ValueExt;
use crate::support::kinds;
use crate::support::poll::{Poll, eventually};

const CONTROLLERS: &str = "persistentvolume-binder-controller,persistentvolume-protection-controller,\
    persistentvolumeclaim-protection-controller";
const PROVISIONER: &str = "external-provisioner.volume.kubernetes.io/finalizer";
const CLAIMS: &str = "/api/v1/namespaces/shop/persistentvolumeclaims";
const VOLUMES: &str = "/api/v1/persistentvolumes";

pub fn are_reported(world: &mut World<'_>) -> Result<()> {
    let mut lab = Lab::start_with(world, CONTROLLERS, "--dry-run", None)?;
    lab.create_daemon_pod("gc-system", true)?;
    lab.api().create_namespace("shop")?;
    let before = lab.daemon.page("/metrics")?;
    let uploads = destroy(&lab)?;
    wait_for_metric(&lab.daemon, "gc_observed_data_deletions_total", "cause=\"direct\"", 2)?;
    alerts::check(&before, &lab.daemon.page("/metrics")?, 1, &["GcDaemonDataDeleted"])?;
    save(&lab)?;
    compare_with_page(&lab)?;
    lab.restart_daemon()?;
    // The journal file knows which claim was ephemeral, and which disk was destroyed.
    lab.until(
        "kubectl gc deleted -n shop -o wide",
        &[&format!("persistentvolumeclaim/uploads -n shop, persistentvolume/{uploads}: destroyed")],
    )
    .map(drop)
}

/// Creates a claim, and a volume as an external provisioner does. Returns the name of the volume.
fn provision(lab: &Lab, name: &str, owners: &[Value]) -> Result<String> {
    let (modes, size) = (json!(["ReadWriteOnce"]), json!({ "storage": "1Gi" }));
    let spec = json!({ "accessModes": modes, "resources": { "requests": size }, "storageClassName": "" });
    let claim = json!({ "metadata": { "name": name, "ownerReferences": owners }, "spec": spec });
    let uid = lab.api().create(CLAIMS, &claim)?["metadata"]["uid"].take();
    let volume = format!("pvc-{}", uid.text());
    let annotations = json!({ "pv.kubernetes.io/provisioned-by": "disks.example" });
    let spec = json!({
        "accessModes": modes, "capacity": size, "persistentVolumeReclaimPolicy": "Delete",
        "csi": { "driver": "disks.example", "volumeHandle": name },
        "claimRef": { "namespace": "shop", "name": name, "uid": uid },
    });
    let metadata = json!({ "name": volume, "annotations": annotations, "finalizers": [PROVISIONER] });
    lab.api().create(VOLUMES, &json!({ "metadata": metadata, "spec": spec }))?;
    lab.until(&format!("kubectl get pv {volume}"), &["Bound"])?;
    Ok(volume)
}

/// Sends the requests of an external provisioner that has destroyed the disk.
fn reclaim(lab: &Lab, volume: &str) -> Result<()> {
    let path = format!("{VOLUMES}/{volume}");
    lab.until(&format!("kubectl get pv {volume}"), &["Released"])?;
    lab.api().delete(&path, Propagation::Background)?;
    let patch = format!(r#"{{"metadata":{{"$deleteFromPrimitiveList/finalizers":["{PROVISIONER}"]}}}}"#);
    lab.until(&format!("kubectl patch pv {volume} -p '{patch}'"), &["patched"])?;
    eventually("the volume is gone", DEADLINE, || lab.api().is_gone(&path))
}

fn create_pod(lab: &Lab, name: &str, volumes: &Value) -> Result<Value> {
    let mut pod = unschedulable_pod();
    pod["metadata"] = json!({ "name": name });
    (pod["spec"]["nodeName"], pod["spec"]["volumes"]) = ("node-1".into(), volumes.clone());
    eventually("the pod is admitted", DEADLINE, || {
        let created = lab.api().create(&kinds::pod().path("shop", ""), &pod);
        Ok(created.map_or_else(|failure| Poll::NotYet(failure.to_string()), Poll::Done))
    })
}

/// Deletes an ephemeral claim, and then another one as `helm uninstall` does. Returns the volume of the second.
fn destroy(lab: &Lab) -> Result<String> {
    let owner = kinds::reference_to(&kinds::pod(), &create_pod(lab, "web", &json!([]))?, false);
    let volumes = [
        ("web-scratch", provision(lab, "web-scratch", &[owner])?),
        ("uploads", provision(lab, "uploads", &[])?),
    ];
    for (claim, volume) in &volumes {
        eventually("the page names the volume by its claim", DEADLINE, || {
            let found = lab.daemon.page(&format!("/ui/search?text={volume}"))?;
            Ok(if found.contains(&format!("shop/{claim}")) { Poll::Done(()) } else { Poll::NotYet(found) })
        })?;
        lab.api().delete(&format!("{CLAIMS}/{claim}"), Propagation::Background)?;
        reclaim(lab, volume)?;
    }
    lab.api().delete_with(&kinds::pod().path("shop", "web"), &json!({ "gracePeriodSeconds": 0 }))?;
    let [_, (_, volume)] = volumes;
    wait_for_line(&lab.daemon, &["INFO", "observed the deletion of the claim shop/uploads;"])?;
    wait_for_line(&lab.daemon, &["INFO", &format!("the volume {volume} of the claim shop/uploads;")])?;
    let log = lab.daemon.process.whole_log();
    ensure(log.matches("observed the deletion").count() == 2, || {
        format!("an ephemeral claim is logged:\n{log}")
    })?;
    lab.until(
        "kubectl gc deleted -n shop",
        &["The disks:\n  persistentvolumeclaim/uploads -n shop: destroyed\n\n"],
    )?;
    Ok(volume)
}

/// Deletes a claim that a pod uses, and runs the command from the log.
fn save(lab: &Lab) -> Result<()> {
    let volume = provision(lab, "orders", &[])?;
    create_pod(lab, "db", &json!([{ "name": "data", "persistentVolumeClaim": { "claimName": "orders" } }]))?;
    // The controller binds a claim to an existing volume only every 15 s.
    lab.api().patch_existing(&format!("{CLAIMS}/orders"), &json!({ "spec": { "volumeName": volume } }))?;
    lab.api().delete(&format!("{CLAIMS}/orders"), Propagation::Background)?;
    lab.until(
        "kubectl gc deleted",
        &["persistentvolumeclaim/orders -n shop: not retained", "To keep the disks"],
    )?;
    wait_for_line(&lab.daemon, &["the claim shop/orders;", "to keep the data, run: "])?;
    let log = lab.daemon.process.whole_log();
    let line = log.lines().find(|line| line.contains("the claim shop/orders;"));
    let command = line.and_then(|line| line.split_once(", run: ")).unwrap_or_default().1;
    lab.until(command, &[&format!("{volume} patched")])?;
    lab.until("kubectl gc deleted", &["persistentvolumeclaim/orders -n shop: retained"]).map(drop)
}

/// Deletes a namespace that gets stuck. The page must have the causes and the counts of the plugin.
fn compare_with_page(lab: &Lab) -> Result<()> {
    lab.api().create_namespace("blog")?;
    lab.api().create_bare(&kinds::config_map(), "blog", &json!({ "name": "dns", "finalizers": [HOLD] }))?;
    lab.api().delete(&kinds::namespace().path("", "blog"), Propagation::Background)?;
    let parse = |text: String| serde_json::from_str::<Value>(&text).doing(|| format!("not JSON: {text}"));
    let causes = |causes: &Value, field: &str| -> Vec<Value> {
        causes.elements().map(|cause| cause[field].clone()).collect()
    };
    eventually("the page agrees with the plugin", DEADLINE, || {
        let page = |path: &str| parse(lab.daemon.page(path)?);
        let plugin = |words: &str| parse(lab.shell(&format!("kubectl gc {words} -o json 2> /dev/null"))?);
        let (stuck, in_blog, deleted) =
            (page("/ui/stuck")?, page("/ui/stuck?namespace=blog")?, page("/ui/deleted")?);
        let of_page = json!([
            stuck["count"],
            in_blog["count"],
            causes(&in_blog["causes"], "finalizer"),
            in_blog["causes"][0]["holds"][0]["name"],
            deleted["count"],
            causes(&deleted["causes"], "count"),
        ]);
        let (why, deleted) = (plugin("why namespace/blog")?, plugin("deleted")?);
        let in_cause = |cause: &Value| {
            deleted["objects"].elements().filter(|object| object["cause"] == cause["uid"]).count()
        };
        let of_plugin = json!([
            plugin("stuck")?["count"],
            plugin("stuck -n blog")?["count"],
            causes(&why["causes"], "finalizer"),
            "blog",
            deleted["objects"].elements().len(),
            deleted["rootCauses"].elements().map(in_cause).collect::<Vec<_>>(),
        ]);
        let is_equal = of_page == of_plugin && of_page[0] == 3 && of_page[2] == json!([HOLD]);
        Ok(if is_equal { Poll::Done(()) } else { Poll::NotYet(format!("{of_page} and {of_plugin}")) })
    })
}
