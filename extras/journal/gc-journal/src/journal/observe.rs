//! Records the deletions that watches and lists show.

use std::sync::Arc;
use std::time::Duration;

use gc_api::{ApiResource, MetaBatch, MetaRef, WatchEvent};
use gc_core::{Class, FactSource, OwnerFact, State};
use gc_graph::{Node, OwnerState, SourceId, Uid};

use super::containers::{is_definition, is_namespace};
use super::moment::Moment;
use super::reclaim::{is_claim, is_volume};
use super::{ActionName, Entry, Journal, OWNERS_MAX, ReasonName};

type Begun<'a> = &'a mut dyn FnMut(&Journal, &Arc<ApiResource>, Node<'_>);

/// An object that is terminating or gone.
struct Seen<'a> {
    resource: &'a Arc<ApiResource>,
    namespace: &'a str,
    name: &'a str,
    uid: Uid,
    moment: Moment,
    is_gone: bool,
}

impl Journal {
    /// Whether [`Journal::observe`] may record anything for this event.
    pub fn can_show_deletions(event: &WatchEvent<MetaBatch>) -> bool {
        match event {
            WatchEvent::Deleted(_) | WatchEvent::ListDone(_) | WatchEvent::NamespacesListed(_) => true,
            WatchEvent::Applied(objects) | WatchEvent::Listed(objects) => objects.any_being_deleted(),
            _ => false,
        }
    }

    /// Records the deletions in a watch event, and those that a new list reveals after a watch has missed them. Call
    /// this before the event is applied to the graph.
    pub fn observe(&mut self, now: Duration, state: &State, source: SourceId, event: &WatchEvent<MetaBatch>) {
        self.observe_with(now, state, source, event, &mut |_, _, _| ());
    }

    /// Like [`Journal::observe`]. Calls `begun` for each object whose deletion the event is the first to show, once the
    /// journal has its entry.
    pub fn observe_with(
        &mut self,
        now: Duration,
        state: &State,
        source: SourceId,
        event: &WatchEvent<MetaBatch>,
        begun: &mut dyn FnMut(&Journal, &Arc<ApiResource>, Node<'_>),
    ) {
        self.revised.clear();
        let Some(resource) = state.watches().resource(source) else { return };
        let late = Moment { at: now, version: 0, is_late: true };
        let moment_of = |meta: &MetaRef<'_>| Moment {
            version: meta.resource_version.parse().unwrap_or(0),
            ..Moment::at(now)
        };
        match event {
            WatchEvent::Deleted(objects) => objects.for_each(|meta| {
                let seen = Seen::of_event(resource, &meta, moment_of(&meta), true);
                self.observe_deletion(state, &seen, begun);
                if is_definition(&resource.api_version(), &resource.kind) {
                    self.observe_objects_of_definition(state, &seen, begun);
                }
            }),
            WatchEvent::Applied(objects) => objects.for_each(|meta| {
                if meta.being_deleted {
                    if is_volume(resource) {
                        self.observe_finalizers(now, state.graph(), &meta);
                    }
                    self.observe_deletion(
                        state,
                        &Seen::of_event(resource, &meta, moment_of(&meta), false),
                        begun,
                    );
                }
            }),
            WatchEvent::Listed(objects) => objects.for_each(|meta| {
                if meta.being_deleted {
                    self.observe_listed(state, &Seen::of_event(resource, &meta, late, false), begun);
                }
            }),
            WatchEvent::ListDone(_) | WatchEvent::NamespacesListed(_) => {
                let is_complete = |node: &Node<'_>| match event {
                    WatchEvent::NamespacesListed(namespaces) => namespaces.contains(node.namespace()),
                    _ => true,
                };
                for node in state.graph().unlisted(source).filter(is_complete) {
                    self.observe_deletion(state, &Seen::gone(resource, node, late), begun);
                }
            }
            _ => {}
        }
    }

    /// A terminating object in a first list may have been deleted long ago, so it gets no entry. A container still
    /// explains the deletions of its contents.
    fn observe_listed(&mut self, state: &State, seen: &Seen<'_>, begun: Begun<'_>) {
        if state.graph().get(&seen.uid).is_some_and(|node| !node.is_virtual()) {
            self.observe_deletion(state, seen, begun);
        } else {
            self.observe_container(seen);
        }
    }

    /// The API server ends the watch of a custom resource when its definition is gone, and may not send the last
    /// events.
    fn observe_objects_of_definition(&mut self, state: &State, definition: &Seen<'_>, begun: Begun<'_>) {
        let resources = state.watches().resources();
        let Some(resource) = resources.iter().find(|it| it.to_string() == definition.name) else { return };
        // A later version belongs to an object of a new definition with the same name.
        let is_old =
            |node: &Node<'_>| !node.is_virtual() && (1..definition.moment.version).contains(&node.version());
        for node in state.graph().nodes_of_kind(&resource.api_version(), &resource.kind).filter(is_old) {
            self.observe_deletion(
                state,
                &Seen::gone(resource, node, Moment::at(definition.moment.at)),
                begun,
            );
        }
    }

    fn observe_container(&mut self, seen: &Seen<'_>) {
        let ApiResource { kind, .. } = &**seen.resource;
        if seen.namespace.is_empty()
            && [is_namespace, is_definition].iter().any(|is| is(&seen.resource.api_version(), kind))
        {
            self.add_container(&seen.to_entry().to_deletion(), seen.is_gone.then_some(seen.moment));
        }
    }

    fn observe_deletion(&mut self, state: &State, seen: &Seen<'_>, begun: Begun<'_>) {
        self.observe_container(seen);
        let was_gone = self.deletion_entry(&seen.uid).is_some_and(|entry| entry.gone_at.is_some());
        let first_new = self.next_number();
        if !self.complete_entry(seen) {
            self.add_entry(state, seen);
        }
        if is_claim(seen.resource) || is_volume(seen.resource) {
            self.observe_storage(state.graph(), &seen.uid, first_new);
        }
        if seen.namespace.is_empty() || is_claim(seen.resource) {
            self.observe_scratch(state, &seen.uid);
        }
        if seen.is_gone && !was_gone {
            self.count_in_cascade(seen.moment.at, &seen.uid);
        }
        let node = state.graph().get(&seen.uid);
        if let Some(node) = node.filter(|it| !was_gone && !it.is_virtual() && !it.is_being_deleted()) {
            begun(self, seen.resource, node);
        }
    }

    /// Adds what was seen to the entry for the object's deletion. Returns false if there is none.
    fn complete_entry(&mut self, seen: &Seen<'_>) -> bool {
        let number = self.deletions.get(&seen.uid).copied();
        let Some(known) = number.and_then(|number| self.entry_mut(number)).filter(|it| it.is_deletion())
        else {
            return false;
        };
        known.gone_at = known.gone_at.or(seen.is_gone.then_some(seen.moment.at));
        if !std::mem::replace(&mut known.is_seen, true) {
            known.version = seen.moment.version;
        }
        if known.action == ActionName::WouldDelete {
            let request = Entry { is_late: seen.moment.is_late, ..known.clone() };
            self.push_observed(seen.moment.at, request);
        }
        true
    }

    fn add_entry(&mut self, state: &State, seen: &Seen<'_>) {
        let node = state.graph().get(&seen.uid);
        // If the object was already terminating, the time of its deletion is unknown. Either its entry was evicted, or
        // the deletion began before this process started. Record only its removal.
        let was_terminating = node.is_some_and(Node::is_being_deleted);
        if was_terminating && !seen.is_gone {
            return;
        }
        let now = seen.moment.at;
        let fact = OwnerFact { source: FactSource::Watch, since: now };
        let states = node.into_iter().flat_map(Node::owner_states).take(OWNERS_MAX);
        let owners = states.map(|(mut owner, state)| {
            if let OwnerState::Observed(node) = state {
                let texts = [node.api_version(), node.kind(), node.name()].map(str::to_owned);
                [owner.api_version, owner.kind, owner.name] = texts;
            }
            self.add_owner(now, &owner, class_of(state), fact)
        });
        let owners = owners.collect();
        let entry = Entry { owners, is_late: seen.moment.is_late || was_terminating, ..seen.to_entry() };
        let is_bypass = self.judge_bypass(state, &entry);
        self.push(Entry { is_bypass, ..entry });
    }
}

impl<'a> Seen<'a> {
    fn of_event(
        resource: &'a Arc<ApiResource>,
        meta: &MetaRef<'a>,
        moment: Moment,
        is_gone: bool,
    ) -> Seen<'a> {
        Seen {
            resource,
            namespace: meta.namespace,
            name: meta.name,
            uid: Uid::new(meta.uid),
            moment,
            is_gone,
        }
    }

    fn gone(resource: &'a Arc<ApiResource>, node: Node<'a>, moment: Moment) -> Seen<'a> {
        Seen {
            resource,
            namespace: node.namespace(),
            name: node.name(),
            uid: node.uid(),
            moment,
            is_gone: true,
        }
    }

    /// An entry without owners.
    fn to_entry(&self) -> Entry {
        Entry {
            at: self.moment.at,
            resource: Arc::clone(self.resource),
            namespace: self.namespace.into(),
            name: self.name.into(),
            uid: self.uid.clone(),
            action: ActionName::ObservedDeletion,
            policy: "",
            reason: ReasonName::Unknown,
            owners: [].into(),
            answer: "".into(),
            is_refused: false,
            gone_at: self.is_gone.then_some(self.moment.at),
            is_seen: true,
            version: self.moment.version,
            is_late: self.moment.is_late,
            is_bypass: false,
            is_ephemeral: false,
            is_scratch: false,
            is_destroyed: false,
        }
    }
}

/// The class of an owner according to the graph. `None` if it is unknown whether the owner exists.
fn class_of(state: OwnerState<'_>) -> Option<Class> {
    match state {
        OwnerState::Observed(owner) if owner.is_in_foreground_deletion() => Some(Class::Waiting),
        OwnerState::Observed(owner) if owner.is_orphaning() => Some(Class::Orphaned),
        OwnerState::Observed(_) => Some(Class::Solid),
        OwnerState::Absent => Some(Class::Dangling),
        OwnerState::Virtual(_) | OwnerState::Unknown => None,
    }
}
