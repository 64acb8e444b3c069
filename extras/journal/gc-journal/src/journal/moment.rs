//! Orders deletions that different watches have shown.

use std::time::Duration;

/// How much later than its effect a cause may be seen, if only the times are known.
const WATCH_LAG_MAX: Duration = Duration::from_secs(2);
/// The same, if other evidence shows that the cause came first. The limit is needed because the resourceVersions of an
/// aggregated API cannot be compared with those of other resources.
pub(super) const PROVEN_LAG_MAX: Duration = Duration::from_secs(30);

/// When a deletion happened.
#[derive(Clone, Copy, Debug)]
pub(super) struct Moment {
    /// When the request was sent, or when the deletion was seen.
    pub(super) at: Duration,
    /// The resourceVersion of the first event that showed the deletion; 0 if it is unknown.
    pub(super) version: u64,
    /// Whether the deletion itself was missed, so that it happened at an unknown time before `at`.
    pub(super) is_late: bool,
}

impl Moment {
    pub(super) fn at(at: Duration) -> Moment {
        Moment { at, version: 0, is_late: false }
    }

    /// Whether this may have happened before `other`. Watches are not ordered, so it may have been seen later.
    pub(super) fn precedes(self, other: Moment) -> bool {
        let are_comparable = self.version != 0 && other.version != 0 && self.version != other.version;
        let lag_max = match (self.is_late, are_comparable) {
            (true, _) => PROVEN_LAG_MAX,
            (false, true) if self.version < other.version => PROVEN_LAG_MAX,
            (false, true) => Duration::ZERO,
            (false, false) => WATCH_LAG_MAX,
        };
        // Entries from a file have times in milliseconds. Within one, the versions decide.
        let is_tie = self.at == other.at && lag_max.is_zero();
        self.at <= other.at.saturating_add(lag_max) && !is_tie
    }
}
