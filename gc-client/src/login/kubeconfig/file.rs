//! Parses one kubeconfig file.

use std::collections::BTreeMap;

use base64::Engine;
use base64::prelude::BASE64_STANDARD;
use serde::Deserialize;

use super::non_empty;
use crate::settings::files::decode_text;
use crate::settings::yaml::{exceeded_yaml_limit, kubectl_options};

/// The fields of a kubeconfig (`clientcmd/api/v1.Config`) that a client needs. The type does not derive `Debug`,
/// because some fields are secrets.
#[derive(Default, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(super) struct Kubeconfig {
    pub(super) kind: Option<String>,
    pub(super) current_context: Option<String>,
    pub(super) clusters: Option<Vec<Named<Cluster>>>,
    pub(super) contexts: Option<Vec<Named<Context>>>,
    pub(super) users: Option<Vec<Named<User>>>,
}

/// An entry of `clusters`, `contexts` or `users`.
#[derive(Deserialize)]
pub(super) struct Named<T> {
    #[serde(default)]
    pub(super) name: String,
    #[serde(rename = "cluster", alias = "context", alias = "user")]
    pub(super) value: Option<T>,
}

#[derive(Default, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(super) struct Cluster {
    pub(super) server: Option<String>,
    pub(super) certificate_authority: Option<String>,
    pub(super) certificate_authority_data: Option<String>,
    pub(super) insecure_skip_tls_verify: Option<bool>,
    pub(super) tls_server_name: Option<String>,
    pub(super) proxy_url: Option<String>,
    pub(super) disable_compression: Option<bool>,
    pub(super) extensions: Option<Vec<Extension>>,
}

#[derive(Deserialize)]
pub(super) struct Extension {
    pub(super) name: Option<String>,
    pub(super) extension: Option<serde_json::Value>,
}

#[derive(Default, Deserialize)]
pub(super) struct Context {
    pub(super) cluster: Option<String>,
    pub(super) user: Option<String>,
    pub(super) namespace: Option<String>,
}

#[derive(Default, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(super) struct User {
    pub(super) client_certificate: Option<String>,
    pub(super) client_certificate_data: Option<String>,
    pub(super) client_key: Option<String>,
    pub(super) client_key_data: Option<String>,
    pub(super) token: Option<String>,
    #[serde(rename = "tokenFile")]
    pub(super) token_file: Option<String>,
    pub(super) username: Option<String>,
    pub(super) password: Option<String>,
    #[serde(rename = "as")]
    pub(super) impersonate: Option<String>,
    pub(super) as_uid: Option<String>,
    pub(super) as_groups: Option<Vec<String>>,
    pub(super) as_user_extra: Option<BTreeMap<String, Vec<String>>>,
    pub(super) exec: Option<Exec>,
    pub(super) auth_provider: Option<AuthProvider>,
}

impl User {
    pub(super) fn has_certificate(&self) -> bool {
        non_empty(&self.client_certificate).or(non_empty(&self.client_certificate_data)).is_some()
    }

    pub(super) fn has_credentials(&self) -> bool {
        let has_header =
            [&self.token, &self.token_file, &self.username].into_iter().find_map(non_empty).is_some();
        has_header || self.has_certificate() || self.exec.is_some() || self.auth_provider.is_some()
    }
}

#[derive(Deserialize)]
pub(super) struct AuthProvider {
    pub(super) name: Option<String>,
    pub(super) config: Option<BTreeMap<String, Option<String>>>,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct Exec {
    pub(super) command: Option<String>,
    pub(super) args: Option<Vec<String>>,
    pub(super) env: Option<Vec<ExecEnv>>,
    pub(super) api_version: Option<String>,
    pub(super) install_hint: Option<String>,
    pub(super) provide_cluster_info: Option<bool>,
    pub(super) interactive_mode: Option<String>,
}

#[derive(Deserialize)]
pub(super) struct ExecEnv {
    pub(super) name: String,
    pub(super) value: Option<String>,
}

/// Why a file is not a valid kubeconfig. It contains no secret from the file.
#[derive(Debug, thiserror::Error)]
pub(super) enum ParseError {
    #[error("it is not a text file; use a kubeconfig in YAML")]
    NotText,
    #[error("it is a certificate or a key; use the kubeconfig that refers to it")]
    Pem,
    #[error("it is a web page; download the kubeconfig again, logged in")]
    WebPage,
    #[error("it is encoded in base64, as in a Secret; decode it with `base64 -d`")]
    Base64,
    /// The position and the parser's message.
    #[error("{0}; fix the YAML there")]
    Yaml(String),
    /// The message that names the limit.
    #[error("{0}")]
    OverLimit(String),
    /// A Kubernetes object of this kind.
    #[error("it is a {0}, not a kubeconfig; a kubeconfig has kind: Config")]
    OtherKind(String),
}

pub(super) fn parse(bytes: &[u8]) -> Result<Kubeconfig, ParseError> {
    let text = decode_text(bytes).ok_or(ParseError::NotText)?;
    if let Some(cause) = recognize_other_file(text.as_bytes()) {
        return Err(cause);
    }
    // As with kubectl, only the first document counts.
    let first = serde_saphyr::read_with_options(&mut text.as_bytes(), kubectl_options()).next();
    let config: Kubeconfig = first.unwrap_or_else(|| Ok(Kubeconfig::default())).map_err(|yaml| {
        if let Some(message) = exceeded_yaml_limit(&yaml) {
            return ParseError::OverLimit(message);
        }
        // Omit the source snippet, which may contain secrets. The message still has the line and column.
        let message = yaml.without_snippet().to_string();
        let line =
            yaml.location().and_then(|at| text.lines().nth(usize::try_from(at.line()).ok()?.checked_sub(1)?));
        ParseError::Yaml(without_values(&message, line.unwrap_or_default()))
    })?;
    let kind = config.kind.as_deref().unwrap_or("Config");
    let is_word = kind.len() <= 63 && kind.chars().all(|c| c.is_ascii_alphanumeric());
    if kind != "Config" && is_word && config.clusters.is_none() {
        return Err(ParseError::OtherKind(kind.to_owned()));
    }
    Ok(config)
}

/// Returns a specific error if `bytes` is a type of file that users often mistake for a valid kubeconfig.
fn recognize_other_file(bytes: &[u8]) -> Option<ParseError> {
    let text = bytes.trim_ascii();
    if text.starts_with(b"-----BEGIN ") {
        return Some(ParseError::Pem);
    }
    if text.starts_with(b"<") {
        return Some(ParseError::WebPage);
    }
    let compact: Vec<u8> = text.iter().copied().filter(|b| !b.is_ascii_whitespace()).collect();
    let decoded = BASE64_STANDARD.decode(compact).ok()?;
    let is_kubeconfig =
        [&b"clusters"[..], b"apiVersion"].iter().any(|key| decoded.windows(key.len()).any(|it| it == *key));
    is_kubeconfig.then_some(ParseError::Base64)
}

/// The YAML keys that a parse error may quote. Any other word could be part of a secret.
const KEYS: &str = "apiVersion args as as-groups as-uid as-user-extra auth-provider certificate-authority \
    certificate-authority-data client-certificate client-certificate-data client-key client-key-data cluster clusters \
    command context contexts current-context env exec extensions insecure-skip-tls-verify name password proxy-url server \
    tls-server-name token tokenFile user username users";

/// Removes quoted text and the names of duplicate keys from the parser's `message`, because both may be secrets. `text`
/// is the YAML line that has the error. The result names the key in that line only if it is one of [`KEYS`].
fn without_values(message: &str, text: &str) -> String {
    let key = text.trim_start_matches([' ', '-', '{']).split(':').next().unwrap_or_default();
    let key = if KEYS.split(' ').any(|known| known == key) { format!(" ({key})") } else { String::new() };
    let line = message.lines().next().unwrap_or_default();
    let (words, location) = line.rsplit_once(" at line ").unwrap_or((line, "?"));
    // Some messages put the line and column in parentheses.
    let location = location.trim_end_matches(')');
    let words = words.split(": ").next().unwrap_or_default();
    let mut shown = String::new();
    let mut quote = None;
    for c in words.chars() {
        match quote {
            Some(open) if c == open => quote = None,
            // Keep quoted punctuation, such as `':'`, which cannot be a secret.
            Some(open) if c.is_ascii_punctuation() && words.contains(&format!("{open}{c}{open}")) => {
                shown.extend([open, c, open]);
            }
            // Keep the name of a missing field: it comes from our structs, not from the file.
            Some('`') if words.starts_with("missing field") => shown.push(c),
            Some(_) => {}
            None if matches!(c, '"' | '`' | '\'') => quote = Some(c),
            None => shown.push(c),
        }
    }
    let words = shown.trim().replace("sequence start", "a list").replace("mapping start", "a mapping");
    let words =
        words.replace("cannot deserialize null into string; use Option<String>", "a value is missing");
    format!("line {location}{key}: {words}")
}
