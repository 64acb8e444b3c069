//! Words the reasons not to carry out a plan. They are checked before each stage.

use std::collections::BTreeSet;

use gc_api::json::Json;
use gc_client::Error;
use gc_graph::Uid;
use gc_uninstall::{Reason, checks};
use gc_why::PROTECTION_LABEL;
use serde_json::json;

use super::Flags;
use super::gaps::{Gaps, check_permissions};
use crate::cluster::{ClusterView, map_in_parallel};
use crate::commands::preview::Survey;
use crate::output::failure::Failure;
use crate::output::style::Style;
use crate::select::selector::KEEP_ANNOTATION;

/// Fails if the plan may lack objects, or has protected ones.
pub(super) fn check_plan(
    cluster: &ClusterView,
    survey: &Survey,
    flags: &Flags,
    gaps: &Gaps,
    style: &Style,
) -> Result<(), Failure> {
    gaps.check_failures(cluster, flags, style)?;
    if let Some(place) = cluster.gaps.too_many_owners().first() {
        return Err(Failure::new(format!(
            "the plan is incomplete, so it was not applied: too many owners are missing in {place}"
        ))
        .hint(
            "try again when the garbage collector has deleted their dependents, which kubectl gc held \
             lists if gc-daemon holds them",
        ));
    }
    if !survey.protected.is_empty() {
        return Err(Failure::refused(format!(
            "the deletion would remove protected objects: {}",
            cluster.names(&survey.protected, style)
        ))
        .hint(format!(
            "only if they and their data should really go, remove the label {PROTECTION_LABEL} from \
             them or their volumes"
        )));
    }
    check_permissions(cluster, survey, flags, gaps)
}

/// Fails if the plan harms objects that it does not delete, other than the `ignored` ones. `price` completes "deleting
/// them too would".
pub(super) fn check_stranded(
    cluster: &ClusterView,
    survey: &Survey,
    flags: &Flags,
    ignored: &dyn Fn(&Uid) -> bool,
    price: Option<String>,
    style: &Style,
) -> Result<(), Failure> {
    let (stranded, objects) = (&survey.plan.stranded, checks::stranded(&survey.plan, ignored));
    if objects.is_empty() || flags.allow_stranded {
        return Ok(());
    }
    let refusal = Failure::refused(format!("the deletion would strand {}", cluster.names(&objects, style)));
    let refusal = match price {
        _ if stranded.iter().all(|it| it.is_circular) => refusal,
        _ if stranded.iter().any(|it| it.reason == Reason::Storage) => {
            refusal.hint("stop what uses the storage first, or select it too")
        }
        _ if stranded.iter().any(|it| it.reason == Reason::Role) => {
            refusal.hint("leave out the role, or select its bindings too")
        }
        _ if flags.include_stranded => {
            refusal.hint("to delete these too, run the command again, and name those of built-in kinds")
        }
        Some(price) => {
            let refusal = refusal.hint(format!("--include-stranded deletes these too, but would {price}"));
            return Err(refusal.hint("to leave them stranded, add --allow-stranded"));
        }
        None => refusal.hint("to delete these too, add --include-stranded"),
    };
    Err(refusal.hint("to accept that, add --allow-stranded"))
}

/// Fails if the plan deletes one of the `kept` objects in spite of its annotation.
pub(super) fn check_kept(
    cluster: &ClusterView,
    survey: &Survey,
    kept: &[Uid],
    style: &Style,
) -> Result<(), Failure> {
    let lost = checks::lost_although_kept(&survey.plan, kept);
    if lost.is_empty() {
        return Ok(());
    }
    Err(Failure::refused(format!(
        "objects with {KEEP_ANNOTATION} would still go, for example with their namespace, definition \
         or owner: {}",
        cluster.names(&lost, style)
    ))
    .hint("leave that out, or add --include-kept"))
}

/// Fails if one of the `targets` is the binding, role or account by which the user may delete them.
pub(super) fn check_own_access(cluster: &ClusterView, targets: &[Uid], style: &Style) -> Result<(), Failure> {
    let nodes = targets.iter().filter_map(|uid| cluster.inventory.graph().get(uid));
    let mut grants = Vec::from_iter(nodes.clone().filter(|node| gc_uninstall::is_permission(*node)));
    if grants.is_empty() {
        return Ok(());
    }
    let places = nodes.filter_map(|node| {
        let resource = cluster.inventory.resource(node)?;
        // The API server authorizes the deletion of a namespace within that namespace.
        let namespace = if node.kind() == "Namespace" { node.name() } else { node.namespace() };
        Some([&resource.group, &resource.resource, namespace])
    });
    let reviews =
        map_in_parallel(Vec::from_iter(BTreeSet::from_iter(places)), |[group, resource, namespace]| {
            let attributes =
                json!({"verb": "delete", "group": group, "resource": resource, "namespace": namespace});
            let review = cluster.ask(&resource, |client| client.review_own_access(&attributes));
            review.needed().map(|status| (namespace, status))
        });
    let reviews = match reviews.into_iter().collect::<Result<Vec<_>, _>>() {
        // A server without access reviews has no RBAC.
        Err(Error::Status(status)) if status.code == 404 => return Ok(()),
        reviews => reviews?,
    };
    grants.retain(|node| {
        reviews
            .iter()
            .any(|(namespace, status)| checks::is_named_by_rbac(*node, status.text("reason"), namespace))
    });
    if grants.is_empty() {
        return Ok(());
    }
    let names = cluster.names(&Vec::from_iter(grants.iter().map(|node| node.uid())), style);
    Err(Failure::refused(format!(
        "the deletion would lock you out, because your permissions come from {names}"
    ))
    .hint("leave that out, or have another user run the command"))
}
