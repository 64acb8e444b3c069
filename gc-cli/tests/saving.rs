//! What the files of `delete` and `undo` have: which state of an object, and which version of its kind.

use std::fs;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex};

use gc_tests::http::Front;
use gc_tests::sim::{ApiServer, Effect, FaultRule, Method, Request, Timestamp};
use serde_json::{Value, json};
use tempfile::TempDir;

use crate::delete::install_operator;
use crate::world::{apply, run, start};

const WIDGET: &str = "/apis/example.com/v1/namespaces/system/widgets/a";
const SECRET: &str = "/api/v1/namespaces/system/secrets/password";
/// The first stage deletes the widget, and waits for its finalizer. The second deletes the namespace.
const SYSTEM: &str = r#"define Widget widgets.example.com
    widgets/a @system finalizers=[example.com/clean]
    post /api/v1/namespaces/system/secrets {"metadata": {"name": "password"}, "data": {"key": "b2xk"}}"#;
const OLD: &str = "b2xk";
const NEW: &str = "bmV3";

struct Lab {
    front: Front,
    directory: TempDir,
}

impl Lab {
    fn new(world: &str) -> Lab {
        let (front, _) = start(world);
        front.with(install_operator);
        Lab { front, directory: TempDir::new().unwrap() }
    }

    fn file(&self) -> PathBuf {
        self.directory.path().join("saved.yaml")
    }

    #[track_caller]
    fn run(&self, args: &str, status: u8) -> String {
        let (output, _) = run(&self.front, &format!("{args} --yes --save {}", self.file().display()));
        assert!(output.ends_with(&format!("exit status {status}\n")), "{output}");
        output
    }

    /// Calls `act` once, at the first request after the widget's deletion has begun.
    fn when_widget_terminates(&self, act: impl FnOnce(&mut ApiServer) + Send + 'static) {
        let mut act = Some(act);
        self.front.before_each_request(move |server, _| {
            if let Some(act) = act.take_if(|_| is_terminating(server, "widgets.example.com", "system", "a")) {
                act(server);
            }
        });
    }
}

fn is_terminating(server: &ApiServer, resource: &str, namespace: &str, name: &str) -> bool {
    server.object(resource, namespace, name).is_some_and(|it| it["metadata"]["deletionTimestamp"].is_string())
}

fn send(server: &mut ApiServer, request: Request) {
    let response = server.handle(Timestamp::now(), &request.from_agent("world"));
    assert!(response.code < 300, "{}", response.value());
}

fn rotate(server: &mut ApiServer) {
    send(server, Request::merge_patch(SECRET, &json!({"data": {"key": NEW}})));
}

fn finalize(server: &mut ApiServer) {
    send(server, Request::merge_patch(WIDGET, &json!({"metadata": {"finalizers": null}})));
}

/// The only object of this kind and name in a saved file.
#[track_caller]
fn saved(file: &Path, kind: &str, name: &str) -> Value {
    let mut objects: Vec<Value> = serde_saphyr::from_multiple(&fs::read_to_string(file).unwrap()).unwrap();
    objects.retain(|it| it["kind"] == kind && it["metadata"]["name"] == name);
    assert_eq!(objects.len(), 1, "{objects:?}");
    objects.remove(0)
}

fn password(file: &Path) -> Value {
    saved(file, "Secret", "password")["data"]["key"].take()
}

#[test]
fn rotated_secret_is_saved_before_its_stage() {
    let lab = Lab::new(SYSTEM);
    let (file, at_request) = (lab.file(), Arc::new(Mutex::new(Value::Null)));
    let seen = Arc::clone(&at_request);
    lab.front.before_each_request(move |server, request| {
        if is_terminating(server, "widgets.example.com", "system", "a") {
            rotate(server);
            finalize(server);
        }
        // The command can be killed as soon as it has sent this.
        if request.method == Method::Delete && request.target == "/api/v1/namespaces/system" {
            *seen.lock().unwrap() = password(&file);
        }
    });
    let output = lab.run("delete ns/system --allow-stranded", 0);
    assert_eq!(*at_request.lock().unwrap(), NEW);
    assert_eq!(password(&lab.file()), NEW);
    assert_eq!(password(&lab.directory.path().join("saved-earlier.yaml")), OLD);
    assert!(output.contains("Saved again after a change: secret/password -n system."), "{output}");
    assert!(saved(&lab.file(), "Widget", "a")["metadata"]["deletionTimestamp"].is_null());
}

#[test]
fn dependent_is_saved_as_the_cascade_found_it() {
    let lab = Lab::new(&format!("{SYSTEM}\ncontrols widgets.example.com/a secret/password @system"));
    lab.when_widget_terminates(|server| {
        rotate(server);
        finalize(server);
        send(server, Request::new(Method::Delete, SECRET));
    });
    lab.run("delete widget/a -n system", 0);
    assert_eq!(password(&lab.file()), NEW);
}

#[test]
fn file_follows_changes_while_a_stage_waits() {
    let lab = Lab::new(&format!("{SYSTEM}\ncontrols widgets.example.com/a secret/password @system"));
    let file = lab.file();
    lab.front.before_each_request(move |server, _| {
        if is_terminating(server, "widgets.example.com", "system", "a") {
            // The stage ends only if the file changes during the wait.
            if password(&file) == NEW { finalize(server) } else { rotate(server) }
        }
    });
    lab.run("delete widget/a -n system --timeout 60s", 0);
}

#[test]
fn stage_does_not_begin_with_a_stale_file() {
    let lab = Lab::new(SYSTEM);
    lab.when_widget_terminates(|server| {
        finalize(server);
        apply(server, Timestamp::now(), "failing 500 */secrets/password");
    });
    let output = lab.run("delete ns/system --allow-stranded", 1);
    assert!(output.contains("cannot save secret/password -n system again"), "{output}");
    assert!(lab.front.with(|server| server.object("secrets", "system", "password").is_some()));
}

#[test]
fn effects_of_the_deletion_are_not_saved() {
    let lab = Lab::new(&format!(
        "{SYSTEM}\ncontrols widgets.example.com/a secret/password @system\nstopped namespace-controller\ncm/leader @system"
    ));
    let mut has_resigned = false;
    lab.front.before_each_request(move |server, _| {
        if is_terminating(server, "widgets.example.com", "system", "a") {
            finalize(server);
            send(server, Request::merge_patch(SECRET, &json!({"metadata": {"ownerReferences": null}})));
        }
        if !has_resigned && is_terminating(server, "namespaces", "", "system") {
            has_resigned = true;
            let patch = json!({"metadata": {"annotations": {"leader": ""}}});
            send(server, Request::merge_patch("/api/v1/namespaces/system/configmaps/leader", &patch));
        }
    });
    lab.run("delete ns/system --allow-stranded --wait=false", 0);
    assert_eq!(saved(&lab.file(), "Secret", "password")["metadata"]["ownerReferences"][0]["name"], "a");
    assert!(saved(&lab.file(), "ConfigMap", "leader")["metadata"]["annotations"].is_null());
}

/// A cluster with a gadget, whose kind is stored as `v1beta1` and preferred as `v1`.
fn with_gadget(is_stored_served: bool) -> Lab {
    let version =
        |name: &str, served: bool| json!({"name": name, "served": served, "storage": name == "v1beta1"});
    let versions = [version("v1", true), version("v1beta1", is_stored_served), version("v1alpha1", true)];
    let names = json!({"kind": "Gadget", "plural": "gadgets", "singular": "gadget"});
    let spec = json!({"group": "example.com", "names": names, "scope": "Namespaced", "versions": versions});
    let definition = json!({"metadata": {"name": "gadgets.example.com"}, "spec": spec});
    let lab = Lab::new(&format!(
        "ns/shop\npost /apis/apiextensions.k8s.io/v1/customresourcedefinitions {definition}"
    ));
    lab.front.with(|server| {
        server.settle(Timestamp::now());
        send(
            server,
            Request::post(
                "/apis/example.com/v1/namespaces/shop/gadgets",
                &json!({"apiVersion": "example.com/v1", "kind": "Gadget", "metadata": {"name": "a"}}),
            ),
        );
        // As for a tenant.
        let effect = Effect::Status {
            code: 403,
            reason: "Forbidden".into(),
            message: String::new(),
            retry_after_s: None,
        };
        server.faults.push(FaultRule::new("*/customresourcedefinitions/*", effect));
    });
    lab
}

#[test]
fn delete_saves_the_stored_version_if_served() {
    for (is_served, expected) in [(true, "example.com/v1beta1"), (false, "example.com/v1")] {
        let lab = with_gadget(is_served);
        lab.run("delete gadget/a", 0);
        assert_eq!(saved(&lab.file(), "Gadget", "a")["apiVersion"], expected);
    }
}

#[test]
fn nothing_is_saved_in_the_current_directory() {
    let lab = Lab::new(SYSTEM);
    lab.front.with(|server| send(server, Request::new(Method::Delete, SECRET)));
    let (home, kubeconfig) = (TempDir::new().unwrap(), crate::world::kubeconfig(&lab.front));
    let output = std::process::Command::new(env!("CARGO_BIN_EXE_kubectl-gc"))
        .args(["undo", "secret/password", "-n", "system", "--dry-run=client", "--kubeconfig"])
        .arg(&kubeconfig)
        .envs([("HOME", home.path()), ("USERPROFILE", home.path())])
        .current_dir(lab.directory.path())
        .output()
        .unwrap();
    assert_eq!(fs::read_dir(lab.directory.path()).unwrap().count(), 0, "{output:?}");
    let mut files = fs::read_dir(home.path().join(".kube/gc")).unwrap().map(|entry| entry.unwrap().path());
    assert_eq!(password(&files.find(|path| path.extension().is_some()).unwrap()), OLD);
}

#[test]
fn undo_saves_the_stored_version() {
    let lab = with_gadget(true);
    lab.front.with(|server| apply(server, Timestamp::now(), "delete gadgets.example.com/a @shop"));
    lab.run("undo gadget/a", 0);
    assert_eq!(saved(&lab.file(), "Gadget", "a")["apiVersion"], "example.com/v1beta1");
}
