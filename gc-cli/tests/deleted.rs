//! `kubectl gc deleted`: its requests to gc-daemon, and how it prints the answers.

use std::io::{BufRead, BufReader, Write};
use std::net::TcpListener;
use std::thread;

use expect_test::{Expect, expect};
use gc_tests::http::Front;
use gc_tests::sim::Timestamp;
use serde_json::{Value, json};

use crate::world::{check, run_reading, start};

/// Runs `deleted` against a fake gc-daemon that answers with `pages`. Compares the requests and the output.
#[track_caller]
fn deleted(args: &str, pages: &[Value], expected: &Expect) {
    deleted_in(&start("cm/other @shop"), args, pages, expected);
}

#[track_caller]
fn deleted_in(world: &(Front, Timestamp), args: &str, pages: &[Value], expected: &Expect) {
    let daemon = TcpListener::bind("127.0.0.1:0").unwrap();
    let url = format!("http://{}", daemon.local_addr().unwrap());
    let serve = move |page: Value| {
        let (mut connection, _) = daemon.accept().unwrap();
        let lines = BufReader::new(&connection).lines().map(Result::unwrap);
        let head: Vec<String> = lines.take_while(|line| !line.is_empty()).collect();
        let page = page.to_string();
        write!(
            connection,
            "HTTP/1.1 200 OK\r\nContent-Length: {}\r\nConnection: close\r\n\r\n{page}",
            page.len()
        )
        .unwrap();
        head[0].replace("&limit=8000&causes=8000", "").replace(" HTTP/1.1", "\n")
    };
    let pages = pages.to_vec();
    let served = thread::Builder::new()
        .name("daemon".into())
        .spawn(|| pages.into_iter().map(serve).collect::<String>());
    let output = run_reading(world, &format!("deleted {args} --daemon {url}"));
    let output = output.replace(&url, "URL").replace(" --kubeconfig=KUBECONFIG", "");
    // The age of the fixed times grows, and so does the width of its column.
    let ageless = |line: &str| match line.split_once("NAMESPACE").or(line.split_once(" ago   ")) {
        Some((_, rest)) if line.starts_with('#') => format!("NAMESPACE{rest}\n"),
        Some((_, rest)) => format!("{rest}\n"),
        None => format!("{line}\n"),
    };
    let output: String = output.lines().map(ageless).collect();
    expected.assert_eq(&(served.unwrap().join().unwrap() + &output));
}

/// `name` is `RESOURCE/KIND/NAMESPACE/NAME`. The last part is also the UID.
fn object(name: &str, cause: &str, changes: &Value) -> Value {
    let [resource, kind, namespace, name] = name.splitn(4, '/').collect::<Vec<_>>()[..] else {
        panic!("{name}")
    };
    let api_version = resource.split_once('.').map_or("v1".into(), |(_, group)| format!("{group}/v1"));
    let object = json!({
        "time": "2026-12-19T22:10:05.123Z", "resource": resource, "apiVersion": api_version, "kind": kind,
        "namespace": namespace, "name": name, "uid": name, "reason": "unknown", "wasObserved": true,
        "wasSeenLate": false, "isTerminating": false, "cause": cause, "count": 0, "lost": 0,
    });
    changed(object, changes)
}

fn page(causes: &[Value], objects: &[Value], changes: &Value) -> Value {
    let page = json!({
        "since": "2026-12-19T22:00:00Z", "completeSince": "2026-12-19T20:00:00Z", "startedAt": "2026-12-19T20:00:00Z",
        "hasFile": false, "unwrittenEntries": 0, "count": 0, "causeCount": 0, "causes": causes, "objects": objects,
        "continue": "",
    });
    changed(page, changes)
}

fn changed(mut value: Value, changes: &Value) -> Value {
    changes.as_object().into_iter().flatten().for_each(|(key, it)| value[key] = it.clone());
    value
}

/// A pruned namespace on two pages, an owner that was never seen, and two single deletions.
fn accident() -> [Value; 2] {
    let none = &Value::Null;
    let shop = object("namespaces/Namespace//shop", "", &json!({"isTerminating": true}));
    let absent = object("/ConfigMap//it's", "", &json!({"wasObserved": false}));
    let maps =
        ["a", "b", "c", "d"].map(|name| object(&format!("configmaps/ConfigMap/shop/{name}"), "shop", none));
    let rest = [
        shop.clone(),
        object("persistentvolumeclaims//shop/data", "shop", &json!({"isTerminating": true})),
        object("widgets.example.com//other/w", "it's", none),
        object("jobs.batch/Job/other/backup", "", &json!({"reason": "expired"})),
        object("pods/Pod/other/odd\u{1b}[31m", "", none),
    ];
    let causes = [shop, absent];
    [page(&causes, &maps, &json!({"continue": "next"})), page(&causes, &rest, none)]
}

#[test]
fn x1b_deleted_groups_all_pages_by_cause() {
    deleted(
        "--since 2d",
        &accident(),
        &expect![[r#"
            GET /debug/journal/deleted?since=172800
            GET /debug/journal/deleted?since=2026-12-19T22%3A00%3A00Z&continue=next
            NAMESPACE   DELETED                 OBJECTS   STATE
            other       widgets.example.com/w   1         name only
            shop        namespace/shop          6         name only

            widgets.example.com/w -n other: The garbage collector has deleted it, because its owner configmap/it's was not found.

            Deletions from more than 3d ago may be missing; -o wide says more.
            exit status 0
        "#]],
    );
}

#[test]
fn x1b_deleted_lists_every_object_on_request() {
    deleted(
        "-o wide",
        &accident(),
        &expect![[r#"
            GET /debug/journal/deleted?since=3600
            GET /debug/journal/deleted?since=2026-12-19T22%3A00%3A00Z&continue=next
            NAMESPACE   DELETED                 OBJECTS   STATE       UID
            other       widgets.example.com/w   1         name only   w
            shop        namespace/shop          6         name only   shop

            AT THE LATEST          OBJECT                               NOTES
            2026-12-19T22:10:05Z   configmap/a -n shop                  with namespace/shop
            2026-12-19T22:10:05Z   configmap/b -n shop                  with namespace/shop
            2026-12-19T22:10:05Z   configmap/c -n shop                  with namespace/shop
            2026-12-19T22:10:05Z   configmap/d -n shop                  with namespace/shop
            2026-12-19T22:10:05Z   namespace/shop                       still terminating
            2026-12-19T22:10:05Z   persistentvolumeclaim/data -n shop   with namespace/shop, still terminating
            2026-12-19T22:10:05Z   widgets.example.com/w -n other       with configmap/it's
            2026-12-19T22:10:05Z   job.batch/backup -n other            its time to live was over
            2026-12-19T22:10:05Z   pod/odd\u{1b}[31m -n other

            widgets.example.com/w -n other: The garbage collector has deleted it, because its owner configmap/it's was not found.

            namespace/shop
              Who did it   jq -c 'select(.verb == "delete") | select(.objectRef | .resource == "namespaces" and .name == "shop") | [.requestReceivedTimestamp, .user.username, .userAgent, .responseStatus.code]' audit.log

            The API server remembers at least the last 3d; an earlier deletion may have expired.
            exit status 0
        "#]],
    );
    deleted(
        "-o name",
        &accident(),
        &expect![[r#"
        GET /debug/journal/deleted?since=3600
        GET /debug/journal/deleted?since=2026-12-19T22%3A00%3A00Z&continue=next
        configmap/a
        configmap/b
        configmap/c
        configmap/d
        job.batch/backup -n other
        namespace/shop
        persistentvolumeclaim/data
        pod/odd��31m -n other
        widgets.example.com/w -n other
        exit status 0
    "#]],
    );
}

#[test]
fn x1b_deleted_resolves_served_and_unserved_types() {
    let pod = object("pods/Pod/shop/web", "", &Value::Null);
    let entry = json!({
        "time": "2026-12-19T22:10:05Z", "resource": "pods", "namespace": "shop", "name": "web", "uid": "web",
        "action": "observedDeletion", "policy": "", "reason": "unknown", "owners": [], "causes": [], "auditId": "",
        "answer": "", "gone": "2026-12-19T22:10:06Z",
    });
    deleted(
        "po web -n shop",
        &[
            page(&[], std::slice::from_ref(&pod), &Value::Null),
            json!({}),
            page(&[], &[pod], &Value::Null),
            json!([entry]),
        ],
        &expect![[r#"
            GET /debug/journal/deleted?since=3600&namespace=shop&type=Pod.&name=web
            GET /configz
            GET /debug/journal/deleted?since=2026-12-19T22%3A09%3A05Z&because=web
            GET /debug/journal?uid=web
            NAMESPACE   DELETED   OBJECTS   STATE
            shop        pod/web   1         name only

            AT THE LATEST          OBJECT    NOTES
            2026-12-19T22:10:05Z   pod/web

            pod/web -n shop: A user or a controller has deleted it, not the garbage collector.

            pod/web -n shop
              Who did it   jq -c 'select((.verb | startswith("delete")) or .objectRef.subresource == "eviction") | select(.objectRef | .resource == "pods" and .namespace == "shop" and (.name == "web" or .name == null)) | [.requestReceivedTimestamp, .user.username, .userAgent, .responseStatus.code]' audit.log

            Deletions from more than 3d ago may be missing; -o wide says more.
            exit status 0
        "#]],
    );
    deleted(
        "widgets --because deploy/web",
        &[page(&[], &[], &Value::Null)],
        &expect![[r#"
            GET /debug/journal/deleted?since=3600&because=Deployment.apps%2Fweb&type=widgets
            Found no such deletion in the recent past (CLUSTER).

            Only the journal was read: the server doesn't have a resource type "widgets"; if its definition was deleted, run: `kubectl gc undo crd`
            exit status 0
        "#]],
    );
}

#[test]
fn x1b_deleted_says_what_the_journal_lacks() {
    let shop = object("namespaces/Namespace//shop", "", &json!({"lost": 7}));
    let (earlier, later) = ("2026-12-19T22:05:00Z", "2026-12-19T22:30:00Z");
    let full = [page(&[shop], &[], &json!({"completeSince": later}))];
    deleted(
        "--because ns/shop",
        &full,
        &expect![[r#"
            GET /debug/journal/deleted?since=3600&because=Namespace.%2Fshop
            NAMESPACE   DELETED          OBJECTS   STATE
            shop        namespace/shop   1         name only

            namespace/shop
              Missing      the journal has dropped at least 7 of its objects
              Who did it   jq -c 'select(.verb == "delete") | select(.objectRef | .resource == "namespaces" and .name == "shop") | [.requestReceivedTimestamp, .user.username, .userAgent, .responseStatus.code]' audit.log

            The API server remembers at least the last 3d; an earlier deletion may have expired. The journal was full, and has dropped its entries before 2026-12-19T22:30:00Z. To keep more, run gc-daemon with --journal-file.
            exit status 0
        "#]],
    );
    deleted(
        "-o name",
        &full,
        &expect![[r#"
            GET /debug/journal/deleted?since=3600
            Warning: The API server remembers at least the last 3d; an earlier deletion may have expired. The journal was full, and has dropped its entries before 2026-12-19T22:30:00Z. To keep more, run gc-daemon with --journal-file.
            exit status 0
        "#]],
    );
    let young = json!({"completeSince": earlier, "startedAt": earlier});
    deleted(
        "",
        &[page(&[], &[], &young)],
        &expect![[r#"
            GET /debug/journal/deleted?since=3600
            Found no such deletion in the recent past (CLUSTER).

            The API server remembers at least the last 3d; an earlier deletion may have expired. The journal begins at 2026-12-19T22:05:00Z, when gc-daemon started without --journal-file.
            exit status 0
        "#]],
    );
    let restarted = json!({"hasFile": true, "startedAt": later, "unwrittenEntries": 3});
    deleted(
        "",
        &[page(&[], &[], &restarted)],
        &expect![[r#"
            GET /debug/journal/deleted?since=3600
            Found no such deletion in the recent past (CLUSTER).

            The API server remembers at least the last 3d; an earlier deletion may have expired. gc-daemon was restarted at 2026-12-19T22:30:00Z, and its journal lacks the time in which it was not running. This list may be incomplete: 3 entries could not be written to --journal-file. The log of gc-daemon says why.
            exit status 0
        "#]],
    );
}

#[test]
fn x1b_deleted_refuses_bad_input_with_advice() {
    check(&expect![[r#"
        cm/web @shop
        $ deleted
        > Found no such deletion in the recent past (CLUSTER).
        >
        > The API server remembers at least the last 3d; an earlier deletion may have expired. The journal of gc-daemon was not read: no running pod of gc-daemon was found
        > exit status 0
        $ deleted --daemon-namespace tools
        > Found no such deletion in the recent past (CLUSTER).
        >
        > The API server remembers at least the last 3d; an earlier deletion may have expired. The journal of gc-daemon was not read: no running pod of gc-daemon was found in the namespace tools
        > exit status 0
        $ deleted --because shop
        > error: --because "shop" names no object; write TYPE/NAME
        > exit status 1
        $ deleted pod/a pod/b
        > error: "pod/a pod/b" is not one type or one object; write TYPE or TYPE/NAME
        > exit status 1
        $ deleted --since yesterday
        > error: invalid value 'yesterday' for '--since <TIME>': must be a period such as 10m or 2d, or a time such as 2026-01-31T08:00:00Z
        >
        > For more information, try '--help'.
        > exit status 1
        ---
        forbidden pods
        $ deleted
        > Found no such deletion in the recent past (CLUSTER).
        >
        > The API server remembers at least the last 3d; an earlier deletion may have expired. Not included, because you may not list them: the trash (if there is one), pods. The journal of gc-daemon was not read: you may not list the pods in which gc-daemon would run
        > exit status 0
    "#]]);
}

#[test]
fn x1b_daemon_outside_of_pods_is_named() {
    check(&expect![[r#"
        lease kube-system/gc-daemon 1s master-1_0123456789abcdef
        $ deleted
        > Found no such deletion in the recent past (CLUSTER).
        >
        > The API server remembers at least the last 3d; an earlier deletion may have expired. The journal of gc-daemon was not read: no running pod of gc-daemon was found, but its Lease is held by an instance on master-1. On that machine, add --daemon=http://127.0.0.1:10262, unless --metrics-bind-address names another address. On any other, first run this in a second terminal: `ssh -N -L 10262:127.0.0.1:10262 master-1`
        > exit status 0
        $ why cm/gone
        > error: configmaps "gone" does not exist in the namespace "shop"; to find out why it was deleted, add --daemon with the address of gc-daemon (no running pod of gc-daemon was found, but its Lease is held by an instance on master-1). On that machine, add --daemon=http://127.0.0.1:10262, unless --metrics-bind-address names another address. On any other, first run this in a second terminal: `ssh -N -L 10262:127.0.0.1:10262 master-1`
        > exit status 1
        ---
        lease kube-system/gc-daemon 600s master-1_0123456789abcdef
        $ deleted
        > Found no such deletion in the recent past (CLUSTER).
        >
        > The API server remembers at least the last 3d; an earlier deletion may have expired. The journal of gc-daemon was not read: no running pod of gc-daemon was found
        > exit status 0
        ---
        lease default/gc-daemon 1s master-1_0123456789abcdef
        $ deleted
        > Found no such deletion in the recent past (CLUSTER).
        >
        > The API server remembers at least the last 3d; an earlier deletion may have expired. The journal of gc-daemon was not read: no running pod of gc-daemon was found
        > exit status 0
        ---
        lease kube-system/gc-daemon 1s -v_0123456789abcdef
        $ deleted
        > Found no such deletion in the recent past (CLUSTER).
        >
        > The API server remembers at least the last 3d; an earlier deletion may have expired. The journal of gc-daemon was not read: no running pod of gc-daemon was found
        > exit status 0
    "#]]);
}

/// Runs `deleted` for an answer with one claim or volume of each fate. `more` adds lines to the cluster.
#[track_caller]
fn deleted_volumes(more: &str, expected: &Expect) {
    let world = start(&format!(
        "pvc/orders @shop\npvc/archive @shop\npvc/pending @shop\npvc/logs @shop
         volume pv/nfs shop/orders\nvolume pv/kept shop/archive Retain\nvolume pv/pvc-3 shop/logs\n{more}"
    ));
    let coordinate = |resource: &str, kind: &str, namespace: &str, name: &str| {
        let object = world.0.with(|server| server.object(resource, namespace, name)).unwrap_or_default();
        let uid = object["metadata"]["uid"].as_str().unwrap_or(name);
        let fields =
            json!({"apiVersion": "v1", "kind": kind, "namespace": namespace, "name": name, "uid": uid});
        if name.is_empty() { Value::Null } else { fields }
    };
    let item = |[fate, claim, volume]: [&str; 3]| {
        let command = format!("kubectl patch pv $(kubectl get pvc {claim} -n shop) -p PATCH");
        json!({
            "time": "2026-12-19T22:10:05Z", "fate": fate, "isClaimDeleted": claim != "logs",
            "claim": coordinate("persistentvolumeclaims", "PersistentVolumeClaim", "shop", claim),
            "volume": coordinate("persistentvolumes", "PersistentVolume", "", volume),
            "cause": coordinate("namespaces", "Namespace", "", if fate == "destroyed" { "shop" } else { "" }),
            "retainCommand": if fate.ends_with("Terminating") { &command } else { "" },
        })
    };
    let items = [
        ["claimTerminating", "archive", ""],
        ["claimTerminating", "orders", ""],
        ["claimTerminating", "pending", ""],
        ["volumeTerminating", "logs", "pvc-3"],
        ["destroyed", "uploads", "pvc-1"],
        ["volumeDeleted", "cache", "pvc-2"],
        ["claimDeleted", "unbound", ""],
    ];
    let volumes = json!({"volumes": {"counts": {"claimTerminating": 3, "volumeTerminating": 1, "destroyed": 1, "volumeDeleted": 1, "claimDeleted": 3}, "items": items.map(item)}});
    deleted_in(&world, "-n shop", &[page(&[], &[], &volumes)], expected);
}

#[test]
fn x1b_deleted_begins_with_claims_and_their_volumes() {
    deleted_volumes(
        "",
        &expect![[r#"
            GET /debug/journal/deleted?since=3600&namespace=shop
            Found no such deletion in the recent past (CLUSTER).

            The disks:
              persistentvolumeclaims logs, orders -n shop: not retained, and will be destroyed after the claim is gone
              persistentvolumeclaim/uploads -n shop: destroyed
              persistentvolumeclaim/unbound -n shop: no volume of it is known
              persistentvolumeclaim/cache -n shop: the volume is gone, and its disk may be destroyed
              persistentvolumeclaim/pending -n shop: it has no volume
              persistentvolumeclaim/archive -n shop: retained
              2 more are not named; select fewer with -n or --since.

            To keep the disks, and take a deletion back, run at once:
              kubectl gc undo -n shop

            The API server remembers at least the last 3d; an earlier deletion may have expired.
            exit status 0
        "#]],
    );
}

#[test]
fn x1b_deleted_does_not_guess_hidden_reclaim_policies() {
    deleted_volumes(
        "forbidden persistentvolumes",
        &expect![[r#"
            GET /debug/journal/deleted?since=3600&namespace=shop
            Found no such deletion in the recent past (CLUSTER).

            The disks:
              persistentvolumeclaims archive, logs, orders and 1 more -n shop: unknown, because the volumes cannot be listed
              persistentvolumeclaim/uploads -n shop: destroyed
              persistentvolumeclaim/unbound -n shop: no volume of it is known
              persistentvolumeclaim/cache -n shop: the volume is gone, and its disk may be destroyed
              2 more are not named; select fewer with -n or --since.

            To keep the disks, and take a deletion back, run at once:
              kubectl gc undo -n shop

            The API server remembers at least the last 3d; an earlier deletion may have expired.
            exit status 0
        "#]],
    );
}
