//! What `kubectl gc undo` finds beyond its arguments, and what it says if it finds nothing.

use gc_cli::Terminal;
use gc_tests::sim::{Effect, FaultRule, Request, Timestamp};
use serde_json::json;

use super::Lab;
use super::undo::MOUNTED;
use crate::world::kubeconfig;

const SHOP: &str =
    "ns/shop\ncm/settings @shop\nsecret/key @shop\nservice/web @shop\nserviceaccount/web @shop";
/// `kubectl delete -f` goes through the files in the order of their names.
const DELETE_DIRECTORY: &str =
    "delete cm/settings @shop\ndelete secret/key @shop\ndelete service/web @shop\ndelete ns/shop";
/// Without a Lease, no deletion has a time.
const TICK: &str = "lease kube-system/first 0s";

impl Lab {
    /// Applies lines between two writes that tell the time.
    fn at_once(&self, lines: &str) {
        self.then(&format!("{TICK}\n{lines}\n{}", TICK.replace("first", "last")));
    }

    /// Runs the command after the first line that contains `text`, with `--yes`.
    #[track_caller]
    pub(super) fn follow(&self, output: &str, text: &str) -> String {
        let after = output.split_once(text).unwrap_or_else(|| panic!("{output}")).1;
        let command = after.lines().nth(1).unwrap().trim().strip_prefix("kubectl gc ").unwrap();
        let command = command.replace(" --kubeconfig=KUBECONFIG", "");
        let save = if command.starts_with("release") { "" } else { "--save DIR" };
        self.run(&format!("{command} --yes {save}"))
    }

    fn fail_watches(&self, resource: &str, effect: Effect, count: u32) {
        let rule = FaultRule::new(&format!("*/{resource}?watch=1*"), effect).times(count);
        self.front.with(|server| server.faults.push(rule));
    }
}

fn release_record(revision: u32, data: &str) -> String {
    let labels =
        json!({"owner": "helm", "name": "web", "status": "deployed", "version": revision.to_string()});
    let metadata = json!({"name": format!("sh.helm.release.v1.web.v{revision}"), "labels": labels});
    format!(
        "post /api/v1/namespaces/shop/secrets {}",
        json!({"metadata": metadata, "data": {"release": data}})
    )
}

/// A cluster in which Helm has uninstalled the release `web` with its ConfigMap.
fn uninstalled() -> Lab {
    let annotations = json!({"meta.helm.sh/release-name": "web", "meta.helm.sh/release-namespace": "shop"});
    let map = json!({"metadata": {"name": "web-settings", "annotations": annotations}});
    let lab = Lab::new(&format!(
        "ns/shop\n{}\npost /api/v1/namespaces/shop/configmaps {map}",
        release_record(2, "MQ==")
    ));
    let mark = json!({"metadata": {"labels": {"status": "uninstalling"}}});
    let mark = Request::merge_patch("/api/v1/namespaces/shop/secrets/sh.helm.release.v1.web.v2", &mark);
    lab.front.with(|server| server.handle(Timestamp::now(), &mark));
    lab.then("delete cm/web-settings @shop\ndelete secret/sh.helm.release.v1.web.v2 @shop");
    lab
}

#[test]
fn yes_names_what_went_before_the_namespace() {
    let lab = Lab::new(SHOP);
    lab.at_once(DELETE_DIRECTORY);
    let output =
        lab.says("undo namespace/shop --yes", 2, "not selected: secret/key -n shop, configmap/settings");
    assert!(lab.has("serviceaccounts", "web") && !lab.has("secrets", "key"), "{output}");
    let output = lab.follow(&output, "To bring these back too");
    assert!(output.contains("Created 3 objects") && output.ends_with("status 0\n"), "{output}");
}

#[test]
fn terminal_offers_what_went_before_the_namespace() {
    let lab = Lab::new(SHOP);
    lab.at_once(DELETE_DIRECTORY);
    let output = lab.answer("undo namespace/shop", "y\ny\n");
    assert!(output.contains("Created 5 objects") && output.ends_with("status 0\n"), "{output}");
    assert_eq!(std::fs::read_dir(lab.directory.path()).unwrap().count(), 1);
}

#[test]
fn one_command_is_one_row() {
    let pod = json!({"metadata": {"name": "build"}, "spec": {"restartPolicy": "Never"}});
    let lab = Lab::new(&format!("{SHOP}\npost /api/v1/namespaces/shop/pods {pod}"));
    lab.at_once(&DELETE_DIRECTORY.replacen('\n', "\ndelete pod/build @shop\n", 1));
    let output = lab.answer("undo", "1\ny\n");
    let rows: Vec<&str> = output.lines().filter(|line| line.starts_with(char::is_numeric)).collect();
    assert!(rows.len() == 2 && rows[0].contains("namespace/shop and 3 more"), "{output}");
    assert!(output.contains("Created 5 objects") && !lab.has("pods", "build"), "{output}");
}

#[test]
fn busy_list_fits_on_one_screen() {
    let lab = Lab::new("ns/shop");
    let name = format!("cm/{}", "long-".repeat(30) + "name");
    for _ in 0..20 {
        lab.then(&format!("{name} @shop\ndelete {name} @shop"));
    }
    let config = kubeconfig(&lab.front);
    let args = format!(
        "kubectl-gc undo --kubeconfig {} --save {}",
        config.display(),
        lab.directory.path().display()
    );
    let mut answers = "all\ny\n".as_bytes();
    let terminal = Terminal { input: Some(&mut answers), ..Terminal::default() };
    let mut out = Vec::new();
    let status = gc_cli::run(
        args.split(' ').map(Into::into),
        Terminal { columns: Some(92), ..terminal },
        &mut out,
        &mut Vec::new(),
    );
    let output = String::from_utf8(out).unwrap();
    let screen = output.split_once("or all:").unwrap().0;
    assert!(screen.lines().count() <= 24 && screen.lines().all(|line| line.len() <= 92), "{output}");
    assert_eq!(
        screen.lines().filter(|line| line.starts_with(char::is_numeric) && line.ends_with("gone")).count(),
        12
    );
    assert!(status == 0 && output.contains("Created 1 object"), "{output}");
}

/// Each command line is wrong, and its answer must have the one that is right.
#[test]
fn no_typed_command_is_a_dead_end() {
    let lab = uninstalled();
    lab.then("ns/blog\nns/wiki\nservice/front @blog\nlabel service/front @blog app=blog\ncm/kept @shop");
    lab.then("define Widget widgets.example.com short=wd\ndelete crd/widgets.example.com");
    lab.then("delete service/front @blog\ndelete ns/wiki");
    let cases: [(&str, &[&str]); 8] = [
        (
            "undo service/front -n blog",
            &["svc front", "svc/front", "svc", "-l app=blog", "front", "cm front"],
        ),
        ("undo service/front -n blog", &["svc frontend -n blog", "all", "svc front -n wiki", "srv front"]),
        ("undo namespace/wiki", &["wiki", "ns wik", "--helm wiki", "namspace wiki"]),
        ("undo --helm web -n shop", &["web", "--helm web -n blog", "helm web -n blog", "deploy web"]),
        (
            "undo customresourcedefinition.apiextensions.k8s.io/widgets.example.com",
            &["widgets", "wd a", "crd widgets"],
        ),
        ("Other objects were deleted", &["last", "cm/kept", "everything"]),
        (
            "restore -f",
            &["helm uninstall web", "release/web", "kubectl delete ns wiki", "delete svc front -n blog"],
        ),
        ("lists the recent deletions", &["ns wiki --force"]),
    ];
    for (expected, typed) in cases {
        for args in typed {
            let output = lab.run(&format!("undo --dry-run=client --save DIR {args}"));
            assert!(output.contains(expected), "undo {args}:\n{output}");
        }
    }
}

#[test]
fn tenant_is_told_to_name_a_namespace() {
    let lab = Lab::new("ns/shop\nfailing 403 *?limit=*");
    let output = lab.says("undo", 1, "add -n with your own namespace");
    assert!(!output.contains("probe"), "{output}");
}

#[test]
fn replace_says_how_to_exchange_a_service() {
    let service = |port| {
        format!(
            "post /api/v1/namespaces/shop/services {}",
            json!({"metadata": {"name": "web"}, "spec": {"ports": [{"port": port}]}})
        )
    };
    let lab = Lab::new(&format!("ns/shop\n{}", service(80)));
    lab.then(&format!("delete service/web @shop\n{}", service(81)));
    let output = lab.says("undo service/web --replace --yes", 2, "kubectl gc delete service/web -n shop");
    assert!(!output.contains("Nothing to do"), "{output}");
    lab.follow(&output, "To exchange another object");
    lab.follow(&output, "Then:");
    assert_eq!(lab.object("services", "shop", "web")["spec"]["ports"][0]["port"], 80);
}

#[test]
fn release_comes_back_with_its_record() {
    let lab = uninstalled();
    lab.says("undo --helm web --yes", 0, "Created 2 objects");
    assert_eq!(
        lab.object("secrets", "shop", "sh.helm.release.v1.web.v2")["metadata"]["labels"]["status"],
        "deployed"
    );
    assert!(lab.has("configmaps", "web-settings"));
}

#[test]
fn restore_mixes_no_two_histories_of_a_release() {
    let lab = uninstalled();
    lab.says("undo --helm web --dry-run", 0, "Create 2 objects");
    lab.then(&release_record(1, "Mg=="));
    lab.says("restore -f DIR --yes", 0, "would mix the two histories");
    assert!(lab.has("configmaps", "web-settings") && !lab.has("secrets", "sh.helm.release.v1.web.v2"));
}

#[test]
fn definition_comes_back_with_its_objects() {
    let widget = json!({"apiVersion": "example.com/v1", "kind": "Widget", "metadata": {"name": "a"}, "spec": {"size": 3}});
    let lab = Lab::new(&format!(
        "ns/shop\ndefine Widget widgets.example.com\npost /apis/example.com/v1/namespaces/shop/widgets {widget}"
    ));
    lab.then("delete crd/widgets.example.com");
    let output = lab.says("undo crd/widgets.example.com --yes", 0, "Saved 2 objects");
    assert_eq!(lab.object("widgets.example.com", "shop", "a")["spec"]["size"], 3, "{output}");
}

#[test]
fn lists_make_up_for_a_watch_that_lacks_events() {
    let lab = Lab::new("ns/shop");
    let version = lab.object("namespaces", "", "shop")["metadata"]["resourceVersion"].clone();
    lab.front.with(|server| server.compact(version.as_str().unwrap().parse().unwrap()));
    lab.then("secret/key @shop");
    for number in 0..50 {
        lab.then(&format!("cm/later-{number} @shop"));
    }
    lab.then("delete secret/key @shop");
    let bookmark = json!({"type": "BOOKMARK", "object": {"metadata": {"resourceVersion": "1"}}});
    lab.fail_watches("secrets", Effect::Json(bookmark), u32::MAX);
    let output = lab.says("undo --yes", 3, "secret/key");
    assert!(output.contains("only briefly can be missing"), "{output}");
}

#[test]
fn cache_of_another_server_is_tried() {
    let lab = Lab::new("ns/shop\nsecret/key @shop\ndelete secret/key @shop");
    for number in 0..200 {
        lab.then(&format!("cm/later-{number} @shop"));
    }
    // The first connections reach a server that has just restarted.
    let version = lab.object("configmaps", "shop", "later-199")["metadata"]["resourceVersion"].clone();
    let message = format!("too old resource version: 1 ({})", version.as_str().unwrap());
    lab.fail_watches(
        "secrets",
        Effect::Status { code: 410, reason: "Expired".into(), message, retry_after_s: None },
        4,
    );
    lab.says("undo secrets --yes", 0, "Created 1 object");
}

#[test]
fn delete_names_the_lists_that_have_failed() {
    let lab = Lab::new("ns/shop\ncm/a @shop\nfailing 500 */secrets?*resourceVersionMatch*");
    let output = lab.run("delete cm/a --yes --save DIR");
    assert!(output.contains("cannot check whether other objects have gone too"), "{output}");
}

#[test]
fn volume_is_retained_before_the_search() {
    let lab = Lab::new(MOUNTED);
    lab.then("delete persistentvolumeclaim/data @shop\nfailing 500 *?*fieldSelector=*");
    lab.says("undo pvc/data --yes", 1, "Retained persistentvolume/disk");
    assert_eq!(lab.policy("disk"), "Retain");
}

#[test]
fn yes_retains_even_if_it_cannot_choose() {
    let lab = Lab::new(MOUNTED);
    lab.then("delete persistentvolumeclaim/data @shop");
    lab.says("undo --yes", 3, "undo --finish");
    assert_eq!(lab.policy("disk"), "Retain");
}

#[test]
fn volume_that_was_retained_while_terminating_returns() {
    for fault in ["", "failing 403 *?watch=1*"] {
        let lab = Lab::new(&format!("{MOUNTED}\ndelete pod/db @shop\n{fault}"));
        lab.then("delete pv/disk\ndelete persistentvolumeclaim/data @shop");
        lab.then(r#"patch pv/disk {"spec": {"persistentVolumeReclaimPolicy": "Retain"}}"#);
        let release = json!({"metadata": {"finalizers": null}});
        for path in ["/api/v1/namespaces/shop/persistentvolumeclaims/data", "/api/v1/persistentvolumes/disk"]
        {
            lab.front.with(|server| server.handle(Timestamp::now(), &Request::merge_patch(path, &release)));
        }
        let output = lab.run("undo pvc/data --yes --save DIR");
        assert_eq!(
            lab.object("persistentvolumeclaims", "shop", "data")["spec"]["volumeName"],
            "disk",
            "{output}"
        );
        assert_eq!(lab.policy("disk"), "Retain");
    }
}

#[test]
fn empty_namespace_with_a_gap_is_no_success() {
    let lab = Lab::new("ns/shop\nsecret/key @shop\nforbidden secrets");
    lab.then("delete ns/shop");
    lab.says("undo namespace/shop --yes", 2, "namespace/shop: comes back empty");
}

#[test]
fn earlier_revisions_come_back() {
    let lab = Lab::new("ns/shop");
    let owner =
        json!({"apiVersion": "apps/v1", "kind": "Deployment", "name": "web", "uid": "1", "controller": true});
    let set = |revision: &str| {
        let annotations = json!({"deployment.kubernetes.io/revision": revision});
        let metadata = json!({"name": format!("web-{revision}"), "annotations": annotations, "ownerReferences": [owner]});
        json!({"apiVersion": "apps/v1", "kind": "ReplicaSet", "metadata": metadata})
    };
    let deployment =
        json!({"apiVersion": "apps/v1", "kind": "Deployment", "metadata": {"name": "web", "uid": "1"}});
    lab.write(
        "all.json",
        json!({"apiVersion": "v1", "kind": "List", "items": [deployment, set("9"), set("10")]}).to_string(),
    );
    let output = lab.says("restore -f DIR --yes", 0, "web-10: a controller makes new ones");
    assert!(lab.has("replicasets.apps", "web-9"), "{output}");
}

#[test]
fn namespace_names_its_roles_in_kube_system() {
    let lab = Lab::new(&format!("{SHOP}\ncm/leader @kube-system\nns/blog\ncm/other @blog"));
    lab.at_once("delete cm/leader @kube-system\ndelete cm/other @blog\ndelete ns/shop");
    let output = lab.says("undo namespace/shop --yes", 2, "not selected: configmap/leader -n kube-system.");
    lab.follow(&output, "To bring these back too");
    assert!(lab.object("configmaps", "kube-system", "leader").is_object());
}

#[test]
fn terminating_definition_nearby_ends_the_screen() {
    let widget = json!({"apiVersion": "example.com/v1", "kind": "Widget", "metadata": {"name": "db", "finalizers": ["a.io/b"]}});
    let lab = Lab::new(&format!(
        "{SHOP}\nns/apps\ndefine Widget widgets.example.com\npost /apis/example.com/v1/namespaces/apps/widgets {widget}"
    ));
    lab.at_once("delete crd/widgets.example.com\ndelete service/web @shop");
    let output = lab.says("undo service/web --yes", 0, "undo crd widgets.example.com");
    assert!(output.find("undo crd").unwrap() > output.find("To bring these back too").unwrap(), "{output}");
}

#[test]
fn file_of_a_definition_points_to_its_objects() {
    let widget = json!({"apiVersion": "example.com/v1", "kind": "Widget", "metadata": {"name": "a"}});
    let lab = Lab::new(&format!(
        "ns/shop\ndefine Widget widgets.example.com\npost /apis/example.com/v1/namespaces/shop/widgets {widget}"
    ));
    lab.then("delete crd/widgets.example.com");
    let output = lab.says("undo crd/widgets.example.com", 3, "Saved 1 object");
    let output = lab.follow(&output, "To continue at any time");
    let output = lab.follow(&output, "The files have no objects of widgets.example.com");
    assert!(lab.has("widgets.example.com", "a"), "{output}");
}

#[test]
fn last_lines_name_a_disk_in_danger() {
    let lab = Lab::new(&format!("{MOUNTED}\nsecret/key @shop"));
    lab.at_once("delete secret/key @shop\ndelete persistentvolumeclaim/data @shop");
    let output = lab.says("undo secret/key --yes", 2, "their volumes are not retained");
    assert!(output.lines().rev().nth(1).unwrap().contains("kubectl patch pv disk"), "{output}");
}

#[test]
fn replica_set_stays_away_with_its_deployment() {
    let lab = Lab::new(SHOP);
    lab.front.with(|server| {
        let now = Timestamp::now();
        let workload =
            "deploy/web @shop\nrs/web @shop\ncontrols deployments.apps/web replicasets.apps/web @shop";
        // The namespace is deleted before the collector has seen that the Deployment is gone.
        for line in format!("{workload}\n{TICK}\ndelete deployments.apps/web @shop\ndelete ns/shop").lines() {
            crate::world::apply(server, now, line);
        }
    });
    lab.then(&TICK.replace("first", "last"));
    let output = lab.says("undo namespace/shop --yes", 2, "not selected: deployment.apps/web");
    assert!(!lab.has("replicasets.apps", "web"), "{output}");
}

#[test]
fn file_of_delete_lacks_no_objects_of_an_empty_definition() {
    let lab = Lab::new("ns/shop\ndefine Widget widgets.example.com");
    lab.says("delete crd/widgets.example.com --yes --save DIR", 0, "Saved 1 object");
    let output = lab.says("restore -f DIR --yes", 0, "Created 1 object");
    assert!(!output.contains("undo crd"), "{output}");
}

#[test]
fn replaced_password_ends_with_the_restart() {
    let install = |password, address| {
        let secret = json!({"metadata": {"name": "key"}, "data": {"password": password}});
        let service = json!({"metadata": {"name": "web"}, "spec": {"clusterIP": address}});
        format!(
            "post /api/v1/namespaces/shop/secrets {secret}\npost /api/v1/namespaces/shop/services {service}"
        )
    };
    let pod = json!({"spec": {"containers": [{"envFrom": [{"secretRef": {"name": "key"}}]}]}});
    let workload = json!({"metadata": {"name": "web"}, "spec": {"template": pod}});
    let lab = Lab::new(&format!("ns/shop\npost /apis/apps/v1/namespaces/shop/deployments {workload}"));
    lab.then(&install("MQ==", "10.0.0.1"));
    lab.then("delete secret/key @shop\ndelete service/web @shop");
    lab.then(&install("Mg==", "10.0.0.2"));
    let output = lab.says("undo secret/key service/web --replace --yes", 0, "Restart");
    let last = output.lines().rfind(|line| line.contains("kubectl")).unwrap();
    assert!(last.contains("kubectl rollout restart deployment/web -n shop"), "{output}");
    assert!(!output.contains("gc delete"), "{output}");
}

#[test]
fn list_shortens_the_kind_and_keeps_the_name() {
    let name = "settings-of-the-payment-service-in-staging-two";
    let lab = Lab::new(&format!("ns/shop\ndeploy/{name} @shop"));
    lab.then(&format!("delete deployments.apps/{name} @shop"));
    let output = lab.says("undo", 3, &format!("/{name} "));
    assert!(!output.lines().any(|row| row.starts_with('1') && row.contains(".apps")), "{output}");
}

#[test]
fn restart_is_no_difference() {
    let install = |metadata| {
        let workload = json!({"metadata": {"name": "web"}, "spec": {"template": {"metadata": metadata}}});
        format!("post /apis/apps/v1/namespaces/shop/deployments {workload}")
    };
    let lab = Lab::new(&format!("ns/shop\n{}", install(json!({}))));
    lab.then("delete deployments.apps/web @shop");
    lab.then(&install(json!({"annotations": {"kubectl.kubernetes.io/restartedAt": "2027-01-01T00:00:00Z"}})));
    lab.says("undo deployment/web --replace --yes", 0, "Nothing to do");
}

#[test]
fn failed_search_for_the_oldest_version_is_a_gap() {
    let status =
        |code| Effect::Status { code, reason: "No".into(), message: "no".into(), retry_after_s: None };
    let cases = [(Effect::CutBefore, true), (status(429), true), (status(500), true), (status(410), false)];
    std::thread::scope(|threads| {
        for (effect, is_gap) in cases {
            // The command repeats a failed request after pauses.
            threads.spawn(move || {
                let lab = Lab::new("ns/shop\nsecret/key @shop");
                let rule = FaultRule::new("*?*-probe*resourceVersion=*", effect);
                lab.front.with(|server| server.faults.push(rule));
                let output = lab.says("undo secret/other --yes", 1, "found no deletion");
                assert_eq!(output.contains("requests have failed"), is_gap, "{output}");
            });
        }
    });
}
