//! Back-off for namespaces whose lists are slow, while a resource is listed one namespace at a time (S11).
//!
//! A tenant can store objects that take the API server seconds to read. Without a back-off, each of the tenant's
//! namespaces would delay every round (one pass over all namespaces).

use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};

/// A list that takes at least this long counts as slow. This is also the normal timeout for listing one namespace.
pub(super) const SLOW_AFTER: Duration = Duration::from_secs(2);
/// The timeout for a namespace that has been slow repeatedly, for example because it has very many objects.
const LONG_TIMEOUT: Duration = Duration::from_secs(15);
/// The back-off after the second slow list in a row. It doubles with each further one. The first slow list has no
/// back-off, because a busy server may have caused it.
const BACK_OFF_MIN: Duration = Duration::from_secs(20);
const BACK_OFF_MAX: Duration = Duration::from_secs(320);
/// The pause between two lists with `LONG_TIMEOUT`, as a multiple of the first list's duration.
const LONG_LIST_PAUSE_FACTOR: u32 = 4;

/// Decides which namespaces a round lists, and with which timeout.
#[derive(Debug, Default)]
pub(super) struct SlowNamespaces {
    /// The namespaces whose last list was slow. Bounded by the number of namespaces in the cluster.
    slow: BTreeMap<String, Slow>,
    /// The one namespace that gets [`LONG_TIMEOUT`] in this round, even during its back-off.
    long_timeout_namespace: Option<String>,
    next_long_list_at: Option<Instant>,
}

#[derive(Debug)]
struct Slow {
    back_off: Duration,
    ended_at: Instant,
    last_long_list_at: Option<Instant>,
}

impl SlowNamespaces {
    /// Forgets deleted namespaces. If a list with the long timeout is due, picks the namespace in back-off that has
    /// waited longest for one.
    pub(super) fn begin_round(&mut self, namespaces: &BTreeSet<String>, now: Instant) {
        self.slow.retain(|namespace, _| namespaces.contains(namespace));
        let is_due = self.next_long_list_at.is_none_or(|at| at <= now);
        let waiting = self.slow.iter().filter(|(_, slow)| is_due && !slow.back_off.is_zero());
        self.long_timeout_namespace =
            waiting.min_by_key(|(_, slow)| slow.last_long_list_at).map(|(namespace, _)| namespace.clone());
    }

    /// The timeout for listing `namespace`, or `None` if this round skips it.
    pub(super) fn timeout(&self, namespace: &str, now: Instant) -> Option<Duration> {
        if self.has_long_timeout(namespace) {
            return Some(LONG_TIMEOUT);
        }
        self.slow.get(namespace).is_none_or(|slow| slow.ended_at + slow.back_off <= now).then_some(SLOW_AFTER)
    }

    /// Records the duration of a list that has just ended, whether it succeeded or not. Returns whether it was slow.
    pub(super) fn record(&mut self, namespace: &str, took: Duration, now: Instant) -> bool {
        let long_list_at = self.has_long_timeout(namespace).then_some(now);
        if long_list_at.is_some() {
            self.next_long_list_at = Some(now + took * LONG_LIST_PAUSE_FACTOR);
        }
        let before = self.slow.remove(namespace);
        if took < SLOW_AFTER {
            return false;
        }
        let back_off = before
            .as_ref()
            .map_or(Duration::ZERO, |slow| (2 * slow.back_off).clamp(BACK_OFF_MIN, BACK_OFF_MAX));
        let last_long_list_at = long_list_at.or(before.and_then(|slow| slow.last_long_list_at));
        self.slow.insert(namespace.to_owned(), Slow { back_off, ended_at: now, last_long_list_at });
        true
    }

    fn has_long_timeout(&self, namespace: &str) -> bool {
        self.long_timeout_namespace.as_deref() == Some(namespace)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Simulates rounds for `seconds`, with a pause of two seconds between them. Each entry of `namespaces` is a name
    /// and the number of seconds needed to list it. Returns the slow lists as `namespace@start+duration`.
    fn slow_lists(namespaces: &[(&str, u64)], seconds: u64) -> String {
        let names = namespaces.iter().map(|(name, _)| (*name).to_owned()).collect();
        let (mut slow, start, mut lists) = (SlowNamespaces::default(), Instant::now(), Vec::new());
        let mut now = start;
        while now < start + Duration::from_secs(seconds) {
            slow.begin_round(&names, now);
            for (name, needs) in namespaces {
                let Some(timeout) = slow.timeout(name, now) else { continue };
                let took = timeout.min(Duration::from_secs(*needs));
                if slow.record(name, took, now + took) {
                    lists.push(format!("{name}@{}+{}", (now - start).as_secs(), took.as_secs()));
                }
                now += took;
            }
            now += Duration::from_secs(2);
        }
        lists.chunks(6).map(|line| line.join(" ") + "\n").collect()
    }

    #[test]
    fn s11_slow_namespaces_take_turns() {
        let lists = slow_lists(&[("a", 99), ("b", 99), ("fast", 0), ("large", 3)], 200);
        expect_test::expect![[r#"
            a@0+2 b@2+2 large@4+2 a@8+2 b@10+2 large@12+2
            a@16+15 b@33+2 large@35+2 a@71+2 b@75+2 large@77+2
            b@91+15 a@154+2 large@160+2 large@166+3 a@181+15
        "#]]
        .assert_eq(&lists);
    }

    #[test]
    fn s11_fast_list_or_deletion_ends_the_back_off() {
        let (mut slow, now) = (SlowNamespaces::default(), Instant::now());
        for namespace in ["deleted", "deleted", "recovered", "recovered"] {
            assert!(slow.record(namespace, SLOW_AFTER, now));
        }
        assert_eq!(slow.timeout("deleted", now), None);
        assert!(!slow.record("recovered", SLOW_AFTER / 2, now));
        slow.begin_round(&["recovered".to_owned()].into(), now);
        assert_eq!(["deleted", "recovered"].map(|it| slow.timeout(it, now)), [Some(SLOW_AFTER); 2]);
    }
}
