//! The result of a comparison, as `/status` has it in JSON.

use std::collections::BTreeMap;

use serde::Serialize;

use crate::deletions::Policies;

/// What a dry run has observed so far.
#[derive(Clone, Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Verdict {
    pub(crate) conclusion: Conclusion,
    /// For how long the dry run has checked objects.
    pub(crate) seconds: u64,
    pub(crate) would_have_deleted: usize,
    pub(crate) gone: usize,
    pub(crate) terminating: usize,
    /// The objects that gc-daemon would have deleted and nobody else has, the oldest first.
    pub(crate) still_there: Objects,
    /// What the deletion of the garbage in `still_there` would take along; empty if nothing.
    pub(crate) taken_along: String,
    /// The objects that others have deleted after their owners, and that gc-daemon would have left.
    pub(crate) would_have_left: Objects,
    pub(crate) owners_by_policy: Policies,
    /// The objects of `would_have_deleted`, by resource.
    pub(crate) resources: BTreeMap<String, usize>,
    /// What the conclusion does not cover, however long the dry run goes on.
    pub(crate) not_compared: Vec<String>,
    /// Why the verdict may be incomplete.
    pub(crate) gaps: Vec<String>,
}

/// Whether others have deleted the same objects as gc-daemon would have.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub enum Conclusion {
    /// They have.
    Agrees,
    /// They have, as far as the dry run could compare. It could not compare some resources or deletions.
    AgreesInPart,
    /// They have left garbage, or have deleted an object that gc-daemon would have left.
    Differs,
    /// No difference is certain, and the dry run has not seen enough to rule one out.
    Inconclusive,
}

/// A number of objects, and the first of them.
#[derive(Clone, Debug, Serialize)]
pub(crate) struct Objects {
    pub count: usize,
    pub items: Vec<Object>,
}

#[derive(Clone, Debug, Serialize)]
pub(crate) struct Object {
    pub name: String,
    pub since: String,
    pub message: String,
}

impl Verdict {
    /// Whether others have deleted the same objects as gc-daemon would have.
    pub fn conclusion(&self) -> Conclusion {
        self.conclusion
    }
}
