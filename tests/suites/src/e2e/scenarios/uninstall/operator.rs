//! The operator of the bundle: the real Kopf, and a stand-in for the kubelet that runs it while its pod exists.

use std::fs;
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use serde_json::json;

use crate::support::dirs::{RunDir, workspace};
use crate::support::extension::{self, Response};
use crate::support::failure::{Doing, Result};
use crate::support::json::ValueExt;
use crate::support::process::{Process, tied};
use crate::support::rig::Rig;
use crate::support::{kinds, kubeconfig};

pub const NAMESPACE: &str = "db-system";

/// Each database has a file, which stands for data outside the cluster. The file `locked` delays their removal.
const HANDLERS: &str = r#"
import asyncio, os, pathlib
import kopf

DATA = pathlib.Path(os.environ["DATA"])

@kopf.on.create("databases")
def create(name, **_):
    (DATA / name).touch()

@kopf.on.delete("databases")
async def drop(name, **_):
    await asyncio.sleep(2)
    while (DATA.parent / "locked").exists():
        await asyncio.sleep(0.1)
    (DATA / name).unlink(missing_ok=True)
"#;

/// Where `.ci/install-tools` installs Kopf.
pub fn kopf() -> PathBuf {
    workspace().join("target/tools/kopf/bin/kopf")
}

pub struct Operator {
    dir: RunDir,
    process: Option<Process>,
    /// Whether the webhook answers. It does while the process runs.
    is_running: Arc<AtomicBool>,
    /// The manifests, with the address of the webhook.
    pub bundle: String,
}

impl Operator {
    pub fn new() -> Result<Operator> {
        let (dir, is_running) = (RunDir::new("gc-operator")?, Arc::new(AtomicBool::new(false)));
        dir.subdirectory("data")?;
        let answers = Arc::clone(&is_running);
        let (port, certificate) = extension::listen_as(
            vec![format!("db-webhook.{NAMESPACE}.svc")],
            move |request| {
                let response = json!({ "uid": request.body["request"]["uid"], "allowed": true });
                let review = json!({ "apiVersion": "admission.k8s.io/v1", "kind": "AdmissionReview", "response": response });
                Response::new(if answers.load(Ordering::Relaxed) { 200 } else { 503 }, &review)
            },
        )?;
        let bundle = include_str!("bundle.yaml").replace("PORT", &port.to_string());
        let bundle = bundle.replace("CA_BUNDLE", &BASE64_STANDARD.encode(certificate));
        Ok(Operator { dir, process: None, is_running, bundle })
    }

    /// Starts the operator with the token of its service account if it has a pod, and kills it if not.
    pub fn reconcile(&mut self, rig: &Rig) -> Result<()> {
        let pods = rig.api().list(&kinds::pod().path(NAMESPACE, ""))?;
        match (pods.first(), &mut self.process) {
            (None, _) => self.process = None,
            (Some(_), Some(process)) => process.check_alive()?,
            (Some(pod), None) => {
                self.process = Some(self.start(rig)?);
                let container = json!({ "name": "operator", "image": "db-operator", "imageID": "", "ready": true,
                    "restartCount": 0, "state": { "running": {} } });
                let conditions = json!([{ "type": "Ready", "status": "True" }]);
                let status =
                    json!({ "phase": "Running", "conditions": conditions, "containerStatuses": [container] });
                let path = kinds::pod().path(NAMESPACE, pod.meta("name")) + "/status";
                rig.api().patch_existing(&path, &json!({ "status": status }))?;
            }
        }
        self.is_running.store(self.is_running(), Ordering::Relaxed);
        Ok(())
    }

    fn start(&self, rig: &Rig) -> Result<Process> {
        let (token, config) =
            (rig.api().create_token(NAMESPACE, "db-operator", &json!({}))?, self.dir.file("kubeconfig"));
        kubeconfig::change(&rig.admin_kubeconfig(), &config, |it| {
            it["users"][0]["user"] = json!({ "token": token });
        })?;
        let mut command = tied(kopf());
        command
            .args(["run", "--standalone", "--all-namespaces"])
            .arg(self.dir.write("handlers.py", HANDLERS)?);
        command.env("KUBECONFIG", config).env("DATA", self.dir.file("data"));
        Process::start("kopf", command, &self.dir.file("kopf.log"))
    }

    pub fn is_running(&self) -> bool {
        self.process.is_some()
    }

    /// The number of databases that the operator has created and not dropped.
    pub fn databases(&self) -> Result<usize> {
        Ok(fs::read_dir(self.dir.file("data")).doing(|| "cannot list the databases".into())?.count())
    }

    /// Makes the operator wait before it drops a database.
    pub fn lock(&self) -> Result<()> {
        self.dir.write("locked", "").map(drop)
    }

    pub fn unlock(&self) -> Result<()> {
        fs::remove_file(self.dir.file("locked")).doing(|| "cannot unlock the databases".into())
    }
}
