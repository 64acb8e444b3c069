//! The question what a deletion destroys. The caller answers it with gc-loss, as for `kubectl gc preview delete`.

use gc_api::ObjectId;
use serde::{Deserialize, Serialize};

pub(crate) const CLAIMS: &str = "persistentvolumeclaims";

/// A deletion that is under way, or that a command would begin.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", rename_all_fields = "camelCase")]
#[expect(missing_docs, reason = "the variants describe their fields")]
pub enum Deletion {
    /// These objects go. For one that is gone already, its dependents go. `unprotected` lose their protection first.
    Objects { objects: Vec<ObjectId>, unprotected: Vec<ObjectId> },
    /// All terminating objects that the command covers go.
    Terminating,
    /// All terminating objects of this API group with this finalizer go, in all namespaces. In a group of Kubernetes
    /// itself, only those of this kind go.
    Finalized { group: String, kind: String, finalizer: String },
    /// `released` go without the work of this finalizer's controller. Then `others` go as usual.
    WithoutFinalizer { finalizer: String, released: Vec<ObjectId>, others: Vec<ObjectId> },
    /// Helm uninstalls this release.
    Release { namespace: String, name: String },
    /// This missing namespace is created again, and all terminating objects that were left in it go.
    Resumed { namespace: String },
}

/// What a [`Deletion`] destroys.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct Losses {
    /// The data.
    pub losses: Vec<Loss>,
    /// The resources that can have data, and could not be listed.
    pub unlisted: Vec<String>,
}

/// A `Loss` or a `Pruning` of gc-assess that can be stored.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct Loss {
    /// The object whose deletion destroys the data. For a claim whose volume is known, this is the volume.
    pub object: ObjectId,
    /// The name of the [`gc_loss::Class`].
    pub class: String,
    /// What is destroyed, as a sentence fragment.
    pub destroys: String,
    /// The claims whose data this is, without UIDs, each with the name of its volume.
    pub claims: Vec<(ObjectId, String)>,
    /// What could not be read, if the data may also survive.
    pub doubt: Option<String>,
    /// The merge patch of `object` that keeps the data. Empty if there is none.
    pub keep: String,
    /// Whether the data stays as long as an object has the protection label.
    pub is_protected: bool,
    /// Until when the trash would keep the disk if its claim went now.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub kept_until: Option<String>,
    /// Whether `object` is a volume in the trash, which needs other steps than `keep`.
    #[serde(skip)]
    pub(crate) is_in_trash: bool,
}

impl Loss {
    /// Whether the patch that keeps the data changes a namespaced object. For a claim, the patch changes its volume.
    pub(crate) fn is_kept_in_namespace(&self) -> bool {
        !self.keep.is_empty() && self.keepers().iter().any(|keeper| !keeper.namespace.is_empty())
    }

    /// The objects that keep the data if they are changed, or for a Secret, if it is saved.
    pub(crate) fn keepers(&self) -> Vec<ObjectId> {
        if self.is_in_trash {
            return Vec::new();
        }
        if self.object.is("", "PersistentVolumeClaim") {
            // The volume could not be read. Its claim has its name, for somebody who may change it.
            return self
                .claims
                .iter()
                .map(|(_, name)| ObjectId::new("v1", "PersistentVolume", "", name, ""))
                .collect();
        }
        let is_keeper =
            self.object.is("", "PersistentVolume") || self.object.is("", "Secret") || !self.keep.is_empty();
        Vec::from_iter(is_keeper.then(|| self.object.clone()))
    }
}
