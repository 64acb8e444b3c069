//! The limit on mass deletion. A cascade is everything that is deleted because of one owner. If it has more
//! objects than a limit allows, it is held: none of its objects is deleted until a user confirms it.
//! A *release* is the budget of deletions that a confirmation gives to a cascade.
//!
//! A cascade is counted in the graph before its first object is deleted. A held cascade stays held even if it shrinks
//! below the limit, so the list of held cascades must survive a restart.
//!
//! Objects restored from a backup refer to owners that were gone before the objects appeared. Each of these
//! owners may have only a few dependents, so all restored objects of a namespace count as one cascade.
//!
//! With [`CascadeLimit::data`], a cascade of any size is held if it can destroy data.

mod data;
mod data_index;
mod definitions;
pub mod lease;
mod owner_groups;
mod requests;
mod unseen_owners;

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::time::Duration;

use gc_fair::Shares;
use gc_graph::{Coordinate, Effect, Graph, Node, Uid, group_of, quoted};
use gc_loss::is_ephemeral_claim;
use hashbrown::{HashMap, HashSet};
use serde::{Deserialize, Serialize};

use crate::text::shorten;
use crate::{Kinds, MANY_OWNERS_THRESHOLD, Outcome, OwnerReference, WatchProgress};
use data::DataSurvey;
pub use data::{DataAtStake, HeldWithData};
use data_index::DataIndex;
pub(crate) use definitions::DefinitionRead;
pub use owner_groups::GroupKind;
use owner_groups::OwnerGroups;
use requests::Request;
use unseen_owners::UnseenOwners;

/// The highest configurable cascade limit. Counting a cascade also stops after this many owner references, because the
/// state lock is held while counting. Visiting that many references takes a few milliseconds.
pub const CASCADE_LIMIT_MAX: usize = 20_000;

/// How long the size of an allowed cascade is cached. During this time, as many objects as were counted may be deleted
/// without a recount. Restored objects use [`RESTORE_LASTS`] instead.
const ALLOWANCE_LASTS: Duration = Duration::from_secs(5);
/// Owners with a longer UID are exempt from cascade limits. Real UIDs have 36 bytes, so such an owner never existed and
/// cannot have been deleted by mistake.
const UID_BYTES_MAX: usize = 256;
/// The maximum number of entries in [`Cascades::admitted`]. A full map is cleared, which only causes recounts.
const ADMITTED_MAX: usize = 1_000;
/// The maximum number of held cascades. An evicted cascade is counted again before any of its objects is deleted.
const HELD_MAX: usize = 1_000;
/// The maximum number of held cascades that survive a restart. They are saved in the leader election Lease, and each
/// adds about 300 bytes to every renewal.
const SAVED_MAX: usize = 32;
/// The maximum number of stored releases (approvals of held cascades). Each owner inside a released cascade gets an
/// entry too. If an entry is evicted, its cascade may be held again.
const RELEASED_MAX: usize = 10_000;
/// The interval at which a held cascade is recounted, and at which obsolete entries are pruned from [`Cascades`].
const RECOUNT_INTERVAL: Duration = Duration::from_secs(60);
/// An object of a held cascade is checked again after this time, even if nobody has released the cascade.
const HELD_DELAY: Duration = Duration::from_secs(300);
/// How long to wait before deleting the first restored object of a namespace. A backup tool creates objects gradually,
/// so an earlier count would be too low. A count that is within the limits also stays valid for this long.
const RESTORE_LASTS: Duration = Duration::from_secs(60);
/// The maximum number of namespaces in [`Cascades::restored`]. If the map is full, restored objects in other namespaces
/// are retried after [`RESTORE_LASTS`].
const RESTORED_MAX: usize = 1_000;
/// The minimum time between two counts of restored objects. Each count reads all nodes of the graph, which takes 15 ms
/// for a million nodes.
const RESTORED_COUNT_INTERVAL: Duration = Duration::from_millis(200);

/// The pseudo-resource that selects restored objects in [`CascadeLimit::resource`]. No resource in the core group has
/// this name.
pub const RESTORED: &str = "restored";

/// The key in [`CascadeSize::by_resource`] for the claims of pods' ephemeral volumes. They are meant to be deleted with
/// their pod, so a limit on claims does not count them.
const EPHEMERAL_CLAIMS: &str = "ephemeral persistentvolumeclaims";

/// How many objects a cascade may have.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct CascadeLimit {
    /// The resource whose objects count, as in `replicasets.apps`, or [`RESTORED`]. `None` means all objects. See
    /// also [`CascadeLimit::data`].
    pub resource: Option<String>,
    /// The maximum number of objects in a cascade. It must not exceed [`CASCADE_LIMIT_MAX`].
    pub objects: usize,
    /// A cascade that exceeds `objects` is still allowed if it covers at most this percentage of the matching objects
    /// in the cluster, and does not exceed [`CASCADE_LIMIT_MAX`].
    pub percent: usize,
}

/// Why the objects of a cascade are deleted.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum CascadeCause {
    /// This owner is gone or in foreground deletion.
    Owner(Coordinate),
    /// Owners of this kind were deleted together.
    Kind(GroupKind),
    /// The objects were restored into a namespace without their owners.
    Restored,
}

/// A cascade that is too large, or that can destroy data.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct HeldCascade {
    /// Why its objects would be deleted.
    pub cause: CascadeCause,
    /// Identifies the cascade in a release. For a single owner, the key is the owner's `NAMESPACE/UID`. For the other
    /// causes, it contains the UID of the first dependent that was checked, so that an old release never applies to a
    /// new cascade.
    pub key: String,
    /// The namespace of the dependent that was checked first. Empty if the cascade concerns the whole cluster.
    pub namespace: String,
    /// What would be deleted.
    pub size: CascadeSize,
    /// Whether the hold was inherited from a previous leader. The cascade may be within the limits now.
    #[serde(default)]
    pub is_inherited: bool,
    /// The budget (number of objects) of the last refused release. A release is refused if its budget is too small for
    /// the cascade, or is used up. The release stays refused even if the cascade shrinks, because a user may be
    /// rescuing the cascade's objects.
    pub refused: Option<usize>,
}

impl HeldCascade {
    /// Creates a held cascade that is not inherited and has no refused release.
    pub fn new(cause: CascadeCause, key: String, namespace: String, size: CascadeSize) -> HeldCascade {
        HeldCascade { cause, key, namespace, size, is_inherited: false, refused: None }
    }

    /// The text that releases this cascade; see `State::recheck_cascades`. `None` if the key has unusual characters.
    /// The key comes from an untrusted owner reference, and could inject commands when a user pastes it into a shell.
    pub fn release(&self) -> Option<String> {
        let key = &self.key;
        // A release that equals the refused one would be ignored, so add one to the count in that case.
        let objects = self.size.objects.saturating_add((self.refused == Some(self.size.objects)).into());
        key.chars()
            .all(|c| c.is_ascii_alphanumeric() || matches!(c, '-' | '/'))
            .then(|| format!("{key}:{objects}"))
    }

    /// Whether this is the cascade of `owner`, or of several owners such as `owner`. The caller must know that `owner`
    /// is gone or being deleted. `namespace` is that of the dependent.
    pub fn covers(&self, owner: &OwnerReference, namespace: &str) -> bool {
        match &self.cause {
            CascadeCause::Owner(it) => {
                it.uid == Uid::new(&owner.uid) && ["", namespace].contains(&it.namespace.as_str())
            }
            CascadeCause::Kind(it) => it.kind == owner.kind && it.group == group_of(&owner.api_version),
            CascadeCause::Restored => self.namespace == namespace,
        }
    }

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

    fn root(&self) -> Root {
        match &self.cause {
            CascadeCause::Owner(owner) => Root::Owner(owner.uid.clone(), owner.namespace.clone()),
            CascadeCause::Kind(kind) => Root::Kind(kind.clone()),
            CascadeCause::Restored => Root::Restored(self.namespace.clone()),
        }
    }
}

/// The number of objects in a cascade. Objects that are already being deleted do not count.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct CascadeSize {
    /// The total. More than [`CASCADE_LIMIT_MAX`] if counting stopped early.
    pub objects: usize,
    /// The number of counted objects, by resource.
    pub by_resource: BTreeMap<String, usize>,
}

impl CascadeSize {
    /// The resources with their numbers of objects, the largest number first.
    pub fn resources(&self) -> Vec<(&String, usize)> {
        let mut resources: Vec<_> = self.by_resource.iter().map(|(name, count)| (name, *count)).collect();
        resources.sort_by_key(|(_, count)| Reverse(*count));
        resources
    }
}

/// The cascades that are allowed, held or released.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Cascades {
    #[serde(with = "crate::pairs")]
    admitted: HashMap<Root, Allowance>,
    #[serde(with = "crate::pairs")]
    held: HashMap<Root, Held>,
    /// The releases that are in effect, by [`HeldCascade::key`].
    released: HashMap<String, Release>,
    /// The namespaces with restored objects that must not be deleted yet. An entry is removed when [`RESTORE_LASTS`]
    /// has passed and the objects have been counted.
    restored: HashMap<String, Restored>,
    restored_counted_at: Duration,
    pub(crate) groups: OwnerGroups,
    #[serde(default)]
    pub(crate) data_index: DataIndex,
    #[serde(default)]
    unseen_owners: UnseenOwners,
    /// The objects of each released `Root::Kind` or `Root::Restored` cascade, until all of them are deleted. The map
    /// needs no limit, because only a manual release adds an entry.
    #[serde(with = "crate::pairs")]
    released_objects: HashMap<Root, HashSet<Uid>>,
    /// The owners of restored objects that an attempt has found absent, but that are still virtual nodes in the graph.
    absent_virtual_owners: HashSet<Uid>,
    pruned_at: Duration,
}

/// Identifies a cascade by what its objects have in common.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
enum Root {
    /// The owner's UID and namespace. The namespace is empty if the owner is cluster-scoped or its kind is not served.
    /// If the UID alone identified the cascade, anybody could add objects to the cascade of an owner in another
    /// namespace.
    Owner(Uid, String),
    /// The objects' owners have this kind, and were deleted together.
    Kind(GroupKind),
    /// The objects were restored into this namespace.
    Restored(String),
}

impl Root {
    /// `has_data` is `None` if the cascade is not held yet.
    fn describe_wait(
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

#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
struct Restored {
    /// When the first restored object of the namespace was checked.
    since: Duration,
    /// How often restored objects of the namespace were checked since they were last counted. This is an upper bound
    /// for the number of new objects, because an object can be checked more than once.
    checks: usize,
}

/// How many objects of a cascade may be deleted before it is counted again.
#[derive(Clone, Debug, Serialize, Deserialize)]
struct Allowance {
    deletes_left: usize,
    until: Duration,
    /// Whether a user has confirmed the cascade. Otherwise the count has found no data, and covers none.
    #[serde(default)]
    is_released: bool,
}

/// The budget of deletions in a released cascade. Each deleted dependent reduces it by one.
#[derive(Clone, Debug, Serialize, Deserialize)]
struct Release {
    objects: usize,
    left: usize,
    /// Whether the release stays in the Lease. False if it comes from a request, or from an enclosing cascade.
    is_in_lease: bool,
    /// Dependents whose deletion was allowed. They are subtracted from `left` only once the graph shows the deletion,
    /// because a deletion may fail and be retried.
    in_flight: HashSet<Uid>,
}

impl Release {
    /// Allows the deletion of `dependent`. Returns the remaining budget, which the dependent's own cascade may use.
    fn admit(&mut self, dependent: &Uid) -> usize {
        // A cascade above `CASCADE_LIMIT_MAX` has no exact count, so its budget is never reduced.
        if self.objects <= CASCADE_LIMIT_MAX {
            self.in_flight.insert(dependent.clone());
        }
        self.left.saturating_sub(self.in_flight.len())
    }

    /// Subtracts the deleted dependents from the budget, and returns the remaining budget.
    fn subtract_deleted(&mut self, graph: &Graph) -> usize {
        let deleted = self.in_flight.extract_if(|uid| graph.get(uid).is_none_or(Node::is_being_deleted));
        self.left = self.left.saturating_sub(deleted.count());
        self.in_flight.shrink_to_fit();
        self.left
    }
}

#[derive(Clone, Debug, Serialize, Deserialize)]
struct Held {
    cascade: HeldCascade,
    #[serde(default)]
    data: Vec<DataAtStake>,
    counted_at: Duration,
    is_reported: bool,
    /// Whether a user has begun to keep the objects. The cascade shrinks then, but must not lose its place in the Lease.
    #[serde(default)]
    is_being_kept: bool,
}

/// The parts of `State` that are read to count a cascade and to compare it with the limits.
pub(crate) struct CascadeContext<'a> {
    pub(crate) graph: &'a Graph,
    pub(crate) kinds: &'a Kinds,
    pub(crate) watches: &'a WatchProgress,
    pub(crate) limits: &'a [CascadeLimit],
    pub(crate) now: Duration,
}

impl CascadeContext<'_> {
    fn restored_limit(&self) -> Option<usize> {
        self.limits.iter().find(|it| it.resource.as_deref() == Some(RESTORED)).map(|it| it.objects)
    }

    fn is_within_limits(&self, root: &Root, size: &CascadeSize, data: &[DataAtStake]) -> bool {
        let is_within = |limit: &CascadeLimit| {
            let count = match limit.resource.as_deref() {
                _ if limit.is_data() => data.len(),
                Some(RESTORED) if !matches!(root, Root::Restored(_)) => 0,
                Some(RESTORED) | None => size.objects,
                Some(resource) => size.by_resource.get(resource).copied().unwrap_or_default(),
            };
            count <= limit.objects || 100 * count <= limit.percent * self.population(limit)
        };
        size.objects <= CASCADE_LIMIT_MAX && self.limits.iter().all(is_within)
    }

    /// The resource of a kind, as in `replicasets.apps`, or the kind if it is not served.
    fn resource_name(&self, api_version: &str, kind: &str) -> String {
        self.kinds.resolve(api_version, kind).map_or(kind.into(), |resource| resource.to_string())
    }

    /// The number of objects in the cluster to which a limit applies.
    fn population(&self, limit: &CascadeLimit) -> usize {
        match &limit.resource {
            None => self.graph.len() - self.graph.virtual_len(),
            Some(name) => self.watches.source_of(name).map_or(0, |source| self.graph.source_len(source)),
        }
    }
}

impl Cascades {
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
            for root in self.roots(&owner, is_served, namespace, context) {
                // Several owners can lead to the same cascade. Count the item only once in each cascade.
                if checked.contains(&root) {
                    continue;
                }
                if let Some(objects) = self.released_objects.get(&root).filter(|it| it.contains(item)) {
                    released = released.max(Some(objects.len()));
                } else if let Some(delay) = self.delay(item, &root, owner.clone(), namespace, context) {
                    let has_data = self.held.get(&root).map(|held| !held.data.is_empty());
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
        let is_held = |root: &Root| self.held.contains_key(root);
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
        if self.held.contains_key(root) {
            return Some(HELD_DELAY);
        }
        if context.limits.is_empty() {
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
            && data.iter().all(|entry| entry.resource == "secrets")
            && context.is_within_limits(root, &size, &[])
            && let Some(wait) = self.unseen_owners.wait(owner_key(uid, namespace), now)
        {
            return Some(wait);
        }
        self.insert_held(self.new_held(item, root, owner, namespace, size, context.graph), data, now);
        Some(HELD_DELAY)
    }

    /// The node of `item`, if a limit asks for data and the item's deletion can destroy some.
    fn at_stake<'g>(&self, item: &Uid, root: &Root, context: &CascadeContext<'g>) -> Option<Node<'g>> {
        let mut survey = DataSurvey::new(&self.data_index, root, context)?;
        context.graph.get(item).filter(|node| survey.destroyed_with(*node).is_some())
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

    /// Calls `visit` for each object of a cascade. Returns false if it stopped early at [`CASCADE_LIMIT_MAX`].
    fn visit<'g>(&self, root: &Root, graph: &'g Graph, visit: impl FnMut(Node<'g>)) -> bool {
        match root {
            Root::Owner(owner, namespace) => graph.cascade(owner, namespace, CASCADE_LIMIT_MAX, visit),
            Root::Kind(kind) => graph.cascade_of_owners(self.groups.owners(kind), CASCADE_LIMIT_MAX, visit),
            Root::Restored(namespace) => {
                let is_absent = |owner: &Uid| self.absent_virtual_owners.contains(owner);
                graph.cascade_of_never_observed(namespace, is_absent, CASCADE_LIMIT_MAX, visit)
            }
        }
    }

    /// The size of a cascade, and its data if a limit asks for that. `at_stake` counts even if the graph does not show
    /// it in the cascade, because a read can be ahead of the watches.
    fn count<'g>(
        &self,
        root: &Root,
        mut at_stake: Option<Node<'g>>,
        context: &CascadeContext<'g>,
    ) -> (CascadeSize, Vec<DataAtStake>) {
        let mut kinds: BTreeMap<(&str, &str), usize> = BTreeMap::new();
        let mut survey = DataSurvey::new(&self.data_index, root, context);
        let mut add = |node: Node<'g>| {
            if !node.is_being_deleted() {
                let kind = if is_ephemeral_claim(node) { EPHEMERAL_CLAIMS } else { node.kind() };
                *kinds.entry((node.api_version(), kind)).or_default() += 1;
                survey.iter_mut().for_each(|survey| survey.add(node));
            }
        };
        let is_complete = self.visit(root, context.graph, |node| {
            at_stake.take_if(|item| *item == node);
            add(node);
        });
        at_stake.into_iter().for_each(add);
        let objects = if is_complete { kinds.values().sum() } else { CASCADE_LIMIT_MAX + 1 };
        let mut by_resource = BTreeMap::new();
        for ((api_version, kind), count) in kinds {
            *by_resource.entry(context.resource_name(api_version, kind)).or_default() += count;
        }
        (CascadeSize { objects, by_resource }, survey.map(DataSurvey::finish).unwrap_or_default())
    }

    /// Whether `State::recheck_cascades` must be called even if there are no releases.
    pub fn needs_recheck(&self) -> bool {
        !self.held.is_empty()
            || !self.groups.is_empty()
            || !self.absent_virtual_owners.is_empty()
            || !self.released_objects.is_empty()
            || self.released.values().any(|it| !it.is_in_lease)
    }

    pub(crate) fn recheck(
        &mut self,
        releases: &str,
        context: &CascadeContext<'_>,
        effects: &mut Vec<Effect>,
    ) {
        let now = context.now;
        if self.pruned_at + RECOUNT_INTERVAL <= now {
            self.pruned_at = now;
            self.groups.prune(context.graph, context.kinds);
            self.released.values_mut().for_each(|it| _ = it.subtract_deleted(context.graph));
            self.absent_virtual_owners.retain(|uid| context.graph.get(uid).is_some_and(Node::is_virtual));
            self.released_objects.retain(|_, objects| {
                objects.iter().any(|uid| context.graph.get(uid).is_some_and(|it| !it.is_being_deleted()))
            });
        }
        self.drop_finished_releases(context.graph);
        for request in releases.split(',').filter_map(Request::parse) {
            self.apply(&request, context, effects);
        }
        let releases: BTreeMap<String, usize> = releases.split(',').filter_map(parse_release).collect();
        for (key, objects) in releases {
            let held = self.held().filter(|it| it.key == key && it.refused != Some(objects));
            let roots: Vec<Root> = held.map(HeldCascade::root).collect();
            roots.iter().for_each(|root| self.recount(root, Some(objects), context, effects));
            self.release(key, objects, true);
        }
        if let Some(root) = self.oldest_held(|held| held.counted_at + RECOUNT_INTERVAL <= now) {
            self.recount(&root, None, context, effects);
        }
    }

    /// Recounts a held cascade, and lifts the hold if the cascade is empty or fits into `budget`. `budget` is the
    /// number of deletions that a user's release allows, or `None` if there is no release.
    fn recount(
        &mut self,
        root: &Root,
        budget: Option<usize>,
        context: &CascadeContext<'_>,
        effects: &mut Vec<Effect>,
    ) {
        let (size, data) = self.count(root, None, context);
        let Some(held) = self.held.get_mut(root) else { return };
        // An inherited cascade only counts as empty once all resources are listed, because its objects may not be in
        // the graph yet.
        let is_empty = size.objects == 0 && (!held.cascade.is_inherited || context.watches.has_listed_all());
        if !is_empty && budget.is_none_or(|objects| objects < size.objects) {
            held.is_reported &= held.cascade.size == size && held.data == data && budget.is_none();
            held.cascade.refused = budget.or(held.cascade.refused);
            (held.cascade.size, held.data, held.counted_at) = (size, data, context.now);
            return;
        }
        self.held.remove(root);
        // Requeue the cascade's objects. The visit stops at `CASCADE_LIMIT_MAX`, but the remaining objects are retried
        // after `HELD_DELAY` anyway.
        let mut objects = Vec::new();
        self.visit(root, context.graph, |node| objects.push(node.uid()));
        effects.extend(objects.iter().cloned().map(Effect::AttemptToDelete));
        if budget.is_some() && !matches!(root, Root::Owner(..)) {
            self.released_objects.entry(root.clone()).or_default().extend(objects);
        }
    }

    /// The held cascades, in no particular order.
    pub fn held(&self) -> impl ExactSizeIterator<Item = &HeldCascade> {
        self.held.values().map(|held| &held.cascade)
    }

    /// The held cascades that the next leader must pass to `State::inherit_cascades`. If there are too many,
    /// the largest cascade of each namespace has priority, so that one tenant cannot displace the cascades of others.
    /// Only a cascade whose objects are being kept has a higher one.
    pub fn to_save(&self) -> Vec<HeldCascade> {
        let mut held: Vec<&HeldCascade> = self.held().filter(|it| it.release().is_some()).collect();
        held.sort_by_key(|it| (&it.namespace, Reverse(it.size.objects), &it.key));
        let by_namespace = held.chunk_by(|a, b| a.namespace == b.namespace);
        let mut ranked: Vec<_> = by_namespace.flat_map(|held| held.iter().copied().enumerate()).collect();
        let kept: HashSet<&str> =
            self.held.values().filter(|it| it.is_being_kept).map(|it| it.cascade.key.as_str()).collect();
        ranked.sort_by_key(|(rank, it)| {
            (!kept.contains(it.key.as_str()), *rank, !it.namespace.is_empty(), Reverse(it.size.objects))
        });
        let without_resources = |(_, cascade): (usize, &HeldCascade)| {
            let size = CascadeSize { objects: cascade.size.objects, by_resource: BTreeMap::new() };
            HeldCascade { size, ..cascade.clone() }
        };
        ranked.into_iter().take(SAVED_MAX).map(without_resources).collect()
    }

    /// Implements `State::take_held_cascades`.
    pub(crate) fn take_unreported(&mut self, max: usize) -> Vec<HeldCascade> {
        let new = self.held.values_mut().filter(|held| !held.is_reported).take(max);
        new.map(|held| {
            held.is_reported = true;
            held.cascade.clone()
        })
        .collect()
    }

    pub(crate) fn inherit_all(&mut self, saved: &[HeldCascade], context: &CascadeContext<'_>) {
        saved.iter().take(SAVED_MAX).for_each(|cascade| self.inherit(cascade, context));
    }

    fn inherit(&mut self, cascade: &HeldCascade, context: &CascadeContext<'_>) {
        let root = cascade.root();
        if let Some(held) = self.held.get_mut(&root) {
            // This instance already held the cascade when it last was the leader. Another leader may have refused a
            // release since then.
            held.cascade.refused = cascade.refused.or(held.cascade.refused);
            return;
        }
        if let Root::Kind(kind) = &root {
            self.search_group(kind, context);
        }
        // Keep the saved size for restored objects: they cannot be recounted until their owners have been read.
        let (size, data) = match root {
            Root::Restored(_) => (cascade.size.clone(), Vec::new()),
            _ => self.count(&root, None, context),
        };
        self.insert_held(HeldCascade { size, is_inherited: true, ..cascade.clone() }, data, context.now);
    }

    /// Records that an attempt wants to delete a restored object. Returns how much longer the restored objects of
    /// `namespace` must wait, and whether the caller must count them now.
    fn check_restored(&mut self, namespace: &str, limit: usize, now: Duration) -> (Duration, bool) {
        let age = |it: &Restored| now.saturating_sub(it.since);
        // Expire old entries, whose objects may have disappeared. Objects that are restored later start a new wait.
        self.restored.retain(|_, it| age(it) < 2 * RESTORE_LASTS);
        if RESTORED_MAX <= self.restored.len() && !self.restored.contains_key(namespace) {
            return (RESTORE_LASTS, false);
        }
        let restored =
            self.restored.entry(namespace.to_owned()).or_insert(Restored { since: now, checks: 0 });
        restored.checks += 1;
        let wait = RESTORE_LASTS.saturating_sub(age(restored));
        if !wait.is_zero() && restored.checks <= limit {
            return (wait, false);
        }
        if now < self.restored_counted_at + RESTORED_COUNT_INTERVAL {
            // Another count ran too recently. Wait long enough for every waiting namespace to be counted once.
            let turns = u32::try_from(self.restored.len()).unwrap_or(u32::MAX);
            return (wait.max(RESTORED_COUNT_INTERVAL.saturating_mul(turns)), false);
        }
        self.restored_counted_at = now;
        restored.checks = 0;
        if wait.is_zero() {
            self.restored.remove(namespace);
        }
        (wait, true)
    }

    /// The total size of the sets that have no fixed limit and are bounded only by the size of the graph.
    pub(crate) fn tracked_len(&self) -> usize {
        let released: usize = self.released_objects.values().map(HashSet::len).sum();
        self.groups.owners_len() + self.absent_virtual_owners.len() + released + self.data_index.len()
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

    fn insert_held(&mut self, cascade: HeldCascade, data: Vec<DataAtStake>, now: Duration) {
        if HELD_MAX <= self.held.len()
            && let Some(oldest) = self.oldest_held_of_largest_namespace()
        {
            self.held.remove(&oldest);
        }
        self.held.insert(
            cascade.root(),
            Held { cascade, data, counted_at: now, is_reported: false, is_being_kept: false },
        );
    }

    /// Chooses the held cascade to evict: the least recently counted one in the namespace with the most held cascades.
    /// A tenant must not be able to evict the cascades of other namespaces. After an eviction, a cascade's objects are
    /// deleted if it has shrunk below the limits.
    fn oldest_held_of_largest_namespace(&self) -> Option<Root> {
        let counts: Shares<&str> = self.held().map(|it| (&*it.namespace, 1)).collect();
        let largest = *counts.largest()?;
        self.oldest_held(|held| held.cascade.namespace == largest)
    }

    fn release(&mut self, key: String, objects: usize, is_in_lease: bool) {
        if RELEASED_MAX <= self.released.len() && !self.released.contains_key(&key) {
            // First evict the releases that were derived from an enclosing cascade. If a release from the Lease were
            // evicted, it would be read from the Lease again, which would reset its budget.
            let has_others = self.released.values().any(|it| !it.is_in_lease);
            self.released.retain(|_, it| has_others && it.is_in_lease);
        }
        if self.released.get(&key).is_none_or(|known| known.objects != objects) {
            self.released
                .insert(key, Release { objects, left: objects, is_in_lease, in_flight: HashSet::new() });
        }
    }

    fn oldest_held(&self, is_eligible: impl Fn(&Held) -> bool) -> Option<Root> {
        let eligible = self.held.iter().filter(|(_, held)| is_eligible(held));
        // Break ties deterministically, so that a replay chooses the same cascade.
        eligible
            .min_by_key(|(_, held)| (held.counted_at, &held.cascade.key, &held.cascade.namespace))
            .map(|(root, _)| root.clone())
    }
}

/// The owners of an object to which cascade limits apply.
pub(crate) fn limited_owners(owners: &[OwnerReference]) -> impl Iterator<Item = &OwnerReference> {
    owners.iter().take(MANY_OWNERS_THRESHOLD).filter(|it| it.uid.len() <= UID_BYTES_MAX)
}

/// The [`HeldCascade::key`] of an owner's cascade. It includes the namespace, because otherwise releasing one tenant's
/// cascade could also release another tenant's.
fn owner_key(owner: &Uid, namespace: &str) -> String {
    format!("{namespace}/{owner}")
}

fn parse_release(text: &str) -> Option<(String, usize)> {
    let (key, objects) = text.trim().rsplit_once(':')?;
    Some((key.to_owned(), objects.parse().ok()?))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn r5_tenant_cannot_push_out_held_cascades_of_others() {
        let mut cascades = Cascades::default();
        let mut hold = |uid: &str, namespace: &str, second| {
            let (key, namespace, size) = (uid.to_owned(), namespace.to_owned(), CascadeSize::default());
            let owner = OwnerReference { uid: uid.into(), ..OwnerReference::default() };
            let cause = CascadeCause::Owner(owner.coordinate_in(""));
            cascades.insert_held(
                HeldCascade::new(cause, key, namespace, size),
                Vec::new(),
                Duration::from_secs(second),
            );
        };
        hold("other", "other", 0);
        for n in 1..=2 * HELD_MAX as u64 {
            hold(&format!("hostile-{n}"), "hostile", n);
        }
        assert_eq!(cascades.held.len(), HELD_MAX);
        assert!(cascades.held.contains_key(&Root::Owner("other".into(), String::new())));
        let saved = cascades.to_save();
        assert!(saved.len() == SAVED_MAX && saved.iter().any(|it| it.namespace == "other"));
    }

    #[test]
    fn r5_f3_held_cascade_shortens_the_owner_reference() {
        let long = "x".repeat(1_000);
        let [api_version, kind, name] = [&long; 3].map(String::clone);
        let owner = Coordinate { api_version, kind, name, namespace: "ns".into(), uid: "o".into() };
        let (cascades, root) = (Cascades::default(), Root::Owner("o".into(), "ns".into()));
        let held = cascades.new_held(&"1".into(), &root, owner, "ns", CascadeSize::default(), &Graph::new());
        assert!(!serde_json::to_string(&held).unwrap().contains(&long));
    }

    #[test]
    fn r5_f3_derived_releases_are_evicted_first() {
        for (are_in_lease, kept) in [(false, vec!["first", "new"]), (true, vec!["new"])] {
            let mut cascades = Cascades::default();
            cascades.release("first".into(), 1, true);
            (1..RELEASED_MAX).for_each(|n| cascades.release(n.to_string(), 1, are_in_lease));
            cascades.release("first".into(), 1, true);
            assert_eq!(cascades.released.len(), RELEASED_MAX, "a known release evicts nothing");
            cascades.release("new".into(), 1, true);
            assert_eq!(
                cascades.released.keys().map(String::as_str).collect::<HashSet<_>>(),
                HashSet::from_iter(kept)
            );
        }
    }

    #[test]
    fn r5e_f3_further_namespaces_wait_for_a_free_entry() {
        let entry = |n: usize| (n.to_string(), Restored { since: Duration::ZERO, checks: 1 });
        let mut cascades =
            Cascades { restored: (0..RESTORED_MAX).map(entry).collect(), ..Cascades::default() };
        assert_eq!(cascades.check_restored("new", 0, RESTORE_LASTS), (RESTORE_LASTS, false));
        assert_eq!(cascades.check_restored("0", 0, RESTORE_LASTS), (Duration::ZERO, true));
    }
}
