//! The one account of what a command could not read. An error is classified here, and nowhere else.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::{self, Display};
use std::sync::Mutex;

use gc_client::Error;
use gc_graph::group_of;
use gc_threads::lock;

/// Something that an answer lacks. Most name a resource or an API version.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Gap {
    Forbidden(String),
    /// The user may list it only in the namespace of the context.
    OnlyAtHome(String),
    /// The user may list nothing in other namespaces.
    OtherNamespaces,
    /// A request has failed that would only have added details. This is no evidence of what blocks a deletion.
    Unread(String, Fault),
    /// A request has failed, so objects are missing.
    Unlisted(String, Fault),
    /// A request has failed that could only have added advice.
    Unadvised(String, Fault),
    /// A list of all namespaces lacks an object of another namespace.
    Unparsed {
        resource: String,
        namespace: String,
    },
    /// In this namespace, or in "the cluster", too many owners are missing to read them all.
    TooManyOwners(String),
}

/// Why a request has failed, other than for lack of permission.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Fault {
    /// Such a resource does not block the deletion of a namespace, because the namespace controller skips it.
    NotFound,
    /// What serves or converts the resource is down.
    Outage(String),
    Other(String),
}

impl Gap {
    pub(crate) fn is_forbidden(&self) -> bool {
        matches!(self, Gap::Forbidden(_))
    }

    pub(crate) fn is_failure(&self) -> bool {
        matches!(self, Gap::Unread(..) | Gap::Unlisted(..))
    }

    /// The resource or API version of which no objects were listed.
    pub(crate) fn missing_resource(&self) -> Option<&String> {
        if let Gap::Forbidden(name) | Gap::Unlisted(name, _) = self { Some(name) } else { None }
    }
}

/// Whether an API version has only measurements, which nobody can delete or restore. Its discovery cannot show that
/// while it is down.
pub(crate) fn is_metrics(api_version: &str) -> bool {
    ["metrics.k8s.io", "custom.metrics.k8s.io", "external.metrics.k8s.io"].contains(&group_of(api_version))
}

impl Fault {
    /// `None` if the user lacks the permission, or the resource lacks the verb.
    fn of(error: &Error) -> Option<Fault> {
        let Error::Status(status) = error else { return Some(Fault::Other(error.to_string())) };
        let message = if status.message.is_empty() { error.to_string() } else { status.message.clone() };
        // The API server has no code of its own for a conversion webhook that is down.
        let is_unconvertible =
            ["conversion webhook", "storage is (re)initializing"].iter().any(|it| message.contains(it));
        match status.code {
            403 | 405 => None,
            404 => Some(Fault::NotFound),
            code if code == 503 || is_unconvertible => Some(Fault::Outage(message)),
            _ => Some(Fault::Other(message)),
        }
    }
}

impl Display for Fault {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Fault::NotFound => f.write_str("not found: 404"),
            Fault::Outage(message) | Fault::Other(message) => f.write_str(message),
        }
    }
}

/// Requests run in parallel, so the list has a lock.
#[derive(Default)]
pub(crate) struct Gaps(Mutex<BTreeSet<Gap>>);

impl Gaps {
    pub(crate) fn all(&self) -> BTreeSet<Gap> {
        lock(&self.0).clone()
    }

    pub(crate) fn extend(&self, gaps: impl IntoIterator<Item = Gap>) {
        lock(&self.0).extend(gaps);
    }

    /// Returns the removed gaps.
    pub(crate) fn remove(&self, is_removed: impl Fn(&Gap) -> bool) -> BTreeSet<Gap> {
        let removed: BTreeSet<Gap> = self.all().into_iter().filter(is_removed).collect();
        lock(&self.0).retain(|gap| !removed.contains(gap));
        removed
    }

    /// Records that objects of `resource` are missing from the answer.
    pub(crate) fn add_unlisted(&self, resource: String, error: &Error) {
        self.extend(match error {
            Error::Status(status) if status.code == 403 => Some(Gap::Forbidden(resource)),
            _ => Fault::of(error).map(|fault| Gap::Unlisted(resource, fault)),
        });
    }

    /// Records the failure of a request for details. Missing permission is normal for such a request.
    pub(crate) fn add_unread(&self, what: &dyn Display, error: &Error) {
        // No request has failed if none was sent, because no object can have the name in an owner reference.
        let fault = Fault::of(error).filter(|_| !matches!(error, Error::Invalid { .. }));
        self.extend(fault.map(|fault| Gap::Unread(what.to_string(), fault)));
    }

    pub(super) fn add_unadvised(&self, what: &str, error: &Error) {
        let fault = Fault::of(error)
            .filter(|fault| *fault != Fault::NotFound && !matches!(error, Error::Invalid { .. }));
        self.extend(fault.map(|fault| Gap::Unadvised(what.into(), fault)));
    }

    /// Like [`Read::for_advice`](super::Read::for_advice), for all reads of `read`.
    pub(crate) fn tolerate<T>(&self, read: impl FnOnce() -> T) -> T {
        let before = self.all();
        let result = read();
        for gap in self.remove(|gap| matches!(gap, Gap::Unread(..)) && !before.contains(gap)) {
            if let Gap::Unread(what, fault) = gap {
                self.extend([Gap::Unadvised(what, fault)]);
            }
        }
        result
    }

    pub(crate) fn forbidden(&self) -> BTreeSet<String> {
        self.select(|gap| if let Gap::Forbidden(name) = gap { Some(name) } else { None })
    }

    pub(crate) fn only_at_home(&self) -> BTreeSet<String> {
        self.select(|gap| if let Gap::OnlyAtHome(name) = gap { Some(name) } else { None })
    }

    pub(crate) fn too_many_owners(&self) -> BTreeSet<String> {
        self.select(|gap| if let Gap::TooManyOwners(place) = gap { Some(place) } else { None })
    }

    pub(crate) fn unlisted(&self) -> BTreeMap<String, Fault> {
        self.select(|gap| if let Gap::Unlisted(name, fault) = gap { Some((name, fault)) } else { None })
    }

    /// The failed requests. If there is one, the answer is incomplete.
    pub(crate) fn failures(&self) -> BTreeMap<String, Fault> {
        self.select(|gap| match gap {
            Gap::Unread(name, fault) | Gap::Unlisted(name, fault) if !is_metrics(&name) => {
                Some((name, fault))
            }
            _ => None,
        })
    }

    pub(crate) fn missing_resources(&self) -> Vec<String> {
        self.select(|gap| gap.missing_resource().cloned())
    }

    pub(super) fn has_unparsed_in(&self, namespaces: &BTreeSet<String>) -> bool {
        lock(&self.0)
            .iter()
            .any(|gap| matches!(gap, Gap::Unparsed { namespace, .. } if namespaces.contains(namespace)))
    }

    pub(crate) fn is_confined(&self) -> bool {
        lock(&self.0).contains(&Gap::OtherNamespaces)
    }

    pub(super) fn select<T, C: FromIterator<T>>(&self, pick: impl Fn(Gap) -> Option<T>) -> C {
        self.all().into_iter().filter_map(pick).collect()
    }
}
