//! When owners enter and leave the orphan record, and what its sweeps list (O4).

use std::time::Duration;

use gc_api::ApiResource;
use gc_core::orphan_record::{Owners, RecordEvent};
use gc_core::{Options, State};
use gc_graph::{SourceId, Uid};

/// A new leader with a capacity of four owners, which has inherited this many.
fn leader(owners: usize, orphan_wait_limit: Option<Duration>) -> State {
    let mut state = State::new(Options { orphan_wait_limit, ..Options::default() });
    for (source, name) in [(0, "pods"), (1, "widgets")] {
        state.begin_watch(
            SourceId(source),
            ApiResource { namespaced: true, ..ApiResource::new("", "v1", name, "") },
        );
    }
    state.apply_record_event(&RecordEvent::Elected { capacity: 4 }, &mut Vec::new());
    let generation = state.record_request().unwrap().generation;
    let owners = Owners::from([("ns".into(), (0..owners).map(|n| Uid::new(&n.to_string())).collect())]);
    state.apply_record_event(&RecordEvent::Read { generation, owners }, &mut Vec::new());
    state
}

/// Runs the next sweep, in which the resource `failing` cannot be listed. Returns its second and its resources.
fn sweep(state: &mut State, failing: &str) -> String {
    state.set_now(state.next_sweep().unwrap());
    let mut sweep = state.due_sweep().unwrap();
    let mut text = state.now().as_secs().to_string();
    for list in sweep.unfinished().to_vec() {
        text = format!("{text} {}", list.resource);
        if list.resource.resource != failing {
            sweep.finish(&list);
        }
    }
    state.apply_record_event(&RecordEvent::Swept(Box::new(sweep)), &mut Vec::new());
    text
}

#[test]
fn o4_later_sweeps_list_only_what_has_failed() {
    let mut state = leader(4, None);
    assert_eq!(sweep(&mut state, "widgets"), "1 widgets pods");
    assert_eq!(sweep(&mut state, "widgets"), "61 widgets");
    assert_eq!((state.recorded_len(), state.record_request()), (4, None));
    assert_eq!(sweep(&mut state, ""), "121 widgets");
    assert_eq!(state.record_request().unwrap().write, Some(Owners::new()));
    assert_eq!(state.next_sweep(), None);
}

#[test]
fn o4_wait_limit_frees_half_of_the_record() {
    let mut state = leader(4, Some(Duration::from_secs(30)));
    for expected in [4, 2, 2] {
        sweep(&mut state, "widgets");
        assert_eq!(state.recorded_len(), expected);
    }
}

#[test]
fn o4_read_from_an_earlier_term_is_ignored() {
    let mut state = leader(1, None);
    state.apply_record_event(&RecordEvent::Outdated, &mut Vec::new());
    let generation = state.record_request().unwrap().generation;
    state.apply_record_event(&RecordEvent::Elected { capacity: 4 }, &mut Vec::new());
    state.apply_record_event(&RecordEvent::Read { generation, owners: Owners::new() }, &mut Vec::new());
    assert!(state.is_record_unread());
}

#[test]
fn o4_repeated_sweeps_delay_no_new_owner() {
    let mut state = leader(1, None);
    sweep(&mut state, "widgets");
    assert_eq!(sweep(&mut state, "widgets"), "61 widgets");
    let owners = Owners::from([("ns".into(), [Uid::new("new")].into())]);
    state.apply_record_event(&RecordEvent::Read { generation: 1, owners }, &mut Vec::new());
    assert_eq!(sweep(&mut state, "widgets"), "62 widgets pods");
}
