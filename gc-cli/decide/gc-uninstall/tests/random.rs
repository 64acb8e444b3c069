//! Carries out plans in random worlds, against a model of Kubernetes that shares no code with the planner.
//!
//! The controllers of the model take their steps in random order. The command is killed at random points, and is then
//! started again with the same targets.

use std::collections::BTreeSet;

use gc_api::Propagation;
use gc_graph::Uid;
use gc_uninstall::{Approval, Plan, Reason};
use proptest::prelude::Rng;
use proptest::test_runner::{RngAlgorithm, TestRng};

use crate::world::{Object, World, resource};

const WORLDS: u64 = 1_500;

struct Dice(TestRng);

impl Dice {
    fn new(seed: u64) -> Dice {
        Dice(TestRng::from_seed(RngAlgorithm::ChaCha, &seed.to_le_bytes().repeat(4)))
    }

    fn below(&mut self, limit: usize) -> usize {
        self.0.next_u32() as usize % limit
    }

    fn one_in(&mut self, count: usize) -> bool {
        self.below(count) == 0
    }

    fn pick<T: Clone>(&mut self, items: &[T]) -> Option<T> {
        (!items.is_empty()).then(|| items[self.below(items.len())].clone())
    }
}

fn random_world(dice: &mut Dice, has_inventories: bool) -> World {
    let mut world = World::parse("Namespace a\nNamespace b\nCustomResourceDefinition widgets.example.com");
    let kinds = "Widget Widget Widget Gadget Gadget Deployment Deployment Pod Secret Service ServiceAccount \
                 ClusterRoleBinding PersistentVolumeClaim ValidatingWebhookConfiguration";
    for number in 0..6 + dice.below(14) {
        let kind = dice.pick(&Vec::from_iter(kinds.split_whitespace())).unwrap();
        let namespace = if resource(kind).namespaced { dice.pick(&["a", "b"]).unwrap() } else { "" };
        let mut line = format!("{kind} o{number} @{namespace}");
        let near = |it: &&Object| ["", namespace].contains(&it.namespace.as_str());
        let near: Vec<&Object> = world.objects.iter().filter(near).collect();
        for _ in 0..dice.pick(&[0, 0, 1, 1, 2]).unwrap() {
            let owner = format!(" ^{}", dice.pick(&near).unwrap().name);
            line += if format!("{line} ").contains(&format!("{owner} ")) { "" } else { &owner };
        }
        let claims: Vec<&&Object> = near.iter().filter(|it| it.kind == "PersistentVolumeClaim").collect();
        if let Some(claim) = dice.pick(&claims).filter(|_| kind == "Pod") {
            line += &format!(" +{}", claim.name);
        }
        if dice.one_in(if ["Widget", "Gadget"].contains(&kind) { 2 } else { 8 }) {
            line += &format!(" !f{}", dice.below(3));
        }
        world.add(&line);
    }
    let kinds = ["Deployment", "Secret", "Service", "ServiceAccount", "ClusterRoleBinding"];
    let parts = world.objects.iter().filter(|it| kinds.contains(&it.kind));
    let parts: Vec<String> = parts.map(|it| it.name.clone()).collect();
    for program in ["controller f0", "controller f1", "controller f2", "webhook"] {
        let parts: Vec<String> = (0..dice.below(3)).filter_map(|_| dice.pick(&parts)).collect();
        world.add(&format!("{program} {}", parts.join(" ")));
    }
    let holders =
        world.objects.iter().filter(|it| it.finalizer.is_some() && ["Widget", "Gadget"].contains(&it.kind));
    let holders: Vec<String> = holders.map(|it| it.name.clone()).collect();
    for holder in holders.iter().filter(|_| has_inventories) {
        let pruned: Vec<String> =
            (0..dice.below(3)).filter_map(|_| Some(dice.pick(&world.objects)?.name)).collect();
        world.add(&format!("prunes {holder} {}", pruned.join(" ")));
    }
    world
}

/// The world, the controllers of Kubernetes, and the programs.
struct Model {
    world: World,
    dice: Dice,
    /// The terminating objects whose dependents are orphaned.
    orphaning: BTreeSet<String>,
}

impl Model {
    fn delete(&mut self, name: &str, policy: Propagation) {
        if let Some(object) = self.world.objects.iter_mut().find(|it| it.name == name) {
            object.is_terminating = true;
            if policy == Propagation::Orphan {
                self.orphaning.insert(name.into());
            }
        }
    }

    fn contains(container: &Object, object: &Object) -> bool {
        match container.kind {
            "Namespace" => object.namespace == container.name,
            "CustomResourceDefinition" => object.kind == "Widget",
            _ => false,
        }
    }

    fn can_finish(&self, object: &Object) -> bool {
        let world = &self.world;
        let mut programs = world.programs.iter();
        let controller =
            programs.find(|it| Some(it.reason.clone()) == object.finalizer.clone().map(Reason::Finalizer));
        controller.is_none_or(|it| it.parts.iter().all(|part| world.get(part).is_some()))
            && !world.objects.iter().any(|it| Model::contains(object, it))
            && !world.users.iter().any(|(claim, pod)| *claim == object.name && world.get(pod).is_some())
    }

    fn is_to_be_deleted(&self, object: &Object) -> bool {
        let world = &self.world;
        let is_garbage =
            !object.owners.is_empty() && object.owners.iter().all(|(_, it)| world.get(it).is_none());
        is_garbage || world.objects.iter().any(|it| it.is_terminating && Model::contains(it, object))
    }

    /// Lets one controller act on one object. Returns false if none can.
    fn step(&mut self) -> bool {
        let can_change =
            |it: &&Object| if it.is_terminating { self.can_finish(it) } else { self.is_to_be_deleted(it) };
        let ready: Vec<Object> = self.world.objects.iter().filter(can_change).cloned().collect();
        let Some(object) = self.dice.pick(&ready) else { return false };
        if !object.is_terminating {
            self.delete(&object.name, Propagation::Background);
            return true;
        }
        self.world.objects.retain(|it| it.name != object.name);
        for (_, pruned) in self.world.effects.clone().iter().filter(|(cause, _)| *cause == object.name) {
            self.delete(pruned, Propagation::Background);
        }
        if self.orphaning.contains(&object.name) {
            let existing: BTreeSet<String> = self.world.objects.iter().map(|it| it.name.clone()).collect();
            let dependents = self.world.objects.iter_mut();
            for dependent in dependents.filter(|it| it.owners.iter().any(|(_, name)| *name == object.name)) {
                dependent.owners.retain(|(_, name)| existing.contains(name));
            }
        }
        for program in self.world.programs.iter().filter(|it| it.parts.contains(&object.name)) {
            let clients = self.world.clients(program);
            assert!(clients.is_empty(), "{} is gone, but {} needs it", object.name, clients[0].name);
        }
        true
    }

    fn names(&self) -> BTreeSet<String> {
        self.world.objects.iter().map(|it| it.name.clone()).collect()
    }

    /// Never with inventories: a second run does not know what a holder outside its plan prunes, and refuses.
    fn is_killed(&mut self) -> bool {
        self.dice.one_in(12) && self.world.effects.is_empty()
    }

    /// Runs the command. Returns false if it was killed.
    fn run(&mut self, targets: &[&str], policy: Propagation, shown: &BTreeSet<String>) -> bool {
        let approval = Approval::new(&self.world.inventory(), &self.world.plan(targets, policy));
        loop {
            let plan = self.world.plan(targets, policy);
            assert_eq!(plan.stranded, [], "a later plan strands objects");
            assert_eq!(approval.unapproved(&self.world.inventory(), &plan), []);
            let Some(stage) = plan.stages.first() else { return true };
            for delete in stage.deletes() {
                assert!(shown.contains(&delete.uid.to_string()), "{} was not shown", delete.uid);
                self.delete(&delete.uid.to_string(), delete.policy);
                // With Orphan, the result of kubectl, too, depends on whether a cascade overtakes a request.
                while policy != Propagation::Orphan && self.dice.one_in(2) && self.step() {}
                if policy != Propagation::Orphan && self.is_killed() {
                    return false;
                }
            }
            while stage.awaited.iter().any(|it| self.world.get(&it.to_string()).is_some()) {
                assert!(self.step(), "deleting {targets:?} with {policy} never finishes {stage:?}");
                if self.is_killed() {
                    return false;
                }
            }
        }
    }
}

fn texts(objects: &[Uid]) -> BTreeSet<String> {
    objects.iter().map(Uid::to_string).collect()
}

/// Whether a claim is deleted that waits for a pod which stays, or which goes only after the claim. No order helps.
fn has_blocked_claim(world: &World, plan: &Plan) -> bool {
    let deleted = texts(&plan.preview.deleted);
    let has_claim_as_owner = |it: &Object| it.owners.iter().any(|(kind, _)| *kind == "PersistentVolumeClaim");
    world.users.iter().any(|(claim, pod)| {
        deleted.contains(claim) && (!deleted.contains(pod) || world.objects.iter().any(has_claim_as_owner))
    })
}

/// Returns the number of stages, or `None` if the command would refuse the plan.
fn check_world(seed: u64, has_inventories: bool) -> Option<usize> {
    let mut dice = Dice::new(seed);
    let world = random_world(&mut dice, has_inventories);
    let share = 2 + dice.below(3);
    let mut targets: Vec<String> =
        world.objects.iter().filter(|_| dice.one_in(share)).map(|it| it.name.clone()).collect();
    let policy =
        if dice.one_in(5) && !has_inventories { Propagation::Orphan } else { Propagation::Background };
    // Like --include-stranded.
    let plan = loop {
        let plan = world.plan(&Vec::from_iter(targets.iter().map(String::as_str)), policy);
        let outside = plan.stranded.iter().filter(|it| !it.is_circular);
        let outside: Vec<String> = outside.flat_map(|it| texts(&it.objects)).collect();
        if outside.is_empty() {
            break plan;
        }
        targets.extend(outside);
    };
    if !plan.stranded.is_empty() || has_blocked_claim(&world, &plan) {
        return None;
    }
    let (targets, shown) = (Vec::from_iter(targets.iter().map(String::as_str)), texts(&plan.preview.deleted));
    let mut model = Model { world, dice, orphaning: BTreeSet::new() };
    let before = model.names();
    while !model.run(&targets, policy, &shown) {}
    while model.step() {}
    let gone = &before - &model.names();
    assert!(gone.is_subset(&shown), "not shown: {:?}", &gone - &shown);
    assert!(targets.iter().all(|it| gone.contains(*it)));
    // An object with one orphaning and one other owner stays if the other owner goes first.
    assert!(policy == Propagation::Orphan || gone == shown, "left: {:?}", &shown - &gone);
    assert!(!model.world.objects.iter().any(|it| it.is_terminating));
    Some(plan.stages.len())
}

fn check_worlds(has_inventories: bool) {
    let mut staged = 0;
    for seed in 0..WORLDS {
        let stages = std::panic::catch_unwind(|| check_world(seed, has_inventories));
        let world = || random_world(&mut Dice::new(seed), has_inventories).text;
        let stages = stages.unwrap_or_else(|_| panic!("seed {seed}:\n{}", world()));
        staged += u64::from(stages.is_some_and(|it| 3 <= it));
    }
    assert!(WORLDS / 4 < staged, "only {staged} worlds have three stages or more");
}

#[test]
fn only_shown_objects_go_and_programs_outlive_clients() {
    check_worlds(false);
}

#[test]
fn programs_also_outlive_pruned_clients() {
    check_worlds(true);
}
