//! The address of the API server and the credentials for it.

use std::fmt;
use std::io::{self, Read};
use std::path::{Path, PathBuf};

use rustls::pki_types::ServerName;
use ureq::http::{HeaderName, HeaderValue, Uri};

use crate::auth::Auth;
use crate::kubeconfig;
use crate::proxy;
use crate::secret::Secret;
use crate::tls::Material;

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
    pub(crate) namespace: String,
    pub(crate) tls: TlsSettings,
    pub(crate) auth: Auth,
    /// The headers for impersonation.
    pub(crate) impersonate: Vec<(HeaderName, HeaderValue)>,
    /// The proxy's URL, which may contain a password, and the kubeconfig field or environment variable that set it.
    pub(crate) proxy: Option<(Secret, Location)>,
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
        Config::of(server, &uri, tls, Auth::None)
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

    /// The namespace of the context or of the pod; empty if none is set.
    pub fn namespace(&self) -> &str {
        &self.namespace
    }

    /// Creates a configuration after validating the URL `server`. The proxy, if any, comes from `environment`.
    pub(crate) fn new(
        server: &str,
        location: &Location,
        tls: TlsSettings,
        auth: Auth,
        environment: &Environment<'_>,
    ) -> Result<Config, ConfigError> {
        let uri = checked_server(server, location)?;
        let proxy = proxy::from_environment(environment, &uri);
        Ok(Config { proxy, ..Config::of(server, &uri, tls, auth) })
    }

    fn of(server: &str, uri: &Uri, tls: TlsSettings, auth: Auth) -> Config {
        Config {
            server: server.trim_end_matches('/').to_owned(),
            server_host: uri.host().unwrap_or_default().to_owned(),
            namespace: String::new(),
            tls: TlsSettings { is_plain: uri.scheme_str() != Some("https"), ..tls },
            auth,
            impersonate: Vec::new(),
            proxy: None,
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
        ureq::Proxy::new(text).map(Some).map_err(|_| error())
    }

    /// Checks everything that can be checked without a connection.
    fn checked(self) -> Result<Config, ConfigError> {
        crate::session::Session::new(&self, &crate::http::Options::default())?;
        if let (Auth::None, Some((certificate, _))) = (&self.auth, &self.tls.identity) {
            crate::tls::check_validity(&certificate.read()?)?;
        }
        Ok(self)
    }

    fn load_from(
        environment: &Environment<'_>,
        kubeconfig: Option<&Path>,
        context: Option<&str>,
    ) -> Result<Config, ConfigError> {
        let list = environment.get("KUBECONFIG").unwrap_or_default();
        let (value, location) = match kubeconfig {
            Some(path) => (path.to_string_lossy(), Location::new("the command line", "--kubeconfig")),
            None => (list.as_str().into(), Location::new("the environment", "$KUBECONFIG")),
        };
        kubeconfig::refuse_contents(
            &value,
            &location,
            "write the contents to a file, and use the path of this file",
        )?;
        let mut files: Vec<PathBuf> = match kubeconfig {
            Some(path) => vec![path.to_owned()],
            None => std::env::split_paths(&list).filter(|path| !path.as_os_str().is_empty()).collect(),
        };
        if files.is_empty() {
            let has_token = environment.service_account.join("token").exists();
            if context.is_none() && has_token && environment.get("KUBERNETES_SERVICE_HOST").is_some() {
                return Config::in_cluster_from(environment);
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
        let read = |file: &Path| read_file(file, "check the path in --kubeconfig or $KUBECONFIG");
        kubeconfig::load(environment, &files, context, read)?.checked()
    }

    fn in_cluster_from(environment: &Environment<'_>) -> Result<Config, ConfigError> {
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
        let namespace = read_file(&environment.service_account.join("namespace"), "").ok();
        let namespace = namespace.and_then(|bytes| String::from_utf8(bytes).ok()).unwrap_or_default();
        let location = Location::new("in-cluster configuration", "$KUBERNETES_SERVICE_HOST");
        // Ignore the pod's proxy variables, which are not meant for the API server's in-cluster address.
        let direct = Environment { get: &|_| None, service_account: environment.service_account.clone() };
        let config = Config::new(&format!("https://{host}:{port}"), &location, tls, auth, &direct)?;
        Config { namespace: namespace.trim().to_owned(), ..config }.checked()
    }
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
mod tests {
    use expect_test::expect;
    use hashbrown::HashMap;

    use super::*;

    /// A temporary directory and fake environment variables for one test.
    struct World {
        root: PathBuf,
        variables: HashMap<&'static str, String>,
    }

    impl World {
        fn new(name: &str) -> World {
            let root = std::env::temp_dir().join(format!("gc-client-{name}-{}", std::process::id()));
            std::fs::create_dir_all(&root).unwrap();
            World { root, variables: HashMap::new() }
        }

        fn write(&self, name: &str, text: &str) -> PathBuf {
            let path = self.root.join(name);
            std::fs::create_dir_all(path.parent().unwrap()).unwrap();
            std::fs::write(&path, text).unwrap();
            path
        }

        fn set(&mut self, name: &'static str, value: &str) {
            self.variables.insert(name, value.replace("ROOT", &self.root.display().to_string()));
        }

        fn load(&self, kubeconfig: Option<&Path>, context: Option<&str>) -> Result<Config, ConfigError> {
            let get = |name: &str| self.variables.get(name).cloned();
            let environment = Environment { get: &get, service_account: self.root.join("account") };
            Config::load_from(&environment, kubeconfig, context)
        }

        /// Loads the configuration, and returns its server, namespace and credential, or the error.
        fn found(&self, kubeconfig: Option<&Path>, context: Option<&str>) -> String {
            let found = match self.load(kubeconfig, context) {
                Ok(config) => {
                    let credential = config.auth.read().unwrap().authorization.unwrap_or_default();
                    format!("{} {:?} {}", config.server(), config.namespace(), credential.reveal_str())
                }
                Err(error) => error.to_string(),
            };
            found.replace(&self.root.display().to_string(), "ROOT")
        }
    }

    impl Drop for World {
        fn drop(&mut self) {
            let _ = std::fs::remove_dir_all(&self.root);
        }
    }

    /// A kubeconfig with one context, cluster and user, all called `name`.
    fn kubeconfig(name: &str, host: &str, token: &str) -> String {
        format!(
            "current-context: {name}\ncontexts: [{{name: {name}, context: {{cluster: {name}, user: {name}, namespace: {name}}}}}]\n\
             clusters: [{{name: {name}, cluster: {{server: 'http://{host}'}}}}]\nusers: [{{name: {name}, user: {token}}}]\n"
        )
    }

    fn authority() -> String {
        let mut params = rcgen::CertificateParams::default();
        params.is_ca = rcgen::IsCa::Ca(rcgen::BasicConstraints::Unconstrained);
        params.self_signed(&rcgen::KeyPair::generate().unwrap()).unwrap().pem()
    }

    #[test]
    fn r1_configuration_sources_have_an_order() {
        let mut world = World::new("order");
        expect!["found no kubeconfig: $KUBECONFIG is not set, ~/.kube/config does not exist, and this is not a pod with a service account; set --kubeconfig FILE"]
            .assert_eq(&world.found(None, None));

        world.write("home/.kube/config", &kubeconfig("home", "home", "{token: t1}"));
        world.set("USERPROFILE", "ROOT/home");
        assert_eq!(world.found(None, None), r#"http://home "home" Bearer t1"#);
        world.set("HOME", "ROOT/home");
        assert_eq!(world.found(None, None), r#"http://home "home" Bearer t1"#);

        world.write("account/token", "t2\n");
        world.write("account/ca.crt", &authority());
        world.write("account/namespace", "kube-system");
        world.set("KUBERNETES_SERVICE_PORT", "443");
        assert_eq!(world.found(None, None), r#"http://home "home" Bearer t1"#);
        world.set("KUBERNETES_SERVICE_HOST", "fd00::1");
        assert_eq!(world.found(None, None), r#"https://[fd00::1]:443 "kube-system" Bearer t2"#);
        assert_eq!(world.found(None, Some("home")), r#"http://home "home" Bearer t1"#);
        world.set("HOME", "ROOT/missing");
        expect!["found no kubeconfig: $KUBECONFIG is not set, ~/.kube/config does not exist, and --context needs one; set --kubeconfig FILE"]
            .assert_eq(&world.found(None, Some("home")));

        world.write("named", &kubeconfig("named", "named", "{token: t3}"));
        world.set("KUBECONFIG", "ROOT/named");
        assert_eq!(world.found(None, None), r#"http://named "named" Bearer t3"#);

        let explicit = world.write("explicit", &kubeconfig("explicit", "explicit", "{token: t4}"));
        assert_eq!(world.found(Some(&explicit), None), r#"http://explicit "explicit" Bearer t4"#);
    }

    #[test]
    fn r1_several_files_are_merged_and_the_first_wins() {
        let mut world = World::new("merge");
        world.write("one/config", &kubeconfig("a", "one", "{tokenFile: token}"));
        world.write("one/token", "of one");
        world.write("two", &kubeconfig("b", "two", "{token: t2}"));
        world.write("three", &kubeconfig("a", "three", "{token: t3}"));
        world.set("KUBECONFIG", "ROOT/missing:ROOT/one/config::ROOT/two:ROOT/three");
        assert_eq!(world.found(None, None), r#"http://one "a" Bearer of one"#);
        assert_eq!(world.found(None, Some("b")), r#"http://two "b" Bearer t2"#);
        expect![[r#"ROOT/missing, ROOT/one/config, ROOT/two, ROOT/three: --context: there is no context "c"; the file defines the contexts a, b"#]]
            .assert_eq(&world.found(None, Some("c")));
    }

    #[test]
    fn r7_kubeconfig_variable_with_only_missing_files() {
        let mut world = World::new("only-missing");
        world.set("KUBECONFIG", "ROOT/a:ROOT/b");
        expect!["ROOT/a, ROOT/b: none of these files exists; correct $KUBECONFIG, or set --kubeconfig FILE"]
            .assert_eq(&world.found(None, None));
        world.set("KUBECONFIG", "ROOT/a");
        expect!["ROOT/a: no such file; check the path in --kubeconfig or $KUBECONFIG"]
            .assert_eq(&world.found(None, None));
    }

    #[test]
    fn r7_kubeconfig_given_as_path_is_not_shown() {
        use base64::Engine;

        let mut world = World::new("contents");
        let yaml = format!("apiVersion: v1\n{}", kubeconfig("a", "a", "{token: s3cr3t}"));
        let json = r#"{"users":[{"user":{"token":"s3cr3t"}}]}"#;
        let encoded = |text: &str| base64::prelude::BASE64_STANDARD.encode(text);
        for contents in [&yaml, &yaml.replace('\n', " "), json, &encoded(&yaml), &encoded(json)] {
            world.set("KUBECONFIG", contents);
            expect!["the environment: $KUBECONFIG: it has the contents of a file instead of its path; write the contents to a file, and use the path of this file"]
                .assert_eq(&world.found(None, None));
            expect!["the command line: --kubeconfig: it has the contents of a file instead of its path; write the contents to a file, and use the path of this file"]
                .assert_eq(&world.found(Some(Path::new(contents)), None));
        }
    }

    #[test]
    fn r7_incomplete_service_account_is_explained() {
        let mut world = World::new("pod");
        world.set("KUBERNETES_SERVICE_HOST", "10.0.0.1");
        world.write("account/token", "t");
        expect!["in-cluster configuration: $KUBERNETES_SERVICE_PORT: it is not set; it is set in every pod; outside of a cluster, set --kubeconfig FILE"]
            .assert_eq(&world.found(None, None));
        world.set("KUBERNETES_SERVICE_PORT", "443");
        expect!["the pod's service account: ca.crt: ROOT/account/ca.crt: no such file; check the path"]
            .assert_eq(&world.found(None, None));
        world.write("account/ca.crt", "nonsense");
        expect!["the pod's service account: ca.crt: it contains no certificate; use certificates in PEM, which begin with -----BEGIN CERTIFICATE-----"].assert_eq(&world.found(None, None));
        world.write("account/ca.crt", &authority());
        world.write("account/token", "");
        expect!["the pod's service account: token: ROOT/account/token is empty; write a token to this file"]
            .assert_eq(&world.found(None, None));
    }

    #[test]
    fn r1_proxy_variables_do_not_apply_in_cluster() {
        let mut world = World::new("proxy");
        world.set("HTTPS_PROXY", "http://proxy:3128");
        world.set("HTTP_PROXY", "http://proxy:3128");
        let file = world.write("config", &kubeconfig("a", "prod.example", "{}"));
        let proxy = |config: Config| config.proxy().unwrap().map(|proxy| proxy.host().to_owned());
        assert_eq!(proxy(world.load(Some(&file), None).unwrap()), Some("proxy".into()));
        let location = world.load(Some(&file), None).unwrap().proxy_place();
        assert_eq!(location.as_deref(), Some("proxy:3128 (the environment: $HTTP_PROXY)"));
        world.set("NO_PROXY", "example");
        assert_eq!(proxy(world.load(Some(&file), None).unwrap()), None);
        world.write("account/token", "t");
        world.write("account/ca.crt", &authority());
        world.set("KUBERNETES_SERVICE_HOST", "10.0.0.1");
        world.set("KUBERNETES_SERVICE_PORT", "443");
        world.set("NO_PROXY", "");
        assert_eq!(proxy(world.load(None, None).unwrap()), None);
    }
}
