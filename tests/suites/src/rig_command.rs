//! `cargo xtask rig`: builds the servers, and with `--run` also starts them.

use std::path::{Path, PathBuf};
use std::thread;
use std::time::Duration;

use rcgen::{CertificateParams, DnType, KeyPair};
use serde_json::json;

use crate::support::dirs::RunDir;
use crate::support::failure::{Doing, Result};
use crate::support::flags;
use crate::support::interrupt;
use crate::support::kubeconfig;
use crate::support::process::Process;
use crate::support::rig::{Extras, Program, Rig, binaries_of, start_controllers};

/// Builds the servers. With `--run`, starts them and waits for Ctrl-C or SIGTERM.
pub fn run(flags: &flags::Rig) -> Result<bool> {
    if !flags.run {
        let mut programs = vec![
            Program::KubeControllerManager,
            Program::Kubectl,
            Program::Provisioner,
            Program::SnapshotController,
        ];
        if flags.with_tests {
            programs.push(Program::E2eTest);
        }
        let binaries = binaries_of(&flags.servers, &programs)?;
        println!("{}", binaries.dir().display());
    } else if let Some(controllers) = &flags.controllers {
        run_with_controllers(&flags.servers, controllers)?;
    } else {
        let rig = Rig::start(binaries_of(&flags.servers, &[])?)?;
        let admin = rig.admin_kubeconfig();
        wait(rig, None, &admin)?;
    }
    Ok(true)
}

/// Imitates a cluster that kubeadm has created: controllers run, Pods need a service account, and the administrator has
/// a client certificate.
fn run_with_controllers(servers: &flags::Servers, controllers: &str) -> Result<()> {
    let dir = RunDir::new("gc-admin")?;
    let (certificate, key) = write_admin_certificate(&dir)?;
    let apiserver_flags = vec![format!("--client-ca-file={}", certificate.display())];
    let extras = Extras { apiserver_flags, requires_service_accounts: true, ..Extras::default() };
    let rig = Rig::start_with(binaries_of(servers, &[Program::KubeControllerManager])?, extras)?;
    let controllers = start_controllers(&rig, controllers, rig.dir())?;
    let (admin, user) =
        (dir.file("kubeconfig"), json!({ "client-certificate": certificate, "client-key": key }));
    kubeconfig::change(&rig.admin_kubeconfig(), &admin, |it| it["users"][0]["user"] = user)?;
    wait(rig, Some(controllers), &admin)
}

/// Writes a self-signed client certificate and its key, and returns their paths.
fn write_admin_certificate(dir: &RunDir) -> Result<(PathBuf, PathBuf)> {
    let mut params = CertificateParams::default();
    params.distinguished_name.push(DnType::CommonName, "admin");
    params.distinguished_name.push(DnType::OrganizationName, "system:masters");
    let key = KeyPair::generate().doing(|| "cannot generate a key".into())?;
    let certificate = params.self_signed(&key).doing(|| "cannot sign a certificate".into())?;
    Ok((dir.write("admin.crt", &certificate.pem())?, dir.write("admin.key", &key.serialize_pem())?))
}

/// Prints how to use the rig, and waits for a signal. Only the path of `admin` goes to standard output, for scripts.
fn wait(mut rig: Rig, mut controllers: Option<Process>, admin: &Path) -> Result<()> {
    let version = &rig.binaries().version;
    let running = if controllers.is_some() { "with kube-controller-manager" } else { "no collector runs" };
    eprintln!("kube-apiserver {version} at {}, {running}; Ctrl-C ends it", rig.address());
    eprintln!("logs:       {}", rig.dir().display());
    eprintln!("for admin:  export KUBECONFIG={}", admin.display());
    eprintln!("for daemon: --kubeconfig {}", rig.daemon_kubeconfig().display());
    println!("{}", admin.display());
    while !interrupt::is_set() {
        rig.apiserver.check_alive()?;
        controllers.as_mut().map_or(Ok(()), Process::check_alive)?;
        thread::sleep(Duration::from_millis(100));
    }
    Ok(())
}
