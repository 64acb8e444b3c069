//! `kubectl gc release` and `kubectl gc adopt`.

use std::io::{self, BufReader, Read};

use expect_test::{Expect, expect};
use gc_tests::http::Front;
use gc_tests::sim::{Method, Request, Timestamp};

use crate::world::{check_with, run_with, start};

/// Runs a script and confirms every prompt. Appends the owners and finalizers of `cm/child` to each command's output.
#[track_caller]
fn check(script: &Expect) {
    check_with(script, |(front, _), args| run_with(front, args, Some(&mut &b"y\n"[..])).0 + &child(front));
}

fn child(front: &Front) -> String {
    let child = front.with(|server| server.object("configmaps", "shop", "child"));
    let Some(child) = child else { return "the child is gone\n".into() };
    let metadata = &child["metadata"];
    let owners = metadata["ownerReferences"].as_array().into_iter().flatten();
    let owners: Vec<String> = owners
        .map(|it| {
            format!("{}{}", it["name"].as_str().unwrap(), if it["controller"] == true { "*" } else { "" })
        })
        .collect();
    format!("owners {owners:?}, finalizers {}\n", metadata["finalizers"])
}

#[test]
fn x6_release_removes_an_owner() {
    check(&expect![[r#"
        cm/owner @shop
        cm/other @shop
        cm/child @shop owners=[cm/owner, cm/other] finalizers=[example.com/hold]
        $ release cm/child --owner cm/owner
        > Remove the owner configmap/owner from configmap/child
        >   Effect   it is deleted when its other owners are gone: configmap/other (exists)
        >
        > Do you want to change it in CLUSTER? [y/N] configmap/child was changed.
        > exit status 0
        > owners ["other"], finalizers ["example.com/hold"]
    "#]]);
}

#[test]
fn x6_o1_release_while_another_owner_orphans() {
    check(&expect![[r#"
        cm/owner @shop
        cm/other @shop finalizers=[orphan] deleting
        cm/child @shop owners=[cm/owner, cm/other]
        $ release cm/child --owner cm/owner
        > Remove the owner configmap/owner from configmap/child
        >   Effect   it stays until somebody deletes it, because another owner is orphaning it: configmap/other (being deleted; its dependents stay)
        >
        > Do you want to change it in CLUSTER? [y/N] configmap/child was changed.
        > exit status 0
        > owners ["other"], finalizers null
    "#]]);
}

#[test]
fn x6_release_refused_with_orphaning_and_gone_owners() {
    check(&expect![[r#"
        cm/owner @shop
        cm/other @shop finalizers=[orphan] deleting
        cm/child @shop owners=[cm/owner, cm/other, cm/gone]
        $ release cm/child --owner cm/owner
        > error: without this owner, the garbage collector may delete configmap/child, whose other owners are [configmap/other (being deleted; its dependents stay), configmap/gone (gone)]; first release it from the owners that are gone, unknown or waiting for their dependents
        > exit status 3
        > owners ["owner", "other", "gone"], finalizers null
        ---
        cm/waiting @shop finalizers=[foregroundDeletion] deleting
        cm/owner @shop
        cm/other @shop finalizers=[orphan] deleting
        cm/child @shop owners=[cm/owner, cm/other, cm/waiting]
        $ release cm/child --owner cm/owner
        > error: without this owner, the garbage collector may delete configmap/child, whose other owners are [configmap/other (being deleted; its dependents stay), configmap/waiting (being deleted; waits for its dependents)]; first release it from the owners that are gone, unknown or waiting for their dependents
        > exit status 3
        > owners ["owner", "other", "waiting"], finalizers null
    "#]]);
}

#[test]
fn x6_release_refused_with_orphaning_and_unreadable_owners() {
    check(&expect![[r#"
        define Widget widgets.example.com
        cm/owner @shop
        cm/other @shop finalizers=[orphan] deleting
        cm/child @shop owners=[cm/owner, cm/other, widget/gone]
        forbidden widgets/gone
        $ release cm/child --owner cm/owner
        > error: without this owner, the garbage collector may delete configmap/child, whose other owners are [configmap/other (being deleted; its dependents stay), widget.example.com/gone (unknown: the server answered 403 Forbidden: widgets/gone is forbidden: User "alice" cannot list resource "widgets/gone")]; first release it from the owners that are gone, unknown or waiting for their dependents
        > exit status 3
        > owners ["owner", "other", "gone"], finalizers null
    "#]]);
}

#[test]
fn x6_release_from_a_gone_owner_promises_nothing() {
    check(&expect![[r#"
        cm/other @shop finalizers=[orphan] deleting
        cm/child @shop owners=[cm/owner, cm/other, cm/gone]
        $ release cm/child --owner cm/owner
        > Remove the owner configmap/owner from configmap/child
        >   Effect   the garbage collector may still delete it, because of its other owners: configmap/other (being deleted; its dependents stay), configmap/gone (gone)
        >
        > Do you want to change it in CLUSTER? [y/N] configmap/child was changed.
        > exit status 0
        > owners ["other", "gone"], finalizers null
    "#]]);
}

#[test]
fn x6_release_from_a_controller_warns_of_adoption() {
    check(&expect![[r#"
        rs/web @shop
        cm/child @shop owners=[rs/web*!]
        $ release cm/child --owner rs/web
        > Remove the owner replicaset.apps/web from configmap/child
        >   Effect   it has no other owner, so it stays until somebody deletes it; its controller may adopt it again, so change its labels first
        >
        > Do you want to change it in CLUSTER? [y/N] configmap/child was changed.
        > exit status 0
        > owners [], finalizers null
    "#]]);
}

#[test]
fn x6_release_of_the_last_living_owner_is_refused() {
    check(&expect![[r#"
        cm/owner @shop
        cm/child @shop owners=[cm/owner, cm/gone]
        $ release cm/child --owner cm/owner
        > error: without this owner, the garbage collector may delete configmap/child, whose other owners are [configmap/gone (gone)]; first release it from the owners that are gone, unknown or waiting for their dependents
        > exit status 3
        > owners ["owner", "gone"], finalizers null
        $ release cm/child --owner cm/gone
        > Remove the owner configmap/gone from configmap/child
        >   Effect   it is deleted when its other owners are gone: configmap/owner (exists)
        >
        > Do you want to change it in CLUSTER? [y/N] configmap/child was changed.
        > exit status 0
        > owners ["owner"], finalizers null
    "#]]);
}

#[test]
fn x6_release_of_owners_with_the_same_name() {
    check(&expect![[r#"
        cm/child @shop owners=[cm/owner#one, cm/owner#two]
        $ release cm/child --owner cm/owner
        > error: "cm/owner" is not exactly one owner of configmap/child; name one of these, or its UID: [configmap/owner (one), configmap/owner (two)]
        > exit status 1
        > owners ["owner", "owner"], finalizers null
        $ release cm/child --owner two
        > Remove the owner configmap/owner from configmap/child
        >   Effect   the garbage collector still deletes it, because its other owners are gone, too
        >
        > Do you want to change it in CLUSTER? [y/N] configmap/child was changed.
        > exit status 0
        > owners ["owner"], finalizers null
    "#]]);
}

#[test]
fn x6_release_of_a_finalizer_shows_what_is_lost() {
    check(&expect![[r#"
        cm/child @shop finalizers=[example.com/hold, kubernetes.io/pvc-protection] deleting
        $ release cm/child --finalizer kubernetes.io/pvc-protection
        > Remove the finalizer kubernetes.io/pvc-protection from configmap/child
        >   Controller   kube-controller-manager, which may or may not run: there is no Lease kube-system/kube-controller-manager
        >   Fix          kubectl gc why says what the controller needs to finish by itself
        >   If removed   the volume can be deleted while a pod uses it, and its data is lost
        >
        > Do you want to change it in CLUSTER? [y/N] configmap/child was changed.
        > exit status 0
        > owners [], finalizers ["example.com/hold"]
    "#]]);
}

#[test]
fn x6_release_leaves_finalizers_of_the_garbage_collector() {
    check(&expect![[r#"
        cm/child @shop finalizers=[orphan, example.com/hold] deleting
        $ release cm/child --finalizer orphan
        > error: only the garbage collector may remove the finalizer orphan; otherwise, the dependents can be deleted, although they should stay. Instead, find the dependent that cannot be changed, for example because a webhook or a quota refuses it
        > exit status 3
        > owners [], finalizers ["example.com/hold","orphan"]
        $ release cm/child --finalizer example.com/other
        > error: configmap/child has no finalizer "example.com/other"; it has example.com/hold, orphan
        > exit status 1
        > owners [], finalizers ["example.com/hold","orphan"]
    "#]]);
}

#[test]
fn x6_adopt_adds_an_owner() {
    check(&expect![[r#"
        cm/owner @shop
        cm/child @shop
        $ adopt cm/child --owner cm/owner
        > Make configmap/owner an owner of configmap/child
        >   Effect   it is deleted when all of its owners are gone
        >
        > Do you want to change it in CLUSTER? [y/N] configmap/child was changed.
        > exit status 0
        > owners ["owner"], finalizers null
        $ adopt cm/child --owner cm/owner --controller
        > Make configmap/owner the controller of configmap/child
        >   Effect   it is deleted when all of its owners are gone
        >
        > Do you want to change it in CLUSTER? [y/N] configmap/child was changed.
        > exit status 0
        > owners ["owner*"], finalizers null
    "#]]);
}

#[test]
fn x6_adopt_refuses_terminating_and_unreachable_owners() {
    check(&expect![[r#"
        cm/owner @shop finalizers=[example.com/hold] deleting
        cm/elsewhere @other
        cm/living @shop
        node/a
        cm/child @shop
        $ adopt cm/child --owner cm/owner
        > error: configmap/owner is being deleted, and configmap/child would be deleted with it
        > exit status 3
        > owners [], finalizers null
        $ adopt cm/child --owner cm/elsewhere
        > Error from server (NotFound): configmaps "elsewhere" not found
        > exit status 1
        > owners [], finalizers null
        $ adopt node/a --owner cm/living
        > error: a cluster-scoped dependent cannot have an owner in a namespace ("shop"): it would never be collected
        > exit status 3
        > owners [], finalizers null
    "#]]);
}

#[test]
fn x6_nothing_changes_without_confirmation() {
    let (front, _) = start("cm/child @shop finalizers=[example.com/hold]");
    let args = "release cm/child --finalizer example.com/hold";
    let no = run_with(&front, args, Some(&mut &b"\n"[..])).0;
    assert!(no.ends_with("[y/N] error: nothing was changed\nexit status 3\n"), "{no}");
    let nobody = run_with(&front, args, None).0;
    assert!(nobody.ends_with("add --yes\nexit status 3\n"), "{nobody}");
    assert_eq!(child(&front), "owners [], finalizers [\"example.com/hold\"]\n");
    let json = run_with(&front, &format!("{args} --yes -o json"), None).0;
    assert!(json.contains("\"name\": \"child\""), "{json}");
    assert_eq!(child(&front), "owners [], finalizers null\n");
}

/// Terminal input that simulates a race: the owner is deleted while the prompt is open.
struct RacingInput<'a>(&'a Front);

impl Read for RacingInput<'_> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let path = "/api/v1/namespaces/shop/configmaps/owner";
        self.0.with(|server| server.handle(Timestamp::now(), &Request::new(Method::Delete, path)));
        (&b"y\n"[..]).read(buffer)
    }
}

#[test]
fn x6_owner_deleted_before_the_confirmation_is_refused() {
    let (front, _) = start("cm/owner @shop finalizers=[example.com/hold]\ncm/child @shop");
    let args = "adopt cm/child --owner cm/owner";
    let output = run_with(&front, args, Some(&mut BufReader::new(RacingInput(&front)))).0;
    assert!(output.contains("configmap/owner is being deleted"), "{output}");
    assert_eq!(child(&front), "owners [], finalizers null\n");
}

#[test]
fn x6_owners_of_doomed_objects_cannot_be_changed() {
    check(&expect![[r#"
        cm/owner @shop
        cm/child @shop owners=[cm/owner] finalizers=[example.com/hold] deleting
        $ release cm/child --owner cm/owner
        > error: no owner can keep configmap/child, because it is being deleted
        > exit status 3
        > owners ["owner"], finalizers ["example.com/hold"]
        $ adopt cm/child --owner cm/owner
        > error: no owner can keep configmap/child, because it is being deleted
        > exit status 3
        > owners ["owner"], finalizers ["example.com/hold"]
        ---
        cm/owner @shop
        cm/child @shop owners=[cm/owner]
        stopped namespace-controller
        delete ns/shop
        $ release cm/child --owner cm/owner
        > error: no owner can keep configmap/child, because namespace/shop is being deleted
        > exit status 3
        > owners ["owner"], finalizers null
    "#]]);
}

/// `release` must refuse to remove the reference to `cm/owner` if the user cannot read the other owner, `widget/gone`.
/// If that owner does not exist, the garbage collector would delete `cm/child`.
#[test]
fn x6_release_needs_to_know_the_other_owners() {
    check(&expect![[r#"
        define Widget widgets.example.com
        cm/owner @shop
        cm/child @shop owners=[cm/owner, widget/gone]
        forbidden widgets/gone
        $ release cm/child --owner cm/owner
        > error: without this owner, the garbage collector may delete configmap/child, whose other owners are [widget.example.com/gone (unknown: the server answered 403 Forbidden: widgets/gone is forbidden: User "alice" cannot list resource "widgets/gone")]; first release it from the owners that are gone, unknown or waiting for their dependents
        > exit status 3
        > owners ["owner", "gone"], finalizers null
        $ release cm/child --owner widget.example.com/gone
        > Remove the owner widget.example.com/gone from configmap/child
        >   Effect   it is deleted when its other owners are gone: configmap/owner (exists)
        >
        > Do you want to change it in CLUSTER? [y/N] configmap/child was changed.
        > exit status 0
        > owners ["owner"], finalizers null
    "#]]);
}

#[test]
fn x6_digest_of_the_dry_run_must_match() {
    let (front, _) = start("cm/child @shop finalizers=[example.com/a, example.com/b]");
    let release = |args: &str| {
        run_with(&front, &format!("release cm/child --yes --finalizer example.com/{args}"), None)
    };
    let digest = |name| release(&format!("{name} --dry-run")).1.split_whitespace().last().unwrap().to_owned();
    let (a, b) = (digest("a"), digest("b"));
    assert!(release(&format!("a --expect {b}")).0.ends_with("exit status 3\n"), "another change");
    assert!(release(&format!("a --expect {a}")).0.ends_with("exit status 0\n"));
    assert!(
        release(&format!("b --expect {b}")).0.ends_with("exit status 3\n"),
        "it is the last finalizer now"
    );
    assert_eq!(child(&front), "owners [], finalizers [\"example.com/b\"]\n");
}

#[test]
fn x6_s9_malformed_object_is_not_changed() {
    let long_name = "x".repeat(8_000);
    let (front, _) = start(&format!("cm/child @shop owners=[cm/gone, cm/{long_name}#long]"));
    let output = run_with(&front, "release cm/child --owner cm/gone --yes", None).0;
    assert!(output.contains("is malformed"), "{output}");
}

#[test]
fn x6_unreadable_owner_does_not_prevent_a_safe_release() {
    check(&expect![[r#"
        cm/owner @shop
        cm/other @shop
        cm/unreadable @shop
        cm/child @shop owners=[cm/owner, cm/other, cm/unreadable]
        failing 500 */configmaps/unreadable
        $ release cm/child --owner cm/owner
        > Remove the owner configmap/owner from configmap/child
        >   Effect   it is deleted when its other owners are gone: configmap/other (exists), configmap/unreadable (unknown: the server answered 500 Failure: error 500)
        >
        > Advice may be missing, because requests failed for configmaps (error 500)
        >
        > Do you want to change it in CLUSTER? [y/N] configmap/child was changed.
        > exit status 0
        > owners ["other", "unreadable"], finalizers null
        $ release cm/child --owner cm/other
        > error: without this owner, the garbage collector may delete configmap/child, whose other owners are [configmap/unreadable (unknown: the server answered 500 Failure: error 500)]; first release it from the owners that are gone, unknown or waiting for their dependents
        > exit status 3
        > owners ["other", "unreadable"], finalizers null
    "#]]);
}

#[test]
fn x6_selector_leaves_finalizers_of_live_objects() {
    check(&expect![[r#"
        cm/child @shop finalizers=[example.com/hold]
        cm/stuck @shop finalizers=[example.com/hold] deleting
        $ release cm --all --finalizer example.com/hold --yes -o name
        > configmap/stuck
        > Warning: skipping 1 of 2 objects: those that lack the finalizer example.com/hold or are not being deleted
        > exit status 0
        > owners [], finalizers ["example.com/hold"]
        $ release cm --all --finalizer example.com/hold --yes -o name
        > error: nothing to change: all selected objects lack the finalizer example.com/hold or are not being deleted
        > exit status 1
        > owners [], finalizers ["example.com/hold"]
        $ release cm/child --finalizer example.com/hold
        > Remove the finalizer example.com/hold from configmap/child
        >   Controller   unknown; nothing shows who has added the finalizer, and no workload was found for it
        >   If removed   whatever the controller would have cleaned up stays
        >   Effect       it is not being deleted; a later deletion does not wait for this finalizer
        >
        > Do you want to change it in CLUSTER? [y/N] configmap/child was changed.
        > exit status 0
        > owners [], finalizers null
    "#]]);
}

#[test]
fn x6_finalizer_in_the_spec_of_a_namespace() {
    check(&expect![[r#"
        cm/child @shop
        $ release ns/shop --finalizer kubernetes
        > error: release does not remove the finalizer kubernetes from the spec of namespace/shop, because any objects in it would stay in etcd; why namespace/shop says what is left, and how to go on
        > exit status 3
        > owners [], finalizers null
    "#]]);
}

#[test]
fn x6_adopt_replaces_stale_references_and_keeps_controllers() {
    check(&expect![[r#"
        cm/owner @shop
        cm/child @shop owners=[cm/owner#old]
        $ adopt cm/child --owner cm/owner --controller
        > Make configmap/owner the controller of configmap/child
        >   Effect   it is deleted when all of its owners are gone; this replaces the reference to an earlier configmap/owner (old)
        >
        > Do you want to change it in CLUSTER? [y/N] configmap/child was changed.
        > exit status 0
        > owners ["owner*"], finalizers null
        $ adopt cm/child --owner cm/owner
        > Make configmap/owner an owner of configmap/child
        >   Effect   it is deleted when all of its owners are gone
        >
        > Do you want to change it in CLUSTER? [y/N] configmap/child was changed.
        > exit status 0
        > owners ["owner*"], finalizers null
    "#]]);
}

#[test]
fn x1_release_names_what_is_collected_next() {
    crate::world::check(&expect![[r#"
        cm/owner @shop finalizers=[a.io/off] deleting
        cm/other @shop
        deploy/web @shop owners=[cm/owner]
        pod/web-1 @shop owners=[deploy/web]
        cm/shared @shop owners=[cm/owner,cm/other]
        $ release cm/owner --finalizer a.io/off --dry-run=client
        > Remove the finalizer a.io/off from configmap/owner
        >   Controller   unknown; nothing shows who has added the finalizer, and no workload was found for it
        >   If removed   whatever the controller would have cleaned up stays
        > Then the garbage collector deletes the dependents: deployment.apps/web, pod/web-1.
        > To keep a dependent, first remove its owner reference, for example:
        >   kubectl gc release deployment.apps/web -n shop --owner configmap/owner --kubeconfig=KUBECONFIG
        >
        > To make exactly this change, replace --dry-run with --expect 2d118f692c3ccd7d
        > exit status 0
    "#]]);
}
