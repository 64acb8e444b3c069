//! The whole screens of ordinary accidents, at 80 columns. The user answers yes, and pastes the commands for pods.

use std::io::{self, BufReader, Read, Write};
use std::sync::Mutex;
use std::thread;
use std::time::Duration;

use expect_test::expect_file;
use gc_cli::Terminal;
use gc_tests::sim::{ApiServer, Timestamp};
use serde_json::json;
use tempfile::TempDir;

use crate::storage::{CLAIMS, Site, delete, is_terminating, patch, text};
use crate::world::{apply, kubeconfig};

const SETS: &str = "/apis/apps/v1/namespaces/shop/statefulsets";

/// Has both outputs, and the echo of the input.
#[derive(Default)]
struct Screen(Mutex<String>);

impl Screen {
    fn text(&self) -> String {
        self.0.lock().unwrap().clone()
    }
}

impl Write for &Screen {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.0.lock().unwrap().push_str(str::from_utf8(bytes).unwrap());
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

impl Read for &Screen {
    fn read(&mut self, mut buffer: &mut [u8]) -> io::Result<usize> {
        assert!(self.text().len() < 20_000, "a question keeps coming: {}", self.text());
        self.write_all(b"y\n")?;
        buffer.write(b"y\n")
    }
}

/// A site with running StatefulSets of these names. Each replica has a disk.
fn databases(names: &[&str], replicas: u64) -> Site {
    let site = Site::new("");
    for name in names {
        for ordinal in 0..replicas {
            site.apply(&format!("disk shop/data-{name}-{ordinal} Delete"));
        }
        let spec = json!({"replicas": replicas, "volumeClaimTemplates": [{"metadata": {"name": "data"}}]});
        site.apply(&format!("post {SETS} {}", json!({"metadata": {"name": name}, "spec": spec})));
    }
    site.front.with(run_stateful_sets);
    site
}

/// Like the real controller, this gives a pod an empty claim if it has none.
fn run_stateful_sets(server: &mut ApiServer) {
    for set in server.objects("statefulsets.apps") {
        let name = text(&set["metadata"]["name"]);
        for ordinal in 0..3 {
            let pod = format!("{name}-{ordinal}");
            let claim = format!("data-{pod}");
            let is_wanted = Some(ordinal) < set["spec"]["replicas"].as_u64();
            let exists = server.object("pods", "shop", &pod).is_some();
            if exists && !is_wanted {
                delete(server, &format!("/api/v1/namespaces/shop/pods/{pod}"));
            }
            if exists || !is_wanted {
                continue;
            }
            match server.object(CLAIMS, "shop", &claim) {
                None => apply(server, Timestamp::now(), &format!("pvc/{claim} @shop")),
                Some(old) if is_terminating(&old) => continue,
                Some(_) => {}
            }
            let owner = json!({
                "apiVersion": "apps/v1", "kind": "StatefulSet", "name": name, "uid": set["metadata"]["uid"], "controller": true,
            });
            let body = json!({
                "metadata": {"name": pod, "ownerReferences": [owner]},
                "spec": {"nodeName": "a", "volumes": [{"name": "data", "persistentVolumeClaim": {"claimName": claim}}]},
            });
            apply(server, Timestamp::now(), &format!("post /api/v1/namespaces/shop/pods {body}"));
        }
    }
}

/// Runs the commands in `lines` that stop and start applications.
fn paste(server: &mut ApiServer, lines: &str) {
    for command in lines.lines().filter_map(|line| line.strip_prefix("  kubectl ")) {
        let words: Vec<&str> = command.split(' ').collect();
        for name in words[2..].iter().take_while(|word| !word.starts_with('-')) {
            match words[..2] {
                ["delete", "pvc"] => delete(server, &format!("/api/v1/namespaces/shop/{CLAIMS}/{name}")),
                ["scale", "statefulset"] => {
                    let replicas =
                        words.iter().find_map(|word| word.strip_prefix("--replicas=")?.parse::<u64>().ok());
                    patch(server, &format!("{SETS}/{name}"), &json!({"spec": {"replicas": replicas}}));
                }
                _ => {}
            }
        }
    }
}

/// Compares the screen with the file `name`, and returns its rows. `user` gets each new part of the screen.
fn check(site: &Site, name: &str, args: &str, user: impl Fn(&mut ApiServer, &str)) -> usize {
    let directory = TempDir::new().unwrap();
    let config = kubeconfig(&site.front);
    let config_flag = format!(" --kubeconfig={}", config.display());
    let line = format!("kubectl-gc {args} --save {}/saved.yaml{config_flag}", directory.path().display());
    let screen = Screen::default();
    let status = thread::scope(|scope| {
        let command = scope.spawn(|| {
            let mut input = BufReader::new(&screen);
            let terminal = Terminal { input: Some(&mut input), ..Terminal::default() };
            gc_cli::run(
                line.split(' ').map(Into::into),
                Terminal { columns: Some(80), ..terminal },
                &mut &screen,
                &mut &screen,
            )
        });
        let mut read = 0;
        loop {
            let has_ended = command.is_finished();
            let shown = screen.text();
            site.front.with(|server| {
                user(server, &shown[read..]);
                run_stateful_sets(server);
                site.reconcile(server);
            });
            if has_ended {
                return command.join().unwrap();
            }
            read = shown.len();
            thread::sleep(Duration::from_millis(20));
        }
    });
    let shown =
        screen.text().replace(&config_flag, "").replace(&format!("{}/", directory.path().display()), "");
    let shown = shown.replace(&site.front.url().to_string(), "https://127.0.0.1:6443");
    crate::width::check(&shown, 80);
    // The time depends on the machine.
    let timeless = |line: &str| {
        line.split_once(" ago: ").map_or(line.into(), |(_, what)| format!("Deleted 5s ago: {what}"))
    };
    let lines: Vec<String> = shown.lines().map(timeless).collect();
    expect_file![format!("screens/{name}.txt")]
        .assert_eq(&format!("$ kubectl gc {args}\n{}\nexit status {status}\n", lines.join("\n")));
    lines.iter().map(|line| line.len().div_ceil(80).max(1)).sum()
}

/// Applies lines between two writes that tell the time.
fn accident(site: &Site, lines: &str) {
    site.apply(&format!("lease kube-system/before 0s\n{lines}\nlease kube-system/after 0s"));
}

#[track_caller]
fn assert_running_on_old_disks(site: &Site, pods: usize) {
    assert!(site.volumes().contains("Retain Bound"), "{}", site.volumes());
    site.run("undo --finish -n shop --yes");
    assert_eq!(site.volumes().matches("Delete Bound").count(), pods, "{}", site.volumes());
    assert!(!site.volumes().contains("DESTROYED"));
    site.front.with(|server| {
        assert_eq!(server.objects("pods").len(), pods);
        assert!(!server.objects(CLAIMS).iter().any(|claim| is_terminating(claim)));
    });
}

#[test]
fn one_claim() {
    let site = databases(&["db"], 1);
    accident(&site, "delete persistentvolumeclaim/data-db-0 @shop");
    assert!(check(&site, "one-claim", "undo pvc/data-db-0", paste) <= 26);
    check(&site, "finish-plan", "undo --finish -n shop --dry-run=client", paste);
    assert_running_on_old_disks(&site, 1);
}

#[test]
fn claims_of_replicas() {
    let site = databases(&["db"], 2);
    accident(
        &site,
        "delete persistentvolumeclaim/data-db-0 @shop\ndelete persistentvolumeclaim/data-db-1 @shop",
    );
    check(&site, "replicas", "undo pvc data-db-0 data-db-1", paste);
    assert_running_on_old_disks(&site, 2);
}

#[test]
fn eleven_volumes() {
    let names = [
        "etcd", "gitea", "grafana", "kafka", "loki", "minio", "mongodb", "mysql", "postgres", "redis",
        "vault",
    ];
    let site = databases(&names, 1);
    accident(&site, &names.map(|name| format!("delete pv/disk-data-{name}-0")).join("\n"));
    assert!(check(&site, "eleven-volumes", "undo pv", paste) <= 72);
    assert_running_on_old_disks(&site, 11);
}

#[test]
fn volume_of_one_replica() {
    let site = databases(&["db"], 2);
    accident(&site, "delete pv/disk-data-db-1");
    check(&site, "one-volume", "undo pv/disk-data-db-1", paste);
    assert_running_on_old_disks(&site, 2);
}

#[test]
fn scaling_is_not_advised_if_it_lets_an_unretained_claim_go() {
    let site = databases(&["db"], 2);
    accident(&site, "delete persistentvolumeclaim/data-db-0 @shop\ndelete pv/disk-data-db-1");
    let output = site.run("undo pv/disk-data-db-1 --yes --timeout=0 --save DIR");
    assert!(output.contains("delete pod db-1 -n") && !output.contains("--replicas=0"), "{output}");
}

#[test]
fn later_runs_stop_and_start_the_application() {
    let site = databases(&["db"], 1);
    accident(&site, "delete persistentvolumeclaim/data-db-0 @shop");
    site.run("undo pvc/data-db-0 --yes --timeout=0 --save DIR");
    for (flags, command) in [("--timeout=0", "--replicas=0"), ("", "--replicas=1")] {
        let output = site.run(&format!("restore -f DIR --yes {flags}"));
        site.front.with(|server| {
            paste(server, output.lines().find(|line| line.contains(command)).expect(&output));
            run_stateful_sets(server);
            site.reconcile(server);
        });
    }
    assert_running_on_old_disks(&site, 1);
}

#[test]
fn command_that_continues_keeps_the_choices() {
    let site = databases(&["db"], 1);
    accident(&site, "delete persistentvolumeclaim/data-db-0 @shop");
    for (command, choices) in [
        ("undo pvc/data-db-0 --save DIR", "--replace --no-snapshot"),
        ("restore -f DIR", "pvc/data-db-0 -n shop --include-status=false"),
    ] {
        let output = site.run(&format!("{command} {choices} --yes --timeout=0"));
        let next = output.lines().skip_while(|line| *line != "When the pods have stopped:").nth(1);
        assert!(next.is_some_and(|line| line.contains(choices)), "{output}");
    }
}

#[test]
fn nobody_stops_the_pod() {
    let site = databases(&["db"], 1);
    accident(&site, "delete persistentvolumeclaim/data-db-0 @shop");
    check(&site, "timeout", "undo pvc/data-db-0 --timeout=0", |_, _| ());
    assert_eq!(site.volumes(), "disk-data-db-0 Retain Bound");
}

#[test]
fn disk_is_destroyed_already() {
    let site = Site::new("disk shop/data Delete");
    let status = format!("/api/v1/namespaces/shop/{CLAIMS}/data/status");
    site.front.with(|server| patch(server, &status, &json!({"status": {"phase": "Bound"}})));
    accident(&site, "delete persistentvolumeclaim/data @shop");
    check(&site, "lost-disk", "undo pvc/data", paste);
}

#[test]
fn tenants_disk_goes_during_the_wait() {
    let site = databases(&["db"], 1);
    accident(&site, "delete persistentvolumeclaim/data-db-0 @shop\nforbidden persistentvolumes*");
    check(&site, "tenant", "undo pvc/data-db-0", |server, lines| {
        if lines.contains("Waiting") {
            delete(server, "/api/v1/namespaces/shop/pods/db-0");
            site.reconcile(server);
        }
    });
}

#[test]
fn namespace() {
    let site = Site::new("cm/settings @shop\nsecret/key @shop\nservice/web @shop");
    accident(&site, "delete ns/shop");
    site.front.with(|server| server.settle(Timestamp::now()));
    check(&site, "namespace", "undo namespace/shop", paste);
}

#[test]
fn secret_was_made_again() {
    let post = |data| {
        format!(
            "post /api/v1/namespaces/shop/secrets {}",
            json!({"metadata": {"name": "key"}, "data": {"a": data}})
        )
    };
    let site = Site::new(&post("MQ=="));
    accident(&site, &format!("delete secret/key @shop\n{}", post("Mg==")));
    check(&site, "made-again", "undo secret/key", paste);
}

/// No Lease tells the time, as for a tenant.
#[test]
fn secrets_between_other_writes() {
    let site = Site::new("secret/a @shop\nsecret/b @shop\nsecret/c @shop");
    site.apply(
        &["a", "b", "c"].map(|name| format!("delete secret/{name} @shop\ncm/{name} @shop")).join("\n"),
    );
    check(&site, "secrets", "undo secrets --yes", paste);
    assert_eq!(site.front.with(|server| server.objects("secrets")).len(), 3);
}

#[test]
fn more_went_than_was_named() {
    let site = Site::new("cm/settings @shop\nservice/web @shop");
    accident(&site, "delete cm/settings @shop\ndelete service/web @shop");
    check(&site, "neighbors", "undo service/web", paste);
}

#[test]
fn tenant_deletes_beside_a_hidden_definition() {
    let site = Site::new("define Widget widgets.example.com\ncm/settings @shop\nforbidden widgets");
    let output = site.run("delete cm/settings --yes --no-save");
    assert!(output.contains("--allow-unlisted") && output.ends_with("status 3\n"), "{output}");
    let output = crate::delete::run_beside(
        &site.front,
        "delete cm/settings --no-save",
        Some(&mut "y\n".as_bytes()),
        |_| (),
    );
    assert!(output.contains("neither shown nor saved") && output.contains("widgets.example.com"), "{output}");
    assert!(site.front.with(|server| server.object("configmaps", "shop", "settings")).is_none(), "{output}");
}
