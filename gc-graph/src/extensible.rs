//! Lets a struct that users fill in gain a field in a later version.

/// The type of a hidden field that other crates cannot name, so their struct literals must end with a base, as in
/// `..Observation::new(…)`. `#[non_exhaustive]` would forbid that syntax too.
#[derive(Clone, Copy, Debug)]
pub struct Extensible;
