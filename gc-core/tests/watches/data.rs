//! What the watches keep about finalizers that destroy data (R5i).

use std::time::Duration;

use gc_api::{Discovery, MetaBatch, MetaRef, OwnerReferenceRef, Reply, WatchEvent};
use gc_core::cascades::{CascadeLimit, Cascades, HeldCascade};
use gc_core::watches::{GraphBuilder, MonitorId, Notice, Output};
use gc_core::{DeleteAttempt, Options, State};
use gc_loss::scratch::Exemptions;
use gc_replay::{Entry, Line, Replay, Start};

use crate::resource;

const DESTROYS: &str = "strimzi.io/topic-operator";
const NOW: Duration = Duration::ZERO;

struct Watch {
    state: State,
    builder: GraphBuilder,
    monitor: MonitorId,
}

impl Watch {
    fn new() -> Watch {
        let options = Options { cascade_limits: vec![CascadeLimit::data()], ..Options::default() };
        let (mut state, mut builder, mut output) =
            (State::new(options), GraphBuilder::default(), Output::default());
        let resources = vec![resource("kafka.strimzi.io", "kafkatopics", "KafkaTopic")];
        builder.discovered(&mut state, NOW, &Discovery { resources, ..Discovery::default() }, &mut output);
        let Notice::Start(monitor, _) = output.notices.remove(0) else { panic!("nothing is watched") };
        Watch { state, builder, monitor }
    }

    fn apply(&mut self, event: &WatchEvent<MetaBatch>) {
        self.builder.handle_event(&mut self.state, NOW, NOW, self.monitor, event, &mut Output::default());
    }

    fn list(&mut self, objects: MetaBatch) {
        for event in [WatchEvent::ListStarted, WatchEvent::Listed(objects), WatchEvent::ListDone("7".into())]
        {
            self.apply(&event);
        }
    }

    fn tracked(&self) -> usize {
        self.state.cache_entries().into_iter().find(|(name, _)| *name == "cascade_objects").unwrap().1
    }
}

fn uid(number: usize) -> String {
    format!("00000000-0000-0000-0000-{number:012}")
}

/// Objects with these numbers, which belong to the object with the number 0.
fn dependents(numbers: impl Iterator<Item = usize>, finalizers: &[&str]) -> MetaBatch {
    let (mut batch, owner) = (MetaBatch::default(), uid(0));
    let (api_version, kind) = ("kafka.strimzi.io/v1", "KafkaTopic");
    let owners = [OwnerReferenceRef { api_version, kind, name: &owner, uid: &owner, ..Default::default() }];
    for uid in numbers.map(uid) {
        let meta =
            MetaRef { uid: &uid, name: &uid, namespace: "ns", resource_version: "7", ..Default::default() };
        batch.push(&MetaRef { finalizers, owner_references: &owners, ..meta });
    }
    batch
}

#[test]
fn r5i_s5_finalizers_are_listed_without_allocating() {
    for (finalizer, tracked) in [("batch.kubernetes.io/job-tracking", 0), (DESTROYS, 1_000)] {
        let (mut watch, event) = (Watch::new(), WatchEvent::Listed(dependents(1..=1_000, &[finalizer])));
        watch.apply(&event);
        let memory = allocation_counter::measure(|| watch.apply(&event));
        assert!(memory.count_total < 20, "{finalizer}: {} allocations", memory.count_total);
        assert_eq!(watch.tracked(), tracked);
    }
}

#[test]
fn r5i_f3_finalizers_of_deleted_objects_are_forgotten() {
    let mut watch = Watch::new();
    watch.list(dependents(1..=2, &[DESTROYS]));
    watch.apply(&WatchEvent::Deleted(dependents(1..=1, &[])));
    assert_eq!(watch.tracked(), 1);
    for round in 1..100 {
        watch.list(dependents(100 * round..100 * (round + 1), &[DESTROYS]));
        assert!((100..=401).contains(&watch.tracked()), "{}", watch.tracked());
    }
}

/// A file of a recording begins with a snapshot, whose objects have no finalizers.
#[test]
fn r5d_r5i_snapshot_keeps_the_finalizers() {
    let mut watch = Watch::new();
    let owner = uid(0);
    let owner =
        MetaBatch::from(&MetaRef { uid: &owner, name: &owner, namespace: "ns", ..Default::default() });
    watch.list(dependents(1..=1, &[DESTROYS]));
    watch.apply(&WatchEvent::Applied(owner.clone()));
    let start = Start::new("2026-01-01T00:00:00Z", watch.state.clone(), watch.builder.clone());
    let graph: Vec<Entry> = start.graph().collect();
    let mut replay = Replay::default();
    for what in [Entry::Start(Box::new(start))].into_iter().chain(graph) {
        replay.apply(serde_json::from_str(&serde_json::to_string(&Line { at: NOW, what }).unwrap()).unwrap());
    }
    (watch.state, watch.builder) = replay.into_state().unwrap();
    watch.apply(&WatchEvent::Deleted(owner));
    let step = DeleteAttempt::new(uid(1).as_str().into()).step(&mut watch.state, NOW, None);
    assert!(step.to_string().ends_with("is held: it can destroy data"), "{step}");

    // Earlier versions read the annotation as a list of `HeldCascade`.
    let saved = serde_json::to_string(&watch.state.cascades().saved()).unwrap();
    assert!(saved.contains(r#""resource":"kafkatopics.kafka.strimzi.io","count":1,"destroys""#), "{saved}");
    assert_eq!(serde_json::from_str::<Vec<HeldCascade>>(&saved).unwrap(), watch.state.cascades().to_save());
}

/// The object 1 has an exempt label, and its owner is gone. The events pass through the form of a recording.
fn labelled_garbage() -> Watch {
    let (mut watch, mut exemptions, owner) = (Watch::new(), Exemptions::default(), uid(0));
    exemptions.labels = vec!["ci".into()];
    let options = Options { cascade_limits: vec![CascadeLimit::data()], ..Options::default() };
    watch.state.set_options(Options { exemptions, ..options });
    let owner =
        MetaBatch::from(&MetaRef { uid: &owner, name: &owner, namespace: "ns", ..Default::default() });
    let mut listed = owner.clone();
    dependents(1..=1, &[DESTROYS]).for_each(|meta| listed.push_with_label(&meta, Some("ci")));
    watch.list(serde_json::from_str(&serde_json::to_string(&listed).unwrap()).unwrap());
    watch.apply(&WatchEvent::Deleted(owner));
    watch
}

#[test]
fn r5j_label_removed_during_the_delete_saves_the_object() {
    let (mut watch, mut attempt) = (labelled_garbage(), DeleteAttempt::new(uid(1).as_str().into()));
    let mut step = |reply| attempt.step(&mut watch.state, NOW, reply).to_string();
    assert!(step(None).to_lowercase().starts_with("delete"));
    step(Some(Reply::Conflict));
    let mut changed = MetaBatch::default();
    dependents(1..=1, &[DESTROYS]).for_each(|meta| changed.push(&MetaRef { resource_version: "8", ..meta }));
    changed.for_each(|meta| {
        assert!(step(Some(Reply::Object(meta.to_owned()))).ends_with("whether it is still exempt"));
    });
    watch.apply(&WatchEvent::Applied(changed));
    let step = DeleteAttempt::new(uid(1).as_str().into()).step(&mut watch.state, NOW, None);
    assert!(step.to_string().ends_with("is held: it can destroy data"), "{step}");
}

#[test]
fn r5j_f3_labels_of_deleted_objects_are_forgotten() {
    let mut watch = labelled_garbage();
    let tracked = [1, 2, 3].map(|number| {
        let (now, event) =
            (Duration::from_secs(60 * number as u64), WatchEvent::Deleted(dependents(number..=number, &[])));
        watch.builder.handle_event(&mut watch.state, now, now, watch.monitor, &event, &mut Output::default());
        watch.tracked()
    });
    assert_eq!(tracked, [1, 1, 0]);
}

#[test]
fn r5k_overflow_stays_held_and_refills_the_lease() {
    let (mut watch, count) = (Watch::new(), Cascades::LISTED_MAX + 40);
    let (mut owners, mut topics) = (MetaBatch::default(), MetaBatch::default());
    dependents(1..=count, &[DESTROYS]).for_each(|topic| {
        let uid = topic.uid.replacen('0', "a", 1);
        owners.push(&MetaRef { uid: &uid, name: &uid, namespace: "ns", ..Default::default() });
        let references = [OwnerReferenceRef { uid: &uid, name: &uid, ..topic.owner_references[0] }];
        topics.push(&MetaRef { owner_references: &references, ..topic });
    });
    watch.list(owners.clone());
    watch.apply(&WatchEvent::Applied(topics));
    watch.apply(&WatchEvent::Deleted(owners));
    let held = |state: &mut State| {
        let steps =
            (1..=count).map(|number| DeleteAttempt::new(uid(number).as_str().into()).step(state, NOW, None));
        steps.filter(|step| step.to_string().contains("is held")).count()
    };
    assert_eq!(held(&mut watch.state), count);
    watch.state.set_options(Options::default());
    let confirmed: Vec<String> = watch.state.cascades().held().map(|hold| hold.confirm_request(1)).collect();
    watch.state.recheck_cascades(&confirmed.join(","), &mut Vec::new());
    let cascades = watch.state.cascades();
    assert_eq!((cascades.held_len(), cascades.to_save().len()), (40, HeldCascade::SAVED_MAX));
    assert_eq!(held(&mut watch.state), 40);
}
