//! An answer for which a request has failed says so first, and never has the exit status 0.

use std::io::{self, Write};

use expect_test::expect;
use gc_cli::Terminal;
use gc_tests::http::Front;
use gc_tests::sim::{Effect, FaultRule, Method};

use crate::world::{check, kubeconfig, run, start};

#[test]
fn x3_failed_list_is_never_an_all_clear() {
    for code in [401, 429, 500, 503, 504] {
        let (front, _) =
            start(&format!("cm/a @shop\nsecret/b @shop owners=[cm/a]\nfailing {code} */secrets"));
        let warning =
            format!("This answer is incomplete, because requests failed for secrets (error {code})\n");
        for command in ["stuck", "orphans", "lint", "tree cm/a", "preview delete cm/a"] {
            for format in ["text", "wide", "json", "yaml", "name"] {
                let (all, out) = run(&front, &format!("{command} -o {format}"));
                let says_so_first = match format {
                    "text" | "wide" => out.starts_with(&warning),
                    "json" => {
                        out.starts_with("{\n  \"incomplete\": [") && all[out.len()..].starts_with(&warning)
                    }
                    "yaml" => out.starts_with("incomplete:") && all[out.len()..].starts_with(&warning),
                    _ => all[out.len()..].starts_with(&warning),
                };
                assert!(says_so_first && all.ends_with("exit status 1\n"), "{command} -o {format}: {all}");
            }
        }
    }
}

/// Lets each request of each command fail in turn, so that no error can be swallowed.
#[test]
fn x3_every_failed_read_is_reported() {
    let world = "deploy/web @shop
        rs/web @shop owners=[deploy/web]
        cm/orphan @shop owners=[cm/gone]
        cm/held @shop finalizers=[finalizer.keda.sh, finalizer.acme.cert-manager.io] deleting
        pvc/data @shop
        volume pv/disk shop/data
        delete pv/disk
        runs pod/db @shop node-1
        delete pod/db @shop
        finished backup @shop 1h none";
    let commands = [
        "why rs/web",
        "why cm/orphan",
        "why cm/held",
        "why pv/disk",
        "why pod/db",
        "why cm --all",
        "tree rs/web",
        "preview delete pvc/data",
        "jobs",
        "lint cm/orphan",
        "release rs/web --owner deploy/web --dry-run=client",
        "release cm/held --finalizer finalizer.acme.cert-manager.io --dry-run=client",
    ];
    let (front, _) = start(world);
    for command in commands {
        front.with(|server| server.forget_requests());
        assert!(!run(&front, command).0.ends_with("exit status 1\n"), "{command}");
        let mut targets: Vec<String> =
            front.with(|server| server.requests().map(|it| it.target.clone()).collect());
        // `release` assumes the worst about the owner that it removes.
        targets.retain(|it| !(command.starts_with("release") && it.ends_with("deployments/web")));
        // Lists of a whole namespace share their code, so one of them stands for all.
        targets.retain(|it| {
            !it.ends_with("?limit=5000") || it.contains("/pods?") || it.contains("/configmaps?")
        });
        targets.sort();
        targets.dedup();
        for target in targets {
            let effect = Effect::Status {
                code: 500,
                reason: "Failure".into(),
                message: "boom".into(),
                retry_after_s: None,
            };
            front.with(|server| server.faults = vec![FaultRule::new(&target, effect)]);
            let output = run(&front, command).0;
            let first = output.lines().next().unwrap();
            assert!(
                first.contains("boom") && !output.ends_with("exit status 0\n"),
                "{command}, {target}: {output}"
            );
        }
        front.with(|server| server.faults.clear());
    }
}

#[test]
fn x3_lost_connection_makes_the_answer_incomplete() {
    let (front, _) = start("cm/a @shop");
    front.with(|server| server.faults.push(FaultRule::new("*/secrets", Effect::Truncate(5))));
    let output = run(&front, "tree cm/a -o dot").0;
    assert!(
        output.contains("}\nThis answer is incomplete") && output.ends_with("exit status 1\n"),
        "{output}"
    );
}

#[test]
fn x3_unavailable_api_matters_only_where_needed() {
    check(&expect![[r#"
        define Widget widgets.example.com
        widgets/w @shop
        cm/a @shop owners=[widget/w]
        cm/b @shop
        down example.com/v1
        $ why cm/a
        > This answer is incomplete, because requests failed for example.com/v1 (the API server cannot reach this API)
        >
        > configmap/a is not being deleted. It stays while an owner exists, or the garbage collector cannot look one up.
        >
        > OWNER                  STATE
        > widget.example.com/w   unknown: its API is not available
        > exit status 1
        $ why cm/b
        > configmap/b is not being deleted. It has no owners, so it stays until somebody deletes it.
        > exit status 0
        $ lint cm/b
        > No mistakes were found.
        > exit status 0
        $ why all --all
        > This answer is incomplete, because requests failed for example.com/v1 (the API server cannot reach this API)
        >
        > To see what was deleted:
        >   kubectl gc deleted -n shop --kubeconfig=KUBECONFIG
        > Warning: an unavailable API may have types in the category all; name the types instead
        > exit status 1
        $ wait all --all
        > Warning: an unavailable API may have types in the category all; name the types instead
        > error: the selection is incomplete, because requests failed for example.com/v1 (the API server cannot reach this API)
        > exit status 1
        ---
        down batch/v1
        $ jobs
        > This answer is incomplete, because requests failed for batch/v1 (the API server cannot reach this API)
        >
        > There are no finished jobs.
        > exit status 1
    "#]]);
}

#[test]
fn x3_missing_permission_is_no_failure() {
    check(&expect![[r#"
        cm/a @shop
        forbidden secrets
        $ stuck
        > No object that you can see is being deleted.
        >
        > Not included, because you may not list them: secrets
        > exit status 0
    "#]]);
}

#[test]
fn x3_impossible_owner_name_is_no_failure() {
    let (front, _) = start("cm/owner @shop\ncm/a @shop owners=[cm/owner, cm/100%]");
    let output = run(&front, "why cm/a").0;
    assert!(output.starts_with("configmap/a is not") && output.ends_with("exit status 0\n"), "{output}");
}

#[test]
fn x3_wait_says_when_blockers_are_unknown() {
    let (front, _) = start("cm/a @shop finalizers=[foreground] deleting\nfailing 500 */secrets");
    let output = run(&front, "wait cm/a --timeout 0").0;
    assert!(
        output.starts_with("This answer is incomplete") && output.ends_with("exit status 1\n"),
        "{output}"
    );
    let output = run(&front, "wait cm/a --timeout 0 -o json").0;
    assert!(output.starts_with(r#"{"incomplete":[{"reason":"error 500","resource":"secrets"}]"#), "{output}");
}

fn patches(front: &Front) -> usize {
    let is_write =
        |it: &&gc_tests::sim::LogEntry| it.method == Method::Patch && !it.target.ends_with("dryRun=All");
    front.with(|server| server.requests().filter(is_write).count())
}

#[test]
fn x6_incomplete_plan_is_not_applied() {
    let (front, _) = start("cm/owner @shop\ncm/child @shop\nfailing 500 /api/v1/namespaces/shop");
    expect![[r#"
        error: the plan is incomplete, so it was not applied: requests failed for namespaces (error 500)
        exit status 1
    "#]]
    .assert_eq(&run(&front, "adopt cm/child --owner cm/owner --yes").0);
    assert_eq!(patches(&front), 0);
}

struct ClosedPipe;

impl Write for ClosedPipe {
    fn write(&mut self, _: &[u8]) -> io::Result<usize> {
        Err(io::ErrorKind::BrokenPipe.into())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

#[test]
fn x4_closed_pipe_keeps_the_exit_status() {
    let (front, _) =
        start("cm/a @shop finalizers=[example.com/hold] deleting\ncm/b @other\nfailing 500 */other/secrets");
    let file = kubeconfig(&front);
    let cases = [
        ("tree cm/a", 0),
        ("stuck", 2),
        ("why cm/a -o json", 2),
        ("stuck -n other", 1),
        ("wait cm/a", 1),
        ("release cm/a --finalizer example.com/hold --yes", 1),
        ("preview delete cm/a --expect 0", 3),
    ];
    let statuses = cases.map(|(command, _)| {
        let args = format!("kubectl-gc --kubeconfig {} {command}", file.display());
        (
            command,
            gc_cli::run(
                args.split(' ').map(Into::into),
                Terminal::default(),
                &mut ClosedPipe,
                &mut ClosedPipe,
            ),
        )
    });
    assert_eq!(statuses, cases);
    assert_eq!(patches(&front), 0);
}
