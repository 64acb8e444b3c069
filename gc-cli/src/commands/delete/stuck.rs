//! Asks `why` about the objects that a stage waits for.

use std::collections::BTreeSet;

use gc_api::Target;
use gc_graph::Uid;
use gc_why::{Diagnosis, Subject};

use super::object::Object;
use crate::cluster::ClusterView;
use crate::cluster::connection::Connection;
use crate::diagnosis;
use crate::output::failure::Failure;
use crate::output::report::Report;

/// How many objects are read to find terminating ones.
const READS_MAX: usize = 50;
/// How many objects are diagnosed. Objects of one kind usually wait for the same reason.
const SUBJECTS_MAX: usize = 3;

/// Diagnoses one object of each of the first few kinds. Discards the inventory.
pub(super) fn diagnose(
    cluster: &mut ClusterView,
    connection: &Connection,
    objects: &[Object],
    out: &mut Report<'_>,
) -> Result<Vec<Diagnosis>, Failure> {
    cluster.forget();
    let targets: Vec<Target> = objects.iter().take(READS_MAX).map(|it| it.target.clone()).collect();
    cluster.read_each(&targets);
    let node = |uid: &Uid| cluster.inventory.graph().get(uid).filter(|it| !it.is_virtual());
    let mut existing: Vec<_> = objects.iter().filter_map(|it| Some((it, node(&it.uid)?))).collect();
    // A dependent that is not terminating yet only waits for its owner.
    if existing.iter().any(|(_, node)| node.is_being_deleted()) {
        existing.retain(|(_, node)| node.is_being_deleted());
    }
    existing.sort_by_key(|(_, node)| (node.kind(), node.namespace(), node.name()));
    let mut kinds = BTreeSet::new();
    existing.retain(|(_, node)| kinds.insert((node.api_version(), node.kind())));
    let subjects = existing.into_iter().take(SUBJECTS_MAX);
    let subjects: Vec<Subject> = subjects
        .map(|(object, node)| Subject::Object(diagnosis::object_id(node), object.name(cluster)))
        .collect();
    diagnosis::diagnose_fully(cluster, connection, &mut diagnosis::new_facts(cluster), &subjects, out)
}
