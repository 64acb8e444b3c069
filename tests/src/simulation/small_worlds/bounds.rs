//! The search bounds that the tests use, each with its number of worlds.

use super::{Bound, Time};

/// Creates a [`Bound`] with all options off. The objects are of a built-in kind and have no finalizers of other
/// controllers. Watches never relist, and time does not pass.
pub const fn bound(objects: usize, references_max: usize, deletions_max: u8) -> Bound {
    Bound {
        objects,
        references_max,
        deletions_max,
        holds: false,
        custom: false,
        time: Time::StandsStill,
        relists: false,
        reads: false,
    }
}

/// Sets [`Bound::reads`].
pub const fn reading(bound: Bound) -> Bound {
    Bound { reads: true, ..bound }
}

const fn held(bound: Bound) -> Bound {
    Bound { holds: true, ..bound }
}

/// Changes `bound` in two ways. The objects are custom resources, so the collector sends JSON patches. Time passes
/// between steps, so cached proofs that an owner is absent expire.
const fn custom(bound: Bound) -> Bound {
    Bound { custom: true, time: Time::Passes, ..bound }
}

const fn relisted(bound: Bound) -> Bound {
    Bound { relists: true, ..bound }
}

/// The bounds that `cargo test` searches.
pub const BOUNDS: [(Bound, u64); 4] = [
    (held(bound(1, 2, 1)), 18),
    (reading(held(bound(1, 2, 1))), 18),
    (bound(3, 1, 1), 7),
    (reading(bound(3, 1, 1)), 7),
];

/// The additional bounds that `cargo xtask simulate --small-worlds` searches.
pub const MORE_BOUNDS: [(Bound, u64); 16] = [
    (custom(held(bound(1, 2, 1))), 18),
    (reading(custom(held(bound(1, 2, 1)))), 18),
    (relisted(held(bound(1, 2, 2))), 18),
    (reading(relisted(held(bound(1, 2, 2)))), 18),
    (bound(2, 1, 2), 7),
    (reading(bound(2, 1, 2)), 7),
    (bound(2, 2, 1), 40),
    (reading(bound(2, 2, 1)), 40),
    (custom(bound(2, 1, 2)), 7),
    (reading(custom(bound(2, 1, 2))), 7),
    (relisted(bound(2, 2, 1)), 40),
    (reading(relisted(bound(2, 2, 1))), 40),
    (relisted(custom(bound(2, 1, 2))), 7),
    (reading(relisted(custom(bound(2, 1, 2)))), 7),
    (bound(3, 2, 1), 58),
    (reading(bound(3, 2, 1)), 58),
];

/// The additional bounds that `cargo xtask simulate --small-worlds all` searches.
pub const LARGE_BOUNDS: [(Bound, u64); 9] = [
    (held(bound(2, 2, 2)), 113),
    (reading(held(bound(2, 2, 2))), 113),
    (reading(held(bound(3, 2, 1))), 212),
    (reading(custom(held(bound(3, 2, 1)))), 212),
    (reading(bound(3, 2, 2)), 58),
    (reading(bound(3, 3, 1)), 374),
    (reading(relisted(held(bound(2, 2, 1)))), 113),
    (reading(relisted(bound(2, 2, 2))), 40),
    (reading(relisted(bound(3, 2, 1))), 58),
];
