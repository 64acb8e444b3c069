//! The cluster in which the scenarios run.

use std::path::{Path, PathBuf};
use std::time::Duration;

use gc_client::{Config, Method};
use serde_json::json;

use crate::e2e::existing::{self, PREFIX, Reservation};
use crate::e2e::kind::KindCluster;
use crate::support::api::Api;
use crate::support::collector::{Duty, Launcher, Program};
use crate::support::dirs::RunDir;
use crate::support::failure::{Failure, Result, ensure};
use crate::support::flags::{CollectorKind, E2e, Provider};
use crate::support::json::{ValueExt, is_ready};
use crate::support::kinds;
use crate::support::kubeconfig;
use crate::support::poll::{Poll, eventually_to};
use crate::support::rig::{self, DAEMON_ACCOUNT, RBAC, Rig};
use crate::support::ttl_kinds::TTL_CONFIG;

/// How long a cluster may take to become ready again. The kubelet waits up to five minutes before it restarts an API
/// server that has failed repeatedly.
const READY_DEADLINE: Duration = Duration::from_secs(6 * 60);
const READY_INTERVAL: Duration = Duration::from_secs(1);

/// A running cluster without a garbage collector. Dropping it removes everything that was created for the tests.
pub struct Cluster {
    /// A client with the permissions of an administrator.
    pub api: Api,
    /// The kubeconfig of an administrator.
    pub kubeconfig: PathBuf,
    /// The current context at the start. Programs get it as a flag, because a user may switch to another cluster while
    /// the tests run.
    pub context: String,
    /// The version of the API server, for example `v1.36.3`.
    pub version: String,
    backend: Backend,
}

enum Backend {
    Rig(Box<Rig>),
    Kind(KindCluster),
    Existing(Reservation),
}

/// Returns the provider that `flags` choose. Fails if they contradict each other.
pub fn provider(flags: &E2e) -> Result<Provider> {
    let implied = if flags.kubeconfig.is_some() { Provider::Kubeconfig } else { Provider::Rig };
    let (provider, servers) = (flags.provider.unwrap_or(implied), &flags.suite.servers);
    for (is_given, needed, error) in [
        (flags.kubeconfig.is_some(), Provider::Kubeconfig, "--kubeconfig needs --provider kubeconfig"),
        (flags.dry_run, Provider::Kind, "--dry-run needs --provider kind"),
        (flags.image.is_some(), Provider::Kind, "--image needs --provider kind"),
        (flags.pod_image.is_some(), Provider::Kind, "--pod-image needs --provider kind"),
        (flags.dist, Provider::Kind, "--dist needs --provider kind"),
        (servers.kubernetes.is_some(), Provider::Rig, "--kubernetes needs --provider rig"),
        (servers.storage.is_some(), Provider::Rig, "--storage needs --provider rig"),
        (!flags.row.is_empty(), Provider::Rig, "--row needs --provider rig"),
        (flags.collector == CollectorKind::Reference, Provider::Rig, "--collector needs --provider rig"),
    ] {
        ensure(!is_given || provider == needed, || error.into())?;
    }
    Ok(provider)
}

impl Cluster {
    /// Starts the rig.
    pub fn rig(flags: &E2e) -> Result<Cluster> {
        let more: &[rig::Program] = match flags.collector {
            CollectorKind::Daemon => &[],
            CollectorKind::Reference => &[rig::Program::KubeControllerManager],
        };
        let rig = Rig::start(rig::binaries_of(&flags.suite.servers, more)?)?;
        eprintln!("e2e: the servers' logs are in {}", rig.dir().display());
        Cluster::connect(&rig.admin_kubeconfig(), |_| Ok(Backend::Rig(Box::new(rig))))
    }

    /// Creates a cluster with kind, see [`KindCluster::create`], and applies `deploy/rbac.yaml`.
    pub fn kind(flags: &E2e, replaced: &[&str], is_kept: bool) -> Result<Cluster> {
        let kind = KindCluster::create(flags.image.as_deref(), replaced, is_kept)?;
        Cluster::connect(&kind.kubeconfig(), |api| {
            api.create_manifests(RBAC)?;
            api.create_namespace(PREFIX)?;
            Ok(Backend::Kind(kind))
        })
    }

    /// Connects to the cluster in the file `--kubeconfig`. Never falls back to the user's default cluster.
    pub fn existing(flags: &E2e) -> Result<Cluster> {
        let file = flags.kubeconfig.as_ref();
        let file = file.ok_or_else(|| Failure::new("--provider kubeconfig needs --kubeconfig FILE"))?;
        ensure(file.is_file(), || format!("--kubeconfig: {} is not a file", file.display()))?;
        Cluster::connect(file, |api| Reservation::new(api).map(Backend::Existing))
    }

    fn connect(kubeconfig: &Path, prepare: impl FnOnce(&Api) -> Result<Backend>) -> Result<Cluster> {
        let config = Config::load(Some(kubeconfig), None)?;
        let api = Api::connect(&config)?;
        let version = api.get("/version")?.unwrap_or_default()["gitVersion"].text().to_owned();
        eprintln!("e2e: Kubernetes {version} at {}", config.server());
        let (backend, context) = (prepare(&api)?, config.context().to_owned());
        Ok(Cluster { api, kubeconfig: kubeconfig.into(), context, version, backend })
    }

    /// Prepares the start of collectors, with their files in `dir`. Without `daemon`, the collector is the rig's
    /// kube-controller-manager. Fails if a collector must not start, see [`existing::check_is_idle`].
    pub fn launcher(&self, daemon: Option<PathBuf>, dir: &RunDir) -> Result<Launcher> {
        let program = match daemon {
            Some(daemon) => Program::Daemon(daemon),
            None => Program::Reference(self.as_rig()?.reference()),
        };
        let mut launcher = Launcher::new(program, self.daemon_kubeconfig(dir)?, dir.path());
        if self.is_existing() {
            let flags = ["--context", &self.context, "--leader-elect-resource-namespace", PREFIX];
            launcher.settings.add_flags(&flags);
        }
        if !matches!(self.backend, Backend::Rig(_)) {
            existing::check_is_idle(&self.api, &mut launcher)?;
        }
        // In an existing cluster, a TTL controller would delete other people's Jobs.
        if !self.is_existing() {
            launcher.settings.duty = Duty::Both(Some(dir.write("ttl-config.yaml", TTL_CONFIG)?));
        }
        Ok(launcher)
    }

    /// gc-daemon has only the permissions in `deploy/rbac.yaml`. An existing cluster is the exception, because its
    /// role `gc-daemon` would not belong to the tests.
    fn daemon_kubeconfig(&self, dir: &RunDir) -> Result<PathBuf> {
        match &self.backend {
            Backend::Rig(rig) => Ok(rig.daemon_kubeconfig()),
            Backend::Existing(_) => Ok(self.kubeconfig.clone()),
            Backend::Kind(_) => {
                let lifetime = json!({ "expirationSeconds": 24 * 60 * 60 });
                let token = self.api.create_token("kube-system", DAEMON_ACCOUNT, &lifetime)?;
                let file = dir.file("daemon.kubeconfig");
                let user = json!({ "token": token });
                kubeconfig::change(&self.kubeconfig, &file, |it| it["users"][0]["user"] = user)?;
                Ok(file)
            }
        }
    }

    /// Fails if the cluster is not the rig.
    pub fn as_rig(&self) -> Result<&Rig> {
        match &self.backend {
            Backend::Rig(rig) => Ok(rig),
            Backend::Kind(_) | Backend::Existing(_) => Err(Failure::new("this needs --provider rig")),
        }
    }

    /// Fails if kind has not created the cluster.
    pub fn as_kind(&self) -> Result<&KindCluster> {
        match &self.backend {
            Backend::Kind(kind) => Ok(kind),
            Backend::Rig(_) | Backend::Existing(_) => Err(Failure::new("this needs --provider kind")),
        }
    }

    /// Whether the cluster has a Node. The stand-in for kind has none.
    pub fn has_node(&self) -> Result<bool> {
        Ok(!self.api.list(&kinds::node().path("", ""))?.is_empty())
    }

    /// Fails unless the API server is ready, and in kind also the node.
    pub fn check_is_ready(&self) -> Result<()> {
        let answer = self.api.send(Method::GET, "/readyz", "*/*", "", b"")?;
        ensure(answer.code == 200, || {
            let text = String::from_utf8_lossy(&answer.body);
            let failed: Vec<&str> = text.lines().filter(|line| !line.starts_with("[+]")).collect();
            format!("GET /readyz: {}: {}", answer.code, failed.join("; "))
        })?;
        // The Nodes of other clusters are not those of the tests, or have no kubelet.
        if self.as_kind().is_err() {
            return Ok(());
        }
        self.api.list(&kinds::node().path("", ""))?.iter().try_for_each(|node| {
            ensure(is_ready(node), || format!("the node {} is not ready", node.meta("name")))
        })
    }

    /// Waits until [`Cluster::check_is_ready`] succeeds.
    pub fn wait_until_ready(&self) -> Result<()> {
        eventually_to(READY_INTERVAL, "the cluster is ready", READY_DEADLINE, || {
            Ok(Poll::done_if_ok(self.check_is_ready()))
        })
    }

    /// Whether the cluster existed before the tests.
    pub fn is_existing(&self) -> bool {
        matches!(self.backend, Backend::Existing(_))
    }

    /// The namespace of gc-daemon's Lease.
    pub fn lease_namespace(&self) -> &'static str {
        if self.is_existing() { PREFIX } else { "kube-system" }
    }

    /// Creates a namespace in which Pods can be created at once.
    pub fn create_namespace(&self, name: &str) -> Result<()> {
        self.api.create_namespace(name)?;
        if matches!(self.backend, Backend::Rig(_)) {
            return Ok(());
        }
        // The API server refuses Pods until this account exists. A controller may create it first.
        match self.api.create_bare(&kinds::service_account(), name, &json!({ "name": "default" })) {
            Err(failure) if !failure.is_conflict() => Err(failure),
            _ => Ok(()),
        }
    }

    /// Like dropping the cluster, but returns an error if something is left.
    pub fn remove(mut self) -> Result<()> {
        match &mut self.backend {
            Backend::Rig(_) => Ok(()),
            Backend::Kind(kind) => kind.remove(),
            Backend::Existing(reservation) => {
                eprintln!("e2e: removing the objects of the tests");
                reservation.remove()
            }
        }
    }
}
