//! From an object with an inventory to the objects that its finalizer deletes.

use gc_api::ObjectExt;
use gc_graph::{Node, Uid};
use gc_loss::Class;
use serde_json::Value;

use super::Walk;
use crate::assessment::{Loss, Pruning, Remedy, Route};
use crate::entries::of_manifest;
use crate::facts::Question;
use crate::inventories::Inventory;

const UNREADABLE: &str = "what it has deployed";
const ELSEWHERE: &str = "what it has deployed in its target cluster, which is not listed here";

impl<'a> Walk<'a> {
    pub(super) fn visit_inventory(&mut self, node: Node<'a>, inventory: &Inventory) {
        let holder = match self.read(Question::Object(node.uid())) {
            Some(Ok(holder)) if !inventory.unless.holds(holder) => holder,
            Some(Err(error)) => return self.add_unlisted(node, inventory, UNREADABLE, Some(error)),
            Some(Ok(_)) | None => return,
        };
        if inventory.elsewhere.holds(holder) {
            return self.add_unlisted(node, inventory, ELSEWHERE, None);
        }
        let no_record = "the record of its Helm release was not found".to_owned();
        let (mut references, mut doubt) = (inventory.entries.references(holder), None);
        match inventory.entries.release(holder).and_then(|release| self.ask(release)) {
            Some(Ok(manifests)) if manifests.is_empty() => doubt = Some(&no_record),
            Some(Ok(manifests)) => references.extend(manifests.iter().map(of_manifest)),
            Some(Err(error)) => doubt = Some(error),
            None => {}
        }
        let mut objects = Vec::new();
        for reference in references {
            match self.read(Question::Named(reference)) {
                Some(Ok(object)) if inventory.deletes(holder, object) => objects.push(object),
                Some(Err(error)) => doubt = Some(error),
                Some(Ok(_)) | None => {}
            }
        }
        for label in inventory.labels {
            let mut tracked = objects.clone();
            tracked.retain(|object| inventory.tracks_by_label(holder, object, label));
            let mut claims = self.claims_labelled_like(&tracked, label);
            claims.retain(|claim| inventory.deletes(holder, claim) && !objects.contains(claim));
            objects.extend(claims);
        }
        let objects: Vec<Uid> =
            objects.into_iter().map(Value::graph_uid).filter(|uid| *uid != node.uid()).collect();
        if doubt.is_some() {
            self.add_unlisted(node, inventory, UNREADABLE, doubt);
        }
        for uid in &objects {
            self.add_effect(node, uid.clone(), inventory.route, inventory.orphans.holds(holder));
        }
        if inventory.route == Route::Inventory {
            let (vendor, advice, keep) =
                (inventory.vendor, inventory.advice, vec![(node.uid(), remedy(inventory))]);
            let pruning = Pruning { holder: node.uid(), vendor, objects, keep, advice, is_expected: false };
            self.result.prunings.push(pruning);
        }
    }

    /// Records that an inventory deletes objects that cannot be named.
    fn add_unlisted(
        &mut self,
        node: Node<'_>,
        inventory: &Inventory,
        what: &'static str,
        doubt: Option<&String>,
    ) {
        let loss = match inventory.route {
            Route::Reclaim => Loss::new(node.uid(), Class::Backup, "the snapshot in the storage system"),
            _ => Loss::new(node.uid(), Class::Objects, what),
        };
        self.result.losses.push(Loss { doubt: doubt.cloned(), remedy: remedy(inventory), ..loss });
    }
}

fn remedy(inventory: &Inventory) -> Remedy {
    if inventory.keep.is_empty() { Remedy::None } else { Remedy::Patch(inventory.keep) }
}
