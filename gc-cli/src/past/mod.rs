//! Searches the past for deletions, for `undo`, `deleted`, `why` and `delete`.

pub(crate) mod audit;
pub(crate) mod causes;
pub(crate) mod disks;
pub(crate) mod explain;
pub(crate) mod journal;
pub(crate) mod print;
mod sources;
mod table;
pub(crate) mod trash;

use gc_undo::{History, Selection, Wanted};

pub(crate) use self::sources::{Sources, open, resources};
pub(crate) use self::table::{table, table_from};
use crate::cluster::Cluster;
use crate::output::style::Style;

/// The types that kubectl means by `word`: one, or those of a category such as `all`. `None` if the server has none.
pub(crate) fn wanted(cluster: &Cluster, word: &str, name: &str) -> Option<Vec<Wanted>> {
    let words = cluster.types.category(word).unwrap_or_else(|| vec![word.into()]);
    words.iter().map(|word| Some(Wanted::new(cluster.resource(word)?, name))).collect()
}

/// The deleted objects of a selection, and those that can have taken them along. This is for a list: most objects have
/// only their metadata, and must not be saved or restored.
pub(crate) fn search(cluster: &Cluster, sources: &Sources, selection: Selection, style: &Style) -> History {
    sources.server.skip_contents();
    let mut history = History::new(selection, cluster.now_s());
    complete(&mut history, sources, cluster, style);
    history.widen_fully();
    complete(&mut history, sources, cluster, style);
    history
}

/// Answers the reads that the history asks for.
pub(crate) fn complete(history: &mut History, sources: &Sources, cluster: &Cluster, style: &Style) {
    while let Some(read) = history.next_read() {
        let answer = sources.answer(cluster, &read, &history.found.records, style);
        history.observe(&read, answer, cluster.now_s());
    }
}
