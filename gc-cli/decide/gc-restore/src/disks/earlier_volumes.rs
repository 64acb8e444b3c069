//! Finds the volume of a claim whose manifest names none, or one that is gone. A released volume still names its claim.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use gc_api::json::{Json, items, text};
use gc_api::{ObjectExt, quantity};
use gc_claims::VolumeClaim;
use gc_volumes::{Phase, Volume};
use serde_json::Value;

use crate::disks::binding::wiped;
use crate::disks::findings::{Candidate, DiskFinding, Mismatch, SearchFinding};
use crate::key::{CLAIM, Key, STATEFUL_SET};
use crate::live::cluster::{RequestError, Seen};
use crate::live::view::View;
use crate::object::set;
use crate::saved::archive::Item;
use crate::saved::body::{FROM_TEMPLATE, fresh};
use crate::saved::claims::{claim_of, claims_of, volume_of};
use crate::saved::progress_mark::is_unfinished;

/// The result of the search for one claim.
pub(crate) enum Found {
    /// The claim to restore, with the name of its volume.
    Claim(Value),
    /// The same, but the volume is not the saved one.
    Substitute(Value, SearchFinding),
    /// The claim is in no file, exists, and has the only volume of its name.
    Needless,
    Warning(DiskFinding),
    /// The claim must not be created, because it would get an empty volume or none.
    Failure(SearchFinding),
}

/// The claims of replicas that are deleted together lose their volumes within this time. Their pods stop one by one.
const TOGETHER_WITHIN_S: i64 = 600;

/// The volumes that the other replicas of a whole `volume` may need, also if their claims are back with other disks. Names
/// such as `data-0` and `data-1` are all that shows replicas here. Of several volumes of one claim, the one counts that
/// was created nearest in time.
pub fn waiting_siblings<'a>(volume: &Value, all: &'a [Value]) -> Vec<&'a Value> {
    let Some(own) = claim_of(volume) else { return Vec::new() };
    let stem = |claim: &Key| claim.name.replace(char::is_numeric, "");
    let released_s = |volume: &Value| volume.time_s("status.lastPhaseTransitionTime");
    let mut nearest_last = Vec::from_iter(all);
    nearest_last
        .sort_by_key(|other| Reverse(other.created_s().zip(volume.created_s()).map(|(a, b)| a.abs_diff(b))));
    let mut by_claim: BTreeMap<Key, &Value> =
        nearest_last.into_iter().filter_map(|other| Some((claim_of(other)?, other))).collect();
    by_claim.retain(|claim, other| {
        // A disk that was given up long before is that of a replica that was removed or rebuilt.
        let times = released_s(other).zip(released_s(volume));
        let was_in_use = times.is_some_and(|(other_s, own_s)| own_s - other_s <= TOGETHER_WITHIN_S);
        let other = Volume::new(other);
        let is_kept = was_in_use && !other.policy.destroys_data() && !other.is_terminating();
        let is_waiting =
            other.phase != Phase::Bound && (is_kept || other.is_in_trash || other.retained_from().is_some());
        is_waiting && *claim != own && claim.namespace == own.namespace && stem(claim) == stem(&own)
    });
    by_claim.into_values().collect()
}

/// `None` if the item is to be restored as it is.
pub(crate) fn search(
    view: &View<'_>,
    item: &Item,
    volumes: Result<&[Value], &RequestError>,
) -> Option<Found> {
    if item.key.kind() == STATEFUL_SET {
        let lacks_claims = !items(&item.object["spec"]["volumeClaimTemplates"]).is_empty()
            && claims_of(view.archive, item).is_empty();
        let is_created = view.restored(&item.key).is_some_and(|index| !view.is_settled(index));
        // For a StatefulSet from the server, the missing claims are named in any case.
        return volumes
            .err()
            .filter(|_| lacks_claims && is_created && item.object.uid().is_empty())
            .map(unlisted);
    }
    let is_gone = |key: Key| matches!(view.live.get(&key), Seen::Absent) && view.restored(&key).is_none();
    let named = volume_of(item).and_then(|key| wiped(item, view.archive.item(&key), view.live.object(&key)?));
    if let Some(warning) = named.or_else(|| other_saved_volumes(view, item, volumes.unwrap_or_default())) {
        return Some(Found::Warning(warning));
    }
    let is_wanted = view.restored(&item.key).is_some() || view.is_lost(&item.key);
    if item.key.kind() != CLAIM || !is_wanted || !volume_of(item).is_none_or(is_gone) {
        return None;
    }
    let live = view.live.object(&item.key).filter(|_| !view.is_going(&item.key));
    let used = live.and_then(|live| VolumeClaim::new(live).volume);
    let volumes = match volumes {
        Ok(volumes) => volumes,
        Err(_) if used.is_some() => return None,
        Err(error) => return Some(unlisted(error)),
    };
    let is_candidate =
        |volume: &&Value| claim_of(volume).as_ref() == Some(&item.key) && Some(volume.name()) != used;
    let candidates: Vec<&Value> = volumes.iter().filter(is_candidate).collect();
    let now_s = view.options.now_s;
    let others = Vec::from_iter(candidates.iter().map(|volume| Candidate::new(volume, now_s)));
    let is_from_template = item.object.annotation(FROM_TEMPLATE).is_some();
    if let Some(substitute) = live.and_then(|live| bound_substitute(item, live, volumes, &others, now_s)) {
        return Some(substitute);
    }
    match (&candidates[..], used) {
        ([], _) => (is_from_template && !view.is_at_risk(&item.key)).then_some(Found::Needless),
        (_, Some(_)) if live.is_some_and(|live| live.uid() == item.object.uid()) => None,
        (_, Some(used)) => {
            Some(Found::Warning(SearchFinding::UsesOther { used: used.into(), others }.into()))
        }
        ([volume], None) => Some(bind(item, live, volume, now_s)),
        (_, None) => {
            let manifest = is_from_template.then(|| fresh(&item.key, &item.object));
            Some(Found::Failure(SearchFinding::Ambiguous { candidates: others, manifest }))
        }
    }
}

/// The saved volume is gone, and an earlier run has given the `live` claim another one with data. That disk needs the
/// same safeguards as in the earlier run. `others` are the remaining candidates.
fn bound_substitute(
    item: &Item,
    live: &Value,
    volumes: &[Value],
    others: &[Candidate],
    now_s: i64,
) -> Option<Found> {
    let saved = volume_of(item).filter(|_| VolumeClaim::new(&item.object).was_bound())?;
    let volume = volumes.iter().find(|volume| VolumeClaim::new(live).names(volume.name()))?;
    let is_older = volume.created_s() < live.created_s();
    if Volume::new(volume).retained_from().is_none() && !(is_older && is_unfinished(live)) {
        return None;
    }
    let mut claim = item.object.clone();
    set(&mut claim, &["spec", "volumeName"], volume.name());
    let finding =
        SearchFinding::HasSubstitute { saved, used: Candidate::new(volume, now_s), others: others.to_vec() };
    Some(Found::Substitute(claim, finding))
}

/// The files can have several claims of one name, of which the newest is restored. That one may have been empty.
fn other_saved_volumes(view: &View<'_>, claim: &Item, volumes: &[Value]) -> Option<DiskFinding> {
    let chosen = volume_of(claim).filter(|_| !view.is_lost(&claim.key))?;
    let others = volumes.iter().filter(|volume| {
        let saved_claim = Volume::new(volume).claim_uid().and_then(|uid| view.archive.uids.get(uid));
        volume.name() != chosen.name && saved_claim == Some(&claim.key)
    });
    let others = Vec::from_iter(others.map(|volume| Candidate::new(volume, view.options.now_s)));
    (!others.is_empty()).then(|| SearchFinding::NewestOfSeveral { chosen, others }.into())
}

fn unlisted(error: &RequestError) -> Found {
    if error.is_temporary() {
        Found::Failure(SearchFinding::Unreadable(error.clone()))
    } else {
        Found::Warning(SearchFinding::Forbidden.into())
    }
}

/// Kubernetes leaves a claim pending if it asks for more than the volume that it names can give.
fn bind(item: &Item, live: Option<&Value>, volume: &Value, now_s: i64) -> Found {
    let mut claim = item.object.clone();
    let has = &volume["spec"];
    set(&mut claim, &["spec", "volumeName"], volume.name());
    // Otherwise the claim would get today's default class.
    if live.is_none() && VolumeClaim::new(&claim).storage_class().is_none() {
        set(&mut claim, &["spec", "storageClassName"], text(&has["storageClassName"]));
    }
    let wants = &live.unwrap_or(&claim)["spec"];
    let sizes =
        quantity(&has["capacity"]["storage"]).zip(quantity(&wants["resources"]["requests"]["storage"]));
    let lacks_mode =
        items(&wants["accessModes"]).iter().any(|mode| !items(&has["accessModes"]).contains(mode));
    let conflicts = [
        (Mismatch::StorageClass, text(&wants["storageClassName"]) != text(&has["storageClassName"])),
        (Mismatch::Size, sizes.is_some_and(|(capacity, request)| capacity < request)),
        (Mismatch::AccessMode, lacks_mode),
        (Mismatch::VolumeMode, (wants["volumeMode"] == "Block") != (has["volumeMode"] == "Block")),
    ];
    let candidate = Candidate::new(volume, now_s);
    if let Some((mismatch, _)) = conflicts.into_iter().find(|(_, differs)| *differs) {
        return Found::Failure(SearchFinding::DoesNotFit(candidate, mismatch));
    }
    let is_of_other_claim = VolumeClaim::new(&item.object).was_bound()
        && Volume::new(volume).claim_uid() != Some(item.object.uid());
    match volume_of(item).filter(|saved| is_of_other_claim && saved.name != volume.name()) {
        Some(saved) => Found::Substitute(claim, SearchFinding::GetsSubstitute { saved, candidate }),
        None => Found::Claim(claim),
    }
}
