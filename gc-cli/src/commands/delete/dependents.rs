//! Finds out whether gc-daemon holds the dependents of the deleted objects, or may not delete them. No stage waits for
//! most dependents.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use gc_graph::{Node, Uid};
use gc_threads::Instant;
use gc_why::Diagnosis;

use super::object::Object;
use super::{stuck, waiting};
use crate::cluster::connection::Connection;
use crate::cluster::{ClusterView, Gap, leases};
use crate::output::failure::Failure;
use crate::output::report::Report;

/// How long gc-daemon gets to delete the dependents. It saves a hold in its Lease within three seconds.
const WAIT_MAX: Duration = Duration::from_secs(5);
const PAUSE: Duration = Duration::from_millis(250);

/// The objects of a plan that have owners.
pub(super) struct Dependents {
    objects: Vec<Object>,
    owners: BTreeMap<Uid, Vec<Uid>>,
}

impl Dependents {
    pub(super) fn among(cluster: &ClusterView, deleted: &[Uid]) -> Dependents {
        let nodes = deleted.iter().filter_map(|uid| cluster.inventory.graph().get(uid));
        let mut owners: BTreeMap<Uid, Vec<Uid>> =
            nodes.map(|node| (node.uid(), node.owners().map(Node::uid).collect())).collect();
        owners.retain(|_, owners| !owners.is_empty());
        Dependents { objects: owners.keys().filter_map(|uid| Object::find(cluster, uid)).collect(), owners }
    }

    /// The answers of `why` for those that have a reason to stay. `limit` shortens the wait.
    pub(super) fn obstacles(
        &self,
        cluster: &mut ClusterView,
        connection: &Connection,
        limit: Option<Duration>,
        out: &mut Report<'_>,
    ) -> Result<Vec<Diagnosis>, Failure> {
        let mut dependents = self.objects.clone();
        // A user who may not list Leases learns about a hold from its event.
        let (namespace, _) = connection.daemon_place();
        if dependents.is_empty()
            || leases::in_namespace(cluster, connection, namespace).is_ok_and(|found| found.is_empty())
        {
            return Ok(Vec::new());
        }
        let deadline = Instant::now() + limit.unwrap_or(WAIT_MAX).min(WAIT_MAX);
        loop {
            let error = waiting::remove_deleted(cluster, &mut dependents);
            if dependents.is_empty() {
                return Ok(Vec::new());
            } else if deadline <= Instant::now() {
                if let Some(error) = error {
                    out.warn(format!("cannot check whether all dependents are being deleted: {error}"));
                }
                break;
            }
            gc_threads::sleep(PAUSE);
        }
        // The others only wait for their owners.
        let left: BTreeSet<Uid> = dependents.iter().map(|object| object.uid.clone()).collect();
        dependents.retain(|object| {
            !self
                .owners
                .get(&object.uid)
                .is_some_and(|owners| owners.iter().any(|owner| left.contains(owner)))
        });
        let forbidden = cluster.gaps.forbidden();
        let mut answers = stuck::diagnose(cluster, connection, &dependents, out)?;
        answers.retain(|answer| answer.outlook().is_none() && answer.has_cause());
        if answers.is_empty() {
            // The failed requests of a diagnosis do not concern the deletion.
            cluster.forget();
            cluster.gaps.extend(forbidden.into_iter().map(Gap::Forbidden));
        }
        Ok(answers)
    }
}
