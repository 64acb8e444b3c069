//! Uninstalls a real operator with `kubectl gc delete`, beside kube-controller-manager.

mod data;
mod lab;
mod operator;

use self::lab::{DATABASES, Lab};
use crate::e2e::scenario::{Scenario, own};
use crate::e2e::world::World;
use crate::support::dirs::workspace;
use crate::support::failure::{Result, ensure};
use crate::support::skip::skip;

pub const SCENARIOS: &[Scenario] = &[own("uninstall", uninstall)
    .only_on_rig("it starts its own API server")
    .not_for_reference()
    .needs("admission policies", 30)];

/// The number of objects in bundle.yaml.
const OBJECTS: usize = 9;
const DELETE: &str = "exec kubectl gc delete -f bundle.yaml --yes";
/// A Python program that runs a shell command in a terminal, and types its own standard input there.
const TERMINAL: &str =
    r#"import os, pty, sys; sys.exit(os.waitstatus_to_exitcode(pty.spawn(["sh", "-c", sys.argv[1]])))"#;

fn uninstall(world: &mut World<'_>) -> Result<()> {
    if !operator::kopf().is_file() {
        return skip("kopf", "uninstall");
    }
    let lab = &mut Lab::start(world.flags())?;
    data::volume_survives_only_if_kept(lab)?;
    data::helm_uninstalls_the_rest(lab)?;
    lab.install()?;
    nothing_is_deleted_before_it_is_safe(lab)?;
    forbidden_deletion_leaves_the_contents(lab)?;
    built_in_rules_are_known(lab)?;
    lost_permission_ends_the_wait(lab)?;
    let python = operator::kopf().with_file_name("python");
    let typed =
        format!("echo y | '{}' -c '{TERMINAL}' 'cat bundle.yaml | kubectl gc delete -f -'", python.display());
    contains(&lab.run(&typed, 0)?, &["[y/N]", "Stage 3: deleting", "Done."])?;
    lab.check_uninstalled()?;

    lab.install()?;
    interrupted_deletion_continues(lab)?;

    lab.install()?;
    kubectl_hangs(lab)
}

fn nothing_is_deleted_before_it_is_safe(lab: &mut Lab) -> Result<()> {
    let output = lab.run("kubectl gc preview delete svc/db-webhook -n db-system", 2)?;
    contains(&output, &["Stranded: validatingwebhookconfiguration"])?;
    let output = lab.run("kubectl gc preview delete clusterrolebinding/db-operator", 2)?;
    contains(&output, &["Stranded: database.example.com/metrics", "for the finalizer kopf."])?;
    lab.run("kubectl gc delete ns/db-system --yes", 3)?;
    lab.run("kubectl gc delete -f bundle.yaml", 3)?;
    lab.run(&format!("kubectl apply -f '{}'", workspace().join("deploy/protection.yaml").display()), 0)?;
    lab.run("kubectl label database orders-replica -n shop gc-daemon/protected=true", 0)?;
    contains(&lab.run("kubectl gc preview delete -f bundle.yaml", 2)?, &["bypasses the policy"])?;
    contains(&lab.run(DELETE, 3)?, &["protected objects: database.example.com/orders-replica"])?;
    lab.run("kubectl label database orders-replica -n shop gc-daemon/protected-", 0)?;
    contains(&lab.run("kubectl gc delete -f bundle.yaml --dry-run=server", 0)?, &["--expect"])?;
    ensure(lab.intact()? == OBJECTS && terminating(lab)? == 0, || "WRONG DELETE without consent".into())
}

fn forbidden_deletion_leaves_the_contents(lab: &mut Lab) -> Result<()> {
    lab.run("kubectl create configmap held -n default", 0)?;
    lab.run(
        r#"kubectl patch configmap held -n default -p '{"metadata":{"finalizers":["example.com/hold"]}}'"#,
        0,
    )?;
    let output = lab.run("kubectl gc delete ns default --yes --timeout 5s", 3)?;
    contains(&output, &["a dry run for namespace/default was denied"])?;
    let held = lab.run("kubectl get configmap held -n default -o yaml", 0)?;
    ensure(!held.contains("deletionTimestamp"), || "WRONG DELETE in a namespace that stays".into())
}

/// Endpoints, grace periods, and the permissions of a namespace's administrator.
fn built_in_rules_are_known(lab: &mut Lab) -> Result<()> {
    let objects = r#"{"apiVersion":"v1","kind":"List","items":[
        {"apiVersion":"v1","kind":"Service","metadata":{"name":"legacy"},"spec":{"ports":[{"port":80}]}},
        {"apiVersion":"v1","kind":"Endpoints","metadata":{"name":"legacy"},
         "subsets":[{"addresses":[{"ip":"192.0.2.7"}],"ports":[{"port":80}]}]},
        {"apiVersion":"v1","kind":"Pod","metadata":{"name":"slow"},
         "spec":{"nodeName":"none","containers":[{"name":"a","image":"a"}]}}]}"#;
    lab.run(&format!("echo '{objects}' | kubectl create -n default -f -"), 0)?;
    lab.run("kubectl gc delete pod/slow -n default --grace-period 0 --wait=false --yes --no-save", 0)?;
    contains(&lab.run("kubectl get pod/slow -n default -o yaml", 0)?, &["deletionGracePeriodSeconds: 1\n"])?;
    let output = lab.run("kubectl gc delete svc/legacy -n default --yes --save legacy.yaml -o wide", 0)?;
    contains(&output, &["\nEndpoints "])?;
    lab.run("kubectl delete endpoints/legacy -n default --ignore-not-found", 0)?;
    lab.run("kubectl gc restore -f legacy.yaml --yes", 0)?;
    contains(&lab.run("kubectl get endpoints/legacy -n default", 0)?, &["192.0.2.7:80"])?;

    // The role admin does not include the operator's kind by itself.
    for role in
        ["system:aggregate-to-edit", "system:aggregate-to-view", "system:aggregate-to-admin", "db-operator"]
    {
        lab.run(
            &format!("kubectl create rolebinding {role} -n default --clusterrole {role} --user alice"),
            0,
        )?;
    }
    let output = lab.run("kubectl gc delete svc/legacy -n default --as alice --yes --no-save", 0)?;
    contains(&output, &["you may not list them: podtemplates, csistoragecapacities", "Done."])?;

    contains(&lab.run(DELETE, 3)?, &["would strand rolebinding.rbac.authorization.k8s.io/db-operator"])?;
    lab.run("kubectl delete rolebinding db-operator -n default", 0).map(drop)
}

/// Continues with the bindings that [`built_in_rules_are_known`] has given to alice.
fn lost_permission_ends_the_wait(lab: &mut Lab) -> Result<()> {
    const AS_ALICE: &str = "-n default --as alice --yes --allow-unlisted --no-save";
    lab.run(
        "kubectl create rolebinding spare -n default --clusterrole system:aggregate-to-admin --user alice",
        0,
    )?;
    contains(&lab.run(&format!("kubectl gc delete rolebinding/spare {AS_ALICE}"), 0)?, &["Done."])?;

    // No other RoleBinding lets alice read pods. The pod has no kubelet and stays terminating, so the command is still
    // waiting for it when she loses that permission.
    let own = "rolebinding/system:aggregate-to-view";
    lab.run(r#"kubectl run last -n default --image a --overrides '{"spec":{"nodeName":"none"}}'"#, 0)?;
    let output = lab.run(&format!("kubectl gc delete {own} pod/last {AS_ALICE}"), 1)?;
    contains(&output, &["cannot check whether stage 1 has finished"])?;
    contains(&lab.run("kubectl get pod/last -n default -o yaml", 0)?, &["deletionTimestamp"])
}

fn interrupted_deletion_continues(lab: &mut Lab) -> Result<()> {
    lab.operator.lock()?;
    let mut command = lab.spawn(DELETE)?;
    lab.until("two databases are terminating", |lab| Ok(terminating(lab)? == 2))?;
    command.kill();
    contains(
        &lab.run(&format!("{DELETE} --timeout 1s"), 2)?,
        &["Stage 1 has not finished", "Finalizer kopf."],
    )?;
    ensure(lab.intact()? == OBJECTS, || "WRONG DELETE: the operator is still needed".into())?;

    // The next run finds the named database gone, but not yet its dependent.
    lab.operator.unlock()?;
    lab.until("only the dependent is left", |lab| Ok(lab.rig.api().list(DATABASES)?.len() <= 1))?;
    let mut command = lab.spawn(DELETE)?;
    lab.until("the webhook is deleted", |_| Ok(command.whole_log().contains("deleting validatingwebhook")))?;
    command.kill();
    let mut command = lab.spawn(DELETE)?;
    lab.until("the operator is stopped", |lab| Ok(!lab.operator.is_running()))?;
    command.kill();
    lab.run(DELETE, 0)?;
    lab.check_uninstalled()?;
    lab.run(DELETE, 0).map(drop)
}

fn kubectl_hangs(lab: &mut Lab) -> Result<()> {
    contains(&lab.run("kubectl gc preview delete -f bundle.yaml", 2)?, &["is deleted at the same time"])?;
    let output = lab.run("kubectl delete -f bundle.yaml --timeout 4s", 1)?;
    // The API server can still call the webhook just after its configuration is deleted. kubectl then does not wait.
    contains(&output, &["timed out"]).or_else(|_| contains(&output, &["failed calling webhook"]))?;
    lab.until("the operator is stopped", |lab| Ok(!lab.operator.is_running()))?;
    ensure(0 < terminating(lab)?, || "kubectl delete has left no database behind".into())
}

fn terminating(lab: &Lab) -> Result<usize> {
    let databases = lab.rig.api().list(DATABASES)?;
    Ok(databases.iter().filter(|it| it["metadata"]["deletionTimestamp"].is_string()).count())
}

fn contains(output: &str, expected: &[&str]) -> Result<()> {
    ensure(expected.iter().all(|it| output.contains(it)), || format!("expected {expected:?} in:\n{output}"))
}
