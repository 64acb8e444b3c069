//! `cargo xtask play --browser`: tests gc-daemon's live page in Chromium, and saves a screenshot.

use std::error::Error;
use std::io::{BufRead, BufReader, Write};
use std::path::Path;
use std::process::{Child, ChildStdout, Command, Stdio};
use std::time::{Duration, Instant};
use std::{env, fs, thread};

use base64::prelude::{BASE64_STANDARD, Engine};
use gc_client::{Client, Config, Options};
use gc_tests::http::Front;
use gc_tests::sim::{ApiServer, Method, Request, Timestamp};
use serde_json::{Value, json};

use crate::collector::Collector;
use crate::directory::{Directory, target};

const PODS: usize = 100_000;
const PODS_PER_SET: usize = 100;
/// The initial objects. A ClusterRole's name may contain HTML tags, which the page must escape.
const WORLD: &str = "clusterrole/<b>role<b>
    clusterrole/example-dependent owners=[clusterrole/<b>role<b>]
    svc/frontend @shop finalizers=[service.kubernetes.io/load-balancer-cleanup] deleting
    deploy/web @shop
";
/// How long `Tab::wait_for` waits for a text to appear on the page. That takes a few seconds at most; the rest is a
/// margin for busy machines.
const STEP_DEADLINE: Duration = Duration::from_secs(40);

/// Tests the live page. If Chromium is not installed, prints a message and succeeds.
pub fn run() -> Result<(), Box<dyn Error>> {
    if !env::split_paths(&env::var_os("PATH").unwrap_or_default()).any(|it| it.join("chromium").is_file()) {
        println!("SKIPPED: chromium is not installed");
        return Ok(());
    }
    let directory = Directory::new("play-browser")?;
    let mut server = ApiServer::started_at(1, Timestamp::now());
    server.load(Timestamp::now(), WORLD)?;
    let sets = PODS / PODS_PER_SET;
    for set in 0..sets {
        server.load(Timestamp::now(), &format!("rs/web-{set} @shop owners=[deploy/web]"))?;
        // Pass the owner's UID explicitly. Otherwise the server would search all ReplicaSets for each Pod.
        let owner = server.object("replicasets.apps", "shop", &format!("web-{set}")).unwrap_or_default();
        let uid = owner["metadata"]["uid"].as_str().ok_or("the ReplicaSet has no UID")?;
        for pod in 0..PODS_PER_SET {
            server
                .load(Timestamp::now(), &format!("pod/web-{set}-{pod} @shop owners=[rs/web-{set}#{uid}]"))?;
        }
    }
    let server = Front::start(server)?;
    let collector = Collector::start(&server.url(), directory.path())?;
    let mut tab = Tab::open(directory.path(), &format!("http://127.0.0.1:{}/ui", collector.port))?;
    tab.wait_for("verdict", "Garbage is collected, but 1 object is still terminating")?;
    tab.wait_for("waiting", "Service shop/frontend")?;
    tab.search("example-dependent")?;
    // If the page did not escape the name, its tags would be missing from `textContent`.
    tab.wait_for("relatives", "<b>role<b>")?;
    tab.search("deployment web")?;
    tab.wait_for("relatives", &format!("{} more", sets - 10))?;
    let drawn = tab.evaluate("document.querySelectorAll('.graph a').length")?;
    if drawn != 50 {
        return Err(format!("the graph has {drawn} objects instead of 50").into());
    }
    let delete = Request::new(Method::Delete, "/apis/apps/v1/namespaces/shop/replicasets/web-7");
    server.with(|server| server.handle(Timestamp::now(), &delete));
    tab.wait_for("deletions", &format!("{} objects", PODS_PER_SET + 1))?;
    tab.wait_for("relatives", &format!("{} more", sets - 11))?;
    if tab.evaluate("document.querySelector('.graph').scrollTop")? == 0 {
        return Err("after an update, the graph has scrolled away from the selected object".into());
    }
    // A search is not updated, and it finds a deleted Pod until the watch has reported the deletion.
    wait_until_not_found(&collector, "web-7-42")?;
    tab.search("web-7-42")?;
    tab.wait_for("found", "because ReplicaSet web-7 was deleted")?;
    tab.search("replicaset web-420")?;
    tab.wait_for("relatives", "shop/web-420-")?;
    let screenshot = tab.call("Page.captureScreenshot", &json!({ "captureBeyondViewport": true }))?;
    let file = target()?.join("live-page.png");
    fs::write(&file, BASE64_STANDARD.decode(screenshot["data"].as_str().unwrap_or_default())?)?;
    drop(collector);
    tab.wait_for("verdict", "This page cannot be updated")?;
    println!("The live page works in Chromium with {PODS} pods. Screenshot: {}", file.display());
    Ok(())
}

/// Waits until gc-daemon's graph has no object with `name`.
fn wait_until_not_found(collector: &Collector, name: &str) -> Result<(), Box<dyn Error>> {
    let client =
        Client::new(&Config::plain(&format!("http://127.0.0.1:{}", collector.port)), &Options::default())?;
    let (path, start) = (format!("/ui/search?text={name}"), Instant::now());
    while String::from_utf8_lossy(&client.send(&gc_client::Request::get(&path, ""))?.body).contains(name) {
        if STEP_DEADLINE < start.elapsed() {
            return Err(format!("{path} still finds the object").into());
        }
        thread::sleep(Duration::from_millis(200));
    }
    Ok(())
}

/// A page in a headless Chromium, which is controlled with the DevTools protocol.
struct Tab {
    chromium: Child,
    replies: BufReader<ChildStdout>,
    session: Value,
}

impl Tab {
    fn open(directory: &Path, url: &str) -> Result<Tab, Box<dyn Error>> {
        // Chromium reads DevTools commands from file descriptor 3 and replies on 4, so the shell connects these to our
        // pipes. `timeout` keeps a hung browser from blocking the test.
        let mut command = Command::new("sh");
        command.args(["-c", r#"exec timeout 180 chromium "$@" 3<&0 4>&1 >/dev/null 2>&1"#, "sh"]);
        // Chromium's sandbox does not work in most containers, and only our own page is loaded.
        command.args(["--headless", "--no-sandbox", "--disable-gpu", "--remote-debugging-pipe"]);
        command.args([
            "--disable-background-networking",
            "--disable-component-update",
            "--disable-sync",
            "--no-first-run",
            "--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1",
            "--hide-scrollbars",
            "--window-size=1200,900",
        ]);
        command.arg(format!("--user-data-dir={}", directory.join("chromium").display())).arg("about:blank");
        let mut chromium = command.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn()?;
        let replies = BufReader::new(chromium.stdout.take().ok_or("Chromium has no output")?);
        let mut tab = Tab { chromium, replies, session: "".into() };
        let mut target = tab.call("Target.createTarget", &json!({ "url": "about:blank" }))?;
        target["flatten"] = true.into();
        tab.session = tab.call("Target.attachToTarget", &target)?["sessionId"].take();
        tab.call("Page.navigate", &json!({ "url": url }))?;
        Ok(tab)
    }

    fn call(&mut self, method: &str, params: &Value) -> Result<Value, Box<dyn Error>> {
        let request = json!({ "id": 1, "sessionId": self.session, "method": method, "params": params });
        self.chromium
            .stdin
            .as_ref()
            .ok_or("Chromium has no input")?
            .write_all(format!("{request}\0").as_bytes())?;
        for message in (&mut self.replies).split(0) {
            let message: Value = serde_json::from_slice(&message?)?;
            // Skip events, which have no ID.
            if message["id"] == 1 {
                return Ok(message.get("result").cloned().ok_or_else(|| format!("{method}: {message}"))?);
            }
        }
        Err(format!("Chromium ended during {method}").into())
    }

    fn evaluate(&mut self, script: &str) -> Result<Value, Box<dyn Error>> {
        Ok(self.call("Runtime.evaluate", &json!({ "expression": script }))?["result"]["value"].take())
    }

    fn search(&mut self, text: &str) -> Result<Value, Box<dyn Error>> {
        self.evaluate(&format!("document.getElementById('text').value = {text:?}"))?;
        self.evaluate("document.querySelector('#search button').click()")
    }

    /// Waits until the element `id` contains `expected`, and prints how long that took.
    fn wait_for(&mut self, id: &str, expected: &str) -> Result<(), Box<dyn Error>> {
        let start = Instant::now();
        loop {
            let text = self.evaluate(&format!("document.getElementById({id:?})?.textContent"))?;
            if text.as_str().is_some_and(|text| text.contains(expected)) {
                println!("{:5.2} s  {id}: {expected}", start.elapsed().as_secs_f64());
                return Ok(());
            }
            if STEP_DEADLINE < start.elapsed() {
                return Err(format!("#{id} does not show {expected:?}, but {text}").into());
            }
            thread::sleep(Duration::from_millis(50));
        }
    }
}

impl Drop for Tab {
    fn drop(&mut self) {
        // `Child::wait` closes Chromium's standard input before it waits. That is the pipe for DevTools commands, and
        // Chromium exits when the pipe closes.
        self.chromium.wait().ok();
    }
}
