//! The command-line flags, their limits, and the one-line errors for invalid flags.
//!
//! Flags that also exist in kube-controller-manager have the same names here. Parsing opens no sockets, and reads
//! no file except the `--config` file.

mod combinations;
mod controllers;
mod defs;
mod exit;
mod missing;
mod parse;
#[cfg(test)]
mod tests;
mod trash;
mod values;

pub(crate) use controllers::Controller;
pub use defs::Flags;
pub use exit::Exit;
