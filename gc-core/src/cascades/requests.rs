//! What `kubectl gc held` asks of the leader: to confirm a held cascade, or to prepare for keeping its objects.
//!
//! Each request is an annotation of its own on the Lease, so requests cannot overwrite each other. The leader applies
//! a request once and removes it. Unlike a release, which stays in the Lease, it cannot apply to a later cascade.

use gc_graph::{Effect, Graph, Node, OwnerState, Uid};

use super::{CascadeContext, Cascades, HeldCascade, Root};

/// How many owner references are read to find out whether a confirmed cascade has objects left. A cascade with more
/// counts as unfinished.
const FINISHED_REFERENCES_MAX: usize = 64;

impl HeldCascade {
    /// The annotation of the Lease in which the leader saves [`Cascades::to_save`], as a JSON array.
    pub const ANNOTATION: &str = "gc-daemon/held-cascades";
    /// The annotation of the Lease that lists releases ([`HeldCascade::release`]), separated by commas.
    pub const RELEASE_ANNOTATION: &str = "gc-daemon/release-cascade";
    /// The beginning of the name of each annotation that contains a request. Any unique text follows.
    pub const REQUEST_PREFIX: &str = "gc-daemon/request-";
    /// The maximum number of held cascades in [`HeldCascade::ANNOTATION`].
    pub const SAVED_MAX: usize = super::handover::SAVED_MAX;

    /// The request to delete this cascade, provided that it has at most `objects` objects.
    pub fn confirm_request(&self, objects: usize) -> String {
        format!("confirm {} {objects}", self.key)
    }

    /// The request to count this cascade again, and to save it in the Lease in preference to others.
    pub fn keep_request(&self) -> String {
        format!("keep {}", self.key)
    }

    /// Whether `text`, a request or one release, would let this cascade be deleted.
    pub fn is_confirmed_by(&self, text: &str) -> bool {
        matches!(Request::parse(text), Some(Request::Confirm(key, _)) if key == self.key)
            || super::releases::parse_release(text).is_some_and(|(key, _)| key == self.key)
    }
}

pub(super) enum Request<'a> {
    Confirm(&'a str, usize),
    Keep(&'a str),
}

impl Request<'_> {
    pub(super) fn parse(text: &str) -> Option<Request<'_>> {
        match text.split_whitespace().collect::<Vec<_>>()[..] {
            ["confirm", key, objects] => Some(Request::Confirm(key, objects.parse().ok()?)),
            ["keep", key] => Some(Request::Keep(key)),
            _ => None,
        }
    }
}

impl Cascades {
    /// Applies a request. A request for a cascade that is not held has no effect, now or later.
    pub(super) fn apply(
        &mut self,
        request: &Request<'_>,
        context: &CascadeContext<'_>,
        effects: &mut Vec<Effect>,
    ) {
        let (key, budget) = match *request {
            Request::Confirm(key, objects) => (key, Some(objects)),
            Request::Keep(key) => (key, None),
        };
        self.promote(key);
        let held = self.held().filter(|it| it.key == key);
        let held: Vec<(Root, Option<usize>)> = held.map(|it| (it.root(), it.refused)).collect();
        for (root, refused) in held {
            self.recount(&root, budget, context, effects);
            match (self.held.get_mut(&root), budget) {
                (Some(held), _) => {
                    // The refused release may still be in the Lease, and must stay refused.
                    held.cascade.refused = refused;
                    held.is_being_kept |= budget.is_none();
                }
                (None, Some(objects)) if matches!(root, Root::Owner(..)) => {
                    self.released.remove(key);
                    self.release(key.into(), objects, false);
                }
                (None, _) => {}
            }
        }
    }

    /// Drops what is left of each budget whose cascade is over, so that it does not apply to objects that appear later.
    /// A release in the Lease is not dropped, because reading it again would reset its budget.
    pub(super) fn drop_finished_releases(&mut self, graph: &Graph) {
        self.released.retain(|key, release| {
            release.is_in_lease
                || key.split_once('/').is_some_and(|(_, owner)| is_unfinished(&Uid::new(owner), graph))
        });
    }
}

/// Whether `owner` is gone or about to go, and has dependents that are not being deleted yet.
fn is_unfinished(owner: &Uid, graph: &Graph) -> bool {
    let mut has_objects = false;
    let visit = |node: Node<'_>| has_objects |= !node.is_being_deleted();
    graph.get(owner).is_none_or(|it| it.is_virtual() || it.is_being_deleted() || is_garbage(it))
        && (!graph.cascade_of_owners([owner], FINISHED_REFERENCES_MAX, visit) || has_objects)
}

/// Whether `node` has owners, and all of them are gone or being deleted.
fn is_garbage(node: Node<'_>) -> bool {
    let stays = |owner: OwnerState<'_>| matches!(owner, OwnerState::Observed(it) if !it.is_being_deleted());
    node.named_owners().next().is_some() && !node.named_owners().any(|(_, owner)| stays(owner))
}
