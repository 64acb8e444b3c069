//! Finds the objects for which a terminating object waits, in the plugin's lists or in gc-daemon's state.

use std::cell::OnceCell;

use gc_api::{
    ApiResource, CLAIM_FINALIZER, DEFINITION_FINALIZER, FOREGROUND_FINALIZER, NAMESPACE_FINALIZER,
    VOLUME_FINALIZER,
};
use gc_graph::{Graph, Node, Uid, group_of};
use hashbrown::HashMap;

/// The objects that are searched.
pub trait Objects {
    /// The objects and their owners.
    fn graph(&self) -> &Graph;
    /// The resource from whose list or watch the object came.
    fn resource(&self, node: Node<'_>) -> Option<&ApiResource>;
    /// The finalizers of a terminating object. `None` if they are unknown.
    fn finalizers(&self, uid: &Uid) -> Option<Vec<&str>>;
    /// The objects that are known to use a claim or a volume.
    fn users(&self, uid: &Uid) -> &[Uid];
}

/// A target, or an object that blocks a target's deletion directly or transitively.
pub struct Step {
    /// The object.
    pub object: Uid,
    /// The index of the step that `object` blocks, and the blocked object's finalizer that waits for `object`. `None`
    /// for a target.
    pub holds: Option<(usize, &'static str)>,
    /// The index of the first step that `object` blocks, also for a target.
    pub blocks: Option<usize>,
}

/// One search.
pub struct Blockers<'a> {
    /// What is searched.
    pub objects: &'a dyn Objects,
    /// The contents of all terminating namespaces and definitions, by their names. Only a definition's has a dot.
    contents: OnceCell<HashMap<&'a str, Vec<Node<'a>>>>,
}

impl<'a> Blockers<'a> {
    /// Prepares a search. It reads nothing yet.
    pub fn new(objects: &'a dyn Objects) -> Blockers<'a> {
        Blockers { objects, contents: OnceCell::new() }
    }

    /// The targets and all objects that transitively block them, in breadth-first order and without duplicates.
    pub fn steps(&self, targets: &[Uid]) -> Vec<Step> {
        let mut steps: Vec<Step> =
            targets.iter().map(|target| Step { object: target.clone(), holds: None, blocks: None }).collect();
        let mut indexes: HashMap<Uid, usize> = targets.iter().cloned().zip(0..).collect();
        let mut at = 0;
        while let Some(step) = steps.get(at) {
            let node = self.objects.graph().get(&step.object).filter(|node| node.is_being_deleted());
            for (holder, finalizer) in node.map(|node| self.holders(node)).unwrap_or_default() {
                let index = *indexes.entry(holder.clone()).or_insert(steps.len());
                match steps.get_mut(index) {
                    Some(known) => known.blocks = known.blocks.or(Some(at)),
                    None => {
                        steps.push(Step { object: holder, holds: Some((at, finalizer)), blocks: Some(at) });
                    }
                }
            }
            at += 1;
        }
        steps
    }

    /// The objects that block the deletion of a terminating object: its dependents, the contents of a namespace or CRD,
    /// and the objects that use a claim or volume. Each is paired with the finalizer of `node` that waits for it.
    pub fn holders(&self, node: Node<'_>) -> Vec<(Uid, &'static str)> {
        let (uid, mut holders) = (node.uid(), Vec::new());
        if is_namespace(node) || is_definition(node) {
            let finalizer = if is_namespace(node) { NAMESPACE_FINALIZER } else { DEFINITION_FINALIZER };
            let contents = self.contents.get_or_init(|| self.find_contents()).get(node.name());
            holders.extend(contents.into_iter().flatten().map(|content| (content.uid(), finalizer)));
        }
        if self.objects.finalizers(&uid).unwrap_or_default().contains(&FOREGROUND_FINALIZER) {
            holders
                .extend(node.blocking_dependents().map(|dependent| (dependent.uid(), FOREGROUND_FINALIZER)));
        }
        let used_by = if node.kind() == "PersistentVolume" { VOLUME_FINALIZER } else { CLAIM_FINALIZER };
        holders.extend(self.objects.users(&uid).iter().map(|user| (user.clone(), used_by)));
        holders
    }

    /// Scans the graph twice, however many namespaces and definitions are terminating.
    fn find_contents(&self) -> HashMap<&'a str, Vec<Node<'a>>> {
        let graph = self.objects.graph();
        let is_container =
            |node: &Node<'_>| node.is_being_deleted() && (is_namespace(*node) || is_definition(*node));
        let mut contents: HashMap<&str, Vec<Node<'_>>> =
            graph.nodes().filter(is_container).map(|container| (container.name(), Vec::new())).collect();
        let mut resources = HashMap::new();
        for node in graph.nodes() {
            let Some(source) = node.source().filter(|_| !node.is_virtual()) else { continue };
            let resource = resources.entry(source).or_insert_with(|| {
                let custom = self.objects.resource(node).filter(|resource| !resource.group.is_empty());
                custom.map(ToString::to_string).unwrap_or_default()
            });
            for container in [node.namespace(), resource] {
                contents.get_mut(container).into_iter().for_each(|nodes| nodes.push(node));
            }
        }
        contents
    }
}

/// Whether the object is a Namespace.
pub fn is_namespace(node: Node<'_>) -> bool {
    node.kind() == "Namespace" && node.api_version() == "v1"
}

/// Whether the object is a CustomResourceDefinition.
pub fn is_definition(node: Node<'_>) -> bool {
    node.kind() == "CustomResourceDefinition" && group_of(node.api_version()) == "apiextensions.k8s.io"
}
