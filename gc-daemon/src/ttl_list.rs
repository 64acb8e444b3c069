//! `--ttl-list`: prints when each job is due for deletion.

use std::io::Write;

use gc_client::{Client, Config, Options};
use gc_controllers::ttl::{config, list};

use crate::error::Error;
use crate::flags::Flags;

/// Prints a line for each object that a built-in profile or a profile in `--ttl-config` covers.
///
/// # Errors
///
/// Returns a one-line message if the configuration is invalid or a list fails.
pub fn list_ttls(flags: &Flags, out: &mut dyn Write) -> Result<(), String> {
    list(flags, out).map_err(|error| error.to_string())
}

fn list(flags: &Flags, out: &mut dyn Write) -> Result<(), Error> {
    let given = config::read(flags.ttl_config.as_deref(), None).map_err(Error::TtlConfig)?;
    let config =
        Config::load(flags.kubeconfig.as_deref(), flags.context.as_deref()).map_err(Error::Client)?;
    let client = Client::new(&config, &Options::default()).map_err(Error::Client)?;
    list::list_ttls(&client, &gc_core::ttl::with_built_in(given), out).map_err(Error::TtlList)
}
