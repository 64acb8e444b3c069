//! Dependents that name one owner by different coordinates (G9). The case comes from `TestConflictingData` in
//! kube-controller-manager's garbagecollector_test.go. `changes.rs` has related cases.

use expect_test::expect;

use super::check;

#[test]
fn g9_reference_bad_child_then_good_child() {
    check(expect![[r#"
        pod/bad @ns1 owners=[secret/s#d]  => attempt-to-delete d
        pod/good @ns1 owners=[deploy/d]  => attempt-to-delete good
        vdelete secret/s @ns1 uid=d  => absent Secret.v1 ns1/s (d); attempt-to-delete bad
        deploy/d @ns1  => attempt-to-delete bad
        delete pod/bad @ns1
        ---
        as observed: d, good
    "#]]);
}
