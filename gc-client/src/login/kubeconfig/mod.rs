//! Merges kubeconfig files, and resolves a context to a [`Config`].

mod file;
mod flags;
mod user;

use std::path::{Path, PathBuf};

use base64::Engine;
use base64::prelude::BASE64_STANDARD;

use self::file::{Cluster, Context, Kubeconfig, Named, User};
use crate::login::config::Config;
use crate::login::exec::Terminal;
use crate::settings::environment::Environment;
use crate::settings::error::{ConfigError, Location};
use crate::settings::files::FileError;
use crate::settings::proxy::is_loopback;
use crate::settings::secret::Secret;
use crate::tls::connector;
use crate::tls::pem::{Pem, PemText, TlsSettings};

/// The name by which log filters select the lines of this module.
const LOG_TARGET: &str = "gc_client::kubeconfig";

/// A cluster, context or user, and the kubeconfig file that defines it. Relative paths in the entry are resolved
/// against that file's directory.
#[derive(Default)]
struct Entry<T> {
    name: String,
    value: T,
    file: PathBuf,
    /// For example `users[dev].user`.
    field_path: String,
    /// The fields that were set on the command line, each with its flag.
    flags: Vec<(&'static str, &'static str)>,
}

impl<T> Entry<T> {
    fn location(&self, field: &str) -> Location {
        if let Some((_, flag)) = self.flags.iter().find(|(it, _)| *it == field) {
            return Location::flag(flag);
        }
        if self.field_path.is_empty() {
            return Location::flag(&format!("--{field}"));
        }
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
            // The path in a flag is relative to the working directory.
            let is_flag = self.flags.iter().any(|(field, _)| *field == name);
            let path = if is_flag { path.into() } else { self.relative(path) };
            return Ok(Some(Pem::File { path, location }));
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
pub(crate) struct Merged {
    /// The names of the files, for error messages.
    file_names: String,
    current_context: Option<String>,
    clusters: Vec<Entry<Cluster>>,
    contexts: Vec<Entry<Context>>,
    users: Vec<Entry<User>>,
    /// The error for the first name that one file defines twice.
    repeated_name: Option<ConfigError>,
}

/// Reads `files` with `read`, merges them, and builds the configuration for `context` (by default, `current-context`).
/// As with kubectl, missing files are skipped as long as at least one file exists.
pub(crate) fn load(
    environment: &Environment<'_>,
    files: &[PathBuf],
    context: Option<&str>,
    read: impl Fn(&Path) -> Result<Vec<u8>, FileError<'static>>,
) -> Result<Config, ConfigError> {
    let existing: Vec<PathBuf> = files.iter().filter(|it| files.len() == 1 || it.exists()).cloned().collect();
    if existing.is_empty() {
        let cause = "none of these files exists; correct $KUBECONFIG, or set --kubeconfig FILE";
        return Err(ConfigError::new(file_names(files), cause));
    }
    let mut merged = Merged { file_names: file_names(files), ..Merged::read(&existing, read)? };
    let context = merged.take_context(context)?.ok_or_else(|| merged.no_context())?;
    let cluster = merged.take_cluster_of(&context)?;
    // Without a user, requests are anonymous.
    let user = non_empty(&context.value.user)
        .map(|name| take(&mut merged.users, name, "user", &context.location("user")))
        .transpose()?
        .unwrap_or_default();
    let mut config = without_credentials(environment, &cluster, &user)?;
    // Tests and local proxies use plain HTTP on loopback, where nobody else can read the credentials.
    if !config.tls.is_plain || is_loopback(&config.server_host) {
        (config.tls.identity, config.auth) = user::credentials(&user, &cluster, Terminal::None)?;
    } else if user.value.has_credentials() {
        log::warn!(target: LOG_TARGET, "{}: no credentials are sent to a server without TLS; use https", config.server());
    }
    config.namespace = context.value.namespace.unwrap_or_default();
    config.context = context.name;
    Ok(config)
}

fn file_names(files: &[PathBuf]) -> String {
    files.iter().map(|file| file.display().to_string()).collect::<Vec<_>>().join(", ")
}

impl Merged {
    pub(crate) fn read(
        files: &[PathBuf],
        read: impl Fn(&Path) -> Result<Vec<u8>, FileError<'static>>,
    ) -> Result<Merged, ConfigError> {
        let mut merged = Merged { file_names: file_names(files), ..Merged::default() };
        for file in files {
            let bytes = read(file).map_err(|error| ConfigError::new(file.display(), error))?;
            merged.add(file::parse(&bytes).map_err(|error| ConfigError::new(file.display(), error))?, file);
        }
        Ok(merged)
    }

    fn add(&mut self, config: Kubeconfig, file: &Path) {
        if non_empty(&self.current_context).is_none() {
            self.current_context = config.current_context;
        }
        let repeated = [
            repeated_name(config.clusters.as_deref(), "cluster", file),
            repeated_name(config.contexts.as_deref(), "context", file),
            repeated_name(config.users.as_deref(), "user", file),
        ];
        self.repeated_name = self.repeated_name.take().or(repeated.into_iter().flatten().next());
        add_entries(&mut self.clusters, config.clusters, "cluster", file);
        add_entries(&mut self.contexts, config.contexts, "context", file);
        add_entries(&mut self.users, config.users, "user", file);
    }

    fn is_empty(&self) -> bool {
        self.contexts.is_empty() && self.clusters.is_empty() && self.users.is_empty()
    }

    /// Takes out the context `name`, or else the current context. Returns `None` if neither is set.
    fn take_context(&mut self, name: Option<&str>) -> Result<Option<Entry<Context>>, ConfigError> {
        let Some(wanted) = name.or(non_empty(&self.current_context)) else { return Ok(None) };
        if self.is_empty() {
            return Err(self.no_context());
        }
        let field = if name.is_some() { "--context" } else { "current-context" };
        take(&mut self.contexts, wanted, "context", &Location::new(&self.file_names, field)).map(Some)
    }

    fn no_context(&self) -> ConfigError {
        if self.is_empty() {
            let cause = "it has no contexts, clusters or users; check that this is the right file";
            return ConfigError::new(&self.file_names, cause);
        }
        let fix = format!("choose a context with --context; {}", known("context", &self.contexts));
        Location::new(&self.file_names, "current-context").error("it is not set", &fix)
    }

    fn take_cluster_of(&mut self, context: &Entry<Context>) -> Result<Entry<Cluster>, ConfigError> {
        let location = context.location("cluster");
        let name = non_empty(&context.value.cluster)
            .ok_or_else(|| location.error("it is not set", &known("cluster", &self.clusters)))?;
        take(&mut self.clusters, name, "cluster", &location)
    }
}

fn repeated_name<T>(entries: Option<&[Named<T>]>, kind: &str, file: &Path) -> Option<ConfigError> {
    let mut names = hashbrown::HashSet::new();
    let name = entries?.iter().map(|entry| &entry.name).find(|name| !names.insert(*name))?;
    let location = Location::new(file.display().to_string(), format!("{kind}s"));
    Some(location.error(&format!("there are two {kind}s {name:?}"), "remove or rename one of them"))
}

fn add_entries<T: Default>(entries: &mut Vec<Entry<T>>, new: Option<Vec<Named<T>>>, kind: &str, file: &Path) {
    let mut names: hashbrown::HashSet<String> = entries.iter().map(|entry| entry.name.clone()).collect();
    for Named { name, value } in new.into_iter().flatten() {
        if names.insert(name.clone()) {
            let field_path = format!("{kind}s[{name}].{kind}");
            let value = value.unwrap_or_default();
            entries.push(Entry { name, value, file: file.to_owned(), field_path, flags: Vec::new() });
        }
    }
}

/// Like client-go, treats an empty string as absent.
fn non_empty(value: &Option<String>) -> Option<&str> {
    value.as_deref().filter(|value| !value.is_empty())
}

fn known<T>(kind: &str, entries: &[Entry<T>]) -> String {
    if entries.is_empty() {
        return format!("the file defines no {kind}");
    }
    let names: Vec<&str> = entries.iter().take(20).map(|entry| entry.name.as_str()).collect();
    format!("the file defines the {kind}s {}", names.join(", "))
}

/// Removes the entry `name` and returns it. `location` is the field that names it.
fn take<T>(
    entries: &mut Vec<Entry<T>>,
    name: &str,
    kind: &str,
    location: &Location,
) -> Result<Entry<T>, ConfigError> {
    match entries.iter().position(|entry| entry.name == name) {
        Some(index) => Ok(entries.swap_remove(index)),
        None => Err(location.error(&format!("there is no {kind} {name:?}"), &known(kind, entries))),
    }
}

/// Builds everything except the credentials, which depend on whether the server uses TLS.
fn without_credentials(
    environment: &Environment<'_>,
    cluster: &Entry<Cluster>,
    user: &Entry<User>,
) -> Result<Config, ConfigError> {
    let server = non_empty(&cluster.value.server).ok_or_else(|| {
        cluster.error("server", "it is not set", "write the API server's URL, https://HOST:PORT")
    })?;
    let tls = tls_of_cluster(cluster)?;
    let server = with_scheme(server, &tls, &user.value);
    let mut config = Config::new(&server, &cluster.location("server"), tls, environment)?;
    config.impersonate = user::impersonation(user)?;
    if let Some(url) = non_empty(&cluster.value.proxy_url) {
        config.proxy = Some((Secret::new(url), cluster.location("proxy-url")));
    }
    Ok(config)
}

/// Adds a scheme if the server's address has none. Like client-go, uses `https` if any TLS option is set.
fn with_scheme(server: &str, tls: &TlsSettings, user: &User) -> String {
    if server.contains("://") {
        return server.to_owned();
    }
    let is_tls = tls.roots.is_some() || user.has_certificate() || tls.insecure || tls.server_name.is_some();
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
    let server_name = non_empty(tls_server_name)
        .map(|name| connector::server_name(name).ok_or_else(invalid))
        .transpose()?;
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
