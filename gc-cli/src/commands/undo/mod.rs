//! `kubectl gc undo`: finds a deletion in the past, saves its objects, retains their volumes, and restores them.

mod caveats;
mod choose;
mod contents;
mod definitions;
mod flags;
mod rescue;
mod terminating;

use std::io::Write;

use self::contents::Contents;
pub(crate) use self::flags::Flags;
use self::rescue::Rescuer;
use crate::args::Format;
use crate::cluster::Cluster;
use crate::commands::restore;
use crate::commands::shared::driver::Driver;
use crate::commands::shared::past::Search;
use crate::commands::shared::save::save_copies;
use crate::output::failure::Failure;
use crate::output::report::Report;

/// Returns whether something does not come back as it was.
pub(crate) fn run(
    cluster: &mut Cluster,
    flags: &Flags,
    mut driver: Driver<'_>,
    out: &mut Report<'_>,
) -> Result<bool, Failure> {
    let (filter, confirmation) = (flags.filter(cluster, out.style)?, flags.confirmation());
    let (mut search, mut rescuer) = (Search::run(cluster, &filter)?, Rescuer::new(&confirmation));
    let batches = choose::choose(cluster, &mut search, flags, &mut rescuer, &mut driver, out)?;

    let mut contents = Contents::default();
    contents.read(cluster, &search, &batches);
    let mut saved = save_copies(cluster, contents.objects(), flags.settings.save.as_deref())?;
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
        contents.read(cluster, &search, &batches);
        saved.rewrite(cluster, contents.objects())?;
        out.tell(&saved.summary());
        volumes = rescuer.run(cluster, &contents.members(), driver.reborrow(), out)?;
    }
    let companions = terminating::explain(cluster, &contents.members(), volumes.as_deref(), out);
    if !companions.is_empty() {
        contents.add_live(companions);
        saved.rewrite(cluster, contents.objects())?;
    }

    let has_caveats = caveats::tell(cluster, &contents, &batches.concat(), out);
    if out.format == Format::Text {
        writeln!(out)?;
    }
    let objects = (contents.objects().collect(), &saved);
    Ok(restore::run_saved(cluster, objects, (&flags.settings, &confirmation), driver, out)? || has_caveats)
}
