//! A namespace that was finalized by force can still have terminating claims. They go, with their data, as soon as it
//! exists again. These rules decide whether a restore may create a namespace.

use gc_api::{ObjectExt, Target};
use gc_claims::VolumeClaim;
use gc_volumes::{Phase, Volume};
use serde_json::Value;

use super::report::Entry;
use crate::decide::Action;
use crate::decide::write::{Method, Write};
use crate::key::NAMESPACE;

/// The namespaces that a plan creates.
pub fn new_namespaces(entries: &[Entry]) -> impl Iterator<Item = &String> {
    let created = entries.iter().filter(|entry| entry.action == Action::Create);
    created.filter(|entry| entry.key.kind() == NAMESPACE).map(|entry| &entry.key.name)
}

/// The namespace that `write` creates, unless it is among those that were `checked` before the question. Somebody can
/// have finalized it by force since.
pub fn unchecked_namespace<'a>(write: &'a Write, checked: &[String]) -> Option<&'a String> {
    let Target { resource, name, .. } = &write.target;
    let is_created = write.method == Method::Create && (&*resource.group, &*resource.kind) == NAMESPACE;
    (is_created && !checked.contains(name)).then_some(name)
}

/// Whether a whole volume would be destroyed if a claim of it is left in one of these namespaces.
pub fn is_exposed(volume: &Value, namespaces: &[String]) -> bool {
    let volume = Volume::new(volume);
    let is_inside = volume.claim.is_some_and(|claim| namespaces.iter().any(|name| name == claim.namespace));
    is_inside && volume.phase != Phase::Released && volume.goes_with_claim()
}

/// What a read of the claim of such a volume has shown.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ClaimRead {
    /// It exists, and is terminating.
    Terminating,
    /// It exists, and is not.
    Staying,
    /// It does not exist.
    Absent,
    /// The read has failed.
    Unknown,
}

impl ClaimRead {
    /// A claim that cannot be read counts as left over, because retaining its volume can be taken back.
    pub fn may_be_left_over(self) -> bool {
        matches!(self, ClaimRead::Terminating | ClaimRead::Unknown)
    }
}

/// The volume that goes with a whole claim as soon as its namespace exists, for a user who cannot read volumes.
pub fn volume_at_stake(claim: &Value) -> Option<&str> {
    VolumeClaim::new(claim).volume.filter(|_| claim.is_terminating())
}

/// Whether the namespaces may be created, after the user was offered to retain the volumes at risk.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Verdict {
    /// All volumes are retained.
    Safe,
    /// These are not, and the user has declined for each.
    Declined(Vec<Value>),
    /// These are not, and nothing is restored.
    Refused(Vec<Value>),
}

/// `volumes` are those at risk, as they are now.
pub fn verdict(mut volumes: Vec<Value>, was_declined: impl Fn(&Value) -> bool) -> Verdict {
    volumes.retain(|volume| Volume::new(volume).goes_with_claim());
    if volumes.is_empty() {
        Verdict::Safe
    } else if volumes.iter().all(was_declined) {
        Verdict::Declined(volumes)
    } else {
        Verdict::Refused(volumes)
    }
}
