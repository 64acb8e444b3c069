//! Selects objects with `-l`, `--field-selector` or `--all`.

use std::ops::ControlFlow;

use gc_api::escape_into;
use gc_client::wire::{self, WireError};
use gc_client::{ApiResource, Error, ObjectMeta, Request};

use super::{Selected, Selection, resources, skip, target_in};
use crate::args::SelectorFlags;
use crate::cluster::{Cluster, ClusterView};
use crate::output::failure::Failure;
use crate::output::report::Report;

/// The `Accept` header for the metadata of a list. Some aggregated API servers can send only full objects.
const ACCEPT: &str = "application/json;as=PartialObjectMetadataList;g=meta.k8s.io;v=v1,application/json";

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
    let namespace = if cluster.is_all_namespaces { "" } else { &cluster.namespace };
    let collection = resource.path(namespace, "");
    let invalid = |cause: String| Error::Decode { request: format!("GET {collection}"), cause };
    let (mut objects, mut token) = (Vec::new(), String::new());
    loop {
        let mut path = format!("{collection}?limit=500");
        let parameters = [
            ("labelSelector", &flags.selector),
            ("fieldSelector", &flags.field_selector),
            ("continue", &token),
        ];
        for (key, value) in parameters.into_iter().filter(|(_, value)| !value.trim().is_empty()) {
            path.extend(["&", key, "="]);
            escape_into(&mut path, value.trim());
        }
        let response = cluster.client.send_ok(&Request::get(&path, ACCEPT))?;
        let end = wire::read_list(wire::Format::Json, response.body.as_slice(), None, &mut |meta| {
            objects.push(meta.to_owned());
            ControlFlow::Continue(())
        });
        token = match end {
            Ok(end) if end.continue_token.is_empty() => return Ok(objects),
            Ok(end) if end.continue_token == token => return Err(invalid("the list repeats a page".into())),
            Ok(end) => end.continue_token,
            Err(WireError::Status(status)) => return Err(Error::Status(status)),
            Err(error) => return Err(invalid(error.to_string())),
        };
    }
}
