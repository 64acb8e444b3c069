//! What the commands do if a request fails, is rejected for overload, or returns an object that cannot be parsed.

use std::collections::BTreeMap;
use std::sync::Mutex;
use std::thread;

use gc_api::ObjectExt;
use gc_tests::http::Front;
use gc_tests::sim::{Effect, FaultRule, Method, Timestamp};
use serde_json::json;
use tempfile::TempDir;

use crate::world::{apply, run, start};

const SHOP: &str = r#"ns/shop
    cm/owner @shop
    secret/key @shop owners=[cm/owner]
    post /api/v1/namespaces/shop/persistentvolumeclaims {"metadata": {"name": "data"}, "spec": {"volumeName": "disk"}}
    volume pv/disk shop/data"#;
const ACCIDENT: &str =
    "delete cm/owner @shop\ndelete secret/key @shop\ndelete persistentvolumeclaim/data @shop";
const UNDO: &str = "undo cm/owner pvc/data --yes --timeout 1s --save DIR";
const INJECTED: &str = "the injected fault";

fn cluster(world: &str, changes: &str) -> Front {
    let (front, _) = start(world);
    front.with(|server| {
        changes.lines().for_each(|line| apply(server, Timestamp::now(), line));
        server.forget_requests();
    });
    front
}

fn gc(front: &Front, args: &str) -> String {
    let directory = TempDir::new().unwrap();
    run(front, &args.replace("DIR", &directory.path().display().to_string())).0
}

fn fault(path: &str, code: u16) -> FaultRule {
    let retry_after_s = (code == 429).then_some(0);
    FaultRule::new(
        path,
        Effect::Status { code, reason: "Failure".into(), message: INJECTED.into(), retry_after_s },
    )
}

/// The exit status, and what the command has left in the cluster.
fn result(front: &Front, output: &str) -> Vec<String> {
    let mut result = vec![output.lines().last().unwrap().to_owned()];
    for resource in ["configmaps", "secrets", "persistentvolumeclaims", "persistentvolumes"] {
        for object in front.with(|server| server.objects(resource)) {
            let policy = &object["spec"]["persistentVolumeReclaimPolicy"];
            result.push(format!("{resource}/{} {} {policy}", object.name(), object.owners().len()));
        }
    }
    result
}

/// What a request asks for, without its versions. All kinds that the cluster has no object of count as one.
fn shape(method: Method, target: &str) -> String {
    let target = target.replace(|it: char| it.is_ascii_digit(), "");
    let (path, query) = target.split_once('?').unwrap_or((&target, ""));
    let words = ["configmaps", "secrets", "persistentvolume"];
    let is_used =
        query.is_empty() || path.ends_with("namespaces") || words.iter().any(|it| path.contains(it));
    format!("{method:?} {}?{query}", if is_used { path } else { "" })
}

/// Lets each request of a command fail in turn. Of those with one [`shape`], only the first three do.
fn fail_in_turn(changes: &str, args: &str) {
    let front = cluster(SHOP, changes);
    let expected = result(&front, &gc(&front, args));
    let mut counts: BTreeMap<String, usize> = BTreeMap::new();
    let mut cases = Vec::new();
    for shape in front.with(|server| Vec::from_iter(server.requests().map(|it| shape(it.method, &it.target))))
    {
        let count = counts.entry(shape.clone()).or_default();
        // A search through the versions repeats its lists many times.
        if *count < if shape.contains("resourceVersion") { 1 } else { 3 } {
            cases.extend([500, 429, 403].map(|code| (shape.clone(), *count, code)));
        }
        *count += 1;
    }
    println!("{} requests, {} cases", counts.values().sum::<usize>(), cases.len());
    let violations = Mutex::new(Vec::new());
    gc_threads::for_each_in_parallel(cases.into_iter(), 16, "fault", 4 << 20, |(wanted, number, code)| {
        let front = cluster(SHOP, changes);
        let (sender, failed) = std::sync::mpsc::channel();
        let mut count = 0;
        front.before_each_request(move |server, request| {
            if shape(request.method, &request.target) != wanted {
                return;
            }
            if count == number {
                server.faults.push(fault("", code).times(1));
                sender.send((request.method, request.target.clone())).unwrap();
            }
            count += 1;
        });
        let output = gc(&front, args);
        let Ok((method, target)) = failed.try_recv() else { return };
        let is_retried = code == 429 || code == 500 && method == Method::Get;
        let says_so = output.contains(INJECTED) || output.contains("you may not");
        if result(&front, &output) != expected && (is_retried || !says_so) {
            violations.lock().unwrap().push(format!("{code} for {method:?} {target}:\n{output}"));
        }
    });
    let violations = violations.into_inner().unwrap();
    assert!(violations.is_empty(), "expected {expected:?}\n{}", violations.join("\n"));
}

#[test]
fn x10_undo_survives_each_failed_request() {
    fail_in_turn(ACCIDENT, UNDO);
}

#[test]
fn x6_delete_survives_each_failed_request() {
    fail_in_turn("", "delete cm/owner secret/key --yes --save DIR");
}

#[test]
fn x6_release_survives_each_failed_request() {
    fail_in_turn("", "release secret/key --owner cm/owner --yes");
}

#[test]
fn x10_failed_list_does_not_delay_retaining() {
    for resource in ["persistentvolumes", "persistentvolumeclaims"] {
        let front = cluster(SHOP, ACCIDENT);
        front.with(|server| server.faults.push(fault(&format!("*/{resource}"), 500).times(1)));
        let output = gc(&front, UNDO);
        let first = front.with(|server| {
            let mut requests = server.requests();
            requests
                .find(|it| it.method == Method::Patch || it.target.contains("watch="))
                .unwrap()
                .target
                .clone()
        });
        assert!(first.contains("/persistentvolumes/disk"), "{first}\n{output}");
    }
}

#[test]
fn x6_rejected_patches_are_sent_again() {
    let secrets = String::from_iter((0..40).map(|it| format!("secret/s{it} @shop owners=[cm/owner]\n")));
    let front = cluster(&format!("cm/owner @shop\n{secrets}"), "");
    let mut patches = 0;
    front.before_each_request(move |server, request| {
        patches += usize::from(request.method == Method::Patch);
        if request.method == Method::Patch && patches % 4 == 0 {
            server.faults.push(fault("", 429).times(1));
        }
    });
    let output = gc(&front, "release secrets --all --owner cm/owner --yes");
    assert_eq!(output.matches("was changed").count(), 40, "{output}");
}

#[test]
fn x6_unparsable_object_concerns_only_its_namespace() {
    let deep = (0..130).fold(json!({}), |inner, _| json!({ "a": inner }));
    let item = json!({"metadata": {"name": "deep", "namespace": "tenant", "uid": "d"}, "spec": deep});
    let list = json!({"metadata": {}, "items": [item]});
    let widget = "define Widget widgets.example.com\nwidgets/deep @tenant finalizers=[example.com/hold]";
    let stuck = "cm/stuck @shop finalizers=[example.com/hold] deleting";
    for (world, path, answer, args) in [
        (widget, "*/tenant/widgets/deep", &item, "delete deploy/web --yes --no-save"),
        (
            stuck,
            "/apis/apps/v1/deployments?limit=500*",
            &list,
            "release cm/stuck --finalizer example.com/hold --yes",
        ),
    ] {
        let front = cluster(&format!("deploy/web @shop\n{world}"), "");
        front.with(|server| server.faults.push(FaultRule::new(path, Effect::Json(answer.clone()))));
        let output = gc(&front, args);
        assert!(output.contains(" in tenant") && output.ends_with("status 0\n"), "{output}");
    }
}

#[test]
fn x10_metrics_that_are_down_are_no_gap() {
    let front = cluster("ns/shop\ndeploy/web @shop\ndown metrics.k8s.io/v1beta1", "");
    for args in ["delete deploy/web --yes --save DIR", "undo deploy/web --yes --save DIR"] {
        let output = gc(&front, args);
        assert!(output.ends_with("status 0\n"), "{output}");
    }
}

fn stuck_namespaces() -> Front {
    let line = |it| format!("ns/n{it}\ncm/held @n{it} finalizers=[example.com/hold]\ndelete ns/n{it}\n");
    cluster(&String::from_iter((0..20).map(line)), "")
}

#[test]
fn x1_many_namespaces_share_their_lists() {
    let names = Vec::from_iter((0..20).map(|it| format!("ns/n{it}"))).join(" ");
    for command in ["wait --timeout=0", "why"] {
        let front = stuck_namespaces();
        let output = gc(&front, &format!("{command} {names}"));
        assert!(output.contains("example.com/hold"), "{output}");
        let lists =
            front.with(|server| server.requests().filter(|it| it.target.contains("/services?")).count());
        assert!(lists <= 2, "{command}: {lists} lists of Services");
    }
}

#[test]
fn x1_wait_watches_between_its_reads() {
    let front = cluster("cm/old @shop", "");
    thread::scope(|threads| {
        let waiting = threads.spawn(|| gc(&front, "wait cm/old --timeout=10m"));
        let is_watched = || front.with(|server| server.requests().any(|it| it.target.contains("watch=1")));
        while !is_watched() && !waiting.is_finished() {
            thread::sleep(std::time::Duration::from_millis(20));
        }
        front.with(|server| apply(server, Timestamp::now(), "delete cm/old @shop"));
        assert!(waiting.join().unwrap().contains("configmap/old is gone") && is_watched());
    });
}
