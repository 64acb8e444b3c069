//! `deleted`, `why` and the data of the live page give one account of what went, and of each disk.

use std::collections::{BTreeMap, BTreeSet};
use std::io::{self, Read, Write};
use std::net::{Shutdown, TcpListener, TcpStream};
use std::sync::atomic::{AtomicUsize, Ordering};
use std::thread::{self, Scope};

use gc_api::json::Json;
use gc_tests::http::Front;
use gc_tests::sim::Timestamp;
use serde_json::{Value, json};

use crate::daemon::{Plugin, change, eventually, get};
use crate::storage::{delete, finalize, patch};
use crate::world::{run, start};

const SEEDS: u64 = 3;
const TEAMS: [&str; 3] = ["team-a", "team-b", "team-c"];

/// One deletion of a generated history, with what each view has to say about it.
#[derive(Default)]
struct Story {
    /// Lines of [`crate::world`].
    objects: String,
    /// The paths of the objects in the order of their deletion. The first takes the others along.
    paths: Vec<String>,
    /// The state of the disk of its claim.
    disk: Option<&'static str>,
}

struct Random(u64);

impl Random {
    fn below(&mut self, count: usize) -> usize {
        self.0 = self.0.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
        usize::try_from(self.0 >> 33).unwrap() % count
    }

    fn team(&mut self) -> &'static str {
        TEAMS[self.below(TEAMS.len())]
    }
}

/// The name of each namespaced object begins with its namespace, so that a leak shows in any field.
fn cascade(number: usize, random: &mut Random) -> Story {
    let home = random.team();
    let is_shared = random.below(2) == 0;
    let mut story = Story::default();
    let mut owners = Vec::new();
    if is_shared {
        story.objects = format!("tenant/root-{number}\n");
        story.paths.push(format!("/apis/example.com/v1/tenants/root-{number}"));
        owners.push(format!("tenant/root-{number}"));
    } else {
        story.objects = format!("deploy/{home}-{number} @{home}\n");
        story.paths.push(format!("/apis/apps/v1/namespaces/{home}/deployments/{home}-{number}"));
        owners.push(format!("deploy/{home}-{number}"));
    }
    for position in 0..2 + random.below(5) {
        let team = if is_shared { random.team() } else { home };
        let name = format!("{team}-{number}-{position}");
        let possible = Vec::from_iter(owners.iter().filter(|it| it.contains(team) || it.contains("root")));
        story.objects += &format!("cm/{name} @{team} owners=[{}]\n", possible[random.below(possible.len())]);
        story.paths.push(format!("/api/v1/namespaces/{team}/configmaps/{name}"));
        owners.push(format!("cm/{name}"));
    }
    story
}

fn claim(number: usize, random: &mut Random) -> Story {
    let team = random.team();
    let name = format!("{team}-{number}");
    let disk = ["reclaiming", "retained", "volumeGone"][random.below(3)];
    let policy = if disk == "retained" { "Retain" } else { "Delete" };
    let claim = json!({"metadata": {"name": name}, "spec": {"volumeName": format!("{name}-disk")}});
    let claims = format!("/api/v1/namespaces/{team}/persistentvolumeclaims");
    let mut paths = vec![format!("{claims}/{name}")];
    paths.extend((disk == "volumeGone").then(|| format!("/api/v1/persistentvolumes/{name}-disk")));
    let objects = format!("post {claims} {claim}\nvolume pv/{name}-disk {team}/{name} {policy}\n");
    Story { objects, paths, disk: Some(disk) }
}

fn name_of(path: &str) -> &str {
    path.rsplit('/').next().unwrap()
}

fn remove(front: &Front, path: &str) {
    front.with(|server| {
        delete(server, path);
        finalize(server, path);
    });
}

/// Removes the objects, and waits until the journal behind `url` has them.
fn remove_and_wait(front: &Front, url: &str, paths: &[&String]) {
    for path in paths {
        remove(front, path);
        eventually("\"count\": 1", || get(url, &format!("/debug/journal/deleted?name={}", name_of(path))));
    }
}

fn forget(front: &Front) {
    front.with(|server| server.compact(server.resource_version()));
}

fn page(url: &str, path: &str) -> Value {
    serde_json::from_str(&get(url, path)).unwrap()
}

/// For the name of each object, that of its root cause, or its own.
fn roots<'a>(objects: impl Iterator<Item = &'a Value> + Clone) -> BTreeMap<&'a str, &'a str> {
    let names: BTreeMap<&str, &str> = objects.clone().map(|it| (it.text("uid"), it.text("name"))).collect();
    let root_of = |it: &'a Value| names.get(it.text("cause")).copied().unwrap_or(it.text("name"));
    objects.map(|it| (it.text("name"), root_of(it))).collect()
}

fn disks(items: &[Value]) -> BTreeMap<&str, &str> {
    let of_claims = items.iter().filter(|it| it["claim"].is_object());
    of_claims.map(|it| (it.text("claim.name"), it.text("state"))).collect()
}

/// The column OBJECTS of the tables in `output`.
fn counts(output: &str) -> Vec<usize> {
    let rows = output.lines().filter(|line| line.starts_with(char::is_numeric) && line.contains(" ago "));
    rows.map(|row| row.split_whitespace().rev().find_map(|word| word.parse().ok()).unwrap()).collect()
}

fn spawn<'s>(scope: &'s Scope<'s, '_>, name: String, work: impl FnOnce() + Send + 's) {
    thread::Builder::new().name(name).spawn_scoped(scope, work).unwrap();
}

#[test]
fn x1b_deleted_why_and_the_page_agree() {
    // The commands mostly wait for their watches to end.
    thread::scope(|scope| {
        (0..SEEDS).for_each(|seed| spawn(scope, format!("seed {seed}"), move || check_history(seed)));
    });
}

fn check_history(seed: u64) {
    let mut random = Random(seed);
    let mut stories = Vec::from_iter((0..3).map(|number| cascade(number, &mut random)));
    stories.extend((3..5).map(|number| claim(number, &mut random)));
    let objects: String = stories.iter().map(|story| &*story.objects).collect();
    let (front, _) = start(&format!(
        "define Tenant tenants.example.com cluster\nns/team-a\nns/team-b\nns/team-c\n{objects}"
    ));
    let mut plugin = Plugin::new(&front);
    let url = plugin.start_ui();

    // The API server forgets the beginning of some cascades, which then only the journal knows.
    let mut later = Vec::new();
    for story in &stories {
        let forgotten = if story.disk.is_some() { 0 } else { random.below(story.paths.len()) };
        remove_and_wait(&front, &url, &Vec::from_iter(&story.paths[..forgotten]));
        later.extend(&story.paths[forgotten..]);
    }
    forget(&front);
    remove_and_wait(&front, &url, &later);

    let mut true_roots = BTreeMap::new();
    for Story { paths, .. } in &stories {
        true_roots.extend(paths.iter().map(|path| (name_of(path), name_of(&paths[0]))));
    }
    let true_disks =
        BTreeMap::from_iter(stories.iter().filter_map(|it| Some((name_of(&it.paths[0]), it.disk?))));
    let past = page(&url, "/ui/past");
    let rows = past.items("rows");
    assert_eq!(roots(rows.iter().flat_map(|row| row.items("objects"))), true_roots, "{past:#}");
    assert_eq!(disks(past.items("volumes")), true_disks);
    check_parts(rows, &true_roots);
    // gc-daemon alone does not find the claim of a deleted volume that is not named after it.
    let live = page(&url, "/ui/deleted");
    for (claim, state) in true_disks.iter().filter(|(_, state)| **state != "volumeGone") {
        assert_eq!(disks(live.items("volumes.items"))[claim], *state);
    }

    let ask = |args: &str| run(&front, &format!("{args} --daemon {url}")).1;
    thread::scope(|scope| {
        spawn(scope, format!("seed {seed}: json"), || {
            let deleted: Value = serde_json::from_str(&ask("deleted -o json")).unwrap();
            assert_eq!(roots(deleted.items("objects").iter()), true_roots);
            assert_eq!(disks(deleted.items("volumes")), true_disks);
        });
        spawn(scope, format!("seed {seed}: table"), || {
            assert_eq!(
                counts(&ask("deleted")),
                Vec::from_iter(rows.iter().map(|row| row.items("uids").len()))
            );
        });
        for story in &stories {
            spawn(scope, format!("seed {seed}: why"), || check_why(story, past.items("volumes"), &ask));
        }
    });
}

/// The parts of a namespace have all its objects, and no name of another.
fn check_parts(rows: &[Value], true_roots: &BTreeMap<&str, &str>) {
    for team in TEAMS {
        let parts = rows
            .iter()
            .flat_map(|row| row["parts"].as_array().map_or(std::slice::from_ref(row), Vec::as_slice));
        let parts = Vec::from_iter(parts.filter(|part| part["confinedTo"] == team));
        let text = json!(parts).to_string();
        assert!(TEAMS.iter().all(|other| *other == team || !text.contains(other)), "{team}: {text}");
        let names = parts.iter().flat_map(|part| part.items("objects")).map(|object| object.text("name"));
        let own = |name: &&str| name.starts_with(team);
        assert_eq!(BTreeSet::from_iter(names.filter(own)), true_roots.keys().copied().filter(own).collect());
    }
}

/// `why` and `deleted` are asked about one object of the story.
fn check_why(story: &Story, disks: &[Value], ask: &dyn Fn(&str) -> String) {
    let path = story.paths.iter().rfind(|path| path.contains("/namespaces/")).unwrap();
    let [name, resource, namespace] = path.rsplit('/').take(3).collect::<Vec<_>>()[..] else {
        panic!("{path}")
    };
    let why = ask(&format!("why {resource}/{name} -n {namespace}"));
    let deleted = ask(&format!("deleted {resource}/{name} -n {namespace}"));
    if 1 < story.paths.len() {
        assert_eq!(counts(&why), [story.paths.len()], "{why}");
    }
    let cause = deleted
        .lines()
        .find_map(|line| line.split_once(&format!("/{name} -n {namespace}: ")))
        .expect(&deleted)
        .1;
    assert!(why.contains(cause), "{why}\n{deleted}");
    match disks.iter().find(|disk| disk["claim"]["name"] == name) {
        Some(disk) => {
            assert!(why.contains(&format!("{name} -n {namespace}: {}\n", disk.text("description"))), "{why}");
        }
        None => {
            assert!(cause.contains(&format!("/{}", name_of(&story.paths[0]))), "{cause}");
            assert_eq!(counts(&deleted), [story.paths.len()], "{deleted}");
        }
    }
}

#[test]
fn x1b_row_counts_what_the_server_has_forgotten() {
    let dependents: String = (0..20).map(|n| format!("cm/c{n} @shop owners=[deploy/web!]\n")).collect();
    let (front, _) = start(&format!("deploy/web @shop finalizers=[foregroundDeletion]\n{dependents}"));
    let mut plugin = Plugin::new(&front);
    let url = plugin.start_ui();
    front.with(|server| delete(server, "/apis/apps/v1/namespaces/shop/deployments/web"));
    let paths = Vec::from_iter((0..20).map(|n| format!("/api/v1/namespaces/shop/configmaps/c{n}")));
    remove_and_wait(&front, &url, &Vec::from_iter(&paths));
    forget(&front);
    let output = run(&front, &format!("deleted --daemon {url}")).0;
    assert_eq!(counts(&output), [21], "{output}");
    assert!(output.contains("For 20 of these objects only the name was found"), "{output}");
}

#[test]
fn r14_row_of_a_definition_keeps_its_count() {
    let widgets: String = (0..6).map(|n| format!("widget/w{n} @shop\n")).collect();
    let (front, _) = start(&format!("define Widget widgets.example.com\n{widgets}"));
    let mut plugin = Plugin::new(&front);
    let url = plugin.start_ui();
    change(&front, "delete crd/widgets.example.com");
    front.with(|server| server.settle(Timestamp::now()));
    eventually("\"count\": 7", || get(&url, "/ui/deleted"));
    let past = page(&url, "/ui/past");
    assert_eq!(Vec::from_iter(past.items("rows").iter().map(|row| row.items("uids").len())), [7], "{past:#}");
}

#[test]
fn r14_page_keeps_what_only_its_search_saw() {
    let (front, _) = start("deploy/web @shop\ncm/a @shop owners=[deploy/web]");
    remove(&front, "/apis/apps/v1/namespaces/shop/deployments/web");
    remove(&front, "/api/v1/namespaces/shop/configmaps/a");
    let mut plugin = Plugin::new(&front);
    let url = plugin.start_ui();
    assert!(page(&url, "/ui/past")["rows"][0].text("command").contains("undo deployment.apps/web"));
    forget(&front);
    let row = &page(&url, "/ui/past")["rows"][0];
    assert_eq!(json!([row.items("uids").len(), row["isNameOnly"], row["command"]]), json!([2, true, null]));
}

#[test]
fn x1b_why_counts_the_deletions_of_a_fight() {
    let (front, _) = start("ns/shop");
    change(&front, &"svc/web @shop\ndelete service/web @shop\n".repeat(4));
    for line in ["ns/other", "svc/web @shop"] {
        change(&front, line);
        let output = run(&front, "why svc/web").0;
        assert!(output.contains("deleted at least 4 times") && !output.contains("gc undo"), "{output}");
    }
}

#[test]
fn r14_released_volume_is_at_risk_without_history() {
    let (front, _) = start("pvc/data @shop\nvolume pv/disk shop/data");
    remove(&front, "/api/v1/namespaces/shop/persistentvolumeclaims/data");
    change(
        &front,
        r#"patch pv/disk {"metadata":{"annotations":{"pv.kubernetes.io/provisioned-by":"disks.example"}}}"#,
    );
    let released = json!({"status": {"phase": "Released"}});
    front.with(|server| patch(server, "/api/v1/persistentvolumes/disk/status", &released));
    forget(&front);
    let mut plugin = Plugin::new(&front);
    let live = page(&plugin.start_ui(), "/ui/deleted");
    assert_eq!(disks(live.items("volumes.items")), [("data", "reclaiming")].into());
    assert!(run(&front, "deleted").0.contains("data -n shop: not retained, and may be destroyed already"));
}

/// Passes the requests of one client to the server, and adds the bytes of the responses to `total`.
fn relay(mut client: &TcpStream, front: &Front, total: &AtomicUsize) {
    let server = TcpStream::connect(front.address()).unwrap();
    thread::scope(|scope| {
        let (mut from, mut to) = (client, &server);
        spawn(scope, "requests".into(), move || {
            let _ = io::copy(&mut from, &mut to);
            let _ = to.shutdown(Shutdown::Both);
        });
        let mut buffer = [0; 8_192];
        while let Ok(length @ 1..) = (&server).read(&mut buffer) {
            total.fetch_add(length, Ordering::Relaxed);
            let _ = client.write_all(&buffer[..length]);
        }
        let _ = client.shutdown(Shutdown::Both);
    });
}

#[test]
fn x1b_deleted_downloads_no_contents_of_objects() {
    const OBJECT_BYTES: usize = 100_000;
    let (front, _) = start(&String::from_iter((0..20).map(|n| format!("cm/c{n} @shop\n"))));
    for number in 0..20 {
        let path = format!("/api/v1/namespaces/shop/configmaps/c{number}");
        front.with(|server| patch(server, &path, &json!({"data": {"text": "x".repeat(OBJECT_BYTES)}})));
        if number < 10 {
            remove(&front, &path);
        }
    }
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let address = listener.local_addr().unwrap();
    let total = AtomicUsize::new(0);
    let (front, total, listener) = (&front, &total, &listener);
    let (end, ended) = crossbeam_channel::bounded::<()>(1);
    let output = thread::scope(|scope| {
        spawn(scope, "accept".into(), move || {
            for client in listener.incoming().map(Result::unwrap).take_while(|_| ended.is_empty()) {
                spawn(scope, "relay".into(), move || relay(&client, front, total));
            }
        });
        let output = run(front, &format!("deleted --server http://{address}")).0;
        end.send(()).unwrap();
        drop(TcpStream::connect(address));
        output
    });
    assert_eq!(counts(&output).iter().sum::<usize>(), 10, "{output}");
    let bytes = total.load(Ordering::Relaxed);
    assert!(bytes < 3 * OBJECT_BYTES, "{bytes} bytes");
}
