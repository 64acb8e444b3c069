//! Runs the exhaustive search of `gc_tests::simulation::small_worlds` with its smallest bounds.
//!
//! If a change to gc-core alters the number of states that the search visits, find out why. Then copy the new counts
//! from the test output to `bounds.rs` and to the documentation of `small_worlds`.

use gc_tests::simulation::small_worlds::{BOUNDS, LARGE_BOUNDS, MORE_BOUNDS, check};

#[test]
fn smallest_worlds_pass_all_checks() {
    check(&BOUNDS).unwrap_or_else(|wrong| panic!("{wrong}"));
}

#[test]
fn documentation_has_the_numbers_of_states() {
    let docs = include_str!("../src/simulation/small_worlds/mod.rs");
    for bounds in [&BOUNDS[..], &MORE_BOUNDS[..], &LARGE_BOUNDS[..]] {
        let states = with_commas(bounds.iter().map(|(_, counts)| counts.states).sum());
        assert!(docs.contains(&format!("tries {states} ")), "no {states} there");
    }
}

fn with_commas(number: u64) -> String {
    let digits = number.to_string();
    let parts: Vec<&str> =
        digits.as_bytes().rchunks(3).rev().filter_map(|p| str::from_utf8(p).ok()).collect();
    parts.join(",")
}
