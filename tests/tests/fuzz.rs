//! Runs a few hundred cases of each fuzz target. `cargo xtask fuzz` runs this test for longer by setting the
//! environment variable `GC_TESTS_FUZZ`.

use gc_tests::fuzz::{self, Plan, TARGETS};

fn measure(work: &mut dyn FnMut()) -> u64 {
    allocation_counter::measure(work).bytes_max
}

#[test]
fn r7_fuzzed_input_causes_no_panic() {
    fuzz::check(TARGETS, &Plan::default(), &measure);
}
