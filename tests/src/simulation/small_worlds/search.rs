//! Explores every interleaving of steps in one small cluster (a *world*), and checks each step and each final state.

use gc_api::{FOREGROUND_FINALIZER, ORPHAN_FINALIZER, PatchedField, Request};
use gc_core::Options;
use hashbrown::HashMap;

use super::super::truth::{Check, Violation};
use super::graphs::{OBJECTS_MAX, World};
use super::machine::{Change, CollectorTable, Due, Worked};
use super::server::{Act, Content, Contents, GONE, HOLD, Server};
use super::{Bound, Counts, Found};

const WORKERS: usize = 2;
const POLICIES: [&str; 3] = ["Background", "Foreground", "Orphan"];
/// The maximum number of pending events per object. No object changes this often in a correct run.
const EVENTS_MAX: usize = 10;

/// A state of the world.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
struct Node {
    /// The objects on the server.
    contents: Contents,
    /// The ID of the collector's state, which consists of its graph and caches.
    state: u32,
    /// The events of each object that the graph has not received yet.
    events: [Events; OBJECTS_MAX],
    /// Three bit sets of objects. `delete` and `orphan` are the two queues. `found` has the owners that a worker found
    /// absent but has not yet reported to the graph.
    delete: u8,
    orphan: u8,
    found: u8,
    /// How many deletions users have started.
    deletions: u8,
    /// A bit set of the objects that were ever in foreground deletion.
    was_waiting: u8,
    /// Bit sets of the objects that were ever in Orphan deletion, and of the objects whose `orphan` finalizer the
    /// collector has removed.
    was_orphaning: u8,
    orphaned: u8,
    /// The running attempts of both workers. They are sorted, because it does not matter which worker runs which
    /// attempt.
    workers: [Option<Job>; WORKERS],
}

/// The undelivered watch events of one object, oldest first, each stored as a content number (see `server.rs`). If
/// `ends` is true, the last event is a `DELETED` event.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
struct Events {
    contents: [u8; EVENTS_MAX],
    len: u8,
    ends: bool,
}

/// A running attempt.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
struct Job {
    item: u8,
    is_orphan: bool,
    attempt: u32,
    /// A bit set of the owners that this attempt may treat as being in foreground deletion. Each owner either was in
    /// foreground deletion during the attempt, or was cached as such when the attempt began.
    waited: u8,
}

/// A possible next step.
#[derive(Clone, Copy, Debug)]
enum Move {
    User(Act),
    Deliver(usize),
    /// The watch for one object breaks, and a relist replaces its undelivered events.
    Relist(usize),
    Find(usize),
    Start {
        item: usize,
        is_orphan: bool,
    },
    Send {
        worker: usize,
        which: usize,
    },
}

impl Move {
    fn is_users(self) -> bool {
        matches!(self, Move::User(_))
    }
}

/// Searches one world. See the [module](self).
pub(super) struct Search<'w> {
    world: &'w World,
    bound: &'w Bound,
    machine: CollectorTable,
    numbers: HashMap<Node, u32>,
    nodes: Vec<Node>,
    /// For each state in `nodes`: the state from which it was first reached, and the step that led there.
    reached: Vec<(u32, Option<Move>)>,
    /// The reversed edges of the state graph, as (to, from), without user actions.
    steps_back: Vec<(u32, u32)>,
    at_rest: Vec<u32>,
    steps: u64,
}

impl<'w> Search<'w> {
    /// Visits every reachable state of `world`, breadth first.
    pub(super) fn run(world: &'w World, bound: &'w Bound) -> Result<Counts, Box<Found>> {
        let found =
            |violation: Violation| Box::new(Found { world: world.show(), violation, way: Vec::new() });
        let (server, contents) = Server::new(world, bound.custom).map_err(found)?;
        let options = Options { decides_from_graph: !bound.reads, ..Options::default() };
        let mut search = Search {
            world,
            bound,
            machine: CollectorTable::new(server, options, bound.time),
            numbers: HashMap::new(),
            nodes: Vec::new(),
            reached: Vec::new(),
            steps_back: Vec::new(),
            at_rest: Vec::new(),
            steps: 0,
        };
        search.reach(first(contents), (0, None));
        search.explore()?;
        search.check_rest()?;
        Ok(Counts {
            worlds: 1,
            states: search.nodes.len() as u64,
            steps: search.steps,
            at_rest: search.at_rest.len() as u64,
        })
    }

    fn reach(&mut self, node: Node, how: (u32, Option<Move>)) -> u32 {
        let new = u32::try_from(self.nodes.len()).unwrap_or(u32::MAX);
        let number = *self.numbers.entry(node).or_insert(new);
        if number == new {
            self.nodes.push(node);
            self.reached.push(how);
        }
        number
    }

    fn explore(&mut self) -> Result<(), Box<Found>> {
        let mut at = 0;
        while let Some(&node) = self.nodes.get(at as usize) {
            let moves = self.moves(&node);
            for &chosen in &moves {
                self.steps += 1;
                let next =
                    self.make(&node, chosen).map_err(|violation| self.found(at, Some(chosen), violation))?;
                let number = self.reach(next, (at, Some(chosen)));
                if !chosen.is_users() {
                    self.steps_back.push((number, at));
                }
            }
            if moves.iter().all(|chosen| chosen.is_users()) {
                self.check_end(&node).map_err(|violation| self.found(at, None, violation))?;
                self.at_rest.push(at);
            }
            at += 1;
        }
        Ok(())
    }

    fn moves(&self, node: &Node) -> Vec<Move> {
        let mut moves = Vec::new();
        for (object, content) in self.machine.server.present(node.contents) {
            if node.deletions < self.bound.deletions_max {
                moves.extend(POLICIES.map(|policy| Move::User(Act::Delete(object, policy))));
            }
            if content.meta.being_deleted && content.has(HOLD) {
                moves.push(Move::User(Act::RemoveFinalizer(object)));
            }
        }
        let waits = |object: &usize| node.events[*object].len > 0;
        moves.extend((0..self.world.objects).filter(waits).map(Move::Deliver));
        if self.bound.relists {
            moves.extend((0..self.world.objects).filter(waits).map(Move::Relist));
        }
        moves.extend(bits(node.found).map(Move::Find));
        for (worker, job) in node.workers.iter().enumerate() {
            let Some(job) = job else { continue };
            moves.extend((0..self.machine.requests(job.attempt)).map(|which| Move::Send { worker, which }));
        }
        if node.workers.iter().any(Option::is_none) {
            for is_orphan in [false, true] {
                let queue = if is_orphan { node.orphan } else { node.delete };
                let busy = |item: usize| {
                    let mut jobs = node.workers.iter().flatten();
                    jobs.any(|job| job.is_orphan == is_orphan && usize::from(job.item) == item)
                };
                let free = bits(queue).filter(|&item| !busy(item));
                moves.extend(free.map(|item| Move::Start { item, is_orphan }));
            }
        }
        moves
    }

    fn make(&mut self, node: &Node, chosen: Move) -> Result<Node, Violation> {
        let mut next = *node;
        match chosen {
            Move::User(act) => {
                next.deletions += u8::from(matches!(act, Act::Delete(..)));
                let contents = self.machine.server.act(node.contents, act);
                self.write(&mut next, contents)?;
            }
            Move::Deliver(object) => {
                let change = next.events[object].pop(object);
                self.change(&mut next, change)?;
            }
            Move::Relist(object) => {
                let change = next.events[object].list(object);
                self.change(&mut next, change)?;
            }
            Move::Find(owner) => {
                next.found &= !bit(owner);
                self.change(&mut next, Change::Found(owner))?;
            }
            Move::Start { item, is_orphan } => {
                let queue = if is_orphan { &mut next.orphan } else { &mut next.delete };
                *queue &= !bit(item);
                let worker = next.workers.iter().position(Option::is_none).unwrap_or_default();
                let worked = self.machine.start(node.state, item, is_orphan, node.contents)?;
                let item = u8::try_from(item).unwrap_or(u8::MAX);
                let waited = self.objects_with(node.contents, Content::is_waiting)
                    | self.machine.found_waiting(node.state);
                let job = Job { item, is_orphan, attempt: 0, waited };
                self.worked(&mut next, worker, job, &worked)?;
            }
            Move::Send { worker, which } => {
                let Some(job) = node.workers[worker] else { return Ok(next) };
                let worked = self.machine.work(node.state, job.attempt, which, node.contents)?;
                if worked.contents != node.contents {
                    self.judge(node, &job, which, worked.contents)?;
                    let orphaning = |contents| self.objects_with(contents, Content::is_orphaning);
                    next.orphaned |= orphaning(node.contents) & !orphaning(worked.contents);
                }
                self.write(&mut next, worked.contents)?;
                let waited = next.workers[worker].map_or(job.waited, |job| job.waited);
                self.worked(&mut next, worker, Job { waited, ..job }, &worked)?;
            }
        }
        next.workers.sort_unstable();
        Ok(next)
    }

    fn change(&mut self, next: &mut Node, change: Change) -> Result<(), Violation> {
        let (state, due) = self.machine.change(next.state, change)?;
        next.state = state;
        next.add(due);
        Ok(())
    }

    fn worked(&self, next: &mut Node, worker: usize, job: Job, worked: &Worked) -> Result<(), Violation> {
        next.state = worked.state;
        next.add(worked.due);
        // If a finalizer goes directly after releases, these were the ones after the search. A real search would have
        // found the dependents that the graph has got in the meantime.
        let was_releasing = next.workers[worker].is_some_and(|it| self.machine.is_releasing(it.attempt));
        let job = worked.next.map(|attempt| Job { attempt, ..job });
        next.workers[worker] = job;
        job.filter(|_| !was_releasing).map_or(Ok(()), |job| self.judge_finalizer(next, &job))
    }

    /// Updates the server's contents, queues the watch events, and records which objects are in foreground or Orphan
    /// deletion.
    fn write(&self, next: &mut Node, contents: Contents) -> Result<(), Violation> {
        let before = std::mem::replace(&mut next.contents, contents);
        for (object, events) in next.events.iter_mut().enumerate() {
            let (was, is) = (before[object], contents[object]);
            if was != is && !events.push(was, is) {
                return Check::NoRest.fail(format!("{object} is written to again and again"));
            }
        }
        let waiting = self.objects_with(contents, Content::is_waiting);
        next.workers.iter_mut().flatten().for_each(|job| job.waited |= waiting);
        // If a user has switched an owner from the Orphan policy to Foreground, its dependents may be deleted again.
        next.orphaned &= !waiting;
        next.was_waiting |= waiting;
        next.was_orphaning |= self.objects_with(contents, Content::is_orphaning);
        Ok(())
    }

    /// The bit set of the existing objects for which `holds` is true.
    fn objects_with(&self, contents: Contents, holds: impl Fn(&Content) -> bool) -> u8 {
        let present = self.machine.server.present(contents);
        present.filter(|(_, content)| holds(content)).fold(0, |bits, (object, _)| bits | bit(object))
    }
}

/// The state before the graph has received any event.
fn first(contents: Contents) -> Node {
    let events = contents.map(|number| {
        let mut events = Events::default();
        if number != GONE {
            events.push(GONE, number);
        }
        events
    });
    Node { contents, events, ..Node::default() }
}

impl Node {
    fn add(&mut self, due: Due) {
        self.delete |= due.delete;
        self.orphan |= due.orphan;
        self.found |= due.found;
    }
}

impl Events {
    /// Queues a watch event. The last two parameters are the object's content numbers (see `server.rs`) before and
    /// after the change. The event for a deletion carries the content from before. Returns false if the queue is full.
    fn push(&mut self, was: u8, is: u8) -> bool {
        let Some(place) = self.contents.get_mut(usize::from(self.len)) else { return false };
        *place = if is == GONE { was } else { is };
        self.ends = is == GONE;
        self.len += 1;
        true
    }

    /// Simulates a relist: drops the pending events, and returns only the object's latest state.
    fn list(&mut self, object: usize) -> Change {
        let Events { contents, len, ends } = std::mem::take(self);
        Change::Listed(object, if ends { GONE } else { contents[usize::from(len) - 1] })
    }

    fn pop(&mut self, object: usize) -> Change {
        let [first, ..] = self.contents;
        self.contents.copy_within(1.., 0);
        self.contents[EVENTS_MAX - 1] = 0;
        self.len -= 1;
        if self.len == 0 && std::mem::take(&mut self.ends) {
            Change::Gone(object, first)
        } else {
            Change::Seen(object, first)
        }
    }
}

fn bit(object: usize) -> u8 {
    1 << object
}

fn bits(set: u8) -> impl Iterator<Item = usize> {
    (0..8).filter(move |&item| set & bit(item) != 0)
}

/// Safety: checks the collector's writes, based on the history of the server.
impl Search<'_> {
    fn judge(&self, node: &Node, job: &Job, which: usize, after: Contents) -> Result<(), Violation> {
        let request = self.machine.request(job.attempt, which);
        let object = self.machine.server.object_of(request).unwrap_or_default();
        let changed = (0..OBJECTS_MAX).filter(|&at| node.contents[at] != after[at]).collect::<Vec<_>>();
        let Some(before) = self.machine.server.at(node.contents, object).filter(|_| changed == [object])
        else {
            return Check::OtherWrite.fail(format!("{request:?} changed {changed:?}"));
        };
        let after = self.machine.server.at(after, object);
        check_finalizers(object, before, after, matches!(request, Request::Delete { .. }))?;
        match request {
            Request::Read(_) => Check::OtherWrite.fail("a read wrote"),
            Request::Delete { .. } => self.judge_deletion(node, job, object, before),
            Request::Patch { change: PatchedField::Finalizers, .. } => {
                let same =
                    after.is_none_or(|after| after.meta.owner_references == before.meta.owner_references);
                if same { Ok(()) } else { Check::ReferenceRemoved.fail(format!("of {object}")) }
            }
            Request::Patch { change: PatchedField::OwnerReferences, .. } => {
                let (names, blocks) = after.map_or((0, 0), |after| (after.names, after.blocks));
                if before.blocks & !blocks & names != 0 && before.names & node.was_waiting == 0 {
                    return Check::OtherWrite.fail(format!("{object} does not block any more"));
                }
                self.judge_removal(node, job, object, before.names & !names)
            }
        }
    }

    /// Checks that the collector was allowed to delete `object`. Every owner must be absent, or have been in foreground
    /// deletion during the attempt. The deletion is also wrong if the collector has removed the `orphan` finalizer from
    /// one of the owners.
    fn judge_deletion(
        &self,
        node: &Node,
        job: &Job,
        object: usize,
        before: &Content,
    ) -> Result<(), Violation> {
        let live = |owner: usize| self.is_there(node, owner) && job.waited & bit(owner) == 0;
        if before.names == 0 || bits(before.names).any(live) {
            return Check::LiveOwner.fail(format!("{object} was deleted"));
        }
        if before.names & node.orphaned != 0 {
            return Check::OrphanDeleted.fail(format!("{object} was deleted"));
        }
        Ok(())
    }

    /// Checks the removal of references to the owners in `gone`. Each owner must be absent, have been in Orphan
    /// deletion, or have been in foreground deletion during the attempt.
    fn judge_removal(&self, node: &Node, job: &Job, object: usize, gone: u8) -> Result<(), Violation> {
        let live =
            |owner: usize| self.is_there(node, owner) && (job.waited | node.was_orphaning) & bit(owner) == 0;
        match bits(gone).find(|&owner| live(owner)) {
            Some(owner) => Check::ReferenceRemoved.fail(format!("{object} lost its reference to {owner}")),
            None => Ok(()),
        }
    }

    fn is_there(&self, node: &Node, owner: usize) -> bool {
        node.contents.get(owner).is_some_and(|&number| number != GONE)
    }

    /// If the next request of `job` removes a finalizer from an owner, checks that the owner has no dependent left that
    /// it must wait for. Dependents with undelivered events are exempt, because the collector's view of them is stale.
    fn judge_finalizer(&self, node: &Node, job: &Job) -> Result<(), Violation> {
        let Some(finalizer) = self.machine.finalizer_to_remove(job.attempt) else { return Ok(()) };
        let owner = 1_u8.checked_shl(job.item.into()).unwrap_or_default();
        for (object, content) in self.machine.server.present(node.contents) {
            let is_shown = node.events[object].len == 0;
            let what = || format!("{} loses {finalizer} in spite of {object}", job.item);
            if is_shown && finalizer == FOREGROUND_FINALIZER && content.blocks & owner != 0 {
                return Check::ForegroundTooEarly.fail(what());
            }
            if is_shown && finalizer == ORPHAN_FINALIZER && content.names & owner != 0 {
                return Check::OrphanedTooEarly.fail(what());
            }
        }
        Ok(())
    }
}

/// Checks that the collector's write neither added nor removed the other controller's finalizer. Also checks that an
/// object disappears after a patch only if it was already being deleted.
fn check_finalizers(
    object: usize,
    before: &Content,
    after: Option<&Content>,
    is_delete: bool,
) -> Result<(), Violation> {
    let held = after.is_some_and(|after| after.has(HOLD));
    if before.has(HOLD) != held || !is_delete && after.is_none() && !before.meta.being_deleted {
        return Check::Finalizers.fail(format!("of {object}"));
    }
    Ok(())
}

/// Liveness: checks the states in which the collector has nothing left to do.
impl Search<'_> {
    fn check_end(&self, node: &Node) -> Result<(), Violation> {
        self.machine.check_graph(node.state, node.contents)?;
        for (object, content) in self.machine.server.present(node.contents) {
            if content.meta.being_deleted {
                self.check_deleting(node, object, content)?;
                continue;
            }
            let solid =
                content.names & self.objects_with(node.contents, |o| !o.is_waiting() && !o.is_orphaning());
            if content.names != 0 && solid == 0 {
                return Check::NotCollected.fail(format!("{object} is left"));
            }
            if solid != content.names {
                return Check::ReferenceLeft.fail(format!("{object} has one that it should not"));
            }
        }
        Ok(())
    }

    fn check_deleting(&self, node: &Node, object: usize, content: &Content) -> Result<(), Violation> {
        if content.is_orphaning() {
            return Check::FinalizerLeft.fail(format!("{object} still has orphan"));
        }
        if !content.is_waiting() {
            let what = format!("{object} is being deleted and held by nobody");
            return if content.has(HOLD) { Ok(()) } else { Check::FinalizerLeft.fail(what) };
        }
        let what = format!("{object} waits, and nobody but those that wait for each other holds it");
        if self.held(node, object) { Ok(()) } else { Check::FinalizerLeft.fail(what) }
    }

    /// Whether `object` is blocked, directly or through other dependents, by a dependent that has a finalizer of
    /// another controller. Only dependents that are being deleted count.
    fn held(&self, node: &Node, object: usize) -> bool {
        let mut below = 0;
        loop {
            let blocks =
                |content: &Content| content.meta.being_deleted && content.blocks & (below | bit(object)) != 0;
            let found = self.objects_with(node.contents, blocks);
            if found == below {
                return below & self.objects_with(node.contents, |content| content.has(HOLD)) != 0;
            }
            below = found;
        }
    }

    /// Checks that the collector can finish its work from every state without an action of a user.
    fn check_rest(&self) -> Result<(), Box<Found>> {
        let mut rests = vec![false; self.nodes.len()];
        let mut back: Vec<Vec<u32>> = vec![Vec::new(); self.nodes.len()];
        for &(to, from) in &self.steps_back {
            back[to as usize].push(from);
        }
        let mut waiting = self.at_rest.clone();
        while let Some(at) = waiting.pop() {
            if !std::mem::replace(&mut rests[at as usize], true) {
                waiting.extend(&back[at as usize]);
            }
        }
        let Some((at, _)) = (0..).zip(&rests).find(|(_, rests)| !**rests) else { return Ok(()) };
        Err(self.found(at, None, Violation::new(Check::NoRest, "the collector never finishes its work")))
    }
}

/// Describes the steps that led to a failure.
impl Search<'_> {
    fn found(&self, at: u32, last: Option<Move>, violation: Violation) -> Box<Found> {
        let mut way: Vec<(u32, Move)> = last.map(|last| (at, last)).into_iter().collect();
        let mut here = at;
        while let Some(&(from, Some(how))) = self.reached.get(here as usize) {
            way.push((from, how));
            here = from;
        }
        way.reverse();
        let way = way.into_iter().map(|(from, how)| self.show(from, how)).collect();
        Box::new(Found { world: self.world.show(), violation, way })
    }

    fn show(&self, from: u32, how: Move) -> String {
        let node = &self.nodes[from as usize];
        match how {
            Move::User(Act::Delete(object, policy)) => format!("a user deletes {object} ({policy})"),
            Move::User(Act::RemoveFinalizer(object)) => format!("a user removes the finalizer of {object}"),
            Move::Deliver(object) => {
                let mut events = node.events[object];
                let (text, number) = match events.pop(object) {
                    Change::Seen(_, number) => ("is", number),
                    Change::Gone(_, number) => ("is gone, having been", number),
                    Change::Listed(..) | Change::Found(_) => return String::new(),
                };
                let shown = self.machine.server.content(object, number).map(show).unwrap_or_default();
                format!("graph <- {object} {text} {shown}")
            }
            Move::Relist(object) => {
                let shown = self.machine.server.at(node.contents, object).map(show);
                let shown = shown.unwrap_or_else(|| "without it".into());
                format!("graph <- after a lost watch, a list with {object} {shown}")
            }
            Move::Find(owner) => format!("graph <- {owner} was found absent"),
            Move::Start { item, is_orphan } => {
                format!("a worker takes {item} to {}", if is_orphan { "orphan" } else { "delete" })
            }
            Move::Send { worker, which } => {
                let Some(job) = node.workers[worker] else { return String::new() };
                let text = self.machine.text(node.state, job.attempt, which, node.contents);
                format!("the worker at {}: {text}", job.item)
            }
        }
    }
}

fn show(content: &Content) -> String {
    let deleting = if content.meta.being_deleted { " deleting" } else { "" };
    let owners: Vec<String> = bits(content.names)
        .map(|owner| format!("{owner}{}", if content.blocks & bit(owner) != 0 { "!" } else { "" }))
        .collect();
    let finalizers = content.meta.finalizers.join(" ");
    let (version, owners) = (&content.meta.resource_version, owners.join(" "));
    format!("v{version}{deleting} owners=[{owners}] finalizers=[{finalizers}]")
}
