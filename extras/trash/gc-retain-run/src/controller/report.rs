//! Tells people what has happened to a volume: in the log, in Events and in `/status`.

use gc_graph::{Coordinate, Uid};
use gc_volumes::{Change, Problem, RETAIN_WARNING, REUSE_WARNING, Volume};
use log::{debug, info, warn};

use super::RetentionController;

/// The source of the Events.
const COMPONENT: &str = "gc-daemon-trash";

impl RetentionController {
    /// Reports a problem that lasts. Only the Event is repeated, because Events expire.
    pub(crate) fn report(&self, volume: &Volume<'_>, problem: &Problem) {
        let message = message(volume, problem);
        if self.reported.status().report(volume.name, &message) {
            warn!("{}: {message}", subject(volume));
        }
        self.post_events(volume, problem, &message);
    }

    /// Reports the problem of a volume that is gone.
    pub(crate) fn report_once(&self, volume: &Volume<'_>, problem: &Problem) {
        let message = message(volume, problem);
        warn!("{}: {message}", subject(volume));
        self.post_events(volume, problem, &message);
    }

    fn post_events(&self, volume: &Volume<'_>, problem: &Problem, message: &str) {
        let recorder = &self.context.recorder;
        let object = coordinate("PersistentVolume", "", volume.name, volume.uid);
        recorder.warning(COMPONENT, object, problem.reason(), message);
        // The owner of the claim may not be allowed to look at volumes. `kubectl describe` needs the UID.
        if let Problem::WaitingClaim { namespace, name } = problem
            && let Ok(claim) = self.context.client.read(&self.claims, namespace, name)
        {
            let object = coordinate("PersistentVolumeClaim", namespace, name, &claim.uid);
            let message = format!(
                "persistentvolume/{} is in the trash, so this claim cannot get it; to see what to do, run: kubectl gc \
                 why pvc/{name} -n {namespace}",
                volume.name
            );
            recorder.warning(COMPONENT, object, problem.reason(), &message);
        }
    }
}

/// Logs a patch. `verb` says whether it was sent.
pub(crate) fn log_change(verb: &str, volume: &Volume<'_>, change: Change<'_>) {
    let subject = format!("{verb} {}", subject(volume));
    match change {
        Change::Mark { .. } => info!("{subject}: it is marked, so that it outlives the claim"),
        Change::Unmark if volume.mark().stops_release() => {
            warn!(
                "{subject}: it is no longer marked, because the flags exclude it; its disk now goes with the claim"
            );
        }
        Change::Unmark | Change::UnmarkWithoutEvidence => info!("{subject}: it is no longer marked"),
        Change::Keep(record) => {
            let until = record.countdown.map(|countdown| countdown.until()).unwrap_or_default();
            let loss = volume.driver_object().and_then(|object| object.loss(None));
            let caveat = loss.map(|loss| format!(", but {loss}")).unwrap_or_default();
            info!("{subject}: the claim is gone; kept until {until}{caveat}");
        }
        Change::Release if !volume.policy.destroys_data() => {
            info!("{subject}: it leaves the trash, because somebody has set the policy Retain");
        }
        Change::Release => info!("{subject}: it leaves the trash, and Kubernetes destroys its data"),
        Change::PutBack(_) => info!("{subject} back to the policy Delete: --keep-volumes-for is 0"),
        _ => debug!("{subject}: only labels or annotations"),
    }
}

fn message(volume: &Volume<'_>, problem: &Problem) -> String {
    let mut parts = vec![problem.describe(volume)];
    if *problem == Problem::NoEvidence && volume.is_exposed_despite_retain() {
        parts.push(RETAIN_WARNING.into());
    }
    for advice in problem.advice(volume) {
        let is_risky = advice.destroys_data() && volume.may_be_used_again();
        let warning = if is_risky { format!(" ({REUSE_WARNING})") } else { String::new() };
        parts.push(format!("{}{warning}: {}", advice.purpose(), advice.command(&[volume.name])));
    }
    parts.join("; ")
}

fn subject(volume: &Volume<'_>) -> String {
    let claim = volume.claim.map(|claim| format!(" of the claim {claim}")).unwrap_or_default();
    format!("persistentvolume {}{claim}", volume.name)
}

fn coordinate(kind: &str, namespace: &str, name: &str, uid: &str) -> Coordinate {
    Coordinate {
        api_version: "v1".into(),
        kind: kind.into(),
        namespace: namespace.into(),
        name: name.into(),
        uid: Uid::new(uid),
    }
}
