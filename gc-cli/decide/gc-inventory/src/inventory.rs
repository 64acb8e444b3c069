//! The objects that the caller has listed. Explanations and previews are computed from them.

use std::cmp::Ordering;

use gc_api::{
    ApiResource, DEFINITION_FINALIZER, FOREGROUND_FINALIZER, MetaRef, NAMESPACE_FINALIZER, ORPHAN_FINALIZER,
};
use gc_explain::blockers::{Blockers, Objects, is_definition, is_namespace};
use gc_graph::{Coordinate, Graph, Node, SourceId, Uid};
use hashbrown::{HashMap, HashSet};

/// The objects that were listed, with their owners and finalizers. The inventory can be incomplete, because the caller
/// may not be allowed to list everything.
#[derive(Debug, Default)]
pub struct Inventory {
    graph: Graph,
    resources: Vec<ApiResource>,
    finalizers: HashMap<Uid, Vec<String>>,
    /// Owners that do not exist, although owner references name them.
    absent: HashSet<Coordinate>,
    /// Those of the absent owners whose name another object has.
    replaced: HashSet<Coordinate>,
    /// The objects that use each PersistentVolumeClaim or PersistentVolume.
    users: HashMap<Uid, Vec<Uid>>,
}

/// A set of objects that must be listed to find what blocks a deletion, or to find an object's relatives.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Scope {
    /// Everything in all namespaces, and all cluster-scoped objects.
    Cluster,
    /// Everything in this namespace.
    Namespace(String),
    /// All objects of this resource, for example `widgets.example.com`.
    Resource(String),
}

impl Inventory {
    /// Registers a resource. Call this before adding its objects. Returns `None` if there are already 65,536 resources.
    pub fn add_resource(&mut self, resource: &ApiResource) -> Option<SourceId> {
        let known = self.resources.iter().position(|it| it == resource);
        let index = u16::try_from(known.unwrap_or(self.resources.len())).ok()?;
        if known.is_none() {
            self.resources.push(resource.clone());
        }
        Some(SourceId(index))
    }

    /// Adds an object, or replaces its earlier state. If two resources serve the same object, such as `namespaces` and
    /// OpenShift's `projects`, the resource that was registered first takes precedence.
    pub fn observe(&mut self, source: SourceId, meta: &MetaRef<'_>) {
        let Some(resource) = self.resources.get(usize::from(source.0)) else { return };
        let known = self.graph.get(&Uid::new(meta.uid)).and_then(|node| node.source());
        let api_version = resource.api_version();
        let seen = meta.observation(source, &api_version, &resource.kind);
        // Discard the effects, because the inventory never acts on objects.
        let effects = &mut Vec::new();
        match known.map(|known| known.cmp(&source)) {
            Some(Ordering::Less) => return,
            // The graph keeps the kind that it observed first, so remove the node before it gets the other kind.
            Some(Ordering::Greater) => self.graph.delete(&seen, effects),
            Some(Ordering::Equal) | None => {}
        }
        self.graph.observe(&seen, effects);
        let finalizers: Vec<String> = meta.finalizers.iter().map(|it| (*it).to_owned()).collect();
        if finalizers.is_empty() {
            self.finalizers.remove(&Uid::new(meta.uid));
        } else {
            self.finalizers.insert(Uid::new(meta.uid), finalizers);
        }
    }

    /// Records that `user` blocks the deletion of `used`: a pod uses a claim, or a claim uses a volume.
    pub fn add_user(&mut self, used: Uid, user: Uid) {
        self.users.entry(used).or_default().push(user);
    }

    /// The objects and their owners.
    pub fn graph(&self) -> &Graph {
        &self.graph
    }

    /// The resource from whose list the object came. `None` if the object is known only from owner references.
    pub fn resource(&self, node: Node<'_>) -> Option<&ApiResource> {
        self.resources.get(usize::from(node.source()?.0))
    }

    /// The finalizers of an object, in their original order.
    pub fn finalizers(&self, uid: &Uid) -> &[String] {
        self.finalizers.get(uid).map(Vec::as_slice).unwrap_or_default()
    }

    /// What must be listed so that [`Inventory::causes`] finds everything that blocks the target. Call this again after
    /// listing, because the new objects may require further lists.
    pub fn scopes(&self, target: &Uid) -> Vec<Scope> {
        let held = Blockers::new(self).steps(std::slice::from_ref(target));
        let mut scopes: Vec<Scope> = held.iter().flat_map(|step| self.scopes_of(&step.object)).collect();
        scopes.sort_unstable();
        scopes.dedup();
        scopes
    }

    fn scopes_of(&self, uid: &Uid) -> Vec<Scope> {
        let Some(node) = self.graph.get(uid).filter(|node| node.is_being_deleted()) else {
            return Vec::new();
        };
        let has = |name: &str| self.finalizers(uid).iter().any(|it| it == name);
        let is_held_by_dependents = has(FOREGROUND_FINALIZER) || has(ORPHAN_FINALIZER);
        let dependents = is_held_by_dependents.then(|| scope_of_dependents(node));
        scope_of_contents(node).into_iter().chain(dependents).collect()
    }

    /// What must be listed to find an object's owners and dependents, and its contents if it is a namespace or a CRD.
    pub fn family_scopes(&self, node: Node<'_>) -> Vec<Scope> {
        scope_of_contents(node).into_iter().chain([scope_of_dependents(node)]).collect()
    }

    /// Records that an owner does not exist, although owner references name it.
    pub fn record_absent(&mut self, owner: Coordinate) {
        self.absent.insert(owner);
    }

    /// Like [`Inventory::record_absent`], for an owner whose name another object has now.
    pub fn record_replaced(&mut self, owner: Coordinate) {
        self.replaced.insert(owner.clone());
        self.record_absent(owner);
    }

    /// Whether [`Inventory::record_replaced`] was called for this owner.
    pub fn is_replaced(&self, owner: &Coordinate) -> bool {
        self.replaced.contains(owner)
    }

    /// Whether [`Inventory::record_absent`] was called for this owner.
    pub fn is_absent(&self, owner: &Coordinate) -> bool {
        self.absent.contains(owner)
    }

    /// The objects in a namespace, or the instances of a CRD. Each is paired with the finalizer of `node` that waits
    /// for it.
    pub(crate) fn contents(&self, node: Node<'_>) -> Vec<(Uid, &'static str)> {
        if is_namespace(node) {
            let contents = self.graph.nodes().filter(|it| !it.is_virtual() && it.namespace() == node.name());
            return contents.map(|it| (it.uid(), NAMESPACE_FINALIZER)).collect();
        }
        if is_definition(node) {
            let is_instance = |it: &Node<'_>| {
                self.resource(*it).is_some_and(|resource| resource.to_string() == node.name())
            };
            return self
                .graph
                .nodes()
                .filter(is_instance)
                .map(|it| (it.uid(), DEFINITION_FINALIZER))
                .collect();
        }
        Vec::new()
    }
}

impl Objects for Inventory {
    fn graph(&self) -> &Graph {
        &self.graph
    }

    fn resource(&self, node: Node<'_>) -> Option<&ApiResource> {
        self.resource(node)
    }

    fn finalizers(&self, uid: &Uid) -> Option<Vec<&str>> {
        Some(self.finalizers(uid).iter().map(String::as_str).collect())
    }

    fn users(&self, uid: &Uid) -> &[Uid] {
        self.users.get(uid).map(Vec::as_slice).unwrap_or_default()
    }
}

/// What to list for the contents of a namespace or the instances of a CRD.
fn scope_of_contents(node: Node<'_>) -> Option<Scope> {
    if is_namespace(node) {
        return Some(Scope::Namespace(node.name().to_owned()));
    }
    is_definition(node).then(|| Scope::Resource(node.name().to_owned()))
}

/// The dependents of a namespaced owner are in its namespace. A cluster-scoped owner can have dependents anywhere.
fn scope_of_dependents(node: Node<'_>) -> Scope {
    match node.namespace() {
        "" => Scope::Cluster,
        namespace => Scope::Namespace(namespace.to_owned()),
    }
}
