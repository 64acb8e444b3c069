//! Controls a page in Chromium.

use std::error::Error;
use std::io::{BufRead, BufReader, Write};
use std::path::{Path, PathBuf};
use std::process::{Child, ChildStdout, Command, Stdio};
use std::time::{Duration, Instant};
use std::{fs, thread};

use base64::prelude::{BASE64_STANDARD, Engine};
use serde_json::{Value, json};

use crate::directory::target;

/// How long a test waits for a change of the page. That takes a few seconds at most; the rest is a
/// margin for busy machines.
pub const STEP_DEADLINE: Duration = Duration::from_secs(40);

/// The directory with the screenshots.
pub fn screenshots() -> Result<PathBuf, Box<dyn Error>> {
    Ok(target()?.join("live-page"))
}

/// A page in a headless Chromium, which is controlled with the DevTools protocol.
pub struct Tab {
    chromium: Child,
    replies: BufReader<ChildStdout>,
    session: Value,
}

impl Tab {
    pub fn open(directory: &Path, url: &str) -> Result<Tab, Box<dyn Error>> {
        // Chromium reads DevTools commands from file descriptor 3 and replies on 4, so the shell connects these to our
        // pipes. `timeout` keeps a hung browser from blocking the test.
        let mut command = Command::new("sh");
        command.args(["-c", r#"exec timeout 600 chromium "$@" 3<&0 4>&1 >/dev/null 2>&1"#, "sh"]);
        // Chromium's sandbox does not work in most containers, and only our own page is loaded.
        command.args(["--headless", "--no-sandbox", "--disable-gpu", "--remote-debugging-pipe"]);
        command.args([
            "--disable-background-networking",
            "--disable-component-update",
            "--disable-sync",
            "--no-first-run",
            "--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1",
            "--hide-scrollbars",
        ]);
        command.arg(format!("--user-data-dir={}", directory.join("chromium").display())).arg("about:blank");
        let mut chromium = command.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn()?;
        let replies = BufReader::new(chromium.stdout.take().ok_or("Chromium has no output")?);
        let mut tab = Tab { chromium, replies, session: "".into() };
        let mut target = tab.call("Target.createTarget", &json!({ "url": "about:blank" }))?;
        target["flatten"] = true.into();
        tab.session = tab.call("Target.attachToTarget", &target)?["sessionId"].take();
        // The secure port of gc-daemon signs its own certificate.
        tab.call("Security.setIgnoreCertificateErrors", &json!({ "ignore": true }))?;
        tab.set_screen(1200, "light")?;
        tab.navigate(url)?;
        Ok(tab)
    }

    pub fn navigate(&mut self, url: &str) -> Result<(), Box<dyn Error>> {
        self.call("Page.navigate", &json!({ "url": url })).map(drop)
    }

    /// Sets the width of the window, and the color scheme: `light` or `dark`.
    pub fn set_screen(&mut self, width: u32, scheme: &str) -> Result<(), Box<dyn Error>> {
        let size = json!({ "width": width, "height": 900, "deviceScaleFactor": 1, "mobile": false });
        self.call("Emulation.setDeviceMetricsOverride", &size)?;
        let media = json!({ "features": [{ "name": "prefers-color-scheme", "value": scheme }] });
        self.call("Emulation.setEmulatedMedia", &media).map(drop)
    }

    /// Saves the whole page as `target/live-page/NAME.png`.
    pub fn screenshot(&mut self, name: &str) -> Result<(), Box<dyn Error>> {
        let image = self.call("Page.captureScreenshot", &json!({ "captureBeyondViewport": true }))?;
        let image = BASE64_STANDARD.decode(image["data"].as_str().unwrap_or_default())?;
        fs::create_dir_all(screenshots()?)?;
        Ok(fs::write(screenshots()?.join(format!("{name}.png")), image)?)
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

    /// Returns the value of a JavaScript expression. An exception is an error.
    pub fn evaluate(&mut self, script: &str) -> Result<Value, Box<dyn Error>> {
        let mut reply = self.call(
            "Runtime.evaluate",
            &json!({ "expression": script, "awaitPromise": true, "userGesture": true }),
        )?;
        match reply.pointer("/exceptionDetails/exception/description") {
            Some(exception) => Err(format!("{script}: {exception}").into()),
            None => Ok(reply["result"]["value"].take()),
        }
    }

    /// Types `text` into the field `id`, and submits its form.
    pub fn enter(&mut self, id: &str, text: &str) -> Result<(), Box<dyn Error>> {
        let field = format!("document.getElementById({id:?})");
        self.evaluate(&format!("{field}.value = {text:?}; {field}.form.requestSubmit()")).map(drop)
    }

    /// Scrolls to the first link or button in the element `id` that contains `text`, and clicks it.
    pub fn click(&mut self, id: &str, text: &str) -> Result<(), Box<dyn Error>> {
        self.wait_for(id, text)?;
        let all = format!("[...document.querySelectorAll('#{id} :is(a, button)')]");
        let found = format!("{all}.find((it) => it.textContent.includes({text:?}))");
        self.evaluate(&format!("{{ const it = {found}; it.scrollIntoView(); it.click(); }}")).map(drop)
    }

    /// Clicks the first element that matches `selector`.
    pub fn click_first(&mut self, selector: &str) -> Result<(), Box<dyn Error>> {
        self.evaluate(&format!("document.querySelector({selector:?}).click()")).map(drop)
    }

    /// Gives the focus to the element `id`.
    pub fn focus(&mut self, id: &str) -> Result<(), Box<dyn Error>> {
        self.call("Emulation.setFocusEmulationEnabled", &json!({ "enabled": true }))?;
        self.evaluate(&format!("document.getElementById({id:?}).focus()")).map(drop)
    }

    /// Presses and releases `Tab` or `Enter`.
    pub fn press(&mut self, key: &str) -> Result<(), Box<dyn Error>> {
        let (code, text) = if key == "Enter" { (13, "\r") } else { (9, "") };
        for kind in ["keyDown", "keyUp"] {
            let event = json!({ "type": kind, "key": key, "windowsVirtualKeyCode": code, "text": text });
            self.call("Input.dispatchKeyEvent", &event)?;
        }
        Ok(())
    }

    /// Waits until the clipboard has exactly `expected`.
    pub fn wait_for_clipboard(&mut self, expected: &str) -> Result<(), Box<dyn Error>> {
        let permission = json!({ "permission": { "name": "clipboard-read" }, "setting": "granted" });
        self.call("Browser.setPermission", &permission)?;
        self.wait(&format!("clipboard: {expected}"), "navigator.clipboard.readText()", |it| it == expected)
    }

    /// Waits until the element `id` contains `expected`.
    pub fn wait_for(&mut self, id: &str, expected: &str) -> Result<(), Box<dyn Error>> {
        let text = format!("document.getElementById({id:?})?.textContent");
        self.wait(&format!("{id}: {expected}"), &text, |it| {
            it.as_str().is_some_and(|it| it.contains(expected))
        })
    }

    /// Waits until no text of the page, visible or not, matches the regular expression `pattern`.
    pub fn wait_for_absence(&mut self, pattern: &str) -> Result<(), Box<dyn Error>> {
        let script = format!("document.body.textContent.match(new RegExp({pattern:?}))?.[0]");
        self.wait(&format!("nowhere: {pattern}"), &script, Value::is_null)
    }

    /// Waits until exactly `count` elements match `selector`.
    pub fn wait_for_count(&mut self, selector: &str, count: usize) -> Result<(), Box<dyn Error>> {
        let script = format!("document.querySelectorAll({selector:?}).length");
        self.wait(&format!("{count} of {selector}"), &script, |it| *it == count)
    }

    /// Waits until the JavaScript expression `script` is true.
    pub fn wait_until(&mut self, what: &str, script: &str) -> Result<(), Box<dyn Error>> {
        self.wait(what, script, |it| *it == true)
    }

    /// Waits until the value of `script` is as expected, and prints how long that took.
    fn wait(
        &mut self,
        what: &str,
        script: &str,
        is_expected: impl Fn(&Value) -> bool,
    ) -> Result<(), Box<dyn Error>> {
        let start = Instant::now();
        loop {
            let value = self.evaluate(script)?;
            if is_expected(&value) {
                println!("{:5.2} s  {what}", start.elapsed().as_secs_f64());
                return Ok(());
            }
            if STEP_DEADLINE < start.elapsed() {
                self.screenshot("failure")?;
                return Err(
                    format!("expected {what}, but got {value}; see {}", screenshots()?.display()).into()
                );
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
