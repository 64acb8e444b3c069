//! The rules of gc-read, on a cluster in memory.
#![allow(clippy::unwrap_used, reason = "a test fails by panicking")]

use std::sync::{Arc, mpsc};

use gc_api::{ApiResource, Target};
use gc_fixtures::cluster::FakeCluster;
use gc_fixtures::resource;
use gc_read::{Fault, Gap, read_metadata, read_metadata_with, read_objects};
use serde_json::{Value, json};

fn widgets() -> ApiResource {
    resource("example.com", "widgets", "Widget")
}

fn widget(name: &str) -> Value {
    json!({"apiVersion": "example.com/v1", "kind": "Widget", "metadata": {"namespace": "shop", "name": name}})
}

fn targets(count: usize) -> Vec<Target> {
    let resource = Arc::new(widgets());
    let target =
        |number| Target { resource: resource.clone(), namespace: "shop".into(), name: format!("w{number}") };
    (0..count).map(target).collect()
}

fn api_service(service: &Value) -> Value {
    json!({
        "apiVersion": "apiregistration.k8s.io/v1", "kind": "APIService", "metadata": {"name": "v1.example.com"},
        "spec": {"service": service},
    })
}

/// Whether a 404 that names nothing is taken for proof that the widget is absent.
fn is_absent(cluster: FakeCluster) -> bool {
    let (api, _) = cluster.failing(&widgets().path("shop", "w0"), 404).serve(Vec::new());
    let is_absent = matches!(api.find(&widgets(), "shop", "w0").needed(), Ok(None));
    assert_eq!(is_absent, read_metadata(&api, &targets(1))[0].is_ok());
    is_absent
}

#[test]
fn x6_bare_404_counts_only_for_a_deleted_crd() {
    assert!(is_absent(FakeCluster::default()));
    // Another CRD of the group keeps its APIService.
    assert!(is_absent(FakeCluster::new(vec![api_service(&Value::Null)])));

    let metadata = json!({"name": "widgets.example.com"});
    let definition = json!({"apiVersion": "apiextensions.k8s.io/v1", "kind": "CustomResourceDefinition", "metadata": metadata});
    assert!(!is_absent(FakeCluster::new(vec![definition])));
    assert!(!is_absent(FakeCluster::new(vec![api_service(&json!({"name": "proxy"}))])));
    for path in [
        "/apis/apiextensions.k8s.io/v1/customresourcedefinitions/widgets.example.com",
        "/apis/apiregistration.k8s.io/v1/apiservices/v1.example.com",
    ] {
        for code in [403, 404, 500] {
            assert!(!is_absent(FakeCluster::default().failing(path, code)), "{code} for {path}");
        }
    }
}

#[test]
fn x6_bare_404_proves_nothing_for_built_in_kinds() {
    let pods = resource("", "pods", "Pod");
    let (api, cluster) = FakeCluster::default().failing(&pods.path("shop", "a"), 404).serve(Vec::new());
    assert!(api.find(&pods, "shop", "a").needed().is_err());
    assert_eq!(api.find(&pods, "shop", "b").needed(), Ok(None));
    assert_eq!(cluster.requests().len(), 2);
}

#[test]
fn objects_of_a_deleted_crd_share_the_proof() {
    let mut cluster = FakeCluster::default();
    cluster.failures.extend(targets(5).iter().map(|it| (it.resource.path("shop", &it.name), 404)));
    let (api, cluster) = cluster.serve(Vec::new());
    assert!(read_metadata(&api, &targets(5)).iter().all(|read| *read == Ok(None)));
    assert_eq!(cluster.requests().len(), 5 + 2);
}

#[test]
fn list_is_chosen_only_if_it_costs_less() {
    // The numbers of wanted objects, of existing objects, and of requests.
    for (wanted, existing, requests) in [(19, 19, 19), (20, 22, 2), (20, 23, 21), (30, 10, 11), (501, 900, 2)]
    {
        let objects = (0..existing).map(|number| widget(&format!("w{number}")));
        let (api, cluster) = FakeCluster::new(objects.collect()).serve(Vec::new());
        let reads = read_objects(&api, &targets(wanted), |index, _| Some(index));
        let expected = Vec::from_iter((0..wanted).map(|index| Ok((index < existing).then_some(index))));
        assert_eq!((reads, cluster.requests().len()), (expected, requests), "{wanted} of {existing}");
    }
}

#[test]
fn forbidden_list_falls_back_to_single_reads() {
    let cluster = FakeCluster::new(vec![widget("w3")]).failing(&widgets().path("shop", ""), 403);
    let reads = read_metadata(&cluster.serve(Vec::new()).0, &targets(20));
    let found = Vec::from_iter(reads.into_iter().filter_map(Result::unwrap).map(|meta| meta.name));
    assert_eq!(found, ["w3"]);
}

#[test]
fn caller_says_which_gap_a_failure_is() {
    let gaps = |code| {
        let (sender, gaps) = mpsc::channel();
        let (api, _) = FakeCluster::default().failing(&widgets().path("", ""), code).serve(Vec::new());
        let api = api.with_gaps("shop", move |gap| sender.send(gap).unwrap());
        assert!(api.list_whole(&widgets(), "").needed().is_err());
        assert_eq!(api.list_whole(&widgets(), "").optional(), None);
        assert_eq!(api.list_whole(&widgets(), "").listed(), None);
        assert_eq!(api.list_whole(&widgets(), "").for_advice(), None);
        Vec::from_iter(gaps.try_iter())
    };
    let name = widgets().to_string();
    assert_eq!(gaps(403), [Gap::Forbidden(name.clone())]);
    assert_eq!(gaps(404), [Gap::Unread(name.clone(), Fault::NotFound), Gap::Unlisted(name, Fault::NotFound)]);
    assert!(matches!(
        gaps(503)[..],
        [Gap::Unread(_, Fault::Outage(_)), Gap::Unlisted(..), Gap::Unadvised(..)]
    ));
}

#[test]
fn x1_list_of_an_aggregated_api_proves_no_absence() {
    for (lists_all, requests) in [(true, 1), (false, 1 + 19)] {
        let (api, cluster) = FakeCluster::new(vec![widget("w3")]).serve(Vec::new());
        let reads = read_metadata_with(&api, &targets(20), |_| lists_all);
        assert_eq!(reads.iter().filter(|read| **read == Ok(None)).count(), 19);
        assert_eq!(cluster.requests().len(), requests);
    }
}
