//! Applies the exemptions to objects, and keeps the facts that the graph lacks for this.
//!
//! A fact that is missing, for example after a restart, makes data count as real.

use std::time::Duration;

use gc_graph::{Graph, Node, Observation, OwnerState, Uid};
use gc_loss::is_ephemeral_claim;
use gc_loss::scratch::{Exemptions, Found, Owner, Subject, Traits};
use hashbrown::{HashMap, HashSet};
use serde::{Deserialize, Serialize};

/// The interval of pruning. An object that is gone is remembered at least this long, because the watches of its
/// dependents and contents can be behind.
const PRUNE_INTERVAL: Duration = Duration::from_secs(60);

/// Has no entries with the default exemptions.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct ScratchIndex {
    exemptions: Exemptions,
    /// The objects with an exempt label, each with the position of that label in the exemptions.
    labelled: HashMap<Uid, usize>,
    /// The namespaces among them, by name.
    namespaces: HashMap<String, Uid>,
    /// The deleted objects whose owners were exempt. Their dependents go next, when the graph no longer shows that.
    deleted: HashSet<Uid>,
    /// The entries that the graph did not know at the last pruning.
    expiring: HashSet<Uid>,
    pruned_at: Duration,
}

impl ScratchIndex {
    pub(crate) fn exemptions(&self) -> &Exemptions {
        &self.exemptions
    }

    /// Replaces the exemptions, and forgets what followed from those that have ended.
    pub(crate) fn set_exemptions(&mut self, new: Exemptions) {
        let old = std::mem::replace(&mut self.exemptions, new);
        let Exemptions { labels, owners, .. } = &self.exemptions;
        self.labelled.retain(|_, position| {
            let moved = labels.iter().position(|label| Some(label) == old.labels.get(*position));
            moved.map(|moved| *position = moved).is_some()
        });
        self.namespaces.retain(|_, uid| self.labelled.contains_key(uid));
        if old.labels.iter().any(|label| !labels.contains(label))
            || old.owners.iter().any(|owner| !owners.contains(owner))
        {
            self.deleted.clear();
        }
    }

    /// Applies an object from a list or a watch. `label` is the result of [`Exemptions::find_label`].
    pub(crate) fn observe(&mut self, seen: &Observation<'_>, label: Option<&str>) {
        if label.is_none() && self.labelled.is_empty() {
            return;
        }
        let uid = Uid::new(seen.uid);
        let position = self.exemptions.labels.iter().position(|exempt| Some(exempt.as_str()) == label);
        if (seen.api_version, seen.kind) == ("v1", "Namespace") {
            match position {
                Some(_) => self.namespaces.insert(seen.name.into(), uid.clone()),
                None => self.namespaces.remove(seen.name),
            };
        }
        match position {
            Some(position) => self.labelled.insert(uid, position),
            None => self.labelled.remove(&uid),
        };
    }

    /// Applies a `DELETED` watch event, before the graph does.
    pub(crate) fn delete(&mut self, uid: &Uid, graph: &Graph, now: Duration) {
        if !self.depends_on_watches() {
            return;
        }
        let owned = graph.get(uid).map(|node| Indexed { index: self, node });
        if owned.is_some_and(|owned| self.exemptions.cover_owners(&owned, false, &mut 0)) {
            self.deleted.insert(uid.clone());
        }
        if self.pruned_at + PRUNE_INTERVAL <= now {
            self.pruned_at = now;
            self.prune(graph);
        }
    }

    /// Whether an owner can be exempt although the reference to it does not show that.
    pub(crate) fn depends_on_watches(&self) -> bool {
        self.exemptions.are_inherited()
    }

    /// Implements `State::is_scratch`.
    pub(crate) fn contains(&self, node: Node<'_>) -> bool {
        let is_namespace = (node.api_version(), node.kind()) == ("v1", "Namespace");
        let namespace = if is_namespace { node.name() } else { node.namespace() };
        let traits = Traits {
            namespace,
            has_exempt_label: self.namespaces.contains_key(namespace)
                || self.labelled.contains_key(&node.uid()),
            is_ephemeral_claim: is_ephemeral_claim(node),
            is_claim_or_secret: is_claim_or_secret(node),
        };
        self.exemptions.cover(&Indexed { index: self, node }, &traits)
    }

    pub(crate) fn len(&self) -> usize {
        self.labelled.len() + self.deleted.len()
    }

    fn prune(&mut self, graph: &Graph) {
        let expired = std::mem::take(&mut self.expiring);
        let mut stays = |uid: &Uid| {
            let is_known = graph.get(uid).is_some() || graph.is_owner(uid);
            if !is_known {
                self.expiring.insert(uid.clone());
            }
            is_known || !expired.contains(uid)
        };
        self.labelled.retain(|uid, _| stays(uid));
        self.deleted.retain(stays);
        self.namespaces.retain(|_, uid| self.labelled.contains_key(uid));
    }
}

/// A node of the graph, with the facts that the graph lacks.
struct Indexed<'a> {
    index: &'a ScratchIndex,
    node: Node<'a>,
}

impl<'a> Indexed<'a> {
    fn look_up(&self, uid: &Uid, state: OwnerState<'a>) -> Found<Indexed<'a>> {
        match state {
            _ if self.index.labelled.contains_key(uid) => Found::Exempt,
            OwnerState::Observed(node) => Found::Object(Indexed { index: self.index, node }),
            _ if self.index.deleted.contains(uid) => Found::Exempt,
            _ => Found::Unknown,
        }
    }
}

impl Subject for Indexed<'_> {
    fn has_only_owners(&self, mut test: impl FnMut(Owner<'_, Self>) -> bool) -> bool {
        let mut owners = self.node.owner_states().peekable();
        owners.peek().is_some()
            && owners.all(|(reference, state)| {
                test(Owner {
                    api_version: &reference.api_version,
                    kind: &reference.kind,
                    look_up: &|| self.look_up(&Uid::new(&reference.uid), state),
                })
            })
    }
}

fn is_claim_or_secret(node: Node<'_>) -> bool {
    matches!((node.api_version(), node.kind()), ("v1", "PersistentVolumeClaim" | "Secret"))
}
