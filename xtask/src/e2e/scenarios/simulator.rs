//! Checks the simulated API server, on which many tests rely.

use gc_tests::conversation::{Real, differences};

use crate::e2e::world::World;
use crate::failure::Failure;

/// Replays all recorded requests against the real server, and compares the responses. `cargo test` does the same with
/// the simulator.
pub fn answers_as_the_server_does(world: &mut World<'_>) -> Result<(), Failure> {
    let differences = differences(|| Real::new(world.api().client()));
    if differences.is_empty() {
        return Ok(());
    }
    Err(Failure::new(format!("the server does not answer as was recorded:\n{differences}")))
}
