//! Reading manifests: `-f`, `-k` and the files of `lint`.

use std::fs::{self, File};

use expect_test::{Expect, expect};
use serde_json::json;
use tempfile::TempDir;

use crate::world::{check_with, kubeconfig, run, start};

/// A temporary directory. Dropping it removes the directory.
struct Directory(TempDir);

impl Directory {
    fn new() -> Directory {
        Directory(TempDir::new().unwrap())
    }

    fn write(&self, name: &str, content: impl AsRef<[u8]>) -> &Directory {
        let path = self.0.path().join(name);
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(path, content).unwrap();
        self
    }

    /// Runs a script in which `DIR` stands for this directory.
    #[track_caller]
    fn check(&self, script: &Expect) {
        let path = self.0.path().display().to_string();
        check_with(script, |(front, _), args| {
            run(front, &args.replace("DIR", &path)).0.replace(&path, "DIR")
        });
    }
}

/// A ConfigMap in YAML with more lines of `metadata`.
fn config_map(name: &str, metadata: &str) -> String {
    format!("apiVersion: v1\nkind: ConfigMap\nmetadata:\n  name: {name}\n  {metadata}\n")
}

const GONE: &str = "ownerReferences: [{apiVersion: v1, kind: ConfigMap, name: gone, uid: gone}]";

#[test]
fn x2_files_directories_and_patterns() {
    Directory::new()
        .write("a.yaml", config_map("a", ""))
        .write("b.yml", config_map("b", "namespace: other"))
        .write("notes.txt", config_map("notes", ""))
        .write("sub/c.json", r#"{"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "c"}}"#)
        .write("empty/notes.txt", "")
        .check(&expect![[r#"
            cm/a @shop
            cm/b @other
            cm/c @shop
            cm/notes @shop
            $ preview delete -f DIR -o name
            > configmap/a
            > configmap/b -n other
            > exit status 0
            $ preview delete -Rf DIR -o name
            > configmap/a
            > configmap/b -n other
            > configmap/c
            > exit status 0
            $ preview delete -f DIR/notes.txt,DIR/sub -f DIR/*.yaml -o name
            > configmap/a
            > configmap/c
            > configmap/notes
            > exit status 0
            $ preview delete -f DIR -n shop -o name
            > configmap/a -n shop
            > error: DIR/b.yml: the namespace "other" of ConfigMap "b" does not match -n shop; for a Helm release, use --helm RELEASE with delete or preview delete; leave out -n only if every manifest names its namespace
            > exit status 1
            $ preview delete -f DIR -A -o name
            > configmap/b -n other
            > error: DIR/a.yaml: ConfigMap "a" has no namespace; use -n instead of -A
            > exit status 1
            $ preview delete -f DIR/a.yaml --field-selector metadata.name=b -o name
            > configmap/a
            > Warning: --field-selector has no effect on the objects of -f and -k, as in kubectl
            > exit status 0
            $ preview delete -f DIR/empty
            > error: DIR/empty: it has no .json, .yaml or .yml file; to read its subdirectories, add -R
            > exit status 1
            $ preview delete -f https://example.com/a.yaml
            > error: https://example.com/a.yaml: URLs are not downloaded; download the file, or pipe it into -f -
            > exit status 1
            $ lint DIR -n shop
            > error: DIR/b.yml: the namespace "other" of ConfigMap "b" does not match -n shop; for a Helm release, use --helm RELEASE with delete or preview delete; leave out -n only if every manifest names its namespace
            > exit status 1
        "#]]);
}

#[test]
fn x2_manifests_without_an_object_in_the_cluster() {
    let widget = "apiVersion: example.com/v1\nkind: Widget\nmetadata: {name: w}\n";
    Directory::new()
        .write("missing.yaml", [config_map("a", ""), config_map("gone", "")].join("---\n"))
        .write(
            "unknown.yaml",
            [widget, &config_map("a", ""), &config_map("", "generateName: x-")].join("---\n"),
        )
        .check(&expect![[r#"
            cm/a @shop
            $ preview delete -f DIR/missing.yaml -o name
            > configmap/a
            > Error from server (NotFound): configmaps "gone" not found
            > exit status 1
            $ preview delete -f DIR/missing.yaml --ignore-not-found -o name
            > configmap/a
            > exit status 0
            $ preview delete -f DIR/unknown.yaml --ignore-not-found -o name
            > configmap/a
            > error: DIR/unknown.yaml: Widget "w": the server has no kind Widget in example.com/v1; check that its CRD is installed
            > error: DIR/unknown.yaml: a ConfigMap has no metadata.name
            > exit status 1
        "#]]);
}

#[test]
fn x2_wait_selects_manifests_by_live_labels() {
    Directory::new().write("a.yaml", config_map("a", "labels: {app: old}")).check(&expect![[r#"
        cm/a @shop
        label cm/a @shop app=new
        $ wait -f DIR -l app=old --timeout=0 -o name
        > exit status 0
        $ wait -f DIR -l app=new --timeout=0 -o name
        > error: timed out; configmap/a still exists
        > exit status 1
    "#]]);
}

#[test]
fn x2_label_selectors_filter_manifests() {
    let labels = [("a", "labels: {app: web, rank: '1'}"), ("b", "labels: {app: db, rank: '5'}"), ("c", "")];
    let directory = Directory::new();
    directory.write("all.yaml", labels.map(|(name, labels)| config_map(name, labels)).join("---\n"));
    let (front, _) = start("cm/a @shop\ncm/b @shop\ncm/c @shop");
    let config = kubeconfig(&front);
    let table = expect![[r#"
        app=web: a exit status 0
        app == web: a exit status 0
        app!=web: b c exit status 0
        app in (web, db),rank>1: b exit status 0
        app notin (web),rank<9: b exit status 0
        app: a b exit status 0
        !app: c exit status 0
        app=: exit status 0
        app=web,: exit status 1
        app in web: exit status 1
        !app=web: exit status 1
    "#]];
    gc_fixtures::script::check_table(&table, |selector| {
        let args = ["kubectl-gc", "preview", "delete", "-o=name", "-l", selector, "-f"].map(Into::into);
        let args = args.into_iter().chain([
            directory.0.path().into(),
            "--kubeconfig".into(),
            config.as_os_str().into(),
        ]);
        let mut out = Vec::new();
        let status = gc_cli::run(args, Default::default(), &mut out, &mut Vec::new());
        let names = String::from_utf8(out).unwrap().replace("configmap/", "").replace('\n', " ");
        format!("{names}exit status {status}")
    });
}

#[test]
fn x2_lint_reads_files_as_people_save_them() {
    let yaml = config_map("a", GONE);
    let owner = json!({"apiVersion": "v1", "kind": "ConfigMap", "name": "gone", "uid": "gone"});
    let metadata = json!({"name": "a", "ownerReferences": [owner]});
    let object = json!({"apiVersion": "v1", "kind": "ConfigMap", "metadata": metadata});
    let plain =
        json!({"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "b"}, "data": {"key": "value"}});
    let utf16 =
        |to_bytes: fn(u16) -> [u8; 2]| format!("\u{feff}{yaml}").encode_utf16().flat_map(to_bytes).collect();
    let item = "- {apiVersion: v1, kind: ConfigMap, metadata: {name: b}, data: {a: b, c: d}}\n";
    let deep = format!("{}{}", "{a: ".repeat(70), "}".repeat(70));
    let files: [(&str, Vec<u8>); 14] = [
        ("many documents", ((config_map("b", "") + "---\n").repeat(1_100) + &yaml).into()),
        ("large list", format!("kind: List\nitems:\n{}- {object}\n", item.repeat(20_000)).into()),
        ("duplicate label", format!("{yaml}  labels:\n    app: a\n    app: b\n").into()),
        ("UTF-16 LE", utf16(u16::to_le_bytes)),
        ("UTF-16 BE", utf16(u16::to_be_bytes)),
        ("Windows", format!("\u{feff}---\n{yaml}---\n").replace('\n', "\r\n").into()),
        ("joined", format!("\u{feff}{}---\n\u{feff}{yaml}", config_map("b", "")).into()),
        ("Latin-1", [b"# caf\xe9\n", yaml.as_bytes()].concat()),
        ("empty documents", format!("--- # a\n# b\n---\nnull\n---\n{yaml}...\n").into()),
        ("directive", format!("%YAML 1.1\n---\n{yaml}").into()),
        ("odd values", format!("{yaml}data: {{80: .inf, true: =, b: !!binary /w==, deep: {deep}}}\n").into()),
        ("JSON stream", format!("{plain}{plain}\n{object:#}").into()),
        (
            "nested list",
            json!({"kind": "List", "items": [{"kind": "List", "items": [object]}]}).to_string().into(),
        ),
        (
            "typed list",
            json!({"apiVersion": "v1", "kind": "ConfigMapList", "items": [{"metadata": metadata}]})
                .to_string()
                .into(),
        ),
    ];
    let (directory, (front, _)) = (Directory::new(), start("ns/shop"));
    let outputs = files.map(|(name, content)| {
        let file = directory.write("a.yaml", content).0.path().join("a.yaml");
        (name, run(&front, &format!("lint {} -o name", file.display())).0)
    });
    let wrong: Vec<_> =
        outputs.iter().filter(|(_, output)| output != "configmap/a\nexit status 2\n").collect();
    assert!(wrong.is_empty(), "{wrong:#?}");
}

#[test]
fn r7_invalid_manifests_get_one_line() {
    let directory = Directory::new();
    directory
        .write("values.yaml", "replicas: 2\n")
        .write("text.yaml", "hello\n")
        .write("empty.yaml", "# nothing\n")
        .write("item.yaml", "kind: List\nitems:\n- {apiVersion: v1}\n")
        .write("syntax.yaml", format!("{}---\nkind: [a\nb: c\n", config_map("a", "")))
        .write("tab.yaml", "metadata:\n\tname: a\n")
        .write("pasted.yaml", config_map("a", "").replacen(": ", ":\u{a0}", 1))
        .write("template.yaml", config_map("a", "{{- include \"labels\" . }}"))
        .write("number.yaml", config_map("a", "namespace: 2024"))
        .write("owners.yaml", config_map("a", "ownerReferences: {name: b}"))
        .write("deep.yaml", format!("a: {}", "[".repeat(200) + &"]".repeat(200)))
        .write("cut.json", "{\"kind\": \"Pod\",\n")
        .write("no-mark.yaml", b"k\0i\0n\0d\0");
    File::create(directory.0.path().join("huge.yaml")).unwrap().set_len((128 << 20) + 1).unwrap();
    directory.check(&expect![[r#"
        $ lint DIR/values.yaml
        > error: DIR/values.yaml: the document at line 1 is not a Kubernetes object: it has no apiVersion and no kind
        > exit status 1
        $ lint DIR/text.yaml
        > error: DIR/text.yaml: the document at line 1 is not a Kubernetes object: it has no apiVersion and no kind
        > exit status 1
        $ lint DIR/empty.yaml
        > error: the input has no objects, so nothing was checked
        > exit status 1
        $ lint DIR/item.yaml
        > error: DIR/item.yaml: the document at line 1 has an item, number 1, that is not a Kubernetes object: it has no kind
        > exit status 1
        $ lint DIR/syntax.yaml
        > error: DIR/syntax.yaml: line 8 is not valid YAML: illegal placement of ':' indicator
        > exit status 1
        $ lint DIR/tab.yaml
        > error: DIR/tab.yaml: line 2 is not valid YAML: tabs disallowed within this context (block indentation)
        > exit status 1
        $ lint DIR/pasted.yaml
        > error: DIR/pasted.yaml: line 2 is not valid YAML; replace the no-break spaces (U+00A0) with plain spaces
        > exit status 1
        $ lint DIR/template.yaml
        > error: DIR/template.yaml: line 5 is not valid YAML; if it is a template, render it first, as with helm template
        > exit status 1
        $ lint DIR/number.yaml
        > error: DIR/number.yaml: the document at line 1 has a metadata.namespace that is not a string; put it in quotes
        > exit status 1
        $ lint DIR/owners.yaml
        > error: DIR/owners.yaml: the document at line 1 has metadata.ownerReferences that are not a list; begin each reference with -
        > exit status 1
        $ lint DIR/deep.yaml
        > error: DIR/deep.yaml: line 1: the YAML has more than the limit of 128 levels of nesting
        > exit status 1
        $ lint DIR/cut.json
        > error: DIR/cut.json: it is not valid JSON: EOF while parsing a value at line 2 column 0
        > exit status 1
        $ lint DIR/no-mark.yaml
        > error: DIR/no-mark.yaml: it is not text in UTF-8, or in UTF-16 with a byte order mark; save it as UTF-8
        > exit status 1
        $ lint DIR/huge.yaml
        > error: DIR/huge.yaml: it is larger than the limit of 128 MiB; check that this is the right file, or split it into several files
        > exit status 1
    "#]]);
}

#[test]
fn all_documents_and_files_share_one_budget() {
    // Each document expands to 30 MB.
    let aliases = format!("a: &a {}\nb: [{}]\n", "x".repeat(10_000), "*a,".repeat(3_000));
    let document = config_map("a", "") + &aliases;
    let directory = Directory::new();
    directory.write("one.yaml", [&*document; 3].join("---\n"));
    for name in ["a", "b", "c"] {
        directory.write(&format!("many/{name}.yaml"), &document);
    }
    directory.check(&expect![[r#"
        $ lint DIR/many/a.yaml
        > No mistakes were found.
        > exit status 0
        $ lint DIR/one.yaml
        > error: DIR/one.yaml: line 23: aliases expand the YAML by more than the limit of 1000000 keys and values, or 64 MiB of text; use fewer aliases
        > exit status 1
        $ lint DIR/many
        > error: DIR/many/c.yaml: line 7: aliases expand the YAML by more than the limit of 1000000 keys and values, or 64 MiB of text; use fewer aliases
        > exit status 1
    "#]]);
}

/// A ConfigMap in JSON whose objects take 80 times the size of the text.
fn dense_json() -> String {
    let dense = [r#"{"a":1}"#; 150_000].join(",");
    format!(r#"{{"apiVersion":"v1","kind":"ConfigMap","metadata":{{"name":"a"}},"x":[{dense}]}}"#)
}

#[test]
fn memory_limit_spares_unused_fields_and_saved_files() {
    let saved = format!("{}---\n{}", gc_restore::file::header("now"), dense_json());
    Directory::new().write("dense.json", dense_json()).write("saved.yaml", saved).check(&expect![[r#"
        $ lint DIR/dense.json
        > No mistakes were found.
        > exit status 0
        $ restore -f DIR/dense.json
        > error: DIR/dense.json: its objects need more memory than the limit of 32 times the size of the input plus 64 MiB; check that this is the right file
        > exit status 1
        $ restore -f DIR/saved.yaml cm/other
        > error: the files have no cm/other
        > exit status 1
    "#]]);
}

#[test]
fn wrong_files_are_refused_by_their_size() {
    let directory = Directory::new();
    File::create(directory.0.path().join("disk.img")).unwrap().set_len(900 << 20).unwrap();
    directory.check(&expect![[r#"
        $ restore -f DIR/disk.img
        > error: DIR/disk.img: it is larger than the limit of 128 MiB; check that this is the right file, or split it into several files
        > exit status 1
        $ why --from DIR/disk.img
        > error: --from: cannot read DIR/disk.img: it is larger than the limit of 128 MiB, and does not begin as a file of why --snapshot
        > exit status 1
    "#]]);
}

#[test]
fn own_files_have_no_size_limit() {
    let directory = Directory::new();
    directory.write("saved.yaml", gc_restore::file::header("now"));
    directory.write("why.json", gc_why::Snapshot::default().to_text());
    // The zeros are found only by reading past the limit. Real contents of this size would take minutes to parse.
    for name in ["saved.yaml", "why.json"] {
        File::options().write(true).open(directory.0.path().join(name)).unwrap().set_len(129 << 20).unwrap();
    }
    directory.check(&expect![[r#"
        $ restore -f DIR/saved.yaml
        > error: DIR/saved.yaml: it is not text in UTF-8, or in UTF-16 with a byte order mark; save it as UTF-8
        > exit status 1
        $ lint DIR/saved.yaml
        > error: DIR/saved.yaml: it is not text in UTF-8, or in UTF-16 with a byte order mark; save it as UTF-8
        > exit status 1
        $ why --from DIR/why.json
        > error: --from: cannot read DIR/why.json: it is damaged, or is not from why --snapshot: trailing characters at line 15 column 1
        > exit status 1
    "#]]);
}

/// Runs the executable, because these inputs come from its standard input and its `PATH`.
#[cfg(unix)]
#[test]
fn x2_standard_input_and_kustomize() {
    use std::io::Write;
    use std::process::{Command, Stdio};
    let (front, _) = start("cm/a @shop");
    let config = kubeconfig(&front);
    let directory = Directory::new();
    directory.write("deploy/kustomization.yaml", config_map("a", ""));
    let script = expect![[r#"
        preview delete -f - -o name
        > configmap/a
        > exit status: 0
        lint -
        > CODE    OBJECT                PROBLEM                      FILE
        > GC101   configmap/a -n shop   owner configmap/gone: gone   -
        > exit status: 2
        lint - -f -
        > error: the standard input (-) can be read only once
        > exit status: 1
        preview delete -k deploy -o name
        > configmap/a
        > exit status: 0
        preview delete -k missing
        > error: missing: kubectl kustomize has failed: not a valid directory
        > exit status: 1
        lint deploy
        > No mistakes were found.
        > exit status: 0
        lint deploy --all
        > Warning: no objects were found
        > exit status: 0
    "#]];
    gc_fixtures::script::check(&script, |args| {
        let mut command = Command::new(env!("CARGO_BIN_EXE_kubectl-gc"));
        command.args(args.split(' ')).env("KUBECONFIG", &config).current_dir(&directory.0);
        command.env("PATH", concat!(env!("CARGO_MANIFEST_DIR"), "/tests/bin:/usr/bin:/bin"));
        let mut child =
            command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap();
        // The command may exit without reading.
        let _ = child.stdin.take().unwrap().write_all(config_map("a", GONE).as_bytes());
        let output = child.wait_with_output().unwrap();
        format!("{}{}", String::from_utf8([output.stdout, output.stderr].concat()).unwrap(), output.status)
    });
}
