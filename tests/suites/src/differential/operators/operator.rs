//! An operator for one namespace. Like a real one, it compares its cache with what it wants, and writes the difference.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use gc_client::{Method, ObjectMeta};
use serde_json::{Value, json};

use super::cache::View;
use crate::support::api::Api;
use crate::support::failure::{Result, ensure};
use crate::support::{kinds, workloads};

pub const FINALIZER: &str = "operator.example/cleanup";
/// How long an object takes to stop. It is longer than [`JOB_TIME`] and the start of the Job by a slow operator.
const STOP_TIME: Duration = Duration::from_millis(2_500);
/// How long a cleanup Job must exist to succeed. The rig runs no pods.
const JOB_TIME: Duration = Duration::from_secs(1);
/// How long an operator with [`Habit::NoticesLate`] takes to notice that `owner` is gone.
const NOTICE_TIME: Duration = Duration::from_secs(1);
/// How long an operator looks after the dependents of a terminating `owner`. Without an end, a fast operator would keep
/// the owner for ever with either collector.
const PERSISTENCE: Duration = Duration::from_secs(3);

/// Something that an operator does.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Habit {
    /// Removes the finalizer of this object, [`STOP_TIME`] after its deletion.
    Releases(&'static str),
    /// Keeps the finalizer of a deleted `owner` until a Job, which `owner` owns, has succeeded.
    RunsCleanupJob { blocks: bool },
    /// Creates `child` again, also for an `owner` that is being deleted.
    Recreates,
    /// Creates an object with a new name if `owner` owns none.
    Replaces,
    /// Adds `owner` to the owners of `child`.
    PutsReferenceBack,
    /// Changes the reference of `child`, but keeps its UID.
    Rewrites { kind: &'static str, name: &'static str },
    /// Changes this object in each round, while it is terminating and has the operator's finalizer.
    WritesStatus(&'static str),
    /// Goes on for [`NOTICE_TIME`] when `owner` is gone, as with a stale cache.
    NoticesLate,
}

pub struct Operator<'a> {
    api: &'a Api,
    namespace: &'a str,
    habits: &'a [Habit],
    /// The UID of `owner`, and when the cache last had it.
    owner: Option<(String, Instant)>,
    /// When the operator began to wait for an object, by UID.
    waits: BTreeMap<String, Instant>,
    /// The number of write requests, including those that the server has refused.
    pub writes: u64,
    /// The number of objects that it has created.
    pub created: u64,
}

impl<'a> Operator<'a> {
    pub fn new(api: &'a Api, namespace: &'a str, habits: &'a [Habit]) -> Operator<'a> {
        Operator { api, namespace, habits, owner: None, waits: BTreeMap::new(), writes: 0, created: 0 }
    }

    /// One round.
    pub fn reconcile(&mut self, view: &View) -> Result<()> {
        let lag = if self.habits.contains(&Habit::NoticesLate) { NOTICE_TIME } else { Duration::ZERO };
        match view.objects.get("owner") {
            Some(owner) => self.owner = Some((owner.uid.clone(), Instant::now())),
            None => _ = self.owner.take_if(|(_, seen_at)| lag <= seen_at.elapsed()),
        }
        for habit in self.habits {
            self.follow(*habit, view)?;
        }
        Ok(())
    }

    fn follow(&mut self, habit: Habit, view: &View) -> Result<()> {
        match habit {
            Habit::Releases(name) => match finalizing(view, name) {
                Some(object) if self.has_waited(object, STOP_TIME) => self.release(object),
                _ => Ok(()),
            },
            Habit::RunsCleanupJob { blocks } => self.clean_up(view, blocks),
            Habit::WritesStatus(name) if finalizing(view, name).is_some() => {
                self.patch(name, &json!({ "annotations": { "status": self.writes.to_string() } }))
            }
            _ => self.keep_child(habit, view),
        }
    }

    /// Follows the habits that need `owner`.
    fn keep_child(&mut self, habit: Habit, view: &View) -> Result<()> {
        let Some((uid, _)) = self.owner.clone() else { return Ok(()) };
        let terminating = view.objects.get("owner").filter(|it| it.being_deleted);
        if terminating.is_some_and(|owner| self.has_waited(owner, PERSISTENCE)) {
            self.owner = None;
            return Ok(());
        }
        let mut reference = kinds::owner_reference(&kinds::config_map(), "owner", &uid, true);
        let is_owned = |object: &ObjectMeta| object.owner_references.iter().any(|it| it.uid == uid);
        match (habit, view.objects.get("child")) {
            (Habit::Recreates, None) => self.create("child", &reference),
            (Habit::Replaces, _) if !view.objects.values().any(is_owned) => {
                self.create(&format!("child-{}", view.objects.len()), &reference)
            }
            (Habit::PutsReferenceBack, Some(child)) if !is_owned(child) => {
                self.patch("child", &json!({ "ownerReferences": [reference] }))
            }
            (Habit::Rewrites { kind, name }, Some(child))
                if child.owner_references.iter().any(|it| it.kind != kind || it.name != name) =>
            {
                reference["kind"] = json!(kind);
                reference["name"] = json!(name);
                self.patch("child", &json!({ "ownerReferences": [reference] }))
            }
            _ => Ok(()),
        }
    }

    fn clean_up(&mut self, view: &View, blocks: bool) -> Result<()> {
        let Some(owner) = finalizing(view, "owner") else { return Ok(()) };
        match view.objects.get("cleanup") {
            Some(job) if self.has_waited(job, JOB_TIME) => self.release(owner),
            Some(_) => Ok(()),
            None => {
                let reference = kinds::owner_reference(&kinds::config_map(), "owner", &owner.uid, blocks);
                let job = json!({
                    "metadata": { "name": "cleanup", "ownerReferences": [reference] },
                    "spec": { "template": workloads::pod_body("", &Value::Null) },
                });
                self.send(Method::POST, &kinds::job().path(self.namespace, ""), &job)
            }
        }
    }

    fn has_waited(&mut self, object: &ObjectMeta, time: Duration) -> bool {
        time <= self.waits.entry(object.uid.clone()).or_insert_with(Instant::now).elapsed()
    }

    fn release(&mut self, object: &ObjectMeta) -> Result<()> {
        self.patch(&object.name, &json!({ "$deleteFromPrimitiveList/finalizers": [FINALIZER] }))
    }

    fn create(&mut self, name: &str, owner: &Value) -> Result<()> {
        let object = json!({ "metadata": { "name": name, "ownerReferences": [owner] } });
        self.send(Method::POST, &kinds::config_map().path(self.namespace, ""), &object)
    }

    fn patch(&mut self, name: &str, metadata: &Value) -> Result<()> {
        let path = kinds::config_map().path(self.namespace, name);
        self.send(Method::PATCH, &path, &json!({ "metadata": metadata }))
    }

    fn send(&mut self, method: Method, path: &str, body: &Value) -> Result<()> {
        self.writes += 1;
        let format = if method == Method::PATCH {
            "application/strategic-merge-patch+json"
        } else {
            "application/json"
        };
        let response =
            self.api.send(method, path, "application/json", format, body.to_string().as_bytes())?;
        self.created += u64::from(response.code == 201);
        // The cache is always a little behind, so an object can be gone or exist already.
        ensure(matches!(response.code, 200 | 201 | 404 | 409), || {
            format!("{path}: {}", String::from_utf8_lossy(&response.body))
        })
    }
}

/// The object with this name, if it is terminating and waits for the operator.
fn finalizing<'v>(view: &'v View, name: &str) -> Option<&'v ObjectMeta> {
    view.objects.get(name).filter(|it| it.being_deleted && it.has_finalizer(FINALIZER))
}
