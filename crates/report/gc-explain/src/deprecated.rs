//! Released items that nothing here uses.
#![allow(deprecated, reason = "one deprecated type contains the other")]

use crate::{FoundBy, Health, KnownFinalizer, ObjectHistory, age};

/// A controller counts as working on a terminating object if it has changed the object within this many seconds.
const RECENT_S: i64 = 10 * 60;
/// A Lease that was not renewed for this long counts as expired. Leases last only seconds; the margin allows
/// for clock skew.
const LEASE_EXPIRED_S: i64 = 5 * 60;

/// Who holds a controller's leader election Lease, and when the holder last renewed it.
#[derive(Clone, Debug, PartialEq, Eq)]
#[deprecated = "gc_why::diagnose judges controllers, from more evidence"]
pub struct LeaseStatus {
    /// `NAMESPACE/NAME`.
    pub name: String,
    /// The identity of the holder. Empty if the last holder has released the Lease.
    pub holder: String,
    /// When the Lease was last renewed, in seconds since the Unix epoch.
    pub renewed_s: Option<i64>,
}

/// What is known about the controllers of a cluster.
#[derive(Clone, Debug, Default)]
#[deprecated = "gc_why::diagnose judges controllers, from more evidence"]
pub struct ControllerEvidence {
    /// The current time, in seconds since the Unix epoch.
    pub now_s: i64,
    /// All Leases in the cluster, or at least those that [`FoundBy::Leases`] names.
    pub leases: Vec<LeaseStatus>,
    /// All pods in the cluster, as `NAMESPACE/NAME`. `None` if they could not be listed.
    pub pods: Option<Vec<String>>,
}

impl ControllerEvidence {
    /// The health of the controller that has to remove a finalizer from an object.
    pub fn health(&self, finalizer: &str, object: &ObjectHistory) -> Health {
        let writer = object.writers.iter().find(|writer| writer.finalizers.iter().any(|it| it == finalizer));
        let last_write = writer.and_then(|writer| {
            let writes = object.writers.iter().filter(|it| it.name == writer.name);
            writes.filter_map(|it| it.written_s).max()
        });
        if let (Some(writer), Some(written), Some(deleted)) = (writer, last_write, object.deleted_s)
            && deleted < written
            && self.now_s - written < RECENT_S
        {
            let ago = age(self.now_s - written);
            return Health::Working(format!("{} changed the object {ago} ago", writer.name));
        }
        match KnownFinalizer::find(finalizer).map(|known| known.found_by) {
            Some(FoundBy::ApiServer) => Health::Running("the API server answers".into()),
            Some(FoundBy::Leases(names)) => self.holder(names),
            Some(FoundBy::Pods(words)) => self.pod(words),
            Some(FoundBy::Nothing) | None => Health::Unknown(match writer {
                Some(writer) => format!("{} has added the finalizer", writer.name),
                None => "nothing shows who has added the finalizer".into(),
            }),
        }
    }

    fn holder(&self, names: &str) -> Health {
        let belongs = |lease: &&LeaseStatus| names.split(',').any(|name| name == lease.name);
        let found: Vec<Health> = self.leases.iter().filter(belongs).map(|it| self.holder_of(it)).collect();
        let is_running = |it: &Health| matches!(it, Health::Running(_));
        // If only some of the Leases are held, the health is unknown, because the holder may not run this controller.
        // For example, kube-controller-manager still holds its Lease after gc-daemon has replaced its garbage
        // collector.
        if found.iter().any(is_running) && !found.iter().all(is_running) {
            let evidence: Vec<&str> = found.iter().map(Health::evidence).collect();
            return Health::Unknown(evidence.join(", but "));
        }
        let missing = || Health::Unknown(format!("no Lease {} was found", names.replace(',', " or ")));
        self.newest(belongs).map_or_else(missing, |lease| self.holder_of(lease))
    }

    fn pod(&self, words: &str) -> Health {
        let belongs = |name: &str| {
            let name = name.rsplit('/').next().unwrap_or_default();
            words.split(',').any(|word| format!("-{name}-").contains(&format!("-{word}-")))
        };
        let lease = self.newest(|lease| belongs(&lease.name)).map(|lease| self.holder_of(lease));
        if let Some(pod) = self.pods.iter().flatten().find(|pod| belongs(pod)) {
            return match lease {
                // A pod that does not renew its Lease may be in a crash loop, so the pod alone does not show that the
                // controller is running.
                Some(Health::Stopped(evidence)) => {
                    Health::Unknown(format!("there is a pod {pod}, but {evidence}"))
                }
                _ => Health::Running(format!("there is a pod {pod}")),
            };
        }
        // Without a pod, the Lease decides: an uninstalled controller leaves an expired Lease, and a controller outside
        // the cluster keeps renewing its Lease.
        match lease {
            Some(Health::Stopped(evidence)) if self.pods.is_some() => {
                Health::Stopped(format!("it has no pod, and {evidence}"))
            }
            Some(Health::Running(evidence)) => Health::Running(evidence),
            _ if self.pods.is_none() => Health::Unknown("the pods cannot be listed".into()),
            _ => Health::Missing(format!("no pod or Lease has {} in its name", words.replace(',', " or "))),
        }
    }

    /// The most recently renewed Lease for which `belongs` is true. Leases that are held take precedence. Otherwise,
    /// anybody could make a controller seem dead by creating a Lease with the same name in another namespace.
    fn newest(&self, belongs: impl Fn(&&LeaseStatus) -> bool) -> Option<&LeaseStatus> {
        let is_held = |lease: &LeaseStatus| matches!(self.holder_of(lease), Health::Running(_));
        self.leases.iter().filter(belongs).max_by_key(|lease| (is_held(lease), lease.renewed_s))
    }

    fn holder_of(&self, lease: &LeaseStatus) -> Health {
        let LeaseStatus { name, holder, .. } = lease;
        if holder.is_empty() {
            return Health::Stopped(format!("nobody holds the Lease {name}"));
        }
        match lease.renewed_s.map(|renewed_s| self.now_s - renewed_s) {
            Some(age_s) if age_s < LEASE_EXPIRED_S => {
                Health::Running(format!("{holder} holds the Lease {name}"))
            }
            Some(age_s) => Health::Stopped(format!("the Lease {name} was last renewed {} ago", age(age_s))),
            None => Health::Unknown(format!("the Lease {name} has no renewal time")),
        }
    }
}
