//! What the journal adds to `/metrics` and `/status`.

use std::fmt;

use gc_journal::journal::PastCascade;
use gc_telemetry::metrics_page::Page;
use gc_telemetry::problems::{Problem, Problems};
use gc_telemetry::reporter::{Reporter, Sections};
use gc_threads::lock;

use crate::metrics::encode_tally;
use crate::part::JournalPart;

/// Size thresholds for large cascades, in objects (R5h). `/metrics` counts the cascades above each threshold, and
/// `/status` lists those above the first.
const LARGE: [usize; 3] = [100, 1_000, 10_000];

impl Reporter for JournalPart {
    fn encode_metrics(&self, page: &mut Page<'_>) -> fmt::Result {
        encode_tally(page, &lock(&self.observed.tally))?;
        let help = "Owners that have taken more than this number of objects along within the last week";
        let cascades = self.journal.cascades_of_owners();
        let over = |limit| cascades.iter().filter(|it| limit < it.objects).count();
        page.gauges("gc_large_cascades", help, LARGE.map(|limit| ([("over", limit)], over(limit))))?;
        let help = "Objects that another client has deleted while --cascade-limit held them";
        page.counter("gc_held_objects_deleted", help, self.observed.bypassed_holds.count() as u64)?;
        let help = "Entries of the journal that could not be written to --journal-file";
        page.counter("gc_journal_file_lost_entries", help, self.journal.lost_count())
    }

    fn cache_entries(&self) -> Option<(&'static str, usize)> {
        Some(("journal", self.journal.entry_count()))
    }

    fn add_status(&self, sections: &mut Sections, _limit: usize) {
        let bypassed = self.observed.bypassed_holds.problems();
        sections.add_list("deletedHeldObjects", "held objects that others have deleted", bypassed);
        sections.add_list("largeCascades", "large deletions of the last week", self.large_cascades());
    }
}

impl JournalPart {
    /// They are reported even without `--cascade-limit`.
    fn large_cascades(&self) -> Problems {
        let mut cascades = self.journal.cascades_of_owners();
        cascades.retain(|it| LARGE[0] < it.objects);
        let describe = |it: &PastCascade| {
            Problem::of(&it.owner, format!("took {} objects along at {}", it.objects, it.time))
        };
        Problems::new(cascades.len(), cascades.iter().map(describe))
    }
}
