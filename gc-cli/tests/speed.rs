//! Checks how many requests the commands send. `cargo xtask bench-delete --commands` measures their time.

use std::collections::BTreeMap;
use std::io::{self, Write};

use gc_tests::http::Front;
use gc_tests::sim::{Method, Request, Timestamp};
use serde_json::json;

use crate::world::{apply, kubeconfig, run, start};

const OBJECTS_PER_KIND: u32 = 500;

/// This test only counts requests; `cargo xtask bench-why` measures the time.
#[test]
fn x1_why_lists_each_kind_once() {
    let objects: u32 = 1_000;
    let kinds = objects / OBJECTS_PER_KIND;
    let define = |kind| format!("define Thing{kind} thing{kind}s.example.com\n");
    let create = |number| format!("thing{}s/t{number} @shop\n", number / OBJECTS_PER_KIND);
    let world: String = (0..kinds).map(define).chain((0..objects).map(create)).collect();
    let (front, _) = start(&(world + "stopped namespace-controller\ndelete ns/shop"));
    front.with(|server| server.forget_requests());
    let output = run(&front, "why ns/shop").0;
    assert!(output.contains("Not deleted yet: thing0.example.com/t0, "), "{output}");
    let mut lists: BTreeMap<String, u32> = BTreeMap::new();
    front.with(|server| {
        for request in
            server.requests().filter(|it| it.target.contains("?limit=") && it.target.contains("/shop/"))
        {
            *lists.entry(request.target.clone()).or_default() += 1;
        }
    });
    assert!(kinds as usize <= lists.len() && lists.values().all(|count| *count == 1), "{lists:?}");
}

/// Starts a cluster with `count` objects. `{}` in `line` stands for their number.
fn start_many(first: &str, count: usize, line: &str) -> Front {
    let lines = Vec::from_iter((0..count).map(|number| line.replace("{}", &number.to_string())));
    let (front, _) = start(&format!("{first}\n{}", lines.join("\n")));
    front.with(|server| server.forget_requests());
    front
}

/// The number of GET requests with `part` in their path or query.
fn reads(front: &Front, part: &str) -> usize {
    front.with(|server| {
        server.requests().filter(|it| it.method == Method::Get && it.target.contains(part)).count()
    })
}

#[test]
fn x1_why_reads_a_shared_owner_once() {
    let front = start_many("", 40, "pod/p{} @shop owners=[rs/gone]");
    let output = run(&front, "why pods --all").0;
    assert!(output.contains("The same holds for 39 more"), "{output}");
    assert_eq!(
        [reads(&front, "/pods/p"), reads(&front, "/replicasets"), reads(&front, "/events")],
        [0, 2, 1]
    );
}

#[test]
fn x1_shared_list_of_events_keeps_objects_apart() {
    let front = start_many("cm/odd @shop\nwarning cm/odd @shop Broken it is broken", 30, "cm/c{} @shop");
    let output = run(&front, "why cm --all").0;
    assert!(output.matches("it is broken").count() == 1 && output.contains("for 29 more"), "{output}");
}

#[test]
fn x6_release_reads_the_owner_for_each_batch() {
    let front = start_many("cm/owner @shop", 50, "secret/s{} @shop owners=[cm/owner]");
    let output = run(&front, "release secrets --all --owner cm/owner --yes").0;
    assert_eq!(output.matches("was changed").count(), 50, "{output}");
    // The plan needs a list and one read of the owner. Each object is read again before its patch.
    assert_eq!([reads(&front, "/configmaps/owner"), reads(&front, "/secrets/s")], [3, 50]);
}

/// Calls a function whenever a command prints.
struct Observer<F>(F);

impl<F: FnMut()> Write for Observer<F> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        (self.0)();
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

fn run_observed(front: &Front, args: &str, on_output: impl FnMut()) -> u8 {
    let file = kubeconfig(front);
    let args = format!("kubectl-gc --kubeconfig {} {args}", file.display());
    gc_cli::run(
        args.split(' ').map(Into::into),
        Default::default(),
        &mut Observer(on_output),
        &mut io::sink(),
    )
}

#[test]
fn x6_owner_deleted_between_batches_gets_no_more() {
    let front = start_many("cm/owner @shop finalizers=[x.io/y]", 50, "secret/s{} @shop");
    let patches = || {
        front.with(|server| {
            server.requests().filter(|it| it.method == Method::Patch && !it.target.contains("dryRun")).count()
        })
    };
    let status = run_observed(&front, "adopt secrets --all --owner cm/owner --yes", || {
        if 0 < patches() {
            let request = Request::new(Method::Delete, "/api/v1/namespaces/shop/configmaps/owner");
            front.with(|server| server.handle(Timestamp::now(), &request));
        }
    });
    assert_eq!((status, patches()), (3, 32));
}

#[test]
fn x1_why_prints_before_it_searches_the_past() {
    let front = start_many("", 0, "");
    front.with(|server| server.load(Timestamp::now(), "cm/new @shop").unwrap());
    let mut probes_at_first_output = None;
    run_observed(&front, "why cm/new", || _ = probes_at_first_output.get_or_insert(reads(&front, "-probe")));
    assert!(probes_at_first_output == Some(0) && 0 < reads(&front, "-probe"), "{probes_at_first_output:?}");
}

#[test]
fn wait_lists_many_objects() {
    let front = start_many("", 40, "cm/c{} @shop finalizers=[x.io/y] deleting");
    let output = run(&front, "wait cm --all --timeout=1ms").0;
    assert!(output.contains("and 39 more still exist"), "{output}");
    assert_eq!(reads(&front, "/configmaps/c"), 0);
}

#[test]
fn wait_reads_what_it_may_not_list() {
    let front = start_many("forbidden configmaps", 20, "cm/c{} @shop finalizers=[x.io/y] deleting");
    let names = Vec::from_iter((0..20).map(|number| format!("c{number}"))).join(" ");
    let output = run(&front, &format!("wait cm {names} --timeout=1ms")).0;
    assert!(output.contains("and 19 more still exist"), "{output}");
}

#[test]
fn delete_saves_few_objects_without_a_list() {
    let front =
        start_many("", 20, "secret/small{} @shop\nlabel secret/small{} @shop app=web\nsecret/large{} @shop");
    let directory = tempfile::tempdir().unwrap();
    let output =
        run(&front, &format!("delete secrets -l app=web --yes --save={}", directory.path().display())).0;
    assert!(output.ends_with("exit status 0\n"), "{output}");
    // A list of whole objects would bring the content of the others too.
    assert_eq!([reads(&front, "/secrets/small"), reads(&front, "/secrets/large")], [20, 0]);
}

#[test]
fn x1_why_reads_once_for_many_mounted_claims() {
    let claim = "pvc/data{} @shop finalizers=[kubernetes.io/pvc-protection] deleting
        volume pv/disk{} shop/data{}
        uses pod/db{} @shop data{}"
        .replace("        ", "");
    for command in ["why pvc --all -o wide", "stuck -n shop -o wide"] {
        let counts = [2, 40].map(|count| {
            let front = start_many("", count, &claim);
            let output = run(&front, command).0;
            assert!(output.contains(&format!("persistentvolume/disk{}", count - 1)), "{output}");
            ["/persistentvolumes?", "/shop/pods?", "bindings/gc-daemon-trash"].map(|part| reads(&front, part))
        });
        // Many objects can take a list of their metadata, and one of the whole objects, in place of single reads.
        let [few, many] = counts;
        assert!(few.iter().zip(many).all(|(few, many)| many <= few + 6), "{command}: {counts:?}");
    }
}

#[test]
fn x1_why_reads_a_shared_namespace_once() {
    let counts = [2, 30].map(|count| {
        let owner = "cm/owner{} @shop finalizers=[x.io/y] deleting\nsecret/s{} @shop owners=[cm/owner{}]";
        let front = start_many("", count, owner);
        let output = run(&front, "why cm --all").0;
        assert!(output.contains("with secret/s1: "), "{output}");
        front.with(|server| server.requests().filter(|it| it.target == "/api/v1/namespaces/shop").count())
    });
    assert_eq!(counts[0], counts[1]);
}

#[test]
fn undo_leaves_large_members_out_of_later_searches() {
    let large = json!({"metadata": {"name": "large"}, "data": {"key": "x".repeat(100_000)}});
    let (front, _) = start(&format!("cm/small @shop\npost /api/v1/namespaces/shop/configmaps {large}"));
    front.with(|server| {
        for line in ["lease kube-system/before 0s", "delete cm/small @shop", "delete cm/large @shop"] {
            apply(server, Timestamp::now(), line);
        }
        server.forget_requests();
    });
    let directory = tempfile::tempdir().unwrap();
    let output = run(&front, &format!("undo cm/large --yes --save={}", directory.path().display())).0;
    assert!(output.contains("not selected: configmap/small"), "{output}");
    front.with(|server| {
        assert_eq!(server.object("configmaps", "shop", "large").unwrap()["data"], large["data"]);
        let watches = server.requests().filter(|it| it.target.contains("/configmaps?watch"));
        let unnamed = Vec::from_iter(watches.filter(|it| !it.target.contains("name%3Dlarge")));
        assert!(!unnamed.is_empty() && unnamed.iter().all(|it| it.target.contains("name%21%3Dlarge")));
    });
}

/// The output of `why` for 100 stuck ConfigMaps, and the number of its dry runs.
fn dry_runs(first: &str) -> (String, usize) {
    let define = "define ValidatingWebhookConfiguration validatingwebhookconfigurations.admissionregistration.k8s.io cluster";
    let front = start_many(&format!("{define}\n{first}"), 100, "cm/c{} @shop finalizers=[x.io/y] deleting");
    let output = run(&front, "why cm --all").0;
    (output, front.with(|server| server.requests().filter(|it| it.method == Method::Patch).count()))
}

#[test]
fn x1_why_samples_only_updates_without_admission() {
    let (output, count) = dry_runs("");
    assert!(count == 10 && output.contains("for 99 more"), "{count}\n{output}");

    for (resources, expected) in [("configmaps", 100), ("configmaps/*", 100), ("*", 100), ("pods", 10)] {
        let rules = json!([{"apiGroups": [""], "operations": ["UPDATE"], "resources": [resources]}]);
        let configuration = json!({"apiVersion": "admissionregistration.k8s.io/v1", "kind": "ValidatingWebhookConfiguration", "metadata": {"name": "guard"}, "webhooks": [{"name": "a.io", "rules": rules}]});
        let line = format!(
            "post /apis/admissionregistration.k8s.io/v1/validatingwebhookconfigurations {configuration}"
        );
        assert_eq!(dry_runs(&line).1, expected, "{resources}");
    }
    assert_eq!(dry_runs("forbidden validatingwebhookconfigurations").1, 100);
    assert_eq!(dry_runs("invalid configmaps it is broken").1, 100);
}

/// A validation rule of the CRD can refuse any one of them.
#[test]
fn x1_why_tries_the_update_of_each_custom_resource() {
    let front =
        start_many("define Thing things.example.com", 100, "things/t{} @shop finalizers=[x.io/y] deleting");
    run(&front, "why things --all");
    assert_eq!(front.with(|server| server.requests().filter(|it| it.method == Method::Patch).count()), 100);
}

#[test]
fn undo_in_all_namespaces_reads_past_the_last_write_of_a_namesake() {
    let (front, _) = start("cm/twin @shop\ncm/twin @other");
    front.with(|server| apply(server, Timestamp::now(), "delete cm/twin @other"));
    let directory = tempfile::tempdir().unwrap();
    let output = run(&front, &format!("undo cm/twin -A --yes --save={}", directory.path().display())).0;
    assert!(front.with(|server| server.object("configmaps", "other", "twin").is_some()), "{output}");
}

#[test]
fn lint_lists_many_owners() {
    let front = start_many("", 40, "secret/s{} @shop owners=[cm/gone{}]");
    let output = run(&front, "lint secrets --all").0;
    assert_eq!(output.matches("GC101").count(), 40, "{output}");
    assert_eq!(reads(&front, "/configmaps"), 1);
}

#[test]
fn wide_tree_lists_many_dependents() {
    let front = start_many("cm/owner @shop", 40, "secret/s{} @shop owners=[cm/owner]");
    let output = run(&front, "tree cm/owner -o wide").0;
    assert_eq!(output.matches(" 3d").count(), 41, "{output}");
    assert_eq!(reads(&front, "/secrets/s"), 0);
}
