//! Turns findings into sentences. Nothing here decides anything.

mod disks;
mod holds;
mod objects;
mod owners;
mod policy;
pub(crate) mod reason;
pub(crate) mod remark;
mod skips;
mod snapshots;
mod status;
mod waits;

use gc_api::and_more;

use crate::decide::findings::Finding;
use crate::disks::mixed::MixedDisks;
use crate::key::{CLAIM, Key};
use crate::options::Options;
use crate::wording::remark::Remark;

/// How many fields or objects a message names.
const SHOWN_MAX: usize = 12;

impl Finding {
    pub(crate) fn remark(&self, options: &Options) -> Remark {
        match self {
            Finding::Skip(skip) => skips::skip(skip, options),
            Finding::Owner(finding) => owners::owner(finding),
            Finding::InTemplate(finding, path) => {
                owners::owner(finding).reworded(|text| format!("{text} ({path})"))
            }
            Finding::Deployer(finding) => owners::deployer(finding),
            Finding::Disk(finding) => disks::disk(finding, options),
            Finding::Policy(finding) => policy::policy(finding, options),
            Finding::Status(finding) => status::status(finding, options),
            Finding::Objection(objection) => holds::objection(objection),
            Finding::Hold(finding) => holds::hold(finding),
            Finding::Object(finding) => objects::object(finding),
            Finding::Wait(wait) => waits::wait(wait, options),
            Finding::Failure(failure) => waits::failure(failure, options),
        }
    }
}

impl MixedDisks {
    /// How a sentence names the application.
    pub fn name(&self) -> String {
        application_name(&self.application)
    }
}

fn application_name(application: &Key) -> String {
    if application.kind() == CLAIM {
        format!("the application of {}", application.name)
    } else {
        application.to_string()
    }
}

fn list(names: &[impl ToString]) -> String {
    let (shown, hidden) = names.split_at(names.len().min(SHOWN_MAX));
    and_more(Vec::from_iter(shown.iter().map(ToString::to_string)).join(", "), hidden.len())
}
