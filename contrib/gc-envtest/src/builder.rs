//! Turns a kubeconfig and options into the configuration and the flags of gc-daemon.

use std::path::Path;
use std::time::Duration;

use gc_client::Config;
use gc_daemon::flags::Flags;

use crate::collector::Collector;
use crate::daemon::Setup;
use crate::error::Error;

/// If a resource cannot be listed, gc-daemon starts without it after 30 s. The timeout must be longer.
const READY_TIMEOUT: Duration = Duration::from_secs(60);

/// The controllers that a deletion needs to finish. An API server for tests has none of them.
const CONTROLLERS: &str = "--controllers=garbage-collector-controller,namespace-controller,\
    persistentvolumeclaim-protection-controller,persistentvolume-protection-controller";

/// There is only one API server, so the delay only has to be longer than a request that creates an object.
const DEFAULT_FLAGS: [&str; 3] =
    ["--namespace-finalize-delay=1s", "--leader-elect=false", "--metrics-bind-address=0"];

/// Flags that would have no effect, or would affect the whole process, each with the reason.
const REFUSED_FLAGS: [(&str, &str); 6] = [
    ("--kubeconfig", "the kubeconfig is the argument of `start`"),
    ("--context", "use `Builder::context`"),
    ("--metrics-bind-address", "the collector serves no pages over plain HTTP"),
    ("--config", "it would install a handler for SIGHUP; pass the flags themselves"),
    ("--exit-with-stdin", "the collector stops when it is dropped"),
    ("--ttl-list", "it is a command of the program gc-daemon"),
];

/// The options of a [`Collector`].
///
/// ```no_run
/// use gc_envtest::Builder;
///
/// let _collector = Builder::new().namespaces(["test-*"]).delete_nodeless_pods().start("envtest.kubeconfig")?;
/// # Ok::<(), gc_envtest::Error>(())
/// ```
#[derive(Clone, Debug, Default)]
#[must_use]
pub struct Builder {
    context: Option<String>,
    /// `None` means all namespaces.
    namespaces: Option<Vec<String>>,
    deletes_nodeless_pods: bool,
    flags: Vec<String>,
    ready_timeout: Option<Duration>,
}

impl Builder {
    /// The default options.
    pub fn new() -> Builder {
        Builder::default()
    }

    /// Uses this context of the kubeconfig instead of its `current-context`.
    pub fn context(mut self, name: impl Into<String>) -> Builder {
        self.context = Some(name.into());
        self
    }

    /// Changes only these namespaces and the objects in them, and no other cluster-scoped object. A name may end in
    /// `*`, as in `test-*`.
    pub fn namespaces(mut self, names: impl IntoIterator<Item: Into<String>>) -> Builder {
        self.namespaces.get_or_insert_default().extend(names.into_iter().map(Into::into));
        self
    }

    /// Also removes terminating pods whose Node does not exist. Without a kubelet, such a pod stays, and so does its
    /// namespace.
    pub fn delete_nodeless_pods(mut self) -> Builder {
        self.deletes_nodeless_pods = true;
        self
    }

    /// Adds flags of gc-daemon; `gc-daemon --help` lists them. `--controllers` replaces the default controllers.
    pub fn flags(mut self, flags: impl IntoIterator<Item: Into<String>>) -> Builder {
        self.flags.extend(flags.into_iter().map(Into::into));
        self
    }

    /// Sets how long the collector may take to list the objects, after the API server has first responded. The default
    /// is one minute.
    pub fn ready_timeout(mut self, timeout: Duration) -> Builder {
        self.ready_timeout = Some(timeout);
        self
    }

    /// Starts a collector for the API server in the file `kubeconfig`, and blocks until it is ready.
    ///
    /// # Errors
    ///
    /// The kubeconfig or an option is invalid, the API server cannot be reached or refuses the credentials, or the
    /// collector is not ready in time.
    pub fn start(&self, kubeconfig: impl AsRef<Path>) -> Result<Collector, Error> {
        let config = Config::load(Some(kubeconfig.as_ref()), self.context.as_deref());
        // The client's advice is for programs that have this flag and read this variable.
        let without_flag = |message: String| message.replace(" in --kubeconfig or $KUBECONFIG", "");
        self.start_with(config.map_err(|error| Error::Kubeconfig(without_flag(error.to_string())))?)
    }

    /// Like [`Builder::start`], but takes the contents of a kubeconfig. Relative paths in it are resolved against the
    /// working directory.
    ///
    /// # Errors
    ///
    /// As [`Builder::start`].
    pub fn start_from_bytes(&self, kubeconfig: impl AsRef<[u8]>) -> Result<Collector, Error> {
        let config = Config::from_kubeconfig_bytes(kubeconfig.as_ref(), self.context.as_deref());
        self.start_with(config.map_err(|error| Error::Kubeconfig(error.to_string()))?)
    }

    fn start_with(&self, config: Config) -> Result<Collector, Error> {
        let flags = self.parse_flags()?;
        // Each watch needs a file descriptor, and all collectors of the process share the limit.
        #[cfg(unix)]
        gc_controllers::open_files::raise_limit();
        let namespaces =
            self.namespaces.clone().filter(|_| !self.has_flag("--namespaces")).unwrap_or_default();
        Collector::start(Setup {
            namespaces,
            flags,
            config,
            ready_timeout: self.ready_timeout.unwrap_or(READY_TIMEOUT),
        })
    }

    fn has_flag(&self, name: &str) -> bool {
        self.flags.iter().any(|flag| flag.split('=').next() == Some(name))
    }

    fn parse_flags(&self) -> Result<Flags, Error> {
        if let Some((name, reason)) = REFUSED_FLAGS.into_iter().find(|(name, _)| self.has_flag(name)) {
            return Err(Error::Options(format!("{name}: not supported in a test: {reason}")));
        }
        if self.namespaces.as_ref().is_some_and(Vec::is_empty) {
            return Err(Error::Options(
                "`Builder::namespaces`: the list is empty; name at least one namespace".into(),
            ));
        }
        let namespaces = self.namespaces.as_ref().map(|names| format!("--namespaces={}", names.join(",")));
        let args = (["gc-daemon"].into_iter().chain(DEFAULT_FLAGS))
            .chain((!self.has_flag("--controllers")).then_some(CONTROLLERS))
            .chain(self.deletes_nodeless_pods.then_some("--controllers=nodeless-pod-controller"))
            .chain(namespaces.as_deref())
            .chain(self.flags.iter().map(String::as_str));
        let flags = Flags::from_args(args).map_err(|exit| Error::Options(exit.text))?;
        if flags.verbosity != 0 {
            return Err(Error::Options(
                "-v: not supported in a test: install a logger, and set its level".into(),
            ));
        }
        Ok(flags)
    }
}
