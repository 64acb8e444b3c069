//! `kubectl gc why` and `kubectl gc stuck`. gc-why diagnoses; this module selects the objects, and prints the answers.

mod journal;
mod print;
mod recent;
pub(crate) mod snapshot;
mod undo;

use std::path::PathBuf;

use gc_api::ObjectId;
use gc_client::Error;
use gc_core::Target;
use gc_core::explain::ObjectHistory;
use gc_why::{Answer, Diagnosis, Facts, Question, Subject};

use self::journal::Deleted;
use self::print::print;
use crate::args::{Format, Objects};
use crate::cluster::connection::Connection;
use crate::cluster::daemon::Daemon;
use crate::cluster::{Cluster, ClusterView};
use crate::commands::shared::diagnosis::{diagnose_with_backlog, new_facts};
use crate::commands::shared::past::Sources;
use crate::output::failure::{Failure, Kind};
use crate::output::report::Report;
use crate::select::selector::{Selected, select};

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
    let mut notes: Vec<Option<String>> = Vec::new();
    let (subjects, missing): (Vec<Subject>, _) = match select(cluster, &flags.objects, out) {
        Ok(selection) => {
            out.has_items = cluster.selects_many;
            for Selected { target, meta, object } in &selection.found {
                let created_s = object.as_ref().and_then(|it| ObjectHistory::new(it).created_s);
                let ask =
                    |created_s| journal::earlier_object(cluster, connection, target, &meta.uid, created_s);
                let is_text = out.format == Format::Text;
                notes.push(created_s.filter(|_| is_text).and_then(ask));
            }
            // A snapshot cannot repeat this.
            if out.format == Format::Text && flags.snapshot.is_none() {
                undo::offer_first(&selection.found, out);
                undo::name_old_disks(cluster, &selection.found, out);
            }
            let subjects = selection.found.into_iter().map(|it| existing(cluster, it, &mut facts));
            (subjects.collect(), selection.missing)
        }
        Err(Failure { kind: Kind::UnknownUid(uid), .. }) if flags.snapshot.is_none() => {
            journal::report(cluster, &journal::deletion_of(cluster, &Deleted::Uid(&uid), connection)?, out);
            return Ok(false);
        }
        Err(failure)
            if failure.kind == Kind::Failed && failure.request().is_none() && flags.snapshot.is_none() =>
        {
            let told = journal::why_unserved(cluster, &flags.objects.words, connection, out);
            return told.ok_or(failure).map(|()| false);
        }
        Err(failure) => (vec![unconvertible(cluster, &failure).ok_or(failure)?], Vec::new()),
    };
    if !subjects.is_empty() {
        facts.record_daemon_namespaces(cluster.daemon.as_ref().map(Daemon::namespaces).unwrap_or_default());
    }
    let gone =
        missing.iter().map(|(target, _)| Subject::Gone(id_of(target, ""), cluster.target_name(target)));
    let subjects: Vec<Subject> = subjects.into_iter().chain(gone).collect();
    let diagnoses = diagnose_with_backlog(cluster, connection, &mut facts, &subjects, out)?;
    let (found, gone) = diagnoses.split_at(diagnoses.len() - missing.len());
    for (index, diagnosis) in found.iter().enumerate() {
        print(diagnosis, out.style.for_diagnosis(), out);
        if let Some(Some(line)) = notes.get(index) {
            out.blank();
            out.lines("", line);
        }
    }
    advise_freeing(found, out);
    for ((target, error), diagnosis) in missing.into_iter().zip(gone) {
        // Without `--daemon`, each look at the journal starts `kubectl port-forward`, which is too slow for many.
        let told = match cluster.selects_many && cluster.daemon.is_none() {
            true => Err(error.into()),
            false => explain_deletion(cluster, flags, connection, &target, diagnosis, out),
        };
        if told.is_err() || (diagnosis.has_cause() && out.format == Format::Text) {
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

fn explain_deletion(
    cluster: &ClusterView,
    flags: &Flags,
    connection: &Connection,
    target: &Target,
    diagnosis: &Diagnosis,
    out: &mut Report<'_>,
) -> Result<(), Failure> {
    let noted = journal::deletion_of(cluster, &Deleted::Named(target), connection);
    // A snapshot cannot repeat what the past says.
    let reads_past = !cluster.selects_many && flags.snapshot.is_none() && !diagnosis.has_cause();
    if reads_past
        && let Ok(sources) = Sources::find(cluster, connection, flags.daemon.as_deref())
        && recent::why_it_was_deleted(cluster, &sources, target, noted.as_ref().ok(), diagnosis, out)
            .is_some()
    {
        return Ok(());
    }
    noted.map(|noted| journal::report(cluster, &noted, out))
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
    let diagnoses = diagnose_with_backlog(cluster, connection, &mut facts, &[subject], out)?;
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
