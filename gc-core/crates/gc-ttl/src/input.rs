//! The inputs of decisions as plain data, for those who observe the controller.

use std::sync::Arc;

use gc_api::{ApiResource, Field, ObjectMeta, Reply};

use crate::job::Job;
use crate::profile::Profile;

/// Everything that one decision depends on.
#[derive(Clone, Debug)]
#[allow(missing_docs, reason = "the fields are the parameters of the named functions")]
pub enum Input {
    /// [`Profile::verdict`] for a job from a list or a watch event.
    Observed { profile: Arc<Profile>, meta: ObjectMeta, fields: Vec<Field> },
    /// [`Attempt::step`](crate::Attempt::step). The first step has no reply.
    Step { profile: Arc<Profile>, resource: Arc<ApiResource>, job: Job, now_ms: i64, reply: Option<Reply> },
}
