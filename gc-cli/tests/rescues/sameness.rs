//! After the exit status 0, the objects equal those that were deleted, and the pods have the images that they had.
//! The same holds after the status 2 for a rollback, except that the workload has its earlier image.

use std::collections::BTreeSet;
use std::sync::Arc;

use gc_api::ObjectExt;
use gc_api::json::Json;
use gc_tests::sim::ApiServer;
use serde_json::{Value, json};

use super::api::{CLAIM, DAEMON_SET, DATABASE, DEPLOYMENT, Kind, POD, SECRET, SET};
use super::coverage::Situation;
use super::rollouts::{Rollout, history, image, pods_of, template};
use super::user::User;
use super::world::World;

const KINDS: [Kind; 6] = [CLAIM, DAEMON_SET, DATABASE, DEPLOYMENT, SECRET, SET];
const ROTATED: &str = "cm90YXRlZA==";

/// What the accident deletes.
#[derive(Default)]
pub struct Deleted {
    /// Each object as it was when its deletion began.
    objects: Vec<(Kind, Arc<Value>)>,
    images: Vec<String>,
    history: BTreeSet<String>,
}

impl Deleted {
    pub fn new(server: &ApiServer) -> Deleted {
        let mut objects = Vec::new();
        for kind in KINDS {
            objects.extend(kind.list(server).into_iter().map(|object| (kind, object)));
        }
        Deleted { objects, images: images(server), history: history(server) }
    }

    /// Expects the workload with this name on the image that it had before its rollout.
    fn roll_back(&mut self, name: &str) {
        for (kind, object) in &mut self.objects {
            if [SET.name, DAEMON_SET.name].contains(&kind.name) && object.name() == name {
                Arc::make_mut(object)["spec"]["template"] = template(name, "15");
            }
        }
        for image in &mut self.images {
            *image = image.replace(&format!("{name}:broken"), &format!("{name}:15"));
        }
        self.images.sort();
    }

    /// Follows the changes of the objects that are still intact.
    pub fn update(&mut self, server: &ApiServer) {
        for (kind, object) in &mut self.objects {
            let live = kind.get(server, object.name());
            if let Some(live) = live.filter(|live| live.uid() == object.uid() && !live.is_terminating()) {
                *object = live;
            }
        }
    }
}

/// A Secret, and a custom resource with a finalizer, for which `delete` has a stage of its own.
pub fn install_secret(server: &mut ApiServer) {
    SECRET.create(server, "password", json!({"data": {"password": "Zmlyc3Q="}}));
    DATABASE.create(server, "cache", json!({"metadata": {"finalizers": ["unknown.example/flush"]}}));
}

/// The password is rotated while that stage waits.
pub fn rotate_secret(server: &mut ApiServer) {
    if DATABASE.get(server, "cache").is_some_and(|cache| cache.is_terminating()) {
        if SECRET.get(server, "password").is_some() {
            SECRET.patch(server, "password", &json!({"data": {"password": ROTATED}}));
        }
        DATABASE.remove(server, "cache");
    }
}

/// A replica of `db` has its own disk, so its image comes with its name.
fn images(server: &ApiServer) -> Vec<String> {
    let mut images =
        Vec::from_iter(pods_of(server, "db").iter().map(|pod| format!("{} {}", pod.name(), image(pod))));
    for app in ["web", "agent"] {
        images.extend(pods_of(server, app).iter().map(|pod| image(pod).to_owned()));
    }
    images.sort();
    images
}

/// Leaves out what gc-cli/decide/gc-restore/RULES.md says that a restore changes.
fn comparable(object: &Value) -> Value {
    let mut annotations = object["metadata"]["annotations"].as_object().cloned().unwrap_or_default();
    // A claim keeps the marks of the rescue for as long as that lasts.
    annotations.retain(|key, _| object.kind() != CLAIM.name || !key.starts_with("kubectl-gc/"));
    let mut labels = object["metadata"]["labels"].as_object().cloned().unwrap_or_default();
    // The colleague who causes conflicts writes this one.
    labels.remove("n");
    let owners = Vec::from_iter(object.owners().iter().map(|owner| [&owner["kind"], &owner["name"]]));
    json!({
        "labels": labels, "annotations": annotations, "owners": owners,
        "spec": object["spec"], "data": object["data"],
    })
}

/// The names of the workloads that were rolled back. Empty if the output also has another reason for the status 2.
fn only_rollbacks(output: &Value) -> Vec<String> {
    let mut names = Vec::new();
    for entry in ["objects", "existing", "skipped"].into_iter().flat_map(|list| output.items(list)) {
        for warning in entry.items("remarks").iter().filter(|remark| remark["warning"] == true) {
            if warning["reason"] != "RolledBack" {
                return Vec::new();
            }
            names.push(entry.text("name").to_owned());
        }
    }
    if output.items("notIncluded").is_empty() { names } else { Vec::new() }
}

impl World {
    fn judge_objects(&mut self, server: &ApiServer) {
        for (kind, deleted) in &self.deleted.objects {
            let expected = comparable(deleted);
            let found = kind.get(server, deleted.name()).map(|live| comparable(&live)).unwrap_or_default();
            if found != expected {
                let name = deleted.name();
                self.check
                    .violations
                    .push(format!("NotSame: {}/{name} was {expected}, is {found}", kind.name));
            }
            if deleted["data"]["password"] == ROTATED {
                self.check.reached.insert(Situation::SameAfterRotation);
            }
        }
    }

    fn judge_images(&mut self, server: &ApiServer, when: &str) {
        let mut found = images(server);
        let mut expected = self.deleted.images.clone();
        // The controller gives a new Deployment all its replicas before the old ReplicaSet is back.
        if self.setup.rollouts.is_some_and(|rollouts| rollouts.web == Rollout::Stalled) {
            for images in [&mut found, &mut expected] {
                images.dedup_by(|next, image| next == image && image == "web:broken");
            }
        }
        if found != expected {
            self.check
                .violations
                .push(format!("OtherImages: {when}, {found:?} run in place of {expected:?}"));
        }
    }
}

impl User {
    /// Call this after the first rescue.
    pub fn judge_sameness(&self) {
        let rolled_back = if self.shell.status == 2 { only_rollbacks(&self.output) } else { Vec::new() };
        let is_promised = (self.shell.status == 0 || !rolled_back.is_empty())
            && self.shell.with(|world, _| !world.check.has_reinstalled && !world.check.has_deleted_again);
        if !is_promised {
            return;
        }
        self.shell.with(|world, server| {
            for name in &rolled_back {
                world.deleted.roll_back(name);
            }
            world.requests_until_ready = 0;
            world.settle(server);
            world.judge_objects(server);
            if history(server) != world.deleted.history {
                world.check.violations.push(format!("HistoryLost: {:?} is left", history(server)));
            }
            world.judge_images(server, "after the rescue");
            let Some(rollouts) = world.setup.rollouts else { return };
            pods_of(server, "web").iter().for_each(|pod| POD.remove(server, pod.name()));
            // With another strategy, Kubernetes updates a replica that restarts.
            if rollouts.db == Rollout::Held {
                world.check.reached.insert(Situation::SameBelowPartition);
                pods_of(server, "db").iter().for_each(|pod| POD.remove(server, pod.name()));
            }
            world.settle(server);
            world.judge_images(server, "after a restart");
        });
    }
}
