//! Fills a graph from the metadata of k8s-openapi. The other versions use the same macro.
#![cfg(feature = "k8s-openapi-0_29")]

extern crate k8s_openapi_0_29 as k8s_openapi;

use gc_graph::{Effect, Graph, SourceId};
use k8s_openapi::api::core::v1::ConfigMap;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::WatchEvent;

/// Applies an event from the watch of ConfigMaps, and returns the work that follows from it.
fn on_event(graph: &mut Graph, event: &WatchEvent<ConfigMap>) -> Vec<Effect> {
    let mut effects = Vec::new();
    match event {
        WatchEvent::Added(object) | WatchEvent::Modified(object) => {
            graph.observe_metadata(SourceId(0), "v1", "ConfigMap", &object.metadata, &mut effects);
        }
        WatchEvent::Deleted(object) => {
            graph.delete_metadata(SourceId(0), "v1", "ConfigMap", &object.metadata, &mut effects);
        }
        _ => {}
    }
    effects
}

mod converted {
    use k8s_openapi::apimachinery::pkg::apis::meta::v1::{ObjectMeta, OwnerReference, Time};
    use k8s_openapi::jiff::Timestamp;

    use super::*;

    fn config_map(name: &str) -> ConfigMap {
        let metadata = ObjectMeta {
            namespace: Some("shop".into()),
            name: Some(name.into()),
            uid: Some(format!("uid-{name}")),
            resource_version: Some("7".into()),
            ..ObjectMeta::default()
        };
        ConfigMap { metadata, ..ConfigMap::default() }
    }

    fn family() -> Graph {
        let mut child = config_map("child");
        child.metadata.owner_references = Some(vec![OwnerReference {
            api_version: "v1".into(),
            kind: "ConfigMap".into(),
            name: "owner".into(),
            uid: "uid-owner".into(),
            controller: None,
            block_owner_deletion: Some(true),
        }]);
        let mut graph = Graph::new();
        for object in [config_map("owner"), child] {
            assert_eq!(on_event(&mut graph, &WatchEvent::Added(object)), []);
        }
        graph
    }

    #[test]
    fn deleted_owner_queues_its_dependent() {
        let mut graph = family();
        let child = graph.get(&"uid-child".into()).unwrap();
        assert_eq!(child.coordinate().to_string(), "ConfigMap.v1 shop/child (uid-child)");
        assert_eq!(child.version(), 7);
        let effects = on_event(&mut graph, &WatchEvent::Deleted(config_map("owner")));
        assert!(effects.contains(&Effect::AttemptToDelete("uid-child".into())), "{effects:?}");
    }

    #[test]
    fn finalizers_choose_the_policy() {
        for (finalizer, is_foreground) in [("foregroundDeletion", true), ("orphan", false)] {
            let mut graph = family();
            let mut owner = config_map("owner");
            owner.metadata.finalizers = Some(vec!["example.com/other".into(), finalizer.into()]);
            owner.metadata.deletion_timestamp = Some(Time(Timestamp::UNIX_EPOCH));
            let effects = on_event(&mut graph, &WatchEvent::Modified(owner));
            assert_eq!(effects.contains(&Effect::AttemptToOrphan("uid-owner".into())), !is_foreground);
            let owner = graph.get(&"uid-owner".into()).unwrap();
            assert_eq!(owner.is_in_foreground_deletion(), is_foreground);
            assert!(owner.is_blocked());
        }
    }

    #[test]
    fn metadata_without_a_uid_is_refused() {
        let mut graph = Graph::new();
        on_event(&mut graph, &WatchEvent::Added(ConfigMap::default()));
        assert_eq!((graph.len(), graph.refused()), (0, 1));
    }
}
