//! Expands a workload of an operator into what Kubernetes' controllers make of it.

use std::collections::BTreeMap;
use std::hash::{DefaultHasher, Hash, Hasher};

use serde_json::{Value, json};

use super::files::{Operator, State, Workload, merge};

const CONTROLLERS: &str = "kube-controller-manager";

/// A workload with its defaults.
pub struct Pods<'o> {
    pub name: &'o str,
    pub namespace: &'o str,
    pub workload: &'o Workload,
    operator: &'o Operator,
    kind: &'o str,
    /// How long the pods have been in their state.
    since: &'o str,
}

impl<'o> Pods<'o> {
    pub fn new(operator: &'o Operator, name: &'o str, workload: &'o Workload) -> Pods<'o> {
        let namespace = workload.namespace.as_deref().unwrap_or(&operator.namespace);
        let kind = workload.kind.as_deref().unwrap_or("Deployment");
        let since = operator.uninstalled.as_deref().or(workload.since.as_deref()).unwrap_or("1d");
        Pods { name, namespace, workload, operator, kind, since }
    }

    pub fn account(&self) -> &str {
        self.workload.service_account.as_deref().unwrap_or(self.name)
    }

    fn replicas(&self) -> usize {
        let is_stopped = matches!(self.workload.state, State::ScaledToZero | State::Gone);
        if is_stopped || self.operator.uninstalled.is_some() {
            0
        } else {
            self.workload.replicas.unwrap_or(1)
        }
    }

    fn is_ready(&self) -> bool {
        self.replicas() > 0 && self.workload.state == State::Running
    }

    fn selector(&self) -> BTreeMap<String, String> {
        let mut labels = self.workload.labels.clone();
        if labels.is_empty() {
            labels.insert("app.kubernetes.io/name".into(), self.name.into());
        }
        labels
    }

    fn replica_set_name(&self) -> String {
        format!("{}-{}", self.name, suffix(self.name, 10))
    }

    fn pod_name(&self, index: usize) -> String {
        let suffix = suffix((self.name, index), 5);
        match self.kind {
            "StatefulSet" => format!("{}-{index}", self.name),
            "DaemonSet" => format!("{}-{suffix}", self.name),
            _ => format!("{:.58}{suffix}", self.replica_set_name() + "-"),
        }
    }

    fn pod_spec(&self) -> Value {
        let Workload { image, container, args, env, sidecars, .. } = self.workload;
        let env: Value = env.iter().map(|(name, value)| json!({ "name": name, "value": value })).collect();
        let main = json!({ "name": container.as_deref().unwrap_or(self.name), "image": image, "args": args, "env": env });
        let sidecars = sidecars.iter().map(|(name, image)| json!({ "name": name, "image": image }));
        json!({ "serviceAccountName": self.account(), "containers": sidecars.chain([main]).collect::<Value>() })
    }

    /// The Deployment, StatefulSet or DaemonSet, and its dependents.
    pub fn workload(&self) -> Vec<Value> {
        let Pods { name, namespace, workload, kind, since, .. } = *self;
        if workload.state == State::Gone {
            return Vec::new();
        }
        let labels: BTreeMap<_, _> =
            self.operator.labels.clone().into_iter().chain(self.selector()).collect();
        let template = json!({ "metadata": { "labels": labels }, "spec": self.pod_spec() });
        let mut spec = json!({ "selector": { "matchLabels": self.selector() }, "template": template });
        if kind != "DaemonSet" {
            spec["replicas"] = json!(self.replicas());
        }
        let describe = |kind: &str, object: &str| json!({ "object": object, "labels": labels, "spec": spec, "controller": CONTROLLERS, "written": since, "status": self.status(kind) });
        let mut owner = format!("{kind} {namespace}/{name}");
        let mut objects = vec![describe(kind, &owner)];
        objects[0]["owners"] = json!(workload.owners);
        if kind == "Deployment" {
            let replica_set = format!("ReplicaSet {namespace}/{}", self.replica_set_name());
            objects.push(describe("ReplicaSet", &replica_set));
            merge(&mut objects[1], &json!({ "by": CONTROLLERS, "owners": [owner] }));
            owner = replica_set;
        }
        objects.extend((0..self.replicas()).map(|index| {
            json!({
                "object": format!("Pod {namespace}/{}", self.pod_name(index)), "by": CONTROLLERS, "owners": [owner],
                "labels": labels, "created": since, "spec": self.pod_spec(),
                "state": workload.state, "message": workload.message,
                // Only the leader works.
                "log": if index == 0 { &workload.log[..] } else { &[] }, "logs": workload.logs, "retries": workload.retries,
            })
        }));
        objects
    }

    fn status(&self, kind: &str) -> Value {
        let (all, ready) = (self.replicas(), if self.is_ready() { self.replicas() } else { 0 });
        if kind == "DaemonSet" {
            return json!({
                "observedGeneration": 1, "desiredNumberScheduled": all, "currentNumberScheduled": all,
                "numberMisscheduled": 0, "numberReady": ready, "numberAvailable": ready,
            });
        }
        let mut status = json!({ "observedGeneration": 1, "replicas": all, "readyReplicas": ready, "availableReplicas": ready });
        if kind == "Deployment" {
            let (is_available, reason) = if ready == all {
                ("True", "MinimumReplicasAvailable")
            } else {
                ("False", "MinimumReplicasUnavailable")
            };
            let time = format!("$(ago {})", self.since);
            status["conditions"] = json!([{ "type": "Available", "status": is_available, "reason": reason, "lastTransitionTime": time }]);
        }
        status
    }

    /// The namespace and the name of the Lease.
    pub fn lease_name(&self) -> Option<(&str, &str)> {
        self.workload.lease.as_deref().map(|lease| lease.split_once('/').unwrap_or((self.namespace, lease)))
    }

    pub fn lease(&self) -> Vec<Value> {
        let Some((namespace, name)) = self.lease_name() else { return Vec::new() };
        let holder = self.workload.holder.as_deref().unwrap_or("$(pod)_5b0e7c1a-93d4-4f6e-8a27-c41d9e60b3f8");
        let is_renewed =
            self.replicas() > 0 && matches!(self.workload.state, State::Running | State::NotReady);
        let renewed = if is_renewed { "0s" } else { self.since };
        let spec = json!({
            "holderIdentity": holder.replace("$(pod)", &self.pod_name(0)), "leaseDurationSeconds": 15,
            "acquireTime": format!("$(ago {})", if is_renewed { self.since } else { "30d" }),
            "renewTime": format!("$(ago {renewed})"),
        });
        let program = self.workload.program.as_ref().or(self.workload.container.as_ref());
        let by = program.map_or(self.name, String::as_str);
        vec![json!({ "object": format!("Lease {namespace}/{name}"), "by": by, "spec": spec })]
    }

    /// The Service and its EndpointSlice.
    pub fn service(&self) -> Vec<Value> {
        let (Some(name), namespace) = (&self.workload.service, self.namespace) else { return Vec::new() };
        let (service, ports) =
            (format!("Service {namespace}/{name}"), json!([{ "name": "https", "port": 443 }]));
        let has_address = self.workload.state != State::Unschedulable;
        let endpoints = (0..self.replicas()).filter(|_| has_address).map(|index| {
            let pod = json!({ "kind": "Pod", "namespace": namespace, "name": self.pod_name(index) });
            json!({ "conditions": { "ready": self.is_ready() }, "targetRef": pod })
        });
        let slice = json!({
            "object": format!("EndpointSlice {namespace}/{name}-{}", suffix(name, 5)), "by": CONTROLLERS,
            "owners": [service], "labels": { "kubernetes.io/service-name": name },
            "addressType": "IPv4", "ports": ports, "endpoints": endpoints.collect::<Value>(),
        });
        vec![json!({ "object": service, "spec": { "selector": self.selector(), "ports": ports } }), slice]
    }
}

/// A suffix like those that Kubernetes generates, but the same in each run.
fn suffix(seed: impl Hash, length: usize) -> String {
    const ALPHABET: &[u8] = b"bcdfghjklmnpqrstvwxz2456789";
    let mut hasher = DefaultHasher::new();
    seed.hash(&mut hasher);
    let digits = std::iter::successors(Some(hasher.finish()), |rest| Some(rest / ALPHABET.len() as u64));
    digits.take(length).map(|rest| char::from(ALPHABET[(rest % ALPHABET.len() as u64) as usize])).collect()
}
