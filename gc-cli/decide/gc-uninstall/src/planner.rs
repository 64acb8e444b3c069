//! Makes the plan of a deletion: finds who loses a program, and orders the rest.

use std::collections::BTreeSet;

use gc_graph::{Node, Uid};

use crate::deletion::Deletion;
use crate::index::Index;
use crate::indirect::Indirect;
use crate::need::{Need, Reason};
use crate::order::Order;
use crate::plan::{Plan, Stage, Stranded};

impl Deletion<'_> {
    /// Plans the deletion. An object with a finalizer that is in none of the `needs` is still deleted early.
    pub fn plan(&self, needs: &[Need]) -> Plan {
        let preview = self.preview();
        let deleted: BTreeSet<Uid> = preview.deleted.iter().cloned().collect();
        let affected: Vec<&Need> =
            needs.iter().filter(|it| it.parts().any(|it| deleted.contains(it))).collect();
        let leaving = self.leaving(&affected, &deleted);
        let mut stranded = Vec::new();
        for need in &affected {
            let lost = need.lost(&deleted);
            if lost.is_empty() {
                continue;
            }
            let staying = need.clients.iter().filter(|it| !deleted.contains(it) && !leaving.contains(it));
            stranded.extend(Stranded::new(need, staying.cloned().collect(), lost, false));
        }
        let indirect = Indirect::new(self, &deleted);
        let ordered: Vec<Need> = affected.iter().map(|need| indirect.for_order(need)).collect();
        let (mut stages, circular) = Order::new(self, &deleted, &indirect, &ordered, &leaving).into_stages();
        indirect.await_clients(&affected, &mut stages);
        stranded.extend(circular);
        stranded.extend(self.users_that_stay(&deleted));
        let emptied = self.emptied(&stages);
        Plan { preview, stages, stranded, leaving: leaving.into_iter().collect(), emptied }
    }

    /// The pods and claims that stay, and so keep a deleted claim or volume terminating.
    fn users_that_stay(&self, deleted: &BTreeSet<Uid>) -> Option<Stranded> {
        let is_live = |uid: &Uid| {
            self.inventory.graph().get(uid).is_some_and(|it| !it.is_virtual() && !it.is_being_deleted())
        };
        let stays =
            |(used, user): &&(Uid, Uid)| deleted.contains(used) && !deleted.contains(user) && is_live(user);
        let mut pairs: Vec<&(Uid, Uid)> = self.users.iter().filter(stays).collect();
        if !pairs.is_empty() {
            let leaving =
                BTreeSet::from_iter(self.inventory.leaving(self.kinds, |uid| deleted.contains(uid)));
            pairs.retain(|(_, user)| !leaving.contains(user));
        }
        let (lost, users): (BTreeSet<Uid>, BTreeSet<Uid>) = pairs.into_iter().cloned().unzip();
        let need = Need::new(Reason::Storage, "their storage", Vec::new());
        Stranded::new(&need, Vec::from_iter(users), Vec::from_iter(lost), false)
    }

    fn emptied(&self, stages: &[Stage]) -> BTreeSet<Uid> {
        let (index, mut causes, mut emptied) = (Index::new(self.inventory), BTreeSet::new(), BTreeSet::new());
        for (earlier, stage) in stages.iter().zip(stages.iter().skip(1)) {
            let mut to_do: Vec<Uid> = earlier.deletes().map(|it| it.uid.clone()).collect();
            while let Some(uid) = to_do.pop() {
                let Some(node) = self.inventory.graph().get(&uid) else { continue };
                let firsts =
                    self.companions.iter().filter(|(_, second)| *second == uid).map(|it| it.0.clone());
                let above = node.owners().map(Node::uid).chain(index.containers(node)).chain(firsts);
                to_do.extend(above.filter(|it| causes.insert(it.clone())));
            }
            emptied.extend(stage.deletes().map(|it| it.uid.clone()).filter(|it| causes.contains(it)));
        }
        emptied
    }

    fn leaving(&self, needs: &[&Need], deleted: &BTreeSet<Uid>) -> BTreeSet<Uid> {
        let outside = needs.iter().flat_map(|need| &need.clients).filter(|it| !deleted.contains(it));
        let outside: BTreeSet<&Uid> = outside.collect();
        if outside.is_empty() {
            return BTreeSet::new();
        }
        // The new DELETE of a terminating target can change its policy, so its dependents may stay after all.
        let leaving = self.inventory.leaving(self.kinds, |uid| deleted.contains(uid));
        leaving.into_iter().filter(|it| outside.contains(it)).collect()
    }
}
