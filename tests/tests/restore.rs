//! Tests what happens when an API server is restored from a backup (S7): which events gc-client's `ListWatch` reports,
//! and how the graph builder reacts to them.
//!
//! In each line of a script, the text before the colon is a response of the server. After the colon come the
//! collector's reactions and its next request (`>`). A line such as `shows child#c owned by owner#o` adds an object to
//! the current list; each name is followed by `#` and the UID.

use std::ops::ControlFlow;
use std::time::Duration;

use expect_test::{Expect, expect};
use gc_api::MetaBatch;
use gc_client::list_watch::{Call, ListWatch};
use gc_client::wire::{ListEnd, WireEvent};
use gc_client::{Discovery, Error, MetaRef, OwnerReferenceRef, ReflectorOptions, WatchEvent};
use gc_core::watches::{GraphBuilder, MonitorId, Notice, Output};
use gc_core::{Options, State};
use gc_tests::experiment::config_maps;

/// The collector's graph builder and the reader (a `ListWatch`) of one resource, ConfigMaps.
struct World {
    state: State,
    builder: GraphBuilder,
    reader: Option<(MonitorId, ListWatch)>,
    /// The collector's reactions to the last response, and its next request.
    log: Vec<String>,
}

impl World {
    fn new() -> World {
        let mut world = World {
            state: State::new(Options::default()),
            builder: GraphBuilder::default(),
            reader: None,
            log: Vec::new(),
        };
        let (mut out, discovery) =
            (Output::default(), Discovery { resources: vec![config_maps()], ..Discovery::default() });
        world.builder.discovered(&mut world.state, Duration::ZERO, &discovery, &mut out);
        world.carry_out(out);
        world
    }

    fn carry_out(&mut self, out: Output) {
        self.log.extend(out.effects.iter().map(ToString::to_string));
        for notice in out.notices {
            match notice {
                Notice::Listed(..) => {
                    let mut names: Vec<String> =
                        self.state.graph().nodes().map(|n| n.name().to_owned()).collect();
                    if !names.is_empty() {
                        names.sort_unstable();
                        self.log.push(format!("the graph holds {}", names.join(", ")));
                    }
                }
                Notice::Start(id, resource) => {
                    self.reader = Some((id, ListWatch::new(&resource, &ReflectorOptions::default())));
                    self.log.push("a reader begins".into());
                    self.ask();
                }
                Notice::PausedAfterRestore(_, version) => {
                    self.log.push(format!("held, restored to {version}"));
                }
                Notice::Collecting(why) => self.log.push(format!("collecting: {why}")),
                Notice::VersionsKeepDecreasing(_) => self.log.push("versions go back".into()),
                _ => {}
            }
        }
    }

    /// Calls `act` on the reader, and passes the resulting events to the graph builder. The builder ignores the events
    /// if it has already replaced this reader.
    fn reader<T>(
        &mut self,
        act: impl FnOnce(&mut ListWatch, &mut dyn FnMut(WatchEvent<MetaRef<'_>>) -> ControlFlow<()>) -> T,
    ) -> T {
        let (monitor, reader) = self.reader.as_mut().unwrap();
        let (monitor, mut events) = (*monitor, Vec::new());
        let acted = act(reader, &mut |event| {
            events.push(event.map(|meta| MetaBatch::from(&meta)));
            ControlFlow::Continue(())
        });
        for event in events {
            let mut out = Output::default();
            let now = Duration::ZERO;
            self.builder.handle_event(&mut self.state, now, now, monitor, &event, &mut out);
            self.carry_out(out);
        }
        acted
    }

    /// Runs the reader until its next request, and logs that request. Skips the reader's waits.
    fn ask(&mut self) {
        loop {
            match self.reader(ListWatch::next_call) {
                ControlFlow::Continue(Call::Wait(_)) => {}
                ControlFlow::Continue(Call::List { path, .. }) => {
                    return self.log.push(path.replace("/api/v1/configmaps", ">"));
                }
                ControlFlow::Continue(Call::Watch { path, .. }) => {
                    let version = path.rsplit_once('=').unwrap().1;
                    let _ = self.reader(|reader, sink| reader.opened(sink));
                    return self.log.push(format!(">watch from {version}"));
                }
                ControlFlow::Break(()) => return,
            }
        }
    }

    /// Passes one response of a script to the reader. If the response ends a request, the reader sends the next one.
    fn answer(&mut self, line: &str) {
        self.log.clear();
        match line.split_once(' ') {
            Some(("list", version)) => {
                let (resource_version, continue_token) = match version.split_once(" and more") {
                    Some((version, _)) => (version.to_owned(), "token".to_owned()),
                    None => (version.to_owned(), String::new()),
                };
                let _ = self
                    .reader(|reader, sink| reader.page(ListEnd { resource_version, continue_token }, sink));
            }
            Some(("shows", object)) => {
                self.show(object);
                return;
            }
            Some(("event", version)) => {
                let meta = MetaRef {
                    uid: "u",
                    name: "a",
                    namespace: "ns",
                    resource_version: version,
                    ..MetaRef::default()
                };
                let _ = self.reader(|reader, sink| reader.event(WireEvent::Modified(meta), sink));
                return;
            }
            Some(("bookmark", resource_version)) => {
                let event = WireEvent::Bookmark(resource_version);
                if !self.reader(|reader, sink| reader.event(event, sink).is_break()) {
                    return;
                }
            }
            _ => {
                let error = Error::Transport { request: "GET".into(), cause: line.into() };
                let _ = self.reader(|reader, sink| reader.failed(&error, Duration::ZERO, sink));
            }
        }
        // If the response caused the reader to be replaced, the new reader has already sent its first request.
        if !self.log.iter().any(|event| event.starts_with('>')) {
            self.ask();
        }
    }

    /// Adds an object to the current list.
    fn show(&mut self, object: &str) {
        let (object, owner) = object.split_once(" owned by ").unwrap_or((object, ""));
        let (name, uid) = object.split_once('#').unwrap();
        let owner = owner.split_once('#').map(|(name, uid)| OwnerReferenceRef {
            api_version: "v1",
            kind: "ConfigMap",
            name,
            uid,
            ..OwnerReferenceRef::default()
        });
        let meta = MetaRef {
            uid,
            name,
            namespace: "ns",
            resource_version: "1",
            owner_references: owner.as_slice(),
            ..MetaRef::default()
        };
        let _ = self.reader(|reader, sink| reader.item(meta, sink));
    }
}

/// Replays the server responses in `expected` (the text before each colon), and asserts that the resulting trace equals
/// `expected`.
fn check(expected: &Expect) {
    let (mut world, mut trace) = (World::new(), String::new());
    for line in expected.data().lines().filter_map(|line| Some(line.trim().split_once(':')?.0)) {
        if line != "start" {
            world.answer(line);
        }
        trace += format!("{line}: {}", world.log.join("; ")).trim_end();
        trace += "\n";
    }
    expected.assert_eq(&trace);
}

/// Found by simulation. The reader must report a restore as soon as a probe (a list with `limit=1`) returns a lower
/// resourceVersion. The next full list may be too late: by then, gc-daemon's own writes may have raised the
/// resourceVersion above its value before the restore (here 61 > 60).
#[test]
fn s7_probe_reveals_a_restore_before_the_list() {
    check(&expect![[r#"
        start: a reader begins; >?limit=5000
        list 50: collecting: everything is listed; >watch from 50
        event 60:
        the connection is cut: >?limit=1
        list 55: held, restored to 55; a reader begins; >?limit=5000
        list 61: collecting: everything is listed; >watch from 61
    "#]]);
}

/// The reader must also detect a restore that interrupts a list between two pages. A bookmark with a lower
/// resourceVersion reveals a restore too.
#[test]
fn s7_page_or_bookmark_reveals_a_restore() {
    check(&expect![[r#"
        start: a reader begins; >?limit=5000
        list 50 and more: >?limit=5000&continue=token
        the connection is cut: >?limit=1
        list 40: held, restored to 40; a reader begins; >?limit=5000
        list 51: collecting: everything is listed; >watch from 51
        bookmark 30: held, restored to 30; a reader begins; >?limit=5000
        list 52: collecting: everything is listed; >watch from 52
    "#]]);
}

/// Found by simulation. Pages from before and after a restore must not count as one list. Such a list
/// would contain the object `gone`, which the restored server does not have.
#[test]
fn s7_list_never_spans_a_restore() {
    check(&expect![[r#"
        start: a reader begins; >?limit=5000
        shows gone#g:
        list 50 and more: >?limit=5000&continue=token
        the connection is cut: >?limit=1
        list 45: held, restored to 45; a reader begins; >?limit=5000
        shows owner#o:
        list 45 and more: >?limit=5000&continue=token
        shows child#c owned by owner#o:
        list 45: the graph holds child, owner; collecting: everything is listed; >watch from 45
    "#]]);
}

/// Found by simulation. The only owner reference of `child` has a wrong name, so a worker deletes `child` (not shown in
/// the script). A restore undoes this write before its watch event arrives. In the relist, `child` looks unchanged, so
/// the graph builder must requeue it when it detects the restore.
#[test]
fn s7_restore_rechecks_objects_changed_by_workers() {
    check(&expect![[r#"
        start: a reader begins; >?limit=5000
        shows owner#o:
        shows child#c owned by misspelt#o: attempt-to-delete c
        shows other#d owned by owner#o:
        list 50: the graph holds child, other, owner; collecting: everything is listed; >watch from 50
        bookmark 50:
        the connection is cut: >?limit=1
        list 45: attempt-to-delete c; held, restored to 45; a reader begins; >?limit=5000
        shows owner#o:
        shows child#c owned by misspelt#o:
        shows other#d owned by owner#o:
        list 45: the graph holds child, other, owner; collecting: everything is listed; >watch from 45
    "#]]);
}

/// If API server replicas have independent resourceVersion counters, the version decreases repeatedly. Only the first
/// three decreases may count as restores and pause collection; each later decrease causes only a relist.
#[test]
fn s3_s7_repeated_version_decreases_are_reported_three_times() {
    let round = "the connection is cut\nlist 10\nlist 20\nlist 30\n";
    let mut world = World::new();
    let mut log = String::new();
    for line in format!("list 30\n{}", round.repeat(5)).lines() {
        world.answer(line);
        log += &world.log.concat();
    }
    assert_eq!((log.matches("held").count(), log.matches("versions go back").count()), (3, 1), "{log}");
    assert!(world.builder.is_collecting());
}
