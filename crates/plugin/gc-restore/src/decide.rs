//! Decides what one saved object needs next. The decision depends on the cluster, and hardly on what this run has done,
//! so a second run continues an interrupted one.

use gc_api::ObjectExt;
use gc_api::json::{items, text};
use gc_print::Command;
use serde_json::Value;

use crate::archive::{Archive, FROM_SNAPSHOT, Item};
use crate::body::{self, Allocation, account_settings, is_plain_default_account};
use crate::embedded::{self, Embedded, Replacements};
use crate::key::{ENDPOINTS, JOB, Key, NAMESPACE, SERVICE, is_custom};
use crate::live::Seen;
use crate::object::{conflict, is_empty, is_same, remove, set};
use crate::order::webhook_services;
use crate::plan::{Action, Options, Remark};
use crate::policy::{self, Return};
use crate::reason::Reason;
use crate::risk::{awaited_operator, is_stale};
use crate::snapshots::source_key;
use crate::status::Status;
use crate::unfinished;
use crate::view::{Owner, View};
use crate::volumes::{Binding, LastStep, binding, last_step, rebinds, volume_of};
use crate::write::{Method, Write, expects_apply, managers, patch_for, unowned_fields};
use crate::{bookkeeping, deployers, handover, kept, moved_on, needs, status};

/// How often the status of one object is written. An operator that keeps removing a condition means it.
const STATUS_WRITES_MAX: u32 = 4;

/// What this run has done with an item.
#[derive(Clone, Default)]
pub(crate) struct History {
    /// `Create` or `Update`, after a write has succeeded.
    pub(crate) done: Option<Action>,
    /// The remarks about the writes that have succeeded.
    pub(crate) remarks: Vec<Remark>,
    /// An error that ends the attempts.
    pub(crate) failure: Option<Remark>,
    /// Why the item is left out, although the files alone give no reason.
    pub(crate) skip: Option<Remark>,
    /// An error after which the next write waits for a pause.
    pub(crate) setback: Option<Remark>,
    /// The saved values that the server has refused.
    pub(crate) refused: Vec<Allocation>,
    /// What has become of the references in its templates.
    pub(crate) replacements: Replacements,
    /// The server's error for the patch of `managedFields`. That patch is not sent again.
    pub(crate) managers_refusal: Option<Remark>,
    /// The warning from the search for a released volume.
    pub(crate) volume_warning: Option<Remark>,
    /// Says that a snapshot of its disk exists.
    pub(crate) snapshot_remark: Option<Remark>,
    /// How many writes of its status have succeeded.
    pub(crate) status_writes: u32,
    /// Whether the schema forbids an `observedGeneration` of 0.
    pub(crate) is_zero_refused: bool,
    /// How many patches have succeeded or met a conflict since the last pause.
    pub(crate) patches: u32,
}

pub(crate) struct Decision<'a> {
    pub(crate) action: Action,
    pub(crate) remarks: Vec<Remark>,
    /// The items that have to be restored before this one is complete.
    pub(crate) needs: Vec<usize>,
    /// Something that the restore cannot hasten, and that prevents the next write.
    pub(crate) wait: Option<Remark>,
    /// A reason to put off the write, but only for a while.
    pub(crate) delay: Option<Remark>,
    /// The write that can be sent now.
    pub(crate) next: Option<Next<'a>>,
    pub(crate) creation: Option<Creation>,
}

pub(crate) enum Next<'a> {
    Create,
    /// Reserves this volume for the claim.
    Reserve(Key, &'a Value),
    Patch(Method, Value),
    /// Gives the claim's volume its reclaim policy back with this patch.
    Revert(Key, Value),
}

/// How the object to create differs from [`body::fresh`].
#[derive(Default)]
pub(crate) struct Creation {
    references: Vec<Value>,
    pub(crate) replacements: Replacements,
    is_unfinished: bool,
    drops_volume: bool,
    drops_source: bool,
}

impl<'a> Decision<'a> {
    fn new(action: Action, remarks: impl IntoIterator<Item = Remark>) -> Decision<'a> {
        let remarks = remarks.into_iter().collect();
        Decision { action, remarks, needs: Vec::new(), wait: None, delay: None, next: None, creation: None }
    }

    pub(crate) fn failed(remark: Remark) -> Decision<'a> {
        Decision::new(Action::Fail, [remark])
    }

    fn for_policy(volume: Key, step: Return) -> Decision<'a> {
        match step {
            Return::Patch(patch, remark) => Decision {
                next: Some(Next::Revert(volume, patch)),
                ..Decision::new(Action::Update, [remark])
            },
            Return::Wait(remark) => Decision { wait: Some(remark), ..Decision::new(Action::Update, None) },
            Return::Leave(remark) => Decision::new(Action::Keep, remark),
        }
    }

    /// Puts the next write off if the last one has had a setback.
    fn after(mut self, history: &History) -> Decision<'a> {
        if self.is_pending() {
            self.wait = self.wait.or_else(|| history.setback.clone());
            self.next = self.next.filter(|_| self.wait.is_none());
        }
        self
    }

    pub(crate) fn is_pending(&self) -> bool {
        matches!(self.action, Action::Create | Action::Update)
    }

    /// Whether the claim is complete, and only waits until its kept volume can get its policy back.
    pub(crate) fn waits_for_binding(&self) -> bool {
        self.wait
            .as_ref()
            .is_some_and(|wait| [Reason::VolumeUnbound, Reason::StillRetained].contains(&wait.kind))
    }
}

pub(crate) fn decide<'a>(view: &View<'a>, index: usize, history: &History) -> Decision<'a> {
    let item = &view.archive.items[index];
    if let Some(failure) = &history.failure {
        return Decision::failed(failure.clone());
    }
    if let Some(step) = policy::of_lone_volume(view, item) {
        return Decision::for_policy(item.key.clone(), step).after(history);
    }
    if let Some(skip) = view.skips[index].as_ref().or(history.skip.as_ref()) {
        return Decision::new(Action::Skip, [skip.clone()]);
    }
    if let Some(objection) = moved_on::objection_to_going_back(view, item) {
        return Decision::failed(objection);
    }
    let decision = match view.live.get(&item.key) {
        Seen::Present(live) if !view.is_going(&item.key) => existing(view, item, live, history),
        Seen::Unknown(_) if view.is_settled(index) => Decision::new(Action::Keep, None),
        Seen::Unknown(error) if !error.is_temporary() => {
            Decision::failed(Remark::warning(Reason::Unreadable, error.message.as_str()))
        }
        // Creating it again could go on for ever.
        Seen::Present(_) | Seen::Absent if history.done == Some(Action::Create) => Decision::failed(
            Remark::warning(Reason::DeletedAgain, "created, but somebody has deleted it again"),
        ),
        seen => missing(view, index, seen, history),
    };
    decision.after(history)
}

/// Decides for an object that does not exist, is about to be deleted, or cannot be read at the moment.
fn missing<'a>(view: &View<'a>, index: usize, seen: Seen<'_>, history: &History) -> Decision<'a> {
    let item = &view.archive.items[index];
    if let Some(skip) = handover::pod_skip(view, item) {
        return Decision::new(Action::Skip, [skip]);
    }
    let successor = deployers::successor(view.live, item);
    if let Some(objection) = handover::objection(view, item)
        .or_else(|| successor.clone().filter(|_| !view.archive.named.contains(&item.key)))
        .or_else(|| moved_on::objection(view, item))
        .or_else(|| deployers::remote_objection(view.archive, item))
    {
        return Decision::failed(objection);
    }
    let mut decision = Decision::new(Action::Create, remarks_about_creation(view.archive, item));
    decision.remarks.extend(successor);
    let is_served = view.live.resource(item.key.kind(), item.api_version()).is_some();
    decision.wait = match seen {
        Seen::Present(old) => wait_for_operator(view, item, old)
            .or_else(|| Some(wait_for_deletion(&item.key, old, view.options))),
        Seen::Unknown(error) => Some(Remark::note(Reason::Unreadable, error.message.as_str())),
        _ if is_served => None,
        _ => {
            let (kind, version) = (&item.key.kind, item.api_version());
            let Some(provider) = view.archive.provider(item).filter(|it| view.skips[*it].is_none()) else {
                let advice = if matches!(seen, Seen::Unserved) {
                    "install its definition"
                } else {
                    "convert the file"
                };
                let message = format!("the server has no kind {kind} in {version}; {advice} first");
                return Decision::failed(Remark::warning(Reason::UnknownKind, message));
            };
            let message = format!("waits until the server serves {kind} in {version}");
            view.is_settled(provider).then(|| Remark::note(Reason::NotServed, message))
        }
    };
    decision.wait = decision
        .wait
        .or_else(|| wait_for_finalizer(view, item))
        .or_else(|| wait_for_other_claims(view, item));
    decision.needs.extend(view.order.needs[index].iter().filter(|it| !view.is_settled(**it)));
    // The safe point needs bound claims.
    let claims = view.order.receivers.get(&item.key).into_iter().flatten();
    let unbound = claims.filter(|claim| view.awaits_reservation(claim));
    decision.needs.extend(unbound.filter_map(|claim| view.restored(claim)));
    // `--replace` has to exchange these first.
    let newer = moved_on::claims_on_newer_disks(view, &item.key);
    decision.needs.extend(newer.into_iter().filter_map(|claim| view.restored(claim)));
    // The mark on a claim tells a later run that no application has had this disk yet.
    let is_unfinished = status::of(view, item) == Status::Due
        || !view.missing_receivers_of(&item.key).is_empty()
        || view.postponed_receiver_of(&item.key).is_some();
    let mut creation = Creation { is_unfinished, ..Creation::default() };
    for (reference, key) in item.references() {
        match handover::owner(view, item, reference, key) {
            Owner::Ready(reference) => add_reference(&mut creation.references, reference),
            Owner::Saved(_) if view.order.is_early[index] => creation.is_unfinished = true,
            Owner::Saved(owner) => decision.needs.push(owner),
            Owner::Undecided(remark) => decision.wait = decision.wait.or(Some(remark)),
            Owner::Dropped(remark) => decision.remarks.push(remark),
        }
    }
    for embedded in &item.embedded {
        replace_embedded(view, index, embedded, &mut decision, &mut creation.replacements);
    }
    decision
        .remarks
        .extend(status::remarks(view, item).into_iter().chain(kept::unverified_disk(view.archive, item)));
    decision.remarks.extend(needs::missing_claims(view, item).into_iter().chain(unowned_fields(item)));
    decision.remarks.extend(history.refused.iter().map(|allocation| match allocation {
        Allocation::ClusterIp => {
            Remark::note(Reason::NewClusterIP, "the saved cluster IP is not available, and is replaced")
        }
        Allocation::NodePorts => {
            Remark::warning(Reason::NewNodePorts, "a saved node port is not available; all are replaced")
        }
    }));
    decision.delay = unready_service(view, item);
    let next = bind_volume(view, item, &mut decision, &mut creation).unwrap_or(Next::Create);
    decision.next = (is_served && decision.is_pending() && decision.needs.is_empty()).then_some(next);
    Decision { creation: Some(creation), ..decision }
}

/// The finalizer of a deployer or of an operator can find the new object by its labels, and delete it too.
fn wait_for_finalizer(view: &View<'_>, item: &Item) -> Option<Remark> {
    let owners =
        item.owners.iter().flatten().filter(|owner| is_custom(owner) && view.restored(owner).is_some());
    let mut leaders = owners.chain(view.holders_of(&item.key).map(|holder| &holder.key));
    let leader = deployers::pruner_of(view.archive, view.live, item)
        .or_else(|| leaders.find(|key| view.live.object(key).is_some_and(Value::is_terminating)))?;
    let message = format!("waits until {} is gone, which could delete it again", leader.with_namespace());
    Some(Remark::note(Reason::DeletionUnderWay, message))
}

/// The claims of an application return together. Otherwise a sync could start it on some of its disks.
fn wait_for_other_claims(view: &View<'_>, item: &Item) -> Option<Remark> {
    let receivers =
        view.missing_receivers_of(&item.key).into_iter().map(|index| &view.archive.items[index].key);
    let mut claims = receivers.filter_map(|receiver| view.order.receivers.get(receiver)).flatten();
    let going = claims.find(|claim| view.is_going(claim) && view.restored(claim).is_some())?;
    Some(Remark::routine(Reason::Terminating, format!("waits until the old {going} is deleted")))
}

fn wait_for_operator(view: &View<'_>, item: &Item, old: &Value) -> Option<Remark> {
    let leader = awaited_operator(view.archive, view.live, &item.key).filter(|_| !old.is_terminating())?;
    let message = format!(
        "waits until the operator has deleted the old one; if it is set to keep these, add {leader} to the restore command"
    );
    Some(Remark::note(Reason::DeletionUnderWay, message))
}

/// A finalizer can keep the old object for ever, so the remark says where to look.
fn wait_for_deletion(key: &Key, old: &Value, options: &Options) -> Remark {
    let mut message = "waits until the old object of this name is deleted".to_owned();
    let finalizers: Vec<&str> = old.finalizers().collect();
    if old.is_terminating() && (!finalizers.is_empty() || key.kind() == NAMESPACE) {
        if !finalizers.is_empty() {
            message += &format!(", which has the finalizer {}", finalizers.join(", "));
        }
        return Remark::routine(Reason::Terminating, message + "; if that does not end, run")
            .with_command(options.pin(Command::plugin("why").object(&key.reference())));
    }
    Remark::routine(Reason::Terminating, message)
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
    let remark = match view.owner(reference, Some(owner)) {
        Owner::Ready(new) => {
            replacements.insert(old, Some(new));
            return;
        }
        Owner::Saved(saved) if view.order.circles.contains(&(index, saved)) => Remark::warning(
            Reason::OwnerLater,
            format!("without the owner reference to {owner}, which cannot be restored before this object"),
        ),
        Owner::Saved(saved) => return decision.needs.push(saved),
        Owner::Undecided(remark) => return decision.wait = decision.wait.take().or(Some(remark)),
        Owner::Dropped(remark) => remark,
    };
    decision.remarks.push(remark.reworded(|text| format!("{text} ({path})")));
    replacements.insert(old, None);
}

fn remarks_about_creation(archive: &Archive, item: &Item) -> Vec<Remark> {
    let has_run = archive.finished.contains(&item.key)
        || item.key.kind() == JOB && !item.object["status"]["startTime"].is_null();
    let remarks = [
        (item.is_implied, Reason::NamespaceMissing, "not saved, so it gets no labels or annotations"),
        (body::token_account(item).is_some(), Reason::NewToken, "gets a new token"),
        (has_run, Reason::RunsAgain, "runs again from the beginning"),
    ];
    let notes =
        remarks.into_iter().filter(|it| it.0).map(|(_, reason, message)| Remark::note(reason, message));
    let was_terminating = item
        .object
        .is_terminating()
        .then(|| Remark::routine(Reason::WasTerminating, "saved while being deleted"));
    let source = item.object.annotation(FROM_SNAPSHOT).filter(|note| !note.is_empty());
    let is_warning = item.object.annotation(body::UNCONFIRMED).is_some();
    let source = source.map(|note| Remark { is_warning, ..Remark::note(Reason::FromSnapshot, note) });
    was_terminating.into_iter().chain(notes).chain(source).collect()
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
        decision.remarks.extend(view.archive.item(&key).map(|saved| rebinds(&key, &saved.object)));
        return None;
    }
    // The volume is restored as soon as the old claim is gone, and this claim waits for that.
    let skip = view
        .archive
        .find(&key)
        .and_then(|index| kept::still_terminating(view.live, &view.archive.items[index]));
    if skip.is_some() {
        return None;
    }
    let seen = view.live.get(&key);
    if let Seen::Unknown(error) = seen
        && error.is_temporary()
    {
        decision.wait =
            Some(Remark::note(Reason::Unreadable, format!("cannot read {key}: {}", error.message)));
        return None;
    }
    let binding = match view.live.lost_disks.get(&key) {
        Some(loss) => {
            Binding::Drop(Remark::warning(Reason::VolumeLost, format!("gets a new volume; {loss}")))
        }
        None => binding(item, &key, seen, view.options),
    };
    if let (Seen::Present(volume), Binding::Keep(_) | Binding::Reserve(..)) = (seen, &binding) {
        decision.remarks.extend(policy::announce(view, item, &key, volume));
    }
    match binding {
        Binding::Keep(remark) => decision.remarks.extend(remark),
        Binding::Fail(remark) => *decision = Decision::failed(remark),
        Binding::Drop(remark) => {
            creation.drops_volume = true;
            decision.remarks.push(remark);
            drop_missing_source(view, item, decision, creation);
        }
        Binding::Reserve(volume, remark) => {
            decision.remarks.push(remark);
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
            let message = format!("starts empty, because its source {source} is gone too");
            decision.remarks.push(Remark::warning(Reason::VolumeLost, message));
        }
        Seen::Unknown(error) if error.is_temporary() => {
            decision.wait =
                Some(Remark::note(Reason::Unreadable, format!("cannot read {source}: {}", error.message)));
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

fn unready_service(view: &View<'_>, item: &Item) -> Option<Remark> {
    let unready = webhook_endpoints(view.archive, item).find(|key| match view.live.get(key) {
        Seen::Present(endpoints) => items(&endpoints["subsets"]).iter().all(|it| is_empty(&it["addresses"])),
        Seen::Absent => true,
        Seen::Unserved | Seen::Unknown(_) => false,
    })?;
    let service = Key::new(SERVICE, &unready.namespace, &unready.name);
    let message =
        format!("{service} has no ready Pod yet; until it has one, requests that need the webhook fail");
    Some(Remark::warning(Reason::WebhookNotReady, message))
}

/// Decides for an object that exists. It gets only what a restore has left undone, and new UIDs in its references.
fn existing<'a>(view: &View<'a>, item: &Item, live: &Value, history: &History) -> Decision<'a> {
    let mut decision = Decision::new(Action::Update, None);
    // This comes first, because the other steps can wait for the application, which waits for the disk.
    if view.awaits_reservation(&item.key) {
        complete_volume(view, item, live, &mut decision);
        return decision;
    }
    let mut patch = patch_for(live);
    let mut wanted = repaired_references(view, item, live, &mut decision);
    if is_same(&item.object, live) {
        add_lost_references(view, item, live, &mut wanted, &mut decision);
    }
    let is_unfinished = unfinished::is_unfinished(live);
    let is_bare = !is_same(&item.object, live) && is_plain_default_account(&item.key, live);
    if is_unfinished {
        add_saved_references(view, item, &mut wanted, &mut decision);
        decision.needs.extend(view.missing_receivers_of(&item.key));
        decision.remarks.push(Remark::note(
            Reason::Continued,
            "an earlier restore was interrupted, or left it incomplete",
        ));
        if status::of(view, item) == Status::Due {
            set(&mut patch, &["status"], status::to_write(view, item, history.is_zero_refused));
            return Decision { next: Some(Next::Patch(Method::PatchStatus, patch)), ..decision };
        }
        if status::of(view, item) == Status::Settling && history.status_writes < STATUS_WRITES_MAX {
            let lost = status::lost_conditions(view, item, live, history.is_zero_refused);
            if !lost.is_empty() {
                set(
                    &mut patch,
                    &["status", "conditions"],
                    [items(&live["status"]["conditions"]), &lost].concat(),
                );
                return Decision { next: Some(Next::Patch(Method::PatchStatus, patch)), ..decision };
            }
        }
    } else if is_bare && !account_settings(&item.object).is_empty() {
        account_settings(&item.object)
            .into_iter()
            .for_each(|(path, value)| set(&mut patch, path, value.clone()));
        decision
            .remarks
            .push(Remark::note(Reason::DefaultAccount, "a controller made it; gets the saved settings"));
    }
    if view.live.is_settling(&item.key) {
        decision.wait = Some(Remark::note(Reason::StatusSettling, "its operator gets time to read it"));
    }
    let is_complete = decision.needs.is_empty() && decision.wait.is_none();
    if wanted != live.owners() {
        set(&mut patch, &["metadata", "ownerReferences"], wanted);
    }
    let is_last = is_complete && patch == patch_for(live) && history.managers_refusal.is_none();
    if is_unfinished && is_complete && view.postponed_receiver_of(&item.key).is_none() {
        unfinished::unmark(&mut patch, live);
    }
    // Each write can conflict with one of the operator, so the managers alone are worth one only for an apply.
    let is_worth_a_write =
        is_unfinished || !view.order.stateful.contains(&item.key) || expects_apply(&item.object);
    if let Some(managers) = managers(&item.object, live).filter(|_| is_last && is_worth_a_write) {
        set(&mut patch, &["metadata", "managedFields"], managers);
        // After `--replace`, this only completes a change that was shown.
        if history.done != Some(Action::Update) && !is_unfinished {
            let message = "this plugin has created it, and gives its fields back to their managers";
            decision.remarks.push(Remark::note(Reason::Continued, message));
        }
    }
    if patch != patch_for(live) {
        decision.next = Some(Next::Patch(Method::Patch, patch));
    } else if is_complete && !complete_volume(view, item, live, &mut decision) {
        return Decision::new(Action::Keep, None);
    }
    decision
}

/// Adds the last step for a claim whose saved volume exists. Returns whether there is one.
fn complete_volume<'a>(view: &View<'a>, item: &Item, live: &Value, decision: &mut Decision<'a>) -> bool {
    let Some(key) = volume_of(item).filter(|_| !view.is_at_risk(&item.key)) else { return false };
    let Some(volume) = view.live.object(&key) else { return false };
    match last_step(item, live, &key, volume, view.options) {
        Some(LastStep::Reserve) => {
            if let Some(objection) = moved_on::objection(view, item) {
                *decision = Decision::failed(objection);
                return true;
            }
            decision.remarks.push(rebinds(&key, volume));
            decision.remarks.extend(policy::announce(view, item, &key, volume));
            decision.next = Some(Next::Reserve(key, volume));
        }
        Some(LastStep::Bound) => {
            let step = policy::of_bound(view, Some(item), &key, volume);
            *decision = Decision::for_policy(key, step);
        }
        Some(LastStep::Wait(remark)) => decision.wait = Some(remark),
        Some(LastStep::Detached(remark)) => *decision = Decision::new(Action::Keep, [remark]),
        None => return false,
    }
    true
}

/// The references of a live object, with the new UID for each owner that was deleted and is restored.
fn repaired_references(
    view: &View<'_>,
    item: &Item,
    live: &Value,
    decision: &mut Decision<'_>,
) -> Vec<Value> {
    let mut repaired = Vec::new();
    for reference in live.owners() {
        let key = view.archive.owner_key(&item.key, reference);
        let key = key
            .filter(|key| view.restored(key).is_some() && is_stale(view.archive, view.live, key, reference));
        let mut reference = reference.clone();
        if let Some(key) = &key {
            match view.owner(&reference, Some(key)) {
                Owner::Ready(new) => reference = new,
                Owner::Saved(owner) => decision.needs.push(owner),
                Owner::Undecided(_) | Owner::Dropped(_) => {}
            }
            let message = format!("not collected yet; its owner reference gets the new UID of {key}");
            decision.remarks.push(Remark::note(Reason::OwnerReplaced, message));
        }
        add_reference(&mut repaired, reference);
    }
    repaired
}

/// Adds the references that the garbage collector has removed from an object that outlived these owners.
fn add_lost_references(
    view: &View<'_>,
    item: &Item,
    live: &Value,
    wanted: &mut Vec<Value>,
    decision: &mut Decision<'_>,
) {
    let present: Vec<Key> =
        live.owners().iter().filter_map(|it| view.archive.owner_key(&item.key, it)).collect();
    for (reference, key) in item.references().filter_map(|(reference, key)| Some((reference, key?))) {
        let is_lost = !present.contains(key) && is_stale(view.archive, view.live, key, reference);
        if !is_lost || view.restored(key).is_none() || wanted.iter().any(|it| conflict(it, reference)) {
            continue;
        }
        match handover::owner(view, item, reference, Some(key)) {
            Owner::Ready(reference) => add_reference(wanted, reference),
            Owner::Saved(owner) => decision.needs.push(owner),
            Owner::Undecided(_) | Owner::Dropped(_) => continue,
        }
        decision.remarks.push(Remark::note(Reason::OwnerReturned, format!("gets its owner {key} back")));
    }
}

fn add_saved_references(view: &View<'_>, item: &Item, wanted: &mut Vec<Value>, decision: &mut Decision<'_>) {
    for (reference, key) in item.references() {
        match handover::owner(view, item, reference, key) {
            Owner::Ready(reference) => add_reference(wanted, reference),
            Owner::Saved(owner) => decision.needs.push(owner),
            Owner::Undecided(remark) => decision.wait = Some(remark),
            Owner::Dropped(remark) => decision.remarks.push(remark),
        }
    }
}

/// Adds a reference, unless the object has this owner or another controller already.
fn add_reference(references: &mut Vec<Value>, new: Value) {
    if !references.iter().any(|it| conflict(it, &new)) {
        references.push(new);
    }
}

/// The request that creates an item.
pub(crate) fn create(view: &View<'_>, index: usize, creation: &Creation, history: &History) -> Option<Write> {
    let item = &view.archive.items[index];
    view.live.resource(item.key.kind(), item.api_version())?;
    let mut body = body::fresh(&item.key, &item.object);
    embedded::replace(&mut body, &creation.replacements);
    if !status::keeps_bookkeeping(view, item) {
        bookkeeping::remove_bookkeeping(&mut body);
    }
    if status::has_status(item) {
        set(&mut body, &["status"], status::to_write(view, item, history.is_zero_refused));
    }
    let status = (status::of(view, item) == Status::Due).then(|| body["status"].clone());
    history.refused.iter().for_each(|allocation| allocation.remove_from(&mut body));
    if !creation.references.is_empty() {
        set(&mut body, &["metadata", "ownerReferences"], creation.references.clone());
    }
    if creation.is_unfinished {
        unfinished::mark(&mut body);
        let missing =
            view.missing_receivers_of(&item.key).first().map(|index| &view.archive.items[*index].key);
        if let Some(receiver) = missing.or(view.postponed_receiver_of(&item.key)) {
            unfinished::name_receiver(&mut body, receiver);
        }
    }
    if creation.drops_volume {
        remove(&mut body, "/spec", &["volumeName"]);
    }
    if creation.drops_source {
        remove(&mut body, "/spec", &["dataSource", "dataSourceRef"]);
    }
    Some(Write {
        method: Method::Create,
        target: view.live.target(&item.key, item.api_version())?,
        body,
        item: index,
        status,
    })
}

/// The request for `decision.next`.
pub(crate) fn request(
    view: &View<'_>,
    index: usize,
    decision: &Decision<'_>,
    history: &History,
) -> Option<Write> {
    let item = &view.archive.items[index];
    let (method, target, body) = match decision.next.as_ref()? {
        Next::Create => return create(view, index, decision.creation.as_ref()?, history),
        Next::Patch(method, body) => {
            (*method, view.live.target(&item.key, item.api_version())?, body.clone())
        }
        Next::Revert(key, body) => (Method::Patch, view.live.target(key, "v1")?, body.clone()),
        Next::Reserve(key, volume) => {
            (Method::Patch, view.live.target(key, "v1")?, policy::reservation(view, key, volume))
        }
    };
    Some(Write { method, target, body, item: index, status: None })
}
