//! Runs the diagnoses of gc-why, and gathers the facts that they ask for.

mod candidates;
mod collected;
mod deleted_workloads;
mod gather;
mod holders;
mod losses;
mod requests;
mod second_pass;
mod updates;

use gc_api::ObjectId;
use gc_why::{Controller, Diagnosis, Facts, Subject, find_controller};
pub(crate) use gc_why_client::object_id;

pub(crate) use self::collected::{Cascade, collected};
pub(crate) use self::gather::{gather, new_facts};
pub(crate) use self::second_pass::diagnose_fully;
use crate::args::Format;
use crate::cluster::{ClusterView, Gap};
use crate::output::failure::Failure;
use crate::output::report::Report;

/// Diagnoses all subjects together, so that they share their requests. The results have the order of `subjects`.
pub(crate) fn diagnose(
    cluster: &mut ClusterView,
    facts: &mut Facts,
    subjects: &[Subject],
    out: &Report<'_>,
) -> Result<Vec<Diagnosis>, Failure> {
    let is_wide = out.style.is_wide;
    let diagnose = |facts: &Facts| subjects.iter().map(|it| gc_why::diagnose(facts, it, is_wide)).collect();
    let (diagnoses, gaps) =
        gather::gather_all(cluster, facts, is_wide || out.format != Format::Text, diagnose);
    cluster.gaps.extend(gaps.forbidden.into_iter().map(Gap::Forbidden));
    gaps.failure.map_or(Ok(diagnoses), Err)
}

/// Finds the controller of each pair of a finalizer and an object that has it.
pub(crate) fn controllers(
    cluster: &mut ClusterView,
    facts: &mut Facts,
    pairs: &[(&str, ObjectId)],
) -> Vec<Controller> {
    gather(cluster, facts, |facts| {
        pairs.iter().map(|(finalizer, id)| find_controller(facts, finalizer, id)).collect()
    })
}
