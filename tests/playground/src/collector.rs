//! Runs gc-daemon as a child process that connects to a simulated API server.

use std::error::Error;
use std::fs::{self, File};
use std::io;
use std::net::TcpListener;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::thread;
use std::time::{Duration, Instant};

use gc_client::{Client, Config, Method, Options, Request};

/// The startup timeout. gc-daemon usually needs 0.3 s; the rest is a margin for busy machines.
const READY_DEADLINE: Duration = Duration::from_secs(60);
/// The shutdown timeout. gc-daemon stops within 5 s; the rest is a margin for busy machines.
const STOP_DEADLINE: Duration = Duration::from_secs(15);
const CHECK_EVERY: Duration = Duration::from_millis(10);

/// A running gc-daemon. Dropping it ends the process.
pub struct Collector {
    child: Child,
    log: PathBuf,
    /// The port that serves metrics, health checks and the live page.
    pub port: u16,
}

impl Collector {
    /// Starts gc-daemon with its kubeconfig and log in `directory`, and waits until it is ready.
    pub fn start(server: &str, directory: &Path) -> Result<Collector, Box<dyn Error>> {
        Collector::start_with(server, directory, &["--leader-elect=false"])
    }

    /// Like [`Collector::start`], with `flags`. Leader election is on unless they turn it off.
    pub fn start_with(server: &str, directory: &Path, flags: &[&str]) -> Result<Collector, Box<dyn Error>> {
        let kubeconfig = directory.join("gc-daemon.kubeconfig");
        fs::write(&kubeconfig, self::kubeconfig(server))?;
        let log = directory.join("gc-daemon.log");
        let output = File::create(&log)?;
        let port = free_port()?;
        let program = std::env::current_exe()?.with_file_name("gc-daemon");
        let child = Command::new(&program)
            .arg("--kubeconfig")
            .arg(kubeconfig)
            .args(["--metrics-bind-address", &format!("127.0.0.1:{port}")])
            .args(flags)
            // If this process is killed, gc-daemon's standard input closes, and gc-daemon stops.
            .arg("--exit-with-stdin")
            .env_remove("RUST_LOG")
            .stdin(Stdio::piped())
            .stdout(output.try_clone()?)
            .stderr(output)
            .spawn()
            .map_err(|error| {
                format!("cannot start {}: {error}; `cargo xtask` builds it", program.display())
            })?;
        let mut collector = Collector { child, log, port };
        collector.wait_until_ready(port)?;
        Ok(collector)
    }

    fn wait_until_ready(&mut self, port: u16) -> Result<(), Box<dyn Error>> {
        let client = Client::new(&Config::plain(&format!("http://127.0.0.1:{port}")), &Options::default())?;
        let readiness = Request {
            method: Method::GET,
            path: "/readyz",
            accept: "text/plain",
            content_type: "text/plain",
            body: &[],
            audit_id: "",
        };
        let deadline = Instant::now() + READY_DEADLINE;
        while !client.send(&readiness).is_ok_and(|response| response.code == 200) {
            self.check()?;
            if deadline < Instant::now() {
                return Err(format!("gc-daemon is not ready after a minute\n{}", self.log()).into());
            }
            thread::sleep(CHECK_EVERY);
        }
        Ok(())
    }

    /// Returns an error with the log if gc-daemon has exited.
    pub fn check(&mut self) -> Result<(), Box<dyn Error>> {
        match self.child.try_wait()? {
            None => Ok(()),
            Some(status) => Err(format!("gc-daemon ended with {status}\n{}", self.log()).into()),
        }
    }

    /// Closes gc-daemon's standard input, as if this process had been killed, and waits until gc-daemon has exited.
    pub fn stop(&mut self) -> Result<(), Box<dyn Error>> {
        drop(self.child.stdin.take());
        let deadline = Instant::now() + STOP_DEADLINE;
        while self.child.try_wait()?.is_none() {
            if deadline < Instant::now() {
                return Err("gc-daemon is still running after its standard input was closed".into());
            }
            thread::sleep(CHECK_EVERY);
        }
        Ok(())
    }

    /// Sends a signal, such as `STOP`, to gc-daemon.
    pub fn signal(&self, name: &str) -> Result<(), Box<dyn Error>> {
        let status =
            Command::new("sh").args(["-c", &format!("kill -{name} {}", self.child.id())]).status()?;
        if status.success() { Ok(()) } else { Err(format!("cannot send {name} to gc-daemon").into()) }
    }

    /// Returns gc-daemon's log so far, or an empty string if the log file cannot be read.
    pub fn log(&self) -> String {
        fs::read_to_string(&self.log).unwrap_or_default()
    }
}

impl Drop for Collector {
    fn drop(&mut self) {
        self.child.kill().ok();
        self.child.wait().ok();
    }
}

/// A kubeconfig for an API server without authentication.
pub fn kubeconfig(server: &str) -> String {
    format!(
        "apiVersion: v1
kind: Config
clusters: [{{name: play, cluster: {{server: \"{server}\"}}}}]
users: [{{name: play, user: {{}}}}]
contexts: [{{name: play, context: {{cluster: play, user: play}}}}]
current-context: play
"
    )
}

/// A port that was free a moment ago.
pub fn free_port() -> io::Result<u16> {
    Ok(TcpListener::bind("127.0.0.1:0")?.local_addr()?.port())
}
