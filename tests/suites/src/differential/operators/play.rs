//! Plays all cases on one server, each in a namespace of its own.

use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};

use serde_json::{Value, json};

use super::cache::Cache;
use super::cases::{CASES, Case};
use super::operator::{FINALIZER, Operator};
use crate::differential::side::Side;
use crate::support::api::Api;
use crate::support::failure::Result;
use crate::support::{interrupt, kinds, threads};

/// The time for the collector to see the objects, before anything happens to them.
const WARM_UP: Duration = Duration::from_secs(1);
/// The time between the starts of two cases, so that they do not all compete for the CPU at once.
const STAGGER: Duration = Duration::from_millis(50);
/// A case is over if it has reached its end, and nothing has changed for this long.
const QUIET: Duration = Duration::from_millis(1_500);
/// Ends a case that does not get quiet.
const DEADLINE: Duration = Duration::from_secs(20);

/// What has happened in one case.
pub struct Played {
    /// The write requests of the collector and the operator, including refused ones.
    pub writes: u64,
    /// The objects that the operator has created.
    pub created: u64,
    /// The time from the start to the last change.
    pub busy: Duration,
    /// The names of the objects that are left.
    pub left: BTreeSet<String>,
}

/// Returns the results in the order of [`CASES`]. `pace` is the duration of an operator's round, and `suffix` makes the
/// namespaces unique.
pub fn play(side: &Side, suffix: &str, pace: Duration) -> Result<Vec<Played>> {
    let api = side.api();
    let namespaces: Vec<String> = CASES.iter().map(|case| format!("{}-{suffix}", case.name)).collect();
    let cache = Cache::start(api)?;
    for (case, namespace) in CASES.iter().zip(&namespaces) {
        create(api, namespace, case)?;
    }
    let mut results = threads::in_parallel(CASES.len(), CASES.len(), |index| {
        interrupt::sleep(WARM_UP + STAGGER * u32::try_from(index).unwrap_or_default())?;
        run(api, &cache, &namespaces[index], &CASES[index], pace)
    })?;
    let audit = side.audit()?;
    for (played, namespace) in results.iter_mut().zip(&namespaces) {
        played.writes += audit.writes.get(namespace).copied().unwrap_or_default();
    }
    Ok(results)
}

fn create(api: &Api, namespace: &str, case: &Case) -> Result<()> {
    api.create_namespace(namespace)?;
    let mut references: BTreeMap<&str, Value> = BTreeMap::new();
    for object in case.objects {
        let owners: Vec<&Value> = object.owners.iter().filter_map(|name| references.get(name)).collect();
        let finalizers = if object.is_held { vec![FINALIZER] } else { Vec::new() };
        let metadata = json!({ "name": object.name, "ownerReferences": owners, "finalizers": finalizers });
        let created = api.create_bare(&kinds::config_map(), namespace, &metadata)?;
        references.insert(object.name, kinds::reference_to(&kinds::config_map(), &created, true));
    }
    Ok(())
}

/// Counts only the writes of the operator. Its cache is half a round old when it writes.
fn run(api: &Api, cache: &Cache, namespace: &str, case: &Case, pace: Duration) -> Result<Played> {
    let mut operator = Operator::new(api, namespace, case.habits);
    let start = Instant::now();
    operator.reconcile(&cache.view(namespace))?;
    if let Some(policy) = case.policy {
        api.delete(&kinds::config_map().path(namespace, "owner"), policy)?;
    }
    loop {
        interrupt::sleep(pace / 2)?;
        let view = cache.view(namespace);
        let busy = view.changed_at.map(|at| at.saturating_duration_since(start)).unwrap_or_default();
        let left = view.objects.keys().cloned().collect();
        // The reference can delete the dependents of an orphaning owner, so its end is not always accepted.
        let is_over = case.accepts(&left) || case.is_orphaning() && !view.objects.contains_key("owner");
        if is_over && busy + QUIET <= start.elapsed() || DEADLINE <= start.elapsed() {
            return Ok(Played { writes: operator.writes, created: operator.created, busy, left });
        }
        interrupt::sleep(pace / 2)?;
        operator.reconcile(&view)?;
    }
}
