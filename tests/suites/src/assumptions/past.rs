//! What the server remembers of deleted objects. `kubectl gc undo` relies on it.

use gc_client::{ApiResource, Error, ListQuery, Propagation};
use serde_json::json;

use crate::assumptions::ask::{self, DEADLINE, Next, Watch, version_of};
use crate::support::api::Api;
use crate::support::compaction::compact;
use crate::support::failure::{Doing, Result, ensure};
use crate::support::json::ValueExt;
use crate::support::kinds;
use crate::support::poll::{Poll, eventually};
use crate::support::rig::Rig;

const NAMESPACE: &str = "default";

/// Creates an object with a label, and returns its version.
fn create(api: &Api, resource: &ApiResource, name: &str) -> Result<u64> {
    Ok(version_of(&api.create_bare(resource, NAMESPACE, &json!({"name": name, "labels": {"a": "b"}}))?))
}

fn existed(api: &Api, resource: &ApiResource, name: &str, version: u64) -> Result<bool, Error> {
    let (query, mut is_found) =
        (ListQuery { namespace: NAMESPACE, name, version: Some(version), ..ListQuery::default() }, false);
    api.client()
        .list_selected(resource, query, &mut |object| is_found = object["metadata"]["labels"]["a"] == "b")?;
    Ok(is_found)
}

pub fn lists(rig: &mut Rig, api: &Api) -> Result<String> {
    let (maps, accounts) = (kinds::config_map(), kinds::service_account());
    let before = create(api, &accounts, "past-before")?;
    create(api, &maps, "past")?;
    let during = create(api, &accounts, "past-during")?;
    api.delete(&maps.path(NAMESPACE, "past"), Propagation::Background)?;
    let after = create(api, &accounts, "past-after")?;
    for version in [before, during, after] {
        let is_found = existed(api, &maps, "past", version).doing(|| format!("cannot list at {version}"))?;
        ensure(is_found == (version == during), || format!("the list at {version} is wrong"))?;
    }
    compact(rig.etcd_address(), after)?;
    match existed(api, &maps, "past", during) {
        Ok(true) => Ok("after a compaction, a cache still has the version".into()),
        Err(Error::Status(status)) if status.code == 410 => {
            Ok("after a compaction, the answer is 410".into())
        }
        other => ensure(false, || format!("after a compaction: {other:?}")).map(|()| String::new()),
    }
}

pub fn events(rig: &mut Rig, api: &Api) -> Result<String> {
    let maps = kinds::config_map();
    let collection = maps.path(NAMESPACE, "");
    api.create(&collection, &json!({"metadata": {"name": "replayed"}, "data": {"a": "b"}}))?;
    api.delete(&maps.path(NAMESPACE, "replayed"), Propagation::Background)?;
    create(api, &maps, "after-replayed")?;
    compact(rig.etcd_address(), version_of(&ask::list(api, &collection)?))?;
    let mut from = 1;
    eventually("a watch from the oldest version has the deleted object", DEADLINE, || {
        let mut watch = Watch::open(api, &collection, from, 1).doing(|| "cannot watch".into())?;
        while let Next::Event(kind, object) = watch.next() {
            if kind == "DELETED" && object.meta("name") == "replayed" && object["data"]["a"] == "b" {
                return Ok(Poll::Done(format!("from the version {from}")));
            }
            let oldest = object["message"]
                .text()
                .rsplit('(')
                .next()
                .and_then(|it| it.trim_end_matches(')').parse().ok());
            from = oldest.unwrap_or(from);
        }
        Ok(Poll::NotYet(format!("not from the version {from}")))
    })
}

pub fn definitions(_: &mut Rig, api: &Api) -> Result<String> {
    let widgets = kinds::namespaced("past.example", "v1", "widgets", "Widget");
    api.define(&widgets, &kinds::simple_definition(&widgets))?;
    let version = create(api, &widgets, "a")?;
    api.undefine(&widgets)?;
    api.define(&widgets, &kinds::simple_definition(&widgets))?;
    let is_found = eventually("the past can be listed", DEADLINE, || {
        Ok(existed(api, &widgets, "a", version)
            .map_or_else(|error| Poll::NotYet(error.to_string()), Poll::Done))
    })?;
    ensure(is_found, || "the list lacks the object".into())
        .map(|()| "the new definition lists the old object".into())
}
