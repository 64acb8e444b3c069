//! How a restored object differs from the saved one.

use super::list;
use super::reason::Reason;
use super::remark::Remark;
use crate::decide::findings::{ObjectFinding, Prerequisite, UidPlace};
use crate::key::Key;
use crate::saved::body::Allocation;

pub(super) fn object(finding: &ObjectFinding) -> Remark {
    match finding {
        ObjectFinding::WasTerminating => Remark::routine(Reason::WasTerminating, "saved while being deleted"),
        ObjectFinding::BareNamespace => {
            Remark::note(Reason::NamespaceMissing, "not saved, so it gets no labels or annotations")
        }
        ObjectFinding::NewToken => Remark::note(Reason::NewToken, "gets a new token"),
        ObjectFinding::OldToken => Remark::note(
            Reason::OldToken,
            "can make its old token valid again; if that token was revoked on purpose, create a Secret with another \
             name instead",
        ),
        ObjectFinding::RunsAgain => Remark::note(Reason::RunsAgain, "runs again from the beginning"),
        ObjectFinding::RevisionsMissing => Remark::warning(
            Reason::RevisionsMissing,
            "may have run an earlier revision, which is unknown or cannot be brought back; new pods \
             start on the latest revision, and a paused Deployment starts none",
        ),
        ObjectFinding::Upgraded => Remark::warning(
            Reason::RevisionsMissing,
            "was in a rollout, but exists again with all pods on the latest revision",
        ),
        ObjectFinding::RolledBack => Remark::warning(
            Reason::RolledBack,
            "had no ready pod with its latest template, so it has its earlier template, as after kubectl \
             rollout undo; to try the rollout again, apply your manifest",
        ),
        ObjectFinding::RolloutResumed => Remark::warning(
            Reason::RevisionsMissing,
            "gets its saved spec, whose update strategy can move its old pods to the latest revision",
        ),
        ObjectFinding::Renumbered => {
            Remark::routine(Reason::Recreated, "a controller made it; gets its saved revision number")
        }
        ObjectFinding::FromSnapshot { note, is_confirmed } => {
            Remark::note(Reason::FromSnapshot, note).warning_if(!is_confirmed)
        }
        ObjectFinding::Reallocated(Allocation::ClusterIp) => {
            Remark::note(Reason::NewClusterIP, "the saved cluster IP is not available, and is replaced")
        }
        ObjectFinding::Reallocated(Allocation::NodePorts) => {
            Remark::warning(Reason::NewNodePorts, "a saved node port is not available; all are replaced")
        }
        ObjectFinding::NewLoadBalancer { old_address } => Remark::note(
            Reason::NewLoadBalancer,
            format!("gets a new load balancer, whose address may not be {old_address}"),
        ),
        ObjectFinding::DataDestroyed(what) => Remark::warning(
            Reason::DataDestroyed,
            format!(
                "only the object comes back; unless its clean-up was skipped, its deletion destroys {what}"
            ),
        ),
        ObjectFinding::CleanupBegun(report) => cleanup_begun(report),
        ObjectFinding::FinalizerMayErase(finalizer) => finalizer_may_erase(finalizer),
        ObjectFinding::FinalizerUnknown(finalizer) => finalizer_unknown(finalizer),
        ObjectFinding::Lacks(prerequisite, keys) => lacks(*prerequisite, &list(keys)),
        ObjectFinding::OldUid { owner, paths, place } => old_uid(owner, paths, *place),
        ObjectFinding::Continued => {
            Remark::note(Reason::Continued, "an earlier restore was interrupted, or left it incomplete")
        }
        ObjectFinding::DefaultAccount => {
            Remark::note(Reason::DefaultAccount, "a controller made it; gets the saved settings")
        }
        ObjectFinding::BareEndpoints => {
            Remark::note(Reason::Recreated, "a controller made it; gets the saved annotations")
        }
        ObjectFinding::SavedWithoutManagers => Remark::note(
            Reason::FieldsUnowned,
            "saved without field managers; if you use Helm 4 or server-side apply, apply once without changes, or the \
             next apply cannot remove or rename anything",
        ),
        ObjectFinding::ManagersReturned => Remark::note(
            Reason::Continued,
            "this plugin has created it, and gives its fields back to their managers",
        ),
        ObjectFinding::ManagersRefused { error, expects_apply } => {
            let message = format!("a server-side apply will need --force-conflicts: {}", error.message);
            Remark::note(Reason::FieldsKept, message).warning_if(*expects_apply)
        }
        ObjectFinding::Changed(fields) => Remark::warning(
            Reason::Changed,
            format!("created, but the cluster has changed or dropped {}", list(fields)),
        ),
        ObjectFinding::Differs { fields, is_expected } => {
            let message =
                format!("differs from the saved object in {}, and is not overwritten", list(fields));
            Remark::note(Reason::Differs, message).warning_if(!is_expected)
        }
        ObjectFinding::Amended { fields, is_created } => {
            let verb = if *is_created { "added or updated" } else { "added" };
            Remark::routine(Reason::Amended, format!("the cluster has {verb} {}", list(fields)))
        }
    }
}

fn cleanup_begun(report: &str) -> Remark {
    let message = format!(
        "its operator reported {report:?} after the deletion began, and may have deleted data; a restore does not take \
         that back, whatever the restored status says; check the data"
    );
    Remark::warning(Reason::FinalizerUnknown, message)
}

fn finalizer_may_erase(finalizer: &str) -> Remark {
    let message = format!(
        "its finalizer {finalizer} may have erased data while the disks were mounted, or outside the cluster; check \
         the data"
    );
    Remark::warning(Reason::FinalizerUnknown, message)
}

fn finalizer_unknown(finalizer: &str) -> Remark {
    let message = format!(
        "only the object comes back, not what its finalizer {finalizer} may remove outside the cluster; check that it \
         works"
    );
    Remark::note(Reason::FinalizerUnknown, message)
}

fn lacks(prerequisite: Prerequisite, names: &str) -> Remark {
    match prerequisite {
        Prerequisite::Unsaved => Remark::warning(
            Reason::NeedsMissing,
            format!("needs what is neither saved nor in the cluster: {names}"),
        ),
        Prerequisite::Unselected => {
            Remark::warning(Reason::NeedsMissing, format!("needs what is saved, but not selected: {names}"))
        }
        Prerequisite::PullSecret => Remark::note(
            Reason::PullSecretMissing,
            format!("pulls its images without {names}, which the cluster lacks"),
        ),
        Prerequisite::HelmRecord => Remark::warning(
            Reason::ReleaseMissing,
            format!("Helm does not know the release without {names}; restore it too"),
        ),
        Prerequisite::Claim => Remark::warning(
            Reason::ClaimsMissing,
            format!("starts with new claims, because these are neither saved nor in the cluster: {names}"),
        ),
    }
}

fn old_uid(owner: &Key, paths: &[String], place: UidPlace) -> Remark {
    let advice = match place {
        UidPlace::ClaimTemplate => {
            "; its new claims can be collected at once, so delete it with `kubectl delete --cascade=orphan`, and run \
             this command again"
        }
        UidPlace::Template => "; what is made from this template can be collected at once",
        UidPlace::OperatorsRecord | UidPlace::Other => "",
    };
    let remark = if place == UidPlace::OperatorsRecord { Remark::routine } else { Remark::warning };
    remark(Reason::OldUID, format!("has the old UID of {owner} in {}{advice}", list(paths)))
}
