//! Selects objects with `-l`, `--field-selector` or `--all`.

use std::collections::BTreeSet;

use gc_client::{ApiResource, Error, ListQuery, ObjectMeta};

use super::{Selected, Selection, resources, skip, target_in};
use crate::args::SelectorFlags;
use crate::cluster::{Cluster, ClusterView};
use crate::output::failure::Failure;
use crate::output::report::Report;

/// Lists the objects of `types` that match the selectors in `flags`.
pub(super) fn list(
    cluster: &mut ClusterView,
    types: &str,
    flags: &SelectorFlags,
    out: &mut Report<'_>,
) -> Result<Selection, Failure> {
    let mut selection = Selection::default();
    for resource in resources(cluster, types, out)? {
        let listed = match list_matching(cluster, &resource, flags) {
            Ok(listed) => listed,
            // The selector is invalid, or this resource does not have the field.
            Err(Error::Status(status)) if status.code == 400 => {
                out.fail(Failure::new(format!("cannot select {resource}: {}", status.message)));
                continue;
            }
            Err(error) => {
                skip(cluster, &resource, error, out);
                continue;
            }
        };
        for meta in listed {
            cluster.observe(&resource, &meta);
            selection.found.push(Selected {
                target: target_in(&resource, &meta.namespace, &meta.name),
                meta,
                object: None,
            });
        }
    }
    Ok(selection)
}

fn list_matching(
    cluster: &Cluster,
    resource: &ApiResource,
    flags: &SelectorFlags,
) -> Result<Vec<ObjectMeta>, Error> {
    let query = ListQuery {
        namespace: if cluster.is_all_namespaces { "" } else { &cluster.namespace },
        labels: flags.selector.trim(),
        fields: flags.field_selector.trim(),
        ..ListQuery::default()
    };
    let mut objects = Vec::new();
    // A list that starts again repeats objects.
    let mut seen = BTreeSet::new();
    cluster
        .scan_selected(resource, query, |meta| {
            let is_new = seen.insert([meta.namespace.to_owned(), meta.name.to_owned()]);
            if is_new {
                objects.push(meta.to_owned());
            }
        })
        .needed()?;
    Ok(objects)
}
