//! Which volume a claim gets, and when a kept volume gets its policy back.

use gc_restore::{Entry, Options, RequestError, Restore, claims_of_templates};
use serde_json::{Value, json};

use crate::Cluster;

const NAME: &str = "data-db-0";

/// `changes` are `PATH=JSON` or `PATH=TEXT`, with dots in the path. `@KEY` is an annotation of the plugin.
fn object(mut object: Value, changes: &str) -> Value {
    for change in changes.replace("terminating", "metadata.deletionTimestamp=now").split_whitespace() {
        let (path, value) = change.split_once('=').unwrap();
        let path = path.replace('@', "metadata.annotations.kubectl-gc/");
        *path.split('.').fold(&mut object, |field, key| &mut field[key]) =
            value.parse().unwrap_or(value.into());
    }
    object
}

fn manifest(changes: &str) -> Value {
    object(json!({"apiVersion": "v1", "kind": "PersistentVolumeClaim", "metadata": {"name": NAME}}), changes)
}

fn claim(changes: &str) -> Value {
    manifest(&format!("metadata.uid=old spec.volumeName=disk status.phase=Bound {changes}"))
}

fn volume(changes: &str) -> Value {
    let volume = json!({
        "apiVersion": "v1", "kind": "PersistentVolume", "metadata": {"name": "disk", "uid": "disk"},
        "spec": {
            "claimRef": {"namespace": "default", "name": NAME, "uid": "old"},
            "persistentVolumeReclaimPolicy": "Retain", "capacity": {"storage": "1Gi"}, "accessModes": ["One"],
        },
        "status": {"phase": "Bound"},
    });
    object(volume, &changes.replace("policy:", "spec.persistentVolumeReclaimPolicy="))
}

fn kept(changes: &str) -> Value {
    volume(&format!("@reclaim-policy=Delete,old @fence=1:kept {changes}"))
}

fn set(changes: &str) -> Value {
    let spec = json!({"volumeClaimTemplates": [{"metadata": {"name": "data"}}]});
    object(
        json!({"apiVersion": "apps/v1", "kind": "StatefulSet", "metadata": {"name": "db"}, "spec": spec}),
        changes,
    )
}

/// `code` is the answer to the list of volumes.
fn entries(saved: &[Value], live: &[Value], code: u16) -> Vec<Entry> {
    let mut cluster = Cluster::default();
    cluster.insert("Namespace", "default", json!({}));
    for object in live {
        let [kind, name] =
            [&object["kind"], &object["metadata"]["name"]].map(|it| it.as_str().unwrap().into());
        cluster.objects.insert((kind, name), object.clone());
    }
    let volumes = Vec::from_iter(live.iter().filter(|it| it["kind"] == "PersistentVolume").cloned());
    let mut restore = cluster.plan([saved, &claims_of_templates(saved, &volumes, "default")].concat());
    let error = RequestError::status(code, String::new());
    restore.match_volumes(if code == 200 { Ok(&volumes) } else { Err(&error) });
    cluster.read_all(&mut restore);
    restore.plan()
}

/// The action and the reasons for each object.
fn plan_with(saved: &[Value], live: &[Value], code: u16) -> String {
    let entries = entries(saved, live, code).into_iter().map(|entry| {
        let reasons = entry
            .remarks
            .iter()
            .filter(|it| it.kind != gc_restore::Reason::FieldsUnowned)
            .map(|it| format!(" {}", it.reason));
        format!("{:?}{}", entry.action, String::from_iter(reasons))
    });
    Vec::from_iter(entries).join(", ")
}

fn plan(saved: &[Value], live: &[Value]) -> String {
    plan_with(saved, live, 200)
}

#[test]
fn claim_gets_the_only_volume_that_fits() {
    for (wanted, found, expected) in [
        (r#"spec.resources.requests.storage=1024Mi spec.accessModes=["One"]"#, "", "Create VolumeRebound"),
        ("spec.volumeName=gone", "spec.storageClassName=old", "Create VolumeRebound"),
        ("", "spec.claimRef.name=other", "Create"),
        ("spec.volumeName=disk", "spec.claimRef.name=other", "Create VolumeLost"),
        ("spec.storageClassName=fast", "", "Fail VolumeMismatch"),
        ("spec.resources.requests.storage=2Gi", "", "Fail VolumeMismatch"),
        (r#"spec.accessModes=["Many"]"#, "", "Fail VolumeMismatch"),
        ("spec.volumeMode=Block", "", "Fail VolumeMismatch"),
        ("", "policy:Delete", "Create VolumeLost"),
        ("", "terminating", "Fail VolumeTerminating"),
    ] {
        assert_eq!(plan(&[manifest(wanted)], &[volume(found)]), expected, "{wanted}, {found}");
    }
    assert_eq!(plan(&[claim("")], &[]), "Create VolumeLost");
    assert_eq!(plan(&[manifest("spec.volumeName=later")], &[]), "Create");
    let two = [volume(""), volume("metadata.name=other spec.claimRef.uid=earlier")];
    assert_eq!(plan(&[manifest("")], &two), "Fail VolumeAmbiguous");
    assert_eq!(plan(&[claim("")], &two), "Create VolumeRebound");
}

#[test]
fn existing_claim_keeps_the_volume_that_it_has() {
    let (pending, other) =
        (manifest("metadata.uid=new spec={}"), claim("metadata.uid=new spec.volumeName=other"));
    for saved in [[manifest("")], [claim("")]] {
        assert_eq!(plan(&saved, &[volume(""), pending.clone()]), "Update VolumeRebound");
        assert_eq!(plan(&saved, &[volume("policy:Delete"), pending.clone()]), "Keep");
        assert_eq!(plan(&saved, &[volume(""), other.clone()]), "Keep VolumeDetached");
        assert_eq!(plan(&saved, &[volume(""), claim("")]), "Keep");
    }
    assert_eq!(plan(std::slice::from_ref(&pending), &[volume(""), other]), "Keep");
}

#[test]
fn stateful_set_brings_the_claims_that_are_gone_or_going() {
    assert_eq!(plan(&[set("")], &[volume(""), claim("")]), "Create");
    assert_eq!(
        plan(&[set("")], &[volume(""), claim("terminating")]),
        "Create Terminating VolumeRebound, Create"
    );
    assert_eq!(claims_of_templates(&[set("metadata.namespace=default")], &[volume("")], "other").len(), 1);
    let third = [volume("spec.claimRef.name=data-db-2")];
    assert_eq!(plan(&[set("")], &third), "Create VolumeRebound, Create");
    assert_eq!(plan(&[set("spec.replicas=2")], &third), "Create");
    assert_eq!(plan(&[set("")], &[volume("spec.claimRef.namespace=other")]), "Create");
    assert_eq!(
        claims_of_templates(&[set(""), manifest("metadata.namespace=default")], &[volume("")], "default"),
        [Value::Null; 0]
    );
}

#[test]
fn unlisted_volumes_are_not_taken_for_none() {
    for saved in [[manifest("")], [set("")]] {
        assert_eq!(plan_with(&saved, &[], 403), "Create VolumeUnknown");
        assert_eq!(plan_with(&saved, &[], 500), "Fail Unreadable");
        assert_eq!(plan_with(&saved, &[claim(""), set("")], 403), "Keep");
    }
    assert_eq!(plan_with(&[set("spec.volumeClaimTemplates=[]")], &[], 403), "Create");
}

#[test]
fn restore_puts_no_policy_back() {
    let saved = [kept(""), claim("")];
    for (live, expected) in [
        (&[kept(""), claim("metadata.uid=old")][..], "Keep, Update StillRetained"),
        (&[kept("")], "Keep, Create StillRetained VolumeRebound"),
        (&[kept("status.phase=Pending"), claim("")], "Keep, Update VolumeUnbound"),
        (&[kept("@fence=1,2"), claim("")], "Keep, Update StillRetained"),
        (&[kept("@fence=rescue:kept"), claim("")], "Keep, Keep StillRetained"),
        (&[volume("policy:Delete"), claim("")], "Keep, Keep"),
    ] {
        assert_eq!(plan(&saved, live), expected);
    }
    assert_eq!(
        plan(&[kept(""), kept("@fence=2:kept"), claim("")], &[kept("@fence=1,2"), claim("")]),
        "Keep, Update StillRetained"
    );
    assert_eq!(
        plan(&[kept(""), claim(""), set("")], &[kept(""), claim(""), set("terminating")]),
        "Keep, Update StillRetained, Create Terminating"
    );
    assert_eq!(plan(&[volume("policy:Delete")], &[volume("")]), "Keep");
    assert_eq!(plan(&[volume("")], &[volume("policy:Delete")]), "Keep Differs");
}

#[test]
fn lone_volume_stays_retained() {
    let orphan =
        r#"metadata.ownerReferences=[{"apiVersion":"a.io/v1","kind":"Removed","name":"x","uid":"x"}]"#;
    for (of_volume, of_claim, expected) in [
        ("", "", "Update StillRetained"),
        ("@reclaim-policy=Delete,older", "", "Update StillRetained"),
        ("policy:Delete", "", "Keep"),
        ("status.phase=Released", "", "Keep StillRetained"),
        ("spec.claimRef.uid=new", "metadata.uid=new", "Keep StillRetained"),
        ("", "terminating", "Keep StillRetained"),
        ("", orphan, "Keep StillRetained"),
    ] {
        assert_eq!(
            plan(&[kept("")], &[kept(of_volume), claim(of_claim)]),
            expected,
            "{of_volume}, {of_claim}"
        );
    }
}

#[test]
fn precaution_is_not_waited_for_and_not_trusted() {
    let (precaution, live) =
        ("@saved-as-precaution=yes terminating", [volume("terminating"), claim("terminating")]);
    assert_eq!(
        plan(&[volume(precaution), claim(precaution)], &live),
        "Skip StillTerminating, Skip StillTerminating"
    );
    assert_eq!(plan(&[volume(precaution)], &live[..1]), "Create Terminating WasTerminating DiskUnknown");
    assert_eq!(plan(&live[..1], &[]), "Create WasTerminating");
    assert_eq!(
        plan(&live[1..], &[volume(""), claim("terminating")]),
        "Create Terminating WasTerminating VolumeRebound"
    );
}

#[test]
fn way_back_names_the_volumes_and_the_flag() {
    let time = "status.lastPhaseTransitionTime=noon";
    let live = [
        volume(&format!("{time} status.phase=Released")),
        volume(&format!("{time} metadata.name=older")),
        claim("metadata.uid=new spec.volumeName=empty"),
    ];
    let message = &entries(&[manifest("")], &live, 200)[0].remarks[0].message;
    let parts = ["/disk (1Gi, released noon)", "/older (1Gi)", "--replace"];
    assert!(parts.map(|part| message.find(part).unwrap()).is_sorted(), "{message}");
}

#[test]
fn application_is_read_after_its_claims() {
    let saved = vec![set("spec.replicas=2"), claim(""), volume("")];
    let mut restore = Restore::new(saved, (&crate::resources(), &[]), Options::default());
    let mut read_next = || {
        let targets = restore.unread();
        Cluster::default().read(&mut restore, &targets);
        [NAME, "db"].map(|name| targets.iter().any(|target| target.name == name))
    };
    assert_eq!([read_next(), read_next()], [[true, false], [false, true]]);
}
