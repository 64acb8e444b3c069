//! Back-off for namespaces whose lists are slow, while a resource is listed one namespace at a time (S11).
//!
//! A tenant can store objects that take the API server seconds to read. Without a back-off, each round would wait for
//! each of the tenant's namespaces.

use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};

/// A list that takes this long is slow. This is also the normal timeout.
const SLOW_AFTER: Duration = Duration::from_secs(2);
/// The timeout for a namespace that has been slow repeatedly, for example because it has very many objects.
const LONG_TIMEOUT: Duration = Duration::from_secs(15);
/// After a slow list, its namespace is skipped for this many times the duration of the list.
const BACK_OFF_FACTOR: u32 = 10;
/// After a list with the long timeout, no other such list is sent for this many times its duration.
const LONG_LIST_PAUSE_FACTOR: u32 = 4;

/// Decides which namespaces a round lists, and with which timeout.
#[derive(Debug, Default)]
pub(super) struct SlowNamespaces {
    /// Limited by the number of namespaces in the cluster.
    slow: BTreeMap<String, Slow>,
    /// The one namespace that gets [`LONG_TIMEOUT`] in this round.
    long_list: Option<String>,
    next_long_list_at: Option<Instant>,
}

#[derive(Debug)]
struct Slow {
    retry_at: Instant,
    /// False after the first slow list, which a busy server may have caused.
    is_repeated: bool,
}

impl SlowNamespaces {
    /// Forgets deleted namespaces, and gives the long timeout to the namespace that has waited longest.
    pub(super) fn begin_round(&mut self, namespaces: &BTreeSet<String>, now: Instant) {
        self.slow.retain(|namespace, _| namespaces.contains(namespace));
        let is_due = self.next_long_list_at.is_none_or(|at| at <= now);
        let waiting = self.slow.iter().filter(|(_, slow)| is_due && slow.is_repeated);
        self.long_list =
            waiting.min_by_key(|(_, slow)| slow.retry_at).map(|(namespace, _)| namespace.clone());
    }

    /// The timeout for listing `namespace`, or `None` if this round skips it.
    pub(super) fn timeout(&self, namespace: &str, now: Instant) -> Option<Duration> {
        match self.slow.get(namespace) {
            Some(slow) if now < slow.retry_at => None,
            Some(slow) if slow.is_repeated => {
                (self.long_list.as_deref() == Some(namespace)).then_some(LONG_TIMEOUT)
            }
            _ => Some(SLOW_AFTER),
        }
    }

    /// Records the duration of a list, whether it succeeded or not. Returns whether the list was slow.
    pub(super) fn record(&mut self, namespace: &str, sent_at: Instant, took: Duration) -> bool {
        let ended_at = sent_at + took;
        if self.long_list.as_deref() == Some(namespace) {
            self.next_long_list_at = Some(ended_at + took * LONG_LIST_PAUSE_FACTOR);
        }
        let is_repeated = self.slow.remove(namespace).is_some();
        let is_slow = SLOW_AFTER <= took;
        if is_slow {
            self.slow.insert(
                namespace.to_owned(),
                Slow { retry_at: ended_at + took * BACK_OFF_FACTOR, is_repeated },
            );
        }
        is_slow
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Runs a round every two seconds. Each namespace has the seconds that its list takes. Returns the lists that were
    /// slow, as `namespace@start+seconds`.
    fn slow_lists(namespaces: &[(&str, u64)], seconds: u64) -> String {
        let names = namespaces.iter().map(|(name, _)| (*name).to_owned()).collect();
        let (mut slow, start, mut lists) = (SlowNamespaces::default(), Instant::now(), Vec::new());
        let mut now = start;
        while now < start + Duration::from_secs(seconds) {
            slow.begin_round(&names, now);
            for (name, needs) in namespaces {
                let Some(timeout) = slow.timeout(name, now) else { continue };
                let took = timeout.min(Duration::from_secs(*needs));
                if slow.record(name, now, took) {
                    lists.push(format!("{name}@{}+{}", (now - start).as_secs(), took.as_secs()));
                }
                now += took;
            }
            now += Duration::from_secs(2);
        }
        lists.join(" ")
    }

    #[test]
    fn s11_slow_namespaces_take_turns() {
        expect_test::expect!["a@0+2 b@2+2 c@4+2 large@6+2 a@22+2 b@24+2 c@26+2 large@28+2 a@44+15 b@119+15 c@194+15 large@269+3 a@284+15 b@359+15"]
            .assert_eq(&slow_lists(&[("a", 99), ("b", 99), ("c", 99), ("fast", 0), ("large", 3)], 400));
    }

    #[test]
    fn s11_fast_list_or_deletion_ends_the_back_off() {
        let (mut slow, now) = (SlowNamespaces::default(), Instant::now());
        assert!(slow.record("deleted", now, SLOW_AFTER) && slow.record("recovered", now, SLOW_AFTER));
        assert_eq!(slow.timeout("deleted", now), None);
        slow.begin_round(&["recovered".to_owned()].into(), now);
        assert!(!slow.record("recovered", now, SLOW_AFTER / 2));
        assert_eq!(["deleted", "recovered"].map(|it| slow.timeout(it, now)), [Some(SLOW_AFTER); 2]);
    }
}
