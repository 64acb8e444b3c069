//! `kubectl gc why` for an object that is gone: what the API server and the trash remember, with the journal's causes.

use gc_core::Target;
use gc_core::journal::{self, Volumes};
use gc_undo::{Deletion, Links, Selection, Wanted};
use gc_why::Diagnosis;
use serde_json::json;

use crate::args::Format;
use crate::cluster::ClusterView;
use crate::commands::shared::past::disks::Disks;
use crate::commands::shared::past::{self, Sources, print};
use crate::output::report::Report;

/// Says when the object was deleted, with what, and how to take that back. Returns `None`, and prints nothing, if the
/// `sources` lack the deletion that the journal has `noted`, and any later one.
pub(super) fn why_it_was_deleted(
    cluster: &ClusterView,
    sources: &Sources,
    target: &Target,
    noted: Option<&journal::Record>,
    diagnosis: &Diagnosis,
    out: &mut Report<'_>,
) -> Option<()> {
    let mut selection = Selection::default();
    selection.types = vec![Wanted::new(&target.resource, &target.name)];
    selection.namespace.clone_from(&target.namespace);
    let history = past::search(cluster, sources, selection, out.style);
    let record = history.deletions().first()?.first;
    let other_time = noted.filter(|noted| noted.uid != record.uid).and_then(|noted| noted.time.parse().ok());
    if Some(history.period(record).latest_s) < other_time.map(jiff::Timestamp::as_second) {
        return None;
    }
    let noted = noted.filter(|noted| noted.uid == record.uid);

    let links = Links::new(&history.found.records);
    let mut roots = history.deletions_of(&|_| true).into_iter().flat_map(|deletion| deletion.roots);
    let root =
        roots.find(|root| links.members([&*root.uid]).iter().any(|member| member.uid == record.uid))?;
    let leader = Some(root).filter(|root| root.uid != record.uid);
    if out.format != Format::Text {
        let mut deletion = noted.map_or(json!({}), |noted| json!(noted));
        print::add_fields(&mut deletion, &print::to_json(cluster, &history, record));
        if deletion["causes"][0].is_null() {
            deletion["causes"] = leader.iter().map(|root| print::to_json(cluster, &history, root)).collect();
        }
        let mut answer = json!({ "deletion": deletion });
        if let Some(notes) = diagnosis.to_json(out.style.for_diagnosis()).get("notes") {
            answer["notes"] = notes.clone();
        }
        out.add(answer);
        return Some(());
    }

    // The journal sees only metadata, so it does not know what Helm or a sync has taken along.
    if let Some(noted) = noted.filter(|noted| leader.is_none() || !noted.causes.is_empty()) {
        super::journal::report(cluster, noted, out);
    } else {
        let cause = match leader {
            Some(root) => format!("It belonged to {}, which was deleted too.", print::subject(root)),
            None => "No deletion that took it along was found.".into(),
        };
        let when =
            noted.map_or(print::ago(history.period(record), history.now_s), |it| format!("at {}", it.time));
        let name = print::name(record);
        out.separate();
        out.lines(
            "",
            &format!("{name} was deleted {when}. {cause} The API server's audit log says who did it."),
        );
    }
    if root.is_routine {
        return Some(());
    }
    let members = links.members([&*root.uid]);
    let disks = Disks::read(cluster, &history, &members, Volumes::default(), None, out.style);
    if 1 < members.len() {
        let row = Deletion { first: root, roots: vec![root], members, period: history.period(root) };
        past::table(cluster, &[row], &history, out);
    }
    disks.write(out);
    let deadline = if root.trashed_s.is_some() { "it expires" } else { "the API server forgets it" };
    out.advise(&format!("To take that back, before {deadline}:"), print::undo_command(root));
    Some(())
}
