//! `--keep-volumes`: sends the requests of [`gc_fence`].

mod finalizers;
mod print;
mod read;

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use gc_api::{ObjectExt, Target};
use gc_fence::{KeepVolumes, Obstacle, Pair, Reach, Review, Storage, is_custom};
use gc_read::read_objects;
use gc_threads::lock;
use gc_volumes::{Reclaim, Volume};
use serde_json::{Value, json};

use self::finalizers::Exposed;
use self::print::{Row, State, name_of};
pub(super) use self::read::cannot_keep;
use super::Flags;
use crate::cluster::{Cluster, ClusterView, map_in_parallel};
use crate::commands::preview::Survey;
use crate::driver::Sender;
use crate::output::failure::Failure;
use crate::output::report::Report;
use crate::output::text::digest;
use crate::volumes::{PatchError, patch_volume};

/// How often the volumes are read again if one has changed before its patch.
const ATTEMPTS_MAX: usize = 5;
/// How long controllers get to react to the last deletion, before a policy is put back.
const SETTLE: Duration = Duration::from_secs(2);

pub(super) struct KeptVolumes {
    rules: KeepVolumes,
    is_saved: bool,
    /// Whether an earlier run of this command line has left volumes retained.
    resumes: bool,
    /// What the plan, and later the result, says about each volume, by its name.
    rows: BTreeMap<String, Row>,
    /// Why the plan cannot keep the volumes.
    obstacle: Option<Failure>,
    pub(super) exposed: Exposed,
}

impl KeptVolumes {
    pub(super) fn new(cluster: &Cluster, flags: &Flags) -> KeptVolumes {
        let id = digest(&format!("{} {:?} {:?}", cluster.shown_namespace(), flags.objects, flags.helm));
        let rules = KeepVolumes { id, reach: Reach::default() };
        let resumes = cluster
            .list_volumes(|volume| rules.has_marked(volume))
            .optional()
            .is_some_and(|found| !found.is_empty());
        KeptVolumes {
            rules,
            is_saved: !flags.no_save,
            resumes,
            rows: BTreeMap::new(),
            obstacle: None,
            exposed: Exposed::default(),
        }
    }

    pub(super) fn resumes(&self) -> bool {
        self.resumes
    }

    /// A failure is kept for [`KeptVolumes::check`], so that the user sees the plan first.
    pub(super) fn plan(&mut self, cluster: &mut ClusterView, survey: &Survey, has_hooks: bool) {
        self.rules.reach.has_operator = has_hooks;
        let rows = self.extend(cluster, survey).and_then(|()| {
            let storage = read::storage(cluster, &self.rules)?;
            let row = |pair: Pair<'_>| Row::entry(pair.volume, State::planned(&self.rules, pair));
            let pairs = self.pairs(cluster, &storage)?;
            self.exposed = Exposed::find(cluster, &self.rules.reach, &pairs)?;
            Ok(pairs.into_iter().map(row).collect())
        });
        match rows {
            Ok(rows) => self.rows = rows,
            Err(failure) => self.obstacle = Some(failure),
        }
    }

    pub(super) fn check(&mut self) -> Result<(), Failure> {
        self.obstacle.take().map_or(Ok(()), Err)
    }

    /// Adds what the plan of `survey` deletes to the reach of the command.
    pub(super) fn extend(&mut self, cluster: &ClusterView, survey: &Survey) -> Result<(), Failure> {
        let (reach, plan) = (&mut self.rules.reach, &survey.plan);
        let mut custom = Vec::new();
        for uid in plan.preview.deleted.iter().chain(&plan.preview.unknown).chain(&plan.leaving) {
            if let Some(node) = cluster.inventory.graph().get(uid).filter(|_| !reach.deleted.contains(uid)) {
                reach.add(node, cluster.inventory.finalizers(uid));
                custom.extend(cluster.target_of(uid).filter(|_| is_custom(node.api_version())));
            }
        }
        let reach = Mutex::new(reach);
        let reads = read_objects(cluster, &custom, |_, object| {
            let mut reach = lock(&reach);
            reach.add_destinations(&object);
            reach.add_finalizers(&object);
            Some(())
        });
        let failed =
            |error| Failure::new("--keep-volumes cannot find out where the objects deploy to").because(error);
        reads.into_iter().try_for_each(|read| read.map(drop).map_err(failed))
    }

    fn pairs<'a>(&self, cluster: &ClusterView, storage: &'a Storage) -> Result<Vec<Pair<'a>>, Failure> {
        let refuse = |Obstacle { object, reason }| cannot_keep(&name_of(object, &cluster.namespace), &reason);
        let pairs = self.rules.plan(storage, cluster.inventory.graph()).map_err(refuse)?;
        match pairs.iter().find(|pair| !self.is_saved && pair.volume.is_terminating()) {
            Some(pair) => {
                let message = format!(
                    "{} is terminating, so only a saved copy would name its disk",
                    name_of(pair.volume, "")
                );
                Err(Failure::refused(message).hint("leave out --no-save"))
            }
            None => Ok(pairs),
        }
    }

    /// The claims and volumes to save.
    pub(super) fn copies(&self, cluster: &mut ClusterView) -> Result<Vec<Value>, Failure> {
        let storage = read::storage(cluster, &self.rules)?;
        Ok(self
            .pairs(cluster, &storage)?
            .into_iter()
            .flat_map(|pair| self.rules.saved_copies(pair))
            .collect())
    }

    /// Retains all volumes within reach, or fails. Returns how many it has changed.
    pub(super) fn retain_all(&self, cluster: &mut ClusterView, sender: &Sender) -> Result<usize, Failure> {
        let mut changed = 0;
        for _ in 0..ATTEMPTS_MAX {
            let mut storage = read::storage(cluster, &self.rules)?;
            // Retain is right for the claims of a namespace that cannot be read, too.
            storage.terminating_namespaces = read::terminating_namespaces(cluster, &storage).terminating;
            let mut has_conflict = false;
            let pairs = self.pairs(cluster, &storage)?.into_iter();
            let patches =
                pairs.filter_map(|pair| Some((pair.volume, self.rules.retain_patch(&storage, pair)?)));
            for (volume, reply) in send(cluster, sender, patches.collect()) {
                let failure = Failure::new(format!("cannot set {} to Retain", name_of(volume, "")));
                match reply {
                    Ok(_) => changed += usize::from(Volume::new(volume).policy.destroys_data()),
                    Err(PatchError::Stale(_)) => has_conflict = true,
                    Err(PatchError::Failed(error)) => return Err(failure.because(error)),
                    Err(error @ PatchError::NotStored) => return Err(failure.because(error.to_string())),
                }
            }
            if !has_conflict {
                return Ok(changed);
            }
        }
        Err(Failure::new("cannot set the volumes to Retain").because("somebody else keeps changing them"))
    }

    /// Looks at what has happened to the claims, puts policies back where that is safe, and reports the result.
    pub(super) fn finish(
        &mut self,
        cluster: &mut ClusterView,
        sender: &Sender,
        has_finished: bool,
        out: &mut Report<'_>,
    ) -> Result<(), Failure> {
        self.exposed.name_snapshots(cluster, out);
        if has_finished && (self.resumes || self.rows.values().any(|row| row.state == State::PolicyRestored))
        {
            gc_threads::sleep(SETTLE);
        }
        if let Err(failure) = self.put_policies_back(cluster, sender, has_finished) {
            // What was seen of lost claims is still worth saying.
            print::warnings(cluster, &self.rows, out);
            return Err(Failure::new("volumes may still be set to Retain")
                .because(failure)
                .hint("run the command again"));
        }
        print::result(cluster, &self.rows, has_finished, out);
        Ok(())
    }

    fn put_policies_back(
        &mut self,
        cluster: &mut ClusterView,
        sender: &Sender,
        has_finished: bool,
    ) -> Result<(), Failure> {
        // If a read fails, the result must not show the planned policy as restored.
        for row in self.rows.values_mut().filter(|row| row.state == State::PolicyRestored) {
            row.state = State::StillRetained;
        }
        let phase = read::Phase::AfterDeletion { has_volumes: !self.rows.is_empty() };
        for attempt in 0..ATTEMPTS_MAX {
            let mut storage = read::storage_at(phase, cluster, &self.rules)?;
            let namespaces = read::terminating_namespaces(cluster, &storage);
            storage.terminating_namespaces = namespaces.terminating;
            let mut patches = Vec::new();
            if attempt == 0 {
                self.rows.iter_mut().for_each(|(name, row)| row.observe(name, &storage, &self.rules.reach));
            }
            for Review { volume, outcome, patch } in self.rules.review(&storage, has_finished) {
                self.rows.extend([Row::entry(volume, State::of(outcome))]);
                patches.extend(patch.map(|patch| (volume, patch)));
            }
            // A namespace that cannot be read may be terminating, and then takes its claims along.
            if let Some(failure) = namespaces.failure.filter(|_| !patches.is_empty()) {
                return Err(failure);
            }
            // A mark that shows an unexpected deletion goes last, or the next attempt would put policies back.
            let has_claim = |(volume, _): &(&Value, Value)| {
                storage.claims.iter().any(|claim| Some(claim.uid()) == Volume::new(volume).claim_uid())
            };
            let count = patches.len();
            if patches.iter().any(has_claim) {
                patches.retain(has_claim);
            }
            let mut has_more = patches.len() < count;
            for (volume, reply) in send(cluster, sender, patches) {
                match reply {
                    Ok(stored) if Volume::new(&stored).policy == Reclaim::Retain => {}
                    // A webhook insists on Retain, and the row says that the volume keeps it.
                    Err(PatchError::NotStored) => {}
                    Ok(_) => self.rows.extend([Row::entry(volume, State::PolicyRestored)]),
                    Err(PatchError::Stale(_)) => has_more = true,
                    Err(PatchError::Failed(error)) => return Err(error.into()),
                }
            }
            if !has_more {
                break;
            }
        }
        Ok(())
    }

    pub(super) fn show(&self, cluster: &ClusterView, out: &mut Report<'_>) {
        if self.rules.reach.deleted.is_empty() {
            if self.resumes {
                let text = "The objects are gone, but an earlier run of this command has left volumes set to Retain.";
                out.lines("", text);
            }
        } else if self.obstacle.is_none() {
            print::plan(cluster, &self.rules.reach, &self.rows, out);
        }
    }

    pub(super) fn to_json(&self) -> Value {
        let mut fields =
            json!({"namespaces": self.rules.reach.namespaces, "volumes": print::json(&self.rows)});
        if let Some(disks) = self.exposed.to_json() {
            fields["disks"] = disks;
        }
        fields
    }
}

/// Sends the patch of each whole volume, and returns the volumes with the replies.
fn send<'a>(
    cluster: &Cluster,
    sender: &Sender,
    patches: Vec<(&'a Value, Value)>,
) -> Vec<(&'a Value, Result<Value, PatchError>)> {
    // Volumes are listed only if they are served.
    let Some(resource) = cluster.built_in("", "persistentvolumes").cloned().map(Arc::new) else {
        return Vec::new();
    };
    let replies = Mutex::new(BTreeMap::new());
    map_in_parallel(patches, |(volume, patch)| {
        let name = volume.name();
        let target = Target { resource: Arc::clone(&resource), namespace: String::new(), name: name.into() };
        let reply = patch_volume(sender, &target, &patch);
        lock(&replies).insert(name, (volume, reply));
    });
    std::mem::take(&mut *lock(&replies)).into_values().collect()
}
