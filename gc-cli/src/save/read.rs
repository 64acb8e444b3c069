//! Reads many whole objects with few requests.

use std::collections::BTreeMap;
use std::sync::Mutex;

use gc_api::{ObjectExt, Target};
use gc_client::{Client, Error};
use gc_threads::lock;
use serde_json::Value;

use crate::cluster::send_in_parallel;

/// From this number of objects of one resource in one namespace, a list is faster than a read of each.
const LIST_FROM: usize = 20;

/// For each of `targets`, returns what `convert` makes of the object, or `None` if it does not exist.
pub(crate) fn read_objects<T: Send>(
    client: &Client,
    targets: &[Target],
    convert: impl Fn(usize, Value) -> Option<T> + Sync,
) -> Vec<Result<Option<T>, Error>> {
    let mut groups: BTreeMap<String, Vec<usize>> = BTreeMap::new();
    for (index, target) in targets.iter().enumerate() {
        groups.entry(target.resource.path(&target.namespace, "")).or_default().push(index);
    }
    let results = Mutex::new(targets.iter().map(|_| Ok(None)).collect::<Vec<_>>());
    let record = |index: usize, read: Result<Option<Value>, Error>| {
        let result = read.map(|object| convert(index, object?));
        lock(&results)[index] = result;
    };
    let (large, small): (Vec<_>, Vec<_>) = groups.into_values().partition(|it| LIST_FROM <= it.len());
    let singles = Mutex::new(small.concat());
    send_in_parallel(large, |group| match list(client, targets, &group, &record) {
        Ok(()) => {}
        // The user may be allowed to read what they may not list, and one broken object fails the whole list.
        Err(Error::Status(_) | Error::Decode { .. }) => lock(&singles).extend(group),
        Err(error) => group.into_iter().for_each(|index| record(index, Err(error.clone()))),
    });
    let singles = std::mem::take(&mut *lock(&singles));
    send_in_parallel(singles, |index| {
        let Target { resource, namespace, name } = &targets[index];
        match client.read_object(resource, namespace, name) {
            Err(Error::Status(status)) if status.proves_absent(resource, name) => record(index, Ok(None)),
            Ok(other) if other.name() != name => {
                let request = format!("GET {}", resource.path(namespace, name));
                let cause = "the answer is not the object that was asked for".into();
                record(index, Err(Error::Decode { request, cause }));
            }
            read => record(index, read.map(Some)),
        }
    });
    std::mem::take(&mut *lock(&results))
}

/// `group` is not empty, and its targets have the same resource and namespace.
fn list(
    client: &Client,
    targets: &[Target],
    group: &[usize],
    record: &dyn Fn(usize, Result<Option<Value>, Error>),
) -> Result<(), Error> {
    let mut wanted: BTreeMap<&str, Vec<usize>> = BTreeMap::new();
    for index in group {
        wanted.entry(&targets[*index].name).or_default().push(*index);
    }
    let Target { resource, namespace, .. } = &targets[group[0]];
    client.list_objects(resource, namespace, &mut |object| {
        let found = wanted.get(object.name());
        found.into_iter().flatten().for_each(|index| record(*index, Ok(Some(object.clone()))));
    })
}
