//! The ways in which the deletion of one object leads to that of another.

use gc_api::{ObjectExt, Reference};
use gc_deployers::helm::Release;
use gc_graph::group_of;
use gc_volumes::Volume;
use serde_json::Value;

/// A *leader* takes a *follower* along if both have the same link.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Link {
    /// The UID of an owner.
    Owner(String),
    /// The UID of the claim of a volume.
    Claim(String),
    Namespace(String),
    /// The API group and the kind of a definition.
    Kind(String, String),
    /// The target namespace and the name of a Helm release, for its objects.
    Release(String, String),
    /// Its storage namespace and its name, for its records.
    Records(String, String),
    /// The UID of the service account of a token.
    Account(String),
    /// The follower itself, as an inventory lists it.
    Listed(Reference),
    /// The namespace and the name of a Service and its Endpoints.
    Service(String, String),
    /// The custom resource that a label of the follower names.
    Labelled(Reference),
    /// The UID of the root cause that the journal has observed.
    Cause(String),
}

impl Link {
    /// One of the [words](crate::Scope::words) of each follower. `None` if they have none in common.
    pub(crate) fn word(&self) -> Option<&str> {
        match self {
            Link::Owner(word) | Link::Account(word) => Some(word),
            Link::Kind(_, word)
            | Link::Release(_, word)
            | Link::Records(_, word)
            | Link::Service(_, word) => Some(word),
            Link::Listed(follower) => Some(&follower.name),
            Link::Claim(_) => Some("PersistentVolume"),
            Link::Namespace(_) | Link::Labelled(_) | Link::Cause(_) => None,
        }
    }
}

#[derive(Clone, Debug)]
pub(crate) struct Owner {
    pub(crate) uid: String,
    pub(crate) kind: Link,
}

pub(crate) fn owners(object: &Value) -> Vec<Owner> {
    object.owners().iter().filter_map(owner).collect()
}

fn owner(reference: &Value) -> Option<Owner> {
    let group = group_of(reference["apiVersion"].as_str().unwrap_or_default());
    let kind = reference["kind"].as_str().unwrap_or_default();
    Some(Owner { uid: reference["uid"].as_str()?.into(), kind: Link::Kind(group.into(), kind.into()) })
}

/// The links of a follower, other than those that its name and its owners give.
pub(crate) fn of_follower(id: &Reference, object: &Value) -> Vec<Link> {
    let annotation = |key: &str| object.annotation(key).map(String::from);
    let release = match object.helm_release() {
        Some(name) => Some(Link::Records(id.namespace.clone(), name.into())),
        None if annotation("helm.sh/resource-policy").is_some() => None,
        None => annotation("meta.helm.sh/release-namespace")
            .zip(annotation("meta.helm.sh/release-name"))
            .map(|(namespace, name)| Link::Release(namespace, name)),
    };
    let built_in = match (&*id.group, &*id.kind) {
        ("", "Secret") => annotation("kubernetes.io/service-account.uid").map(Link::Account),
        ("", "Endpoints") => Some(Link::Service(id.namespace.clone(), id.name.clone())),
        ("", "PersistentVolume") if Volume::new(object).policy.destroys_data() => {
            Volume::new(object).claim_uid().map(|uid| Link::Claim(uid.into()))
        }
        _ => None,
    };
    let labelled = gc_assess::deleted_by_label_with(object).map(Link::Labelled);
    [release, built_in, labelled].into_iter().flatten().collect()
}

/// The links of a whole object as a leader, other than as an owner.
pub(crate) fn of_leader(id: &Reference, object: &Value) -> Vec<Link> {
    let spec = &object["spec"];
    let mut links = match (&*id.group, &*id.kind) {
        ("", "Namespace") => vec![Link::Namespace(id.name.clone())],
        ("", "PersistentVolumeClaim") => vec![Link::Claim(object.uid().into())],
        ("", "ServiceAccount") => vec![Link::Account(object.uid().into())],
        ("", "Service") => vec![Link::Service(id.namespace.clone(), id.name.clone())],
        ("apiextensions.k8s.io", "CustomResourceDefinition") => {
            let defined = spec["group"].as_str().zip(spec["names"]["kind"].as_str());
            Vec::from_iter(defined.map(|(group, kind)| Link::Kind(group.into(), kind.into())))
        }
        (group, kind) if !gc_assess::kinds_deleted_by_label(kind, group).is_empty() => {
            vec![Link::Labelled(id.clone())]
        }
        _ => Vec::new(),
    };
    let (listed, _) = gc_assess::pruned_by(object);
    for entry in listed {
        // An inventory does not say whether a kind has namespaces.
        links.push(Link::Listed(Reference { namespace: String::new(), ..entry.clone() }));
        links.push(Link::Listed(entry));
    }
    links.extend(Release::uninstalled_by(object).iter().flat_map(of_release));
    links
}

/// The links to what the uninstallation of a release deletes.
pub(crate) fn of_release(Release { name, storage_namespace, target_namespace }: &Release) -> [Link; 2] {
    [
        Link::Release(target_namespace.clone(), name.clone()),
        Link::Records(storage_namespace.clone(), name.clone()),
    ]
}
