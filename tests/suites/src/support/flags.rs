//! The flags of the suites.

use std::path::PathBuf;

use clap::{Args, ValueEnum};

pub use crate::support::rig::{Servers, Storage};

/// `cargo xtask rig`
#[derive(Args, Debug)]
pub struct Rig {
    /// Start kube-apiserver and its storage, print the kubeconfigs, and run until Ctrl-C
    #[arg(long)]
    pub run: bool,
    /// With --run: also start kube-controller-manager with these controllers, such as '*,-garbage-collector-controller'
    #[arg(long, value_name = "LIST", requires = "run", allow_hyphen_values = true)]
    pub controllers: Option<String>,
    /// Also build Kubernetes' own tests, which `conformance` runs
    #[arg(long, conflicts_with = "run")]
    pub with_tests: bool,
    #[command(flatten)]
    pub servers: Servers,
}

/// The flags of the suites that start servers and gc-daemon.
#[derive(Args, Debug)]
pub struct Suite {
    #[command(flatten)]
    pub servers: Servers,
    /// Run only the tests whose name contains this; may be given several times
    #[arg(long, value_name = "NAME")]
    pub only: Vec<String>,
    /// Print the names of all tests, and exit
    #[arg(long)]
    pub list: bool,
    /// Test this gc-daemon instead of building one
    #[arg(long, value_name = "FILE")]
    pub daemon: Option<PathBuf>,
}

/// `cargo xtask e2e`
#[derive(Args, Debug)]
pub struct E2e {
    /// Where the cluster comes from; by default `rig`, or `kubeconfig` if --kubeconfig is given
    #[arg(long, value_enum)]
    pub provider: Option<Provider>,
    /// Run in this existing cluster, as an administrator; it must have no garbage collector and no garbage
    #[arg(long, value_name = "FILE")]
    pub kubeconfig: Option<PathBuf>,
    /// With `--provider kind`: print the configuration and the commands, but do not run them
    #[arg(long)]
    pub dry_run: bool,
    /// With `--provider kind`: the image of the node, which decides the version of Kubernetes; by default that of kind
    #[arg(long, value_name = "IMAGE")]
    pub image: Option<String>,
    /// With `--provider kind`: the image of the pods that the scenarios run; it needs sh, sleep and cat [default:
    /// busybox:1.37]
    #[arg(long, value_name = "IMAGE")]
    pub pod_image: Option<String>,
    /// With `--provider kind`: build gc-daemon's image from the release in target/dist, not from a debug build
    #[arg(long)]
    pub dist: bool,
    #[command(flatten)]
    pub suite: Suite,
    /// Leave out the test with exactly this name, and list it as skipped; may be given several times
    #[arg(long, value_name = "NAME")]
    pub skip: Vec<String>,
    /// Test this kubectl-gc instead of building one
    #[arg(long, value_name = "FILE")]
    pub cli: Option<PathBuf>,
    /// Run only the rows of the comparison with kubectl whose name contains this; may be given several times
    #[arg(long, value_name = "TEXT")]
    pub row: Vec<String>,
    /// In the scenario `reports`, run only the reports whose name contains this; may be given several times
    #[arg(long, value_name = "TEXT")]
    pub report: Vec<String>,
    /// In the scenario `reports`, write the plugin's answers into this directory
    #[arg(long, value_name = "DIRECTORY")]
    pub answers: Option<PathBuf>,
    /// The garbage collector to test; use `reference` (kube-controller-manager) to check that the scenarios are correct
    #[arg(long, value_enum, default_value = "daemon", hide = true)]
    pub collector: CollectorKind,
}

/// Where the cluster of the end-to-end tests comes from.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum Provider {
    /// etcd and kube-apiserver on loopback addresses, see `cargo xtask rig`
    Rig,
    /// A cluster in Docker that kind creates, and deletes afterwards
    Kind,
    /// The existing cluster in --kubeconfig
    Kubeconfig,
}

/// `cargo xtask simulate`
#[derive(Args, Debug)]
pub struct Simulate {
    /// How many seeds to run
    #[arg(long, value_name = "N", default_value_t = 10_000)]
    pub seeds: u64,
    /// The first seed
    #[arg(long, value_name = "SEED", default_value_t = 0)]
    pub from: u64,
    /// Try every order of events in small clusters, instead of running seeds; `all` takes ten minutes
    #[arg(long, value_name = "SIZE", num_args = 0..=1, default_missing_value = "quick")]
    #[arg(conflicts_with_all = ["seeds", "from", "minutes", "trace", "skip"])]
    pub small_worlds: Option<SmallWorlds>,
    /// Compare `kubectl gc preview delete` with deletions in 10,000 simulated clusters, instead of running seeds
    #[arg(long, conflicts_with_all = ["seeds", "from", "minutes", "trace", "skip", "small_worlds"])]
    pub previews: bool,
    /// Inject known bugs and check that the simulation finds each one, instead of running seeds
    #[arg(long, conflicts_with_all = ["seeds", "from", "minutes", "trace", "skip", "small_worlds", "previews"])]
    pub mistakes: bool,
    /// Stop after this many minutes, even if seeds are left
    #[arg(long, value_name = "M")]
    pub minutes: Option<u64>,
    /// Print every step
    #[arg(long)]
    pub trace: bool,
    /// Continue after a seed that fails
    #[arg(long)]
    pub keep_going: bool,
    /// The maximum number of steps in the phase in which users act and faults are injected
    #[arg(long, value_name = "N")]
    pub steps: Option<u32>,
    /// The maximum number of objects at the start
    #[arg(long, value_name = "N")]
    pub objects: Option<u32>,
    /// User actions and faults to skip, by their numbers in the trace (7 for `#7`)
    #[arg(long, value_name = "NUMBERS", value_delimiter = ',')]
    pub skip: Vec<u32>,
    /// Do not inject faults into individual requests; server outages and other faults still happen
    #[arg(long)]
    pub calm: bool,
    /// How long to observe the idle collector, in simulated minutes; by default 3, but one seed in ten uses 60
    #[arg(long, value_name = "M")]
    pub idle_minutes: Option<u64>,
}

/// Which small clusters the simulation tries.
#[derive(Clone, Copy, Debug, ValueEnum)]
pub enum SmallWorlds {
    /// About 1.7 million states
    Quick,
    /// About 74 million other states; does not include those of `quick`
    All,
}

/// `cargo xtask chaos`
#[derive(Args, Debug)]
pub struct Chaos {
    #[command(flatten)]
    pub suite: Suite,
    /// The seed of every random choice, printed at the start of each run
    #[arg(long, value_name = "N")]
    pub seed: Option<u64>,
    /// Repeat the scenarios for this many minutes, with more objects, longer pauses, and a new seed each time
    #[arg(long, value_name = "M")]
    pub minutes: Option<u64>,
    /// How many seconds a fault pauses a process or a connection; by default 4, or 60 with --minutes
    #[arg(long, value_name = "S")]
    pub pause_seconds: Option<u64>,
    /// How many objects a scenario has; by default 1200, or 4000 with --minutes
    #[arg(long, value_name = "N")]
    pub objects: Option<usize>,
    /// How many rounds the scenario "restarts" has; each restarts the API server once or twice
    #[arg(long, value_name = "N", default_value_t = 3)]
    pub restarts: u32,
    /// Check the objects, the requests and the memory, but not the times; for a busy machine or a debug build
    #[arg(long)]
    pub no_time_limits: bool,
}

/// `cargo xtask soak`
#[derive(Args, Debug)]
pub struct Soak {
    /// How many minutes to run, with two rounds in each; a slow machine takes longer
    #[arg(long, value_name = "N", default_value_t = 60, value_parser = clap::value_parser!(u64).range(10..))]
    pub minutes: u64,
    #[command(flatten)]
    pub servers: Servers,
    /// Test this gc-daemon instead of building one
    #[arg(long, value_name = "FILE")]
    pub daemon: Option<PathBuf>,
}

/// `cargo xtask assumptions`
#[derive(Args, Debug)]
pub struct Assumptions {
    #[command(flatten)]
    pub servers: Servers,
    /// Run only the checks whose name contains this; may be given several times
    #[arg(long, value_name = "NAME")]
    pub only: Vec<String>,
    /// Print the assumptions with their checks, and exit
    #[arg(long)]
    pub list: bool,
}

/// `cargo xtask bench-why`
#[derive(Args, Debug)]
pub struct BenchWhy {
    /// Measure only this command
    #[arg(long, value_enum, value_name = "COMMAND")]
    pub only: Option<MeasuredCommand>,
    /// The number of objects for `why`
    #[arg(long, default_value_t = 100_000)]
    pub objects: usize,
    /// Use this gc-daemon instead of building one in release mode
    #[arg(long, value_name = "FILE")]
    pub daemon: Option<PathBuf>,
    /// Use this kubectl-gc instead of building one in release mode
    #[arg(long, value_name = "FILE")]
    pub cli: Option<PathBuf>,
}

/// A command that `cargo xtask bench-why` measures.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum MeasuredCommand {
    /// `kubectl gc why`, with and without gc-daemon
    Why,
    /// `kubectl gc stuck` with 5,000 pods, at 2 Mbit/s and a round trip of 100 ms
    Stuck,
}

/// `cargo xtask bench`
#[derive(Args, Debug)]
pub struct Bench {
    /// Run only these benchmarks (rows of the result table); --list prints their names
    #[arg(long, value_name = "NAMES", value_delimiter = ',')]
    pub rows: Vec<String>,
    /// Print all rows, with what they measure and how, and exit
    #[arg(long)]
    pub list: bool,
    /// How many times to repeat each measurement; the result is the median
    #[arg(long, value_name = "N", default_value_t = 3, value_parser = clap::value_parser!(u32).range(1..=100))]
    pub rounds: u32,
    /// How many objects to create for benchmarks that need a populated cluster; by default 105000, or 5250 with --quick
    #[arg(long, value_name = "N")]
    pub objects: Option<usize>,
    /// Run one round with few objects; fail if a result, as a ratio to that of kube-controller-manager, misses its
    /// required minimum
    #[arg(long, conflicts_with = "rounds")]
    pub quick: bool,
    /// Measure this gc-daemon instead of building one
    #[arg(long, value_name = "FILE")]
    pub daemon: Option<PathBuf>,
    /// Compare with this earlier gc-daemon instead of kube-controller-manager; skips the benchmarks of the queue
    #[arg(long, value_name = "FILE", conflicts_with = "quick")]
    pub baseline: Option<PathBuf>,
}

/// `cargo xtask fuzz`
#[derive(Args, Debug)]
pub struct Fuzz {
    /// How many seconds to fuzz each parser
    #[arg(long, value_name = "S", default_value_t = 10)]
    pub seconds: u64,
    /// Fuzz each parser with this many inputs instead of for a fixed time; with --seed, the run is reproducible
    #[arg(long, value_name = "N", conflicts_with = "seconds")]
    pub cases: Option<u64>,
    /// Fuzz only this parser; each run prints the names of all parsers
    #[arg(long, value_name = "NAME")]
    pub target: Option<String>,
    /// The seed of every random choice, printed at the start of each run
    #[arg(long, value_name = "N")]
    pub seed: Option<u64>,
    /// Test only this input, in hexadecimal, as printed by a failure
    #[arg(long, value_name = "HEX", requires = "target")]
    pub input: Option<String>,
}

/// `cargo xtask deploy`
#[derive(Args, Debug)]
pub struct Deploy {
    #[command(flatten)]
    pub servers: Servers,
    /// Run only the tests whose name contains this
    #[arg(long, value_name = "NAME")]
    pub only: Option<String>,
    /// Build the image from the archive in target/dist instead of a debug build
    #[arg(long)]
    pub dist: bool,
}

/// `cargo xtask conformance`
#[derive(Args, Debug)]
pub struct Conformance {
    #[command(flatten)]
    pub servers: Servers,
    /// Run only the tests whose full name matches this regular expression (Go's syntax)
    #[arg(
        long,
        value_name = "REGEX",
        default_value = "Garbage collector|\\] Namespaces|OrderedNamespaceDeletion"
    )]
    pub focus: String,
    /// Test this gc-daemon instead of building one
    #[arg(long, value_name = "FILE")]
    pub daemon: Option<PathBuf>,
    /// The seed for the order of the tests, printed at the start of each run
    #[arg(long, value_name = "N")]
    pub seed: Option<u32>,
    /// The garbage collector to test; use `reference` (kube-controller-manager) to check that the test setup works
    #[arg(long, value_enum, default_value = "daemon")]
    pub collector: CollectorKind,
    /// Let kube-controller-manager delete namespaces, for a gc-daemon without the feature `namespaces`
    #[arg(long)]
    pub garbage_only: bool,
}

/// `cargo xtask differential`
#[derive(Args, Debug)]
pub struct Differential {
    /// How many histories (random sequences of changes) to run
    #[arg(long, value_name = "N", default_value_t = 300)]
    pub histories: u64,
    /// The seed of the first history; the following histories use S+1, S+2, and so on
    #[arg(long, value_name = "S", default_value_t = 1)]
    pub from: u64,
    /// Play cases in which an operator reacts to the collector, instead of histories
    #[arg(long, conflicts_with_all = ["histories", "from", "previews", "dry_runs"])]
    pub operators: bool,
    /// Play only the cases with a slow webhook whose description contains this text
    #[arg(long, value_name = "TEXT", requires = "operators")]
    pub webhook_case: Option<String>,
    /// Print each history with its result, not only those that fail
    #[arg(long)]
    pub print: bool,
    /// After each history, delete one object, and check that `kubectl gc preview delete` predicted the result
    #[arg(long)]
    pub previews: bool,
    /// Also run `gc-daemon --dry-run` beside kube-controller-manager, and check that it announces the same deletions
    #[arg(long)]
    pub dry_runs: bool,
    /// Test this gc-daemon instead of building one
    #[arg(long, value_name = "FILE")]
    pub daemon: Option<PathBuf>,
    /// The garbage collector to compare with kube-controller-manager; use `reference` (a second
    /// kube-controller-manager) to check that the histories cause no false differences
    #[arg(long, value_enum, default_value = "daemon", hide = true)]
    pub collector: CollectorKind,
}

/// The garbage collector to test.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum CollectorKind {
    /// gc-daemon
    Daemon,
    /// The garbage collector of kube-controller-manager
    Reference,
}
