//! Compares the cluster after a deletion with its start, and saves what has gone without having been predicted.

use std::collections::BTreeSet;

use gc_graph::Uid;
use gc_past::current_version;
use gc_undo::{Gap, Record};
use serde_json::{Value, json};

use super::Flags;
use crate::cluster::ClusterView;
use crate::commands::preview::Survey;
use crate::output::failure::Failure;
use crate::output::report::Report;
use crate::past::{self, print};
use crate::save::save_copies;

/// The cluster before the first DELETE.
pub(super) struct Start {
    version: u64,
    namespaces: BTreeSet<String>,
    pub(super) predicted: BTreeSet<Uid>,
}

impl Start {
    /// `None` if no namespace is affected, or the server's version is unknown.
    pub(super) fn read(cluster: &ClusterView, survey: &Survey) -> Option<Start> {
        let preview = &survey.plan.preview;
        let predicted: BTreeSet<Uid> = preview.deleted.iter().chain(&preview.unknown).cloned().collect();
        let nodes = predicted.iter().filter_map(|uid| cluster.inventory.graph().get(uid));
        let namespaces: BTreeSet<String> =
            nodes.map(|node| node.namespace().to_owned()).filter(|it| !it.is_empty()).collect();
        let home = namespaces.first()?;
        let resources = past::resources(cluster);
        let read = current_version(&**cluster.reader(), &resources, home);
        let (version, _) = cluster.outcome(&"the current version", read).for_advice()?;
        Some(Start { version, namespaces, predicted })
    }

    /// Names and saves the objects. Returns them for scripts, if there are any.
    pub(super) fn compare(
        &self,
        cluster: &mut ClusterView,
        flags: &Flags,
        out: &mut Report<'_>,
    ) -> Result<Option<Value>, Failure> {
        cluster.rediscover()?;
        let is_unexpected =
            |record: &Record| !record.is_routine && !self.predicted.contains(&Uid::new(&record.uid));
        let mut found = past::open(cluster)?.deleted_since(self.version, &self.namespaces, is_unexpected);
        // The plan has named the resources that the user may not list, and the definitions that go.
        found.gaps.retain(|_, gap| matches!(gap, Gap::Expired | Gap::Failed(_)));
        for sentence in print::gaps(cluster, &found.gaps, None, out.style) {
            out.warn(format!("cannot check whether other objects have gone too. {sentence}"));
        }
        if found.records.is_empty() {
            return Ok(None);
        }
        out.tell(&format!(
            "Also deleted in the meantime, but not in the plan: {}. Whether this command has caused that is unknown.",
            print::names(found.records.values(), out.style)
        ));
        let reference = |Record { id, api_version, uid, .. }: &Record| json!({"apiVersion": api_version, "kind": id.kind, "namespace": id.namespace, "name": id.name, "uid": uid});
        let mut fields = json!({"objects": Vec::from_iter(found.records.values().map(reference))});
        if !flags.no_save {
            let saved = save_copies(
                cluster,
                found.records.values().filter_map(Record::object),
                flags.save.as_deref(),
            )?;
            let text = format!(
                "{} To undo everything, give both files to one restore. For these alone:",
                saved.summary()
            );
            out.advise(&text, saved.undo_command());
            fields["saved"] = saved.to_json();
        }
        Ok(Some(fields))
    }
}
