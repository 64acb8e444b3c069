//! How the plugin finds and reads the trash. The simulated server has no past, so all objects come from the trash.

use std::fs;
use std::process::Command;
use std::time::{Duration, Instant};

use crossbeam_channel::Sender;
use gc_api::json::format_time;
use gc_daemon::flags::Flags;
use gc_tests::http::Front;
use gc_tests::sim::Timestamp;
use gc_trash::Limits;
use gc_trash_store::{PrivateKey, PublicKey, Store, read_index};
use serde_json::{Value, json};
use tempfile::TempDir;

use crate::nested::nested;
use crate::world::{apply, kubeconfig, run, start};

const WEEK_S: i64 = 7 * 86_400;

struct Lab {
    front: Front,
    directory: TempDir,
    key: PublicKey,
}

impl Lab {
    fn new(world: &str) -> Lab {
        let mut secret = PrivateKey::complete(&json!({})).unwrap();
        secret["metadata"] =
            json!({"name": "gc-daemon-trash", "annotations": secret["metadata"]["annotations"]});
        let (front, _) =
            start(&format!("ns/shop\npost /api/v1/namespaces/kube-system/secrets {secret}\n{world}"));
        Lab { front, directory: TempDir::new().unwrap(), key: PublicKey::of_secret(&secret).unwrap() }
    }

    fn trash(&self) -> String {
        self.directory.path().join("trash").display().to_string()
    }

    /// Puts Secrets of the namespace `shop` into the trash. Each is given by its name, and the hours since its deletion.
    fn fill(&self, key: &PublicKey, secrets: &[(&str, i64)]) {
        let now_s = Timestamp::now().as_second();
        let limits = Limits { age_s: WEEK_S, bytes: 1 << 30 };
        let mut store = Store::open(self.trash().as_ref(), limits, now_s - WEEK_S).unwrap();
        for (name, hours) in secrets {
            let time_s = now_s - hours * 3_600;
            let version = (200 - hours).to_string();
            let metadata =
                json!({"name": name, "namespace": "shop", "uid": name, "resourceVersion": version});
            let object =
                json!({"apiVersion": "v1", "kind": "Secret", "metadata": metadata, "data": {"a": "MQ=="}});
            let entry = json!({"type": "DELETED", "after": time_s, "time": time_s, "object": object});
            store.append(key, "shop", format!("{entry}\n").as_bytes(), time_s).unwrap();
        }
        store.commit(now_s).unwrap();
    }

    fn undo(&self, args: &str) -> String {
        run(&self.front, &format!("undo {args} --yes --save {}", self.directory.path().display())).0
    }

    fn has_secret(&self, name: &str) -> bool {
        self.front.with(|server| server.object("secrets", "shop", name)).is_some()
    }

    /// Runs gc-daemon with the trash until the sender is dropped. Also returns its address.
    fn serve(&self) -> (String, Sender<()>) {
        let address = gc_fixtures::ports::free_address().unwrap().to_string();
        let file = kubeconfig(&self.front);
        let args = format!(
            "gc-daemon --kubeconfig {} --leader-elect=false --metrics-bind-address {address} --trash-dir {} \
             --scratch-namespaces ci --controllers=-garbage-collector-controller",
            file.display(),
            self.trash()
        );
        let flags = Flags::from_args(args.split_whitespace()).unwrap();
        let (stop, stopped) = crossbeam_channel::bounded(0);
        let run = move || (gc_daemon::daemon::daemon(&flags, &stopped), file);
        std::thread::Builder::new().name("daemon".into()).spawn(run).unwrap();
        let deadline = Instant::now() + Duration::from_secs(600);
        while !self.records_all() {
            assert!(Instant::now() < deadline, "the trash does not start");
            std::thread::sleep(Duration::from_millis(20));
        }
        (address, stop)
    }

    fn records_all(&self) -> bool {
        let Ok(index) = read_index(self.trash().as_ref()) else { return false };
        !index.state.cursors.is_empty() && index.state.all_gaps(Timestamp::now().as_second()).is_empty()
    }
}

/// Lines can be wrapped anywhere.
#[track_caller]
fn assert_says(output: &str, expected: &str) {
    assert!(Vec::from_iter(output.split_whitespace()).join(" ").contains(expected), "{output}");
}

#[test]
fn x10_named_secret_comes_from_the_daemon() {
    let lab = Lab::new("");
    lab.fill(&lab.key, &[("older", 120), ("wanted", 100), ("newer", 1)]);
    let (address, _stop) = lab.serve();
    let output = lab.undo(&format!("secret/wanted --trash http://{address}"));
    assert!(lab.has_secret("wanted") && !lab.has_secret("older") && !lab.has_secret("newer"), "{output}");
}

#[test]
fn x10_unreadable_entry_costs_only_itself() {
    let lab = Lab::new("define Widget widgets.example.com");
    let mut objects = [
        ("example.com/v1", "Widget", "before"),
        ("example.com/v1", "Widget", "deep"),
        ("example.com/v1", "Widget", "later"),
        ("v1", "PersistentVolumeClaim", "data"),
        ("v1", "Secret", "key"),
    ]
    .map(|(api_version, kind, name)| {
        let metadata = json!({"name": name, "namespace": "gone", "uid": name, "resourceVersion": "101"});
        json!({"apiVersion": api_version, "kind": kind, "metadata": metadata})
    });
    objects[1]["spec"] = nested(130);
    objects[3]["metadata"]["managedFields"] = json!([{"manager": "a", "fieldsV1": nested(130)}]);
    let now_s = Timestamp::now().as_second();
    let time_s = now_s - 3_600;
    let metadata = json!({
        "name": "gone", "uid": "gone", "resourceVersion": "100", "deletionTimestamp": format_time(time_s),
    });
    let mut namespace = json!({"apiVersion": "v1", "kind": "Namespace", "metadata": metadata});
    let line = |kind: &str, object: &Value| {
        json!({"type": kind, "after": time_s, "time": time_s, "object": object}).to_string() + "\n"
    };
    let mut frame = line("MODIFIED", &namespace);
    frame.extend(objects.iter().map(|object| line("DELETED", object)));
    namespace["metadata"]["resourceVersion"] = "102".into();
    frame += &line("DELETED", &namespace);
    let limits = Limits { age_s: WEEK_S, bytes: 1 << 30 };
    let mut store = Store::open(lab.trash().as_ref(), limits, now_s - WEEK_S).unwrap();
    store.append(&lab.key, "gone", frame.as_bytes(), time_s).unwrap();
    store.commit(now_s).unwrap();

    let output = lab.undo(&format!("ns/gone --trash {}", lab.trash()));
    for (resource, name, is_back) in [
        ("widgets.example.com", "before", true),
        ("widgets.example.com", "deep", false),
        ("widgets.example.com", "later", true),
        ("persistentvolumeclaims", "data", true),
        ("secrets", "key", true),
    ] {
        let object = lab.front.with(|server| server.object(resource, "gone", name));
        assert_eq!(object.is_some(), is_back, "{name}: {output}");
    }
    assert_says(&output, "deep -n gone: could not be read, and does not come back.");
    assert!(!output.contains("damaged"), "{output}");
}

#[test]
fn x10_format_1_is_restored() {
    let lab = Lab::new("ns/later");
    let stored = concat!(env!("CARGO_MANIFEST_DIR"), "/../extras/trash/gc-trash-store/tests/format-1");
    let output = lab.undo(&format!("secret/key -n later --trash {stored} --trash-key {stored}/test-key"));
    let secret = lab.front.with(|server| server.object("secrets", "later", "key"));
    assert_eq!(secret.expect(&output)["data"]["password"], "aHVudGVyMg==");
}

#[test]
fn x10_key_from_powershell_opens_the_trash() {
    let lab = Lab::new("ns/later");
    let stored = concat!(env!("CARGO_MANIFEST_DIR"), "/../extras/trash/gc-trash-store/tests/format-1");
    let key = fs::read_to_string(format!("{stored}/test-key")).unwrap();
    let utf16: Vec<u8> = format!("\u{feff}{key}\r\n").encode_utf16().flat_map(u16::to_le_bytes).collect();
    let file = tempfile::NamedTempFile::new().unwrap();
    fs::write(&file, utf16).unwrap();
    let output =
        lab.undo(&format!("secret/key -n later --trash {stored} --trash-key {}", file.path().display()));
    assert!(lab.front.with(|server| server.object("secrets", "later", "key")).is_some(), "{output}");
}

#[test]
fn x10_damaged_state_hides_no_entry() {
    let lab = Lab::new("");
    lab.fill(&lab.key, &[("wanted", 5)]);
    fs::write(format!("{}/state.json", lab.trash()), "").unwrap();
    let output = lab.undo(&format!("secret/wanted --trash {}", lab.trash()));
    assert!(lab.has_secret("wanted"), "{output}");
    assert_says(
        &lab.undo(&format!("secret/other --trash {}", lab.trash())),
        "state.json was damaged or missing",
    );
}

#[test]
fn x10_entries_of_another_key_are_reported() {
    let lab = Lab::new("");
    lab.fill(&PrivateKey::generate().public(), &[("wanted", 5)]);
    assert_says(
        &lab.undo(&format!("secret/wanted --trash {}", lab.trash())),
        "encrypted for another key: shop_",
    );
}

#[test]
fn x10_trash_that_cannot_be_reached_is_named() {
    let lab = Lab::new("");
    assert_says(
        &lab.undo("secret/a"),
        "its key in the Secret kube-system/gc-daemon-trash exists, but no pod",
    );
    let set = json!({"metadata": {"name": "t", "labels": {"app.kubernetes.io/name": "gc-daemon-trash"}}});
    let change = |line: &str| lab.front.with(|server| apply(server, Timestamp::now(), line));
    change(&format!("post /apis/apps/v1/namespaces/kube-system/statefulsets {set}"));
    assert_says(
        &lab.undo("secret/a"),
        "its pod is not running; to see why, run: `kubectl -n kube-system describe statefulsets,pods \
         -l app.kubernetes.io/name=gc-daemon-trash --kubeconfig=",
    );
    change("forbidden pods");
    assert_says(&lab.undo("secret/a"), "Ask an administrator whether this cluster has a trash");
}

#[test]
fn x2_preview_knows_the_secrets_that_stay() {
    let lab = Lab::new("ns/ci\nsecret/a @shop\nsecret/b @ci\ndaemon gc node-1");
    let (address, _stop) = lab.serve();
    lab.front.forward_ports_to(address.parse().unwrap());
    let file = kubeconfig(&lab.front);
    let preview = |what: &str| {
        let mut command = Command::new(env!("CARGO_BIN_EXE_kubectl-gc"));
        command.args(["preview", "delete"]).args(what.split(' ')).arg("--kubeconfig").arg(&file);
        String::from_utf8(command.output().unwrap().stdout).unwrap()
    };
    let output = preview("namespace shop");
    assert_says(&output, "undo takes the deletion back secret/a, kept until");
    assert!(!output.contains("FOR GOOD"), "{output}");
    for what in ["namespace ci", "secret gc-daemon-trash -n kube-system"] {
        let output = preview(what);
        assert!(output.contains("DESTROYED FOR GOOD") && !output.contains("kept until"), "{output}");
    }
}

#[test]
fn x2_preview_leaves_out_what_cannot_be_deleted() {
    let lab = Lab::new("secret/a @shop");
    let output = run(&lab.front, "preview delete namespaces --all").0;
    assert_says(&output, "stay: namespace/default, namespace/kube-public, namespace/kube-system");
    assert!(output.contains("secret/a") && !output.contains("gc-daemon-trash"), "{output}");
}

#[test]
fn x2_preview_says_that_no_trash_was_asked() {
    let lab = Lab::new("secret/a @shop\nfailing 403 */kube-system/pods");
    assert_says(&run(&lab.front, "preview delete secret/a").0, "a trash may keep the deleted Secrets");
}
