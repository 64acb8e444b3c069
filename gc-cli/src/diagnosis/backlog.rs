//! Completes a diagnosis with the holds for which gc-daemon's Lease has no room.

use gc_core::cascades::{HeldCascade, HeldWithData};
use gc_why::{Diagnosis, Facts, Subject};

use super::diagnose;
use crate::cluster::ClusterView;
use crate::cluster::connection::Connection;
use crate::cluster::daemon::Daemon;
use crate::output::failure::Failure;
use crate::output::report::Report;

/// Like [`diagnose`]. If the Lease is full, asks gc-daemon too, and warns if holds can still be missing.
pub(crate) fn diagnose_with_backlog(
    cluster: &mut ClusterView,
    connection: &Connection,
    facts: &mut Facts,
    subjects: &[Subject],
    out: &mut Report<'_>,
) -> Result<Vec<Diagnosis>, Failure> {
    facts.record_daemon_lease(connection.daemon_place());
    let diagnoses = diagnose(cluster, facts, subjects, out)?;
    if !facts.has_full_lease() {
        return Ok(diagnoses);
    }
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
    facts.record_daemon_holds(holds);
    diagnose(cluster, facts, subjects, out)
}
