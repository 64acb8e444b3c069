//! The *rig*: a real API server on the loopback interface. It consists of kube-apiserver with etcd or kine, and
//! kube-controller-manager where a test needs it.
//!
//! The rig itself starts no garbage collector, scheduler, kubelet or namespace controller. A deleted namespace
//! therefore stays `Terminating`, unless a test starts a namespace controller.

mod audit;
mod build;
mod controllers;
mod provisioner;

use std::fs;
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::time::Duration;

use crate::support::api::Api;
use crate::support::collector::Reference;
use crate::support::dirs::{self, RunDir};
use crate::support::failure::{Doing, Result};
use crate::support::kubeconfig;
use crate::support::net::ReservedPort;
use crate::support::poll::{Poll, eventually};
use crate::support::process::{Process, tied};

pub use audit::{Audit, Delete};
pub use build::{
    Binaries, DEFAULT_RELEASE, Program, Servers, Storage, binaries, binaries_of, minor_version, queue,
};
pub use controllers::start_controllers;
pub use provisioner::{start_provisioner, start_snapshot_controller};

/// The permissions of gc-daemon.
pub const RBAC: &str = include_str!("../../../../../deploy/rbac.yaml");

/// An audit policy that records each deletion with its body, which contains the preconditions.
const AUDIT_POLICY: &str = r#"{
    "apiVersion": "audit.k8s.io/v1",
    "kind": "Policy",
    "omitStages": ["RequestReceived"],
    "rules": [{ "level": "Request", "verbs": ["delete", "deletecollection"] }, { "level": "None" }]
}"#;

/// The name of the service account in `deploy/rbac.yaml`, and of its roles.
pub const DAEMON_ACCOUNT: &str = "gc-daemon-node";
/// The user name of [`DAEMON_ACCOUNT`].
pub const DAEMON_USER: &str = "system:serviceaccount:kube-system:gc-daemon-node";

/// How long kube-apiserver may take to become ready. It needs 3 s on two idle cores, but longer while builds are
/// running.
const READY_DEADLINE: Duration = Duration::from_secs(90);

/// Optional settings for kube-apiserver.
#[derive(Default)]
pub struct Extras {
    /// The audit policy, as JSON. The default records each deletion with its body.
    pub audit_policy: Option<&'static str>,
    /// Additional flags for kube-apiserver.
    pub apiserver_flags: Vec<String>,
    /// The CA that clients must trust, if `apiserver_flags` sets a custom serving certificate.
    pub authority: Option<PathBuf>,
    /// Additional users, as lines of kube-apiserver's token file.
    pub users: String,
    /// Whether a Pod needs an existing service account, as in a real cluster. Only a controller creates the default one.
    pub requires_service_accounts: bool,
}

/// A running API server. Dropping it kills the servers and removes their files.
///
/// Fields are dropped in declaration order, so kube-apiserver stops before etcd, and the files are removed last.
pub struct Rig {
    api: Api,
    pub apiserver: Process,
    /// The process of etcd, or of kine where it replaces etcd.
    pub etcd: Process,
    config: ServerConfig,
}

/// The programs, ports and files with which the servers start.
struct ServerConfig {
    binaries: Binaries,
    extras: Extras,
    etcd_port: ReservedPort,
    etcd_peer_port: ReservedPort,
    apiserver_port: ReservedPort,
    dir: RunDir,
}

impl Rig {
    /// Starts the storage and kube-apiserver on free ports, waits until they are ready, and applies `deploy/rbac.yaml`.
    pub fn start(binaries: Binaries) -> Result<Rig> {
        Rig::start_with(binaries, Extras::default())
    }

    /// Like `start`, with the options in `extras`.
    pub fn start_with(binaries: Binaries, extras: Extras) -> Result<Rig> {
        let config = ServerConfig {
            binaries,
            extras,
            etcd_port: ReservedPort::new()?,
            etcd_peer_port: ReservedPort::new()?,
            apiserver_port: ReservedPort::new()?,
            dir: RunDir::new("gc-rig")?,
        };
        let (api, apiserver, etcd) = config.start_servers().map_err(|failure| {
            dirs::keep();
            failure.context("the API server did not start")
        })?;
        Ok(Rig { api, apiserver, etcd, config })
    }

    /// A client with the permissions of an administrator.
    pub fn api(&self) -> &Api {
        &self.api
    }

    /// Kills kube-apiserver if it runs, and starts it again. Does not wait until it is ready.
    pub fn restart_apiserver(&mut self) -> Result<()> {
        self.apiserver.kill();
        self.apiserver = self.config.start_first_apiserver()?;
        Ok(())
    }

    /// Waits until a restarted API server is ready.
    pub fn wait_until_ready(&mut self, deadline: Duration) -> Result<()> {
        eventually("the API server is ready again", deadline, || {
            self.apiserver.check_alive()?;
            Ok(Poll::done_if_ok(self.api.text("/readyz")))
        })
    }

    /// Starts a second kube-apiserver with the same users and the same certificate. Does not wait until it is ready.
    /// `etcd` is either [`Rig::etcd_address`] or the address of a proxy in front of etcd.
    pub fn start_replica(&self, etcd: SocketAddr) -> Result<Replica> {
        let port = ReservedPort::new()?;
        let process = self.config.start_apiserver("replica", "replica-audit.log", etcd, port.number)?;
        let api =
            Api::load(&self.config.write_kubeconfig("replica-admin.kubeconfig", "admin", port.number)?)?;
        Ok(Replica { process, api, _port: port })
    }

    /// The address on which etcd listens for clients.
    pub fn etcd_address(&self) -> SocketAddr {
        self.config.etcd_port.address()
    }

    /// Starts etcd or kine again after it was killed, with the existing data. Does not wait until it is ready.
    pub fn restart_etcd(&mut self) -> Result<()> {
        self.etcd = self.config.start_storage()?;
        Ok(())
    }

    /// The address that kube-apiserver listens on.
    pub fn address(&self) -> SocketAddr {
        self.config.apiserver_port.address()
    }

    /// The kubeconfig of an administrator.
    pub fn admin_kubeconfig(&self) -> PathBuf {
        self.config.dir.file("admin.kubeconfig")
    }

    /// The kubeconfig of gc-daemon, which has only the permissions in `deploy/rbac.yaml`.
    pub fn daemon_kubeconfig(&self) -> PathBuf {
        self.config.dir.file("daemon.kubeconfig")
    }

    /// The Kubernetes release and the storage backend that this rig runs.
    pub fn binaries(&self) -> &Binaries {
        &self.config.binaries
    }

    /// The directory with logs, data and kubeconfigs.
    pub fn dir(&self) -> &Path {
        self.config.dir.path()
    }

    /// The path of kube-apiserver's audit log, which [`Audit`] reads.
    pub fn audit_log(&self) -> PathBuf {
        self.config.dir.file("audit.log")
    }

    /// The files that kube-controller-manager needs to run with this server.
    pub fn reference(&self) -> Reference {
        let certificates = self.config.dir.file("certificates");
        Reference {
            binary: self.config.binaries.path(Program::KubeControllerManager),
            certificate: certificates.join("apiserver.crt"),
            private_key: certificates.join("apiserver.key"),
            admin_kubeconfig: self.admin_kubeconfig(),
        }
    }

    /// The PEM file with the key that signs service account tokens. kube-controller-manager needs it to issue tokens.
    pub fn service_account_key(&self) -> PathBuf {
        self.config.dir.file("service-account.key")
    }
}

/// A second kube-apiserver. Drop it before its [`Rig`].
pub struct Replica {
    pub process: Process,
    /// A client with the permissions of an administrator.
    pub api: Api,
    _port: ReservedPort,
}

impl ServerConfig {
    /// Returns an administrator's client, the kube-apiserver process, and the etcd or kine process.
    fn start_servers(&self) -> Result<(Api, Process, Process)> {
        self.write_files()?;
        let etcd = self.start_storage()?;
        let mut apiserver = self.start_first_apiserver()?;
        for user in ["admin", "daemon"] {
            self.write_kubeconfig(&format!("{user}.kubeconfig"), user, self.apiserver_port.number)?;
        }
        Ok((self.wait_until_ready(&mut apiserver)?, apiserver, etcd))
    }

    /// Writes the files that kube-apiserver needs to start.
    fn write_files(&self) -> Result<()> {
        let [admin, daemon] = [self.token("admin"), self.token("daemon")];
        let tokens = format!(
            "{admin},admin,admin,system:masters\n\
             {daemon},{DAEMON_USER},gc-daemon,\"system:serviceaccounts,system:serviceaccounts:kube-system\"\n"
        );
        self.dir.write("tokens.csv", &(tokens + &self.extras.users))?;
        let key = rcgen::KeyPair::generate().doing(|| "cannot generate the service-account key".into())?;
        self.dir.write("service-account.key", &key.serialize_pem())?;
        self.dir.write("service-account.pub", &key.public_key_pem())?;
        self.dir.write("audit-policy.yaml", self.extras.audit_policy.unwrap_or(AUDIT_POLICY)).map(drop)
    }

    fn start_storage(&self) -> Result<Process> {
        match self.binaries.storage {
            Storage::Etcd => self.start_etcd(),
            Storage::Kine => self.start_kine(),
        }
    }

    fn start_etcd(&self) -> Result<Process> {
        let etcd_url = format!("http://{}", self.etcd_port.address());
        let peer_url = format!("http://{}", self.etcd_peer_port.address());
        let mut etcd = tied(self.binaries.path(Program::Etcd));
        etcd.arg("--data-dir").arg(self.dir.file("etcd"));
        etcd.args(["--listen-client-urls", &etcd_url, "--advertise-client-urls", &etcd_url]);
        etcd.args(["--listen-peer-urls", &peer_url, "--initial-advertise-peer-urls", &peer_url]);
        etcd.args(["--initial-cluster", &format!("default={peer_url}")]);
        // Disable fsync, which would dominate the run time. The data is temporary anyway.
        etcd.args(["--unsafe-no-fsync", "--log-level", "warn"]);
        Process::start("etcd", etcd, &self.dir.file("etcd.log"))
    }

    /// Starts kine, which stores its SQLite database in its working directory. kine runs in the data directory that
    /// etcd would use, so that tests can back up and restore kine and etcd in the same way.
    fn start_kine(&self) -> Result<Process> {
        let data = self.dir.file("etcd");
        fs::create_dir_all(&data).doing(|| format!("cannot create {}", data.display()))?;
        let mut kine = tied(self.binaries.path(Program::Kine));
        kine.current_dir(&data).args(["--listen-address", &self.etcd_port.address().to_string()]);
        // By default, a compaction keeps 1000 old revisions. Keep none, so that tests can expire a resourceVersion.
        kine.args(["--metrics-bind-address", "0", "--compact-min-retain", "0"]);
        Process::start("kine", kine, &self.dir.file("kine.log"))
    }

    fn start_first_apiserver(&self) -> Result<Process> {
        self.start_apiserver(
            "kube-apiserver",
            "audit.log",
            self.etcd_port.address(),
            self.apiserver_port.number,
        )
    }

    fn start_apiserver(&self, name: &str, audit_log: &str, etcd: SocketAddr, port: u16) -> Result<Process> {
        let (mut apiserver, dir) = (tied(self.binaries.path(Program::KubeApiserver)), &self.dir);
        apiserver.args(["--etcd-servers", &format!("http://{etcd}")]);
        apiserver.args(["--bind-address", "127.0.0.1", "--advertise-address", "127.0.0.1"]);
        // With the endpoint reconciler enabled, Kubernetes 1.37 refuses to advertise a loopback address.
        apiserver.args(["--endpoint-reconciler-type", "none"]);
        apiserver.args(["--secure-port", &port.to_string(), "--service-cluster-ip-range", "10.96.0.0/16"]);
        apiserver.arg("--audit-policy-file").arg(dir.file("audit-policy.yaml"));
        // The large maximum size prevents rotation of the audit log. Tests do not read rotated files.
        apiserver.arg("--audit-log-path").arg(dir.file(audit_log)).args(["--audit-log-maxsize", "10000"]);
        // kube-apiserver creates its certificate here.
        apiserver.arg("--cert-dir").arg(dir.file("certificates"));
        apiserver.arg("--token-auth-file").arg(dir.file("tokens.csv")).args(["--authorization-mode", "RBAC"]);
        if !self.extras.requires_service_accounts {
            apiserver.args(["--disable-admission-plugins", "ServiceAccount"]);
        }
        apiserver.args(["--service-account-issuer", "https://kubernetes.default.svc"]);
        apiserver.arg("--service-account-key-file").arg(dir.file("service-account.pub"));
        apiserver.arg("--service-account-signing-key-file").arg(dir.file("service-account.key"));
        apiserver.args(&self.extras.apiserver_flags);
        Process::start(name, apiserver, &dir.file(&format!("{name}.log")))
    }

    /// Each run has new tokens, so that a stale kubeconfig cannot be used to delete this run's objects.
    fn token(&self, user: &str) -> String {
        format!("{user}-of-{}", self.dir.path().file_name().unwrap_or_default().display())
    }

    /// The CA file that clients trust. The default is kube-apiserver's generated certificate, which includes its CA.
    fn authority(&self) -> PathBuf {
        self.extras.authority.clone().unwrap_or_else(|| self.dir.file("certificates/apiserver.crt"))
    }

    fn write_kubeconfig(&self, name: &str, user: &str, port: u16) -> Result<PathBuf> {
        let (file, server) = (self.dir.file(name), format!("https://127.0.0.1:{port}"));
        kubeconfig::write(&file, &server, Some(&self.authority()), Some(&self.token(user)))?;
        Ok(file)
    }

    /// Waits until the server is ready, applies `deploy/rbac.yaml`, and returns an administrator's client.
    fn wait_until_ready(&self, apiserver: &mut Process) -> Result<Api> {
        let ca = self.authority();
        eventually("kube-apiserver writes its certificate", READY_DEADLINE, || {
            apiserver.check_alive()?;
            Ok(if ca.is_file() { Poll::Done(()) } else { Poll::NotYet("no certificate".into()) })
        })?;
        let api = Api::load(&self.dir.file("admin.kubeconfig"))?;
        // Also wait for the system namespaces, which the server creates in the background after it becomes ready.
        for path in ["/readyz", "/api/v1/namespaces/kube-system", "/api/v1/namespaces/default"] {
            eventually(&format!("kube-apiserver answers {path}"), READY_DEADLINE, || {
                apiserver.check_alive()?;
                Ok(Poll::done_if_ok(api.text(path)))
            })?;
        }
        api.create_manifests(RBAC)?;
        Ok(api)
    }
}
