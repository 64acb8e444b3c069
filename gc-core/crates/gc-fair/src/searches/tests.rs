use super::owners::RESULT_VALID_FOR;
use super::*;

type Schedule = SearchSchedule<String, ()>;

const START: Duration = Duration::ZERO;
const SECOND: Duration = Duration::from_secs(1);

fn resources(names: &[&str]) -> Vec<Arc<ApiResource>> {
    names.iter().map(|name| Arc::new(ApiResource::new("", "v1", name, name))).collect()
}

fn join(schedule: &mut Schedule, namespace: &str, owner: &str) -> bool {
    schedule.join(owner.into(), namespace.into(), resources(&["pods", "secrets"]), (), 100)
}

/// Runs a round that rules out nothing, and starts a search.
fn start(schedule: &mut Schedule, now: Duration) -> Option<Search<String>> {
    if schedule.start_round(now).is_some() {
        schedule.end_round(&HashSet::new(), 0, now);
    }
    schedule.start(usize::MAX, now)
}

/// Runs a whole search for one owner, which finds no dependents.
fn search(schedule: &mut Schedule, namespace: &str, owner: &str, now: Duration) {
    join(schedule, namespace, owner);
    let search = start(schedule, now).unwrap();
    schedule.end(&search, now, |_, ()| Some(false));
}

fn take(schedule: &mut Schedule, owner: &str, now: Duration) -> SearchStatus<()> {
    schedule.take(&owner.to_owned(), now)
}

#[test]
fn o3_namespaces_share_a_round() {
    let mut schedule = Schedule::default();
    join(&mut schedule, "a", "first");
    schedule.join("second".into(), "b".into(), resources(&["pods", "secrets", "widgets"]), (), 100);
    let round = schedule.start_round(START).unwrap();
    assert_eq!((&*round.namespace, round.owners.join(" ")), ("", "first second".into()));
    assert!(schedule.start(usize::MAX, START).is_none(), "the searches wait for the round");
    schedule.end_round(&resources(&["secrets"]).into_iter().collect(), 2, START);
    assert_eq!(schedule.start(usize::MAX, START).unwrap().resources, resources(&["pods"]));
    assert_eq!(schedule.start(usize::MAX, START).unwrap().resources, resources(&["pods", "widgets"]));
}

#[test]
fn o3_round_does_not_count_for_later_owners() {
    let mut schedule = Schedule::default();
    join(&mut schedule, "ns", "early");
    assert_eq!(schedule.start_round(START).unwrap().namespace, "ns", "no other namespace is listed");
    join(&mut schedule, "ns", "late");
    assert!(schedule.start_round(START).is_none(), "one round at a time");
    schedule.end_round(&resources(&["pods", "secrets"]).into_iter().collect(), 2, START);
    assert!(schedule.start_round(START).is_none(), "ready searches of a namespace do not pile up");
    assert_eq!(schedule.start(usize::MAX, START).unwrap().owners, ["early"]);
    let round = schedule.start_round(START).unwrap();
    assert_eq!((round.owners, round.resources), (vec!["late".into()], resources(&["pods", "secrets"])));
}

#[test]
fn o3_rounds_average_100_lists_a_second() {
    let (mut schedule, mut starts) = (Schedule::default(), Vec::new());
    for second in 100..120 {
        let now = Duration::from_secs(second);
        join(&mut schedule, &format!("ns-{second}"), &format!("owner-{second}"));
        if schedule.start_round(now).is_some() {
            schedule.end_round(&HashSet::new(), 400, now);
            starts.push(second);
        }
    }
    assert_eq!(starts, [100, 101, 102, 103, 106, 110, 114, 118]);
}

/// If a tenant deletes huge owners in many namespaces, the schedule accepts only some of them. It must still accept
/// small owners.
#[test]
fn f3_waiting_owners_take_limited_memory() {
    let mut schedule = Schedule::default();
    let mut join = |n: usize, bytes| schedule.join(format!("o{n}"), format!("ns-{n}"), Vec::new(), (), bytes);
    let joined = (0..50).filter(|namespace| join(*namespace, 1_000_000)).count();
    assert!((10..20).contains(&joined), "{joined}");
    assert!(join(50, 100), "others are not affected");
    assert!(!join(0, 60_000), "the search of this namespace is full");
}

#[test]
fn o3_owners_of_a_namespace_share_the_next_search() {
    let mut schedule = Schedule::default();
    assert!(join(&mut schedule, "ns", "first"));
    let first = start(&mut schedule, START).unwrap();
    for n in 0..OWNERS_MAX {
        assert!(join(&mut schedule, "ns", &format!("o{n}")));
    }
    assert!(!join(&mut schedule, "ns", "one more"), "the search is full");
    assert!(start(&mut schedule, START).is_none(), "the namespace is being searched");
    assert!(matches!(take(&mut schedule, "first", START), SearchStatus::Waits));
    schedule.end(&first, START, |_, ()| Some(false));
    assert!(matches!(take(&mut schedule, "first", START), SearchStatus::Searched(())));
    assert!(matches!(take(&mut schedule, "first", START), SearchStatus::New));
    assert_eq!(start(&mut schedule, START).unwrap().owners.len(), OWNERS_MAX);
}

#[test]
fn o3_failed_search_is_repeated() {
    let mut schedule = Schedule::default();
    join(&mut schedule, "ns", "o");
    let search = start(&mut schedule, START).unwrap();
    schedule.end(&search, START, |_, ()| None);
    assert!(matches!(take(&mut schedule, "o", START), SearchStatus::New));
    assert!(schedule.waiting_len() == 0 && schedule.running.is_empty());
}

#[test]
fn o3_expired_search_result_is_not_used() {
    let mut schedule = Schedule::default();
    search(&mut schedule, "ns", "o", START);
    let later = RESULT_VALID_FOR + Duration::from_millis(1);
    assert!(matches!(take(&mut schedule, "o", later), SearchStatus::New));
}

#[test]
fn o3_results_stay_valid_in_a_busy_queue() {
    let mut schedule = Schedule::default();
    join(&mut schedule, "ns", "owner");
    let search = start(&mut schedule, START).unwrap();
    schedule.end(&search, START, |_, ()| Some(true));
    join(&mut schedule, "ns", "next");
    (1..600).for_each(|second| _ = take(&mut schedule, "other", second * SECOND));
    assert!(start(&mut schedule, 600 * SECOND).is_none(), "results with dependents must not pile up");
    assert!(matches!(take(&mut schedule, "owner", 600 * SECOND), SearchStatus::Searched(())));
    assert!(start(&mut schedule, 600 * SECOND).is_some());
}

#[test]
fn f2_slow_searches_delay_others_for_a_second() {
    let mut schedule = Schedule::default();
    for n in 0..8 {
        join(&mut schedule, &format!("slow-{n}"), &format!("o{n}"));
        assert!(start(&mut schedule, START).is_some());
    }
    join(&mut schedule, "other", "other");
    assert!(start(&mut schedule, START).is_none());
    assert!(schedule.start(8, SECOND).is_none(), "the process may not open more files");
    assert_eq!(start(&mut schedule, SECOND).unwrap().namespace, "other");
}

#[test]
fn f2_repeated_searches_leave_room_for_others() {
    let mut schedule = Schedule::default();
    let hostile: Vec<String> = (0..8).map(|n| format!("hostile-{n}")).collect();
    for namespace in &hostile {
        search(&mut schedule, namespace, namespace, START);
    }
    for namespace in &hostile {
        join(&mut schedule, namespace, namespace);
    }
    assert_eq!(std::iter::from_fn(|| start(&mut schedule, SECOND)).count(), 2);
    join(&mut schedule, "other", "other");
    assert_eq!(start(&mut schedule, SECOND).unwrap().namespace, "other");
    assert!(start(&mut schedule, SECOND).is_none());
    assert!(start(&mut schedule, 6 * SECOND).is_some(), "slow searches stop counting");
}
