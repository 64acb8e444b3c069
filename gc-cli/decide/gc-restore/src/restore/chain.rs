//! Follows chains of owners without deciding for all objects at each link.
//!
//! A dependent is created after its owner, so a chain takes as many steps as it has objects. While only plain objects
//! are written and nothing is being deleted, a write changes just the decisions for its object and for those that need
//! it. Anything else ends the chain, and [`Restore::step`] decides for all objects again.

use std::collections::BTreeSet;

use gc_api::ObjectExt;

use super::{Restore, Sent};
use crate::decide::request::request;
use crate::decide::write::{Method, Write};
use crate::decide::{Action, Decision, Next, decide};
use crate::key::{SECRET, SNAPSHOT, is_custom};
use crate::live::findings::Skip;
use crate::live::view::View;
use crate::saved::order::Stage;

/// What remains valid of the last decisions for all objects.
pub(super) struct Chain {
    skips: Vec<Option<Skip>>,
    /// The items that wait for each item.
    needed_by: Vec<Vec<usize>>,
    /// The stage of the creations. One of another stage may have to wait for objects outside of the chain.
    stage: Option<Stage>,
    /// The items of the last writes.
    written: Vec<usize>,
    /// The number of known live objects. It falls if one has to be read again.
    reads: usize,
}

impl Restore {
    /// `None` if `writes`, which follow from `decisions`, can change the decisions for other objects too.
    pub(super) fn begin_chain(
        &self,
        view: &View<'_>,
        decisions: &[Decision<'_>],
        writes: &[Write],
    ) -> Option<Chain> {
        let are_plain =
            writes.iter().all(|write| self.is_plain(write.item) && is_own_write(&decisions[write.item]));
        if !are_plain || !view.is_calm() || self.is_settling() {
            return None;
        }
        let creation = writes.iter().find(|write| write.method == Method::Create);
        Some(Chain {
            skips: view.skips.clone(),
            needed_by: needed_by(decisions),
            stage: creation.map(|write| self.stage_of(write.item)),
            written: writes.iter().map(|write| write.item).collect(),
            reads: self.live.reads.len(),
        })
    }

    /// The writes that the last ones have made possible. `None` if the chain has ended.
    pub(super) fn follow_chain(&mut self) -> Option<Vec<Write>> {
        let mut chain = self.chain.take()?;
        if chain.reads != self.live.reads.len() || !chain.written.iter().all(|index| self.is_intact(*index)) {
            return None;
        }
        let waiting = chain.written.iter().flat_map(|index| &chain.needed_by[*index]);
        let affected = BTreeSet::from_iter(waiting.chain(&chain.written).copied());
        let view = View::calm(&self.archive, &self.order, &self.live, &self.options, chain.skips);
        let mut writes = Vec::new();
        let mut sent = Vec::new();
        for index in affected {
            let decision = decide(&view, index, &self.histories[index]);
            let is_held = decision.wait.is_some() || decision.delay.is_some();
            if !self.is_plain(index) || decision.action == Action::Fail || is_held {
                return None;
            }
            if decision.next.is_none() {
                continue;
            }
            let is_in_turn = decision.creation.is_none() || chain.stage == Some(self.stage_of(index));
            if !is_in_turn || !is_own_write(&decision) {
                return None;
            }
            writes.push(request(&view, index, &decision, &self.histories[index])?);
            sent.push((index, Sent::of(&decision)));
        }
        if writes.is_empty() {
            return None;
        }
        chain.skips = view.skips;
        chain.written = writes.iter().map(|write| write.item).collect();
        self.chain = Some(chain);
        self.sent = sent.into_iter().collect();
        Some(writes)
    }

    /// Whether other objects depend on an item only as their owner, and no disk depends on it.
    fn is_plain(&self, index: usize) -> bool {
        let key = &self.archive.items[index].key;
        let is_application = self.order.stateful.contains(key) || self.order.receivers.contains_key(key);
        let is_plain_custom = is_custom(key) && !key.group.ends_with(SNAPSHOT.0) && !is_application;
        matches!(key.kind(), SECRET | ("", "ConfigMap")) || is_plain_custom
    }

    /// Whether an item exists, is not terminating, and has only owners that exist.
    fn is_intact(&self, index: usize) -> bool {
        let key = &self.archive.items[index].key;
        let Some(object) = self.live.object(key) else { return false };
        let mut owners = object.owners().iter();
        !object.is_terminating()
            && owners.all(|reference| {
                let owner = self.archive.owner_key(key, reference).and_then(|owner| self.live.object(&owner));
                owner.is_some_and(|owner| reference["uid"] == owner.uid())
            })
    }
}

/// Whether the next write goes to the item itself.
fn is_own_write(decision: &Decision<'_>) -> bool {
    matches!(decision.next, Some(Next::Create | Next::Patch(..)))
}

/// For each item, the items that wait for it.
pub(super) fn needed_by(decisions: &[Decision<'_>]) -> Vec<Vec<usize>> {
    let mut needed_by = vec![Vec::new(); decisions.len()];
    for (index, decision) in decisions.iter().enumerate() {
        decision.needs.iter().for_each(|needed| needed_by[*needed].push(index));
    }
    needed_by
}
