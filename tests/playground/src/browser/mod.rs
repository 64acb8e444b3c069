//! `cargo xtask play --browser`: tests gc-daemon's live page in Chromium, and saves screenshots.

mod accident;
mod account;
mod causes;
mod changes;
mod data;
mod large;
mod outages;
mod past;
mod sign_in;
mod tab;
mod teams;
mod ui;

use std::error::Error;
use std::{env, thread};

/// Tests the live page.
pub fn run() -> Result<(), Box<dyn Error>> {
    if !env::split_paths(&env::var_os("PATH").unwrap_or_default()).any(|it| it.join("chromium").is_file()) {
        return Err("this check needs chromium on the PATH; install it".into());
    }
    accident::with_holds()?;
    accident::in_dry_run()?;
    data::run()?;
    data::without_opinion()?;
    past::run()?;
    past::with_stuck_namespace()?;
    causes::run()?;
    changes::of_rows()?;
    outages::of_permissions()?;
    large::run()?;
    run_together(&[
        outages::of_api_server,
        changes::with_slow_volumes,
        outages::of_port_forward,
        sign_in::run,
        account::run,
    ])?;
    println!("The live page works in Chromium. Screenshots: {}", tab::screenshots()?.display());
    Ok(())
}

type Scenario = fn() -> Result<(), Box<dyn Error>>;

/// For scenarios that mostly wait for timeouts.
fn run_together(scenarios: &[Scenario]) -> Result<(), Box<dyn Error>> {
    thread::scope(|scope| {
        let mut threads = Vec::new();
        for scenario in scenarios {
            let builder = thread::Builder::new().name("scenario".into());
            threads.push(builder.spawn_scoped(scope, || scenario().map_err(|error| error.to_string()))?);
        }
        for thread in threads {
            thread.join().map_err(|_| "a scenario has panicked")??;
        }
        Ok(())
    })
}
