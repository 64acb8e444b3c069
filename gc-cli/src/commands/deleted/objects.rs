//! Each deleted object with its cause, for scripts, `--because` and `-o wide`.

use std::collections::BTreeMap;

use gc_api::json::Json;
use gc_journal::journal::Deletions;
use gc_print::{Block, Cell};
use gc_undo::{Account, History, Record};
use serde_json::{Value, json};

use crate::cluster::Cluster;
use crate::output::json::time;
use crate::output::report::Report;
use crate::output::text;
use crate::past::explain::Explained;
use crate::past::{audit, print};

/// With the fields of `-o json`.
pub(super) struct Objects {
    /// The objects that have taken others along.
    pub(super) causes: Vec<Value>,
    /// The oldest comes first.
    pub(super) all: Vec<Value>,
}

impl Objects {
    /// `members` are the objects of the history that are listed. `everything` has all its deletions.
    pub(super) fn merge(
        cluster: &Cluster,
        history: &History,
        everything: &Account<'_>,
        mut members: Vec<&Record>,
        noted: Option<&Deletions>,
    ) -> Objects {
        members.sort_by_key(|member| (member.deleted_by, &member.uid));
        let mut all = Vec::from_iter(noted.iter().flat_map(|noted| &noted.objects).map(|it| json!(it)));
        complete(&mut all, members.iter().map(|member| print::to_json(cluster, history, member)));
        all.sort_by_cached_key(|object| object.time_s("time"));
        let mut roots = BTreeMap::new();
        for object in &mut all {
            let root = everything.root_of(object.text("uid")).filter(|root| object["uid"] != root.uid);
            // Only the journal names an owner that it has never seen.
            object["cause"] = root.map_or(object.text("cause"), |root| &root.uid).into();
            roots.extend(root.map(|root| ((root.deleted_by, &root.uid), root)));
        }

        let mut causes = Vec::from_iter(noted.iter().flat_map(|noted| &noted.causes).map(|it| json!(it)));
        complete(&mut causes, roots.values().map(|root| print::to_json(cluster, history, root)));
        let mut counts: BTreeMap<&str, usize> = BTreeMap::new();
        for object in &all {
            *counts.entry(object.text("cause")).or_default() += 1;
        }
        for cause in &mut causes {
            cause["count"] = counts.get(cause.text("uid")).copied().unwrap_or(0).into();
            cause["lost"] = cause.number("lost").into();
        }
        causes.retain(|cause| cause["count"] != 0 || cause["lost"] != 0);
        Objects { causes, all }
    }

    /// Gives the objects with a known cause the field `explanation`.
    pub(super) fn add_explanations(&mut self, explained: &[Explained<'_>]) {
        let causes: BTreeMap<&str, String> =
            explained.iter().map(|it| (&*it.record.uid, it.cause.to_string())).collect();
        for object in &mut self.all {
            if let Some(cause) = causes.get(object.text("uid")) {
                object["explanation"] = cause.as_str().into();
            }
        }
    }

    pub(super) fn write(&self, namespace: &str, out: &mut Report<'_>) {
        let causes: BTreeMap<&str, &Value> = self.causes.iter().map(|it| (it.text("uid"), it)).collect();
        let mut rows = vec![["AT THE LATEST", "OBJECT", "NOTES"].map(String::from).to_vec()];
        for object in &self.all {
            let cause = causes.get(object.text("cause"));
            let notes = [
                cause.map(|cause| format!("with {}", name(cause, object.text("namespace")))),
                object["claim"].as_str().map(|claim| format!("of {claim}")),
                (object["isTerminating"] == true).then(|| "still terminating".into()),
                (object["reason"] == "expired").then(|| "its time to live was over".into()),
            ];
            let notes = Vec::from_iter(notes.into_iter().flatten()).join(", ");
            rows.push(vec![time(object.time_s("time").unwrap_or(0)), name(object, namespace), notes]);
        }
        if !self.all.is_empty() {
            out.separate();
            out.table("", &rows);
        }
    }

    /// Says for each cause, or else for a single object, how to find who has deleted it.
    pub(super) fn write_causes(&self, explained: &[Explained<'_>], out: &mut Report<'_>) {
        let single = self
            .all
            .last()
            .filter(|last| self.causes.is_empty() && self.all.iter().all(|it| it["name"] == last["name"]));
        let is_garbage = |root: &&Value| {
            explained.iter().any(|it| it.cause.is_wrong_reference() && root["uid"] == it.record.uid)
        };
        let roots = self.causes.iter().chain(single);
        for root in roots.filter(|root| root["wasObserved"] != false && !is_garbage(root)) {
            let mut notes: Vec<Vec<Cell>> = Vec::new();
            if 0 < root.number("lost") {
                let text = format!("the journal has dropped at least {} of its objects", root["lost"]);
                notes.push(vec!["Missing".into(), text.into()]);
            }
            if root["reason"] != "expired" && root["resource"] != "" {
                let query = audit::query(root.text("resource"), root.text("namespace"), root.text("name"));
                notes.push(vec!["Who did it".into(), query]);
            }
            if !notes.is_empty() {
                out.paragraph(&name(root, ""));
                out.push(Block::Table("  ", notes));
            }
        }
    }
}

/// Adds the objects, and the fields of each object, that the journal lacks.
fn complete(noted: &mut Vec<Value>, others: impl Iterator<Item = Value>) {
    let positions: BTreeMap<String, usize> =
        noted.iter().map(|it| it.text("uid").to_owned()).zip(0..).collect();
    for other in others {
        match positions.get(other.text("uid")).and_then(|position| noted.get_mut(*position)) {
            Some(known) => print::add_fields(known, &other),
            None => noted.push(other),
        }
    }
}

fn name(object: &Value, shown_namespace: &str) -> String {
    let [kind, api_version, namespace, name] =
        ["kind", "apiVersion", "namespace", "name"].map(|it| object.text(it));
    text::name(kind, api_version, namespace, name, shown_namespace)
}
