//! Creates objects with their history: field managers, status, events, deletion, and times in the past.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use gc_client::ApiResource;
use serde_json::{Value, json};

use super::backend::{Backend, Log};
use super::etcd::{self, Etcd};
use super::files::{Event, Object, State, merge};
use super::times::{self, Present};
use super::{logs, pods};
use crate::support::api::Api;
use crate::support::failure::{Failure, Result, ensure};
use crate::support::json::ValueExt;
use crate::support::poll::retry;
use crate::support::threads::lock;

/// How long a write is repeated. The API server's caches may still contain the webhooks of the last report.
const WRITE_DEADLINE: Duration = Duration::from_secs(10);

/// A resource, and whether its keys in etcd contain its group.
pub type Kind = (ApiResource, bool);

/// Creates objects, and remembers their UIDs.
#[derive(Clone)]
pub struct Builder {
    pub api: Api,
    pub etcd: Etcd,
    pub backend: Backend,
    pub present: Present,
    /// The first entry of a kind has its stored version.
    pub kinds: Vec<Kind>,
    /// The UIDs of all objects that were created, by their key in etcd.
    pub uids: BTreeMap<String, String>,
    /// The UIDs of the Leases that their holders renew.
    pub fresh_leases: BTreeSet<String>,
}

/// Where an object is.
pub struct Place {
    pub resource: ApiResource,
    pub namespace: String,
    pub name: String,
    pub key: String,
}

impl Place {
    pub fn path(&self) -> String {
        self.resource.path(&self.namespace, &self.name)
    }
}

/// An object whose times are not in the past yet.
pub struct Created {
    pub place: Place,
    pub object: Object,
    is_new: bool,
    /// The field manager, whether it wrote the subresource `status`, and how long ago. Later entries win.
    writes: Vec<(String, bool, String)>,
}

impl Builder {
    /// Finds the place of `Kind namespace/name`.
    pub fn locate(&self, object: &str) -> Result<Place> {
        let (kind, name) = object.split_once(' ').unwrap_or((object, ""));
        let (namespace, name) = name.split_once('/').unwrap_or(("", name));
        let is_meant = |(resource, _): &&Kind| {
            resource.namespaced != namespace.is_empty()
                && (resource.kind == kind || format!("{}.{}", resource.kind, resource.group) == kind)
        };
        let mut kinds = self.kinds.iter().filter(is_meant);
        let (resource, has_group) =
            kinds.next().ok_or_else(|| Failure::new(format!("{object}: unknown kind, or wrong scope")))?;
        let is_clear = !has_group || kinds.all(|(other, _)| other.group == resource.group);
        ensure(is_clear, || format!("{object}: several groups have this kind; write Kind.group"))?;
        let key = etcd::key(resource, *has_group, namespace, name);
        Ok(Place { resource: resource.clone(), namespace: namespace.into(), name: name.into(), key })
    }

    /// Creates an object, or changes it if it exists. [`Builder::backdate`] must follow.
    pub fn create(&mut self, object: &Object) -> Result<Created> {
        self.try_create(object).map_err(|failure| failure.context(&object.object))
    }

    fn try_create(&mut self, object: &Object) -> Result<Created> {
        let mut place = self.locate(&object.object)?;
        if let Some(version) = object.api_version.as_deref().and_then(|it| it.rsplit('/').next()) {
            place.resource.version = version.into();
        }
        self.create_namespace(&place.namespace)?;
        let manifest = self.manifest(object, &place)?;
        let by = object.by.as_deref().unwrap_or("kubectl-client-side-apply");
        let is_new = !self.uids.contains_key(&place.key);
        let collection = place.resource.path(&place.namespace, "");
        let stored = if is_new {
            let path = format!("{collection}?fieldManager={by}&fieldValidation=Strict");
            retry(Duration::from_millis(50), WRITE_DEADLINE, || self.api.create(&path, &manifest))?
        } else {
            self.patch(&place.path(), by, &manifest)?.unwrap_or_default()
        };
        self.uids.insert(place.key.clone(), stored.meta("uid").into());
        if stored["spec"]["renewTime"].text() > self.present.ago("1m")?.as_str() {
            self.fresh_leases.insert(stored.meta("uid").into());
        }
        let writes = vec![(by.into(), false, age(object).into())];
        let mut created = Created { place, object: object.clone(), is_new, writes };
        self.write_as_controllers(&mut created, by, &stored)?;
        for (index, event) in object.events.iter().enumerate() {
            self.create_event(&created.place, &stored, index, event)?;
        }
        Ok(created)
    }

    /// Creates a namespace, unless it exists or `name` is empty.
    pub fn create_namespace(&mut self, name: &str) -> Result<()> {
        let object = format!("Namespace {name}");
        if name.is_empty() || self.uids.contains_key(&self.locate(&object)?.key) {
            return Ok(());
        }
        let created = self.create(&Object { object, created: Some("90d".into()), ..Object::default() })?;
        self.backdate(&created)
    }

    fn manifest(&self, object: &Object, place: &Place) -> Result<Value> {
        let mut manifest = Value::Object(object.fields.clone());
        let metadata =
            json!({ "name": place.name, "labels": object.labels, "annotations": object.annotations });
        let (api_version, kind) = (place.resource.api_version(), &place.resource.kind);
        merge(&mut manifest, &json!({ "apiVersion": api_version, "kind": kind, "metadata": metadata }));
        if !object.owners.is_empty() {
            let owners =
                object.owners.iter().enumerate().map(|(index, owner)| self.reference(owner, index == 0));
            manifest["metadata"]["ownerReferences"] = owners.collect::<Result<_>>()?;
        }
        if !self.uids.contains_key(&place.key) {
            add_defaults(&mut manifest, object, place);
        }
        self.expand(&manifest)
    }

    fn reference(&self, owner: &str, is_controller: bool) -> Result<Value> {
        let Place { resource, name, .. } = self.locate(owner)?;
        let mut reference = json!({
            "apiVersion": resource.api_version(), "kind": resource.kind, "name": name,
            "uid": format!("$(uid {owner})"), "blockOwnerDeletion": true,
        });
        if is_controller {
            reference["controller"] = json!(true);
        }
        Ok(reference)
    }

    /// Writes the finalizers, the status and `writes`, each as its own field manager.
    fn write_as_controllers(&self, created: &mut Created, by: &str, stored: &Value) -> Result<()> {
        let object = created.object.clone();
        let controller = object.controller.as_deref().unwrap_or(by);
        if !object.finalizers.is_empty() {
            let mut finalizers: Vec<&str> =
                stored["metadata"]["finalizers"].elements().map(Value::text).collect();
            finalizers.retain(|present| !object.finalizers.iter().any(|new| new == present));
            finalizers.extend(object.finalizers.iter().map(String::as_str));
            let manager = object.finalizers_by.as_deref().unwrap_or(controller);
            self.write(created, manager, age(&object), &json!({ "metadata": { "finalizers": finalizers } }))?;
        }
        let (mut status, mut manager) = (Value::Null, controller);
        let written = object.written.as_deref().unwrap_or(age(&object));
        if created.place.resource.resource == "pods" && created.is_new {
            status = pods::status(&stored["spec"], object.state, written, object.message.as_deref());
            manager = if object.state == State::Unschedulable { "kube-scheduler" } else { "kubelet" };
        }
        if created.place.resource.resource == "pods" && (created.is_new || !object.log.is_empty()) {
            self.serve_logs(created, stored)?;
        }
        object.status.iter().for_each(|own| merge(&mut status, own));
        if created.place.resource.resource == "namespaces" && !status.is_null() {
            // The API server sets the phase.
            merge(&mut status, &json!({ "phase": "Active" }));
        }
        if !status.is_null() {
            let manager = object.status_by.as_deref().unwrap_or(manager);
            self.write(created, manager, written, &json!({ "status": status }))?;
        }
        object.writes.iter().try_for_each(|write| self.write(created, &write.by, &write.ago, &write.patch))
    }

    fn write(&self, created: &mut Created, manager: &str, ago: &str, patch: &Value) -> Result<()> {
        let (path, patch) = (created.place.path(), self.expand(patch)?);
        // Some definitions have no subresource `status`.
        let is_status = patch.get("status").is_some()
            && self.patch(&format!("{path}/status"), manager, &patch)?.is_some();
        if !is_status {
            self.patch(&path, manager, &patch)?;
        }
        created.writes.push((manager.into(), is_status, ago.into()));
        Ok(())
    }

    fn patch(&self, path: &str, manager: &str, patch: &Value) -> Result<Option<Value>> {
        let path = format!("{path}?fieldManager={manager}&fieldValidation=Strict");
        retry(Duration::from_millis(50), WRITE_DEADLINE, || self.api.merge_patch(&path, patch))
    }

    fn serve_logs(&self, Created { place, object, .. }: &Created, pod: &Value) -> Result<()> {
        let names: Vec<&str> = pod["spec"]["containers"].elements().map(|it| it["name"].text()).collect();
        for name in &names {
            let lines = if names.last() == Some(name) { Some(&object.log) } else { object.logs.get(*name) };
            let lines =
                logs::with_times(lines.map_or(&[], Vec::as_slice), object.retries.as_ref(), self.present)?;
            let container = format!("{}/{}/{name}", place.namespace, place.name);
            let logs = &mut lock(&self.backend.answers).logs;
            logs.remove(&container);
            if pods::has_started(object.state) {
                logs.insert(container, Log { lines, has_restarted: object.state == State::Crashing });
            }
        }
        Ok(())
    }

    fn create_event(&mut self, place: &Place, about: &Value, index: usize, event: &Event) -> Result<()> {
        let namespace = if place.namespace.is_empty() { "default" } else { &place.namespace };
        let first = event.first.as_ref().unwrap_or(&event.last);
        let fields = json!({
            "involvedObject": {
                "apiVersion": about["apiVersion"], "kind": about["kind"], "namespace": place.namespace,
                "name": place.name, "uid": about.meta("uid"),
            },
            "type": event.r#type.as_deref().unwrap_or("Warning"),
            "reason": event.reason,
            "message": event.message,
            "source": { "component": event.from },
            "firstTimestamp": self.present.ago(first)?,
            "lastTimestamp": self.present.ago(&event.last)?,
            "count": event.count.unwrap_or(1),
        });
        let created = self.create(&Object {
            object: format!("Event {namespace}/{}.{:.8}{index}", place.name, about.meta("uid")),
            by: event.from.clone(),
            created: Some(first.clone()),
            fields: fields.as_object().cloned().unwrap_or_default(),
            ..Object::default()
        })?;
        self.backdate(&created)
    }

    /// Deletes the object if its file says so.
    pub fn delete(&self, Created { place, object, .. }: &Created) -> Result<()> {
        if object.gone {
            return self.etcd.remove(&place.key);
        }
        if object.deleted.is_none() {
            return Ok(());
        }
        let policy = object.cascade.as_deref().unwrap_or("Background");
        let options = json!({ "apiVersion": "v1", "kind": "DeleteOptions", "propagationPolicy": policy });
        // The API server would remove a finished pod at once. In a cluster, the pod finishes after its deletion.
        let set_phase = |phase: &str| {
            self.etcd.edit(&place.key, |pod| {
                pod["status"]["phase"] = json!(phase);
                Ok(())
            })
        };
        let is_finished = matches!(object.state, State::Succeeded | State::Failed);
        if is_finished && object.finalizers.is_empty() {
            set_phase("Running")?;
            self.api.delete_with(&place.path(), &options)?;
            set_phase(if object.state == State::Failed { "Failed" } else { "Succeeded" })?;
        } else {
            self.api.delete_with(&place.path(), &options)?;
        }
        let stays = self.api.get(&place.path())?.is_some();
        ensure(stays, || format!("{} has gone at once; give it a finalizer, or write `gone`", object.object))
    }

    /// Moves the object's times into the past.
    pub fn backdate(&self, created: &Created) -> Result<()> {
        let Created { place, object, is_new, writes } = created;
        self.etcd.edit(&place.key, |stored| {
            let metadata = &mut stored["metadata"];
            if *is_new || object.created.is_some() {
                metadata["creationTimestamp"] = json!(self.present.ago(age(object))?);
            }
            if let Some(deleted) = &object.deleted {
                let grace_s = metadata["deletionGracePeriodSeconds"].as_i64().unwrap_or_default();
                metadata["deletionTimestamp"] =
                    json!(self.present.seconds_ago(times::seconds(deleted)? - grace_s)?);
            }
            for entry in metadata.get_mut("managedFields").and_then(Value::as_array_mut).into_iter().flatten()
            {
                let is_status = entry["subresource"] == "status";
                let write = writes.iter().rfind(|write| entry["manager"] == write.0 && write.1 == is_status);
                match write {
                    Some((_, _, ago)) => entry["time"] = json!(self.present.ago(ago)?),
                    None if *is_new => entry["time"] = json!(self.present.ago(age(object))?),
                    None => {}
                }
            }
            self.adjust(stored, created)
        })
    }

    /// Makes the changes that the API server refuses. It must find nodes and endpoints on the loopback address.
    fn adjust(&self, stored: &mut Value, Created { place, object, .. }: &Created) -> Result<()> {
        let (port, fields) = (self.backend.port, Value::Object(object.fields.clone()));
        match place.resource.resource.as_str() {
            "nodes" if place.resource.group.is_empty() => {
                stored["spec"]["taints"] = self.expand(&fields["spec"]["taints"])?;
                stored["status"]["addresses"] = json!([{ "type": "InternalIP", "address": "127.0.0.1" }]);
                stored["status"]["daemonEndpoints"] = json!({ "kubeletEndpoint": { "Port": port } });
            }
            "endpointslices" => {
                stored["endpoints"] = self.expand(&fields["endpoints"])?;
                for endpoint in stored["endpoints"].as_array_mut().into_iter().flatten() {
                    endpoint["addresses"] = json!(["127.0.0.1"]);
                }
                for entry in stored["ports"].as_array_mut().into_iter().flatten() {
                    entry["port"] = json!(port);
                }
            }
            "namespaces" if fields["spec"]["finalizers"].is_array() => {
                stored["spec"] = fields["spec"].clone();
            }
            "customresourcedefinitions" => {
                for condition in stored["status"]["conditions"].as_array_mut().into_iter().flatten() {
                    let deleted = object.deleted.as_deref().filter(|_| condition["type"] == "Terminating");
                    condition["lastTransitionTime"] =
                        json!(self.present.ago(deleted.unwrap_or(age(object)))?);
                }
            }
            _ => {}
        }
        Ok(())
    }

    /// Replaces `$(ago …)` and `$(uid …)` in all strings.
    fn expand(&self, value: &Value) -> Result<Value> {
        match value {
            Value::String(text) => self.expand_text(text).map(Value::String),
            Value::Array(elements) => elements.iter().map(|element| self.expand(element)).collect(),
            Value::Object(fields) => fields
                .iter()
                .map(|(key, value)| match (key.as_str(), self.expand(value)?) {
                    ("renewTime" | "acquireTime" | "eventTime", Value::String(time)) => {
                        Ok((key.clone(), json!(times::with_microseconds(&time))))
                    }
                    (_, value) => Ok((key.clone(), value)),
                })
                .collect(),
            other => Ok(other.clone()),
        }
    }

    fn expand_text(&self, text: &str) -> Result<String> {
        let Some((before, rest)) = text.split_once("$(") else { return Ok(text.into()) };
        let Some((call, after)) = rest.split_once(')') else { return Ok(text.into()) };
        let value = match call.split_once(' ') {
            Some(("ago", duration)) => self.present.ago(duration)?,
            Some(("uid", object)) => {
                let uid = self.uids.get(&self.locate(object)?.key).cloned();
                uid.ok_or_else(|| Failure::new(format!("{object} must come earlier in the file")))?
            }
            _ => format!("$({call})"),
        };
        Ok(format!("{before}{value}{}", self.expand_text(after)?))
    }
}

/// How long ago an object was created.
fn age(object: &Object) -> &str {
    object.created.as_deref().unwrap_or("30d")
}

/// Adds the fields that the API server requires and that do not matter to a report.
fn add_defaults(manifest: &mut Value, object: &Object, place: &Place) {
    match (place.resource.group.as_str(), place.resource.kind.as_str()) {
        ("", "Pod") => {
            pods::complete_spec(&mut manifest["spec"]);
            if manifest["spec"]["nodeName"].is_null() && object.state != State::Unschedulable {
                manifest["spec"]["nodeName"] = json!("worker-1");
            }
        }
        ("apps", "Deployment" | "ReplicaSet" | "StatefulSet" | "DaemonSet") => {
            let spec = &mut manifest["spec"];
            if spec["selector"].is_null() {
                spec["selector"] = json!({ "matchLabels": { "app": place.name } });
            }
            if spec["template"]["metadata"]["labels"].is_null() {
                spec["template"]["metadata"]["labels"] = spec["selector"]["matchLabels"].clone();
            }
            pods::complete_spec(&mut spec["template"]["spec"]);
        }
        ("batch", "Job") => {
            let spec = &mut manifest["spec"]["template"]["spec"];
            pods::complete_spec(spec);
            if spec["restartPolicy"].is_null() {
                spec["restartPolicy"] = json!("Never");
            }
        }
        // The endpoints are added with the loopback address; see `Builder::adjust`.
        ("discovery.k8s.io", "EndpointSlice") => manifest["endpoints"] = json!([]),
        _ => {}
    }
}
