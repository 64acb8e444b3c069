//! Repeats a diagnosis with facts that are slow to get, if its first pass has shown that they matter.

use gc_core::cascades::{HeldCascade, HeldWithData};
use gc_why::{Answer, Diagnosis, Facts, Question, Subject};

use super::deleted_workloads::deleted_workloads;
use super::diagnose;
use crate::cluster::ClusterView;
use crate::cluster::connection::Connection;
use crate::cluster::daemon::Daemon;
use crate::output::failure::Failure;
use crate::output::report::Report;

/// Like [`diagnose`], but also asks gc-daemon if its Lease is full, and searches the past for a missing controller.
pub(crate) fn diagnose_fully(
    cluster: &mut ClusterView,
    connection: &Connection,
    facts: &mut Facts,
    subjects: &[Subject],
    out: &mut Report<'_>,
) -> Result<Vec<Diagnosis>, Failure> {
    facts.record_daemon_lease(connection.daemon_place());
    let diagnoses = diagnose(cluster, facts, subjects, out)?;
    let mut has_news = facts.has_full_lease();
    if has_news {
        facts.record_daemon_holds(all_holds(cluster, connection, subjects, out));
    }
    if let Some(since_s) = facts.seeks_workloads_since_s() {
        let workloads = deleted_workloads(cluster, connection, since_s, out.style);
        has_news |= !workloads.is_empty();
        facts.record(Question::DeletedWorkloads, Answer::Objects(workloads));
    }
    if has_news { diagnose(cluster, facts, subjects, out) } else { Ok(diagnoses) }
}

/// The holds, including those for which the Lease has no room. Warns if some can still be missing.
fn all_holds(
    cluster: &ClusterView,
    connection: &Connection,
    subjects: &[Subject],
    out: &mut Report<'_>,
) -> Vec<HeldWithData> {
    let named = match &cluster.daemon {
        Some(daemon) => daemon.holds().ok(),
        None => cluster.gaps.tolerate(|| Daemon::reach_quietly(cluster, connection)?.holds().ok()),
    };
    let named = named.filter(|named| !named.is_dry_run).unwrap_or_default();
    let mut is_complete = 0 < named.count && named.count == named.items.len();
    let mut holds: Vec<HeldWithData> = named.items.into_iter().map(|(_, hold)| hold).collect();
    if let [Subject::Terminating(namespace)] = subjects {
        // Each hold takes several lines.
        holds.retain(|hold| hold.cascade.concerns(namespace));
        is_complete &= holds.len() <= HeldCascade::SAVED_MAX;
        holds.truncate(HeldCascade::SAVED_MAX);
    }
    if !is_complete {
        out.warn(
            "gc-daemon holds so many deletions that this answer can lack some; see kubectl gc held".into(),
        );
    }
    holds
}
