//! `--cascade-limit` when a CustomResourceDefinition is deleted and created again (R5f), in every order in which the
//! watch of definitions, the watch of the custom resource and a takeover can reach the collector.
//!
//! The Widgets `a`, `b` and `c` own one Secret each, and the limit is two objects. The server goes through these
//! steps: 1. the definition gets a deletion timestamp, 2. to 4. the Widgets are deleted, 5. the definition is gone,
//! 6. it is created again.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use gc_api::{ApiResource, Discovery, MetaRef, Outcome, Reply, Request, Step, WatchEvent};
use gc_core::cascades::CascadeLimit;
use gc_core::watches::{GraphBuilder, MonitorId, Notice, Output};
use gc_core::{DeleteAttempt, Options, State};
use gc_graph::{OwnerReferenceRef, Uid};

use crate::resource;

const DEFINITIONS: &str = "customresourcedefinitions";
const WIDGETS: [&str; 3] = ["a", "b", "c"];
const GONE: usize = 5;
const CREATED_AGAIN: usize = 6;

#[derive(Clone, Copy, Debug, PartialEq)]
enum Input {
    /// A watch shows this step of the server.
    Shows(usize),
    /// The definitions are listed, at this step or later.
    ListsDefinitions(usize),
    /// A list of Widgets begins, at this step or later.
    BeginsList(usize),
    EndsList,
    Discovers,
    Leads,
}
use Input::{BeginsList, Discovers, EndsList, Leads, ListsDefinitions, Shows};

#[derive(Clone)]
struct World {
    state: State,
    builder: GraphBuilder,
    watches: BTreeMap<String, MonitorId>,
    now: Duration,
    /// The step that the server has reached. It is never behind an event that a watch has shown.
    step: usize,
    /// The Widgets in the list that is under way.
    listed: Vec<&'static str>,
    is_leader: bool,
    inputs: Vec<Input>,
    /// The Secrets for which a DELETE was sent, by the name of their owner.
    deleted: BTreeSet<String>,
    definition_reads: usize,
}

fn definition(step: usize) -> Option<MetaRef<'static>> {
    let uid = if step < CREATED_AGAIN { "old" } else { "new" };
    let being_deleted = (1..GONE).contains(&step);
    let meta = MetaRef { name: "widgets.example.com", uid, being_deleted, ..MetaRef::default() };
    (step != GONE).then_some(meta)
}

fn widget(name: &str) -> MetaRef<'_> {
    MetaRef { name, uid: name, namespace: "ns", resource_version: "1", ..MetaRef::default() }
}

impl World {
    fn new() -> World {
        let cascade_limits = vec![CascadeLimit { resource: None, objects: 2, percent: 0 }];
        let mut world = World {
            state: State::new(Options { cascade_limits, ..Options::default() }),
            builder: GraphBuilder::default(),
            watches: BTreeMap::new(),
            now: Duration::from_secs(100),
            step: 0,
            listed: Vec::new(),
            is_leader: false,
            inputs: Vec::new(),
            deleted: BTreeSet::new(),
            definition_reads: 0,
        };
        world.play(&[Discovers, ListsDefinitions(0), BeginsList(0), EndsList]);
        world.list("secrets", []);
        WIDGETS.iter().for_each(|name| world.create_secret(name));
        assert!(world.builder.is_collecting());
        world.inputs.clear();
        world
    }

    fn event(&mut self, resource: &str, event: WatchEvent<MetaRef<'_>>) {
        self.now += Duration::from_millis(1);
        let (monitor, event) = (self.watches[resource], event.map(|meta| (&meta).into()));
        self.builder.handle_event(
            &mut self.state,
            self.now,
            self.now,
            monitor,
            &event,
            &mut Output::default(),
        );
    }

    fn list<'a>(&mut self, resource: &str, objects: impl IntoIterator<Item = MetaRef<'a>>) {
        self.event(resource, WatchEvent::ListStarted);
        self.end_list(resource, objects);
    }

    fn end_list<'a>(&mut self, resource: &str, objects: impl IntoIterator<Item = MetaRef<'a>>) {
        objects.into_iter().for_each(|meta| self.event(resource, WatchEvent::Listed(meta)));
        self.event(resource, WatchEvent::ListDone("1".into()));
    }

    fn create_secret(&mut self, owner: &str) {
        let (api_version, kind, name) = ("example.com/v1", "Widget", format!("of-{owner}"));
        let owner = OwnerReferenceRef { api_version, kind, name: owner, uid: owner, ..Default::default() };
        self.event("secrets", WatchEvent::Applied(MetaRef { owner_references: &[owner], ..widget(&name) }));
    }

    fn discover(&mut self, has_widgets: bool) {
        let definitions = resource("apiextensions.k8s.io", DEFINITIONS, "CustomResourceDefinition");
        let mut resources =
            vec![resource("", "secrets", "Secret"), ApiResource { namespaced: false, ..definitions }];
        resources.extend(has_widgets.then(|| resource("example.com", "widgets", "Widget")));
        let (discovery, mut out) = (Discovery { resources, ..Discovery::default() }, Output::default());
        self.builder.discovered(&mut self.state, self.now, &discovery, &mut out);
        for notice in out.notices {
            if let Notice::Start(id, resource) = notice {
                self.watches.insert(resource.resource, id);
            }
        }
    }

    /// Applies the inputs. After each, a leader checks all Secrets.
    fn play(&mut self, inputs: &[Input]) {
        for &input in inputs {
            self.inputs.push(input);
            if let Shows(step) | ListsDefinitions(step) | BeginsList(step) = input {
                self.step = self.step.max(step);
            }
            match input {
                Shows(step @ 2..GONE) => {
                    self.event("widgets", WatchEvent::Deleted(widget(WIDGETS[step - 2])));
                }
                Shows(GONE) => self.event(DEFINITIONS, WatchEvent::Deleted(definition(0).unwrap())),
                Shows(step) => self.event(DEFINITIONS, WatchEvent::Applied(definition(step).unwrap())),
                ListsDefinitions(_) => self.list(DEFINITIONS, definition(self.step)),
                BeginsList(_) => {
                    self.listed = WIDGETS.into_iter().skip(self.step.saturating_sub(1)).collect();
                    self.event("widgets", WatchEvent::ListStarted);
                }
                EndsList => self.end_list("widgets", self.listed.clone().into_iter().map(widget)),
                Discovers => self.discover(true),
                Leads => self.is_leader = true,
            }
            if self.is_leader {
                WIDGETS.iter().for_each(|name| _ = self.check_secret(name));
            }
        }
    }

    fn check_secret(&mut self, owner: &str) -> Outcome {
        self.check_secret_with(owner, |world| {
            definition(world.step).map_or(Reply::NotFound { proof: true }, |it| Reply::Object(it.to_owned()))
        })
    }

    /// Runs an attempt for the Secret of `owner`. `read` answers reads of the definition. No Widget is found.
    fn check_secret_with(&mut self, owner: &str, mut read: impl FnMut(&mut World) -> Reply) -> Outcome {
        let (mut attempt, mut reply) = (DeleteAttempt::new(Uid::new(&format!("of-{owner}"))), None);
        loop {
            reply = Some(match attempt.step(&mut self.state, self.now, reply) {
                Step::Done(outcome) => return outcome,
                Step::Call(Request::Read(target)) if target.resource.resource == DEFINITIONS => {
                    assert_eq!(target.name, "widgets.example.com");
                    self.definition_reads += 1;
                    read(self)
                }
                Step::Call(Request::Read(_)) => Reply::NotFound { proof: true },
                Step::Call(_) => {
                    self.deleted.insert(owner.into());
                    Reply::Deleted
                }
            });
        }
    }

    /// Checks that all Secrets are held as one cascade, and that one release deletes them.
    #[track_caller]
    fn assert_held(mut self) {
        let held: Vec<_> = self.state.cascades().held().cloned().collect();
        let sizes: Vec<usize> = held.iter().map(|it| it.size.objects).collect();
        assert_eq!((self.deleted.len(), sizes), (0, vec![3]), "{:?}", self.inputs);
        self.state.recheck_cascades(&held[0].release().unwrap(), &mut Vec::new());
        self.play(&[Leads]);
        assert_eq!(self.deleted.len(), 3, "{:?}", self.inputs);
    }
}

/// Plays every order of the inputs that keeps the order within each stream. Returns the number of orders.
fn interleave(world: World, streams: [&[Input]; 3]) -> usize {
    if streams.iter().all(|stream| stream.is_empty()) {
        world.assert_held();
        return 1;
    }
    let orders = (0..streams.len()).filter_map(|at| {
        let (mut world, mut streams) = (world.clone(), streams);
        let input = *streams[at].split_off_first()?;
        world.play(&[input]);
        Some(interleave(world, streams))
    });
    orders.sum()
}

/// What the watch of Widgets can show: events, a relist, or both.
const OF_WIDGETS: [&[Input]; 5] = [
    &[Shows(2), Shows(3), Shows(4)],
    &[Shows(2), Shows(3), Shows(4), BeginsList(4), EndsList],
    &[Shows(2), BeginsList(4), EndsList],
    &[BeginsList(2), EndsList, Shows(3), Shows(4)],
    &[BeginsList(3), EndsList, Shows(4)],
];

/// Plays all orders twice: with a server that is just ahead of the watches, and with one that has finished.
fn check_all_orders(of_definitions: &[Input]) {
    for of_widgets in OF_WIDGETS {
        for step in [0, CREATED_AGAIN] {
            let orders = interleave(World { step, ..World::new() }, [of_definitions, of_widgets, &[Leads]]);
            assert!(of_widgets.len() < orders);
        }
    }
}

#[test]
fn r5f_replaced_definition_holds_in_any_order() {
    check_all_orders(&[Shows(1), Shows(GONE), Shows(CREATED_AGAIN)]);
}

#[test]
fn r5f_definition_needs_no_deletion_timestamp() {
    check_all_orders(&[Shows(GONE), Shows(CREATED_AGAIN)]);
}

#[test]
fn r5f_relist_may_show_only_a_new_uid() {
    check_all_orders(&[ListsDefinitions(CREATED_AGAIN)]);
    check_all_orders(&[Shows(1), ListsDefinitions(CREATED_AGAIN)]);
}

#[test]
fn r5f_relist_may_lack_the_definition() {
    check_all_orders(&[ListsDefinitions(GONE)]);
    check_all_orders(&[ListsDefinitions(GONE), Shows(CREATED_AGAIN)]);
}

#[test]
fn r5f_silent_definition_watch_hides_no_deletion() {
    check_all_orders(&[]);
    check_all_orders(&[Shows(0)]);
}

#[test]
fn r5f_standby_remembers_a_kind_that_was_unserved() {
    let mut world = World::new();
    world.play(&[Shows(1), Shows(2), Shows(3), Shows(4), Shows(GONE)]);
    for _ in 0..2 {
        world.discover(false);
        world.now += Duration::from_secs(3_600);
    }
    world.event(DEFINITIONS, WatchEvent::Deleted(MetaRef { name: "others.example.com", ..widget("other") }));
    world.play(&[Shows(CREATED_AGAIN), Discovers, BeginsList(CREATED_AGAIN), EndsList, Leads]);
    world.assert_held();
}

/// The watches show the whole replacement while the read is in flight, so its answer is stale.
#[test]
fn r5f_late_answer_does_not_delete_the_new_definition() {
    let mut world = World::new();
    world.play(&[Shows(2)]);
    world.check_secret_with("a", |world| {
        let answer = Reply::Object(definition(world.step).unwrap().to_owned());
        if world.step < CREATED_AGAIN {
            world.play(&[Shows(GONE), Shows(CREATED_AGAIN), BeginsList(CREATED_AGAIN), EndsList]);
        }
        answer
    });
    assert_new_widgets_are_separate(&mut world);
    world.assert_held();
}

/// Creates three Widgets with a Secret each, and checks that deleting one of them deletes its Secret.
fn assert_new_widgets_are_separate(world: &mut World) {
    for name in ["x", "y", "z"] {
        world.event("widgets", WatchEvent::Applied(widget(name)));
        world.create_secret(name);
    }
    world.event("widgets", WatchEvent::Deleted(widget("x")));
    let outcome = world.check_secret("x");
    assert!(world.deleted.remove("x"), "{outcome}");
}

/// Only a list tells the Widgets of the new definition from those whose deletion the watch has yet to show.
#[test]
fn r5f_replaced_definition_causes_one_new_list() {
    let mut world = World::new();
    world.play(&[Leads, Shows(2), Shows(3), Shows(4), Shows(GONE), Shows(CREATED_AGAIN)]);
    for is_replaced in [true, false] {
        let reader = world.watches["widgets"];
        world.play(&[Discovers]);
        assert_eq!(world.watches["widgets"] != reader, is_replaced);
        world.play(&[BeginsList(CREATED_AGAIN)]);
    }
    world.play(&[EndsList]);
    assert_new_widgets_are_separate(&mut world);
    world.assert_held();
}

#[test]
fn r5f_late_dependents_join_a_replaced_definition() {
    let mut world = World::new();
    world.play(&[Leads, Shows(GONE), Shows(CREATED_AGAIN), BeginsList(CREATED_AGAIN), EndsList]);
    world.create_secret("late");
    world.check_secret("late");
    assert_eq!(world.deleted.len(), 0);
}

#[test]
fn r5f_definition_is_read_once_for_each_owner() {
    let mut world = World::new();
    for name in WIDGETS {
        world.event("widgets", WatchEvent::Deleted(widget(name)));
        world.play(&[Leads, Leads]);
    }
    assert_eq!((world.deleted.len(), world.definition_reads), (3, 3));
}

#[test]
fn r5f_definition_is_not_read_without_a_limit() {
    let mut world = World::new();
    world.state.set_options(Options::default());
    world.play(&[Leads, Shows(2), Shows(3), Shows(4)]);
    assert_eq!((world.deleted.len(), world.definition_reads), (3, 0));
}

#[test]
fn r5f_unreadable_definition_delays_the_deletion() {
    for reply in [Reply::Failed("503".into()), Reply::Refused("403".into()), Reply::NotFound { proof: false }]
    {
        let mut world = World::new();
        world.event("widgets", WatchEvent::Deleted(widget("a")));
        let outcome = world.check_secret_with("a", |_| reply.clone());
        assert!(matches!(&outcome, Outcome::Retry(why) if why.contains("widgets.example.com")), "{outcome}");
        world.check_secret("a");
        assert_eq!(world.deleted.len(), 1);
    }
}

/// A recording from a version that did not read definitions has no answers to such reads.
#[test]
fn r5d_r5f_older_recording_needs_no_definition_read() {
    let mut world = World::new();
    let mut snapshot = serde_json::to_value(State::new(Options::default())).unwrap();
    snapshot["options"]["cascade_limits"] =
        serde_json::json!([{ "resource": null, "objects": 2, "percent": 0 }]);
    snapshot["cascades"]["groups"] = serde_json::json!({ "groups": [], "deleted_definitions": {} });
    (world.state, world.builder) = (serde_json::from_value(snapshot).unwrap(), GraphBuilder::default());
    world.play(&[Discovers, ListsDefinitions(0), BeginsList(0), EndsList]);
    world.create_secret("a");
    world.play(&[Shows(2), Leads]);
    assert_eq!((world.deleted.len(), world.definition_reads), (1, 0));
}
