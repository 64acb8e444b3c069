//! The metrics of observed deletions. All series exist from the start, so that `increase` sees the first deletion.

use std::fmt;

use gc_journal::tally::{Category, Cause, DATA_SIZES, SIZES, Tally};
use gc_telemetry::metrics_page::Page;

pub(crate) fn encode_tally(page: &mut Page<'_>, tally: &Tally) -> fmt::Result {
    let objects = Cause::ALL.iter().flat_map(|&cause| {
        Category::ALL
            .iter()
            .map(move |&it| ([("cause", cause.as_str()), ("type", it.as_str())], tally.objects(cause, it)))
    });
    let help = "Objects whose deletion a watch has shown, whoever has deleted them, by root cause and type";
    page.counters("gc_observed_deletions", help, objects)?;
    let cascades = Cause::ALL.iter().filter(|it| **it != Cause::Direct).flat_map(|&cause| {
        let labels = |size: usize| [("cause", cause.as_str().to_owned()), ("over", size.to_string())];
        SIZES.map(|size| (labels(size), tally.cascades_over(cause, size)))
    });
    let help = "Observed deletions that have taken more than this number of objects along";
    page.counters("gc_observed_cascades", help, cascades)?;
    let types = Cause::ALL.iter().flat_map(|&cause| Category::DATA.map(|category| (cause, category)));
    // A namespace or a definition that is deleted directly is the root of a cascade.
    let types = types.filter(|(cause, category)| {
        *cause != Cause::Direct || matches!(category, Category::Claims | Category::Volumes)
    });
    let data = types.flat_map(|(cause, category)| {
        let labels = |size: usize| {
            [
                ("cause", cause.as_str().to_owned()),
                ("type", category.as_str().to_owned()),
                ("over", size.to_string()),
            ]
        };
        DATA_SIZES.map(|size| (labels(size), tally.data_over(cause, category, size)))
    });
    let help = "Observed deletions that have removed more than this number of objects of a type with data";
    page.counters("gc_observed_data_deletions", help, data)
}
