//! F2: one namespace cannot occupy all workers.

use std::time::Duration;

use gc_fair::Class::{self, *};
use gc_fair::{Bulkheads, Slot};

const START: Duration = Duration::ZERO;

fn at(seconds: u64) -> Duration {
    Duration::from_secs(seconds)
}

/// Asks for a slot for each of the namespaces 0 to 99, and returns the slots that they get.
fn take_all(slots: &mut Bulkheads<u64>, class: Class, now: Duration) -> Vec<Slot> {
    (0..100).filter_map(|namespace| slots.take(class, &namespace, now).ok()).collect()
}

#[test]
fn f2_each_class_has_its_own_slots() {
    let totals = |workers| {
        let mut slots = Bulkheads::new(workers);
        [ManyOwners, ManyOwnersBriefly, HugeObject, VirtualOwnerRead]
            .map(|class| take_all(&mut slots, class, START).len())
    };
    assert_eq!(totals(20), [5, 5, 2, 100]);
    assert_eq!(totals(1), [1, 1, 1, 100]);
}

#[test]
fn f2_one_long_attempt_for_each_namespace() {
    let mut slots = Bulkheads::new(20);
    let first = slots.take(ManyOwners, &1, START).unwrap();
    assert!(slots.take(ManyOwners, &1, START).is_err());
    let second = slots.take(ManyOwners, &2, START).unwrap();
    [first, second].into_iter().for_each(|slot| slots.release(slot));
    assert_eq!(take_all(&mut slots, ManyOwners, START).len(), 5);
}

#[test]
fn f2_second_release_frees_no_other_slot() {
    let mut slots = Bulkheads::new(20);
    let first = slots.take(ManyOwners, &1, START).unwrap();
    slots.release(first);
    assert!(slots.take(ManyOwners, &1, START).is_ok());
    slots.release(first);
    assert!(!slots.is_free(ManyOwners, &1, START));
}

#[test]
fn f2_waiting_namespace_gets_the_next_slot() {
    let mut slots = Bulkheads::new(4);
    let first = slots.take(ManyOwners, &1, at(0)).unwrap();
    assert_eq!(slots.take(ManyOwners, &2, at(0)), Err(at(1)));
    assert!(slots.take(ManyOwners, &4, at(0)).is_err());
    slots.release(first);
    assert!(slots.take(ManyOwners, &1, at(0)).is_err());
    let second = slots.take(ManyOwners, &2, at(1)).unwrap();
    slots.release(second);
    // The only slot is reserved for namespace 4, which never retries. Namespace 3 gets the slot when that reservation
    // expires after 4 s.
    assert!(slots.take(ManyOwners, &3, at(2)).is_err() && slots.take(ManyOwners, &3, at(4)).is_ok());
}

#[test]
fn f2_postponed_long_attempts_are_spread_out() {
    let (mut slots, now) = (Bulkheads::new(20), at(60));
    let _running = slots.take(ManyOwners, &1, now);
    let delays: Vec<Duration> = (0..2_000).filter_map(|_| slots.take(ManyOwners, &1, now).err()).collect();
    assert_eq!([delays[0], delays[1], delays[100]].map(|delay| delay.as_millis()), [1_000, 1_010, 2_000]);
    assert!(delays.iter().all(|delay| *delay < at(12)));
}

#[test]
fn f2_namespace_gets_a_long_or_brief_slot() {
    let mut slots = Bulkheads::new(4);
    let take = |slots: &mut Bulkheads<u64>, namespace| {
        slots.take_or(ManyOwners, ManyOwnersBriefly, &namespace, START)
    };
    let long = take(&mut slots, 1).unwrap();
    assert!(take(&mut slots, 1).is_err(), "it has a long slot");
    let brief = take(&mut slots, 2).unwrap();
    assert!(!long.is_expired(at(3_600)) && brief.is_expired(at(1)));
    slots.release(long);
    assert!(take(&mut slots, 2).is_err(), "it has a brief slot");
}

#[test]
fn f2_brief_slot_yields_only_if_others_wait() {
    let mut slots = Bulkheads::new(4);
    let brief = slots.take(ManyOwnersBriefly, &1, at(0)).unwrap();
    assert!(!slots.must_yield(brief, at(1)));
    assert!(slots.take(ManyOwnersBriefly, &2, at(0)).is_err());
    assert_eq!([0, 1, 3, 4].map(|now| slots.must_yield(brief, at(now))), [false, true, true, false]);
}

#[test]
fn f2_second_read_of_a_name_is_postponed() {
    let mut slots = Bulkheads::new(20);
    let read = |slots: &mut Bulkheads<_>, namespace, name| {
        slots.take_for_object(VirtualOwnerRead, &namespace, name, START)
    };
    let first = read(&mut slots, "ns", 1).unwrap();
    assert!(read(&mut slots, "ns", 2).is_ok() && read(&mut slots, "other", 1).is_ok());
    let delays = ["ns", "ns", "other"].map(|it| read(&mut slots, it, 1).unwrap_err().as_millis());
    assert_eq!(delays, [10, 20, 10]);
    slots.release(first);
    assert!(read(&mut slots, "ns", 1).is_ok());
}

#[test]
fn f2_slow_searches_stop_counting() {
    for (class, total, counts_for) in [(FirstSearch, 8, 1), (RepeatedSearch, 2, 5)] {
        let mut slots = Bulkheads::new(20);
        assert_eq!(take_all(&mut slots, class, START).len(), total);
        assert!(!slots.is_free(class, &99, at(counts_for) - Duration::from_millis(1)));
        assert!(slots.is_free(class, &99, at(counts_for)), "searches reserve no turn");
        assert!(!slots.is_free(class, &0, at(counts_for)), "its search still runs");
    }
}

#[test]
fn f4_cap_only_lowers_the_number_of_slots() {
    let mut slots = Bulkheads::new(20);
    slots.cap(Search, 3);
    assert_eq!(take_all(&mut slots, Search, START).len(), 3);
    slots.cap(Search, 1_000);
    assert_eq!(take_all(&mut slots, Search, START).len(), 32 - 3);
}

#[test]
fn f2_orphaning_namespace_leaves_slots_for_the_next() {
    for (class, shares) in [(Orphaning, [16, 3, 1, 1]), (ReleaseThread, [192, 38, 8, 1])] {
        let mut slots = Bulkheads::new(20);
        let take_share =
            |namespace| (0..300).filter(|_| slots.take(class, &namespace, START).is_ok()).count();
        assert_eq!([1, 2, 3, 4].map(take_share), shares);
    }
}
