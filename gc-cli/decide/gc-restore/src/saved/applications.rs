//! Which disks belong together. An *application* is a custom resource with claims, or StatefulSets with several replicas
//! in all. It can copy one disk over the others.
//!
//! Disks belong together unless they are shown to be apart, because a chart can have a master and its replica in two
//! StatefulSets.

use std::collections::{BTreeMap, BTreeSet};

use gc_api::ObjectExt;
use gc_api::json::Json;
use serde_json::Value;

use crate::key::{CLAIM, Key, STATEFUL_SET, is_custom};
use crate::saved::archive::{Archive, Item};
use crate::saved::claims::{claims_of_replicas, own_claims, with_owners};

/// The claims of each application. Some may not exist. The StatefulSets of one application each have all its claims.
pub(crate) type Applications = BTreeMap<Key, BTreeSet<Key>>;

const RELEASE_LABELS: [&str; 2] = ["app.kubernetes.io/instance", "release"];

struct Set<'a> {
    item: &'a Item,
    replicas: u64,
    claims: BTreeSet<Key>,
}

impl<'a> Set<'a> {
    fn new(archive: &Archive, item: &'a Item) -> Set<'a> {
        let replicas = item.object["spec"]["replicas"].as_u64().unwrap_or(1);
        let running = item.object["status"]["replicas"].as_u64().unwrap_or(replicas);
        let mut claims = claims_of_replicas(item, replicas.min(running));
        claims.extend(own_claims(archive, item));
        Set { item, replicas, claims }
    }

    /// A stopped StatefulSet shows only by its claims how many replicas it has had.
    fn count_stopped_replicas(&mut self, live_claims: &[&Key]) {
        let templates = self.item.object.items("spec.volumeClaimTemplates");
        if self.replicas != 0 || templates.is_empty() {
            return;
        }
        for template in templates {
            let prefix = format!("{}-{}", template.name(), self.item.key.name);
            let own = live_claims
                .iter()
                .filter(|it| it.namespace == self.item.key.namespace && stem(it) == Some(&prefix));
            self.claims.extend(own.copied().cloned());
        }
        self.replicas = self.claims.len().div_ceil(templates.len()) as u64;
    }

    fn is_apart_from(&self, other: &Set<'_>) -> bool {
        self.item.key.namespace != other.item.key.namespace
            || self.item.owners != other.item.owners
            || releases_differ(&self.item.object, &other.item.object)
    }
}

/// Whether the labels of two StatefulSets or claims show that they are apart.
pub(crate) fn releases_differ(first: &Value, second: &Value) -> bool {
    release(first).zip(release(second)).is_some_and(|(first, second)| first != second)
}

fn release(object: &Value) -> Option<&str> {
    RELEASE_LABELS.iter().find_map(|label| object.label(label))
}

/// The name of a claim without the number of its replica.
fn stem(claim: &Key) -> Option<&str> {
    let (stem, number) = claim.name.rsplit_once('-')?;
    number.parse::<u16>().is_ok().then_some(stem)
}

fn saved_sets(archive: &Archive) -> impl Iterator<Item = Set<'_>> {
    archive.items.iter().filter(|item| item.key.kind() == STATEFUL_SET).map(|item| Set::new(archive, item))
}

/// The applications in the files. `of_custom` is the result of [`crate::saved::claims::of_custom_resources`].
pub(crate) fn saved(archive: &Archive, of_custom: &Applications) -> Applications {
    let mut applications = of_custom.clone();
    let sets: Vec<Set<'_>> = saved_sets(archive).filter(|set| !set.claims.is_empty()).collect();
    for set in &sets {
        for owner in with_owners(archive, set.item).into_iter().filter(|key| is_custom(key)) {
            applications.entry(owner.clone()).or_default().extend(set.claims.iter().cloned());
        }
    }
    add_sets(&mut applications, &sets);
    applications
}

fn add_sets(applications: &mut Applications, sets: &[Set<'_>]) {
    for set in sets {
        let together: Vec<&Set<'_>> = sets.iter().filter(|other| !set.is_apart_from(other)).collect();
        if 1 < together.iter().map(|set| set.replicas).sum::<u64>() {
            let claims = together.iter().flat_map(|set| &set.claims).cloned();
            applications.entry(set.item.key.clone()).or_default().extend(claims);
        }
    }
}

/// Adds the applications that the restore does not create. `live` has StatefulSets and claims, among other objects.
pub(crate) fn add_others(applications: &mut Applications, archive: &Archive, live: &[&Value]) {
    let unsaved =
        live.iter().filter(|object| !object.is_terminating() && archive.find(&Key::of(object)).is_none());
    let unsaved: Vec<Item> =
        unsaved.map(|object| archive.new_item(Key::of(object), Value::clone(object))).collect();
    let claims: Vec<&Item> =
        archive.items.iter().chain(&unsaved).filter(|item| item.key.kind() == CLAIM).collect();
    let claim_keys: Vec<&Key> = claims.iter().map(|claim| &claim.key).collect();

    let mut sets: Vec<Set<'_>> = saved_sets(archive).collect();
    for item in unsaved.iter().filter(|item| item.key.kind() == STATEFUL_SET) {
        let mut set = Set::new(archive, item);
        set.count_stopped_replicas(&claim_keys);
        sets.push(set);
    }
    sets.retain(|set| !set.claims.is_empty());
    add_sets(applications, &sets);
    for (claim, application) in &archive.unselected_receivers {
        applications.entry(application.clone()).or_default().insert(claim.clone());
    }

    // For the remaining claims, an owner or names such as data-0 and data-1 are all that shows an application.
    let known: BTreeSet<&Key> =
        applications.values().chain(sets.iter().map(|set| &set.claims)).flatten().collect();
    let mut inferred = Applications::new();
    for claim in claims.into_iter().filter(|claim| !known.contains(&claim.key)) {
        let application = match (claim.controller(), stem(&claim.key)) {
            (Some(controller), _) if is_custom(controller) => controller.clone(),
            (_, Some(stem)) => Key::new(CLAIM, &claim.key.namespace, &format!("{stem}-*")),
            _ => continue,
        };
        inferred.entry(application).or_default().insert(claim.key.clone());
    }
    for (application, claims) in inferred.into_iter().filter(|(_, claims)| 1 < claims.len()) {
        applications.entry(application).or_default().extend(claims);
    }
}
