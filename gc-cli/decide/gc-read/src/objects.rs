//! Reads many objects by name. This is the one place that chooses between a list and a request for each object.

use std::collections::BTreeMap;
use std::ops::ControlFlow;

use gc_api::{ApiResource, Error, ListQuery, ObjectExt, ObjectMeta, Target};
use serde_json::Value;

use crate::absence;
use crate::api::{Api, has_only_data};

/// From this number of objects of one resource in one namespace, a list can be faster than a read of each.
pub const LIST_FROM: usize = 20;
/// From this number of namespaces, one list of the whole cluster is faster than a list of each.
pub const CLUSTER_LIST_FROM: usize = 10;
/// A list of metadata is given up once it has this many other objects for each wanted one.
const OTHERS_PER_WANTED_MAX: usize = 20;
/// Other objects can have a megabyte each. A list of whole objects needs this many wanted ones for each of them.
const WANTED_PER_OTHER_MIN: usize = 10;
/// With more wanted objects than this, a request for each takes longer than a list with the others.
const READS_MAX: usize = 500;

/// What a read has shown of an object: `None` if it does not exist.
type Found<T> = Result<Option<T>, Error>;

/// What a list has shown, by the position of the target.
type Listed<T> = BTreeMap<usize, Option<T>>;

/// The wanted objects of one resource in one namespace.
struct Group<'t> {
    resource: &'t ApiResource,
    namespace: &'t str,
    /// The positions of the targets, by name.
    positions: BTreeMap<&'t str, Vec<usize>>,
}

/// The result of a complete list of metadata.
struct Census {
    wanted: BTreeMap<String, ObjectMeta>,
    others: usize,
}

/// For each of `targets`, returns what `convert` makes of the object, or `None` if it does not exist. `convert` must
/// not send a request.
pub fn read_objects<T: Send>(
    api: &Api,
    targets: &[Target],
    convert: impl Fn(usize, Value) -> Option<T> + Sync,
) -> Vec<Found<T>> {
    let listed = list_objects(api, targets, &convert);
    read_rest(api, targets, listed, |index, Target { resource, namespace, name }| {
        let object = api.get(resource, namespace, name).needed()?;
        if object.name() != name {
            let request = format!("GET {}", resource.path(namespace, name));
            let cause = "the answer is not the object that was asked for".into();
            return Err(Error::Decode { request, cause });
        }
        Ok(convert(index, object))
    })
}

/// For each of `targets`, returns the metadata, or `None` if the object does not exist.
pub fn read_metadata(api: &Api, targets: &[Target]) -> Vec<Found<ObjectMeta>> {
    read_metadata_with(api, targets, |_| true)
}

/// Like [`read_metadata`], but an object that a list lacks gets a request of its own, unless `lists_all` is true for its
/// resource.
pub fn read_metadata_with(
    api: &Api,
    targets: &[Target],
    lists_all: impl Fn(&ApiResource) -> bool,
) -> Vec<Found<ObjectMeta>> {
    let mut listed = list_groups(api, targets, |group| {
        let Some(census) = group.census(api)? else { return Ok(Listed::new()) };
        Ok(group.members().map(|(name, index)| (index, census.wanted.get(name).cloned())).collect())
    });
    listed.retain(|index, found| !matches!(found, Ok(None)) || lists_all(&targets[*index].resource));
    read_rest(api, targets, listed, |_, Target { resource, namespace, name }| {
        api.get_metadata(resource, namespace, name).needed().map(Some)
    })
}

/// The part of [`read_objects`] that takes lists. The result lacks the positions that need a request of their own.
pub fn list_objects<T: Send>(
    api: &Api,
    targets: &[Target],
    convert: impl Fn(usize, Value) -> Option<T> + Sync,
) -> BTreeMap<usize, Found<T>> {
    list_groups(api, targets, |group| group.list(api, false, &convert))
}

/// Like [`read_objects`], but a Secret or a ConfigMap may have only its `metadata`.
pub fn read_without_data(api: &Api, targets: &[Target]) -> Vec<Found<Value>> {
    read_rest(api, targets, list_without_data(api, targets), |_, Target { resource, namespace, name }| {
        api.get_without_data(resource, namespace, name).needed().map(Some)
    })
}

/// The part of [`read_without_data`] that takes lists. The result lacks the positions that need a request of their own.
pub fn list_without_data(api: &Api, targets: &[Target]) -> BTreeMap<usize, Found<Value>> {
    list_groups(api, targets, |group| {
        group.list(api, has_only_data(group.resource), |_, object| Some(object))
    })
}

/// Whether one list of whole objects costs less than a request for each of the `wanted`.
fn is_list_cheaper(wanted: usize, others: usize) -> bool {
    wanted > READS_MAX || wanted >= LIST_FROM && others * WANTED_PER_OTHER_MIN <= wanted
}

/// Calls `list` for each large group, and returns the results by position.
fn list_groups<T: Send>(
    api: &Api,
    targets: &[Target],
    list: impl Fn(&Group<'_>) -> Result<Listed<T>, Error> + Sync,
) -> BTreeMap<usize, Found<T>> {
    let mut groups: BTreeMap<String, Group<'_>> = BTreeMap::new();
    for (index, Target { resource, namespace, name }) in targets.iter().enumerate() {
        let group = groups.entry(resource.path(namespace, ""));
        let group = group.or_insert_with(|| Group { resource, namespace, positions: BTreeMap::new() });
        group.positions.entry(name).or_default().push(index);
    }
    let large = Vec::from_iter(groups.values().filter(|group| group.positions.len() >= LIST_FROM));
    let mut results = BTreeMap::new();
    for (group, listed) in api.in_parallel(large, |group| (group, list(group))) {
        match listed {
            Ok(listed) => results.extend(listed.into_iter().map(|(index, found)| (index, Ok(found)))),
            // The user may be allowed to read what they may not list, and one broken object fails the whole list.
            Err(Error::Status(_) | Error::Decode { .. }) => {}
            Err(error) => results.extend(group.members().map(|(_, index)| (index, Err(error.clone())))),
        }
    }
    results
}

/// Calls `read` for the targets that no list has covered, and returns the results of all in their order.
fn read_rest<T: Send>(
    api: &Api,
    targets: &[Target],
    mut results: BTreeMap<usize, Found<T>>,
    read: impl Fn(usize, &Target) -> Found<T> + Sync,
) -> Vec<Found<T>> {
    let unread = Vec::from_iter(targets.iter().enumerate().filter(|(index, _)| !results.contains_key(index)));
    let replies = api.in_parallel(unread, |(index, target)| (index, target, read(index, target)));

    // The objects of a deleted CRD share the requests that confirm its deletion.
    let mut undefined: BTreeMap<String, bool> = BTreeMap::new();
    for (index, Target { resource, name, .. }, reply) in replies {
        let found = match reply {
            Err(error) if absence::names_object(resource, name, &error) => Ok(None),
            Err(error) if absence::is_not_found(&error) => {
                let known = undefined.entry(resource.path("", ""));
                if *known.or_insert_with(|| api.proves_undefined(resource, &error)) {
                    Ok(None)
                } else {
                    Err(error)
                }
            }
            reply => reply,
        };
        results.insert(index, found);
    }
    results.into_values().collect()
}

impl Group<'_> {
    /// The name and the position of each target.
    fn members(&self) -> impl Iterator<Item = (&str, usize)> {
        self.positions.iter().flat_map(|(name, indexes)| indexes.iter().map(|index| (*name, *index)))
    }

    /// The result lacks the objects for which a request of their own costs less.
    fn list<T>(
        &self,
        api: &Api,
        is_metadata_enough: bool,
        convert: impl Fn(usize, Value) -> Option<T>,
    ) -> Result<Listed<T>, Error> {
        let Some(census) = self.census(api)? else { return Ok(Listed::new()) };
        // A Namespace has little more than its metadata.
        let are_small = is_metadata_enough || self.resource.to_string() == "namespaces";
        if census.wanted.is_empty() || !are_small && !is_list_cheaper(census.wanted.len(), census.others) {
            let absent = self.members().filter(|(name, _)| !census.wanted.contains_key(*name));
            return Ok(absent.map(|(_, index)| (index, None)).collect());
        }
        let mut listed: Listed<T> = self.members().map(|(_, index)| (index, None)).collect();
        let query = ListQuery { namespace: self.namespace, is_metadata_enough, ..ListQuery::default() };
        let keep = |object: Value| {
            for index in self.positions.get(object.name()).into_iter().flatten() {
                listed.insert(*index, convert(*index, object.clone()));
            }
        };
        api.list_each(self.resource, query, keep).needed()?;
        Ok(listed)
    }

    /// `None` if there are too many other objects.
    fn census(&self, api: &Api) -> Result<Option<Census>, Error> {
        let others_max = OTHERS_PER_WANTED_MAX * self.positions.len();
        let mut census = Census { wanted: BTreeMap::new(), others: 0 };
        let scanned = api.scan_fields(self.resource, self.namespace, &[], |meta| {
            if self.positions.contains_key(meta.name) {
                census.wanted.insert(meta.name.to_owned(), meta.to_owned());
            } else {
                census.others += 1;
            }
            if census.others > others_max { ControlFlow::Break(()) } else { ControlFlow::Continue(()) }
        });
        scanned.needed()?;
        Ok((census.others <= others_max).then_some(census))
    }
}
