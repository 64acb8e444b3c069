//! `--ttl-list`: prints when each job is due for deletion.

use std::io::Write;

use gc_client::{Client, Config, Options};
use gc_controllers::ttl::{config, list};

use crate::flags::Flags;

/// Prints a line for each object that a built-in profile or a profile in `--ttl-config` covers.
///
/// # Errors
///
/// Returns a one-line message if the configuration is invalid or a list fails.
pub fn list_ttls(flags: &Flags, out: &mut dyn Write) -> Result<(), String> {
    let profiles = config::with_built_in(config::read(flags.ttl_config.as_deref(), None)?);
    let config =
        Config::load(flags.kubeconfig.as_deref(), flags.context.as_deref()).map_err(|e| e.to_string())?;
    let client = Client::new(&config, &Options::default()).map_err(|e| e.to_string())?;
    list::list_ttls(&client, &profiles, out).map_err(|e| e.to_string())
}
