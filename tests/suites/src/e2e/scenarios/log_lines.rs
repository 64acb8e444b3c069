//! What the log says about a deletion, compared with what the API server has done.

use serde_json::json;

use crate::e2e::object::Object;
use crate::e2e::world::World;
use crate::support::failure::{Failure, Result};
use crate::support::kinds;
use crate::support::poll::Poll;

/// R9: the log says "deleted" only if the object is gone. The response to a DELETE differs from resource to resource.
pub fn deleted_means_gone(world: &mut World<'_>) -> Result<()> {
    let (pod, service) = (kinds::pod(), kinds::service());
    let pod_on =
        |node: &str| json!({"spec": {"nodeName": node, "containers": [{"name": "a", "image": "a"}]}});
    let (namespace, owner) = (kinds::namespace(), kinds::cluster_role());
    let nobody = Object::nonexistent(&owner, "");
    let expected = [
        (world.garbage(&kinds::config_map(), "plain").create()?, None),
        (world.garbage(&service, "web").body(json!({"spec": {"ports": [{"port": 80}]}})).create()?, None),
        (world.garbage(&pod, "pending").body(pod_on("")).create()?, None),
        (world.garbage(&pod, "bound").body(pod_on("none")).create()?, Some("its kubelet")),
        (
            world.garbage(&pod, "both").body(pod_on("none")).held().create()?,
            Some("its kubelet and the finalizer "),
        ),
        (world.garbage(&kinds::config_map(), "held").held().create()?, Some("the finalizer ")),
        (world.object(&namespace, "child").owner(&nobody).create()?, Some("the finalizer kubernetes")),
    ];
    let collector = world.start_instance(&["-v", "0"])?;
    for (object, waits_for) in expected {
        let uid = format!(", uid {}, ", object.uid);
        let line = world.eventually("the deletion is logged", |_| {
            let line = collector.process.whole_log().lines().find(|it| it.contains(&uid)).map(str::to_owned);
            Ok(line.map_or_else(|| Poll::NotYet(collector.process.log_tail()), Poll::Done))
        })?;
        let exists = object.state(world.api())?.is_some();
        let is_right = match waits_for {
            None => !exists && line.contains(" deleted ") && !line.contains("; it waits for "),
            Some(it) => {
                exists && line.contains(" began to delete ") && line.contains(&format!("; it waits for {it}"))
            }
        };
        if !is_right {
            return Err(Failure::new(format!(
                "expected to wait for {waits_for:?}, exists: {exists}, logged: {line}"
            )));
        }
    }
    Ok(())
}
