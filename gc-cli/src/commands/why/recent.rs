//! `kubectl gc why` for an object whose deletion no journal has: what the API server still remembers.

use gc_core::Target;
use gc_undo::{Links, Selection, Wanted};
use gc_why::Diagnosis;
use serde_json::json;

use crate::args::Format;
use crate::cluster::ClusterView;
use crate::commands::shared::past::{self, print};
use crate::output::report::Report;

/// Says when the object was deleted, and with what. Returns `None`, and prints nothing, if that is not found.
pub(super) fn why_it_was_deleted(
    cluster: &ClusterView,
    target: &Target,
    diagnosis: &Diagnosis,
    out: &mut Report<'_>,
) -> Option<()> {
    let mut selection = Selection::default();
    selection.types = vec![Wanted::new(&target.resource, &target.name)];
    selection.namespace.clone_from(&target.namespace);
    let search = past::search(cluster, selection, out.style).ok()?;
    let (record, links) = (search.deletions().first()?.first, Links::new(&search.found.records));
    let mut roots = search.deletions_of(&|_| true).into_iter().flat_map(|deletion| deletion.roots);
    let root =
        roots.find(|root| links.members([&*root.uid]).iter().any(|member| member.uid == record.uid))?;
    let leader = Some(root).filter(|root| root.uid != record.uid);
    if out.format != Format::Text {
        let mut deletion = print::to_json(cluster, &search, record);
        deletion["causes"] = leader.iter().map(|root| print::to_json(cluster, &search, root)).collect();
        let mut answer = json!({ "deletion": deletion });
        if let Some(notes) = diagnosis.to_json(out.style.for_diagnosis()).get("notes") {
            answer["notes"] = notes.clone();
        }
        out.add(answer);
        return Some(());
    }
    let cause = match leader {
        Some(root) => format!("It belonged to {}, which was deleted too.", print::subject(root)),
        None => "No deletion that took it along was found.".into(),
    };
    let when = print::ago(search.period(record), search.now_s);
    out.separate();
    out.lines(
        "",
        &format!(
            "{} was deleted {when}. {cause} The API server's audit log says who did it.",
            print::name(record)
        ),
    );
    if !root.is_routine {
        out.advise("To take that back, before the API server forgets it:", print::undo_command(root));
    }
    Some(())
}
