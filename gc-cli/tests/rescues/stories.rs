//! Short stories that chance rarely tells. Each has one decisive command, whose requests can be failed one by one.

use gc_api::json::Json;
use gc_tests::random::Random;
use serde_json::{Value, json};

use super::api::CLAIM;
use super::coverage::Situation;
use super::setup::{Accident, Faults, LateStart, Setup, Snapshots};
use super::user::{Ending, User};

#[derive(Clone, Copy, Debug)]
pub enum Story {
    /// An older replica overwrites the others, so each disk needs its snapshot.
    Restore,
    /// The same, after a tenant has tried.
    Tenant,
    /// The same, and the user finishes without a look at the data.
    Finish,
    /// The application has written to a newer disk, and gets the old one back.
    Replace,
    /// The same, while each first patch meets a conflict.
    ConflictingReplace,
    /// A second rescue has taken snapshots of the damage, and the user goes back.
    GoBack,
    /// The only snapshots have failed, and were cut after the damage.
    GoBackToLateCut,
    /// The volumes are retained while the driver destroys their disks.
    DeletionInFlight,
    /// The snapshots fail, so the older replica must not start.
    FailedSnapshot,
    /// No VolumeSnapshotClass exists, so the older replica must not start.
    NoSnapshotClass,
    /// Only its pods lead from a custom resource to the disks that its finalizer wipes, and they cannot be listed.
    UnlistedPods,
}

pub const ALL: [Story; 11] = {
    use Story::*;
    [
        Restore,
        Tenant,
        Finish,
        Replace,
        ConflictingReplace,
        GoBack,
        GoBackToLateCut,
        DeletionInFlight,
        FailedSnapshot,
        NoSnapshotClass,
        UnlistedPods,
    ]
};

pub struct Told {
    pub ending: Ending,
    /// The number of requests in the first run of the decisive command.
    pub requests: usize,
}

const REPLICAS: Setup = Setup {
    is_custom: false,
    replicas: 2,
    owns_claims: false,
    promotes: Some(0),
    wipes_in_finalizer: false,
    copies_annotations: false,
    binds_at_first_consumer: false,
    snapshots: Snapshots::Prompt,
    snapshots_die_with_volume: true,
    accident: Accident::KeptApplication,
    loses_first_disk: false,
    faults: Faults::None,
    has_tenant: false,
    trash_s: None,
    has_sync: false,
    snapshots_recover: true,
    late_start: None,
    rollouts: None,
};

/// A sync has created the application again, and deletes it after this many requests of `undo`.
pub fn prune_after(requests: usize) -> Ending {
    let setup = Setup { is_custom: true, accident: Accident::Application, ..REPLICAS };
    let mut user = User::new(requests as u64, setup, Random::new(0));
    user.have_accident();
    user.reinstall();
    user.shell.sync_after = Some(requests);
    user.shell.gc(&user.rescue.clone(), None);
    user.end()
}

impl Story {
    fn setup(self) -> Setup {
        match self {
            Story::Restore | Story::Finish | Story::GoBack => REPLICAS,
            Story::Tenant => Setup { accident: Accident::Application, has_tenant: true, ..REPLICAS },
            Story::Replace => Setup { replicas: 1, ..REPLICAS },
            Story::ConflictingReplace => Setup { replicas: 1, faults: Faults::Conflicts, ..REPLICAS },
            Story::GoBackToLateCut | Story::FailedSnapshot => {
                Setup { snapshots: Snapshots::Failing, ..REPLICAS }
            }
            Story::NoSnapshotClass => Setup { snapshots: Snapshots::NoClass, ..REPLICAS },
            Story::DeletionInFlight => Setup {
                accident: Accident::Application,
                late_start: Some(LateStart {
                    are_all_claims_gone: true,
                    driver_requests: usize::MAX,
                    ends_after_snapshot: false,
                }),
                ..REPLICAS
            },
            Story::UnlistedPods => Setup { is_custom: true, wipes_in_finalizer: true, ..REPLICAS },
        }
    }

    pub fn tell(self, failing_request: Option<usize>) -> Told {
        let mut user = User::new(0, self.setup(), Random::new(0));
        user.shell.story += &format!("the story {self:?}\n");
        if !matches!(self, Story::UnlistedPods) {
            user.have_accident();
        }
        let command = self.prepare(&mut user);
        user.shell.failing_request = failing_request;
        let mut output = user.shell.gc(&command, None);
        let requests = user.shell.requests;
        if user.shell.had_error {
            output = user.shell.gc(&command, None);
        }
        self.judge(&user, &output.unwrap());
        Told { ending: user.end(), requests }
    }

    /// Returns the arguments of the decisive command.
    fn prepare(self, user: &mut User) -> String {
        let restore = user.restore_command();
        match self {
            Story::Restore => restore,
            Story::FailedSnapshot | Story::NoSnapshotClass => {
                user.shell.insists_on_snapshots = true;
                restore
            }
            Story::DeletionInFlight => {
                // The second run has not seen the release.
                user.shell.gc(&user.rescue.clone(), None);
                restore
            }
            Story::UnlistedPods => {
                user.begin_rescue();
                user.shell.with(|world, server| {
                    world.forbidden_resource = Some("pods");
                    for claim in world.setup.claims() {
                        CLAIM.patch(server, &claim, &json!({"metadata": {"labels": null}}));
                    }
                });
                "delete database/db --keep-volumes --allow-unlisted".into()
            }
            Story::Tenant => {
                user.try_as_tenant();
                restore
            }
            Story::Finish => {
                user.shell.gc(&restore, None);
                "undo --finish -n shop".into()
            }
            Story::Replace | Story::ConflictingReplace => {
                user.reinstall();
                user.shell.with(|world, server| world.write_row(server));
                user.begin_rescue();
                restore + " --replace"
            }
            Story::GoBack | Story::GoBackToLateCut => {
                for _ in 0..2 {
                    user.shell.gc(&restore, None);
                    user.delete_application();
                }
                restore + " --from-snapshots"
            }
        }
    }

    fn judge(self, user: &User, output: &Value) {
        user.shell.with(|world, server| match self {
            Story::Restore | Story::Tenant | Story::Finish => world.judge_first_rescue(server),
            Story::Replace if world.mounted_disks(server) == [world.originals[0].disk.clone()] => {
                world.check.reached.insert(Situation::ClaimReplaced);
            }
            Story::Replace => world.check.violations.push("NotReplaced: the old disk is not in use".into()),
            Story::ConflictingReplace => {
                if output["failed"].to_string().contains("has changed since the plan") {
                    world.check.reached.insert(Situation::ReplacementConflicted);
                }
            }
            Story::GoBack => world.judge_going_back(server),
            Story::DeletionInFlight if output.items("claims").len() == world.setup.replicas => {}
            Story::DeletionInFlight => world.check.violations.push("NoAccount: a claim has no state".into()),
            Story::FailedSnapshot | Story::NoSnapshotClass
                if world.application().get(server, "db").is_none() && CLAIM.list(server).len() == 2 => {}
            Story::FailedSnapshot | Story::NoSnapshotClass => {
                world.check.violations.push("NotStopped: at the safe point".into());
            }
            Story::UnlistedPods if world.check.wiped.is_empty() => {
                world.check.violations.push("NotDeleted: the finalizer has not run".into());
            }
            Story::UnlistedPods => world.forbidden_resource = None,
            Story::GoBackToLateCut => {
                let mut remarks = output.items("objects").iter().flat_map(|entry| entry.items("remarks"));
                if !remarks.any(|it| it["reason"] == "FromSnapshot" && it["warning"] == true) {
                    world
                        .check
                        .violations
                        .push("NoSafePoint: a late snapshot has passed for a safe point".into());
                }
            }
        });
    }
}
