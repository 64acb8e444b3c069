//! Checks which resources a profile in `--ttl-config` may delete (T7).
//!
//! A profile that treated `Active` namespaces as finished would delete everything in the cluster. Therefore a profile
//! must describe objects that finish. `--ttl-allowed-resources` exempts individual resources from these checks.

use gc_api::{ApiResource, is_reserved};

use crate::spec::ProfileSpec;

/// The only built-in resources whose objects run to completion. All other built-in resources, such as namespaces,
/// volumes and secrets, are rejected, including any that future Kubernetes versions add.
const JOBS_OF_KUBERNETES: [(&str, &str); 2] = [("batch", "jobs"), ("", "pods")];

/// Lowercase phases and conditions that mean that an object is in use or about to be. A profile that treated such a
/// state as finished would delete running objects, such as databases and clusters.
const STATES_IN_USE: &str = "\
    accepted active alive attached available bound connected created creating deployed enabled \
    established failuretarget healthy initialized installed online paused pending progressing \
    provisioned provisioning ready reconciled running scheduled starting started successcriteriamet \
    suspended synced unknown up updated updating valid waiting";

/// Checks that a profile describes finished jobs. If not, returns the offending key and the reason.
pub(crate) fn find_violation(spec: &ProfileSpec) -> Option<(&'static str, String)> {
    let ProfileSpec { group, resource, finished, .. } = spec;
    let is_job = JOBS_OF_KUBERNETES.contains(&(group.as_str(), resource.as_str()));
    if is_reserved(group) && !is_job {
        let why = "of Kubernetes' own resources only jobs.batch and pods run to an end";
        return Some(("resource", format!("{resource} are not finished jobs: {why}")));
    }
    let states = [("finished.success", &finished.success), ("finished.failure", &finished.failure)];
    states.into_iter().find_map(|(key, states)| {
        let state =
            states.iter().find(|it| STATES_IN_USE.split(' ').any(|used| used == it.to_lowercase()))?;
        Some((key, format!("an object that is {state} has not finished")))
    })
}

/// Whether objects of `resource`, as discovery returns it, may be deleted after a TTL. Finished jobs are namespaced, so
/// a cluster-scoped resource is eligible only if the user has exempted it from the checks.
pub fn is_scope_eligible(resource: &ApiResource, is_exempt: bool) -> bool {
    resource.namespaced || is_exempt
}

#[cfg(test)]
mod tests {
    use super::*;
    use expect_test::expect;

    #[test]
    fn t7_only_kinds_that_finish_are_eligible() {
        let table = expect![[r#"
            namespaces Active: resource: namespaces are not finished jobs: of Kubernetes' own resources only jobs.batch and pods run to an end
            nodes Ready: resource: nodes are not finished jobs: of Kubernetes' own resources only jobs.batch and pods run to an end
            persistentvolumes Released: resource: persistentvolumes are not finished jobs: of Kubernetes' own resources only jobs.batch and pods run to an end
            persistentvolumeclaims Lost: resource: persistentvolumeclaims are not finished jobs: of Kubernetes' own resources only jobs.batch and pods run to an end
            secrets Done: resource: secrets are not finished jobs: of Kubernetes' own resources only jobs.batch and pods run to an end
            deployments.apps Complete: resource: deployments are not finished jobs: of Kubernetes' own resources only jobs.batch and pods run to an end
            customresourcedefinitions.apiextensions.k8s.io Terminating: resource: customresourcedefinitions are not finished jobs: of Kubernetes' own resources only jobs.batch and pods run to an end
            volumesnapshots.snapshot.storage.k8s.io Done: resource: volumesnapshots are not finished jobs: of Kubernetes' own resources only jobs.batch and pods run to an end
            jobs.batch SuccessCriteriaMet: finished.failure: an object that is SuccessCriteriaMet has not finished
            jobs.batch Complete: a job
            pods Running: finished.failure: an object that is Running has not finished
            pods Succeeded: a job
            clusters.cluster.x-k8s.io Provisioned: finished.failure: an object that is Provisioned has not finished
            jobsets.jobset.x-k8s.io Completed: a job
            workflows.argoproj.io Succeeded: a job
            postgresqls.acid.zalan.do Running: finished.failure: an object that is Running has not finished
        "#]];
        gc_fixtures::script::check_table(&table, |line| {
            let (name, state) = line.split_once(' ').unwrap();
            let (resource, group) = name.split_once('.').unwrap_or((name, ""));
            let mut spec =
                ProfileSpec { group: group.into(), resource: resource.into(), ..ProfileSpec::default() };
            spec.finished.failure = vec![state.into()];
            find_violation(&spec).map_or("a job".into(), |(key, why)| format!("{key}: {why}"))
        });
    }
}
