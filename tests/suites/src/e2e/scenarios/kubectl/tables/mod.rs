//! The tables, one for each topic.

mod certificates;
mod exec_plugins;
mod failures;
mod flags;
mod kubeconfigs;
mod manifests;
mod names;
mod pods;
mod routes;
mod selectors;

use super::row::Row;

/// Rows that are run and reported as one test.
pub struct Table {
    /// The name that is printed, and that `--only` selects.
    pub name: &'static str,
    pub(super) rows: &'static [Row],
}

pub const TABLES: &[Table] = &[
    Table { name: "like_kubectl_pods", rows: pods::ROWS },
    Table { name: "like_kubectl_names", rows: names::ROWS },
    Table { name: "like_kubectl_failures", rows: failures::ROWS },
    Table { name: "like_kubectl_kubeconfigs", rows: kubeconfigs::ROWS },
    Table { name: "like_kubectl_certificates", rows: certificates::ROWS },
    Table { name: "like_kubectl_exec_plugins", rows: exec_plugins::ROWS },
    Table { name: "like_kubectl_routes", rows: routes::ROWS },
    Table { name: "like_kubectl_flags", rows: flags::ROWS },
    Table { name: "like_kubectl_selectors", rows: selectors::ROWS },
    Table { name: "like_kubectl_manifests", rows: manifests::ROWS },
];
