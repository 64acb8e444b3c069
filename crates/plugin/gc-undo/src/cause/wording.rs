//! The sentences for a cause. They call the object "it", and follow one that names it.

use std::fmt::{self, Display, Formatter};

use gc_api::ObjectId;

use super::{Cause, Leader, Owner, OwnerState, Trigger};

impl Display for Cause {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        let first = match &self.leader {
            None => "it",
            Some(Leader { id, release: Some(release) }) => {
                return write!(
                    f,
                    "It went when the Helm release {release} -n {} was uninstalled.",
                    id.namespace
                );
            }
            Some(Leader { id, .. }) => {
                write!(f, "It went with {}. ", id.shown(""))?;
                "that"
            }
        };
        let probably = if self.is_inferred { "probably " } else { "" };
        match &self.trigger {
            Trigger::LostOwners(owners) => {
                let reasons = Vec::from_iter(owners.iter().map(why_lost)).join(", and ");
                write!(f, "The garbage collector has {probably}deleted {first}, because {reasons}.")
            }
            Trigger::Expired => {
                write!(
                    f,
                    "The TTL controller has {probably}deleted {first}, because its time to live was over."
                )
            }
            Trigger::Disrupted(reason) => write!(f, "Kubernetes had ended the pod: {reason}."),
            Trigger::Request if self.leader.is_some() => {
                write!(f, "A user or a controller has deleted that.")
            }
            Trigger::Request => {
                write!(f, "A user or a controller has deleted it, not the garbage collector.")
            }
            Trigger::Unknown(Some(owner)) => write!(
                f,
                "Whether the garbage collector has deleted {first} is unknown, as is the state of its owner {}.",
                name(owner)
            ),
            Trigger::Unknown(None) => write!(f, "Why {first} was deleted is unknown."),
        }
    }
}

/// The state is that of now, which can differ from that at the deletion.
fn why_lost(Owner { id, state }: &Owner) -> String {
    let owner = name(id);
    match state {
        OwnerState::Replaced => format!("its owner {owner} was not found; the present one has another UID"),
        OwnerState::Elsewhere(namespace) if namespace.is_empty() => {
            format!("its owner {owner} is in another namespace, and so counts as deleted")
        }
        OwnerState::Elsewhere(namespace) => {
            format!("its owner {owner} is in another namespace ({namespace}), and so counts as deleted")
        }
        OwnerState::Missing | OwnerState::Exists | OwnerState::Unknown => {
            format!("its owner {owner} was not found")
        }
    }
}

/// An owner reference has no namespace.
fn name(owner: &ObjectId) -> String {
    owner.shown(&owner.namespace)
}
