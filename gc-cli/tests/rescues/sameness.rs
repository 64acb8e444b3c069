//! After the exit status 0, the objects equal those that were deleted, and the pods have the images that they had.

use std::collections::BTreeSet;
use std::sync::Arc;

use gc_api::ObjectExt;
use gc_tests::sim::ApiServer;
use serde_json::{Value, json};

use super::api::{CLAIM, DAEMON_SET, DATABASE, DEPLOYMENT, Kind, POD, SECRET, SET};
use super::coverage::Situation;
use super::rollouts::{Rollout, history, image, pods_of};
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

/// Leaves out what docs/dev/corner-cases.md says that a restore changes.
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
        let is_promised = self.shell.status == 0
            && self.shell.with(|world, _| !world.check.has_reinstalled && !world.check.has_deleted_again);
        if !is_promised {
            return;
        }
        self.shell.with(|world, server| {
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
