//! `kubectl gc undo --finish`: ends rescues, as [`gc_restore::finish`] decides.

mod left;
mod own_snapshots;
mod owners;
mod print;
mod read;
mod send;
mod syncs;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Mutex;

use gc_client::Error;
use gc_fence::rescue::ClaimState;
use gc_restore::finish::{Agreement, Disk, MayDestroy, OwnSnapshot, OwnSnapshotStep, Scope};
use gc_threads::lock;
use serde_json::{Value, json};

use self::send::Writes;
use super::flags::Flags;
use crate::args::{DryRun, Format};
use crate::cluster::{ClusterView, map_in_parallel};
use crate::driver::{Change, Driver, Sender};
use crate::output::failure::Failure;
use crate::output::report::Report;
use crate::output::text::counted;
use crate::volumes::PatchError;

/// How often all is read again after a conflict. A disk takes several patches, and each can meet one.
const ROUNDS_MAX: usize = 10;

/// Returns whether a rescue stays open.
pub(super) fn run(
    cluster: &mut ClusterView,
    flags: &Flags,
    driver: Driver<'_>,
    out: &mut Report<'_>,
) -> Result<bool, Failure> {
    let scope = read::scope(cluster, flags)?;
    if scope.is_everything() && !cluster.is_all_namespaces && flags.dry_run == DryRun::None {
        return Err(Failure::new("--finish needs -n NAMESPACE, -f FILE, pv/NAME or -A")
            .hint("to list all open rescues, add --dry-run"));
    }
    let (facts, mut advice) = read::facts(cluster, &scope).map_err(|it| {
        let is_forbidden = matches!(&it, Error::Status(status) if status.code == 403);
        Failure::new("cannot read what is left")
            .because(it)
            .hint_if(is_forbidden, "ask an administrator to finish")
    })?;
    let may_destroy = match flags {
        Flags { allow_data_loss: true, .. } => MayDestroy::LastCopies,
        Flags { delete_snapshots: true, .. } => MayDestroy::Snapshots,
        _ => MayDestroy::Nothing,
    };
    let (mut ending, open): (Vec<Disk>, Vec<Disk>) =
        scope.disks(&facts).into_iter().partition(|disk| may_destroy.finishes(&facts, disk));
    left::open_disks(&facts, &open, out);
    left::snapshots(&facts, &ending, may_destroy, out);
    let ended = Vec::from_iter(ending.extract_if(.., |disk| !may_destroy.needs_write(&facts, disk)));
    let (open_snapshots, snapshots): (Vec<_>, Vec<_>) =
        scope.own_snapshots(&facts).into_iter().partition(own_snapshots::is_open);
    own_snapshots::name_open(cluster, &open_snapshots, out);
    advice.conclude(out);
    let mut plan = Plan { scope, agreed: Agreement { facts, ending, may_destroy }, snapshots, advice };
    let finished = driver.run(&mut plan, &flags.confirmation(), cluster, out)?;
    if out.format != Format::Text {
        let are_snapshots_finished = finished.is_some() && !out.has_failed();
        let mut finished = finished.unwrap_or_default();
        finished.extend(ended.iter().map(|disk| disk.name.clone()));
        let disks = plan.agreed.ending.iter().chain(&ended).chain(&open);
        let rescues: Value =
            disks.map(|disk| print::json(&plan.agreed.facts, disk, finished.contains(&disk.name))).collect();
        let mut fields = json!({ "rescues": rescues });
        let ending =
            plan.snapshots.iter().map(|snapshot| own_snapshots::json(snapshot, are_snapshots_finished));
        let snapshots =
            Vec::from_iter(ending.chain(open_snapshots.iter().map(|it| own_snapshots::json(it, false))));
        if !snapshots.is_empty() {
            fields["ownSnapshots"] = snapshots.into();
        }
        out.add(fields);
    } else if let Some(finished) = finished {
        out.tell(&format!(
            "Finished the rescue of {}.",
            count(finished.len(), if out.has_failed() { 0 } else { plan.snapshots.len() })
        ));
    } else if plan.question().is_none() && open.is_empty() && open_snapshots.is_empty() {
        out.tell("No rescue is open.");
    }
    let lacks_disk = open_snapshots.iter().any(|it| matches!(it.step, OwnSnapshotStep::Awaited(_)));
    Ok(!open.is_empty() || lacks_disk)
}

fn count(disks: usize, snapshots: usize) -> String {
    match (disks, snapshots) {
        (_, 0) => counted(disks, "disk"),
        (0, _) => counted(snapshots, "snapshot"),
        _ => format!("{} and {}", counted(disks, "disk"), counted(snapshots, "snapshot")),
    }
}

struct Plan {
    scope: Scope,
    agreed: Agreement,
    /// The user's own snapshots whose rescue ends.
    snapshots: Vec<OwnSnapshot>,
    advice: syncs::Advice,
}

/// Why each disk that is not finished has failed in one round. `None` if it is no longer as it was shown.
type Failures = BTreeMap<String, Option<PatchError>>;

impl Plan {
    fn round(&self, writes: &Writes<'_>) -> Result<Failures, Failure> {
        // The user may have thought long about the question.
        let (mut facts, _) = read::facts(writes.cluster, &self.scope)?;
        let mut disks = self.scope.disks(&facts);
        disks.retain(|disk| self.agreed.includes(disk));
        let changed = disks.extract_if(.., |disk| !self.agreed.covers(&facts, disk));
        let failures = Mutex::new(changed.map(|disk| (disk.name, None)).collect());
        let (bound, unbound): (Vec<&Disk>, Vec<&Disk>) =
            disks.iter().partition(|disk| facts.claim_state(disk) == ClaimState::Stays);

        // Some storage systems destroy a disk only after its snapshots.
        for_each(&unbound, &failures, |disk| {
            writes.remove_snapshots(disk)?;
            writes.put_policy_back(disk, ClaimState::Gone)
        });
        for_each(&bound, &failures, |disk| {
            facts.claim_of(disk).map_or(Ok(()), |claim| writes.unmark(claim))?;
            writes.put_policy_back(disk, ClaimState::Stays)
        });

        // No precondition of a volume shows that a second deletion has just begun, so the snapshots go only after
        // another look at the claims.
        let is_read = read::read_claims(writes.cluster, &mut facts, &bound).is_ok();
        let (mut staying, going): (Vec<&Disk>, Vec<&Disk>) =
            bound.iter().partition(|disk| is_read && facts.claim_state(disk) == ClaimState::Stays);
        for_each(&going, &failures, |disk| writes.retain_again(disk));
        for disk in going {
            lock(&failures).entry(disk.name.clone()).or_default();
        }
        staying.retain(|disk| self.agreed.removes_snapshots(disk));
        for disk in staying.extract_if(.., |disk| !self.agreed.covers(&facts, disk)) {
            lock(&failures).entry(disk.name.clone()).or_default();
        }
        for_each(&staying, &failures, |disk| writes.remove_snapshots(disk));
        Ok(std::mem::take(&mut *lock(&failures)))
    }
}

/// Skips the disks that have failed already.
fn for_each(
    disks: &[&Disk],
    failures: &Mutex<Failures>,
    write: impl Fn(&Disk) -> Result<(), PatchError> + Sync,
) {
    map_in_parallel(disks.to_vec(), |disk| {
        let has_failed = lock(failures).contains_key(&disk.name);
        if !has_failed && let Err(error) = write(disk) {
            lock(failures).insert(disk.name.clone(), Some(error));
        }
    });
}

impl Change for Plan {
    const DONE: &'static str = "finished";
    /// The names of the finished disks.
    type Result = BTreeSet<String>;

    fn show(&self, _: &ClusterView, out: &mut Report<'_>) -> Result<(), Failure> {
        print::plan(&self.agreed.facts, &self.agreed.ending, self.agreed.may_destroy, out);
        own_snapshots::show_plan(&self.snapshots, out);
        self.advice.warn(out);
        Ok(())
    }

    fn digest(&self) -> String {
        String::new()
    }

    fn question(&self) -> Option<String> {
        let has_snapshot = self.agreed.ending.iter().any(|disk| self.agreed.removes_snapshots(disk));
        let loss = if self.agreed.has_last_copy() {
            "destroy this data, and ".into()
        } else if has_snapshot {
            format!("destroy the snapshots, which {}, and ", print::ONLY_COPY)
        } else {
            String::new()
        };
        (!self.agreed.ending.is_empty() || !self.snapshots.is_empty()).then(|| {
            format!("{loss}finish the rescue of {}", count(self.agreed.ending.len(), self.snapshots.len()))
        })
    }

    /// After a write that fails, the rest of the disk's rescue stays open.
    fn apply(
        &mut self,
        cluster: &mut ClusterView,
        sender: &Sender,
        out: &mut Report<'_>,
    ) -> Result<BTreeSet<String>, Failure> {
        let writes =
            Writes { cluster, sender, allows_data_loss: self.agreed.may_destroy == MayDestroy::LastCopies };
        let mut failures = self.round(&writes)?;
        for _ in 1..ROUNDS_MAX {
            if failures.values().any(|error| matches!(error, Some(PatchError::Stale(_)))) {
                failures = self.round(&writes)?;
            }
        }
        let left = own_snapshots::finish(cluster, sender, &self.scope, &self.snapshots)?;
        own_snapshots::name_unfinished(&left, out);
        for (name, error) in &failures {
            let cause =
                error.as_ref().map_or("it may have changed since the plan".into(), PatchError::to_string);
            out.fail(Failure::new(format!("cannot finish the rescue of pv/{name}")).because(cause));
        }
        Ok(self
            .agreed
            .ending
            .iter()
            .map(|disk| disk.name.clone())
            .filter(|name| !failures.contains_key(name))
            .collect())
    }
}
