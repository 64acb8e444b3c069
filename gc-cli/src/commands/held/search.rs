//! Searches for the Lease that names the held deletions.

use gc_client::Error;
use gc_core::cascades::lease::DEFAULT_NAMESPACE;

use super::lease::Lease;
use crate::cluster::connection::Connection;
use crate::cluster::{Cluster, port_forward};
use crate::output::failure::Failure;

/// The Leases that claim to be gc-daemon's, the most likely one first.
pub(super) struct Found {
    /// Those in `--daemon-namespace`, or else beside gc-daemon's pod and in kube-system.
    pub(super) trusted: Vec<Lease>,
    /// If no trusted one has a leader, those in other namespaces that have one. Any tenant can create such a Lease.
    pub(super) untrusted: Vec<Lease>,
}

impl Found {
    pub(super) fn with_holds(&self) -> impl Iterator<Item = &Lease> {
        self.trusted.iter().chain(&self.untrusted).filter(|lease| lease.has_holds())
    }
}

pub(super) fn search(cluster: &Cluster, connection: &Connection) -> Result<Found, Failure> {
    let (given, _) = connection.daemon_place();
    let all_in = |namespace: &str| Lease::all_in(cluster, connection, namespace);
    if !given.is_empty() {
        return Ok(Found { trusted: all_in(given)?, untrusted: Vec::new() });
    }
    let pod = cluster.gaps.tolerate(|| port_forward::find(cluster, connection));
    let home = pod.as_ref().map_or(DEFAULT_NAMESPACE, |pod| &pod.namespace);
    let mut trusted = all_in(home)?;
    if home != DEFAULT_NAMESPACE {
        trusted.extend(all_in(DEFAULT_NAMESPACE).unwrap_or_default());
        trusted.sort_by_key(|lease| !lease.has_leader(cluster));
    }
    let has_leader = |lease: &Lease| lease.has_leader(cluster);
    let mut untrusted =
        if trusted.iter().any(has_leader) { Vec::new() } else { all_in("").unwrap_or_default() };
    untrusted.retain(has_leader);
    Ok(Found { trusted, untrusted })
}

/// A user who may not read the Lease must not take the error for "nothing is held".
pub(super) fn explain_refusal(failure: Failure) -> Failure {
    match failure.request() {
        Some(Error::Status(status)) if status.code == 403 => Failure::hidden(
            "it is unknown whether a deletion is held, because you may not read the Lease of gc-daemon",
        )
        .hint("ask an administrator, or name its namespace with --daemon-namespace"),
        _ => failure,
    }
}
