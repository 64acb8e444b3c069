//! The TTL-after-finished controller (T1 to T5): deletes objects some time after they have finished.
//!
//! This module calls such objects *jobs*, whatever their kind. Its parts are plain data structures without I/O:
//!
//! - A [`Profile`] describes for one kind when an object has finished, and where its finish time and its TTL are
//!   stored. Two profiles are built in, for Jobs of `batch/v1` and of Volcano. [`Profile::new`] creates others from a
//!   [`ProfileSpec`]. [`Profile::paths`] returns the fields to read, and [`Profile::verdict`] is a pure
//!   function that decides.
//! - The [`Engine`] contains the waiting jobs of one profile. The caller passes watch events to it.
//!   [`Engine::next_due_ms`] returns when the next job is due, so one timer is sufficient for all jobs.
//!   [`Engine::take_due`] returns the jobs that are due.
//! - An [`Attempt`] reads a due job again, decides again, and deletes the job with the UID and the resourceVersion of
//!   that read. If the TTL is raised in the meantime, the job stays (T2). The [`Outcome`] goes back to the engine.
//! - A [`Report`] is a warning for the user about one object. The engine suppresses duplicates.
//!
//! Times are Unix milliseconds of the wall clock, because finish times are wall-clock times. The clock may jump. Due
//! times then stay the same, and back-offs do not get longer.
//!
//! A watch event never leads to a deletion without another read. So neither a stale watch nor a server that was
//! restored from a backup can cause a wrong deletion. In the worst case, a job is read once more than necessary.
//!
//! ```
//! use std::sync::Arc;
//! use gc_core::api::{ApiResource, Field, MetaRef, ObjectFields};
//! use gc_core::ttl::{Attempt, Engine, Limits, Outcome, Profile};
//! use gc_core::{Reply, Request, Step};
//! use serde_json::json;
//!
//! let profile = Arc::new(Profile::batch_job());
//! assert_eq!(profile.paths(), [["status", "conditions"], ["spec", "ttlSecondsAfterFinished"]]);
//! let mut engine = Engine::new(profile.clone(), Limits::default());
//!
//! // A watch shows a job that has finished at 12:00:00, with a TTL of ten seconds.
//! let conditions = json!([{"type": "Complete", "status": "True", "lastTransitionTime": "2026-01-01T12:00:00Z"}]);
//! let fields = [Field::Value(conditions), Field::Value(json!(10))];
//! let meta = MetaRef { namespace: "ns", name: "pi", uid: "u-1", resource_version: "7", fields: &fields, ..MetaRef::default() };
//! let noon_ms = 1_767_268_800_000;
//! let mut reports = Vec::new();
//! engine.observe(noon_ms, &meta, &mut reports);
//! assert_eq!(engine.next_due_ms(), Some(noon_ms + 10_000));
//!
//! // Ten seconds later it is due. The attempt reads it again and deletes it.
//! let now_ms = noon_ms + 10_000;
//! let mut due = Vec::new();
//! engine.take_due(now_ms, 100, &mut due);
//! let jobs = ApiResource {
//!     group: "batch".into(), version: "v1".into(), resource: "jobs".into(), kind: "Job".into(), namespaced: true,
//!     ..ApiResource::default()
//! };
//! let mut attempt = Attempt::new(profile, Arc::new(jobs), due[0].clone());
//! let Step::Call(Request::Read(target)) = attempt.step(now_ms, None) else { panic!() };
//! assert_eq!(target.to_string(), "jobs.batch ns/pi");
//! let read = Reply::Fields(ObjectFields { meta: meta.to_owned(), values: fields.to_vec(), server_time_ms: None });
//! let Step::Call(Request::Delete { resource_version, .. }) = attempt.step(now_ms, Some(read)) else { panic!() };
//! assert_eq!(resource_version, "7");
//! let Step::Done(outcome) = attempt.step(now_ms + 20, Some(Reply::Deleted)) else { panic!() };
//! assert_eq!(outcome, Outcome::Deleted { due_ms: now_ms, lateness_ms: 20 });
//! engine.finish(now_ms + 20, &due[0], &outcome, &mut reports);
//! assert!(reports.is_empty());
//! ```

mod attempt;
mod engine;
mod profile;
mod report;
mod schedule;
mod spec;
mod verdict;

pub use attempt::{Attempt, Gone, Outcome};
pub use engine::{Engine, Job, Limits, Stage};
pub use profile::Profile;
pub use report::{Reason, Report};
pub use spec::{DefaultSpec, FinishedSpec, ProfileSpec, SecondsSpec, TtlSpec, parse_path};
pub use verdict::{End, Finished, Verdict};
