//! Who depends on what.

use std::collections::BTreeSet;

use gc_graph::Uid;

/// Why objects depend on a program in the cluster.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Reason {
    /// They have this finalizer, which the program removes.
    Finalizer(String),
    /// They are webhook configurations that call the program, and refuse requests if it does not answer.
    Webhook,
    /// They are API services that forward requests to the program.
    ApiService,
    /// The program is their API server.
    AggregatedApi,
    /// The program converts them between the versions of their definition.
    Conversion,
    /// They are pods that mount a claim, or claims that are bound to a volume.
    Storage,
    /// They are bindings that refer to a role.
    Role,
}

/// Objects that have to be gone before a program is deleted.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Need {
    /// Why the clients need the program.
    pub reason: Reason,
    /// The name of the program, for people.
    pub provider: String,
    /// The objects that need the program.
    pub clients: Vec<Uid>,
    pub(crate) required: Vec<Vec<Uid>>,
    pub(crate) used: Vec<Uid>,
}

impl Need {
    /// A need for a program that has no objects yet.
    pub fn new(reason: Reason, provider: impl Into<String>, clients: Vec<Uid>) -> Need {
        Need { reason, provider: provider.into(), clients, required: Vec::new(), used: Vec::new() }
    }

    /// Adds objects of which the program needs at least one, such as its workloads, or the bindings that give it a
    /// permission. An empty list changes nothing.
    pub fn require_any(&mut self, alternatives: impl IntoIterator<Item = Uid>) {
        self.required.push(alternatives.into_iter().collect());
    }

    /// Adds objects that the program may need, such as the Secrets that it mounts. They stay as long as the program,
    /// but deleting only them is not reported as stranding the clients.
    pub(crate) fn add_used(&mut self, objects: impl IntoIterator<Item = Uid>) {
        self.used.extend(objects);
    }

    /// The objects that the program requires or uses.
    pub fn parts(&self) -> impl Iterator<Item = &Uid> {
        self.required.iter().flatten().chain(&self.used)
    }

    /// The objects in `deleted` without which the program cannot work. Empty if it survives their deletion.
    pub fn lost(&self, deleted: &BTreeSet<Uid>) -> Vec<Uid> {
        let lost = self.required.iter().filter(|group| group.iter().all(|it| deleted.contains(it)));
        lost.flatten().cloned().collect()
    }
}
