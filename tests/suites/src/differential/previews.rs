//! `cargo xtask differential --previews`: `kubectl gc preview delete` must predict what kube-controller-manager's
//! garbage collector deletes. After a history, the test previews the deletion of one object, deletes that object, and
//! compares the result with the preview.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::time::Duration;

use gc_client::Propagation;
use gc_tests::random::Random;

use crate::differential::generate::{Class, releases};
use crate::differential::model::{Snapshot, Step, Uid, text};
use crate::differential::pair::{Pair, SettleTimes, Settled};
use crate::support::failure::Result;

/// The longest back-off that an object can have in a collector's queue at the end of a history.
const BACK_OFF: Duration = Duration::from_secs(60);

/// A deletion that the test performs after a history. `predicted` contains the objects that will be deleted according
/// to the preview.
struct Deletion {
    history: String,
    number: u32,
    policy: Propagation,
    predicted: BTreeSet<u32>,
}

/// Returns a message for each history in which the preview was wrong, or in which a server refused a step.
pub fn check(
    pair: &mut Pair,
    program: &Path,
    seeds: &[(u64, String)],
    times: SettleTimes,
) -> Result<BTreeMap<String, String>> {
    let names: Vec<String> = seeds.iter().map(|(_, name)| name.clone()).collect();
    // Remove other controllers' finalizers first, because the preview assumes that they will be removed.
    let settled = pair.settle(&names, times)?;
    let releases: Vec<_> = names.iter().map(|name| (name.clone(), releases(settled.left(name)))).collect();
    let mut wrong = pair.execute(&releases)?;
    let before = pair.settle(&names, times)?;
    let mut deletions = Vec::new();
    for (seed, history) in seeds.iter().filter(|(seed, _)| Class::of(*seed) != Class::Definitions) {
        let before = before.left(history);
        let Some((number, policy)) = choose(before, *seed) else { continue };
        let mut predicted = pair.left.preview(program, history, number, policy)?;
        predicted.retain(|it| is_living(before, *it));
        deletions.push(Deletion { history: history.clone(), number, policy, predicted });
    }
    let steps = deletions.iter().map(|Deletion { history, number, policy, .. }| {
        (history.clone(), vec![Step::Delete { number: *number, policy: Some(*policy) }])
    });
    wrong.extend(pair.execute(&steps.collect::<Vec<_>>())?);
    let with_dependents = deletions.iter().filter(|it| 1 < it.predicted.len()).count();
    eprintln!("previews: {} compared, {with_dependents} with dependents that are deleted", deletions.len());
    let difference = |deletion: &Deletion, after: &Settled| {
        let Deletion { history, number, policy, predicted } = deletion;
        let (before, after) = (before.left(history), after.left(history));
        let living = before.keys().copied().filter(|it| is_living(before, *it));
        let deleted: BTreeSet<u32> = living.filter(|it| !is_living(after, *it)).collect();
        (deleted != *predicted).then(|| {
            let (before, after) = (text(before), text(after));
            format!("preview of the deletion of #{number} ({policy:?}) among\n{before}says {predicted:?}, but this is left:\n{after}")
        })
    };
    // Use longer timeouts. After kube-controller-manager has failed to resolve an object's owner, it processes the
    // object again only after a back-off, even if the reference was removed in the meantime.
    let times = SettleTimes { stale: BACK_OFF, deadline: 2 * BACK_OFF, ..times };
    let is_good = |now: &Settled| deletions.iter().all(|it| difference(it, now).is_none());
    let after = pair.settle_when(is_good, times)?;
    wrong.extend(deletions.iter().filter_map(|it| Some((it.history.clone(), difference(it, &after)?))));
    Ok(wrong)
}

/// Chooses an object to delete, preferably an owner, and a propagation policy.
fn choose(before: &Snapshot, seed: u64) -> Option<(u32, Propagation)> {
    let living: Vec<u32> = before.keys().copied().filter(|it| is_living(before, *it)).collect();
    let is_owner = |number: &u32| {
        let mut owners = before.values().flat_map(|object| &object.owners);
        owners.any(|owner| owner.uid == Uid::Object(*number))
    };
    let owners: Vec<u32> = living.iter().copied().filter(is_owner).collect();
    let mut random = Random::new(seed);
    let from = if owners.is_empty() { &living } else { &owners };
    Some((*random.pick(from)?, *random.pick(&Propagation::ALL)?))
}

fn is_living(snapshot: &Snapshot, number: u32) -> bool {
    snapshot.get(&number).is_some_and(|object| !object.deleting)
}
