//! What the caller tells the model, and what the model asks.

use std::collections::BTreeMap;

use gc_api::Reference;
use gc_graph::{Graph, Uid};
use serde_json::Value;

use crate::assessment::Effect;

/// The metadata of the objects that the caller has listed, and the deletion to assess.
pub trait Cluster {
    /// The objects and their owners.
    fn graph(&self) -> &Graph;

    /// The finalizers of an object.
    fn finalizers(&self, uid: &Uid) -> &[String];

    /// All objects that Kubernetes removes if each of `effects` follows its cause: the targets, their dependents, and
    /// the contents of namespaces and definitions. The rules of the garbage collector stay with the caller, so that
    /// there is only one copy of them.
    fn cascade(&self, effects: &[Effect]) -> Vec<Uid>;
}

/// Something that the caller has to read. It adds the objects that it reads to its graph.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Question {
    /// The whole object with this UID.
    Object(Uid),
    /// The whole object with this name. There is none if the server does not have the kind.
    Named(Reference),
    /// All PersistentVolumes, whole.
    Volumes,
    /// All objects of this kind and API group in all namespaces. Their metadata is enough.
    Kind(&'static str, &'static str),
    /// The pods that are bound to the node with this name. Their metadata is enough.
    PodsOnNode(String),
    /// The manifests of the objects that `helm uninstall` deletes, with the release's records. Each has its namespace.
    Release {
        /// The namespace of the release's records.
        namespace: String,
        /// The name of the release.
        name: String,
    },
    /// The dependents and the contents of this object. They only have to be in the graph; the answer is empty.
    Family(Uid),
}

/// The objects that a question asks for, or why they cannot be read.
pub type Answer = Result<Vec<Value>, String>;

/// The answers so far.
pub type Facts = BTreeMap<Question, Answer>;
