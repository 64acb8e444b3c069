//! The part of the model that needs only metadata.

use gc_graph::{Node, Uid};

use crate::rule::{Class, Rule};

/// Why the deletion of an object can destroy data. Metadata does not show the settings that keep the data, such as a
/// volume's reclaim policy, so the data may also survive.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Stake {
    /// A PersistentVolumeClaim takes its volume along.
    Claim,
    /// A PersistentVolume takes its disk along.
    Volume,
    /// A namespace takes its contents along.
    Namespace,
    /// A CustomResourceDefinition takes its objects along, if it has any.
    Definition,
    /// The object's finalizer or controller destroys data, or deletes other objects that can have data.
    Data(Rule),
}

impl Stake {
    /// What is at stake if an object of this kind, with these finalizers, is deleted.
    pub fn of<'a>(kind: &str, group: &str, finalizers: impl IntoIterator<Item = &'a str>) -> Option<Stake> {
        match (group, kind) {
            ("", "PersistentVolumeClaim") => Some(Stake::Claim),
            ("", "PersistentVolume") => Some(Stake::Volume),
            ("", "Namespace") => Some(Stake::Namespace),
            ("apiextensions.k8s.io", "CustomResourceDefinition") => Some(Stake::Definition),
            _ => Rule::of_object(kind, group, finalizers)
                .find(|rule| rule.class.is_data() || rule.class == Class::Objects)
                .map(Stake::Data),
        }
    }
}

/// Whether `node` is the claim of a generic ephemeral volume: its only owner is a pod, and its name is `POD-VOLUME`.
pub fn is_ephemeral_claim(node: Node<'_>) -> bool {
    let mut owners = node.named_owners().map(|(owner, _)| owner);
    (node.api_version(), node.kind()) == ("v1", "PersistentVolumeClaim")
        && matches!((owners.next(), owners.next()), (Some(["v1", "Pod", pod]), None)
            if is_named_after_pod(node.name(), pod))
}

/// Whether the name of a claim has the form `POD-VOLUME`.
pub fn is_named_after_pod(claim: &str, pod: &str) -> bool {
    claim.strip_prefix(pod).is_some_and(|volume| volume.starts_with('-'))
}

/// The API groups and kinds of the objects that run once, like a Job.
pub(crate) const RUNS: [(&str, &str); 4] =
    [("batch", "Job"), ("tekton.dev", "PipelineRun"), ("tekton.dev", "TaskRun"), ("argoproj.io", "Workflow")];

/// The UID of the claim for which a volume was provisioned. Provisioners name a volume `PREFIX-UID`, usually with the
/// prefix `pvc`. The volume may have been bound to another claim since.
pub fn claim_uid_of_volume(name: &str) -> Option<Uid> {
    const UID_BYTES: usize = 36;
    let (prefix, uid) = name.split_at_checked(name.len().checked_sub(UID_BYTES)?)?;
    let is_uid = uid.split('-').map(str::len).eq([8, 4, 4, 4, 12])
        && uid.bytes().all(|byte| byte == b'-' || byte.is_ascii_hexdigit());
    (prefix.ends_with('-') && is_uid).then(|| Uid::new(uid))
}
