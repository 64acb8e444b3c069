//! The async tasks that wait for a change of the queue.

use std::task::Waker;

/// Identifies one waiting future in [`Wakers`].
pub(super) type WaiterId = u64;

/// Waking or dropping a waker can run code that calls the queue. So the methods return the wakers that they remove, and
/// the caller unlocks the queue first.
#[derive(Default)]
pub(super) struct Wakers {
    /// Sorted by ID.
    waiting: Vec<(WaiterId, Waker)>,
    next_id: WaiterId,
}

impl Wakers {
    #[inline]
    pub(super) fn is_empty(&self) -> bool {
        self.waiting.is_empty()
    }

    pub(super) fn insert(&mut self, waker: Waker) -> WaiterId {
        let id = self.next_id;
        self.next_id += 1;
        self.waiting.push((id, waker));
        id
    }

    /// Returns `None` if the future has been woken.
    #[must_use]
    pub(super) fn remove(&mut self, id: WaiterId) -> Option<Waker> {
        let index = self.waiting.binary_search_by_key(&id, |(id, _)| *id).ok()?;
        Some(self.waiting.remove(index).1)
    }

    pub(super) fn move_all_to(&mut self, woken: &mut Vec<Waker>) {
        woken.extend(self.waiting.drain(..).map(|(_, waker)| waker));
    }
}
