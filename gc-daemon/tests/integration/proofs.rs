//! A failed request proves nothing. Each test breaks one read or list that a write depends on. The requests for the
//! orphan record are in `orphan_record.rs`.

use gc_tests::sim::{ApiServer, Effect, FaultRule, Method, Request};
use serde_json::{Value, json};

use crate::world::{World, for_daemon, inconclusive_replies, patch, path, uid, write};

const TRASH: &[&str] = &["--keep-volumes-for=1h"];
const NAMESPACES: &[&str] = &["--controllers=namespace-controller", "--namespace-finalize-delay=0"];

/// Answers the daemon's reads of `broken` with each inconclusive reply. `has_acted` must become true only afterwards.
fn needs_answer(
    broken: &str,
    flags: &[&str],
    objects: &str,
    prepare: impl Fn(&mut ApiServer),
    has_acted: impl Fn(&World) -> bool,
) {
    for effect in inconclusive_replies() {
        let rule = for_daemon(FaultRule::new(broken, effect.clone()).for_method(Method::Get).times(u32::MAX));
        let world = World::starting(objects, flags, |server| {
            prepare(server);
            server.faults.push(rule);
            // The trash goes by the server's clock.
            let date = Effect::Date("Wed, 01 Jan 2025 00:00:00 GMT".into());
            server.faults.push(FaultRule::new(&path("pv/disk"), date));
        });
        world.until("the request is repeated", |world| {
            let is_repeated = world.server(|server| server.faults[0].count < Some(u32::MAX - 2));
            assert!(!has_acted(world), "{broken}: {effect:?} has counted as a proof");
            is_repeated
        });
        world.server(|server| server.faults.remove(0));
        world.until("the daemon acts", &has_acted);
    }
}

fn is_gone(object: &str) -> impl Fn(&World) -> bool {
    move |world| world.get(&path(object)).code == 404
}

fn trash_label(world: &World) -> Value {
    world.get(&path("pv/disk")).value()["metadata"]["labels"]["gc-daemon/trash"].take()
}

/// Binds `pv/disk` to a claim that does not exist.
fn bind(server: &mut ApiServer) {
    let spec = json!({
        "persistentVolumeReclaimPolicy": "Delete", "csi": { "driver": "ebs.csi.aws.com", "volumeHandle": "vol-1" },
        "claimRef": { "namespace": "ns", "name": "data", "uid": "claim" },
    });
    patch(server, "pv/disk", &json!({ "spec": spec }));
    patch(server, "pv/disk/status", &json!({ "status": { "phase": "Bound" } }));
}

fn mark(server: &mut ApiServer) {
    bind(server);
    let metadata = json!({ "labels": { "gc-daemon/trash": "true" }, "annotations": { "gc-daemon/trash-period": "3600" } });
    patch(server, "pv/disk", &json!({ "metadata": metadata }));
}

fn expire(server: &mut ApiServer) {
    mark(server);
    let record = json!({
        "volumeUid": uid(server, "pv/disk"), "claimUid": "claim",
        "since": "2020-01-01T00:00:00Z", "until": "2020-01-01T01:00:00Z", "secondsLeft": 0,
    });
    let metadata = json!({
        "labels": { "gc-daemon/trash": "kept" }, "annotations": { "gc-daemon/trash-record": record.to_string() },
    });
    let spec = json!({ "claimRef": { "name": "deleted:data", "uid": null } });
    patch(server, "pv/disk", &json!({ "metadata": metadata, "spec": spec }));
}

fn delete_namespace(server: &mut ApiServer) {
    server.switches.namespace_controller = false;
    write(server, &Request::delete(&path("ns/old")));
}

#[test]
fn d16_garbage_needs_a_read_of_its_owner() {
    needs_answer(&path("cm/owner @ns"), &[], "cm/a @ns owners=[cm/owner#u]", |_| {}, is_gone("cm/a @ns"));
}

#[test]
fn o3_orphaning_needs_every_list() {
    let owner = "cm/owner @ns finalizers=[orphan] deleting";
    needs_answer("/api/v1/namespaces/ns/secrets", &[], owner, |_| {}, is_gone("cm/owner @ns"));
}

#[test]
fn trash_takes_no_volume_of_an_unreadable_claim() {
    needs_answer(&path("pvc/data @ns"), TRASH, "pv/disk", mark, |world| trash_label(world) == "kept");
}

#[test]
fn trash_covers_volume_of_deeply_nested_claim() {
    let deep = (0..130).fold(json!({}), |inner, _| json!({ "f:a": inner }));
    let managers = json!([{ "manager": "a", "fieldsV1": deep }]);
    let metadata = json!({ "name": "data", "namespace": "ns", "uid": "claim", "managedFields": managers });
    let claim = json!({ "metadata": metadata, "spec": { "volumeName": "disk" } });
    let world = World::with("ns/ns\npv/disk", TRASH, |server| {
        bind(server);
        let annotations = json!({ "pv.kubernetes.io/provisioned-by": "ebs.csi.aws.com" });
        patch(server, "pv/disk", &json!({ "metadata": { "annotations": annotations } }));
        server.faults.push(FaultRule::new(&path("pvc/data @ns"), Effect::Json(claim)));
        let date = Effect::Date("Wed, 01 Jan 2025 00:00:00 GMT".into());
        server.faults.push(FaultRule::new(&path("pv/disk"), date));
    });
    world.until("the volume is marked", |world| trash_label(world) == "true");
}

#[test]
fn trash_frees_no_volume_without_its_reads() {
    for broken in [path("pvc/data @ns"), path("pv/disk"), "/api/v1/persistentvolumes".into()] {
        needs_answer(&broken, TRASH, "pv/disk", expire, |world| trash_label(world).is_null());
    }
}

#[test]
fn deleted_volume_needs_a_read_of_its_claim() {
    let flags = ["--controllers=pv-protection"];
    needs_answer(&path("pvc/data @ns"), &flags, "pv/disk deleting", bind, is_gone("pv/disk"));
}

#[test]
fn deleted_claim_needs_a_list_of_pods() {
    let flags = ["--controllers=pvc-protection"];
    needs_answer(
        "/api/v1/namespaces/ns/pods",
        &flags,
        "pvc/data @ns deleting",
        |_| {},
        is_gone("pvc/data @ns"),
    );
}

#[test]
fn n2_contents_need_a_read_of_their_namespace() {
    needs_answer(&path("ns/old"), NAMESPACES, "cm/a @old", delete_namespace, is_gone("cm/a @old"));
}

#[test]
fn n5_finalizing_a_namespace_needs_every_list() {
    for broken in
        ["/api/v1/namespaces/old/secrets", "/apis/apiextensions.k8s.io/v1/customresourcedefinitions"]
    {
        needs_answer(broken, NAMESPACES, "cm/a @old", delete_namespace, is_gone("ns/old"));
    }
}
