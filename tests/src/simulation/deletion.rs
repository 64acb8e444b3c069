//! Deletes one object in a random cluster and reports what the collector did as a result. Tests compare this with the
//! prediction of `kubectl gc preview delete`.

use std::collections::{BTreeMap, BTreeSet};

use super::Options;
use super::truth::{Object, Violation, show_reference};
use super::users::{self, NAMESPACES};
use super::world::World;
use crate::random::Random;
use crate::sim::{Request, Snapshot};

/// A random cluster in which the collector has no work left, and an object that somebody is about to delete.
pub struct Deletion {
    world: World<'static>,
    path: String,
    /// The qualified resource, such as `widgets.example.com`.
    pub resource: String,
    /// Empty for a cluster-scoped object.
    pub namespace: String,
    /// The name of the object.
    pub name: String,
    /// The propagation policy: `Background`, `Foreground` or `Orphan`.
    pub policy: &'static str,
}

/// The objects that a deletion has affected, identified by their UIDs.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Consequences {
    /// The objects that no longer exist or are being deleted.
    pub deleted: BTreeSet<String>,
    /// The objects that have lost an owner reference, but still exist.
    pub released: BTreeSet<String>,
}

impl Deletion {
    /// Builds a random cluster, waits until the collector is idle, and picks an object to delete. Returns `None` if no
    /// objects are left.
    ///
    /// # Errors
    ///
    /// Fails as soon as one of the simulation's checks fails.
    pub fn new(seed: u64) -> Result<Option<Deletion>, Violation> {
        let mut world = World::new(seed, &Options { has_faults: false, ..Options::default() }, None);
        world.link.has_malformed = false;
        users::prepare(&mut world.link)?;
        let mut chance = Random::apart(seed, 8);
        for _ in 0..chance.within(5, 40) {
            users::create(&mut world.link, &mut chance)?;
        }
        for _ in 0..chance.within(0, 10) {
            users::change_owners(&mut world.link, &mut chance)?;
        }
        world.start_if_dead();
        world.settle()?;
        users::release_held_objects(&mut world.link)?;
        world.settle()?;
        let policy = chance.one_of(&["Background", "Foreground", "Orphan"]);
        if chance.permille(100) {
            let name = chance.one_of(&NAMESPACES).to_owned();
            let path = format!("/api/v1/namespaces/{name}");
            let (resource, namespace) = ("namespaces".into(), String::new());
            return Ok(Some(Deletion { world, path, resource, namespace, name, policy: "Background" }));
        }
        let Some(object) = users::any(&world.link, &mut chance) else { return Ok(None) };
        let path = object.path();
        let (resource, namespace, name) = (object.kind.store(), object.meta.namespace, object.meta.name);
        Ok(Some(Deletion { world, path, resource, namespace, name, policy }))
    }

    /// The state of the API server before the deletion.
    pub fn server(&self) -> Snapshot {
        self.world.link.server.snapshot()
    }

    /// Describes each object that the deletion may cascade to, with its owner references. The keys are UIDs.
    pub fn candidates(&self) -> BTreeMap<String, String> {
        let truth = &self.world.link.truth;
        let describe = |object: &Object| {
            let meta = &object.meta;
            let owner = |it| format!("{} ({:?})", show_reference(it), truth.owner(&meta.namespace, it));
            let owners: Vec<String> = meta.owner_references.iter().map(owner).collect();
            format!("{} {:?} owners=[{}]", object.show(), meta.finalizers, owners.join(", "))
        };
        let candidates = truth.objects.iter().filter(|(_, object)| self.is_candidate(object));
        candidates.map(|(uid, object)| (uid.clone(), describe(object))).collect()
    }

    /// Whether the preview covers `object`. The preview skips objects that are already being deleted. For a deletion in
    /// a namespace, it also skips all objects outside that namespace.
    fn is_candidate(&self, object: &Object) -> bool {
        let is_in_reach = self.namespace.is_empty() || object.meta.namespace == self.namespace;
        !object.meta.being_deleted && is_in_reach
    }

    /// Deletes the object, and runs until the cluster has settled. `order` seeds the order of events.
    ///
    /// # Errors
    ///
    /// Fails as soon as one of the simulation's checks fails.
    pub fn run(mut self, order: u64) -> Result<Consequences, Violation> {
        let mut before = self.world.link.truth.objects.clone();
        before.retain(|_, object| self.is_candidate(object));
        self.world.chance = Random::apart(order, 9);
        let request = Request::delete(&format!("{}?propagationPolicy={}", self.path, self.policy));
        self.world.link.ask(request)?;
        self.world.settle()?;
        users::release_held_objects(&mut self.world.link)?;
        self.world.settle()?;
        let mut consequences = Consequences::default();
        for (uid, before) in before {
            match self.world.link.truth.objects.get(&uid).filter(|after| !after.meta.being_deleted) {
                None => _ = consequences.deleted.insert(uid),
                Some(after) if after.meta.owner_references != before.meta.owner_references => {
                    consequences.released.insert(uid);
                }
                Some(_) => {}
            }
        }
        Ok(consequences)
    }
}
