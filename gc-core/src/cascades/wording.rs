//! The words for held cascades, in the log and in the plugin.

use std::fmt;

use gc_api::{OwnerReference, quoted};

use super::{CascadeCause, DataAtStake, GroupKind, HeldCascade, Root};

impl HeldCascade {
    /// The cause in a few words, without the namespace. A single owner has the form that kubectl prints, such as
    /// `deployment.apps/web`.
    pub fn title(&self) -> String {
        match &self.cause {
            CascadeCause::Owner(owner) => {
                let kind = GroupKind { kind: owner.kind.to_lowercase(), ..GroupKind::of(owner) };
                quoted(&format!("{kind}/{}", owner.name)).to_string()
            }
            CascadeCause::Kind(kind) => format!("owners of the kind {kind}"),
            CascadeCause::Restored => "restored objects".into(),
        }
    }
}

impl Root {
    /// `has_data` is `None` if the cascade is not held yet.
    pub(super) fn describe_wait(
        &self,
        OwnerReference { kind, name, uid, .. }: &OwnerReference,
        has_data: Option<bool>,
    ) -> String {
        let owner = format!("{} {} ({})", quoted(kind), quoted(name), quoted(uid));
        match self {
            Root::Owner(..) if has_data.is_none() => {
                format!("it waits for a watch to show the deletion of {owner}")
            }
            Root::Owner(..) if has_data == Some(true) => {
                format!("the cascade of {owner} is held: it can destroy data")
            }
            Root::Owner(..) => format!("the cascade of {owner} is held: it is too large"),
            Root::Kind(_) => format!("it is held: {owner} was deleted with others of its kind"),
            Root::Restored(_) => format!("it waits with other restored objects: {owner} was gone before it"),
        }
    }
}

/// For example `deleting 1 namespaces (shop) can destroy everything in the namespace`.
impl fmt::Display for DataAtStake {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "deleting {} {}", self.count, self.resource)?;
        if !self.names.is_empty() {
            let names: Vec<String> = self.names.iter().map(|name| quoted(name).to_string()).collect();
            write!(f, " ({}{})", names.join(", "), if names.len() < self.count { ", ..." } else { "" })?;
        }
        write!(f, " can destroy {}", self.destroys)
    }
}
