//! The rows about whole applications, beside the real controllers, a provisioner and snapshot-controller. All are far.

use std::fs;
use std::path::Path;

use gc_client::Propagation;
use serde_json::{Value, json};

use super::{Bench, Link, Row, TIME_MAX, deployment, held};
use crate::bench::undo_secret::AUDIT;
use crate::support::chart::find_helm;
use crate::support::dirs::RunDir;
use crate::support::failure::{Doing, Failure, Result};
use crate::support::json::ValueExt;
use crate::support::kinds;
use crate::support::poll::{Poll, eventually};
use crate::support::rig::{
    Binaries, Extras, Rig, start_controllers, start_provisioner, start_snapshot_controller,
};

const CONTROLLERS: &str = "namespace,garbagecollector,serviceaccount,persistentvolume-binder,pv-protection,\
                           pvc-protection,statefulset,deployment,replicaset,clusterrole-aggregation";
const DRIVER: &str = "snapshots.example";

pub(super) fn run(binaries: Binaries, cli: &Path, dir: &RunDir) -> Result<()> {
    let helm = find_helm().ok_or_else(|| Failure::new("the row of --helm needs helm in PATH"))?;
    let definitions = binaries.snapshot_definitions();
    let rig = Rig::start_with(binaries, Extras { audit_policy: Some(AUDIT), ..Extras::default() })?;
    let _controllers = start_controllers(&rig, CONTROLLERS, dir.path())?;
    let _provisioner = start_provisioner(&rig, dir.path())?;
    let bench = Bench::new(&rig, cli, dir)?;
    bench.measure(&bench.kubectl, Link::Near, &format!("create -f {}", definitions.display()))?;
    let _snapshot_controller = start_snapshot_controller(&rig, dir.path())?;
    bench.create_classes()?;
    bench.manifests(&helm, 100)?;
    for claims in [10, 100] {
        bench.rescue(claims)?;
    }
    for claims in [10, 100] {
        bench.mounted_claims(claims)?;
    }
    Ok(())
}

impl Bench<'_> {
    fn create_classes(&self) -> Result<()> {
        let api = self.rig.api();
        let class = json!({"metadata": {"name": "disks"}, "provisioner": DRIVER});
        api.create("/apis/storage.k8s.io/v1/storageclasses", &class)?;
        let copies = kinds::cluster_scoped(
            "snapshot.storage.k8s.io",
            "v1",
            "volumesnapshotclasses",
            "VolumeSnapshotClass",
        );
        api.wait_until_served(&copies)?;
        let class = json!({
            "apiVersion": copies.api_version(), "kind": copies.kind, "metadata": {"name": "copies"},
            "driver": DRIVER, "deletionPolicy": "Delete",
        });
        api.create(&copies.path("", ""), &class).map(drop)
    }

    /// The same objects as a Helm release and as a kustomization, and seen by a tenant.
    fn manifests(&self, helm: &Path, count: usize) -> Result<()> {
        let documents = Vec::from_iter((0..count).map(|number| part(number).to_string()));
        fs::create_dir_all(self.dir.file("app/templates")).doing(|| "cannot create the chart".into())?;
        self.dir.write("app/templates/all.yaml", &documents.join("\n---\n"))?;
        self.dir.write("app/Chart.yaml", "{apiVersion: v2, name: app, version: 1.0.0}")?;
        self.dir.write("app/kustomization.yaml", "resources: [templates/all.yaml]")?;
        for namespace in ["plugin", "peer"] {
            self.measure(helm, Link::Near, &format!("install app ./app -n {namespace} --create-namespace"))?;
        }
        let row = Row {
            name: &format!("`delete --helm`, {count} objects, far"),
            link: Link::Far,
            plugin: "delete --helm app -n plugin --yes --save=.",
            expected: "Done.",
            kubectl: "uninstall app -n peer --wait",
        };
        self.compare_with(helm, &row)?;

        for namespace in ["plugin", "peer"] {
            self.measure(&self.kubectl, Link::Near, &format!("create -k app -n {namespace}"))?;
        }
        self.measure(
            &self.kubectl,
            Link::Near,
            "create rolebinding t -n peer --clusterrole=admin --user=tenant",
        )?;
        let maps = kinds::config_map();
        self.rig.api().create(&maps.path("peer", ""), &held("held"))?;
        self.rig.api().delete(&maps.path("peer", "held"), Propagation::Background)?;
        self.compare(&Row {
            name: &format!("`stuck`, as a tenant with {count} objects, far"),
            link: Link::Far,
            plugin: "stuck -n peer --as=tenant",
            expected: "configmap/held",
            kubectl: "get all,configmaps -n peer --as=tenant",
        })?;
        self.compare(&Row {
            name: &format!("`delete -k`, {count} objects, far"),
            link: Link::Far,
            plugin: "delete -k app -n plugin --yes --save=.",
            expected: "Done.",
            kubectl: "delete -k app -n peer",
        })
    }

    fn rescue(&self, claims: usize) -> Result<()> {
        let api = self.rig.api();
        let namespace = format!("rescue-{claims}");
        self.start_databases(&namespace, claims, None)?;
        // kubectl creates the same objects in another namespace, on new disks.
        let names = (0..claims).map(|number| format!("data-db{}-{}", number / 2, number % 2));
        let mut objects = Vec::from_iter(names.map(|name| claim(&name)));
        objects.extend((0..claims / 2).map(|number| database(number, None)));
        self.write_list("databases.json", &objects.into())?;
        api.create_namespace(&format!("new-{claims}"))?;
        let volumes = api.list(&kinds::claim().path(&namespace, ""))?;
        let volumes = Vec::from_iter(volumes.iter().filter_map(|claim| claim["spec"]["volumeName"].as_str()));

        let delete = format!("delete namespace/{namespace} --keep-volumes --yes --save={namespace}.yaml");
        self.measure(&self.cli, Link::Near, &delete)?;
        self.compare(&Row {
            name: &format!("`restore`, {claims} disks with snapshots, far"),
            link: Link::Far,
            plugin: &format!("restore -f {namespace}.yaml --yes"),
            expected: &format!("Restored {claims} claims with their old volumes"),
            kubectl: &format!("create -f databases.json -n new-{claims}"),
        })?;
        self.compare(&Row {
            name: &format!("`undo --finish`, {claims} disks, far"),
            link: Link::Far,
            plugin: &format!("undo --finish -n {namespace} --yes"),
            expected: &format!("Finished the rescue of {claims} disks"),
            kubectl: &format!(r#"patch pv {} -p {{"metadata":{{"labels":{{"a":"b"}}}}}}"#, volumes.join(" ")),
        })
    }

    /// Each claim is terminating, and a pod holds it.
    fn mounted_claims(&self, claims: usize) -> Result<()> {
        let namespace = format!("mounted-{claims}");
        self.start_databases(&namespace, claims, Some("node"))?;
        for claim in self.rig.api().list(&kinds::claim().path(&namespace, ""))? {
            self.rig
                .api()
                .delete(&kinds::claim().path(&namespace, claim.meta("name")), Propagation::Background)?;
        }
        self.compare(&Row {
            name: &format!("`why pvc --all`, {claims} mounted claims, far"),
            link: Link::Far,
            plugin: &format!("why pvc --all -n {namespace}"),
            expected: "pod/db0-1",
            kubectl: &format!("describe pvc -n {namespace}"),
        })
    }

    /// Returns when all claims are bound, and all pods exist.
    fn start_databases(&self, namespace: &str, claims: usize, node: Option<&str>) -> Result<()> {
        let api = self.rig.api();
        api.create_namespace(namespace)?;
        let sets = kinds::namespaced("apps", "v1", "statefulsets", "StatefulSet");
        self.create_each(&sets, namespace, claims / 2, |number| database(number, node))?;
        eventually("the claims are bound", TIME_MAX, || {
            let listed = api.list(&kinds::claim().path(namespace, ""))?;
            let bound = listed.iter().filter(|claim| claim["status"]["phase"] == "Bound").count();
            let pods = api.list(&kinds::pod().path(namespace, ""))?.len();
            let is_ready = bound == claims && pods == claims;
            Ok(if is_ready { Poll::Done(()) } else { Poll::NotYet(format!("{bound} are, with {pods} pods")) })
        })
    }
}

/// A Deployment, a ConfigMap, a Secret or a ServiceAccount.
fn part(number: usize) -> Value {
    let name = format!("part-{}", number / 4);
    let kind = ["Deployment", "ConfigMap", "Secret", "ServiceAccount"][number % 4];
    let mut object = json!({"apiVersion": "v1", "kind": kind, "metadata": {"name": name}});
    if kind == "Deployment" {
        object["apiVersion"] = "apps/v1".into();
        object["spec"] = deployment(&name)["spec"].take();
    }
    object
}

/// A StatefulSet with two replicas, each with a disk.
fn database(number: usize, node: Option<&str>) -> Value {
    let mut set = deployment(&format!("db{number}"));
    set["apiVersion"] = "apps/v1".into();
    set["kind"] = "StatefulSet".into();
    set["spec"]["replicas"] = 2.into();
    set["spec"]["podManagementPolicy"] = "Parallel".into();
    set["spec"]["volumeClaimTemplates"] = json!([claim("data")]);
    set["spec"]["template"]["spec"]["nodeName"] = node.unwrap_or_default().into();
    set
}

fn claim(name: &str) -> Value {
    let mut spec = kinds::claim_spec();
    spec["storageClassName"] = "disks".into();
    json!({"apiVersion": "v1", "kind": "PersistentVolumeClaim", "metadata": {"name": name}, "spec": spec})
}
