//! The cases: which objects exist, how a user deletes the object `owner`, and what an operator does meanwhile.

use std::collections::BTreeSet;

use gc_client::Propagation::{self, Background, Foreground, Orphan};

use super::operator::Habit::{
    self, NoticesLate, PutsReferenceBack, Recreates, Releases, Replaces, Rewrites, RunsCleanupJob,
    WritesStatus,
};

/// A ConfigMap at the start of a case.
pub struct Object {
    pub name: &'static str,
    /// The references to these objects are blocking.
    pub owners: &'static [&'static str],
    /// Whether it has the operator's finalizer.
    pub is_held: bool,
}

pub struct Case {
    /// The prefix of its namespaces.
    pub name: &'static str,
    /// An owner comes before its dependents.
    pub objects: &'static [Object],
    /// How a user deletes `owner`, if at all.
    pub policy: Option<Propagation>,
    pub habits: &'static [Habit],
    /// The objects that must be left at the end. See also [`Case::late_survivors_max`].
    pub remaining: &'static [&'static str],
}

impl Case {
    pub fn is_orphaning(&self) -> bool {
        self.policy == Some(Orphan)
    }

    /// Whether the operator creates garbage as fast as a collector deletes it. The faster collector then causes more
    /// writes, which is no fault.
    pub fn recreates_garbage(&self) -> bool {
        self.habits.contains(&Recreates) && self.habits.contains(&NoticesLate)
    }

    /// Whether gc-daemon may leave the objects with these names.
    pub fn accepts(&self, left: &BTreeSet<String>) -> bool {
        let has_expected = self.remaining.iter().all(|name| left.contains(*name));
        has_expected
            && !(self.is_orphaning() && left.contains("owner"))
            && left.len() <= self.remaining.len() + self.late_survivors_max()
    }

    /// How many objects may survive that the operator has created during a deletion with Orphan. The reference deletes
    /// them when the owner is gone.
    fn late_survivors_max(&self) -> usize {
        let survivors = self.habits.iter().map(|habit| match habit {
            RunsCleanupJob { .. } => 1,
            // One replaces `child`, and one the object that the sweep has released.
            Replaces => 2,
            _ => 0,
        });
        if self.is_orphaning() { survivors.sum() } else { 0 }
    }
}

const fn object(name: &'static str, owners: &'static [&'static str]) -> Object {
    Object { name, owners, is_held: false }
}

const fn held(name: &'static str, owners: &'static [&'static str]) -> Object {
    Object { name, owners, is_held: true }
}

const OWNER: Object = object("owner", &[]);
const HELD_OWNER: Object = held("owner", &[]);
const CHILD: Object = object("child", &["owner"]);
/// A dependent that takes some time to stop.
const POD: Object = held("pod", &["owner"]);

pub const CASES: &[Case] = &[
    // Late dependents of an owner in foreground deletion.
    Case {
        name: "cleanup",
        objects: &[HELD_OWNER, POD],
        policy: Some(Foreground),
        habits: &[Releases("pod"), RunsCleanupJob { blocks: true }],
        remaining: &[],
    },
    Case {
        name: "cleanup-unblocking",
        objects: &[HELD_OWNER, POD],
        policy: Some(Foreground),
        habits: &[Releases("pod"), RunsCleanupJob { blocks: false }],
        remaining: &[],
    },
    Case {
        name: "cleanup-status",
        objects: &[HELD_OWNER, POD],
        policy: Some(Foreground),
        habits: &[Releases("pod"), RunsCleanupJob { blocks: true }, WritesStatus("owner")],
        remaining: &[],
    },
    Case {
        name: "recreate-foreground",
        objects: &[OWNER, POD, CHILD],
        policy: Some(Foreground),
        habits: &[Releases("pod"), Recreates],
        remaining: &[],
    },
    Case {
        name: "shared-foreground",
        objects: &[OWNER, POD, object("other", &[]), object("child", &["owner", "other"])],
        policy: Some(Foreground),
        habits: &[Releases("pod"), PutsReferenceBack],
        remaining: &["child", "other"],
    },
    // Dependents of an owner that is gone.
    Case {
        name: "cleanup-background",
        objects: &[HELD_OWNER, CHILD],
        policy: Some(Background),
        habits: &[RunsCleanupJob { blocks: true }, Recreates, WritesStatus("owner")],
        remaining: &[],
    },
    Case {
        name: "recreate-background",
        objects: &[OWNER, CHILD],
        policy: Some(Background),
        habits: &[Recreates, NoticesLate],
        remaining: &[],
    },
    Case {
        name: "shared-background",
        objects: &[OWNER, object("other", &[]), object("child", &["owner", "other"])],
        policy: Some(Background),
        habits: &[PutsReferenceBack, NoticesLate],
        remaining: &["child", "other"],
    },
    // Late dependents of an owner that is deleted with Orphan.
    Case {
        name: "cleanup-orphan",
        objects: &[HELD_OWNER, CHILD],
        policy: Some(Orphan),
        habits: &[RunsCleanupJob { blocks: true }, WritesStatus("owner")],
        remaining: &["child"],
    },
    Case {
        name: "put-back-orphan",
        objects: &[HELD_OWNER, CHILD],
        policy: Some(Orphan),
        habits: &[Releases("owner"), PutsReferenceBack],
        remaining: &["child"],
    },
    Case {
        name: "replace-orphan",
        objects: &[HELD_OWNER, CHILD],
        policy: Some(Orphan),
        habits: &[Releases("owner"), Replaces],
        remaining: &["child"],
    },
    // References that an operator spoils, while their owner stays.
    Case {
        name: "wrong-kind",
        objects: &[OWNER, CHILD],
        policy: None,
        habits: &[Recreates, Rewrites { kind: "Secret", name: "owner" }],
        remaining: &["child", "owner"],
    },
    Case {
        name: "wrong-name",
        objects: &[OWNER, CHILD],
        policy: None,
        habits: &[Recreates, Rewrites { kind: "ConfigMap", name: "somebody" }],
        remaining: &["child", "owner"],
    },
    // A chain whose end takes time to stop.
    Case {
        name: "chain-status",
        objects: &[OWNER, object("middle", &["owner"]), held("pod", &["middle"])],
        policy: Some(Foreground),
        habits: &[Releases("pod"), WritesStatus("pod")],
        remaining: &[],
    },
];
