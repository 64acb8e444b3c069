//! R10e: what the systemd service relies on.

use std::os::unix::net::UnixDatagram;
use std::process::{Command, Stdio};

use crate::process::{DEADLINE, Daemon, SilentServer, TempFile, command};

#[test]
fn r10e_watchdog_is_served_without_an_api_server() {
    let server = SilentServer::start();
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("notify");
    let systemd = UnixDatagram::bind(&path).unwrap();
    systemd.set_read_timeout(Some(DEADLINE)).unwrap();
    let mut service = Command::new("sh");
    service.env_clear().stdin(Stdio::null()).env("NOTIFY_SOCKET", &path).env("WATCHDOG_USEC", "200000");
    service.args(["-c", r#"WATCHDOG_PID=$$ exec "$0" "$@""#, env!("CARGO_BIN_EXE_gc-daemon")]);
    let daemon = Daemon::start_as(service, &server.url(), &[]);
    for _ in 0..3 {
        let mut message = [0; 64];
        let length = systemd.recv(&mut message).unwrap();
        assert_eq!(&message[..length], b"WATCHDOG=1\n");
    }
    assert_eq!(daemon.page("/readyz").0, 503);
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
