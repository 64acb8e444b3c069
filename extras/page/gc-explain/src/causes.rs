//! Finds the objects that block the deletion of another object, and why they still exist.

use std::collections::BTreeMap;

use gc_api::{CLAIM_FINALIZER, FOREGROUND_FINALIZER, NAMESPACE_FINALIZER, VOLUME_FINALIZER};
use gc_graph::{Node, group_of};

use crate::blockers::{Blockers, Step, is_namespace};

/// Why an object still exists, although it is being deleted or blocks another deletion.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Cause {
    /// The object is not being deleted, but uses a terminating object, as a pod uses a PersistentVolumeClaim. The value
    /// is the finalizer that protects the terminating object while it is in use.
    InUse(&'static str),
    /// The object waits until a controller removes this finalizer.
    Finalizer(String),
    /// The object is not terminating yet, but its parent (owner, namespace or CRD) is. The value is the parent's
    /// finalizer that waits for the object. The controller of that finalizer has to delete the object.
    NotDeleted(&'static str),
    /// The object is a pod whose containers have not stopped yet. It has no finalizers, or waits in a foreground
    /// deletion for a claim that it uses.
    Containers,
    /// Nothing blocks the deletion any more, so the API server is about to remove the object.
    Nothing,
}

impl Blockers<'_> {
    /// Each cause, with the indexes of the steps to which it applies.
    pub fn causes(&self, steps: &[Step], by_api_group: bool) -> Vec<(Cause, Vec<usize>)> {
        let mut found: BTreeMap<(Cause, _), Vec<usize>> = BTreeMap::new();
        for (index, step) in steps.iter().enumerate() {
            let Some(node) = self.objects.graph().get(&step.object) else { continue };
            for cause in self.causes_of(node, step) {
                let group = match cause {
                    _ if !by_api_group => ("", None),
                    Cause::Finalizer(_) => (group_of(node.api_version()), None),
                    Cause::NotDeleted(FOREGROUND_FINALIZER) => (node.namespace(), None),
                    Cause::NotDeleted(_) | Cause::InUse(_) => ("", step.holds.map(|(parent, _)| parent)),
                    Cause::Containers | Cause::Nothing => ("", None),
                };
                found.entry((cause, group)).or_default().push(index);
            }
        }
        found.into_iter().map(|((cause, _), indexes)| (cause, indexes)).collect()
    }

    /// Why this object itself still exists. Empty if it only waits for other objects, or is a target that is not being
    /// deleted.
    fn causes_of(&self, node: Node<'_>, step: &Step) -> Vec<Cause> {
        if !node.is_being_deleted() {
            return match step.holds {
                Some((_, finalizer @ (CLAIM_FINALIZER | VOLUME_FINALIZER))) => vec![Cause::InUse(finalizer)],
                Some((_, finalizer)) => vec![Cause::NotDeleted(finalizer)],
                None => Vec::new(),
            };
        }
        let holders = self.holders(node);
        let Some(finalizers) = self.objects.finalizers(&step.object) else { return Vec::new() };
        // The finalizer `kubernetes` is in the spec, so the metadata shows only that nothing else is left.
        if holders.is_empty() && finalizers.is_empty() && is_namespace(node) {
            return vec![Cause::Finalizer(NAMESPACE_FINALIZER.into())];
        }
        let waits_for_objects = |finalizer: &str| holders.iter().any(|(_, it)| *it == finalizer);
        if finalizers.is_empty() && holders.is_empty() {
            return vec![if node.kind() == "Pod" { Cause::Containers } else { Cause::Nothing }];
        }
        let own = finalizers.iter().filter(|finalizer| !waits_for_objects(finalizer));
        // A pod and its claim wait for each other, so no other object has the cause.
        let is_own_holder = node.kind() == "Pod"
            && holders.iter().any(|(it, _)| self.objects.users(it).contains(&step.object));
        let containers = is_own_holder.then_some(Cause::Containers);
        own.map(|finalizer| Cause::Finalizer((*finalizer).to_owned())).chain(containers).collect()
    }
}
