//! The collector as a memoized transition table: its reaction to each event and reply in each state is computed once.
//!
//! The results come from the real code (`gc_core::State` and its attempts). Two states are the same if their graphs and
//! caches print the same text. Two attempts are the same if their debug output is the same, apart from the fields
//! that `print` omits.

use std::collections::BTreeSet;
use std::time::Duration;

use gc_api::{
    ApiResource, FOREGROUND_FINALIZER, Finding, Kinds, ORPHAN_FINALIZER, Outcome, PatchedField, Reply,
    Request, Step,
};
use gc_core::{DeleteAttempt, FoundDependents, Options, OrphanAttempt, OrphanStep, ReleaseAttempt, State};
use gc_graph::{Coordinate, Effect, Observation, SourceId, Uid, fixture};
use hashbrown::HashMap;

use super::super::traffic::{check_preconditions, show_reply, show_request};
use super::super::truth::{Check, Violation};
use super::Time;
use super::server::{Content, Contents, NAMESPACE, Server, bit_of, name};

/// The duration of a step with `Time::Passes`. One step is long enough for a proof that an owner is absent to expire.
/// It is also longer than the delay before the collector confirms a 404 with a second read.
const TICK: Duration = Duration::from_secs(10);

/// The items that a step has added to the queues, one bit per item.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct Due {
    pub delete: u8,
    pub orphan: u8,
    /// The owners that a worker found absent. The graph receives each report in a later step.
    pub found: u8,
}

/// An input to the graph: a watch event, a relist, or a worker's report that an owner is absent.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(super) enum Change {
    /// An object was observed. The fields are the object's index and its content number (see `server.rs`).
    Seen(usize, u8),
    /// An object was deleted. The fields are the object's index and its last content number.
    Gone(usize, u8),
    /// A relist returned the object with the given content number, or omitted the object if the number is `GONE`.
    Listed(usize, u8),
    Found(usize),
}

/// The result of a worker's step.
#[derive(Clone, Debug)]
pub(super) struct Worked {
    pub state: u32,
    /// The attempt after the step. `None` if it has ended.
    pub next: Option<u32>,
    pub due: Due,
    pub contents: Contents,
    pub text: String,
}

#[derive(Clone, Debug)]
enum Doing {
    Delete(Box<DeleteAttempt>, Request),
    Orphan(OrphanAttempt, Request),
    Release(OrphanAttempt, Vec<(ReleaseAttempt, Request)>),
}

/// The memoized state transitions of the collector. See the [module](self).
pub(super) struct CollectorTable {
    pub server: Server,
    time: Time,
    states: Vec<(State, u32)>,
    state_numbers: HashMap<String, u32>,
    attempts: Vec<Doing>,
    attempt_numbers: HashMap<String, u32>,
    changes: HashMap<(u32, Change), (u32, Due)>,
    starts: HashMap<(u32, usize, bool), Worked>,
    works: HashMap<(u32, u32, usize, Contents), Worked>,
}

impl CollectorTable {
    pub(super) fn new(server: Server, options: Options, time: Time) -> CollectorTable {
        let mut state = State::new(options);
        let kind = server.kind;
        let resource = ApiResource {
            group: kind.group.into(),
            version: kind.versions[0].into(),
            resource: kind.plural.into(),
            kind: kind.kind.into(),
            namespaced: kind.namespaced,
            ..ApiResource::default()
        };
        state.set_kinds(Kinds::new([resource]), &mut Vec::new());
        let mut machine = CollectorTable {
            server,
            time,
            states: Vec::new(),
            state_numbers: HashMap::new(),
            attempts: Vec::new(),
            attempt_numbers: HashMap::new(),
            changes: HashMap::new(),
            starts: HashMap::new(),
            works: HashMap::new(),
        };
        machine.state_number(state, 0);
        machine
    }

    fn state_number(&mut self, state: State, steps: u32) -> u32 {
        let mut printed = fixture::print(state.graph()) + &state.print_memory();
        // An update of an object is handled differently after the first list of its watch.
        let mut relisted = BTreeSet::new();
        for node in state.graph().nodes() {
            if node.source().is_some_and(|source| state.graph().was_listed(source)) {
                relisted.insert(node.uid().to_string());
            }
        }
        printed.extend(relisted);
        let new = u32::try_from(self.states.len()).unwrap_or(u32::MAX);
        let number = *self.state_numbers.entry(printed).or_insert(new);
        if number == new {
            self.states.push((state, steps));
        }
        number
    }

    fn attempt_number(&mut self, doing: Doing) -> u32 {
        let printed = print(&doing);
        let new = u32::try_from(self.attempts.len()).unwrap_or(u32::MAX);
        let number = *self.attempt_numbers.entry(printed).or_insert(new);
        if number == new {
            self.attempts.push(doing);
        }
        number
    }

    /// A bit set of the owners that the state with the ID `number` has cached as being in foreground deletion. The set
    /// is empty with `Time::Passes`, because these cache entries expire before the next step.
    pub(super) fn found_waiting(&self, number: u32) -> u8 {
        let (state, _) = &self.states[number as usize];
        let found = |(_, uid): &(usize, &String)| {
            self.time == Time::StandsStill && state.has_found_waiting(&Uid::new(uid))
        };
        self.server.uids.iter().enumerate().filter(found).fold(0, |bits, (object, _)| bits | 1 << object)
    }

    /// Clones the state with the ID `number`, so that the next step can modify it. Also returns the step count and the
    /// virtual time of that step.
    fn take(&self, number: u32) -> (State, u32, Duration) {
        let (state, steps) = &self.states[number as usize];
        let now = match self.time {
            Time::StandsStill => Duration::ZERO,
            Time::Passes => TICK * (steps + 1),
        };
        (state.clone(), steps + 1, now)
    }

    pub(super) fn change(&mut self, from: u32, change: Change) -> Result<(u32, Due), Violation> {
        if let Some(&known) = self.changes.get(&(from, change)) {
            return Ok(known);
        }
        let (mut state, steps, now) = self.take(from);
        state.set_now(now);
        let mut effects = Vec::new();
        match change {
            Change::Seen(object, content) => {
                self.observed(object, content, |seen| state.observe(seen, &mut effects));
            }
            Change::Gone(object, content) => {
                self.observed(object, content, |seen| state.delete(seen, &mut effects));
            }
            Change::Listed(object, content) => {
                let source = source_of(object);
                state.begin_list(source);
                self.observed(object, content, |seen| state.observe(seen, &mut effects));
                state.end_list(source, &mut effects);
            }
            Change::Found(owner) => {
                let finding = Finding::Absent(self.coordinate(owner), state.evidence());
                state.apply(&finding, &mut effects);
            }
        }
        state.graph().check_invariants().map_err(|problem| Violation::new(Check::Graph, problem))?;
        let due = self.due(&effects)?;
        let number = self.state_number(state, steps);
        self.changes.insert((from, change), (number, due));
        Ok((number, due))
    }

    fn coordinate(&self, owner: usize) -> Coordinate {
        Coordinate {
            kind: self.server.kind.kind.into(),
            api_version: self.server.kind.preferred(),
            namespace: NAMESPACE.into(),
            name: name(owner),
            uid: Uid::new(&self.server.uids[owner]),
        }
    }

    fn observed(&self, object: usize, content: u8, use_it: impl FnOnce(&Observation<'_>)) {
        let Some(content) = self.server.content(object, content) else { return };
        let (api_version, kind) = (self.server.kind.preferred(), self.server.kind.kind);
        content.meta.lend(&[], |meta| use_it(&meta.observation(source_of(object), &api_version, kind)));
    }

    fn bit(&self, uid: &Uid) -> u8 {
        bit_of(&self.server.uids, &uid.to_string())
    }

    fn due(&self, effects: &[Effect]) -> Result<Due, Violation> {
        let mut due = Due::default();
        for effect in effects {
            match effect {
                Effect::AttemptToDelete(uid) | Effect::AttemptToDeleteRateLimited(uid) => {
                    due.delete |= self.bit(uid);
                }
                Effect::AttemptToOrphan(uid) => due.orphan |= self.bit(uid),
                Effect::Absent(_) | Effect::InvalidOwnerReference(_) => {
                    return Check::Graph.fail(effect.to_string());
                }
            }
        }
        Ok(due)
    }

    /// Computes the step in which a worker takes `item` from its queue and starts an attempt, in the state `from`.
    pub(super) fn start(
        &mut self,
        from: u32,
        item: usize,
        is_orphan: bool,
        contents: Contents,
    ) -> Result<Worked, Violation> {
        if let Some(known) = self.starts.get(&(from, item, is_orphan)) {
            return Ok(Worked { contents, ..known.clone() });
        }
        let (mut state, steps, now) = self.take(from);
        let uid = Uid::new(&self.server.uids[item]);
        let ended = if is_orphan {
            orphan(OrphanAttempt::new(uid.clone()), &mut state, now, None)
        } else {
            delete(DeleteAttempt::new(uid.clone()), &mut state, now, None)
        };
        let worked = self.ended((state, steps), (&uid, is_orphan), ended, (contents, String::new()))?;
        self.starts.insert((from, item, is_orphan), worked.clone());
        Ok(worked)
    }

    /// Computes the step in which a worker sends a request and processes the reply. `which` is an index into the
    /// pending requests of `attempt`.
    pub(super) fn work(
        &mut self,
        from: u32,
        attempt: u32,
        which: usize,
        contents: Contents,
    ) -> Result<Worked, Violation> {
        if let Some(known) = self.works.get(&(from, attempt, which, contents)) {
            return Ok(known.clone());
        }
        let (mut state, steps, now) = self.take(from);
        let doing = self.attempts[attempt as usize].clone();
        let request = doing.request(which);
        let is_orphan = !matches!(doing, Doing::Delete(..));
        check_preconditions(request, is_orphan)?;
        let (reply, contents_then) = self.server.answer(contents, request);
        let text = format!("{} -> {}", show_request(request), show_reply(&reply));
        let uid = match &doing {
            Doing::Delete(attempt, _) => attempt.uid().clone(),
            Doing::Orphan(attempt, _) | Doing::Release(attempt, _) => attempt.uid().clone(),
        };
        let ended = match doing {
            Doing::Delete(attempt, _) => delete(*attempt, &mut state, now, Some(reply)),
            Doing::Orphan(attempt, _) => orphan(attempt, &mut state, now, Some(reply)),
            Doing::Release(attempt, releases) => release(attempt, releases, which, &mut state, now, reply),
        };
        let worked = self.ended((state, steps), (&uid, is_orphan), ended, (contents_then, text))?;
        self.works.insert((from, attempt, which, contents), worked.clone());
        Ok(worked)
    }

    /// Describes a worker's request and its reply. If the step has no cached result, describes only the request.
    pub(super) fn text(&self, from: u32, attempt: u32, which: usize, contents: Contents) -> String {
        let worked = self.works.get(&(from, attempt, which, contents));
        worked.map_or_else(|| show_request(self.request(attempt, which)), |worked| worked.text.clone())
    }

    /// Converts the result of an attempt's step to a `Worked`. If the attempt has ended, its outcome determines which
    /// items are queued.
    fn ended(
        &mut self,
        (state, steps): (State, u32),
        (uid, is_orphan): (&Uid, bool),
        ended: Ended,
        (contents, mut text): (Contents, String),
    ) -> Result<Worked, Violation> {
        let mut due = Due::default();
        let next = match ended {
            Ended::Goes(doing) => Some(self.attempt_number(*doing)),
            Ended::Done(outcome) => {
                text = format!("{text}; {outcome}");
                match &outcome {
                    Outcome::Forget(_) => {}
                    Outcome::Retry(_) | Outcome::RetryAfter(..) if is_orphan => due.orphan |= self.bit(uid),
                    Outcome::Retry(_) | Outcome::RetryAfter(..) => due.delete |= self.bit(uid),
                    Outcome::Enqueue(uids) => uids.iter().for_each(|uid| due.delete |= self.bit(uid)),
                    Outcome::Found(Finding::Absent(owner, _)) => due.found |= self.bit(&owner.uid),
                    Outcome::Found(Finding::Impossible(_)) | Outcome::WaitForKind { .. } => {
                        return Check::NoRest.fail(outcome.to_string());
                    }
                }
                None
            }
        };
        Ok(Worked { state: self.state_number(state, steps), next, due, contents, text })
    }

    /// The number of pending requests of an attempt. The worker may send them in any order.
    pub(super) fn requests(&self, attempt: u32) -> usize {
        match &self.attempts[attempt as usize] {
            Doing::Delete(..) | Doing::Orphan(..) => 1,
            Doing::Release(_, releases) => releases.len(),
        }
    }

    pub(super) fn request(&self, attempt: u32, which: usize) -> &Request {
        self.attempts[attempt as usize].request(which)
    }

    pub(super) fn finalizer_to_remove(&self, attempt: u32) -> Option<&'static str> {
        let is_patch =
            |request: &Request| matches!(request, Request::Patch { change: PatchedField::Finalizers, .. });
        match &self.attempts[attempt as usize] {
            Doing::Delete(_, request) if is_patch(request) => Some(FOREGROUND_FINALIZER),
            Doing::Orphan(_, request) if is_patch(request) => Some(ORPHAN_FINALIZER),
            Doing::Delete(..) | Doing::Orphan(..) | Doing::Release(..) => None,
        }
    }

    pub(super) fn is_releasing(&self, attempt: u32) -> bool {
        matches!(self.attempts[attempt as usize], Doing::Release(..))
    }

    /// Checks that the graph has the same objects as the server. A virtual node may exist only if all its dependents
    /// are being deleted.
    pub(super) fn check_graph(&self, number: u32, contents: Contents) -> Result<(), Violation> {
        let graph = self.states[number as usize].0.graph();
        let mut observed = BTreeSet::new();
        for node in graph.nodes() {
            let at = self.server.uids.iter().position(|uid| Uid::new(uid) == node.uid());
            if node.is_virtual() {
                let bit = self.bit(&node.uid());
                let is_held = |content: &Content| content.names & bit == 0 || content.meta.being_deleted;
                if !self.server.present(contents).all(|(_, content)| is_held(content)) {
                    return Check::VirtualLeft.fail(node.coordinate().to_string());
                }
                continue;
            }
            let Some(content) = at.and_then(|at| self.server.at(contents, at)) else {
                return Check::Graph.fail(format!("{} is not on the server", node.coordinate()));
            };
            let owners: Vec<(String, bool)> =
                node.owner_references().map(|r| (r.uid.clone(), r.blocks())).collect();
            let expected: Vec<(String, bool)> =
                content.meta.owner_references.iter().map(|r| (r.uid.clone(), r.blocks())).collect();
            let same_flags = node.is_being_deleted() == content.meta.being_deleted
                && node.is_orphaning() == content.is_orphaning()
                && node.is_in_foreground_deletion() == content.is_waiting();
            if owners != expected
                || !same_flags
                || node.version().to_string() != content.meta.resource_version
            {
                return Check::Graph.fail(format!("{} is otherwise on the server", node.coordinate()));
            }
            observed.extend(at);
        }
        match self.server.present(contents).find(|(object, _)| !observed.contains(object)) {
            Some((object, _)) => Check::Graph.fail(format!("{object} is not in the graph")),
            None => Ok(()),
        }
    }
}

impl Doing {
    fn request(&self, which: usize) -> &Request {
        match self {
            Doing::Delete(_, request) | Doing::Orphan(_, request) => request,
            Doing::Release(_, releases) => &releases[which].1,
        }
    }
}

/// The ID of the watch that delivers this object's events. Each object has its own watch, so that events of different
/// objects can arrive in any order.
fn source_of(object: usize) -> SourceId {
    SourceId(u16::try_from(object).unwrap_or(u16::MAX))
}

/// The result of a step of an attempt.
enum Ended {
    Goes(Box<Doing>),
    Done(Outcome),
}

fn delete(mut attempt: DeleteAttempt, state: &mut State, now: Duration, reply: Option<Reply>) -> Ended {
    match attempt.step(state, now, reply) {
        Step::Call(request) => Ended::Goes(Box::new(Doing::Delete(Box::new(attempt), request))),
        Step::Done(outcome) => Ended::Done(outcome),
    }
}

fn orphan(mut attempt: OrphanAttempt, state: &mut State, now: Duration, reply: Option<Reply>) -> Ended {
    match attempt.step(state, now, reply) {
        OrphanStep::Call(request) => Ended::Goes(Box::new(Doing::Orphan(attempt, request))),
        OrphanStep::Done(outcome) => Ended::Done(outcome),
        OrphanStep::Search(_) => {
            // Small worlds test only the dependents that are in the graph. The attempt finds these by itself, as long as
            // the state tracks the late ones.
            let owner = state
                .graph()
                .get(attempt.uid())
                .filter(|it| it.is_being_deleted() && !state.tracks_late_dependents(&it.uid()));
            let dependents =
                owner.into_iter().flat_map(gc_graph::Node::dependents).map(gc_graph::Node::coordinate);
            attempt
                .searched(FoundDependents { dependents: dependents.collect(), ..FoundDependents::default() });
            orphan(attempt, state, now, None)
        }
        OrphanStep::Release(all) => {
            let mut releases = Vec::new();
            for mut release in all {
                match release.step(state, now, None) {
                    Step::Call(request) => releases.push((release, request)),
                    Step::Done(outcome) => attempt.released(release.uid(), outcome),
                }
            }
            releasing(attempt, releases, state, now)
        }
    }
}

/// Passes a reply to `releases[which]`, the attempt that orphans one dependent.
fn release(
    mut attempt: OrphanAttempt,
    mut releases: Vec<(ReleaseAttempt, Request)>,
    which: usize,
    state: &mut State,
    now: Duration,
    reply: Reply,
) -> Ended {
    let (mut release, _) = releases.remove(which);
    match release.step(state, now, Some(reply)) {
        Step::Call(request) => releases.insert(which, (release, request)),
        Step::Done(outcome) => attempt.released(release.uid(), outcome),
    }
    releasing(attempt, releases, state, now)
}

fn releasing(
    attempt: OrphanAttempt,
    mut releases: Vec<(ReleaseAttempt, Request)>,
    state: &mut State,
    now: Duration,
) -> Ended {
    if releases.is_empty() {
        return orphan(attempt, state, now, None);
    }
    // Sort by UID, so that equivalent attempts compare equal whatever the order of watch events was.
    releases.sort_by_cached_key(|(release, _)| release.uid().clone());
    Ended::Goes(Box::new(Doing::Release(attempt, releases)))
}

/// Prints the fields of an attempt that can matter later, so that equivalent attempts give the same text.
fn print(doing: &Doing) -> String {
    // Omit the time of the request and the facts that are collected for the journal.
    let printed = without(&format!("{doing:?}"), "request_evidence: Evidence", '}');
    without(&printed, "facts: [", ']')
}

/// Removes the text from the first `opening` up to the next `closing`.
fn without(printed: &str, opening: &str, closing: char) -> String {
    let Some((before, rest)) = printed.split_once(opening) else { return printed.to_owned() };
    let after = rest.find(closing).map_or("", |end| &rest[end..]);
    format!("{before}{after}")
}
