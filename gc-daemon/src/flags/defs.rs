//! Each flag, with its default and its help text.

use std::collections::BTreeMap;
use std::ffi::OsString;
use std::net::IpAddr;
use std::path::PathBuf;
use std::time::Duration;

use clap::{Arg, Parser};
use gc_client::NamespaceFilter;
use gc_core::cascades::{CascadeLimit, lease};
use gc_core::leader_election::Timing;
use gc_graph::Coordinate;
use gc_loss::scratch::ExemptOwner;
use gc_serve::TlsVersion;
use gc_telemetry::logging::LogFormat;

use super::controllers::{Controller, ControllerChoice};
use super::trash::TrashFlags;
use super::values::{self, MetricsBindAddress};
use crate::config_file::Contents;

const ABOUT: &str = "\
gc-daemon is a garbage collector for Kubernetes. When you delete an object, it deletes the objects that name it in \
metadata.ownerReferences. It supports background, foreground and orphan deletion.

In a cluster, turn off the built-in garbage collector: add -garbage-collector-controller to the value of --controllers \
of kube-controller-manager, or set it to '*,-garbage-collector-controller' if there is none. API servers for tests, such as that of envtest, have none.";

const EXAMPLES: &str = "\
Exit codes: 0 after SIGTERM or SIGINT, 1 after an error, 2 for an invalid flag. --dry-run-for has its own.

Examples:
  Only observe, and log what would be deleted:
    gc-daemon --kubeconfig FILE --dry-run

  Log each write and its reason:
    gc-daemon --kubeconfig FILE -v 2

  Limit the load on a small API server, and ignore one resource:
    gc-daemon --kube-api-qps 50 --kube-api-burst 100 --gc-ignored-resources widgets.example.com

  Delete finished Jobs, too, and list when each of them is deleted:
    gc-daemon --controllers='*,-namespace-controller' --ttl-config ttl.yaml
    gc-daemon --ttl-list

  Record decisions, and repeat those about an object:
    gc-daemon --kubeconfig FILE --record DIR
    gc-daemon replay DIR --namespace NAMESPACE --name NAME

  Find out why an object is not deleted:
    curl 'http://127.0.0.1:10262/readyz?verbose'
    curl 'http://127.0.0.1:10262/debug/controllers/garbagecollector/graph?uid=UID' | dot -Tsvg";

/// The parsed and validated command line.
///
/// ```
/// use gc_daemon::flags::Flags;
///
/// let flags = Flags::from_args(["gc-daemon", "--concurrent-gc-syncs=5", "-v", "2"]).unwrap();
/// assert_eq!((flags.concurrent_gc_syncs, flags.verbosity), (5, 2));
///
/// let exit = Flags::from_args(["gc-daemon", "--concurrent-gc-syncs", "0"]).unwrap_err();
/// assert_eq!(exit.code, 2);
/// assert_eq!(exit.text, "gc-daemon: --concurrent-gc-syncs 0: must be a whole number from 1 to 1000");
/// ```
#[derive(Clone, Debug, PartialEq, Parser)]
#[command(
    name = "gc-daemon",
    version = crate::FULL_VERSION,
    about = "A garbage collector for Kubernetes.",
    long_about = ABOUT,
    after_help = EXAMPLES,
    disable_help_subcommand = true
)]
pub struct Flags {
    /// The kubeconfig file.
    ///
    /// Without this flag, gc-daemon uses the files in $KUBECONFIG, or the service account if it runs in a pod, or
    /// ~/.kube/config.
    #[arg(long, value_name = "FILE", help_heading = "API server", value_parser = values::path)]
    pub(crate) kubeconfig: Option<PathBuf>,

    /// The context in the kubeconfig; by default its current-context.
    #[arg(long, value_name = "NAME", help_heading = "API server", value_parser = values::context_name)]
    pub(crate) context: Option<String>,

    /// How many objects of a kind and namespace are deleted at once, 1 to 1000.
    ///
    /// Other kinds and namespaces can add as many requests again. With a higher number, large deletions take less time,
    /// but the load on the API server is higher.
    #[arg(long, value_name = "N", help_heading = "Garbage collection", default_value = "20", allow_negative_numbers = true, value_parser = values::workers)]
    pub concurrent_gc_syncs: usize,

    /// Resources to ignore, such as `pods` or `deployments.apps`.
    ///
    /// Separate the resources with commas. Their objects are not watched and never deleted, but they can still be
    /// owners. This saves memory if there are millions of objects that have no owners. Events are always ignored.
    #[arg(
        long,
        value_name = "LIST",
        help_heading = "Garbage collection",
        value_delimiter = ',',
        value_parser = values::group_resource
    )]
    pub gc_ignored_resources: Vec<String>,

    /// How long an owner deleted with Orphan waits for resources that cannot be listed; 0 means no limit.
    ///
    /// With leader election, such an owner is normally recorded in a Lease, and does not wait. Otherwise it keeps its
    /// finalizer until all resources have been listed, because any of them may contain dependents that must stay. The
    /// limit counts from when a resource began to fail. After it, owners also leave a record that is more than half
    /// full. The risk: if gc-daemon restarts before it can list that resource, it later deletes the dependents in it.
    #[arg(long, value_name = "DURATION", help_heading = "Garbage collection", default_value = "30s", allow_negative_numbers = true, value_parser = values::duration)]
    pub(crate) orphan_wait_limit: Duration,

    /// Log what would be deleted and why, but change nothing.
    ///
    /// This also works while another garbage collector runs. Objects that the other one deletes first are not logged.
    /// The page /status and the end of the log have the verdict: whether others have deleted the same objects.
    #[arg(
        long,
        value_name = "BOOL",
        help_heading = "Dry run",
        num_args = 0..=1,
        default_value = "false",
        default_missing_value = "true",
        value_parser = values::boolean
    )]
    pub dry_run: bool,

    /// Do a dry run for this time, such as 10m, and exit with a code for its verdict.
    ///
    /// 0: others have deleted the same objects. 3: they have not. 4: the verdict is inconclusive. 5: no difference was
    /// found, but not everything could be compared. While the verdict is inconclusive, the dry run goes on for up to 15
    /// more seconds.
    #[arg(long, value_name = "DURATION", help_heading = "Dry run", allow_negative_numbers = true, value_parser = values::duration)]
    pub dry_run_for: Option<Duration>,

    /// Whether several instances elect a leader: true or false.
    ///
    /// Only the leader deletes objects. Another instance takes over when the leader stops. If the leader crashes, the
    /// other instance first waits for the Lease to expire. Set this flag to false if you run a single instance against
    /// a test API server.
    #[arg(
        long,
        value_name = "BOOL",
        help_heading = "Leader election",
        num_args = 0..=1,
        default_value = "true",
        default_missing_value = "true",
        value_parser = values::boolean
    )]
    pub leader_elect: bool,

    /// How long the Lease must go without renewal before another instance takes over.
    ///
    /// A Lease stores whole seconds. The duration is rounded up, and is at least a second longer than
    /// --leader-elect-renew-deadline.
    #[arg(long, value_name = "DURATION", help_heading = "Leader election", default_value = "15s", allow_negative_numbers = true, value_parser = values::duration)]
    pub(crate) leader_elect_lease_duration: Duration,

    /// How long the leader continues if it cannot renew the Lease.
    #[arg(long, value_name = "DURATION", help_heading = "Leader election", default_value = "10s", allow_negative_numbers = true, value_parser = values::duration)]
    pub(crate) leader_elect_renew_deadline: Duration,

    /// The time between two renewals of the Lease.
    #[arg(long, value_name = "DURATION", help_heading = "Leader election", default_value = "2s", allow_negative_numbers = true, value_parser = values::duration)]
    pub(crate) leader_elect_retry_period: Duration,

    /// The name of the Lease.
    #[arg(long, value_name = "NAME", help_heading = "Leader election", default_value = lease::DEFAULT_NAME, value_parser = values::object_name)]
    pub(crate) leader_elect_resource_name: String,

    /// The namespace of the Lease.
    #[arg(long, value_name = "NAME", help_heading = "Leader election", default_value = lease::DEFAULT_NAMESPACE, value_parser = values::namespace_name)]
    pub(crate) leader_elect_resource_namespace: String,

    /// The maximum number of requests per second, 0.1 to 10000; 0 means no limit.
    ///
    /// Usually no limit is needed: the number of requests at the same time is limited, and gc-daemon waits when the API
    /// server is overloaded.
    #[arg(long, value_name = "N", help_heading = "Load on the API server", default_value = "0", allow_negative_numbers = true, value_parser = values::qps)]
    pub kube_api_qps: f32,

    /// How many requests may exceed --kube-api-qps for a moment, 0 to 10000.
    ///
    /// 0 means as many as --kube-api-qps allows in a second.
    #[arg(long, value_name = "N", help_heading = "Load on the API server", default_value = "0", allow_negative_numbers = true, value_parser = values::burst)]
    pub(crate) kube_api_burst: u32,

    /// The address for metrics, health checks and the debug graph; 0 turns them off.
    ///
    /// Only loopback addresses are allowed. Other users than root and that of gc-daemon get only health checks and
    /// metrics, unless they have the token from the log. With port 0, gc-daemon chooses a free port and prints the
    /// address to standard output: {"metricsBindAddress":"127.0.0.1:40123","token":"TOKEN"}.
    #[arg(
        long,
        value_name = "ADDRESS",
        help_heading = "Metrics and health checks",
        default_value = "127.0.0.1:10262",
        value_parser = values::metrics_bind_address
    )]
    pub(crate) metrics_bind_address: MetricsBindAddress,

    /// The HTTPS port for metrics, health checks and debug pages; 0 turns it off.
    ///
    /// Use this port for probes and Prometheus. Anyone can read the health checks on it. Every other page needs a
    /// token or a client certificate, and the API server must allow its user to get the page's path.
    #[arg(long, value_name = "PORT", help_heading = "Metrics and health checks", default_value = "0", allow_negative_numbers = true, value_parser = values::port)]
    pub(crate) secure_port: u16,

    /// The address for --secure-port; by default all IPv4 and IPv6 addresses.
    #[arg(long, value_name = "ADDRESS", help_heading = "Metrics and health checks", default_value = "0.0.0.0", value_parser = values::bind_address)]
    pub(crate) bind_address: IpAddr,

    /// The certificate for --secure-port, in PEM; by default a self-signed one.
    ///
    /// Any intermediate certificates follow it in the same file. gc-daemon reloads the certificate and its key within
    /// seconds after they change.
    #[arg(long, value_name = "FILE", help_heading = "Metrics and health checks", value_parser = values::path)]
    pub(crate) tls_cert_file: Option<PathBuf>,

    /// The private key of --tls-cert-file, in PEM.
    #[arg(long, value_name = "FILE", help_heading = "Metrics and health checks", value_parser = values::path)]
    pub(crate) tls_private_key_file: Option<PathBuf>,

    /// The oldest version of TLS that --secure-port accepts: VersionTLS12 or VersionTLS13.
    ///
    /// VersionTLS10 and VersionTLS11 mean VersionTLS12, because gc-daemon has no older version.
    #[arg(long, value_name = "VERSION", help_heading = "Metrics and health checks", default_value = "VersionTLS12", value_parser = values::tls_version)]
    pub(crate) tls_min_version: TlsVersion,

    /// The authorities whose client certificates --secure-port accepts in the place of a token, in PEM.
    ///
    /// A certificate's common name is the user, and its organizations are the groups. A client that sends any other
    /// certificate cannot connect. gc-daemon reloads the file within seconds after it changes.
    #[arg(long, value_name = "FILE", help_heading = "Metrics and health checks", value_parser = values::path)]
    pub(crate) client_ca_file: Option<PathBuf>,

    /// How much is logged, from 0 to 10, as in Kubernetes.
    ///
    /// 0: start, stop, warnings, errors and deletions. 2: also each write and its reason. 4: also discovery and
    /// watches. 5: also each decision. 8: also each request. The credentials for the API server are never
    /// logged. The token for the pages of --metrics-bind-address is logged at the start.
    ///
    /// RUST_LOG sets levels by target, such as `warn` or `gc_client=trace`. From 2 on, this flag adds its lines to those.
    #[arg(short, long = "v", value_name = "N", help_heading = "Logging", default_value = "0", allow_negative_numbers = true, value_parser = values::verbosity)]
    pub verbosity: u8,

    /// The format of the log: text or json.
    ///
    /// The log is written to standard error. In the format json, each line is an object with ts, level, target and msg.
    #[arg(long, visible_alias = "logging-format", value_name = "FORMAT", help_heading = "Logging", default_value = "text", value_parser = values::log_format)]
    pub log_format: LogFormat,

    /// The file to which the journal is written, as JSON lines.
    ///
    /// The journal says why each object was deleted or changed. When the file reaches 50 MiB, it is renamed to FILE.1,
    /// and the three newest old files are kept. Each instance needs its own file. The default is
    /// $GC_DAEMON_JOURNAL_FILE, which the systemd service sets. Without a file, the journal is only in memory.
    #[arg(long, value_name = "FILE", help_heading = "Logging", value_parser = values::path)]
    pub(crate) journal_file: Option<PathBuf>,

    /// Record the inputs of gc-daemon's decisions in this directory, for debugging.
    ///
    /// `gc-daemon replay DIR` repeats the decisions on any machine. A recording has metadata of all objects, and some
    /// other fields of Jobs and namespaces; see docs/operating.md. It takes up to 640 MiB, or more with over 200,000
    /// objects.
    #[arg(long, value_name = "DIR", help_heading = "Logging", value_parser = values::path)]
    pub(crate) record: Option<PathBuf>,

    /// Stop when standard input closes.
    ///
    /// For programs that start gc-daemon as a child process, such as tests. If the parent process is killed, its end of
    /// the pipe closes, and gc-daemon stops. Do not use this flag in a service, because its standard input is closed.
    #[arg(long, value_name = "BOOL", help_heading = "Process", num_args = 0..=1, default_value = "false", default_missing_value = "true", value_parser = values::boolean)]
    pub exit_with_stdin: bool,

    /// A YAML file that sets flags, as in `concurrent-gc-syncs: 50`.
    ///
    /// Its keys are flag names without the leading hyphens. A flag on the command line replaces the value in the file,
    /// even if the value is a list. Changes to cascade-limit, the scratch keys, orphan-wait-limit and v apply within
    /// seconds. Other changes need a restart.
    #[arg(long, value_name = "FILE", help_heading = "Process", value_parser = values::path)]
    pub(crate) config: Option<PathBuf>,

    /// What may not be deleted with an owner until you confirm it, such as `data` or `data,1000`.
    ///
    /// A comma-separated list. `data` holds a deletion that includes a PVC, a PV, a namespace,
    /// a CRD that has objects, or an object whose finalizer destroys data. It also holds Secrets if nobody was
    /// seen to delete their owner. N limits the total, and RESOURCE=N limits one resource, by its plural, singular or
    /// short name. If an owner's direct and indirect dependents exceed a limit, all are held until you keep them or
    /// confirm their deletion with `kubectl gc held`. The PVCs of pods' ephemeral volumes count only towards the
    /// total. `restored=N` is a limit per namespace for objects that appear when their owners are already gone, as
    /// after a restore from a backup. `pods=100:5%` holds a deletion only if it affects more than 100 pods and more
    /// than 5% of all pods. There is no limit by default. Intended deletions are held too; exempt routine ones from
    /// `data` with the --scratch flags.
    #[arg(
        long,
        value_name = "LIST",
        help_heading = "Cascade limit",
        value_delimiter = ',',
        allow_negative_numbers = true,
        value_parser = values::cascade_limit
    )]
    pub(crate) cascade_limit: Vec<CascadeLimit>,

    /// Namespaces that have only scratch data, such as `ci,preview-*`.
    ///
    /// Scratch data is exempt from --cascade-limit=data, but not from numbers. Its deletion causes no alert about data,
    /// and is not listed among the deleted PVs. A deletion that is held already stays held.
    #[arg(long, value_name = "LIST", help_heading = "Cascade limit", value_delimiter = ',', value_parser = values::namespace_pattern)]
    pub(crate) scratch_namespaces: Vec<String>,

    /// Labels that mark scratch data, as KEY or KEY=VALUE; any one of them is enough.
    ///
    /// A label counts on the object itself, on its namespace, and on its direct or indirect owners.
    #[arg(long, value_name = "LIST", help_heading = "Cascade limit", value_delimiter = ',', value_parser = values::label)]
    pub(crate) scratch_labels: Vec<String>,

    /// Kinds whose dependents have only scratch data, such as Job.batch.volcano.sh, or `none`.
    ///
    /// KIND.GROUP covers all direct and indirect dependents that have no other owner. KIND.GROUP:direct covers only the
    /// PVCs and Secrets that name such an owner themselves. The list replaces the default.
    #[arg(long, value_name = "LIST", help_heading = "Cascade limit", value_delimiter = ',', value_parser = values::owner_kind)]
    #[arg(
        default_value = "Job.batch:direct,PipelineRun.tekton.dev:direct,TaskRun.tekton.dev:direct,Workflow.argoproj.io:direct"
    )]
    pub(crate) scratch_owners: Vec<Option<ExemptOwner>>,

    #[command(flatten)]
    pub(crate) trash: TrashFlags,

    /// Which controllers run, separated by commas; `*` means all but those for tests, `-NAME` turns one off.
    ///
    /// The names are garbage-collector-controller, ttl-after-finished-controller, volcano-gc-controller and
    /// namespace-controller. Only the garbage collector is on by default, because in a cluster, kube-controller-manager
    /// and Volcano already run the other three.
    ///
    /// Three more run only if you name them. They finish deletions in clusters for tests, such as envtest:
    /// persistentvolumeclaim-protection-controller, persistentvolume-protection-controller, and nodeless-pod-controller,
    /// which ends terminating pods whose Node does not exist.
    #[arg(
        long,
        value_name = "LIST",
        help_heading = "Controllers",
        default_value = "garbage-collector-controller",
        value_delimiter = ',',
        allow_hyphen_values = true,
        value_parser = values::controller_choice
    )]
    pub(crate) controllers: Vec<ControllerChoice>,

    /// Change only objects in these namespaces, such as `shop,test-*`; by default all objects.
    ///
    /// This is for tests in which only some namespaces should have a garbage collector. A name that ends with `*` is a
    /// prefix. Of the cluster-scoped objects, only these Namespaces are changed. All objects are still watched.
    #[arg(long, value_name = "LIST", help_heading = "Controllers", value_delimiter = ',', value_parser = values::namespace_pattern)]
    pub(crate) namespaces: Vec<String>,

    /// How many deleted namespaces are processed at the same time, 1 to 1000.
    ///
    /// For namespace-controller.
    #[arg(long, value_name = "N", help_heading = "Deleted namespaces", default_value = "10", allow_negative_numbers = true, value_parser = values::workers)]
    pub(crate) concurrent_namespace_syncs: usize,

    /// The minimum time before a deleted namespace is removed; use 1s or more, even with a single API server.
    ///
    /// Objects can still be created in a namespace shortly after its deletion: by requests that were already in flight,
    /// or through another API server that has not seen the deletion yet. Only the removal of the namespace is delayed.
    /// Its contents are deleted immediately.
    #[arg(long, value_name = "DURATION", help_heading = "Deleted namespaces", default_value = "5s", allow_negative_numbers = true, value_parser = values::duration)]
    pub(crate) namespace_finalize_delay: Duration,

    /// How many finished Jobs are processed at the same time, 1 to 1000.
    ///
    /// For ttl-after-finished-controller. The number applies separately to `batch/v1` Jobs and to each resource in
    /// --ttl-config.
    #[arg(long, value_name = "N", help_heading = "Finished Jobs", default_value = "5", allow_negative_numbers = true, value_parser = values::workers)]
    pub(crate) concurrent_ttl_after_finished_syncs: usize,

    /// How many finished Volcano Jobs are processed at the same time, 1 to 1000.
    ///
    /// For volcano-gc-controller. Volcano has a flag with the same name.
    #[arg(long, value_name = "N", help_heading = "Finished Jobs", default_value = "1", allow_negative_numbers = true, value_parser = values::workers)]
    pub(crate) worker_threads_for_gc: usize,

    /// A YAML file that sets TTLs for more resources, and default TTLs.
    ///
    /// docs/ttl.md describes the file.
    #[arg(long, value_name = "FILE", help_heading = "Finished Jobs", value_parser = values::path)]
    pub(crate) ttl_config: Option<PathBuf>,

    /// Resources that --ttl-config may delete although they are not Jobs.
    ///
    /// Separate the resources with commas. Without this flag, --ttl-config cannot delete cluster-scoped resources,
    /// namespaces, Secrets, PVs and the like, or objects in a phase such as Running or Ready.
    #[arg(
        long,
        value_name = "LIST",
        help_heading = "Finished Jobs",
        value_delimiter = ',',
        value_parser = values::group_resource
    )]
    pub(crate) ttl_allowed_resources: Vec<String>,

    /// Print each Job's phase, finish time, TTL and expected deletion time, then exit.
    ///
    /// This changes nothing, and it works with any cluster.
    #[arg(long, value_name = "BOOL", help_heading = "Finished Jobs", num_args = 0..=1, default_value = "false", default_missing_value = "true", value_parser = values::boolean)]
    pub ttl_list: bool,

    /// A warning for each flag that was set but has no effect, because its controller is disabled.
    #[arg(skip)]
    pub(crate) warnings: Vec<String>,

    /// All flags with their values, for the pages `/flagz` and `/configz`.
    #[arg(skip)]
    pub values: BTreeMap<String, String>,

    /// The original arguments, kept so that they still override the `--config` file after a reload. Empty without
    /// `--config`.
    #[arg(skip)]
    pub(super) command_line: Vec<OsString>,

    /// The contents of the `--config` file.
    #[arg(skip)]
    pub(crate) from_file: Contents,
}

impl Flags {
    /// Whether a controller runs, by the rules of kube-controller-manager: the first entry with its name decides.
    /// Without such an entry, the controller runs if the list contains `*` and `*` includes it.
    pub(crate) fn runs(&self, controller: Controller) -> bool {
        let named = self.controllers.iter().find(|choice| choice.controller == Some(controller));
        let all =
            self.controllers.iter().find(|choice| choice.controller.is_none() && controller.is_in_star());
        named.or(all).is_some_and(|choice| choice.runs)
    }

    /// Identifies the leader election Lease; the UID is left empty. `None` with `--leader-elect=false` or `--dry-run`.
    pub(crate) fn lease(&self) -> Option<Coordinate> {
        (self.leader_elect && !self.dry_run).then(|| Coordinate {
            api_version: "coordination.k8s.io/v1".into(),
            kind: "Lease".into(),
            namespace: self.leader_elect_resource_namespace.clone(),
            name: self.leader_elect_resource_name.clone(),
            ..Coordinate::default()
        })
    }

    /// The namespaces whose objects may be changed.
    pub(crate) fn namespace_filter(&self) -> NamespaceFilter {
        if self.namespaces.is_empty() {
            NamespaceFilter::default()
        } else {
            NamespaceFilter::only(&self.namespaces)
        }
    }

    /// The durations of the leader election.
    pub(crate) fn timing(&self) -> Timing {
        Timing {
            lease_duration: self.leader_elect_lease_duration,
            renew_deadline: self.leader_elect_renew_deadline,
            retry_period: self.leader_elect_retry_period,
        }
    }
}

/// The names of a flag without the hyphens, including its aliases.
pub(super) fn long_names(flag: &Arg) -> impl Iterator<Item = &str> {
    flag.get_long_and_visible_aliases().into_iter().flatten()
}
