//! The text output of `kubectl gc deleted`.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use gc_core::journal::{DeletedObject, Deletions, ReasonName};
use gc_graph::{group_of, quoted};
use gc_print::{Block, Cell, Command};
use jiff::Timestamp;

use super::risk::Assessed;
use super::{Flags, volumes};
use crate::cluster::Cluster;
use crate::commands::shared::audit;
use crate::output::report::Report;
use crate::output::text::{self, and_more};

/// How many causes, and how many other deletions, the overview shows.
const SHOWN_MAX: usize = 10;
/// How many names of each type the overview shows.
const NAMES_MAX: usize = 3;

/// A root cause, and the objects that it took along.
struct Group<'a> {
    root: DeletedObject,
    objects: Vec<&'a DeletedObject>,
    /// At least this many more objects are no longer in the journal.
    lost: usize,
    /// Whether the root is among the selected objects.
    is_selected: bool,
}

struct Printer<'a> {
    /// The start of a command that asks about the same period.
    command: &'a Command,
    /// The namespace of `-n`, or empty.
    namespace: &'a str,
    since: Timestamp,
    /// Whether every object gets a line.
    lists_all: bool,
    /// Whether the arguments select a type or a name, and so only a part of each cascade.
    is_by_type: bool,
    is_by_cause: bool,
}

pub(super) fn write(
    cluster: &Cluster,
    flags: &Flags,
    command: &Command,
    deletions: &Deletions,
    volumes: &[Assessed],
    gaps: &[String],
    out: &mut Report<'_>,
) {
    let is_about_one = !flags.because.is_empty() || !flags.type_and_name().1.is_empty();
    let lists_all = out.style.is_wide || is_about_one || !flags.words.is_empty();
    let printer = Printer {
        command,
        namespace: cluster.searched_namespace(),
        since: deletions.since,
        lists_all,
        is_by_type: !flags.words.is_empty(),
        is_by_cause: !flags.because.is_empty(),
    };
    out.lines("", &printer.heading(deletions));
    for type_name in flags.unserved_types(cluster).iter().filter(|_| deletions.objects.is_empty()) {
        out.lines(
            "",
            &format!("The type {type_name:?} is not served. If it was, write its kind or its plural."),
        );
    }
    for gap in gaps {
        out.lines("", gap);
    }
    volumes::write(cluster, volumes, deletions.volumes.counts.values().sum(), lists_all, out);

    let (mut groups, mut others) = group(cluster, deletions);
    if is_about_one {
        groups.extend(others.drain(..).map(|it| Group {
            root: it.clone(),
            objects: Vec::new(),
            lost: 0,
            is_selected: true,
        }));
    }
    let shown = if lists_all { groups.len() } else { groups.len().min(SHOWN_MAX) };
    for group in groups.iter().take(shown) {
        printer.write_group(group, out);
    }
    if shown < groups.len() {
        let objects: usize = groups.iter().skip(shown).map(|group| group.objects.len()).sum();
        let causes = counted(groups.len() - shown, "smaller cause");
        out.blank();
        out.lines("", &format!("{causes} took {} along; -o wide shows them.", counted(objects, "object")));
    }
    printer.write_others(&others, groups.is_empty(), out);
}

/// Returns the groups, largest first, and the objects that belong to none.
fn group<'a>(cluster: &Cluster, deletions: &'a Deletions) -> (Vec<Group<'a>>, Vec<&'a DeletedObject>) {
    let new = |root: &DeletedObject, lost| Group {
        root: root.clone(),
        objects: Vec::new(),
        lost,
        is_selected: false,
    };
    let mut groups: Vec<Group<'a>> = deletions.causes.iter().map(|it| new(&it.object, it.lost)).collect();
    let places: BTreeMap<&str, usize> = deletions.causes.iter().map(|it| &*it.object.uid).zip(0..).collect();
    let mut others = Vec::new();
    for object in &deletions.objects {
        let place = places.get(&*object.cause).or_else(|| places.get(&*object.uid));
        match place.and_then(|place| groups.get_mut(*place)) {
            Some(group) if group.root.uid == object.uid => group.is_selected = true,
            Some(group) => group.objects.push(object),
            None => others.push(object),
        }
    }
    // The journal does not know the namespace of an owner that it has not seen. It is that of the dependents.
    for Group { root, objects, .. } in groups.iter_mut().filter(|it| it.root.namespace.is_empty()) {
        if cluster.resource_named(&root.resource).is_some_and(|it| it.namespaced) {
            root.namespace = objects.first().map(|it| it.namespace.clone()).unwrap_or_default();
        }
    }
    (groups, others)
}

impl Printer<'_> {
    fn heading(&self, deletions: &Deletions) -> String {
        let (count, is_narrow) = (deletions.objects.len(), self.is_by_cause || self.is_by_type);
        let objects = counted(count, if is_narrow { "matching deletion" } else { "deletion" });
        let place = if self.namespace.is_empty() {
            String::new()
        } else {
            format!(" in the namespace {}", self.namespace)
        };
        let has_earlier = deletions.complete_since < self.since;
        let advice = if count == 0 && has_earlier { " To look further back, use --since." } else { "" };
        format!("gc-daemon knows of {objects}{place} since {:.0}.{advice}", self.since)
    }

    fn write_group(&self, group: &Group<'_>, out: &mut Report<'_>) {
        let Group { root, objects, lost, is_selected } = group;
        let spans_namespaces = root.namespace.is_empty() && root.resource != "namespaces";
        let is_partial = self.is_by_type
            || (spans_namespaces && !self.namespace.is_empty())
            || (self.is_by_cause && !is_selected && root.was_observed && *lost == 0);
        let (name, time) = (name(root, self.namespace), root.time);
        let when = if root.was_seen_late { "before" } else { "at" };
        let mut heading = match (root.was_observed, root.reason) {
            (false, _) => {
                format!("{name} was found missing at {time:.0}; the journal has no deletion of it.")
            }
            (true, ReasonName::Expired) => {
                format!("{name} was deleted at {time:.0}, when its time to live was over.")
            }
            (true, _) if root.is_terminating => {
                format!("{name} was deleted {when} {time:.0}, and is still terminating.")
            }
            (true, _) => format!("{name} was deleted {when} {time:.0}."),
        };
        if !objects.is_empty() {
            heading += &format!(
                " {} went with it:",
                counted(objects.len(), if is_partial { "matching object" } else { "object" })
            );
        }
        out.blank();
        out.lines("", &heading);
        let contents = if root.resource == "namespaces" { &root.name } else { &root.namespace };
        let shown_namespace = if contents.is_empty() { self.namespace } else { contents };
        let rows = if self.lists_all {
            object_rows(objects, shown_namespace)
        } else {
            type_rows(objects, shown_namespace)
        };
        if !objects.is_empty() {
            out.table("  ", &rows);
            out.blank();
        }
        let mut notes = Vec::new();
        if 0 < *lost {
            notes.push(vec![
                "Missing".into(),
                format!("at least {} that the journal has dropped", counted(*lost, "more object")).into(),
            ]);
        }
        if time < self.since {
            notes.push(vec![
                "Earlier".into(),
                format!("it began before this period; add --since={time:.0}").into(),
            ]);
        }
        if is_partial || !self.lists_all {
            notes.push(vec!["List all".into(), Cell::Command(self.command_for(root))]);
        }
        if !root.was_observed {
            notes.push(vec!["Reason".into(), audit::WHY_MISSING.into()]);
        }
        if root.reason != ReasonName::Expired && !root.resource.is_empty() {
            let label = if root.was_observed { "Who did it" } else { "If deleted" };
            notes.push(vec![label.into(), audit::query(&root.resource, &root.namespace, &root.name)]);
        }
        out.push(Block::Table("  ", notes));
    }

    /// The command that lists everything that `root` took along.
    fn command_for(&self, root: &DeletedObject) -> Command {
        let because =
            if root.name.is_empty() { root.uid.clone() } else { format!("{}/{}", type_of(root), root.name) };
        self.command.clone().words(["--because", &because]).namespace(&root.namespace)
    }

    fn write_others(&self, others: &[&DeletedObject], is_all: bool, out: &mut Report<'_>) {
        if others.is_empty() {
            return;
        }
        let hidden = if self.lists_all { 0 } else { others.len().saturating_sub(SHOWN_MAX) };
        let count = counted(others.len(), if is_all { "deletion" } else { "other deletion" });
        let end = if hidden == 0 {
            String::new()
        } else {
            format!("; these are the newest {SHOWN_MAX}, and -o wide shows all")
        };
        out.blank();
        out.lines("", &format!("{count}, not caused by another one{end}:"));
        out.table("  ", &object_rows(others.get(hidden..).unwrap_or_default(), self.namespace));
        out.blank();
        let command = Cell::Command(self.command.clone().word("TYPE/NAME"));
        out.push(Block::Table("  ", vec![vec!["Who did it".into(), command]]));
    }
}

/// A table with a line for each object.
fn object_rows(objects: &[&DeletedObject], shown_namespace: &str) -> Vec<Vec<String>> {
    let row = |object: &&DeletedObject| {
        let note = match object.reason {
            _ if object.is_terminating => "still terminating",
            ReasonName::Expired => "its time to live was over",
            _ => "",
        };
        let notes = [claim_of(object, shown_namespace).unwrap_or_default(), note.into()];
        let notes: Vec<String> = notes.into_iter().filter(|note| !note.is_empty()).collect();
        vec![format!("{:.0}", object.time), name(object, shown_namespace), notes.join(", ")]
    };
    [vec!["TIME".into(), "OBJECT".into()]].into_iter().chain(objects.iter().map(row)).collect()
}

/// A table with a line for each type, the most frequent first.
fn type_rows(objects: &[&DeletedObject], shown_namespace: &str) -> Vec<Vec<String>> {
    let mut by_type: BTreeMap<String, Vec<&DeletedObject>> = BTreeMap::new();
    objects.iter().for_each(|object| by_type.entry(type_of(object)).or_default().push(object));
    let mut by_type: Vec<_> = by_type.into_iter().collect();
    by_type.sort_by_key(|(_, objects)| Reverse(objects.len()));
    let row = |(type_name, mut objects): (String, Vec<&DeletedObject>)| {
        objects.sort_by_key(|it| (&it.namespace, &it.claim, &it.name));
        let name = |it: &&DeletedObject| match it.namespace.as_str() {
            _ if !it.claim.is_empty() => claim_of(it, shown_namespace).unwrap_or_default(),
            namespace if namespace.is_empty() || namespace == shown_namespace => {
                quoted(&it.name).into_owned()
            }
            namespace => format!("{namespace}/{}", quoted(&it.name)),
        };
        let names: Vec<String> = objects.iter().take(NAMES_MAX).map(name).collect();
        let mut names = and_more(names.join(", "), objects.len() - names.len());
        let terminating = objects.iter().filter(|it| it.is_terminating).count();
        names.extend((0 < terminating).then(|| format!(" ({terminating} still terminating)")));
        vec![objects.len().to_string(), type_name, names]
    };
    [["COUNT", "TYPE", "NAMES"].map(String::from).into()]
        .into_iter()
        .chain(by_type.into_iter().map(row))
        .collect()
}

/// Names a volume by its claim, as in "of shop/data".
fn claim_of(volume: &DeletedObject, shown_namespace: &str) -> Option<String> {
    let (namespace, name) = volume.claim.split_once('/')?;
    Some(format!("of {}", if namespace == shown_namespace { name } else { &volume.claim }))
}

/// The type as kubectl prints it, for example `deployment.apps`.
fn type_of(object: &DeletedObject) -> String {
    let (kind, group) = (object.kind.to_lowercase(), group_of(&object.api_version));
    if group.is_empty() { kind } else { format!("{kind}.{group}") }
}

fn name(object: &DeletedObject, shown_namespace: &str) -> String {
    text::name(&object.kind, &object.api_version, &object.namespace, &object.name, shown_namespace)
}

fn counted(count: usize, noun: &str) -> String {
    match count {
        0 => format!("no {noun}"),
        1 => format!("1 {noun}"),
        _ => format!("{count} {noun}s"),
    }
}
