//! Tests that the daemon logs its deletions, and that it reports invalid flags, files and credentials.

use expect_test::expect;
use gc_tests::sim::{ApiServer, FaultRule};

use crate::process::{DEADLINE, TempFile, command, kubeconfig};
use crate::world::{World, status};

#[test]
fn t7_a_ttl_for_namespaces_deletes_nothing() {
    let file = TempFile::new(
        "profiles:\n- version: v1\n  resource: namespaces\n  finished: {phase: status.phase, success: [Active], time: \
         metadata.creationTimestamp}\n  ttl: {seconds: 0}\n",
    );
    let flags = ["--controllers=ttl-after-finished-controller", "--ttl-config", &file.path];
    let mut world = World::starting("ns/prod\ncm/a @prod", &flags, |_| {});
    assert_eq!(world.daemon.wait(DEADLINE).code(), Some(1));
    let printed = world.daemon.first_line_with("profiles[0]");
    expect!["profiles[0].resource: namespaces are not finished jobs: of Kubernetes' own resources only jobs.batch and pods run to an end; to delete them anyway, add --ttl-allowed-resources namespaces"].assert_eq(&printed);
    assert_eq!(world.written(), [""; 0]);
}

#[test]
fn s1_unserved_ignored_resource_is_reported() {
    let names = "configmap,deployments,pods,widgets.example.com";
    let world = World::with("cm/a @ns", &["--gc-ignored-resources", names], |_| {});
    world.daemon.wait_for_log_count("--gc-ignored-resources", 3);
    let lines = ["configmap:", "deployments:", "widgets.example.com:"];
    let printed = lines.map(|name| world.daemon.first_line_with(&format!("--gc-ignored-resources {name}")));
    expect![[r#"
        --gc-ignored-resources configmap: the API server does not serve this resource, so it has no effect; did you mean configmaps?
        --gc-ignored-resources deployments: the API server does not serve this resource, so it has no effect; did you mean deployments.apps?
        --gc-ignored-resources widgets.example.com: the API server does not serve this resource, so it has no effect"#]].assert_eq(&printed.join("\n"));
}

#[test]
fn r9_deletions_are_logged_without_any_flag() {
    let children: String = (0..1_500).map(|i| format!("secret/many-{i} @ns owners=[cm/many]\n")).collect();
    let mut world =
        World::new(&format!("cm/owner @ns\nsecret/child @ns owners=[cm/owner]\ncm/many @ns\n{children}"));
    let owner = world.uid("cm/owner @ns");
    let child = world.uid("secret/child @ns");
    world.delete("cm/owner @ns", "Background");
    world.daemon.wait_for_log_count("deleted secrets ns/child ", 1);
    let printed =
        world.daemon.first_line_with("deleted secrets ns/child ").replace(&owner, "O").replace(&child, "C");
    expect!["deleted secrets ns/child (Background, uid C, "]
        .assert_eq(printed.split("version").next().unwrap());
    world.delete("cm/many @ns", "Background");
    // Wait with a cheap check first. `becomes` formats all objects on every poll, and with this many objects it would
    // lock the server long enough to delay the daemon.
    world.until("they are deleted", |world| world.server(|server| server.objects("secrets").is_empty()));
    world.becomes(&[]);
    world.settle();
    world.daemon.signal("TERM");
    assert!(world.daemon.wait(DEADLINE).success());
    let lines = world.daemon.log_count("deleted secrets ns/");
    assert!((200..400).contains(&lines), "{lines} lines");
    // Do not check the count in the summary: a busy machine spreads the deletions over several summaries.
    let summary = world.daemon.first_line_with(" more objects within ");
    assert!(summary.contains(" secrets "), "{summary}");
    assert_ne!(world.daemon.log_count("because of the deletion of ConfigMap.v1 ns/many"), 0);
}

#[test]
fn r7_invalid_ttl_config_error_has_a_fix() {
    let config = TempFile::new(&kubeconfig("http://127.0.0.1:1"));
    let dir = std::path::Path::new(env!("CARGO_TARGET_TMPDIR")).join("ttl-files");
    std::fs::create_dir_all(&dir).unwrap();
    let profile = "profiles:\n- {group: batch, version: v1, resource: jobs, min: 5}\n";
    let files: [(&str, &[u8]); 9] = [
        ("empty", b""),
        ("binary", b"\x7fELF\xff\xfe\0"),
        ("documents", &[profile, "---\n", profile].concat().into_bytes()),
        ("kubeconfig", b"apiVersion: v1\nkind: Config\n"),
        ("list", b"- {group: batch, version: v1, resource: jobs}\n"),
        ("singular", b"profiles:\n- {group: batch, version: v1, resource: Job}\n"),
        ("version", b"profiles:\n- {group: batch/v1, version: v1, resource: jobs}\n"),
        ("twice", b"profiles:\n- {group: batch, version: v1, resource: jobs, min: 5, min: 6}\n"),
        ("huge", b"profiles:\n- {group: batch, version: v1, resource: jobs, min: 99999999999}\n"),
    ];
    let mut printed = String::new();
    for (name, bytes) in files {
        std::fs::write(dir.join(name), bytes).unwrap();
    }
    for name in files.map(|it| it.0).into_iter().chain([".", "missing", "~/ttl.yaml"]) {
        let args = ["--kubeconfig", &config.path, "--controllers=*", "--ttl-config"];
        let output = command().args(args).arg(dir.join(name)).output().unwrap();
        assert_eq!(output.status.code(), Some(1), "{name}");
        printed += &String::from_utf8(output.stderr).unwrap();
    }
    std::fs::remove_dir_all(&dir).unwrap();
    expect![[r#"
        gc-daemon: --ttl-config empty: it is empty; add profiles, see docs/ttl.md
        gc-daemon: --ttl-config binary: it is not a text file; write profiles in YAML, see docs/ttl.md
        gc-daemon: --ttl-config documents: it has several YAML documents; write all profiles into one list
        gc-daemon: --ttl-config kubeconfig: unknown field `apiVersion`, expected `profiles` at line 1, column 1
        gc-daemon: --ttl-config list: expected a mapping at line 1, column 1
        gc-daemon: --ttl-config singular: profiles[0].resource: "Job" is not a name such as jobs
        gc-daemon: --ttl-config version: profiles[0].group: "batch/v1" is not a name such as batch.volcano.sh
        gc-daemon: --ttl-config twice: duplicate mapping key: min at line 2, column 55
        gc-daemon: --ttl-config huge: profiles[0].min: 99999999999 is not a number of seconds from 0 to 2147483647
        gc-daemon: --ttl-config .: it is a directory; use a file in this directory
        gc-daemon: --ttl-config missing: no such file; check the path
        gc-daemon: --ttl-config ~/ttl.yaml: no such file; ~ and $VARIABLES are not expanded here; write the full path
    "#]].assert_eq(&printed.replace(&format!("{}/", dir.display()), ""));
}

#[test]
fn r7_ttl_list_explains_an_invalid_token() {
    let front = gc_tests::http::Front::start(ApiServer::new(7)).unwrap();
    let refusal = status(401, "Unauthorized", "Unauthorized");
    front.with(|server| server.faults.push(FaultRule::new("", refusal)));
    let config =
        TempFile::new(&kubeconfig(&front.url()).replace("\"user\":{}", "\"user\":{\"token\":\"old\"}"));
    let output = command().arg("--kubeconfig").arg(&config.path).arg("--ttl-list").output().unwrap();
    assert_eq!(output.status.code(), Some(1));
    expect![[r#"
        gc-daemon: jobs.batch: the server answered 401 Unauthorized: Unauthorized; the server does not accept these credentials: renew them in the kubeconfig
    "#]].assert_eq(&String::from_utf8(output.stderr).unwrap());
}
