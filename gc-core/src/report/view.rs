//! Lets the journal read the state.

use std::sync::Arc;
use std::time::Duration;

use gc_graph::{Graph, Node, SourceId, Uid};
use gc_journal::{AsView, View};

use crate::{ApiResource, State};

impl AsView for State {
    fn as_view(&self) -> &dyn View {
        self
    }
}

impl View for State {
    fn graph(&self) -> &Graph {
        self.graph()
    }

    fn resource(&self, source: SourceId) -> Option<&Arc<ApiResource>> {
        self.watches.resource(source)
    }

    fn resources(&self) -> Vec<Arc<ApiResource>> {
        self.watches.resources()
    }

    fn terminating(&self) -> Box<dyn Iterator<Item = (&Uid, Duration)> + '_> {
        Box::new(self.terminating.objects.iter().map(|(uid, deletion)| (uid, deletion.first_seen)))
    }

    fn is_scratch(&self, node: Node<'_>) -> bool {
        self.is_scratch(node)
    }

    fn is_held(&self, uid: &Uid) -> bool {
        self.hold_of(uid).is_some()
    }
}
