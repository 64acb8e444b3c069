//! Lists what a deletion can affect, and keeps no other objects in memory.

use std::collections::BTreeSet;

use gc_graph::Uid;
use gc_inventory::Scope;
use gc_read::CLUSTER_LIST_FROM;
use gc_uninstall::scope::{is_in_outline, related};

use super::view::{ClusterView, Outline};

impl ClusterView {
    /// Lists everything that can go with `objects`, and the owners of it. Returns whether that took any list.
    pub(crate) fn list_related(&mut self, objects: &[Uid]) -> bool {
        let mut has_listed = false;
        while self.list_scopes(related(&self.inventory, objects)) {
            has_listed = true;
        }
        if has_listed {
            self.read_missing_owners();
        }
        has_listed
    }

    /// Lists those of `scopes` that are new, and returns whether there is one. [`Scope::Cluster`] stands for the
    /// outline.
    pub(crate) fn list_scopes(&mut self, mut scopes: BTreeSet<Scope>) -> bool {
        if self.listed.contains(&Scope::Cluster) && self.gaps.forbidden().is_empty() {
            return false;
        }
        scopes.retain(|scope| !self.listed.contains(scope));
        let needs_outline = scopes.remove(&Scope::Cluster) && self.outline == Outline::Unlisted;
        if !needs_outline && scopes.is_empty() {
            return false;
        }
        let may_list_all = self.outline == Outline::Complete || self.is_all_namespaces;
        if needs_outline || (may_list_all && scopes.len() >= CLUSTER_LIST_FROM) {
            self.list_filtered(&[Scope::Cluster], |resource, meta, kinds| {
                is_in_outline(meta, kinds)
                    || scopes.contains(&Scope::Namespace(meta.namespace.into()))
                    || scopes.contains(&Scope::Resource(resource.to_string()))
            });
            self.outline =
                if self.gaps.forbidden().is_empty() { Outline::Complete } else { Outline::Partial };
            if self.outline == Outline::Complete {
                self.listed.append(&mut scopes);
            }
        }
        self.list(scopes.into_iter().collect());
        true
    }
}
