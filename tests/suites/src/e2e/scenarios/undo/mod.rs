//! `kubectl gc undo` after plain kubectl and Helm, beside all controllers. The cases are shell scripts, as a user would
//! type them.

mod lab;
mod trash;
mod volumes;

use self::lab::Lab;
use crate::e2e::scenario::{Scenario, own};
use crate::e2e::world::World;
use crate::support::chart::find_helm;
use crate::support::failure::Result;
use crate::support::rig::{Program, binaries_of, start_snapshot_controller};
use crate::support::skip::skip;

pub const SCENARIOS: &[Scenario] = &[
    own("undo", undo).only_on_rig("it starts its own API server").not_for_reference(),
    own("public_replays", accidents).only_on_rig("it starts its own API server").not_for_reference(),
    own("trash", trash::trash).only_on_rig("it starts its own API server").not_for_reference(),
    own("trash_volumes", volumes::volumes).only_on_rig("it starts its own API server").not_for_reference(),
];

const BESIDE_OPERATORS: [&str; 12] = [
    "refused_deletion",
    "finished_order",
    "deleted_by_label",
    "doomed_database",
    "database_undo",
    "database_restore",
    "database_of_tenant",
    "pruned_claim",
    "generated_application",
    "project_first",
    "controller_namespace",
    "own_files",
];

/// Each also has the phase `clean_up`.
const WITH_SNAPSHOTS: [&str; 5] =
    ["back_immediate", "back_delayed", "pairs_immediate", "pairs_delayed", "second_rescue"];

const CASES: &str = concat!(
    include_str!("cases.sh"),
    include_str!("operators.sh"),
    include_str!("safe_point.sh"),
    include_str!("snapshots.sh"),
    include_str!("gitops.sh"),
    include_str!("manual.sh"),
    include_str!("tenant.sh"),
    include_str!("sameness.sh"),
    include_str!("handover.sh")
);

fn undo(world: &mut World<'_>) -> Result<()> {
    undo_on_default_server(world)?;
    undo_after_expiry(world)
}

fn undo_on_default_server(world: &World<'_>) -> Result<()> {
    binaries_of(&world.flags().suite.servers, &[Program::SnapshotController])?;
    let lab = Lab::start(world.flags(), CASES)?;
    let mut cases = vec![
        "namespace",
        "policies",
        "delete_all",
        "directory",
        "same_files",
        "dead_ends",
        "tenant",
        "terminating_claim",
        "terminating_namespace",
        "destroyed_disk",
        "deleted_volume",
        "made_again",
        "stalled_rollouts",
        "stalled_daemons",
        "finished_rollouts",
        "leader_in_endpoints",
    ];
    // These delete cluster-scoped objects, which `undo` would offer to each case that deletes something at that moment.
    let mut later_cases = vec!["definition"];
    let mut first_cases =
        vec!["editor_reads", "editor_changes", "editor_page", "handed_over", "held_rollouts"];
    match find_helm() {
        Some(_) => {
            first_cases.push("editor_release");
            cases.push("replaced_release");
            later_cases.push("release");
            first_cases.push("manual_release");
        }
        None => skip("helm", "the undo of a release")?,
    }
    // These come first, because the role `edit` covers none of the later definitions.
    lab.run(&first_cases)?;
    // A definition that appears during an undo can leave a gap in its search.
    lab.run(&["define_operators", "define_more_operators", "define_snapshots"])?;
    let _snapshot_controller = start_snapshot_controller(&lab.rig, lab.dir.path())?;
    // Alone, because the undo of a volume also reports the endangered claims of all other namespaces.
    lab.run(&["terminating_volume"])?;
    // Alone, because the manual's function reads the watch cache, which may keep only 100 changes of PVCs.
    lab.run(&["manual_volumes"])?;
    lab.run(&cases)?;
    lab.run(&[BESIDE_OPERATORS.as_slice(), &WITH_SNAPSHOTS].concat())?;
    lab.run(&later_cases)?;
    lab.run(&["same_bundle"])?;
    // These come last, because the contents that they delete are cluster-scoped too.
    let clean_ups = WITH_SNAPSHOTS.map(|case| format!("{case}--clean_up"));
    lab.run(&clean_ups.each_ref().map(String::as_str))
}

fn undo_after_expiry(world: &World<'_>) -> Result<()> {
    let mut lab = Lab::start_for_compaction(world.flags(), CASES)?;
    lab.run(&["manual--define"])?;
    lab.run(&["manual--before", "restart--before", "too_late--before"])?;
    lab.restart()?;
    lab.run(&["restart--after", "compaction--before", "manual_objects--before"])?;
    lab.compact()?;
    lab.run(&["compaction--after", "too_late--after", "manual--after", "manual_objects--after"])
}

fn accidents(world: &mut World<'_>) -> Result<()> {
    let lab = Lab::start(world.flags(), include_str!("accidents.sh"))?;
    let mut cases = vec!["all_services", "deleting_cluster", "dns", "pruned_others", "pruned_namespace"];
    match find_helm() {
        Some(_) => cases.extend(["helm_records", "reinstalled", "kept_history", "system_namespace"]),
        None => skip("helm", "the accidents with a release")?,
    }
    cases.push("all_bindings");
    cases.into_iter().try_for_each(|case| lab.run(&[case]))
}
