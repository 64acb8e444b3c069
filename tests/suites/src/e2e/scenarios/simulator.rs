//! Checks that the simulated API server, on which many tests rely, behaves like the real one.

use gc_tests::conversation::{Real, differences};

use crate::e2e::world::World;
use crate::support::failure::{Result, ensure};

/// Replays the requests recorded in `tests/tests/wire/` against the real API server, and compares its responses with
/// the recorded responses. `cargo test` checks the simulator against the same recordings.
pub fn answers_as_the_server_does(world: &mut World<'_>) -> Result<()> {
    let differences = differences(|| Real::new(world.api().client()));
    ensure(differences.is_empty(), || format!("the server does not answer as was recorded:\n{differences}"))
}
