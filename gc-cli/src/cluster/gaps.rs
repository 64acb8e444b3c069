//! The one account of what a command could not read.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Display;
use std::sync::Mutex;

use gc_client::Error;
use gc_graph::group_of;
use gc_read::{Fault, Gap};
use gc_threads::lock;

/// Whether an API version has only measurements, which nobody can delete or restore. Its discovery cannot show that
/// while it is down.
pub(crate) fn is_metrics(api_version: &str) -> bool {
    ["metrics.k8s.io", "custom.metrics.k8s.io", "external.metrics.k8s.io"].contains(&group_of(api_version))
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
        self.extend(Gap::unlisted(resource, error));
    }

    /// Records the failure of a request for details.
    pub(crate) fn add_unread(&self, what: &dyn Display, error: &Error) {
        self.extend(Gap::unread(what.to_string(), error));
    }

    /// Like [`Read::for_advice`](gc_read::Read::for_advice), for all reads of `read`.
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

    pub(crate) fn is_confined(&self) -> bool {
        lock(&self.0).contains(&Gap::OtherNamespaces)
    }

    pub(super) fn select<T, C: FromIterator<T>>(&self, pick: impl Fn(Gap) -> Option<T>) -> C {
        self.all().into_iter().filter_map(pick).collect()
    }
}
