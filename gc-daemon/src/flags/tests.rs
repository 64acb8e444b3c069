use std::net::SocketAddr;

use expect_test::{Expect, expect};

use super::*;

/// Parses a line of arguments that are separated by spaces. `""` is an empty argument.
fn parse(line: &str) -> Result<Flags, Exit> {
    let words = line.split_whitespace().map(|word| word.trim_matches('"'));
    Flags::from_args(std::iter::once("gc-daemon").chain(words))
}

/// Checks a table of `arguments: error` rows. Many errors begin by repeating the arguments, and the table omits
/// that part of the error.
#[track_caller]
fn check_errors(table: &Expect) {
    gc_fixtures::script::check_table(table, |line| {
        let exit = parse(line).expect_err(line);
        assert_eq!((exit.code, exit.text.lines().count()), (2, 1), "{line}");
        let error = exit.text.strip_prefix("gc-daemon: ").expect(line);
        error.strip_prefix(&format!("{line}: ")).unwrap_or(error).to_owned()
    });
}

#[test]
fn r1_control_characters_never_reach_the_error() {
    for line in ["--help=\u{2}", "--v=\u{1b}[31m", "--\u{7}", "\u{7}", "--version=\u{85}", "-\u{2}"] {
        let exit = parse(line).expect_err(line);
        assert_eq!(exit.code, 2, "{line:?}");
        assert!(!exit.text.contains(char::is_control), "{line:?}: {:?}", exit.text);
    }
}

#[test]
fn r1_every_flag_with_and_without_equals() {
    let with = "--kubeconfig=k --context=c --concurrent-gc-syncs=7 --gc-ignored-resources=pods,jobs.batch \
                --kube-api-qps=2.5 --kube-api-burst=9 --leader-elect=false --metrics-bind-address=[::1]:99 \
                --v=4 --log-format=json";
    let without = with.replace('=', " ");
    let flags = parse(with).expect("with =");
    assert_eq!(Ok(&flags), parse(&without).as_ref());
    let (default, flags) = (format!("{:#?}", parse("").unwrap()), format!("{flags:#?}"));
    let is_new = |line: &&str| default.lines().all(|it| it != *line);
    expect![[r#"
        kubeconfig: Some(
        "k",
        context: Some(
        "c",
        concurrent_gc_syncs: 7,
        gc_ignored_resources: [
        "pods",
        "jobs.batch",
        leader_elect: false,
        kube_api_qps: 2.5,
        kube_api_burst: 9,
        [::1]:99,
        verbosity: 4,
        log_format: Json,
        "concurrent-gc-syncs": "7",
        "context": "c",
        "gc-ignored-resources": "pods,jobs.batch",
        "kube-api-burst": "9",
        "kube-api-qps": "2.5",
        "kubeconfig": "k",
        "leader-elect": "false",
        "log-format": "json",
        "metrics-bind-address": "[::1]:99",
        "v": "4","#]]
    .assert_eq(&flags.lines().filter(is_new).map(str::trim_start).collect::<Vec<_>>().join("\n"));
}

#[test]
fn r1_verbosity_in_every_spelling() {
    for line in ["-v 3", "-v=3", "-v3", "--v 3", "--v=3", "-v 9 -v 3"] {
        assert_eq!(parse(line).map(|flags| flags.verbosity), Ok(3), "{line}");
    }
}

#[test]
fn r1_metrics_address_accepts_0_and_localhost() {
    for (line, expected) in [
        ("--metrics-bind-address=0", None),
        ("--metrics-bind-address=localhost:0", Some(SocketAddr::from(([127, 0, 0, 1], 0)))),
        ("--metrics-bind-address=127.1.2.3:5", Some(SocketAddr::from(([127, 1, 2, 3], 5)))),
    ] {
        assert_eq!(parse(line).map(|flags| flags.metrics_bind_address), Ok(expected), "{line}");
    }
}

#[test]
fn o3_wait_limit_accepts_go_durations() {
    for (text, seconds) in [("0", 0), ("0s", 0), ("45s", 45), ("10m", 600), ("1h30m", 5_400), ("1.5h", 5_400)]
    {
        let flags = parse(&format!("--orphan-wait-limit {text}")).expect(text);
        assert_eq!(flags.orphan_wait_limit.as_secs(), seconds, "{text}");
    }
    for text in ["\"\"", "5", "m", "5x", "-5s", "99999999999999999999s", "999999999h"] {
        let exit = parse(&format!("--orphan-wait-limit={text}")).expect_err(text);
        assert!(exit.text.ends_with("45s, 10m or 1h30m"), "{}", exit.text);
    }
}

#[test]
fn s1_repeated_ignored_resources_flags_add_up() {
    let flags = parse("--gc-ignored-resources widgets.example.com,pods --gc-ignored-resources=jobs.batch");
    assert_eq!(flags.unwrap().gc_ignored_resources, ["widgets.example.com", "pods", "jobs.batch"]);
}

#[test]
fn r5_repeated_cascade_limit_flags_add_up() {
    let flags = parse("--cascade-limit 1000,pods=5 --cascade-limit=namespaces=0").unwrap();
    let limits = flags.cascade_limit.iter().map(|it| (it.resource.as_deref().unwrap_or("all"), it.objects));
    assert_eq!(limits.collect::<Vec<_>>(), [("all", 1_000), ("pods", 5), ("namespaces", 0)]);
    check_errors(&expect![[r#"
        --cascade-limit 0: must be data, a whole number from 1 to 20000, or RESOURCE=N such as pods=10
        --cascade-limit 20001: must be data, a whole number from 1 to 20000, or RESOURCE=N such as pods=10
        --cascade-limit pods: must be data, a whole number from 1 to 20000, or RESOURCE=N such as pods=10
        --cascade-limit pods=-1: must be a whole number from 0 to 20000
        --cascade-limit pods=1:5: must end in a share below 100%, as in pods=100:5%
        --cascade-limit restored=1:5%: cannot have a share; remove it
        --cascade-limit Pod=1: is not a resource; write the plural and the group, such as deployments.apps or pods
    "#]]);
}

#[test]
fn r5j_exemptions_are_checked() {
    assert_eq!(crate::settings::reloadable(&parse("").unwrap()).options.cascade_limits, []);
    assert!(
        parse("--scratch-labels a.io/B_c=D.e,f,g= --scratch-owners none --scratch-namespaces ci-*").is_ok()
    );
    assert!(parse(&format!("--scratch-labels {}", ["a"; 17].join(","))).is_err());
    assert!(parse("--scratch-owners none,Pod").is_err());
    check_errors(&expect![[r#"
        --scratch-labels env!=prod: must be a label as KEY or KEY=VALUE, such as example.com/scratch=true
        --scratch-labels env==ci: must be a label as KEY or KEY=VALUE, such as example.com/scratch=true
        --scratch-owners batch/v1/Job: must be KIND.GROUP such as Job.batch, KIND.GROUP:direct, or none
        --scratch-owners Job.batch:all: must be KIND.GROUP such as Job.batch, KIND.GROUP:direct, or none
        --scratch-namespaces *-ci: must be the name of a namespace, or a prefix and *, such as test-*
    "#]]);
}

#[test]
fn t5_controllers_flag_works_as_in_kube_controller_manager() {
    let runs = |line: &str| {
        let flags = parse(line).expect(line);
        let [a, b, c, d, others @ ..] = Controller::ALL.map(|controller| flags.runs(controller));
        assert_eq!(others, [false; 3], "{line}");
        [a, b, c, d]
    };
    assert_eq!(runs(""), [true, false, false, false]);
    assert_eq!(runs("--controllers=*"), [true, true, true, true]);
    assert_eq!(runs("--controllers *,-garbage-collector-controller"), [false, true, true, true]);
    assert_eq!(runs("--controllers=-ttl-after-finished,*"), [true, false, true, true]);
    assert_eq!(runs("--controllers=garbagecollector,ttl-after-finished"), [true, true, false, false]);
    assert_eq!(runs("--controllers volcano-gc-controller"), [false, false, true, false]);
    assert_eq!(runs("--controllers -volcano-gc-controller,* --controllers=*"), [true, true, false, true]);
    assert_eq!(runs("--controllers=namespace-controller"), [false, false, false, true]);
}

#[test]
fn protection_controllers_run_only_if_named() {
    let runs = |line: &str| {
        let flags = parse(line).expect(line);
        let [.., claims, volumes, pods] = Controller::ALL.map(|controller| flags.runs(controller));
        [claims, volumes, pods]
    };
    assert_eq!(runs("--controllers=*,pvc-protection"), [true, false, false]);
    assert_eq!(runs("--controllers=pv-protection,-pvc-protection"), [false, true, false]);
    assert_eq!(runs("--controllers=nodeless-pod-controller"), [false, false, true]);
    let both = "persistentvolumeclaim-protection-controller,persistentvolume-protection-controller";
    assert_eq!(runs(&format!("--controllers={both}")), [true, true, false]);
    check_errors(&expect![[r#"
        --dry-run --controllers=nodeless-pod-controller,namespace: --dry-run: namespace-controller does not support it; remove this controller from --controllers
    "#]]);
}

#[test]
fn r7_durations_have_the_notation_of_go() {
    for (text, ms) in [(".5s", 500), ("1.5m1s", 91_000), ("1s1m", 61_000), ("PT2S", 2_000)] {
        let flags = parse(&format!(
            "--leader-elect-retry-period={text} --leader-elect-renew-deadline=5m --leader-elect-lease-duration=6m"
        ));
        assert_eq!(flags.unwrap().leader_elect_retry_period.as_millis(), ms, "{text}");
    }
    check_errors(&expect![[r#"
        --namespace-finalize-delay=-.5s: --namespace-finalize-delay -.5s: must be a duration such as 45s, 10m or 1h30m
    "#]]);
}

#[test]
fn t5_r7_bad_flags_for_finished_jobs_get_one_line() {
    check_errors(&expect![[r#"
        --controllers gc: is not a controller; use garbage-collector-controller, ttl-after-finished-controller, volcano-gc-controller, namespace-controller, persistentvolumeclaim-protection-controller, persistentvolume-protection-controller, nodeless-pod-controller, or * for the first four
        --controllers=job-controller,*: --controllers job-controller: is not a controller; use garbage-collector-controller, ttl-after-finished-controller, volcano-gc-controller, namespace-controller, persistentvolumeclaim-protection-controller, persistentvolume-protection-controller, nodeless-pod-controller, or * for the first four
        --controllers=-garbagecollector: --controllers: turns off all controllers; add one, or *
        --controllers "": is not a controller; use garbage-collector-controller, ttl-after-finished-controller, volcano-gc-controller, namespace-controller, persistentvolumeclaim-protection-controller, persistentvolume-protection-controller, nodeless-pod-controller, or * for the first four
        --concurrent-ttl-after-finished-syncs 0: must be a whole number from 1 to 1000
        --worker-threads-for-gc many: must be a whole number from 1 to 1000
        --concurrent-namespace-syncs 0: must be a whole number from 1 to 1000
        --namespace-finalize-delay 5: must be a duration such as 45s, 10m or 1h30m
        --ttl-config: needs a value; see gc-daemon --help
    "#]]);
}

#[test]
fn r7_an_empty_or_repeated_choice_is_refused() {
    check_errors(&expect![[r#"
        --kubeconfig "": is empty; set it to a file, or remove the flag
        --kubeconfig=: --kubeconfig "": is empty; set it to a file, or remove the flag
        --context=: --context "": is empty; set it to a context, or remove the flag to use the current one
        --ttl-config "": is empty; set it to a file, or remove the flag
        --metrics-bind-address "": must be ADDRESS:PORT, such as 127.0.0.1:10262, or 0 to turn it off
        --gc-ignored-resources "": is not a resource; write the plural and the group, such as deployments.apps or pods
        --kubeconfig a --kubeconfig b: --kubeconfig: is set more than once; remove one
        --context a --context=b: --context: is set more than once; remove one
        --ttl-config a --ttl-config a: --ttl-config: is set more than once; remove one
    "#]]);
}

#[test]
fn r7_wrong_dashes_are_explained() {
    check_errors(&expect![[r#"
        -kubeconfig x: -kubeconfig: flags begin with two hyphens; write --kubeconfig
        -kubeconfig=x: -kubeconfig: flags begin with two hyphens; write --kubeconfig
        –kubeconfig x: –kubeconfig: flags begin with two hyphens; write --kubeconfig
        —context=x: —context: flags begin with two hyphens; write --context
        ---context x: ---context: flags begin with two hyphens; write --context
        -kubeconfg x: -k: no such flag; see gc-daemon --help
    "#]]);
}

#[test]
fn r7_flags_that_contradict_each_other_are_refused() {
    check_errors(&expect![[r#"
        --controllers=garbagecollector,-garbage-collector-controller: --controllers: contains both garbage-collector-controller and -garbage-collector-controller; remove one
        --controllers=*,-volcano-gc-controller --controllers=volcano-gc-controller: --controllers: contains both volcano-gc-controller and -volcano-gc-controller; remove one
        --ttl-allowed-resources namespaces: has no effect without --ttl-config; set that, too
        --gc-ignored-resources customresourcedefinitions.apiextensions.k8s.io: cannot be ignored, because its objects define which resources exist; remove it
        --dry-run-for=1m --dry-run=false: --dry-run-for: needs garbage-collector-controller in --controllers, and contradicts --dry-run=false
        --dry-run-for=1m --controllers=pv-protection: --dry-run-for: needs garbage-collector-controller in --controllers, and contradicts --dry-run=false
        --kube-api-qps 0.0001: must be a number from 0.1 to 10000, or 0 for no limit
    "#]]);
}

#[test]
fn r7_flags_without_effect_are_named() {
    let flags = parse(
        "--controllers=volcano-gc-controller --concurrent-gc-syncs 5 --gc-ignored-resources pods \
         --orphan-wait-limit 1h --worker-threads-for-gc 2 --concurrent-ttl-after-finished-syncs 9",
    );
    expect![[r#"
        --concurrent-gc-syncs has no effect, because garbage-collector-controller does not run; add it to --controllers
        --gc-ignored-resources has no effect, because garbage-collector-controller does not run; add it to --controllers
        --orphan-wait-limit has no effect, because garbage-collector-controller does not run; add it to --controllers
        --concurrent-ttl-after-finished-syncs has no effect, because ttl-after-finished-controller does not run; add it to --controllers"#]].assert_eq(&flags.unwrap().warnings.join("\n"));
    assert_eq!(parse("").unwrap().warnings, [""; 0]);
}

#[test]
fn r7_a_bad_flag_gets_one_line() {
    check_errors(&expect![[r#"
        --concurrent-gc-syncs 0: must be a whole number from 1 to 1000
        --concurrent-gc-syncs 1001: must be a whole number from 1 to 1000
        --concurrent-gc-syncs -1: must be a whole number from 1 to 1000
        --concurrent-gc-syncs many: must be a whole number from 1 to 1000
        --concurrent-gc-syncs "": must be a whole number from 1 to 1000
        --concurrent-gc-syncs: needs a value; see gc-daemon --help
        --concurrent-gc-sync 3: --concurrent-gc-sync: no such flag; did you mean --concurrent-gc-syncs?
        --frobnicate: no such flag; see gc-daemon --help
        --log-level debug: --log-level: no such flag; did you mean --v?
        --master=http://a: --master: no such flag; did you mean --kubeconfig?
        why pod/a: why: flags begin with two hyphens; for this command, use kubectl gc why
        -x: no such flag; see gc-daemon --help
        now: flags begin with two hyphens; see gc-daemon --help
        --dry-run=client: --dry-run client: must be true or false
        help: flags begin with two hyphens; write --help
        kubeconfig: flags begin with two hyphens; write --kubeconfig
        kubeconfig.yaml: flags begin with two hyphens; to use it as the kubeconfig, write --kubeconfig kubeconfig.yaml
        --kube-api-qps -1: must be a number from 0.1 to 10000, or 0 for no limit
        --kube-api-qps NaN: must be a number from 0.1 to 10000, or 0 for no limit
        --kube-api-qps inf: must be a number from 0.1 to 10000, or 0 for no limit
        --kube-api-burst 30: has no effect without --kube-api-qps; set that, too
        --secure-port 65536: must be a whole number from 0 to 65535
        --bind-address 0.0.0.0:443: must be an IP address such as 0.0.0.0 or ::, without a port
        --tls-cert-file a: --tls-cert-file: needs --tls-private-key-file; set that, too
        --client-ca-file a: --client-ca-file: has no effect without --secure-port; set that, too
        --tls-min-version 1.3: must be VersionTLS12 or VersionTLS13
        --tls-private-key-file a: --tls-private-key-file: needs --tls-cert-file; set that, too
        --tls-cert-file a --tls-private-key-file b: --tls-cert-file: has no effect without --secure-port; set that, too
        --kube-api-qps 20 --kube-api-burst 1e3: --kube-api-burst 1e3: must be a whole number from 0 to 10000
        --leader-elect perhaps: must be true or false
        --leader-elect-lease-duration 5s: must be longer than --leader-elect-renew-deadline 10s; change one of them
        --leader-elect-retry-period 6s: must be above zero and at most half of --leader-elect-renew-deadline 10s; change one of them
        --leader-elect-retry-period 0: --leader-elect-retry-period 0s: must be above zero and at most half of --leader-elect-renew-deadline 10s; change one of them
        --leader-elect-resource-name a/b: must be a name of lowercase letters, digits, hyphens and dots, such as my-name.example
        --leader-elect-resource-namespace a.b: must be a name of at most 63 lowercase letters, digits and hyphens, such as kube-system
        --v 11: must be a whole number from 0 to 10
        -v loud: --v loud: must be a whole number from 0 to 10
        --log-format yaml: must be text or json
        --help=yes: --help yes: --help takes no value
    "#]]);
}

#[test]
fn r7_a_bad_address_or_resource_gets_one_line() {
    check_errors(&expect![[r#"
        --metrics-bind-address 0.0.0.0:10262: is not a loopback address, and only these are allowed; use 127.0.0.1:PORT
        --metrics-bind-address :8080: must be ADDRESS:PORT, such as 127.0.0.1:10262, or 0 to turn it off
        --metrics-bind-address [::]:1: is not a loopback address, and only these are allowed; use 127.0.0.1:PORT
        --metrics-bind-address 127.0.0.1: must be ADDRESS:PORT, such as 127.0.0.1:10262, or 0 to turn it off
        --metrics-bind-address 10262: must be ADDRESS:PORT, such as 127.0.0.1:10262, or 0 to turn it off
        --metrics-bind-address localhost:99999: must be ADDRESS:PORT, such as 127.0.0.1:10262, or 0 to turn it off
        --gc-ignored-resources apps/deployments: is not a resource; write the plural and the group, such as deployments.apps or pods
        --gc-ignored-resources Deployment.apps: is not a resource; write the plural and the group, such as deployments.apps or pods
        --gc-ignored-resources pods.core: is not a resource; write the plural and the group, such as deployments.apps or pods
        --gc-ignored-resources pods,: --gc-ignored-resources "": is not a resource; write the plural and the group, such as deployments.apps or pods
        --gc-ignored-resources pods.: is not a resource; write the plural and the group, such as deployments.apps or pods
        --gc-ignored-resources -pods: -p: no such flag; see gc-daemon --help
    "#]]);
}

#[test]
fn r7_error_for_long_values_stays_on_one_line() {
    let long = "9".repeat(500);
    for value in ["two words", "two\nlines", "\u{1b}[31mred", long.as_str()] {
        let exit = Flags::from_args(["gc-daemon", "--log-format", value]).unwrap_err();
        assert_eq!(exit.text.lines().count(), 1);
        assert!(exit.text.len() < 200 && !exit.text.contains('\u{1b}'), "{}", exit.text);
    }
}

#[test]
fn r1_version_and_help_exit_with_0() {
    let version = parse("--version").unwrap_err();
    assert_eq!(version, Exit { text: format!("gc-daemon {}", crate::FULL_VERSION), code: 0 });
    assert_eq!(parse("--help").unwrap_err().code, 0);
    assert_eq!(parse("-h").unwrap_err().code, 0);
}
