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

pub(crate) use self::sources::{Sources, deleted_names, open, resources};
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
    let mut history = search_narrowly(cluster, sources, selection, style);
    history.widen_fully(&sources.with(cluster, style));
    history
}

/// Only the deleted objects of a selection.
pub(crate) fn search_narrowly(
    cluster: &Cluster,
    sources: &Sources,
    selection: Selection,
    style: &Style,
) -> History {
    let mut history = History::new(selection, cluster.now_s());
    history.search_selection(&sources.with(cluster, style));
    history
}
