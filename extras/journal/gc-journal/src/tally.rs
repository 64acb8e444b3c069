//! Counts the deletions that the watches show, by root cause, and decides which are worth a line in the log.
//!
//! It does not matter who deletes, so the counts are the same in a dry run, on a standby and on the leader. An object
//! counts when its deletion begins, because a finalizer can keep it for days.

use std::cmp::Reverse;
use std::sync::Arc;
use std::time::Duration;

use gc_api::ApiResource;
use gc_fair::memory::shrink;
use gc_graph::{Coordinate, Node, Uid, group_of};
use gc_loss::is_ephemeral_claim;
use hashbrown::HashMap;

use super::journal::Journal;

/// The sizes by which [`Tally::cascades_over`] counts cascades, in objects.
pub const SIZES: [usize; 5] = [0, 10, 100, 1_000, 10_000];
/// The sizes by which [`Tally::data_over`] counts deletions, in objects of one category.
pub const DATA_SIZES: [usize; 4] = [0, 10, 100, 1_000];
/// Claims and volumes that are deleted without a common cause count as one deletion for this long, because a tool deletes
/// them one by one.
const BATCH: Duration = Duration::from_secs(60);
/// A cascade with more objects is large.
const LARGE: usize = 100;
/// More deletions within [`PERIOD`] are reported, even if they have no common cause.
const BURST: usize = 1_000;
/// The period in which a burst is counted. A cascade without a deletion for this long has ended.
const PERIOD: Duration = Duration::from_secs(600);
/// The interval between reports about a cascade that keeps growing.
const REPORT_EVERY: Duration = Duration::from_secs(10);
/// A cascade that has not grown for this long is reported at once, because it has probably ended.
pub const QUIET: Duration = Duration::from_secs(3);
/// The maximum number of cascades that are counted at the same time. At this limit, the smaller half is dropped.
const CASCADES_MAX: usize = 1_024;
/// The maximum number of resources that are counted separately in one cascade.
const RESOURCES_MAX: usize = 32;

/// The type of the deletion that has taken an object along.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Cause {
    /// The object itself was deleted.
    Direct,
    /// A direct or indirect owner was deleted.
    Owner,
    /// A namespace was deleted.
    Namespace,
    /// A CustomResourceDefinition was deleted.
    Definition,
}

impl Cause {
    /// All causes.
    pub const ALL: &[Cause] = &[Cause::Direct, Cause::Owner, Cause::Namespace, Cause::Definition];

    /// The cause of the deletions that the deletion of `root` leads to.
    pub fn of(root: &Coordinate) -> Cause {
        match (group_of(&root.api_version), root.kind.as_str()) {
            ("", "Namespace") => Cause::Namespace,
            ("apiextensions.k8s.io", "CustomResourceDefinition") => Cause::Definition,
            _ => Cause::Owner,
        }
    }

    /// The value of the label in metrics.
    pub fn as_str(self) -> &'static str {
        match self {
            Cause::Direct => "direct",
            Cause::Owner => "owner",
            Cause::Namespace => "namespace",
            Cause::Definition => "definition",
        }
    }
}

/// How much is lost with an object.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Category {
    /// Pods, Jobs, what they own other than claims, and objects with scratch data. A healthy cluster
    /// deletes them all the time.
    Transient,
    /// PersistentVolumeClaims without scratch data.
    Claims,
    /// Namespaces.
    Namespaces,
    /// CustomResourceDefinitions.
    Definitions,
    /// All other objects.
    Other,
    /// PersistentVolumes without scratch data.
    Volumes,
}

impl Category {
    /// All categories.
    pub const ALL: &[Category] = &[
        Category::Transient,
        Category::Claims,
        Category::Namespaces,
        Category::Definitions,
        Category::Other,
        Category::Volumes,
    ];

    /// The categories whose objects can have data.
    pub const DATA: [Category; 4] =
        [Category::Claims, Category::Volumes, Category::Namespaces, Category::Definitions];

    /// `owners` has the API version and the kind of each owner.
    fn of<'o>(resource: &ApiResource, mut owners: impl Iterator<Item = (&'o str, &'o str)>) -> Category {
        match (resource.group.as_str(), resource.resource.as_str()) {
            ("", "namespaces") => Category::Namespaces,
            ("apiextensions.k8s.io", "customresourcedefinitions") => Category::Definitions,
            ("", "pods") | ("batch", "jobs") => Category::Transient,
            // A StatefulSet makes a pod the owner of a claim when it scales down.
            ("", "persistentvolumeclaims") => Category::Claims,
            ("", "persistentvolumes") => Category::Volumes,
            _ if owners.any(|(api_version, kind)| is_transient(api_version, kind)) => Category::Transient,
            _ => Category::Other,
        }
    }

    /// The value of the label in metrics.
    pub fn as_str(self) -> &'static str {
        match self {
            Category::Transient => "transient",
            Category::Claims => "persistentvolumeclaims",
            Category::Namespaces => "namespaces",
            Category::Definitions => "customresourcedefinitions",
            Category::Other => "other",
            Category::Volumes => "persistentvolumes",
        }
    }
}

fn is_transient(api_version: &str, kind: &str) -> bool {
    matches!((group_of(api_version), kind), ("", "Pod") | ("batch", "Job"))
}

/// An object whose deletion has begun.
#[derive(Clone, Debug)]
pub struct Deleted {
    uid: Uid,
    resource: Arc<ApiResource>,
    category: Category,
    /// Only namespaces and definitions need their name.
    name: Option<Box<str>>,
}

impl Deleted {
    /// Describes `node`, an object of `resource`.
    pub fn new(resource: &Arc<ApiResource>, node: Node<'_>) -> Deleted {
        let owners = node.named_owners().map(|([api_version, kind, _], _)| (api_version, kind));
        let category =
            if is_ephemeral_claim(node) { Category::Transient } else { Category::of(resource, owners) };
        let name =
            matches!(category, Category::Namespaces | Category::Definitions).then(|| node.name().into());
        Deleted { uid: node.uid(), resource: Arc::clone(resource), category, name }
    }

    /// Like [`Deleted::new`], but also recognizes all scratch data, of which only `journal` knows.
    pub fn in_journal(journal: &Journal, resource: &Arc<ApiResource>, node: Node<'_>) -> Deleted {
        let mut deleted = Deleted::new(resource, node);
        if Category::DATA.contains(&deleted.category) && journal.is_scratch(&deleted.uid) {
            deleted.category = Category::Transient;
        }
        deleted
    }

    /// The object's UID.
    pub fn uid(&self) -> &Uid {
        &self.uid
    }
}

/// What the log should say about a cascade or a burst.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Report {
    /// The object whose deletion has taken the others along. `None` for a burst: many deletions in a short time, other
    /// than those of transient objects and of the contents of namespaces and definitions.
    pub root: Option<Coordinate>,
    /// The number of objects so far, without the root. It is 0 if a namespace or a definition was only just deleted.
    pub objects: usize,
    /// The number of objects of each resource, largest first. The sum is less than `objects` if there are very many
    /// resources.
    pub by_resource: Vec<(String, usize)>,
    /// The time from the first deletion to the last.
    pub duration: Duration,
    /// Whether the deletion is large, or has destroyed volumes, namespaces, definitions, or the objects of a definition.
    pub is_alarming: bool,
}

#[derive(Clone, Debug, Default)]
struct Group {
    root: Option<Coordinate>,
    objects: usize,
    by_resource: Vec<(Arc<ApiResource>, usize)>,
    /// The number of objects in each of [`Category::DATA`].
    data: [usize; 4],
    first_at: Duration,
    last_at: Duration,
    /// The time and the number of objects of the last report.
    reported: Option<(Duration, usize)>,
}

impl Group {
    fn add(&mut self, now: Duration, object: &Deleted) {
        (self.objects, self.last_at) = (self.objects + 1, now);
        self.data_count(object.category).into_iter().for_each(|count| *count += 1);
        if let Some((_, count)) = self.by_resource.iter_mut().find(|(it, _)| *it == object.resource) {
            *count += 1;
        } else if self.by_resource.len() < RESOURCES_MAX {
            self.by_resource.push((Arc::clone(&object.resource), 1));
        }
    }

    fn data_count(&mut self, category: Category) -> Option<&mut usize> {
        self.data.get_mut(Category::DATA.iter().position(|data| *data == category)?)
    }

    fn is_alarming(&self) -> bool {
        match self.root.as_ref().map(Cause::of) {
            None => BURST < self.objects,
            Some(Cause::Definition) => 0 < self.objects,
            Some(_) => self.data != [0; 4] || LARGE < self.objects,
        }
    }

    fn is_due(&self, now: Duration) -> bool {
        let is_container = self.root.as_ref().is_some_and(|root| Cause::of(root) != Cause::Owner);
        match self.reported {
            None => is_container || self.is_alarming(),
            Some((_, objects)) if objects == self.objects => false,
            // A busy cluster is in a burst all the time, so a burst is reported less and less often.
            Some((_, objects)) if self.root.is_none() => {
                2 * objects <= self.objects || self.first_at + PERIOD <= now
            }
            Some((at, objects)) => objects == 0 || at + REPORT_EVERY <= now || self.last_at + QUIET <= now,
        }
    }

    fn report(&mut self, now: Duration) -> Report {
        self.reported = Some((now, self.objects));
        let mut by_resource: Vec<_> =
            self.by_resource.iter().map(|(it, count)| (it.to_string(), *count)).collect();
        by_resource.sort_by(|(a, of_a), (b, of_b)| (of_b, a).cmp(&(of_a, b)));
        Report {
            root: self.root.clone(),
            objects: self.objects,
            by_resource,
            duration: self.last_at.saturating_sub(self.first_at),
            is_alarming: self.is_alarming(),
        }
    }
}

/// The counts of observed deletions, with bounded memory.
#[derive(Clone, Debug, Default)]
pub struct Tally {
    objects: HashMap<(Cause, Category), u64>,
    cascades_over: HashMap<(Cause, usize), u64>,
    data_over: HashMap<(Cause, Category, usize), u64>,
    /// The start and the size of the last batch of objects with data that were part of no cascade.
    batches: HashMap<(Cause, Category), (Duration, usize)>,
    /// The recent cascades, by the UID of their root.
    cascades: HashMap<Uid, Group>,
    burst: Option<Group>,
}

impl Tally {
    /// Counts a deletion. `root` is the object whose deletion has caused it, if there is one.
    pub fn add(&mut self, now: Duration, object: &Deleted, root: Option<Coordinate>) {
        // A volume has the cause of its claim.
        let root =
            root.filter(|root| object.category != Category::Volumes || root.kind != "PersistentVolumeClaim");
        let cause = root.as_ref().map_or(Cause::Direct, Cause::of);
        *self.objects.entry((cause, object.category)).or_default() += 1;
        // The contents of a namespace or definition that went with its owner count for that owner.
        if let (Some(name), None) = (&object.name, &root) {
            let (api_version, kind) = (object.resource.api_version(), object.resource.kind.clone());
            let (name, uid) = (name.to_string(), object.uid.clone());
            self.cascade(now, Coordinate { api_version, kind, name, uid, namespace: String::new() });
        }
        if matches!(cause, Cause::Direct | Cause::Owner) && object.category != Category::Transient {
            self.burst.get_or_insert_with(|| Group { first_at: now, ..Group::default() }).add(now, object);
        }
        // A finished Job can take thousands of Pods along.
        let Some(root) = root.filter(|root| !is_transient(&root.api_version, &root.kind)) else {
            return self.add_to_batch(now, cause, object.category);
        };
        let cascade = self.cascade(now, root);
        let (size_before, data_before) = (cascade.objects, cascade.data_count(object.category).copied());
        cascade.add(now, object);
        data_before.into_iter().for_each(|before| self.count_data(cause, object.category, before));
        if SIZES.contains(&size_before) {
            *self.cascades_over.entry((cause, size_before)).or_default() += 1;
        }
    }

    fn add_to_batch(&mut self, now: Duration, cause: Cause, category: Category) {
        if Category::DATA.contains(&category) {
            let (start, size) = self.batches.entry((cause, category)).or_insert((now, 0));
            if *start + BATCH <= now {
                (*start, *size) = (now, 0);
            }
            let size_before = std::mem::replace(size, *size + 1);
            self.count_data(cause, category, size_before);
        }
    }

    fn count_data(&mut self, cause: Cause, category: Category, size_before: usize) {
        if DATA_SIZES.contains(&size_before) {
            *self.data_over.entry((cause, category, size_before)).or_default() += 1;
        }
    }

    fn cascade(&mut self, now: Duration, root: Coordinate) -> &mut Group {
        if CASCADES_MAX <= self.cascades.len() && !self.cascades.contains_key(&root.uid) {
            let mut all: Vec<_> = self.cascades.drain().collect();
            all.sort_by_key(|(_, it)| Reverse((it.is_alarming(), it.objects, it.last_at)));
            self.cascades.extend(all.into_iter().take(CASCADES_MAX / 2));
        }
        let entry = self.cascades.entry(root.uid.clone());
        entry.or_insert_with(|| Group { root: Some(root), first_at: now, last_at: now, ..Group::default() })
    }

    /// Returns up to `max` reports that are due, the most alarming first. Later calls return the others. Call this about
    /// once per second.
    pub fn take_reports(&mut self, now: Duration, max: usize) -> Vec<Report> {
        let groups = self.cascades.values_mut().chain(&mut self.burst);
        let mut due: Vec<&mut Group> = groups.filter(|it| it.is_due(now)).collect();
        due.sort_by_key(|it| (Reverse((it.is_alarming(), it.objects)), it.root.clone()));
        let reports = due.into_iter().take(max).map(|it| it.report(now)).collect();
        self.cascades.retain(|_, it| now < it.last_at + PERIOD);
        shrink(&mut self.cascades);
        self.burst.take_if(|it| it.first_at + PERIOD <= now);
        reports
    }

    /// How many objects of this category were deleted for this cause.
    pub fn objects(&self, cause: Cause, category: Category) -> u64 {
        self.objects.get(&(cause, category)).copied().unwrap_or_default()
    }

    /// How many deletions have taken more than `size` objects along. `size` is one of [`SIZES`]. The deletions of Pods
    /// and Jobs do not count.
    pub fn cascades_over(&self, cause: Cause, size: usize) -> u64 {
        self.cascades_over.get(&(cause, size)).copied().unwrap_or_default()
    }

    /// How many deletions have removed more than `size` objects of a category in [`Category::DATA`]. `size` is one of
    /// [`DATA_SIZES`]. Objects that were deleted directly, or with a Pod or a Job, count as one deletion per minute.
    pub fn data_over(&self, cause: Cause, category: Category, size: usize) -> u64 {
        self.data_over.get(&(cause, category, size)).copied().unwrap_or_default()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const fn s(seconds: u64) -> Duration {
        Duration::from_secs(seconds)
    }

    fn object(resource: &str, owner_kind: &str) -> Deleted {
        let (name, group) = resource.split_once('.').unwrap_or((resource, ""));
        let resource = ApiResource { group: group.into(), resource: name.into(), ..ApiResource::default() };
        let category = Category::of(&resource, [("v1", owner_kind)].into_iter());
        Deleted { uid: Uid::new("object"), resource: Arc::new(resource), category, name: None }
    }

    fn root(api_version: &str, kind: &str, name: &str) -> Option<Coordinate> {
        let [api_version, kind, name] = [api_version, kind, name].map(str::to_owned);
        Some(Coordinate { api_version, kind, uid: Uid::new(&name), name, namespace: String::new() })
    }

    fn add(tally: &mut Tally, now: u64, count: usize, resource: &str, root: &Option<Coordinate>) {
        let object = object(resource, "");
        (0..count).for_each(|_| tally.add(s(now), &object, root.clone()));
    }

    /// The number of objects in each report, and whether it is alarming.
    fn reports(tally: &mut Tally, now: u64) -> Vec<(usize, bool)> {
        tally.take_reports(s(now), 10).iter().map(|it| (it.objects, it.is_alarming)).collect()
    }

    #[test]
    fn namespace_is_reported_while_it_is_emptied() {
        let (mut tally, shop) = (Tally::default(), root("v1", "Namespace", "shop"));
        let resource =
            ApiResource { version: "v1".into(), kind: "Namespace".into(), ..ApiResource::default() };
        let (uid, name) = (Uid::new("shop"), Some("shop".into()));
        tally.add(
            s(0),
            &Deleted { uid, resource: Arc::new(resource), category: Category::Namespaces, name },
            None,
        );
        assert_eq!(reports(&mut tally, 0), [(0, false)]);
        let mut all = Vec::new();
        for now in 5..30 {
            add(&mut tally, now, if now < 20 { 300 } else { 0 }, "configmaps", &shop);
            all.extend(reports(&mut tally, now).into_iter().map(|report| (now, report)));
        }
        assert_eq!(all, [(5, (300, true)), (15, (3_300, true)), (22, (4_500, true))]);
        assert_eq!(SIZES.map(|size| tally.cascades_over(Cause::Namespace, size)), [1, 1, 1, 1, 0]);
        assert_eq!(tally.objects(Cause::Namespace, Category::Other), 4_500);
    }

    #[test]
    fn finished_jobs_and_rollouts_are_not_reported() {
        let mut tally = Tally::default();
        add(&mut tally, 0, 5_000, "pods", &root("batch/v1", "Job", "nightly"));
        add(&mut tally, 0, 5_000, "pods", &None);
        add(&mut tally, 0, 100, "pods", &root("apps/v1", "Deployment", "web"));
        let ephemeral = Deleted { category: Category::Transient, ..object("persistentvolumeclaims", "Pod") };
        tally.add(s(0), &ephemeral, root("apps/v1", "StatefulSet", "cache"));
        assert_eq!(reports(&mut tally, 1), []);
        assert_eq!(tally.cascades_over(Cause::Owner, 100), 0);
        assert_eq!(tally.objects(Cause::Owner, Category::Claims), 0);
    }

    #[test]
    fn one_claim_or_custom_object_is_alarming() {
        let mut tally = Tally::default();
        add(&mut tally, 0, 3, "persistentvolumeclaims", &root("postgresql.cnpg.io/v1", "Cluster", "db"));
        let definition = root("apiextensions.k8s.io/v1", "CustomResourceDefinition", "widgets.example.com");
        add(&mut tally, 0, 1, "widgets.example.com", &definition);
        assert_eq!(reports(&mut tally, 0), [(3, true), (1, true)]);
        assert_eq!(tally.cascades_over(Cause::Definition, 0), 1);
    }

    #[test]
    fn data_is_counted_by_the_size_of_its_deletion() {
        let mut tally = Tally::default();
        let sizes =
            |tally: &Tally, cause, category| DATA_SIZES.map(|size| tally.data_over(cause, category, size));
        for number in 0..20 {
            add(
                &mut tally,
                0,
                2,
                "persistentvolumeclaims",
                &root("v1", "Namespace", &format!("ci-{number}")),
            );
        }
        add(&mut tally, 0, 11, "persistentvolumeclaims", &root("v1", "Namespace", "shop"));
        add(&mut tally, 0, 500, "secrets", &root("v1", "Namespace", "shop"));
        assert_eq!(sizes(&tally, Cause::Namespace, Category::Claims), [21, 1, 0, 0]);

        for now in [0, 59, 60] {
            add(&mut tally, now, 6, "persistentvolumeclaims", &None);
        }
        assert_eq!(sizes(&tally, Cause::Direct, Category::Claims), [2, 1, 0, 0]);
        add(&mut tally, 60, 1, "persistentvolumes", &root("v1", "PersistentVolumeClaim", "data"));
        assert_eq!(sizes(&tally, Cause::Direct, Category::Volumes), [1, 0, 0, 0]);

        // A StatefulSet with `whenScaled: Delete` was scaled down.
        tally.add(s(60), &object("persistentvolumeclaims", "Pod"), root("v1", "Pod", "db-2"));
        assert_eq!(sizes(&tally, Cause::Owner, Category::Claims), [1, 0, 0, 0]);
    }

    #[test]
    fn deletions_without_a_common_cause_are_a_burst() {
        let mut tally = Tally::default();
        add(&mut tally, 0, 1_000, "secrets", &None);
        assert_eq!(reports(&mut tally, 1), []);
        add(&mut tally, 2, 1, "secrets", &None);
        assert_eq!(reports(&mut tally, 2), [(1_001, true)]);
        add(&mut tally, 100, 500, "secrets", &None);
        assert_eq!(reports(&mut tally, 200), []);
        assert_eq!(reports(&mut tally, 600), [(1_501, true)]);
        add(&mut tally, 601, 1_000, "secrets", &None);
        assert_eq!(reports(&mut tally, 602), [], "a new period has begun");
    }

    #[test]
    fn many_small_cascades_do_not_evict_a_large_one() {
        let (mut tally, web) = (Tally::default(), root("apps/v1", "Deployment", "web"));
        for n in 0..10 * CASCADES_MAX {
            add(&mut tally, 0, 1, "pods", &web);
            add(&mut tally, 0, 1, "pods", &root("apps/v1", "ReplicaSet", &n.to_string()));
            assert!(tally.cascades.len() <= CASCADES_MAX);
        }
        assert_eq!(reports(&mut tally, 1), [(10 * CASCADES_MAX, true)]);
        assert_eq!(reports(&mut tally, 600), []);
        assert!(tally.cascades.is_empty());
    }
}
