//! Finds the volume of a claim whose manifest names none, or one that is gone. A released volume still names its claim.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use gc_api::json::{items, text};
use gc_api::{ObjectExt, quantity};
use gc_loss::volume::{Fate, Phase, Volume};
use serde_json::{Value, json};

use crate::archive::Item;
use crate::body::{FROM_TEMPLATE, fresh};
use crate::disks::claims_of;
use crate::key::{CLAIM, Key, STATEFUL_SET, kind_of};
use crate::live::{RequestError, Seen};
use crate::object::set;
use crate::plan::Remark;
use crate::reason::Reason;
use crate::stale;
use crate::unfinished::is_unfinished;
use crate::view::View;
use crate::volumes::{claim_of, detached, volume_of, was_bound, wiped};

/// The result of the search for one claim.
pub(crate) enum Found {
    /// The claim to restore, with the name of its volume.
    Claim(Value),
    /// The same, but the volume is not the saved one.
    Substitute(Value, Remark),
    /// The claim is in no file, exists, and has the only volume of its name.
    Needless,
    Warning(Remark),
    /// The claim must not be created, because it would get an empty volume or none.
    Failure(Remark),
}

/// The claims that the StatefulSets among `objects` have or had according to `volumes`, and that `objects`
/// lacks. Restore them together with `objects`. `namespace` is that of objects that name none.
pub fn claims_of_templates(objects: &[Value], volumes: &[Value], namespace: &str) -> Vec<Value> {
    let key_of = |object: &Value, name: &str| {
        let own = Some(object.namespace()).filter(|own| !own.is_empty());
        Key::new(CLAIM, own.unwrap_or(namespace), name)
    };
    let saved = objects.iter().filter(|object| kind_of(object) == CLAIM);
    let saved: Vec<Key> = saved.map(|claim| key_of(claim, claim.name())).collect();
    let unsaved: Vec<Key> =
        volumes.iter().filter_map(claim_of).filter(|claim| !saved.contains(claim)).collect();
    let mut claims = Vec::new();
    for owner in objects.iter().filter(|object| kind_of(object) == STATEFUL_SET) {
        let spec = &owner["spec"];
        let first = spec["ordinals"]["start"].as_u64().unwrap_or(0);
        // Without a number, an autoscaler decides.
        let ordinals = first..first.saturating_add(spec["replicas"].as_u64().unwrap_or(u64::MAX));
        for template in items(&spec["volumeClaimTemplates"]) {
            let prefix = format!("{}-{}-", template.name(), owner.name());
            let is_meant = |claim: &&Key| {
                let ordinal = claim.name.strip_prefix(&prefix).and_then(|suffix| suffix.parse().ok());
                ordinal.is_some_and(|ordinal| ordinals.contains(&ordinal))
                    && key_of(owner, &claim.name) == **claim
            };
            claims.extend(unsaved.iter().filter(is_meant).map(|key| from_template(key, template, spec)));
        }
    }
    claims
}

/// The claim as the controller of a StatefulSet with this `spec` would create it.
fn from_template(key: &Key, template: &Value, spec: &Value) -> Value {
    let mut claim = json!({"apiVersion": "v1", "kind": CLAIM.1, "metadata": template["metadata"]});
    set(&mut claim, &["spec"], template["spec"].clone());
    set(&mut claim, &["metadata", "namespace"], key.namespace.as_str());
    set(&mut claim, &["metadata", "name"], key.name.as_str());
    set(&mut claim, &["metadata", "annotations", FROM_TEMPLATE], "true");
    for (label, value) in spec["selector"]["matchLabels"].as_object().into_iter().flatten() {
        set(&mut claim, &["metadata", "labels", label], value.clone());
    }
    claim
}

/// The rescued volumes that the other replicas of a whole `volume` may need. Names such as `data-0` and `data-1` are all
/// that shows replicas here. Of several volumes of one claim, the one counts that was created nearest in time.
pub fn waiting_siblings<'a>(volume: &Value, all: &'a [Value]) -> Vec<&'a Value> {
    let Some(own) = claim_of(volume) else { return Vec::new() };
    let stem = |claim: &Key| claim.name.replace(char::is_numeric, "");
    let mut nearest_last = Vec::from_iter(all);
    nearest_last
        .sort_by_key(|other| Reverse(other.created_s().zip(volume.created_s()).map(|(a, b)| a.abs_diff(b))));
    let mut by_claim: BTreeMap<Key, &Value> =
        nearest_last.into_iter().filter_map(|other| Some((claim_of(other)?, other))).collect();
    by_claim.retain(|claim, other| {
        let other = Volume::new(other);
        let is_waiting =
            other.phase != Phase::Bound && (other.is_in_trash || other.retained_from().is_some());
        is_waiting && *claim != own && claim.namespace == own.namespace && stem(claim) == stem(&own)
    });
    by_claim.into_values().collect()
}

/// A manifest for the claim that a whole volume has lost, for a user who has no file. It lacks the labels and the owners
/// of that claim. `None` if the volume names no claim.
pub fn claim_for(volume: &Value) -> Option<Value> {
    let claim = claim_of(volume)?;
    let spec = &volume["spec"];
    Some(json!({
        "apiVersion": "v1", "kind": CLAIM.1, "metadata": {"namespace": claim.namespace, "name": claim.name},
        "spec": {
            "volumeName": volume.name(), "accessModes": spec["accessModes"], "resources": {"requests": spec["capacity"]},
            "storageClassName": text(&spec["storageClassName"]), "volumeMode": spec["volumeMode"].as_str().unwrap_or("Filesystem"),
        },
    }))
}

/// `None` if the item is to be restored as it is.
pub(crate) fn search(
    view: &View<'_>,
    item: &Item,
    volumes: Result<&[Value], &RequestError>,
) -> Option<Found> {
    if item.has_other_source {
        return None;
    }
    if let Some(objection) = stale::objection(view, item, volumes.unwrap_or_default()) {
        return Some(Found::Failure(objection));
    }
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
    let used = live.map_or("", |live| text(&live["spec"]["volumeName"]));
    let volumes = match volumes {
        Ok(volumes) => volumes,
        Err(_) if !used.is_empty() => return None,
        Err(error) => return Some(unlisted(error)),
    };
    let is_candidate =
        |volume: &&Value| claim_of(volume).as_ref() == Some(&item.key) && volume.name() != used;
    let candidates: Vec<&Value> = volumes.iter().filter(is_candidate).collect();
    let names =
        Vec::from_iter(candidates.iter().map(|volume| describe(volume, view.options.now_s))).join(", ");
    let is_from_template = item.object.annotation(FROM_TEMPLATE).is_some();
    if let Some(substitute) =
        live.and_then(|live| bound_substitute(item, live, volumes, &names, view.options.now_s))
    {
        return Some(substitute);
    }
    match candidates[..] {
        [] => (is_from_template && !view.is_at_risk(&item.key)).then_some(Found::Needless),
        _ if live.is_some_and(|live| live.uid() == item.object.uid()) && !used.is_empty() => None,
        _ if !used.is_empty() => Some(Found::Warning(detached(
            used,
            &format!(
                "an earlier claim of this name had {names}; to change back, name the old volume in spec.volumeName of the claim's manifest, and add --replace"
            ),
        ))),
        [volume] => Some(bind(item, live, volume, view.options.now_s)),
        _ => {
            let mut message = format!(
                "several volumes belonged to a claim of this name: {names}; choose one in spec.volumeName of \
                 the claim's manifest"
            );
            if is_from_template {
                let mut manifest = fresh(&item.key, &item.object);
                set(&mut manifest, &["spec", "volumeName"], "NAME");
                message += &format!(", and add that to the files: {manifest}");
            }
            Some(Found::Failure(Remark::warning(Reason::VolumeAmbiguous, message)))
        }
    }
}

/// The saved volume is gone, and an earlier run has given the `live` claim another one with data. That disk needs the
/// same safeguards as in the earlier run. `others` names the remaining candidates.
fn bound_substitute(item: &Item, live: &Value, volumes: &[Value], others: &str, now_s: i64) -> Option<Found> {
    let saved = volume_of(item).filter(|_| was_bound(&item.object))?;
    let volume = volumes.iter().find(|volume| live["spec"]["volumeName"] == volume.name())?;
    let is_older = volume.created_s() < live.created_s();
    if Volume::new(volume).retained_from().is_none() && !(is_older && is_unfinished(live)) {
        return None;
    }
    let mut claim = item.object.clone();
    set(&mut claim, &["spec", "volumeName"], volume.name());
    let mut message =
        format!("may lack the old data: {saved} is gone, and it has {}", describe(volume, now_s));
    if !others.is_empty() {
        message += &format!("; an earlier claim of this name had {others}");
    }
    Some(Found::Substitute(claim, Remark::warning(Reason::OtherVolume, message)))
}

/// The files can have several claims of one name, of which the newest is restored. That one may have been empty.
fn other_saved_volumes(view: &View<'_>, claim: &Item, volumes: &[Value]) -> Option<Remark> {
    let chosen = volume_of(claim).filter(|_| !view.is_lost(&claim.key))?;
    let others = volumes.iter().filter(|volume| {
        let saved_claim = Volume::new(volume).claim_uid().and_then(|uid| view.archive.uids.get(uid));
        volume.name() != chosen.name && saved_claim == Some(&claim.key)
    });
    let names: Vec<String> = others.map(|volume| describe(volume, view.options.now_s)).collect();
    let message = format!(
        "gets {chosen}, which the newest saved claim had; an earlier one had {}; for that data, restore only its file, \
         with --replace",
        names.join(", ")
    );
    (!names.is_empty()).then(|| Remark::warning(Reason::OtherVolume, message))
}

fn unlisted(error: &RequestError) -> Found {
    if error.is_temporary() {
        return Found::Failure(Remark::warning(
            Reason::Unreadable,
            format!("cannot look for its volume: {}", error.message),
        ));
    }
    let message = "may get an empty volume, because you may not look for a released one; if it had data, ask an \
                   administrator to run this command instead";
    Found::Warning(Remark::warning(Reason::VolumeUnknown, message))
}

/// Kubernetes leaves a claim pending if it asks for more than the volume that it names can give.
fn bind(item: &Item, live: Option<&Value>, volume: &Value, now_s: i64) -> Found {
    let (mut claim, has) = (item.object.clone(), &volume["spec"]);
    set(&mut claim, &["spec", "volumeName"], volume.name());
    // Otherwise the claim would get today's default class.
    if live.is_none() && claim["spec"]["storageClassName"].is_null() {
        set(&mut claim, &["spec", "storageClassName"], text(&has["storageClassName"]));
    }
    let wants = &live.unwrap_or(&claim)["spec"];
    let sizes =
        quantity(&has["capacity"]["storage"]).zip(quantity(&wants["resources"]["requests"]["storage"]));
    let lacks_mode =
        items(&wants["accessModes"]).iter().any(|mode| !items(&has["accessModes"]).contains(mode));
    let conflicts = [
        ("storage class", text(&wants["storageClassName"]) != text(&has["storageClassName"])),
        ("size", sizes.is_some_and(|(capacity, request)| capacity < request)),
        ("access mode", lacks_mode),
        ("volume mode", (wants["volumeMode"] == "Block") != (has["volumeMode"] == "Block")),
    ];
    let Some((what, _)) = conflicts.into_iter().find(|(_, differs)| *differs) else {
        let is_of_other_claim =
            was_bound(&item.object) && Volume::new(volume).claim_uid() != Some(item.object.uid());
        let Some(saved) = volume_of(item).filter(|saved| is_of_other_claim && saved.name != volume.name())
        else {
            return Found::Claim(claim);
        };
        let message = format!(
            "may lack the old data: {saved} is gone, and it gets {}, which another claim of this name had",
            describe(volume, now_s)
        );
        return Found::Substitute(claim, Remark::warning(Reason::OtherVolume, message));
    };
    let message = format!(
        "a claim of this name had {}, which has another {what}; change the claim to match",
        describe(volume, now_s)
    );
    Found::Failure(Remark::warning(Reason::VolumeMismatch, message))
}

/// The name of a volume, with what helps to choose among several.
fn describe(volume: &Value, now_s: i64) -> String {
    let expiry = Some(Volume::new(volume).fate(now_s)).filter(|fate| matches!(fate, Fate::KeptUntil(_)));
    let is_released = volume["status"]["phase"] == "Released";
    let details = [
        volume["spec"]["capacity"]["storage"].as_str().map(String::from),
        volume["metadata"]["creationTimestamp"].as_str().map(|time| format!("created {time}")),
        volume["status"]["lastPhaseTransitionTime"]
            .as_str()
            .filter(|_| is_released)
            .map(|time| format!("released {time}")),
        expiry.map(|fate| fate.describe(now_s)),
    ];
    let details: Vec<String> = details.into_iter().flatten().collect();
    format!("persistentvolume/{} ({})", volume.name(), details.join(", "))
}
