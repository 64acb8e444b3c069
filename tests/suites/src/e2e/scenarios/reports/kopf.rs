//! Runs the real Kopf with a deletion handler that fails.

use std::fs;
use std::path::PathBuf;

use serde_json::{Value, json};

use super::files::Kopf;
use super::objects::{Builder, Created};
use super::times::Present;
use crate::e2e::world::DEADLINE;
use crate::support::dirs::workspace;
use crate::support::failure::{Doing, Result};
use crate::support::json::ValueExt;
use crate::support::kubeconfig;
use crate::support::poll::{Poll, eventually};
use crate::support::process::{Process, tied};
use crate::support::rig::Rig;
use crate::support::threads::lock;

/// How often the handler must fail.
const RETRIES: u64 = 3;

/// Where `.ci/install-tools` installs Kopf.
pub fn program() -> PathBuf {
    workspace().join("target/tools/kopf/bin/kopf")
}

/// Lets Kopf add its finalizer, deletes the objects, and stops Kopf when its handler has failed a few times. Kopf has
/// the permissions of the workload, and its output becomes the log of the workload's pod.
pub fn fail_to_delete(rig: &Rig, builder: &Builder, kopf: &Kopf, created: &[Created]) -> Result<()> {
    let deployment = builder.locate(&format!("Deployment {}", kopf.workload))?;
    let stored = builder.api.get(&deployment.path())?.unwrap_or_default();
    let account = stored["spec"]["template"]["spec"]["serviceAccountName"].text();
    let token = builder.api.create_token(&deployment.namespace, account, &json!({}))?;
    let [config, handlers, log] =
        ["kubeconfig", "py", "log"].map(|it| rig.dir().join(format!("handlers.{it}")));
    kubeconfig::change(&rig.admin_kubeconfig(), &config, |it| {
        it["users"][0]["user"]["token"] = json!(token);
    })?;
    fs::write(&handlers, &kopf.handlers).doing(|| format!("cannot write {}", handlers.display()))?;
    let mut command = tied(program());
    command.args(["run", "--standalone", "--all-namespaces"]).arg(handlers).env("KUBECONFIG", config);
    let mut process = Process::start("kopf", command, &log)?;
    for created in created.iter().filter(|created| created.object.deleted.is_some()) {
        let mut wait = |what: &str, is_done: fn(&Value) -> bool| {
            let waited = eventually(what, DEADLINE, || {
                process.check_alive()?;
                let metadata = &builder.api.get(&created.place.path())?.unwrap_or_default()["metadata"];
                Ok(if is_done(metadata) { Poll::Done(()) } else { Poll::NotYet(metadata.to_string()) })
            });
            waited.map_err(|failure| failure.with_log(&process.log_tail()))
        };
        wait("Kopf adds its finalizer", |metadata| metadata["finalizers"].is_array())?;
        builder.delete(created)?;
        wait("Kopf's handler fails", has_retried)?;
    }
    process.kill();
    let now = Present::now().ago("0s")?;
    let lines: Vec<_> = process.whole_log().lines().map(|line| (now.clone(), line.to_owned())).collect();
    let logs = &mut lock(&builder.backend.answers).logs;
    for (_, log) in logs.iter_mut().filter(|(container, _)| container.starts_with(&kopf.workload)) {
        log.lines.clone_from(&lines);
    }
    Ok(())
}

fn has_retried(metadata: &Value) -> bool {
    let annotations = metadata["annotations"].as_object().into_iter().flat_map(|it| it.values());
    let mut progress = annotations.filter_map(|text| serde_json::from_str::<Value>(text.text()).ok());
    progress.any(|it| it["retries"].as_u64() >= Some(RETRIES))
}
