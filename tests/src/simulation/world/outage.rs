//! Plays [`Outage`]s with a collector that has the default flags.

use std::time::Duration;

use gc_api::Propagation;
use gc_client::ReflectorOptions;
use serde_json::{Value, json};

use super::{REST_WITHIN, World};
use crate::sim::Request;
use crate::simulation::collector::Setup;
use crate::simulation::kinds::{KINDS, Kind};
use crate::simulation::link::Replica;
use crate::simulation::outages::{Cause, Cost, Gateway, Outage, name_prefix};
use crate::simulation::truth::{Check, Object, Violation};
use crate::simulation::{liveness, users};

const CONCURRENT_SYNCS: usize = 20;

impl World<'_> {
    /// Returns the cost of the last outage. When its deletions have ended, so do all faults.
    pub(in crate::simulation) fn play_outages(mut self, outages: &[Outage]) -> Result<Cost, Violation> {
        self.use_default_flags();
        let mut owners = Vec::new();
        for (number, outage) in outages.iter().enumerate() {
            owners.push(self.prepare(number, outage)?);
        }
        self.start_if_dead();
        self.settle()?;

        let began_at = self.link.now;
        self.link.gateway = Some(Gateway::new(outages, self.seed, began_at));
        let mut in_order: Vec<_> = outages.iter().enumerate().collect();
        in_order.sort_by_key(|(_, outage)| outage.begins_at);
        for (number, outage) in in_order {
            self.run_until(began_at + outage.begins_at)?;
            self.begin(number, outage, &owners[number])?;
        }
        let orphaning = outages.last().filter(|outage| outage.cause == Cause::Deletion(Propagation::Orphan));
        let kept = orphaning.map_or(0, |outage| outage.owners * outage.dependents);
        let prefix = name_prefix(outages.len().saturating_sub(1));
        let mut counted_at = None;
        loop {
            // Counting takes longer than a step, and most steps write nothing.
            let version = self.link.server.resource_version();
            let objects = self.link.truth.objects.values();
            if counted_at.replace(version) != Some(version)
                && objects.filter(|object| object.meta.name.starts_with(&prefix)).count() <= kept
            {
                break;
            }
            if began_at + REST_WITHIN < self.link.now {
                return Check::NoRest.fail(self.describe_unfinished_work());
            }
            self.any_move()?;
        }
        let cost = self.link.gateway.as_ref().map(|gateway| gateway.cost(self.link.now));
        self.link.gateway.iter_mut().for_each(Gateway::end_faults);
        self.settle()?;
        Ok(cost.unwrap_or_default())
    }

    fn use_default_flags(&mut self) {
        self.setup = Setup {
            seed: self.seed,
            concurrent_syncs: CONCURRENT_SYNCS,
            workers: gc_workers::jobs(CONCURRENT_SYNCS).collect(),
            reflector: ReflectorOptions::default(),
            ignored: liveness::ignored(false, true),
            core: gc_core::Options::default(),
            has_jobs: false,
            record_capacity: 1_000,
        };
        self.leaders = None;
        self.link.fault_permille = 0;
        self.link.replicas = vec![Replica::default()];
        self.link.has_priority_levels = true;
    }

    /// Makes all moves that are due before `time`.
    fn run_until(&mut self, time: Duration) -> Result<(), Violation> {
        while self.link.now < time {
            match self.moves() {
                (moves, wake) if moves.is_empty() => self.link.now = wake.map_or(time, |wake| wake.min(time)),
                _ => _ = self.any_move()?,
            }
        }
        Ok(())
    }

    /// Creates the namespaces of an outage, and what exists before it begins. Returns the owners.
    fn prepare(&mut self, number: usize, outage: &Outage) -> Result<Vec<Object>, Violation> {
        let (owner_kind, dependent_kind) = kinds(outage);
        let mut owners = Vec::new();
        for (namespace, name) in owner_names(number, outage) {
            self.link.ask(Request::post("/api/v1/namespaces", &json!({"metadata": {"name": namespace}})))?;
            let Cause::Deletion(_) = outage.cause else { continue };
            self.create(owner_kind, &namespace, &name, &[])?;
            let Some(owner) = self.link.truth.past.last().cloned() else { continue };
            let mut reference = users::reference_to(&owner);
            reference["blockOwnerDeletion"] = true.into();
            for dependent in 0..outage.dependents {
                self.create(
                    dependent_kind,
                    &namespace,
                    &format!("{name}-{dependent}"),
                    &[reference.clone()],
                )?;
            }
            owners.push(owner);
        }
        Ok(owners)
    }

    fn begin(&mut self, number: usize, outage: &Outage, owners: &[Object]) -> Result<(), Violation> {
        let references = match outage.cause {
            Cause::Deletion(policy) => {
                let delete = |owner| users::delete_with(&mut self.link, owner, policy.as_str()).map(drop);
                return owners.iter().try_for_each(delete);
            }
            Cause::AbsentOwners(count) => count,
            Cause::OneName => 1,
        };
        let (owner_kind, dependent_kind) = kinds(outage);
        for (namespace, owner) in owner_names(number, outage) {
            for dependent in (0..outage.dependents).map(|dependent| format!("{owner}-{dependent}")) {
                let reference = |index| {
                    let uid = format!("{dependent}-{index}");
                    let name = if outage.cause == Cause::OneName { &owner } else { &uid };
                    json!({"apiVersion": owner_kind.preferred(), "kind": owner_kind.kind, "name": name, "uid": uid})
                };
                self.create(
                    dependent_kind,
                    &namespace,
                    &dependent,
                    &Vec::from_iter((0..references).map(reference)),
                )?;
            }
        }
        Ok(())
    }

    fn create(
        &mut self,
        kind: &Kind,
        namespace: &str,
        name: &str,
        owners: &[Value],
    ) -> Result<(), Violation> {
        let metadata = json!({"name": name, "ownerReferences": owners});
        let body = json!({"apiVersion": kind.preferred(), "kind": kind.kind, "metadata": metadata});
        self.link.ask(Request::post(&kind.path(namespace, ""), &body)).map(drop)
    }
}

/// The kind of the owners, and that of the dependents.
fn kinds(outage: &Outage) -> (&'static Kind, &'static Kind) {
    let [config_map, secret, replica_set, ..] = &KINDS;
    if outage.has_secrets { (secret, secret) } else { (replica_set, config_map) }
}

/// The namespace and the name of each owner.
fn owner_names(number: usize, outage: &Outage) -> impl Iterator<Item = (String, String)> {
    let prefix = name_prefix(number);
    (0..outage.owners)
        .map(move |owner| (format!("{prefix}{}", owner % outage.namespaces), format!("{prefix}{owner}")))
}
