//! `kubectl gc undo`: finds a deletion in the past, saves its objects, retains their volumes, and restores them.

mod caveats;
mod choose;
mod contents;
mod definitions;
mod flags;
mod releases;
mod terminating;

use std::io::Write;

use self::contents::Contents;
pub(crate) use self::flags::Flags;
use crate::args::Format;
use crate::cluster::Cluster;
use crate::cluster::connection::Connection;
use crate::commands::restore;
use crate::commands::shared::driver::Driver;
use crate::commands::shared::past::Search;
use crate::commands::shared::past::trash::Trash;
use crate::commands::shared::rescue::Rescuer;
use crate::commands::shared::save::save_copies;
use crate::output::failure::Failure;
use crate::output::report::Report;

/// Returns whether something does not come back as it was.
pub(crate) fn run(
    cluster: &mut Cluster,
    flags: &Flags,
    connection: &Connection,
    mut driver: Driver<'_>,
    out: &mut Report<'_>,
) -> Result<bool, Failure> {
    let (filter, confirmation) = (flags.filter(cluster, out.style)?, flags.confirmation());
    let (mut search, mut rescuer) = (Search::run(cluster, &filter)?, Rescuer::new(&confirmation));
    match Trash::open(cluster, connection, flags.trash.as_deref(), flags.trash_key.as_deref()) {
        Ok(trash) => trash.into_iter().for_each(|trash| search.add_trash(trash, out.style)),
        Err(failure) if flags.trash.is_some() => {
            return Err(Failure::new("cannot read the trash").because(failure));
        }
        Err(failure) => out.warn(format!("the trash is not searched: {failure}")),
    }
    let batches = choose::choose(cluster, &mut search, flags, &mut rescuer, &mut driver, out)?;

    let mut contents = Contents::default();
    contents.read(cluster, &search, &batches, out.style);
    let mut saved =
        save_copies(cluster, contents.objects(), flags.settings.save.as_deref()).or_else(|failure| {
            // The disks cannot wait for another run.
            rescuer.run(cluster, &contents.members(), driver.reborrow(), out).and(Err(failure))
        })?;
    out.advise(
        &format!("{} To continue from it at any time:", saved.summary()),
        &saved.undo_command(out.style),
    );
    out.print(cluster)?;
    let mut volumes = rescuer.run(cluster, &contents.members(), driver.reborrow(), out)?;
    // A terminating volume can go at any time, and then only the file says that its disk was retained.
    if contents.add_volumes(volumes.as_deref().unwrap_or_default()) {
        saved.rewrite(cluster, contents.objects())?;
    }

    if definitions::create(cluster, &mut search.past, &contents, &confirmation, driver.reborrow(), out)? {
        contents.read(cluster, &search, &batches, out.style);
        saved.rewrite(cluster, contents.objects())?;
        out.tell(&saved.summary());
        volumes = rescuer.run(cluster, &contents.members(), driver.reborrow(), out)?;
    }
    let has_volumes = contents.add_deleted_volumes(&search, volumes.as_deref());
    let companions = terminating::explain(cluster, &contents.members(), volumes.as_deref(), out);
    if has_volumes || !companions.is_empty() {
        contents.add_live(companions);
        saved.rewrite(cluster, contents.objects())?;
    }

    let mut objects: Vec<_> = contents.objects().collect();
    let has_caveats = caveats::tell(cluster, &contents, &batches.concat(), out)
        | releases::keep_newer(cluster, &mut objects, out);
    if out.format == Format::Text {
        writeln!(out)?;
    }
    let objects = (objects, &saved);
    Ok(restore::run_saved(cluster, objects, (&flags.settings, rescuer), driver, out)? || has_caveats)
}
