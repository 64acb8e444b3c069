//! Runs the user's `helm`, against the same cluster as this command.

use std::ffi::OsString;
use std::process::{self, Stdio};
use std::time::Duration;

use gc_api::Propagation;
use gc_print::Command;
use jiff::Timestamp;
use serde_json::Value;

use crate::cluster::connection::Connection;
use crate::output::failure::Failure;
use crate::output::report::Report;
use crate::select::helm::{Release, ReleaseObjects};

/// Helm, for one revision of one release.
pub(crate) struct Helm {
    environment: Vec<(&'static str, OsString)>,
    name: String,
    namespace: String,
    revision: i64,
    deployed: Option<Timestamp>,
}

impl Helm {
    /// Fails if Helm cannot be run, or does not see the release.
    pub(crate) fn new(connection: &Connection, objects: &ReleaseObjects) -> Result<Helm, Failure> {
        if objects.misleads_helm {
            return Err(Failure::refused("Helm cannot uninstall this release")
                .hint("delete the object that has installed it, such as its HelmRelease"));
        }
        let environment = connection.helm_environment().map_err(|flag| {
            Failure::new(format!("--helm cannot be combined with {flag}, which Helm lacks"))
                .hint("use a context instead")
        })?;
        let Release { id, revision, deployed, .. } = &objects.release;
        let helm = Helm {
            environment,
            name: id.name.clone(),
            namespace: id.storage_namespace.clone(),
            revision: *revision,
            deployed: *deployed,
        };
        helm.check_revision().map(|()| helm)
    }

    /// What [`Helm::uninstall`] does, as the user would type it.
    pub(crate) fn command(&self) -> Command {
        Command::helm("uninstall").word(&self.name).namespace(&self.namespace)
    }

    /// Returns what Helm has printed.
    ///
    /// Helm names no precondition. So the revision is checked just before, which also proves that it is the same cluster.
    pub(crate) fn uninstall(
        &self,
        cascade: Propagation,
        timeout: Option<Duration>,
    ) -> Result<String, Failure> {
        self.check_revision()?;
        let mut flags = Vec::new();
        // Helm has this flag since 3.12.
        if cascade != Propagation::Background {
            flags.push(format!("--cascade={}", cascade.as_str().to_lowercase()));
        }
        flags.extend(timeout.map(|timeout| format!("--timeout={}s", timeout.as_secs().max(1))));
        self.run("uninstall", &flags)
    }

    /// Says how to go on, or back, after `helm uninstall` has failed. `undo` restores the saved objects.
    pub(crate) fn advise_after_failure(&self, has_hooks: bool, undo: Option<Command>, out: &mut Report<'_>) {
        let Helm { name, namespace, revision, .. } = self;
        if has_hooks {
            let text = "Helm has failed. To go on, repair the cause, and run this command again. If a hook cannot be \
                        repaired, this deletes what the plan above shows, without any backup that the hook would make:";
            out.advise(text, self.command().word("--no-hooks"));
        }
        if let Some(undo) = undo {
            out.advise("To go back instead, first restore what is gone:", undo);
        }
        let text = "If the release is to stay, and helm status shows it as uninstalling, this makes it usable again:";
        let rollback = Command::helm("rollback").word(name).word(&revision.to_string());
        out.advise(text, rollback.namespace(namespace).word("--no-hooks"));
    }

    fn check_revision(&self) -> Result<(), Failure> {
        let history = self.run("history", &["--max=1".into(), "--output=json".into()])?;
        let last = &serde_json::from_str::<Value>(&history).unwrap_or_default()[0];
        let deployed = last["updated"].as_str().and_then(|time| time.parse::<Timestamp>().ok());
        if last["revision"] == self.revision && deployed == self.deployed {
            return Ok(());
        }
        Err(Failure::refused(format!(
            "Helm does not see the revision {} of {} that was shown",
            self.revision, self.name
        ))
        .hint("if the release has changed, run the command again"))
    }

    fn run(&self, verb: &str, flags: &[String]) -> Result<String, Failure> {
        let mut command = process::Command::new("helm");
        command.arg(verb).args(flags).arg(format!("--namespace={}", self.namespace)).args(["--", &self.name]);
        let output = command.envs(self.environment.iter().cloned()).stdin(Stdio::null()).output();
        let output = output.map_err(|cause| {
            Failure::new("--helm needs helm in the PATH, but it cannot be run").because(cause)
        })?;
        if !output.status.success() {
            let message =
                String::from_utf8_lossy(&output.stderr).split_whitespace().collect::<Vec<_>>().join(" ");
            return Err(Failure::new(format!(
                "helm {verb} has failed: {}",
                message.trim_start_matches("Error: ")
            )));
        }
        Ok(String::from_utf8_lossy_owned(output.stdout))
    }
}
