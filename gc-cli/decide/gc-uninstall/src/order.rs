//! Divides a deletion into stages.
//!
//! A *client* is an object that needs a program in order to go away. While it exists, it *holds* the objects of this
//! program, and every object whose deletion would cascade to them. Each stage takes clients that nothing holds. When no
//! client is left, the last stage takes the remaining targets.

use std::collections::{BTreeMap, BTreeSet};

use gc_api::Propagation;
use gc_graph::{Node, Uid};

use crate::deletion::Deletion;
use crate::index::Index;
use crate::indirect::Indirect;
use crate::kind::{Role, controller_finalizers};
use crate::need::Need;
use crate::plan::{Delete, Stage, StageKind, Stranded};

pub(crate) struct Order<'a> {
    deletion: &'a Deletion<'a>,
    targets: BTreeSet<&'a Uid>,
    /// Everything that the deletion removes.
    deleted: &'a BTreeSet<Uid>,
    indirect: &'a Indirect<'a>,
    /// The needs that still have clients, each with the objects that it holds.
    needs: Vec<(&'a Need, BTreeSet<Uid>)>,
    /// The clients that are in no stage yet.
    clients: BTreeSet<Uid>,
    /// The requests of the stages so far.
    requests: Vec<(Uid, Propagation)>,
    /// The objects that these requests remove.
    gone: BTreeSet<Uid>,
}

impl<'a> Order<'a> {
    pub(crate) fn new(
        deletion: &'a Deletion<'a>,
        deleted: &'a BTreeSet<Uid>,
        indirect: &'a Indirect<'a>,
        needs: &'a [Need],
        leaving: &BTreeSet<Uid>,
    ) -> Order<'a> {
        let mut order = Order {
            deletion,
            targets: deletion.targets.iter().collect(),
            deleted,
            indirect,
            needs: Vec::new(),
            clients: leaving.clone(),
            requests: Vec::new(),
            gone: BTreeSet::new(),
        };
        let is_client = |uid: &&Uid| {
            controller_finalizers(deletion.inventory, uid).next().is_some()
                || order.role(uid) == Role::Registration
        };
        let of_needs = needs.iter().flat_map(|need| &need.clients).filter(|it| deleted.contains(it));
        let direct = deleted.difference(&indirect.objects);
        let clients: Vec<Uid> = direct.filter(is_client).chain(of_needs).cloned().collect();
        order.clients.extend(clients);
        let index = Index::new(deletion.inventory);
        order.needs = needs.iter().map(|need| (need, order.held_by(need, &index))).collect();
        order
    }

    /// Returns the stages, and the clients for which no order is safe.
    pub(crate) fn into_stages(mut self) -> (Vec<Stage>, Vec<Stranded>) {
        let (mut stages, mut circular) = (Vec::new(), Vec::new());
        while !self.clients.is_empty() {
            self.needs.retain(|(need, _)| need.clients.iter().any(|it| self.clients.contains(it)));
            let free = self.clients.iter().filter(|it| !self.is_held(it));
            let chosen = match free.clone().map(|it| self.role(it).rank()).min() {
                Some(rank) => free.filter(|it| self.role(it).rank() == rank).cloned().collect(),
                None => self.break_cycle(&mut circular),
            };
            stages.push(self.stage_of(chosen));
        }
        let rest = self.targets.iter().copied().filter(|it| !self.gone.contains(it));
        let awaited: Vec<Uid> = rest.cloned().collect();
        if !awaited.is_empty() {
            stages.push(Stage { kind: StageKind::Rest, batches: self.batches(&awaited), awaited });
        }
        (stages, circular)
    }

    /// The deleted objects of a program, and all objects whose deletion would remove one of them or wait for it.
    fn held_by(&self, need: &Need, index: &Index<'_>) -> BTreeSet<Uid> {
        let is_workload = |node: &Node<'_>| Role::of(*node) == Role::Workload;
        let with_pods = self.closure(need.parts().cloned(), |node| {
            let owned = node.dependents().filter(|it| is_workload(&node) && is_workload(it));
            owned.map(Node::uid).collect()
        });
        self.closure(with_pods, |node| {
            let used = self.deletion.users.iter().filter(|(_, user)| *user == node.uid());
            let causes = self.cascading_owners(node).chain(index.containers(node));
            let causes = causes.chain(self.indirect.causes(&node.uid()).iter().cloned());
            causes.chain(used.map(|(used, _)| used.clone())).collect()
        })
    }

    /// The stage that removes the clients in `chosen`.
    fn stage_of(&mut self, chosen: BTreeSet<Uid>) -> Stage {
        let is_registration = |it: &Uid| self.role(it) == Role::Registration;
        let kind =
            if chosen.iter().all(is_registration) { StageKind::Registrations } else { StageKind::Clients };
        let first = self.requests.len();
        let mut wanted = self.with_creators(chosen.iter().cloned());
        loop {
            let requested: BTreeSet<&Uid> = self.requests.iter().map(|(uid, _)| uid).collect();
            let next = self.next_requests(&wanted, &requested);
            if next.is_empty() {
                break;
            }
            let next: Vec<_> = next.into_iter().map(|uid| (uid.clone(), self.policy(&uid))).collect();
            self.requests.extend(next);
            let Deletion { inventory, kinds, users, .. } = self.deletion;
            self.gone.extend(inventory.preview_each(kinds, &self.requests).deleted);
            // A claim stays until its pods are gone, so they cannot wait for a later stage.
            let users = users.iter().filter(|(used, user)| self.gone.contains(used) && !self.is_held(user));
            let users = users.flat_map(|(_, user)| self.indirect.roots(user));
            let users = users.filter(|it| !self.gone.contains(it) && !self.is_held(it));
            wanted.extend(self.with_creators(users));
            if self.deletion.policy == Propagation::Orphan {
                let reached = self.targets.iter().copied().chain(&self.clients);
                wanted.extend(reached.filter(|it| self.gone.contains(it)).cloned());
            }
        }
        let requested: Vec<Uid> = self.requests.iter().skip(first).map(|(uid, _)| uid.clone()).collect();
        let mut awaited = chosen;
        awaited.extend(self.clients.intersection(&self.gone).chain(&requested).cloned());
        self.clients.retain(|it| !awaited.contains(it));
        Stage { kind, batches: self.batches(&requested), awaited: awaited.into_iter().collect() }
    }

    /// The objects in `wanted` that need a request of their own. Dependents are left to the garbage collector, unless
    /// the requests for their owners turn out not to remove them.
    fn next_requests(&self, wanted: &BTreeSet<Uid>, requested: &BTreeSet<&Uid>) -> Vec<Uid> {
        // With Orphan, no cascade can be relied on: it would not orphan the dependents of a target, and whether it
        // reaches an object with several owners depends on which of them goes first.
        let is_open = |it: &&Uid| {
            let needs_request = self.targets.contains(it) || self.deletion.policy == Propagation::Orphan;
            if needs_request { !requested.contains(it) } else { !self.gone.contains(it) }
        };
        let open: BTreeSet<&Uid> = wanted.iter().filter(is_open).collect();
        let has_open_owner = |uid: &Uid| {
            self.node(uid).is_some_and(|node| self.cascading_owners(node).any(|it| open.contains(&it)))
        };
        let roots = open.iter().copied().filter(|it| self.targets.contains(it) || !has_open_owner(it));
        let roots: Vec<Uid> = roots.cloned().collect();
        if roots.is_empty() { open.into_iter().cloned().collect() } else { roots }
    }

    /// The deleted objects among `objects`, and their owners that would create them again. An owner of a later rank
    /// stays, because it may be a controller that is in none of the needs.
    fn with_creators(&self, objects: impl IntoIterator<Item = Uid>) -> BTreeSet<Uid> {
        self.closure(objects, |node| {
            let role = Role::of(node);
            let rank_max = if role == Role::Registration || role.is_container() { 0 } else { role.rank() };
            let may_go = |it: &Uid| {
                self.role(it).rank() <= rank_max && !self.is_held(it) && !self.indirect.objects.contains(it)
            };
            self.cascading_owners(node).filter(may_go).collect()
        })
    }

    /// Chooses clients although all are held: those of needs that hold each other's clients, and that wait for no other
    /// need. Adds them to `circular`, unless that is harmless.
    fn break_cycle(&self, circular: &mut Vec<Stranded>) -> BTreeSet<Uid> {
        let clients = |need: &'a Need| need.clients.iter().filter(|it| self.clients.contains(it));
        let reachable = |start: usize| {
            let (mut found, mut to_do) = (BTreeSet::from([start]), vec![start]);
            while let Some((need, _)) = to_do.pop().and_then(|it| self.needs.get(it)) {
                let holds = |held: &BTreeSet<Uid>| clients(need).any(|it| held.contains(it));
                let holders = self.needs.iter().enumerate().filter(|(_, (_, held))| holds(held));
                to_do.extend(holders.map(|(index, _)| index).filter(|it| found.insert(*it)));
            }
            found
        };
        // No need outside the smallest of these sets is reachable from it.
        let cycle = (0..self.needs.len()).map(reachable).min_by_key(BTreeSet::len).unwrap_or_default();
        let cycle = cycle.iter().filter_map(|it| self.needs.get(*it));
        let chosen: BTreeSet<Uid> = cycle.clone().flat_map(|(need, _)| clients(need)).cloned().collect();
        // One object that owns its own controller keeps it: the dependents of an object stay until it is gone.
        let keeps_dependents = |it: &Uid| {
            controller_finalizers(self.deletion.inventory, it).next().is_some()
                && !self.role(it).is_container()
                && self.deletion.effects.iter().all(|(cause, ..)| cause != it)
                && self.role(it) != Role::Storage
                && [self.deletion.policy, self.policy(it)] == [Propagation::Background; 2]
        };
        if chosen.len() != 1 || !chosen.iter().all(keeps_dependents) {
            circular.extend(cycle.filter_map(|(need, _)| {
                let (mut lost, mut seen) = (Vec::new(), BTreeSet::new());
                lost.extend(need.parts().filter(|it| self.deleted.contains(it) && seen.insert(*it)).cloned());
                Stranded::new(need, clients(need).cloned().collect(), lost, true)
            }));
        }
        chosen
    }

    /// Groups requests by role. Targets come first, so that no cascade reaches them before their own policy does.
    fn batches(&self, objects: &[Uid]) -> Vec<Vec<Delete>> {
        let mut batches: BTreeMap<(bool, bool, Role), Vec<Delete>> = BTreeMap::new();
        for uid in objects {
            let is_target = self.targets.contains(uid);
            // A second DELETE could change the policy that somebody else has chosen.
            if is_target || self.node(uid).is_some_and(|it| !it.is_being_deleted()) {
                let delete = Delete { uid: uid.clone(), policy: self.policy(uid), is_target };
                let role = self.role(uid);
                batches.entry((!is_target, self.is_sent_last(role), role)).or_default().push(delete);
            }
        }
        batches.into_values().collect()
    }

    /// Permissions go last, because the user may need them for the other requests. With Orphan, they stay ahead of
    /// CRDs: the cascade of a CRD could reach them first, and delete the dependents that are to be orphaned.
    fn is_sent_last(&self, role: Role) -> bool {
        role == Role::Permission && self.deletion.policy != Propagation::Orphan
    }

    /// The deleted objects among `start`, and those that `next` leads to from them.
    fn closure(
        &self,
        start: impl IntoIterator<Item = Uid>,
        next: impl Fn(Node<'a>) -> Vec<Uid>,
    ) -> BTreeSet<Uid> {
        let (mut found, mut to_do) = (BTreeSet::new(), Vec::from_iter(start));
        while let Some(uid) = to_do.pop() {
            if self.deleted.contains(&uid) && found.insert(uid.clone()) {
                to_do.extend(self.node(&uid).map(&next).unwrap_or_default());
            }
        }
        found
    }

    /// The owners whose deletion can cascade to the object.
    fn cascading_owners(&self, node: Node<'a>) -> impl Iterator<Item = Uid> {
        let orphans = |it: &Uid| self.deletion.policy == Propagation::Orphan && self.targets.contains(it);
        node.owners().map(Node::uid).filter(move |it| !orphans(it))
    }

    fn is_held(&self, uid: &Uid) -> bool {
        self.needs.iter().any(|(_, held)| held.contains(uid))
    }

    /// The user's policy for a target. Any other object gets the policy that the garbage collector would use.
    fn policy(&self, uid: &Uid) -> Propagation {
        if self.targets.contains(uid) { self.deletion.policy } else { self.deletion.inventory.policy_of(uid) }
    }

    fn role(&self, uid: &Uid) -> Role {
        self.node(uid).map_or(Role::Other, Role::of)
    }

    fn node(&self, uid: &Uid) -> Option<Node<'a>> {
        self.deletion.inventory.graph().get(uid)
    }
}
