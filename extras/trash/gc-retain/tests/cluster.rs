//! A model of the API server, the volume controllers and a provisioner.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::{Value, json};

/// Where the data of a volume really is, if that is not its handle. Only the model reads it.
pub const DISK_ANNOTATION: &str = "test/disk";
pub const PROVISIONER_FINALIZER: &str = "external-provisioner.volume.kubernetes.io/finalizer";
/// The time at which a history begins.
pub const START_S: i64 = 1_800_000_000;

#[derive(Default)]
pub struct Cluster {
    pub volumes: BTreeMap<String, Value>,
    /// All are in the namespace `shop`.
    pub claims: BTreeMap<String, Value>,
    pub disks: BTreeSet<String>,
    /// The files on each disk.
    pub files: BTreeMap<String, Vec<usize>>,
    pub has_admission_policy: bool,
    /// The API server's clock.
    pub time_s: i64,
    /// The last state of each volume that has gone, until somebody takes it.
    pub deleted: Vec<Value>,
    version: u64,
}

pub fn text(value: &Value) -> &str {
    value.as_str().unwrap_or_default()
}

pub fn disk_of(volume: &Value) -> &str {
    let handle = text(&volume["spec"]["csi"]["volumeHandle"]);
    volume["metadata"]["annotations"][DISK_ANNOTATION].as_str().unwrap_or(handle)
}

pub fn policy_of(volume: &Value) -> &str {
    text(&volume["spec"]["persistentVolumeReclaimPolicy"])
}

fn is_terminating(volume: &Value) -> bool {
    volume["metadata"]["deletionTimestamp"].is_string()
}

fn timestamp(time_s: i64) -> String {
    jiff::Timestamp::from_second(time_s).unwrap().to_string()
}

impl Cluster {
    /// Creates a disk, a volume and a claim, all with this name. The volume is `age_s` old.
    pub fn provision(&mut self, name: &str, age_s: i64, has_finalizer: bool) {
        self.disks.insert(name.into());
        let finalizers = Vec::from_iter(has_finalizer.then_some(PROVISIONER_FINALIZER));
        self.create(json!({
            "metadata": {
                "name": name, "finalizers": finalizers, "creationTimestamp": timestamp(self.time_s - age_s),
                "annotations": {"pv.kubernetes.io/provisioned-by": "disks.example"},
            },
            "spec": {
                "persistentVolumeReclaimPolicy": "Delete", "storageClassName": "gp3",
                "csi": {"driver": "disks.example", "volumeHandle": name},
            },
        }));
        self.create_claim(name, name);
    }

    pub fn create(&mut self, mut volume: Value) {
        let name = text(&volume["metadata"]["name"]).to_owned();
        if !self.volumes.contains_key(&name) {
            volume["metadata"]["uid"] = format!("volume-{}", self.version).into();
            volume["metadata"]["deletionTimestamp"] = Value::Null;
            volume["status"] = json!({"phase": "Pending"});
            self.store(&name, volume);
        }
    }

    pub fn create_claim(&mut self, name: &str, volume: &str) {
        self.version += 1;
        let metadata = json!({"namespace": "shop", "name": name, "uid": format!("claim-{}", self.version)});
        let claim =
            json!({"metadata": metadata, "spec": {"volumeName": volume}, "status": {"phase": "Pending"}});
        self.claims.entry(name.into()).or_insert(claim);
    }

    /// Applies a merge patch, unless its resourceVersion is stale.
    pub fn patch(&mut self, name: &str, patch: &Value) {
        let Some(mut volume) = self.volumes.get(name).cloned() else { return };
        let version = &patch["metadata"]["resourceVersion"];
        if version.is_null() || *version == volume["metadata"]["resourceVersion"] {
            json_patch::merge(&mut volume, patch);
            self.store(name, volume);
        }
    }

    /// Applies the arguments of `kubectl patch`. Returns whether the server accepts them.
    pub fn kubectl_patch(&mut self, name: &str, arguments: &[String]) -> bool {
        let Some(mut volume) = self.volumes.get(name).cloned() else { return false };
        let body: Value = serde_json::from_str(arguments.last().unwrap()).unwrap();
        if arguments[0] != "--type=json" {
            self.patch(name, &body);
            return true;
        }
        let operations: json_patch::Patch = serde_json::from_value(body).unwrap();
        let is_accepted = json_patch::patch(&mut volume, &operations).is_ok();
        if is_accepted {
            self.store(name, volume);
        }
        is_accepted
    }

    pub fn delete(&mut self, name: &str) {
        if self.volumes.get(name).is_some_and(|volume| !is_terminating(volume)) {
            self.patch(name, &json!({"metadata": {"deletionTimestamp": timestamp(self.time_s)}}));
        }
    }

    /// Runs the controllers until nothing changes.
    pub fn settle(&mut self) {
        loop {
            let version = self.version;
            for name in Vec::from_iter(self.volumes.keys().cloned()) {
                self.bind(&name);
                self.reclaim(&name);
            }
            self.serve_requests();
            if version == self.version {
                return;
            }
        }
    }

    /// The volume controller.
    fn bind(&mut self, name: &str) {
        let volume = self.volumes[name].clone();
        let reference = &volume["spec"]["claimRef"];
        let phase = if reference["uid"].is_string() {
            let exists = self.claims.values().any(|claim| claim["metadata"]["uid"] == reference["uid"]);
            if exists { "Bound" } else { "Released" }
        } else {
            let fits = |claim: &&mut Value| {
                claim["spec"]["volumeName"] == name
                    && claim["status"]["phase"] == "Pending"
                    && (reference.is_null() || reference["name"] == claim["metadata"]["name"])
            };
            match self.claims.values_mut().find(fits).filter(|_| !is_terminating(&volume)) {
                Some(claim) => {
                    claim["status"]["phase"] = "Bound".into();
                    let patch = json!({"spec": {"claimRef": claim["metadata"]}});
                    self.patch(name, &patch);
                    "Bound"
                }
                None => "Available",
            }
        };
        let is_selected = ["true", "kept"].contains(&text(&volume["metadata"]["labels"]["gc-daemon/trash"]));
        let is_denied =
            self.has_admission_policy && is_selected && phase == "Released" && policy_of(&volume) == "Delete";
        if !is_denied {
            self.patch(name, &json!({"status": {"phase": phase}}));
        }
    }

    /// The provisioner, and the controller that protects bound volumes.
    fn reclaim(&mut self, name: &str) {
        if policy_of(&self.volumes[name]) == "Retain" {
            self.patch(name, &json!({"metadata": {"finalizers": []}}));
        }
        let volume = &self.volumes[name];
        let has_finalizer = volume["metadata"]["finalizers"][0] == PROVISIONER_FINALIZER;
        let is_due = volume["status"]["phase"] == "Released" && policy_of(volume) == "Delete";
        let destroys = is_due && (has_finalizer || !is_terminating(volume));
        if destroys {
            self.disks.remove(disk_of(volume));
            self.files.remove(disk_of(volume));
        }
        if destroys || is_terminating(volume) && !has_finalizer && volume["status"]["phase"] != "Bound" {
            self.deleted.extend(self.volumes.remove(name));
            self.version += 1;
        }
    }

    fn store(&mut self, name: &str, mut volume: Value) {
        if self.volumes.get(name) != Some(&volume) {
            self.version += 1;
            volume["metadata"]["resourceVersion"] = self.version.to_string().into();
            self.volumes.insert(name.into(), volume);
        }
    }
}
