//! Too few file descriptors, too few threads, and the exit status if the daemon cannot continue.

use std::io::Read;
use std::process::Stdio;

use gc_tests::http::Front;

use crate::process::{DEADLINE, Daemon, TempFile, eventually, kubeconfig, limited};
use crate::world::{server_with_garbage, wait_until_collected};

#[test]
fn f4_the_soft_limit_on_files_is_raised() {
    let front = Front::start(server_with_garbage()).unwrap();
    let mut daemon = Daemon::start_as(limited("-Sn 64"), &front.url(), &[]);
    daemon.wait_until_ready();
    wait_until_collected(&front);
    assert_eq!(daemon.page("/readyz"), (200, "ok".into()));
}

/// If the discovery thread cannot start, the daemon must exit with status 1 and an error message. The test starts the
/// daemon repeatedly with a growing limit on its address space, until starting that thread is the first step to fail.
#[test]
fn r8_daemon_exits_if_a_thread_cannot_start() {
    let front = Front::start(server_with_garbage()).unwrap();
    let config = TempFile::new(&kubeconfig(&front.url()));
    let mut ends: Vec<String> = Vec::new();
    let mut kilobytes = 10 << 10;
    while kilobytes < 200 << 10 {
        let mut command = limited(&format!("-v {kilobytes}"));
        // Use a single malloc arena. Otherwise each thread reserves 64 MB of address space.
        command.env("MALLOC_ARENA_MAX", "1").arg("--kubeconfig").arg(&config.path);
        command.args(["--metrics-bind-address", "127.0.0.1:0", "--concurrent-gc-syncs", "1"]);
        let mut child = command.stderr(Stdio::piped()).spawn().unwrap();
        // If the daemon starts successfully, it never exits, and this wait times out.
        let end = eventually(&format!("it ends; before: {ends:#?}"), DEADLINE, || child.try_wait().unwrap());
        let mut printed = String::new();
        child.stderr.take().unwrap().read_to_string(&mut printed).unwrap();
        assert!(!end.success(), "{kilobytes} KB: {end}, {printed}");
        let last = printed.lines().last().unwrap_or_default().to_owned();
        if last.contains("cannot start thread discovery") {
            assert_eq!(end.code(), Some(1));
            assert!(last.starts_with("gc-daemon: "), "{last}");
            return;
        }
        // Once the errors are about threads, raise the limit by less than one stack size per run. A larger step could
        // skip the limit at which the discovery thread is the first to fail.
        ends.push(last);
        kilobytes += if ends.iter().any(|it| it.contains("cannot start thread")) { 128 } else { 1 << 10 };
    }
    panic!("discovery has always started: {ends:#?}");
}
