//! Searches the past for deletions, for `undo`, `deleted`, `why` and `delete`.

pub(crate) mod print;
mod sources;
mod table;
pub(crate) mod trash;

use gc_undo::{History, Selection, Wanted};

pub(crate) use self::sources::{Sources, open, resources};
pub(crate) use self::table::table;
use crate::cluster::{Cluster, ClusterView};
use crate::output::failure::Failure;
use crate::output::style::Style;

/// The types that kubectl means by `word`: one, or those of a category such as `all`. `None` if the server has none.
pub(crate) fn wanted(cluster: &Cluster, word: &str, name: &str) -> Option<Vec<Wanted>> {
    let words = cluster.types.category(word).unwrap_or_else(|| vec![word.into()]);
    words.iter().map(|word| Some(Wanted::new(cluster.resource(word)?, name))).collect()
}

/// The deleted objects of a selection, and those that can have taken them along, as far as the server remembers.
pub(crate) fn search(cluster: &ClusterView, selection: Selection, style: &Style) -> Result<History, Failure> {
    let sources = Sources::of_server(cluster)?;
    let mut history = History::new(selection, cluster.now_s());
    complete(&mut history, &sources, cluster, style);
    history.widen();
    complete(&mut history, &sources, cluster, style);
    Ok(history)
}

fn complete(history: &mut History, sources: &Sources, cluster: &ClusterView, style: &Style) {
    while let Some(read) = history.next_read() {
        let answer = sources.answer(cluster, &read, &history.found.records, style);
        history.observe(&read, answer, cluster.now_s());
    }
}
