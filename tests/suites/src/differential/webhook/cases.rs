//! The deletions that are compared.

use std::fmt;
use std::time::Duration;

use gc_client::Propagation::{self, Background, Foreground, Orphan};

#[derive(Clone, Copy)]
pub struct Case {
    pub policy: Propagation,
    pub namespaces: usize,
    /// In each namespace.
    pub owners: usize,
    /// Of each owner.
    pub pods: usize,
    /// How long each call of the webhook takes.
    pub delay: Duration,
    pub story: Story,
}

/// What else happens during the deletion.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Story {
    Nothing,
    /// An operator replaces each released pod for as long as its owner exists.
    Operator,
    /// The same, but admission refuses the release of one pod, which keeps changing. The owner never goes.
    RefusedPod,
    /// The same, and the operator changes the owner after it has replaced pods, as if it wrote its status.
    ChangingOwner,
    /// As `ChangingOwner`, and the collector restarts after the deletion has begun.
    Restart,
    /// As `ChangingOwner`, but admission refuses the removal of the owner's finalizer instead.
    RefusedOwner,
    /// A deletion begins in a namespace without the webhook, and only its time counts. Before all this, a pod of yet
    /// another namespace has waited for the webhook.
    Bystander,
}

impl Story {
    /// Whether admission keeps the owner for ever, so that only the number of new pods counts.
    pub fn is_stuck(self) -> bool {
        self == Story::RefusedPod || self.changes_owner()
    }

    pub fn changes_owner(self) -> bool {
        matches!(self, Story::ChangingOwner | Story::Restart | Story::RefusedOwner)
    }
}

pub fn all() -> Vec<Case> {
    let short = Duration::from_secs(3);
    let long = Duration::from_secs(10);
    let orphan =
        Case { policy: Orphan, namespaces: 1, owners: 1, pods: 60, delay: long, story: Story::Nothing };
    let operator = Case { story: Story::Operator, ..orphan };
    let background = Case { policy: Background, ..orphan };
    vec![
        Case { delay: Duration::ZERO, ..operator },
        Case { delay: Duration::from_millis(300), ..operator },
        Case { delay: Duration::from_millis(800), ..operator },
        Case { owners: 5, pods: 6, delay: short, ..operator },
        Case { pods: 2, delay: Duration::ZERO, story: Story::RefusedPod, ..orphan },
        Case { pods: 2, delay: Duration::ZERO, story: Story::ChangingOwner, ..orphan },
        Case { pods: 4, delay: Duration::ZERO, story: Story::Restart, ..orphan },
        Case { pods: 3, delay: Duration::ZERO, story: Story::RefusedOwner, ..orphan },
        Case { delay: short, ..orphan },
        Case { pods: 200, delay: short, ..orphan },
        Case { owners: 10, pods: 6, ..orphan },
        Case { owners: 40, pods: 6, story: Story::Bystander, ..orphan },
        // The API server calls the webhook twice for the DELETE of a pod without a node.
        Case { policy: Foreground, pods: 20, delay: Duration::from_millis(1_300), ..orphan },
        Case { pods: 200, delay: Duration::from_millis(400), ..background },
        Case { delay: short, ..background },
        background,
        Case { namespaces: 20, pods: 3, ..background },
        Case { pods: 100, story: Story::Bystander, ..background },
        Case { namespaces: 50, pods: 3, delay: short, story: Story::Bystander, ..background },
    ]
}

impl fmt::Display for Case {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Case { policy, namespaces, owners, pods, delay, story } = self;
        let story = match story {
            Story::Nothing => "",
            Story::Operator => ", an operator",
            Story::RefusedPod => ", an operator and a refused pod",
            Story::ChangingOwner => ", an operator, a refused pod and a changing owner",
            Story::Restart => ", an operator, a refused pod and a restart",
            Story::RefusedOwner => ", an operator and a refused owner",
            Story::Bystander => ", a bystander",
        };
        write!(f, "{policy}, namespaces={namespaces} owners={owners} pods={pods} webhook={delay:?}{story}")
    }
}
