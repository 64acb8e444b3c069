//! The address of the API server and the credentials for it.

use std::fmt;
use std::io::{self, Read};
use std::path::{Path, PathBuf};
use std::time::Duration;

use rustls::pki_types::ServerName;
use ureq::http::{HeaderName, HeaderValue, Uri};

use crate::auth::Auth;
use crate::certificates::Material;
use crate::kubeconfig;
use crate::proxy;
use crate::secret::Secret;

/// The directory of a pod's service account.
const SERVICE_ACCOUNT: &str = "/var/run/secrets/kubernetes.io/serviceaccount";

/// The size limit for configuration, token and certificate files. They have a few kilobytes, but a wrong path may point
/// to a device or a log file.
const FILE_BYTES_MAX: u64 = 4 << 20;

/// An invalid configuration. `Display` shows the file, the field, the cause and the fix in one line, and no secrets.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ConfigError(pub(crate) String);

impl fmt::Display for ConfigError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        // Escape control characters to keep the message on one line: file, context and user names may contain line
        // breaks.
        self.0.chars().try_for_each(|c| {
            if c.is_control() { write!(f, "{}", c.escape_default()) } else { fmt::Write::write_char(f, c) }
        })
    }
}

impl std::error::Error for ConfigError {}

/// Identifies a field of a configuration file in error messages.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Location {
    pub(crate) file: String,
    pub(crate) field: String,
}

impl Location {
    pub(crate) fn new(file: impl Into<String>, field: impl Into<String>) -> Location {
        Location { file: file.into(), field: field.into() }
    }

    pub(crate) fn flag(flag: &str) -> Location {
        Location::new("the command line", flag)
    }

    pub(crate) fn error(&self, cause: &str, fix: &str) -> ConfigError {
        ConfigError(format!("{}: {}: {cause}; {fix}", self.file, self.field))
    }

    /// Reads `path`, and attributes any error to this field. `default_fix` is the advice for errors that have no
    /// specific advice.
    pub(crate) fn read_file(&self, path: &Path, default_fix: &str) -> Result<Vec<u8>, ConfigError> {
        let Location { file, field } = self;
        read_file(path, default_fix)
            .map_err(|error| ConfigError(format!("{file}: {field}: {}: {error}", path.display())))
    }
}

/// A certificate or key, either in the configuration itself or in a file that may be rotated at any time.
#[derive(Clone, Debug)]
pub(crate) enum Pem {
    Inline(PemText),
    File { path: PathBuf, location: Location },
}

/// A certificate or key in PEM, and the field that it comes from.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct PemText {
    pub(crate) text: Secret,
    pub(crate) location: Location,
}

impl Pem {
    pub(crate) fn read(&self) -> Result<PemText, ConfigError> {
        match self {
            Pem::Inline(text) => Ok(text.clone()),
            Pem::File { path, location } => {
                let text = Secret::new(location.read_file(path, "check the path")?);
                Ok(PemText { text, location: location.clone() })
            }
        }
    }
}

/// The TLS part of the configuration.
#[derive(Clone, Debug, Default)]
pub(crate) struct TlsSettings {
    /// Whether the server uses plain HTTP.
    pub(crate) is_plain: bool,
    /// The trusted CA certificates; `None` to use the system's trust store.
    pub(crate) roots: Option<Pem>,
    pub(crate) identity: Option<(Pem, Pem)>,
    pub(crate) server_name: Option<ServerName<'static>>,
    pub(crate) insecure: bool,
    /// The configuration field to name in an error if the system's trust store cannot be used. For a kubeconfig, this
    /// is the cluster's `certificate-authority`.
    pub(crate) cluster_location: Location,
}

impl TlsSettings {
    pub(crate) fn read(&self) -> Result<Material, ConfigError> {
        let roots = self.roots.as_ref().map(Pem::read).transpose()?;
        let identity = match &self.identity {
            Some((certificate, key)) => Some((certificate.read()?, key.read()?)),
            None => None,
        };
        Ok(Material { roots, identity })
    }
}

/// The address of the API server and the credentials for it, from a kubeconfig or a pod's service account.
///
/// A [`Client`](crate::Client) reads the token and certificate files when it is created, and again while it runs.
/// `Debug` shows no secrets.
#[derive(Clone, Debug)]
pub struct Config {
    /// The URL without a slash at the end.
    server: String,
    pub(crate) server_host: String,
    pub(crate) context: String,
    pub(crate) namespace: String,
    pub(crate) tls: TlsSettings,
    pub(crate) auth: Auth,
    /// The headers for impersonation.
    pub(crate) impersonate: Vec<(HeaderName, HeaderValue)>,
    /// The proxy's URL, which may contain a password, and the kubeconfig field or environment variable that set it.
    pub(crate) proxy: Option<(Secret, Location)>,
    /// Whether the client serves a command and not a controller. A command cannot put a failed read back into a queue,
    /// so the client waits and retries as kubectl does.
    pub(crate) is_command: bool,
    pub(crate) asks_for_gzip: bool,
    /// The time limit for a whole request, except a watch.
    pub(crate) request_timeout: Option<Duration>,
}

impl Config {
    /// Finds the configuration as client-go programs do. The first available source is used:
    ///
    /// 1. the file `kubeconfig`;
    /// 2. the files in `$KUBECONFIG`, merged;
    /// 3. the pod's service account, if `$KUBERNETES_SERVICE_HOST` is set, the token is mounted, and `context` is
    ///    `None`;
    /// 4. `~/.kube/config`.
    ///
    /// `context` overrides the kubeconfig's `current-context`.
    ///
    /// # Errors
    ///
    /// If no configuration is found, or if the configuration or any of its keys and certificates is invalid.
    pub fn load(kubeconfig: Option<&Path>, context: Option<&str>) -> Result<Config, ConfigError> {
        Config::load_from(&Environment::of_this_process(), kubeconfig, context)
    }

    /// Reads a kubeconfig from memory. Relative paths in it are resolved against the working directory. Its
    /// certificates and keys are not checked until [`Client::new`](crate::Client::new) is called.
    ///
    /// # Errors
    ///
    /// As [`Config::load`].
    #[cfg(feature = "fixture")]
    pub fn from_kubeconfig_bytes(bytes: &[u8], context: Option<&str>) -> Result<Config, ConfigError> {
        kubeconfig::load(&Environment::of_this_process(), &["kubeconfig".into()], context, |_| {
            Ok(bytes.into())
        })
    }

    /// Creates a configuration without credentials for the URL `server`, for example `http://127.0.0.1:8001`.
    pub fn plain(server: &str) -> Config {
        let uri = server.parse::<Uri>().unwrap_or_default();
        let location = Location::new(server, "server");
        let tls = TlsSettings { cluster_location: location, ..TlsSettings::default() };
        Config::of(server, &uri, tls)
    }

    /// The URL of the server, without a slash at the end.
    pub fn server(&self) -> &str {
        &self.server
    }

    /// Describes the proxy for messages: its host and port, and the kubeconfig field or environment variable that sets
    /// it. Returns `None` without a proxy.
    pub fn proxy_place(&self) -> Option<String> {
        let proxy = self.proxy().ok()??;
        let (_, Location { file, field }) = self.proxy.as_ref()?;
        Some(format!("{}:{} ({file}: {field})", proxy.host(), proxy.port()))
    }

    /// The name of the kubeconfig's context; empty if no context is used.
    pub fn context(&self) -> &str {
        &self.context
    }

    /// The namespace of the context or of the pod; empty if none is set.
    pub fn namespace(&self) -> &str {
        &self.namespace
    }

    /// Creates a configuration without credentials, after validating the URL `server`. The proxy, if any, comes from
    /// `environment`.
    pub(crate) fn new(
        server: &str,
        location: &Location,
        tls: TlsSettings,
        environment: &Environment<'_>,
    ) -> Result<Config, ConfigError> {
        let uri = checked_server(server, location)?;
        let proxy = proxy::from_environment(environment, &uri);
        Ok(Config { proxy, ..Config::of(server, &uri, tls) })
    }

    fn of(server: &str, uri: &Uri, tls: TlsSettings) -> Config {
        Config {
            server: server.trim_end_matches('/').to_owned(),
            server_host: uri.host().unwrap_or_default().to_owned(),
            context: String::new(),
            namespace: String::new(),
            tls: TlsSettings { is_plain: uri.scheme_str() != Some("https"), ..tls },
            auth: Auth::None,
            impersonate: Vec::new(),
            proxy: None,
            is_command: false,
            asks_for_gzip: false,
            request_timeout: None,
        }
    }

    pub(crate) fn proxy(&self) -> Result<Option<ureq::Proxy>, ConfigError> {
        let Some((url, location)) = &self.proxy else { return Ok(None) };
        // The parser's error is not shown, since the URL may contain a password.
        let error = || {
            location.error(
                "it is not the URL of a proxy",
                "use http://HOST:PORT, https://HOST:PORT or socks5://HOST:PORT",
            )
        };
        let text = url.reveal_str();
        // A proxy URL without a scheme means HTTP, as in ureq and curl.
        let with_scheme = if text.contains("://") { text.to_owned() } else { format!("http://{text}") };
        let uri: Uri = with_scheme.parse().map_err(|_| error())?;
        if !has_valid_port(&uri) {
            return Err(error());
        }
        // Go lets a SOCKS proxy resolve the server's name, which often exists only behind the proxy. ureq does that
        // only for the scheme `socks5h`.
        let url = match with_scheme.split_once("://") {
            Some((scheme, rest)) if scheme.eq_ignore_ascii_case("socks5") => format!("socks5h://{rest}"),
            _ => with_scheme,
        };
        ureq::Proxy::new(&url).map(Some).map_err(|_| error())
    }

    /// Checks everything that can be checked without a connection.
    pub(crate) fn checked(self) -> Result<Config, ConfigError> {
        crate::session::Session::new(&self, &crate::http::Options::default())?;
        if let (Auth::None, Some((certificate, _))) = (&self.auth, &self.tls.identity) {
            crate::certificates::check_validity(&certificate.read()?)?;
        }
        Ok(self)
    }

    fn load_from(
        environment: &Environment<'_>,
        kubeconfig: Option<&Path>,
        context: Option<&str>,
    ) -> Result<Config, ConfigError> {
        let mut files = named_files(environment, kubeconfig)?;
        if files.is_empty() {
            if context.is_none() && environment.is_pod() {
                return Config::in_cluster_from(environment)?.checked();
            }
            // Windows sets only USERPROFILE.
            let home = environment.get("HOME").or_else(|| environment.get("USERPROFILE"));
            let file = home.map(|home| Path::new(&home).join(".kube/config")).filter(|path| path.exists());
            let why = context.map_or("this is not a pod with a service account", |_| "--context needs one");
            let cause = format!(
                "found no kubeconfig: $KUBECONFIG is not set, ~/.kube/config does not exist, and {why}; \
                 set --kubeconfig FILE"
            );
            files.push(file.ok_or(ConfigError(cause))?);
        }
        kubeconfig::load(environment, &files, context, read_kubeconfig)?.checked()
    }

    pub(crate) fn in_cluster_from(environment: &Environment<'_>) -> Result<Config, ConfigError> {
        let variable = |name: &str| {
            environment.get(name).ok_or_else(|| {
                let fix = "it is set in every pod; outside of a cluster, set --kubeconfig FILE";
                Location::new("in-cluster configuration", format!("${name}")).error("it is not set", fix)
            })
        };
        let (host, port) = (variable("KUBERNETES_SERVICE_HOST")?, variable("KUBERNETES_SERVICE_PORT")?);
        let host = if host.contains(':') && !host.starts_with('[') { format!("[{host}]") } else { host };
        let account = |name: &str| {
            let path = environment.service_account.join(name);
            let location = Location::new("the pod's service account", name);
            (path, location)
        };
        let (path, location) = account("token");
        let auth = Auth::TokenFile { path, location };
        let (path, location) = account("ca.crt");
        let tls = TlsSettings {
            roots: Some(Pem::File { path, location: location.clone() }),
            cluster_location: location,
            ..TlsSettings::default()
        };
        let location = Location::new("in-cluster configuration", "$KUBERNETES_SERVICE_HOST");
        // Ignore the pod's proxy variables, which are not meant for the API server's in-cluster address.
        let direct = Environment { get: &|_| None, service_account: environment.service_account.clone() };
        let config = Config::new(&format!("https://{host}:{port}"), &location, tls, &direct)?;
        Ok(Config { auth, namespace: environment.account_namespace(), ..config })
    }
}

/// Returns the file `kubeconfig`, or else the files in `$KUBECONFIG`.
pub(crate) fn named_files(
    environment: &Environment<'_>,
    kubeconfig: Option<&Path>,
) -> Result<Vec<PathBuf>, ConfigError> {
    let list = environment.get("KUBECONFIG").unwrap_or_default();
    let (value, location) = match kubeconfig {
        Some(path) => (path.to_string_lossy(), Location::flag("--kubeconfig")),
        None => (list.as_str().into(), Location::new("the environment", "$KUBECONFIG")),
    };
    kubeconfig::refuse_contents(
        &value,
        &location,
        "write the contents to a file, and use the path of this file",
    )?;
    Ok(match kubeconfig {
        Some(path) => vec![path.to_owned()],
        None => std::env::split_paths(&list).filter(|path| !path.as_os_str().is_empty()).collect(),
    })
}

pub(crate) fn read_kubeconfig(file: &Path) -> Result<Vec<u8>, String> {
    read_file(file, "check the path in --kubeconfig or $KUBECONFIG")
}

/// The environment variables and the service account directory, which tests can fake.
pub(crate) struct Environment<'a> {
    pub(crate) get: &'a dyn Fn(&str) -> Option<String>,
    pub(crate) service_account: PathBuf,
}

impl Environment<'_> {
    pub(crate) fn of_this_process() -> Environment<'static> {
        Environment { get: &|name| std::env::var(name).ok(), service_account: SERVICE_ACCOUNT.into() }
    }

    /// Returns the value of an environment variable, or `None` if it is unset or empty.
    pub(crate) fn get(&self, name: &str) -> Option<String> {
        (self.get)(name).filter(|value| !value.is_empty())
    }

    /// Whether this process runs in a pod that has the token of a service account.
    pub(crate) fn is_pod(&self) -> bool {
        self.get("KUBERNETES_SERVICE_HOST").is_some() && self.service_account.join("token").exists()
    }

    /// The namespace of the pod's service account; empty if it is not mounted.
    pub(crate) fn account_namespace(&self) -> String {
        let bytes = read_file(&self.service_account.join("namespace"), "").unwrap_or_default();
        String::from_utf8(bytes).unwrap_or_default().trim().to_owned()
    }
}

/// Parses the server's URL, which must have the form `http[s]://HOST[:PORT][/PATH]`.
fn checked_server(server: &str, location: &Location) -> Result<Uri, ConfigError> {
    let fix = "use https://HOST:PORT";
    let uri: Uri = server.parse().map_err(|_| location.error("it is not a URL", fix))?;
    if !matches!(uri.scheme_str(), Some("http" | "https")) {
        return Err(location.error("the URL does not begin with https:// or http://", fix));
    }
    if uri.host().is_none_or(str::is_empty) || uri.query().is_some() {
        return Err(location.error("the URL has no host, or it has a query", fix));
    }
    if server.contains('#') {
        return Err(location.error("the URL has a fragment (#)", fix));
    }
    if !has_valid_port(&uri) {
        return Err(location.error("the port must be a number from 1 to 65535", fix));
    }
    if uri.authority().is_some_and(|authority| authority.as_str().contains('@')) {
        return Err(location.error(
            "the URL contains a user name",
            "move it to the fields username and password of the user",
        ));
    }
    Ok(uri)
}

/// Whether `uri` has either no port or a valid one. For an invalid port, ureq would fall back to the scheme's default
/// port, and so could send the credentials to another server.
fn has_valid_port(uri: &Uri) -> bool {
    let authority = uri.authority().map(|authority| authority.as_str()).unwrap_or_default();
    let host_and_port = authority.rsplit('@').next().unwrap_or_default();
    // Skip past a bracketed IPv6 address, so that its colons are not mistaken for the port separator.
    let after_host = host_and_port.rsplit(']').next().unwrap_or_default();
    after_host.split_once(':').is_none_or(|(_, port)| port.parse::<u16>().is_ok_and(|port| port != 0))
}

/// Reads a configuration file of at most 4 MiB.
///
/// # Errors
///
/// Returns a message with the cause and advice if the file is unreadable or too large. `default_fix` is the advice for
/// errors that have no specific advice.
pub fn read_file(path: &Path, default_fix: &str) -> Result<Vec<u8>, String> {
    let failed = |error: io::Error| file_error(path, &error, default_fix);
    let file = std::fs::File::open(path).map_err(failed)?;
    let mut bytes = Vec::new();
    file.take(FILE_BYTES_MAX + 1).read_to_end(&mut bytes).map_err(failed)?;
    if bytes.len() as u64 > FILE_BYTES_MAX {
        return Err(format!(
            "it is larger than {} MiB; check that this is the right file",
            FILE_BYTES_MAX >> 20
        ));
    }
    Ok(bytes)
}

/// Describes a file error and how to fix it. `default_fix` is the advice for errors that have no specific advice.
pub fn file_error(path: &Path, error: &io::Error, default_fix: &str) -> String {
    // `~` and `$NAME` can arrive unexpanded, for example from a manifest or from `--flag=~/file`.
    let is_shell_syntax = |part: &str| part.starts_with('~') || part.starts_with('$');
    let is_unexpanded = path.iter().any(|part| part.to_str().is_some_and(is_shell_syntax));
    match error.kind() {
        io::ErrorKind::NotFound if is_unexpanded => {
            "no such file; ~ and $VARIABLES are not expanded here; write the full path".to_owned()
        }
        io::ErrorKind::NotFound => format!("no such file; {default_fix}"),
        io::ErrorKind::PermissionDenied => {
            "permission denied; change the file mode, or run as the owner of the file".to_owned()
        }
        io::ErrorKind::IsADirectory => "it is a directory; use a file in this directory".to_owned(),
        _ => format!("{error}; {default_fix}"),
    }
}

#[cfg(test)]
mod tests;
