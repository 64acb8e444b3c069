//! The additional threads of an orphaning owner, which namespaces share (F2).

use std::sync::Mutex;
use std::thread::{self, Builder};

use gc_fair::{Class, Work};
use gc_threads::{STACK_BYTES, lock};

use crate::scheduler::{PermitGuard, SharedScheduler};

/// Maps `work` over the items on the caller's thread, and on as many more as the namespace `flow` gets. The results
/// are unordered.
///
/// An item can take seconds, so the share is not fixed: threads join when other owners have finished, and leave when
/// other namespaces have arrived.
pub(super) fn on_shared_threads<T: Sync, R: Send>(
    scheduler: &SharedScheduler,
    flow: u64,
    items: &[T],
    work: impl Fn(&T) -> R + Sync,
) -> Vec<R> {
    let batch = Batch { scheduler, flow, waiting: Mutex::new(items.iter()), results: Mutex::default(), work };
    thread::scope(|scope| {
        while let Some(item) = batch.next_item() {
            let waiting = lock(&batch.waiting).len();
            for slot in (0..waiting).map_while(|_| batch.take_slot()) {
                let builder = Builder::new().name("release".into()).stack_size(STACK_BYTES);
                // If a thread cannot be started, the others process its items.
                if builder.spawn_scoped(scope, || batch.help(slot)).is_err() {
                    break;
                }
            }
            batch.process(item);
        }
    });
    std::mem::take(&mut *lock(&batch.results))
}

struct Batch<'a, T, R, W> {
    scheduler: &'a SharedScheduler,
    flow: u64,
    waiting: Mutex<std::slice::Iter<'a, T>>,
    results: Mutex<Vec<R>>,
    work: W,
}

impl<'a, T, R, W: Fn(&T) -> R> Batch<'a, T, R, W> {
    fn next_item(&self) -> Option<&'a T> {
        lock(&self.waiting).next()
    }

    fn take_slot(&self) -> Option<PermitGuard<'a>> {
        self.scheduler.admit(Work::Slow { class: Class::ReleaseThread, namespace: self.flow, name: 0 }).ok()
    }

    fn process(&self, item: &T) {
        let result = (self.work)(item);
        lock(&self.results).push(result);
    }

    /// Processes items for as long as the namespace gets the slot again.
    fn help(&self, mut slot: PermitGuard<'a>) {
        while let Some(item) = self.next_item() {
            self.process(item);
            drop(slot);
            let Some(next_slot) = self.take_slot() else { return };
            slot = next_slot;
        }
    }
}
