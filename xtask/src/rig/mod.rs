//! The *rig*: a real API server on the loopback interface. It consists of kube-apiserver with etcd or kine, and
//! kube-controller-manager where a test needs it.
//!
//! The rig itself starts no garbage collector, scheduler, kubelet or namespace controller. A deleted namespace
//! therefore stays `Terminating`, unless a test starts a namespace controller.

mod audit;
mod build;

use std::fs;
use std::net::{SocketAddr, TcpListener};
use std::path::{Path, PathBuf};
use std::time::Duration;

use gc_client::Config;

use crate::api::Api;
use crate::collector::Reference;
use crate::dirs::{self, RunDir};
use crate::failure::{Doing, Failure};
use crate::flags::Storage;
use crate::kubeconfig;
use crate::poll::{Poll, eventually};
use crate::process::{Process, tied};

pub use audit::{Audit, Delete};
pub use build::{Binaries, Program, Release, binaries, binaries_of, queue, version};

/// The permissions of gc-daemon.
const RBAC: &str = include_str!("../../../deploy/rbac.yaml");

/// An audit policy that records each deletion with its body, which contains the preconditions.
const AUDIT_POLICY: &str = r#"{
    "apiVersion": "audit.k8s.io/v1",
    "kind": "Policy",
    "omitStages": ["RequestReceived"],
    "rules": [{ "level": "Request", "verbs": ["delete", "deletecollection"] }, { "level": "None" }]
}"#;

/// The user name of gc-daemon. `deploy/rbac.yaml` gives permissions to this service account.
pub const DAEMON_USER: &str = "system:serviceaccount:kube-system:gc-daemon";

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
}

/// A running API server. Dropping it kills the servers and removes their files.
///
/// Fields are dropped in declaration order, so kube-apiserver stops before etcd, and the files are removed last.
pub struct Rig {
    api: Api,
    apiserver: Process,
    etcd: Process,
    binaries: Binaries,
    extras: Extras,
    ports: [u16; 3],
    dir: RunDir,
}

impl Rig {
    /// Starts the storage and kube-apiserver on free ports, waits until they are ready, and applies `deploy/rbac.yaml`.
    pub fn start(binaries: Binaries) -> Result<Rig, Failure> {
        Rig::start_with(binaries, Extras::default())
    }

    /// Like `start`, with the options in `extras`.
    pub fn start_with(binaries: Binaries, extras: Extras) -> Result<Rig, Failure> {
        let (dir, ports) = (RunDir::new("gc-rig")?, free_ports::<3>()?);
        let started = start_servers(&binaries, &extras, &dir, ports);
        let (api, apiserver, etcd) = started.map_err(|failure| {
            dirs::keep();
            failure.context("the API server did not start")
        })?;
        Ok(Rig { api, apiserver, etcd, binaries, extras, ports, dir })
    }

    /// A client with the permissions of an administrator.
    pub fn api(&self) -> &Api {
        &self.api
    }

    /// kube-apiserver's process.
    pub fn apiserver(&mut self) -> &mut Process {
        &mut self.apiserver
    }

    /// The process of etcd, or of kine where it replaces etcd.
    pub fn etcd(&mut self) -> &mut Process {
        &mut self.etcd
    }

    /// Starts kube-apiserver again after it was killed. Does not wait until it is ready.
    pub fn restart_apiserver(&mut self) -> Result<(), Failure> {
        self.apiserver =
            start_apiserver(&self.binaries, &self.extras, &self.dir, &Instance::of_first(self.ports))?;
        Ok(())
    }

    /// Starts a second kube-apiserver with the same users and the same certificate. Does not wait until it is ready. As
    /// `etcd`, pass [`Rig::etcd_address`] or the address of a proxy in front of etcd.
    pub fn start_replica(&self, etcd: SocketAddr) -> Result<Replica, Failure> {
        let [port] = free_ports::<1>()?;
        let instance = Instance { name: "replica", audit_log: "replica-audit.log", etcd, port };
        let process = start_apiserver(&self.binaries, &self.extras, &self.dir, &instance)?;
        let admin_kubeconfig = self.dir.file("replica-admin.kubeconfig");
        let (ca, token) = (authority(&self.dir, &self.extras), token(&self.dir, "admin"));
        kubeconfig::write(&admin_kubeconfig, &format!("https://127.0.0.1:{port}"), Some(&ca), Some(&token))?;
        Ok(Replica { process, admin_kubeconfig })
    }

    /// The address on which etcd listens for clients.
    pub fn etcd_address(&self) -> SocketAddr {
        SocketAddr::from(([127, 0, 0, 1], self.ports[0]))
    }

    /// Starts etcd or kine again after it was killed, with the existing data. Does not wait until it is ready.
    pub fn restart_etcd(&mut self) -> Result<(), Failure> {
        self.etcd = start_storage(&self.binaries, &self.dir, self.ports)?;
        Ok(())
    }

    /// The address that kube-apiserver listens on.
    pub fn address(&self) -> SocketAddr {
        SocketAddr::from(([127, 0, 0, 1], self.ports[2]))
    }

    /// The kubeconfig of an administrator.
    pub fn admin_kubeconfig(&self) -> PathBuf {
        self.dir.file("admin.kubeconfig")
    }

    /// The kubeconfig of gc-daemon, which has only the permissions in `deploy/rbac.yaml`.
    pub fn daemon_kubeconfig(&self) -> PathBuf {
        self.dir.file("daemon.kubeconfig")
    }

    /// The Kubernetes release and the storage backend that this rig runs.
    pub fn binaries(&self) -> &Binaries {
        &self.binaries
    }

    /// The Kubernetes version of kube-apiserver, for example `v1.36.3`.
    pub fn version(&self) -> &str {
        &self.binaries.version
    }

    /// The directory with logs, data and kubeconfigs.
    pub fn dir(&self) -> &Path {
        self.dir.path()
    }

    /// The path of kube-apiserver's audit log, which [`Audit`] reads.
    pub fn audit_log(&self) -> PathBuf {
        self.dir.file("audit.log")
    }

    /// Returns an error with the tail of the log if the API server has exited.
    pub fn check_alive(&mut self) -> Result<(), Failure> {
        self.apiserver.check_alive()
    }

    /// The files that kube-controller-manager needs to run with this server.
    pub fn reference(&self) -> Reference {
        let certificates = self.dir.file("certificates");
        Reference {
            binary: self.binaries.kube_controller_manager(),
            certificate: certificates.join("apiserver.crt"),
            private_key: certificates.join("apiserver.key"),
            admin_kubeconfig: self.admin_kubeconfig(),
        }
    }

    /// The PEM file with the key that signs service account tokens. kube-controller-manager needs it to issue tokens.
    pub fn service_account_key(&self) -> PathBuf {
        self.dir.file("service-account.key")
    }
}

/// A second kube-apiserver. Drop it before its [`Rig`].
pub struct Replica {
    pub process: Process,
    /// The kubeconfig of an administrator.
    pub admin_kubeconfig: PathBuf,
}

/// The settings that differ between the kube-apiservers of one rig.
struct Instance {
    name: &'static str,
    audit_log: &'static str,
    etcd: SocketAddr,
    port: u16,
}

impl Instance {
    fn of_first(ports: [u16; 3]) -> Instance {
        let [client_port, _, port] = ports;
        let etcd = SocketAddr::from(([127, 0, 0, 1], client_port));
        Instance { name: "kube-apiserver", audit_log: "audit.log", etcd, port }
    }
}

/// Finds `N` free ports. The ports are not reserved: another process may take one before the caller binds it.
pub fn free_ports<const N: usize>() -> Result<[u16; N], Failure> {
    let mut ports = [0; N];
    // All listeners stay open until the end, otherwise the same port could be returned twice.
    let mut held = Vec::with_capacity(N);
    for port in &mut ports {
        let listener = TcpListener::bind(("127.0.0.1", 0)).doing(|| "no free port on loopback".into())?;
        *port = listener.local_addr().doing(|| "no free port on loopback".into())?.port();
        held.push(listener);
    }
    Ok(ports)
}

fn start_servers(
    binaries: &Binaries,
    extras: &Extras,
    dir: &RunDir,
    ports: [u16; 3],
) -> Result<(Api, Process, Process), Failure> {
    write_files(dir, extras)?;
    let etcd = start_storage(binaries, dir, ports)?;
    let mut apiserver = start_apiserver(binaries, extras, dir, &Instance::of_first(ports))?;
    write_kubeconfigs(dir, extras, ports[2])?;
    Ok((wait_until_ready(dir, extras, &mut apiserver)?, apiserver, etcd))
}

fn write_files(dir: &RunDir, extras: &Extras) -> Result<(), Failure> {
    write_tokens(dir)?;
    write_service_account_key(dir)?;
    fs::write(dir.file("audit-policy.yaml"), extras.audit_policy.unwrap_or(AUDIT_POLICY))
        .doing(|| "cannot write the audit policy".into())
}

fn start_storage(binaries: &Binaries, dir: &RunDir, ports: [u16; 3]) -> Result<Process, Failure> {
    let [client_port, peer_port, _] = ports;
    match binaries.storage {
        Storage::Etcd => start_etcd(&binaries.path(Program::Etcd), dir, client_port, peer_port),
        Storage::Kine => start_kine(&binaries.path(Program::Kine), dir, client_port),
    }
}

fn start_etcd(binary: &Path, dir: &RunDir, client_port: u16, peer_port: u16) -> Result<Process, Failure> {
    let etcd_url = format!("http://127.0.0.1:{client_port}");
    let peer_url = format!("http://127.0.0.1:{peer_port}");
    let mut etcd = tied(binary);
    etcd.arg("--data-dir").arg(dir.file("etcd"));
    etcd.args(["--listen-client-urls", &etcd_url, "--advertise-client-urls", &etcd_url]);
    etcd.args(["--listen-peer-urls", &peer_url, "--initial-advertise-peer-urls", &peer_url]);
    etcd.args(["--initial-cluster", &format!("default={peer_url}")]);
    // Disable fsync, which would dominate the run time. The data is temporary anyway.
    etcd.args(["--unsafe-no-fsync", "--log-level", "warn"]);
    Process::start("etcd", etcd, &dir.file("etcd.log"))
}

/// Starts kine, which stores its SQLite database in its working directory. kine runs in the data directory that etcd
/// would use, so that tests can back up and restore kine and etcd in the same way.
fn start_kine(binary: &Path, dir: &RunDir, client_port: u16) -> Result<Process, Failure> {
    let data = dir.file("etcd");
    fs::create_dir_all(&data).doing(|| format!("cannot create {}", data.display()))?;
    let mut kine = tied(binary);
    kine.current_dir(&data).args(["--listen-address", &format!("127.0.0.1:{client_port}")]);
    // Retain no revisions after a compaction, so that tests can make a resourceVersion expire. The default is 1000.
    kine.args(["--metrics-bind-address", "0", "--compact-min-retain", "0"]);
    Process::start("kine", kine, &dir.file("kine.log"))
}

fn start_apiserver(
    binaries: &Binaries,
    extras: &Extras,
    dir: &RunDir,
    instance: &Instance,
) -> Result<Process, Failure> {
    let Instance { name, audit_log, etcd, port } = instance;
    let mut apiserver = tied(binaries.path(Program::KubeApiserver));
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
    // Disable the ServiceAccount admission plugin: it requires default service accounts, which no controller creates
    // here.
    apiserver.args(["--disable-admission-plugins", "ServiceAccount"]);
    apiserver.args(["--service-account-issuer", "https://kubernetes.default.svc"]);
    apiserver.arg("--service-account-key-file").arg(dir.file("service-account.pub"));
    apiserver.arg("--service-account-signing-key-file").arg(dir.file("service-account.key"));
    apiserver.args(&extras.apiserver_flags);
    Process::start(name, apiserver, &dir.file(&format!("{name}.log")))
}

/// Writes the tokens of the administrator and of gc-daemon. Each run has new tokens, so that a stale kubeconfig cannot
/// be used to delete this run's objects.
fn write_tokens(dir: &RunDir) -> Result<(), Failure> {
    let [admin, daemon] = [token(dir, "admin"), token(dir, "daemon")];
    let lines = format!(
        "{admin},admin,admin,system:masters\n\
         {daemon},{DAEMON_USER},gc-daemon,\"system:serviceaccounts,system:serviceaccounts:kube-system\"\n"
    );
    fs::write(dir.file("tokens.csv"), lines).doing(|| "cannot write the token file".into())
}

fn token(dir: &RunDir, user: &str) -> String {
    let run = dir.path().file_name().map(|name| name.to_string_lossy().into_owned()).unwrap_or_default();
    format!("{user}-of-{run}")
}

/// Generates the service account signing key, which kube-apiserver needs to start.
fn write_service_account_key(dir: &RunDir) -> Result<(), Failure> {
    let key = rcgen::KeyPair::generate().doing(|| "cannot generate the service-account key".into())?;
    fs::write(dir.file("service-account.key"), key.serialize_pem())
        .and_then(|()| fs::write(dir.file("service-account.pub"), key.public_key_pem()))
        .doing(|| "cannot write the service-account key".into())
}

/// The CA file that clients trust. The default is kube-apiserver's generated certificate file, which includes its CA.
fn authority(dir: &RunDir, extras: &Extras) -> PathBuf {
    extras.authority.clone().unwrap_or_else(|| dir.file("certificates").join("apiserver.crt"))
}

fn write_kubeconfigs(dir: &RunDir, extras: &Extras, port: u16) -> Result<(), Failure> {
    let (ca, server) = (authority(dir, extras), format!("https://127.0.0.1:{port}"));
    for user in ["admin", "daemon"] {
        let file = dir.file(&format!("{user}.kubeconfig"));
        kubeconfig::write(&file, &server, Some(&ca), Some(&token(dir, user)))?;
    }
    Ok(())
}

/// Waits until the server is ready, applies `deploy/rbac.yaml`, and returns an administrator's client.
fn wait_until_ready(dir: &RunDir, extras: &Extras, apiserver: &mut Process) -> Result<Api, Failure> {
    let ca = authority(dir, extras);
    eventually("kube-apiserver writes its certificate", READY_DEADLINE, || {
        apiserver.check_alive()?;
        Ok(if ca.is_file() { Poll::Done(()) } else { Poll::NotYet("no certificate".into()) })
    })?;
    let config = Config::load(Some(&dir.file("admin.kubeconfig")), None)?;
    let api = Api::connect(&config)?;
    // Also wait for the system namespaces, which the server creates in the background after it becomes ready.
    for path in ["/readyz", "/api/v1/namespaces/kube-system", "/api/v1/namespaces/default"] {
        eventually(&format!("kube-apiserver answers {path}"), READY_DEADLINE, || {
            apiserver.check_alive()?;
            Ok(api.text(path).map_or_else(|failure| Poll::NotYet(failure.to_string()), |_| Poll::Done(())))
        })?;
    }
    api.create_manifests(RBAC)?;
    Ok(api)
}
