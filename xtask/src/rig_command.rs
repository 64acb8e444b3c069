//! `cargo xtask rig`: builds the servers, and with `--run` also starts them.

use std::thread;
use std::time::Duration;

use crate::failure::Result;
use crate::flags;
use crate::interrupt;
use crate::rig::{Program, Rig, binaries_of};

/// Builds the servers. With `--run`, starts them and waits for Ctrl-C or SIGTERM.
pub fn run(flags: &flags::Rig) -> Result<bool> {
    if !flags.run {
        let binaries = binaries_of(&flags.servers, &[Program::KubeControllerManager, Program::Kubectl])?;
        println!("{}", binaries.dir().display());
        return Ok(true);
    }
    let mut rig = Rig::start(binaries_of(&flags.servers, &[])?)?;
    let version = &rig.binaries().version;
    eprintln!("kube-apiserver {version} at {}, no collector runs; Ctrl-C ends it", rig.address());
    eprintln!("logs:       {}", rig.dir().display());
    eprintln!("for admin:  export KUBECONFIG={}", rig.admin_kubeconfig().display());
    eprintln!("for daemon: --kubeconfig {}", rig.daemon_kubeconfig().display());
    println!("{}", rig.admin_kubeconfig().display());
    while !interrupt::is_set() {
        rig.apiserver.check_alive()?;
        thread::sleep(Duration::from_millis(100));
    }
    Ok(true)
}
