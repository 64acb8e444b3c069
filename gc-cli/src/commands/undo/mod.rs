//! `kubectl gc undo`: finds a deletion in the past, saves its objects, retains their volumes, and restores them.

mod caveats;
mod choose;
mod contents;
mod definitions;
mod flags;
mod releases;
mod terminating;

use std::io::Write;

use gc_undo::disks::needs_retain_for_restore;

use self::contents::Contents;
pub(crate) use self::flags::Flags;
use crate::args::Format;
use crate::cluster::Cluster;
use crate::cluster::connection::Connection;
use crate::commands::restore;
use crate::commands::shared::driver::Driver;
use crate::commands::shared::past::Search;
use crate::commands::shared::past::trash::Trash;
use crate::commands::shared::save::save_copies;
use crate::commands::shared::volumes::RetainOffers;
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
    let mut search = Search::run(cluster, &filter)?;
    let mut offers = RetainOffers::new(&confirmation);
    match Trash::open(cluster, connection, flags.trash.as_deref(), flags.trash_key.as_deref()) {
        Ok(trash) => trash.into_iter().for_each(|trash| search.add_trash(trash, out.style)),
        Err(failure) if flags.trash.is_some() => {
            return Err(Failure::new("cannot read the trash").because(failure));
        }
        Err(failure) => out.warn(format!("the trash is not searched: {failure}")),
    }
    let batches = choose::choose(cluster, &mut search, flags, &mut offers, &mut driver, out)?;

    let mut contents = Contents::default();
    contents.read(cluster, &search, &batches, out.style);
    let mut saved =
        save_copies(cluster, contents.objects(), flags.settings.save.as_deref()).or_else(|failure| {
            // The disks cannot wait for another run.
            offers
                .offer_for(cluster, &contents.members(), needs_retain_for_restore, driver.reborrow(), out)
                .and(Err(failure))
        })?;
    out.advise(
        &format!("{} To continue from it at any time:", saved.summary()),
        &saved.undo_command(out.style),
    );
    out.print(cluster)?;
    let mut volumes =
        offers.offer_for(cluster, &contents.members(), needs_retain_for_restore, driver.reborrow(), out)?;
    // A terminating volume can go at any time, and then only the file says that its disk was retained.
    if contents.add_volumes(volumes.as_deref().unwrap_or_default()) {
        saved.rewrite(cluster, contents.objects())?;
    }

    if definitions::create(cluster, &mut search.past, &contents, &confirmation, driver.reborrow(), out)? {
        contents.read(cluster, &search, &batches, out.style);
        saved.rewrite(cluster, contents.objects())?;
        out.tell(&saved.summary());
        volumes = offers.offer_for(
            cluster,
            &contents.members(),
            needs_retain_for_restore,
            driver.reborrow(),
            out,
        )?;
    }
    let has_volumes = contents.add_deleted_volumes(&search, volumes.as_deref());
    let companions = terminating::explain(cluster, &contents.members(), volumes.as_deref(), out);
    if has_volumes || !companions.is_empty() {
        contents.add_live(companions);
        saved.rewrite(cluster, contents.objects())?;
    }

    offers.name_unneeded(&contents.members(), out);
    let mut objects: Vec<_> = contents.objects().collect();
    let has_caveats = caveats::tell(cluster, &contents, &batches.concat(), out)
        | releases::keep_newer(cluster, &mut objects, out);
    if out.format == Format::Text {
        writeln!(out)?;
    }
    Ok(restore::run_saved(cluster, objects, &saved, &flags.settings, offers, driver, out)? || has_caveats)
}
