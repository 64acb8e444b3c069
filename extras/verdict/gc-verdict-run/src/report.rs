//! What the verdict adds to `/metrics` and `/status`.

use std::fmt;
use std::sync::Arc;

use gc_telemetry::metrics_page::Page;
use gc_telemetry::reporter::{Reporter, Sections};

use crate::dry_run::DryRun;

/// Reports the verdict of the dry run. Without one, the metric is 0.
#[derive(Debug)]
pub struct VerdictReport(pub Option<Arc<DryRun>>);

impl Reporter for VerdictReport {
    fn encode_metrics(&self, page: &mut Page<'_>) -> fmt::Result {
        let help = "Objects that --dry-run would have deleted, and that nobody else has deleted yet";
        page.gauge("gc_dry_run_garbage_objects", help, self.0.as_deref().map_or(0, DryRun::garbage_len))
    }

    fn add_status(&self, sections: &mut Sections, limit: usize) {
        if let Some(dry_run) = &self.0 {
            let verdict = dry_run.verdict(limit);
            sections.add_field("verdict", &verdict);
            sections.paragraph.extend(verdict.lines());
        }
    }
}
