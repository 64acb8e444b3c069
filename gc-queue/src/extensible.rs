//! Lets a struct of options gain a field in a later version.

/// The type of a hidden field that other crates cannot name, so their struct literals must end with
/// `..Default::default()`. `#[non_exhaustive]` would forbid that syntax too.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Extensible(());
