//! Changes the API server's storage directly, for what its API refuses: moving times into the past, and removing
//! objects regardless of finalizers and webhooks. The API server must store JSON.

use std::collections::BTreeMap;

use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use gc_client::ApiResource;
use serde_json::{Value, json};

use crate::support::api::Api;
use crate::support::failure::{Doing, Failure, Result};
use crate::support::json::ValueExt;
use crate::support::kubeconfig;
use crate::support::rig::Rig;

/// etcd's default limit of operations in a transaction is 128.
const OPERATIONS_PER_TRANSACTION: usize = 100;

/// A client of etcd's JSON gateway.
#[derive(Clone)]
pub struct Etcd(Api);

/// The contents of etcd at one time. Keys and values are in Base64.
pub struct Backup {
    values: BTreeMap<String, Value>,
    /// The last revision at which etcd had these contents.
    revision: u64,
}

impl Etcd {
    pub fn connect(rig: &Rig) -> Result<Etcd> {
        let file = rig.dir().join("etcd.kubeconfig");
        kubeconfig::write(&file, &format!("http://{}", rig.etcd_address()), None, None)?;
        Api::load(&file).map(Etcd)
    }

    /// Changes the object at `key`, if it exists.
    pub fn edit(&self, key: &str, change: impl Fn(&mut Value) -> Result<()>) -> Result<()> {
        let encoded = BASE64_STANDARD.encode(key);
        loop {
            let found = self.0.create("/v3/kv/range", &json!({ "key": encoded }))?;
            let Some(entry) = found["kvs"].elements().next() else { return Ok(()) };
            let mut object = decode(entry)?;
            change(&mut object)?;
            let is_unchanged =
                json!({ "key": encoded, "target": "MOD", "mod_revision": entry["mod_revision"] });
            let transaction = json!({ "compare": [is_unchanged], "success": [put(&entry["key"], &object)] });
            if self.0.create("/v3/kv/txn", &transaction)?["succeeded"] == true {
                return Ok(());
            }
        }
    }

    /// Changes the objects of a resource for which `change` returns true. Nobody else may write them.
    pub fn edit_all(&self, resource: &str, change: impl Fn(&mut Value) -> bool) -> Result<()> {
        let mut puts = Vec::new();
        for entry in self.range(&format!("/registry/{resource}"), false)?["kvs"].elements() {
            let mut object = decode(entry)?;
            puts.extend(change(&mut object).then(|| put(&entry["key"], &object)));
        }
        self.commit(&puts).map(drop)
    }

    /// Removes an object. Fails if there is none.
    pub fn remove(&self, key: &str) -> Result<()> {
        let removed = self.0.create("/v3/kv/deleterange", &json!({ "key": BASE64_STANDARD.encode(key) }))?;
        removed.get("deleted").map(drop).ok_or_else(|| Failure::new(format!("etcd has no key {key}")))
    }

    pub fn back_up(&self) -> Result<Backup> {
        let all = self.range("/registry", false)?;
        let values = all["kvs"].elements().map(|entry| (entry["key"].text().into(), entry["value"].clone()));
        Ok(Backup { values: values.collect(), revision: number(&all["header"]["revision"]) })
    }

    /// Undoes all changes since the backup. Watchers see ordinary changes.
    pub fn restore(&self, backup: &mut Backup) -> Result<()> {
        let all = self.range("/registry", true)?;
        let revisions: BTreeMap<&str, u64> = all["kvs"]
            .elements()
            .map(|entry| (entry["key"].text(), number(&entry["mod_revision"])))
            .collect();
        let added = revisions.keys().filter(|key| !backup.values.contains_key(**key));
        let mut operations: Vec<Value> =
            added.map(|key| json!({ "request_delete_range": { "key": key } })).collect();
        for (key, value) in &backup.values {
            if revisions.get(key.as_str()).is_none_or(|revision| *revision > backup.revision) {
                operations.push(json!({ "request_put": { "key": key, "value": value } }));
            }
        }
        backup.revision = self.commit(&operations)?.unwrap_or(backup.revision);
        Ok(())
    }

    fn range(&self, directory: &str, keys_only: bool) -> Result<Value> {
        // `0` is the character after `/`.
        let [first, end] = ["/", "0"].map(|last| BASE64_STANDARD.encode(format!("{directory}{last}")));
        self.0.create("/v3/kv/range", &json!({ "key": first, "range_end": end, "keys_only": keys_only }))
    }

    /// Returns the revision after the last operation.
    fn commit(&self, operations: &[Value]) -> Result<Option<u64>> {
        let mut revision = None;
        for chunk in operations.chunks(OPERATIONS_PER_TRANSACTION) {
            let response = self.0.create("/v3/kv/txn", &json!({ "success": chunk }))?;
            revision = Some(number(&response["header"]["revision"]));
        }
        Ok(revision)
    }
}

/// The key of an object. `has_group` says whether the key contains the group, as for custom resources.
pub fn key(resource: &ApiResource, has_group: bool, namespace: &str, name: &str) -> String {
    let directory = match resource.resource.as_str() {
        plural if has_group => &format!("{}/{plural}", resource.group),
        "nodes" => "minions",
        "services" => "services/specs",
        "endpoints" => "services/endpoints",
        "ingresses" => "ingress",
        "replicationcontrollers" => "controllers",
        plural => plural,
    };
    let parts = ["/registry", directory, namespace, name];
    parts.into_iter().filter(|part| !part.is_empty()).collect::<Vec<_>>().join("/")
}

fn put(key: &Value, object: &Value) -> Value {
    json!({ "request_put": { "key": key, "value": BASE64_STANDARD.encode(object.to_string()) } })
}

fn decode(entry: &Value) -> Result<Value> {
    let cannot = || "cannot decode a value in etcd".to_owned();
    serde_json::from_slice(&BASE64_STANDARD.decode(entry["value"].text()).doing(cannot)?).doing(cannot)
}

/// The gateway writes 64-bit numbers as strings.
fn number(value: &Value) -> u64 {
    value.text().parse().unwrap_or_default()
}
