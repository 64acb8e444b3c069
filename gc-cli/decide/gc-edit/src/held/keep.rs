//! Changes the owner references of held objects, so that they are no longer garbage.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use gc_api::{ApiResource, OwnerReference, Target};
use gc_core::cascades::HeldCascade;
use gc_graph::{Coordinate, Node, Uid, group_of};

use crate::held::edit::Edit;
use crate::held::listing::{Listing, Owner};
use crate::wake;

/// What can be kept of one held deletion.
#[derive(Debug)]
pub struct Rescue {
    /// The deletion.
    pub hold: HeldCascade,
    /// The objects that are saved, by their own edit or by that of an owner.
    pub kept: Vec<Uid>,
    /// The objects that no owner reference can save.
    pub lost: Vec<Uid>,
    /// The objects with an owner that could not be read, and their dependents. They stay held.
    pub undecided: Vec<Uid>,
}

impl Rescue {
    /// `terminating` has the namespaces that are being deleted.
    pub fn new(listing: &Listing<'_>, hold: HeldCascade, terminating: &BTreeSet<String>) -> Rescue {
        let (objects, graph) = (listing.objects(&hold), listing.inventory.graph());
        let nodes = objects.iter().filter_map(|uid| graph.get(uid));
        let (lost, others): (Vec<Node<'_>>, Vec<Node<'_>>) =
            nodes.partition(|it| listing.is_terminating(*it) || terminating.contains(it.namespace()));
        let has = |node: Node<'_>, wanted: Owner| !owners(listing, node, wanted).is_empty();
        // Without its other references, such an object would be deleted at once if the unknown owner is gone too.
        let undecided = others.iter().filter(|it| has(**it, Owner::Unknown) && !has(**it, Owner::Stays));
        let mut undecided: BTreeSet<Uid> = undecided.map(|it| it.uid()).collect();
        let mut below = Vec::new();
        graph.cascade_of_owners(&undecided, usize::MAX, |node| below.push(node.uid()));
        undecided.extend(below);
        let (undecided, kept) = others.iter().map(|it| it.uid()).partition(|uid| undecided.contains(uid));
        Rescue { hold, kept, lost: lost.iter().map(|it| it.uid()).collect(), undecided }
    }

    /// Whether the lists have no object of the hold.
    pub fn is_empty(&self) -> bool {
        [&self.kept, &self.lost, &self.undecided].into_iter().all(Vec::is_empty)
    }
}

fn owners(listing: &Listing<'_>, node: Node<'_>, wanted: Owner) -> Vec<OwnerReference> {
    let found = node.owner_states().filter(|(it, state)| listing.owner(node, it, *state) == wanted);
    found.map(|(reference, _)| reference).collect()
}

/// The lost owners of the kept objects, each with the place where it could have been created again.
pub fn successor_places(listing: &Listing<'_>, rescues: &[Rescue]) -> Vec<(Coordinate, Target)> {
    let mut lost = BTreeSet::new();
    for node in rescues.iter().flat_map(|it| &it.kept).filter_map(|uid| listing.inventory.graph().get(uid)) {
        lost.extend(owners(listing, node, Owner::Goes).iter().map(|it| it.coordinate_in(node.namespace())));
    }
    let locate = |owner: Coordinate| {
        let is_kind = |it: &&ApiResource| {
            it.preferred && it.kind == owner.kind && it.group == group_of(&owner.api_version)
        };
        let resource = Arc::new(listing.discovery.resources.iter().find(is_kind)?.clone());
        let namespace = if resource.namespaced { owner.namespace.clone() } else { String::new() };
        let target = Target { resource, namespace, name: owner.name.clone() };
        Some((owner, target))
    };
    lost.into_iter().filter_map(locate).collect()
}

/// The edits that keep the objects. `successors` has the objects that exist at the [`successor_places`]; they must be in
/// the inventory. One that may be deleted itself gets no dependent.
pub fn edits(
    listing: &Listing<'_>,
    rescues: &[Rescue],
    mut successors: BTreeMap<Coordinate, (Target, Uid)>,
) -> BTreeMap<Uid, Edit> {
    let (graph, kept) =
        (listing.inventory.graph(), BTreeSet::from_iter(rescues.iter().flat_map(|it| &it.kept)));
    successors.retain(|owner, (_, uid)| {
        let Some(node) = graph.get(uid) else { return false };
        let is_safe = node.named_owners().next().is_none()
            || kept.contains(uid)
            || !owners(listing, node, Owner::Stays).is_empty();
        *uid != owner.uid && is_safe && !listing.is_terminating(node)
    });
    let nodes = kept.iter().filter_map(|uid| graph.get(uid));
    nodes.filter_map(|node| Some((node.uid(), edit(listing, node, &successors)?))).collect()
}

/// `None` if `node` is kept through its owners.
fn edit(
    listing: &Listing<'_>,
    node: Node<'_>,
    successors: &BTreeMap<Coordinate, (Target, Uid)>,
) -> Option<Edit> {
    let lost = owners(listing, node, Owner::Goes);
    let resource = listing.inventory.resource(node).filter(|_| !lost.is_empty())?.clone().into();
    let target = Target { resource, namespace: node.namespace().into(), name: node.name().into() };
    let with_successor = |reference: OwnerReference| {
        // The claim of a StatefulSet has to outlive its pod, which would take it along at the next restart.
        let outlives_owner = wake::stateful_set(&target, &reference).is_some();
        let successor = successors.get(&reference.coordinate_in(node.namespace()));
        (reference, successor.filter(|(_, uid)| *uid != node.uid() && !outlives_owner).cloned())
    };
    let owners = lost.into_iter().map(with_successor).collect();
    Some(Edit { target, before: node.owner_references().collect(), owners })
}
