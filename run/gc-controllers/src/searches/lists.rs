//! The lists that show whether an owner has dependents on the server (O3). All of them are consistent reads.

use std::ops::ControlFlow;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, OnceLock, PoisonError};
use std::time::Duration;

use gc_api::ApiResource;
use gc_client::{Error, MetaRef};
use gc_core::FoundDependents;
use gc_fair::Search;
use gc_graph::{Coordinate, Uid};
use gc_threads::{in_parallel, lock};
use hashbrown::{HashMap, HashSet};
use log::debug;

use crate::context::Context;

/// The number of kinds that a round or a search lists in parallel. Each list needs a thread and a connection.
pub(crate) const LISTS_IN_PARALLEL: usize = 4;
/// The maximum number of objects in a shared list. A larger kind is cheaper to list in each owner's namespace.
pub(super) const SHARED_OBJECTS_MAX: usize = 500;
/// The response timeout of a list in a round. It is short, because the owners of all namespaces wait for the round (F2).
const SHARED_LIST_TIMEOUT: Duration = Duration::from_secs(1);
/// The maximum number of dependents that a search returns; the next search finds the rest. Each owner's first dependent
/// is returned even beyond this limit.
const DEPENDENTS_MAX: usize = 10_000;
/// A long name counts extra towards `DEPENDENTS_MAX`: a dependent counts as `1 + name.len() / NAME_BYTES_PER_DEPENDENT`
/// dependents. This limits memory, because the result has a copy of the name for each owner (F3).
const NAME_BYTES_PER_DEPENDENT: usize = 256;

/// The result for each owner of a search.
pub(super) type Found = HashMap<Uid, FoundDependents>;

#[derive(Debug, Default)]
pub(super) struct RoundResult {
    /// The resources that have no dependent of any owner of the round.
    pub ruled_out: HashSet<Arc<ApiResource>>,
    /// How many lists were sent.
    pub lists: u32,
}

/// Lists the resources of `round`. If a list fails, no more lists are started: the searches list the remaining resources,
/// and report the failure in the namespaces where it occurs.
pub(super) fn rule_out(context: &Context, round: &Search<Uid>) -> RoundResult {
    let owners: HashSet<&Uid> = round.owners.iter().collect();
    let (result, has_failed) = (Mutex::new(RoundResult::default()), AtomicBool::new(false));
    in_parallel(&round.resources, LISTS_IN_PARALLEL, "search", |resource| {
        if has_failed.load(Ordering::Relaxed) {
            return;
        }
        lock(&result).lists += 1;
        match is_ruled_out(context, &round.namespace, resource, &owners) {
            Ok(true) => _ = lock(&result).ruled_out.insert(Arc::clone(resource)),
            Ok(false) => {}
            Err(error) => {
                debug!("searching each namespace separately, because {resource} was not listed: {error}");
                has_failed.store(true, Ordering::Relaxed);
            }
        }
    });
    result.into_inner().unwrap_or_else(PoisonError::into_inner)
}

/// Whether a complete list of `resource` shows no reference to any of `owners`.
fn is_ruled_out(
    context: &Context,
    namespace: &str,
    resource: &ApiResource,
    owners: &HashSet<&Uid>,
) -> Result<bool, Error> {
    let (mut objects, mut is_ruled_out) = (0, true);
    let mut check = |meta: MetaRef<'_>| {
        objects += 1;
        is_ruled_out &= objects <= SHARED_OBJECTS_MAX
            && !meta.owner_references.iter().any(|it| owners.contains(&Uid::new(it.uid)));
        if is_ruled_out { ControlFlow::Continue(()) } else { ControlFlow::Break(()) }
    };
    let list = || context.client.list_within(resource, namespace, None, SHARED_LIST_TIMEOUT, &mut check);
    context.metrics.measure("LIST", list)?;
    Ok(is_ruled_out)
}

/// Lists the resources of `search`, and returns each owner's dependents. If a list fails, no more lists are started,
/// and every owner's result contains the failure.
pub(super) fn find_dependents(context: &Context, search: &Search<Uid>) -> Found {
    let found = Mutex::new((nothing_found(search), DEPENDENTS_MAX));
    let failed = OnceLock::new();
    in_parallel(&search.resources, LISTS_IN_PARALLEL, "search", |resource| {
        if failed.get().is_none()
            && let Err(error) = list_one(context, &search.namespace, resource, &found)
        {
            // If several lists fail, the first failure is reported.
            _ = failed.set((Arc::clone(resource), error.to_string()));
        }
    });
    let (mut found, _) = found.into_inner().unwrap_or_else(PoisonError::into_inner);
    found.values_mut().for_each(|found| found.failed = failed.get().cloned());
    found
}

fn nothing_found(search: &Search<Uid>) -> Found {
    search.owners.iter().map(|owner| (owner.clone(), FoundDependents::default())).collect()
}

/// Lists `resource`, and adds each dependent to its owner's entry in `found`. The `usize` in `found` is the number of
/// dependents that may still be added before `DEPENDENTS_MAX` is reached.
fn list_one(
    context: &Context,
    namespace: &str,
    resource: &ApiResource,
    found: &Mutex<(Found, usize)>,
) -> Result<(), Error> {
    let api_version = resource.api_version();
    let mut add = |meta: MetaRef<'_>| {
        for reference in meta.owner_references {
            let mut found = lock(found);
            let (found, left) = &mut *found;
            let Some(found) = found.get_mut(&Uid::new(reference.uid)) else { continue };
            if *left == 0 && !found.dependents.is_empty() {
                found.has_more = true;
                continue;
            }
            *left = left.saturating_sub(1 + meta.name.len() / NAME_BYTES_PER_DEPENDENT);
            let dependent = Coordinate {
                kind: resource.kind.clone(),
                api_version: api_version.clone(),
                namespace: meta.namespace.into(),
                name: meta.name.into(),
                uid: Uid::new(meta.uid),
            };
            found.add(dependent, meta.malformed.is_some());
        }
    };
    // Bypass the circuit breaker, because a kind whose list hangs in one namespace can still be listed in other
    // namespaces.
    context.metrics.measure("LIST", || context.client.list(resource, namespace, &mut add))
}
