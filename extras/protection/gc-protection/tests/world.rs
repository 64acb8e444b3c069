//! Runs an attempt against objects in memory, and describes its steps.

use std::time::Duration;

use gc_api::{Field, Malformed, ObjectFields, ObjectMeta, Reply, Request, WatchEvent};
use gc_protection::{Answer, Attempt, Change, Controller, FieldPaths, Key, Outcome, Step, Tracker};
use serde_json::{Value, json};

pub const CLAIM_FINALIZER: &str = "kubernetes.io/pvc-protection";
pub const VOLUME_FINALIZER: &str = "kubernetes.io/pv-protection";
/// A field with this value is too large for the client.
pub const TOO_LARGE: &str = "too large";

#[derive(Clone)]
pub struct Object {
    resource: &'static str,
    pub meta: ObjectMeta,
    body: Value,
}

/// An object whose UID is its name with the prefix `uid-`. If it is namespaced, it is in `shop`.
pub fn object(resource: &'static str, name: &str, body: Value) -> Object {
    let namespace = if ["nodes", "persistentvolumes"].contains(&resource) { "" } else { "shop" };
    let (name, namespace, uid) = (name.into(), namespace.into(), format!("uid-{name}"));
    let meta = ObjectMeta { name, namespace, uid, resource_version: "7".into(), ..ObjectMeta::default() };
    Object { resource, meta, body }
}

pub fn claim(name: &str) -> Object {
    object("persistentvolumeclaims", name, json!({})).finalizer(CLAIM_FINALIZER)
}

pub fn node(name: &str) -> Object {
    object("nodes", name, json!({}))
}

pub fn pod(name: &str, node: Option<&str>, volumes: &Value) -> Object {
    object("pods", name, json!({ "spec": { "nodeName": node, "volumes": volumes } }))
}

impl Object {
    pub fn finalizer(mut self, finalizer: &str) -> Object {
        self.meta.finalizers.push(finalizer.into());
        self
    }

    pub fn deleted(mut self, grace_period_seconds: u32) -> Object {
        self.meta.being_deleted = true;
        self.body["metadata"] = json!({ "deletionGracePeriodSeconds": grace_period_seconds });
        self
    }

    pub fn phase(mut self, phase: &str) -> Object {
        self.body["status"] = json!({ "phase": phase });
        self
    }

    pub fn malformed(mut self) -> Object {
        self.meta.malformed = Some(Malformed::TooLarge);
        self
    }

    fn fields(&self, paths: FieldPaths) -> Vec<Field> {
        let field = |path: &&[&str]| match path.iter().fold(&self.body, |value, key| &value[key]) {
            Value::Null => Field::Absent,
            value if value == TOO_LARGE => Field::TooLarge,
            value => Field::Value(value.clone()),
        };
        paths.iter().map(field).collect()
    }
}

pub struct World {
    controller: Controller,
    objects: Vec<Object>,
    pub tracker: Tracker,
    /// Replaces the answers to the steps whose descriptions begin with this text.
    pub fault: Option<(&'static str, Answer)>,
    /// How many seconds these steps take.
    pub delay: (&'static str, u64),
    pub requests: Vec<Request>,
}

impl World {
    /// The watch of blockers is up to date.
    pub fn new(controller: Controller, objects: &[Object]) -> World {
        let mut tracker = Tracker::new(controller);
        for blocker in objects.iter().filter(|it| it.resource == controller.blocker_resource().resource) {
            blocker.meta.lend(&[], |meta| tracker.observe_blocker(&WatchEvent::Listed(*meta)));
        }
        tracker.observe_blocker(&WatchEvent::ListDone("7".into()));
        World {
            controller,
            objects: objects.to_vec(),
            tracker,
            fault: None,
            delay: ("", 0),
            requests: Vec::new(),
        }
    }

    /// Runs an attempt, and returns one line for each step. Writes succeed, but change nothing.
    pub fn run(&mut self, key: &Key) -> String {
        let (mut attempt, mut answer, mut now) = (Attempt::new(self.controller, key), None, Duration::ZERO);
        let mut lines = String::new();
        loop {
            let step = attempt.step(now, &self.tracker, answer);
            let line = describe(&step);
            lines += &format!("{line}\n");
            let Some(normal) = self.answer(step, &mut attempt) else { return lines };
            let fault = self.fault.as_ref().filter(|(start, _)| line.starts_with(start));
            answer = Some(fault.map_or(normal, |(_, answer)| answer.clone()));
            now += Duration::from_secs(if line.starts_with(self.delay.0) { self.delay.1 } else { 0 });
        }
    }

    fn answer(&mut self, step: Step, attempt: &mut Attempt) -> Option<Answer> {
        Some(match step {
            Step::Read(target, paths) => {
                let is_it =
                    |it: &&Object| it.resource == target.resource.resource && it.meta.name == target.name;
                Answer::Reply(match self.objects.iter().find(is_it) {
                    None => Reply::NotFound { proof: true },
                    Some(object) if paths.is_empty() => object.meta.clone().into(),
                    Some(object) => {
                        let (meta, values) = (object.meta.clone(), object.fields(paths));
                        Reply::Fields(ObjectFields { meta, values, server_time_ms: None })
                    }
                })
            }
            Step::List(resource, _, paths) => {
                for object in self.objects.iter().filter(|it| it.resource == resource.resource) {
                    object.meta.lend(&object.fields(paths), |meta| attempt.add_listed(meta));
                }
                Answer::Listed(Ok(()))
            }
            Step::Write(write) => {
                self.requests.push(write.request);
                let is_delete = write.change == Change::EndGracePeriod;
                Answer::Reply(if is_delete { Reply::Deleted } else { Reply::Object(ObjectMeta::default()) })
            }
            Step::Done(_) => return None,
        })
    }
}

fn describe(step: &Step) -> String {
    match step {
        Step::Read(target, _) => format!("read {target}"),
        Step::List(resource, namespace, _) => format!("list {resource} in {namespace}"),
        Step::Write(write) => {
            let verb = match write.change {
                Change::AddFinalizer(_) => "protect",
                Change::RemoveFinalizer(_) => "release",
                Change::EndGracePeriod => "end",
            };
            format!("{verb} {}: {}", write.request.target().name, write.reason)
        }
        Step::Done(Outcome::Retry(reason)) => format!("retry: {reason}"),
        Step::Done(Outcome::Finished(waits)) => {
            let waits = waits.iter().map(|wait| format!("; {} stays: {}", wait.object, wait.reason));
            format!("finished{}", waits.collect::<String>())
        }
    }
}

/// Replies that do not show whether an object exists.
pub fn inconclusive_replies() -> [Answer; 4] {
    let busy = Reply::TooManyRequests { retry_after: Duration::ZERO, message: "busy".into() };
    [Reply::NotFound { proof: false }, Reply::Refused("403".into()), Reply::Failed("timeout".into()), busy]
        .map(Answer::Reply)
}
