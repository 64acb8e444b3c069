//! Credentials: tokens, token files, passwords and exec plugins.

use std::io::Read;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};

use base64::Engine;
use base64::prelude::BASE64_STANDARD;
use serde::Deserialize;

use crate::Error;
use crate::config::{ConfigError, Location, PemText};
use crate::gate::Gate;
use crate::secret::Secret;

/// The timeout for running an exec plugin. It is long enough for a plugin that has to call a cloud provider.
const PLUGIN_TIMEOUT: Duration = Duration::from_secs(60);

/// How often to check whether a plugin has exited.
const PLUGIN_POLL: Duration = Duration::from_millis(20);

/// How long to wait for the output after a plugin has exited. A child process of the plugin may keep the pipe open.
const OUTPUT_TIMEOUT_AFTER_EXIT: Duration = Duration::from_secs(2);

/// The size limit for the output of a plugin. Tokens and certificates have a few kilobytes.
const PLUGIN_OUTPUT_BYTES_MAX: u64 = 1 << 20;

/// A credential from a plugin is renewed this long before it expires, so that it is still valid when a request reaches
/// the server.
const EXPIRY_MARGIN_S: i64 = 10;

/// How the client authenticates. A client certificate from the kubeconfig is stored separately, in `TlsSettings`.
#[derive(Clone, Debug)]
pub(crate) enum Auth {
    None,
    /// A token or a password, as the value of the header `Authorization`.
    Header {
        authorization: Secret,
        location: Location,
    },
    /// A file with a bearer token. It is reloaded every minute and after a 401, because projected tokens are rotated.
    TokenFile {
        path: PathBuf,
        location: Location,
    },
    Exec(Box<ExecPlugin>),
}

/// The credentials for a request.
#[derive(Clone, Debug)]
pub(crate) struct Credential {
    /// The value of the header `Authorization`.
    pub(crate) authorization: Option<Secret>,
    /// A client certificate and its key, from a plugin.
    pub(crate) identity: Option<(PemText, PemText)>,
    /// When the credential expires. Only credentials from an exec plugin can have an expiry time.
    expires: Option<jiff::Timestamp>,
}

impl Credential {
    /// Whether the credential has expired or is about to expire, so that the exec plugin must run again.
    pub(crate) fn is_stale(&self) -> bool {
        self.expires.is_some_and(|at| at.as_second() <= jiff::Timestamp::now().as_second() + EXPIRY_MARGIN_S)
    }
}

fn bearer(token: &str) -> Secret {
    Secret::new(format!("Bearer {token}"))
}

impl Auth {
    pub(crate) fn bearer(token: &str, location: Location) -> Auth {
        Auth::Header { authorization: bearer(token), location }
    }

    pub(crate) fn basic(username: &str, password: &str, location: Location) -> Auth {
        let pair = BASE64_STANDARD.encode(format!("{username}:{password}"));
        Auth::Header { authorization: Secret::new(format!("Basic {pair}")), location }
    }

    /// Returns the current credential, and reads the token file if there is one. For an exec plugin, returns an empty
    /// credential that has already expired, so that the caller runs the plugin.
    pub(crate) fn read(&self) -> Result<Credential, ConfigError> {
        let authorization = match self {
            Auth::None | Auth::Exec(_) => None,
            Auth::Header { authorization, .. } => Some(authorization.clone()),
            Auth::TokenFile { path, location } => Some(bearer(&read_token(path, location)?)),
        };
        let expires = matches!(self, Auth::Exec(_)).then_some(jiff::Timestamp::MIN);
        Ok(Credential { authorization, identity: None, expires })
    }

    /// Where the credential is configured, for error messages.
    pub(crate) fn location(&self) -> Location {
        match self {
            Auth::None => Location::default(),
            Auth::Header { location, .. } | Auth::TokenFile { location, .. } => location.clone(),
            Auth::Exec(plugin) => plugin.location("status.token"),
        }
    }
}

fn read_token(path: &Path, location: &Location) -> Result<String, ConfigError> {
    let fix = "write a token to this file";
    let bytes = location.read_file(path, fix)?;
    let token =
        String::from_utf8(bytes).map_err(|_| location.error("the token file is not a text file", fix))?;
    let token = token.trim();
    if token.is_empty() {
        return Err(location.error(&format!("{} is empty", path.display()), fix));
    }
    Ok(token.to_owned())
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

    fn location(&self, field: &str) -> Location {
        Location { file: self.describe(), field: field.to_owned() }
    }

    fn error(&self, cause: impl Into<String>) -> Error {
        Error::Credentials { source: self.describe(), cause: cause.into() }
    }

    /// Runs the command and parses its output. The process is killed after 60 s, or when the client shuts down.
    ///
    /// As with kubectl, the plugin inherits standard error, so that the user sees its messages.
    pub(crate) fn run(&self, gate: &Gate) -> Result<Credential, Error> {
        let mut child = Command::new(&self.command)
            .args(&self.args)
            .envs(self.env.iter().map(|(name, value)| (name, value.reveal_str())))
            .env("KUBERNETES_EXEC_INFO", self.exec_info())
            .stdin(Stdio::null())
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
        let mut spec = serde_json::json!({ "interactive": false });
        if let Some(cluster) = &self.cluster {
            spec["cluster"] = cluster.clone();
        }
        serde_json::json!({ "kind": "ExecCredential", "apiVersion": self.api_version, "spec": spec })
            .to_string()
    }

    fn collect(&self, child: &mut Child, gate: &Gate) -> Result<Vec<u8>, Error> {
        let stdout = child.stdout.take().ok_or_else(|| self.error("its output cannot be read"))?;
        // Read the output on another thread, because the read can block forever: a child process of the plugin may
        // never close the pipe. In that case the thread is leaked.
        let (sender, receiver) = crossbeam_channel::bounded(1);
        std::thread::Builder::new()
            .name("exec-plugin".to_owned())
            .spawn(move || {
                let mut output = Vec::new();
                let mut limited = stdout.take(PLUGIN_OUTPUT_BYTES_MAX + 1);
                let result = limited.read_to_end(&mut output);
                let _ = sender.send(result.map(|_| output));
            })
            .map_err(|error| self.error(format!("no thread to read its output: {error}")))?;
        let deadline = Instant::now() + PLUGIN_TIMEOUT;
        let status = loop {
            match child.try_wait().map_err(|error| self.error(error.to_string()))? {
                Some(status) => break status,
                None if Instant::now() >= deadline => {
                    return Err(self.error("it did not end within 60 s; run it by hand to see why"));
                }
                None => gate.pause(PLUGIN_POLL)?,
            }
        };
        match receiver.recv_timeout(OUTPUT_TIMEOUT_AFTER_EXIT) {
            Ok(Ok(output)) if output.len() as u64 > PLUGIN_OUTPUT_BYTES_MAX => {
                Err(self.error("it printed more than 1 MiB; run it by hand to see what it prints"))
            }
            _ if !status.success() => {
                Err(self.error(format!("it failed ({status}); run it by hand to see why")))
            }
            Ok(Ok(output)) => Ok(output),
            Ok(Err(error)) => Err(self.error(error.to_string())),
            Err(_) => Err(self.error("it ended, but something it started keeps its output open")),
        }
    }

    /// Parses the output, which is JSON or YAML. Errors omit the parser's message, which may contain a part of the
    /// token.
    fn parse(&self, output: &[u8]) -> Result<Credential, Error> {
        let not_a_credential = || {
            self.error("it printed no ExecCredential in JSON or YAML; run it by hand to see what it prints")
        };
        let text = std::str::from_utf8(output).map_err(|_| not_a_credential())?;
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
        Ok(Credential { authorization, identity, expires })
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    const PLUGIN_OUTPUTS: [&str; 2] = [
        r#"{"kind":"ExecCredential","apiVersion":"client.authentication.k8s.io/v1","status":{"token":"s3cr3t","expirationTimestamp":"2026-01-31T12:00:00Z"}}"#,
        "kind: ExecCredential\napiVersion: client.authentication.k8s.io/v1\nstatus:\n  clientCertificateData: s3cr3t\n  clientKeyData: s3cr3t\n",
    ];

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
