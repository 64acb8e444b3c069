//! The pages of the journal.

use gc_serve::{Answer, Query, Routes, Viewer};

use crate::part::JournalPart;

const INDEX: &str = "\
/debug/journal
            why objects were deleted or changed, the newest first, in JSON;
            ?uid=UID, or ?resource=pods&namespace=NAMESPACE&name=NAME, or ?auditID=ID
/debug/journal/deleted
            the deleted objects and their root causes, the oldest first, in JSON; ?since=SECONDS,
            ?namespace=NAMESPACE, ?because=TYPE/NAME or UID, ?search=TEXT, ?limit=N, ?continue=TOKEN
";

impl Routes for JournalPart {
    fn index(&self) -> &'static str {
        INDEX
    }

    fn page(&self, path: &str, query: &Query, _viewer: &Viewer<'_>) -> Option<Answer> {
        Some(match path {
            "/debug/journal" => match self.journal.find(query) {
                Ok(records) => Answer::json(&records),
                Err(error) => Answer::error(400, &error.to_string()),
            },
            "/debug/journal/deleted" => {
                match self.journal.deleted_with_volumes(&self.state, query, &|_, _| true) {
                    Ok(deletions) => Answer::json(&deletions),
                    Err(error) => Answer::error(400, &error.to_string()),
                }
            }
            _ => return None,
        })
    }
}
