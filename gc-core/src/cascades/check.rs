//! Decides whether an object that is garbage may be deleted now, or is held.

use std::time::Duration;

use gc_api::{MANY_OWNERS_THRESHOLD, ObjectMeta, Outcome, OwnerReference};
use gc_fair::memory::shorten;
use gc_graph::{Coordinate, Graph, Node, Uid};
use serde::{Deserialize, Serialize};

use super::hold::owner_key;
use super::releases::Release;
use super::restored::RESTORE_LASTS;
use super::{CascadeCause, CascadeContext, CascadeSize, Cascades, HeldCascade, Root};

/// How long the size of an allowed cascade is cached. During this time, as many objects as were counted may be deleted
/// without a recount. Restored objects use [`RESTORE_LASTS`] instead.
const ALLOWANCE_LASTS: Duration = Duration::from_secs(5);
/// Owners with a longer UID are exempt from cascade limits. Real UIDs have 36 bytes, so such an owner never existed and
/// cannot have been deleted by mistake.
const UID_BYTES_MAX: usize = 256;
/// The maximum number of entries in [`Cascades::admitted`]. A full map is cleared, which only causes recounts.
const ADMITTED_MAX: usize = 1_000;
/// An object of a held cascade is checked again after this time, even if nobody has released the cascade.
const HELD_DELAY: Duration = Duration::from_secs(300);
/// How long an object waits for its watch to catch up with a read.
const WATCH_DELAY: Duration = Duration::from_secs(1);

/// How many objects of a cascade may be deleted before it is counted again.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct Allowance {
    deletes_left: usize,
    until: Duration,
    /// Whether a user has confirmed the cascade. Otherwise the count has found no data, and covers none.
    #[serde(default)]
    is_released: bool,
}

impl Cascades {
    /// Postpones `item` if a read is ahead of the graph, in which an exemption covers it. Somebody may have just
    /// removed its label, or changed its owners.
    pub(crate) fn wait_for_watch(
        &self,
        item: &Uid,
        live: &ObjectMeta,
        context: &CascadeContext<'_>,
    ) -> Option<Outcome> {
        let node = context
            .graph
            .get(item)
            .filter(|_| context.holds_data() && context.scratch.depends_on_watches())?;
        let is_ahead =
            live.resource_version.parse().is_ok_and(|read: u64| (1..read).contains(&node.version()));
        // With this root, Secrets count as data too.
        let has_data =
            || self.at_stake(item, &Root::Restored(String::new()), &context.strict_if(true)).is_some();
        (is_ahead && context.scratch.contains(node) && has_data()).then(|| {
            Outcome::RetryAfter(WATCH_DELAY, "it waits for a watch to show whether it is still exempt".into())
        })
    }

    /// Implements `State::hold`. Each owner reference comes with its `State::owner_coordinate`.
    pub(crate) fn check(
        &mut self,
        item: &Uid,
        namespace: &str,
        owners: Vec<(&OwnerReference, Option<Coordinate>)>,
        context: &CascadeContext<'_>,
    ) -> Option<Outcome> {
        let (mut released, mut checked) = (None, Vec::new());
        for (reference, served) in owners {
            let is_served = served.is_some();
            let owner = served.unwrap_or_else(|| reference.coordinate_in(""));
            let context = &context.strict_if(self.unsaved.contains(&owner.uid, context.graph));
            for root in self.roots(&owner, is_served, namespace, context) {
                // Several owners can lead to the same cascade. Count the item only once in each cascade.
                if checked.contains(&root) {
                    continue;
                }
                if let Some(objects) = self.released_objects.get(&root).filter(|it| it.contains(item)) {
                    released = released.max(Some(objects.len()));
                } else if let Some(delay) = self.delay(item, &root, owner.clone(), namespace, context) {
                    let has_data = self.get(&root).map(|held| !held.data.is_empty());
                    return Some(Outcome::RetryAfter(delay, root.describe_wait(reference, has_data)));
                } else if let Root::Owner(uid, namespace) = &root {
                    let release = self.released.get_mut(&owner_key(uid, namespace));
                    released = released.max(release.map(|it| it.admit(item)));
                }
                checked.push(root);
            }
        }
        // The item is part of a released cascade. Release the item's own cascade too, so that its dependents are not
        // held.
        if let Some(objects) = released
            && context.graph.get(item).is_some_and(Node::has_dependents)
        {
            self.release(owner_key(item, namespace), objects, false);
        }
        None
    }

    /// Returns the cascades that a dependent in `namespace` belongs to through `owner`.
    fn roots(
        &mut self,
        owner: &Coordinate,
        is_served: bool,
        namespace: &str,
        context: &CascadeContext<'_>,
    ) -> Vec<Root> {
        let own = Root::Owner(owner.uid.clone(), owner.namespace.clone());
        // If the owner's kind is not served, `own` has no namespace. But the cascade may have been put on hold while
        // the kind was still served, under the dependent's namespace. So look for that root too.
        let earlier = (!is_served).then(|| Root::Owner(owner.uid.clone(), namespace.into()));
        let restored = Root::Restored(namespace.into());
        let is_held = |root: &Root| self.get(root).is_some();
        let is_restored = (context.restored_limit().is_some() || is_held(&restored))
            && context.graph.was_never_observed(&owner.uid);
        let mut roots: Vec<Root> = earlier.into_iter().chain([own.clone()]).filter(is_held).collect();
        roots.extend(self.find_group(owner, context).map(Root::Kind));
        roots.extend(is_restored.then_some(restored));
        if is_restored && context.graph.get(&owner.uid).is_some() {
            self.absent_virtual_owners.insert(owner.uid.clone());
        }
        // Restored objects are counted per namespace, but the dependents of a cluster-scoped owner can span namespaces.
        // So check that owner's cascade as well.
        let is_cluster_scoped = is_served && owner.namespace.is_empty() && !namespace.is_empty();
        if roots.is_empty() || (is_cluster_scoped && matches!(roots[..], [Root::Restored(_)])) {
            roots.push(own);
        }
        roots
    }

    /// How long `item` must wait because of the cascade `root`. `None` if it may be deleted now.
    fn delay(
        &mut self,
        item: &Uid,
        root: &Root,
        owner: Coordinate,
        namespace: &str,
        context: &CascadeContext<'_>,
    ) -> Option<Duration> {
        let now = context.now;
        if self.get(root).is_some() {
            return Some(HELD_DELAY);
        }
        if context.limits.is_empty() && !context.is_strict {
            return None;
        }
        let at_stake = self.at_stake(item, root, context);
        if let Some(allowance) = self.admitted.get_mut(root)
            && (at_stake.is_none() || allowance.is_released)
            && 0 < allowance.deletes_left
            && now < allowance.until
        {
            allowance.deletes_left -= 1;
            return None;
        }
        let mut wait = Duration::ZERO;
        if let (Root::Restored(_), Some(limit)) = (root, context.restored_limit()) {
            let must_count;
            (wait, must_count) = self.check_restored(namespace, limit, now);
            if !must_count {
                return Some(wait);
            }
        }
        let (size, data) = self.count(root, at_stake, context);
        let is_covered = |release: &mut Release| size.objects <= release.subtract_deleted(context.graph);
        let is_released = matches!(root, Root::Owner(uid, namespace)
            if self.released.get_mut(&owner_key(uid, namespace)).is_some_and(is_covered));
        if is_released || context.is_within_limits(root, &size, &data) {
            if !wait.is_zero() {
                return Some(wait);
            }
            let lasts = if let Root::Restored(_) = root { RESTORE_LASTS } else { ALLOWANCE_LASTS };
            // Subtract the item that the caller is about to delete.
            let deletes_left = size.objects.saturating_sub(1);
            self.admit(root.clone(), Allowance { deletes_left, until: now + lasts, is_released });
            return None;
        }
        if let Root::Owner(uid, namespace) = root
            && (data.iter().all(|entry| entry.resource == "secrets")
                || (context.scratch.depends_on_watches() && context.graph.was_never_observed(uid)))
            && context.is_within_limits(root, &size, &[])
            && let Some(wait) = self.unseen_owners.wait(owner_key(uid, namespace), now)
        {
            return Some(wait);
        }
        self.insert_held(self.new_held(item, root, owner, namespace, size, context.graph), data, now);
        Some(HELD_DELAY)
    }

    fn new_held(
        &self,
        item: &Uid,
        root: &Root,
        owner: Coordinate,
        namespace: &str,
        size: CascadeSize,
        graph: &Graph,
    ) -> HeldCascade {
        // Record a cluster-wide cascade without a namespace. Otherwise a tenant could get it evicted by creating many
        // held cascades in the dependent's namespace. Tenants cannot cause cluster-wide cascades themselves.
        let is_cluster_wide = match root {
            Root::Owner(uid, namespace) => namespace.is_empty() && !graph.was_never_observed(uid),
            Root::Kind(_) => true,
            Root::Restored(_) => false,
        };
        let namespace = if is_cluster_wide { "" } else { namespace };
        let (key, cause) = match root {
            Root::Restored(_) => (item.to_string(), CascadeCause::Restored),
            // Without the prefix `Kind/`, this key would equal the key for `Root::Restored`. The prefix cannot be
            // mistaken for an owner's namespace, because namespaces are lowercase.
            Root::Kind(kind) => (format!("Kind/{item}"), CascadeCause::Kind(kind.clone())),
            Root::Owner(uid, _) => {
                let [api_version, kind, name] =
                    [&owner.api_version, &owner.kind, &owner.name].map(|it| shorten(it).into());
                (
                    owner_key(uid, &owner.namespace),
                    CascadeCause::Owner(Coordinate { api_version, kind, name, ..owner }),
                )
            }
        };
        // If there is an earlier release with this key, its budget does not cover the cascade, but it may still be in
        // the Lease. Mark that release as refused, so that it does not apply again.
        let refused = self.released.get(&key).map(|release| release.objects);
        HeldCascade { refused, ..HeldCascade::new(cause, key, namespace.into(), size) }
    }

    /// Discards the cached sizes of allowed cascades, so that each is recounted before its next deletion.
    pub(crate) fn forget_counts(&mut self) {
        self.admitted.clear();
    }

    /// Allows deletions without a recount.
    fn admit(&mut self, root: Root, allowance: Allowance) {
        if ADMITTED_MAX <= self.admitted.len() {
            self.admitted.clear();
        }
        self.admitted.insert(root, allowance);
    }
}

/// The owners of an object to which cascade limits apply.
pub(crate) fn limited_owners(owners: &[OwnerReference]) -> impl Iterator<Item = &OwnerReference> {
    owners.iter().take(MANY_OWNERS_THRESHOLD).filter(|it| it.uid.len() <= UID_BYTES_MAX)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn r5_f3_held_cascade_shortens_the_owner_reference() {
        let long = "x".repeat(1_000);
        let [api_version, kind, name] = [&long; 3].map(String::clone);
        let owner = Coordinate { api_version, kind, name, namespace: "ns".into(), uid: "o".into() };
        let (cascades, root) = (Cascades::default(), Root::Owner("o".into(), "ns".into()));
        let held = cascades.new_held(&"1".into(), &root, owner, "ns", CascadeSize::default(), &Graph::new());
        assert!(!serde_json::to_string(&held).unwrap().contains(&long));
    }
}
