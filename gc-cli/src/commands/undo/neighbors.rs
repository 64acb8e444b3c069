//! Offers what was deleted at about the same time as the chosen objects.

use std::cell::Cell;

use gc_api::ObjectExt;
use gc_print::Command;
use gc_undo::Record;
use serde_json::Value;

use super::Session;
use super::caveats::read_live;
use crate::cluster::Cluster;
use crate::commands::restore;
use crate::output::failure::Failure;
use crate::output::finding::{Finding, Topic};
use crate::output::kinds;
use crate::output::report::Report;
use crate::output::text::shorten;
use crate::past::print;
use crate::save::save_copies;

const TITLE: &str = "Deleted at about the same time, but not selected";
/// A sentence names this many of the neighbors.
const NAMES_MAX: usize = 8;

/// Whether the neighbors are taken back too.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Offer {
    Accepted,
    Declined,
}

impl Session<'_, '_> {
    /// Saves the neighbors in a file of their own, and asks if that is possible.
    pub(super) fn offer_neighbors(
        &mut self,
        cluster: &Cluster,
        objects: Vec<Value>,
        out: &mut Report<'_>,
    ) -> Result<Offer, Failure> {
        let needless = restore::needless(cluster, objects.clone(), &self.flags.settings, out.style);
        self.undo.drop_neighbors(|root| needless.contains(&root.id));
        let neighbors = self.undo.neighbors().filter(|neighbors| !neighbors.roots.is_empty());
        let Some((neighbors, saved)) = neighbors.zip(self.files.chosen.as_ref()) else {
            return Ok(Offer::Declined);
        };
        // In the file of the chosen objects, `restore -f` would create them against the user's answer.
        let file = save_copies(cluster, objects.into_iter(), Some(&saved.sibling("nearby", "yaml")))?;
        if self.can_ask {
            out.paragraph(&format!("{TITLE}:"));
            write_kinds(&neighbors.roots, out);
            let answer = self.driver.reborrow().ask(cluster, "Do you want these back too? [y/N]", out)?;
            if matches!(answer.as_deref(), Some("y" | "Y" | "yes" | "all")) {
                self.undo.accept_neighbors();
                self.files.accepted_neighbors = Some(file);
                return Ok(Offer::Accepted);
            }
        }
        self.files.declined_neighbors = Some(file);
        Ok(Offer::Declined)
    }

    /// An operator often makes its own objects again as soon as the chosen ones are back.
    pub(super) fn forget_returned_neighbors(&mut self, cluster: &Cluster) {
        // Each takes a request. Once the sentence is full of missing ones, the others change only its count.
        let missing = Cell::new(0);
        self.undo.drop_neighbors(|root| {
            let is_back = missing.get() <= NAMES_MAX && has_returned(cluster, root);
            missing.set(missing.get() + usize::from(!is_back));
            is_back
        });
    }

    /// An operator such as Zalando's gives its StatefulSet no owner, only a label with the name of its object.
    fn is_left_to_operator(&self, neighbor: &Record) -> bool {
        let object = neighbor.object().unwrap_or_default();
        let Some(labels) = object["metadata"]["labels"].as_object() else { return false };
        let is_named = |Record { id, .. }: &Record| {
            !gc_api::is_built_in(&id.group)
                && id.namespace == neighbor.id.namespace
                && labels.values().any(|it| *it == id.name)
        };
        matches!(&*neighbor.id.kind, "StatefulSet" | "Pod")
            && self.undo.contents().members().into_iter().any(is_named)
    }

    pub(super) fn name_left_neighbors(&self, out: &mut Report<'_>) {
        let Some(neighbors) = self.undo.neighbors() else { return };
        let style = out.style;
        if !neighbors.namespaces.is_empty() {
            let names =
                Vec::from_iter(neighbors.namespaces.iter().map(|namespace| namespace.id.name.clone()));
            let text = format!(
                "Other namespaces were deleted at about the same time: {}. To choose:",
                style.list(&names)
            );
            out.todo(&text, Command::plugin("undo namespaces"));
        }
        let Some((saved, file)) = self.files.chosen.as_ref().zip(self.files.declined_neighbors.as_ref())
        else {
            return;
        };

        let mut roots = Vec::from_iter(&neighbors.roots);
        if roots.is_empty() {
            return;
        }
        roots.sort_by_key(|root| (root.importance(), &root.id));
        let definitions = roots.iter().filter(|root| root.is_definition());
        let definitions = Vec::from_iter(definitions.map(|definition| &definition.id.name));
        if !definitions.is_empty() {
            out.todo(
                "Definitions (CRDs) were deleted at about the same time, and their objects may be in no file. To save \
                 those before they expire, run at once:",
                Command::plugin("undo crd").words(definitions),
            );
        }
        for deployer in &neighbors.deployers {
            let text = format!(
                "{} had deployed these objects, and was deleted too. It may have deleted more. To bring it back with \
                 all of that, run at once:",
                print::name(deployer)
            );
            out.todo(&text, print::undo_command(deployer));
        }
        let names = Vec::from_iter(roots.iter().map(|root| print::subject(root)));
        let names = shorten(names.iter().map(String::as_str).collect(), style.shown_max().max(NAMES_MAX));
        let text = format!(
            "{TITLE}: {names}. Some may have been deleted on purpose. {} To bring these back too, or with TYPE/NAME at \
             the end only some:",
            file.short_summary()
        );
        let command = saved.undo_command().word("-f").word(&file.path.to_string_lossy());
        let may_belong = neighbors.serves_chosen
            || roots.iter().any(|root| !root.home().is_empty() && !self.is_left_to_operator(root));
        // A user who was asked has declined them.
        let topic = if may_belong && !self.can_ask { Topic::Warning } else { Topic::Note };
        out.conclude(Finding::new(topic, text).with([command]));
    }
}

/// Whether the cluster has an object of this name again, with the same contents.
fn has_returned(cluster: &Cluster, record: &Record) -> bool {
    let Some((live, saved)) = read_live(cluster, record).zip(record.object()) else { return false };
    let mut fields = saved.as_object().into_iter().flatten();
    live.uid() != record.uid && fields.all(|(field, value)| field == "metadata" || live[field] == *value)
}

fn write_kinds(roots: &[Record], out: &mut Report<'_>) {
    let objects = roots.iter().map(|Record { id, release, .. }| kinds::Named {
        namespace: &id.namespace,
        kind: if release.is_some() { "Helm release" } else { &id.kind },
        group: &id.group,
        name: release.as_ref().unwrap_or(&id.name),
    });
    out.listing("  ", &kinds::rows(objects, out.style));
}
