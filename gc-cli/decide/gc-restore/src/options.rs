//! What the user asks for.

use std::collections::BTreeSet;
use std::time::Duration;

use gc_print::Command;

/// The settings of a restore.
#[derive(Clone, Debug)]
pub struct Options {
    /// The namespace of objects that name none.
    pub namespace: String,
    /// Also create the ReplicaSets, ControllerRevisions, Jobs and Pods that a built-in controller would replace.
    pub include_controlled: bool,
    /// Also create finished Jobs and Pods, which then run again.
    pub include_finished: bool,
    /// Also write the status of custom resources, and keep the annotations in which operators record their work.
    pub include_status: bool,
    /// Without `include_status`, decide for each custom resource whether it gets its status.
    pub choose_status: bool,
    /// Whether the caller replaces the [newcomers](crate::Restore::newcomers).
    pub replaces: bool,
    /// Whether the user has declined snapshots, so that an application gets the only copy of its disks.
    pub declines_snapshots: bool,
    /// The UIDs of the objects that were not saved at their deletion, such as the output of `kubectl get`.
    pub exported: BTreeSet<String>,
    /// Restore only the objects at these positions, with their dependents, volumes, namespaces and definitions.
    pub selected: Option<BTreeSet<usize>>,
    /// How long to wait while nothing can be written.
    pub timeout: Duration,
    /// The objects at these positions are named one by one. A controller among them starts even if it then finishes a
    /// deletion.
    pub named: BTreeSet<usize>,
    /// The UIDs of the objects that the user has named for `undo`. One that had finished gets a warning.
    pub named_uids: BTreeSet<String>,
    /// A time at which no saved object was deleted yet, in seconds since the Unix epoch. 0 if that is unknown.
    pub intact_at_s: i64,
    /// The start of a command of the plugin in a remark.
    pub program: String,
    /// The end of a kubectl command in a remark, such as ` --context=prod`.
    pub cluster_flags: String,
    /// The start of a command in a remark that restores other objects of the same files.
    pub same_files: Command,
    /// The API server's time in seconds since the Unix epoch, for remarks about volumes in the trash.
    pub now_s: i64,
}

impl Default for Options {
    fn default() -> Options {
        Options {
            namespace: "default".into(),
            include_controlled: false,
            include_finished: false,
            include_status: false,
            choose_status: false,
            replaces: false,
            declines_snapshots: false,
            exported: BTreeSet::new(),
            selected: None,
            named: BTreeSet::new(),
            named_uids: BTreeSet::new(),
            intact_at_s: 0,
            program: "kubectl gc".into(),
            cluster_flags: String::new(),
            same_files: Command::plugin("restore -f FILE"),
            now_s: 0,
            timeout: Duration::from_secs(120),
        }
    }
}
