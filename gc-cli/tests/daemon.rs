//! `kubectl gc ui`, `kubectl gc why --daemon` and the plugin's name. `why` queries the gc-daemon that `ui` runs.

use std::io::{BufRead, BufReader};
use std::os::unix::fs::symlink;
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};
use std::{env, fs, thread};

use expect_test::expect;
use gc_client::{Client, Config, Options, Request};
use gc_tests::http::Front;
use gc_tests::sim::{Method, Timestamp};
use tempfile::{NamedTempFile, TempPath};

use crate::storage::delete;
use crate::world::{apply, kubeconfig, run, start};

/// Runs the `kubectl-gc` executable with `PATH` set to `tests/bin`, whose scripts replace kubectl and the browser.
pub struct Plugin {
    kubeconfig: TempPath,
    /// The file in which the browser of the tests writes its URL.
    opened: TempPath,
    ui: Option<Child>,
    /// The token that `ui` has printed.
    token: String,
}

impl Plugin {
    pub fn new(front: &Front) -> Plugin {
        Plugin {
            kubeconfig: kubeconfig(front),
            opened: NamedTempFile::new().unwrap().into_temp_path(),
            ui: None,
            token: String::new(),
        }
    }

    pub fn command(&self, args: &str) -> Command {
        let mut command = Command::new(env!("CARGO_BIN_EXE_kubectl-gc"));
        command.args(args.split(' ')).args(["--context=test", "--kubeconfig"]).arg(&self.kubeconfig);
        command.env("PATH", concat!(env!("CARGO_MANIFEST_DIR"), "/tests/bin"));
        command.env("OPENED", &self.opened);
        command
    }

    /// Starts `ui`, waits until its in-process gc-daemon is ready, and returns the URL of that gc-daemon.
    pub fn start_ui(&mut self) -> String {
        let ui = self.ui.insert(self.command("ui").stdout(Stdio::piped()).spawn().unwrap());
        let line = BufReader::new(ui.stdout.as_mut().unwrap()).lines().nth(1).unwrap().unwrap();
        let page = line.split(' ').find(|word| word.starts_with("http://")).unwrap();
        let (page, token) = page.split_once("&token=").unwrap();
        let opened = || fs::read_to_string(&self.opened).unwrap_or_default();
        eventually(page, opened);
        assert!(!opened().contains(token), "other users can read the browser's command line");
        token.clone_into(&mut self.token);
        let url = page.strip_suffix("/ui?cluster=test").unwrap();
        eventually("ready: yes", || get(url, "/status"));
        url.to_owned()
    }
}

impl Drop for Plugin {
    fn drop(&mut self) {
        if let Some(ui) = &mut self.ui {
            let _ = (ui.kill(), ui.wait());
        }
    }
}

pub fn get(url: &str, path: &str) -> String {
    let client = Client::new(&Config::plain(url), &Options::default()).unwrap();
    String::from_utf8(client.send_ok(&Request::get(path, "")).unwrap().body).unwrap()
}

#[track_caller]
pub fn eventually(expected: &str, read: impl Fn() -> String) {
    let deadline = Instant::now() + Duration::from_secs(600);
    while !read().contains(expected) {
        assert!(Instant::now() < deadline, "expected {expected:?} in {}", read());
        thread::sleep(Duration::from_millis(100));
    }
}

pub fn change(front: &Front, lines: &str) {
    front.with(|server| lines.lines().for_each(|line| apply(server, Timestamp::now(), line.trim())));
}

#[test]
fn x8_ui_without_a_daemon_changes_nothing() {
    let (front, _) =
        start("cm/garbage @shop owners=[cm/gone]\ncm/held @shop finalizers=[example.com/hold] deleting");
    front.with(|server| server.forget_requests());
    let mut plugin = Plugin::new(&front);
    let url = plugin.start_ui();
    assert!(get(&url, "/ui").starts_with("<!doctype html>"));
    assert!(get(&url, "/ui/status").contains(r#""isDryRun": true"#));
    assert!(get(&url, "/ui/stuck").contains(r#""name": "held""#), "an old deletion is shown at once");
    eventually("wouldDelete", || get(&url, "/ui/journal?name=garbage"));
    assert!(front.with(|server| server.requests().all(|request| request.method == Method::Get)));
}

/// Only root can act as another user. For all others, the tests of gc-serve cover this.
#[test]
#[cfg(target_os = "linux")]
fn x8_other_users_need_the_token_on_both_ports() {
    use std::os::unix::fs::MetadataExt;
    use std::os::unix::process::CommandExt;

    if fs::metadata("/proc/self").unwrap().uid() != 0 {
        return;
    }
    let (front, _) = start("cm/old @shop");
    let mut plugin = Plugin::new(&front);
    let url = plugin.start_ui();
    let flags = get(&url, "/flagz");
    let inner = flags.lines().find_map(|line| line.strip_prefix("metrics-bind-address=")).unwrap();
    let code = |url: &str| {
        let mut curl = Command::new("curl");
        curl.args(["-q", "-s", "--noproxy", "*", "-o", "/dev/null", "-w", "%{http_code}", url]);
        String::from_utf8(curl.uid(65_534).gid(65_534).output().unwrap().stdout).unwrap()
    };
    for page in [format!("{url}/ui/past"), format!("{url}/status"), format!("http://{inner}/status")] {
        assert_eq!(code(&page), "403", "{page}");
        assert_eq!(code(&format!("{page}?token={}", plugin.token)), "200", "{page}");
    }
    let why = |address: &str| run(&front, &format!("why cm/old --daemon {address}")).0;
    assert_eq!(why(&format!("{url}/?token={}", plugin.token)), why(&url));
}

#[test]
fn x8_x1b_port_of_the_leader_is_forwarded() {
    let (front, _) = start("cm/old @shop\nlease kube-system/gc-daemon 1s");
    let mut plugin = Plugin::new(&front);
    let url = plugin.start_ui();
    change(&front, "daemon a node-0\ndaemon b node-1\ndaemon c node-2\ndelete cm/old @shop");
    front.forward_ports_to(url["http://".len()..].parse().unwrap());
    let why = || run(&front, "why cm/old").0;
    eventually("configmap/old -n shop was deleted at ", why);

    // `ui` ends with the first request after its pod is gone.
    let forward_until_gone = |args: &str, pod: &str| {
        let mut command = plugin.command(args);
        let mut ui = command.stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap();
        let mut lines = BufReader::new(ui.stdout.as_mut().unwrap()).lines().map(Result::unwrap);
        assert_eq!(lines.next().unwrap(), format!("Forwarding to pod/{pod}."));
        let line = lines.next().unwrap();
        let (page, _) = line.strip_prefix("The page is at ").unwrap().split_once("/ui?").unwrap();
        assert!(get(page, "/ui/status").contains(r#""isDryRun": true"#));
        front.with(|server| delete(server, &format!("/api/v1/namespaces/kube-system/pods/{pod}")));
        let client = Client::new(&Config::plain(page), &Options::default()).unwrap();
        assert!(client.send_ok(&Request::get("/ui/status", "")).is_err());
        // The kubectl of the tests would have written its arguments here.
        String::from_utf8(ui.wait_with_output().unwrap().stderr).unwrap()
    };
    let errors = forward_until_gone("ui --no-browser", "b");
    assert_eq!(errors, "error: lost the connection to pod/b; run the command again\n");
    change(&front, "lease default/gc2 1s node-0");
    forward_until_gone("ui --no-browser --daemon-lease=gc2", "a");
}

#[test]
fn x8_failed_port_forward_names_its_cause() {
    let (front, _) = start("daemon a node-0");
    front.forward_ports_to(gc_fixtures::ports::free_address().unwrap());
    let says = |expected: &str| {
        let output = run(&front, "deleted").0;
        assert!(output.split_whitespace().collect::<Vec<_>>().join(" ").contains(expected), "{output}");
    };
    says("error forwarding port 10262 to pod");
    change(&front, "failing 403 */portforward*");
    says("you need the permissions to get and to create pods/portforward");
}

/// The container runtime accepts the port-forward before it dials the pod.
#[test]
fn x8_ui_does_without_a_pod_in_a_crash_loop() {
    let (front, _) = start("daemon a node-0");
    front.forward_ports_to(gc_fixtures::ports::free_address().unwrap());
    let mut plugin = Plugin::new(&front);
    let url = plugin.start_ui();
    assert!(get(&url, "/ui/status").contains(r#""isDryRun": true"#));
}

#[test]
fn x1c_daemon_gives_the_same_answers_without_lists() {
    let others: String = (0..9).map(|n| format!("cm/c{n} @shop\n")).collect();
    let (front, _) = start(&format!(
        "{others}define Widget widgets.example.com
         widgets/w @other finalizers=[finalizer.keda.sh]
         pod/keda-operator-1 @other
         deploy/web @shop finalizers=[foreground] deleting
         rs/web @shop owners=[deploy/web!] finalizers=[foreground] deleting
         pod/web @shop owners=[rs/web!] finalizers=[example.com/hold] deleting
         cm/top @db finalizers=[foreground] deleting
         pvc/data @db owners=[cm/top!] finalizers=[kubernetes.io/pvc-protection] deleting
         uses pod/db @db data
         cm/many @db finalizers=[foreground] deleting
         cm/nine @db owners=[cm/many!] finalizers=[a/1, a/2, a/3, a/4, a/5, a/6, a/7, a/8, a/9] deleting
         stopped namespace-controller
         delete crd/widgets.example.com
         delete ns/shop"
    ));
    let mut plugin = Plugin::new(&front);
    let url = plugin.start_ui();
    let deployment = front.with(|server| server.object("deployments.apps", "shop", "web")).unwrap();
    let compare = |object: &str| {
        let expected = run(&front, &format!("why {object}")).0;
        assert!(expected.ends_with("exit status 2\n"), "{expected}");
        front.with(|server| server.forget_requests());
        assert_eq!(run(&front, &format!("why {object} --daemon {url}")).0, expected);
        // gc-daemon's report does not say which data is at stake.
        let can_have_data = |target: &str| {
            ["/persistentvolumeclaims?", "/secrets?", "/widgets?"].iter().any(|name| target.contains(name))
        };
        let is_list =
            |it: &&gc_tests::sim::LogEntry| it.target.ends_with("?limit=5000") && !can_have_data(&it.target);
        format!("lists: {}.", front.with(|server| server.requests().filter(is_list).count()))
    };
    let uid = deployment["metadata"]["uid"].as_str().unwrap();
    for object in ["ns/shop", "deploy/web -o json", "crd/widgets.example.com", "cm/top -n db", uid] {
        // Retry until `why` needs no lists: gc-daemon considers a new watch caught up only after a second.
        eventually("lists: 0.", || compare(object));
    }
    // gc-daemon's report would be incomplete in these cases, so `why` must fall back to lists.
    for object in ["ns/shop -o wide", "ns/shop -o name", "cm/many -n db"] {
        assert_ne!(compare(object), "lists: 0.");
    }
}

#[test]
fn x1d_journal_shows_that_a_deletion_progresses() {
    let (front, _) = start(
        "cm/a @shop finalizers=[foreground] deleting
         cm/b @shop finalizers=[foreground] deleting
         cm/a1 @shop owners=[cm/a!]
         cm/held @shop owners=[cm/a!, cm/b!] finalizers=[example.com/hold] deleting",
    );
    let mut plugin = Plugin::new(&front);
    let url = plugin.start_ui();
    let why = |name| run(&front, &format!("why cm/{name} --daemon {url}")).0;
    assert!(why("a").contains("terminating for 3d.\n"));
    change(&front, "delete cm/a1 @shop");
    eventually("and is in progress", || why("a"));
    assert!(why("b").contains("terminating for 3d.\n"));
}

#[test]
fn x7_plugin_has_the_name_of_its_file() {
    let directory = tempfile::tempdir().unwrap();
    let root = env!("CARGO_MANIFEST_DIR");
    let [program, completion] =
        ["kubectl-cascade", "kubectl_complete-cascade"].map(|name| directory.path().join(name));
    symlink(env!("CARGO_BIN_EXE_kubectl-gc"), &program).unwrap();
    symlink(format!("{root}/../deploy/kubectl_complete-gc"), &completion).unwrap();
    let path = format!("{root}/tests/bin:{}", env::var("PATH").unwrap());
    let errors = [completion, program]
        .map(|it| Command::new(it).arg("stukc").env("PATH", &path).output().unwrap().stderr);
    expect![[r#"
        kubectl cascade __complete -- stukc
        error: unrecognized subcommand 'stukc'

          tip: a similar subcommand exists: 'stuck'

        Usage: kubectl cascade [OPTIONS] <COMMAND>

        For more information, try '--help'.
    "#]]
    .assert_eq(&String::from_utf8(errors.concat()).unwrap());
}
