//! Records and replays the decisions of the TTL controllers and the namespace controller, which do not use the graph.

use std::sync::Arc;
use std::time::Duration;

use gc_api::{ApiResource, Field, ObjectMeta, Reply, Request, Step};
use gc_core::ttl::{self, Job, Profile};
use gc_graph::Uid;
use gc_namespaces::{self as namespaces, Termination};
use serde::{Deserialize, Serialize};

use super::{Replay, describe_reply};

/// The input of a decision of the TTL controller or the namespace controller, as a recording stores it.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
#[allow(missing_docs, reason = "the fields are the parameters of the named functions")]
pub enum ControllerInput {
    /// [`Profile::verdict`] for a job from a list or a watch event.
    JobObserved { profile: Arc<Profile>, meta: ObjectMeta, fields: Vec<Field> },
    /// [`ttl::Attempt::step`]. The first step has no reply.
    JobStep { profile: Arc<Profile>, resource: Arc<ApiResource>, job: Job, now_ms: i64, reply: Option<Reply> },
    /// The first [`Termination::step`] of an attempt.
    NamespaceStart { uid: Uid, now: Duration, termination: Termination },
    /// A later [`Termination::step`].
    NamespaceStep { uid: Uid, now: Duration, reply: namespaces::Reply },
}

impl From<ttl::Input> for ControllerInput {
    fn from(input: ttl::Input) -> ControllerInput {
        match input {
            ttl::Input::Observed { profile, meta, fields } => {
                ControllerInput::JobObserved { profile, meta, fields }
            }
            ttl::Input::Step { profile, resource, job, now_ms, reply } => {
                ControllerInput::JobStep { profile, resource, job, now_ms, reply }
            }
        }
    }
}

impl From<namespaces::Input> for ControllerInput {
    fn from(input: namespaces::Input) -> ControllerInput {
        match input {
            namespaces::Input::Start { uid, now, termination } => {
                ControllerInput::NamespaceStart { uid, now, termination }
            }
            namespaces::Input::Step { uid, now, reply } => ControllerInput::NamespaceStep { uid, now, reply },
        }
    }
}

impl Replay {
    pub(super) fn repeat_controller(&mut self, input: ControllerInput, recorded: &str) {
        let replayed = match input {
            ControllerInput::JobObserved { profile, meta, fields } => meta.lend(&fields, |meta| {
                if self.select(meta) {
                    self.tell(&format!(
                        "a watch shows {} {}/{}: {recorded}",
                        profile.name(),
                        meta.namespace,
                        meta.name
                    ));
                }
                Some(profile.verdict(meta).to_string())
            }),
            ControllerInput::JobStep { profile, resource, job, now_ms, reply } => {
                self.tell_job_step(&profile, &job, reply.as_ref(), recorded);
                let attempt = match reply {
                    None => Some(ttl::Attempt::new(profile, resource, job)),
                    Some(_) => self.jobs.remove(&job),
                };
                attempt.map(|attempt| self.repeat_job(attempt, now_ms, reply))
            }
            ControllerInput::NamespaceStart { uid, now, termination } => {
                Some(self.repeat_namespace(uid, termination, now, None))
            }
            ControllerInput::NamespaceStep { uid, now, reply } => {
                let termination = self.terminations.remove(&uid);
                termination.map(|it| self.repeat_namespace(uid, it, now, Some(reply)))
            }
        };
        self.decisions += 1;
        match replayed {
            None => self.unknown += 1,
            Some(replayed) if replayed == recorded => {}
            Some(replayed) => {
                self.differences += 1;
                self.tell(&format!("DIFFERENT: recorded: {recorded}; replayed: {replayed}"));
            }
        }
    }

    fn repeat_job(&mut self, mut attempt: ttl::Attempt, now_ms: i64, reply: Option<Reply>) -> String {
        let step = attempt.step(now_ms, reply);
        if let Step::Call(_) = step {
            self.jobs.insert(attempt.job().clone(), attempt);
        }
        step.to_string()
    }

    fn tell_job_step(&mut self, profile: &Profile, job: &Job, reply: Option<&Reply>, decision: &str) {
        if !self.is_subject(&job.uid, &job.namespace, &job.name) {
            return;
        }
        self.tell(&match reply {
            None => format!("gc-daemon checks the TTL of {} {job}", profile.name()),
            Some(Reply::Fields(read)) => {
                format!("  answer: {}", read.meta.lend(&read.values, |it| profile.verdict(it)))
            }
            Some(reply) => format!("  answer: {}", describe_reply(reply)),
        });
        self.tell(&format!("  {decision}"));
    }

    fn repeat_namespace(
        &mut self,
        uid: Uid,
        mut termination: Termination,
        now: Duration,
        reply: Option<namespaces::Reply>,
    ) -> String {
        let name = termination.name().to_owned();
        if let Some(namespaces::Reply::Deleted(replies)) = &reply {
            for (request, reply) in replies {
                if let Request::Delete { target, uid, .. } | Request::Patch { target, uid, .. } = request
                    && self.is_subject(uid, &target.namespace, &target.name)
                {
                    self.tell(&format!("its namespace {name} is being deleted: {request}"));
                    self.tell(&format!("  answer: {}", describe_reply(reply)));
                }
            }
        }
        let step = termination.step(now, reply);
        if self.is_subject(&uid, "", &name) {
            self.tell(&format!("namespace {name}: {step}"));
        }
        if !matches!(step, namespaces::Step::Done(_)) {
            self.terminations.insert(uid, termination);
        }
        step.to_string()
    }
}
