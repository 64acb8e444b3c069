//! What has become of a disk, and what has to happen before its claim can go.

use gc_graph::{Coordinate, Uid};
use gc_journal::journal::{DeletedVolume, Disk, DiskState, Fate, Risk, Volumes};
use gc_undo::disk_state::Stakes;
use gc_undo::disks::{Release, companions};
use gc_undo::{History, Replay, Selection};
use gc_volumes::Volume;
use serde_json::{Value, json};

fn volume(policy: &str, claim_uid: &str) -> Value {
    json!({
        "apiVersion": "v1", "kind": "PersistentVolume",
        "metadata": {"name": "disk", "uid": "disk", "resourceVersion": "1"},
        "spec": {
            "claimRef": {"namespace": "shop", "name": "data", "uid": claim_uid},
            "persistentVolumeReclaimPolicy": policy, "csi": {"driver": "ebs.csi.aws.com", "volumeHandle": "vol-1"},
        },
    })
}

fn claim(uid: &str, is_terminating: bool) -> Value {
    let deleted = is_terminating.then_some("2026-01-01T00:00:00Z");
    let metadata = json!({"name": "data", "uid": uid, "resourceVersion": "2", "deletionTimestamp": deleted});
    json!({"apiVersion": "v1", "kind": "PersistentVolumeClaim", "metadata": metadata})
}

fn item(fate: Fate) -> DeletedVolume {
    let coordinate = |name: &str, uid| Coordinate {
        api_version: "v1".into(),
        kind: String::new(),
        namespace: String::new(),
        name: name.into(),
        uid: Uid::new(uid),
    };
    DeletedVolume::new(0, fate, Some(coordinate("data", "old")), Some(coordinate("disk", "disk")))
}

fn history(deleted: &[Value]) -> History {
    let mut replay = Replay::default();
    for object in deleted {
        replay.apply("DELETED", object);
    }
    let mut history = History::new(Selection::default(), 0);
    history.found.records = replay.finish().0;
    history
}

/// `live` is `None` if the volumes cannot be listed.
fn judge(item: DeletedVolume, history: &History, live: Option<&[Volume<'_>]>) -> Disk {
    let mut noted = Volumes::default();
    noted.extend([item]);
    Stakes::new(history, &[], noted).into_volumes(&[]).judge(live, 0, &mut |_| None).remove(0)
}

#[test]
fn live_volume_shows_the_state_of_its_disk() {
    for (fate, object, state, risk) in [
        (Fate::ClaimTerminating, volume("Delete", "old"), DiskState::Doomed, Risk::CanBeSaved),
        (Fate::VolumeRemains, volume("Delete", "old"), DiskState::Reclaiming, Risk::CanBeSaved),
        (Fate::VolumeRemains, volume("Retain", "old"), DiskState::Retained, Risk::None),
        (Fate::VolumeRemains, volume("Delete", "new"), DiskState::Taken, Risk::None),
    ] {
        let found = judge(item(fate), &history(&[]), Some(&[Volume::new(&object)]));
        assert_eq!((found.risk, found.state), (risk, state));
    }
}

#[test]
fn retain_does_not_keep_a_shared_disk() {
    let mut other = volume("Delete", "other");
    other["metadata"] = json!({"name": "twin", "uid": "twin"});
    other["spec"]["claimRef"]["name"] = "copy".into();
    let own = volume("Retain", "old");
    let found =
        judge(item(Fate::ClaimTerminating), &history(&[]), Some(&[Volume::new(&own), Volume::new(&other)]));
    assert_eq!(found.description, "retained, but its data can go with persistentvolume/twin");
}

#[test]
fn last_policy_tells_whether_a_disk_stays() {
    for (fate, deleted, is_listed, state, waits) in [
        (Fate::Destroyed, vec![], true, DiskState::Destroyed, false),
        (Fate::VolumeDeleted, vec![], true, DiskState::VolumeGone, false),
        (Fate::VolumeDeleted, vec![volume("Delete", "old")], true, DiskState::VolumeGone, false),
        (Fate::VolumeDeleted, vec![volume("Retain", "old")], true, DiskState::RetainedVolumeGone, true),
        (Fate::ClaimTerminating, vec![], true, DiskState::NoVolume, false),
        (Fate::ClaimTerminating, vec![], false, DiskState::Unknown, true),
    ] {
        let mut item = item(fate);
        item.volume.take_if(|_| fate == Fate::ClaimTerminating);
        let found = judge(item, &history(&deleted), is_listed.then_some(&[])).state;
        assert_eq!((found.may_wait_for_undo(), found), (waits, state));
    }
}

#[test]
fn pods_stop_only_on_a_retained_volume() {
    let history = history(&[volume("Retain", "old"), claim("old", true)]);
    let [of_volume, of_claim] = ["disk", "old"].map(|uid| &history.found.records[uid]);
    let danger = Release::NotYet("its reclaim policy destroys the data".into());
    for (record, members, policy, live, release) in [
        (of_claim, vec![of_claim], "Retain", claim("old", true), Release::StopPods { needs_deletion: false }),
        (of_claim, vec![of_claim], "Delete", claim("old", true), danger),
        (of_claim, vec![of_claim], "Retain", claim("new", false), Release::Nothing),
        (
            of_volume,
            vec![of_volume],
            "Retain",
            claim("old", false),
            Release::StopPods { needs_deletion: true },
        ),
        (of_volume, vec![of_volume, of_claim], "Retain", claim("old", true), Release::Nothing),
    ] {
        assert_eq!(Release::decide(record, &volume(policy, "old"), &live, &members, 0), release);
    }
}

#[test]
fn what_nothing_makes_again_is_saved_first() {
    let bare = json!({"metadata": {"name": "bare"}});
    let controlled = json!({"metadata": {"ownerReferences": [{"controller": true}]}});
    let pods = [bare.clone(), controlled];
    let volume = volume("Retain", "old");
    assert_eq!(companions(&volume, &claim("old", true), &pods), std::slice::from_ref(&bare));
    assert_eq!(companions(&volume, &claim("old", false), &pods), [claim("old", false), bare]);
}
