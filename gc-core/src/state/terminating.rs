//! Tracks the finalizers of the objects that are being deleted (R14). No decision depends on them.

use std::time::Duration;

use gc_api::MetaRef;
use gc_fair::memory::shorten;
use gc_graph::{Graph, Node, Uid};
use hashbrown::HashMap;

/// The maximum number of tracked objects. With typical finalizers, this many objects take 3 MB.
const OBJECTS_MAX: usize = 20_000;
/// The maximum number of finalizers that are stored per object.
const FINALIZERS_MAX: usize = 8;

/// The objects that the watches have shown terminating.
#[derive(Clone, Debug, Default)]
pub struct Terminating {
    objects: HashMap<Uid, Deletion>,
}

/// What is known about the deletion of one object.
#[derive(Clone, Debug)]
pub struct Deletion {
    /// When a watch first showed the deletion.
    pub first_seen: Duration,
    /// Whether the deletion was first seen in a list. If so, it can be much older than `first_seen`.
    pub is_from_list: bool,
    /// The first few finalizers.
    pub finalizers: Box<[Box<str>]>,
}

impl Terminating {
    pub(crate) fn observe(&mut self, now: Duration, meta: &MetaRef<'_>, is_from_list: bool) {
        if !meta.being_deleted {
            return;
        }
        let uid = Uid::new(meta.uid);
        let known = self.objects.get(&uid).map(|known| (known.first_seen, known.is_from_list));
        if known.is_some() || self.objects.len() < OBJECTS_MAX {
            let finalizers = meta.finalizers.iter().take(FINALIZERS_MAX).map(|it| shorten(it)).collect();
            let (first_seen, is_from_list) = known.unwrap_or((now, is_from_list));
            self.objects.insert(uid, Deletion { first_seen, is_from_list, finalizers });
        }
    }

    /// The deletion of this object, if it is tracked.
    pub fn get(&self, uid: &Uid) -> Option<&Deletion> {
        self.objects.get(uid)
    }

    /// All tracked objects, in no order.
    pub fn iter(&self) -> impl Iterator<Item = (&Uid, &Deletion)> + Clone {
        self.objects.iter()
    }

    /// The finalizers of a terminating object. `None` if the object is not tracked, or if it has so many finalizers
    /// that some may not have been stored.
    pub fn finalizers(&self, uid: &Uid) -> Option<Vec<String>> {
        let finalizers = &self.objects.get(uid)?.finalizers;
        (finalizers.len() < FINALIZERS_MAX).then(|| finalizers.iter().map(ToString::to_string).collect())
    }

    pub(crate) fn forget(&mut self, uid: &Uid) {
        self.objects.remove(uid);
    }

    /// Forgets the objects that are no longer in `graph` or no longer terminating. Call this after a list.
    pub(crate) fn forget_absent(&mut self, graph: &Graph) {
        self.objects.retain(|uid, _| graph.get(uid).is_some_and(Node::is_being_deleted));
    }

    pub(crate) fn len(&self) -> usize {
        self.objects.len()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn r14_f3_waiting_objects_are_limited_and_forgotten() {
        let mut terminating = Terminating::default();
        for n in 0..=OBJECTS_MAX {
            let uid = &n.to_string();
            terminating.observe(
                Duration::ZERO,
                &MetaRef { uid, being_deleted: true, ..MetaRef::default() },
                false,
            );
        }
        assert_eq!(terminating.len(), OBJECTS_MAX);
        terminating.forget(&Uid::new("7"));
        assert_eq!(terminating.len(), OBJECTS_MAX - 1);
        terminating.forget_absent(&Graph::new());
        assert_eq!(terminating.len(), 0);
    }

    #[test]
    fn x1_finalizers_are_returned_only_if_complete() {
        let mut terminating = Terminating::default();
        // A list with `FINALIZERS_MAX` entries may have been truncated.
        for (count, is_returned) in [(1, true), (FINALIZERS_MAX, false), (FINALIZERS_MAX + 1, false)] {
            let finalizers = &vec!["example.com/hold"; count];
            let meta = MetaRef { uid: "a", being_deleted: true, finalizers, ..MetaRef::default() };
            terminating.observe(Duration::ZERO, &meta, false);
            let expected = is_returned.then(|| vec!["example.com/hold".to_owned()]);
            assert_eq!(terminating.finalizers(&Uid::new("a")), expected);
        }
    }
}
