//! Says which deletions the journal lacks, and how to get more.

use gc_core::journal::Deletions;

/// One sentence or two for each gap in the requested period. `is_one_cascade` is true with `--because`.
pub(super) fn describe(deletions: &Deletions, is_one_cascade: bool) -> Vec<String> {
    let Deletions { since, complete_since, started_at, has_file, unwritten_entries, .. } = *deletions;
    // A cascade cannot have deleted anything before its cause.
    let causes = deletions.causes.iter().map(|it| &it.object).chain(&deletions.objects);
    let is_known = |_: &_| is_one_cascade && causes.clone().all(|it| !it.was_seen_late && it.was_observed);
    let is_whole = deletions.causes.iter().all(|it| it.lost == 0);
    let first = causes.clone().map(|it| it.time).min().filter(is_known).filter(|_| is_whole);
    let since = first.map_or(since, |first| first.max(since));

    let mut gaps = Vec::new();
    let audit_log = "Only the API server's audit log has earlier deletions.";
    if since < complete_since {
        gaps.push(match (has_file, complete_since <= started_at) {
            (false, true) => format!(
                "The journal begins at {started_at:.0}, when gc-daemon started. {audit_log} To keep the journal \
                 across restarts, run gc-daemon with --journal-file."
            ),
            (false, false) => format!(
                "This list is incomplete: the journal was full, and has dropped its entries before \
                 {complete_since:.0}. {audit_log} To keep more, run gc-daemon with --journal-file."
            ),
            (true, true) => format!("The journal begins at {complete_since:.0}. {audit_log}"),
            (true, false) => format!(
                "This list is incomplete: the journal's files have more entries than gc-daemon keeps or reads at \
                 once, so it begins at {complete_since:.0}. Select one namespace with -n, or search the API \
                 server's audit log."
            ),
        });
    }
    if since.max(complete_since) < started_at {
        gaps.push(format!(
            "gc-daemon was restarted at {started_at:.0}. Deletions while it was not running are only in the API \
             server's audit log."
        ));
    }
    if 0 < unwritten_entries {
        gaps.push(format!(
            "This list may be incomplete: {unwritten_entries} entries could not be written to --journal-file. The \
             log of gc-daemon says why."
        ));
    }
    gaps
}
