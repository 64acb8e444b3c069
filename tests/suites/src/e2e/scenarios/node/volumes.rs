//! `kubectl gc delete --keep-volumes` and `kubectl gc restore`, with a volume that has data.

use gc_client::Propagation;
use serde_json::json;

use crate::e2e::scenarios::node::install::Installation;
use crate::e2e::scenarios::node::site::Site;
use crate::e2e::world::World;
use crate::support::failure::{Result, ensure};
use crate::support::json::ValueExt;
use crate::support::kinds;
use crate::support::poll::Poll;
use crate::support::workloads::mount;

/// The restored pod must read the file that the deleted pod has written.
pub fn come_back(world: &mut World<'_>) -> Result<()> {
    let site = Site::new(world)?;
    let installation = Installation::static_pod(&site)?;
    let spec = json!({ "accessModes": ["ReadWriteOnce"], "resources": { "requests": { "storage": "1Mi" } } });
    let claim = site.create(&kinds::claim(), &json!({ "metadata": { "name": "data" }, "spec": spec }))?;
    let mut deployment = site.workload(&kinds::deployment(), "shop");
    let pod_spec = &mut deployment["spec"]["template"]["spec"];
    pod_spec["terminationGracePeriodSeconds"] = json!(1);
    pod_spec["volumes"] = mount("data");
    pod_spec["containers"][0]["volumeMounts"] = json!([{ "name": "data", "mountPath": "/data" }]);
    let deployment = site.create(&kinds::deployment(), &deployment)?;
    let old_pod = site.running_pod("shop")?;
    site.in_pod(&old_pod, &format!("echo {} > /data/file", old_pod.uid))?;
    let volume = kinds::volume().path("", site.read(&claim)?["spec"]["volumeName"].text());
    wait_for_volume(&site, &volume, "Bound Delete")?;

    site.gc("delete deployment/shop pvc/data --keep-volumes --save shop.yaml --yes")?;
    [&deployment, &old_pod, &claim].into_iter().try_for_each(|object| site.gone(object))?;
    wait_for_volume(&site, &volume, "Released Retain")?;

    site.gc("restore -f shop.yaml --yes")?;
    let new_pod = site.running_pod("shop")?;
    let text = site.in_pod(&new_pod, "cat /data/file")?;
    ensure(text.trim() == old_pod.uid, || format!("{new_pod} reads {text:?}, not {}", old_pod.uid))?;
    wait_for_volume(&site, &volume, "Bound Retain")?;
    site.gc("undo --finish -f shop.yaml --yes")?;
    wait_for_volume(&site, &volume, "Bound Delete")?;

    for object in [&deployment, &claim] {
        site.api().delete(&object.path, Propagation::Background)?;
    }
    site.gone(&new_pod)?;
    installation.remove()
}

/// `expected` is the phase and the reclaim policy.
fn wait_for_volume(site: &Site<'_>, path: &str, expected: &str) -> Result<()> {
    site.eventually(&format!("{path} is {expected}"), || {
        let volume = site.api().get(path)?.unwrap_or_default();
        let policy = volume["spec"]["persistentVolumeReclaimPolicy"].text();
        let state = format!("{} {policy}", volume["status"]["phase"].text());
        Ok(if state == expected { Poll::Done(()) } else { Poll::NotYet(state) })
    })
}
