//! Claims that were terminating before the journal began.

use std::time::Duration;

use gc_api::MetaRef;
use gc_core::{Options, State};
use gc_graph::SourceId;
use gc_journal::journal::{DeletionQuery, Fate, Journal, Volumes};

/// The kind, the namespace, the name, and the finalizers if the object is terminating.
type Object<'a> = (&'a str, &'a str, &'a str, Option<&'a [&'a str]>);

fn observe(objects: &[Object<'_>]) -> State {
    let mut state = State::new(Options::default());
    for (kind, namespace, name, finalizers) in objects {
        let being_deleted = finalizers.is_some();
        let finalizers = finalizers.unwrap_or_default();
        let meta = MetaRef { namespace, name, uid: name, being_deleted, finalizers, ..MetaRef::default() };
        state.observe_terminating(Duration::ZERO, &meta);
        state.observe(&meta.observation(SourceId(0), "v1", kind), &mut Vec::new());
    }
    state
}

#[test]
fn r14_claim_from_before_the_start_can_be_saved() {
    let state =
        observe(&[("PersistentVolumeClaim", "shop", "data", Some(&["kubernetes.io/pvc-protection"]))]);
    let fates = |query: DeletionQuery| {
        let pairs = Journal::default().deleted(&query, &|_, _| true).claims_and_volumes(&state);
        Volumes::new(pairs, &|_, _| true).counts.into_keys().collect::<Vec<_>>()
    };
    let with = |change: fn(&mut DeletionQuery)| {
        let mut query = DeletionQuery::default();
        change(&mut query);
        query
    };
    assert_eq!(fates(with(|query| query.namespace = "shop".into())), [Fate::ClaimTerminating]);
    assert_eq!(fates(with(|query| query.namespace = "other".into())), []);
    assert_eq!(fates(with(|query| query.because = "cm/other".into())), []);
}

#[test]
fn r14_claim_in_a_terminating_namespace_can_be_saved() {
    let state = observe(&[
        ("Namespace", "", "shop", Some(&[])),
        ("PersistentVolumeClaim", "shop", "data", None),
        ("PersistentVolumeClaim", "other", "safe", None),
    ]);
    let pairs =
        Journal::default().deleted(&DeletionQuery::default(), &|_, _| true).claims_and_volumes(&state);
    let items = Volumes::new(pairs, &|_, _| true).items;
    assert!(
        matches!(&items[..], [item] if item.retain_command.contains("get pvc data -n shop")),
        "{items:?}"
    );
}
