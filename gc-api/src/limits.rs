//! The numbers of owner references above which an object gets special treatment (F2, F3).

/// An object with more owner references than this has *many owners*. Only a hostile object has so many. Its owners are
/// not all read before it is orphaned, and cascade limits apply to the first ones only.
pub const MANY_OWNERS_THRESHOLD: usize = 16;
/// An object with more owner references than this is *huge*. A response with such an object takes up to 15 MB, and
/// reading its owners can take minutes. An attempt copies or looks up at most this many of them from the graph at once,
/// because it holds the state lock meanwhile.
pub const HUGE_OBJECT_THRESHOLD: usize = 1_000;
