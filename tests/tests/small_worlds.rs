//! Runs the exhaustive search of `gc_tests::simulation::small_worlds` with its smallest bounds.

use gc_tests::simulation::small_worlds::{BOUNDS, check};

#[test]
fn smallest_worlds_pass_all_checks() {
    check(&BOUNDS).unwrap_or_else(|wrong| panic!("{wrong}"));
}
