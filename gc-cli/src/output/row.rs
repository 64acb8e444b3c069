//! The rows of a tree, which are printed as text or drawn as a graph.

use gc_graph::Uid;

/// A line of the tree.
pub(crate) struct Row {
    /// The box-drawing characters before the name.
    pub(crate) prefix: String,
    /// The name of the object, followed by remarks such as "(does not exist)".
    pub(crate) text: String,
    pub(crate) uid: Uid,
    /// The parent in the tree.
    pub(crate) owner: Option<Uid>,
}
