//! Gives the watch of an owner time to catch up, before Secrets are held because nobody saw that owner go (R5i).
//! The event of a Secret can overtake both events of a short-lived owner. Other data waits too, if these events
//! can show that its owner was exempt (R5j).

use std::time::Duration;

use hashbrown::HashMap;
use serde::{Deserialize, Serialize};

/// How long the objects wait.
const WAIT: Duration = Duration::from_secs(3);
/// The maximum number of waiting cascades. Further ones are held at once.
const WAITING_MAX: usize = 1_000;

/// When each cascade began to wait, by its key.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(super) struct UnseenOwners(HashMap<String, Duration>);

impl UnseenOwners {
    /// How much longer the cascade waits. `None` if it is time to hold it.
    pub(super) fn wait(&mut self, key: String, now: Duration) -> Option<Duration> {
        if WAITING_MAX <= self.0.len() && !self.0.contains_key(&key) {
            self.0.retain(|_, since| now < *since + WAIT);
            if WAITING_MAX <= self.0.len() {
                return None;
            }
        }
        let since = *self.0.entry(key).or_insert(now);
        (since + WAIT).checked_sub(now).filter(|left| !left.is_zero())
    }
}
