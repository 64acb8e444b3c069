//! The round-robin order of the flows that have ready items of one priority.

/// Identifies the entry of a flow in [`Turns`], until that entry is removed.
pub(crate) type Place = u32;

/// A ring of flows. Each change takes constant time, also the removal of a flow in the middle.
#[derive(Debug, Default)]
pub(crate) struct Turns {
    /// Empty if the ring is empty.
    links: Vec<Link>,
    free: Vec<Place>,
    first: Place,
}

#[derive(Clone, Copy, Debug)]
struct Link {
    flow: u32,
    previous: Place,
    next: Place,
}

impl Turns {
    #[inline]
    pub(crate) fn is_empty(&self) -> bool {
        self.links.is_empty()
    }

    /// The flows, beginning with the one whose turn it is.
    #[inline]
    pub(crate) fn iter(&self) -> impl Iterator<Item = u32> {
        let mut place = self.first;
        (self.free.len()..self.links.len()).map(move |_| {
            let link = self.links[place as usize];
            place = link.next;
            link.flow
        })
    }

    #[inline]
    pub(crate) fn push_back(&mut self, flow: u32) -> Place {
        if !self.is_empty() {
            return self.push_behind_others(flow);
        }
        self.links.push(Link { flow, previous: 0, next: 0 });
        self.first = 0;
        0
    }

    fn push_behind_others(&mut self, flow: u32) -> Place {
        let link = Link { flow, previous: 0, next: 0 };
        let place = match self.free.pop() {
            Some(place) => {
                self.links[place as usize] = link;
                place
            }
            None => {
                self.links.push(link);
                // There are at most as many flows as items, so 32 bits are enough.
                (self.links.len() - 1) as Place
            }
        };
        self.link_last(place);
        place
    }

    #[inline]
    pub(crate) fn remove(&mut self, place: Place) {
        if self.links[place as usize].next == place {
            self.links.clear();
            self.free.clear();
        } else {
            self.unlink(place);
            self.free.push(place);
        }
    }

    #[inline]
    pub(crate) fn move_to_back(&mut self, place: Place) {
        if place == self.first {
            self.first = self.links[place as usize].next;
        } else {
            self.unlink(place);
            self.link_last(place);
        }
    }

    /// The ring must have another flow.
    fn unlink(&mut self, place: Place) {
        let Link { previous, next, .. } = self.links[place as usize];
        self.links[previous as usize].next = next;
        self.links[next as usize].previous = previous;
        if place == self.first {
            self.first = next;
        }
    }

    /// The ring must have another flow.
    fn link_last(&mut self, place: Place) {
        let last = self.links[self.first as usize].previous;
        self.links[place as usize].previous = last;
        self.links[place as usize].next = self.first;
        self.links[last as usize].next = place;
        self.links[self.first as usize].previous = place;
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    proptest! {
        #[test]
        fn turns_match_a_list(steps in prop::collection::vec((any::<bool>(), 0u32..6), 0..100)) {
            let mut turns = Turns::default();
            let mut list: Vec<(u32, Place)> = Vec::new();
            for (is_removed, flow) in steps {
                match list.iter().position(|(other, _)| *other == flow) {
                    None => list.push((flow, turns.push_back(flow))),
                    Some(index) if is_removed => turns.remove(list.remove(index).1),
                    Some(index) => {
                        turns.move_to_back(list[index].1);
                        list[index..].rotate_left(1);
                    }
                }
                let flows: Vec<u32> = list.iter().map(|(flow, _)| *flow).collect();
                prop_assert_eq!(turns.iter().collect::<Vec<u32>>(), flows);
                prop_assert!(turns.links.len() <= 6);
            }
        }
    }
}
