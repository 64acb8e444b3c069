//! The progress of each source's list.

use crate::change::{Effect, SourceId};
use crate::graph::Graph;
use crate::node::Node;
use crate::store::{ABSENT, PARITY, VIRTUAL};
use crate::uid::Uid;

#[doc(hidden)]
impl Graph {
    /// The number of observed nodes that belong to this source.
    pub fn source_len(&self, source: SourceId) -> usize {
        self.sources.get(usize::from(source.0)).map_or(0, |state| state.nodes as usize)
    }

    /// Whether a list of this source has ended, at least for some namespaces.
    pub fn was_listed(&self, source: SourceId) -> bool {
        self.sources.get(usize::from(source.0)).is_some_and(|state| state.was_listed)
    }

    /// The nodes that [`Graph::end_list`] would remove now.
    pub fn unlisted(&self, source: SourceId) -> impl Iterator<Item = Node<'_>> {
        let state = self.sources.get(usize::from(source.0));
        let is_any_missing = state.is_some_and(|state| state.listing && state.seen != state.nodes);
        let nodes = if is_any_missing { self.nodes_of(source) } else { Vec::new() };
        nodes.into_iter().filter(|&index| !self.is_seen(index)).map(|index| Node::new(&self.store, index))
    }

    /// Restores a node of [`Graph::unlisted`] from a snapshot: the list in progress has not shown the object yet.
    pub fn restore_unlisted(&mut self, uid: &Uid) {
        let Some(index) = self.store.find(uid.as_ref()) else { return };
        if self.store.is(index, VIRTUAL | ABSENT) || !self.is_seen(index) {
            return;
        }
        let state = &mut self.sources[usize::from(self.store.node(index).source)];
        if state.listing {
            state.seen -= 1;
            self.store.change_flags(index, PARITY, state.parity ^ PARITY);
        }
    }

    /// Like [`Graph::end_list`], but removes nodes only in the namespaces for which `is_complete` returns true. The
    /// list stays in progress.
    pub fn delete_unlisted(
        &mut self,
        source: SourceId,
        is_complete: impl Fn(&str) -> bool,
        effects: &mut Vec<Effect>,
    ) {
        self.remove_unlisted(source, is_complete, effects);
    }
}
