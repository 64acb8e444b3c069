//! Reads the whole objects of which a list has shown the metadata.

use std::collections::BTreeSet;

use gc_api::{ListQuery, ObjectExt};
use gc_undo::{Gap, Record};
use serde_json::Value;

use crate::census::Named;
use crate::server::{Past, Place};

/// Up to this number, objects are listed one by one.
const SINGLE_OBJECTS_MAX: usize = 4;
/// The same for namespaces.
const SINGLE_NAMESPACES_MAX: usize = 32;
const UNINSTALLED_SELECTOR: &str = "owner=helm,status in (uninstalling,uninstalled)";

impl Past {
    /// Passes those of `wanted` to `sink` that exist at `version`. All are in `place`.
    pub(crate) fn read_whole(
        &self,
        place: Place<'_>,
        version: Option<u64>,
        wanted: &[Named],
        sink: &mut dyn FnMut(&Value),
    ) -> Result<(), Gap> {
        let namespaces: BTreeSet<&str> = wanted.iter().map(|named| &*named.namespace).collect();
        let lists: Vec<Place<'_>> = if wanted.len() <= SINGLE_OBJECTS_MAX {
            wanted.iter().map(|it| Place { namespace: &it.namespace, name: &it.name, ..place }).collect()
        } else if namespaces.len() <= SINGLE_NAMESPACES_MAX {
            namespaces.into_iter().map(|namespace| Place { namespace, ..place }).collect()
        } else {
            vec![place]
        };
        let uids: BTreeSet<&str> = wanted.iter().map(|named| &*named.uid).collect();
        let mut unread = Vec::new();
        for list in lists {
            self.list(list, version, place.skips_contents, &mut |object| {
                if !uids.contains(object.uid()) {
                    return;
                }
                match place.skips_contents.then(|| Record::listed(&object, 0)).filter(Record::needs_contents)
                {
                    Some(record) => unread.push(Named::of_record(&record)),
                    None => sink(&object),
                }
            })?;
        }
        if unread.is_empty() {
            return Ok(());
        }
        self.read_whole(Place { skips_contents: false, ..place }, version, &unread, sink)
    }

    /// The records of releases that Helm has begun to uninstall. Only a label shows that.
    pub(crate) fn read_uninstalled(&self, place: Place<'_>) -> Result<Vec<Value>, Gap> {
        let query = ListQuery { labels: UNINSTALLED_SELECTOR, ..place.query(None, false) };
        let mut records = Vec::new();
        self.reader.list(place.resource, query, &mut |record| records.push(record))?;
        Ok(records)
    }
}
