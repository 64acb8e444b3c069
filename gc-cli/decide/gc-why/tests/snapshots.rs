//! The files of `why --snapshot`. To keep an answer right, put its snapshot into `stored`.

use std::fs;
use std::path::Path;

use expect_test::expect_file;
use gc_why::{Snapshot, Style, diagnose};
use serde_json::json;

use crate::cluster::{Cluster, FINALIZER, ago};

fn answer(text: &str) -> String {
    let snapshot = Snapshot::from_text(text).unwrap();
    snapshot
        .subjects
        .iter()
        .map(|it| diagnose(&snapshot.facts, it, false).to_text(Style::default()))
        .collect()
}

fn save(cluster: &Cluster, name: &str) -> String {
    let (mut snapshot, (subject, facts)) = (Snapshot::default(), cluster.facts(name));
    (snapshot.subjects, snapshot.facts) = (vec![subject], facts);
    snapshot.to_text()
}

#[test]
fn x1_stored_snapshots_keep_their_answers() {
    let files = fs::read_dir(Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/stored")).unwrap();
    let files: Vec<_> =
        files.map(|it| it.unwrap().path()).filter(|it| it.extension().unwrap() == "json").collect();
    assert!(!files.is_empty());
    for file in files {
        expect_file![file.with_extension("txt")].assert_eq(&answer(&fs::read_to_string(&file).unwrap()));
    }
}

#[test]
fn x1_snapshot_has_no_credentials() {
    const MESSAGE: &str = r#"cannot reach pg://a:hunter2@b, root:hunter2@tcp(b), password=hunter2, b?sig=hunter2, {"apiKey": "hunter2"}"#;
    let copy = json!({"kubectl.kubernetes.io/last-applied-configuration": "hunter2", "kopf.zalando.org/last-handled-configuration": "hunter2"});
    let metadata = json!({"deletionTimestamp": ago(60), "finalizers": [FINALIZER], "annotations": copy});
    let container = json!({"env": [{"name": "KEY", "value": "hunter2"}], "command": ["run", "--key", "hunter2"], "args": ["hunter2"]});
    let spec = json!({"password": "hunter2", "accessKey": "hunter2", "values": {"name": "hunter2"}, "server": "pg://a:hunter2@b"});
    let source = json!({"repoURL": "https://a:hunter2@b", "helm": {"parameters": [{"value": "hunter2"}]}});
    let status = json!({"secretAccessKey": "hunter2", "source": source, "message": MESSAGE});
    let mut cluster = Cluster::with_operator(60)
        .put("Secret shop/a", json!({"metadata": metadata, "data": {"name": "hunter2"}}))
        .put("Secret shop/a", json!({"metadata": {"annotations": {"note": "hunter2"}}}))
        .put("Widget shop/a", json!({"metadata": metadata, "spec": spec, "status": status}))
        .put(
            "Deployment ops/acme-operator",
            json!({"spec": {"template": {"spec": {"containers": [container]}}}}),
        );
    cluster.log =
        vec!["logged in with hunter2".into(), format!("ERROR shop/a: {MESSAGE} token=\"a hunter2\"")];
    for name in ["Secret shop/a", "Widget shop/a"] {
        let text = save(&cluster, name);
        assert!(!text.contains("hunter2"), "{text}");
        assert_eq!(answer(&text), cluster.why(name));
    }
}

#[test]
fn x1_snapshot_has_only_annotations_that_rules_read() {
    let progress =
        json!({"retries": 3, "started": ago(50), "message": "the bucket is locked", "url": "hunter2"});
    let annotations = json!({
        "co.elastic.metrics/password": "hunter2",
        "kubectl-gc/restore-rollout": r#"{"env": [{"name": "PASSWORD", "value": "hunter2"}]}"#,
        "pre.hook.backup.velero.io/command": r#"["mysqldump", "-phunter2"]"#,
        "nginx.ingress.kubernetes.io/configuration-snippet": "proxy_set_header Authorization 'Basic hunter2';",
        "kopf.zalando.org/delete": progress.to_string(),
    });
    let metadata = json!({"annotations": annotations});
    let stuck = json!({"deletionTimestamp": ago(60), "finalizers": [FINALIZER], "annotations": annotations});
    let cluster = Cluster::with_operator(60).put("Widget shop/a", json!({"metadata": stuck})).put(
        "Deployment ops/acme-operator",
        json!({"metadata": metadata, "spec": {"template": {"metadata": metadata}}}),
    );
    let text = save(&cluster, "Widget shop/a");
    assert!(
        text.contains("acme-operator") && !text.contains("hunter2") && !text.contains("velero"),
        "{text}"
    );
    assert!(answer(&text).contains("the bucket is locked"), "{}", answer(&text));
    assert_eq!(answer(&text), cluster.why("Widget shop/a"));
}

#[test]
fn x1_other_files_get_a_clear_error() {
    let later =
        save(&Cluster::with_operator(1), "Widget shop/a").replacen("\"version\": 1", "\"version\": 2", 1);
    for (text, error) in [("", "damaged"), ("{}", "not from why --snapshot"), (&later, "has version 2")] {
        assert!(Snapshot::from_text(text).unwrap_err().contains(error), "{text}");
    }
}
