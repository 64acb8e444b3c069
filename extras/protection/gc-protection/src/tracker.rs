//! Decides from watch events when an attempt begins.

use std::collections::{BTreeMap, BTreeSet};

use gc_api::{MetaRef, WatchEvent};

use crate::{Controller, Key, Wait};

/// What the two watches of a controller have shown, and what its terminating objects wait for.
#[derive(Debug)]
pub struct Tracker {
    controller: Controller,
    /// The keys that have objects which may need a change.
    entries: BTreeMap<Key, Entry>,
    /// All claims or Nodes. Pods are not stored, because a list decides about them.
    blockers: BTreeSet<Key>,
    are_blockers_listed: bool,
}

#[derive(Debug, Default)]
struct Entry {
    /// The names of the objects.
    names: BTreeSet<String>,
    /// The result of the last attempt that has finished.
    waits: BTreeSet<Wait>,
    /// Whether no attempt has begun since then. Otherwise any object could turn out to be a blocker.
    are_waits_current: bool,
}

impl Tracker {
    /// A tracker that has seen no events.
    pub fn new(controller: Controller) -> Tracker {
        Tracker {
            controller,
            entries: BTreeMap::new(),
            blockers: BTreeSet::new(),
            are_blockers_listed: false,
        }
    }

    /// Applies an event of [`Controller::resource`]. Returns the key that needs an attempt, if any.
    pub fn observe(&mut self, event: &WatchEvent<MetaRef<'_>>) -> Option<Key> {
        if let WatchEvent::ListStarted = event {
            self.entries.clear();
        }
        let object = event.objects()?;
        let name = if self.controller == Controller::Claims { "" } else { object.name };
        let key = Key::new(object.namespace, name);
        if !matches!(event, WatchEvent::Deleted(_)) && self.controller.is_candidate(object) {
            let is_new = self.entries.entry(key.clone()).or_default().names.insert(object.name.to_owned());
            // The status of a terminating pod changes often, but its node never does.
            return (is_new || self.controller != Controller::NodelessPods).then_some(key);
        }
        let entry = self.entries.get_mut(&key)?;
        entry.names.remove(object.name);
        if entry.names.is_empty() {
            self.entries.remove(&key);
        }
        None
    }

    /// Applies an event of [`Controller::blocker_resource`]. Returns the keys that need an attempt.
    pub fn observe_blocker(&mut self, event: &WatchEvent<MetaRef<'_>>) -> Vec<Key> {
        let are_pods = self.controller == Controller::Claims;
        match event {
            WatchEvent::ListStarted => (self.blockers, self.are_blockers_listed) = (BTreeSet::new(), false),
            // The watch may have missed deletions before this list.
            WatchEvent::ListDone(_) => {
                self.are_blockers_listed = true;
                return self.entries.keys().cloned().collect();
            }
            WatchEvent::Deleted(object) => {
                self.blockers.remove(&Key::of(object));
                return self.waiting_for(&Key::of(object));
            }
            // A pod releases its ephemeral claims when its grace period ends, which can be long before it is gone.
            WatchEvent::Applied(pod) if are_pods && pod.being_deleted => {
                return self.waiting_for(&Key::of(pod));
            }
            WatchEvent::Listed(object) | WatchEvent::Applied(object) if !are_pods => {
                self.blockers.insert(Key::of(object));
            }
            _ => {}
        }
        Vec::new()
    }

    fn waiting_for(&self, blocker: &Key) -> Vec<Key> {
        let may_wait = |(_, entry): &(&Key, &Entry)| {
            !entry.are_waits_current || entry.waits.iter().any(|wait| wait.blocker.as_ref() == Some(blocker))
        };
        let entries: Vec<_> = if self.controller == Controller::Claims {
            let entry = self.entries.get_key_value(&Key::new(&blocker.namespace, ""));
            entry.into_iter().filter(may_wait).collect()
        } else {
            self.entries.iter().filter(may_wait).collect()
        };
        entries.into_iter().map(|(key, _)| key.clone()).collect()
    }

    /// Whether the key still has an object that may need a change.
    pub fn contains(&self, key: &Key) -> bool {
        self.entries.contains_key(key)
    }

    /// Call this before the first step of an attempt. Returns false if the key no longer needs one.
    pub fn begin(&mut self, key: &Key) -> bool {
        self.entries.get_mut(key).map(|entry| entry.are_waits_current = false).is_some()
    }

    /// Stores the result of a finished attempt. Returns the waits that the previous result did not have.
    pub fn finish(&mut self, key: &Key, waits: Vec<Wait>) -> Vec<Wait> {
        let Some(entry) = self.entries.get_mut(key) else { return Vec::new() };
        let before = std::mem::replace(&mut entry.waits, waits.into_iter().collect());
        entry.are_waits_current = true;
        entry.waits.difference(&before).cloned().collect()
    }

    /// Whether the watch has listed all blockers, and has none with this name.
    pub(crate) fn lacks(&self, blocker: &Key) -> bool {
        self.are_blockers_listed && !self.blockers.contains(blocker)
    }
}
