//! Tests of when the graph counts as complete (S4, S8), and of the decisions that must wait until then (O3, S7).
//!
//! Each script line has entries separated by `; `. An entry sets the time in seconds, delivers a discovery response or
//! a watch event, or runs an attempt. Only the last entry of a line may produce output.
//! `show status` prints the state of the `GraphBuilder`. `show notices` prints more details about the previous entry.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write as _;
use std::time::Duration;

use expect_test::{Expect, expect};
use gc_api::{
    ApiResource, Discovery, Error, Malformed, MetaBatch, MetaRef, Outcome, Reply, Request, Status, Step,
    WatchEvent,
};
use gc_core::watches::{GraphBuilder, MonitorId, Notice, Output};
use gc_core::{DeleteAttempt, FoundDependents, Options, OrphanAttempt, OrphanStep, State};
use gc_graph::{OwnerReferenceRef, Uid};

use crate::resource;

const DEFINITIONS: &str = "customresourcedefinitions.apiextensions.k8s.io";
const API_SERVICES: &str = "apiservices.apiregistration.k8s.io";

struct World {
    state: State,
    builder: GraphBuilder,
    out: Output,
    watches: BTreeMap<String, MonitorId>,
    now: Duration,
    log: String,
    /// The output of `show notices`.
    minor_notices: String,
    /// The resources that a search for dependents can list. The script command `lists` adds a resource to this set, and
    /// the command `fails` removes it.
    listed: BTreeSet<String>,
}

impl World {
    fn new() -> World {
        World {
            state: State::new(Options::default()),
            builder: GraphBuilder::default(),
            out: Output::default(),
            watches: BTreeMap::new(),
            now: Duration::ZERO,
            log: String::new(),
            minor_notices: String::new(),
            listed: BTreeSet::new(),
        }
    }

    fn log_notices(&mut self) {
        let minor = &mut self.minor_notices;
        minor.clear();
        for notice in self.out.notices.drain(..) {
            match notice {
                Notice::Start(id, resource) => {
                    writeln!(self.log, "watches {resource}").unwrap();
                    writeln!(minor, "starts {}", resource.api_version()).unwrap();
                    self.watches.insert(resource.to_string(), id);
                }
                Notice::End(_, resource) => writeln!(self.log, "ends {resource}").unwrap(),
                Notice::ReadDefinition(resource, name) => {
                    assert_eq!(resource.to_string(), DEFINITIONS);
                    writeln!(self.log, "reads definition {name}").unwrap();
                }
                Notice::ListApiServices(_) => self.log.push_str("lists API services\n"),
                Notice::PausedWithoutServer => self.log.push_str("held: no server\n"),
                Notice::PausedAfterRestore(..) => self.log.push_str("held: restored\n"),
                Notice::ListingAgain(..) => self.log.push_str("lists the API again\n"),
                Notice::Collecting(why) => writeln!(self.log, "collecting: {why}").unwrap(),
                Notice::NothingListed(why) => writeln!(minor, "nothing is listed: {why}").unwrap(),
                Notice::Malformed(object, why) => writeln!(self.log, "{object}: {why}").unwrap(),
                Notice::Discover(trigger) => writeln!(minor, "discovers: {trigger:?}").unwrap(),
                Notice::Listed(_, is_first) => writeln!(minor, "first list: {is_first}").unwrap(),
                Notice::Failed(_, _, is_new) => writeln!(minor, "new error: {is_new}").unwrap(),
                _ => {}
            }
        }
    }

    fn log_status(&mut self) {
        self.log += if self.builder.is_collecting() { "collecting\n" } else { "paused\n" };
        if let Some(due) = self.builder.due() {
            writeln!(self.log, "due at {}", due.as_secs()).unwrap();
        }
        for kind in self.builder.monitors().missing() {
            writeln!(self.log, "expects {kind}").unwrap();
        }
    }

    fn answers(&mut self, kind: &str, code: u16, message: String) {
        let status = Status { code, message, is_status: true, ..Status::default() };
        self.shows(kind, &WatchEvent::Failed(status.into()));
    }

    fn shows(&mut self, kind: &str, event: &WatchEvent<MetaBatch>) {
        let monitor = self.watches[kind];
        self.builder.handle_event(&mut self.state, self.now, self.now, monitor, event, &mut self.out);
    }

    fn applies(&mut self, kind: &str, meta: &MetaRef<'_>) {
        self.shows(kind, &WatchEvent::Applied(meta.into()));
    }

    /// Delivers a discovery response. `!apps/v1` is a version that failed, and `apps/v1` is one without resources.
    /// `~pods` is a resource in a version that is not preferred.
    fn discover(&mut self, names: &str) {
        let mut discovery = Discovery::default();
        for name in names.split_whitespace() {
            match name.strip_prefix('!') {
                Some(group_version) => discovery.failed.push((group_version.into(), "503".into())),
                None if name.contains('/') => discovery.without_resources.push(name.into()),
                None => discovery.resources.push(resource_of(name)),
            }
        }
        self.builder.discovered(&mut self.state, self.now, &discovery, &mut self.out);
    }

    fn line(&mut self, line: &str) {
        let (subject, rest) = line.split_once(' ').unwrap();
        let (verb, objects) = rest.split_once(' ').unwrap_or((rest, ""));
        match (subject, verb) {
            ("at", seconds) => {
                self.now = Duration::from_secs(seconds.parse().unwrap());
                self.builder.first_lists_due(self.now, &mut self.out);
            }
            ("show", "status") => self.log_status(),
            ("show", "notices") => self.log += &self.minor_notices,
            ("discovery", "names") => self.discover(objects),
            ("API", "services") => {
                let parse = |name: &str| (name.trim_end_matches('*').to_owned(), name.ends_with('*'));
                let found: Vec<_> = objects.split_whitespace().map(parse).collect();
                self.builder.api_services_listed(&mut self.state, &found, &mut self.out);
            }
            (definition, "is-not-served") => {
                self.builder.definition_read(&mut self.state, (definition, "1", false), &mut self.out);
            }
            (kind, "lists") => {
                self.listed.insert(kind.to_owned());
                self.shows(kind, &WatchEvent::ListStarted);
                for name in objects.split_whitespace() {
                    self.shows(kind, &WatchEvent::Listed(MetaBatch::from(&object(name))));
                }
                self.shows(kind, &WatchEvent::ListDone("50".into()));
                self.shows(kind, &WatchEvent::Watching);
            }
            (kind, "begins-list") => self.shows(kind, &WatchEvent::ListStarted),
            (kind, "lists-by-namespace") => {
                self.shows(kind, &WatchEvent::ListStarted);
                self.shows(kind, &WatchEvent::NamespacesListed([objects.to_owned()].into()));
            }
            (owner, "waits-in-foreground") => {
                let finalizers = &["foregroundDeletion"];
                self.applies("configmaps", &MetaRef { being_deleted: true, finalizers, ..object(owner) });
            }
            (kind, "changes") => {
                self.applies(kind, &MetaRef { resource_version: "2", namespace: "", ..object(objects) });
            }
            (kind, "deletes") => self.shows(kind, &WatchEvent::Deleted(MetaBatch::from(&object(objects)))),
            (kind, "fails") => {
                self.listed.remove(kind);
                let error = Error::Transport { request: "GET".into(), cause: "refused".into() };
                self.shows(kind, &WatchEvent::Failed(error));
            }
            (kind, "resumes") => self.shows(kind, &WatchEvent::Resumed),
            (kind, "sends-a-bookmark") => self.shows(kind, &WatchEvent::Bookmark("51".into())),
            (kind, "refuses") => self.answers(kind, 403, String::new()),
            (kind, "answers-404") => self.answers(kind, 404, "404 page not found".into()),
            (kind, "answers-500") => self.answers(kind, 500, String::new()),
            (kind, "cannot-convert") => {
                self.answers(kind, 500, format!("conversion webhook for {objects}, Kind=Widget failed"));
            }
            (kind, "has-malformed") => {
                self.applies(kind, &MetaRef { malformed: Some(Malformed::InvalidUtf8), ..object(objects) });
            }
            (kind, "reaches") => self.applies(kind, &MetaRef { resource_version: objects, ..object("a") }),
            ("workers", "cannot-start") => self.builder.could_not_collect(self.now),
            (kind, "cannot-start") => self.builder.could_not_start(self.watches[kind]),
            (kind, "goes-back") => self.shows(kind, &WatchEvent::VersionDecreased("5".into())),
            (owner, "orphans") => {
                let is_released = self.try_to_orphan(owner);
                writeln!(self.log, "{}", if is_released { "goes" } else { "stays" }).unwrap();
            }
            (dependent, "names-the-thing") => self.names_the_thing(dependent, objects),
            (dependent, "is-checked") => self.try_to_delete(dependent),
            _ => panic!("what is {line}?"),
        }
        self.log_notices();
    }

    fn names_the_thing(&mut self, dependent: &str, name: &str) {
        let owner = OwnerReferenceRef {
            api_version: "example.org/v1beta1",
            kind: "things",
            name,
            uid: name,
            ..OwnerReferenceRef::default()
        };
        self.applies("configmaps", &MetaRef { owner_references: &[owner], ..object(dependent) });
    }

    /// Runs a `DeleteAttempt` and answers every read with 404. Logs the attempt's first write, or else its outcome.
    fn try_to_delete(&mut self, uid: &str) {
        let (mut attempt, mut reply) = (DeleteAttempt::new(Uid::new(uid)), None);
        let outcome = loop {
            match attempt.step(&mut self.state, self.now, reply.take()) {
                Step::Call(Request::Read(_)) => reply = Some(Reply::NotFound { proof: true }),
                Step::Call(request) => break format!("{request:?}"),
                Step::Done(outcome) => break outcome.to_string(),
            }
        };
        writeln!(self.log, "{outcome}").unwrap();
    }

    /// Deletes `owner` with the Orphan policy and runs an `OrphanAttempt`. Returns whether the attempt gets as far as
    /// patching the owner's finalizers.
    fn try_to_orphan(&mut self, owner: &str) -> bool {
        let live =
            MetaRef { resource_version: "7", being_deleted: true, finalizers: &["orphan"], ..object(owner) };
        self.shows("configmaps", &WatchEvent::Listed(MetaBatch::from(&live)));
        let mut attempt = OrphanAttempt::new(Uid::new(owner));
        let mut reply = None;
        loop {
            match attempt.step(&mut self.state, self.now, reply.take()) {
                OrphanStep::Done(Outcome::RetryAfter(..)) => return false,
                OrphanStep::Call(Request::Read(_)) => reply = Some(Reply::Object(MetaRef::to_owned(&live))),
                OrphanStep::Call(_) => return true,
                OrphanStep::Search(search) => {
                    let mut resources = search.resources.into_iter();
                    let failed = resources.find(|resource| !self.listed.contains(&resource.to_string()));
                    let failed = failed.map(|resource| (resource, "500".to_owned()));
                    attempt.searched(FoundDependents { failed, ..FoundDependents::default() });
                }
                other => panic!("{other:?}"),
            }
        }
    }
}

/// Parses `resource.group@version`. The version defaults to `v1`.
fn resource_of(name: &str) -> ApiResource {
    let (preferred, name) = (!name.starts_with('~'), name.trim_start_matches('~'));
    let (name, version) = name.split_once('@').unwrap_or((name, "v1"));
    let (name, group) = name.split_once('.').unwrap_or((name, ""));
    let kind = if name == "configmaps" { "ConfigMap" } else { name };
    ApiResource { version: version.into(), preferred, ..resource(group, name, kind) }
}

/// An object in the namespace `ns`, whose UID is its name.
fn object(name: &str) -> MetaRef<'_> {
    MetaRef { name, uid: name, namespace: "ns", resource_version: "1", ..MetaRef::default() }
}

/// Runs a script, in which `DEFINITIONS` and `API_SERVICES` stand for the CRD and APIService resources.
#[track_caller]
pub fn check(script: Expect) {
    let mut world = World::new();
    gc_fixtures::script::check(&script, |line| {
        for event in line.split("; ") {
            assert_eq!(world.log, "", "there are results before {event:?}");
            world.line(&event.replace("DEFINITIONS", DEFINITIONS).replace("API_SERVICES", API_SERVICES));
        }
        let log = crate::fill(&std::mem::take(&mut world.log));
        log.replace(DEFINITIONS, "DEFINITIONS").replace(API_SERVICES, "API_SERVICES")
    });
}

/// The first discovery response comes from a server that has just started, and lacks its custom resources. Collection
/// must wait for the kinds that CRDs define.
#[test]
fn s8_collection_waits_for_kinds_that_are_defined() {
    check(expect![[r#"
        discovery names configmaps DEFINITIONS
        > watches configmaps; watches DEFINITIONS
        configmaps lists; DEFINITIONS lists widgets.example.com
        > reads definition widgets.example.com
        o orphans
        > stays
        at 6; discovery names configmaps DEFINITIONS widgets.example.com
        > watches widgets.example.com
        o orphans
        > stays
        widgets.example.com lists
        > collecting: everything is listed
        at 7; o orphans
        > goes
    "#]]);
}

/// Discovery of `apps/v1` has failed since startup, so its kinds are unknown. Objects of these kinds may be dependents,
/// so the owner must keep its `orphan` finalizer.
#[test]
fn s8_a_version_whose_discovery_fails_may_hold_dependents() {
    check(expect![[r#"
        discovery names configmaps !apps/v1 !metrics.k8s.io/v1
        > watches configmaps
        configmaps lists
        at 30
        > collecting: not everything is listed, but 30 s have passed
        o orphans
        > stays
        discovery names configmaps replicasets.apps !metrics.k8s.io/v1
        > watches replicasets.apps
        replicasets.apps lists; o orphans
        > goes
    "#]]);
}

#[test]
fn s8_a_defined_kind_keeps_its_watch() {
    check(expect![[r#"
        discovery names configmaps DEFINITIONS widgets.example.com
        > watches configmaps; watches DEFINITIONS; watches widgets.example.com
        configmaps lists; DEFINITIONS lists widgets.example.com; widgets.example.com lists
        > collecting: everything is listed
        at 100; discovery names configmaps DEFINITIONS
        > reads definition widgets.example.com
        at 200; discovery names configmaps DEFINITIONS
        > reads definition widgets.example.com
        DEFINITIONS deletes widgets.example.com; discovery names configmaps DEFINITIONS
        > ends widgets.example.com
        discovery names configmaps DEFINITIONS
    "#]]);
}

/// From Kubernetes 1.38, the 404 for a path that is not served is a Status.
#[test]
fn s2_404_with_a_status_replaces_the_reader() {
    check(expect![[r#"
        discovery names configmaps
        > watches configmaps
        configmaps lists
        > collecting: everything is listed
        configmaps answers-500; discovery names configmaps
        configmaps answers-404; discovery names configmaps
        > watches configmaps
    "#]]);
}

/// Discovery fails for `v1beta1` of an aggregated API, so the watch of this version is kept. The watch of `v2` in the
/// same group must still end when `v2` is no longer served.
#[test]
fn s3_a_failing_version_does_not_freeze_its_group() {
    check(expect![[r#"
        discovery names configmaps things.example.org@v1beta1 parts.example.org@v2
        > watches configmaps; watches things.example.org; watches parts.example.org
        discovery names configmaps things.example.org parts.example.org@v2 !example.org/v1beta1
        at 100; discovery names configmaps things.example.org !example.org/v1beta1
        at 115; discovery names configmaps things.example.org !example.org/v1beta1
        > ends parts.example.org
    "#]]);
}

/// An aggregated API is replaced by a custom resource with separate storage. Objects that are missing from the new
/// version's list must not count as deleted.
#[test]
fn s2_version_of_another_server_proves_no_deletion() {
    check(expect![[r#"
        discovery names configmaps API_SERVICES things.example.org@v1beta1
        > watches configmaps; watches API_SERVICES; watches things.example.org
        configmaps lists; API_SERVICES lists v1. v1beta1.example.org
        > lists API services
        API services v1. v1beta1.example.org*; things.example.org lists a
        > collecting: everything is listed
        c names-the-thing a; API_SERVICES deletes v1beta1.example.org
        things.example.org cannot-start; discovery names configmaps API_SERVICES things.example.org@v1beta1
        > watches things.example.org
        at 100; discovery names configmaps API_SERVICES things.example.org
        > ends things.example.org; watches things.example.org
        things.example.org lists; c is-checked
        > waits until the kind things of example.org/v1beta1 is served
    "#]]);
}

/// Discovery keeps failing for `v1beta1`, as if its aggregated API server had been removed, so the watch eventually
/// moves to `v1`. The `v1beta1` objects may still exist and be dependents, so the owner must keep its `orphan`
/// finalizer.
#[test]
fn s3_version_that_fails_for_long_is_replaced() {
    check(expect![[r#"
        discovery names configmaps things.example.org@v1beta1
        > watches configmaps; watches things.example.org
        configmaps lists; things.example.org lists
        > collecting: everything is listed
        discovery names configmaps things.example.org !example.org/v1beta1
        at 700; discovery names configmaps things.example.org !example.org/v1beta1
        things.example.org fails; discovery names configmaps things.example.org !example.org/v1beta1
        > ends things.example.org; watches things.example.org
        things.example.org lists; o orphans
        > stays
    "#]]);
}

/// On a server without CustomResourceDefinitions, such as kcp, discovery alone decides which resources exist.
#[test]
fn s2_server_without_definitions_relies_on_discovery() {
    check(expect![[r#"
        discovery names configmaps widgets.example.com
        > watches configmaps; watches widgets.example.com
        configmaps lists; widgets.example.com lists
        > collecting: everything is listed
        at 100; discovery names configmaps
        at 114; discovery names configmaps
        at 115; discovery names configmaps
        > ends widgets.example.com
    "#]]);
}

/// A CRD is not served if its names conflict with another CRD, or if it has no served version. Neither collection nor
/// orphaning waits for its kind, until the CRD is updated.
#[test]
fn s8_unserved_definition_delays_nothing() {
    check(expect![[r#"
        discovery names configmaps DEFINITIONS
        > watches configmaps; watches DEFINITIONS
        configmaps lists; DEFINITIONS lists widgets.example.com
        > reads definition widgets.example.com
        widgets.example.com is-not-served
        > collecting: everything is listed
        at 2; o orphans
        > goes
        DEFINITIONS changes widgets.example.com; o orphans
        > stays
    "#]]);
}

/// An aggregated API is missing from discovery, and collection starts without it after 30 s. The objects of this API
/// may be dependents, so an owner must keep its `orphan` finalizer until they can be listed.
#[test]
fn s8_unavailable_aggregated_api_may_have_dependents() {
    check(expect![[r#"
        discovery names configmaps API_SERVICES
        > watches configmaps; watches API_SERVICES
        configmaps lists; API_SERVICES lists v1. v1.apiregistration.k8s.io v1beta1.metrics.k8s.io v1.example.org
        > lists API services
        API services v1. v1.apiregistration.k8s.io v1beta1.metrics.k8s.io* v1.example.org*
        at 30
        > collecting: not everything is listed, but 30 s have passed
        o orphans
        > stays
        discovery names configmaps API_SERVICES things.example.org
        > watches things.example.org
        things.example.org lists
        at 32; o orphans
        > goes
    "#]]);
}

#[test]
fn s8_an_aggregated_api_without_resources_keeps_its_watches() {
    check(expect![[r#"
        discovery names configmaps API_SERVICES things.example.org
        > watches configmaps; watches API_SERVICES; watches things.example.org
        configmaps lists; API_SERVICES lists v1. v1.example.org
        > lists API services
        API services v1. v1.example.org*; things.example.org lists
        > collecting: everything is listed
        at 100; discovery names configmaps API_SERVICES example.org/v1; show status
        > collecting
        at 200; discovery names configmaps API_SERVICES example.org/v1; API_SERVICES deletes v1.example.org
        discovery names configmaps API_SERVICES example.org/v1
        > ends things.example.org
    "#]]);
}

#[test]
fn s7_restarted_aggregated_api_does_not_pause_others() {
    check(expect![[r#"
        discovery names configmaps API_SERVICES things.example.org parts.example.org
        > watches configmaps; watches API_SERVICES; watches things.example.org
        > watches parts.example.org
        configmaps lists; API_SERVICES lists v1. v1.example.org
        > lists API services
        API services v1. v1.example.org*; things.example.org lists; parts.example.org lists
        > collecting: everything is listed
        things.example.org goes-back
        > lists the API again; watches parts.example.org; watches things.example.org
        configmaps goes-back
        > held: restored; watches configmaps; watches API_SERVICES; watches parts.example.org
        > watches things.example.org
    "#]]);
}

/// An aggregated API server starts to serve a resource that used to be a custom resource, so the resourceVersions start
/// again at 1. This must cause a relist of that API only, and must not pause collection.
#[test]
fn s7_an_api_may_become_aggregated_later() {
    check(expect![[r#"
        discovery names configmaps DEFINITIONS API_SERVICES reports.example.org
        > watches configmaps; watches DEFINITIONS
        > watches API_SERVICES; watches reports.example.org
        configmaps lists; DEFINITIONS lists reports.example.org; reports.example.org lists
        API_SERVICES lists v1.example.org
        > lists API services; collecting: everything is listed
        API services v1.example.org; API_SERVICES changes v1.example.org
        discovery names configmaps DEFINITIONS API_SERVICES reports.example.org
        > lists API services
        API services v1.example.org*; discovery names configmaps DEFINITIONS API_SERVICES reports.example.org
        reports.example.org goes-back
        > lists the API again; watches reports.example.org
    "#]]);
}

#[test]
fn o3_an_owner_stays_while_a_watch_is_closed() {
    check(expect![[r#"
        discovery names configmaps widgets.example.com
        > watches configmaps; watches widgets.example.com
        configmaps lists; widgets.example.com lists
        > collecting: everything is listed
        at 100; o orphans
        > goes
        widgets.example.com fails
        at 1000; o orphans
        > stays
        widgets.example.com lists; o orphans
        > goes
    "#]]);
}

/// `widgets` can be listed only one namespace at a time. Collection must start without waiting for the timeout, and an
/// owner in foreground deletion must wait for the next list of its namespace.
#[test]
fn s11_lists_by_namespace_count_as_progress() {
    check(expect![[r#"
        discovery names configmaps widgets.example.com
        > watches configmaps; watches widgets.example.com
        configmaps lists; widgets.example.com lists-by-namespace ns
        > collecting: everything is listed, except in namespaces with unreadable objects
        at 2; o waits-in-foreground; o is-checked
        > will be tried again in 1000 ms: ConfigMap.v1 ns/o (o) stays: it may have dependents that no watch has shown yet: widgets.example.com
        at 3; widgets.example.com lists-by-namespace other; o is-checked
        > will be tried again in 1000 ms: ConfigMap.v1 ns/o (o) stays: it may have dependents that no watch has shown yet: widgets.example.com
        at 4; widgets.example.com lists-by-namespace ns; o is-checked
        > will be tried again in 2000 ms: a read did not find configmaps ns/o, but no watch has shown its deletion
    "#]]);
}

/// If a resource's conversion webhook is broken, listing the resource fails in every namespace that has such objects.
/// An owner in foreground deletion in one of these namespaces must wait only until all namespaces have been tried once
/// more, not until the timeout.
#[test]
fn s11_owner_skips_a_namespace_that_keeps_failing() {
    check(expect![[r#"
        discovery names configmaps widgets.example.com
        > watches configmaps; watches widgets.example.com
        configmaps lists; widgets.example.com lists-by-namespace other
        > collecting: everything is listed, except in namespaces with unreadable objects
        at 2; o waits-in-foreground; o is-checked
        > will be tried again in 1000 ms: ConfigMap.v1 ns/o (o) stays: it may have dependents that no watch has shown yet: widgets.example.com
        at 3; widgets.example.com lists-by-namespace other; o is-checked
        > will be tried again in 2000 ms: a read did not find configmaps ns/o, but no watch has shown its deletion
    "#]]);
}

/// The client's own queue delays the lists of `secrets` and `widgets`. Only `widgets` hangs.
#[test]
fn s4_each_list_gets_its_thirty_seconds() {
    check(expect![[r#"
        discovery names configmaps secrets widgets
        > watches configmaps; watches secrets; watches widgets
        configmaps lists
        at 10; widgets begins-list
        at 30; show status
        > paused; due at 60
        at 45; secrets lists
        at 50; widgets fails; widgets begins-list
        at 60
        > collecting: not everything is listed, but 30 s have passed
    "#]]);
}

/// Otherwise new definitions could keep collection from ever starting.
#[test]
fn s3_later_kinds_do_not_extend_the_start() {
    check(expect![[r#"
        discovery names configmaps secrets
        > watches configmaps; watches secrets
        configmaps lists; secrets begins-list
        at 20; discovery names configmaps secrets widgets
        > watches widgets
        at 30
        > collecting: not everything is listed, but 30 s have passed
    "#]]);
}

#[test]
fn s4_collection_needs_a_list_and_a_worker() {
    check(expect![[r#"
        discovery names configmaps
        > watches configmaps
        configmaps fails; show notices
        > new error: true
        configmaps fails; show notices
        > new error: false
        at 30; show notices
        > nothing is listed: GET: refused
        show status
        > paused; due at 60
        at 40; configmaps lists
        > collecting: everything is listed
        show notices
        > first list: true
        workers cannot-start; show status
        > paused; due at 41
    "#]]);
}

/// The second list has resourceVersion 50, like the first one. Only the event between them reveals the restore.
#[test]
fn s7_restore_pauses_collection_until_everything_is_relisted() {
    check(expect![[r#"
        discovery names configmaps
        > watches configmaps
        configmaps lists
        > collecting: everything is listed
        configmaps reaches 60; configmaps lists
        > held: restored; watches configmaps
        show status
        > paused; due at 30
        configmaps lists
        > collecting: everything is listed
    "#]]);
}

#[test]
fn s9_malformed_object_is_reported_once() {
    check(expect![[r#"
        discovery names configmaps
        > watches configmaps
        configmaps has-malformed a
        > ConfigMap.v1 ns/a (a): its metadata has text that is not valid UTF-8
        configmaps has-malformed a
        // An object without a UID is not in the graph, so each relist would report it again.
        configmaps has-malformed
    "#]]);
}
