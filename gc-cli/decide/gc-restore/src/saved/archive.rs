//! The saved objects, each name once.

use std::collections::{BTreeMap, BTreeSet};

use gc_api::json::text;
use gc_api::{ApiResource, ObjectExt};
use gc_claims::VolumeClaim;
use gc_deployers::helm::Release;
use gc_fence::Marks;
use gc_volumes::keys;
use serde_json::{Value, json};

use crate::key::{API_SERVICE, DEFINITION, Key, Kind, NAMESPACE, is_custom, kind_of};
use crate::object::{conflict, is_same, set};
use crate::options::Options;
use crate::saved::embedded::{self, Embedded};

/// Marks the claims and snapshots of `--from-snapshots`, with a note for the plan. It is never sent.
pub(crate) const FROM_SNAPSHOT: &str = "kubectl-gc/from-snapshot";

pub(crate) struct Item {
    pub(crate) key: Key,
    pub(crate) object: Value,
    /// The owner that each owner reference names. `None` if the reference cannot name one.
    pub(crate) owners: Vec<Option<Key>>,
    pub(crate) embedded: Vec<Embedded>,
    /// The object that has deployed this one, such as an Application of Argo CD. It is saved, or in the cluster.
    pub(crate) deployer: Option<Key>,
    /// Whether this is a namespace that saved objects are in, but that was not saved itself, or the claim of a
    /// StatefulSet that needs no restore.
    pub(crate) is_implied: bool,
    /// Whether the user has chosen another source for this claim, so that its saved volume is not needed.
    pub(crate) has_other_source: bool,
    /// Whether it gets the volume of a later claim of its name, which may be empty: its own is gone, or the files have both.
    pub(crate) has_substitute_volume: bool,
    /// For a user's own snapshot that returns. It has the new content as its source.
    pub(crate) import: Option<Import>,
    /// For a user's own snapshot: the other contents of its copy, as they were at the time of the plan.
    pub(crate) sharers: Vec<Value>,
    /// For a claim of `--from-snapshots`: whether its application runs on the rescued disk, so that it does not go back.
    pub(crate) is_spared: bool,
}

/// How a user's own snapshot gets its copy.
pub(crate) struct Import {
    /// The new content.
    pub(crate) content: Value,
    /// The live or saved content that has named the copy.
    pub(crate) origin: Value,
    /// Whether the saved snapshot has named a claim as its source.
    pub(crate) was_taken: bool,
}

impl Item {
    pub(crate) fn api_version(&self) -> &str {
        text(&self.object["apiVersion"])
    }

    pub(crate) fn references(&self) -> impl Iterator<Item = (&Value, Option<&Key>)> {
        self.object.owners().iter().zip(self.owners.iter().map(Option::as_ref))
    }

    /// The custom resource with which an operator deletes this item, although that is not its owner.
    pub(crate) fn labelled_for(&self) -> Option<Key> {
        gc_assess::deleted_by_label_with(&self.object).as_ref().map(Key::of_reference)
    }

    /// Whether it is created to go back to a snapshot.
    pub(crate) fn is_from_snapshot(&self) -> bool {
        self.object.annotation(FROM_SNAPSHOT).is_some()
    }

    /// The owner that is its controller.
    pub(crate) fn controller(&self) -> Option<&Key> {
        self.references().find(|(reference, _)| reference["controller"] == true)?.1
    }
}

/// A value for each group and kind.
pub(crate) struct ByKind<T>(BTreeMap<String, BTreeMap<String, T>>);

impl<T> ByKind<T> {
    pub(crate) const fn new() -> ByKind<T> {
        ByKind(BTreeMap::new())
    }

    pub(crate) fn get(&self, (group, kind): Kind<'_>) -> Option<&T> {
        self.0.get(group)?.get(kind)
    }

    pub(crate) fn or_insert(&mut self, (group, kind): Kind<'_>, value: T) -> &mut T {
        self.0.entry(group.into()).or_default().entry(kind.into()).or_insert(value)
    }
}

pub(crate) struct Archive {
    /// Sorted by key.
    pub(crate) items: Vec<Item>,
    /// The objects that the user has selected, without what comes along with them.
    pub(crate) chosen: BTreeSet<Key>,
    /// Those of them that are named one by one.
    pub(crate) named: BTreeSet<Key>,
    /// For a selected claim, the application that keeps data in it, if that is not selected or not in the files.
    pub(crate) unselected_receivers: BTreeMap<Key, Key>,
    /// The saved objects that a selection leaves out. They are not in `items`.
    pub(crate) unselected: BTreeSet<Key>,
    /// The Helm releases whose records are among them.
    pub(crate) unselected_releases: Vec<Release>,
    /// The object that had each UID. Owners that were not saved are included.
    pub(crate) uids: BTreeMap<String, Key>,
    /// The items that would run again.
    pub(crate) finished: BTreeSet<Key>,
    /// Whether a kind is namespaced.
    scopes: ByKind<bool>,
    /// The saved CustomResourceDefinition of a kind.
    definitions: ByKind<usize>,
}

impl Archive {
    pub(crate) fn new(objects: Vec<Value>, resources: &[ApiResource], options: &Options) -> Archive {
        let scopes = scopes(&objects, resources);
        let mut copies: BTreeMap<Key, Vec<Value>> = BTreeMap::new();
        let mut chosen = BTreeSet::new();
        let mut named = BTreeSet::new();
        for (position, object) in objects.into_iter().enumerate() {
            let kind = kind_of(&object);
            let namespace = match object.namespace() {
                _ if scopes.get(kind) != Some(&true) => "",
                "" => &options.namespace,
                own => own,
            };
            let key = Key::new(kind, namespace, object.name());
            if options.selected.as_ref().is_some_and(|it| it.contains(&position)) {
                chosen.insert(key.clone());
            }
            if options.named.contains(&position) {
                named.insert(key.clone());
            }
            copies.entry(key).or_default().push(object);
        }
        let namespaces: BTreeSet<String> = copies.keys().map(|key| key.namespace.clone()).collect();
        for name in namespaces.iter().filter(|it| !it.is_empty()) {
            copies.entry(Key::new(NAMESPACE, "", name)).or_default();
        }
        let uids = copies
            .iter()
            .flat_map(|(key, copies)| copies.iter().map(|it| (it.uid().to_owned(), key.clone())));
        let uids = uids.collect();
        let mut archive = Archive {
            items: Vec::new(),
            chosen,
            named,
            unselected_receivers: BTreeMap::new(),
            unselected: BTreeSet::new(),
            unselected_releases: Vec::new(),
            finished: BTreeSet::new(),
            uids,
            scopes,
            definitions: ByKind::new(),
        };
        for (key, copies) in copies {
            let (is_implied, bare) = (copies.is_empty(), || json!({"apiVersion": "v1", "kind": "Namespace"}));
            let volumes = BTreeSet::from_iter(copies.iter().filter_map(|it| VolumeClaim::new(it).volume));
            let has_substitute_volume = 1 < volumes.len();
            let object = merge(copies, &archive.uids).unwrap_or_else(bare);
            archive.push(Item { is_implied, has_substitute_volume, ..archive.new_item(key, object) });
        }
        archive.find_embedded();
        archive
    }

    pub(crate) fn new_item(&self, key: Key, object: Value) -> Item {
        Item {
            owners: object.owners().iter().map(|it| self.owner_key(&key, it)).collect(),
            has_other_source: object.annotation(FROM_SNAPSHOT).is_some(),
            key,
            object,
            embedded: Vec::new(),
            deployer: None,
            is_implied: false,
            has_substitute_volume: false,
            import: None,
            sharers: Vec::new(),
            is_spared: false,
        }
    }

    fn push(&mut self, item: Item) {
        if item.key.kind() == DEFINITION {
            self.definitions.or_insert(defined_kind(&item.object), self.items.len());
        }
        self.items.push(item);
    }

    /// A template in a custom resource can be meant for another cluster or namespace, so its references count only if
    /// the file has their UIDs.
    fn find_embedded(&mut self) {
        for (reference, key) in self.items.iter().flat_map(Item::references) {
            if let Some(key) = key {
                self.uids.entry(text(&reference["uid"]).into()).or_insert_with(|| key.clone());
            }
        }
        self.uids.remove("");
        for index in 0..self.items.len() {
            let Item { key, object, .. } = &self.items[index];
            let by_name = |reference: &Value| self.owner_key(key, reference).filter(|_| !is_custom(key));
            let found = embedded::find(object, &|it| {
                self.uids.get(text(&it["uid"])).cloned().or_else(|| by_name(it))
            });
            self.items[index].embedded = found;
        }
    }

    /// Moves all items but `selected` to `unselected`.
    pub(crate) fn keep(&mut self, selected: &BTreeSet<usize>) {
        self.definitions = ByKind::new();
        for (index, item) in std::mem::take(&mut self.items).into_iter().enumerate() {
            if selected.contains(&index) {
                self.push(item);
            } else {
                self.unselected_releases.extend(Release::of_record(&item.object));
                self.unselected.insert(item.key);
            }
        }
    }

    pub(crate) fn find(&self, key: &Key) -> Option<usize> {
        self.items.binary_search_by(|item| item.key.cmp(key)).ok()
    }

    pub(crate) fn item(&self, key: &Key) -> Option<&Item> {
        self.items.get(self.find(key)?)
    }

    /// The object that an owner reference of `dependent` names. A cluster-scoped object has no namespaced owner.
    pub(crate) fn owner_key(&self, dependent: &Key, reference: &Value) -> Option<Key> {
        let (kind, name) = (kind_of(reference), text(&reference["name"]));
        let is_namespaced = self.scopes.get(kind).map_or(!dependent.namespace.is_empty(), |it| *it);
        let is_valid = !(name.is_empty() || is_namespaced && dependent.namespace.is_empty());
        is_valid.then(|| Key::new(kind, if is_namespaced { &dependent.namespace } else { "" }, name))
    }

    pub(crate) fn definition(&self, key: &Key) -> Option<usize> {
        self.definitions.get(key.kind()).copied()
    }

    /// The saved definition or API service without which the server does not know the kind of `item`.
    pub(crate) fn provider(&self, item: &Item) -> Option<usize> {
        self.definition(&item.key).or_else(|| {
            let (group, version) = item.api_version().split_once('/')?;
            self.find(&Key::new(API_SERVICE, "", &format!("{version}.{group}")))
        })
    }

    /// The namespace and the saved definition of an object. If one of them is deleted, so is the object.
    pub(crate) fn containers(&self, key: &Key) -> impl Iterator<Item = usize> + use<> {
        self.find(&Key::new(NAMESPACE, "", &key.namespace)).into_iter().chain(self.definition(key))
    }
}

fn defined_kind(definition: &Value) -> Kind<'_> {
    (text(&definition["spec"]["group"]), text(&definition["spec"]["names"]["kind"]))
}

/// The server knows best, then a saved definition, then the objects themselves.
fn scopes(objects: &[Value], resources: &[ApiResource]) -> ByKind<bool> {
    let mut scopes = ByKind::new();
    for resource in resources {
        scopes.or_insert((&resource.group, &resource.kind), resource.namespaced);
    }
    for definition in objects.iter().filter(|it| kind_of(it) == DEFINITION) {
        scopes.or_insert(defined_kind(definition), definition["spec"]["scope"] == "Namespaced");
    }
    for object in objects {
        scopes.or_insert(kind_of(object), !object.namespace().is_empty());
    }
    scopes
}

/// Chooses the latest copy that is not being deleted. `saved_uids` are the UIDs of all saved objects.
fn merge(mut copies: Vec<Value>, saved_uids: &BTreeMap<String, Key>) -> Option<Value> {
    copies.sort_by_cached_key(|copy| {
        let version: u64 = copy.resource_version().parse().unwrap_or(0);
        (copy.created_s(), !copy.is_terminating(), version)
    });
    let mut chosen = copies.pop()?;
    // If a deletion was interrupted, the garbage collector has removed the references to deleted owners from the copy
    // that the second run has saved.
    copies.retain(|copy| is_same(copy, &chosen));
    for reference in copies.iter().flat_map(Value::owners) {
        let mut all = chosen.owners().to_vec();
        if saved_uids.contains_key(text(&reference["uid"])) && !all.iter().any(|it| conflict(it, reference)) {
            all.push(reference.clone());
            set(&mut chosen, &["metadata", "ownerReferences"], all);
        }
    }
    // Each file has the mark of the command that has saved it.
    let marks = copies.iter().map(Marks::of).fold(Marks::of(&chosen), Marks::with).to_value();
    if marks.is_string() {
        set(&mut chosen, &["metadata", "annotations", keys::COMMANDS], marks);
    }
    Some(chosen)
}
