//! The answer to "what is lost if this goes?".

use std::collections::BTreeSet;

use gc_graph::Uid;
use gc_loss::{Class, Rule};

/// What a deletion removes and destroys, if all controllers do their work.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Assessment {
    /// All objects that go.
    pub deleted: Vec<Uid>,
    /// The deletions that controllers add.
    pub effects: Vec<Effect>,
    /// The data that is destroyed.
    pub losses: Vec<Loss>,
    /// The inventories that delete objects which would otherwise stay. One that deletes another comes first.
    pub prunings: Vec<Pruning>,
    /// The volumes that outlive their claims, because their policy is Retain.
    pub retained: Vec<Uid>,
    /// With [`Options::keeps_volumes`](crate::Options::keeps_volumes), the volumes that must first be set to Retain.
    pub to_retain: Vec<Uid>,
    /// The deleted objects that only stand for destroyed storage, so that saving them is of no use.
    pub storage: BTreeSet<Uid>,
    /// The finalizers of which the model does not know what they destroy.
    pub unseen: Vec<Unseen>,
}

/// A controller deletes `object` because `cause` is deleted, although no owner reference says so.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Effect {
    /// The deleted object.
    pub cause: Uid,
    /// The object that goes with it.
    pub object: Uid,
    /// How they are connected.
    pub route: Route,
    /// Whether the controller leaves the dependents of `object`.
    pub orphans: bool,
}

/// How one deletion leads to another.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Route {
    /// A finalizer deletes the objects that the deleted one lists.
    Inventory,
    /// A Crossplane claim stands for its composite.
    Composite,
    /// Kubernetes deletes the pods of a deleted node.
    Node,
    /// A volume goes with its claim, and the content of a snapshot with the snapshot.
    Reclaim,
    /// A storage driver deletes its own object for a volume.
    Driver,
    /// A storage driver deletes the volume and the claim of its own object.
    Backend,
    /// An operator deletes the claims and Secrets that have the name of its object in a label.
    Label,
    /// A terminating claim waits for the deleted pod, or a terminating volume for the deleted claim.
    Unblocked,
}

/// Data that is destroyed with an object.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Loss {
    /// The deleted object. For a claim whose volume is known, this is the volume.
    pub object: Uid,
    /// What sort of data it is.
    pub class: Class,
    /// What is destroyed, as a sentence fragment.
    pub destroys: &'static str,
    /// The claims whose data this is.
    pub claims: Vec<Claim>,
    /// Why the data may also survive, for example what could not be read.
    pub doubt: Option<String>,
    /// How to keep the data and still delete.
    pub remedy: Remedy,
    /// The deleted cloud resources that contain this one, such as its resource group. `remedy` keeps the data only
    /// together with theirs.
    pub containers: Vec<(Uid, Remedy)>,
    /// Whether the data is the object itself, so that a saved copy brings it back.
    pub is_in_object: bool,
    /// Whether the user has selected the object, or the claim or snapshot that stands for it.
    pub is_selected: bool,
    /// Whether the object goes only because an inventory is pruned.
    pub is_pruned: bool,
}

/// A claim, as its volume names it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Claim {
    /// The namespace of the claim.
    pub namespace: String,
    /// The name of the claim.
    pub name: String,
    /// The name of the volume.
    pub volume: String,
    /// The capacity of the volume, such as `10Gi`, or empty.
    pub size: String,
}

/// How to keep data.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Remedy {
    /// No way is known.
    None,
    /// Set the reclaim policy of the volume to Retain.
    Retain,
    /// Apply this merge patch to the object.
    Patch(&'static str),
}

/// An object whose finalizer deletes the objects that it lists.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Pruning {
    /// The object with the inventory.
    pub holder: Uid,
    /// The program that prunes, such as "Flux".
    pub vendor: &'static str,
    /// The objects of the inventory that would otherwise stay.
    pub objects: Vec<Uid>,
    /// The holders to change, in this order, so that the deletion keeps the objects.
    pub keep: Vec<(Uid, Remedy)>,
    /// What else the vendor advises for removing the operator and keeping its workloads. Can be empty.
    pub advice: &'static str,
    /// Whether the user has selected the holder, and the inventory has no namespace, definition or Secret.
    pub is_expected: bool,
}

/// A finalizer whose controller can destroy anything.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Unseen {
    /// The deleted object.
    pub object: Uid,
    /// Its finalizer.
    pub finalizer: String,
}

impl Loss {
    pub(crate) fn new(object: Uid, class: Class, destroys: &'static str) -> Loss {
        Loss {
            object,
            class,
            destroys,
            claims: Vec::new(),
            doubt: None,
            remedy: Remedy::None,
            containers: Vec::new(),
            is_in_object: false,
            is_selected: false,
            is_pruned: false,
        }
    }

    pub(crate) fn of_rule(object: Uid, rule: &Rule) -> Loss {
        let remedy = if rule.keep.is_empty() { Remedy::None } else { Remedy::Patch(rule.keep) };
        Loss { remedy, ..Loss::new(object, rule.class, rule.destroys) }
    }

    /// All changes that it takes to keep the data.
    pub fn remedies(&self) -> impl Iterator<Item = (&Uid, Remedy)> {
        self.containers.iter().map(|(uid, remedy)| (uid, *remedy)).chain([(&self.object, self.remedy)])
    }

    /// Whether the user has to accept this loss explicitly. `is_saved` says whether the objects are saved first.
    ///
    /// A saved Secret comes back whole, so it needs no acceptance, unless it belongs to an application that is pruned.
    pub fn needs_consent(&self, is_saved: bool) -> bool {
        !self.is_selected && (self.is_pruned || !(self.is_in_object && is_saved))
    }
}
