//! `-o yaml`, `-o name`, `-o wide`, `-o dot` and `-o mermaid`.

use expect_test::expect;

use crate::world::{check, run, start};

#[test]
fn x4b_yaml_has_the_fields_of_json() {
    check(&expect![[r#"
        cm/1e3 @shop owners=[cm/"--><b>]
        cm/b @shop owners=[cm/1e3]
        cm/c @shop owners=[cm/1e3, cm/b]
        $ tree cm/1e3 -o yaml
        > notIncluded: []
        > object:
        >   apiVersion: v1
        >   kind: ConfigMap
        >   name: "1e3"
        >   namespace: shop
        >   uid: 6775dc77-0156-4f61-9afc-d44d14cf8bfe
        > objects:
        > - apiVersion: v1
        >   exists: false
        >   kind: ConfigMap
        >   name: "\"--><b>"
        >   namespace: shop
        >   owners: []
        >   uid: "\"--><b>"
        > - apiVersion: v1
        >   exists: true
        >   kind: ConfigMap
        >   name: "1e3"
        >   namespace: shop
        >   owners:
        >   - "\"--><b>"
        >   uid: 6775dc77-0156-4f61-9afc-d44d14cf8bfe
        > - apiVersion: v1
        >   exists: true
        >   kind: ConfigMap
        >   name: b
        >   namespace: shop
        >   owners:
        >   - 6775dc77-0156-4f61-9afc-d44d14cf8bfe
        >   uid: 7476cf8a-4baa-4dc0-87b3-41d690d7a28a
        > - apiVersion: v1
        >   exists: true
        >   kind: ConfigMap
        >   name: c
        >   namespace: shop
        >   owners:
        >   - 6775dc77-0156-4f61-9afc-d44d14cf8bfe
        >   - 7476cf8a-4baa-4dc0-87b3-41d690d7a28a
        >   uid: 6f9b6dae-6f4c-47a8-aac2-ce17a5794a3b
        > exit status 0
    "#]]);
}

#[test]
fn x4b_names_can_be_used_in_kubectl_commands() {
    let names = |command: &str| {
        let world = "cm/a @shop finalizers=[example.com/hold] deleting\nrs/b @other owners=[cm/gone]\ncm/c @shop\ncm/d @shop owners=[cm/c]";
        run(&start(world).0, &format!("{command} -o name")).0
    };
    let commands = [
        "why cm/a",
        "why cm/d",
        "stuck",
        "stuck -n shop",
        "orphans",
        "orphans -n other",
        "lint",
        "tree cm/c",
        "preview delete cm/c",
    ];
    let output: String = commands.map(|command| format!("{command}:\n{}", names(command))).concat();
    expect![[r#"
        why cm/a:
        configmap/a
        exit status 2
        why cm/d:
        configmap/c
        exit status 0
        stuck:
        configmap/a
        exit status 2
        stuck -n shop:
        configmap/a -n shop
        exit status 2
        orphans:
        replicaset.apps/b -n other
        exit status 2
        orphans -n other:
        replicaset.apps/b -n other
        exit status 2
        lint:
        replicaset.apps/b -n other
        exit status 2
        tree cm/c:
        configmap/c
        configmap/d
        exit status 0
        preview delete cm/c:
        configmap/c
        configmap/d
        exit status 0
    "#]]
    .assert_eq(&output);
}

#[test]
fn x4b_names_are_single_words() {
    let manifest = r#"{"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "a -n kube-system\n'$(b)", "ownerReferences": [{}]}}"#;
    let file = tempfile::NamedTempFile::with_suffix(".json").unwrap().into_temp_path();
    std::fs::write(&file, manifest).unwrap();
    let output = run(&start("").0, &format!("lint {} -o name", file.display())).0;
    expect![[r#"
        configmap/a�-n�kube-system����b�
        exit status 2
    "#]]
    .assert_eq(&output);
}

#[test]
fn x4b_tree_as_a_graph() {
    check(&expect![[r#"
        cm/1e3 @shop owners=[cm/"--><b>]
        cm/b @shop owners=[cm/1e3]
        cm/c @shop owners=[cm/1e3, cm/b]
        $ tree cm/b -o dot
        > digraph {
        >   node [shape=box]
        >   n0 [label="configmap/&#34;--&#62;&#60;b&#62; (does not exist)"]
        >   n1 [label="configmap/1e3"]
        >   n0 -> n1
        >   n2 [label="configmap/b (this object)"]
        >   n1 -> n2
        >   n3 [label="configmap/c"]
        >   n2 -> n3
        > }
        > exit status 0
        $ tree cm/b -o mermaid
        > flowchart TD
        >   n0["configmap/#34;--#62;#60;b#62; (does not exist)"]
        >   n1["configmap/1e3"]
        >   n0 --> n1
        >   n2["configmap/b (this object)"]
        >   n1 --> n2
        >   n3["configmap/c"]
        >   n2 --> n3
        > exit status 0
        $ stuck -o dot
        > error: only kubectl gc tree can draw a graph; use -o text, json, yaml or name
        > exit status 1
    "#]]);
}

#[test]
fn x4b_wait_writes_a_document_for_each_change() {
    let world = "cm/a @shop finalizers=[example.com/hold] deleting";
    let output = run(&start(world).0, "wait cm/a --timeout 0s -o yaml").0;
    let lines: Vec<&str> = output.lines().filter(|line| !line.starts_with("time: ")).collect();
    expect![[r#"
        ---
        isGone: false
        state: configmap/a is being deleted. Finalizer example.com/hold on configmap/a
        error: timed out; configmap/a still exists
        exit status 1"#]]
    .assert_eq(&lines.join("\n"));
}

#[test]
fn x4b_wide_output_leaves_out_no_names() {
    check(&expect![[r#"
        rs/web @shop
        pod/a @shop owners=[rs/web]
        pod/b @shop owners=[rs/web]
        pod/c @shop owners=[rs/web]
        pod/d @shop owners=[rs/web]
        pod/e @shop owners=[rs/web]
        pod/f @shop owners=[rs/web]
        $ preview delete rs/web
        > DELETED      COUNT   NAMES
        > Pod          6       a, b, c and 3 more
        > ReplicaSet   1       web
        > exit status 0
        $ preview delete rs/web -o wide
        > DELETED      COUNT   NAMES
        > Pod          6       a, b, c, d, e, f
        > ReplicaSet   1       web
        > exit status 0
        $ tree rs/web
        > NAME                  STATUS    AGE
        > replicaset.apps/web             3d
        > └─ pod/a and 5 more   Pending   3d
        > exit status 0
        $ tree rs/web -o wide
        > NAME                  STATUS    AGE
        > replicaset.apps/web             3d
        > ├─ pod/a              Pending   3d
        > ├─ pod/b              Pending   3d
        > ├─ pod/c              Pending   3d
        > ├─ pod/d              Pending   3d
        > ├─ pod/e              Pending   3d
        > └─ pod/f              Pending   3d
        > exit status 0
    "#]]);
}
