//! `kubectl gc held`, with a real gc-daemon in this process and the simulated API server.

use std::ffi::OsString;
use std::io::{self, BufReader, Read};
use std::thread::{self, JoinHandle};
use std::time::{Duration, Instant};

use crossbeam_channel::Sender;
use expect_test::{Expect, expect};
use gc_client::{Client, Config, Options};
use gc_daemon::flags::Flags;
use gc_tests::http::Front;
use gc_tests::sim::{Request, Timestamp};
use serde_json::{Value, json};

use crate::world::{apply, run, run_with, start};

const LEASE: &str = "/apis/coordination.k8s.io/v1/namespaces/kube-system/leases/gc-daemon";
const DATABASE: &str = "
    define Database databases.db.example short=db
    database/orders @shop
    pvc/data-1 @shop owners=[database/orders*!]
    pvc/data-2 @shop owners=[database/orders*!]
    cm/config @shop owners=[database/orders]
    secret/password @shop owners=[cm/config]";

/// A sender whose drop stops gc-daemon, and its thread.
type Daemon = (Sender<()>, JoinHandle<Result<(), String>>);

struct World {
    front: Front,
    daemon: Option<Daemon>,
    url: String,
}

impl World {
    fn new(objects: &str, flags: &str) -> World {
        let mut world = World { front: start(objects).0, daemon: None, url: String::new() };
        world.start_daemon(flags);
        world
    }

    fn start_daemon(&mut self, flags: &str) {
        let address = gc_fixtures::ports::free_address().unwrap();
        let flags = format!(
            "gc-daemon --controllers=garbage-collector-controller --metrics-bind-address={address} \
             --leader-elect-retry-period=200ms {flags}"
        );
        let flags = Flags::from_args(flags.split(' ').map(OsString::from)).map_err(|exit| exit.text).unwrap();
        let (config, (stop, stopped)) = (Config::plain(&self.front.url()), crossbeam_channel::bounded(0));
        let run = move || gc_daemon::daemon::embedded(&flags, &config, &stopped, &drop);
        self.daemon = Some((stop, thread::Builder::new().name("event-loop".into()).spawn(run).unwrap()));
        self.url = format!("http://{address}");
        let client = Client::new(&Config::plain(&self.url), &Options::default()).unwrap();
        until("gc-daemon is ready", || {
            client.send_ok(&gc_client::Request::get("/readyz", "text/plain")).is_ok()
        });
    }

    fn stop_daemon(&mut self) {
        let (stop, thread) = self.daemon.take().unwrap();
        drop(stop);
        thread.join().unwrap().unwrap();
    }

    /// Applies lines of a cluster description.
    fn apply(&self, lines: &str) {
        self.front.with(|server| lines.split("; ").for_each(|line| apply(server, Timestamp::now(), line)));
    }

    fn send(&self, request: &Request) -> Value {
        self.front.with(|server| server.handle(Timestamp::now(), request).value())
    }

    fn delete_database(&self) {
        self.send(&Request::delete("/apis/db.example/v1/namespaces/shop/databases/orders"));
        self.wait_for_holds(1);
    }

    fn annotations(&self) -> Value {
        assert!(!self.daemon.as_ref().is_some_and(|(_, thread)| thread.is_finished()), "gc-daemon has ended");
        self.send(&Request::get(LEASE))["metadata"]["annotations"].clone()
    }

    fn annotation_keys(&self) -> Vec<String> {
        self.annotations().as_object().unwrap().keys().cloned().collect()
    }

    /// Waits until the Lease names this many held deletions, and returns their keys.
    fn wait_for_holds(&self, count: usize) -> Vec<String> {
        let keys = || -> Vec<String> {
            let annotations = self.annotations();
            let saved = annotations["gc-daemon/held-cascades"].as_str().unwrap_or("[]");
            let saved: Vec<Value> = serde_json::from_str(saved).unwrap();
            saved.iter().map(|it| it["key"].as_str().unwrap().to_owned()).collect()
        };
        until(&format!("{count} deletions are held"), || keys().len() == count);
        keys()
    }

    /// The objects in shop that are not being deleted, each with the names of its owners.
    fn objects(&self) -> String {
        let mut objects = Vec::new();
        for resource in ["configmaps", "persistentvolumeclaims", "secrets"] {
            let list = self.send(&Request::get(&format!("/api/v1/namespaces/shop/{resource}")));
            let all = list["items"].as_array().unwrap().iter().map(|it| &it["metadata"]);
            for meta in all.filter(|it| it["deletionTimestamp"].is_null()) {
                let owners = meta["ownerReferences"].as_array().into_iter().flatten();
                let owners: String = owners.map(|it| format!("<{}", it["name"].as_str().unwrap())).collect();
                objects.push(format!("{}{owners}", meta["name"].as_str().unwrap()));
            }
        }
        objects.join(" ")
    }

    /// Waits until gc-daemon has deleted a new piece of garbage, and so has had the time to delete others.
    fn settle(&self) {
        self.apply("cm/canary-owner @shop; secret/canary @shop owners=[cm/canary-owner]; delete cm/canary-owner @shop");
        until("the canary is deleted", || !self.objects().contains("canary"));
    }

    #[track_caller]
    fn check(&self, args: &str, expected: &Expect) {
        expected.assert_eq(&stable(&run(&self.front, &args.replace("DAEMON", &self.url)).0));
    }

    /// Runs a command, calls `meanwhile` when it asks, and answers yes.
    fn answer_after(&self, args: &str, meanwhile: impl FnOnce()) -> String {
        let mut input = BufReader::new(Meanwhile(Some(meanwhile)).chain(&b"y\n"[..]));
        stable(&run_with(&self.front, args, Some(&mut input)).0)
    }
}

/// An empty input that calls a function when it is read.
struct Meanwhile<F>(Option<F>);

impl<F: FnOnce()> Read for Meanwhile<F> {
    fn read(&mut self, _: &mut [u8]) -> io::Result<usize> {
        self.0.take().into_iter().for_each(|meanwhile| meanwhile());
        Ok(0)
    }
}

fn until(what: &str, mut is_done: impl FnMut() -> bool) {
    let deadline = Instant::now() + Duration::from_secs(600);
    while !is_done() {
        assert!(Instant::now() < deadline, "not within ten minutes: {what}");
        thread::sleep(Duration::from_millis(20));
    }
}

/// Replaces UIDs and times, which differ between runs.
fn stable(text: &str) -> String {
    let mut text = text.to_owned();
    for (pattern, name) in [("hhhhhhhh-hhhh-hhhh-hhhh-hhhhhhhhhhhh", "UID"), ("hhhh-hh-hhThh:hh:hhZ", "TIME")]
    {
        let fits =
            |(wanted, it): (u8, &u8)| if wanted == b'h' { it.is_ascii_hexdigit() } else { wanted == *it };
        while let Some(at) =
            text.as_bytes().windows(pattern.len()).position(|it| pattern.bytes().zip(it).all(fits))
        {
            text.replace_range(at..at + pattern.len(), name);
        }
    }
    text
}

#[test]
fn r5_held_lists_the_largest_first() {
    let others = "cm/mail @post\npvc/inbox @post owners=[cm/mail]";
    let mut world = World::new(&format!("{DATABASE}\n{others}"), "--cascade-limit=pvc=0");
    world.apply("delete cm/mail @post");
    world.wait_for_holds(1);
    world.send(&Request::delete("/apis/db.example/v1/namespaces/shop/databases/orders"));
    world.wait_for_holds(2);
    world.check("held --daemon DAEMON", &expect![[r#"
        NAMESPACE   CAUSE                        OBJECTS   RESOURCES                                           KEY
        shop        database.db.example/orders   4         2 persistentvolumeclaims, 1 configmaps, 1 secrets   shop/UID
        post        configmap/mail               1         1 persistentvolumeclaims                            post/UID

        To keep the objects:  kubectl gc held keep KEY --kubeconfig=KUBECONFIG
        To delete them:       kubectl gc held confirm KEY --kubeconfig=KUBECONFIG
        exit status 2
    "#]]);
    world.check(
        "held -o name",
        &expect![[r#"
        shop/UID
        post/UID
        exit status 2
    "#]],
    );
    world.check(
        "held -n post -o yaml --daemon DAEMON",
        &expect![[r#"
            dryRun: false
            held:
            - cause: Owner
              count: 1
              data: []
              key: post/UID
              namespace: post
              owner:
                apiVersion: v1
                kind: ConfigMap
                name: mail
                namespace: post
                uid: UID
              resources:
                persistentvolumeclaims: 1
            notIncluded: []
            wouldHaveHeld: []
            exit status 2
        "#]],
    );
    world.check(
        "held confirm cm/mail --yes",
        &expect![[r#"
        error: no deletion is held for "cm/mail"; kubectl gc held lists the held deletions
        exit status 1
    "#]],
    );
    world.stop_daemon();
    world.check("held -n post", &expect![[r#"
        NAMESPACE   CAUSE            OBJECTS   KEY
        post        configmap/mail   1         post/UID

        To keep the objects:  kubectl gc held keep post/UID --kubeconfig=KUBECONFIG
        To delete them:       kubectl gc held confirm post/UID --kubeconfig=KUBECONFIG
        Warning: no gc-daemon holds the Lease kube-system/gc-daemon, so this is what the last leader has left there; a hold does not stop any other garbage collector
        exit status 2
    "#]]);
    world.check(
        "held confirm db/orders --yes",
        &expect![[r#"
            error: no gc-daemon holds the Lease kube-system/gc-daemon; start gc-daemon first
            exit status 3
        "#]],
    );
}

#[test]
fn r5_held_says_if_nothing_is_held() {
    let world = World::new(DATABASE, "--cascade-limit=pvc=0");
    world.check(
        "held --daemon DAEMON",
        &expect![[r#"
        No deletion is held.
        exit status 0
    "#]],
    );
}

#[test]
fn r5_held_needs_gc_daemon() {
    let output = run(&start("cm/a @shop").0, "held").0;
    assert_has(
        &output,
        &["error: this command needs gc-daemon, or its address in --daemon", "exit status 1"],
    );
}

#[test]
fn r5_keep_removes_the_references() {
    let world = World::new(DATABASE, "--cascade-limit=pvc=0");
    world.delete_database();
    let before = world.objects();
    world.check(
        "held keep db/orders",
        &expect![[r#"
            Keep the dependents of database.db.example/orders in shop: 4 objects
              Kept     1 configmaps: configmap/config
                       2 persistentvolumeclaims: persistentvolumeclaim/data-1, persistentvolumeclaim/data-2
                       1 secrets: secret/password
              Change   remove the references to database.db.example/orders from 3 objects
              Effect   an object without an owner stays until somebody deletes it
            error: nothing was changed; to go on without a question, add --yes
            exit status 3
        "#]],
    );
    let dry_run = run(&world.front, "held keep db/orders --dry-run").1;
    world.check(
        "held keep db/orders --yes --expect 0 -o name",
        &expect![[r#"
        error: the plan has changed; run the command with --dry-run instead of --expect to see it
        exit status 3
    "#]],
    );
    assert_eq!(world.objects(), before);
    let digest = dry_run.split_whitespace().last().unwrap();
    world.check(
        &format!("held keep db/orders --yes --expect {digest} -o name"),
        &expect![[r#"
        configmap/config
        persistentvolumeclaim/data-1
        persistentvolumeclaim/data-2
        exit status 0
    "#]],
    );
    world.settle();
    assert_eq!(world.objects(), "config data-1 data-2 password<config");
    assert_eq!(world.annotation_keys(), ["gc-daemon/leader-settings"]);
}

#[test]
fn r5_keep_hands_objects_to_the_recreated_owner() {
    let world = World::new(DATABASE, "--cascade-limit=pvc=0");
    world.delete_database();
    world.apply("database/orders @shop");
    assert!(run(&world.front, "held keep --all --orphan --dry-run").1.contains("remove the references to"));
    expect![[r#"
        Keep the dependents of database.db.example/orders in shop: 4 objects
          Kept     1 configmaps: configmap/config
                   2 persistentvolumeclaims: persistentvolumeclaim/data-1, persistentvolumeclaim/data-2
                   1 secrets: secret/password
          Change   hand 3 objects to the recreated database.db.example/orders
          Effect   an object with a new owner is deleted when that owner is deleted

        Do you want to change 3 objects in CLUSTER? [y/N] Kept 4 objects.
        exit status 0
    "#]]
    .assert_eq(&world.answer_after("held keep --all", || {}));
    world.settle();
    assert_eq!(world.objects(), "config<orders data-1<orders data-2<orders password<config");
    let uid =
        &world.send(&Request::get("/apis/db.example/v1/namespaces/shop/databases/orders"))["metadata"]["uid"];
    let claim = world.send(&Request::get("/api/v1/namespaces/shop/persistentvolumeclaims/data-1"));
    let reference = &claim["metadata"]["ownerReferences"][0];
    assert_eq!([&reference["uid"], &reference["controller"]], [uid, &json!(true)]);
}

#[test]
fn r5_keep_checks_the_new_owner_again() {
    let world = World::new(DATABASE, "--cascade-limit=pvc=0");
    world.delete_database();
    world.apply("database/orders @shop");
    let delete = || _ = world.send(&Request::delete("/apis/db.example/v1/namespaces/shop/databases/orders"));
    let output = world.answer_after("held keep --all", delete);
    assert!(output.contains("0 of 3 changes were made") && output.ends_with("exit status 3\n"), "{output}");
    world.settle();
    assert_eq!(world.objects(), "config<orders data-1<orders data-2<orders password<config");
}

/// The claims are saved first, which brings the rest below the limit. Then gc-daemon restarts.
#[test]
fn r5g_half_finished_keep_leaves_the_rest_held() {
    let mut world = World::new(&format!("{DATABASE}\nrefused configmaps"), "--cascade-limit=pvc=0");
    world.delete_database();
    world.check("held keep db/orders --yes", &expect![[r#"
        Keep the dependents of database.db.example/orders in shop: 4 objects
          Kept     1 configmaps: configmap/config
                   2 persistentvolumeclaims: persistentvolumeclaim/data-1, persistentvolumeclaim/data-2
                   1 secrets: secret/password
          Change   remove the references to database.db.example/orders from 3 objects
          Effect   an object without an owner stays until somebody deletes it
        error: cannot change configmap/config -n shop: Internal error occurred: failed calling webhook "webhook.example.com": service "webhook" not found
        error: 2 of 3 changes were made; the other objects are still held, so run the command again
        exit status 1
    "#]]);
    world.stop_daemon();
    world.start_daemon("--cascade-limit=pvc=0");
    world.settle();
    assert_eq!(world.objects(), "config<orders data-1 data-2 password<config");
    world.front.with(|server| server.faults.clear());
    world.check(
        "held keep db/orders --yes",
        &expect![[r#"
        Keep the dependents of database.db.example/orders in shop: 2 objects
          Kept     1 configmaps: configmap/config
                   1 secrets: secret/password
          Change   remove the references to database.db.example/orders from 1 object
          Effect   an object without an owner stays until somebody deletes it
        Kept 2 objects.
        exit status 0
    "#]],
    );
}

/// Somebody has confirmed too few objects while gc-daemon was stopped. The rest would fit after a partial keep.
#[test]
fn r5_keep_withdraws_confirmations() {
    let mut world = World::new(&format!("{DATABASE}\nrefused configmaps"), "--cascade-limit=pvc=0");
    world.delete_database();
    let key = &world.wait_for_holds(1)[0];
    world.stop_daemon();
    let annotations = json!({"gc-daemon/release-cascade": format!("a/b:7,{key}:3"), "gc-daemon/request-1": format!("confirm {key} 3")});
    world.send(&Request::merge_patch(LEASE, &json!({"metadata": {"annotations": annotations}})));
    run(&world.front, "held keep db/orders --yes");
    assert_eq!(world.annotations()["gc-daemon/release-cascade"], "a/b:7");
    assert!(world.annotations()["gc-daemon/request-1"].is_null());
    world.start_daemon("--cascade-limit=pvc=0");
    world.settle();
    assert_eq!(world.objects(), "config<orders data-1 data-2 password<config");
}

/// Without the reference to the held owner, `both` would be deleted because of its other owner.
#[test]
fn r5_keep_removes_all_lost_owners_at_once() {
    let objects = "cm/a @shop\ncm/b @shop\npvc/data @shop owners=[cm/a]\ncm/both @shop owners=[cm/a,cm/b]
        cm/late @shop owners=[cm/a] finalizers=[example.com/hold]\ncm/below @shop owners=[cm/late]";
    let mut world = World::new(objects, "--cascade-limit=pvc=0");
    world.stop_daemon();
    world.apply("delete cm/late @shop; delete cm/b @shop; delete cm/a @shop");
    world.start_daemon("--cascade-limit=pvc=0");
    world.wait_for_holds(1);
    world.check(
        "held keep cm/a --yes",
        &expect![[r#"
        Keep the dependents of configmap/a in shop: 3 objects
          Kept       2 configmaps: configmap/below, configmap/both
                     1 persistentvolumeclaims: persistentvolumeclaim/data
          Change     remove the references to configmap/a, configmap/b, configmap/late from 3 objects
          Effect     an object without an owner stays until somebody deletes it
          Too late   configmap/late: being deleted already, or in a namespace or definition that is
        Kept 3 objects.
        exit status 0
    "#]],
    );
    world.settle();
    assert_eq!(world.objects(), "below both data");
}

#[test]
fn r5_keep_lets_a_foreground_deletion_finish() {
    let world = World::new(DATABASE, "--cascade-limit=pvc=0");
    let path = "/apis/db.example/v1/namespaces/shop/databases/orders";
    world.send(&Request::delete(path).json(&json!({"propagationPolicy": "Foreground"})));
    world.wait_for_holds(1);
    assert!(run(&world.front, "held keep db/orders --yes").0.ends_with("Kept 4 objects.\nexit status 0\n"));
    until("the owner is gone", || world.send(&Request::get(path))["code"] == 404);
    assert_eq!(world.objects(), "config data-1 data-2 password<config");
}

#[test]
fn r5e_keep_repairs_restored_objects() {
    // Restored objects are counted at most every 200 ms, beginning with the start. An object that comes too soon
    // waits a minute for the next count. So the first count must come late enough, and must already exceed the limit.
    let world = World::new("cm/app @shop\nsecret/stays @shop owners=[cm/app]", "--cascade-limit=restored=0");
    thread::sleep(Duration::from_millis(400));
    for (name, owner) in [("one", "app"), ("two", "app"), ("three", "other")] {
        let owners =
            json!([{"apiVersion": "v1", "kind": "ConfigMap", "name": owner, "uid": format!("old-{owner}")}]);
        let secret = json!({"metadata": {"name": name, "ownerReferences": owners}});
        world.send(&Request::post("/api/v1/namespaces/shop/secrets", &secret));
    }
    world.wait_for_holds(1);
    world.check(
        "held keep --all --yes",
        &expect![[r#"
        Keep the restored objects in shop: 3 objects
          Kept     3 secrets: secret/one, secret/three, secret/two
          Change   hand 2 objects to the recreated configmap/app
          Change   remove the references to configmap/other from 1 object
          Effect   an object with a new owner is deleted when that owner is deleted
          Effect   an object without an owner stays until somebody deletes it
        Kept 3 objects.
        exit status 0
    "#]],
    );
    assert_eq!(world.objects(), "app one<app stays<app three two<app");
}

#[test]
fn r5_confirm_deletes_what_was_shown() {
    let world = World::new(DATABASE, "--cascade-limit=pvc=0");
    world.apply("volume pv/disk-1 shop/data-1; volume pv/disk-2 shop/data-2");
    world.delete_database();
    let claim = world.send(&Request::get("/api/v1/namespaces/shop/persistentvolumeclaims/data-1"));
    let add = || {
        let metadata = json!({"name": "new", "ownerReferences": claim["metadata"]["ownerReferences"]});
        world.send(&Request::post("/api/v1/namespaces/shop/secrets", &json!({"metadata": metadata})));
        world.settle();
    };
    expect![[r#"
        DESTROYED FOR GOOD
          The volume and its data:
            persistentvolumeclaim/data-1: in persistentvolume/disk-1
            persistentvolumeclaim/data-2: in persistentvolume/disk-2
          The passwords and keys in Secrets:
            secret/password

        ALSO DELETED, BUT NOT COUNTED
          2 persistentvolumes: persistentvolume/disk-1, persistentvolume/disk-2

        Delete the dependents of database.db.example/orders in shop: 4 objects
          Deleted   1 configmaps: configmap/config
                    2 persistentvolumeclaims: persistentvolumeclaim/data-1, persistentvolumeclaim/data-2
                    1 secrets: secret/password

        Do you want to delete 4 objects in CLUSTER? [y/N] error: the dependents of database.db.example/orders in shop are still held, because the plan did not delete secret/new; run the command again
        exit status 3
    "#]].assert_eq(&world.answer_after("held confirm db/orders", add));
    assert_eq!(world.objects(), "config<orders data-1<orders data-2<orders new<orders password<config");
    world.check(
        "held confirm db/orders --yes",
        &expect![[r#"
            DESTROYED FOR GOOD
              The volume and its data:
                persistentvolumeclaim/data-1: in persistentvolume/disk-1
                persistentvolumeclaim/data-2: in persistentvolume/disk-2
              The passwords and keys in Secrets:
                secret/new, secret/password

            ALSO DELETED, BUT NOT COUNTED
              2 persistentvolumes: persistentvolume/disk-1, persistentvolume/disk-2

            Delete the dependents of database.db.example/orders in shop: 5 objects
              Deleted   1 configmaps: configmap/config
                        2 persistentvolumeclaims: persistentvolumeclaim/data-1, persistentvolumeclaim/data-2
                        2 secrets: secret/new, secret/password
            Confirmed: gc-daemon deletes the dependents of database.db.example/orders in shop.
            exit status 0
        "#]],
    );
    until("all are deleted", || world.objects().is_empty());
    assert_eq!(world.annotation_keys(), ["gc-daemon/leader-settings"]);
}

#[test]
fn r5_simultaneous_confirmations_all_take_effect() {
    let objects: String =
        (1..=4).map(|n| format!("cm/o{n} @shop\npvc/d{n} @shop owners=[cm/o{n}]\n")).collect();
    let world = World::new(&objects, "--cascade-limit=pvc=0");
    (1..=4).for_each(|n| world.apply(&format!("delete cm/o{n} @shop")));
    world.wait_for_holds(4);
    thread::scope(|scope| {
        for n in 1..=3 {
            let front = &world.front;
            let confirm =
                move || assert!(run(front, &format!("held confirm cm/o{n} -y")).0.ends_with("status 0\n"));
            thread::Builder::new().name("user".into()).spawn_scoped(scope, confirm).unwrap();
        }
    });
    until("three are deleted", || world.objects() == "d4<o4");
}

/// The Lease is fresh, but its holder does not read requests, like a gc-daemon from before this command.
#[test]
fn r5_unanswered_confirmation_is_withdrawn() {
    let mut world = World::new(DATABASE, "--cascade-limit=pvc=0");
    world.delete_database();
    world.stop_daemon();
    world.send(&Request::merge_patch(
        LEASE,
        &json!({"spec": {"holderIdentity": "old", "leaseDurationSeconds": 1}}),
    ));
    world.check("held confirm db/orders --yes -o name", &expect![[r#"
        error: gc-daemon has not answered, so the confirmation was withdrawn; check that it is ready, and not older than kubectl gc. Its log has a kubectl command that works with every version
        exit status 1
    "#]]);
    assert!(!world.annotations().to_string().contains("request"));
}

#[test]
fn r5_keep_works_without_a_lease() {
    let world = World::new(DATABASE, "--cascade-limit=pvc=0 --leader-elect=false");
    world.send(&Request::delete("/apis/db.example/v1/namespaces/shop/databases/orders"));
    until("it is held", || run(&world.front, &format!("held --daemon {}", world.url)).1.contains("orders"));
    world.check("held confirm db/orders --yes --daemon DAEMON", &expect![[r#"
        error: gc-daemon has no Lease that could take a confirmation; restart gc-daemon with a --cascade-limit that allows the deletion, or without one
        exit status 3
    "#]]);
    world.check(
        "held keep db/orders --yes --daemon DAEMON",
        &expect![[r#"
        Keep the dependents of database.db.example/orders in shop: 4 objects
          Kept     1 configmaps: configmap/config
                   2 persistentvolumeclaims: persistentvolumeclaim/data-1, persistentvolumeclaim/data-2
                   1 secrets: secret/password
          Change   remove the references to database.db.example/orders from 3 objects
          Effect   an object without an owner stays until somebody deletes it
          Risk     no Lease names this hold; if gc-daemon restarts before all are kept, it may delete the rest
        Kept 4 objects.
        The hold is listed until gc-daemon counts its objects again.
        exit status 0
    "#]],
    );
}

#[test]
fn r4_r5_dry_run_offers_no_rescue() {
    let world = World::new(DATABASE, "--cascade-limit=pvc=0 --dry-run");
    world.check("held --daemon DAEMON", &expect![[r#"
        gc-daemon runs with --dry-run and holds nothing. Since its start, it has seen no deletion that it would have held.
        exit status 0
    "#]]);
    world.send(&Request::delete("/apis/db.example/v1/namespaces/shop/databases/orders"));
    until("it is listed", || run(&world.front, &format!("held --daemon {}", world.url)).1.contains("orders"));
    world.check("held --daemon DAEMON", &expect![[r#"
        gc-daemon runs with --dry-run and holds nothing. It would have held these deletions:

        NAMESPACE   CAUSE                        OBJECTS   RESOURCES                                           TIME
        shop        database.db.example/orders   4         2 persistentvolumeclaims, 1 configmaps, 1 secrets   TIME

        The cluster's garbage collector deletes the objects. To list them:
          kubectl gc deleted --kubeconfig=KUBECONFIG
        exit status 2
    "#]]);
    world.check("held keep db/orders --yes --daemon DAEMON", &expect![[r#"
        error: gc-daemon runs with --dry-run and holds nothing, so there is nothing to keep or to confirm; the cluster's garbage collector deletes the objects, and kubectl gc deleted lists them
        exit status 3
    "#]]);
}

#[test]
fn x1_why_and_stuck_name_the_hold() {
    let mut world = World::new(DATABASE, "--cascade-limit=pvc=0");
    let path = "/apis/db.example/v1/namespaces/shop/databases/orders";
    world.send(&Request::delete(path).json(&json!({"propagationPolicy": "Foreground"})));
    world.wait_for_holds(1);
    let why = run(&world.front, "why db/orders").0;
    assert!(why.contains("is stuck") && why.contains("Held by gc-daemon") && !why.contains("wait"), "{why}");
    world.check("stuck", &expect![[r#"
        Objects that are being deleted: 1

        Data that is lost if these deletions finish
          Destroys   with secret/password -n shop: the passwords and keys in Secrets
          Keep       to keep the Secrets, first save the output of:
                       kubectl get -o yaml secret/password -n shop --kubeconfig=KUBECONFIG

        Stuck: Held by gc-daemon: the dependents of database.db.example/orders in shop
          Reason   --cascade-limit holds 4 objects until somebody decides, says the Lease kube-system/gc-daemon
          Fix      if the deletion is a mistake, keep the objects:
                     kubectl gc held keep shop/UID --kubeconfig=KUBECONFIG
                   if it is intended, confirm it:
                     kubectl gc held confirm shop/UID --kubeconfig=KUBECONFIG
        exit status 2
    "#]]);
    assert!(!run(&world.front, "stuck -n default").0.contains("Held"));
    world.stop_daemon();
    let why = run(&world.front, "why pvc/data-1").0;
    assert!(why.contains("Held by gc-daemon") && why.contains("gc-daemon does not run"), "{why}");
}

#[test]
fn x1_stateful_set_names_the_hold_of_its_claim() {
    let set = r#"{"metadata": {"name": "db"}, "spec": {"replicas": 1, "persistentVolumeClaimRetentionPolicy": {"whenScaled": "Delete"}}}"#;
    let objects = format!(
        "ns/shop\npost /apis/apps/v1/namespaces/shop/statefulsets {set}\npod/db-0 @shop\npvc/data-db-0 @shop owners=[pod/db-0]"
    );
    let world = World::new(&objects, "--cascade-limit=pvc=0");
    world.send(&Request::delete("/api/v1/namespaces/shop/pods/db-0"));
    world.wait_for_holds(1);
    let why = run(&world.front, "why sts/db").0;
    assert!(why.contains("cannot create pod/db-0") && why.contains("kubectl gc held confirm shop/"), "{why}");
}

#[test]
fn x1_why_finds_the_hold_in_any_namespace() {
    let world = World::new(DATABASE, "--cascade-limit=pvc=0 --leader-elect-resource-namespace=default");
    world.send(&Request::delete("/apis/db.example/v1/namespaces/shop/databases/orders"));
    until("stuck names the hold", || run(&world.front, "stuck").0.contains("Held"));
    world.check(
        "why pvc/data-1",
        &expect![[r#"
            persistentvolumeclaim/data-1 should be deleted, because all of its owners have been deleted.

            OWNER                        STATE
            database.db.example/orders   gone

            Held by gc-daemon: the dependents of database.db.example/orders in shop
              Reason     --cascade-limit holds 4 objects until somebody decides, says the Lease default/gc-daemon
              Destroys   if you confirm it:
                           with secret/password: the passwords and keys in Secrets
              Keep       to keep the Secrets, first save the output of:
                           kubectl get -o yaml secret/password -n shop --kubeconfig=KUBECONFIG
              Fix        if the deletion is a mistake, keep the objects:
                           kubectl gc held keep shop/UID --kubeconfig=KUBECONFIG
                         if it is intended, confirm it:
                           kubectl gc held confirm shop/UID --kubeconfig=KUBECONFIG
            exit status 2
        "#]],
    );
    world.apply("forbidden leases");
    until("the event names the hold", || {
        run(&world.front, "why pvc/data-1").0.contains("says the event CascadeHeld")
    });
}

/// Without the reference to `a`, `shared` would be deleted if its other owner is gone too.
#[test]
fn r5_keep_skips_objects_with_an_unreadable_owner() {
    let objects =
        "cm/a @shop\ndeploy/b @shop\npvc/data @shop owners=[cm/a]\ncm/shared @shop owners=[cm/a,deploy/b]";
    let mut world = World::new(objects, "--cascade-limit=pvc=0");
    world.stop_daemon();
    world.send(&Request::delete("/apis/apps/v1/namespaces/shop/deployments/b"));
    world.apply("delete cm/a @shop");
    world.start_daemon("--cascade-limit=pvc=0");
    world.wait_for_holds(1);
    world.apply("failing 403 */deployments/b");
    world.check(
        "held keep cm/a --yes",
        &expect![[r#"
        Keep the dependents of configmap/a in shop: 1 object
          Kept         1 persistentvolumeclaims: persistentvolumeclaim/data
          Change       remove the references to configmap/a from 1 object
          Effect       an object without an owner stays until somebody deletes it
          Still held   configmap/shared: an owner cannot be read
        Kept 1 object.
        gc-daemon still holds 1 of the dependents of configmap/a in shop; see kubectl gc held.

        Not included, because you may not list them: deployments.apps
        exit status 2
    "#]],
    );
    world.check(
        "held keep cm/a --yes",
        &expect![[r#"
        Keep the dependents of configmap/a in shop: 0 objects
          Still held   configmap/shared: an owner cannot be read
        There is nothing to change.

        Not included, because you may not list them: deployments.apps
        exit status 2
    "#]],
    );
    assert_eq!(world.objects(), "shared<a<b data");
}

#[test]
fn r5_keep_cannot_save_a_terminating_namespace() {
    let world =
        World::new(&format!("ns/shop\n{DATABASE}\nstopped namespace-controller"), "--cascade-limit=pvc=0");
    world.delete_database();
    world.apply("delete ns/shop");
    world.check("held keep --all --yes", &expect![[r#"
        Keep the dependents of database.db.example/orders in shop: 0 objects
          Too late   configmap/config, persistentvolumeclaim/data-1, persistentvolumeclaim/data-2 and 1 more: being deleted already, or in a namespace or definition that is
          But        the data of a volume can still be saved while it exists; to see how, run: `kubectl gc stuck -n shop --kubeconfig=KUBECONFIG`
        There is nothing to change.
        exit status 2
    "#]]);
}

#[track_caller]
fn assert_has(output: &str, parts: &[&str]) {
    assert!(parts.iter().all(|it| output.contains(it)), "{output}");
}

/// gc-daemon's count still includes the released claim.
#[test]
fn r5_confirm_leaves_no_room_for_an_unshown_object() {
    let world = World::new(DATABASE, "--cascade-limit=pvc=0");
    world.delete_database();
    let path = "/api/v1/namespaces/shop/persistentvolumeclaims";
    let claim = world.send(&Request::get(&format!("{path}/data-1")));
    world.send(&Request::merge_patch(
        &format!("{path}/data-1"),
        &json!({"metadata": {"ownerReferences": null}}),
    ));
    let metadata = json!({"name": "new", "ownerReferences": claim["metadata"]["ownerReferences"]});
    let add = || _ = world.send(&Request::post(path, &json!({"metadata": metadata})));
    let output = world.answer_after("held confirm db/orders", add);
    assert_has(&output, &["Not listed", "did not delete persistentvolumeclaim/new", "exit status 3"]);
    world.settle();
    assert_eq!(world.objects(), "config<orders data-1 data-2<orders new<orders password<config");
}

#[test]
fn r5_confirm_destroys_nothing_that_it_cannot_list() {
    let world = World::new(DATABASE, "--cascade-limit=pvc=0");
    world.delete_database();
    let objects = world.objects();
    for (fault, expected) in [
        (
            "failing 403 */shop/persistentvolumeclaims",
            ["you may not list persistentvolumeclaims", "exit status 3"],
        ),
        ("failing 403 */shop/secrets", ["you may not list secrets", "exit status 3"]),
        ("failing 500 */shop/secrets", ["the plan is incomplete", "exit status 1"]),
    ] {
        world.apply(fault);
        assert_has(&run(&world.front, "held confirm db/orders --yes").0, &expected);
        world.front.with(|server| server.faults.clear());
    }
    world.settle();
    assert_eq!(world.objects(), objects);
    // No data can hide among these.
    world.apply("failing 403 */shop/services");
    assert_has(&run(&world.front, "held confirm db/orders --yes").0, &["Confirmed", "exit status 0"]);
    until("all are deleted", || world.objects().is_empty());
}

#[test]
fn r5_keep_with_hidden_claims_is_no_success() {
    let world = World::new(DATABASE, "--cascade-limit=pvc=0");
    world.delete_database();
    world.apply("failing 403 */shop/persistentvolumeclaims; refused leases");
    assert_has(&run(&world.front, "held keep db/orders --yes").0, &["Kept", "exit status 2"]);
}

/// `orders` is held on its own, and then its definition is dropped with `users`.
fn dropped_definition() -> (World, String) {
    let users = "database/users @shop\npvc/users @shop owners=[database/users]";
    let world = World::new(&format!("{DATABASE}\n{users}"), "--cascade-limit=pvc=0");
    world.delete_database();
    world.send(&Request::delete(
        "/apis/apiextensions.k8s.io/v1/customresourcedefinitions/databases.db.example",
    ));
    let key = world.wait_for_holds(2).into_iter().find(|it| it.starts_with("Kind/")).unwrap();
    (world, key)
}

#[test]
fn r5f_confirm_says_what_a_dropped_definition_leaves() {
    let (mut world, key) = dropped_definition();
    let plan = run(&world.front, &format!("held confirm {key} --dry-run")).0;
    assert_has(&plan, &["Database.db.example: 1 object\n", "Still held   configmap/config", "and 1 more"]);
    world.stop_daemon();
    world.start_daemon("--cascade-limit=pvc=0");
    until("the holds are inherited", || !world.annotations().to_string().contains("false"));
    let output = run(&world.front, &format!("held confirm {key} --yes --daemon {}", world.url)).0;
    assert_has(&output, &["stay held: the kind Database is not served", "exit status 3"]);
    assert!(world.wait_for_holds(2).contains(&key));
}

#[test]
fn r5f_namespace_does_not_hide_a_dropped_definition() {
    let (world, key) = dropped_definition();
    for command in ["held -n shop", "held -n shop -o json", "held -n default", "stuck -n shop"] {
        assert_has(&run(&world.front, command).0, &[&key, "exit status 2"]);
    }
    assert!(!run(&world.front, "held -n shop -o name").1.contains(&key));
    assert_has(&run(&world.front, "held confirm --all -n default -y").0, &["nothing is selected", &key]);
    let output = run(&world.front, "held keep --all -n shop -y").0;
    assert_has(&output, &["Kept 4 objects.", "-n leaves them out", &key, "exit status 2"]);
}

#[test]
fn r5_keep_says_if_the_lease_is_full() {
    let objects: String =
        (1..=34).map(|n| format!("cm/o{n} @shop\npvc/d{n} @shop owners=[cm/o{n}]\n")).collect();
    let world = World::new(&objects, "--cascade-limit=pvc=0");
    (1..=34).for_each(|n| world.apply(&format!("delete cm/o{n} @shop")));
    let all = || run(&world.front, &format!("held -o name --daemon {}", world.url)).1;
    until("all are held", || all().lines().count() == 34);
    world.wait_for_holds(32);
    assert_has(&run(&world.front, "held keep shop/other").0, &["not among the listed", "add --daemon"]);
    let output = run(&world.front, "held keep --all --yes").0;
    assert_has(&output, &["Kept 32 objects.", "more deletions may be held", "exit status 2"]);
    world.wait_for_holds(2);
    assert_has(&run(&world.front, "held keep --all --yes").0, &["Kept 2 objects.", "exit status 0"]);
}

#[test]
fn r5_held_says_that_the_namespace_is_gone() {
    let mut world =
        World::new("ns/shop\ncm/a @shop\nsecret/b @shop owners=[cm/a]", "--cascade-limit=secrets=0");
    world.apply("delete cm/a @shop");
    world.wait_for_holds(1);
    world.stop_daemon();
    world.apply("delete secret/b @shop");
    assert_has(&run(&world.front, "held keep --all --yes").0, &["Not found", "exit status 2"]);
    world.apply("delete ns/shop");
    let path = "/api/v1/namespaces/shop";
    let mut namespace = world.send(&Request::get(path));
    namespace["spec"]["finalizers"] = json!([]);
    world.send(&Request::put(&format!("{path}/finalize"), &namespace));
    for command in ["held", "held keep --all --yes"] {
        assert_has(&run(&world.front, command).0, &["the namespace shop is gone", "exit status 2"]);
    }
}

#[test]
fn r5_confirm_does_not_call_protected_objects_deleted() {
    let policy = "define ValidatingAdmissionPolicy validatingadmissionpolicies.admissionregistration.k8s.io cluster
        define ValidatingAdmissionPolicyBinding validatingadmissionpolicybindings.admissionregistration.k8s.io cluster";
    let world = World::new(&format!("{policy}\n{DATABASE}"), "--cascade-limit=pvc=0");
    world.delete_database();
    let label = json!({"metadata": {"labels": {"gc-daemon/protected": "true"}}});
    world.send(&Request::merge_patch("/api/v1/namespaces/shop/configmaps/config", &label));
    let plan = || run(&world.front, "held confirm db/orders --dry-run").0;
    assert_has(&plan(), &["in shop: 4 objects"]);
    for (kind, resource) in [
        ("ValidatingAdmissionPolicy", "validatingadmissionpolicies"),
        ("ValidatingAdmissionPolicyBinding", "validatingadmissionpolicybindings"),
    ] {
        let object = json!({
            "apiVersion": "admissionregistration.k8s.io/v1",
            "kind": kind,
            "metadata": {"name": "gc-daemon-protection"},
            "spec": {"validationActions": ["Deny"]},
        });
        let created =
            world.send(&Request::post(&format!("/apis/admissionregistration.k8s.io/v1/{resource}"), &object));
        assert!(created["code"].is_null(), "{created}");
    }
    assert_has(&plan(), &["in shop: 2 objects", "Protected   configmap/config, secret/password"]);
}

#[test]
fn r5i_list_names_the_data() {
    let mut world = World::new(DATABASE, "--cascade-limit=data");
    world.delete_database();
    world.check("held --daemon DAEMON", &expect![[r#"
        NAMESPACE   CAUSE                        OBJECTS   RESOURCES                                           KEY
        shop        database.db.example/orders   4         2 persistentvolumeclaims, 1 configmaps, 1 secrets   shop/UID

        Data at stake in the dependents of database.db.example/orders in shop:
          deleting 2 persistentvolumeclaims (data-1, data-2) can destroy the claim's volume and its data, unless the reclaim policy is Retain

        To keep the objects:  kubectl gc held keep shop/UID --kubeconfig=KUBECONFIG
        To delete them:       kubectl gc held confirm shop/UID --kubeconfig=KUBECONFIG
        exit status 2
    "#]]);
    world.stop_daemon();
    let from_lease = run(&world.front, "held").0;
    assert_has(&from_lease, &["deleting 2 persistentvolumeclaims can destroy the claim's volume"]);
}

#[test]
fn r5i_confirm_names_the_contents_before_it_asks() {
    let objects =
        format!("{DATABASE}\nclusterrole/revision\nns/team owners=[clusterrole/revision]\npvc/home @team");
    let world = World::new(&objects, "--cascade-limit=data");
    let team = world.send(&Request::get("/api/v1/namespaces/team"));
    let owned = json!({"metadata": {"ownerReferences": team["metadata"]["ownerReferences"]}});
    world.apply(
        "volume pv/disk-1 shop/data-1; volume pv/disk-2 shop/data-2 Retain; volume pv/disk-3 team/home",
    );
    let definition = "/apis/apiextensions.k8s.io/v1/customresourcedefinitions/databases.db.example";
    world.send(&Request::merge_patch(definition, &owned));
    world.settle();
    world.send(&Request::delete("/apis/rbac.authorization.k8s.io/v1/clusterroles/revision"));
    world.wait_for_holds(1);
    world.check("held confirm --all", &expect![[r#"
        DESTROYED FOR GOOD
          The volume and its data:
            persistentvolumeclaim/data-1: in persistentvolume/disk-1
            persistentvolumeclaim/home -n team: in persistentvolume/disk-3
          The passwords and keys in Secrets:
            secret/password

        The data of these volumes stays, because their policy is Retain: persistentvolume/disk-2

        ALSO DELETED, BUT NOT COUNTED
          1 configmaps: configmap/config -n shop
          1 databases.db.example: database.db.example/orders -n shop
          3 persistentvolumeclaims: persistentvolumeclaim/data-1 -n shop, persistentvolumeclaim/data-2 -n shop, persistentvolumeclaim/home -n team
          2 persistentvolumes: persistentvolume/disk-1, persistentvolume/disk-3
          1 secrets: secret/password -n shop

        Delete the dependents of clusterrole.rbac.authorization.k8s.io/revision: 2 objects
          Deleted   1 customresourcedefinitions.apiextensions.k8s.io: customresourcedefinition.apiextensions.k8s.io/databases.db.example
                    1 namespaces: namespace/team
        error: nothing was changed; to go on without a question, add --yes
        exit status 3
    "#]]);
}

#[test]
fn r5i_confirm_names_data_that_the_user_cannot_list() {
    let world = World::new(DATABASE, "--cascade-limit=data");
    world.delete_database();
    world.apply("forbidden persistentvolumeclaims");
    let plan = run(&world.front, "held confirm db/orders").0;
    assert_has(&plan, &["deleting 2 persistentvolumeclaims can destroy", "Retain, says gc-daemon"]);
}

/// Starts a gc-daemon with a Lease of another name, and waits until it holds the database.
fn held_with_lease(namespace: &str) -> World {
    let flags = format!(
        "--cascade-limit=data --leader-elect-resource-name=gc2 --leader-elect-resource-namespace={namespace}"
    );
    let world = World::new(DATABASE, &flags);
    world.send(&Request::delete("/apis/db.example/v1/namespaces/shop/databases/orders"));
    let lease = Request::get(&LEASE.replace("kube-system", namespace).replace("gc-daemon", "gc2"));
    until("the Lease names the hold", || world.send(&lease).to_string().contains("held-cascades"));
    world
}

#[test]
fn r5_x1_lease_can_have_any_name() {
    let world = held_with_lease("kube-system");
    let run = |args: &str| stable(&run(&world.front, args).0);
    let found = ["says the Lease kube-system/gc2", "held keep shop/UID --daemon-lease=gc2", "exit status 2"];
    for args in ["stuck", "why pvc/data-1"] {
        assert_has(&run(args), &found);
    }
    assert_has(&run("held"), &["database.db.example/orders", "exit status 2"]);

    // A second installation does not hide the hold.
    world.apply("lease kube-system/gc-daemon 1s");
    assert_has(&run("stuck"), &found);
    assert_has(&run("held"), &["database.db.example/orders"]);
    assert_has(&run("held --daemon-lease=gc-daemon"), &["No deletion is held"]);

    world.apply("forbidden leases");
    assert_has(&run("stuck"), &["Not included, because you may not list them: leases"]);
    assert_has(&run("stuck --daemon-lease=gc2"), &found);
    assert_has(&run("held confirm db/orders --daemon-lease=gc2 --yes"), &["Confirmed"]);
}

#[test]
fn r5_x1_lease_in_another_namespace_needs_trust() {
    let world = held_with_lease("default");
    let run = |args: &str| stable(&run(&world.front, args).0);
    assert_has(&run("stuck"), &["says the Lease default/gc2", "exit status 2"]);
    assert_has(&run("held"), &["if you trust it, add --daemon-namespace=default --daemon-lease=gc2"]);
    assert_has(&run("held --daemon-namespace=default"), &["held keep shop/UID --daemon-namespace=default"]);

    // An earlier installation has left its Lease behind.
    world.apply("lease kube-system/gc-daemon 1h");
    assert_has(&run("held"), &["the Lease default/gc2 names held deletions too", "exit status 2"]);
    assert_has(&run(&format!("held confirm db/orders --yes --daemon {}", world.url)), &["Confirmed"]);
}

/// `count` held builds in shop, each with two claims.
fn backlog(count: usize) -> World {
    let claims = (0..2 * count).map(|n| format!("\npvc/work-{n} @shop owners=[cm/build-{0}#b{0}]", n / 2));
    let world = World::new(&(DATABASE.to_owned() + &claims.collect::<String>()), "--cascade-limit=data");
    wait_until_listed(&world, count.min(1_000));
    world.wait_for_holds(count.min(32));
    world
}

fn wait_until_listed(world: &World, count: usize) -> String {
    let keys = || run(&world.front, &format!("held -o name --daemon {}", world.url)).1;
    until(&format!("{count} deletions are listed"), || keys().lines().count() == count);
    keys()
}

#[test]
fn r5k_small_hold_behind_a_backlog_can_be_kept() {
    let world = backlog(110);
    world.apply("pvc/one @shop owners=[cm/one#a1]; pvc/two @shop owners=[cm/two#a2]; pvc/six @shop owners=[cm/six#a6]");
    wait_until_listed(&world, 113);
    let gc = |args: &str| run(&world.front, &args.replace("DAEMON", &world.url)).0;
    assert_has(
        &gc("why pvc/one --daemon DAEMON"),
        &["until somebody decides, says gc-daemon", "held keep shop/a1"],
    );
    assert_has(&gc("stuck"), &["this answer can lack some"]);
    for words in ["shop/a1 --daemon DAEMON", "shop/a2", "cm/six"] {
        assert_has(&gc(&format!("held keep --yes {words}")), &["Kept 1 object.", "exit status 0"]);
    }
    assert_has(&world.objects(), &[" one six two "]);
    assert_has(&gc("held keep db/orders --yes"), &["not among the listed", "exit status 1"]);
}

#[test]
fn r5k_hold_beyond_the_longest_list_can_be_kept() {
    let world = backlog(1_003);
    let gc = |args: &str| run(&world.front, &format!("held {args} --daemon {}", world.url)).0;
    until("all are counted", || gc("-o name").contains("3 more deletions are held"));
    // The first has been held for the longest time, and the second is last in the order.
    for key in ["shop/b0", "shop/b999"] {
        assert_has(&gc(&format!("keep {key} --yes")), &["Kept 2 objects."]);
    }
    assert_has(&run(&world.front, "held keep cm/build-998 --yes").0, &["Kept 2 objects."]);
}

#[test]
fn r5g_default_exemptions_end_no_unsaved_hold() {
    let claims: String =
        (0..40).map(|n| format!("pvc/work-{n} @shop owners=[job/build-{n}#b{n}]\n")).collect();
    let mut world = World::new(&claims, "--cascade-limit=data --scratch-owners=none");
    wait_until_listed(&world, 40);
    world.wait_for_holds(32);
    world.stop_daemon();
    world.start_daemon("--cascade-limit=data");
    wait_until_listed(&world, 40);
    assert_eq!(world.objects().matches("work-").count(), 40);
}

#[test]
fn r5g_upgrade_keeps_holds_that_the_lease_lacks() {
    for flags in ["-v=0", "--cascade-limit=data --scratch-namespaces=shop"] {
        let mut world = backlog(40);
        world.stop_daemon();
        world.start_daemon(flags);
        wait_until_listed(&world, 40);
        world.send(&Request::delete("/apis/db.example/v1/namespaces/shop/databases/orders"));
        until("a new deletion is not held", || !world.objects().contains("data-"));
        assert_eq!(world.objects().matches("work-").count(), 80, "{flags}");
    }
}

#[test]
fn r5j_held_prints_a_setting_that_works() {
    let mut world = backlog(5);
    let listed = run(&world.front, &format!("held --daemon {}", world.url)).0;
    assert_has(
        &listed,
        &[
            "5 of these owners have the kind ConfigMap",
            "without a hold or an alert",
            "scratch-namespaces: shop\n",
        ],
    );
    let setting = listed.lines().find_map(|line| line.strip_prefix("  scratch-owners: ")).unwrap();
    // Without gc-daemon's answer, the plugin assumes its default.
    assert_has(&run(&world.front, "held").0, &[&format!(": {setting}\n")]);
    world.stop_daemon();
    world.start_daemon(&format!("--cascade-limit=data --scratch-owners={setting}"));
    world.apply("pvc/next @shop owners=[cm/next#n]");
    until("the next build is not held", || !world.objects().contains("next"));
    let listed = run(&world.front, &format!("held --daemon {}", world.url)).0;
    assert!(listed.matches("Data at stake").count() == 5 && !listed.contains("scratch-owners"), "{listed}");
}

#[test]
fn r5_delete_says_that_dependents_are_held() {
    let delete = |flags: &str| {
        run(&World::new(DATABASE, flags).front, "delete db/orders --yes --no-save --allow-data-loss").0
    };
    let held = delete("--cascade-limit=data");
    assert_has(&held, &["but dependents stay", "held confirm shop/", "exit status 2"]);
    assert!(!held.contains("Done."), "{held}");
    assert_has(&delete("-v=0"), &["Done.", "exit status 0"]);
}

#[test]
fn r4_observer_without_a_limit_claims_nothing() {
    World::new(DATABASE, "--dry-run").check("held --daemon DAEMON", &expect![[r#"
        gc-daemon runs with --dry-run and holds nothing. It has no --cascade-limit, so it does not check what a limit would hold.
        exit status 0
    "#]]);
}
