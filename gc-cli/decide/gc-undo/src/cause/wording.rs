//! The sentences for a cause. They call the object "it", and follow one that names it.

use std::fmt::{self, Display, Formatter};

use super::{Cause, Leader, Owner, Trigger};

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
                let reasons = Vec::from_iter(owners.iter().map(Owner::why_lost)).join(", and ");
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
                owner.shown(&owner.namespace)
            ),
            Trigger::Unknown(None) => write!(f, "Why {first} was deleted is unknown."),
        }
    }
}
