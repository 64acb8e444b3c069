//! The list of deleted objects and their root causes.
//!
//! Each line of a script is `later SECONDS`, `leader`, `standby`,
//! `relist TYPE` (a list that finds nothing), or an event: `add`, `listed`
//! (terminating in a list), `deleting` or `gone`, then `TYPE/NAME`, and optionally `@NAMESPACE`, `rv=N`, `uid=UID`,
//! `finalizer=NAME` and `owner=TYPE/NAME`. The UID is the name by default.

mod volumes;

use std::time::Duration;

use expect_test::{Expect, expect};
use gc_api::{ApiResource, MetaBatch, ObjectMeta, OwnerReference, WatchEvent};
use gc_core::{Options, State};
use gc_graph::{SourceId, Uid};
use gc_journal::journal::{DeletionQuery, Deletions, Journal, Query, StoredRecord};
use jiff::Timestamp;

const TYPES: [[&str; 4]; 7] = [
    ["cm", "", "configmaps", "ConfigMap"],
    ["pod", "", "pods", "Pod"],
    ["ns", "", "namespaces", "Namespace"],
    ["db", "db.io", "databases", "Database"],
    ["crd", "apiextensions.k8s.io", "customresourcedefinitions", "CustomResourceDefinition"],
    ["pvc", "", "persistentvolumeclaims", "PersistentVolumeClaim"],
    ["pv", "", "persistentvolumes", "PersistentVolume"],
];

fn resource(short: &str) -> (SourceId, ApiResource) {
    let number = TYPES.iter().position(|it| it[0] == short).unwrap();
    let [_, group, plural, kind] = TYPES[number];
    (SourceId(number as u16), ApiResource::new(group, "v1", plural, kind))
}

struct World {
    state: State,
    journal: Journal,
    now: Duration,
    /// Each entry as it was when it was added, like the lines of the journal file.
    file: Vec<String>,
}

impl World {
    fn new(bytes_max: usize, script: &str) -> World {
        let journal = Journal::new("test".into(), Timestamp::UNIX_EPOCH, bytes_max);
        let mut state = State::new(Options::default());
        TYPES.iter().map(|it| resource(it[0])).for_each(|(source, it)| state.begin_watch(source, it));
        let mut world = World { state, journal, now: Duration::from_secs(1), file: Vec::new() };
        script.lines().for_each(|line| world.line(line));
        world
    }

    fn line(&mut self, line: &str) {
        match line.split_whitespace().collect::<Vec<_>>()[..] {
            ["later", seconds] => self.now += Duration::from_secs(seconds.parse().unwrap()),
            [role @ ("leader" | "standby")] => self.journal.set_collecting(self.now, role == "leader"),
            ["relist", short] => {
                let (source, _) = resource(short);
                self.state.begin_list(source);
                self.observe(source, &WatchEvent::ListDone("1".into()));
                self.state.end_list(source, &mut Vec::new());
            }
            [verb, object, ref options @ ..] => self.event(verb, object, options),
            _ => panic!("{line}"),
        }
    }

    fn event(&mut self, verb: &str, object: &str, options: &[&str]) {
        let option = |prefix| options.iter().find_map(|it| it.strip_prefix(prefix));
        let owner = option("owner=").map(|owner| {
            let (short, name) = owner.split_once('/').unwrap();
            let (api_version, kind) = (resource(short).1.api_version(), resource(short).1.kind);
            OwnerReference { api_version, kind, name: name.into(), uid: name.into(), ..Default::default() }
        });
        let (short, name) = object.split_once('/').unwrap();
        let meta = ObjectMeta {
            name: name.into(),
            namespace: option("@").unwrap_or_default().into(),
            uid: option("uid=").unwrap_or(name).into(),
            resource_version: option("rv=").unwrap_or("1").into(),
            being_deleted: matches!(verb, "deleting" | "listed"),
            owner_references: Vec::from_iter(owner),
            finalizers: Vec::from_iter(option("finalizer=").map(str::to_owned)),
            ..ObjectMeta::default()
        };
        let (source, resource) = resource(short);
        let event = match verb {
            "gone" => WatchEvent::Deleted,
            "listed" => WatchEvent::Listed,
            _ => WatchEvent::Applied,
        };
        self.observe(source, &event(meta.lend(&[], |meta| MetaBatch::from(meta))));
        meta.lend(&[], |meta| {
            let api_version = resource.api_version();
            let apply = if verb == "gone" { State::delete } else { State::observe };
            apply(&mut self.state, &meta.observation(source, &api_version, &resource.kind), &mut Vec::new());
        });
    }

    fn observe(&mut self, source: SourceId, event: &WatchEvent<MetaBatch>) {
        self.state.set_now(self.now);
        let first = self.journal.next_number();
        self.journal.observe(self.now, &self.state, source, event);
        let numbers =
            (first..self.journal.next_number()).chain(self.journal.revised_numbers().iter().copied());
        let records = numbers.map(|number| self.journal.stored_record_at(number).unwrap());
        self.file.extend(records.map(|it| serde_json::to_string(&it).unwrap()));
    }

    /// The journal that another process builds from the file, without its first `skipped` lines.
    fn restored(&self, skipped: usize) -> Journal {
        let mut journal = Journal::new(String::new(), Timestamp::UNIX_EPOCH, 64 << 20);
        let mut restorer = journal.restorer("");
        for line in &self.file[skipped..] {
            restorer.add(&serde_json::from_str::<StoredRecord>(line).unwrap());
        }
        journal
    }
}

fn find(journal: &Journal, change: impl FnOnce(&mut DeletionQuery)) -> Deletions {
    let mut query = DeletionQuery::default();
    (query.objects_max, query.causes_max) = (1_000, 1_000);
    change(&mut query);
    journal.deleted(&query, &|_, _| true)
}

/// Formats the objects as `UID@SECOND<ROOT`, sorted by UID.
fn show(deletions: &Deletions) -> String {
    let show = |it: &gc_journal::journal::DeletedObject| {
        format!("{}@{}<{}", it.uid, it.time.as_second(), it.cause).trim_end_matches('<').to_owned()
    };
    let mut objects: Vec<String> = deletions.objects.iter().map(show).collect();
    objects.sort();
    objects.join(" ")
}

/// Checks the answer from memory and the answer from the file, and that no entry has a cause that is later than itself.
#[track_caller]
fn check(script: &str, expected: Expect) {
    let world = World::new(1 << 20, script);
    let from_memory = show(&find(&world.journal, |_| {}));
    expected.assert_eq(&from_memory);
    assert_eq!(show(&find(&world.restored(0), |_| {})), from_memory, "from the file");
    for record in world.journal.find(&Query::default()) {
        let times = [&record.time].into_iter().chain(record.causes.iter().map(|it| &it.time));
        assert!(times.rev().is_sorted_by_key(|it| it.parse::<Timestamp>().unwrap()), "{record:?}");
    }
}

#[test]
fn r5b_definition_causes_deletion_of_its_objects() {
    check(
        "add db/orders @a
         add cm/data @a owner=db/orders
         gone db/earlier @a rv=2
         deleting crd/databases.db.io uid=crd rv=3
         gone db/orders @a rv=4
         gone cm/data @a rv=5
         gone cm/unrelated @a rv=6
         gone crd/databases.db.io uid=crd rv=7
         gone db/recreated @a rv=9",
        expect!["crd@1 data@1<crd earlier@1 orders@1<crd recreated@1 unrelated@1"],
    );
}

#[test]
fn r5b_late_cause_is_not_after_its_effect() {
    check(
        "gone db/orders @a rv=4\nlater 5\ndeleting crd/databases.db.io uid=crd rv=3",
        expect!["crd@1 orders@1<crd"],
    );
    check(
        "add cm/owner @a\nadd pod/web @a owner=cm/owner\ngone pod/web @a rv=4\nlater 5\ngone cm/owner @a rv=3",
        expect!["owner@1 web@1<owner"],
    );
}

#[test]
fn r5b_owner_deleted_afterwards_is_no_cause() {
    check(
        "add cm/owner @a\nadd pod/web @a owner=cm/owner\ngone pod/web @a rv=3\nlater 1\ngone cm/owner @a rv=4",
        expect!["owner@2 web@1"],
    );
    // The namespace controller deletes pods first.
    let script = "add cm/owner @a\nadd pod/web @a owner=cm/owner\ndeleting ns/a\ngone pod/web @a\nlater 1\ngone cm/owner @a";
    let record = World::new(1 << 20, script).journal.find(&Query { uid: "web".into(), ..Query::default() });
    assert_eq!(record[0].causes.iter().map(|it| &it.uid).collect::<Vec<_>>(), ["a"]);
}

#[test]
fn r5b_each_namespace_of_a_name_keeps_its_contents() {
    check(
        "deleting ns/shop uid=old rv=2
         gone cm/a @shop rv=3
         gone ns/shop uid=old rv=5
         later 3
         gone cm/lagging @shop rv=4
         later 60
         gone cm/between @shop rv=6
         later 60
         deleting ns/shop uid=new rv=7
         gone cm/b @shop rv=8",
        expect!["a@1<old b@124<new between@64 lagging@4<old new@124 old@1"],
    );
}

#[test]
fn r5b_deletions_without_an_event_are_listed() {
    check(
        "add ns/shop\nadd cm/a @shop\nlater 60\nrelist cm\nlater 10\nrelist ns",
        expect!["a@61<shop shop@61"],
    );
    // The watch of the objects ends before their last events. One object belongs to the next definition.
    check(
        "add db/old @a rv=2
         add db/new @a rv=9
         deleting crd/databases.db.io uid=crd rv=3
         gone crd/databases.db.io uid=crd rv=7",
        expect!["crd@1 old@1<crd"],
    );
}

#[test]
fn r5b_namespace_deleted_before_the_start_is_a_cause() {
    let world = World::new(1 << 20, "listed ns/shop\nlisted cm/stuck @shop\nlater 600\ngone cm/a @shop rv=5");
    let found = find(&world.journal, |_| {});
    assert_eq!(show(&found), "a@601<shop");
    assert!(found.causes[0].object.was_seen_late);
}

#[test]
fn r5b_full_journal_counts_what_it_dropped() {
    let mut world = World::new(100_000, "deleting ns/shop rv=2\nlater 1");
    (0..900).for_each(|n| world.line(&format!("gone cm/c{n} @shop rv=3")));
    let found = find(&world.journal, |_| {});
    let [cause] = &found.causes[..] else { panic!("{:?}", found.causes) };
    assert_eq!(
        (&*cause.object.resource, cause.count, cause.count + cause.lost),
        ("namespaces", found.count, 900)
    );
    assert!(0 < cause.lost && found.complete_since.as_second() == 2);

    world.line("later 1");
    (0..900).for_each(|n| world.line(&format!("gone cm/other{n} @other")));
    let found = find(&world.journal, |it| it.namespace = "shop".into());
    assert_eq!((found.count, found.causes[0].lost), (0, 900));
    // The file has all, and explains them even without the line of the namespace.
    assert_eq!(find(&world.restored(1), |it| it.because = "namespace/shop".into()).count, 900);
}

#[test]
fn r5b_f3_deleted_namespaces_do_not_accumulate() {
    let mut world = World::new(100_000, "");
    (0..2_000).for_each(|n| world.line(&format!("deleting ns/n{n}")));
    let mut copy = None;
    let bytes = allocation_counter::measure(|| copy = Some(world.journal.clone())).bytes_current;
    assert!(bytes < 125_000 && 100 < world.journal.entry_count(), "{bytes}");
}

const MIXED: &str = "add db/orders @a
    add cm/data @a owner=db/orders
    add pod/web @a owner=cm/data
    gone cm/alone @b
    later 10
    deleting crd/databases.db.io uid=crd
    gone db/orders @a
    gone cm/data @a
    gone pod/web @a";

#[test]
fn r5b_filters_select_objects_and_whole_branches() {
    let world = World::new(1 << 20, MIXED);
    let uids = |change: &dyn Fn(&mut DeletionQuery)| {
        find(&world.journal, change).objects.iter().map(|it| it.uid.clone()).collect::<Vec<_>>().join(" ")
    };
    assert_eq!(uids(&|it| it.since = Timestamp::from_second(5).unwrap()), "crd data orders web");
    assert_eq!(uids(&|it| it.namespace = "b".into()), "alone");
    assert_eq!(uids(&|it| it.search = "A/WE".into()), "web");
    assert_eq!(uids(&|it| (it.type_name, it.name) = ("configmap.".into(), "data".into())), "data");
    for because in ["orders", "database/orders", "Databases.db.io/orders"] {
        assert_eq!(uids(&|it| it.because = because.into()), "data orders web");
    }
    assert_eq!(uids(&|it| it.because = "database.other.io/orders".into()), "");
    assert_eq!(world.journal.root_cause_of(&Uid::new("web")).unwrap().name, "databases.db.io");
}

#[test]
fn r5b_pages_have_each_object_once() {
    let world = World::new(1 << 20, MIXED);
    let (mut pages, mut after) = (Vec::new(), None);
    while pages.is_empty() || after.is_some() {
        let page = find(&world.journal, |it| (it.objects_max, it.after) = (2, after));
        after = page.next.split_once('_').map(|(time, uid)| (time.parse().unwrap(), Uid::new(uid)));
        pages.push(show(&page));
    }
    assert_eq!(pages, ["alone@1 crd@11", "data@11<crd orders@11<crd", "web@11<crd"]);
}

#[test]
fn r14b_hidden_objects_and_causes_are_not_counted() {
    let mut query = DeletionQuery::default();
    (query.objects_max, query.causes_max) = (10, 10);
    let found = World::new(1 << 20, MIXED).journal.deleted(&query, &|resource, _| resource == "pods");
    assert_eq!((&*show(&found), found.count, found.cause_count, found.causes.len()), ("web@11", 1, 0, 0));
}

#[test]
fn r5b_only_the_collector_knows_that_a_gone_owner_is_not_the_cause() {
    let script = |first: &str, then: &str| {
        format!(
            "{first}
             add db/p @a
             add cm/direct @a owner=db/p
             add cm/pruned @a owner=db/p
             gone db/p @a rv=2
             later 60
             {then}
             gone cm/direct @a rv=3
             later 10
             deleting ns/a rv=4
             gone cm/pruned @a rv=5"
        )
    };
    check(&script("leader", "leader"), expect!["a@71 direct@61 p@1 pruned@71<a"]);
    check(&script("standby", "standby"), expect!["a@71 direct@61<p p@1 pruned@71<p"]);
    check(&script("leader", "standby"), expect!["a@71 direct@61<p p@1 pruned@71<p"]);
    // The watch may still show deletions of the previous leader.
    check(&script("standby", "leader"), expect!["a@71 direct@61<p p@1 pruned@71<a"]);
}

#[test]
fn r5b_deletions_of_a_second_collector_keep_their_owner() {
    check(
        "leader
         add db/p @a
         add cm/x @a owner=db/p
         add cm/y @a owner=db/p
         later 100
         gone db/p @a rv=2
         later 20
         gone cm/x @a rv=3
         later 20
         gone cm/y @a rv=4",
        expect!["p@101 x@121<p y@141<p"],
    );
}
