//! Since when kinds have been failing. `--orphan-wait-limit` counts from then (O3).

use std::collections::BTreeMap;
use std::time::Duration;

use serde::{Deserialize, Serialize};

/// A kind whose last failure is older than this may have worked since. A watch retries every 30 s.
const REPEATED_WITHIN: Duration = Duration::from_secs(120);

/// The kinds are named as in messages.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(super) struct FailingKinds {
    /// The expected kinds that discovery does not return.
    missing_since: BTreeMap<String, Duration>,
    /// The resources whose watches or lists fail.
    failures: BTreeMap<String, Failures>,
}

#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
struct Failures {
    first: Duration,
    last: Duration,
}

impl FailingKinds {
    pub(super) fn set_missing(&mut self, kinds: &[String], now: Duration) {
        let before = std::mem::take(&mut self.missing_since);
        for kind in kinds {
            self.missing_since.insert(kind.clone(), before.get(kind).copied().unwrap_or(now));
        }
    }

    pub(super) fn failed(&mut self, resource: String, now: Duration) {
        let first = self.failing_since(&resource, now).unwrap_or(now);
        self.failures.insert(resource, Failures { first, last: now });
    }

    pub(super) fn recovered(&mut self, resource: &impl ToString) {
        if !self.failures.is_empty() {
            self.failures.remove(&resource.to_string());
        }
    }

    /// Counts from `now` again. An outage of the whole server says nothing about a kind.
    pub(super) fn restart(&mut self, now: Duration) {
        self.failures.clear();
        for since in self.missing_since.values_mut() {
            *since = now;
        }
    }

    pub(super) fn has_failed(&self, resource: &impl ToString) -> bool {
        !self.failures.is_empty() && self.failures.contains_key(&resource.to_string())
    }

    /// For how long a kind has been missing or failing.
    pub(super) fn duration(&self, kind: &str, now: Duration) -> Duration {
        let since = self.missing_since.get(kind).copied().or_else(|| self.failing_since(kind, now));
        now.saturating_sub(since.unwrap_or(now))
    }

    fn failing_since(&self, resource: &str, now: Duration) -> Option<Duration> {
        self.failures.get(resource).filter(|it| now < it.last + REPEATED_WITHIN).map(|it| it.first)
    }
}
