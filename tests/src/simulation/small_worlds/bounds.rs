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
    (held(bound(1, 2, 1)), counts(18, 7_764, 17_038, 151)),
    (reading(held(bound(1, 2, 1))), counts(18, 7_868, 17_276, 151)),
    (bound(3, 1, 1), counts(7, 4_540, 11_129, 84)),
    (reading(bound(3, 1, 1)), counts(7, 4_770, 11_758, 82)),
];

/// The additional bounds that `cargo xtask simulate --small-worlds` searches.
pub const MORE_BOUNDS: [(Bound, Counts); 16] = [
    (custom(held(bound(1, 2, 1))), counts(18, 24_297, 59_038, 169)),
    (reading(custom(held(bound(1, 2, 1)))), counts(18, 23_525, 57_004, 169)),
    (relisted(held(bound(1, 2, 2))), counts(18, 128_502, 411_232, 715)),
    (reading(relisted(held(bound(1, 2, 2)))), counts(18, 129_118, 413_318, 715)),
    (bound(2, 1, 2), counts(7, 45_558, 120_190, 275)),
    (reading(bound(2, 1, 2)), counts(7, 46_184, 122_424, 252)),
    (bound(2, 2, 1), counts(40, 53_727, 130_002, 444)),
    (reading(bound(2, 2, 1)), counts(40, 54_744, 132_793, 416)),
    (custom(bound(2, 1, 2)), counts(7, 141_158, 385_906, 309)),
    (reading(custom(bound(2, 1, 2))), counts(7, 137_519, 377_628, 279)),
    (relisted(bound(2, 2, 1)), counts(40, 70_137, 207_595, 868)),
    (reading(relisted(bound(2, 2, 1))), counts(40, 70_224, 207_608, 819)),
    (relisted(custom(bound(2, 1, 2))), counts(7, 188_656, 631_592, 644)),
    (reading(relisted(custom(bound(2, 1, 2)))), counts(7, 182_810, 615_913, 581)),
    (bound(3, 2, 1), counts(58, 208_743, 601_210, 872)),
    (reading(bound(3, 2, 1)), counts(58, 211_984, 610_307, 815)),
];

/// The additional bounds that `cargo xtask simulate --small-worlds all` searches.
pub const LARGE_BOUNDS: [(Bound, Counts); 9] = [
    (held(bound(2, 2, 2)), counts(113, 20_606_041, 68_439_897, 10_050)),
    (reading(held(bound(2, 2, 2))), counts(113, 20_098_808, 67_102_660, 8_538)),
    (reading(held(bound(3, 2, 1))), counts(212, 1_432_689, 4_449_055, 3_920)),
    (reading(custom(held(bound(3, 2, 1)))), counts(212, 10_537_466, 33_281_771, 4_183)),
    (reading(bound(3, 2, 2)), counts(58, 10_497_315, 36_201_589, 5_404)),
    (reading(bound(3, 3, 1)), counts(374, 6_872_295, 22_081_950, 6_341)),
    (reading(relisted(held(bound(2, 2, 1)))), counts(113, 406_766, 1_368_073, 2_951)),
    (reading(relisted(bound(2, 2, 2))), counts(40, 2_991_344, 10_684_766, 5_454)),
    (reading(relisted(bound(3, 2, 1))), counts(58, 280_248, 1_068_207, 1_546)),
];
