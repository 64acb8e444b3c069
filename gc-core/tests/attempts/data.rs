//! The limit `data` (R5i), where the order of events matters.

use expect_test::expect;
use gc_core::cascades::CascadeLimit;

use super::world::check_with_data_limit;

/// The first count allows a second deletion, but has not seen the namespace.
#[test]
fn r5i_allowance_does_not_cover_late_data() {
    check_with_data_limit(expect![[r#"
        graph node/owner uid=o
        both node/1 uid=1 owners=[node/owner#o]
        both node/2 uid=2 owners=[node/owner#o]
        gone node/owner uid=o
        attempt 1
        > delete nodes 1 1 v1 Background -> ok; = deleted (Background)
        gone node/1 uid=1
        both ns/late uid=n owners=[node/owner#o]
        attempt n
        > = will be tried again in 300000 ms: the cascade of Node owner (o) is held: it can destroy data
        attempt 2
        > = will be tried again in 300000 ms: the cascade of Node owner (o) is held: it can destroy data
    "#]]);
}

/// The DELETE fails because the object has changed, and the read shows what the watch has not shown yet.
#[test]
fn r5i_read_that_is_ahead_of_the_watch_counts() {
    check_with_data_limit(expect![[r#"
        graph cm/owner @ns uid=o
        graph w/topic @ns uid=t owners=[cm/owner#o]
        live w/topic @ns uid=t rv=2 owners=[cm/owner#o] finalizers=[strimzi.io/topic-operator]
        gone cm/owner @ns uid=o
        attempt t
        > delete widgets.example.com ns/topic t v1 Background -> 409; read widgets.example.com ns/topic -> t v2
        > = will be tried again in 300000 ms: the cascade of ConfigMap owner (o) is held: it can destroy data
        ---
        graph node/owner uid=o
        graph ns/shop uid=n owners=[node/owner#o] finalizers=[orphan]
        live ns/shop uid=n rv=2 owners=[node/other#p]
        gone node/owner uid=o
        attempt n
        > read namespaces shop -> n v2; read nodes other -> 404
        > = will be tried again in 300000 ms: the cascade of Node other (p) is held: it can destroy data
    "#]]);
}

#[test]
fn r5i_secret_waits_for_the_events_of_its_owner() {
    check_with_data_limit(expect![[r#"
        discovery of everything
        both secret/token @ns uid=t owners=[cm/owner#o]
        attempt t
        > read ns/owner -> 404
        > = will be tried again in 3000 ms: it waits for a watch to show the deletion of ConfigMap owner (o)
        graph cm/owner @ns uid=o
        gone cm/owner @ns uid=o
        attempt t
        > delete secrets ns/token t v1 Background -> ok; = deleted (Background)
        ---
        discovery of everything
        both secret/token @ns uid=t owners=[cm/owner#o]
        attempt t
        > read ns/owner -> 404
        > = will be tried again in 3000 ms: it waits for a watch to show the deletion of ConfigMap owner (o)
        later 3
        attempt t
        > = will be tried again in 300000 ms: the cascade of ConfigMap owner (o) is held: it can destroy data
    "#]]);
}

#[test]
fn r5i_confirmation_covers_the_data_of_all_levels() {
    check_with_data_limit(expect![[r#"
        graph node/owner uid=o
        both node/middle uid=m owners=[node/owner#o]
        both ns/1 uid=1 owners=[node/middle#m]
        both ns/2 uid=2 owners=[node/middle#m]
        gone node/owner uid=o
        attempt m
        > = will be tried again in 300000 ms: the cascade of Node owner (o) is held: it can destroy data
        release confirm /o 3
        attempt m
        > delete nodes middle m v1 Background -> ok; = deleted (Background)
        gone node/middle uid=m
        attempt 1
        > delete namespaces 1 1 v1 Background -> ok; = deleted (Background)
        attempt 2
        > delete namespaces 2 2 v1 Background -> ok; = deleted (Background)
    "#]]);
}

#[test]
fn r5i_only_a_resource_is_a_named_resource() {
    let limit = |name: &str| CascadeLimit { resource: Some(name.into()), objects: 0, percent: 0 };
    assert!(CascadeLimit::data().is_data() && !limit("data").is_data());
    assert_eq!(limit("data").named_resource(), Some("data"));
    assert_eq!([CascadeLimit::data().named_resource(), limit("restored").named_resource()], [None; 2]);
}
