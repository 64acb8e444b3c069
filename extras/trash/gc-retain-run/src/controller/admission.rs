//! Checks that the admission policy stops the release of marked volumes. Without it, no volume is kept.

use std::time::{Duration, Instant};

use gc_client::Error;
use gc_threads::lock;
use gc_volumes::{Reclaim, Volume, is_denied_by_trash};
use log::{info, warn};

use super::RetentionController;

const PROBE_INTERVAL: Duration = Duration::from_secs(60);
/// A policy that was just installed takes some seconds to be in force.
const FAILED_PROBE_INTERVAL: Duration = Duration::from_secs(5);

/// When the next check is due.
#[derive(Debug, Default)]
pub(crate) struct ProbeSchedule {
    /// `None` before the first check.
    next: Option<Instant>,
}

impl ProbeSchedule {
    fn is_due(&self) -> bool {
        self.next.is_none_or(|next| next <= Instant::now())
    }
}

impl RetentionController {
    /// Queues a marked volume if a check is due. Without one, there is nothing to keep.
    pub(crate) fn schedule_probe(&self, is_leader: bool) {
        let marked = lock(&self.tracker).marked().next().map(String::from);
        match marked.filter(|_| is_leader && self.needs_policy()) {
            // A volume that waits for a retry keeps its back-off.
            Some(name) if lock(&self.probes).is_due() && self.queue.num_requeues(&name) == 0 => {
                self.queue.add(name);
            }
            Some(_) => {}
            None => _ = self.reported.status().set_not_kept(None),
        }
    }

    /// Checks with a volume that was just read, if a check is due.
    pub(crate) fn probe(&self, volume: &Volume<'_>) {
        let is_selected = volume.mark().stops_release() && volume.policy == Reclaim::Delete;
        if !is_selected || !self.needs_policy() || !lock(&self.probes).is_due() {
            return;
        }
        let patch = volume.release_probe().to_string();
        let send =
            || self.context.client.check_status_patch(&self.volumes, "", volume.name, patch.as_bytes());
        let not_kept = match send() {
            Err(Error::Status(status)) if is_denied_by_trash(&status.message) => None,
            // The volume has changed, and its event brings it back.
            Err(Error::Status(status)) if matches!(status.code, 404 | 409) => return,
            Err(error) => Some(format!("volumes may not be kept: the admission policy cannot be checked: {error}")),
            Ok(()) => Some(
                "volumes are not kept: no admission policy stops their release; apply deploy/trash.yaml, which needs \
                 Kubernetes 1.30"
                    .to_owned(),
            ),
        };
        let interval = if not_kept.is_some() { FAILED_PROBE_INTERVAL } else { PROBE_INTERVAL };
        lock(&self.probes).next = Some(Instant::now() + interval);
        let is_news = self.reported.status().set_not_kept(not_kept.clone());
        match not_kept {
            Some(reason) if is_news => warn!("{reason}"),
            None if is_news => info!("volumes are kept: the admission policy stops their release"),
            _ => {}
        }
    }

    fn needs_policy(&self) -> bool {
        !self.context.is_dry_run() && !self.settings.period.is_zero()
    }
}
