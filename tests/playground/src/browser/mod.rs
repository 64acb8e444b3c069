//! `cargo xtask play --browser`: tests gc-daemon's live page in Chromium, and saves screenshots.

mod accident;
mod data;
mod large;
mod tab;

use std::env;
use std::error::Error;

/// Tests the live page. If Chromium is not installed, prints a message and succeeds.
pub fn run() -> Result<(), Box<dyn Error>> {
    if !env::split_paths(&env::var_os("PATH").unwrap_or_default()).any(|it| it.join("chromium").is_file()) {
        println!("SKIPPED: chromium is not installed");
        return Ok(());
    }
    accident::with_holds()?;
    accident::in_dry_run()?;
    data::run()?;
    large::run()?;
    println!("The live page works in Chromium. Screenshots: {}", tab::screenshots()?.display());
    Ok(())
}
