//! All scenarios, grouped by topic.

mod aggregated;
mod cascades;
mod chains;
mod custom;
mod deleted;
mod dry_run;
mod held;
mod hostile;
mod input;
mod journal;
pub mod kubectl;
mod leader_election;
mod limits;
mod log_lines;
mod malformed;
mod manifests;
mod namespaces;
mod node;
mod observer;
mod ordinary;
mod plugin;
mod protection;
mod references;
mod reports;
mod restore;
mod rollouts;
mod safety;
mod secure_port;
mod simulator;
mod storage;
mod survival;
mod trouble;
mod ttl;
mod undo;
mod uninstall;

use crate::e2e::scenario::{Scenario, own, shared};

/// The scenarios with Jobs write the status themselves, in place of the Job controller.
const JOB_CONTROLLERS: &[&str] = &["job-controller", "ttl-after-finished-controller"];

const DELETES_JOBS: &str = "it runs a TTL controller for all namespaces";
const BREAKS_LISTS: &str = "it breaks the lists or watches of other clients";
const ODD_OBJECTS: &str = "it creates objects that other clients may be unable to read";
const NO_KUBELET: &str = "it stands in for the kubelet and kube-controller-manager";
const LOAD: &str = "its load can overwhelm a small cluster";
const AUDIT_LOG: &str = "it reads the audit log";
const LOOPBACK: &str = "the API server must reach a server on this machine's loopback address";

/// All scenarios, in the order in which they run.
pub fn all() -> impl Iterator<Item = &'static Scenario> {
    let groups = [
        FIRST,
        reports::SCENARIOS,
        uninstall::SCENARIOS,
        restore::SCENARIOS,
        undo::SCENARIOS,
        rollouts::SCENARIOS,
        deleted::SCENARIOS,
        held::SCENARIOS,
        observer::SCENARIOS,
        protection::SCENARIOS,
        LAST,
        node::SCENARIOS,
    ];
    groups.into_iter().flatten()
}

/// The scenarios that share a collector come first, so that it is started only once.
const FIRST: &[Scenario] = &[
    shared("experiment", chains::experiment),
    shared("chain_background", chains::background),
    shared("chain_foreground", chains::foreground),
    shared("chain_orphan", chains::orphan),
    shared("owner_in_another_namespace", references::owner_in_another_namespace),
    shared("owner_replaced_under_its_name", references::owner_replaced),
    shared("cluster_scoped_dependent", references::cluster_scoped_dependent),
    shared("namespaced_dependent", references::namespaced_dependent),
    shared("custom_resource", custom::comes_and_goes),
    shared("ttl_batch_job", ttl::batch).disturbs(DELETES_JOBS).replaces(JOB_CONTROLLERS),
    shared("ttl_cascade", ttl::cascade).disturbs(DELETES_JOBS).replaces(JOB_CONTROLLERS),
    // kube-controller-manager's TTL controller supports only batch/v1 Jobs.
    shared("ttl_volcano_job", ttl::volcano).disturbs(DELETES_JOBS).not_for_reference(),
    shared("ttl_custom_kind", ttl::custom_kind).disturbs(DELETES_JOBS).not_for_reference(),
    shared("manifests_are_accepted", manifests::are_accepted)
        .only_on_rig("a real cluster would start the Pods in deploy/")
        .needs("admission policies", 30),
    shared("kubectl_plugin", plugin::of_kubectl).runs(&["kubectl"]),
    // kube-controller-manager has no journal.
    shared("journal_matches_audit_log", journal::matches_the_audit_log)
        .only_on_rig(AUDIT_LOG)
        .not_for_reference(),
    // kube-controller-manager has other metrics.
    shared("ordinary_work_raises_no_alert", ordinary::raises_no_alert).only_on_rig(LOAD).not_for_reference(),
    own("definition_is_deleted", custom::definition_is_deleted),
    own("broken_conversion_webhook", trouble::broken_conversion_webhook).disturbs(BREAKS_LISTS),
    // This scenario breaks the watch of the preferred version, and kube-controller-manager watches no other version.
    own("unconvertible_object", trouble::unconvertible_object).disturbs(BREAKS_LISTS).not_for_reference(),
    own("busy_object_during_outage", trouble::busy_object_during_outage)
        .disturbs("it adds an admission policy for all ConfigMaps")
        .not_for_reference()
        .needs("ValidatingAdmissionPolicy", 30),
    own("aggregated_api_down", trouble::aggregated_api_down)
        .disturbs("it breaks the discovery of other clients"),
    // The next three scenarios test flags and log lines that only gc-daemon has.
    own("ttl_for_namespaces", input::ttl_for_namespaces)
        .disturbs("it deletes all namespaces if it fails")
        .not_for_reference(),
    own("misspelled_resource", input::misspelled_resource).not_for_reference(),
    own("deleted_means_gone", log_lines::deleted_means_gone)
        .only_on_rig("it needs Pods that no kubelet ends")
        .not_for_reference(),
    // kube-controller-manager deletes malformed objects.
    own("malformed_objects", malformed::do_not_stop_collection).disturbs(ODD_OBJECTS).not_for_reference(),
    own("job_that_ends_watches", hostile::job_that_ends_watches)
        .disturbs(BREAKS_LISTS)
        .replaces(JOB_CONTROLLERS),
    // kube-controller-manager may delete the dependents that this scenario expects to survive.
    own("unreadable_owners", hostile::unreadable_owners).disturbs(ODD_OBJECTS).not_for_reference(),
    // kube-controller-manager does not reach the limit on open files, because it multiplexes all watches over one
    // connection.
    own("few_open_files", limits::few_open_files).only_on_rig(LOAD).not_for_reference(),
    own("namespace_contents", namespaces::contents)
        .disturbs("it runs a namespace controller for all namespaces")
        .replaces(&["namespace-controller"]),
    own("storage_claims", storage::claims).only_on_rig(NO_KUBELET),
    own("storage_volumes", storage::volumes).only_on_rig(NO_KUBELET),
    // kube-controller-manager waits 40 s for a Node, and then also deletes the Pods that are not terminating.
    own("storage_nodeless_pods", storage::nodeless_pods).only_on_rig(NO_KUBELET).not_for_reference(),
    own("storage_namespace", storage::namespace).only_on_rig(NO_KUBELET).not_for_reference(),
    own("orphan_1000_killed_half_way", survival::orphan_thousand).only_on_rig(LOAD),
    // kube-controller-manager may delete the dependent because of its absent owner.
    own("orphan_with_an_absent_owner", survival::orphan_with_absent_owner).not_for_reference(),
    // kube-controller-manager does not report its leader status in `/readyz`.
    own("leader_election", leader_election::takes_over).not_for_reference(),
    // kube-controller-manager has no live page, and in this test setup it lets anyone read its metrics.
    own("live_page", secure_port::hides_objects).not_for_reference(),
    own("secure_port", secure_port::checks_permissions)
        .disturbs("it needs the roles in deploy/rbac.yaml")
        .not_for_reference(),
    // kube-controller-manager has no limit for cascades.
    own("large_cascade_waits", cascades::wait_for_a_release).not_for_reference(),
    own("restored_objects_wait", cascades::restored_objects_wait).not_for_reference(),
    own("held_cascade_survives_a_crash", cascades::survives_a_crash).not_for_reference(),
    own("volcano_job_with_claim", ttl::volcano_with_claim)
        .only_on_rig("it removes the protection of a claim")
        .not_for_reference(),
    own("deleted_definition_waits", cascades::deleted_definition_waits).not_for_reference(),
    own("replaced_definition_waits", cascades::replaced_definition_waits).not_for_reference(),
    own("replaced_definition_takeover", cascades::replaced_definition_waits_after_takeover)
        .not_for_reference(),
    own("limit_is_reloaded", cascades::limit_is_reloaded).not_for_reference(),
    // kube-controller-manager has no dry run.
    own("dry_run", dry_run::changes_nothing).not_for_reference(),
    // kube-controller-manager sometimes sends only the UID precondition.
    own("every_delete_is_conditional", safety::every_delete_is_conditional)
        .only_on_rig(AUDIT_LOG)
        .not_for_reference(),
];

const LAST: &[Scenario] = &[
    // The next four scenarios must run after `every_delete_is_conditional`, which checks the preconditions of deletions
    // in the audit log. The audit log does not record preconditions for requests to aggregated APIs.
    own("aggregated_object_without_uid", aggregated::object_without_uid)
        .only_on_rig(LOOPBACK)
        .not_for_reference(),
    own("aggregated_resources_of_one_kind", aggregated::two_resources_of_a_kind)
        .only_on_rig(LOOPBACK)
        .not_for_reference(),
    own("aggregated_versions_restart", aggregated::versions_restart)
        .only_on_rig(LOOPBACK)
        .not_for_reference(),
    own("aggregated_wrong_date", aggregated::wrong_date_header).only_on_rig(LOOPBACK).not_for_reference(),
    // This scenario runs without a collector, which would delete the scenario's objects whose owners never existed.
    Scenario {
        needs_default_release: true,
        ..own("simulator_is_true", simulator::answers_as_the_server_does)
            .only_on_rig("controllers would change the responses")
    },
    // Runs late, because it leaves 5,000 objects behind. kube-controller-manager fails this scenario, because it
    // continues the list with a corrupted continue token.
    own("odd_name_ends_a_page", hostile::odd_name_ends_a_page).only_on_rig(LOAD).not_for_reference(),
    // Runs last on the rig, because it leaves an object behind that the API server cannot decode or delete.
    // kube-controller-manager stops collecting that object's kind.
    // Older API servers do not end their watches at such an object; see tests/COMPATIBILITY.md.
    own("undecodable_object", hostile::undecodable_object)
        .only_on_rig("it counts the lists of all clients")
        .not_for_reference()
        .needs("watches that end at an undecodable object", 34),
];
