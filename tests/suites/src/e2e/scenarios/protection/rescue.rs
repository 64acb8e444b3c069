//! The claims of a database, with Kubernetes' own controllers for StatefulSets, volumes and namespaces.

use std::fs;
use std::path::PathBuf;

use gc_client::{ApiResource, Propagation};
use serde_json::{Value, json};

use super::policy::{LABEL, label};
use crate::e2e::scenarios::observer::launcher;
use crate::e2e::world::{DEADLINE, World};
use crate::support::api::Api;
use crate::support::cargo::build_cli;
use crate::support::dirs::{self, RunDir};
use crate::support::failure::{Doing, Result, ensure};
use crate::support::kinds;
use crate::support::poll::{Poll, eventually};
use crate::support::process::tied;
use crate::support::rig::{self, Program, Rig, start_controllers};
use crate::support::workloads::{claim_body, pod_body};

const NAMESPACE: &str = "shop";
const CONTROLLERS: &str = "serviceaccount-controller,statefulset-controller,namespace-controller,\
                           persistentvolume-binder-controller,persistentvolumeclaim-protection-controller";

struct Site {
    plugin: PathBuf,
    rig: Rig,
}

pub fn rescue(world: &mut World<'_>) -> Result<()> {
    let rig = Rig::start(rig::binaries_of(&world.flags().suite.servers, &[Program::KubeControllerManager])?)?;
    let dir = RunDir::new("gc-rescue")?;
    let _controllers = start_controllers(&rig, CONTROLLERS, dir.path())?;
    let flags = ["--cascade-limit=pvc=0", "--leader-elect", "--leader-elect-retry-period=500ms"];
    let _daemon =
        launcher(world, rig.daemon_kubeconfig(), &dir)?.start_with(|settings| settings.add_flags(&flags))?;
    let site = Site { plugin: world.flags().cli.clone().map_or_else(build_cli, Ok)?, rig };
    let file = dirs::workspace().join("deploy/protection.yaml");
    site.api()
        .create_manifests(&fs::read_to_string(&file).doing(|| format!("cannot read {}", file.display()))?)?;
    site.create_database()?;
    scale_down_and_up(&site)?;
    recreated_pod(&site)?;
    labelled_volume(&site)?;
    deleted_namespace(&site)
}

/// The held claims block the pods, until `release` and `held keep` have changed them.
fn scale_down_and_up(site: &Site) -> Result<()> {
    let set = stateful_sets().path(NAMESPACE, "db");
    site.wait_for_pods(3)?;
    site.api().patch_existing(&set, &json!({ "spec": { "replicas": 0 } }))?;
    site.wait_for_pods(0)?;
    site.api().patch_existing(&set, &json!({ "spec": { "replicas": 3 } }))?;
    let held = [0, 1, 2].map(|ordinal| format!("Held by gc-daemon: the dependents of pod/db-{ordinal}"));
    let blocked = "statefulset.apps/db cannot create pod/db-0, pod/db-1, pod/db-2";
    eventually("why names the held claims", DEADLINE, || {
        Ok(Poll::done_if_ok(site.says("why sts/db", &[blocked, &held[0], &held[1], &held[2]])))
    })?;
    site.says("why pvc/data-db-1", &[blocked])?;
    site.says("release pvc/data-db-1 --owner pod/db-1 --yes", &["was changed"])?;
    site.wait_for_pods(1)?;
    site.says("held keep --all --yes", &["Kept 2 objects."])?;
    site.wait_for_pods(3)?;
    let annotations = site.api().get(&set)?.unwrap_or_default()["metadata"]["annotations"].take();
    ensure(annotations.is_null(), || format!("the StatefulSet has the annotations {annotations}"))
}

/// With `whenScaled: Retain`, the pod comes back while its claim is held. It must not become the owner of that claim.
fn recreated_pod(site: &Site) -> Result<()> {
    let set = stateful_sets().path(NAMESPACE, "db");
    site.api().patch_existing(&set, &json!({ "spec": { "replicas": 2 } }))?;
    site.wait_for_pods(2)?;
    let policy = json!({ "whenScaled": "Retain" });
    site.api().patch_existing(
        &set,
        &json!({ "spec": { "replicas": 3, "persistentVolumeClaimRetentionPolicy": policy } }),
    )?;
    site.wait_for_pods(3)?;
    eventually("the claim is held", DEADLINE, || Ok(Poll::done_if_ok(site.says("held", &["pod/db-2"]))))?;
    site.says("held keep --all --yes", &["remove the references to pod/db-2", "Kept 1 object."])
}

/// The label of a volume protects its claim, also if the volume is retained.
fn labelled_volume(site: &Site) -> Result<()> {
    let (volume, dry_run) = (kinds::volume().path("", "disk-0"), json!({ "dryRun": ["All"] }));
    let becomes = |ordinal: u8, is_refused: bool| {
        eventually(&format!("the DELETE of claim {ordinal} is refused: {is_refused}"), DEADLINE, || {
            let reply = site
                .api()
                .delete_with(&kinds::claim().path(NAMESPACE, &format!("data-db-{ordinal}")), &dry_run);
            let text = reply.as_ref().map_or_else(ToString::to_string, |_| "it is accepted".into());
            let is_done =
                if is_refused { text.contains("the data of the volume disk-0") } else { reply.is_ok() };
            Ok(if is_done { Poll::Done(()) } else { Poll::NotYet(text) })
        })
    };
    let set = |value: Value, policy: &str| {
        let spec = json!({ "persistentVolumeReclaimPolicy": policy });
        site.api()
            .patch_existing(&volume, &json!({ "metadata": { "labels": { LABEL: value } }, "spec": spec }))
    };
    set("True".into(), "Delete")?;
    becomes(0, true)?;
    becomes(1, false)?;
    site.says("why pvc/data-db-0", &["Protected by the label of the volume"])?;
    set(Value::Null, "Retain")?;
    becomes(0, false)?;
    set("True".into(), "Retain")?;
    becomes(0, true)?;
    set(Value::Null, "Delete")?;
    becomes(0, false)
}

/// The namespace controller stops at the protected claim, so that removing one label destroys three disks.
fn deleted_namespace(site: &Site) -> Result<()> {
    let claim = kinds::claim().path(NAMESPACE, "data-db-0");
    site.api().patch_existing(&claim, &json!({ "metadata": { "labels": label() } }))?;
    site.says("why pvc/data-db-0", &["Not protected: persistentvolume/disk-0"])?;
    site.api().delete(&kinds::namespace().path("", NAMESPACE), Propagation::Background)?;
    site.wait_for_pods(0)?;
    let retain = "kubectl patch persistentvolume/disk-0 persistentvolume/disk-1 persistentvolume/disk-2";
    let stays = "while the protection label is there: the data of persistentvolumeclaim/data-db-0";
    site.says("why ns/shop", &[stays, retain])?;
    site.says("why pvc/data-db-0", &[stays, retain])
}

fn stateful_sets() -> ApiResource {
    kinds::namespaced("apps", "v1", "statefulsets", "StatefulSet")
}

impl Site {
    fn api(&self) -> &Api {
        self.rig.api()
    }

    fn create_database(&self) -> Result<()> {
        self.api().create_namespace(NAMESPACE)?;
        for ordinal in 0..3 {
            let spec = json!({
                "accessModes": ["ReadWriteOnce"],
                "capacity": { "storage": "1Gi" },
                "csi": { "driver": "none.example", "volumeHandle": format!("disk-{ordinal}") },
                "persistentVolumeReclaimPolicy": "Delete",
                "claimRef": { "namespace": NAMESPACE, "name": format!("data-db-{ordinal}") },
            });
            let volume = json!({ "metadata": { "name": format!("disk-{ordinal}") }, "spec": spec });
            self.api().create(&kinds::volume().path("", ""), &volume)?;
        }
        let (mut pod, mut claim, labels) = (pod_body("", &json!([])), claim_body(), json!({ "app": "db" }));
        (pod["metadata"], claim["metadata"]) = (json!({ "labels": labels }), json!({ "name": "data" }));
        pod["spec"]["restartPolicy"] = "Always".into();
        // No kubelet makes a pod ready, so the next one must not wait for that.
        let spec = json!({
            "replicas": 3,
            "podManagementPolicy": "Parallel",
            "persistentVolumeClaimRetentionPolicy": { "whenScaled": "Delete" },
            "selector": { "matchLabels": labels },
            "template": pod,
            "volumeClaimTemplates": [claim],
        });
        let set = json!({ "metadata": { "name": "db" }, "spec": spec });
        self.api().create(&stateful_sets().path(NAMESPACE, ""), &set)?;
        eventually("the claims are bound", DEADLINE, || {
            let claims = self.api().list(&kinds::claim().path(NAMESPACE, ""))?;
            let bound = claims.iter().filter(|claim| claim["status"]["phase"] == "Bound").count();
            Ok(if bound == 3 { Poll::Done(()) } else { Poll::NotYet(format!("{bound} are bound")) })
        })
    }

    fn wait_for_pods(&self, count: usize) -> Result<()> {
        eventually(&format!("there are {count} pods"), DEADLINE, || {
            let pods = self.api().list(&kinds::pod().path(NAMESPACE, ""))?.len();
            Ok(if pods == count { Poll::Done(()) } else { Poll::NotYet(format!("there are {pods}")) })
        })
    }

    /// Runs `kubectl gc COMMAND`, and checks that it prints all `expected` texts.
    fn says(&self, command: &str, expected: &[&str]) -> Result<()> {
        let mut plugin = tied(&self.plugin);
        plugin
            .args(command.split(' '))
            .args(["-n", NAMESPACE])
            .env("KUBECONFIG", self.rig.admin_kubeconfig());
        let output = plugin.output().doing(|| "cannot run kubectl-gc".into())?;
        let text = String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned();
        ensure(expected.iter().all(|part| text.contains(part)), || {
            format!("kubectl gc {command}: expected {expected:?}\n{text}")
        })
    }
}
