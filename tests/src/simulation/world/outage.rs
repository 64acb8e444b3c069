//! Plays an [`Outage`] with a collector that has the default flags.

use gc_api::Propagation;
use gc_client::ReflectorOptions;
use serde_json::json;

use super::{REST_WITHIN, World};
use crate::sim::Request;
use crate::simulation::collector::Setup;
use crate::simulation::kinds::{KINDS, Kind};
use crate::simulation::link::Replica;
use crate::simulation::outages::{Cost, Gateway, Outage};
use crate::simulation::truth::{Check, Object, Violation};
use crate::simulation::{liveness, users};

const CONCURRENT_SYNCS: usize = 20;

impl World<'_> {
    pub(in crate::simulation) fn play_outage(mut self, outage: &Outage) -> Result<Cost, Violation> {
        self.setup = Setup {
            concurrent_syncs: CONCURRENT_SYNCS,
            workers: gc_workers::jobs(CONCURRENT_SYNCS).collect(),
            reflector: ReflectorOptions::default(),
            ignored: liveness::ignored(false, true),
            core: gc_core::Options::default(),
            has_jobs: false,
            record_capacity: 1_000,
            ..self.setup
        };
        self.leaders = None;
        self.link.fault_permille = 0;
        self.link.replicas = vec![Replica::default()];
        self.link.has_priority_levels = true;
        let owners = self.create_owners(outage)?;
        self.start_if_dead();
        self.settle()?;

        let began_at = self.link.now;
        self.link.gateway = Some(Gateway::new(*outage, self.seed, began_at));
        for owner in &owners {
            users::delete_with(&mut self.link, owner, outage.policy.as_str())?;
        }
        let kept = if outage.policy == Propagation::Orphan { outage.owners * outage.dependents } else { 0 };
        while kept < self.link.truth.objects.len() {
            if began_at + REST_WITHIN < self.link.now {
                return Check::NoRest.fail(self.describe_unfinished_work());
            }
            self.any_move()?;
        }
        let cost = self.link.gateway.take().map(|gateway| gateway.cost(self.link.now));
        self.settle()?;
        Ok(cost.unwrap_or_default())
    }

    /// Creates ReplicaSets that own ConfigMaps.
    fn create_owners(&mut self, outage: &Outage) -> Result<Vec<Object>, Violation> {
        let [config_map, _, replica_set, ..] = &KINDS;
        let mut owners = Vec::new();
        for number in 0..outage.owners {
            let namespace = format!("team-{}", number % outage.namespaces);
            self.link.ask(Request::post("/api/v1/namespaces", &json!({"metadata": {"name": namespace}})))?;
            let mut create = |kind: &Kind, metadata| {
                let body = json!({"apiVersion": kind.preferred(), "kind": kind.kind, "metadata": metadata});
                self.link.ask(Request::post(&kind.path(&namespace, ""), &body))?;
                Ok(self.link.truth.past.last().cloned())
            };
            let Some(owner) = create(replica_set, json!({"name": format!("owner-{number}")}))? else {
                continue;
            };
            let mut reference = users::reference_to(&owner);
            reference["blockOwnerDeletion"] = true.into();
            for dependent in 0..outage.dependents {
                let name = format!("dependent-{number}-{dependent}");
                create(config_map, json!({"name": name, "ownerReferences": [reference]}))?;
            }
            owners.push(owner);
        }
        Ok(owners)
    }
}
