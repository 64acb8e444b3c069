//! Says that the arguments select no deletion, and which command does.

use std::collections::BTreeSet;

use gc_api::Reference;
use gc_print::Command;
use gc_undo::{Gap, History, Record, Selection, suggestions};

use crate::args::Format;
use crate::cluster::Cluster;
use crate::cluster::connection::Connection;
use crate::cluster::daemon::Daemon;
use crate::output::failure::Failure;
use crate::output::report::Report;
use crate::output::style::Style;
use crate::output::text;
use crate::past::{Sources, journal, print, table};
use crate::volumes::advise_restoring;

/// How many commands are suggested.
const SUGGESTIONS_MAX: usize = 5;

pub(super) fn explain(
    cluster: &Cluster,
    history: &History,
    sources: &Sources,
    out: &mut Report<'_>,
) -> Failure {
    let selection = &history.selection;
    let is_closing =
        |it: &&Record| it.is_core("Namespace") && it.id.name == selection.namespace && it.is_terminating();
    if let Some(namespace) = history.found.records.values().find(is_closing) {
        let command = print::undo_command(namespace);
        return Failure::new(format!(
            "the whole {} is being deleted, with all that is left in it",
            print::name(namespace)
        ))
        .hint_to_run("to save its objects and volumes, run at once:", command, out.style);
    }
    match &existing(cluster, selection)[..] {
        [] => {}
        [name] => out.tell(&format!("{name} exists, and is not being deleted.")),
        names => out.tell(&format!("{} exist, and are not being deleted.", out.style.list(names))),
    }
    let mut has_volume = false;
    for wanted in
        selection.types.iter().filter(|it| it.is_core("PersistentVolumeClaim") && !it.name.is_empty())
    {
        let claim = Reference::new("", &wanted.kind, selection.namespace_of(wanted), &wanted.name);
        has_volume |= advise_restoring(cluster, &claim, out);
    }
    let suggested = suggestions(history);
    for record in suggested.iter().take(SUGGESTIONS_MAX) {
        let when = print::ago(history.period(record), history.now_s);
        let text = format!("{} was deleted {when}. To take that back:", print::subject(record));
        out.advise(&text, print::undo_command(record));
    }
    if suggested.is_empty() && !has_volume || SUGGESTIONS_MAX < suggested.len() {
        show_others(cluster, history, out);
    }
    let mut missing = selection.missing(&[]);
    missing.extend(selection.release.iter().map(|name| format!("the Helm release {name}")));
    match selection.unknown_words.first() {
        Some(word) => Failure::new(format!("the server doesn't have a resource type {word:?}")).hint_if(
            suggested.is_empty(),
            print::limits(cluster, history, Some(sources), out.style).join(" "),
        ),
        None => failure(cluster, &missing, history, sources, out.style),
    }
}

/// The journal has no objects, so `undo` asks it only when no time is to be won any more.
pub(super) fn name_expired(
    cluster: &Cluster,
    connection: &Connection,
    selection: &Selection,
    out: &mut Report<'_>,
) {
    const WEEK_S: &str = "604800";
    let mut named = selection.types.iter().filter(|wanted| !wanted.name.is_empty()).peekable();
    let Some(daemon) = named.peek().and_then(|_| Daemon::reach_quietly(cluster, connection)) else { return };
    for wanted in named.take(SUGGESTIONS_MAX) {
        let filters = [
            ("namespace", selection.namespace_of(wanted).to_owned()),
            ("type", format!("{}.{}", wanted.kind, wanted.group)),
            ("name", wanted.name.clone()),
        ];
        if let Some(last) =
            journal::read(cluster, &daemon, WEEK_S, &filters).ok().and_then(|mut it| it.objects.pop())
        {
            let name = text::name(&last.kind, &last.api_version, &last.namespace, &last.name, "");
            out.tell(&format!("{name} was deleted at {:.0}, but the journal has only its name.", last.time));
        }
    }
}

/// The named objects that exist.
pub(super) fn existing(cluster: &Cluster, selection: &Selection) -> Vec<String> {
    let mut names = Vec::new();
    for wanted in selection.types.iter().filter(|wanted| !wanted.name.is_empty()) {
        let mut resources = cluster.discovery.resources.iter();
        let Some(resource) = resources.find(|it| it.group == wanted.group && it.kind == wanted.kind) else {
            continue;
        };
        let namespace = selection.namespace_of(wanted);
        let live = cluster.get(resource, namespace, &wanted.name).for_advice();
        if live.is_some_and(|object| !gc_undo::is_being_deleted(&object)) {
            names.push(format!("{}/{}", wanted.kind.to_lowercase(), wanted.name));
        }
    }
    names
}

fn show_others(cluster: &Cluster, history: &History, out: &mut Report<'_>) {
    let others = history.account(&|record| !record.is_routine).rows;
    if others.is_empty() {
        return;
    }
    if out.format == Format::Text {
        table(cluster, &others, history, out);
    }
    let command = Command::plugin("undo");
    out.advise("Other objects were deleted. To save them, and choose among them:", command);
}

/// `missing` names what was asked for, and may be empty.
pub(super) fn failure(
    cluster: &Cluster,
    missing: &[String],
    history: &History,
    sources: &Sources,
    style: &Style,
) -> Failure {
    let selection = &history.selection;
    let resources =
        selection.types.iter().filter_map(|it| cluster.kinds.resolve_in_group(&it.group, &it.kind));
    let mut forbidden: BTreeSet<String> = resources.map(ToString::to_string).collect();
    forbidden.retain(|name| history.found.gaps.get(name) == Some(&Gap::Forbidden));
    if !forbidden.is_empty() {
        return Failure::hidden(format!(
            "you may not list {}, so their deletions are unknown ({})",
            style.list(&forbidden),
            cluster.server
        ))
        .hint("ask an administrator to run this command at once");
    }
    let what = match missing {
        [] => "such deletion".into(),
        names => format!("deletion of {}", style.list(names)),
    };
    let place = match &*selection.namespace {
        namespace if selection.is_namespaced() && !namespace.is_empty() => {
            format!(" in the namespace {namespace}")
        }
        _ => String::new(),
    };
    let period = if selection.since_s.is_some() { " within --since" } else { "" };
    let mut limits = print::limits(cluster, history, Some(sources), style);
    if sources.is_trash_hidden() {
        limits.push("Ask an administrator whether this cluster has a trash.".into());
    }
    Failure::new(format!("found no {what}{place}{period} ({}). {}", cluster.server, limits.join(" ")))
}
