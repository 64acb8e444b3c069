//! `kubectl gc undo`. This file has the order of its steps: when it retains a disk, when it saves, and when it asks.

mod caveats;
mod choose;
mod definitions;
mod early;
mod ending;
mod file;
mod finish;
mod flags;
mod manifests;
mod neighbors;
mod not_found;
mod storage;
mod terminating;

use gc_undo::{Found, Intent, Undo};
use serde_json::Value;

use self::choose::ListedFiles;
use self::file::Files;
pub(crate) use self::flags::Flags;
use self::neighbors::Offer;
use crate::cluster::ClusterView;
use crate::cluster::connection::Connection;
use crate::driver::Driver;
use crate::output::failure::Failure;
use crate::output::report::Report;
use crate::past::Sources;
use crate::volumes::mounts::Unmounting;
use crate::volumes::{Claims, RetainOffers};

/// Returns whether something is not restored as it was saved.
pub(crate) fn run(
    cluster: &mut ClusterView,
    flags: &Flags,
    connection: &Connection,
    driver: Driver<'_>,
    out: &mut Report<'_>,
) -> Result<bool, Failure> {
    if flags.finish {
        return finish::run(cluster, flags, driver, out);
    }
    let confirmation = flags.confirmation();
    let session = Session {
        can_ask: !flags.yes && driver.can_ask(out),
        undo: Undo::new(flags.selection(cluster, out)?, cluster.now_s()),
        flags,
        connection,
        driver,
        offers: RetainOffers::new(&confirmation),
        kept_volumes: Vec::new(),
        files: Files::default(),
    };
    session.take_back(cluster, out)
}

/// What the steps share, apart from the cluster and the output.
struct Session<'a, 'd> {
    undo: Undo,
    flags: &'a Flags,
    connection: &'a Connection,
    driver: Driver<'d>,
    /// Whether a person answers the questions. If not, only what the arguments select is changed.
    can_ask: bool,
    offers: RetainOffers<'a>,
    /// The PVs that were in the trash at the start. The trash of gc-daemon keeps the disk of a deleted PVC for a while.
    kept_volumes: Vec<Value>,
    files: Files,
}

impl Session<'_, '_> {
    /// The numbers are those of the example in the README of gc-undo.
    fn take_back(mut self, cluster: &mut ClusterView, out: &mut Report<'_>) -> Result<bool, Failure> {
        // 1. Retain each PV whose PVC is deleted or terminating, and whose reclaim policy is Delete. A provisioner can
        // destroy its disk before any search has ended.
        let (storage, kept_volumes) = storage::read_first(cluster, &self.undo.history().selection);
        self.kept_volumes = kept_volumes;
        let endangered = self.undo.to_retain_before_search(storage, self.can_ask);
        self.retain(cluster, endangered, out)?;

        // 2. Find the deletions that the user means. If the arguments name one object, that is saved meanwhile.
        let (mut sources, found) = self.search_and_save_early(cluster, out)?;
        match found {
            Found::Nothing => return Err(self.explain_not_found(cluster, &sources, out)),
            Found::Chosen => {
                self.announce(cluster, &sources, &Vec::from_iter(0..self.undo.rows().len()), out);
            }
            Found::Ambiguous => self.secure_all_and_choose(cluster, &sources, out)?,
        }

        loop {
            // 3. Read what was deleted with them.
            self.undo.read_members(&sources.with(cluster, out.style));

            // 4. Save at once, because the server can forget a deleted object at any moment. Then retain the disks of
            // these objects, even if saving has failed. The second `save` adds the new reclaim policies, or tries again
            // and ends the command with its error.
            _ = self.save(cluster, out);
            let endangered = self.undo.to_retain_for_restore(cluster);
            self.retain(cluster, endangered, out)?;
            self.save(cluster, out)?;

            // 5. Create deleted CRDs. Only then does the server list their past objects, so go back to step 3.
            if self.create_definitions(cluster, &mut sources, out)? {
                continue;
            }
            if self.undo.choose_named_custom_resources(&sources.with(cluster, out.style)) {
                continue;
            }

            // 6. Offer what else was deleted at that time. It is saved in a second file before the question.
            let Some(neighbors) = self.undo.find_neighbors(&sources.with(cluster, out.style)) else { break };
            if self.offer_neighbors(cluster, neighbors, out)? == Offer::Declined {
                break;
            }
        }
        // Step 6 can have found that an object belongs to a declined neighbor. It is then no longer in this file.
        self.save(cluster, out)?;

        // 7. Save what else a restore needs: deleted PVs whose disks may have survived, the VolumeSnapshotContents that
        // were retained, the live objects that the user will be told to delete, and which operators have begun to clean up.
        self.undo.amend_members(&terminating::with_cleanup_notes(cluster, &self.undo.contents().members()));
        self.undo.add_deleted_volumes(&sources.with(cluster, out.style));
        self.undo.add_live(&self.offers.retained_contents_of(&self.undo.contents().members()));
        let obstacles =
            terminating::explain(cluster, &self.undo.contents().members(), self.undo.volumes(), out);
        self.undo.add_live(&obstacles.companions);
        let unmounting = Unmounting::plan(cluster, &obstacles.mounted);
        self.save(cluster, out)?;

        // 8. Restore. That shows a plan of its own, and offers to retain any other PV that it gives to a PVC.
        self.restore(cluster, &sources, &unmounting, out)
    }

    /// The user can take long to choose, so all listed deletions are saved, and their disks retained, before the question.
    fn secure_all_and_choose(
        &mut self,
        cluster: &mut ClusterView,
        sources: &Sources,
        out: &mut Report<'_>,
    ) -> Result<(), Failure> {
        let listed = self.undo.read_listed(&sources.with(cluster, out.style));
        // The early file has only the first match, which `listed` has too. It must not pass for the user's choice.
        self.files.discard_early();
        let saved = ListedFiles::save(cluster, listed, self.flags.settings.save.as_deref());

        // The disks cannot wait for another run, so a failure to save ends the command only after this.
        let endangered = self.undo.to_retain_before_choice(cluster);
        self.retain(cluster, endangered, out)?;
        let saved = saved?;

        // The user wants one of these deletions back, and this run cannot ask which. So no disk may expire in the trash.
        if self.flags.yes && self.undo.history().selection.intent() == Intent::Named {
            self.retain(cluster, self.retainable_in_trash(), out)?;
        }
        self.choose(cluster, sources, &saved, out).inspect_err(|_| self.name_left_volumes(out))
    }

    /// Sets the policy Retain on these PVs and VolumeSnapshotContents. It asks first, unless the user has given `--yes`,
    /// and the command goes on after a "no". Without a terminal and without `--yes`, it changes nothing.
    fn retain(
        &mut self,
        cluster: &mut ClusterView,
        endangered: Vec<Value>,
        out: &mut Report<'_>,
    ) -> Result<(), Failure> {
        if !endangered.is_empty() {
            let volumes =
                self.offers.offer(cluster, endangered, Claims::Deleted, self.driver.reborrow(), out)?;
            self.undo.record_offered(volumes);
        }
        Ok(())
    }
}
