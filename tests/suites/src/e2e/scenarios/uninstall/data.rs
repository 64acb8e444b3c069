//! A volume whose file the real volume controller deletes, and a release that the real Helm uninstalls.

use super::contains;
use super::lab::Lab;
use crate::support::dirs::{RunDir, workspace};
use crate::support::failure::{Result, ensure};
use crate::support::skip::skip;

/// kube-controller-manager deletes the directory of a hostPath volume, but only below /tmp.
pub fn volume_survives_only_if_kept(lab: &mut Lab) -> Result<()> {
    let disk = RunDir::new("gc-disk")?;
    if !disk.path().starts_with("/tmp") {
        return skip("TMPDIR=/tmp", "the uninstall of volumes");
    }
    let (file, path) = (disk.write("rows", "data")?, disk.path().display());
    let modes = "accessModes: [ReadWriteOnce]";
    let objects = [
        "{apiVersion: v1, kind: ConfigMap, metadata: {name: database}}".into(),
        format!(
            "{{apiVersion: v1, kind: PersistentVolume, metadata: {{name: disk}}, spec: {{{modes}, \
             capacity: {{storage: 1Gi}}, persistentVolumeReclaimPolicy: Delete, hostPath: {{path: {path}}}}}}}"
        ),
        format!(
            "{{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {{name: data}}, spec: {{{modes}, \
             resources: {{requests: {{storage: 1Gi}}}}}}}}"
        ),
    ];
    lab.run(&format!("echo '{}' | kubectl create -n default -f -", objects.join("\n---\n")), 0)?;
    let wait = |phase: &str| format!("kubectl wait pv/disk --for 'jsonpath={{.status.phase}}={phase}'");
    lab.run(
        &format!(
            "{} && kubectl wait pvc/data -n default --for 'jsonpath={{.status.phase}}=Bound'",
            wait("Bound")
        ),
        0,
    )?;
    lab.run("kubectl gc adopt pvc/data --owner cm/database -n default --yes", 0)?;

    let delete = "kubectl gc delete cm/database -n default --yes";
    contains(
        &lab.run(delete, 3)?,
        &["persistentvolumeclaim/data: 1Gi in persistentvolume/disk", "--keep-volumes"],
    )?;
    lab.run(&format!("{delete} --keep-volumes --save kept.yaml && {}", wait("Released")), 0)?;
    lab.run("kubectl gc restore -f kept.yaml --yes", 0)?;
    contains(&lab.run("kubectl get pv/disk --no-headers", 0)?, &["Retain", "Bound"])?;
    lab.run("kubectl gc undo --finish -f kept.yaml --yes", 0)?;
    contains(&lab.run("kubectl get pv/disk --no-headers", 0)?, &["Delete", "Bound"])?;
    ensure(file.exists(), || "WRONG DELETE: a kept volume has lost its data".into())?;

    // Nothing connects this object with the claim, which somebody deletes after the command has ended.
    let unknown =
        "{apiVersion: v1, kind: ConfigMap, metadata: {name: unknown, finalizers: [example.com/storage]}}";
    lab.run(&format!("echo '{unknown}' | kubectl create -n default -f -"), 0)?;
    lab.run("kubectl gc delete cm/unknown -n default --yes --keep-volumes --wait=false --no-save", 0)?;
    lab.run(&format!("kubectl delete pvc/data -n default && {}", wait("Released")), 0)?;
    let restored = lab.run(
        &format!("echo '{}' | kubectl gc restore -n default -f - --yes && {}", objects[2], wait("Bound")),
        0,
    )?;
    contains(&restored, &["1 claim with its old volume"])?;
    ensure(file.exists(), || "WRONG DELETE: a fenced volume has lost its data".into())?;
    lab.run(r#"kubectl patch pv disk -p '{"spec":{"persistentVolumeReclaimPolicy":"Delete"}}'"#, 0)?;
    lab.run("kubectl gc adopt pvc/data --owner cm/database -n default --yes", 0)?;

    lab.run(&format!("{delete} --allow-data-loss && kubectl wait pv/disk --for delete"), 0)?;
    ensure(!file.exists(), || "the volume controller has not destroyed the data that was announced".into())
}

/// The chart has an object in kube-system, one without a namespace that has a namesake in `default`, and a hook.
pub fn helm_uninstalls_the_rest(lab: &mut Lab) -> Result<()> {
    let helm = format!("PATH=\"$PATH:{}\"", workspace().join("target/tools/conda/bin").display());
    if lab.run(&format!("{helm}; command -v helm || true"), 0)?.is_empty() {
        return skip("helm", "the uninstall with --helm");
    }
    let chart = workspace().join("tests/suites/src/e2e/scenarios/uninstall/chart");
    let mut run = |line: &str, status| lab.run(&format!("{helm}; {line}"), status);
    run(
        &format!("helm install web '{}' -n shop && kubectl create configmap web -n default", chart.display()),
        0,
    )?;
    let piped = run("helm get manifest web -n shop | kubectl gc delete -n shop -f - --yes", 1)?;
    contains(&piped, &["use --helm RELEASE"])?;
    let output = run("kubectl gc delete --helm web -n shop --yes --save web.yaml", 0)?;
    contains(&output, &["deleting validatingwebhookconfiguration", "helm uninstall web -n shop", "Done."])?;
    let left =
        run("helm list -q -n shop; kubectl get cm,validatingwebhookconfiguration -A -l app=web -o name", 0)?;
    ensure(left == "configmap/web-hook-has-run\n", || {
        format!("after the uninstallation, there are:\n{left}")
    })?;
    run("kubectl get configmap web -n default", 0)?;

    contains(
        &run("kubectl gc restore -f web.yaml --yes && helm list -q -n shop | grep -x web", 0)?,
        &["Created 4"],
    )?;
    // No pod runs here, so the Job of the hook fails by its timeout. The ConfigMap stands for a database.
    let upgrade = format!("helm upgrade web '{}' -n shop", chart.display());
    let finalizers =
        |list| format!(r#"kubectl patch cm web -n shop -p '{{"metadata":{{"finalizers":{list}}}}}'"#);
    run(&format!("{upgrade} --set backup=true && {}", finalizers(r#"["example.com/drop"]"#)), 0)?;
    let failed = run("kubectl gc delete --helm web -n shop --yes --no-save --timeout 2s", 1)?;
    let back = "helm rollback web 2 -n shop --no-hooks";
    contains(&failed, &["Stage 1: helm uninstall", "helm uninstall web -n shop --no-hooks", back])?;
    let time = run("kubectl get cm web -n shop -o 'jsonpath={.metadata.deletionTimestamp}'", 0)?;
    ensure(time.is_empty(), || "WRONG DELETE: data went before its backup".into())?;
    // A workload of the release could be the controller of the finalizer, so the ConfigMap has to go first.
    run(&format!("{back} && {upgrade} --set backup=true,operator=true"), 0)?;
    contains(
        &run("kubectl gc delete --helm web -n shop --yes --allow-data-loss", 3)?,
        &["configmap/web would go before", "--expect"],
    )?;
    run(&format!("{} && helm uninstall web -n shop --no-hooks", finalizers("null")), 0).map(drop)
}
