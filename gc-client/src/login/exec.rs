//! Runs the exec plugin of a kubeconfig, a command that prints credentials.

use std::io::Read;
use std::path::PathBuf;
use std::process::{Child, ChildStdout, Command, Stdio};
use std::time::{Duration, Instant};

use crossbeam_channel::Receiver;
use jiff::{SignedDuration, Timestamp};
use serde::Deserialize;
use serde::de::IgnoredAny;

use crate::Error;
use crate::limits::gate::Gate;
use crate::login::credential::{Credential, bearer};
use crate::settings::error::Location;
use crate::settings::files::decode_text;
use crate::settings::secret::Secret;
use crate::tls::pem::PemText;

/// The timeout for running an exec plugin without a terminal. It is long enough to call a cloud provider.
const PLUGIN_TIMEOUT: Duration = Duration::from_secs(60);

/// How often to check whether a plugin has exited.
const PLUGIN_POLL: Duration = Duration::from_millis(20);

/// How long to wait for more output after a plugin has exited, if a child process of the plugin keeps the pipe open.
const OUTPUT_TIMEOUT_AFTER_EXIT: Duration = Duration::from_secs(2);

/// The size limit for the output of a plugin. Tokens and certificates have a few kilobytes.
const PLUGIN_OUTPUT_BYTES_MAX: usize = 1 << 20;

/// A credential from a plugin is renewed this long before it expires, so that it is still valid when a request reaches
/// the server.
const EXPIRY_MARGIN: SignedDuration = SignedDuration::from_secs(10);

/// How long a credential is used that had already expired when the plugin printed it, unless the server refuses it.
/// This happens if a clock is wrong, and another run would give the same result.
const EXPIRED_REUSE: SignedDuration = SignedDuration::from_secs(60);

/// How much of a terminal the plugin can use.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Terminal {
    None,
    /// The user sees the plugin's messages, and may log in elsewhere, for example in a browser.
    Output,
    /// The plugin can also read what the user types.
    Input,
}

/// A command that prints credentials (`exec` in a kubeconfig).
#[derive(Clone, Debug)]
pub(crate) struct ExecPlugin {
    /// A path, or the name of a command in `PATH`.
    pub(crate) command: PathBuf,
    pub(crate) args: Vec<String>,
    pub(crate) env: Vec<(String, Secret)>,
    /// `client.authentication.k8s.io/v1` or `/v1beta1`.
    pub(crate) api_version: String,
    pub(crate) terminal: Terminal,
    /// The `spec.cluster` of `KUBERNETES_EXEC_INFO`, if the kubeconfig has `provideClusterInfo`.
    pub(crate) cluster: Option<serde_json::Value>,
    /// The kubeconfig's hint for users who have not installed the plugin.
    pub(crate) install_hint: String,
}

/// The output of a plugin. It has no `Debug`, since it consists of secrets.
#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct ExecCredential {
    api_version: Option<String>,
    kind: Option<String>,
    status: Option<ExecStatus>,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct ExecStatus {
    token: Option<String>,
    client_certificate_data: Option<String>,
    client_key_data: Option<String>,
    expiration_timestamp: Option<String>,
}

impl ExecPlugin {
    fn describe(&self) -> String {
        format!("the exec plugin {}", self.command.display())
    }

    pub(crate) fn location(&self, field: &str) -> Location {
        Location { file: self.describe(), field: field.to_owned() }
    }

    fn error(&self, cause: impl Into<String>) -> Error {
        Error::Credentials { source: self.describe(), cause: cause.into() }
    }

    /// Runs the command and parses its output. The process is killed when the client shuts down, or after 60 s if
    /// there is no terminal.
    ///
    /// As with kubectl, the plugin inherits standard error, so that the user sees its messages.
    pub(crate) fn run(&self, gate: &Gate) -> Result<Credential, Error> {
        // `Command` would search the `PATH` in `self.env` instead of this process's, and would ignore `PATHEXT` on
        // Windows, where many plugins are `.cmd` files.
        let program = which::which(&self.command).unwrap_or_else(|_| self.command.clone());
        let mut child = Command::new(program)
            .args(&self.args)
            .envs(self.env.iter().map(|(name, value)| (name, value.reveal_str())))
            .env("KUBERNETES_EXEC_INFO", self.exec_info())
            .stdin(if self.terminal == Terminal::Input { Stdio::inherit() } else { Stdio::null() })
            .stdout(Stdio::piped())
            .spawn()
            .map_err(|error| self.error(self.cannot_start(&error)))?;
        let outcome = self.collect(&mut child, gate);
        if outcome.is_err() {
            // `kill` can fail if the plugin has already exited.
            let _ = child.kill();
            let _ = child.wait();
        }
        self.parse(&outcome?)
    }

    fn cannot_start(&self, error: &std::io::Error) -> String {
        let hint = if self.install_hint.is_empty() {
            "install it, or set users[].user.exec.command to its full path".to_owned()
        } else {
            self.install_hint.split_whitespace().collect::<Vec<_>>().join(" ")
        };
        format!("it cannot be started ({error}); {hint}")
    }

    fn exec_info(&self) -> String {
        let mut spec = serde_json::json!({ "interactive": self.terminal == Terminal::Input });
        if let Some(cluster) = &self.cluster {
            spec["cluster"] = cluster.clone();
        }
        serde_json::json!({ "kind": "ExecCredential", "apiVersion": self.api_version, "spec": spec })
            .to_string()
    }

    fn collect(&self, child: &mut Child, gate: &Gate) -> Result<Vec<u8>, Error> {
        let stdout = child.stdout.take().ok_or_else(|| self.error("its output cannot be read"))?;
        let pieces = read_in_background(stdout)
            .map_err(|error| self.error(format!("no thread to read its output: {error}")))?;
        let started = Instant::now();
        let status = loop {
            match child.try_wait().map_err(|error| self.error(error.to_string()))? {
                Some(status) => break status,
                None if self.terminal == Terminal::None && started.elapsed() >= PLUGIN_TIMEOUT => {
                    return Err(self.error("it did not end within 60 s; run it by hand to see why"));
                }
                None => gate.pause(PLUGIN_POLL)?,
            }
        };
        // A child process of the plugin may keep the pipe open, so do not wait for its end once the JSON is complete.
        let is_complete = |output: &[u8]| serde_json::from_slice::<IgnoredAny>(output).is_ok();
        let deadline = Instant::now() + OUTPUT_TIMEOUT_AFTER_EXIT;
        let mut output: Vec<u8> = pieces.try_iter().flatten().collect();
        while !is_complete(&output)
            && let Ok(piece) = pieces.recv_deadline(deadline)
        {
            output.extend(piece);
        }
        if output.len() > PLUGIN_OUTPUT_BYTES_MAX {
            return Err(self.error("it printed more than 1 MiB; run it by hand to see what it prints"));
        }
        if !status.success() {
            return Err(self.error(format!("it failed ({status}); run it by hand to see why")));
        }
        Ok(output)
    }

    /// Parses the output, which is JSON or YAML. Errors omit the parser's message, which may contain a part of the
    /// token.
    fn parse(&self, output: &[u8]) -> Result<Credential, Error> {
        let not_a_credential = || {
            self.error("it printed no ExecCredential in JSON or YAML; run it by hand to see what it prints")
        };
        let text = &*decode_text(output).ok_or_else(not_a_credential)?;
        let answer: ExecCredential = serde_json::from_str(text)
            .ok()
            .or_else(|| serde_saphyr::from_str(text).ok())
            .ok_or_else(not_a_credential)?;
        if answer.kind.as_deref() != Some("ExecCredential") {
            return Err(not_a_credential());
        }
        if answer.api_version.as_deref() != Some(self.api_version.as_str()) {
            let requested = &self.api_version;
            return Err(self.error(format!(
                "it does not answer in {requested}; set exec.apiVersion in the kubeconfig to the version of the plugin"
            )));
        }
        let status =
            answer.status.ok_or_else(|| self.error("its answer has no status; update the plugin"))?;
        self.credential(status)
    }

    fn credential(&self, status: ExecStatus) -> Result<Credential, Error> {
        let filled = |field: Option<String>| field.filter(|value| !value.trim().is_empty());
        let token = filled(status.token);
        let identity = match (filled(status.client_certificate_data), filled(status.client_key_data)) {
            (Some(certificate), Some(key)) => {
                let pem =
                    |text: String, field| PemText { text: Secret::new(text), location: self.location(field) };
                Some((pem(certificate, "status.clientCertificateData"), pem(key, "status.clientKeyData")))
            }
            (None, None) => None,
            (Some(_), None) | (None, Some(_)) => {
                return Err(self.error("it printed only one of clientCertificateData and clientKeyData"));
            }
        };
        if token.is_none() && identity.is_none() {
            return Err(self.error("it printed neither a token nor a client certificate"));
        }
        let parse = |text: String| {
            text.parse().map_err(|_| {
                self.error("its expirationTimestamp is not an RFC 3339 time such as 2026-01-31T12:00:00Z")
            })
        };
        let expires = filled(status.expiration_timestamp).map(parse).transpose()?;
        let authorization = token.map(|token| bearer(token.trim()));
        let renew_at = expires.map(|expires| renewal_time(expires, Timestamp::now()));
        Ok(Credential { authorization, identity, renew_at })
    }
}

/// When to renew a credential that arrived at `now`. The result is in the future, so that the plugin does not run for
/// each request.
fn renewal_time(expires: Timestamp, now: Timestamp) -> Timestamp {
    let early = expires.saturating_sub(EXPIRY_MARGIN).unwrap_or(expires);
    let future = [early, expires].into_iter().find(|time| now < *time);
    future.unwrap_or_else(|| now.saturating_add(EXPIRED_REUSE).unwrap_or(now))
}

/// Reads `stdout` on another thread, until its end or until the size limit is exceeded. If a child process of the
/// plugin never closes the pipe, the thread is leaked.
fn read_in_background(stdout: ChildStdout) -> std::io::Result<Receiver<Vec<u8>>> {
    let (sender, receiver) = crossbeam_channel::unbounded();
    let read = move || {
        let (mut limited, mut piece) = (stdout.take(PLUGIN_OUTPUT_BYTES_MAX as u64 + 1), [0; 8 << 10]);
        loop {
            match limited.read(&mut piece) {
                // Go on if nobody listens anymore: a closed pipe would kill a child process that writes to it.
                Ok(count @ 1..) => _ = sender.send(piece[..count].to_vec()),
                Err(error) if error.kind() == std::io::ErrorKind::Interrupted => {}
                Ok(_) | Err(_) => return,
            }
        }
    };
    std::thread::Builder::new().name("exec-plugin".to_owned()).spawn(read)?;
    Ok(receiver)
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    const PLUGIN_OUTPUTS: [&str; 2] = [
        r#"{"kind":"ExecCredential","apiVersion":"client.authentication.k8s.io/v1","status":{"token":"s3cr3t","expirationTimestamp":"2026-01-31T12:00:00Z"}}"#,
        "kind: ExecCredential\napiVersion: client.authentication.k8s.io/v1\nstatus:\n  clientCertificateData: s3cr3t\n  clientKeyData: s3cr3t\n",
    ];

    #[test]
    fn r1_credentials_are_renewed_in_the_future() {
        let at = |second| Timestamp::from_second(second).unwrap();
        let renewals = [5_000, 1_011, 1_010, 1_001, 1_000, 0].map(|s| renewal_time(at(s), at(1_000)));
        assert_eq!(renewals, [4_990, 1_001, 1_010, 1_001, 1_060, 1_060].map(at));
    }

    proptest! {
        #[test]
        fn r7_damaged_plugin_output_shows_no_secret(
            output in prop::sample::select(&PLUGIN_OUTPUTS[..]),
            at in any::<prop::sample::Index>(),
            length in 0..9_usize,
            inserted in prop_oneof!["[\\[\\]{}:,&*|>'\"#!\n -]{0,4}", "\\PC{0,4}"],
        ) {
            let mut output = output.as_bytes().to_vec();
            let at = at.index(output.len());
            let end = output.len().min(at + length);
            output.splice(at..end, inserted.into_bytes());
            let plugin = ExecPlugin {
                command: "plugin".into(),
                args: Vec::new(),
                env: Vec::new(),
                api_version: "client.authentication.k8s.io/v1".into(),
                terminal: Terminal::None,
                cluster: None,
                install_hint: String::new(),
            };
            match plugin.parse(&output) {
                Ok(credential) => prop_assert!(credential.authorization.is_some() || credential.identity.is_some()),
                Err(error) => {
                    let error = error.to_string();
                    prop_assert!(error.lines().count() == 1 && !error.contains("s3cr3t"), "{}", error);
                }
            }
        }
    }
}
