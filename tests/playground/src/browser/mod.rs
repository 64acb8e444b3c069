//! `cargo xtask play --browser`: tests gc-daemon's live page in Chromium, and saves screenshots.

mod accident;
mod causes;
mod data;
mod large;
mod past;
mod tab;
mod teams;
mod ui;

use std::env;
use std::error::Error;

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
    large::run()?;
    println!("The live page works in Chromium. Screenshots: {}", tab::screenshots()?.display());
    Ok(())
}
