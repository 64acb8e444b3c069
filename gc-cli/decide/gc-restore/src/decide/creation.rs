//! Decides for a saved object that the cluster lacks.

use gc_api::ObjectExt;
use gc_api::json::{items, text};
use gc_claims::Snapshot;
use serde_json::Value;

use crate::decide::field_managers::unowned_fields;
use crate::decide::findings::{Failure, Finding, ObjectFinding, Wait};
use crate::decide::status::{self, Status};
use crate::decide::write::Method;
use crate::decide::{
    Action, Creation, Decision, History, Next, handover, moved_on, prerequisites, reuse, rollout,
};
use crate::disks::binding::{Binding, binding, rebinds, unverified_disk};
use crate::disks::findings::{DiskFinding, Loss};
use crate::disks::snapshots::source_key;
use crate::disks::{policy, sharers};
use crate::key::{ENDPOINTS, JOB, Key, NAMESPACE, SERVICE, is_custom};
use crate::live::cluster::Seen;
use crate::live::doomed::awaited_operator;
use crate::live::findings::{DeployerFinding, OwnerFinding};
use crate::live::view::{Owner, View};
use crate::live::{deployers, kept_volumes};
use crate::object::{add_reference, is_empty, is_same};
use crate::saved::archive::{Archive, FROM_SNAPSHOT, Import, Item};
use crate::saved::body;
use crate::saved::claims::volume_of;
use crate::saved::embedded::{Embedded, Replacements};
use crate::saved::order::webhook_services;

/// Decides for an object that does not exist, is about to be deleted, or cannot be read at the moment.
pub(super) fn decide<'a>(view: &View<'a>, index: usize, seen: Seen<'_>, history: &History) -> Decision<'a> {
    let item = &view.archive.items[index];
    let successor = deployers::successor(view.live, item);
    if let Some(objection) = objection_to_creating(view, item, successor.as_ref()) {
        return Decision::failed(objection);
    }
    if let Some(next) = retain_again(view, item) {
        return Decision { next: Some(next), ..Decision::because(Action::Create, DiskFinding::Imported) };
    }
    let mut decision = rollout::decide_creation(view, index);
    if decision.action == Action::Fail {
        return decision;
    }
    decision.findings.extend(effects_of_creation(view, item));
    decision.findings.extend(successor);
    let is_served = view.live.resource(item.key.kind(), item.api_version()).is_some();
    let wait = match seen {
        Seen::Present(old) => {
            wait_for_operator(view, item, old).or_else(|| Some(wait_for_deletion(&item.key, old)))
        }
        Seen::Unknown(error) => Some(Wait::Unreadable(None, error.clone())),
        _ if is_served => None,
        _ => {
            let kind = item.key.kind.clone();
            let version = item.api_version().to_owned();
            let Some(provider) = view.archive.provider(item).filter(|it| view.skips[*it].is_none()) else {
                let has_other_version = !matches!(seen, Seen::Unserved);
                return Decision::failed(Failure::UnknownKind { kind, version, has_other_version });
            };
            view.is_settled(provider).then_some(Wait::NotServed { kind, version })
        }
    };
    let wait = wait.or_else(|| wait_for_finalizer(view, item)).or_else(|| wait_for_other_claims(view, item));
    decision.wait = wait.map(Finding::from).or(decision.wait);
    decision.needs.extend(view.order.needs[index].iter().filter(|it| !view.is_settled(**it)));
    // The safe point needs bound claims.
    if let Some(claims) = view.order.receivers.get(&item.key) {
        let unbound = claims.intersection(view.claims_awaiting_reservation());
        decision.needs.extend(unbound.filter_map(|claim| view.restored(claim)));
    }
    // `--replace` has to exchange these first.
    let newer = moved_on::claims_on_newer_disks(view, &item.key);
    decision.needs.extend(newer.filter_map(|claim| view.restored(claim)));
    // The mark on a claim tells a later run that no application has had this disk yet.
    let is_unfinished = status::of(view, item) == Status::Due
        || view.missing_receivers_of(&item.key).next().is_some()
        || view.postponed_receiver_of(&item.key).is_some();
    let mut creation = Creation { is_unfinished, ..Creation::default() };
    for (reference, key) in item.references() {
        match handover::owner(view, item, reference, key) {
            Owner::Ready(reference) => add_reference(&mut creation.references, reference),
            Owner::Saved(_) if view.order.is_early[index] => creation.is_unfinished = true,
            Owner::Saved(owner) => decision.needs.push(owner),
            Owner::Undecided(finding) => decision.wait = decision.wait.or(Some(finding.into())),
            Owner::Dropped(finding) => decision.findings.push(finding),
        }
    }
    for embedded in &item.embedded {
        replace_embedded(view, index, embedded, &mut decision, &mut creation.replacements);
    }
    // The finalizer of an imported snapshot has destroyed nothing.
    if item.import.is_none() {
        decision.findings.extend(status::at_creation(view, item));
    }
    decision.findings.extend(unverified_disk(view.archive, item));
    decision.findings.extend(prerequisites::missing_claims(view, item));
    decision.findings.extend(unowned_fields(item));
    decision.findings.extend(history.refused.iter().copied().map(ObjectFinding::Reallocated));
    decision.delay = unready_service(view, item).map(Finding::from);
    let first =
        bind_volume(view, item, &mut decision, &mut creation).or_else(|| import(view, item, &mut decision));
    // A sync is quicker than the restore once the old namespace is gone, and its claims would get empty disks.
    let is_early = matches!(first, Some(Next::Reserve(..))) && needs_only_going_namespace(view, &decision);
    let is_ready = decision.needs.is_empty() || is_early;
    decision.next = (is_served && decision.is_pending() && is_ready).then(|| first.unwrap_or(Next::Create));
    Decision { creation: Some(creation), ..decision }
}

fn needs_only_going_namespace(view: &View<'_>, decision: &Decision<'_>) -> bool {
    let mut needed = decision.needs.iter().map(|index| &view.archive.items[*index].key);
    needed.all(|key| key.kind() == NAMESPACE && view.is_going(key))
}

/// A content that was retained at the time of the plan has the policy Delete again. It would take the copy along, so
/// this patch waits for nothing.
fn retain_again<'a>(view: &View<'a>, item: &Item) -> Option<Next<'a>> {
    let own = view.live.object(&Key::of(&item.import.as_ref()?.origin));
    let own = own.filter(|content| Snapshot::new(content).goes_with_snapshot());
    let mut retained = item.sharers.iter().filter(|sharer| Snapshot::new(sharer).is_retained());
    let content = own.or_else(|| retained.find_map(|sharer| sharers::endangered(view, sharer)))?;
    Some(Next::PatchContent(Key::of(content), Method::Patch, Snapshot::new(content).retain_patch()))
}

/// Returns the write that has to come before the creation of a user's own snapshot.
fn import<'a>(view: &View<'a>, item: &Item, decision: &mut Decision<'a>) -> Option<Next<'a>> {
    let Import { content, origin, was_taken } = item.import.as_ref()?;
    let is_threatened = item.sharers.iter().any(|sharer| sharers::may_destroy_copy(view, sharer));
    match view.live.get(&Key::of(origin)) {
        Seen::Present(live) if is_same(origin, live) && !live.is_terminating() && !is_threatened => {
            decision.findings.push(if *was_taken {
                DiskFinding::OtherSnapshotSource
            } else {
                DiskFinding::Imported
            });
        }
        Seen::Unknown(error) => {
            decision.wait = Some(Wait::Unreadable(Some(Key::of(origin)), error.clone()).into());
        }
        _ => decision.findings.push(DiskFinding::CopyMayBeGone),
    }
    let key = Key::of(content);
    match view.live.get(&key) {
        Seen::Present(live) => {
            if reuse::stays_unchecked(view, live) {
                decision.findings.push(DiskFinding::CopyUnchecked);
            }
            reuse::next(view, live)
        }
        Seen::Unknown(error) => {
            decision.wait = Some(Wait::Unreadable(Some(key), error.clone()).into());
            None
        }
        Seen::Absent | Seen::Unserved => Some(Next::Import(content.clone())),
    }
}

/// `successor` is the finding of [`deployers::successor`], which the user overrides by naming the item.
fn objection_to_creating(
    view: &View<'_>,
    item: &Item,
    successor: Option<&DeployerFinding>,
) -> Option<Finding> {
    if let Some(objection) = handover::objection(view, item) {
        return Some(objection.into());
    }
    if let Some(successor) = successor.filter(|_| !view.archive.named.contains(&item.key)) {
        return Some(successor.clone().into());
    }
    if let Some(objection) = moved_on::objection(view, item) {
        return Some(objection.into());
    }
    deployers::remote_objection(view.archive, item).map(Finding::from)
}

/// The finalizer of a deployer or of an operator can find the new object by its labels, and delete it too.
fn wait_for_finalizer(view: &View<'_>, item: &Item) -> Option<Wait> {
    let owners =
        item.owners.iter().flatten().filter(|owner| is_custom(owner) && view.restored(owner).is_some());
    let mut leaders = owners.chain(view.holders_of(&item.key).map(|holder| &holder.key));
    let leader = deployers::pruner_of(view.archive, view.live, item)
        .or_else(|| leaders.find(|key| view.live.object(key).is_some_and(Value::is_terminating)))?;
    Some(Wait::Finalizer(leader.clone()))
}

/// The claims of an application return together. Otherwise a sync could start it on some of its disks.
fn wait_for_other_claims(view: &View<'_>, item: &Item) -> Option<Wait> {
    if view.going_claims().is_empty() {
        return None;
    }
    let mut receivers = view.missing_receivers_of(&item.key);
    let going = receivers.find_map(|receiver| receiver.claims.intersection(view.going_claims()).next())?;
    Some(Wait::OtherClaim(going.clone()))
}

fn wait_for_operator(view: &View<'_>, item: &Item, old: &Value) -> Option<Wait> {
    let leader = awaited_operator(view.archive, view.live, &item.key).filter(|_| !old.is_terminating())?;
    Some(Wait::Operator(leader))
}

fn wait_for_deletion(key: &Key, old: &Value) -> Wait {
    let finalizers: Vec<String> = old.finalizers().map(String::from).collect();
    // A finalizer can keep the old object for ever, and so can the contents of a namespace.
    let may_be_stuck = old.is_terminating() && (!finalizers.is_empty() || key.kind() == NAMESPACE);
    if may_be_stuck { Wait::StuckDeletion { object: key.clone(), finalizers } } else { Wait::Deletion }
}

/// Gives a reference in a template its new UID, waits for its owner, or leaves it out. It cannot be patched in later,
/// because templates such as `volumeClaimTemplates` are immutable.
fn replace_embedded(
    view: &View<'_>,
    index: usize,
    Embedded { path, reference, owner }: &Embedded,
    decision: &mut Decision<'_>,
    replacements: &mut Replacements,
) {
    let old = text(&reference["uid"]).to_owned();
    let finding = match view.owner(reference, Some(owner)) {
        Owner::Ready(new) => {
            replacements.insert(old, Some(new));
            return;
        }
        Owner::Saved(saved) if view.order.circles.contains(&(index, saved)) => {
            OwnerFinding::Later(owner.clone())
        }
        Owner::Saved(saved) => return decision.needs.push(saved),
        Owner::Undecided(finding) => return decision.wait = decision.wait.take().or(Some(finding.into())),
        Owner::Dropped(finding) => finding,
    };
    decision.findings.push(Finding::InTemplate(finding, path.clone()));
    replacements.insert(old, None);
}

/// How the new object differs from the one that was deleted.
fn effects_of_creation(view: &View<'_>, item: &Item) -> Vec<ObjectFinding> {
    let mut effects = Vec::new();
    if item.object.is_terminating() {
        effects.push(ObjectFinding::WasTerminating);
    }
    if item.is_implied {
        effects.push(ObjectFinding::BareNamespace);
    }
    if let Some(account) = body::token_account(item) {
        effects.push(token_effect(view, item, &account));
    }
    let has_started = item.key.kind() == JOB && !item.object["status"]["startTime"].is_null();
    if has_started || view.archive.finished.contains(&item.key) {
        effects.push(ObjectFinding::RunsAgain);
    }
    if let Some(note) = item.object.annotation(FROM_SNAPSHOT).filter(|note| !note.is_empty()) {
        let is_confirmed = item.object.annotation(body::UNCONFIRMED).is_none();
        effects.push(ObjectFinding::FromSnapshot { note: note.into(), is_confirmed });
    }
    effects
}

/// A token names only its Secret and the UID of its service account, and an RSA signature has no random part. So the
/// token controller signs the same token again, unless the account is a new one.
fn token_effect(view: &View<'_>, secret: &Item, account: &Key) -> ObjectFinding {
    let has_new_account = match view.live.get(account) {
        Seen::Present(live) => {
            let old_uid = secret.object.annotation(body::ACCOUNT_UID);
            view.is_going(account) || old_uid.is_some_and(|uid| uid != live.uid())
        }
        Seen::Absent => true,
        Seen::Unserved | Seen::Unknown(_) => false,
    };
    if has_new_account { ObjectFinding::NewToken } else { ObjectFinding::OldToken }
}

/// Returns the write that has to come before the creation of a claim.
fn bind_volume<'a>(
    view: &View<'a>,
    item: &Item,
    decision: &mut Decision<'a>,
    creation: &mut Creation,
) -> Option<Next<'a>> {
    let key = volume_of(item)?;
    if let Some(volume) = view.restored(&key).filter(|it| !view.is_settled(*it)) {
        decision.needs.push(volume);
        decision.findings.extend(view.archive.item(&key).map(|saved| rebinds(&key, &saved.object)));
        return None;
    }
    // The volume is restored as soon as the old claim is gone, and this claim waits for that.
    let skip = view
        .archive
        .find(&key)
        .and_then(|index| kept_volumes::still_terminating(view.live, &view.archive.items[index]));
    if skip.is_some() {
        return None;
    }
    let seen = view.live.get(&key);
    if let Seen::Unknown(error) = seen
        && error.is_temporary()
    {
        decision.wait = Some(Wait::Unreadable(Some(key), error.clone()).into());
        return None;
    }
    let binding = match view.live.lost_disks.get(&key) {
        Some(loss) => Binding::Drop(Loss::DiskDestroyed(loss.clone())),
        None => binding(item, &key, seen),
    };
    if let (Seen::Present(volume), Binding::Keep(_) | Binding::Reserve(..)) = (seen, &binding) {
        decision.findings.extend(policy::announce(view, item, &key, volume));
    }
    match binding {
        Binding::Keep(finding) => decision.findings.extend(finding),
        Binding::Fail(finding) => *decision = Decision::failed(finding),
        Binding::Drop(finding) => {
            creation.drops_volume = true;
            decision.findings.push(finding);
            drop_missing_source(view, item, decision, creation);
        }
        Binding::Reserve(volume, finding) => {
            decision.findings.push(finding);
            return Some(Next::Reserve(key, volume));
        }
    }
    None
}

/// A claim that has lost its disk gets no new one if its `dataSource` is gone, and that field is immutable.
fn drop_missing_source(view: &View<'_>, claim: &Item, decision: &mut Decision<'_>, creation: &mut Creation) {
    let Some(source) = source_key(claim).filter(|source| view.restored(source).is_none()) else { return };
    match view.live.get(&source) {
        Seen::Absent | Seen::Unserved => {
            creation.drops_source = true;
            decision.findings.push(Loss::SourceGone(source));
        }
        Seen::Unknown(error) if error.is_temporary() => {
            decision.wait = Some(Wait::Unreadable(Some(source), error.clone()).into());
        }
        Seen::Unknown(_) | Seen::Present(_) => {}
    }
}

/// The Endpoints of each Service that a webhook configuration calls.
pub(crate) fn webhook_endpoints<'a>(
    archive: &'a Archive,
    item: &Item,
) -> impl Iterator<Item = Key> + use<'a> {
    let services = webhook_services(archive, item).into_iter().map(|index| &archive.items[index].key);
    services.map(|service| Key::new(ENDPOINTS, &service.namespace, &service.name))
}

fn unready_service(view: &View<'_>, item: &Item) -> Option<Wait> {
    let unready = webhook_endpoints(view.archive, item).find(|key| match view.live.get(key) {
        Seen::Present(endpoints) => items(&endpoints["subsets"]).iter().all(|it| is_empty(&it["addresses"])),
        Seen::Absent => true,
        Seen::Unserved | Seen::Unknown(_) => false,
    })?;
    Some(Wait::Webhook { service: Key::new(SERVICE, &unready.namespace, &unready.name) })
}
