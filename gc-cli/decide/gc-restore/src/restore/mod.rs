//! The state machine of a restore: it says what to read and to write, and the caller sends the requests.

mod account;
mod chain;
mod checks;
mod gate;
mod going_back;
mod last_copies;
pub mod leftovers;
mod preparation;
mod reads;
mod replies;
mod report;
mod retention;
mod safe_point;

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use gc_api::{ApiResource, ObjectExt, Target};
use gc_read::{Api, read_objects};
use serde_json::Value;

pub use self::account::{Account, ClaimAccount, StorageRead};
use self::chain::{Chain, needed_by};
use self::gate::Gate;
pub use self::preparation::{Prepared, prepare};
pub use self::reads::PrepareError;
pub use self::report::Entry;
pub use self::safe_point::Handover;
use crate::decide::creation::webhook_endpoints;
use crate::decide::findings::{Failure, Finding, Findings, Wait};
use crate::decide::request::{create, request};
use crate::decide::write::Write;
use crate::decide::{Action, Decision, History, Next, decide, prerequisites, reuse, rollout, status};
use crate::disks::binding::retain_named_volumes;
use crate::disks::mixed::MixedDisks;
use crate::disks::sharers;
use crate::disks::snapshots::source_key;
use crate::key::{CLAIM, ENDPOINTS, Key, NAMESPACE, SERVICE, VOLUME};
use crate::live::cluster::{Live, RequestError, Seen, StatusWrite};
use crate::live::skip::is_record;
use crate::live::view::View;
use crate::live::{deployers, kept_volumes};
use crate::options::Options;
use crate::saved::archive::{Archive, Import};
use crate::saved::body::token_account;
use crate::saved::claims::{content_of, volume_of};
use crate::saved::completed_runs;
use crate::saved::embedded::Replacements;
use crate::saved::order::{Order, Stage, stage};
use crate::saved::progress_mark::receiver_of;
use crate::saved::selection::keep_selected;

/// Owners are read again before a write if the last read is older. The user may have thought long about the plan.
const OWNER_AGE_MAX: Duration = Duration::from_secs(5);
/// How long later stages wait for a new definition. It is usually served within a second, or after five seconds if the
/// cluster has several API servers.
const DEFINITION_WAIT_MAX: Duration = Duration::from_secs(15);
/// How long a webhook configuration waits for the Pods behind it.
const WEBHOOK_WAIT_MAX: Duration = Duration::from_secs(30);
/// How long a kept volume waits to be bound. The volume controller looks at every volume each 15 s.
const BINDING_WAIT_MAX: Duration = Duration::from_secs(35);
/// How long claims wait for their owner after that has got its status. An operator that began without the status must
/// not find only some of them owned: CloudNativePG then chooses its primary among the others.
const STATUS_WAIT: Duration = Duration::from_secs(5);
/// How many retries of a write the later stages wait for. The write can need one of them, such as the pods of a webhook.
const STAGE_RETRIES_MAX: u32 = 6;
const PAUSE_MIN: Duration = Duration::from_millis(100);
const PAUSE_MAX: Duration = Duration::from_secs(2);

/// What the caller does next.
#[derive(Debug)]
pub enum Step {
    /// Passes these objects to [`Restore::read`].
    Read(Vec<Target>),
    /// Sends these requests in any order, and passes each reply to [`Restore::written`].
    Write(Vec<Write>),
    /// Sleeps, and passes a new discovery to [`Restore::set_resources`]. The entries are what the restore waits for.
    Pause(Duration, Vec<Entry>),
    /// Stops. The entries say what has become of each object.
    Done(Vec<Entry>),
}

/// What the history of an item gets when its write succeeds.
struct Sent {
    action: Action,
    findings: Findings,
    replacements: Replacements,
}

impl Sent {
    fn of(Decision { action, findings, delay, creation, .. }: &Decision<'_>) -> Sent {
        let replacements = creation.as_ref().map(|it| it.replacements.clone()).unwrap_or_default();
        let mut findings = findings.clone();
        findings.extend(delay.clone());
        Sent { action: *action, findings, replacements }
    }
}

/// One restore.
pub struct Restore {
    archive: Archive,
    order: Order,
    live: Live,
    options: Options,
    histories: Vec<History>,
    /// The write in flight for each item.
    sent: BTreeMap<usize, Sent>,
    /// The live objects that were deleting what they have deployed, when they were last read.
    pruning: BTreeSet<Key>,
    /// The applications that were found to have both empty and rescued disks.
    mixed: BTreeMap<Key, MixedDisks>,
    gate: Gate,
    chain: Option<Chain>,
    /// When the owners were read. `None` while they are being read again.
    owners_read_at: Option<Duration>,
    /// When a write last succeeded. `None` if that was since the last step.
    progress_at: Option<Duration>,
    /// Whether everything was read again after the last write.
    is_verified: bool,
    /// Whether the applications were read again since the last write or pause.
    has_read_applications: bool,
    pause: Duration,
}

impl Restore {
    /// `objects` are the saved objects, each with `apiVersion`, `kind` and a name. A name may occur more than once.
    /// `resources` and `failed` are the result of discovery: the resources, and each unavailable version with the cause.
    pub fn new(
        objects: Vec<Value>,
        (resources, failed): (&[ApiResource], &[(String, String)]),
        options: Options,
    ) -> Restore {
        let mut archive = Archive::new(objects, resources, &options);
        archive.finished = completed_runs::find(&archive);
        if options.selected.is_some() {
            keep_selected(&mut archive);
        }
        deployers::assign(&mut archive, &[]);
        retain_named_volumes(&mut archive);
        let mut live = Live::new();
        live.set_resources(resources, failed);
        Restore {
            order: Order::new(&archive),
            histories: vec![History::default(); archive.items.len()],
            archive,
            live,
            options,
            sent: BTreeMap::new(),
            pruning: BTreeSet::new(),
            mixed: BTreeMap::new(),
            gate: Gate::default(),
            chain: None,
            owners_read_at: Some(Duration::ZERO),
            progress_at: None,
            is_verified: true,
            has_read_applications: false,
            pause: PAUSE_MIN,
        }
    }

    /// Replaces the result of discovery.
    pub fn set_resources(&mut self, resources: &[ApiResource], failed: &[(String, String)]) {
        self.live.set_resources(resources, failed);
    }

    /// The objects to read next. A plan is valid only if there are none.
    pub fn unread(&self) -> Vec<Target> {
        let saved = self.archive.items.iter().map(|item| &item.key);
        let mut keys = self.related();
        for item in &self.archive.items {
            keys.extend(deployers::inventory(item));
            // Only remarks depend on these, so they are not read again before each write.
            keys.extend(prerequisites::to_read(&self.archive, item));
            keys.extend(status::definition_of(&self.live, item));
        }
        keys.retain(|key| self.live.needs_read(key));
        keys.extend(saved.filter(|key| self.live.needs_read(key) && !is_record(&self.live, key)).cloned());
        // A sync creates an application before its claims. Read at the same time, the claims could appear without it.
        for (application, claims) in &self.order.receivers {
            if claims.iter().any(|claim| keys.contains(claim)) {
                keys.remove(application);
            }
        }
        let version =
            |key| self.archive.find(key).map_or("", |index| self.archive.items[index].api_version());
        keys.iter().filter_map(|key| self.live.target(key, version(key))).collect()
    }

    /// The objects on which the decisions about other objects depend.
    fn related(&self) -> BTreeSet<Key> {
        let mut keys: BTreeSet<Key> = self.archive.unselected_receivers.values().cloned().collect();
        // A sync can create an application at any moment.
        keys.extend(self.saved_applications().cloned());
        for (index, item) in self.archive.items.iter().enumerate() {
            keys.extend(rollout::to_read(&self.order, index, item));
            keys.extend(item.owners.iter().flatten().chain(&item.deployer).cloned());
            keys.extend(item.embedded.iter().map(|it| it.owner.clone()));
            keys.extend(
                volume_of(item).into_iter().chain(token_account(item)).chain(kept_volumes::to_read(item)),
            );
            keys.extend(source_key(item));
            keys.extend(sharers::to_read(item));
            keys.extend(content_of(item));
            if let Some(Import { content, origin, .. }) = &item.import {
                keys.extend([Key::of(content), Key::of(origin)]);
                keys.extend(reuse::class_of(origin));
            }
            keys.extend(webhook_endpoints(&self.archive, item));
            if item.key.kind() == ENDPOINTS {
                keys.insert(Key::new(SERVICE, &item.key.namespace, &item.key.name));
            }
        }
        for (key, object) in self.live.objects() {
            keys.extend(
                object.owners().iter().filter_map(|reference| self.archive.owner_key(key, reference)),
            );
        }
        keys
    }

    fn saved_applications(&self) -> impl Iterator<Item = &Key> {
        self.order.receivers.keys().filter(|key| self.archive.find(key).is_some())
    }

    /// Reads these objects, and records the results.
    pub fn read(&mut self, api: &Api, targets: &[Target]) {
        for (target, read) in targets.iter().zip(read_objects(api, targets, |_, object| Some(object))) {
            self.observe(target, read.map_err(RequestError::from));
        }
    }

    /// Reads until nothing is [unread](Restore::unread). Each object can name more objects that matter.
    pub fn read_all(&mut self, api: &Api) {
        loop {
            let targets = self.unread();
            if targets.is_empty() {
                return;
            }
            self.read(api, &targets);
        }
    }

    /// Records the result of a read: the object, or `None` if it does not exist.
    pub fn observe(&mut self, target: &Target, read: Result<Option<Value>, RequestError>) {
        let key = key_of(target);
        self.chain = None;
        if let Ok(Some(claim)) = &read
            && let Some(receiver) = receiver_of(claim)
            && self.archive.find(&key).is_some()
            && self.archive.find(&receiver).is_none()
        {
            self.archive.unselected_receivers.entry(key.clone()).or_insert(receiver);
        }
        if let Ok(Some(volume)) = &read
            && key.kind() == VOLUME
        {
            self.live.remember_volume(&key, volume);
        }
        if let Ok(object) = &read {
            if object.as_ref().is_some_and(deployers::is_pruning) {
                self.pruning.insert(key.clone());
            } else if self.pruning.remove(&key) {
                // It has deleted objects since they were read.
                self.live.reads.clear();
            }
        }
        self.live.reads.insert(key, read);
    }

    fn view(&self) -> View<'_> {
        View::new(&self.archive, &self.order, &self.live, &self.options)
    }

    /// Decides for all items. An item that needs one that has failed fails too.
    fn decisions<'a>(&self, view: &View<'a>) -> Vec<Decision<'a>> {
        let histories = self.histories.iter().enumerate();
        let mut decisions: Vec<Decision<'_>> = histories.map(|(index, it)| decide(view, index, it)).collect();
        let mut needed_by = needed_by(&decisions);
        let mut failed: Vec<usize> =
            (0..decisions.len()).filter(|it| decisions[*it].action == Action::Fail).collect();
        while let Some(needed) = failed.pop() {
            for index in std::mem::take(&mut needed_by[needed]) {
                if decisions[index].is_pending() && decisions[index].next.is_none() {
                    decisions[index] = Decision::failed(self.needs(index, needed));
                    failed.push(index);
                }
            }
        }
        // A namespace that was not saved is created only for the sake of its contents.
        let items = self.archive.items.iter().zip(&decisions);
        let used: BTreeSet<&str> =
            items.filter(|(_, it)| it.is_pending()).map(|(it, _)| &*it.key.namespace).collect();
        for (item, decision) in self.archive.items.iter().zip(&mut decisions) {
            if item.is_implied && decision.is_pending() && !used.contains(&*item.key.name) {
                (decision.action, decision.next) = (Action::Keep, None);
            }
        }
        decisions
    }

    /// Why an item fails with the one that it needs.
    fn needs(&self, index: usize, needed: usize) -> Failure {
        Failure::NeedsOther {
            other: self.archive.items[needed].key.clone(),
            waits_for_administrator: matches!(
                self.histories[needed].failure,
                Some(Finding::Failure(Failure::Administrator(_)))
            ),
            is_created: self.histories[index].done == Some(Action::Create),
        }
    }

    /// The requests that a server can check in a dry run: all but those that need a missing namespace or definition.
    /// The caller passes each error to [`Restore::written`], and asks for the plan again.
    pub fn trial(&self) -> Vec<Write> {
        let view = self.view();
        let write = |(index, decision): (usize, &Decision<'_>)| {
            let (item, history) = (&self.archive.items[index], &self.histories[index]);
            let has_place = self.archive.containers(&item.key).all(|it| view.is_settled(it));
            match &decision.creation {
                _ if !decision.is_pending() || decision.wait.is_some() => None,
                Some(creation) => create(&view, index, creation, history).filter(|_| has_place),
                None => request(&view, index, decision, history),
            }
        };
        self.decisions(&view).iter().enumerate().filter_map(write).collect()
    }

    /// Decides what to do next. `now` is the time since [`Restore::new`]. A write can start an application, so the
    /// caller asks [`Restore::needs_safe_point`] before it sends any.
    pub fn step(&mut self, now: Duration) -> Step {
        // A snapshot's data can be destroyed at any moment, so these patches wait for no further read.
        let urgent = self.patches_that_retain_contents();
        if !urgent.is_empty() {
            self.is_verified = false;
            self.has_read_applications = false;
            return Step::Write(urgent);
        }
        if self.owners_read_at.is_some_and(|read_at| OWNER_AGE_MAX < now.saturating_sub(read_at)) {
            let related = self.related();
            self.live
                .reads
                .retain(|key, _| !related.contains(key) && ![NAMESPACE, CLAIM].contains(&key.kind()));
            self.owners_read_at = None;
            self.chain = None;
        }
        self.live.elapsed = now;
        if let Some(writes) = self.follow_chain() {
            return Step::Write(writes);
        }
        self.end_status_waits(now);
        let unread = self.unread();
        if !unread.is_empty() {
            return Step::Read(unread);
        }
        self.owners_read_at.get_or_insert(now);
        // A disk can be lost while the restore waits.
        self.hold_mixed();
        let idle = now.saturating_sub(*self.progress_at.get_or_insert(now));
        let view = self.view();
        let decisions = self.decisions(&view);
        let writes = self.next_writes(&view, &decisions, idle);
        // A reservation hands a disk to whoever creates the claim, so the applications are read just before it. So are
        // the claims: if another run has restored one meanwhile, the reservation would take its disk away.
        let reserves =
            writes.iter().any(|write| matches!(decisions[write.item].next, Some(Next::Reserve(..))));
        if reserves && !self.has_read_applications {
            self.forget_applications();
            self.live.reads.retain(|key, _| key.kind() != CLAIM);
            self.has_read_applications = true;
            return self.step(now);
        }
        if !writes.is_empty() {
            let chain = self.begin_chain(&view, &decisions, &writes);
            let sent = writes.iter().map(|write| (write.item, Sent::of(&decisions[write.item])));
            (self.sent, self.is_verified) = (sent.collect(), false);
            self.chain = chain;
            self.has_read_applications = false;
            return Step::Write(writes);
        }
        let is_awaited =
            |it: &Decision<'_>| it.is_pending() && !(it.waits_for_binding() && BINDING_WAIT_MAX <= idle);
        if self.is_settling() || decisions.iter().any(is_awaited) && idle < self.options.timeout {
            let waits = decisions.iter().enumerate().filter_map(|(index, it)| {
                let finding = it.wait.as_ref().or(it.delay.as_ref()).filter(|_| it.is_pending())?;
                self.entry(index, it.action, vec![finding.remark(&self.options)])
            });
            let (waits, unsettled) = (waits.collect(), self.unsettled(&view, &decisions));
            // A sync can act during the pause, and the last steps depend on what it has created.
            self.is_verified = false;
            return self.pause(waits, &unsettled);
        }
        if self.is_verified {
            return Step::Done(self.result(&view, decisions));
        }
        // A garbage collector may have been faster than a patch, or a controller may have deleted a new object.
        self.live.reads.clear();
        (self.is_verified, self.owners_read_at) = (true, None);
        Step::Read(self.unread())
    }

    fn is_settling(&self) -> bool {
        self.live.status_writes.keys().any(|key| self.live.is_settling(key))
    }

    fn end_status_waits(&mut self, now: Duration) {
        for write in self.live.status_writes.values_mut() {
            let StatusWrite::Recent(written_at) = write else { continue };
            let written_at = *written_at.get_or_insert(now);
            if STATUS_WAIT <= now.saturating_sub(written_at) {
                *write = StatusWrite::Done;
                // The operator has made and changed dependents meanwhile.
                self.live.reads.clear();
                self.progress_at = None;
            }
        }
    }

    /// The writes of the first stage that has any. `idle` is the time since a write last succeeded.
    fn next_writes(&self, view: &View<'_>, decisions: &[Decision<'_>], idle: Duration) -> Vec<Write> {
        let is_patient = |limit: Duration| idle < limit.min(self.options.timeout);
        let is_ready =
            |it: &Decision<'_>| it.next.is_some() && !(it.delay.is_some() && is_patient(WEBHOOK_WAIT_MAX));
        let holds_back = |index: usize| match decisions[index].wait {
            Some(Finding::Wait(Wait::StatusSettling)) => true,
            Some(Finding::Wait(Wait::NotServed { .. })) => is_patient(DEFINITION_WAIT_MAX),
            Some(Finding::Wait(Wait::Refused(_))) => {
                self.histories[index].setbacks <= STAGE_RETRIES_MAX && idle < self.options.timeout
            }
            _ => false,
        };
        let stages = || (0..decisions.len()).map(|index| self.stage_of(index)).zip(decisions).enumerate();
        let open = (0..decisions.len()).filter(|index| is_ready(&decisions[*index]) || holds_back(*index));
        let first = open.map(|index| self.stage_of(index)).min();
        // An object that exists is completed at once. A garbage collector may be about to delete it.
        let chosen = stages()
            .filter(|(_, (stage, it))| is_ready(it) && (Some(*stage) == first || it.creation.is_none()));
        chosen.filter_map(|(index, (_, it))| request(view, index, it, &self.histories[index])).collect()
    }

    fn stage_of(&self, index: usize) -> Stage {
        stage(&self.archive.items[index])
    }

    /// The objects whose state is expected to change during a pause.
    fn unsettled(&self, view: &View<'_>, decisions: &[Decision<'_>]) -> BTreeSet<Key> {
        let read = self.live.reads.keys();
        let is_unsettled = |key: &&Key| {
            view.is_at_risk(key)
                || self.live.is_settling(key)
                || matches!(self.live.get(key), Seen::Unknown(error) if error.is_temporary())
        };
        let mut keys: BTreeSet<Key> = read.filter(is_unsettled).cloned().collect();
        for (index, _) in decisions.iter().enumerate().filter(|(_, it)| it.delay.is_some()) {
            keys.extend(webhook_endpoints(&self.archive, &self.archive.items[index]));
        }
        for (index, decision) in decisions.iter().enumerate().filter(|(_, it)| it.wait.is_some()) {
            let item = &self.archive.items[index];
            if decision.wait == Some(Wait::FirstRevision.into()) {
                keys.insert(item.key.clone());
            }
            // The claim is read again too, because the policy must not return if it is deleted meanwhile.
            keys.extend(volume_of(item).into_iter().flat_map(|volume| [volume, item.key.clone()]));
            // A sync can give the content of a snapshot the policy Delete again.
            keys.extend(item.import.as_ref().map(|import| Key::of(&import.origin)));
            keys.extend(sharers::to_read(item));
        }
        keys
    }

    fn pause(&mut self, waits: Vec<Entry>, unsettled: &BTreeSet<Key>) -> Step {
        self.live.reads.retain(|key, _| !unsettled.contains(key));
        self.has_read_applications = false;
        for history in &mut self.histories {
            (history.setback, history.patches) = (None, 0);
        }
        // A lost condition has to be back before the operator acts on its absence.
        let pause = if self.is_settling() { PAUSE_MIN } else { self.pause };
        self.pause = (pause * 2).min(PAUSE_MAX);
        Step::Pause(pause, waits)
    }
}

fn key_of(Target { resource, namespace, name }: &Target) -> Key {
    Key::new((&resource.group, &resource.kind), namespace, name)
}
