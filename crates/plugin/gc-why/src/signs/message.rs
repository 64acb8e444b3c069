//! A message of a controller about an object, and what it proves.

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Message {
    pub(crate) text: String,
    pub(crate) weight: Weight,
}

/// What a message says about a deletion.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Weight {
    /// The message reports progress, or is not about the deletion.
    #[default]
    None,
    /// An attempt has failed, but the next one may succeed.
    Failure,
    /// Attempts have failed for so long that the cause will not go away by itself.
    LastingFailure,
}

impl Weight {
    pub(crate) fn new(is_failure: bool, is_lasting: bool) -> Weight {
        match (is_failure, is_lasting) {
            (false, _) => Weight::None,
            (true, false) => Weight::Failure,
            (true, true) => Weight::LastingFailure,
        }
    }
}
