//! The address of the API server and the credentials for it.

use std::time::Duration;

use ureq::http::{HeaderName, HeaderValue, Uri};

use crate::login::auth::Auth;
use crate::settings::environment::Environment;
use crate::settings::error::{ConfigError, Location};
use crate::settings::proxy;
use crate::settings::secret::Secret;
use crate::tls::pem::{Pem, TlsSettings};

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
    watched_namespace: String,
    /// The time limit for a whole request, except a watch.
    pub(crate) request_timeout: Option<Duration>,
}

impl Config {
    /// Creates a configuration without credentials for the URL `server`, for example `http://127.0.0.1:8001`.
    pub fn plain(server: &str) -> Config {
        let uri = server.parse::<Uri>().unwrap_or_default();
        let location = Location::new(server, "server");
        let tls = TlsSettings { cluster_location: location, ..TlsSettings::default() };
        Config::of(server, &uri, tls)
    }

    /// Makes each [`Reflector`](crate::Reflector) read only one namespace. This is for an observer with the permissions of a
    /// tenant: a garbage collector that writes has to see all dependents.
    #[must_use]
    pub fn watching_only(self, namespace: &str) -> Config {
        Config { watched_namespace: namespace.into(), ..self }
    }

    /// The namespace of [`Config::watching_only`]. Empty for all.
    pub fn watched_namespace(&self) -> &str {
        &self.watched_namespace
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
            watched_namespace: String::new(),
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
