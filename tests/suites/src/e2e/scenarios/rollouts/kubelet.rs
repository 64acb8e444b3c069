//! A stand-in for the scheduler and the kubelets. It starts and stops pods when a case lets it, and runs nothing.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, Weak};
use std::thread;
use std::time::{Duration, Instant};

use serde_json::{Value, json};

use super::case::{CRASHING, UNPULLABLE};
use super::observed::image;
use crate::support::api::Api;
use crate::support::failure::Result;
use crate::support::json::ValueExt;
use crate::support::kinds;
use crate::support::threads::{self, lock};

const ROUND: Duration = Duration::from_millis(150);
const SLOW_STOP: Duration = Duration::from_secs(3);

/// How the pods of one namespace behave.
#[derive(Default)]
struct Rules {
    starts_left: usize,
    stops_slowly: bool,
}

type Namespaces = Mutex<BTreeMap<String, Rules>>;

/// Its thread ends when it is dropped.
pub struct Kubelet(Arc<Namespaces>);

impl Kubelet {
    pub fn start(api: Api) -> Result<Kubelet> {
        let kubelet = Kubelet(Arc::default());
        let namespaces = Arc::downgrade(&kubelet.0);
        threads::spawn("kubelet", move || run(&api, &namespaces))?;
        Ok(kubelet)
    }

    /// From now on, at most `count` more pods start in the namespace. No start is in flight when this returns.
    pub fn allow_starts(&self, namespace: &str, count: usize) {
        lock(&self.0).entry(namespace.into()).or_default().starts_left = count;
    }

    pub fn stop_slowly(&self, namespace: &str, is_slow: bool) {
        lock(&self.0).entry(namespace.into()).or_default().stops_slowly = is_slow;
    }

    /// Whether the kubelet has yet to do something to this pod.
    pub fn is_busy_with(&self, pod: &Value) -> bool {
        let namespaces = lock(&self.0);
        let may_start = namespaces.get(pod.meta("namespace")).is_some_and(|rules| rules.starts_left > 0);
        is_terminating(pod) || pod["spec"]["nodeName"].is_null() || may_start && waits_for_start(pod)
    }
}

pub fn is_terminating(object: &Value) -> bool {
    !object.meta("deletionTimestamp").is_empty()
}

fn waits_for_start(pod: &Value) -> bool {
    pod["status"]["phase"] == "Pending" && image(pod) != UNPULLABLE
}

fn run(api: &Api, namespaces: &Weak<Namespaces>) {
    let mut stopping_since = BTreeMap::new();
    while let Some(namespaces) = namespaces.upgrade() {
        // A request fails if its pod has changed meanwhile. The next round repeats it.
        for pod in api.list(&kinds::pod().path("", "")).unwrap_or_default() {
            let mut namespaces = lock(&namespaces);
            let rules = namespaces.entry(pod.meta("namespace").into()).or_default();
            if is_terminating(&pod) {
                let since = stopping_since.entry(pod.meta("uid").to_owned()).or_insert_with(Instant::now);
                if !rules.stops_slowly || since.elapsed() >= SLOW_STOP {
                    remove(api, &pod).ok();
                }
            } else if pod["spec"]["nodeName"].is_null() {
                bind(api, &pod).ok();
            } else if waits_for_start(&pod) && rules.starts_left > 0 && start(api, &pod).is_ok() {
                rules.starts_left -= 1;
            }
        }
        thread::sleep(ROUND);
    }
}

fn path(pod: &Value) -> String {
    kinds::pod().path(pod.meta("namespace"), pod.meta("name"))
}

fn remove(api: &Api, pod: &Value) -> Result<bool> {
    let options = json!({"gracePeriodSeconds": 0, "preconditions": {"uid": pod.meta("uid")}});
    api.delete_with(&path(pod), &options)
}

/// The pod of a DaemonSet names its node in an affinity.
fn bind(api: &Api, pod: &Value) -> Result<Value> {
    let terms = &pod["spec"]["affinity"]["nodeAffinity"]["requiredDuringSchedulingIgnoredDuringExecution"];
    let node = terms["nodeSelectorTerms"][0]["matchFields"][0]["values"][0].as_str().unwrap_or("node-0");
    let metadata = json!({"name": pod.meta("name"), "uid": pod.meta("uid")});
    api.create(&(path(pod) + "/binding"), &json!({"metadata": metadata, "target": {"name": node}}))
}

fn start(api: &Api, pod: &Value) -> Result<()> {
    let is_ready = if image(pod) == CRASHING { "False" } else { "True" };
    let status = json!({"phase": "Running", "conditions": [{"type": "Ready", "status": is_ready}]});
    let metadata = json!({"resourceVersion": pod.meta("resourceVersion")});
    api.patch_existing(&(path(pod) + "/status"), &json!({"metadata": metadata, "status": status}))
}
