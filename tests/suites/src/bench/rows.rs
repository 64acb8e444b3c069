//! The benchmarks, one per row of the results table. Each row has a description, and most have a goal. Some rows also
//! have a *floor*: the minimum ratio to kube-controller-manager that a `--quick` run must reach.

/// The unit of a figure.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Unit {
    /// Bytes, printed as megabytes.
    Megabytes,
    Bytes,
    Seconds,
    /// Seconds, printed as milliseconds.
    Milliseconds,
    PerSecond,
    Percent,
    /// A plain count, for example of threads or requests.
    Count,
    /// Requests per object.
    RequestsEach,
    /// Nanoseconds per item.
    Nanoseconds,
}

/// The goal of a row.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Goal {
    /// In the same run, gc-daemon must be this many times as good as kube-controller-manager.
    Times(f64),
    /// An upper bound, in the unit of the measurement and not of the printed table. For example, the bound for
    /// [`Unit::Megabytes`] is in bytes.
    AtMost(f64),
    /// A lower bound, in the same unit as for `AtMost`.
    AtLeast(f64),
    /// No goal. The row is only for comparison.
    None,
}

/// A row of the table.
#[derive(Debug)]
pub struct Row {
    /// The name, as used in `--rows`.
    pub name: &'static str,
    /// What is measured, and how.
    pub what: &'static str,
    pub unit: Unit,
    /// Whether a higher figure is better.
    pub more_is_better: bool,
    pub goal: Goal,
    /// In a `--quick` run, gc-daemon must be at least this many times as good as kube-controller-manager. The factor is
    /// much lower than the goal, because the machine may be noisy. By default, `--quick` skips rows without a floor.
    pub floor: Option<f64>,
}

impl Row {
    const fn floor(self, times: f64) -> Row {
        Row { floor: Some(times), ..self }
    }

    /// The factor by which gc-daemon's result is better than the reference, or `None` if either is zero.
    pub fn ratio(&self, ours: f64, reference: f64) -> Option<f64> {
        let (good, bad) = if self.more_is_better { (ours, reference) } else { (reference, ours) };
        (good > 0.0 && bad > 0.0).then(|| good / bad)
    }

    /// Whether the goal is met, or `None` if there is no goal or nothing to compare with.
    pub fn is_met(&self, ours: f64, reference: Option<f64>) -> Option<bool> {
        match self.goal {
            Goal::Times(times) => Some(self.ratio(ours, reference?)? >= times),
            Goal::AtMost(limit) => Some(ours <= limit),
            Goal::AtLeast(limit) => Some(ours >= limit),
            Goal::None => None,
        }
    }
}

/// Returns the names of the rows that `--rows NAME` selects. If no row has exactly that name, these are all rows whose
/// names start with `NAME-`.
pub fn named(name: &str) -> Vec<&'static str> {
    let is_in = |row: &Row| row.name.strip_prefix(name).is_some_and(|rest| rest.starts_with('-'));
    match ROWS.iter().find(|row| row.name == name) {
        Some(row) => vec![row.name],
        None => ROWS.iter().filter(|row| is_in(row)).map(|row| row.name).collect(),
    }
}

const fn less(name: &'static str, unit: Unit, goal: Goal, what: &'static str) -> Row {
    Row { name, what, unit, more_is_better: false, goal, floor: None }
}

const fn more(name: &'static str, unit: Unit, goal: Goal, what: &'static str) -> Row {
    Row { more_is_better: true, ..less(name, unit, goal, what) }
}

const fn queue(name: &'static str, what: &'static str) -> Row {
    less(name, Unit::Nanoseconds, Goal::Times(2.0), what).floor(1.0)
}

/// All rows, in the order in which they are printed.
pub const ROWS: &[Row] = &[
    less("memory-empty", Unit::Megabytes, Goal::AtMost(10e6), "Resident memory 10 s after a start in an empty cluster.")
        .floor(4.0),
    less(
        "memory-filled",
        Unit::Megabytes,
        Goal::Times(20.0),
        "Resident memory in the filled cluster, a minute after the start. The cluster has 105,000 ConfigMaps with 1.6 KB \
         of metadata each. One in 21 owns 20 others.",
    )
    .floor(4.0),
    less("memory-peak", Unit::Megabytes, Goal::None, "The peak of resident memory in this minute.").floor(4.0),
    less("bytes-per-object", Unit::Bytes, Goal::AtMost(160.0), "memory-filled minus memory-empty, for each object."),
    less(
        "cpu-sync",
        Unit::Seconds,
        Goal::Times(8.0),
        "CPU time from the start in the filled cluster until the program is ready.",
    ),
    less("cpu-settled", Unit::Seconds, Goal::Times(8.0), "CPU time in the first minute after the start there."),
    less(
        "time-sync",
        Unit::Seconds,
        Goal::Times(2.0),
        "Time from the start in the filled cluster until the program is ready: gc-daemon's /readyz answers 200, or the \
         log of kube-controller-manager says that it collects garbage.",
    ),
    less(
        "idle-requests",
        Unit::Count,
        Goal::AtMost(0.0),
        "Requests for single ConfigMaps in this minute, in which nothing changes.",
    ),
    less("idle", Unit::Percent, Goal::AtMost(0.1), "CPU usage in the 20 s after this minute, of one core."),
    less(
        "takeover",
        Unit::Milliseconds,
        Goal::AtMost(1.0),
        "Time from SIGTERM for the leader until a second instance has deleted an object, in the filled cluster.",
    ),
    less(
        "takeover-crash",
        Unit::Milliseconds,
        Goal::AtMost(1.0),
        "The same after the leader was killed, from when its Lease has expired.",
    ),
    less("trash-memory", Unit::Megabytes, Goal::AtMost(15e6), "How much --trash-dir and --keep-volumes-for add to the peak of resident memory, after the start in the filled \
         cluster and the deletion of 10,000 objects."),
    more("trash-rate", Unit::Percent, Goal::None, "Like record-rate, with these two flags."),
    less("record-time", Unit::Seconds, Goal::None, "Like time-sync, with --record."),
    less(
        "record-memory",
        Unit::Megabytes,
        Goal::None,
        "The peak of resident memory with --record, after the start in the filled cluster and the deletion of 10,000 \
         objects.",
    ),
    less(
        "record-pause",
        Unit::Milliseconds,
        Goal::None,
        "The longest time that deletions have waited at the beginning of a file.",
    ),
    more(
        "record-rate",
        Unit::Percent,
        Goal::None,
        "Deleted dependents per second with --record, compared with the rate without it. 500 owners with 20 dependents \
         each are deleted with the policy Background.",
    ),
    less(
        "requests-per-dependent",
        Unit::RequestsEach,
        Goal::AtMost(1.02),
        "Requests for single ConfigMaps during the row background, for each dependent.",
    )
    .floor(1.5),
    more(
        "background",
        Unit::PerSecond,
        Goal::None,
        "Deleted dependents per second. 1000 owners with 20 dependents each are deleted with the policy Background. The \
         time ends when the API server has no object left.",
    )
    .floor(1.2),
    more(
        "background-limited",
        Unit::PerSecond,
        Goal::None,
        "The same for 30 owners, with the default limits of both programs. kube-controller-manager sends 20 requests per \
         second. One round.",
    ),
    more(
        "plain-delete",
        Unit::Percent,
        Goal::None,
        "The rate of the row background, compared with plain DELETE requests for objects without owners, over 20 \
         connections and without a collector.",
    ),
    more("watched-delete", Unit::Percent, Goal::AtLeast(85.0), "The same, but gc-daemon watches the plain DELETE requests."),
    more(
        "foreground-one",
        Unit::PerSecond,
        Goal::Times(2.5),
        "Like background, for one owner with 5000 blocking dependents and the policy Foreground.",
    )
    .floor(1.2),
    more(
        "foreground-many",
        Unit::PerSecond,
        Goal::Times(2.5),
        "Like background, for 500 owners with 10 blocking dependents each and the policy Foreground.",
    )
    .floor(1.2),
    less(
        "orphan-one",
        Unit::Seconds,
        Goal::Times(4.0),
        "Time until an owner with 5000 dependents is gone, which is deleted with the policy Orphan.",
    ),
    less("orphan-memory", Unit::Megabytes, Goal::AtMost(10e6), "Growth of resident memory during orphan-one."),
    less("orphan-cpu", Unit::Seconds, Goal::None, "CPU time during orphan-one."),
    less(
        "search-one",
        Unit::Seconds,
        Goal::AtMost(0.15),
        "Time until a Job with one Pod is gone, which is deleted with the policy Orphan. The cluster has 300 custom \
         resources, and a third of them have five objects. Both programs have leader election.",
    ),
    less("search-many", Unit::Seconds, Goal::None, "The same for 100 Jobs in 20 namespaces that are deleted at once."),
    less("search-lists", Unit::Count, Goal::None, "The lists that the API server serves during search-many."),
    less("search-cpu", Unit::Seconds, Goal::Times(0.334), "CPU time of the API server during search-many."),
    less(
        "search-steady-cpu",
        Unit::Seconds,
        Goal::Times(0.334),
        "CPU time of the API server if these Jobs are deleted one by one, five each second.",
    ),
    less(
        "search-stream",
        Unit::Milliseconds,
        Goal::Times(0.5),
        "Median time until a Job is gone, if one is deleted each second without a policy, for a minute.",
    ),
    less(
        "search-stream-requests",
        Unit::RequestsEach,
        Goal::AtMost(12.0),
        "All requests of the collector during search-stream, for each Job. They include one sweep.",
    ),
    less(
        "definition",
        Unit::Seconds,
        Goal::AtMost(1.0),
        "Time until a dependent is gone after its owner is deleted, immediately after the definition of the owner's \
         kind was created.",
    ),
    less(
        "namespace-in-tests",
        Unit::Seconds,
        Goal::AtMost(3.0),
        "Time until a deleted namespace is gone that has a claim, a Pod with a node that mounts it, a Service and a Job. \
         There is no kubelet, and gc-daemon runs with --namespace-finalize-delay=1s.",
    ),
    less(
        "kinds-bytes",
        Unit::Bytes,
        Goal::AtMost(64e3),
        "Resident memory for each of 2000 custom resources, 20 s after the program is ready.",
    ),
    less("kinds-threads", Unit::Count, Goal::None, "The number of threads then."),
    less("kinds-time", Unit::Seconds, Goal::None, "Time from the start until the program is ready, with these resources."),
    less(
        "total-empty",
        Unit::Megabytes,
        Goal::None,
        "Resident memory of kube-controller-manager with all its default controllers, a minute after its start in an \
         empty cluster. Ours is the same without its garbage collector, plus gc-daemon.",
    ),
    less("total-filled", Unit::Megabytes, Goal::None, "The same with 20,000 ConfigMaps."),
    less("total-karmada", Unit::Megabytes, Goal::None, "The same with 20,000 ConfigMaps, and only the controllers that Karmada runs."),
    less("total-kinds", Unit::Megabytes, Goal::None, "The same with 1,500 custom resources."),
    less(
        "ttl-late",
        Unit::Milliseconds,
        Goal::Times(0.9),
        "Median time between the end of a Job's TTL and its deletion. There are 2000 Jobs of 3 KB. 1700 of them expire \
         within ten seconds, and exactly these must be deleted.",
    ),
    less("ttl-late-p99", Unit::Milliseconds, Goal::Times(0.9), "The same for the 99th percentile."),
    less("ttl-late-max", Unit::Milliseconds, Goal::None, "The longest of these times."),
    less("ttl-requests", Unit::RequestsEach, Goal::AtMost(2.01), "Requests for single Jobs, for each deleted Job."),
    less("ttl-memory", Unit::Megabytes, Goal::Times(5.0), "Resident memory after these deletions."),
    less("ttl-cpu", Unit::Seconds, Goal::Times(1.2), "CPU time for them."),
    less("binary", Unit::Megabytes, Goal::AtMost(8e6), "The size of the program."),
    queue(
        "queue-alone",
        "Time of the work queue for each item, compared with client-go's queue. One thread adds, gets and finishes an \
         item a million times.",
    ),
    queue("queue-duplicates", "The same, but each item is added ten times before it is taken."),
    queue("queue-million", "The same, but a million items are added before the first one is taken."),
    queue("queue-contended", "Like queue-alone, with twenty threads."),
    queue("queue-rate-limited", "200,000 items that have failed once and wait for a millisecond."),
    queue("queue-after", "200,000 items that are added with a delay of one to five milliseconds."),
    queue("queue-bare-alone", "Like queue-alone, without metrics."),
    queue("queue-bare-million", "Like queue-million, without metrics."),
    queue("queue-bare-contended", "Like queue-contended, without metrics."),
];
