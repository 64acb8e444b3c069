//! Messages about cascading deletions that are held because they exceed `--cascade-limit` (R5).

use gc_core::{CASCADE_LIMIT_MAX, CascadeCause, HeldCascade};
use gc_graph::Coordinate;

use crate::text::list_names;

/// The annotation that a user sets on the leader election Lease to release held cascades.
pub const RELEASE_ANNOTATION: &str = "gc-daemon/release-cascade";

/// Size thresholds for large cascades, in objects (R5h). `/metrics` counts the cascades above each threshold, and
/// `/status` lists those above the first.
pub(crate) const LARGE: [usize; 3] = [100, 1_000, 10_000];

/// The maximum number of resources that a message lists. Those with the most objects come first.
const NAMED_RESOURCES_MAX: usize = 10;

/// Names the cause of a held cascade, for messages. The cause is one deleted owner, several owners of one kind that
/// were deleted together, or objects that were restored without their owners.
pub(crate) fn name(cascade: &HeldCascade) -> String {
    match (&cascade.cause, cascade.namespace.as_str()) {
        (CascadeCause::Owner(owner), _) => owner.to_string(),
        (CascadeCause::Kind(kind), _) => format!("owners of the kind {kind}"),
        (CascadeCause::Restored, "") => "restored cluster-scoped objects".into(),
        (CascadeCause::Restored, namespace) => format!("restored objects in {namespace}"),
    }
}

/// The kubectl command that releases a held cascade. `None` if there is no Lease, or if the command would contain
/// characters that are unsafe in a shell.
pub(crate) fn release_command(cascade: &HeldCascade, lease: Option<&Coordinate>) -> Option<String> {
    let (release, Coordinate { namespace, name, .. }) = (cascade.release()?, lease?);
    Some(format!("kubectl -n {namespace} annotate lease {name} --overwrite {RELEASE_ANNOTATION}={release}"))
}

/// Returns a message that describes a held cascade and how to release it. `lease` is the Lease of the leader
/// election, if there is one.
pub fn describe(cascade: &HeldCascade, lease: Option<&Coordinate>) -> String {
    let (what, size) = (name(cascade), &cascade.size);
    let count = match size.objects {
        count @ ..=CASCADE_LIMIT_MAX => count.to_string(),
        _ => format!("more than {CASCADE_LIMIT_MAX}"),
    };
    let mut resources: Vec<(&String, &usize)> = size.by_resource.iter().collect();
    resources.sort_by_key(|(_, count)| std::cmp::Reverse(**count));
    let names = resources.iter().map(|(resource, count)| format!("{count} {resource}"));
    let names = list_names(names, resources.len(), NAMED_RESOURCES_MAX);
    let release = match release_command(cascade, lease) {
        Some(command) => format!("to delete them, run: {command}"),
        None if CASCADE_LIMIT_MAX < size.objects => format!(
            "to delete them, restart gc-daemon without --cascade-limit, which cannot be above {CASCADE_LIMIT_MAX}"
        ),
        None => "to delete them, restart gc-daemon with a higher --cascade-limit".to_owned(),
    };
    let verb = if cascade.is_inherited { "of a previous leader has held them" } else { "allows fewer" };
    let reason = format!("--cascade-limit {verb}{}{names}", if names.is_empty() { "" } else { ": " });
    match cascade.cause {
        CascadeCause::Owner(_) => {
            format!("{count} dependents of {what} are not deleted with it, because {reason}; {release}")
        }
        CascadeCause::Kind(_) => format!(
            "{count} dependents of {what} are not deleted, because {reason}; these owners were deleted with their \
             definition, or were all missing in a new list; {release}"
        ),
        CascadeCause::Restored => format!(
            "{count} {what} are not deleted, because {reason}; they name owners that were gone before them; to keep \
             them, remove their owner references; {release}"
        ),
    }
}

#[cfg(test)]
mod tests {
    use expect_test::expect;
    use gc_core::CascadeSize;
    use gc_graph::Uid;

    use super::*;

    #[test]
    fn r5_message_contains_the_release_command() {
        let owner = |uid: &str| Coordinate {
            kind: "Deployment".into(),
            api_version: "apps/v1".into(),
            namespace: "shop".into(),
            name: "web".into(),
            uid: Uid::new(uid),
        };
        let by_resource = [("replicasets.apps".to_owned(), 1), ("pods".to_owned(), 5_000)].into();
        let size = CascadeSize { objects: 5_001, by_resource };
        let held = |uid: &str, size| {
            HeldCascade::new(CascadeCause::Owner(owner(uid)), uid.into(), "shop".into(), size)
        };
        let cascade = held("0d5f-1", size.clone());
        let lease = Coordinate { namespace: "kube-system".into(), name: "gc-daemon".into(), ..owner("") };
        let lease = Some(&lease);
        expect!["5001 dependents of Deployment.apps/v1 shop/web (0d5f-1) are not deleted with it, because --cascade-limit allows fewer: 5000 pods, 1 replicasets.apps; to delete them, run: kubectl -n kube-system annotate lease gc-daemon --overwrite gc-daemon/release-cascade=0d5f-1:5001"].assert_eq(&describe(&cascade, lease));
        expect!["5001 dependents of Deployment.apps/v1 shop/web (0d5f-1) are not deleted with it, because --cascade-limit allows fewer: 5000 pods, 1 replicasets.apps; to delete them, restart gc-daemon with a higher --cascade-limit"].assert_eq(&describe(&cascade, None));
        let restored = HeldCascade { cause: CascadeCause::Restored, ..cascade };
        expect!["5001 restored objects in shop are not deleted, because --cascade-limit allows fewer: 5000 pods, 1 replicasets.apps; they name owners that were gone before them; to keep them, remove their owner references; to delete them, run: kubectl -n kube-system annotate lease gc-daemon --overwrite gc-daemon/release-cascade=0d5f-1:5001"].assert_eq(&describe(&restored, lease));
        assert!(!describe(&held("x; rm -rf /", size.clone()), lease).contains("kubectl"));
        let size = CascadeSize { objects: CASCADE_LIMIT_MAX + 1, ..size };
        assert!(describe(&held("0d5f-1", size.clone()), lease).contains("more than 20000 dependents"));
        let advice = describe(&held("0d5f-1", size), None);
        assert!(
            advice.ends_with("restart gc-daemon without --cascade-limit, which cannot be above 20000"),
            "{advice}"
        );
    }
}
