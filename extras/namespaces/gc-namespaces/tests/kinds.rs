//! Which kinds must be listed before a namespace can be finalized (S8).

use expect_test::expect;
use gc_api::{ApiResource, Discovery};
use gc_namespaces::NamespacedKinds;

use crate::resource;

#[test]
fn n5_s8_missing_definitions_can_be_excluded() {
    let discovery = Discovery { resources: vec![resource("", "pods", "Pod")], ..Discovery::default() };
    let definitions = ["widgets.example.com".to_owned(), "nodes.example.com".to_owned()];
    let mut kinds = NamespacedKinds::new(&discovery, &definitions, &[]);
    kinds.exclude("nodes.example.com");
    assert_eq!(kinds.missing_definitions(), ["widgets.example.com"]);
}

#[test]
fn n5_s8_versions_that_are_not_discovered_are_missing() {
    let services = [("v1.", false), ("v1.apps", false), ("v1.a.org", true), ("v1beta1.metrics.k8s.io", true)];
    let services: Vec<(String, bool)> = services.map(|(name, it)| (name.to_owned(), it)).to_vec();
    let failed = vec![
        ("metrics.k8s.io/v1beta1".into(), "it is down".into()),
        ("b.org/v2".into(), "it is down".into()),
    ];
    let discovery = Discovery {
        resources: vec![
            resource("", "pods", "Pod"),
            ApiResource { can_delete: false, ..resource("", "events", "Event") },
            ApiResource { preferred: false, ..resource("", "secrets", "Secret") },
            ApiResource { namespaced: false, ..resource("", "nodes", "Node") },
        ],
        failed,
        ..Discovery::default()
    };
    let kinds = NamespacedKinds::new(&discovery, &[], &services);
    expect![[r#"
        NamespacedKinds {
            resources: [
                ApiResource {
                    group: "",
                    version: "v1",
                    resource: "pods",
                    kind: "Pod",
                    namespaced: true,
                    preferred: true,
                    can_delete: true,
                    can_list: true,
                    can_watch: true,
                },
            ],
            missing_definitions: [],
            missing_versions: [
                (
                    "a.org/v1",
                    "an APIService exists, but discovery does not return it",
                ),
                (
                    "apps/v1",
                    "an APIService exists, but discovery does not return it",
                ),
                (
                    "b.org/v2",
                    "it is down",
                ),
            ],
        }
    "#]]
    .assert_debug_eq(&kinds);
}
