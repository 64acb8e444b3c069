//! Reads a volume and its claim, and sends the patch that `gc_retain` has decided.

use std::sync::Arc;
use std::time::{Duration, Instant};

use gc_client::Error;
use gc_core::journal::Reason;
use gc_core::{Propagation, Reply, Request, Target};
use gc_graph::Uid;
use gc_retain::{Change, Claim, Decision, Look, Surroundings, decide, needs_claim};
use gc_threads::lock;
use log::{Level, debug, info, log};
use serde_json::Value;

use super::{RetentionController, core_resource};
use crate::send::send_merge_patch;

/// A volume gets a warning after this many failures in a row. Single conflicts are normal.
const WARN_AFTER_FAILURES: u32 = 5;
const DISCOVERY_WAIT: Duration = Duration::from_millis(200);

impl RetentionController {
    pub(super) fn work(&self) {
        self.context.run_worker(&self.queue, |item| match self.attempt(&item) {
            Ok(None) => item.finish_ok(),
            Ok(Some(wait)) => {
                self.queue.forget(&*item);
                item.requeue_after(wait);
            }
            Err(cause) => {
                let level =
                    if item.num_requeues() == WARN_AFTER_FAILURES { Level::Warn } else { Level::Debug };
                log!(level, "persistentvolume {} cannot be processed; will retry: {cause}", *item);
                item.retry();
            }
        });
    }

    /// Returns when to look again. After a patch, the watch brings the volume back.
    fn attempt(&self, name: &str) -> Result<Option<Duration>, String> {
        if lock(&self.kinds).is_none() {
            return Ok(Some(DISCOVERY_WAIT));
        }
        let path = self.volumes.path("", name);
        let read =
            || self.context.client.send_without_waiting(&gc_client::Request::get(&path, "application/json"));
        let response = match self.context.metrics.measure("GET", read) {
            Err(Error::Status(status)) if status.proves_absent(&self.volumes, name) => {
                lock(&self.timers).forget(name);
                return Ok(None);
            }
            response => response.map_err(|error| error.to_string())?,
        };
        let volume: Value = serde_json::from_slice(&response.body).map_err(|error| error.to_string())?;
        let server_time_s =
            response.server_time_ms().ok_or("the API server has sent no Date header")? / 1_000;
        let waited = lock(&self.timers).observe(&volume, self.start.elapsed());
        let claim =
            if needs_claim(&self.settings, &volume) { self.read_claim(&volume) } else { Claim::Unknown };
        match decide(&self.settings, &Look { volume: &volume, claim, server_time_s, waited }) {
            Decision::Wait(wait) => Ok(Some(wait)),
            Decision::Patch(change, patch) if !self.context.is_stopping() => {
                let reply = self.send(name, change, &patch);
                report(name, &volume, change, reply).map(|()| None)
            }
            Decision::Patch(..) | Decision::Leave => Ok(None),
        }
    }

    fn read_claim(&self, volume: &Value) -> Claim {
        let ([namespace, name], client) = (claim_of(volume), &self.context.client);
        let claims = core_resource("persistentvolumeclaims", "PersistentVolumeClaim", true);
        let claim = match client.read_object(&claims, namespace, name) {
            Ok(claim) => claim,
            Err(Error::Status(status)) if status.proves_absent(&claims, name) => return Claim::Absent,
            Err(_) => return Claim::Unknown,
        };
        let owner = |reference: &Value| {
            let [api_version, kind, name] =
                ["apiVersion", "kind", "name"].map(|field| text(&reference[field]));
            let resource = lock(&self.kinds).as_ref()?.resolve(api_version, kind).cloned()?;
            client.read_object(&resource, if resource.namespaced { namespace } else { "" }, name).ok()
        };
        let namespace = client
            .read_object(&core_resource("namespaces", "Namespace", false), "", namespace)
            .unwrap_or_default();
        Claim::of(
            &claim,
            volume,
            &Surroundings { exemptions: &self.exemptions, namespace: &namespace, owner: &owner },
        )
    }

    fn send(&self, name: &str, change: Change, patch: &Value) -> Reply {
        let (context, began) = (&*self.context, Instant::now());
        let target =
            Target { resource: Arc::clone(&self.volumes), namespace: String::new(), name: name.into() };
        let send = |audit_id: &str| {
            let answer = send_merge_patch(context, &target, &patch.to_string(), audit_id);
            match answer.reply {
                Reply::DryRun => _ = context.metrics.dry_run_writes.inc(),
                _ => context.metrics.request("PATCH", answer.code, began.elapsed()),
            }
            let is_freed = change == Change::Free && matches!(answer.reply, Reply::Object(_));
            context.metrics.trash.freed_volumes.inc_by(is_freed.into());
            (if is_freed { Reply::Deleted } else { answer.reply }, answer.end)
        };
        if change != Change::Free {
            return send("").0;
        }
        // The provisioner deletes the volume because of this patch, so the journal has it as the deletion.
        let (uid, version) =
            (Uid::new(text(&patch["metadata"]["uid"])), text(&patch["metadata"]["resourceVersion"]));
        let deletion = Request::Delete {
            target: target.clone(),
            uid,
            resource_version: version.into(),
            policy: Propagation::Background,
        };
        context.journal.record(&deletion, Reason::Expired, send).0
    }
}

fn report(name: &str, volume: &Value, change: Change, reply: Reply) -> Result<(), String> {
    let verb = match reply {
        Reply::Object(_) | Reply::Deleted => "patched",
        Reply::DryRun => "would patch",
        Reply::Refused(cause) | Reply::Failed(cause) => return Err(cause),
        other => return Err(format!("{other:?}")),
    };
    let subject = format!("{verb} persistentvolume {name} of the claim {}", claim_of(volume).join("/"));
    match change {
        Change::Retain => info!("{subject} to the policy Retain, so that it outlives the claim"),
        Change::Begin(countdown) => info!("{subject}: the claim is gone; kept until {}", countdown.until()),
        Change::Yield => info!("{subject}: somebody has put the policy Delete back, so it is not kept"),
        Change::PutBack => info!("{subject} back to the policy Delete: --keep-volumes-for is 0"),
        Change::Free => info!("{subject} back to the policy Delete, which destroys it: its time is over"),
        Change::Annotate => debug!("{subject}: only annotations"),
    }
    Ok(())
}

fn claim_of(volume: &Value) -> [&str; 2] {
    ["namespace", "name"].map(|field| text(&volume["spec"]["claimRef"][field]))
}

fn text(value: &Value) -> &str {
    value.as_str().unwrap_or_default()
}
