//! What a seed decides before the accident.

use gc_tests::random::Random;

use super::rollouts::{Rollout, Rollouts};

#[derive(Clone, Copy, Debug)]
pub struct Setup {
    /// Whether the application is a custom resource, and not a StatefulSet.
    pub is_custom: bool,
    pub replicas: usize,
    /// Otherwise the claims have only the application's label.
    pub owns_claims: bool,
    /// The replica whose disk is copied over the others when the application starts.
    pub promotes: Option<usize>,
    pub wipes_in_finalizer: bool,
    pub copies_annotations: bool,
    pub binds_at_first_consumer: bool,
    pub snapshots: Snapshots,
    pub snapshots_die_with_volume: bool,
    pub accident: Accident,
    /// Whether the first replica's disk is destroyed before anything is restored.
    pub loses_first_disk: bool,
    pub faults: Faults,
    /// Whether a user who may not read volumes tries first.
    pub has_tenant: bool,
    /// For how long the trash keeps a volume, if it is on.
    pub trash_s: Option<i64>,
    /// Whether a sync creates or deletes the application during commands.
    pub has_sync: bool,
    /// Whether failing snapshots succeed after the application has started again.
    pub snapshots_recover: bool,
    /// If set, the user comes so late that the provisioner has called DeleteVolume.
    pub late_start: Option<LateStart>,
    /// If set, the namespace has more workloads and a Secret.
    pub rollouts: Option<Rollouts>,
}

#[derive(Clone, Copy, Debug)]
pub struct LateStart {
    /// Otherwise only the first replica's claim has gone.
    pub are_all_claims_gone: bool,
    /// For how many requests of the plugin the driver works on a deletion.
    pub driver_requests: usize,
    /// Whether the deletion ends right after a snapshot of the disk, at the latest.
    pub ends_after_snapshot: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Faults {
    None,
    /// Somebody changes an object just before every other patch.
    Conflicts,
    /// Any request can fail, or lose its answer.
    Errors,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Snapshots {
    NoClass,
    Prompt,
    /// They have a `creationTime` at once, and their contents later.
    Late,
    Failing,
    /// Two classes of the driver, without a default. The first is that of another storage system.
    Ambiguous,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Accident {
    Namespace,
    Application,
    /// The same two with `kubectl gc delete --keep-volumes`.
    KeptNamespace,
    KeptApplication,
}

impl Setup {
    pub fn new(random: &mut Random) -> Setup {
        use Accident::{Application, KeptApplication, KeptNamespace, Namespace};
        use Snapshots::{Ambiguous, Failing, Late, NoClass, Prompt};
        let is_custom = random.below(3) != 0;
        let replicas = if is_custom { 1 + random.below(3) } else { 2 + random.below(2) };
        let accident = *random.pick(&[Namespace, Application, KeptNamespace, KeptApplication]).unwrap();
        Setup {
            is_custom,
            replicas,
            promotes: *random.pick(&[None, Some(0), Some(0), Some(replicas - 1)]).unwrap(),
            wipes_in_finalizer: is_custom && random.below(4) == 0,
            copies_annotations: is_custom && random.below(2) == 0,
            binds_at_first_consumer: random.below(2) == 0,
            snapshots: *random
                .pick(&[NoClass, NoClass, Prompt, Prompt, Late, Late, Failing, Ambiguous])
                .unwrap(),
            snapshots_die_with_volume: random.below(2) == 0,
            accident,
            loses_first_disk: random.below(4) == 0,
            owns_claims: is_custom && random.below(3) != 0,
            faults: *random.pick(&[Faults::None, Faults::None, Faults::Conflicts, Faults::Errors]).unwrap(),
            has_tenant: accident == Application && random.below(3) == 0,
            trash_s: *random.pick(&[None, None, None, None, Some(1_800), Some(100_000)]).unwrap(),
            has_sync: random.below(3) == 0,
            snapshots_recover: replicas != 3,
            late_start: None,
            rollouts: None,
        }
    }

    /// The application is a StatefulSet, whose disks survive.
    pub fn with_rollouts(self, random: &mut Random) -> Setup {
        let states = [Rollout::Done, Rollout::Held, Rollout::Held, Rollout::Stalled, Rollout::Manual];
        let [db, web, agent] = [(); 3].map(|()| *random.pick(&states).unwrap());
        Setup {
            is_custom: false,
            replicas: self.replicas.max(2),
            owns_claims: false,
            wipes_in_finalizer: false,
            copies_annotations: false,
            loses_first_disk: false,
            rollouts: Some(Rollouts { db, web, agent }),
            ..self
        }
    }

    /// A deletion ends before the search, during the restore, or only after some commands.
    pub fn with_late_start(self, random: &mut Random) -> Setup {
        let requests_max = *random.pick(&[30, 300, 3_000]).unwrap();
        let late_start = LateStart {
            are_all_claims_gone: random.below(2) == 0,
            driver_requests: random.below(requests_max),
            ends_after_snapshot: false,
        };
        Setup {
            accident: *random.pick(&[Accident::Namespace, Accident::Application]).unwrap(),
            loses_first_disk: false,
            has_tenant: false,
            trash_s: None,
            late_start: Some(late_start),
            ..self
        }
    }

    /// A namespace is deleted, and nothing disturbs a user who types what is printed.
    pub fn undisturbed(self) -> Setup {
        Setup {
            accident: Accident::Namespace,
            faults: Faults::None,
            snapshots: Snapshots::Prompt,
            wipes_in_finalizer: false,
            loses_first_disk: false,
            has_tenant: false,
            has_sync: false,
            ..self
        }
    }

    pub fn can_take_snapshots(&self) -> bool {
        matches!(self.snapshots, Snapshots::Prompt | Snapshots::Late)
    }

    pub fn claims(&self) -> Vec<String> {
        (0..self.replicas).map(|replica| format!("data-db-{replica}")).collect()
    }
}
