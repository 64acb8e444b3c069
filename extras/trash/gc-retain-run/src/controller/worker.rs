//! Reads a volume and what else `gc_retain` asks for, and sends the patch that it has decided.

use std::sync::Arc;
use std::time::{Duration, Instant};

use gc_api::{ObjectExt, Propagation, Reply, Request, Target, parse_object};
use gc_client::{ApiResource, Error, ListQuery};
use gc_controllers::{observe_write, send_merge_patch};
use gc_core::Reason;
use gc_graph::Uid;
use gc_retain::{ClaimState, Disks, Reading, Sharing, Step, Surroundings, next_step};
use gc_threads::lock;
use gc_volumes::{Change, Reclaim, Volume};
use log::{Level, log};
use serde_json::Value;

use super::report::log_change;
use super::{RetentionController, core_resource};

/// A volume gets a warning after this many failures in a row. Single conflicts are normal.
const WARN_AFTER_FAILURES: u32 = 5;
const DISCOVERY_WAIT: Duration = Duration::from_millis(200);

impl RetentionController {
    pub(crate) fn work(&self) {
        self.context.run_worker(&self.queue, |item| match self.attempt(&item) {
            Ok(None) => item.finish_ok(),
            Ok(Some(wait)) => {
                item.finish_ok_and_requeue_after(wait);
            }
            Err(cause) => {
                let is_lasting = WARN_AFTER_FAILURES <= item.num_requeues();
                let message = format!("cannot be processed; will retry: {cause}");
                if is_lasting {
                    self.reported.status().report(&item, &message);
                }
                let level =
                    if item.num_requeues() == WARN_AFTER_FAILURES { Level::Warn } else { Level::Debug };
                log!(level, "persistentvolume {} {message}", *item);
                item.retry();
            }
        });
    }

    /// Returns when to look again. After a patch, the watch brings the volume back.
    fn attempt(&self, name: &str) -> Result<Option<Duration>, String> {
        if lock(&self.kinds).is_none() {
            return Ok(Some(DISCOVERY_WAIT));
        }
        let read = || self.context.client.read_response(&self.volumes, "", name, "application/json");
        let response = match self.context.metrics.measure("GET", read) {
            Err(Error::Status(status)) if status.proves_absent(&self.volumes, name) => {
                self.forget(name);
                return Ok(None);
            }
            response => response.map_err(|error| error.to_string())?,
        };
        let object = parse_object(&response.body).map_err(|error| error.to_string())?;
        require_name(&object, name)?;
        let server_time_s =
            response.server_time_ms().ok_or("the API server has sent no Date header")? / 1_000;
        let volume = Volume::new(&object);
        let waited = lock(&self.tracker).observe(&volume, self.start.elapsed());
        self.probe(&volume);
        let mut reading = Reading::new(volume, server_time_s, waited);
        reading.pending_claim = self.pending_claim_of(name);
        self.take_steps(reading)
    }

    fn take_steps(&self, mut reading: Reading<'_>) -> Result<Option<Duration>, String> {
        let volume = reading.volume;
        let wait = loop {
            match next_step(&self.settings, &reading) {
                Step::ReadClaim => reading.claim = Some(self.read_claim(&volume)?),
                Step::ReadClass => reading.class = Some(self.read_class(&volume)?),
                Step::ListVolumes => reading.sharing = Some(self.sharing(&volume)?),
                Step::Report(problem, wait) => {
                    self.report(&volume, &problem);
                    return Ok(Some(wait));
                }
                Step::Patch(change) if !self.context.is_stopping() => {
                    self.change(&volume, change)?;
                    break None;
                }
                Step::Wait(wait) => break Some(wait),
                _ => break None,
            }
        };
        self.reported.status().clear(volume.name);
        Ok(wait)
    }

    fn pending_claim_of(&self, volume: &str) -> Option<(String, String)> {
        let pending = lock(&self.pending_claims);
        pending.iter().find(|(_, named)| *named == volume).map(|(claim, _)| claim.clone())
    }

    fn read_claim(&self, volume: &Volume<'_>) -> Result<ClaimState, String> {
        let Some(reference) = volume.claim else { return Ok(ClaimState::Absent) };
        let client = &self.context.client;
        let claim = match client.read_object(&self.claims, reference.namespace, reference.name) {
            Err(Error::Status(status)) if status.proves_absent(&self.claims, reference.name) => {
                return Ok(ClaimState::Absent);
            }
            read => read.map_err(|error| error.to_string())?,
        };
        require_name(&claim, reference.name)?;
        let namespaces = core_resource("namespaces", "Namespace", false);
        let namespace = client.read_object(&namespaces, "", reference.namespace).unwrap_or_default();
        let owner = |owner: &Value| self.read_owner(reference.namespace, owner);
        let around = Surroundings { exemptions: &self.exemptions, namespace: &namespace, owner: &owner };
        Ok(ClaimState::of(&claim, volume, &around))
    }

    fn read_owner(&self, namespace: &str, reference: &Value) -> Option<Value> {
        let api_version = reference["apiVersion"].as_str()?;
        let resource =
            lock(&self.kinds).as_ref()?.resolve(api_version, reference["kind"].as_str()?).cloned()?;
        let namespace = if resource.namespaced { namespace } else { "" };
        self.list_one(&resource, namespace, reference["name"].as_str()?).ok()?
    }

    fn read_class(&self, volume: &Volume<'_>) -> Result<Value, String> {
        let class =
            self.list_one(&self.classes, "", volume.class_name()).map_err(|error| error.to_string())?;
        Ok(class.unwrap_or_default())
    }

    /// Reads an object with a list, because the trash's role has the verb `get` for only a few kinds.
    fn list_one(&self, resource: &ApiResource, namespace: &str, name: &str) -> Result<Option<Value>, Error> {
        let query = ListQuery { namespace, name, ..ListQuery::default() };
        let mut objects = Vec::new();
        self.context.client.list_selected(resource, query, &mut |object| objects.push(object))?;
        Ok(objects.into_iter().find(|object| object.name() == name))
    }

    fn sharing(&self, volume: &Volume<'_>) -> Result<Sharing, String> {
        // Only workers take this lock, and the other one can use the list that it waits for.
        let mut disks = lock(&self.disks);
        if !disks.is_valid_for(volume, self.start.elapsed()) {
            let mut listed = Disks::new(self.start.elapsed());
            let mut add = |other: Value| listed.add(&Volume::new(&other));
            self.context
                .client
                .list_objects(&self.volumes, "", &mut add)
                .map_err(|error| error.to_string())?;
            *disks = listed;
        }
        Ok(disks.sharing(volume))
    }

    fn change(&self, volume: &Volume<'_>, change: Change<'_>) -> Result<(), String> {
        let verb = match self.send(volume, change) {
            Reply::Object(_) | Reply::Deleted => "patched",
            Reply::DryRun => "would patch",
            Reply::Refused(cause) | Reply::Failed(cause) => return Err(cause),
            other => return Err(format!("{other:?}")),
        };
        log_change(verb, volume, change);
        Ok(())
    }

    /// The patch names the UID and the resourceVersion, so a person's change since the read wins.
    fn send(&self, volume: &Volume<'_>, change: Change<'_>) -> Reply {
        let context = &*self.context;
        let began = Instant::now();
        let target = Target {
            resource: Arc::clone(&self.volumes),
            namespace: String::new(),
            name: volume.name.into(),
        };
        let frees = change == Change::Release && volume.policy == Reclaim::Delete;
        let send = |audit_id: &str| {
            let answer = send_merge_patch(
                context.writer.as_ref(),
                &target,
                &volume.patch(change).to_string(),
                audit_id,
            );
            match answer.reply {
                Reply::DryRun => _ = context.metrics.dry_run_writes.inc(),
                _ => context.metrics.request("PATCH", answer.code, began.elapsed()),
            }
            let is_freed = frees && matches!(answer.reply, Reply::Object(_));
            self.reported.freed_volumes.inc_by(is_freed.into());
            (if is_freed { Reply::Deleted } else { answer.reply }, answer.end)
        };
        if !frees {
            return send("").0;
        }
        // The provisioner deletes the volume because of this patch, so the journal has it as the deletion.
        let deletion = Request::Delete {
            target: target.clone(),
            uid: Uid::new(volume.uid),
            resource_version: volume.version().into(),
            policy: Propagation::Background,
        };
        observe_write(context, &deletion, Some(Reason::Expired), send).0
    }
}

/// The JSON page of a proxy must not count as a claim that uses no volume, nor as a volume without marks.
fn require_name(object: &Value, name: &str) -> Result<(), String> {
    if object.name() == name { Ok(()) } else { Err(format!("the response is not the object {name}")) }
}
