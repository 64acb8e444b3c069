//! What the journal may read of the collector's state.

use std::ops::Deref;
use std::sync::Arc;
use std::time::Duration;

use gc_api::ApiResource;
use gc_graph::{Graph, Node, SourceId, Uid};

/// The cluster as a collector's watches have shown it.
pub trait View {
    /// The ownership graph.
    fn graph(&self) -> &Graph;
    /// The resource of one watch.
    fn resource(&self, source: SourceId) -> Option<&Arc<ApiResource>>;
    /// The resources of all watches.
    fn resources(&self) -> Vec<Arc<ApiResource>>;
    /// The objects that were seen terminating, each with the time at which it first was.
    fn terminating(&self) -> Box<dyn Iterator<Item = (&Uid, Duration)> + '_>;
    /// Whether an object is exempted as scratch data.
    fn is_scratch(&self, node: Node<'_>) -> bool;
    /// Whether the collector holds the deletion of an object.
    fn is_held(&self, uid: &Uid) -> bool;
}

/// A [`View`], or a pointer to one, such as the guard of a lock.
pub trait AsView {
    /// The view itself.
    fn as_view(&self) -> &dyn View;
}

impl<P: Deref<Target: AsView>> AsView for P {
    fn as_view(&self) -> &dyn View {
        (**self).as_view()
    }
}
