//! Lists the deleted objects with their root causes, for `kubectl gc deleted` and the live page.

use std::cmp::Reverse;
use std::time::Duration;

use gc_core::State;
use gc_graph::{Graph, Node, Uid, group_of};
use hashbrown::HashMap;
use jiff::Timestamp;
use serde::{Deserialize, Serialize};

use super::containers::is_namespace;
use super::reclaim::is_volume;
use super::volumes::{Pairs, in_present_state};
use super::{ClaimAndVolume, Deletion, Entry, Journal, ReasonName, Timeline, Volumes, as_text};

/// The maximum number of objects and of causes on a page. Even with the longest names, such a page is smaller than the
/// 16 MiB that gc-client accepts.
pub const DELETED_OBJECTS_MAX: usize = 8_000;

/// Selects deleted objects. An empty text selects all.
///
/// A type is a kind or a plural, in any case, such as `widget` or `widgets`. It may end with a dot and the API group.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct DeletionQuery {
    /// The start of the period.
    pub since: Timestamp,
    /// Selects a namespace, its contents, and the volumes of its deleted claims.
    pub namespace: String,
    /// A UID or `TYPE/NAME`. Selects this object, and those that were deleted because of it.
    pub because: String,
    /// The type of the objects.
    pub type_name: String,
    /// The name of the objects.
    pub name: String,
    /// A UID, or a part of `resource/namespace/name` in any case.
    pub search: String,
    /// The time and the UID of the last object of the previous page.
    pub after: Option<(Timestamp, Uid)>,
    /// The maximum number of objects on the page.
    pub objects_max: usize,
    /// The maximum number of causes.
    pub causes_max: usize,
    /// The maximum length of [`Deletions::others`].
    pub others_max: usize,
}

/// A page of deleted objects, and the root causes of all pages.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Deletions {
    /// The start of the requested period.
    #[serde(with = "as_text")]
    pub since: Timestamp,
    /// The journal lacks deletions before this time.
    #[serde(with = "as_text")]
    pub complete_since: Timestamp,
    /// When this process started. Deletions while no process ran are missing.
    #[serde(with = "as_text")]
    pub started_at: Timestamp,
    /// Whether the journal has a file that can be read.
    pub has_file: bool,
    /// How many entries could not be written to the file. Zero if the answer does not depend on the file.
    pub unwritten_entries: u64,
    /// The number of selected objects on all pages.
    pub count: usize,
    /// The number of root causes, including those that `causes` omits.
    pub cause_count: usize,
    /// The deletions that took other objects along, largest first.
    pub causes: Vec<Cause>,
    /// The objects, in the order in which their deletions were seen.
    pub objects: Vec<DeletedObject>,
    /// Identifies the next page. Empty on the last page.
    #[serde(rename = "continue")]
    pub next: String,
    /// The number of selected objects that are neither a cause nor caused by one.
    #[serde(default)]
    pub other_count: usize,
    /// The newest of those objects, oldest first.
    #[serde(default)]
    pub others: Vec<DeletedObject>,
    /// When the selected objects were deleted.
    #[serde(default)]
    pub timeline: Timeline,
    /// What has become of the claims and volumes. The caller sets this from [`Deletions::claims_and_volumes`].
    #[serde(default)]
    pub volumes: Volumes,
    /// The selected claims and volumes, as far as the journal knows them.
    #[serde(skip)]
    pairs: Pairs,
    /// The namespace of a query that has no other filter than the period. It is empty for the whole cluster.
    #[serde(skip)]
    whole_namespace: Option<String>,
}

/// An object that was deleted. It may still be terminating.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct DeletedObject {
    /// When the object was deleted, or first known to be absent. Never later than the deletions that it caused.
    #[serde(with = "as_text")]
    pub time: Timestamp,
    /// The resource, as in `deployments.apps`. Empty for a cause that is known only from owner references.
    pub resource: String,
    /// Empty if the entry is from a file of an older version.
    pub api_version: String,
    /// Empty if `api_version` is.
    pub kind: String,
    /// Empty for a cluster-scoped object, and if `resource` is empty.
    pub namespace: String,
    /// The object's name.
    pub name: String,
    /// The object's UID.
    pub uid: String,
    /// Why gc-daemon deleted the object; `Unknown` if another client did.
    pub reason: ReasonName,
    /// Whether the deletion was observed. If not, the object may never have existed.
    pub was_observed: bool,
    /// Whether the object was deleted at an unknown time before `time`.
    pub was_seen_late: bool,
    /// Whether the object still exists, for example because of a finalizer. See [`Journal::mark_terminating`].
    pub is_terminating: bool,
    /// The UID of the root cause. Empty if no other deletion caused this one.
    pub cause: String,
    /// For a volume, `NAMESPACE/NAME` of the deleted claim after which it is named. Otherwise empty.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub claim: String,
}

/// A deletion that caused others, and was not caused by one.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Cause {
    /// The object that was deleted first.
    #[serde(flatten)]
    pub object: DeletedObject,
    /// How many selected objects it took along.
    pub count: usize,
    /// At least this many more were deleted, but their entries were evicted.
    pub lost: usize,
}

/// The selected entries, and what they have in common.
#[derive(Default)]
struct Selection<'a> {
    /// Each entry with the UID of its root cause.
    entries: Vec<(&'a Entry, Option<Uid>)>,
    /// Each root cause with the number of its objects, and the number of its lost entries.
    causes: HashMap<Uid, (Deletion, usize, usize)>,
    /// For each direct or indirect cause, the time of its first effect.
    first_effects: HashMap<Uid, Duration>,
    pairs: Pairs,
}

impl Journal {
    /// The wall-clock time at which the journal was created.
    pub fn started_at(&self) -> Timestamp {
        self.timestamp(Duration::ZERO)
    }

    /// The wall-clock time from which no entry is missing.
    pub fn complete_since_time(&self) -> Timestamp {
        self.timestamp(self.complete_since())
    }

    /// The deleted objects that `query` selects. `may_list` gets a resource and a namespace. Objects and causes for
    /// which it returns false are neither listed nor counted.
    pub fn deleted(&self, query: &DeletionQuery, may_list: &dyn Fn(&str, &str) -> bool) -> Deletions {
        let mut selection = self.select(query, may_list);
        self.add_lost(query, &mut selection);
        let Selection { mut entries, causes, first_effects, mut pairs } = selection;
        let to_object = |mut deletion: Deletion| {
            let first_effect = first_effects.get(&deletion.uid).copied().unwrap_or(Duration::MAX);
            deletion.moment.at = deletion.moment.at.min(first_effect);
            self.to_object(deletion, may_list)
        };
        let causes =
            causes.into_values().map(|(root, count, lost)| Cause { object: to_object(root), count, lost });
        let mut causes: Vec<Cause> =
            causes.filter(|it| may_list(&it.object.resource, &it.object.namespace)).collect();
        causes.sort_by_cached_key(|it| {
            (Reverse(it.count + it.lost), Reverse(it.object.time), it.object.uid.clone())
        });
        let visible: hashbrown::HashSet<Uid> = causes.iter().map(|it| Uid::new(&it.object.uid)).collect();
        causes.truncate(query.causes_max.min(DELETED_OBJECTS_MAX));
        pairs.values_mut().for_each(|pair| pair.retain_cause(|cause| visible.contains(cause)));

        let count = entries.len();
        let key = |entry: &Entry| (self.timestamp(entry.at), entry.uid.clone());
        entries.sort_by_cached_key(|(entry, _)| key(entry));
        let seconds: Vec<i64> =
            entries.iter().map(|(entry, _)| self.timestamp(entry.at).as_second()).collect();
        let is_grouped = |uid: &Uid| visible.contains(uid);
        let others =
            entries.iter().filter(|(entry, root)| !is_grouped(&entry.uid) && !root.iter().any(is_grouped));
        let other_count = others.clone().count();
        let newest = others.skip(other_count.saturating_sub(query.others_max.min(DELETED_OBJECTS_MAX)));
        let others = newest.map(|(entry, _)| to_object(entry.to_deletion())).collect();
        entries.retain(|(entry, _)| query.after.as_ref().is_none_or(|after| *after < key(entry)));
        let page = entries.get(..query.objects_max.min(DELETED_OBJECTS_MAX)).unwrap_or(&entries);
        let last = page.last().filter(|_| page.len() < entries.len()).map(|(entry, _)| key(entry));
        let objects = page.iter().map(|(entry, root)| {
            let cause =
                root.as_ref().filter(|it| visible.contains(*it)).map(Uid::to_string).unwrap_or_default();
            DeletedObject { cause, ..to_object(entry.to_deletion()) }
        });
        Deletions {
            since: query.since,
            complete_since: self.complete_since_time(),
            started_at: self.started_at(),
            has_file: false,
            unwritten_entries: 0,
            count,
            cause_count: visible.len(),
            causes,
            objects: objects.collect(),
            next: last.map(|(time, uid)| format!("{time}_{uid}")).unwrap_or_default(),
            other_count,
            others,
            timeline: Timeline::new(&seconds),
            volumes: Volumes::default(),
            pairs,
            whole_namespace: (!query.is_narrow() && query.because.is_empty())
                .then(|| query.namespace.clone()),
        }
    }

    /// Marks the objects that this journal has seen terminating, and not yet gone. This is a separate step, because a
    /// journal that was read from a file does not know when objects were gone.
    pub fn mark_terminating(&self, deletions: &mut Deletions) {
        let causes = deletions.causes.iter_mut().map(|cause| &mut cause.object);
        for object in causes.chain(&mut deletions.objects).chain(&mut deletions.others) {
            let entry = self.deletion_entry(&Uid::new(&object.uid));
            object.is_terminating = entry.is_some_and(|it| it.is_seen && it.gone_at.is_none());
        }
    }

    fn select(&self, query: &DeletionQuery, may_list: &dyn Fn(&str, &str) -> bool) -> Selection<'_> {
        let (mut selection, search) = (Selection::default(), query.search.to_lowercase());
        // Many objects have the same direct cause. Maps it to the root cause, and to whether `because` is in the chain.
        let mut chains: HashMap<&Uid, (Option<Deletion>, bool)> = HashMap::new();
        let mut permissions: HashMap<(&str, &str, &str), bool> = HashMap::new();
        for (number, entry) in (self.first..).zip(&self.entries) {
            let is_deletion =
                self.deletions.get(&entry.uid) == Some(&number) && entry.is_confirmed_deletion();
            if !is_deletion || self.timestamp(entry.at) < query.since {
                continue;
            }
            let claim = is_volume(&entry.resource).then(|| self.claim_entry(&entry.name)).flatten();
            let claim = claim.filter(|claim| may_list("persistentvolumeclaims", &claim.namespace));
            if !query.selects(entry, claim, &search) {
                continue;
            }
            let chain = self.cause(entry).map(|cause| {
                &*chains.entry(cause).or_insert_with(|| {
                    let mut causes = self.causes(entry);
                    for cause in &causes {
                        let first =
                            selection.first_effects.entry(cause.uid.clone()).or_insert(cause.moment.at);
                        *first = cause.moment.at.min(*first);
                    }
                    let is_because = causes.iter().any(|it| query.is_because(it));
                    (causes.pop(), is_because)
                })
            });
            let is_because = query.because.is_empty()
                || chain.is_some_and(|it| it.1)
                || query.is_because(&entry.to_deletion());
            let scope = (&*entry.resource.group, &*entry.resource.resource, &*entry.namespace);
            let is_visible = || may_list(&entry.resource.to_string(), &entry.namespace);
            if !is_because || !*permissions.entry(scope).or_insert_with(is_visible) {
                continue;
            }
            let root = chain.and_then(|it| it.0.as_ref()).filter(|root| root.uid != entry.uid);
            if let Some(root) = root {
                selection.causes.entry(root.uid.clone()).or_insert_with(|| (root.clone(), 0, 0)).1 += 1;
            }
            self.add_to_pairs(&mut selection.pairs, entry, || root.map(Deletion::coordinate));
            selection.entries.push((entry, root.map(|it| it.uid.clone())));
        }
        selection
    }

    /// Counts the evicted entries of each cascade, if the query selects whole cascades.
    fn add_lost(&self, query: &DeletionQuery, selection: &mut Selection<'_>) {
        let is_selected = |root: &Deletion| {
            let is_the_namespace = is_namespace(&root.object.api_version, &root.object.kind)
                && *root.object.name == query.namespace;
            (query.namespace.is_empty() || root.namespace() == query.namespace || is_the_namespace)
                && (query.because.is_empty() || query.is_because(root))
        };
        for size in self.sizes.values().filter(|size| !query.is_narrow() && is_selected(&size.root)) {
            let began = size.root.moment.at;
            if query.since <= self.timestamp(began) && began <= self.complete_since() && 1 < self.first {
                let cause = selection
                    .causes
                    .entry(size.root.uid.clone())
                    .or_insert_with(|| (size.root.clone(), 0, 0));
                cause.2 = size.objects.saturating_sub(cause.1);
            }
        }
    }

    fn to_object(&self, deletion: Deletion, may_list: &dyn Fn(&str, &str) -> bool) -> DeletedObject {
        let volume = deletion.place.as_ref().filter(|place| is_volume(&place.resource));
        let claim = volume.and_then(|_| self.claim_entry(&deletion.object.name));
        let claim = claim.filter(|claim| may_list("persistentvolumeclaims", &claim.namespace));
        let reason = self.deletion_entry(&deletion.uid).map_or(ReasonName::Unknown, |entry| entry.reason);
        let [api_version, kind, name] = deletion.object.texts();
        DeletedObject {
            time: self.timestamp(deletion.moment.at),
            api_version: if kind.is_empty() { String::new() } else { api_version },
            kind,
            namespace: deletion.namespace().to_owned(),
            resource: deletion.place.map(|place| place.resource.to_string()).unwrap_or_default(),
            name,
            uid: deletion.uid.to_string(),
            reason,
            was_observed: deletion.was_observed,
            was_seen_late: deletion.moment.is_late,
            is_terminating: false,
            cause: String::new(),
            claim: claim.map(|claim| format!("{}/{}", claim.namespace, claim.name)).unwrap_or_default(),
        }
    }
}

impl Deletions {
    /// Also marks the objects that are terminating in `graph`. [`Journal::mark_terminating`] does not know those whose
    /// deletion began before a restart, or whose entry was evicted.
    pub fn mark_terminating_in(&mut self, graph: &Graph) {
        let causes = self.causes.iter_mut().map(|cause| &mut cause.object);
        for object in causes.chain(&mut self.objects).chain(&mut self.others).filter(|it| it.was_observed) {
            object.is_terminating |= graph.get(&Uid::new(&object.uid)).is_some_and(Node::is_being_deleted);
        }
    }

    /// The selected claims and volumes in their present state. Unless the query selects single objects or causes, this
    /// includes those that were deleted before the period and are still terminating. Scans the graph if there are any.
    pub fn claims_and_volumes(&self, state: &State) -> Vec<ClaimAndVolume> {
        in_present_state(self.pairs.clone(), state, self.whole_namespace.as_deref(), self.started_at)
    }
}

impl DeletionQuery {
    /// Whether the query selects only a part of each cascade.
    fn is_narrow(&self) -> bool {
        [&self.type_name, &self.name, &self.search].iter().any(|text| !text.is_empty())
    }

    /// Checks the fields that concern only the object itself. A volume counts as part of the namespace of its `claim`.
    /// `search` is in lower case.
    fn selects(&self, entry: &Entry, claim: Option<&Entry>, search: &str) -> bool {
        let Entry { resource, name, uid, .. } = entry;
        let namespace = &claim.unwrap_or(entry).namespace;
        let path = |Entry { resource, namespace, name, .. }: &Entry| format!("{resource}/{namespace}/{name}");
        let is_the_namespace =
            || **name == self.namespace && is_namespace(&resource.api_version(), &resource.kind);
        (self.namespace.is_empty() || **namespace == self.namespace || is_the_namespace())
            && (self.name.is_empty() || **name == self.name)
            && (self.type_name.is_empty()
                || is_type(&self.type_name, &resource.group, [&resource.kind, &resource.resource]))
            && (search.is_empty()
                || *uid == Uid::new(search)
                || claim.into_iter().chain([entry]).any(|entry| path(entry).to_lowercase().contains(search)))
    }

    fn is_because(&self, Deletion { object, place, uid, .. }: &Deletion) -> bool {
        let Some((type_name, name)) = self.because.split_once('/') else {
            return *uid == Uid::new(&self.because);
        };
        let plural = place.as_ref().map_or("", |place| &place.resource.resource);
        *object.name == *name && is_type(type_name, group_of(&object.api_version), [&object.kind, plural])
    }
}

/// Whether `wanted` is one of the `names` of a type. The type may no longer be served, so discovery cannot tell.
fn is_type(wanted: &str, group: &str, names: [&str; 2]) -> bool {
    let (name, wanted_group) = wanted.split_once('.').unwrap_or((wanted, group));
    wanted_group.eq_ignore_ascii_case(group)
        && names.iter().any(|it| !it.is_empty() && it.eq_ignore_ascii_case(name))
}
