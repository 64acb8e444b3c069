//! Signals must work even if the daemon is blocked and cannot shut down normally.

use std::process::{Command, Stdio};
use std::time::Duration;

use crate::process::eventually;

const TIMEOUT: Duration = Duration::from_secs(20);

#[test]
fn r6_sigterm_works_while_kubeconfig_is_read() {
    // The daemon reads its kubeconfig from a pipe. The test never writes to the pipe, so the read blocks.
    let mut command = Command::new(env!("CARGO_BIN_EXE_gc-daemon"));
    command.args(["--kubeconfig", "/dev/stdin", "--metrics-bind-address", "0"]);
    let mut daemon = command.stdin(Stdio::piped()).stderr(Stdio::null()).spawn().unwrap();
    eventually("it catches signals and waits for its kubeconfig", TIMEOUT, || {
        has_thread(daemon.id(), "event-loop").then_some(())
    });

    assert!(Command::new("kill").args(["-TERM", &daemon.id().to_string()]).status().unwrap().success());
    assert_eq!(eventually("it ends", TIMEOUT, || daemon.try_wait().unwrap()).code(), Some(0));
}

fn has_thread(pid: u32, name: &str) -> bool {
    let tasks = std::fs::read_dir(format!("/proc/{pid}/task")).into_iter().flatten().flatten();
    let names = tasks.filter_map(|task| std::fs::read_to_string(task.path().join("comm")).ok());
    names.into_iter().any(|comm| comm.trim() == name)
}
