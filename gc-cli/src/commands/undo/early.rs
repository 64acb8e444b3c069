//! Saves one named object during the search, which takes seconds over a slow link.

use std::path::Path;
use std::thread;

use gc_client::ApiResource;
use gc_past::{Place, replay_deletions};
use gc_threads::Task;
use gc_undo::{Found, Selection};

use super::Session;
use crate::cluster::Cluster;
use crate::output::failure::Failure;
use crate::output::report::Report;
use crate::past::Sources;
use crate::past::trash::Trash;
use crate::save::{Saved, save_copies};

impl Session<'_, '_> {
    /// Opens the sources and searches them, while another thread saves the named object.
    pub(super) fn search_and_save_early(
        &mut self,
        cluster: &Cluster,
        out: &mut Report<'_>,
    ) -> Result<(Sources, Found), Failure> {
        let selection = self.undo.history().selection.clone();
        let path = self.flags.settings.save.as_deref();
        let result = thread::scope(|threads| {
            let saver = Task::start(threads, "save", || save(cluster, &selection, path));
            let result = self.open_sources(cluster).map(|sources| {
                let found = self.undo.search(&sources.with(cluster, out.style));
                (sources, found)
            });
            self.files.early = saver.join().flatten();
            result
        });
        if let (Err(_), Some(early)) = (&result, &self.files.early) {
            let text = format!("{} It lacks what went with the object. To restore it:", early.summary());
            out.advise(&text, early.undo_command());
        }
        result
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
}

/// Returns the file, if the watch cache has the object. Errors are left to the search, which reads and saves again.
fn save(cluster: &Cluster, selection: &Selection, path: Option<&Path>) -> Option<Saved> {
    let [wanted] = &selection.types[..] else { return None };
    let namespace = selection.namespace_of(wanted);
    // A cluster-scoped object, such as a namespace, is of little use without its contents.
    if wanted.name.is_empty() || namespace.is_empty() {
        return None;
    }
    let mut resource = ApiResource::clone(cluster.kinds.resolve_in_group(&wanted.group, &wanted.kind)?);
    cluster.use_stored_versions(std::slice::from_mut(&mut resource)).for_advice()?;
    let mut saved: Option<Saved> = None;
    replay_deletions(
        &**cluster.reader(),
        Place::new(&resource, namespace).named(&wanted.name),
        &mut |object| match &mut saved {
            Some(earlier) => _ = earlier.rewrite(cluster, [object].into_iter()),
            None => saved = save_copies(cluster, [object].into_iter(), path).ok(),
        },
    );
    saved
}
