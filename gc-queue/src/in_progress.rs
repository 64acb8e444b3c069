//! The items that workers hold.

use crate::time::Nanos;

/// Identifies one processing until it ends. Unlike the slot of its item, it stays the same when the queue frees memory.
pub(crate) type Ticket = u32;

/// The slot of a ticket that is not in use. No item has this slot.
const UNUSED: u32 = u32::MAX;

/// An item that a worker holds.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Processing {
    pub(crate) slot: u32,
    pub(crate) started_at: Nanos,
    /// The priority with which the item was handed out.
    pub(crate) priority: i32,
}

#[derive(Debug, Default)]
pub(crate) struct InProgress {
    by_ticket: Vec<Processing>,
    unused: Vec<Ticket>,
}

impl InProgress {
    #[inline]
    pub(crate) fn len(&self) -> usize {
        self.by_ticket.len() - self.unused.len()
    }

    #[inline]
    pub(crate) fn get(&self, ticket: Ticket) -> Processing {
        self.by_ticket[ticket as usize]
    }

    pub(crate) fn iter(&self) -> impl Iterator<Item = &Processing> + Clone {
        self.by_ticket.iter().filter(|processing| processing.slot != UNUSED)
    }

    #[inline]
    pub(crate) fn insert(&mut self, processing: Processing) -> Ticket {
        if let Some(ticket) = self.unused.pop() {
            self.by_ticket[ticket as usize] = processing;
            return ticket;
        }
        self.by_ticket.push(processing);
        // There are at most as many tickets as items, so 32 bits are enough.
        (self.by_ticket.len() - 1) as Ticket
    }

    #[inline]
    pub(crate) fn remove(&mut self, ticket: Ticket) {
        self.by_ticket[ticket as usize].slot = UNUSED;
        self.unused.push(ticket);
    }

    /// Updates the slots after the queue has compacted its entries, and frees the tickets after the last one in use.
    pub(crate) fn renumber(&mut self, new_slots: &[u32]) {
        let mut len = 0;
        for (processing, count) in self.by_ticket.iter_mut().zip(1..).filter(|(it, _)| it.slot != UNUSED) {
            processing.slot = new_slots[processing.slot as usize];
            len = count;
        }
        self.by_ticket.truncate(len);
        self.by_ticket.shrink_to_fit();
        self.unused.retain(|ticket| (*ticket as usize) < len);
        self.unused.shrink_to_fit();
    }
}
