//! Asks what the deletion under way destroys, and what each step does.
//!
//! The price of a step comes from its [`Effect`], and the rules note what the work of a controller costs. When they are
//! done, [`add`] turns both into evidence.

use gc_api::{ObjectId, is_built_in};
use gc_volumes::Volume;
use serde_json::Value;

use crate::diagnosis::{Diagnosis, Verdict, View};
use crate::effect::{Effect, is_gentle};
use crate::facts::{Answer, CLAIMS, Deletion, Facts, Loss, Losses, Question};
use crate::finding::{Cause, Destruction, Evidence, Finding, Price, Scope, Step, When, with_waiting};
use crate::rights;
use crate::rules::trash::disk_loss;

/// Adds the data to a diagnosis. `object` is the one that the user asks about, if there is one.
pub(crate) fn add(facts: &Facts, mut diagnosis: Diagnosis, object: Option<&Value>) -> Diagnosis {
    diagnosis.causes.iter_mut().for_each(|cause| add_collected(facts, cause));
    // If nobody has deleted a protected object, its finding is a note, and removing the label destroys nothing.
    let notes = diagnosis.notes.iter_mut().filter(|it| !matches!(it.cause, Cause::Protected { .. }));
    for finding in diagnosis.causes.iter_mut().chain(notes) {
        let prices: Vec<Price> =
            finding.steps.iter().filter_map(|it| Effect::of(facts, finding, it).price()).collect();
        finding.prices.extend(prices);
        let gentle = finding.steps.iter().filter(|step| is_gentle(facts, finding, step));
        finding.gentle_steps = gentle.cloned().collect();
    }
    // The cause of a volume in the trash names its data itself.
    let in_trash = volumes_in_trash(facts, &diagnosis, object);
    let is_in_trash = object.is_some() && !in_trash.is_empty();
    for cause in &mut diagnosis.causes {
        let are_all_in_trash =
            !cause.objects.is_empty() && cause.objects.iter().all(|id| in_trash.contains(&id.uid));
        if is_in_trash || are_all_in_trash {
            cause.prices.retain(|price| matches!(price.when, When::VolumeFreed | When::NamespaceCreated));
        }
    }
    let pending = match (&diagnosis.verdict, object) {
        _ if is_in_trash => None,
        (Verdict::Everything { count: 1.., .. }, _) => Some(Deletion::Terminating),
        (Verdict::Terminating { .. } | Verdict::Living { should_be_deleted: true, .. }, Some(object)) => {
            let prices = diagnosis.causes.iter().flat_map(|cause| &cause.prices);
            let parts = prices.filter_map(|price| match &price.scope {
                Scope::Part(objects) => Some(objects.iter().cloned()),
                Scope::Other(_) | Scope::Unknown | Scope::Known => None,
            });
            let objects = with_waiting(facts, object).into_iter().chain(parts.flatten()).collect();
            Some(Deletion::Objects { objects, unprotected: Vec::new() })
        }
        _ => None,
    };
    let pending = pending.and_then(|deletion| ask(facts, deletion));
    for finding in diagnosis.causes.iter_mut().chain(&mut diagnosis.notes) {
        // The answer of `stuck` names the data of all deletions, but only in the namespaces that it has searched.
        let names_all_data = matches!(diagnosis.verdict, Verdict::Everything { is_whole_cluster: true, .. });
        finding.prices.retain(|price| !names_all_data || !matches!(price.scope, Scope::Unknown));
        for price in merged(std::mem::take(&mut finding.prices)) {
            add_price(facts, finding, price, pending);
        }
    }
    let mut data = pending.map(|losses| without_destroyed(facts, marking_trash(losses.clone(), &in_trash)));
    if diagnosis.absent_disk_error().is_some() {
        for loss in data
            .iter_mut()
            .flat_map(|data| &mut data.losses)
            .filter(|loss| loss.object.uid == diagnosis.object.uid)
        {
            loss.doubt = Some("if the disk still exists".into());
        }
    }
    Diagnosis { data: data.filter(is_worth_naming), ..diagnosis }
}

/// Leaves out the volumes in the trash whose driver has destroyed the disk already. Their causes say so.
fn without_destroyed(facts: &Facts, mut losses: Losses) -> Losses {
    let is_destroyed = |id: &ObjectId| {
        let loss = facts.read(id).ok().and_then(|volume| disk_loss(facts, &Volume::new(volume)));
        loss.is_some_and(|loss| loss.is_certain)
    };
    losses.losses.retain(|loss| !(loss.is_in_trash && is_destroyed(&loss.object)));
    losses
}

/// Names what the garbage collector deletes after the objects whose finalizer the finding advises to remove.
fn add_collected(facts: &Facts, finding: &mut Finding) {
    let mut released = Vec::new();
    for step in &finding.steps {
        if let Step::Release { objects, .. } = step {
            released.extend_from_slice(objects);
        }
    }
    // The search lists a whole namespace, or the cluster, which is too slow for every pod. `release` always does it.
    released.retain(|id| !is_built_in(id.group()));
    if released.is_empty() {
        return;
    }
    let Some(mut collected) = facts.collected(released.clone()).filter(|it| !it.is_empty()).cloned() else {
        return;
    };
    for step in &finding.steps {
        let Step::Release { objects, finalizer, .. } = step else { continue };
        for owner in objects.iter().filter(|id| released.contains(id)).flat_map(|id| facts.read(id)) {
            collected.record_finalizers(owner, finalizer);
        }
    }
    finding.note(Evidence::Collected(collected));
}

/// The UIDs of the volumes in the trash, among `object` or else among all causes.
fn volumes_in_trash(facts: &Facts, diagnosis: &Diagnosis, object: Option<&Value>) -> Vec<String> {
    let mut causes = diagnosis.causes.iter().flat_map(|cause| &cause.objects);
    let volumes = match object {
        Some(object) => std::slice::from_ref(object),
        None if causes.any(|id| id.is("", "PersistentVolume")) => {
            facts.list("persistentvolumes", "").unwrap_or_default()
        }
        None => &[],
    };
    uids_in_trash(volumes)
}

fn uids_in_trash<'a>(objects: impl IntoIterator<Item = &'a Value>) -> Vec<String> {
    let volumes = objects.into_iter().map(Volume::new);
    volumes.filter(|volume| volume.is_in_trash).map(|volume| volume.uid.to_owned()).collect()
}

/// The usual command that keeps data would remove the object of a deleted volume in the trash, so it is withheld.
fn marking_trash(mut losses: Losses, in_trash: &[String]) -> Losses {
    for loss in losses.losses.iter_mut().filter(|loss| in_trash.contains(&loss.object.uid)) {
        loss.is_in_trash = true;
        loss.keep.clear();
    }
    losses
}

/// Joins the objects that go with the same event.
fn merged(prices: Vec<Price>) -> Vec<Price> {
    let mut merged: Vec<Price> = Vec::new();
    for price in prices {
        match (merged.iter_mut().find(|it| it.when == price.when).map(|it| &mut it.scope), &price.scope) {
            (
                Some(Scope::Other(Deletion::Objects { objects: earlier, .. })),
                Scope::Other(Deletion::Objects { objects, .. }),
            ) => {
                earlier.extend_from_slice(objects);
            }
            _ => merged.push(price),
        }
    }
    merged
}

/// False if nothing is destroyed, as far as claims and the other objects that could be read show.
fn is_worth_naming(Losses { losses, unlisted }: &Losses) -> bool {
    losses.iter().any(|loss| !loss.is_protected) || unlisted.iter().any(|resource| resource == CLAIMS)
}

/// The answer needs lists, so it is asked for when all other facts are known, which can change the question.
fn ask(facts: &Facts, mut deletion: Deletion) -> Option<&Losses> {
    if let Deletion::Objects { objects, .. } = &mut deletion {
        objects.sort_unstable();
        objects.dedup();
    }
    match facts.ask_last(Question::Losses(deletion))? {
        Answer::Losses(losses) => Some(losses),
        _ => None,
    }
}

fn add_price(
    facts: &Facts,
    finding: &mut Finding,
    Price { when, scope, otherwise }: Price,
    pending: Option<&Losses>,
) {
    let is_elsewhere = matches!(scope, Scope::Other(Deletion::Finalized { .. }));
    let is_resumed = matches!(scope, Scope::Other(Deletion::Resumed { .. }));
    // These deletions have no known objects if their list fails.
    let needs_list = is_elsewhere || is_resumed || matches!(scope, Scope::Other(Deletion::Release { .. }));
    let (answer, part) = match scope {
        Scope::Part(objects) => (pending, Some(objects)),
        Scope::Other(deletion) => (ask(facts, deletion), None),
        Scope::Unknown => return finding.note(Evidence::Destroys(when, Destruction::OtherDeletions)),
        Scope::Known => (None, None),
    };
    let Some(answer) = answer else {
        return otherwise.into_iter().for_each(|it| finding.note(Evidence::Destroys(when.clone(), it)));
    };
    let is_in = |loss: &Loss, id: &ObjectId| {
        let is_claim = |(claim, _): &(ObjectId, String)| {
            (&claim.kind, &claim.namespace, &claim.name) == (&id.kind, &id.namespace, &id.name)
        };
        loss.object.uid == id.uid || loss.claims.iter().any(is_claim)
    };
    let is_named = |loss: &Loss| pending.is_some_and(|pending| pending.losses.contains(loss));
    let mut losses: Vec<Loss> = answer.losses.clone();
    losses.retain(|loss| !(loss.is_protected || (is_elsewhere && is_named(loss))));
    losses.retain(|loss| part.as_ref().is_none_or(|part| part.iter().any(|id| is_in(loss, id))));
    if is_resumed && losses.iter().any(Loss::is_kept_in_namespace) {
        finding.note(Evidence::KeepNeedsNamespace);
    }
    let refers_above =
        finding.evidence.iter().any(|it| matches!(it, Evidence::Destroys(_, Destruction::NamedAbove)));
    if !losses.iter().all(is_named) {
        finding.note(Evidence::Destroys(when.clone(), Destruction::Losses(losses)));
    } else if !losses.is_empty() && !refers_above {
        finding.note(Evidence::Destroys(when.clone(), Destruction::NamedAbove));
    }
    let is_new =
        |resource: &&String| is_resumed || pending.is_none_or(|pending| !pending.unlisted.contains(resource));
    let unlisted: Vec<String> = answer.unlisted.iter().filter(is_new).cloned().collect();
    if (needs_list && !unlisted.is_empty()) || unlisted.iter().any(|resource| resource == CLAIMS) {
        finding.note(Evidence::Destroys(when, Destruction::Unlisted(unlisted)));
    }
}

/// The data that a deletion destroys, and the commands that keep it.
#[derive(Clone, Debug)]
pub struct Cost {
    pub(crate) losses: Losses,
    pub(crate) view: View,
}

impl Cost {
    /// What is lost when full `objects` go, which they do without the work of `finalizer`. Names omit `namespace`.
    ///
    /// The result is complete only if `facts` has no open questions afterwards; see [`Facts::gather`].
    pub fn of_release(facts: &Facts, objects: &[&Value], finalizer: &str, namespace: &str) -> Option<Cost> {
        let released: Vec<ObjectId> = objects.iter().map(|object| ObjectId::of(object)).collect();
        let mut others: Vec<ObjectId> =
            objects.iter().flat_map(|object| with_waiting(facts, object)).collect();
        others.retain(|other| !released.contains(other));
        others.sort_unstable();
        others.dedup();
        let losses =
            ask(facts, Deletion::WithoutFinalizer { finalizer: finalizer.into(), released, others })?;
        let losses = marking_trash(losses.clone(), &uids_in_trash(objects.iter().copied()));
        let unkeepable = rights::unkeepable(facts, &losses.losses);
        let view = View { namespace: namespace.into(), is_wide: true, now_s: facts.now_s(), unkeepable };
        is_worth_naming(&losses).then_some(Cost { losses, view })
    }
}
