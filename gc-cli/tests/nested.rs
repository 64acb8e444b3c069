//! An object that is nested too deeply for the JSON parser costs only itself.

use gc_tests::sim::{ApiServer, Method, Request, Timestamp};
use serde_json::{Value, json};

use crate::storage::{CLAIMS, Site, delete, patch};

const WIDGETS: &str = "widgets.example.com";
const WORLD: &str = "define Widget widgets.example.com
    widgets/before @shop\nwidgets/deep @shop\nwidgets/later @shop\ndisk shop/data Retain\ndisk shop/logs Retain";
const DEEP_WIDGET: &str = "/apis/example.com/v1/namespaces/shop/widgets/deep";
const DEEP_CLAIM: &str = "/api/v1/namespaces/shop/persistentvolumeclaims/data";
const OWNED_CLAIM: &str = "/api/v1/namespaces/shop/persistentvolumeclaims/logs";
const NAMED: &str = "deep -n shop: could not be read, and does not come back.";

/// A mapping with this many levels.
pub fn nested(levels: usize) -> Value {
    (1..levels).fold(json!({}), |inner, _| json!({ "a": inner }))
}

/// Sets a field to a mapping with this many levels. The simulated server cannot parse that in one request.
fn nest(server: &mut ApiServer, path: &str, field: &str, levels: usize) {
    let inner_field = field.to_owned() + &"/a".repeat(64);
    let operations = json!([
        {"op": "add", "path": field, "value": nested(64)},
        {"op": "add", "path": inner_field, "value": nested(levels - 64)},
    ]);
    let mut request = Request::new(Method::Patch, path).json(&operations).from_agent("world");
    request.content_type = "application/json-patch+json".into();
    assert_eq!(server.handle(Timestamp::now(), &request).code, 200);
}

fn site(spec_levels: usize) -> Site {
    let site = Site::new(WORLD);
    site.front.with(|server| {
        nest(server, DEEP_WIDGET, "/spec", spec_levels);
        let entries = json!([{"manager": "a", "operation": "Apply"}]);
        patch(server, DEEP_CLAIM, &json!({"metadata": {"managedFields": entries}}));
        nest(server, DEEP_CLAIM, "/metadata/managedFields/0/fieldsV1", 130);
    });
    site
}

fn delete_namespace(site: &Site) {
    site.front.with(|server| {
        delete(server, "/api/v1/namespaces/shop");
        server.settle(Timestamp::now());
        site.reconcile(server);
        server.settle(Timestamp::now());
        assert!(server.object("namespaces", "", "shop").is_none());
    });
}

/// The names of the widgets and PVCs in the cluster.
fn names(site: &Site) -> String {
    let objects = site.front.with(|server| [server.objects(WIDGETS), server.objects(CLAIMS)].concat());
    Vec::from_iter(objects.iter().map(|object| object["metadata"]["name"].as_str().unwrap())).join(" ")
}

#[test]
fn x10_unreadable_object_costs_only_itself() {
    let site = site(130);
    site.front.with(|server| {
        let uid = &server.object(WIDGETS, "shop", "deep").unwrap()["metadata"]["uid"];
        let owners = json!([{"apiVersion": "example.com/v1", "kind": "Widget", "name": "deep", "uid": uid}]);
        patch(server, OWNED_CLAIM, &json!({"metadata": {"ownerReferences": owners}}));
    });
    delete_namespace(&site);
    let output = site.run("undo ns/shop --yes --save DIR");
    assert_eq!(names(&site), "before later data logs", "{output}");
    assert_eq!(site.volumes(), "disk-data Retain Bound, disk-logs Retain Bound", "{output}");
    let owned = site.front.with(|server| server.object(CLAIMS, "shop", "logs")).unwrap();
    assert!(owned["metadata"]["ownerReferences"].is_null(), "the PVC would be garbage: {output}");
    assert!(output.contains(NAMED) && output.ends_with("status 2\n"), "{output}");
}

#[test]
fn x10_undo_of_an_unreadable_object_names_it() {
    let site = site(130);
    site.front.with(|server| delete(server, DEEP_WIDGET));
    let output = site.run("undo widget/deep --yes --save DIR");
    assert_eq!(names(&site), "before later data logs", "{output}");
    assert!(output.contains(NAMED) && output.ends_with("status 2\n"), "{output}");
}

#[test]
fn x10_live_unreadable_object_hides_no_deletion() {
    let site = site(130);
    site.front.with(|server| delete(server, "/apis/example.com/v1/namespaces/shop/widgets/later"));
    let output = site.run("undo widget/later --yes --save DIR");
    assert_eq!(names(&site), "before deep later data logs", "{output}");
    assert!(output.ends_with("status 0\n"), "{output}");
}

/// The parser accepts 127 levels, and the object itself is the first.
#[test]
fn x10_saved_file_opens_with_the_deepest_object() {
    let site = site(126);
    let output = site.run("delete widgets,pvc --all --yes --save DIR");
    assert_eq!(names(&site), "", "{output}");
    let output = site.run("restore -f DIR --yes");
    assert_eq!(names(&site), "before deep later data logs", "{output}");
    let widget = site.front.with(|server| server.object(WIDGETS, "shop", "deep")).unwrap();
    assert!(widget["spec"] == nested(126), "{output}");
}

#[test]
fn x10_unreadable_object_is_not_deleted_unsaved() {
    let site = site(130);
    let output = site.run("delete widgets --all --yes --save DIR");
    assert_eq!(names(&site), "before deep later data logs", "{output}");
    assert!(output.contains("cannot read widget.example.com/deep"), "{output}");
}
