//! Reads many objects by name. Each is requested once, with a list or with a request of its own, whichever costs less.

use std::collections::BTreeMap;
use std::ops::ControlFlow;
use std::sync::Mutex;

use gc_api::{ObjectExt, Target};
use gc_client::{Error, ObjectMeta};
use gc_threads::lock;
use serde_json::Value;

use super::Cluster;
use super::parallel::map_in_parallel;

/// From this number of objects of one resource in one namespace, a list can be faster than a read of each.
pub(crate) const LIST_FROM: usize = 20;
/// From this number of namespaces, one list of the whole cluster is faster than a list of each.
pub(crate) const CLUSTER_LIST_FROM: usize = 10;
/// A list of metadata is given up once it has this many other objects for each wanted one.
const OTHERS_PER_WANTED_MAX: usize = 20;
/// Other objects can have a megabyte each. A list of whole objects needs this many wanted ones for each of them.
const WANTED_PER_OTHER_MIN: usize = 10;
/// With more wanted objects than this, a request for each takes longer than a list with the others.
const READS_MAX: usize = 500;

/// What a list has shown of an object: `None` if it does not exist.
type Found<T> = Result<Option<T>, Error>;

/// The wanted objects of one resource in one namespace.
struct Group<'t> {
    first: &'t Target,
    /// The positions of the targets, by name.
    positions: BTreeMap<&'t str, Vec<usize>>,
}

/// The result of a complete list of metadata.
struct Census {
    wanted: BTreeMap<String, ObjectMeta>,
    others: usize,
}

/// For each of `targets`, returns what `convert` makes of the object, or `None` if it does not exist.
pub(crate) fn read_objects<T: Send>(
    cluster: &Cluster,
    targets: &[Target],
    convert: impl Fn(usize, Value) -> Option<T> + Sync,
) -> Vec<Found<T>> {
    let listed = list_objects(cluster, targets, &convert);
    read_rest(cluster, targets, listed, |index, Target { resource, namespace, name }| {
        let object = cluster.get(resource, namespace, name).needed()?;
        if object.name() != name {
            let request = format!("GET {}", resource.path(namespace, name));
            let cause = "the answer is not the object that was asked for".into();
            return Err(Error::Decode { request, cause });
        }
        Ok(convert(index, object))
    })
}

/// For each of `targets`, returns the metadata, or `None` if the object does not exist.
pub(crate) fn read_metadata(cluster: &Cluster, targets: &[Target]) -> Vec<Found<ObjectMeta>> {
    let listed = list_groups(targets, |group, record| {
        let Some(census) = group.census(cluster)? else { return Ok(()) };
        for (name, index) in group.members() {
            record(index, census.wanted.get(name).cloned());
        }
        Ok(())
    });
    read_rest(cluster, targets, listed, |_, Target { resource, namespace, name }| {
        cluster.get_metadata(resource, namespace, name).needed().map(Some)
    })
}

/// The part of [`read_objects`] that takes lists. The result lacks the positions that need a request of their own.
pub(crate) fn list_objects<T: Send>(
    cluster: &Cluster,
    targets: &[Target],
    convert: impl Fn(usize, Value) -> Option<T> + Sync,
) -> BTreeMap<usize, Found<T>> {
    list_groups(targets, |group, record| {
        let Some(census) = group.census(cluster)? else { return Ok(()) };
        if !is_list_cheaper(census.wanted.len(), census.others) {
            let absent = group.members().filter(|(name, _)| !census.wanted.contains_key(*name));
            absent.for_each(|(_, index)| record(index, None));
            return Ok(());
        }
        let mut unseen = group.positions.clone();
        cluster
            .list_each(&group.first.resource, &group.first.namespace, |object| {
                for index in unseen.remove(object.name()).unwrap_or_default() {
                    record(index, convert(index, object.clone()));
                }
            })
            .needed()?;
        unseen.into_values().flatten().for_each(|index| record(index, None));
        Ok(())
    })
}

/// Whether one list of whole objects costs less than a request for each of the `wanted`.
fn is_list_cheaper(wanted: usize, others: usize) -> bool {
    READS_MAX < wanted || LIST_FROM <= wanted && others * WANTED_PER_OTHER_MIN <= wanted
}

/// Calls `list` for each large group, and returns what that has recorded, by position.
fn list_groups<T: Send>(
    targets: &[Target],
    list: impl Fn(&Group<'_>, &dyn Fn(usize, Option<T>)) -> Result<(), Error> + Sync,
) -> BTreeMap<usize, Found<T>> {
    let mut groups: BTreeMap<String, Group<'_>> = BTreeMap::new();
    for (index, target) in targets.iter().enumerate() {
        let group = groups.entry(target.resource.path(&target.namespace, ""));
        let group = group.or_insert_with(|| Group { first: target, positions: BTreeMap::new() });
        group.positions.entry(&target.name).or_default().push(index);
    }
    let large = groups.into_values().filter(|group| LIST_FROM <= group.positions.len());
    let results = Mutex::new(BTreeMap::new());
    map_in_parallel(large.collect(), |group| {
        match list(&group, &|index, found| drop(lock(&results).insert(index, Ok(found)))) {
            // The user may be allowed to read what they may not list, and one broken object fails the whole list.
            Ok(()) | Err(Error::Status(_) | Error::Decode { .. }) => {}
            Err(error) => {
                lock(&results).extend(group.members().map(|(_, index)| (index, Err(error.clone()))));
            }
        }
    });
    std::mem::take(&mut *lock(&results))
}

/// Calls `read` for the targets that no list has covered, and returns the results of all in their order.
fn read_rest<T: Send>(
    cluster: &Cluster,
    targets: &[Target],
    mut results: BTreeMap<usize, Found<T>>,
    read: impl Fn(usize, &Target) -> Found<T> + Sync,
) -> Vec<Found<T>> {
    let unread = Vec::from_iter(targets.iter().enumerate().filter(|(index, _)| !results.contains_key(index)));
    results.extend(map_in_parallel(unread, |(index, target)| match read(index, target) {
        Err(error) if cluster.proves_absent(&target.resource, &target.name, &error) => (index, Ok(None)),
        result => (index, result),
    }));
    results.into_values().collect()
}

impl Group<'_> {
    /// The name and the position of each target.
    fn members(&self) -> impl Iterator<Item = (&str, usize)> {
        self.positions.iter().flat_map(|(name, indexes)| indexes.iter().map(|index| (*name, *index)))
    }

    /// `None` if there are too many other objects.
    fn census(&self, cluster: &Cluster) -> Result<Option<Census>, Error> {
        let others_max = OTHERS_PER_WANTED_MAX * self.positions.len();
        let mut census = Census { wanted: BTreeMap::new(), others: 0 };
        cluster
            .scan_fields(&self.first.resource, &self.first.namespace, None, |meta| {
                if self.positions.contains_key(meta.name) {
                    census.wanted.insert(meta.name.to_owned(), meta.to_owned());
                } else {
                    census.others += 1;
                }
                if others_max < census.others { ControlFlow::Break(()) } else { ControlFlow::Continue(()) }
            })
            .needed()?;
        Ok((census.others <= others_max).then_some(census))
    }
}
