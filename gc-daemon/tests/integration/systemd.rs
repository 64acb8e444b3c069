//! R10e: what the systemd service relies on.

use std::net::TcpListener;
use std::os::unix::net::UnixDatagram;
use std::process::{Command, Stdio};

use crate::process::{DEADLINE, Daemon, SilentServer, TempFile, command};

#[test]
fn r10e_starts_and_lives_without_an_api_server() {
    let server = SilentServer::start();
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("notify");
    let systemd = UnixDatagram::bind(&path).unwrap();
    systemd.set_read_timeout(Some(DEADLINE)).unwrap();
    let mut service = Command::new("sh");
    service.env_clear().stdin(Stdio::null()).env("NOTIFY_SOCKET", &path).env("WATCHDOG_USEC", "200000");
    service.args(["-c", r#"WATCHDOG_PID=$$ exec "$0" "$@""#, env!("CARGO_BIN_EXE_gc-daemon")]);
    let daemon = Daemon::start_as(service, &server.url(), &[]);
    for expected in ["READY=1\n", "WATCHDOG=1\n", "WATCHDOG=1\n"] {
        let mut message = [0; 64];
        let length = systemd.recv(&mut message).unwrap();
        assert_eq!(&message[..length], expected.as_bytes());
    }
    assert_eq!(daemon.page("/readyz").0, 503);
}

#[test]
fn r10e_wrong_flag_file_or_port_is_no_start() {
    let server = SilentServer::start();
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("notify");
    let systemd = UnixDatagram::bind(&path).unwrap();
    systemd.set_nonblocking(true).unwrap();
    let taken = TcpListener::bind("127.0.0.1:0").unwrap();
    let file = TempFile::new("");
    for flag in [
        "--cascade-limt=data".to_owned(),
        format!("--ttl-config={}/missing", file.path),
        format!("--record={}/directory", file.path),
        format!("--metrics-bind-address={}", taken.local_addr().unwrap()),
    ] {
        let mut service = command();
        service.env("NOTIFY_SOCKET", &path);
        assert!(!Daemon::start_as(service, &server.url(), &[&flag]).wait(DEADLINE).success(), "{flag}");
        assert!(systemd.recv(&mut [0; 64]).is_err(), "{flag}");
    }
}

#[cfg(target_os = "linux")]
#[test]
fn r10e_lines_for_journald_have_their_priority() {
    let server = SilentServer::start();
    let first_warning = |stream: &str| {
        let mut service = Command::new("sh");
        service.env_clear().env("PATH", "/usr/bin:/bin").stdin(Stdio::null());
        let script = format!(r#"JOURNAL_STREAM={stream} exec "$0" "$@""#);
        service.args(["-c", &script, env!("CARGO_BIN_EXE_gc-daemon")]);
        let daemon = Daemon::start_as(service, &server.url(), &["--worker-threads-for-gc=2"]);
        daemon.wait_for_log("health, metrics");
        (daemon.first_line_with("")[..3].to_owned(), daemon.log_count("<6>") > 0)
    };
    assert_eq!(first_warning("$(stat -Lc %d:%i /proc/$$/fd/2)"), ("<4>".into(), true));
    let (start, has_info_priority) = first_warning("1:1");
    assert!(!start.starts_with('<') && !has_info_priority);
}

#[test]
fn r10e_flag_and_file_replace_the_default_journal() {
    let server = SilentServer::start();
    let directory = tempfile::tempdir().unwrap();
    let [default, own] = ["default", "own"].map(|name| directory.path().join(name).display().to_string());
    let journal_file = |flags: &[&str]| {
        let mut service = command();
        service.env("GC_DAEMON_JOURNAL_FILE", &default);
        let (_, flags) = Daemon::start_as(service, &server.url(), flags).page("/flagz");
        flags.lines().find_map(|line| line.strip_prefix("journal-file=")).unwrap().to_owned()
    };
    assert_eq!(journal_file(&["--journal-file", &own]), own);
    assert_eq!(journal_file(&["--config", &TempFile::new("journal-file: []").path]), "");
    assert!(!std::fs::exists(&default).unwrap());
    assert_eq!(journal_file(&[]), default);
    assert!(std::fs::exists(&default).unwrap());
}
