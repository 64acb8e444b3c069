//! Mistyped commands.

use expect_test::expect;

use crate::world::check;

#[test]
fn r7_unknown_commands_get_advice() {
    check(&expect![[r#"
        pod/web-1 @shop
        $ pod/web-1
        > error: unrecognized subcommand 'pod/web-1'
        >
        >   tip: to find out why an object is not deleted, use why TYPE/NAME
        >
        > Usage: kubectl gc [OPTIONS] <COMMAND>
        >
        > For more information, try '--help'.
        > exit status 1
        $ stukc
        > error: unrecognized subcommand 'stukc'
        >
        >   tip: a similar subcommand exists: 'stuck'
        >
        > Usage: kubectl gc [OPTIONS] <COMMAND>
        >
        > For more information, try '--help'.
        > exit status 1
        $ preview pod/web-1
        > error: unrecognized subcommand 'pod/web-1'
        >
        >   tip: use preview delete TYPE/NAME
        >
        > Usage: kubectl gc preview <COMMAND>
        >
        > For more information, try '--help'.
        > exit status 1
    "#]]);
}

#[test]
fn r7_unknown_flags_and_values_get_advice() {
    check(&expect![[r#"
        pod/web-1 @shop
        $ stuck -l app=web
        > error: unexpected argument '-l' found
        >
        >   tip: this command has no selectors; use -n, or a command such as why
        >
        > Usage: kubectl gc stuck
        >
        > For more information, try '--help'.
        > exit status 1
        $ wait pod/web-1 --for=condition=Ready
        > error: invalid value 'condition=Ready' for '--for <CONDITION>'
        >   [possible values: delete]
        >
        > For more information, try '--help'.
        > exit status 1
        $ wait pod/web-1 --timeout=5
        > error: invalid value '5' for '--timeout <TIME>': must be a duration such as 30s or 5m
        >
        > For more information, try '--help'.
        > exit status 1
        $ tree pod/web-1 -o josn
        > error: invalid value 'josn' for '--output <OUTPUT>'
        >   [possible values: text, wide, json, yaml, name, dot, mermaid]
        >
        >   tip: a similar value exists: 'json'
        >
        > For more information, try '--help'.
        > exit status 1
        $ lint -f missing.yaml
        > error: missing.yaml: no such file; check the path
        > exit status 1
        $ lint ''
        > error: the file name is empty; name a file, or none to check the cluster
        > exit status 1
        $ lint -f ''
        > error: the file name is empty; name a file, or none to check the cluster
        > exit status 1
        $ lint -k ''
        > error: the file name is empty; name a file, or none to check the cluster
        > exit status 1
        $ lint missing.yaml
        > error: missing.yaml: no such file; check the path
        > exit status 1
    "#]]);
}

#[test]
fn r7_wrong_objects_get_advice() {
    check(&expect![[r#"
        deploy/web @shop
        pod/web-1 @shop
        $ why deploymnet/web
        > error: the server doesn't have a resource type "deploymnet"; did you mean deployments.apps?
        > exit status 1
        $ why web
        > error: "web" names no object; write TYPE/NAME or TYPE NAME
        > exit status 1
        $ why pods
        > error: "pods" names no object; add a name, -l or --all
        > exit status 1
        $ release pod/web-1
        > error: the following required arguments were not provided:
        >   <--owner <TYPE/NAME>|--finalizer <NAME>>
        >
        > Usage: kubectl gc release <--owner <TYPE/NAME>|--finalizer <NAME>> <TYPE/NAME>...
        >
        > For more information, try '--help'.
        > exit status 1
        $ release pod/web-1 --finalizer=example.com/hold
        > error: pod/web-1 has no finalizer "example.com/hold"; it has none
        > exit status 1
        $ adopt pod/web-1 deploy/web
        > error: the following required arguments were not provided:
        >   --owner <TYPE/NAME>
        >
        > Usage: kubectl gc adopt --owner <TYPE/NAME> <TYPE/NAME>...
        >
        > For more information, try '--help'.
        > exit status 1
    "#]]);
}

#[test]
fn x9_global_flags_of_kubectl_are_accepted() {
    check(&expect![[r#"
        cm/a @shop finalizers=[example.com/hold] deleting
        cm/b @other finalizers=[example.com/hold] deleting
        $ stuck -o name -n '' --context '' --cluster '' --user '' --token '' --as '' -s '' --request-timeout ''
        > configmap/a
        > configmap/b -n other
        > exit status 2
        $ stuck -o name -n shop -A
        > configmap/a
        > configmap/b -n other
        > exit status 2
        $ stuck -o name -n shop -n other -A=false --request-timeout 30 --disable-compression --cache-dir /none
        > configmap/b -n other
        > exit status 2
        $ stuck --context other
        > error: KUBECONFIG: --context: there is no context "other"; the file defines the contexts test
        > exit status 1
        $ stuck --request-timeout soon
        > error: invalid value 'soon' for '--request-timeout <TIME>': must be a duration such as 30s or 5m, or a number of seconds
        >
        > For more information, try '--help'.
        > exit status 1
    "#]]);
}

#[test]
fn durations_have_the_notation_of_go() {
    let (front, _) = crate::world::start("ns/shop");
    let wait = |timeout| crate::world::run(&front, &format!("wait cm/gone --timeout={timeout}")).0;
    assert_eq!(wait(".5s"), wait("500ms"));
}

#[test]
fn help_has_only_the_formats_of_its_command() {
    let (front, _) = crate::world::start("ns/shop");
    let help = |command: &str| crate::world::run(&front, &format!("{command} --help")).0;
    assert!(help("tree").contains("mermaid"));
    assert!(!help("why").contains("mermaid"));
    assert!(!help("ui").contains("--output"));
    let release = help("release");
    let (own, global) = release.split_once("Global options:").unwrap();
    assert!(own.contains("Examples:") && own.contains("--finalizer <NAME>"), "{release}");
    assert!(global.lines().next().unwrap().contains("--context"), "{release}");
    assert!(!own.contains("--kubeconfig") && help("").contains("--kubeconfig <FILE>"), "{release}");
}
