//! Selecting several objects, and the values of flags as kubectl accepts them.

use std::io::{self, BufReader, Read};

use expect_test::{Expect, expect};
use gc_tests::http::Front;
use gc_tests::sim::{Effect, FaultRule, Method, Request, Timestamp};
use serde_json::json;

use crate::world::{check, check_with, run, run_with, start};

#[test]
fn x2_selectors_choose_what_kubectl_deletes() {
    check(&expect![[r#"
        cm/a @shop
        cm/b @shop
        cm/c @other
        secret/a @shop
        label cm/a @shop app=web
        label cm/c @other app=web
        label secret/a @shop app=web
        $ preview delete cm,secret -l app=web -o name
        > configmap/a
        > secret/a
        > exit status 0
        $ preview delete cm -l app=web -A -o name
        > configmap/a
        > configmap/c -n other
        > exit status 0
        $ preview delete cm --all=true -o name
        > configmap/a
        > configmap/b
        > exit status 0
        $ preview delete cm --field-selector metadata.name=b -o name
        > configmap/b
        > exit status 0
        $ preview delete cm,secret a -o name
        > configmap/a
        > secret/a
        > exit status 0
        $ preview delete cm/a configmaps/a -o name
        > configmap/a
        > exit status 0
        $ preview delete cm -l app=none
        > Warning: no objects were found
        > exit status 0
        $ preview delete cm a gone -o name
        > configmap/a
        > Error from server (NotFound): configmaps "gone" not found
        > exit status 1
        $ preview delete cm a gone --ignore-not-found -o name
        > configmap/a
        > exit status 0
        $ preview delete cm gone --ignore-not-found=true
        > exit status 0
    "#]]);
}

#[test]
fn r7_selections_that_kubectl_refuses() {
    check(&expect![[r#"
        cm/a @shop
        $ tree
        > error: name an object as TYPE/NAME, or select objects with -f, -k, -l or --all
        > exit status 1
        $ tree cm -l ''
        > error: "cm" names no object; add a name, -l or --all
        > exit status 1
        $ tree cm --all=false
        > error: "cm" names no object; add a name, -l or --all
        > exit status 1
        $ tree cm a -l app=web
        > error: -l, --field-selector and --all cannot be combined with names; give only types
        > exit status 1
        $ tree cm/a --all
        > error: -l, --field-selector and --all cannot be combined with names; give only types
        > exit status 1
        $ tree -l app=web
        > error: -l, --field-selector and --all need a type, such as pods or deploy,svc
        > exit status 1
        $ tree cm --all -l app=web
        > error: --all cannot be combined with -l or --field-selector
        > exit status 1
        $ tree cm/a -A
        > error: an object cannot be found by its name in all namespaces; use -n instead of -A
        > exit status 1
        $ tree cm cm/a
        > error: "cm cm/a" names no object; write TYPE/NAME or TYPE NAME
        > exit status 1
        $ tree cm,secret/a
        > error: "cm,secret/a" names no object; write TYPE/NAME or TYPE NAME
        > exit status 1
        $ tree cm/a -f a.yaml
        > error: select objects either with -f or -k, or with arguments, but not with both
        > exit status 1
        $ tree -k base -f a.yaml
        > error: -k cannot be combined with -f or -R
        > exit status 1
        $ tree cm --field-selector colour=red
        > error: cannot select configmaps: "colour" is not a known field selector
        > exit status 1
    "#]]);
}

#[test]
fn x2_selection_reads_all_pages() {
    let (front, _) = start(&(0..501).map(|number| format!("cm/c{number} @shop\n")).collect::<String>());
    assert_eq!(run(&front, "preview delete cm --all -o name").1.lines().count(), 501);
}

#[test]
fn x1_why_tree_and_lint_take_several_objects() {
    check(&expect![[r#"
        cm/a @shop
        cm/b @shop owners=[cm/a]
        cm/c @other owners=[cm/gone] finalizers=[example.com/hold] deleting
        $ why cm --all -A
        > configmap/c -n other has been terminating for 3d.
        >
        > Finalizer example.com/hold on configmap/c
        >   Controller   unknown; nothing shows who has added the finalizer, and no workload was found for it
        >   Fix          find the program that uses this finalizer, and look at its log
        >                or, if it is gone for good, clean up by hand and remove the finalizer:
        >                  kubectl gc release configmap/c -n other --finalizer example.com/hold --kubeconfig=KUBECONFIG
        >   If removed   whatever the controller would have cleaned up stays
        >
        > configmap/a -n shop is not being deleted. It has no owners, so it stays until somebody deletes it.
        >
        > configmap/b -n shop is not being deleted, because it has an owner that exists.
        >
        > OWNER         STATE
        > configmap/a   exists
        > exit status 2
        $ why cm a gone
        > configmap/a is not being deleted. It has no owners, so it stays until somebody deletes it.
        > error: configmaps "gone" does not exist in the namespace "shop"; to find out why it was deleted, add --daemon with the address of gc-daemon (no running pod of gc-daemon was found)
        > exit status 1
        $ why cm --field-selector metadata.name=a -o json
        > {
        >   "items": [
        >     {
        >       "isTerminating": false,
        >       "object": {"apiVersion":"v1","kind":"ConfigMap","name":"a","namespace":"shop","uid":"6775dc77-0156-4f61-9afc-d44d14cf8bfe"},
        >       "owners": [],
        >       "shouldBeDeleted": false
        >     }
        >   ],
        >   "notIncluded": []
        > }
        > exit status 0
        $ why cm -l app=none -o json
        > {
        >   "items": [],
        >   "notIncluded": []
        > }
        > Warning: no objects were found
        > exit status 0
        $ tree cm --all -A
        > NAME                                       STATUS        AGE
        > configmap/a -n shop                                      3d
        > └─ configmap/b -n shop                                   3d
        > configmap/gone -n other (does not exist)
        > └─ configmap/c -n other (this object)      Terminating   3d
        > exit status 0
        $ tree cm/a cm/b -o mermaid
        > flowchart TD
        >   n0["configmap/a"]
        >   n1["configmap/b"]
        >   n0 --> n1
        > exit status 0
        $ tree cm a b -o name
        > configmap/a
        > configmap/b
        > exit status 0
        $ lint cm --all
        > No mistakes were found.
        > exit status 0
        $ lint cm/c -n other
        > CODE    OBJECT                 PROBLEM
        > GC101   configmap/c -n other   owner configmap/gone: gone
        > exit status 2
    "#]]);
}

#[test]
fn x2_wait_for_several_objects() {
    let without_times = |(front, _): &(Front, Timestamp), args: &str| {
        let output = run(front, args).0;
        output
            .lines()
            .map(|line| format!("{}\n", line.split_once("s      ").map_or(line, |it| it.1)))
            .collect()
    };
    let script = expect![[r#"
        cm/a @shop finalizers=[example.com/hold] deleting
        cm/b @other
        $ wait cm --all -A --timeout=0
        > configmap/b -n other is not being deleted yet
        > configmap/a -n shop is being deleted. Finalizer example.com/hold on configmap/a
        > error: timed out; configmap/b -n other and 1 more still exist
        > exit status 1
        $ wait cm a gone --for=delete --timeout .01s
        > configmap/gone does not exist
        > configmap/a is being deleted. Finalizer example.com/hold on configmap/a
        > error: timed out; configmap/a still exists
        > exit status 1
        $ wait cm -l app=none --timeout -1s
        > Warning: no objects were found
        > exit status 0
    "#]];
    check_with(&script, without_times);
}

#[test]
fn x2_values_of_flags_as_in_kubectl() {
    check(&expect![[r#"
        cm/a @shop
        cm/b @shop owners=[cm/a]
        $ preview delete cm/a --cascade=false -o name
        > configmap/a
        > exit status 0
        $ preview delete cm/a --cascade=true -o name
        > configmap/a
        > configmap/b
        > exit status 0
        $ preview delete cm/a --cascade orphan -o json -o name
        > configmap/a
        > exit status 0
        $ preview delete cm/a --cascade --force --grace-period=0 --wait=false --timeout=1m -o name
        > configmap/a
        > configmap/b
        > exit status 0
        $ preview delete cm/b -o '' -l '' -f '' -k '' --field-selector=
        > DELETED     COUNT   NAMES
        > ConfigMap   1       b
        > exit status 0
    "#]]);
}

/// Runs a script and confirms every question. Appends the patches that each command has sent.
#[track_caller]
fn check_changes(script: &Expect) {
    check_with(script, |(front, _), args| {
        front.with(|server| server.forget_requests());
        let output = run_with(front, args, Some(&mut &b"y\n"[..])).0;
        let patches = |server: &mut gc_tests::sim::ApiServer| {
            let patches = server.requests().filter(|it| it.method == Method::Patch);
            let mut targets =
                Vec::from_iter(patches.map(|it| it.target.replace("fieldManager=kubectl-gc", "")));
            // The dry runs are sent in parallel, and so are the patches.
            for batch in targets.chunk_by_mut(|a, b| a.contains("dryRun") == b.contains("dryRun")) {
                batch.sort_unstable();
            }
            targets.iter().map(|target| format!("PATCH {target}\n")).collect::<String>()
        };
        output + &front.with(patches)
    });
}

#[test]
fn x6_several_changes_need_one_answer() {
    check_changes(&expect![[r#"
        cm/a @shop finalizers=[example.com/hold] deleting
        cm/b @other finalizers=[example.com/hold] deleting
        cm/c @shop
        cm/d @other
        cm/owner @shop
        cm/owner @other
        $ release cm --all -A --finalizer example.com/typo
        > error: nothing to change: all selected objects lack the finalizer example.com/typo or are not being deleted
        > exit status 1
        $ release cm --all -A --finalizer example.com/hold
        > Remove the finalizer example.com/hold from configmap/b -n other, configmap/a -n shop
        >   Controller   unknown; nothing shows who has added the finalizer, and no workload was found for it
        >   If removed   whatever the controller would have cleaned up stays
        >
        > Do you want to change these 2 objects in CLUSTER? [y/N] configmap/b -n other was changed.
        > configmap/a -n shop was changed.
        > Warning: skipping 4 of 6 objects: those that lack the finalizer example.com/hold or are not being deleted
        > exit status 0
        > PATCH /api/v1/namespaces/other/configmaps/b?&dryRun=All
        > PATCH /api/v1/namespaces/shop/configmaps/a?&dryRun=All
        > PATCH /api/v1/namespaces/other/configmaps/b?
        > PATCH /api/v1/namespaces/shop/configmaps/a?
        $ adopt cm --all -A --owner cm/owner
        > Make configmap/owner an owner of configmap/d -n other, configmap/c -n shop
        >   Effect   it is deleted when all of its owners are gone
        >
        > Do you want to change these 2 objects in CLUSTER? [y/N] configmap/d -n other was changed.
        > configmap/c -n shop was changed.
        > Warning: skipping 2 of 4 objects: those that are the new owner
        > exit status 0
        > PATCH /api/v1/namespaces/other/configmaps/d?&dryRun=All
        > PATCH /api/v1/namespaces/shop/configmaps/c?&dryRun=All
        > PATCH /api/v1/namespaces/other/configmaps/d?
        > PATCH /api/v1/namespaces/shop/configmaps/c?
        $ release cm --all -A --owner cm/owner --yes -o name
        > configmap/c
        > configmap/d -n other
        > Warning: skipping 2 of 4 objects: those that lack the owner cm/owner
        > exit status 0
        > PATCH /api/v1/namespaces/other/configmaps/d?&dryRun=All
        > PATCH /api/v1/namespaces/shop/configmaps/c?&dryRun=All
        > PATCH /api/v1/namespaces/other/configmaps/d?
        > PATCH /api/v1/namespaces/shop/configmaps/c?
    "#]]);
}

#[test]
fn x6_one_refusal_stops_all_changes() {
    check_changes(&expect![[r#"
        cm/owner @shop
        cm/a @shop owners=[cm/owner]
        cm/b @shop owners=[cm/owner, cm/gone]
        $ release cm a b --owner cm/owner
        > error: without this owner, the garbage collector may delete configmap/b, whose other owners are [configmap/gone (gone)]; first release it from the owners that are gone, unknown or waiting for their dependents
        > exit status 3
        $ release cm a missing --owner cm/owner
        > Error from server (NotFound): configmaps "missing" not found
        > exit status 1
    "#]]);
}

#[test]
fn x6_dry_run_modes_of_kubectl() {
    check_changes(&expect![[r#"
        cm/a @shop finalizers=[example.com/hold]
        $ release --dry-run cm/a --finalizer example.com/hold -o name
        > configmap/a
        > exit status 0
        > PATCH /api/v1/namespaces/shop/configmaps/a?&dryRun=All
        $ release cm/a --finalizer example.com/hold -o name --dry-run=server
        > configmap/a
        > exit status 0
        > PATCH /api/v1/namespaces/shop/configmaps/a?&dryRun=All
        $ release cm/a --finalizer example.com/hold -o name --dry-run=client
        > configmap/a
        > exit status 0
        $ release cm/a --finalizer example.com/hold -o name --dry-run=maybe --yes
        > error: invalid value 'maybe' for '--dry-run[=<server|client|none>]': must be server, client or none
        >
        > For more information, try '--help'.
        > exit status 1
        $ release cm/a --finalizer example.com/hold -o name --dry-run= --yes
        > error: invalid value '' for '--dry-run[=<server|client|none>]': must be server, client or none
        >
        > For more information, try '--help'.
        > exit status 1
        $ release cm/a --finalizer example.com/hold -o name --dry-run=none --yes
        > configmap/a
        > exit status 0
        > PATCH /api/v1/namespaces/shop/configmaps/a?&dryRun=All
        > PATCH /api/v1/namespaces/shop/configmaps/a?
    "#]]);
}

#[test]
fn x6_digest_covers_all_selected_objects() {
    let (front, _) = start(
        &["a", "b", "c"].map(|name| format!("cm/{name} @shop finalizers=[x.io/y] deleting\n")).concat(),
    );
    let release = |args: &str| run(&front, &format!("release --finalizer x.io/y --yes cm {args}"));
    let digest = release("a b --dry-run").1.split_whitespace().last().unwrap().to_owned();
    assert!(release(&format!("--all --expect {digest}")).0.ends_with("exit status 3\n"));
    assert!(release(&format!("b a --expect {digest}")).0.ends_with("exit status 0\n"));
}

/// Terminal input that changes `cm/a` while the question is open.
struct RacingInput<'a>(&'a Front);

impl Read for RacingInput<'_> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let patch = json!({"metadata": {"labels": {"new": "label"}}});
        let request = Request::merge_patch("/api/v1/namespaces/shop/configmaps/a", &patch);
        self.0.with(|server| server.handle(Timestamp::now(), &request));
        (&b"y\n"[..]).read(buffer)
    }
}

/// Terminal input after which the answer to each patch of `cm/a` is lost.
struct CuttingInput<'a>(&'a Front);

impl Read for CuttingInput<'_> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let rule = FaultRule::new("*/configmaps/a", Effect::CutAfter).for_method(Method::Patch);
        self.0.with(|server| server.faults.push(rule));
        (&b"y\n"[..]).read(buffer)
    }
}

#[test]
fn x6_patch_without_an_answer_may_have_been_made() {
    let (front, _) = start("cm/a @shop finalizers=[x.io/y]\ncm/b @shop finalizers=[x.io/y]");
    let input = &mut BufReader::new(CuttingInput(&front));
    let output = run_with(&front, "release cm a b --finalizer x.io/y", Some(input)).0;
    assert!(output.contains("configmap/a may have been changed"), "{output}");
    assert!(output.contains("at least 1 of 2 changes were made"), "{output}");
}

#[test]
fn x6_object_changed_during_the_question_is_skipped() {
    let (front, _) = start("cm/a @shop finalizers=[x.io/y]\ncm/b @shop finalizers=[x.io/y]");
    let input = &mut BufReader::new(RacingInput(&front));
    let output = run_with(&front, "release cm a b --finalizer x.io/y", Some(input)).0;
    expect![[r#"
        Do you want to change these 2 objects in CLUSTER? [y/N] configmap/b was changed.
        error: configmap/a has changed in the meantime; run the command again
        error: 1 of 2 changes were made
        exit status 3
    "#]]
    .assert_eq(output.split_once("\n\n").unwrap().1);
    let a = front.with(|server| server.object("configmaps", "shop", "a")).unwrap();
    assert_eq!(a["metadata"]["finalizers"], json!(["x.io/y"]));
}

#[test]
fn x6_question_names_the_context_and_the_server() {
    let (front, _) = start("cm/a @shop finalizers=[x.io/y]");
    let file = crate::world::kubeconfig(&front);
    let args =
        format!("kubectl-gc --kubeconfig {} --context test release cm/a --finalizer x.io/y", file.display());
    let (mut out, mut input) = (Vec::new(), &b"n\n"[..]);
    let terminal = gc_cli::Terminal { input: Some(&mut input), ..Default::default() };
    assert_eq!(gc_cli::run(args.split(' ').map(Into::into), terminal, &mut out, &mut Vec::new()), 3);
    let out = String::from_utf8(out).unwrap();
    assert!(out.ends_with(&format!("change it in context test, server {}? [y/N] ", front.url())), "{out}");
}
