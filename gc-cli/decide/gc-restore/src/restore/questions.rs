//! What a [`Preparation`](crate::Preparation) asks its caller, and the answers.

use std::collections::{BTreeMap, BTreeSet};

use gc_api::{ApiResource, Reference, Target};
use gc_volumes::DiskLoss;
use serde_json::Value;

use crate::key::Key;
use crate::live::cluster::RequestError;
use crate::saved::helm_history::Release;

/// What the caller reads next. It replies with the [`Answer`] of the same name. An empty argument needs no request.
#[derive(Debug)]
pub enum Need {
    /// These objects.
    Objects(Vec<Target>),
    /// The volumes that name a claim in these namespaces.
    Volumes(BTreeSet<String>),
    /// The objects of these resources, such as `applications.argoproj.io`.
    Deployers(BTreeSet<&'static str>),
    /// Whether the drivers still have the disks of these whole volumes.
    DiskLosses(Vec<Value>),
    /// The claims, StatefulSets, Deployments and pods in these namespaces.
    Applications(BTreeSet<String>),
    /// The records of these Helm releases.
    Releases(BTreeSet<Release>),
    /// Whether the user may write the status of these objects.
    StatusRights(Vec<Target>),
    /// All roles and bindings, or else those in these namespaces.
    Roles(BTreeSet<String>),
    /// The objects that wait for a controller's finalizer.
    Terminating {
        /// Each resource with a namespace, which is empty for all.
        places: Vec<(ApiResource, String)>,
        /// If not, each resource is tried, and a refusal is to be expected.
        are_roles_known: bool,
    },
    /// The VolumeSnapshots in these namespaces, and all VolumeSnapshotContents.
    Snapshots(BTreeSet<String>),
    /// The running pods of those of these claims that are terminating by now.
    Pods(Vec<Key>),
    /// All VolumeSnapshotClasses.
    SnapshotClasses,
}

/// The reply to a [`Need`]. All objects are whole.
#[derive(Debug)]
pub enum Answer {
    /// Each with `None` if it does not exist.
    Objects(Vec<(Target, Result<Option<Value>, RequestError>)>),
    /// The volumes.
    Volumes(Result<Vec<Value>, RequestError>),
    /// Their names.
    Deployers(Vec<Reference>),
    /// By the name of the volume.
    DiskLosses(BTreeMap<String, DiskLoss>),
    /// What the user may list.
    Applications {
        /// `None` if they may not be listed.
        claims: Option<Vec<Value>>,
        /// The other objects.
        workloads: Vec<Value>,
    },
    /// The live records of each.
    Releases(BTreeMap<Release, Vec<Value>>),
    /// The objects whose subresource `status` the user may not patch.
    StatusRights(Vec<ForbiddenStatus>),
    /// What the user may list.
    Roles {
        /// The roles and bindings.
        objects: Vec<Value>,
        /// Whether these are all.
        is_complete: bool,
    },
    /// What could be listed.
    Terminating {
        /// Each with the plural name of its resource.
        objects: Vec<(String, Value)>,
        /// The resources that could not.
        unchecked: BTreeSet<String>,
    },
    /// What the user may list.
    Snapshots {
        /// The snapshots and contents.
        objects: Vec<Value>,
        /// Whether a list has failed for another reason.
        has_failed: bool,
    },
    /// By their claims.
    Pods(BTreeMap<Key, Vec<Value>>),
    /// The classes.
    SnapshotClasses(Vec<Value>),
}

/// Objects of one kind and namespace.
#[derive(Debug)]
pub struct ForbiddenStatus {
    /// The objects.
    pub targets: Vec<Target>,
    /// Whether the kind is known to have no such subresource.
    pub is_inline: bool,
    /// The claims in the namespace.
    pub claims: Vec<Value>,
}
