//! Finds the Leases of gc-daemon, whose name and namespace are flags of gc-daemon.

use gc_client::Error;
use gc_client::ListQuery;
use gc_core::cascades::lease::{self, DEFAULT_NAME};
use serde_json::Value;

use crate::cluster::Cluster;
use crate::cluster::connection::Connection;

/// The Leases of gc-daemon in `namespace`, or in all if that is empty. With `--daemon-lease`, only those of that name.
/// A user who may not list Leases gets the one with the default name.
pub(crate) fn in_namespace(
    cluster: &Cluster,
    connection: &Connection,
    namespace: &str,
) -> Result<Vec<Value>, Error> {
    let Some(resource) = cluster.built_in("coordination.k8s.io", "leases") else { return Ok(Vec::new()) };
    let (_, name) = connection.daemon_place();
    let query =
        ListQuery { namespace, fields: "metadata.namespace!=kube-node-lease", ..ListQuery::default() };
    let mut leases = match cluster.list_whole(resource, query).needed() {
        Err(Error::Status(status)) if status.code == 403 && !namespace.is_empty() => {
            let name = if name.is_empty() { DEFAULT_NAME } else { name };
            // The Lease can have another name, so its absence does not show that there is none.
            let lease = cluster.find(resource, namespace, name).for_advice().flatten();
            lease.map(|lease| vec![lease]).ok_or(Error::Status(status))
        }
        listed => listed,
    }?;
    leases.retain(|found| lease::is_meant(found, name));
    Ok(leases)
}
