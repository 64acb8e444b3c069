//! The objects that only a controller deletes, such as those that Flux prunes.
//!
//! No stage sends a request for them: if the prediction is wrong, they have to stay. Where the order concerns such an
//! object, the directly deleted objects that cause its deletion take its place.

use std::collections::{BTreeMap, BTreeSet};

use gc_graph::{Node, Uid};

use crate::deletion::Deletion;
use crate::index::Index;
use crate::need::Need;
use crate::plan::Stage;

pub(crate) struct Indirect<'a> {
    deletion: &'a Deletion<'a>,
    index: Index<'a>,
    deleted: &'a BTreeSet<Uid>,
    pub(crate) objects: BTreeSet<Uid>,
    /// For each object, the others with which it goes without an owner reference.
    causes: BTreeMap<&'a Uid, Vec<Uid>>,
}

impl<'a> Indirect<'a> {
    /// `deleted` has all objects of the preview.
    pub(crate) fn new(deletion: &'a Deletion<'a>, deleted: &'a BTreeSet<Uid>) -> Indirect<'a> {
        let mut objects = BTreeSet::new();
        if !deletion.effects.is_empty() {
            let direct = Deletion { effects: Vec::new(), ..deletion.clone() }.preview().deleted;
            objects = deleted - &BTreeSet::from_iter(direct);
        }
        let mut causes: BTreeMap<&Uid, Vec<Uid>> = BTreeMap::new();
        for (cause, object, _) in deletion.followers() {
            causes.entry(object).or_default().push(cause.clone());
        }
        Indirect { deletion, index: Index::new(deletion.inventory), deleted, objects, causes }
    }

    /// The objects with which `uid` goes without an owner reference.
    pub(crate) fn causes(&self, uid: &Uid) -> &[Uid] {
        self.causes.get(uid).map(Vec::as_slice).unwrap_or_default()
    }

    /// The object itself, or if it is indirect, the directly deleted objects that lead to it.
    pub(crate) fn roots(&self, uid: &Uid) -> Vec<Uid> {
        let (mut roots, mut seen, mut to_do) = (Vec::new(), BTreeSet::new(), vec![uid.clone()]);
        while let Some(uid) = to_do.pop() {
            if !self.objects.contains(&uid) {
                roots.push(uid);
            } else if let Some(node) = self.deletion.inventory.graph().get(&uid) {
                let above = node.owners().map(Node::uid).chain(self.index.containers(node));
                let above = above.chain(self.causes(&uid).iter().cloned());
                to_do
                    .extend(above.filter(|cause| self.deleted.contains(cause) && seen.insert(cause.clone())));
            }
        }
        roots
    }

    /// The need, with the roots in place of its indirect clients.
    pub(crate) fn for_order(&self, need: &Need) -> Need {
        let mut need = need.clone();
        let clients: BTreeSet<Uid> = need.clients.iter().flat_map(|client| self.roots(client)).collect();
        need.clients.retain(|client| !self.objects.contains(client));
        need.clients.extend(&clients - &BTreeSet::from_iter(need.clients.iter().cloned()));
        need
    }

    /// Lets the stage that deletes a root also wait for its indirect clients, so that their program stays long enough.
    pub(crate) fn await_clients(&self, needs: &[&Need], stages: &mut [Stage]) {
        let clients =
            needs.iter().flat_map(|need| &need.clients).filter(|client| self.objects.contains(client));
        for client in clients.collect::<BTreeSet<_>>() {
            let roots = self.roots(client);
            let stage =
                stages.iter_mut().rev().find(|stage| roots.iter().any(|root| stage.awaited.contains(root)));
            stage.into_iter().for_each(|stage| stage.awaited.push(client.clone()));
        }
    }
}
