//! kubectl's global flags, which select the cluster, the user and the namespace.

use std::ffi::OsString;
use std::io::Write;
use std::path::PathBuf;
use std::time::Duration;

use clap::Args;
use clap::builder::{OsStringValueParser, TypedValueParser};
use gc_api::parse_boolean;
use gc_client::{Config, KubectlFlags};
use gc_print::Renderer;
use log::{Level, LevelFilter};

use crate::args::values::{OptionalValue, parse_timeout};
use crate::output::failure::Failure;
use crate::output::text::printable;

/// The verbosity from which kubectl logs each request.
const REQUEST_VERBOSITY: u32 = 6;

/// The flags that select the cluster and the namespaces. As with kubectl, an empty value means that a flag is not set.
#[derive(Clone, Args)]
pub(crate) struct Connection {
    /// The kubeconfig file. Without it, $KUBECONFIG or ~/.kube/config is used, as with kubectl.
    #[arg(long, global = true, value_name = "FILE", value_parser = path_parser())]
    kubeconfig: Option<PathBuf>,

    /// The context in the kubeconfig.
    #[arg(long, global = true, value_name = "NAME")]
    context: Option<String>,

    /// The namespace. Without it, stuck, orphans, lint, jobs, held and deleted search all namespaces, and so does undo
    /// unless you give it a type, labels, files or a release. Otherwise, the namespace of the context is used.
    #[arg(short, long, global = true, value_name = "NAME")]
    pub(crate) namespace: Option<String>,

    /// Search all namespaces. Where that is the default, a search without this flag falls back to the namespace of the
    /// context if you may not list all.
    #[arg(short = 'A', long, global = true, value_name = "BOOL")]
    #[arg(value_parser = parse_boolean, optional_value = "true")]
    pub(crate) all_namespaces: bool,

    /// The namespace of gc-daemon. Without it, kube-system is searched first, and then all namespaces.
    #[arg(long, global = true, value_name = "NAME")]
    pub(crate) daemon_namespace: Option<String>,

    /// The name of gc-daemon's Lease, if there are several or you may not list Leases.
    #[arg(long, global = true, value_name = "NAME")]
    pub(crate) daemon_lease: Option<String>,

    // The help leaves out the following flags, as kubectl's does. `kubectl options` describes them.
    #[arg(long, global = true, hide = true, value_name = "FILE", value_parser = path_parser())]
    kuberc: Option<PathBuf>,
    #[arg(long, global = true, hide = true, value_name = "NAME")]
    cluster: Option<String>,
    #[arg(long, global = true, hide = true, value_name = "NAME")]
    user: Option<String>,
    #[arg(short, long, global = true, hide = true, value_name = "URL")]
    server: Option<String>,
    #[arg(long, global = true, hide = true, value_name = "NAME")]
    tls_server_name: Option<String>,
    #[arg(long, global = true, hide = true, value_name = "URL")]
    proxy_url: Option<String>,
    #[arg(long, global = true, hide = true, value_name = "FILE")]
    certificate_authority: Option<String>,
    #[arg(long, global = true, hide = true, value_parser = parse_boolean, optional_value = "true")]
    insecure_skip_tls_verify: bool,
    #[arg(long, global = true, hide = true, value_name = "FILE")]
    client_certificate: Option<String>,
    #[arg(long, global = true, hide = true, value_name = "FILE")]
    client_key: Option<String>,
    #[arg(long, global = true, hide = true, allow_hyphen_values = true)]
    token: Option<String>,
    #[arg(long, global = true, hide = true)]
    username: Option<String>,
    #[arg(long, global = true, hide = true, allow_hyphen_values = true)]
    password: Option<String>,
    #[arg(long = "as", global = true, hide = true, value_name = "USER")]
    as_user: Option<String>,
    #[arg(long, global = true, hide = true, value_name = "UID")]
    as_uid: Option<String>,
    #[arg(long, global = true, hide = true, value_name = "GROUP")]
    as_group: Vec<String>,
    #[arg(long, global = true, hide = true, value_name = "KEY=VALUE", value_parser = parse_pair)]
    as_user_extra: Vec<(String, String)>,
    #[arg(long, global = true, hide = true, value_name = "TIME", value_parser = parse_request_timeout)]
    request_timeout: Option<Duration>,
    #[arg(long, global = true, hide = true, value_parser = parse_boolean, optional_value = "true")]
    disable_compression: bool,
    #[arg(short = 'v', long = "v", global = true, hide = true, value_name = "LEVEL")]
    pub(crate) verbosity: Option<u32>,
    #[arg(long, global = true, hide = true, value_parser = parse_boolean, optional_value = "true")]
    pub(crate) warnings_as_errors: bool,

    // The following flags concern kubectl's own cache, log, profiler and version. They have no effect.
    #[arg(long, global = true, hide = true)]
    cache_dir: Option<OsString>,
    #[arg(long, global = true, hide = true)]
    log_flush_frequency: Option<String>,
    #[arg(long, global = true, hide = true)]
    vmodule: Option<String>,
    #[arg(long, global = true, hide = true)]
    profile: Option<String>,
    #[arg(long, global = true, hide = true)]
    profile_output: Option<OsString>,
    #[arg(long, global = true, hide = true, value_parser = parse_boolean, optional_value = "true")]
    match_server_version: bool,

    /// Keeps exec plugins from asking the user, during shell completion.
    #[arg(skip)]
    pub(crate) never_prompt: bool,
}

impl Connection {
    /// Drops a namespace that kubectl would not use: an empty one, and one beside `-A`.
    pub(crate) fn drop_unused_namespace(&mut self) {
        self.namespace.take_if(|namespace| namespace.is_empty() || self.all_namespaces);
    }

    /// The same, for commands that are pasted into another terminal: it has another directory, and maybe another
    /// `$KUBECONFIG` whose contexts have the same names. No flag can name several files, so these are left out.
    pub(crate) fn pinned(&self, context: &str) -> Connection {
        let of_environment = std::env::var_os("KUBECONFIG").map(PathBuf::from).filter(|it| it.is_file());
        let given = self.kubeconfig.clone().filter(|it| !it.as_os_str().is_empty());
        let kubeconfig = given.or(of_environment).map(|file| std::path::absolute(&file).unwrap_or(file));
        Connection { kubeconfig, context: Some(context.into()), ..self.clone() }
    }

    /// Finds the server and the credentials that kubectl would use.
    pub(crate) fn config(&self) -> Result<Config, Failure> {
        let text = |value: &Option<String>| value.clone().unwrap_or_default();
        let mut flags = KubectlFlags::default();
        flags.kubeconfig = self.kubeconfig.clone().unwrap_or_default();
        flags.kuberc = self.kuberc.clone().unwrap_or_default();
        flags.context = text(&self.context);
        flags.cluster = text(&self.cluster);
        flags.user = text(&self.user);
        flags.server = text(&self.server);
        flags.tls_server_name = text(&self.tls_server_name);
        flags.proxy_url = text(&self.proxy_url);
        flags.certificate_authority = text(&self.certificate_authority);
        flags.insecure_skip_tls_verify = self.insecure_skip_tls_verify;
        flags.client_certificate = text(&self.client_certificate);
        flags.client_key = text(&self.client_key);
        flags.token = text(&self.token);
        flags.username = text(&self.username);
        flags.password = text(&self.password);
        flags.as_user = text(&self.as_user);
        flags.as_uid = text(&self.as_uid);
        flags.as_groups.clone_from(&self.as_group);
        flags.as_user_extra.clone_from(&self.as_user_extra);
        flags.request_timeout = self.request_timeout.unwrap_or_default();
        flags.disable_compression = self.disable_compression;
        flags.never_prompt = self.never_prompt;
        let config = Config::load_like_kubectl(&flags).map_err(Failure::of)?;
        log::info!("using {}", self.describe(&config));
        Ok(config)
    }

    /// Says where requests go, for example `context prod, server https://prod.example:6443`.
    pub(crate) fn describe(&self, config: &Config) -> String {
        let context = if config.context().is_empty() {
            "no context".to_owned()
        } else {
            format!("context {}", config.context())
        };
        let user = self.as_user.iter().filter(|it| !it.is_empty()).map(|user| format!(", as {user}"));
        format!("{context}, server {}{}", config.server(), user.collect::<String>())
    }

    /// Adds the flags that send a printed command to the same cluster. They contain no secrets.
    pub(crate) fn select_cluster(&self, mut renderer: Renderer) -> Renderer {
        let kubeconfig = self.kubeconfig.as_ref().map(|file| file.display().to_string());
        let flags = [
            ("kubeconfig", &kubeconfig),
            ("context", &self.context),
            ("cluster", &self.cluster),
            ("server", &self.server),
        ];
        for (name, value) in flags {
            renderer = renderer.with_flag(name, value.as_deref().unwrap_or_default());
        }
        renderer
    }

    /// The values of `--daemon-namespace` and `--daemon-lease`. Each is empty if it is not given.
    pub(crate) fn daemon_place(&self) -> (&str, &str) {
        (
            self.daemon_namespace.as_deref().unwrap_or_default(),
            self.daemon_lease.as_deref().unwrap_or_default(),
        )
    }

    /// The environment that makes Helm use the same server and credentials. Fails with the name of a flag for which
    /// Helm has nothing.
    pub(crate) fn helm_environment(&self) -> Result<Vec<(&'static str, OsString)>, &'static str> {
        let is_set = |value: &Option<String>| value.as_ref().is_some_and(|value| !value.is_empty());
        let unsupported = [
            ("--cluster", is_set(&self.cluster)),
            ("--user", is_set(&self.user)),
            ("--proxy-url", is_set(&self.proxy_url)),
            ("--client-certificate", is_set(&self.client_certificate)),
            ("--client-key", is_set(&self.client_key)),
            ("--username", is_set(&self.username)),
            ("--password", is_set(&self.password)),
            ("--as-uid", is_set(&self.as_uid)),
            ("--as-user-extra", !self.as_user_extra.is_empty()),
        ];
        if let Some((flag, _)) = unsupported.into_iter().find(|(_, is_given)| *is_given) {
            return Err(flag);
        }
        // An empty value overrides what the user's environment has.
        let text = |value: &Option<String>| OsString::from(value.clone().unwrap_or_default());
        let mut variables = vec![
            ("HELM_KUBECONTEXT", text(&self.context)),
            ("HELM_KUBEAPISERVER", text(&self.server)),
            ("HELM_KUBETLS_SERVER_NAME", text(&self.tls_server_name)),
            ("HELM_KUBECAFILE", text(&self.certificate_authority)),
            ("HELM_KUBEINSECURE_SKIP_TLS_VERIFY", self.insecure_skip_tls_verify.to_string().into()),
            ("HELM_KUBETOKEN", text(&self.token)),
            ("HELM_KUBEASUSER", text(&self.as_user)),
            ("HELM_KUBEASGROUPS", self.as_group.join(",").into()),
        ];
        let kubeconfig = self.kubeconfig.iter().filter(|file| !file.as_os_str().is_empty());
        variables.extend(kubeconfig.map(|file| ("KUBECONFIG", file.into())));
        Ok(variables)
    }

    /// Sends the client's warnings to standard error, and more of its log with `-v`.
    pub(crate) fn start_log(&self) {
        let level = match self.verbosity.unwrap_or_default() {
            0 | 1 => LevelFilter::Warn,
            2..REQUEST_VERBOSITY => LevelFilter::Debug,
            REQUEST_VERBOSITY.. => LevelFilter::Trace,
        };
        let mut logger = env_logger::Builder::new();
        // Only our own crates: the log of ureq would show the bytes of requests, and with them the token.
        logger
            .filter_level(LevelFilter::Off)
            .filter_module("gc_client", level)
            .filter_module("gc_cli", level);
        logger.format(|out, record| {
            let prefix = if record.level() <= Level::Warn { "Warning: " } else { "" };
            writeln!(out, "{prefix}{}", printable(&record.args().to_string()))
        });
        // A program that calls `run` may have a logger already, and keeps it.
        let _ = logger.try_init();
    }
}

/// Unlike clap's parser for paths, this one accepts an empty value.
fn path_parser() -> impl TypedValueParser<Value = PathBuf> {
    OsStringValueParser::new().map(PathBuf::from)
}

fn parse_pair(text: &str) -> Result<(String, String), &'static str> {
    let (key, value) = text.split_once('=').ok_or("must have the form KEY=VALUE")?;
    Ok((key.to_owned(), value.to_owned()))
}

/// Parses a duration, or a number of seconds. Zero and the empty text mean no limit.
fn parse_request_timeout(text: &str) -> Result<Duration, &'static str> {
    let seconds = if text.is_empty() { Some(0) } else { text.parse::<u32>().ok() };
    let timeout = seconds.map(|seconds| Duration::from_secs(seconds.into())).or(parse_timeout(text).ok());
    // Much longer times would overflow the clock.
    let timeout = timeout.map(|it| it.min(Duration::from_secs(u32::MAX.into())));
    timeout.ok_or("must be a duration such as 30s or 5m, or a number of seconds")
}
