//! A workload that may be a controller.

use gc_api::ObjectId;

/// It does not give out its [`ObjectId`], which each step that changes a workload needs.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Candidate {
    pub(crate) resemblance: Resemblance,
    workload: ObjectId,
}

/// Why a workload is a candidate. A greater value says more.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Resemblance {
    Name,
    NameAndRights,
    Role,
    /// It is the controller too, and nothing shows which copy serves the object.
    Copy,
}

impl Candidate {
    pub(crate) fn new(resemblance: Resemblance, workload: ObjectId) -> Candidate {
        Candidate { resemblance, workload }
    }

    pub(crate) fn type_and_name(&self) -> String {
        self.workload.reference().type_and_name()
    }

    pub(crate) fn namespace(&self) -> &str {
        &self.workload.namespace
    }
}
