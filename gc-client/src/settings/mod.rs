//! What all parts of the configuration are read with: files, environment variables, secrets, and errors that name the
//! field at fault.

pub(crate) mod environment;
pub(crate) mod error;
pub(crate) mod files;
pub(crate) mod proxy;
pub(crate) mod secret;
pub(crate) mod yaml;
