//! The plan of a deletion.

use std::collections::BTreeSet;

use gc_api::Propagation;
use gc_graph::Uid;
use gc_inventory::Preview;

use crate::need::{Need, Reason};

/// What a deletion removes, and in which order.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Plan {
    /// The result of all stages together.
    pub preview: Preview,
    /// A stage may begin when the awaited objects of the stage before it are gone.
    pub stages: Vec<Stage>,
    /// The objects that would lose a program that they need, in any order of the stages.
    pub stranded: Vec<Stranded>,
    /// The objects that are not deleted by this plan, but go away in any case, and until then need a program that this
    /// plan deletes. For example, an interrupted run has deleted their owner.
    pub leaving: Vec<Uid>,
    /// The namespaces, definitions and owners whose contents or dependents an earlier stage deletes. If the server
    /// refuses to delete one of them, these would be lost for nothing.
    pub emptied: BTreeSet<Uid>,
}

/// Requests that can be sent without waiting in between.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Stage {
    /// What the stage is for.
    pub kind: StageKind,
    /// The requests of a batch can be sent in parallel, after those of the batch before it have been answered.
    pub batches: Vec<Vec<Delete>>,
    /// The objects that have to be gone at the end of the stage.
    pub awaited: Vec<Uid>,
}

/// What a stage deletes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum StageKind {
    /// Objects that need a controller or a server, with the owners that would create them again.
    Clients,
    /// Webhook configurations and API services.
    Registrations,
    /// All that is left: controllers, their permissions, definitions and namespaces.
    Rest,
}

/// One DELETE request.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Delete {
    /// The object, and the precondition of the request.
    pub uid: Uid,
    /// What happens to its dependents.
    pub policy: Propagation,
    /// Whether the user has selected the object. Otherwise it would go with one that is selected.
    pub is_target: bool,
}

/// Objects that would lose a program that they need.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Stranded {
    /// Why they need it.
    pub reason: Reason,
    /// The name of the program.
    pub provider: String,
    /// The objects that need it.
    pub objects: Vec<Uid>,
    /// The deleted objects without which the program cannot work.
    pub lost: Vec<Uid>,
    /// False if the objects stay. True if they are deleted, but take the program with them, as a namespace does whose
    /// finalizer belongs to a controller in it.
    pub is_circular: bool,
}

impl Stage {
    /// The requests of all batches, in order.
    pub fn deletes(&self) -> impl Iterator<Item = &Delete> {
        self.batches.iter().flatten()
    }
}

impl Stranded {
    /// Returns `None` if there are no `objects`.
    pub(crate) fn new(need: &Need, objects: Vec<Uid>, lost: Vec<Uid>, is_circular: bool) -> Option<Stranded> {
        let (reason, provider) = (need.reason.clone(), need.provider.clone());
        (!objects.is_empty()).then_some(Stranded { reason, provider, objects, lost, is_circular })
    }
}
