//! The effects of each change (G1 to G9).

use expect_test::expect;

use super::{apply, check};
use crate::fixture::Fixture;
use crate::{Effect, Graph, Metadata, Observation, SourceId};

#[test]
fn g1_each_uid_has_one_node() {
    check(expect![[r#"
        cm/a @ns uid=first
        cm/a @ns uid=first rv=2
        cm/a @ns uid=second rv=3
        ---
        as observed: first, second
    "#]]);
}

#[test]
fn g3_virtual_owner_is_queued_once() {
    check(expect![[r#"
        cm/a @ns owners=[cm/owner]  => attempt-to-delete owner
        cm/b @ns owners=[cm/owner]
        cm/b @ns rv=2 owners=[cm/owner]
        ---
        as observed: a, b
        ConfigMap.v1 ns/owner (owner) virtual
    "#]]);
}

/// The invalid reference must not be reported again after an update that leaves its coordinates unchanged.
#[test]
fn g4_an_owner_in_another_namespace_is_reported() {
    check(expect![[r#"
        cm/owner @other
        cm/child @ns owners=[cm/owner]
            => invalid-owner-reference ConfigMap.v1 ns/child (child) -> ConfigMap.v1 owner (owner), which is in "other"; attempt-to-delete child
        cm/child @ns rv=2 owners=[cm/owner]
        cm/child @ns rv=3 owners=[cm/owner!]  => attempt-to-delete child
        node/big owners=[cm/owner]
            => invalid-owner-reference Node.v1 big (big) -> ConfigMap.v1 owner (owner), which is in "other"; attempt-to-delete big
        ---
        as observed: big, child, owner
    "#]]);
}

#[test]
fn g4_reference_with_wrong_coordinates_is_checked() {
    check(expect![[r#"
        cm/owner @ns
        cm/name @ns owners=[cm/another#owner]  => attempt-to-delete name
        cm/kind @ns owners=[secret/owner#owner]  => attempt-to-delete kind
        cm/version @ns owners=[configmap/v2/owner#owner]  => attempt-to-delete version
        cm/good @ns owners=[cm/owner]
        ---
        as observed: good, owner
        ConfigMap.v1 ns/kind (kind) rv=1 owners=[owner as Secret.v1 owner]
        ConfigMap.v1 ns/name (name) rv=1 owners=[owner as ConfigMap.v1 another]
        ConfigMap.v1 ns/version (version) rv=1 owners=[owner as ConfigMap.v2 owner]
    "#]]);
}

/// A correct reference that is changed is not checked, as in kube-controller-manager. A wrong one is.
#[test]
fn g4_only_wrong_references_are_checked_after_changes() {
    check(expect![[r#"
        cm/owner @ns
        cm/child @ns owners=[cm/owner]
        cm/child @ns rv=2 owners=[secret/owner#owner]
        cm/child @ns rv=3 owners=[cm/another#owner]  => attempt-to-delete child
        cm/child @ns rv=4 owners=[cm/owner!*]
        ---
        as observed: child, owner
    "#]]);
}

#[test]
fn g5_kubernetes_65200_observed_owner_queues_dependents_in_other_namespaces() {
    check(expect![[r#"
        cm/bad @b uid=bad owners=[cm/owner]  => attempt-to-delete owner
        cm/good @a uid=good owners=[cm/owner]  => attempt-to-delete good
        cm/owner @a
            => invalid-owner-reference ConfigMap.v1 b/bad (bad) -> ConfigMap.v1 owner (owner), which is in "a"; attempt-to-delete bad
        ---
        as observed: bad, good, owner
    "#]]);
}

/// `c` has one correct and one wrong reference to its owner. The wrong one must cause a check.
#[test]
fn g5_dependents_with_wrong_coordinates_are_checked() {
    check(expect![[r#"
        cm/a @ns owners=[secret/x#owner]  => attempt-to-delete owner
        cm/b @ns owners=[cm/owner]  => attempt-to-delete b
        cm/c @ns owners=[cm/owner, deploy/y#owner]  => attempt-to-delete c
        cm/owner @ns  => attempt-to-delete a, c
        ---
        as observed: b, owner
        ConfigMap.v1 ns/a (a) rv=1 owners=[owner as Secret.v1 x]
        ConfigMap.v1 ns/c (c) rv=1 owners=[owner, owner as Deployment.apps/v1 y]
    "#]]);
}

#[test]
fn g5_kubernetes_72192_reference_to_another_version_is_checked() {
    check(expect![[r#"
        cm/child @ns owners=[deployment.extensions/v1beta1/d]  => attempt-to-delete d
        deploy/d @ns  => attempt-to-delete child
        cm/later @ns owners=[deployment.extensions/v1beta1/d]  => attempt-to-delete later
        ---
        as observed: d
        ConfigMap.v1 ns/child (child) rv=1 owners=[d as Deployment.extensions/v1beta1 d]
        ConfigMap.v1 ns/later (later) rv=1 owners=[d as Deployment.extensions/v1beta1 d]
    "#]]);
}

/// OpenShift serves each Namespace as a Project too. If the node changed its kind with each event, all dependents would
/// be checked each time.
#[test]
fn g5b_object_listed_under_two_kinds_keeps_its_kind() {
    check(expect![[r#"
        ns/n uid=u rv=1
        cm/child @n owners=[ns/n#u]
        project.example.com/v1/n uid=u rv=2
        ns/n uid=u rv=3
        project.example.com/v1/n uid=u rv=4
        ---
        as observed: child
        Namespace.v1 n (u) rv=4
    "#]]);
}

/// The virtual owner `c` must be removed together with the last reference to it.
#[test]
fn g6_changed_references_update_both_owners() {
    check(expect![[r#"
        cm/a @ns
        cm/b @ns
        cm/child @ns rv=1 owners=[cm/a]
        cm/child @ns rv=2 owners=[cm/b, cm/c]  => attempt-to-delete c
        cm/child @ns rv=3
        ---
        as observed: a, b, child
    "#]]);
}

#[test]
fn s7_restored_object_is_checked_again() {
    check(expect![[r#"
        cm/owner @ns
        cm/child @ns rv=1 owners=[cm/owner]
        cm/child @ns rv=2 owners=[cm/owner] deleting
        cm/child @ns rv=1 owners=[cm/owner]  => attempt-to-delete child
        cm/owner @ns rv=2 deleting
        cm/owner @ns rv=1
        ---
        as observed: child, owner
    "#]]);
}

#[test]
fn g6_unblocked_owner_is_queued() {
    check(expect![[r#"
        cm/a @ns finalizers=[foreground] deleting  => attempt-to-delete a
        cm/b @ns finalizers=[foreground] deleting  => attempt-to-delete b
        cm/c @ns
        cm/child @ns rv=1 owners=[cm/a!, cm/b!, cm/c]  => attempt-to-delete child
        cm/child @ns rv=2 owners=[cm/b, cm/c!]  => attempt-to-delete a, b, child
        cm/child @ns rv=3
        ---
        as observed: c, child
        ConfigMap.v1 ns/a (a) rv=1 being-deleted deleting-dependents
        ConfigMap.v1 ns/b (b) rv=1 being-deleted deleting-dependents
    "#]]);
}

#[test]
fn g6_one_blocking_reference_blocks_the_owner() {
    check(expect![[r#"
        cm/a @ns finalizers=[foreground] deleting  => attempt-to-delete a
        cm/child @ns rv=1 owners=[cm/a!, cm/a!, cm/a]  => attempt-to-delete child
        cm/child @ns rv=2 owners=[cm/a, cm/a!]  => attempt-to-delete child
        cm/child @ns rv=3 owners=[cm/a, cm/a]  => attempt-to-delete a, child
        ---
        as observed: child
        ConfigMap.v1 ns/a (a) rv=1 being-deleted deleting-dependents
    "#]]);
}

/// Each attempt for an owner in foreground deletion iterates over its dependents. So the owner is queued only when the
/// number of its updates exceeds an eighth of the number of dependents. With 80 dependents, that is every 11th update.
#[test]
fn g7_f2_changes_of_a_large_owner_cause_few_attempts() {
    let mut fixture = Fixture::new();
    let mut attempts = |script: &str| {
        let effects = apply(&mut fixture, script);
        effects.iter().filter(|effect| **effect == Effect::AttemptToDelete("owner".into())).count()
    };
    let dependents: String = (0..80).map(|i| format!("cm/{i} @ns owners=[cm/owner!]\n")).collect();
    attempts(&dependents);
    let owner = |version: usize| format!("cm/owner @ns rv={version} finalizers=[foreground] deleting\n");
    assert_eq!(attempts(&owner(0)), 1);
    assert_eq!(attempts(&(1..=110).map(owner).collect::<String>()), 10);
}

#[test]
fn g7_foreground_deletion_queues_owner_and_dependents() {
    check(expect![[r#"
        cm/owner @ns
        cm/a @ns owners=[cm/owner!]
        cm/b @ns owners=[cm/owner]
        cm/owner @ns rv=2 finalizers=[foreground]
        cm/owner @ns rv=3 finalizers=[foreground] deleting  => attempt-to-delete a, b, owner
        ---
        as observed: a, b
        ConfigMap.v1 ns/owner (owner) rv=3 being-deleted deleting-dependents
    "#]]);
}

#[test]
fn g7_orphan_takes_precedence_over_foreground() {
    check(expect![[r#"
        cm/child @ns owners=[cm/owner!]  => attempt-to-delete owner
        cm/owner @ns finalizers=[foreground, orphan] deleting  => attempt-to-orphan owner
        cm/owner @ns rv=2 finalizers=[foreground] deleting  => attempt-to-delete child, owner
        ---
        as observed: child
        ConfigMap.v1 ns/owner (owner) rv=2 being-deleted deleting-dependents
    "#]]);
}

/// All dependents are queued, including those that name the owner by other coordinates.
#[test]
fn g8_deletion_queues_all_dependents() {
    check(expect![[r#"
        cm/owner @ns
        cm/a @ns owners=[cm/owner]
        cm/b @ns owners=[secret/x#owner]  => attempt-to-delete b
        delete cm/owner @ns  => absent ConfigMap.v1 ns/owner (owner); attempt-to-delete a, b
        delete cm/a @ns
        delete cm/b @ns
        ---
    "#]]);
}

#[test]
fn g8_deleted_dependent_queues_its_waiting_owner() {
    check(expect![[r#"
        cm/owner @ns finalizers=[foreground] deleting  => attempt-to-delete owner
        cm/other @ns
        cm/child @ns owners=[cm/owner!, cm/owner, cm/other!]  => attempt-to-delete child
        delete cm/child @ns  => attempt-to-delete owner
        ---
        as observed: other
        ConfigMap.v1 ns/owner (owner) rv=1 being-deleted deleting-dependents
    "#]]);
}

/// When one coordinate of a virtual node is found absent, the graph must not switch to another one by itself. The
/// caller chooses which coordinate to check next.
#[test]
fn g9_virtual_node_stays_while_others_name_it() {
    check(expect![[r#"
        cm/a @ns owners=[pod/x#owner]  => attempt-to-delete owner
        cm/b @ns owners=[cm/x#owner]  => attempt-to-delete b
        cm/c @ns owners=[secret/x#owner]  => attempt-to-delete c
        vdelete pod/x @ns uid=owner  => absent Pod.v1 ns/x (owner); attempt-to-delete a
        choose secret/x @ns uid=owner  => attempt-to-delete-rate-limited owner
        vdelete secret/x @ns uid=owner  => absent Secret.v1 ns/x (owner); attempt-to-delete c
        choose cm/x @ns uid=owner  => attempt-to-delete-rate-limited owner
        ---
        as observed: b
        ConfigMap.v1 ns/a (a) rv=1 owners=[owner as Pod.v1 x]
        ConfigMap.v1 ns/c (c) rv=1 owners=[owner as Secret.v1 x]
        ConfigMap.v1 ns/x (owner) virtual
    "#]]);
}

/// The proof of absence applies only to references that use the owner's last known coordinate.
#[test]
fn d15_reference_stores_the_proof_of_absence() {
    check(expect![[r#"
        cm/owner @ns
        cm/a @ns owners=[cm/owner]
        cm/b @ns owners=[secret/x#owner]  => attempt-to-delete b
        cm/c @other owners=[cm/owner]
            => invalid-owner-reference ConfigMap.v1 other/c (c) -> ConfigMap.v1 owner (owner), which is in "ns"; attempt-to-delete c
        delete cm/owner @ns  => absent ConfigMap.v1 ns/owner (owner); attempt-to-delete a, b, c
        ---
        ConfigMap.v1 ns/a (a) rv=1 owners=[owner absent]
        ConfigMap.v1 ns/b (b) rv=1 owners=[owner unknown]
        ConfigMap.v1 other/c (c) rv=1 owners=[owner unknown]
    "#]]);
}

#[test]
fn s7_forgotten_absence_queues_the_owner() {
    check(expect![[r#"
        cm/owner @ns
        cm/a @ns owners=[cm/owner]
        delete cm/owner @ns  => absent ConfigMap.v1 ns/owner (owner); attempt-to-delete a
        forget  => attempt-to-delete owner
        ---
        ConfigMap.v1 ns/a (a) rv=0 owners=[owner]
        ConfigMap.v1 ns/owner (owner) virtual
    "#]]);
}

/// Regression test for a bug that the simulation found. A dependent of an owner in foreground deletion was deleted, and
/// the server was restored from a backup before the watch reported the deletion. The relist returned the dependent
/// unchanged, so it was never checked again.
#[test]
fn s7_restore_queues_dependents_of_waiting_owners() {
    check(expect![[r#"
        cm/owner @ns uid=o finalizers=[foreground] deleting  => attempt-to-delete o
        rs/child @ns uid=c owners=[cm/owner#o]  => attempt-to-delete c
        rs/apart @ns uid=d
        forget  => attempt-to-delete c
        ---
        ReplicaSet.apps/v1 ns/child (c) rv=0 owners=[o]
        ReplicaSet.apps/v1 ns/apart (d) rv=0
        ConfigMap.v1 ns/owner (o) rv=0 being-deleted deleting-dependents
    "#]]);
}

/// Regression test for a bug that the simulation found. A worker removed an owner reference from an object, and the
/// server was restored from a backup before the watch reported the change. The relist returned the object unchanged, so
/// it was never checked again.
#[test]
fn s7_restore_queues_objects_with_questionable_references() {
    check(expect![[r#"
        secret/n1 @ns uid=s
        cm/n0 @ns uid=o
        rs/misnames @ns uid=a owners=[cm/n0#o secret/n4#s]  => attempt-to-delete a
        rs/fine @ns uid=b owners=[cm/n0#o secret/n1#s]
        rs/elsewhere @other uid=c owners=[secret/n1#s]
            => invalid-owner-reference ReplicaSet.apps/v1 other/elsewhere (c) -> Secret.v1 n1 (s), which is in "ns"; attempt-to-delete c
        rs/waits @ns uid=d owners=[cm/unseen#u]  => attempt-to-delete u
        forget  => attempt-to-delete a, c, u
        ---
        ReplicaSet.apps/v1 ns/misnames (a) rv=0 owners=[o, s as Secret.v1 n4]
        ReplicaSet.apps/v1 ns/fine (b) rv=0 owners=[o, s]
        ReplicaSet.apps/v1 other/elsewhere (c) rv=0 owners=[s]
        ReplicaSet.apps/v1 ns/waits (d) rv=0 owners=[u]
        ConfigMap.v1 ns/n0 (o) rv=0
        Secret.v1 ns/n1 (s) rv=0
        ConfigMap.v1 ns/unseen (u) virtual
    "#]]);
}

/// Only an observed owner shows that the new name is a mistake. For any other, the new name must be looked up.
#[test]
fn g4_renamed_reference_to_a_virtual_owner_is_checked() {
    let mut fixture = Fixture::new();
    apply(&mut fixture, "cm/child @ns owners=[cm/a#u]\ncm/other @ns owners=[cm/a#u]");
    let effects = apply(&mut fixture, "cm/child @ns rv=2 owners=[cm/b#u]");
    assert!(effects.contains(&Effect::AttemptToDelete("child".into())), "{effects:?}");
}

/// The dependents that exist when counting begins may all be late, so nothing else would delete them.
#[test]
fn g8_first_change_queues_a_large_owner() {
    let mut fixture = Fixture::new();
    let dependents: String = (0..80).map(|i| format!("cm/{i} @ns owners=[cm/owner!]\n")).collect();
    apply(&mut fixture, &format!("{dependents}cm/owner @ns finalizers=[foreground] deleting"));
    assert_eq!(apply(&mut fixture, "delete cm/0 @ns"), [Effect::AttemptToDelete("owner".into())]);
}

#[test]
fn g1_metadata_of_a_client_adds_and_removes_an_object() {
    struct Named(&'static str);
    impl Metadata for Named {
        fn with_observation(
            &self,
            source: SourceId,
            api_version: &str,
            kind: &str,
            apply: impl FnOnce(&Observation<'_>),
        ) {
            apply(&Observation::new(source, api_version, kind, "ns", self.0, self.0));
        }
    }
    let mut graph = Graph::new();
    graph.observe_metadata(SourceId(0), "v1", "Pod", &Named("web"), &mut Vec::new());
    assert_eq!(graph.get(&"web".into()).unwrap().kind(), "Pod");
    graph.delete_metadata(SourceId(0), "v1", "Pod", &Named("web"), &mut Vec::new());
    assert!(graph.is_empty());
}
