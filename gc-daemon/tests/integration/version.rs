//! The program names the commit that it was built from.

use std::fs;
use std::process::Command;

use crate::process::{Daemon, command};

#[path = "../../build.rs"]
#[expect(dead_code, reason = "only Cargo calls its main function")]
mod build;

#[test]
fn r2_version_statusz_and_metrics_name_the_commit() {
    let version = String::from_utf8(command().arg("--version").output().unwrap().stdout).unwrap();
    let commit = env!("GC_BUILD_COMMIT");
    assert_eq!(version.contains(&format!(" (commit {commit})")), !commit.is_empty(), "{version}");

    let daemon = Daemon::start("http://127.0.0.1:9", &[]);
    let shown = if commit.is_empty() { "unknown" } else { commit };
    assert!(daemon.page("/statusz").1.contains(&format!("\nCommit: {shown}\n")));
    let metric = format!("gc_build_info{{commit=\"{shown}\",version=\"{}\"}}", env!("CARGO_PKG_VERSION"));
    assert_eq!(daemon.metric(&metric), Some(1.0));
}

#[test]
fn r2_copy_in_another_repository_has_no_commit() {
    let repository = tempfile::tempdir().unwrap();
    let git = |line: &str| {
        let mut git = Command::new("git");
        git.env_clear().env("PATH", std::env::var_os("PATH").unwrap()).current_dir(&repository);
        let output = git.args(line.split(' ')).output().ok()?;
        assert!(output.status.success(), "git {line}");
        String::from_utf8(output.stdout).ok()
    };
    if git("init").is_none() {
        return assert_eq!(build::checked_out(repository.path()), None, "Git is not installed");
    }
    git("-c user.name=a -c user.email=a@example.com commit --allow-empty -m first");
    assert_eq!(build::checked_out(repository.path()).unwrap() + "\n", git("rev-parse HEAD").unwrap());

    let copy = repository.path().join("copy");
    fs::create_dir(&copy).unwrap();
    assert_eq!(build::checked_out(&copy), None);
}
