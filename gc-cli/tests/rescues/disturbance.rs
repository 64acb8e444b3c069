//! What happens to the requests of one command: faults, missing permissions, and a sync that acts in between.

use std::collections::BTreeSet;

use gc_tests::random::Random;
use gc_tests::sim::{ApiServer, Effect, FaultRule, Method, Request};

use super::setup::{Faults, Setup};
use super::world::World;

const ADMINISTRATORS_ONLY: [&str; 3] =
    ["persistentvolumes", "volumesnapshotcontents", "volumesnapshotclasses"];

pub struct Disturbance {
    random: Random,
    /// The sync acts after this many requests for single objects.
    pub sync_after: Option<usize>,
    errors_left: usize,
    /// The paths whose last patch has met a conflict.
    conflicted: BTreeSet<String>,
    /// The request with this number fails.
    pub failing_request: Option<usize>,
    pub requests: usize,
    pub has_failed: bool,
    pub story: String,
}

pub fn error(code: u16, reason: &str) -> Effect {
    Effect::Status { code, reason: reason.into(), message: reason.into(), retry_after_s: None }
}

/// Whether the request belongs to the search for deleted objects.
pub fn is_search(request: &Request) -> bool {
    request.target.contains("resourceVersion")
}

impl Disturbance {
    pub fn new(setup: Setup, mut random: Random, is_rescuing: bool) -> Disturbance {
        let syncs = setup.has_sync && is_rescuing && random.below(2) == 0;
        Disturbance {
            sync_after: syncs.then(|| random.below(80)),
            errors_left: if setup.faults == Faults::Errors { random.below(3) } else { 0 },
            random,
            conflicted: BTreeSet::new(),
            failing_request: None,
            requests: 0,
            has_failed: false,
            story: String::new(),
        }
    }

    pub fn before_request(&mut self, world: &mut World, server: &mut ApiServer, request: &Request) {
        // A search sends hundreds of lists, which would get nearly all disturbances.
        let is_search = is_search(request);
        match &mut self.sync_after {
            Some(0) => self.sync(world, server, request),
            Some(left) if !is_search => *left -= 1,
            _ => {}
        }
        let path = request.path();
        if world.sync.is_some() && !is_search && self.random.below(60) == 0 && world.heal(server) {
            world.check.has_synced = true;
            self.story += &format!("(the sync heals before {:?} {path})\n", request.method);
        }
        let is_failing = self.failing_request == Some(self.requests);
        self.requests += 1;
        let effect = if is_failing {
            self.has_failed = true;
            self.story += &format!("({:?} {path} fails)\n", request.method);
            error(500, "InternalError")
        } else if world.forbidden_resource.is_some_and(|resource| path.ends_with(resource))
            || world.is_tenant && path.split('/').any(|it| ADMINISTRATORS_ONLY.contains(&it))
        {
            error(403, "Forbidden")
        } else if world.setup.faults == Faults::Conflicts && request.method == Method::Patch {
            if self.conflicted.remove(path) || request.target.contains("dryRun") {
                return;
            }
            self.conflicted.insert(path.into());
            Effect::ChangeBefore
        } else if 0 < self.errors_left && self.random.below(if is_search { 300 } else { 30 }) == 0 {
            self.errors_left -= 1;
            self.has_failed = true;
            let effects = [error(500, "InternalError"), Effect::CutBefore, Effect::CutAfter];
            let effect = self.random.pick(&effects).unwrap().clone();
            self.story += &format!("({:?} {path}: {effect:?})\n", request.method);
            effect
        } else {
            return;
        };
        server.faults.push(FaultRule::new("", effect).times(1));
    }

    fn sync(&mut self, world: &mut World, server: &mut ApiServer, request: &Request) {
        self.sync_after = None;
        world.check.has_synced = true;
        let verb = if world.application().get(server, "db").is_some() {
            world.prune(server);
            "prunes"
        } else {
            world.apply_again(server);
            "applies"
        };
        world.settle(server);
        self.story += &format!("(the sync {verb} before {:?} {})\n", request.method, request.path());
    }
}
