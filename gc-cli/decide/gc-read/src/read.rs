//! The result of a read, whose caller has to say what a failure means.

use gc_api::Error;

use crate::gap::Gap;

/// The result of a read. A request that failed for a reason that can pass was already retried.
#[must_use]
pub struct Read<'a, T> {
    pub(crate) record_gap: &'a (dyn Fn(Gap) + Send + Sync),
    /// How the report names what was read.
    pub(crate) what: String,
    pub(crate) result: Result<T, Error>,
}

impl<T> Read<'_, T> {
    /// The caller fails with the error, or says itself what is unknown.
    ///
    /// # Errors
    ///
    /// If the read has failed.
    pub fn needed(self) -> Result<T, Error> {
        self.result
    }

    /// The command goes on, but a failure makes its answer incomplete. A missing permission does not.
    pub fn optional(self) -> Option<T> {
        self.or_record(Gap::unread)
    }

    /// The answer has to show these objects, so both a failure and a missing permission are named.
    pub fn listed(self) -> Option<T> {
        self.or_record(Gap::unlisted)
    }

    /// The command does the same without this, and may only have less advice. A failure is named, and changes no status.
    pub fn for_advice(self) -> Option<T> {
        self.or_record(Gap::unadvised)
    }

    fn or_record(self, gap_of: fn(String, &Error) -> Option<Gap>) -> Option<T> {
        if let Err(error) = &self.result
            && let Some(gap) = gap_of(self.what, error)
        {
            (self.record_gap)(gap);
        }
        self.result.ok()
    }
}
