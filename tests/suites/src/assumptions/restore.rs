//! Checks how API servers respond after etcd is restored from a snapshot.

use std::fs;
use std::path::Path;

use gc_client::{Error, Propagation};
use serde_json::{Value, json};

use crate::assumptions::ask::{self, Reply, delete, get, version_of};
use crate::assumptions::servers::{DEADLINE, NAMESPACE, ensure_refused};
use crate::support::api::Api;
use crate::support::failure::{Doing, Result, ensure};
use crate::support::flags::Storage;
use crate::support::json::ValueExt;
use crate::support::kinds;
use crate::support::poll::{Poll, eventually};
use crate::support::rig::{Rig, minor_version};

/// The number of updates after the snapshot, which the restore discards.
const LOST_CHANGES: usize = 500;
/// The first minor version that answers a GET from its watch cache (`ConsistentGetFromCache`).
const CACHED_READS_SINCE: u32 = 38;

pub fn restored_etcd(rig: &mut Rig, api: &Api) -> Result<String> {
    let resource = kinds::config_map();
    let collection = resource.path(NAMESPACE, "");
    let create = |name: &str| ask::create_named(api, &resource, NAMESPACE, name).expect(name);
    let (before, after) = (resource.path(NAMESPACE, "before"), resource.path(NAMESPACE, "after"));
    create("before")?;
    let unchanged = create("unchanged")?;
    let lease = kinds::lease().path(NAMESPACE, "leader");
    ask::create_named(api, &kinds::lease(), NAMESPACE, "leader").expect(&lease)?;
    let snapshot = rig.dir().join("etcd-snapshot");
    rig.etcd.signal("STOP")?;
    let copied = copy(&rig.dir().join("etcd"), &snapshot);
    rig.etcd.signal("CONT")?;
    copied.doing(|| "cannot copy etcd's data".into())?;

    create("after")?;
    let renewed = ask::patch(api, &lease, &json!({ "spec": { "holderIdentity": "a" } })).expect(&lease)?;
    // Raise the resourceVersion far above that of the snapshot. Otherwise the writes that the server makes when it
    // restarts could bring the restored resourceVersion back up to `version_before`.
    for number in 0..LOST_CHANGES {
        let change = json!({ "metadata": { "labels": { "changed": number.to_string() } } });
        ask::patch(api, &after, &change).expect(&after)?;
    }
    delete(api, &before, Propagation::Background, &Value::Null).expect(&before)?;
    let version_before = version_of(&get(api, &collection).expect(&collection)?);
    rig.etcd.kill();
    fs::remove_dir_all(rig.dir().join("etcd"))
        .and_then(|()| fs::rename(&snapshot, rig.dir().join("etcd")))
        .doing(|| "cannot restore etcd's data".into())?;
    rig.restart_etcd()?;

    if minor_version(&rig.binaries().version) < CACHED_READS_SINCE {
        eventually("the server reads from etcd again", DEADLINE, || get(api, &before).poll())?;
        ensure_refused(&get(api, &after), &[404], "a read of an object that the snapshot does not have")?;
    } else {
        eventually("the server reaches etcd again", DEADLINE, || get(api, &after).poll())?;
        stale_reads_allow_a_deletion(api, &unchanged)?;
    }
    newer_lease_is_refused(api, &lease, &renewed)?;
    let until = if rig.binaries().storage == Storage::Kine {
        wait_for_restored_list(api, &collection, version_before)?;
        "the server noticed it"
    } else {
        let list = get(api, &collection).expect("a list after the restore")?;
        let is_old = shows(&list, "after", "before") && version_of(&list) >= version_before;
        ensure(is_old, || format!("the list shows the restored state: version {}", version_of(&list)))?;
        exact_list_reaches_etcd(api)?;
        "the server started again"
    };

    rig.restart_apiserver()?;
    eventually("the server starts again", DEADLINE, || get(api, "/readyz").poll())?;
    let version = version_of(&get(api, &collection).expect(&collection)?);
    ensure(version < version_before, || {
        format!("version {version} after the restart, {version_before} before")
    })?;
    Ok(format!("version {version_before} until {until}, then {version}"))
}

/// Shows the wrong deletion that a collector would make if it trusted a GET: a read denies the restored owner `before`, and
/// the preconditions of its dependent, for which `unchanged` stands, still hold.
fn stale_reads_allow_a_deletion(api: &Api, unchanged: &Value) -> Result<()> {
    let resource = kinds::config_map();
    let owner = get(api, &resource.path(NAMESPACE, "before"));
    ensure(owner.proves_absent(&resource, "before"), || format!("a read of a restored object: {owner}"))?;
    let path = resource.path(NAMESPACE, "unchanged");
    let preconditions =
        json!({ "uid": unchanged.meta("uid"), "resourceVersion": unchanged.meta("resourceVersion") });
    delete(api, &path, Propagation::Background, &preconditions).expect(&path).map(drop)
}

/// Checks that a list of one name at an exact version never comes from the old cache, and that gc-daemon's client
/// therefore does not take the restored object `before` for absent.
fn exact_list_reaches_etcd(api: &Api) -> Result<()> {
    let resource = kinds::config_map();
    let by_name = resource.path(NAMESPACE, "") + "?fieldSelector=metadata.name%3Dbefore";
    let version = version_of(&get(api, &by_name).expect(&by_name)?);
    let exact = format!("{by_name}&resourceVersion={version}&resourceVersionMatch=Exact");
    // Older servers pass etcd's error on as 500.
    ensure_refused(&get(api, &exact), &[500, 504], "a list at a version that the restore has undone")?;
    let read = api.client().checking_cached_reads().read(&resource, NAMESPACE, "before");
    let is_denied = matches!(&read, Err(Error::Status(status)) if status.code == 404);
    ensure(!is_denied, || format!("a checked read of a restored object: {read:?}"))
}

/// Checks that the leader cannot renew the Lease that it has written after the snapshot. If reads come from the old
/// cache, they return that version too, so no other instance can take the Lease either.
fn newer_lease_is_refused(api: &Api, path: &str, renewed: &Value) -> Result<()> {
    let mut claim = renewed.clone();
    claim["spec"]["holderIdentity"] = json!("b");
    // A server that reads from its old cache answers 500, because it cannot get the version that etcd has.
    ensure_refused(
        &ask::put(api, path, &claim),
        &[409, 500],
        "an update of a Lease that the restore has undone",
    )
}

/// Waits until lists return the restored state. With kine, the API server detects the lower resourceVersion after a few
/// seconds and rebuilds its watch cache.
fn wait_for_restored_list(api: &Api, collection: &str, version_before: u64) -> Result<()> {
    eventually("the server lists the restored state", DEADLINE, || {
        Ok(match get(api, collection) {
            Reply::Ok(list) if shows(&list, "before", "after") && version_of(&list) < version_before => {
                Poll::Done(())
            }
            Reply::Ok(list) => Poll::NotYet(format!("a list of version {}", version_of(&list))),
            reply => Poll::NotYet(reply.to_string()),
        })
    })
}

/// Whether `list` contains the object named `present`, but not the object named `absent`.
fn shows(list: &Value, present: &str, absent: &str) -> bool {
    let has = |name| list["items"].elements().any(|item| item.meta("name") == name);
    has(present) && !has(absent)
}

/// Copies a directory recursively.
fn copy(from: &Path, to: &Path) -> std::io::Result<()> {
    fs::create_dir_all(to)?;
    for entry in fs::read_dir(from)? {
        let entry = entry?;
        let target = to.join(entry.file_name());
        if entry.file_type()?.is_dir() {
            copy(&entry.path(), &target)?;
        } else {
            fs::copy(entry.path(), target)?;
        }
    }
    Ok(())
}
