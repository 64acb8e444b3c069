//! The cluster on which `cargo xtask bench-why` measures `kubectl gc stuck`: 5,000 pods behind a slow link.
//!
//! The time depends on the size of the pods' metadata and on how well it compresses. So the pods have the managed
//! fields of both their controller and the kubelet, and their names, addresses and checksums are random.

use std::path::PathBuf;
use std::time::Duration;

use gc_client::Propagation;
use gc_tests::random::Random;
use serde_json::{Value, json};

use crate::bench::slow_link;
use crate::bench::testbed::NO_AUDIT;
use crate::support::api::Api;
use crate::support::failure::Result;
use crate::support::flags::Servers;
use crate::support::json::ValueExt;
use crate::support::rig::{self, Extras, Rig};
use crate::support::threads::in_parallel;
use crate::support::{kinds, kubeconfig};

const NAMESPACES: usize = 25;
const REPLICA_SETS: usize = 500;
const REPLICAS: usize = 10;
const BITS_PER_SECOND: f64 = 2e6;
const ROUND_TRIP: Duration = Duration::from_millis(100);

/// A part of the correct answer.
pub const EXPECTED: &str = "Finalizer example.com/hold on pod/held";

/// A running API server with the pods.
pub struct Cluster {
    /// The kubeconfig of an administrator at the other end of the slow link.
    pub kubeconfig: PathBuf,
    _rig: Rig,
}

impl Cluster {
    pub fn start() -> Result<Cluster> {
        let extras = Extras { audit_policy: Some(NO_AUDIT), ..Extras::default() };
        let rig = Rig::start_with(rig::binaries_of(&Servers::default(), &[])?, extras)?;
        let api = rig.api();
        eprintln!("creating {} pods", REPLICA_SETS * REPLICAS);
        (0..NAMESPACES).try_for_each(|n| api.create_namespace(&namespace(n)))?;
        in_parallel(8, REPLICA_SETS, |n| create_replica_set(api, n))?;
        // This pod is the last of the list, so only a complete list finds it.
        api.create_namespace("warehouse")?;
        let metadata = json!({ "name": "held", "finalizers": ["example.com/hold"] });
        api.create(
            &kinds::pod().path("warehouse", ""),
            &json!({ "metadata": metadata, "spec": spec("held") }),
        )?;
        api.delete(&kinds::pod().path("warehouse", "held"), Propagation::Background)?;

        let kubeconfig = rig.dir().join("slow.kubeconfig");
        let link = slow_link::start(rig.address(), BITS_PER_SECOND, ROUND_TRIP)?;
        kubeconfig::redirect(&rig.admin_kubeconfig(), &kubeconfig, link)?;
        Ok(Cluster { kubeconfig, _rig: rig })
    }
}

fn namespace(n: usize) -> String {
    format!("team-{}", n % NAMESPACES)
}

/// Creates a ReplicaSet and its running pods.
fn create_replica_set(api: &Api, n: usize) -> Result<()> {
    let mut random = Random::new(n as u64 + 1);
    let (namespace, app, hash) = (namespace(n), format!("service-{n}"), hex(&mut random, 10));
    let labels = json!({
        "app.kubernetes.io/name": app,
        "app.kubernetes.io/instance": format!("{app}-production"),
        "app.kubernetes.io/version": format!("2.{}.{}", random.number_below(40), random.number_below(10)),
        "app.kubernetes.io/managed-by": "Helm",
        "pod-template-hash": hash,
    });
    let annotations = json!({
        "checksum/config": hex(&mut random, 64),
        "prometheus.io/scrape": "true",
        "prometheus.io/port": "9090",
    });
    let template =
        json!({ "metadata": { "labels": labels, "annotations": annotations }, "spec": spec(&app) });
    let set = json!({
        "metadata": { "name": format!("{app}-{hash}"), "labels": labels },
        "spec": { "replicas": REPLICAS, "selector": { "matchLabels": labels }, "template": template },
    });
    let by_controller = "?fieldManager=kube-controller-manager";
    let set = api.create(&(kinds::replica_set().path(&namespace, "") + by_controller), &set)?;
    let mut pod = template;
    pod["metadata"]["generateName"] = json!(format!("{app}-{hash}-"));
    pod["metadata"]["ownerReferences"] = json!([kinds::reference_to(&kinds::replica_set(), &set, true)]);
    pod["metadata"]["ownerReferences"][0]["controller"] = json!(true);
    for _ in 0..REPLICAS {
        let created = api.create(&(kinds::pod().path(&namespace, "") + by_controller), &pod)?;
        let path = kinds::pod().path(&namespace, created.meta("name")) + "/status?fieldManager=kubelet";
        api.patch_existing(&path, &json!({ "status": status(&mut random) }))?;
    }
    Ok(())
}

fn spec(app: &str) -> Value {
    let probe = |path: &str| json!({ "httpGet": { "path": path, "port": "http" } });
    json!({
        "containers": [{
            "name": "server",
            "image": format!("registry.example/{app}:2"),
            "ports": [{ "name": "http", "containerPort": 8080 }],
            "env": [
                { "name": "LOG_LEVEL", "value": "info" },
                { "name": format!("{}_URL", app.to_uppercase().replace('-', "_")), "value": "http://database" },
                { "name": "POD_NAME", "valueFrom": { "fieldRef": { "fieldPath": "metadata.name" } } },
            ],
            "resources": { "requests": { "cpu": "100m", "memory": "128Mi" }, "limits": { "memory": "256Mi" } },
            "livenessProbe": probe("/healthz"),
            "readinessProbe": probe("/readyz"),
            "volumeMounts": [{ "name": "config", "mountPath": "/etc/config" }],
        }],
        "volumes": [{ "name": "config", "configMap": { "name": app } }],
    })
}

/// The status that the kubelet writes for a running pod.
fn status(random: &mut Random) -> Value {
    let time = "2026-01-01T00:00:00Z";
    let conditions = ["PodReadyToStartContainers", "Initialized", "Ready", "ContainersReady", "PodScheduled"]
        .map(|name| json!({ "type": name, "status": "True", "lastTransitionTime": time }));
    let ip = format!("10.244.{}.{}", random.number_below(250), 2 + random.number_below(250));
    let host = format!("10.0.0.{}", 2 + random.number_below(250));
    json!({
        "phase": "Running",
        "conditions": conditions,
        "startTime": time,
        "hostIP": host,
        "hostIPs": [{ "ip": host }],
        "podIP": ip,
        "podIPs": [{ "ip": ip }],
        "containerStatuses": [{
            "name": "server",
            "ready": true,
            "containerID": format!("containerd://{}", hex(random, 64)),
            "state": { "running": { "startedAt": time } },
        }],
    })
}

fn hex(random: &mut Random, digits: usize) -> String {
    (0..digits).map(|_| format!("{:x}", random.number_below(16))).collect()
}
