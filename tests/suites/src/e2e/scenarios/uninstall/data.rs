//! A volume whose file the real volume controller deletes, and a release that the real Helm uninstalls.

use super::contains;
use super::lab::Lab;
use crate::support::dirs::{RunDir, workspace};
use crate::support::failure::{Result, ensure};

/// kube-controller-manager deletes the directory of a hostPath volume, but only below /tmp.
pub fn volume_survives_only_if_kept(lab: &mut Lab) -> Result<()> {
    let disk = RunDir::new("gc-disk")?;
    if !disk.path().starts_with("/tmp") {
        println!("SKIPPED uninstall: the test of volumes needs TMPDIR=/tmp");
        return Ok(());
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
    contains(&lab.run("kubectl get pv/disk --no-headers", 0)?, &["Delete", "Bound"])?;
    ensure(file.exists(), || "WRONG DELETE: a kept volume has lost its data".into())?;

    lab.run(&format!("{delete} --allow-data-loss && kubectl wait pv/disk --for delete"), 0)?;
    ensure(!file.exists(), || "the volume controller has not destroyed the data that was announced".into())
}

/// The chart has an object in kube-system, one without a namespace that has a namesake in `default`, and a hook.
pub fn helm_uninstalls_the_rest(lab: &mut Lab) -> Result<()> {
    let helm = format!("PATH=\"$PATH:{}\"", workspace().join("target/tools/conda/bin").display());
    if lab.run(&format!("{helm}; command -v helm || true"), 0)?.is_empty() {
        println!("SKIPPED uninstall: the test of --helm needs helm; run .ci/with-deploy-tools true");
        return Ok(());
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
    run("helm uninstall web -n shop", 0).map(drop)
}
