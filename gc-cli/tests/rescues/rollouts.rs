//! The rollouts of the StatefulSet `db`, the Deployment `web` and the DaemonSet `agent`. Their controllers act like those
//! of Kubernetes 1.37, with the pod management `Parallel`.

use std::collections::BTreeSet;
use std::sync::Arc;

use gc_api::ObjectExt;
use gc_api::json::Json;
use gc_tests::sim::ApiServer;
use serde_json::{Value, json};

use super::api::{DAEMON_SET, DEPLOYMENT, Kind, POD, REPLICA_SET, REVISION, SET};

const HASH: &str = "controller-revision-hash";
const TEMPLATE_GENERATION: &str = "deprecated.daemonset.template.generation";
/// A pod with this tag never gets ready.
const BROKEN: &str = "broken";
const NODES: usize = 2;

/// Where a workload stands at the time of the accident.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Rollout {
    Done,
    /// By a partition or a pause. A DaemonSet has neither, and is done.
    Held,
    /// The first new pod does not get ready.
    Stalled,
    /// The strategy is `OnDelete`. A Deployment is paused without a change.
    Manual,
}

#[derive(Clone, Copy, Debug)]
pub struct Rollouts {
    pub db: Rollout,
    pub web: Rollout,
    pub agent: Rollout,
}

pub fn template(name: &str, tag: &str) -> Value {
    let containers = json!([{"name": name, "image": format!("{name}:{tag}")}]);
    json!({"metadata": {"labels": {"app": name}}, "spec": {"containers": containers}})
}

/// Of a pod, or of a template.
pub fn image(pod: &Value) -> &str {
    pod["spec"]["containers"][0]["image"].as_str().unwrap_or_default()
}

/// The templates of a workload differ only in their image, so that stands for the hash.
fn revision_of(template: &Value) -> String {
    image(template).replace(':', "-")
}

/// The pods with this label `app` that are not terminating.
pub fn pods_of(server: &ApiServer, app: &str) -> Vec<Arc<Value>> {
    let mut pods = POD.list(server);
    pods.retain(|pod| pod.label("app") == Some(app) && !pod.is_terminating());
    pods
}

fn is_broken(pod: &Value) -> bool {
    image(pod).ends_with(BROKEN)
}

fn is_ready(pod: &Value) -> bool {
    pod.condition("Ready")["status"] == "True"
}

pub fn run_kubelet(server: &mut ApiServer) {
    let status = json!({"phase": "Running", "conditions": [{"type": "Ready", "status": "True"}]});
    for pod in POD.list(server).iter().filter(|pod| !is_ready(pod) && !is_broken(pod)) {
        POD.set_status(server, pod.name(), &status);
    }
}

/// The images to which `kubectl rollout undo` can go, and the present ones.
pub fn history(server: &ApiServer) -> BTreeSet<String> {
    let revisions = [REVISION.list(server), REPLICA_SET.list(server)].concat();
    let owned = revisions.iter().filter(|revision| revision.controller().is_some());
    owned.map(|revision| revision.name().to_owned()).collect()
}

pub fn controlled_by(owner: &Value) -> Value {
    json!([{"apiVersion": owner["apiVersion"], "kind": owner["kind"], "name": owner.name(), "uid": owner.uid(), "controller": true}])
}

impl Rollouts {
    pub fn install(server: &mut ApiServer) {
        DEPLOYMENT.create(server, "web", json!({"spec": {"replicas": 2, "template": template("web", "15")}}));
        let metadata = json!({"annotations": {TEMPLATE_GENERATION: "1"}});
        let spec = json!({"template": template("agent", "15")});
        DAEMON_SET.create(server, "agent", json!({"metadata": metadata, "spec": spec}));
    }

    /// Gives the running workloads their next image.
    pub fn begin(self, server: &mut ApiServer, replicas: usize) {
        let next = |name, rollout| template(name, if rollout == Rollout::Stalled { BROKEN } else { "16" });
        let on_delete = json!({"type": "OnDelete", "rollingUpdate": null});

        let mut spec = json!({"template": next("db", self.db)});
        match self.db {
            Rollout::Held => spec["updateStrategy"] = json!({"rollingUpdate": {"partition": replicas - 1}}),
            Rollout::Manual => spec["updateStrategy"] = on_delete.clone(),
            Rollout::Done | Rollout::Stalled => {}
        }
        SET.patch(server, "db", &json!({ "spec": spec }));

        let spec = match self.web {
            Rollout::Held => json!({"paused": true, "template": next("web", self.web)}),
            Rollout::Manual => json!({"paused": true}),
            Rollout::Done | Rollout::Stalled => json!({"template": next("web", self.web)}),
        };
        DEPLOYMENT.patch(server, "web", &json!({ "spec": spec }));

        let mut spec = json!({"template": next("agent", self.agent)});
        if self.agent == Rollout::Manual {
            spec["updateStrategy"] = on_delete;
        }
        DAEMON_SET.patch(server, "agent", &json!({ "spec": spec }));
    }
}

/// All but the creation of the pods of `db`, which [`replica`] describes.
pub fn run_controllers(server: &mut ApiServer) {
    let running =
        |server: &ApiServer, kind: Kind, name| kind.get(server, name).filter(|it| !it.is_terminating());
    if let Some(set) = running(server, SET, "db") {
        sync_stateful_set(server, &set);
    }
    if let Some(deployment) = running(server, DEPLOYMENT, "web") {
        sync_deployment(server, &deployment);
    }
    for set in REPLICA_SET.list(server).iter().filter(|set| !set.is_terminating()) {
        sync_replica_set(server, set);
    }
    if let Some(set) = running(server, DAEMON_SET, "agent") {
        sync_daemon_set(server, &set);
    }
    collect_garbage(server);
}

fn collect_garbage(server: &mut ApiServer) {
    let owners = [SET, DEPLOYMENT, REPLICA_SET, DAEMON_SET].map(|kind| kind.list(server)).concat();
    for kind in [REVISION, REPLICA_SET, POD] {
        for object in kind.list(server).iter().filter(|object| !object.is_terminating()) {
            if object.controller().is_some_and(|owner| owners.iter().all(|it| owner["uid"] != it.uid())) {
                kind.delete(server, object.name());
            }
        }
    }
}

fn adopt(server: &mut ApiServer, owner: &Value, kind: Kind, objects: &[Arc<Value>]) {
    for orphan in objects.iter().filter(|object| object.owners().is_empty()) {
        kind.patch(server, orphan.name(), &json!({"metadata": {"ownerReferences": controlled_by(owner)}}));
    }
}

/// Returns the name of the ControllerRevision with the template of `set`, which gets the highest number.
fn sync_revisions(server: &mut ApiServer, set: &Value) -> String {
    let template = &set["spec"]["template"];
    let name = revision_of(template);
    let mut revisions = REVISION.list(server);
    revisions.retain(|revision| revision.name().starts_with(set.name()));
    adopt(server, set, REVISION, &revisions);
    let others = revisions.iter().filter(|revision| revision.name() != name);
    let number = others.map(|revision| revision.number("revision")).max().unwrap_or(0) + 1;
    match REVISION.get(server, &name) {
        Some(revision) if revision.number("revision") >= number => {}
        Some(_) => REVISION.patch(server, &name, &json!({"revision": number})),
        None => {
            let mut data = json!({"spec": {"template": template}});
            data["spec"]["template"]["$patch"] = "replace".into();
            let metadata = json!({"ownerReferences": controlled_by(set), "labels": {HASH: name}});
            REVISION.create(server, &name, json!({"metadata": metadata, "data": data, "revision": number}));
        }
    }
    name
}

/// A rolling update replaces all `outdated` pods that are not ready, or else the last one if all `pods` are.
fn roll(server: &mut ApiServer, pods: &[Arc<Value>], outdated: &[&Arc<Value>]) {
    for pod in outdated.iter().filter(|pod| !is_ready(pod)) {
        POD.delete(server, pod.name());
    }
    if let Some(pod) = outdated.last().filter(|_| pods.iter().all(|pod| is_ready(pod))) {
        POD.delete(server, pod.name());
    }
}

fn sync_stateful_set(server: &mut ApiServer, set: &Value) {
    let update = sync_revisions(server, set);
    let pods = pods_of(server, "db");
    adopt(server, set, POD, &pods);

    let is_rolling = set["spec"]["updateStrategy"]["type"] == "RollingUpdate";
    let updated = pods.iter().filter(|pod| pod.label(HASH) == Some(&update)).count();
    let ready = pods.iter().filter(|pod| is_ready(pod)).count();
    let is_complete = is_rolling && set["spec"]["replicas"] == updated && ready == updated;
    let mut current = set.text("status.currentRevision");
    if is_complete || current.is_empty() || REVISION.get(server, current).is_none() {
        current = &update;
    }
    let status = json!({
        "currentRevision": current, "updateRevision": update, "replicas": pods.len(), "updatedReplicas": updated,
        "readyReplicas": ready, "observedGeneration": set["metadata"]["generation"],
    });
    SET.set_status(server, "db", &status);

    if is_rolling && set["spec"]["replicas"] == pods.len() {
        let outdated = pods.iter().skip(partition(set)).filter(|pod| pod.label(HASH) != Some(&update));
        roll(server, &pods, &Vec::from_iter(outdated));
    }
}

fn partition(set: &Value) -> usize {
    set["spec"]["updateStrategy"]["rollingUpdate"]["partition"].as_u64().unwrap_or(0) as usize
}

/// The pod that a StatefulSet makes now, without its volumes. Empty if the application has no template.
pub fn replica(server: &ApiServer, application: &Value, ordinal: usize) -> Value {
    let mut pod = application["spec"]["template"].clone();
    if pod.is_null() {
        return json!({});
    }
    let current = REVISION.get(server, application.text("status.currentRevision"));
    if let Some(current) = current.filter(|_| ordinal < partition(application)) {
        let template = &current["data"]["spec"]["template"];
        pod = json!({"metadata": template["metadata"], "spec": template["spec"]});
    }
    pod["metadata"]["labels"][HASH] = revision_of(&pod).into();
    pod
}

fn sync_deployment(server: &mut ApiServer, deployment: &Value) {
    let sets = REPLICA_SET.list(server);
    adopt(server, deployment, REPLICA_SET, &sets);
    if deployment["spec"]["paused"] == true {
        return;
    }
    let mut template = deployment["spec"]["template"].clone();
    let newest = revision_of(&template);
    template["metadata"]["labels"]["pod-template-hash"] = newest.as_str().into();
    let old = Vec::from_iter(sets.iter().filter(|set| set.name() != newest && set["spec"]["replicas"] != 0));
    let is_stalled = !old.is_empty() && is_broken(&template);
    if REPLICA_SET.get(server, &newest).is_none() {
        let annotations = json!({"deployment.kubernetes.io/revision": (sets.len() + 1).to_string()});
        let metadata = json!({"ownerReferences": controlled_by(deployment), "annotations": annotations});
        let replicas = if is_stalled { json!(1) } else { deployment["spec"]["replicas"].clone() };
        let spec = json!({"replicas": replicas, "template": template});
        REPLICA_SET.create(server, &newest, json!({"metadata": metadata, "spec": spec}));
    }
    if !is_stalled {
        for set in old {
            REPLICA_SET.patch(server, set.name(), &json!({"spec": {"replicas": 0}}));
        }
    }
}

fn sync_replica_set(server: &mut ApiServer, set: &Value) {
    let mut pods = pods_of(server, "web");
    pods.retain(|pod| pod.controller().is_some_and(|owner| owner["uid"] == set.uid()));
    let replicas = set["spec"]["replicas"].as_u64().unwrap() as usize;
    for pod in pods.iter().skip(replicas) {
        POD.delete(server, pod.name());
    }
    if pods.len() < replicas {
        create_pod(server, set, set["spec"]["template"].clone());
    }
}

fn sync_daemon_set(server: &mut ApiServer, set: &Value) {
    let update = sync_revisions(server, set);
    // In a real cluster, the API server counts the templates.
    if !["", &update].contains(&set.text("status.revision")) {
        let count = set.annotation(TEMPLATE_GENERATION).unwrap().parse::<u32>().unwrap() + 1;
        DAEMON_SET.patch(
            server,
            "agent",
            &json!({"metadata": {"annotations": {TEMPLATE_GENERATION: count.to_string()}}}),
        );
    }
    let pods = pods_of(server, "agent");
    adopt(server, set, POD, &pods);
    let outdated = Vec::from_iter(pods.iter().filter(|pod| pod.label(HASH) != Some(&update)));
    let status = json!({
        "desiredNumberScheduled": NODES, "currentNumberScheduled": pods.len(), "revision": update,
        "updatedNumberScheduled": pods.len() - outdated.len(), "observedGeneration": set["metadata"]["generation"],
        "numberAvailable": pods.iter().filter(|pod| is_ready(pod)).count(),
    });
    DAEMON_SET.set_status(server, "agent", &status);
    if pods.len() < NODES {
        let mut pod = set["spec"]["template"].clone();
        pod["metadata"]["labels"][HASH] = update.into();
        create_pod(server, set, pod);
    } else if set["spec"]["updateStrategy"]["type"] != "OnDelete" {
        roll(server, &pods, &outdated);
    }
}

fn create_pod(server: &mut ApiServer, owner: &Value, mut pod: Value) {
    pod["metadata"]["ownerReferences"] = controlled_by(owner);
    let name = format!("{}-{}", owner.name(), server.resource_version());
    POD.create(server, &name, pod);
}
