//! `kubectl gc undo`: steps [`gc_undo::Undo`], and sends, saves and prints what that asks for.

mod caveats;
mod choose;
mod definitions;
mod early;
mod finish;
mod flags;
mod manifests;
mod neighbors;
mod not_found;
mod storage;
mod terminating;

use std::collections::BTreeSet;
use std::thread;

use gc_threads::Task;
use gc_undo::{Answer, Read, Record, Step, Undo};
use gc_volumes::Volume;
use serde_json::Value;

use self::choose::ListedFiles;
pub(crate) use self::flags::Flags;
use crate::cluster::connection::Connection;
use crate::cluster::{Cluster, ClusterView};
use crate::commands::restore;
use crate::driver::Driver;
use crate::output::failure::Failure;
use crate::output::finding::{Finding, Topic};
use crate::output::report::Report;
use crate::output::style::Style;
use crate::past::Sources;
use crate::past::trash::Trash;
use crate::save::{Saved, save_copies};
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
    let can_ask = !flags.yes && driver.can_ask(out);
    let session = Session {
        undo: Undo::new(flags.selection(cluster, out)?, can_ask, cluster.now_s()),
        flags,
        connection,
        driver,
        can_ask,
        offers: RetainOffers::new(&confirmation),
        sources: None,
        kept_volumes: Vec::new(),
        listed: ListedFiles::default(),
        early: None,
        saved: None,
        saved_neighbors: None,
        superseded: None,
        save_failure: None,
        advised: BTreeSet::new(),
        unmounting: Unmounting::default(),
    };
    session.run(cluster, out)
}

/// What the steps share, apart from the cluster and the output.
struct Session<'a, 'd> {
    undo: Undo,
    flags: &'a Flags,
    connection: &'a Connection,
    driver: Driver<'d>,
    can_ask: bool,
    offers: RetainOffers<'a>,
    /// Opened by the first read, because the volumes cannot wait for that.
    sources: Option<Sources>,
    /// The volumes that were in the trash at the start.
    kept_volumes: Vec<Value>,
    listed: ListedFiles,
    /// The file that was written during the first read. It becomes `saved`, unless the user has to choose.
    early: Option<Saved>,
    saved: Option<Saved>,
    saved_neighbors: Option<Saved>,
    /// The file of the accepted neighbors. It is removed once `saved` has them too.
    superseded: Option<Saved>,
    /// Ends the command, but only after the volumes were offered. The disks cannot wait for another run.
    save_failure: Option<Failure>,
    /// The UIDs of the members that [`Session::advise_stopping`] has looked at.
    advised: BTreeSet<String>,
    unmounting: Unmounting,
}

impl Session<'_, '_> {
    fn run(mut self, cluster: &mut ClusterView, out: &mut Report<'_>) -> Result<bool, Failure> {
        loop {
            let step = self.undo.step();
            let is_for_volumes = matches!(step, Step::ReadVolumes | Step::Retain(_) | Step::Save(_));
            if let Some(failure) = self.save_failure.take_if(|_| !is_for_volumes) {
                return Err(failure);
            }
            match step {
                Step::ReadStorage => {
                    let (storage, kept_volumes) =
                        storage::read_first(cluster, &self.undo.history().selection);
                    self.kept_volumes = kept_volumes;
                    self.undo.observe_storage(storage);
                }
                Step::ReadVolumes => self.read_volumes(cluster),
                Step::Retain(volumes) => {
                    let volumes =
                        self.offers.offer(cluster, volumes, Claims::Deleted, self.driver.reborrow(), out)?;
                    self.undo.observe_retained(volumes);
                }
                Step::Read(read) => self.read(cluster, &read, out)?,
                Step::SaveList(files) => {
                    self.discard_early();
                    match ListedFiles::save(cluster, files, self.flags.settings.save.as_deref()) {
                        Ok(listed) => self.listed = listed,
                        Err(failure) => self.save_failure = Some(failure),
                    }
                }
                Step::Choose => self.choose(cluster, out).inspect_err(|_| self.name_left_volumes(out))?,
                Step::Announce(positions) => self.announce(cluster, &positions, out),
                Step::Save(objects) => self.save_failure = self.save(cluster, objects, out).err(),
                Step::CreateDefinitions(objects) => self.create_definitions(cluster, objects, out)?,
                Step::OfferNeighbors(objects) => self.offer_neighbors(cluster, objects, out)?,
                Step::ExplainTerminating => {
                    // A retained content can still go, and then only the file names its copy.
                    self.undo.add_live(&self.offers.retained_contents_of(&self.undo.contents().members()));
                    let members = self.undo.contents().members();
                    let obstacles = terminating::explain(cluster, &members, self.undo.volumes(), out);
                    self.undo.add_live(&obstacles.companions);
                    self.unmounting = Unmounting::plan(cluster, &obstacles.mounted);
                }
                Step::Restore => return self.restore(cluster, out),
                Step::NotFound => {
                    self.discard_early();
                    self.name_left_volumes(out);
                    not_found::name_expired(cluster, self.connection, &self.undo.history().selection, out);
                    return Err(not_found::explain(cluster, self.undo.history(), self.sources.as_ref(), out));
                }
            }
        }
    }

    fn read_volumes(&mut self, cluster: &Cluster) {
        if let Some(volumes) = cluster.list_volumes(|_| true).optional() {
            self.undo.observe_volumes(volumes);
        }
    }

    fn read(&mut self, cluster: &ClusterView, read: &Read, out: &mut Report<'_>) -> Result<(), Failure> {
        let answer = match &self.sources {
            Some(sources) => sources.answer(cluster, read, self.undo.known(), out.style),
            None => self.read_first(cluster, read, out.style).inspect_err(|_| {
                if let Some(early) = &self.early {
                    out.advise(
                        &format!("{} It lacks what went with the object. To restore it:", early.summary()),
                        early.undo_command(),
                    );
                }
            })?,
        };
        self.undo.observe(read, answer, cluster.now_s());
        Ok(())
    }

    fn read_first(
        &mut self,
        cluster: &ClusterView,
        read: &Read,
        style: &Style,
    ) -> Result<Option<Answer>, Failure> {
        let selection = self.undo.history().selection.clone();
        let path = self.flags.settings.save.as_deref();
        thread::scope(|threads| {
            let saver = Task::start(threads, "save", || early::save(cluster, &selection, path));
            let answer = self
                .open_sources(cluster)
                .map(|sources| self.sources.insert(sources).answer(cluster, read, self.undo.known(), style));
            self.early = saver.join().flatten();
            answer
        })
    }

    /// The user has not been told about this file, and it can have a Secret.
    fn discard_early(&mut self) {
        if let Some(early) = self.early.take() {
            let _ = std::fs::remove_file(early.path);
        }
    }

    fn open_sources(&self, cluster: &Cluster) -> Result<Sources, Failure> {
        let place = self.flags.trash.as_deref();
        let key_file = self.flags.trash_key.as_deref();
        match Sources::beside(cluster, || Trash::open(cluster, self.connection, place, key_file))? {
            Sources { trash: Some(Err(failure)), .. } if place.is_some() => {
                Err(Failure::new("cannot read the trash").because(failure))
            }
            sources => Ok(sources),
        }
    }

    fn save(&mut self, cluster: &Cluster, objects: Vec<Value>, out: &mut Report<'_>) -> Result<(), Failure> {
        let Some(saved) = &mut self.saved else {
            let saved = match self.early.take() {
                Some(mut early) => early.rewrite(cluster, objects.into_iter()).map(|()| early)?,
                None => save_copies(cluster, objects.into_iter(), self.flags.settings.save.as_deref())?,
            };
            let text = format!("{} To continue at any time:", saved.short_summary());
            out.advise(&text, saved.undo_command());
            self.saved = Some(saved);
            self.advise_stopping(out);
            return Ok(out.print(cluster)?);
        };
        let earlier_count = saved.count;
        let had_secrets = saved.has_secrets();
        saved.rewrite(cluster, objects.into_iter())?;
        if let Some(superseded) = self.superseded.take() {
            let _ = std::fs::remove_file(superseded.path);
        }
        if saved.has_secrets() != had_secrets {
            out.tell(&saved.summary());
        } else if saved.count != earlier_count {
            out.detail(&saved.summary());
        }
        self.advise_stopping(out);
        Ok(())
    }

    /// Each second counts, but the advised command removes the deployer, so that has to be saved first.
    fn advise_stopping(&mut self, out: &mut Report<'_>) {
        let mut doomed = Vec::new();
        for member in self.undo.contents().members().into_iter().filter(|member| member.gone_by.is_none()) {
            let is_new = self.advised.insert(member.uid.clone());
            let Some(object) = member.object().filter(|_| is_new) else { continue };
            if member.is_terminating() {
                restore::advise_stopping(&object, true, out);
            }
            if !self.offers.has_retained_content(&member.uid) {
                doomed.push(object);
            }
        }
        doomed.extend(self.offers.declined_sharers_of(&doomed));
        restore::advise_keeping(&doomed, out);
    }

    fn create_definitions(
        &mut self,
        cluster: &mut ClusterView,
        objects: Vec<Value>,
        out: &mut Report<'_>,
    ) -> Result<(), Failure> {
        let served =
            definitions::create(cluster, objects, self.offers.confirmation, self.driver.reborrow(), out)?;
        if let Some((served, sources)) = served.zip(self.sources.as_mut()) {
            let resources = &mut sources.server.resources;
            resources.retain(|old| served.iter().all(|new| new.to_string() != old.to_string()));
            resources.extend(served);
            self.undo.read_again();
        }
        Ok(())
    }

    /// Names the volumes that this command has retained in vain, and those that it leaves in danger.
    fn name_left_volumes(&self, out: &mut Report<'_>) {
        let mut needed: Vec<&Record> = self.undo.contents().members();
        needed.extend(self.undo.neighbors().into_iter().flat_map(|neighbors| &neighbors.members));
        storage::name_left_out(&self.undo, &needed, &self.offers.retained(), &self.kept_volumes, out);
        if let Some(finding) = storage::endangered(self.undo.endangered(), out.style) {
            out.empty_line();
            out.show("", &finding);
        }
    }

    fn restore(mut self, cluster: &mut ClusterView, out: &mut Report<'_>) -> Result<bool, Failure> {
        self.name_left_volumes(out);
        let mut losses = caveats::tell(cluster, &self.undo, self.sources.as_ref(), self.can_ask, out);
        if self.undo.contents().may_lack_claims() {
            let hint = if self.undo.contents().are_claims_forbidden() {
                "have somebody who may list them run this command at once"
            } else {
                "run this command again at once"
            };
            return Err(Failure::new("the saved file may lack claims, so nothing was restored").hint(hint));
        }
        if self.flags.has_manifests()
            && let Some(sentence) = manifests::missing(cluster, &self.undo, out.style)
        {
            out.tell(&sentence);
            losses.push(sentence);
        }
        out.empty_line();
        let Some(saved) = &self.saved else { return Err(Failure::new("bug: the objects were not saved")) };
        let objects = self.undo.contents().objects();
        let sources = self.sources.as_ref().filter(|_| self.undo.roots().count() == 1);
        let unused = sources.map(|sources| sources.server.unused()).unwrap_or_default();
        let history = self.undo.history();
        let members = self.undo.contents().members();
        let named = members.iter().filter(|it| !self.flags.has_manifests() && history.selection.names(it));
        let found = restore::Found {
            objects,
            saved,
            unused,
            unmounting: &self.unmounting,
            named_uids: named.map(|member| member.uid.clone()).collect(),
            intact_at_s: self.undo.roots().map(|root| history.period(root).earliest_s).min().unwrap_or(0),
        };
        let driver = self.driver.reborrow();
        let restored =
            restore::run_saved(cluster, found, &self.flags.settings, &mut self.offers, driver, out);
        // The user has needed these for the question, but a long plan has hidden them since.
        for sentence in losses.into_iter().filter(|_| restored.is_ok()) {
            out.conclude(Finding::new(Topic::Warning, sentence));
        }
        caveats::name_uninstalled_releases(cluster, &self.undo, out);
        self.forget_returned_neighbors(cluster);
        self.name_left_neighbors(out);
        storage::name_unlinked(cluster, &self.undo, out);
        let mut others = self.undo.endangered().to_vec();
        if let Ok(ending) = &restored {
            others
                .retain(|volume| ending.claims.iter().all(|claim| claim.volume != Volume::new(volume).name));
        }
        storage::conclude(cluster, &others, out);
        restored.map(|ending| ending.has_warning)
    }
}
