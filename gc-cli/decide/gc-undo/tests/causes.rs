//! The cause of a deletion, from a history, the owners as they are now, and a journal.

use gc_api::ObjectId;
use gc_journal::OwnerState;
use gc_undo::cause::{Clues, JournalClues};
use gc_undo::{History, Replay, Selection};
use serde_json::{Value, json};

fn config_map(name: &str, owners: &[&str]) -> Value {
    let reference = |name: &&str| json!({"apiVersion": "v1", "kind": "ConfigMap", "name": name, "uid": name});
    let owners = Value::from_iter(owners.iter().map(reference));
    let metadata = json!({"namespace": "shop", "name": name, "uid": name, "ownerReferences": owners});
    json!({"apiVersion": "v1", "kind": "ConfigMap", "metadata": metadata})
}

fn id(name: &str) -> ObjectId {
    ObjectId::new("v1", "ConfigMap", "shop", name, name)
}

/// The cause for the object `it`, after these events. Each owner that has to be read is in the state `now`.
fn cause(events: &[(&str, Value)], now: &OwnerState, journal: Option<JournalClues>) -> String {
    let mut replay = Replay::default();
    for (version, (kind, object)) in (1..).zip(events) {
        let mut object = object.clone();
        object["metadata"]["resourceVersion"] = (10 * version).to_string().into();
        replay.apply(kind, &object);
    }
    let mut history = History::new(Selection::default(), 1_800_000_000);
    history.found.records = replay.finish().0;
    let mut clues = match history.found.records.get("it") {
        Some(record) => Clues::of(&history, record, history.account(&|_| true).root_of("it").unwrap()),
        None => Clues::default(),
    };
    if let Some(journal) = journal {
        clues.add_journal(journal);
    }
    clues.unread_owners().for_each(|owner| owner.state = now.clone());
    clues.cause().to_string()
}

fn journal(change: impl Fn(&mut JournalClues)) -> Option<JournalClues> {
    let mut clues = JournalClues::default();
    change(&mut clues);
    Some(clues)
}

#[test]
fn owners_as_they_are_now_give_the_likely_cause() {
    let events = [("DELETED", config_map("it", &["owner"]))];
    for (now, expected) in [
        (OwnerState::Missing, "has probably deleted it, because its owner configmap/owner was not found."),
        (
            OwnerState::Replaced,
            "has probably deleted it, because its owner configmap/owner was not found; the present one has another UID",
        ),
        (OwnerState::Elsewhere("db".into()), "configmap/owner is in another namespace (db)"),
        (OwnerState::Exists, "A user or a controller has deleted it, not the garbage collector."),
        (OwnerState::Unknown, "Whether the garbage collector has deleted it is unknown"),
    ] {
        let cause = cause(&events, &now, None);
        assert!(cause.contains(expected), "{now:?}: {cause}");
    }
}

#[test]
fn order_of_deletions_decides_about_a_deleted_owner() {
    let owner = ("DELETED", config_map("owner", &[]));
    let created = ("ADDED", config_map("it", &["owner"]));
    let deleted = ("DELETED", config_map("it", &["owner"]));
    for (events, expected) in [
        ([created.clone(), owner.clone(), deleted.clone()], "It went with configmap/owner -n shop."),
        ([created.clone(), deleted.clone(), owner.clone()], "A user or a controller has deleted it"),
        ([owner, created, deleted], "The garbage collector has probably deleted it"),
    ] {
        let cause = cause(&events, &OwnerState::Missing, None);
        assert!(cause.starts_with(expected), "{cause}");
    }
}

#[test]
fn journal_confirms_or_corrects_the_likely_cause() {
    let events = [("DELETED", config_map("it", &["owner"]))];
    for (journal, expected) in [
        (journal(|it| it.absent_owner = Some(id("owner"))), "The garbage collector has deleted it, because"),
        (journal(|it| it.root = Some(id("owner"))), "It went with configmap/owner -n shop."),
        (journal(|it| it.cleared_owners = vec!["owner".into()]), "A user or a controller has deleted it"),
        (journal(|it| it.is_expired = true), "The TTL controller has deleted it"),
        // An observer can see the deletion before it has looked for the owner.
        (journal(|_| ()), "The garbage collector has probably deleted it"),
    ] {
        let cause = cause(&events, &OwnerState::Missing, journal);
        assert!(cause.starts_with(expected), "{cause}");
    }
    assert_eq!(cause(&[], &OwnerState::Missing, journal(|_| ())), "Why it was deleted is unknown.");
}

#[test]
fn wrong_reference_of_an_owner_is_named_too() {
    let events = [("DELETED", config_map("owner", &["stale"])), ("DELETED", config_map("it", &["owner"]))];
    assert_eq!(
        cause(&events, &OwnerState::Missing, None),
        "It went with configmap/owner -n shop. The garbage collector has probably deleted that, because its owner \
         configmap/stale was not found."
    );
}

#[test]
fn last_state_shows_an_eviction_or_an_expiry() {
    let with = |api_version: &str, kind: &str, ttl_s: i64, status: Value| {
        let mut object = config_map("it", &[]);
        object["apiVersion"] = api_version.into();
        object["kind"] = kind.into();
        object["spec"] = json!({"ttlSecondsAfterFinished": ttl_s});
        object["status"] = status;
        cause(&[("DELETED", object)], &OwnerState::Exists, None)
    };
    let preempted = json!({"type": "DisruptionTarget", "status": "True", "reason": "PreemptionByScheduler"});
    assert!(with("v1", "Pod", 0, json!({"conditions": [preempted]})).ends_with(": PreemptionByScheduler."));
    let evicted = json!({"phase": "Failed", "reason": "Evicted", "message": "The node was low on memory. "});
    assert!(with("v1", "Pod", 0, evicted).ends_with(": Evicted (The node was low on memory)."));

    let end = json!({"type": "Complete", "status": "True", "lastTransitionTime": "2027-01-01T00:00:00Z"});
    let status = json!({"conditions": [end]});
    assert!(with("batch/v1", "Job", 60, status.clone()).starts_with("The TTL controller has probably"));
    assert!(with("batch/v1", "Job", 99_999_999, status).starts_with("A user or a controller"));
}
