//! The additional threads of an orphaning owner, which namespaces share (F2).

use std::sync::Mutex;
use std::thread::{self, Builder};

use gc_threads::{STACK_BYTES, lock};

/// Maps `work` over the items on the caller's thread, and on one more for each slot that `take_slot` returns. The results
/// are unordered.
pub(super) fn on_shared_threads<T: Sync, R: Send, S: Send>(
    items: &[T],
    take_slot: impl Fn() -> Option<S> + Sync,
    work: impl Fn(&T) -> R + Sync,
) -> Vec<R> {
    let batch = Batch { waiting: Mutex::new(items.iter()), results: Mutex::default(), work };
    thread::scope(|scope| {
        while let Some(item) = batch.next_item() {
            let waiting = lock(&batch.waiting).len();
            for slot in (0..waiting).map_while(|_| take_slot()) {
                let builder = Builder::new().name("release".into()).stack_size(STACK_BYTES);
                // If a thread cannot be started, the others process its items.
                if builder.spawn_scoped(scope, || batch.help(slot, &take_slot)).is_err() {
                    break;
                }
            }
            batch.process(item);
        }
    });
    std::mem::take(&mut *lock(&batch.results))
}

struct Batch<'a, T, R, W> {
    waiting: Mutex<std::slice::Iter<'a, T>>,
    results: Mutex<Vec<R>>,
    work: W,
}

impl<'a, T, R, W: Fn(&T) -> R> Batch<'a, T, R, W> {
    fn next_item(&self) -> Option<&'a T> {
        lock(&self.waiting).next()
    }

    fn process(&self, item: &T) {
        let result = (self.work)(item);
        lock(&self.results).push(result);
    }

    /// Processes items for as long as the namespace gets the slot again.
    fn help<S>(&self, mut slot: S, take_slot: impl Fn() -> Option<S>) {
        while let Some(item) = self.next_item() {
            self.process(item);
            drop(slot);
            let Some(next_slot) = take_slot() else { return };
            slot = next_slot;
        }
    }
}
