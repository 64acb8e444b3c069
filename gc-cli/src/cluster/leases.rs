//! Finds the Leases of gc-daemon, whose name and namespace are flags of gc-daemon.

use gc_client::Error;
use gc_core::cascades::lease::{self, DEFAULT_NAME};
use serde_json::Value;

use crate::cluster::connection::Connection;
use crate::cluster::{Cluster, Lookup};

/// The Leases of gc-daemon in `namespace`, or in all if that is empty. With `--daemon-lease`, only those of that name.
/// A user who may not list Leases gets the one with the default name.
pub(crate) fn in_namespace(
    cluster: &Cluster,
    connection: &Connection,
    namespace: &str,
) -> Result<Vec<Value>, Error> {
    let Some(resource) = cluster.built_in("coordination.k8s.io", "leases") else { return Ok(Vec::new()) };
    let (_, name) = connection.daemon_place();
    let path = resource.path(namespace, "") + "?fieldSelector=metadata.namespace!%3Dkube-node-lease";
    let mut leases = match cluster.list_objects(&path) {
        Err(Error::Status(status)) if status.code == 403 && !namespace.is_empty() => {
            let name = if name.is_empty() { DEFAULT_NAME } else { name };
            let read = || cluster.look_up("coordination.k8s.io", "leases", namespace, name);
            match cluster.gaps.tolerate(read) {
                // The Lease can have another name, so this does not show that there is none.
                Lookup::Absent | Lookup::Unknown => Err(Error::Status(status)),
                Lookup::Found(lease) => Ok(vec![lease]),
            }
        }
        listed => listed,
    }?;
    leases.retain(|found| lease::is_meant(found, name));
    Ok(leases)
}
