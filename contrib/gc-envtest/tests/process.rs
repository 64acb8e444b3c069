//! What a collector leaves of the process that it runs in. The collector runs in a child process, so that the threads of
//! the API server and of other tests are not counted.

use std::process::Command;
use std::{env, fs};

use gc_tests::sim::{Request, Timestamp};

use crate::world::{CHILD, FAMILY, OWNER, World, until};

/// Set in the child process.
const KUBECONFIG_FILE: &str = "GC_ENVTEST_KUBECONFIG";

fn threads_and_files() -> [usize; 2] {
    ["task", "fd"].map(|it| fs::read_dir(format!("/proc/self/{it}")).unwrap().count())
}

fn caught_signals() -> u64 {
    let status = fs::read_to_string("/proc/self/status").unwrap();
    let mask = status.lines().find_map(|line| line.strip_prefix("SigCgt:")).unwrap();
    // glibc installs handlers for the signals above 31 when it needs them.
    u64::from_str_radix(mask.trim(), 16).unwrap() & 0x7fff_ffff
}

fn run_collectors(kubeconfig: &str) {
    // $KUBECONFIG names a working server, but must not be used.
    assert!(gc_envtest::start("").is_err());
    assert!(gc_envtest::Builder::new().start_from_bytes("").is_err());

    let (before, signals) = (threads_and_files(), caught_signals());
    println!("begin");
    let collectors = [(); 2].map(|()| gc_envtest::start(kubeconfig).unwrap());
    assert!(before[0] + 40 < threads_and_files()[0]);
    assert_eq!(caught_signals(), signals);
    drop(collectors[0].pause_guard().unwrap());
    drop(collectors);
    println!("end");
    // The kernel can list a thread for a moment after it has been joined.
    until("threads and files are released", || threads_and_files() == before);
    assert_eq!(log::max_level(), log::LevelFilter::Off);
}

#[test]
fn collector_leaves_no_thread_handler_or_output() {
    if let Ok(kubeconfig) = env::var(KUBECONFIG_FILE) {
        return run_collectors(&kubeconfig);
    }
    let world = World::new(FAMILY);
    // This deletion starts a search, which has its own threads.
    let orphan = Request::delete(&format!("{OWNER}?propagationPolicy=Orphan"));
    world.0.with(|server| server.handle(Timestamp::now(), &orphan));
    let file = world.kubeconfig_file();
    let output = Command::new(env::current_exe().unwrap())
        .args(["collector_leaves_no_thread_handler_or_output", "--nocapture"])
        .envs([(KUBECONFIG_FILE, file.path()), ("KUBECONFIG", file.path())])
        .output()
        .unwrap();
    let [stdout, stderr] = [&output.stdout, &output.stderr].map(|it| String::from_utf8_lossy(it));
    assert!(output.status.success() && stdout.contains("begin\nend\n"), "{stdout}{stderr}");
    assert_eq!(stderr, "");
    assert!(world.exists(CHILD));
}
