//! A rig of its own with all controllers, against which shell functions run.

use std::path::Path;

use gc_client::ListQuery;

use crate::e2e::scenarios::kubectl::Programs;
use crate::e2e::world::DEADLINE;
use crate::support::chart::find_helm;
use crate::support::compaction::compact;
use crate::support::dirs::{self, RunDir, workspace};
use crate::support::failure::{Doing, Result, ensure};
use crate::support::flags::E2e;
use crate::support::kinds;
use crate::support::poll::{Poll, eventually};
use crate::support::process::{Process, tied};
use crate::support::rig::{self, Extras, Program, Rig, start_controllers, start_provisioner};
use crate::support::threads::in_parallel;

pub struct Lab {
    controllers: Process,
    provisioner: Process,
    pub rig: Rig,
    programs: Programs,
    pub dir: RunDir,
    script: &'static str,
}

impl Lab {
    /// The server has its default features, so it answers lists of the past from snapshots of its cache.
    pub fn start(flags: &E2e, script: &'static str) -> Result<Lab> {
        Lab::start_with(flags, script, false)
    }

    /// For [`Lab::compact`].
    pub fn start_for_compaction(flags: &E2e, script: &'static str) -> Result<Lab> {
        Lab::start_with(flags, script, true)
    }

    fn start_with(flags: &E2e, script: &'static str, compacts: bool) -> Result<Lab> {
        let (programs, dir) = (Programs::find(flags)?, RunDir::new("gc-undo")?);
        let binaries =
            rig::binaries_of(&flags.suite.servers, &[Program::KubeControllerManager, Program::Provisioner])?;
        // Only the test compacts. A snapshot in the cache would hide that, because the server does not learn of it.
        let mut apiserver_flags = vec!["--etcd-compaction-interval=0".into()];
        if compacts && rig::minor_version(&binaries.version) >= 34 {
            apiserver_flags.push("--feature-gates=ListFromCacheSnapshot=false".into());
        }
        let rig = Rig::start_with(
            binaries,
            Extras { apiserver_flags, requires_service_accounts: true, ..Extras::default() },
        )?;
        let controllers = start_controllers(&rig, "*", dir.path())?;
        let provisioner = start_provisioner(&rig, dir.path())?;
        Ok(Lab { controllers, provisioner, rig, programs, dir, script })
    }

    /// Runs these functions of the script at the same time.
    pub fn run(&self, cases: &[&str]) -> Result<()> {
        let helm = find_helm().unwrap_or_default();
        let [programs, helm] =
            [self.programs.dir(), helm.parent().unwrap_or(self.programs.dir())].map(Path::display);
        let path = format!("{programs}:{helm}:{}", std::env::var("PATH").unwrap_or_default());
        let (kubeconfig, root, script) = (self.rig.admin_kubeconfig(), self.dir.path(), self.script);
        in_parallel(cases.len(), cases.len(), |index| {
            let case = cases[index];
            let dir = root.join(case.split("--").next().unwrap_or(case));
            std::fs::create_dir_all(&dir).doing(|| format!("cannot create {}", dir.display()))?;
            let mut bash = tied("bash");
            bash.arg("-c")
                .arg(["exec 2>&1", include_str!("common.sh"), script, case].join("\n"))
                .current_dir(&dir);
            bash.env("CASE", case)
                .env("PATH", &path)
                .env("KUBECONFIG", &kubeconfig)
                .env("HOME", dir.join(".home"));
            bash.env("DEPLOY", workspace().join("deploy"));
            bash.env("SNAPSHOT_DEFINITIONS", self.rig.binaries().snapshot_definitions());
            bash.env("DOCS", workspace().join("docs"));
            let output = bash.output().doing(|| "cannot run bash".into())?;
            let text = String::from_utf8_lossy(&output.stdout);
            for line in text.lines().filter(|line| line.starts_with("SKIPPED")) {
                println!("{line}");
            }
            // The logs of the servers would be gone before the scenario reports its failure.
            if !output.status.success() {
                dirs::keep();
            }
            ensure(output.status.success(), || format!("{case}:\n{text}"))
        })
        .map(drop)
    }

    /// Empties the watch caches. The controllers start again too, which is faster than their back-off.
    pub fn restart(&mut self) -> Result<()> {
        self.controllers.kill();
        self.provisioner.kill();
        self.rig.restart_apiserver()?;
        self.rig.wait_until_ready(DEADLINE)?;
        self.controllers = start_controllers(&self.rig, "*", self.dir.path())?;
        self.provisioner = start_provisioner(&self.rig, self.dir.path())?;
        Ok(())
    }

    /// Makes all earlier versions expire.
    pub fn compact(&self) -> Result<()> {
        let list = |version| {
            self.rig.api().client().list_selected(
                &kinds::config_map(),
                ListQuery { version, ..ListQuery::default() },
                &mut drop,
            )
        };
        let version = list(None).doing(|| "cannot list".into())?.unwrap_or(0);
        eventually("the past has expired", DEADLINE, || {
            compact(self.rig.etcd_address(), version)?;
            Ok(match list(version.checked_sub(1)) {
                Err(gc_client::Error::Status(status)) if status.code == 410 => Poll::Done(()),
                answer => Poll::NotYet(format!("{answer:?}")),
            })
        })
    }
}
