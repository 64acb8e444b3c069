//! Writing the saved file, and reading it and the dumps of kubectl.

use std::fs;

use expect_test::expect;
use gc_restore::file;
use gc_tests::sim::{Method, Timestamp};
use proptest::prelude::*;
use serde_json::{Value, json};

use super::Lab;
use crate::world::apply;

/// Files that users have saved must stay readable. Do not change this one; add another for a new format.
const FORMAT_1: &str = include_str!("format-1.yaml");

#[test]
fn stored_file_is_restored() {
    let lab = Lab::new("");
    lab.write("saved.yaml", FORMAT_1);
    assert!(lab.run("restore -f DIR --yes").ends_with("Created 3 objects.\nexit status 0\n"));
    let data = json!({"0o7": "1e3", "on": "no", "script": "echo one\n\n---\necho two\n"});
    assert_eq!(lab.object("configmaps", "shop", "config")["data"], data);
    assert_eq!(lab.front.with(|it| it.show()), "cm/config @shop owners=[deploy/web*]\ndeploy/web @shop\n");
}

/// `kubectl gc delete` of commit 5e7b7991 has written this file, on kube-apiserver 1.36 with its controllers.
#[test]
fn file_of_a_released_build_is_restored() {
    let lab = Lab::new("ns/store");
    lab.write("saved.yaml", include_str!("saved-by-5e7b7991.yaml"));
    let output = lab.run("restore -f DIR --yes --include-status");
    assert!(output.contains("Created 10 objects.\n"), "{output}");
    let database = lab.object("databases.restore.example", "store", "orders");
    assert_eq!((&database["spec"], &database["status"]), (&json!({"size": 0.5}), &json!({"id": "db-17"})));
    let secret = lab.object("secrets", "store", "orders");
    let template = &lab.object("statefulsets.apps", "store", "orders")["spec"]["volumeClaimTemplates"][0];
    assert_eq!(template["metadata"]["ownerReferences"][0]["uid"], database["metadata"]["uid"]);
    assert_eq!(secret["data"], json!({"password": "ZXhhbXBsZQ=="}));
    assert_eq!(secret["metadata"]["ownerReferences"][0]["uid"], database["metadata"]["uid"]);
    assert_eq!(lab.object("configmaps", "store", "odd")["data"]["breaks"], "a\u{2028}b\r\n");
}

#[test]
fn stored_file_has_the_current_format() {
    let objects: Vec<Value> = serde_saphyr::from_multiple(FORMAT_1).unwrap();
    let header = file::header("2026-12-27T09:00:00Z, context prod, server https://10.0.0.1");
    assert!(FORMAT_1.starts_with(&header), "{header}");
    let documents: String = objects.iter().map(|object| file::document(object.clone()).unwrap()).collect();
    assert!(documents.starts_with("---\napiVersion: 'v1'\n"), "{documents}");
    assert_eq!(serde_saphyr::from_multiple::<Value>(&documents).unwrap(), objects);
}

#[test]
fn appended_dumps_are_read_whole() {
    let list = |item: &str| {
        format!("apiVersion: v1\nitems:\n- {item}\nkind: List\nmetadata:\n  resourceVersion: \"\"\n")
    };
    let object = |kind: &str, name: &str| {
        json!({"apiVersion": "v1", "kind": kind, "metadata": {"name": name}}).to_string()
    };
    let role = "aggregationRule:\n  clusterRoleSelectors: []\napiVersion: rbac.authorization.k8s.io/v1\nkind: ClusterRole\n\
                metadata:\n  name: c\n";
    let secret = "apiVersion: v1\ndata:\n  kind: YQ==\nkind: Secret\nmetadata:\n  name: d\ntype: Opaque\n";
    let yaml = list(&object("Secret", "a")) + &list(&object("ConfigMap", "b")) + role + secret;
    let json = [object("Secret", "a"), object("ConfigMap", "b"), object("Secret", "d")].join("\n");
    for text in [yaml.clone(), yaml.replace('\n', "\r\n"), json] {
        let lab = Lab::new("ns/shop");
        lab.write("b.yaml", &text);
        assert!(lab.run("restore -f DIR --yes").ends_with("exit status 0\n"));
        for (resource, name) in [("secrets", "a"), ("configmaps", "b"), ("secrets", "d")] {
            assert!(lab.object(resource, "shop", name).is_object(), "{name} of {text}");
        }
        let role = lab.object("clusterroles.rbac.authorization.k8s.io", "", "c");
        assert_eq!(role["aggregationRule"].is_object(), text.contains("ClusterRole"));
        assert!(lab.run("preview delete -f DIR -o name").contains("secret/a\n"));
    }
}

#[test]
fn appended_manifests_whose_boundary_is_unclear_are_refused() {
    let lab = Lab::new("ns/shop\ncm/a @shop\ncm/b @shop");
    let manifest = |name| format!("apiVersion: v1\nkind: ConfigMap\nmetadata:\n  name: {name}\ndata: {{}}\n");
    lab.write("joined.yaml", manifest("a") + &manifest("b"));
    for command in ["restore --yes -f", "delete --yes --no-save -f", "lint"] {
        let error = "error: DIR/joined.yaml: line 6 repeats a key of the document, so one object would replace another; \
                     put a line --- between them\nexit status 1\n";
        assert_eq!(lab.run(&format!("{command} DIR/joined.yaml")), error);
    }
    assert_eq!(lab.writes(), [""; 0]);
}

#[test]
fn bad_input_changes_nothing() {
    let lab = Lab::new("ns/shop");
    lab.write("newer", FORMAT_1.replace("format 1", "format 2"));
    lab.write("good", FORMAT_1);
    lab.write("empty", "");
    lab.write("unnamed", "{apiVersion: v1, kind: Pod, metadata: {generateName: a-}}");
    lab.write("table", "NAME   DATA   AGE\nconfig 1      3d\n");
    let arguments =
        ["DIR/good DIR/newer", "DIR/empty", "DIR/unnamed", "DIR/table", "DIR/good -n other", "DIR/absent"];
    let output = arguments.map(|it| lab.run(&format!("restore --yes -f {it}"))).concat();
    expect![[r#"
        error: DIR/newer: it has the format 2, which needs a newer kubectl gc
        exit status 1
        error: there are no objects in the files of -f
        exit status 1
        error: DIR/unnamed: a Pod has no metadata.name
        exit status 1
        error: DIR/table: the document at line 1 is not a Kubernetes object: it has no apiVersion and no kind
        exit status 1
        error: the files have no object in the namespace other; objects are restored where they were: shop
        exit status 1
        error: DIR/absent: no such file; check the path
        exit status 1
    "#]]
    .assert_eq(&output);
    assert!(lab.run("restore -f DIR/good DIR/empty").contains("Warning: DIR/empty has no objects"));
    assert_eq!(lab.writes(), [""; 0]);
}

/// Restores a widget from `text`, and returns its `spec`.
fn spec_from(lab: &Lab, name: &str, text: impl AsRef<[u8]>) -> Value {
    lab.write("widget.yaml", text);
    let output = lab.run("restore -f DIR --yes");
    assert!(output.ends_with("exit status 0\n"), "{output}");
    lab.object("widgets.example.com", "shop", name)["spec"].take()
}

#[test]
fn dump_means_what_it_means_to_kubectl() {
    // kubectl writes these strings without quotes, and indents the text after U+2028.
    let dump = "apiVersion: v1\nitems:\n- apiVersion: example.com/v1\n  kind: Widget\n  metadata:\n    name: a\n  spec:\n    \
                strings: [tRue, nULL, yEs, .iNf, .Nan, 12e4567]\n    others: [0644, -0644, 0_644, True, NO, Null]\n    \
                large: [100000000000000000000, -100000000000000000000]\n    \
                text: |\n      a\u{2028}       b\nkind: List\n";
    let utf16: Vec<u8> =
        format!("\u{feff}{}", dump.replace('\n', "\r\n")).encode_utf16().flat_map(u16::to_le_bytes).collect();
    let expected = json!({
        "strings": ["tRue", "nULL", "yEs", ".iNf", ".Nan", "12e4567"],
        "others": [420, -420, 420, true, false, null],
        "large": [1e20, -1e20],
        "text": "a\u{2028} b\n",
    });
    for text in [dump.as_bytes(), &utf16] {
        assert_eq!(spec_from(&Lab::new("define Widget widgets.example.com"), "a", text), expected);
    }
}

#[test]
fn any_value_survives_the_file() {
    let parts = [
        "on", "No", "null", "~", "1e3", "0o7", "<<", "---", "\n", " ", "\t", "#", ": ", "a", "\u{85}",
        "\u{2028}",
    ];
    let text = prop_oneof![
        prop::collection::vec(prop::sample::select(parts.to_vec()), 0..5).prop_map(|it| it.concat()),
        prop::collection::vec(any::<char>(), 0..5).prop_map(String::from_iter),
        Just("k".repeat(1_100)),
    ];
    let leaf = prop_oneof![
        text.clone().prop_map(Value::from),
        any::<i64>().prop_map(Value::from),
        any::<bool>().prop_map(Value::from)
    ];
    let value = leaf.prop_recursive(3, 20, 4, move |inner| {
        prop_oneof![
            prop::collection::vec(inner.clone(), 0..4).prop_map(Value::from),
            prop::collection::btree_map(text.clone(), inner, 0..4).prop_map(|it| json!(it)),
        ]
    });
    let mut runner = prop::test_runner::TestRunner::deterministic();
    let values = prop::collection::vec(value, 500).new_tree(&mut runner).unwrap();
    let values = prop::strategy::ValueTree::current(&values);
    let widget =
        json!({"apiVersion": "example.com/v1", "kind": "Widget", "metadata": {"name": "a"}, "spec": values});
    let restored =
        spec_from(&Lab::new("define Widget widgets.example.com"), "a", file::document(widget).unwrap());
    for (index, value) in values.iter().enumerate() {
        assert_eq!(&restored[index], value);
    }
}

#[test]
fn saved_file_is_private_and_never_overwritten() {
    let lab = Lab::new("secret/a @shop\ncm/b @shop owners=[secret/a]");
    lab.write("saved.yaml", "earlier");
    let output = lab.run("delete secret/a --yes --save DIR/saved.yaml");
    assert!(
        output.contains("Saved 2 objects in DIR/saved-2.yaml. The file has 1 Secret, not encrypted,"),
        "{output}"
    );
    assert_eq!(fs::read_to_string(lab.directory.path().join("saved.yaml")).unwrap(), "earlier");
    assert_eq!(fs::read_dir(&lab.directory).unwrap().count(), 2);
    #[cfg(unix)]
    {
        let permissions = fs::metadata(lab.directory.path().join("saved-2.yaml")).unwrap().permissions();
        assert_eq!(std::os::unix::fs::PermissionsExt::mode(&permissions) & 0o777, 0o600);
    }
}

#[test]
fn nothing_is_deleted_that_is_not_saved() {
    let lab = Lab::new("cm/a @shop\nsecret/b @shop owners=[cm/a]");
    let unwritable = lab.run("delete cm/a --yes --save DIR/absent/saved.yaml");
    assert!(unwritable.contains("cannot write DIR/absent/saved.yaml"), "{unwritable}");
    lab.front.with(|server| apply(server, Timestamp::now(), "failing 403 */secrets/b"));
    let unreadable = lab.run("delete cm/a --yes --save DIR");
    assert!(unreadable.contains("cannot read secret/b -n shop"), "{unreadable}");
    assert_eq!(fs::read_dir(&lab.directory).unwrap().count(), 0);
    assert_eq!(lab.front.with(|it| it.show()), "cm/a @shop\nsecret/b @shop owners=[cm/a]\n");
}

#[test]
fn many_objects_are_saved_with_lists() {
    let dependents: String =
        (0..1_200).map(|number| format!("cm/c{number} @shop owners=[cm/owner]\n")).collect();
    let lab = Lab::new(&format!("cm/owner @shop\n{dependents}"));
    assert!(lab.run("delete cm/owner --yes --save DIR").contains("Saved 1201 objects"));
    // The number of later lists depends on how long the deletion takes.
    let reads = lab.front.with(|server| {
        let before =
            server.requests().take_while(|it| it.method != Method::Delete || it.target.contains("dryRun"));
        let lists = before.filter(|it| it.target.contains("/configmaps?")).count();
        lists
            + server
                .requests()
                .filter(|it| it.method == Method::Get && it.target.contains("/configmaps/"))
                .count()
    });
    assert!(reads < 20, "{reads}");
}
