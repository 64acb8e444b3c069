//! Reads and merges kubeconfig files, and resolves a context to a [`Config`].

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use base64::Engine;
use base64::prelude::BASE64_STANDARD;
use serde::Deserialize;
use ureq::http::{HeaderName, HeaderValue};

use crate::auth::{Auth, ExecPlugin};
use crate::config::{Config, ConfigError, Environment, Location, Pem, PemText, TlsSettings};
use crate::secret::Secret;
use crate::tls;

/// The fields of a kubeconfig (`clientcmd/api/v1.Config`) that a client needs. The type does not derive `Debug`,
/// because some fields are secrets.
#[derive(Default, Deserialize)]
#[serde(rename_all = "kebab-case")]
struct Kubeconfig {
    kind: Option<String>,
    current_context: Option<String>,
    clusters: Option<Vec<Named<Cluster>>>,
    contexts: Option<Vec<Named<Context>>>,
    users: Option<Vec<Named<User>>>,
}

/// An entry of `clusters`, `contexts` or `users`.
#[derive(Deserialize)]
struct Named<T> {
    name: String,
    #[serde(rename = "cluster", alias = "context", alias = "user")]
    value: Option<T>,
}

#[derive(Default, Deserialize)]
#[serde(rename_all = "kebab-case")]
struct Cluster {
    server: Option<String>,
    certificate_authority: Option<String>,
    certificate_authority_data: Option<String>,
    insecure_skip_tls_verify: Option<bool>,
    tls_server_name: Option<String>,
    proxy_url: Option<String>,
    extensions: Option<Vec<Extension>>,
}

#[derive(Deserialize)]
struct Extension {
    name: Option<String>,
    extension: Option<serde_json::Value>,
}

#[derive(Default, Deserialize)]
struct Context {
    cluster: Option<String>,
    user: Option<String>,
    namespace: Option<String>,
}

#[derive(Default, Deserialize)]
#[serde(rename_all = "kebab-case")]
struct User {
    client_certificate: Option<String>,
    client_certificate_data: Option<String>,
    client_key: Option<String>,
    client_key_data: Option<String>,
    token: Option<String>,
    #[serde(rename = "tokenFile")]
    token_file: Option<String>,
    username: Option<String>,
    password: Option<String>,
    #[serde(rename = "as")]
    impersonate: Option<String>,
    as_uid: Option<String>,
    as_groups: Option<Vec<String>>,
    as_user_extra: Option<BTreeMap<String, Vec<String>>>,
    exec: Option<Exec>,
    auth_provider: Option<AuthProvider>,
}

#[derive(Deserialize)]
struct AuthProvider {
    name: Option<String>,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Exec {
    command: Option<String>,
    args: Option<Vec<String>>,
    env: Option<Vec<ExecEnv>>,
    api_version: Option<String>,
    install_hint: Option<String>,
    provide_cluster_info: Option<bool>,
    interactive_mode: Option<String>,
}

#[derive(Deserialize)]
struct ExecEnv {
    name: String,
    value: Option<String>,
}

/// A cluster, context or user, and the kubeconfig file that defines it. Relative paths in the entry are resolved
/// against that file's directory.
struct Entry<T> {
    name: String,
    value: T,
    file: PathBuf,
    /// For example `users[dev].user`.
    field_path: String,
}

impl<T> Entry<T> {
    fn location(&self, field: &str) -> Location {
        Location::new(self.file.display().to_string(), format!("{}.{field}", self.field_path))
    }

    fn error(&self, field: &str, cause: &str, fix: &str) -> ConfigError {
        self.location(field).error(cause, fix)
    }

    /// Resolves a path relative to the directory of the kubeconfig.
    fn relative(&self, path: &str) -> PathBuf {
        self.file.parent().unwrap_or(Path::new("")).join(path)
    }

    /// Returns a certificate or key. The inline field `NAME-data` takes precedence over the path in the field `NAME`.
    fn pem(
        &self,
        name: &str,
        data: &Option<String>,
        path: &Option<String>,
    ) -> Result<Option<Pem>, ConfigError> {
        let Some(text) = non_empty(data) else {
            let Some(path) = non_empty(path) else { return Ok(None) };
            let location = self.location(name);
            refuse_contents(path, &location, &format!("move the value to {name}-data, in base64"))?;
            return Ok(Some(Pem::File { path: self.relative(path), location }));
        };
        let location = self.location(&format!("{name}-data"));
        refuse_redacted(text, &location)?;
        let compact: String = text.split_whitespace().collect();
        let bytes = BASE64_STANDARD
            .decode(compact)
            .map_err(|_| location.error("it is not valid base64", "encode the PEM file with `base64 -w0`"))?;
        if bytes.starts_with(b"LS0tLS1CRUdJTi") {
            return Err(location.error("it is encoded in base64 twice", "decode it once with `base64 -d`"));
        }
        Ok(Some(Pem::Inline(PemText { text: Secret::new(bytes), location })))
    }
}

/// The merged kubeconfig files. If several files define the same entry or `current-context`, the first file wins.
#[derive(Default)]
struct Merged {
    current_context: Option<String>,
    clusters: Vec<Entry<Cluster>>,
    contexts: Vec<Entry<Context>>,
    users: Vec<Entry<User>>,
}

/// Reads `files` with `read`, merges them, and builds the configuration for `context` (by default, `current-context`).
/// As with kubectl, missing files are skipped as long as at least one file exists.
pub(crate) fn load(
    environment: &Environment<'_>,
    files: &[PathBuf],
    context: Option<&str>,
    read: impl Fn(&Path) -> Result<Vec<u8>, String>,
) -> Result<Config, ConfigError> {
    let names = files.iter().map(|file| file.display().to_string()).collect::<Vec<_>>().join(", ");
    let existing: Vec<&PathBuf> = files.iter().filter(|file| files.len() == 1 || file.exists()).collect();
    if existing.is_empty() {
        let cause = "none of these files exists; correct $KUBECONFIG, or set --kubeconfig FILE";
        return Err(ConfigError(format!("{names}: {cause}")));
    }
    let mut merged = Merged::default();
    for file in existing {
        let config = read(file).and_then(|bytes| parse(&bytes));
        merged.add(config.map_err(|error| ConfigError(format!("{}: {error}", file.display())))?, file);
    }
    if merged.contexts.is_empty() && merged.clusters.is_empty() && merged.users.is_empty() {
        let cause = "it has no contexts, clusters or users; check that this is the right file";
        return Err(ConfigError(format!("{names}: {cause}")));
    }
    let location = Location::new(names, if context.is_some() { "--context" } else { "current-context" });
    let wanted = context.or(non_empty(&merged.current_context)).ok_or_else(|| {
        let fix = format!("choose a context with --context; {}", known("context", &merged.contexts));
        location.error("it is not set", &fix)
    })?;
    resolve(environment, &merged, find(&merged.contexts, wanted, "context", &location)?)
}

fn parse(bytes: &[u8]) -> Result<Kubeconfig, String> {
    if let Some(cause) = recognize_other_file(bytes) {
        return Err(cause.to_owned());
    }
    let text = std::str::from_utf8(bytes).map_err(|_| "it is not a text file; use a kubeconfig in YAML")?;
    if text.trim().is_empty() {
        return Ok(Kubeconfig::default());
    }
    let config: Kubeconfig = serde_saphyr::from_str(text).map_err(|yaml| {
        // Omit the source snippet, which may contain secrets. The message still has the line and column.
        let message = yaml.without_snippet().to_string();
        if message.starts_with("multiple YAML documents") {
            return "it has several YAML documents; keep the one that is the kubeconfig".to_owned();
        }
        let line =
            yaml.location().and_then(|at| text.lines().nth(usize::try_from(at.line()).ok()?.checked_sub(1)?));
        format!("{}; fix the YAML there", without_values(&message, line.unwrap_or_default()))
    })?;
    let kind = config.kind.as_deref().unwrap_or("Config");
    let is_word = kind.len() <= 63 && kind.chars().all(|c| c.is_ascii_alphanumeric());
    if kind != "Config" && is_word && config.clusters.is_none() {
        return Err(format!("it is a {kind}, not a kubeconfig; a kubeconfig has kind: Config"));
    }
    Ok(config)
}

/// Returns a specific error message if `bytes` is a type of file that users often mistake for a valid kubeconfig.
fn recognize_other_file(bytes: &[u8]) -> Option<&'static str> {
    if bytes.starts_with(b"\xff\xfe") || bytes.starts_with(b"\xfe\xff") {
        return Some("it is UTF-16, which PowerShell's > writes; save it as UTF-8");
    }
    let text = bytes.trim_ascii();
    if text.starts_with(b"-----BEGIN ") {
        return Some("it is a certificate or a key; use the kubeconfig that refers to it");
    }
    if text.starts_with(b"<") {
        return Some("it is a web page; download the kubeconfig again, logged in");
    }
    let compact: Vec<u8> = text.iter().copied().filter(|b| !b.is_ascii_whitespace()).collect();
    let decoded = BASE64_STANDARD.decode(compact).ok()?;
    let is_kubeconfig =
        [&b"clusters"[..], b"apiVersion"].iter().any(|key| decoded.windows(key.len()).any(|it| it == *key));
    is_kubeconfig.then_some("it is encoded in base64, as in a Secret; decode it with `base64 -d`")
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
    format!("line {location}{key}: {words}")
}

impl Merged {
    fn add(&mut self, config: Kubeconfig, file: &Path) {
        if non_empty(&self.current_context).is_none() {
            self.current_context = config.current_context;
        }
        add_entries(&mut self.clusters, config.clusters, "cluster", file);
        add_entries(&mut self.contexts, config.contexts, "context", file);
        add_entries(&mut self.users, config.users, "user", file);
    }
}

fn add_entries<T: Default>(entries: &mut Vec<Entry<T>>, new: Option<Vec<Named<T>>>, kind: &str, file: &Path) {
    for Named { name, value } in new.into_iter().flatten() {
        if entries.iter().all(|entry| entry.name != name) {
            let field_path = format!("{kind}s[{name}].{kind}");
            entries.push(Entry { name, value: value.unwrap_or_default(), file: file.to_owned(), field_path });
        }
    }
}

/// Like client-go, treats an empty string as absent.
fn non_empty(value: &Option<String>) -> Option<&str> {
    value.as_deref().filter(|value| !value.is_empty())
}

fn resolve(
    environment: &Environment<'_>,
    merged: &Merged,
    context: &Entry<Context>,
) -> Result<Config, ConfigError> {
    let location = context.location("cluster");
    let cluster_name = non_empty(&context.value.cluster)
        .ok_or_else(|| location.error("it is not set", &known("cluster", &merged.clusters)))?;
    let cluster = find(&merged.clusters, cluster_name, "cluster", &location)?;
    // Without a user, requests are anonymous.
    let user = non_empty(&context.value.user)
        .map(|name| find(&merged.users, name, "user", &context.location("user")))
        .transpose()?;
    let mut config = build(environment, cluster, user)?;
    config.namespace = context.value.namespace.clone().unwrap_or_default();
    Ok(config)
}

fn known<T>(kind: &str, entries: &[Entry<T>]) -> String {
    if entries.is_empty() {
        return format!("the file defines no {kind}");
    }
    let names: Vec<&str> = entries.iter().take(20).map(|entry| entry.name.as_str()).collect();
    format!("the file defines the {kind}s {}", names.join(", "))
}

fn find<'a, T>(
    entries: &'a [Entry<T>],
    name: &str,
    kind: &str,
    location: &Location,
) -> Result<&'a Entry<T>, ConfigError> {
    entries
        .iter()
        .find(|entry| entry.name == name)
        .ok_or_else(|| location.error(&format!("there is no {kind} {name:?}"), &known(kind, entries)))
}

fn build(
    environment: &Environment<'_>,
    cluster: &Entry<Cluster>,
    user: Option<&Entry<User>>,
) -> Result<Config, ConfigError> {
    let server = non_empty(&cluster.value.server).ok_or_else(|| {
        cluster.error("server", "it is not set", "write the API server's URL, https://HOST:PORT")
    })?;
    let mut tls = tls_of_cluster(cluster)?;
    let mut auth = Auth::None;
    if let Some(user) = user {
        tls.identity = identity(user)?;
        auth = auth_of(user, cluster)?;
    }
    let server = with_scheme(server, &tls);
    let mut config = Config::new(&server, &cluster.location("server"), tls, auth, environment)?;
    config.impersonate = user.map(impersonation).transpose()?.unwrap_or_default();
    if let Some(url) = non_empty(&cluster.value.proxy_url) {
        config.proxy = Some((Secret::new(url), cluster.location("proxy-url")));
    }
    Ok(config)
}

/// Adds a scheme if the server's address has none. Like client-go, uses `https` if any TLS option is set.
fn with_scheme(server: &str, tls: &TlsSettings) -> String {
    if server.contains("://") {
        return server.to_owned();
    }
    let is_tls = tls.roots.is_some() || tls.identity.is_some() || tls.insecure || tls.server_name.is_some();
    format!("{}://{server}", if is_tls { "https" } else { "http" })
}

fn tls_of_cluster(cluster: &Entry<Cluster>) -> Result<TlsSettings, ConfigError> {
    let Cluster { certificate_authority_data, certificate_authority, tls_server_name, .. } = &cluster.value;
    let roots = cluster.pem("certificate-authority", certificate_authority_data, certificate_authority)?;
    let insecure = cluster.value.insecure_skip_tls_verify.unwrap_or(false);
    if insecure && roots.is_some() {
        return Err(cluster.error(
            "insecure-skip-tls-verify",
            "it is set together with a certificate authority",
            "remove one of them",
        ));
    }
    let fix = "use a name from the server's certificate";
    let invalid = || cluster.error("tls-server-name", "it is not a host name", fix);
    let server_name =
        non_empty(tls_server_name).map(|name| tls::server_name(name).ok_or_else(invalid)).transpose()?;
    let cluster_location = cluster.location("certificate-authority");
    Ok(TlsSettings { is_plain: false, roots, identity: None, server_name, insecure, cluster_location })
}

/// Fails on the placeholders that `kubectl config view` shows instead of secrets and certificates.
fn refuse_redacted(value: &str, location: &Location) -> Result<(), ConfigError> {
    if !matches!(value, "REDACTED" | "DATA+OMITTED" | "DATA OMITTED") {
        return Ok(());
    }
    Err(location.error(
        &format!("its value was left out ({value}) by `kubectl config view`"),
        "write the file with `kubectl config view --raw`",
    ))
}

/// Fails if the user has put the contents of a file into `path`. Without this check, the "file not found" error would
/// print these contents, which may be credentials.
pub(crate) fn refuse_contents(path: &str, location: &Location, fix: &str) -> Result<(), ConfigError> {
    // The first characters of a YAML kubeconfig, of JSON and of PEM, as plain text and in base64. `eyJ` (JSON in
    // base64) also matches a JSON Web Token.
    const BEGINNINGS: [&str; 6] = ["apiVersion:", "{\"", "-----BEGIN ", "YXBpVmVyc2lvb", "eyJ", "LS0t"];
    let text = path.trim();
    let looks_like_contents = text.contains('\n') || BEGINNINGS.iter().any(|it| text.starts_with(it));
    if looks_like_contents && !Path::new(path).exists() {
        return Err(location.error("it has the contents of a file instead of its path", fix));
    }
    Ok(())
}

fn identity(user: &Entry<User>) -> Result<Option<(Pem, Pem)>, ConfigError> {
    let User { client_certificate_data, client_certificate, client_key_data, client_key, .. } = &user.value;
    let certificate = user.pem("client-certificate", client_certificate_data, client_certificate)?;
    let key = user.pem("client-key", client_key_data, client_key)?;
    let (missing, present) = match (certificate, key) {
        (Some(_), None) => ("client-key", "certificate"),
        (None, Some(_)) => ("client-certificate", "key"),
        (certificate, key) => return Ok(certificate.zip(key)),
    };
    let cause = format!("it is not set, but there is a client {present}");
    Err(user.error(missing, &cause, &format!("set {missing} or {missing}-data")))
}

/// Chooses how the user authenticates. The order of precedence is: token file, token, password, exec plugin.
fn auth_of(user: &Entry<User>, cluster: &Entry<Cluster>) -> Result<Auth, ConfigError> {
    let value = &user.value;
    let location = |field: &str| user.location(field);
    if let Some(path) = non_empty(&value.token_file) {
        refuse_contents(path, &location("tokenFile"), "rename the field to token")?;
        return Ok(Auth::TokenFile { path: user.relative(path), location: location("tokenFile") });
    }
    if let Some(token) = non_empty(&value.token) {
        refuse_redacted(token, &location("token"))?;
        if token.trim_start().to_ascii_lowercase().starts_with("bearer ") {
            return Err(location("token").error("it begins with the word Bearer", "remove this word"));
        }
        return Ok(Auth::bearer(token.trim(), location("token")));
    }
    if let Some(username) = non_empty(&value.username) {
        let password = value.password.as_deref().unwrap_or_default();
        refuse_redacted(password, &location("password"))?;
        return Ok(Auth::basic(username, password, location("username")));
    }
    if let Some(exec) = &value.exec {
        return Ok(Auth::Exec(Box::new(plugin(exec, user, cluster)?)));
    }
    if let Some(provider) = &value.auth_provider {
        let name = provider.name.as_deref().unwrap_or_default();
        return Err(location("auth-provider").error(
            &format!("the auth provider {name:?} is not supported"),
            "use the provider's exec plugin instead",
        ));
    }
    Ok(Auth::None)
}

fn plugin(exec: &Exec, user: &Entry<User>, cluster: &Entry<Cluster>) -> Result<ExecPlugin, ConfigError> {
    let location = |field: &str| user.location(&format!("exec.{field}"));
    let command = non_empty(&exec.command).ok_or_else(|| {
        location("command").error("it is not set", "set it to the command that prints the credentials")
    })?;
    let api_version = exec.api_version.clone().unwrap_or_default();
    if !matches!(&*api_version, "client.authentication.k8s.io/v1" | "client.authentication.k8s.io/v1beta1") {
        let fix = "use client.authentication.k8s.io/v1, and update the plugin if it does not support that";
        return Err(location("apiVersion").error(&format!("{api_version:?} is not supported"), fix));
    }
    if exec.interactive_mode.as_deref() == Some("Always") {
        let fix = "use a plugin that needs no terminal";
        return Err(location("interactiveMode")
            .error("the plugin needs a terminal, which this program does not have", fix));
    }
    // A command with a slash is a path relative to the kubeconfig. Others are found in PATH.
    let command = if command.contains('/') { user.relative(command) } else { command.into() };
    let env = exec.env.iter().flatten();
    Ok(ExecPlugin {
        command,
        args: exec.args.clone().unwrap_or_default(),
        env: env.map(|e| (e.name.clone(), Secret::new(e.value.clone().unwrap_or_default()))).collect(),
        api_version,
        cluster: exec.provide_cluster_info.unwrap_or(false).then(|| cluster_info(cluster)).transpose()?,
        install_hint: exec.install_hint.clone().unwrap_or_default(),
    })
}

/// The description of the cluster for a plugin (`Cluster` of `client.authentication.k8s.io`).
fn cluster_info(cluster: &Entry<Cluster>) -> Result<serde_json::Value, ConfigError> {
    let value = &cluster.value;
    let mut info = serde_json::json!({ "server": value.server });
    for (name, field) in [("tls-server-name", &value.tls_server_name), ("proxy-url", &value.proxy_url)] {
        if let Some(text) = non_empty(field) {
            info[name] = text.into();
        }
    }
    if value.insecure_skip_tls_verify == Some(true) {
        info["insecure-skip-tls-verify"] = true.into();
    }
    if let Some(roots) = tls_of_cluster(cluster)?.roots {
        info["certificate-authority-data"] = BASE64_STANDARD.encode(roots.read()?.text.reveal()).into();
    }
    let extensions = value.extensions.iter().flatten();
    let mut ours = extensions.filter(|e| e.name.as_deref() == Some("client.authentication.k8s.io/exec"));
    if let Some(config) = ours.next().and_then(|e| e.extension.clone()) {
        info["config"] = config;
    }
    Ok(info)
}

fn impersonation(user: &Entry<User>) -> Result<Vec<(HeaderName, HeaderValue)>, ConfigError> {
    let value = &user.value;
    let Some(name) = non_empty(&value.impersonate) else {
        if value.as_uid.is_some() || value.as_groups.is_some() || value.as_user_extra.is_some() {
            let cause = "it is not set, but other fields of impersonation are";
            return Err(user.error("as", cause, "set it to the name of a user"));
        }
        return Ok(Vec::new());
    };
    let mut texts = vec![("as", "Impersonate-User".to_owned(), name)];
    texts.extend(non_empty(&value.as_uid).map(|uid| ("as-uid", "Impersonate-Uid".to_owned(), uid)));
    for group in value.as_groups.iter().flatten() {
        texts.push(("as-groups", "Impersonate-Group".to_owned(), group));
    }
    for (key, values) in value.as_user_extra.iter().flatten() {
        let mut name = String::from("Impersonate-Extra-");
        gc_core::api::escape_into(&mut name, key);
        texts.extend(values.iter().map(|text| ("as-user-extra", name.clone(), text.as_str())));
    }
    let header = |(field, name, text): (&str, String, &str)| {
        let name = HeaderName::from_bytes(name.as_bytes()).ok();
        name.zip(HeaderValue::from_str(text).ok())
            .ok_or_else(|| user.error(field, "an HTTP header cannot contain it", "remove control characters"))
    };
    texts.into_iter().map(header).collect()
}
