//! The search bounds that the tests use, with the expected counts of worlds, states and steps.

use super::{Bound, Counts, Time};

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

const fn counts(worlds: u64, states: u64, steps: u64, at_rest: u64) -> Counts {
    Counts { worlds, states, steps, at_rest }
}

/// The bounds that `cargo test` searches, each with its expected counts.
pub const BOUNDS: [(Bound, Counts); 4] = [
    (held(bound(1, 2, 1)), counts(18, 7_004, 15_376, 151)),
    (reading(held(bound(1, 2, 1))), counts(18, 7_108, 15_614, 151)),
    (bound(3, 1, 1), counts(7, 4_244, 10_353, 84)),
    (reading(bound(3, 1, 1)), counts(7, 4_474, 10_982, 82)),
];

/// The additional bounds that `cargo xtask simulate --small-worlds` searches.
pub const MORE_BOUNDS: [(Bound, Counts); 16] = [
    (custom(held(bound(1, 2, 1))), counts(18, 23_309, 57_576, 169)),
    (reading(custom(held(bound(1, 2, 1)))), counts(18, 22_649, 55_814, 169)),
    (relisted(held(bound(1, 2, 2))), counts(18, 204_763, 679_876, 1_083)),
    (reading(relisted(held(bound(1, 2, 2)))), counts(18, 205_979, 684_038, 1_083)),
    (bound(2, 1, 2), counts(7, 34_684, 91_427, 275)),
    (reading(bound(2, 1, 2)), counts(7, 35_561, 94_271, 252)),
    (bound(2, 2, 1), counts(40, 46_479, 110_916, 444)),
    (reading(bound(2, 2, 1)), counts(40, 47_304, 113_147, 416)),
    (custom(bound(2, 1, 2)), counts(7, 118_663, 330_406, 309)),
    (reading(custom(bound(2, 1, 2))), counts(7, 116_054, 324_600, 279)),
    (relisted(bound(2, 2, 1)), counts(40, 160_547, 489_039, 1_719)),
    (reading(relisted(bound(2, 2, 1))), counts(40, 164_961, 498_632, 1_662)),
    (relisted(custom(bound(2, 1, 2))), counts(7, 553_763, 1_913_443, 1_344)),
    (reading(relisted(custom(bound(2, 1, 2)))), counts(7, 552_336, 1_909_763, 1_248)),
    (bound(3, 2, 1), counts(58, 170_302, 479_241, 872)),
    (reading(bound(3, 2, 1)), counts(58, 173_263, 487_326, 815)),
];

/// The additional bounds that `cargo xtask simulate --small-worlds all` searches.
pub const LARGE_BOUNDS: [(Bound, Counts); 9] = [
    (held(bound(2, 2, 2)), counts(113, 13_089_958, 44_274_027, 9_970)),
    (reading(held(bound(2, 2, 2))), counts(113, 12_834_059, 43_668_919, 8_470)),
    (reading(held(bound(3, 2, 1))), counts(212, 1_246_545, 3_840_563, 3_877)),
    (reading(custom(held(bound(3, 2, 1)))), counts(212, 7_633_911, 23_503_552, 4_140)),
    (reading(bound(3, 2, 2)), counts(58, 6_984_862, 24_011_940, 5_394)),
    (reading(bound(3, 3, 1)), counts(374, 5_229_934, 16_360_017, 6_341)),
    (reading(relisted(held(bound(2, 2, 1)))), counts(113, 1_074_499, 3_707_274, 6_697)),
    (reading(relisted(bound(2, 2, 2))), counts(40, 6_148_415, 23_365_677, 10_976)),
    (reading(relisted(bound(3, 2, 1))), counts(58, 938_816, 3_366_342, 5_937)),
];
