//! All ownership graphs of up to three objects.

use gc_graph::fixture::permutations;

/// The maximum number of objects in any bound.
pub(super) const OBJECTS_MAX: usize = 3;

/// The initial state of a small cluster: an ownership graph, in which one object may have another controller's
/// finalizer.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct World {
    pub objects: usize,
    /// An adjacency matrix with a row per object and a column per owner: 0 is no reference, 1 is non-blocking, and 2 is
    /// blocking. The last column is an owner that never exists.
    references: Vec<u8>,
    /// The object that has a finalizer of another controller.
    pub held: Option<usize>,
}

impl World {
    /// The owners of an object, and whether each reference is blocking. The owner that never exists has the number
    /// `self.objects`.
    pub(super) fn owners(&self, object: usize) -> impl Iterator<Item = (usize, bool)> + '_ {
        let owners = self.objects + 1;
        let row = self.references.iter().skip(object * owners).take(owners);
        row.enumerate()
            .filter(|(_, reference)| **reference > 0)
            .map(|(owner, reference)| (owner, *reference == 2))
    }

    /// Describes the world, for example `3 objects: 0 -> 1!, 2 -> 0, 2 is held`.
    pub(super) fn show(&self) -> String {
        let mut parts = Vec::new();
        for object in 0..self.objects {
            for (owner, blocks) in self.owners(object) {
                let owner = if owner == self.objects { "nobody".to_owned() } else { owner.to_string() };
                parts.push(format!("{object} -> {owner}{}", if blocks { "!" } else { "" }));
            }
        }
        parts.extend(self.held.map(|held| format!("{held} is held")));
        format!("{} objects: {}", self.objects, parts.join(", "))
    }

    fn renumbered(&self, order: &[usize]) -> (Vec<u8>, Option<usize>) {
        let owners = self.objects + 1;
        let number = |at: usize| order.get(at).copied().unwrap_or(at);
        let mut references = vec![0; self.references.len()];
        for (at, &reference) in self.references.iter().enumerate() {
            let to = number(at / owners) * owners + number(at % owners);
            references[to] = reference;
        }
        (references, self.held.map(number))
    }
}

/// Returns all worlds with `objects` objects and at most `references_max` owner references. Of the worlds that differ
/// only in the numbering of their objects, one is returned. With `holds`, one object may have a finalizer of another
/// controller.
pub(super) fn worlds(objects: usize, references_max: usize, holds: bool) -> Vec<World> {
    let mut found = Vec::new();
    let orders = permutations(objects);
    let mut references = vec![0; objects * (objects + 1)];
    let holds_max = if holds { objects } else { 0 };
    add_references(&mut references, 0, references_max, &mut |references| {
        for held in std::iter::once(None).chain((0..holds_max).map(Some)) {
            let world = World { objects, references: references.to_vec(), held };
            let least =
                orders.iter().all(|order| (world.references.clone(), world.held) <= world.renumbered(order));
            if least {
                found.push(world);
            }
        }
    });
    found
}

fn add_references(references: &mut Vec<u8>, from: usize, left: usize, found: &mut impl FnMut(&[u8])) {
    found(references);
    if left == 0 {
        return;
    }
    for at in from..references.len() {
        for kind in [1, 2] {
            references[at] = kind;
            add_references(references, at + 1, left - 1, found);
        }
        references[at] = 0;
    }
}
