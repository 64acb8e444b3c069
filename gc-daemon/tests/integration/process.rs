//! Runs the daemon as a child process, and reads its log and its HTTP pages.

use std::io::{BufRead, BufReader, Read, Write};
use std::net::{SocketAddr, TcpListener, TcpStream};
use std::process::{Child, Command, ExitStatus, Stdio};
use std::sync::{Arc, Mutex};
use std::thread::JoinHandle;
use std::time::{Duration, Instant};

use rustix::process::{Pid, WaitOptions, waitpid};
use serde_json::json;

/// The timeout for conditions that usually become true within milliseconds. It allows for a machine that is busy with a
/// build.
pub const DEADLINE: Duration = Duration::from_secs(60);
/// The time limit for a shutdown (R6).
pub const STOPS_WITHIN: Duration = Duration::from_secs(5);
const POLL_INTERVAL: Duration = Duration::from_millis(10);
/// The maximum number of log lines that a failing test prints.
const LINES_SHOWN: usize = 60;

/// Calls `poll` until it returns a value. Panics with the description `what` after the deadline.
pub fn eventually<T>(what: &str, deadline: Duration, mut poll: impl FnMut() -> Option<T>) -> T {
    let start = Instant::now();
    loop {
        if let Some(found) = poll() {
            return found;
        }
        assert!(start.elapsed() < deadline, "not within {} s: {what}", deadline.as_secs());
        std::thread::sleep(POLL_INTERVAL);
    }
}

/// A running daemon. Dropping it kills the process, and fails the test if a thread of the daemon has panicked.
pub struct Daemon {
    child: Child,
    log: Arc<Mutex<Vec<String>>>,
    reader: Option<JoinHandle<()>>,
    _kubeconfig: TempFile,
}

impl Daemon {
    /// Starts a daemon for the API server at this URL. Health checks and metrics use a free port.
    pub fn start(url: &str, flags: &[&str]) -> Daemon {
        Daemon::start_as(command(), url, flags)
    }

    /// Like [`Daemon::start`], with another `command`, such as [`limited`].
    pub fn start_as(command: Command, url: &str, flags: &[&str]) -> Daemon {
        Daemon::start_with_kubeconfig(command, TempFile::new(&kubeconfig(url)), flags)
    }

    /// Like [`Daemon::start_as`], with any kubeconfig.
    pub fn start_with_kubeconfig(mut command: Command, kubeconfig: TempFile, flags: &[&str]) -> Daemon {
        command.arg("--kubeconfig").arg(&kubeconfig.path).args(["--metrics-bind-address", "127.0.0.1:0"]);
        // Disable leader election, or a restarted daemon would wait for the old Lease to expire. Tests that need a
        // Lease override this flag.
        command.arg("--leader-elect=false");
        let mut child = command.args(flags).stdout(Stdio::null()).stderr(Stdio::piped()).spawn().unwrap();
        let (log, stderr) = (Arc::new(Mutex::new(Vec::new())), child.stderr.take().unwrap());
        let lines = log.clone();
        let read = move || {
            for line in BufReader::new(stderr).lines().map_while(Result::ok) {
                lines.lock().unwrap().push(line);
            }
        };
        let reader = std::thread::Builder::new().name("log".into()).spawn(read).unwrap();
        Daemon { child, log, reader: Some(reader), _kubeconfig: kubeconfig }
    }

    /// Waits until `/readyz` succeeds.
    pub fn wait_until_ready(&mut self) {
        eventually("it is ready", DEADLINE, || {
            if let Some(status) = self.child.try_wait().unwrap() {
                panic!("it has ended: {status}");
            }
            let address = self.address_if_known()?;
            (self.request(address, "GET", "/readyz", "")?.0 == 200).then_some(())
        });
    }

    /// Requests a page. Returns the status code and the body.
    pub fn page(&self, path: &str) -> (u16, String) {
        self.send("GET", path)
    }

    /// Sends a request without a body. Returns the status code and the body of the response.
    pub fn send(&self, method: &str, path: &str) -> (u16, String) {
        let address = eventually("it serves its pages", DEADLINE, || self.address_if_known());
        eventually(path, DEADLINE, || self.request(address, method, path, ""))
    }

    /// Sends a PUT request. Returns the status code and the body of the response.
    pub fn put(&self, path: &str, body: &str) -> (u16, String) {
        let address = eventually("it serves its pages", DEADLINE, || self.address_if_known());
        eventually(path, DEADLINE, || self.request(address, "PUT", path, body))
    }

    /// The value of a metric, given with its labels. `None` if the metric does not exist or is not finite.
    pub fn metric(&self, name: &str) -> Option<f64> {
        let (_, page) = self.page("/metrics");
        let value = page.lines().find_map(|line| line.strip_prefix(name)?.strip_prefix(' ')?.parse().ok());
        value.filter(|value: &f64| value.is_finite())
    }

    /// The number of log lines that contain `text`.
    pub fn log_count(&self, text: &str) -> usize {
        self.log.lock().unwrap().iter().filter(|line| line.contains(text)).count()
    }

    /// Waits until a log line contains `text`.
    pub fn wait_for_log(&self, text: &str) {
        eventually(text, DEADLINE, || (0 < self.log_count(text)).then_some(()));
    }

    /// Waits until exactly `count` log lines contain `text`.
    pub fn wait_for_log_count(&self, text: &str, count: usize) {
        eventually(text, DEADLINE, || (self.log_count(text) == count).then_some(()));
    }

    /// Finds the first log line that contains `text`, and returns the part from `text` to the end of the line.
    pub fn first_line_with(&self, text: &str) -> String {
        let log = self.log.lock().unwrap();
        let line = log.iter().find(|line| line.contains(text)).expect(text);
        line[line.find(text).unwrap()..].to_owned()
    }

    /// Sends a signal such as `TERM` with the shell's `kill`, because the standard library cannot send it. For `STOP`,
    /// blocks until all threads have stopped.
    pub fn signal(&self, signal: &str) {
        let kill = format!("kill -{signal} {}", self.child.id());
        assert!(Command::new("sh").args(["-c", &kill]).status().unwrap().success());
        if signal == "STOP" {
            // Signals are asynchronous: until the process has stopped, a thread can still send a request.
            waitpid(Some(Pid::from_child(&self.child)), WaitOptions::UNTRACED).unwrap();
        }
    }

    /// Waits until the process has ended and its log is complete.
    pub fn wait(&mut self, deadline: Duration) -> ExitStatus {
        let status = eventually("it ends", deadline, || self.child.try_wait().unwrap());
        let _ = self.reader.take().map(JoinHandle::join);
        status
    }

    /// Sends SIGTERM, and checks that the process exits with 0 in time.
    #[track_caller]
    pub fn terminate(&mut self) {
        self.signal("TERM");
        assert_eq!(self.wait(STOPS_WITHIN).code(), Some(0));
    }

    /// Sends SIGKILL and waits until the process has ended.
    pub fn kill(&mut self) {
        self.child.kill().unwrap();
        self.child.wait().unwrap();
    }

    /// The number of bytes that the process has read from files.
    #[cfg(target_os = "linux")]
    pub fn bytes_read(&self) -> usize {
        let counts = std::fs::read_to_string(format!("/proc/{}/io", self.child.id())).unwrap();
        counts.lines().find_map(|line| line.strip_prefix("rchar: ")).unwrap().parse().unwrap()
    }

    /// Sends the token once it is in the log. Without it, the daemon would start lsof at each poll on macOS.
    fn request(&self, address: SocketAddr, method: &str, path: &str, body: &str) -> Option<(u16, String)> {
        let token =
            self.log.lock().unwrap().iter().find_map(|line| Some(line.split_once("?token=")?.1.to_owned()));
        send(address, &token.unwrap_or_default(), method, path, body)
    }

    /// The address of the plain port, once it is in the log.
    pub fn address_if_known(&self) -> Option<SocketAddr> {
        let log = self.log.lock().unwrap();
        log.iter().find_map(|line| line.rsplit_once("the debug graph are at http://")?.1.trim().parse().ok())
    }
}

impl Drop for Daemon {
    fn drop(&mut self) {
        // These calls fail if the process has already ended.
        let _ = self.child.kill();
        let _ = self.child.wait();
        let _ = self.reader.take().map(JoinHandle::join);
        let log = self.log.lock().unwrap();
        if std::thread::panicking() {
            let shown = &log[log.len().saturating_sub(LINES_SHOWN)..];
            println!("the end of the daemon's log:\n{}", shown.join("\n"));
        } else {
            assert!(!log.iter().any(|line| line.contains("panicked")), "{}", log.join("\n"));
        }
    }
}

/// A `gc-daemon` command with an empty environment, so that it cannot pick up the user's configuration.
pub fn command() -> Command {
    let mut command = Command::new(env!("CARGO_BIN_EXE_gc-daemon"));
    command.env_clear().stdin(Stdio::null());
    command
}

/// Like [`command`], with a limit that the shell's `ulimit` sets.
pub fn limited(limit: &str) -> Command {
    let mut command = Command::new("sh");
    let script = format!("ulimit {limit} && exec \"$0\" \"$@\"");
    command.env_clear().stdin(Stdio::null()).args(["-c", &script, env!("CARGO_BIN_EXE_gc-daemon")]);
    command
}

/// An API server that never answers.
pub struct SilentServer(TcpListener);

impl SilentServer {
    pub fn start() -> SilentServer {
        SilentServer(TcpListener::bind("127.0.0.1:0").unwrap())
    }

    pub fn url(&self) -> String {
        format!("http://{}", self.0.local_addr().unwrap())
    }
}

pub fn kubeconfig(url: &str) -> String {
    json!({
        "apiVersion": "v1", "kind": "Config", "current-context": "it",
        "clusters": [{"name": "it", "cluster": {"server": url}}],
        "users": [{"name": "it", "user": {}}],
        "contexts": [{"name": "it", "context": {"cluster": "it", "user": "it"}}],
    })
    .to_string()
}

/// A temporary file, which is removed on drop.
pub struct TempFile {
    pub path: String,
    _file: tempfile::TempPath,
}

impl TempFile {
    pub fn new(text: &str) -> TempFile {
        let file = tempfile::NamedTempFile::new().unwrap().into_temp_path();
        std::fs::write(&file, text).unwrap();
        TempFile { path: file.display().to_string(), _file: file }
    }
}

/// Sends an HTTP request, and returns the status code and the body. Returns `None` if there is no valid response.
fn send(address: SocketAddr, token: &str, method: &str, path: &str, body: &str) -> Option<(u16, String)> {
    let mut stream = TcpStream::connect(address).ok()?;
    let headers = format!("Host: {address}\r\nConnection: close\r\nContent-Length: {}", body.len());
    write!(stream, "{method} {path} HTTP/1.1\r\n{headers}\r\nAuthorization: Bearer {token}\r\n\r\n{body}")
        .ok()?;
    let mut answer = String::new();
    stream.read_to_string(&mut answer).ok()?;
    let (head, body) = answer.split_once("\r\n\r\n")?;
    Some((head.split(' ').nth(1)?.parse().ok()?, body.into()))
}
