//! `kubectl gc why` and `kubectl gc stuck`: what blocks terminating objects, or why an object is not being deleted.

use std::io::Write;

use gc_client::{ApiResource, Error, ObjectMeta};
use gc_core::Target;
use gc_core::explain::{
    Cause, ControllerEvidence, FoundBy, FoundCause, Health, KnownFinalizer, ObjectHistory, Outlook, age,
};
use gc_graph::{Node, Uid};
use serde_json::{Value, json};

use crate::args::{Format, Objects};
use crate::cluster::{Broken, Cluster};
use crate::connection::Connection;
use crate::evidence::{kubelet, last_warning, read_evidence};
use crate::failure::Failure;
use crate::journal::Deleted;
use crate::report::Report;
use crate::section::{Label, Section};
use crate::selector::{Selected, select, skip};
use crate::text::{contents_namespace, highlight, node_name, words_for_health};
use crate::users::find_users;
use crate::{holders, journal, json, owners, services};

/// What to do if a controller has to create an object in a namespace that is being deleted.
const NEEDS_NEW_OBJECT: &str = "clean up by hand, then remove the finalizer: the controller has to create an object, \
                                which is not possible in a namespace that is being deleted";

/// Prints for each selected object why it still exists, or why it was deleted. Returns whether any needs attention.
pub(crate) fn why(
    cluster: &mut Cluster,
    objects: &Objects,
    connection: &Connection,
    out: &mut Report<'_>,
) -> Result<bool, Failure> {
    let selection = match select(cluster, objects, out) {
        Err(Failure::UnknownUid(uid)) => {
            return journal::why_it_was_deleted(cluster, &Deleted::Uid(&uid), connection, out)
                .map(|()| false);
        }
        selection => selection?,
    };
    out.has_items = cluster.selects_many;
    let mut needs_attention = false;
    for Selected { target, meta, object } in selection.found {
        let read = match object {
            Some(object) => Ok((meta, object)),
            None => cluster.read(&target.resource, &target.namespace, &target.name),
        };
        match read {
            Ok((meta, object)) => {
                out.separate();
                needs_attention |= why_it_exists(cluster, &target, (meta, object), out)?;
            }
            // The object was deleted after the list that selected it.
            Err(Error::Status(status)) if status.proves_absent(&target.resource, &target.name) => {}
            Err(error) => skip(cluster, &target.resource, error, out),
        }
    }
    for (target, error) in selection.missing {
        // Without `--daemon`, each look at the journal starts `kubectl port-forward`, which is too slow for many.
        if cluster.selects_many && cluster.daemon.is_none() {
            out.fail(error.into());
        } else if let Err(failure) =
            journal::why_it_was_deleted(cluster, &Deleted::Named(&target), connection, out)
        {
            out.fail(failure);
        }
    }
    Ok(needs_attention)
}

/// Prints why the object still exists. Returns true if the object or its namespace is terminating, or if the garbage
/// collector should delete the object.
fn why_it_exists(
    cluster: &mut Cluster,
    target: &Target,
    (meta, object): (ObjectMeta, Value),
    out: &mut Report<'_>,
) -> Result<bool, Failure> {
    let resource = &target.resource;
    if !meta.being_deleted {
        return owners::why_it_stays(cluster, target, (&meta, &object), out);
    }
    let (shown, shown_namespace) = (cluster.target_name(target), contents_namespace(target));
    let target = Uid::new(&meta.uid);
    holders::find(cluster, &target, cluster.is_wide || out.format != Format::Text)?;
    let mut sections = missing_apis(cluster, resource, &meta);
    let found = cluster.inventory.causes(std::slice::from_ref(&target));
    // If an unavailable API already explains why the target is stuck, drop the causes that concern only the target. If
    // the API's error may be temporary, drop only `Cause::Nothing`, which claims that nothing blocks the target.
    let is_explained = |found: &FoundCause| {
        let replaces = |it: &Section| it.outlook == Outlook::Stuck || found.cause == Cause::Nothing;
        sections.iter().any(replaces) && found.objects == [target.clone()]
    };
    let found: Vec<FoundCause> = found.into_iter().filter(|found| !is_explained(found)).collect();
    sections.extend(explain(cluster, &found, shown_namespace));
    let outlooks = sections.iter().map(|section| section.outlook);
    let outlook = Outlook::of_deletion(outlooks, holders::last_gone_seconds(cluster, &found));
    let deleted_s = ObjectHistory::new(&object).deleted_s;
    if out.format != Format::Text {
        let fields = json!({
            "object": cluster.inventory.graph().get(&target).map(json::object),
            "isTerminating": true,
            "since": deleted_s.map(json::time),
            "outlook": json::outlook(outlook),
            "causes": causes_as_json(cluster, &sections),
        });
        out.add(fields);
        return Ok(true);
    }
    let since = deleted_s.map(|deleted_s| age(cluster.now_s() - deleted_s)).unwrap_or_default();
    let verdict = format!("{shown} has been terminating for {since}{}", outlook_text(outlook));
    writeln!(out, "{}", highlight(&verdict, outlook, cluster.has_color))?;
    sections.iter().try_for_each(|section| section.write(cluster.has_color, out))?;
    Ok(true)
}

/// Prints what blocks each terminating object, grouped by cause, oldest first. Returns whether any is terminating.
pub(crate) fn stuck(cluster: &mut Cluster, out: &mut Report<'_>) -> Result<bool, Failure> {
    cluster.list_all()?;
    let nodes = cluster.inventory.graph().nodes();
    let targets: Vec<Uid> = nodes.filter(|node| node.is_being_deleted()).map(Node::uid).collect();
    find_users(cluster, &targets);
    let causes = cluster.inventory.causes(&targets);
    let sections = explain(cluster, &causes, "");
    // `explain` returns one section per cause, followed by sections about rejected updates. These extra sections have
    // no deletion time, so pad the dates with `None`.
    let dates = causes.iter().map(|found| Some(first_deletion_s(cluster, found)));
    let dates = dates.chain(std::iter::repeat(None));
    let mut dated: Vec<(Option<i64>, Section)> = dates.zip(sections).collect();
    dated.sort_by_key(|(deleted_s, _)| deleted_s.unwrap_or(i64::MAX));
    if out.format != Format::Text {
        let causes = dated.iter().map(|(deleted_s, section)| {
            let mut cause = section.to_json(&cluster.inventory);
            cause["since"] = deleted_s.map(json::time).into();
            cause
        });
        let fields = json!({"count": targets.len(), "causes": causes.collect::<Value>()});
        out.add(fields);
        return Ok(!targets.is_empty());
    }
    writeln!(out, "Objects that are being deleted: {}", targets.len())?;
    for (deleted_s, mut section) in dated {
        if let Some(deleted_s) = deleted_s {
            section.title = format!("{}: {}", age(cluster.now_s() - deleted_s), section.title);
        }
        section.write(cluster.has_color, out)?;
    }
    Ok(!targets.is_empty())
}

/// Returns the earliest deletionTimestamp in a sample of the objects in `found`, or the current time if there is none.
fn first_deletion_s(cluster: &Cluster, found: &FoundCause) -> i64 {
    const READS_MAX: usize = 20;
    // The blocking objects may have no deletionTimestamp yet, so also read the terminating object that waits for them,
    // which is the last one in `path`.
    let objects = found.path.last().into_iter().chain(found.objects.iter().take(READS_MAX));
    let objects = objects.filter_map(|uid| read(cluster, uid));
    objects
        .filter_map(|object| ObjectHistory::new(&object).deleted_s)
        .min()
        .unwrap_or_else(|| cluster.now_s())
}

/// Returns a section for each cause, followed by a section for each resource whose finalizers cannot be removed because
/// the API server rejects updates.
fn explain(cluster: &mut Cluster, causes: &[FoundCause], namespace: &str) -> Vec<Section> {
    let evidence = read_evidence(cluster, causes.iter().filter_map(|found| finalizer_of(&found.cause)));
    let sections: Vec<Section> =
        causes.iter().map(|found| section(cluster, &evidence, found, namespace)).collect();
    let refused = refused_updates(cluster, causes, namespace);
    sections.into_iter().chain(refused).collect()
}

fn causes_as_json(cluster: &Cluster, sections: &[Section]) -> Value {
    sections.iter().map(|section| section.to_json(&cluster.inventory)).collect()
}

fn outlook_text(outlook: Outlook) -> &'static str {
    match outlook {
        Outlook::InProgress => " and is in progress. It needs no action while objects are being deleted.",
        Outlook::Waiting => " and waits for a controller that works on it. It needs no action yet.",
        Outlook::Unknown => ". It may still be in progress; nothing proves that it is stuck.",
        Outlook::Stuck => " and is stuck. It needs manual action.",
    }
}

fn section(cluster: &Cluster, evidence: &ControllerEvidence, found: &FoundCause, namespace: &str) -> Section {
    let inventory = &cluster.inventory;
    // Objects with the same cause usually have the same history, so only the first object is read.
    let object = found.objects.first().and_then(|uid| read(cluster, uid)).unwrap_or_default();
    let history = ObjectHistory::new(&object);
    let mut rows = Vec::new();
    if 1 < found.path.len() {
        let held = found.path.iter().skip(1).filter_map(|uid| inventory.graph().get(uid));
        let held: Vec<String> = held.map(|node| node_name(node, namespace)).collect();
        rows.push((Label::HOLDS, held.join(", which holds ")));
    }
    let (cause, mut outlook) = add_rows(cluster, evidence, &found.cause, (&object, &history), &mut rows);
    let event = last_warning(cluster, &object);
    // Detect the API server's error for creating an object in a terminating namespace. A controller that needs a new
    // object for its cleanup can never finish there.
    let is_refused = |message: &String| message.contains("because it is being terminated");
    if matches!(found.cause, Cause::Finalizer(_)) && history.messages.iter().chain(&event).any(is_refused) {
        outlook = Outlook::Stuck;
        for (_, fix) in rows.iter_mut().filter(|(label, _)| *label == Label::FIX) {
            *fix = NEEDS_NEW_OBJECT.into();
        }
    }
    rows.extend(history.messages.into_iter().map(|message| (Label::STATUS, message)));
    rows.extend(event.map(|event| (Label::EVENT, event)));
    let title =
        title(&found.cause, &cluster.names_among(&found.objects, holders::count(cluster, found), namespace));
    Section { cause, title, rows, objects: found.objects.clone(), outlook }
}

/// Appends the rows that describe a cause. Returns the cause's name in JSON output, and its outlook.
fn add_rows(
    cluster: &Cluster,
    evidence: &ControllerEvidence,
    cause: &Cause,
    (object, history): (&Value, &ObjectHistory),
    rows: &mut Vec<(Label, String)>,
) -> (&'static str, Outlook) {
    match cause {
        Cause::Finalizer(finalizer) => {
            let mut health = evidence.health(finalizer, history);
            let has_no_sign =
                KnownFinalizer::find(finalizer).is_none_or(|it| it.found_by == FoundBy::Nothing);
            if has_no_sign && matches!(health, Health::Unknown(_)) {
                health = services::health(cluster, finalizer, object).unwrap_or(health);
            }
            rows.extend(finalizer_rows(finalizer, &health));
            ("Finalizer", health.outlook())
        }
        Cause::NotDeleted(finalizer) => {
            let health = evidence.health(finalizer, &ObjectHistory::default());
            let controller = KnownFinalizer::find(finalizer).map_or("a controller", |known| known.controller);
            let fix = match health {
                Health::Stopped(_) | Health::Missing(_) => "start it",
                Health::Working(_) | Health::Running(_) | Health::Unknown(_) => "wait, then look at its log",
            };
            rows.push((Label::CONTROLLER, format!("{controller}, which {}", words_for_health(&health))));
            rows.push((Label::FIX, fix.into()));
            ("NotDeleted", health.outlook())
        }
        Cause::InUse(finalizer) => {
            if let Some(known) = KnownFinalizer::find(finalizer) {
                rows.extend([(Label::FIX, known.fix.into()), (Label::IF_REMOVED, known.loss.into())]);
            }
            ("InUse", Outlook::Stuck)
        }
        Cause::Containers => {
            let health = kubelet(cluster, object);
            let controller = format!("the kubelet of its node, which {}", words_for_health(&health));
            let grace_ends_s = history.grace_ends_s.filter(|end_s| cluster.now_s() < *end_s);
            let (fix, outlook) = match (&health, grace_ends_s) {
                (Health::Stopped(_), _) => (
                    "restart the node; if it is gone for good, delete the Node object".into(),
                    Outlook::Stuck,
                ),
                (_, Some(end_s)) => {
                    let end = json::time(end_s);
                    (format!("wait until the end of the grace period at {end}"), Outlook::Waiting)
                }
                _ => {
                    ("look at the events of the pod, and at the log of the kubelet".into(), Outlook::Unknown)
                }
            };
            let loss = "the containers may keep running, and may write to the same volume as new ones";
            rows.extend([
                (Label::CONTROLLER, controller),
                (Label::FIX, fix),
                (Label::IF_FORCED, loss.into()),
            ]);
            ("Containers", outlook)
        }
        Cause::Nothing => ("Nothing", Outlook::InProgress),
    }
}

/// Summarizes `cause` in one line.
pub(crate) fn title(cause: &Cause, objects: &str) -> String {
    match cause {
        Cause::Finalizer(finalizer) => format!("Finalizer {finalizer} on {objects}"),
        Cause::NotDeleted(_) => format!("Not deleted yet: {objects}"),
        Cause::InUse(_) => format!("Used by {objects}"),
        Cause::Containers => format!("Containers of {objects} have not stopped"),
        Cause::Nothing => format!("Nothing holds {objects} any more"),
    }
}

pub(crate) fn finalizer_rows(finalizer: &str, health: &Health) -> [(Label, String); 4] {
    let (controller, fix, loss) = match KnownFinalizer::find(finalizer) {
        Some(known) => {
            let probably = if known.is_certain { "" } else { "probably " };
            let state = words_for_health(health);
            let controller = format!("{probably}{}, which {state}", known.controller);
            (controller, known.fix, format!("{probably}{}", known.loss))
        }
        None => (
            format!("unknown; {}", health.evidence()),
            "find the controller that uses this finalizer, and start it or look at its log",
            "whatever the controller would have cleaned up stays".into(),
        ),
    };
    [
        (Label::FINALIZER, finalizer.into()),
        (Label::CONTROLLER, controller),
        (Label::FIX, fix.into()),
        (Label::IF_REMOVED, loss),
    ]
}

fn read(cluster: &Cluster, uid: &Uid) -> Option<Value> {
    let node = cluster.inventory.graph().get(uid)?;
    let resource = cluster.inventory.resource(node)?;
    cluster.read_if_possible(resource, node.namespace(), node.name())
}

/// The finalizer that identifies the controller responsible for `cause`, if any.
fn finalizer_of(cause: &Cause) -> Option<&str> {
    match cause {
        Cause::Finalizer(finalizer) => Some(finalizer),
        Cause::NotDeleted(finalizer) => Some(finalizer),
        Cause::InUse(_) | Cause::Containers | Cause::Nothing => None,
    }
}

/// Returns a section for each resource whose updates are rejected by a webhook or by validation. No controller can
/// remove a finalizer from such objects. Webhooks are configured per resource, so this function sends a dry-run update
/// for only one object of each resource.
fn refused_updates(cluster: &Cluster, causes: &[FoundCause], namespace: &str) -> Vec<Section> {
    /// The maximum number of dry runs. Each can take ten seconds or more if a webhook does not respond.
    const CHECKS_MAX: usize = 5;
    let mut checked: Vec<&ApiResource> = Vec::new();
    let mut sections = Vec::new();
    for FoundCause { cause, objects, .. } in causes {
        let Some(node) = objects.first().and_then(|uid| cluster.inventory.graph().get(uid)) else { continue };
        let Some(resource) = cluster.inventory.resource(node) else { continue };
        let has_finalizer =
            matches!(cause, Cause::Finalizer(_)) && !cluster.inventory.finalizers(&node.uid()).is_empty();
        if !has_finalizer || checked.contains(&resource) || CHECKS_MAX <= checked.len() {
            continue;
        }
        checked.push(resource);
        let Err(error) = cluster.client.check_update(resource, node.namespace(), node.name()) else {
            continue;
        };
        let Error::Status(status) = &error else {
            cluster.note_read_failure(resource, &error);
            continue;
        };
        // Report only webhook and validation errors; other errors are specific to this request or user. The space in
        // "webhook " avoids matching a 403 about a resource such as `validatingwebhookconfigurations`.
        let is_of_webhook =
            status.message.contains("webhook ") && !status.message.ends_with("does not support dry run");
        if is_of_webhook || status.code == 422 {
            let fix = if is_of_webhook {
                "start the program behind the webhook; if it was uninstalled, delete its webhook configuration"
            } else {
                "correct the fields that the reason names; if nobody has set them, a webhook changes them"
            };
            sections.push(Section {
                cause: "UpdateRefused",
                title: format!(
                    "No finalizer can be removed from {}, because every change is refused",
                    node_name(node, namespace)
                ),
                rows: vec![(Label::REASON, status.message.clone()), (Label::FIX, fix.into())],
                objects: vec![node.uid()],
                outlook: Outlook::Stuck,
            });
        } else if matches!(status.code, 401 | 408 | 429 | 500..) {
            cluster.note_read_failure(resource, &error);
        }
    }
    sections
}

/// Returns a section for each unavailable API version or failed list that blocks the deletion of a namespace or CRD.
/// Such a deletion cannot finish while the objects that it has to remove cannot be listed.
fn missing_apis(cluster: &Cluster, resource: &ApiResource, meta: &ObjectMeta) -> Vec<Section> {
    let is_namespace = resource.kind == "Namespace" && resource.group.is_empty();
    let broken = cluster.broken.iter().filter_map(|(name, broken)| match broken {
        Broken::NotFound => None,
        Broken::Other(reason) => Some((name, reason)),
    });
    let broken = broken.filter(|(name, _)| is_namespace || **name == meta.name);
    let section = |(name, reason): (&String, &String)| {
        if cluster.discovery.failed.iter().any(|(version, _)| version == name) {
            return missing_version(cluster, name, reason);
        }
        // Only a failing conversion webhook counts as stuck. Other errors, such as a timeout, may be temporary.
        let (fix, outlook) = if reason.contains("conversion webhook") {
            let fix =
                "repair the program that converts or serves them; its webhook may have been uninstalled";
            (fix, Outlook::Stuck)
        } else {
            ("try again; if the error stays, repair the program that serves them", Outlook::Unknown)
        };
        Section {
            cause: "MissingApi",
            title: format!("{name} cannot be listed, so nobody knows whether any are left"),
            rows: vec![(Label::REASON, reason.clone()), (Label::FIX, fix.into())],
            objects: Vec::new(),
            outlook,
        }
    };
    broken.map(section).collect()
}

fn missing_version(cluster: &Cluster, version: &str, reason: &str) -> Section {
    let (group, short) = version.split_once('/').unwrap_or(("", version));
    let name = format!("{short}.{group}");
    let service = cluster.read_built_in("apiregistration.k8s.io", "apiservices", "", &name);
    let conditions = service.pointer("/status/conditions").and_then(Value::as_array);
    let available = conditions.into_iter().flatten().find(|it| it["type"] == "Available");
    let message = available.and_then(|it| it["message"].as_str()).unwrap_or(reason);
    let mut rows = vec![(Label::REASON, message.to_owned())];
    let text = |key: &str| service.pointer(key).and_then(Value::as_str);
    if let (Some(namespace), Some(name)) = (text("/spec/service/namespace"), text("/spec/service/name")) {
        rows.push((Label::SERVED_BY, format!("service/{name} -n {namespace}")));
    }
    let command = format!("kubectl delete apiservice {name}{}", cluster.cluster_flags);
    let fix = format!("repair it; if it was uninstalled, run {command}");
    rows.push((Label::FIX, fix));
    Section {
        cause: "MissingApi",
        title: format!("API {version} is not available, so nobody knows whether it has objects here"),
        rows,
        objects: Vec::new(),
        outlook: Outlook::Stuck,
    }
}
