//! `kubectl gc why` and `kubectl gc stuck`. gc-why diagnoses; this module selects the objects, and prints the answers.

mod existing;
mod gone;
mod journal;
mod past;
mod print;
pub(crate) mod snapshot;
mod undo;

use std::path::PathBuf;

use gc_api::{ObjectExt, ObjectId, Target};
use gc_client::Error;
use gc_journal::journal::Record;
use gc_print::Command;
use gc_why::{Answer, Diagnosis, Facts, Question, Subject};
use serde_json::json;

use self::existing::{Predecessors, print_existing, print_predecessor};
use self::gone::Gone;
use self::journal::Deleted;
use self::past::Past;
use self::print::print;
use crate::args::{Format, Objects};
use crate::cluster::connection::Connection;
use crate::cluster::daemon::Daemon;
use crate::cluster::{Cluster, ClusterView, both, map_in_parallel};
use crate::diagnosis::{diagnose_fully, new_facts};
use crate::output::failure::{Failure, Kind};
use crate::output::report::Report;
use crate::select::selector::{Selected, select};
use crate::volumes::advise_restoring;

/// Without `--daemon`, only an object that is at most a day old is checked for a predecessor.
const RECREATED_WITHIN_S: i64 = 86_400;

#[derive(Debug, clap::Args)]
pub(crate) struct Flags {
    #[command(flatten)]
    objects: Objects,
    /// The address of gc-daemon, for example http://127.0.0.1:10262. Asking it is faster than listing objects.
    #[arg(long, value_name = "URL")]
    daemon: Option<String>,
    /// Also save the facts behind the answer in this new file, without the data of Secrets.
    #[arg(long, value_name = "FILE")]
    snapshot: Option<PathBuf>,
    /// Answer from a file of --snapshot, without a cluster.
    #[arg(long, value_name = "FILE")]
    #[arg(conflicts_with_all = ["snapshot", "daemon", "words", "filename", "kustomize", "selector", "field_selector", "all"])]
    pub(crate) from: Option<PathBuf>,
}

/// Prints for each selected object why it still exists, or why it was deleted. Returns whether any needs attention.
pub(crate) fn why(
    cluster: &mut ClusterView,
    flags: &Flags,
    connection: &Connection,
    out: &mut Report<'_>,
) -> Result<bool, Failure> {
    cluster.daemon = flags.daemon.as_deref().filter(|url| !url.is_empty()).map(Daemon::new).transpose()?;
    let mut facts = new_facts(cluster);
    let mut selected: Vec<Selected> = Vec::new();
    // A snapshot cannot repeat what the past says.
    let reads_past = flags.snapshot.is_none();
    let (subjects, missing): (Vec<Subject>, _) = match select(cluster, &flags.objects, out) {
        Ok(selection) => {
            out.has_items = cluster.selects_many;
            if out.format == Format::Text && reads_past {
                if selection.found.is_empty() && flags.objects.flags.has_filter() {
                    advise_listing_deleted(cluster, &flags.objects.words, out);
                }
                selected.clone_from(&selection.found);
                undo::offer_first(cluster, &selected, out);
            }
            let subjects = selection.found.into_iter().map(|it| existing(cluster, it, &mut facts));
            (subjects.collect(), selection.missing)
        }
        Err(Failure { kind: Kind::UnknownUid(uid), .. }) if reads_past => {
            let entry = journal::deletion_of(cluster, &Deleted::Uid(&uid), connection)?;
            explain_entry(cluster, &entry, out);
            return Ok(false);
        }
        Err(failure) if failure.kind == Kind::Failed && failure.request().is_none() && reads_past => {
            let entry = journal::deletion_of_unserved(cluster, &flags.objects.words, connection);
            explain_entry(cluster, &entry.ok_or(failure)?, out);
            return Ok(false);
        }
        Err(failure) => (vec![unconvertible(cluster, &failure).ok_or(failure)?], Vec::new()),
    };
    if !subjects.is_empty() {
        facts.record_daemon_namespaces(cluster.daemon.as_ref().map(Daemon::namespaces).unwrap_or_default());
    }
    let gone =
        missing.iter().map(|(target, _)| Subject::Gone(id_of(target, ""), cluster.target_name(target)));
    let subjects: Vec<Subject> = subjects.into_iter().chain(gone).collect();
    let diagnoses = diagnose_fully(cluster, connection, &mut facts, &subjects, out)?;
    let (found, gone) = diagnoses.split_at(diagnoses.len() - missing.len());
    // The search of the past takes seconds. For one object, it only adds to the end of the answer.
    let only = if let ([object], [diagnosis]) = (&selected[..], &diagnoses[..]) {
        print(diagnosis, out.style.for_diagnosis(), out);
        out.print_early(cluster)?;
        Some(object)
    } else {
        None
    };
    let recent = Vec::from_iter(selected.iter().filter(|object| is_recent(cluster, object)));
    let missing_targets = missing.iter().map(|(target, _)| target);
    let targets = Vec::from_iter(missing_targets.clone().chain(recent.iter().map(|it| &it.target)));
    let has_journal = targets.len() == 1 || reach_daemon(cluster, connection, &targets);
    // The history cannot show the predecessor of a terminating object, which would itself be the newest there.
    let living = recent.iter().filter(|object| !object.meta.being_deleted).map(|object| &object.target);
    let searched = if reads_past { Vec::from_iter(missing_targets.chain(living)) } else { Vec::new() };
    let ask_journal = || {
        map_in_parallel(selected.iter().collect(), |object| {
            let asks_journal = cluster.daemon.is_some() || has_journal && is_recent(cluster, object);
            asks_journal
                .then(|| journal::earlier_deletion(cluster, connection, &object.target, &object.meta.uid))
                .flatten()
        })
    };
    let (earlier, mut past) =
        both(ask_journal, || Past::read(cluster, connection, flags.daemon.as_deref(), &searched, out.style));
    if let Some(past) = past.as_mut().filter(|_| has_journal) {
        add_journal(cluster, connection, past, &searched, out);
    }
    let predecessors = Predecessors { past: past.as_ref(), entries: &earlier };
    match only {
        Some(object) => {
            let predecessor = predecessors.of(cluster, 0, object);
            print_predecessor(cluster, object, predecessor.as_ref(), &undo::KeptVolumes::new(), out);
        }
        None => print_existing(cluster, found, &selected, &predecessors, out),
    }
    undo::offer_last(cluster, &selected, out);
    advise_freeing(found, out);
    for ((target, error), diagnosis) in missing.into_iter().zip(gone) {
        let entry = match has_journal {
            true => journal::deletion_of(cluster, &Deleted::Named(&target), connection),
            false => Err(error.into()),
        };
        let mut told = explain_deletion(cluster, past.as_ref(), entry, &target, diagnosis, out);
        if let Some(past) = past.as_mut().filter(|_| told.is_err() && !cluster.is_namespace_given)
            && past.name_other_namespaces(cluster, &target, out)
        {
            // gc-daemon would not know more about an object that never was here.
            told = Err(Failure::new(journal::absence(&target)));
        }
        // The cause of the deletion includes what the event of the garbage collector says.
        let adds_cause = diagnosis.has_cause() && !diagnosis.has_owner_elsewhere();
        if told.is_err() || (adds_cause && out.format == Format::Text) {
            print(diagnosis, out.style.for_diagnosis(), out);
        } else if out.format == Format::Text {
            // An event often says who has deleted the object, as for an evicted pod.
            out.append(diagnosis.notes_to_document());
        }
        told.err().filter(|_| !diagnosis.has_cause()).into_iter().for_each(|it| out.fail(it));
    }
    if let Some(path) = &flags.snapshot {
        snapshot::save(cluster, subjects, facts, path, out);
    }
    Ok(diagnoses.iter().any(Diagnosis::needs_attention))
}

/// A filter has no names to look for in the past.
fn advise_listing_deleted(cluster: &Cluster, words: &[String], out: &mut Report<'_>) {
    let one_type = words.iter().filter(|word| cluster.resource(word).is_some());
    let command = Command::plugin("deleted").words(one_type).namespace(cluster.shown_namespace());
    out.advise("To see what was deleted:", command);
}

/// Whether an earlier object with its name is worth a search.
fn is_recent(cluster: &Cluster, selected: &Selected) -> bool {
    let created_s = selected.object.as_ref().and_then(ObjectExt::created_s);
    Some(cluster.now_s() - RECREATED_WITHIN_S) <= created_s
}

/// Searches gc-daemon once for all `targets`. Returns whether there is a gc-daemon to ask.
fn reach_daemon(cluster: &mut ClusterView, connection: &Connection, targets: &[&Target]) -> bool {
    if cluster.daemon.is_none() && !targets.is_empty() {
        cluster.daemon = Daemon::reach_quietly(cluster, connection);
    }
    cluster.daemon.is_some()
}

/// The API server may have forgotten a part of what went with the deleted `targets`.
fn add_journal(
    cluster: &mut ClusterView,
    connection: &Connection,
    past: &mut Past,
    targets: &[&Target],
    out: &mut Report<'_>,
) {
    let uids = past.uids(targets);
    if !uids.is_empty()
        && reach_daemon(cluster, connection, targets)
        && let Some(daemon) = &cluster.daemon
        && let Err(failure) = past.add_journal(cluster, daemon, &uids)
    {
        out.warn(format!("more objects may have gone than this answer counts: {failure}"));
    }
}

fn explain_deletion(
    cluster: &ClusterView,
    past: Option<&Past>,
    entry: Result<Record, Failure>,
    target: &Target,
    diagnosis: &Diagnosis,
    out: &mut Report<'_>,
) -> Result<(), Failure> {
    let remembered = past.and_then(|past| past.newest(target));
    let gone = Gone::new(cluster, remembered, entry.as_ref().ok(), Some(diagnosis));
    match &gone {
        Some(gone) if out.format == Format::Text => gone.write(cluster, out),
        Some(gone) => {
            let mut answer = diagnosis.to_json(out.style.for_diagnosis());
            if !diagnosis.has_cause() {
                answer = answer.get("notes").map_or(json!({}), |notes| json!({ "notes": notes }));
            }
            answer["deletion"] = gone.to_json(cluster);
            out.add(answer);
        }
        None => {}
    }
    let is_forgotten_claim =
        target.resource.kind == "PersistentVolumeClaim" && !gone.as_ref().is_some_and(Gone::can_be_undone);
    let has_volume = past.is_some()
        && is_forgotten_claim
        && advise_restoring(cluster, &id_of(target, "").reference(), out);
    if gone.is_some() || has_volume && out.format == Format::Text { Ok(()) } else { entry.map(drop) }
}

/// Explains a deletion that only the journal is asked about.
fn explain_entry(cluster: &Cluster, entry: &Record, out: &mut Report<'_>) {
    match Gone::new(cluster, None, Some(entry), None) {
        Some(gone) if out.format == Format::Text => gone.write(cluster, out),
        Some(gone) => out.add(json!({ "deletion": gone.to_json(cluster) })),
        None => {}
    }
}

/// Prints what blocks each terminating object, grouped by cause, oldest first. Returns whether any is terminating.
pub(crate) fn stuck(
    cluster: &mut ClusterView,
    connection: &Connection,
    out: &mut Report<'_>,
) -> Result<bool, Failure> {
    cluster.list_all()?;
    let is_partial = !cluster.gaps.forbidden().is_empty() || !cluster.gaps.only_at_home().is_empty();
    let subject = Subject::Terminating(cluster.searched_namespace().to_owned());
    let mut facts = new_facts(cluster);
    let diagnoses = diagnose_fully(cluster, connection, &mut facts, &[subject], out)?;
    let needs_attention = diagnoses.iter().any(Diagnosis::needs_attention);
    if is_partial && !needs_attention && out.format == Format::Text {
        out.lines("", &format!("No object that you can see{} is being deleted.", cluster.confinement()));
    } else {
        for it in &diagnoses {
            print(it, out.style.for_diagnosis(), out);
        }
    }
    Ok(needs_attention)
}

/// After an uninstall, nothing frees the volumes in the trash but a person.
fn advise_freeing(diagnoses: &[Diagnosis], out: &mut Report<'_>) {
    let command = gc_why::command_to_free_all(diagnoses);
    if let Some(command) = command.filter(|_| out.format == Format::Text) {
        out.advise(
            "To destroy the data of all volumes above that nothing needs, now and without gc-daemon:",
            command,
        );
    }
}

fn existing(
    cluster: &ClusterView,
    Selected { target, meta, object }: Selected,
    facts: &mut Facts,
) -> Subject {
    let (resource, namespace, name) =
        (target.resource.to_string(), target.namespace.clone(), target.name.clone());
    if let Some(object) = object {
        facts.record(Question::Get { resource, namespace, name }, Answer::Objects(vec![object]));
    }
    Subject::Object(id_of(&target, &meta.uid), cluster.target_name(&target))
}

fn id_of(Target { resource, namespace, name }: &Target, uid: &str) -> ObjectId {
    ObjectId::new(&resource.api_version(), &resource.kind, namespace, name, uid)
}

/// Recognizes the error "conversion webhook for example.com/v1, Kind=Widget failed: …".
fn unconvertible(cluster: &Cluster, failure: &Failure) -> Option<Subject> {
    let Some(Error::Status(status)) = failure.request() else { return None };
    let (_, rest) = status.message.split_once("conversion webhook for ")?;
    let (api_version, rest) = rest.split_once(", Kind=")?;
    let kind = rest.split(' ').next()?;
    cluster.gaps.add_unread(&kind, &Error::Status(status.clone()));
    Some(Subject::Unconvertible(ObjectId::new(api_version, kind, "", "", ""), status.message.clone()))
}
