//! Answers one question of a user.

use gc_core::FOREGROUND_FINALIZER;
use gc_core::explain::Outlook;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use crate::causes::walk::Walk;
use crate::causes::{api, hooks, not_deleted, owners, protection, stale_claims, unserved};
use crate::context::Context;
use crate::controller::find_controller;
use crate::diagnosis::{Diagnosis, Verdict};
use crate::facts::{Answer, Facts, Missing, OwnerClass, Owners, Question};
use crate::finding::{Finding, Label};
use crate::hold;
use crate::json::Json;
use crate::object::ObjectId;
use crate::price;
use crate::signs::events;

/// What a user asks about.
#[non_exhaustive]
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum Subject {
    /// An object that exists, and its name in the answer.
    Object(ObjectId, String),
    /// An object that does not exist, and its name in the answer.
    Gone(ObjectId, String),
    /// An object that cannot be read because a conversion webhook fails, and the error.
    Unconvertible(ObjectId, String),
    /// All terminating objects of this namespace, or of the cluster if it is empty.
    Terminating(String),
}

/// Finds out why `subject` exists or is gone. With `is_wide`, texts name all objects instead of the first few.
///
/// The result is complete only if `facts` has no open questions afterwards; see [`Facts::gather`].
pub fn diagnose(facts: &Facts, subject: &Subject, is_wide: bool) -> Diagnosis {
    let context = |namespace| Context { facts, namespace, is_wide };
    match subject {
        Subject::Object(id, name) => {
            let cx = context(if id.is("", "Namespace") { &id.name } else { &id.namespace });
            match facts.read(id) {
                Ok(object) => {
                    let explain = if object.is_terminating() { terminating } else { living };
                    price::add(cx, explain(cx, object, name), Some(object))
                }
                Err(missing) => {
                    Diagnosis::new(id, name, Verdict::Unread { is_gone: missing == Missing::Absent })
                }
            }
        }
        Subject::Gone(id, name) => gone(context(&id.namespace), id, name),
        Subject::Unconvertible(id, error) => {
            let causes = vec![api::conversion(context(&id.namespace), id, error)];
            Diagnosis { causes, ..Diagnosis::new(id, &format!("The {}", id.kind), Verdict::Unconvertible) }
        }
        Subject::Terminating(namespace) => price::add(context(""), everything(context(""), namespace), None),
    }
}

fn terminating(cx: Context<'_>, object: &Value, name: &str) -> Diagnosis {
    let id = ObjectId::of(object);
    let mut walk = Walk::new(cx);
    walk.objects(std::slice::from_ref(&id), &[]);
    let outlook = Outlook::of_deletion(walk.findings.iter().map(|it| it.outlook), walk.last_gone_seconds);
    let mut causes = walk.findings;
    causes.sort_by_key(|it| it.outlook != Outlook::Stuck);
    let mut note = Finding::new("Status", format!("About {}", cx.name(object)), vec![id.clone()]);
    cx.add_signs(&mut note, &[object]);
    note.rows.retain(|row| !causes.iter().flat_map(|it| &it.rows).any(|it| it.text.ends_with(&row.text)));
    owners::add_comeback(cx, &mut note, object);
    let since_s = object.deleted_s().unwrap_or(cx.facts.now_s());
    let verdict = Verdict::Terminating { since_s, age: cx.facts.age(since_s), outlook };
    Diagnosis { causes, notes: vec![note], ..Diagnosis::new(&id, name, verdict) }
}

fn everything(cx: Context<'_>, namespace: &str) -> Diagnosis {
    let mut walk = Walk::new(cx);
    let mut count = 0;
    walk.add(hold::all(cx, namespace));
    if let Some(Answer::Holders(holders)) = cx.facts.ask(Question::Terminating) {
        walk.everything(holders);
        count = holders.terminating;
    }
    let mut causes = walk.findings;
    causes.sort_by_key(|it| it.since_s.unwrap_or(i64::MIN));
    for cause in &mut causes {
        let verdict = match cause.outlook {
            Outlook::InProgress => "In progress",
            Outlook::Waiting => "Waiting",
            Outlook::Unknown => "Unclear",
            Outlook::Stuck => "Stuck",
        };
        let age = cause.since_s.map(|it| format!(", {}", cx.facts.age(it))).unwrap_or_default();
        cause.title = format!("{verdict}{age}: {}", cause.title);
    }
    Diagnosis { causes, ..Diagnosis::new(&ObjectId::default(), "", Verdict::Everything { count }) }
}

fn living(cx: Context<'_>, object: &Value, name: &str) -> Diagnosis {
    let id = ObjectId::of(object);
    let owners = match cx.facts.ask(Question::Owners(id.clone())) {
        Some(Answer::Owners(owners)) => owners.clone(),
        _ if object.items("metadata.ownerReferences").is_empty() => {
            Owners { stays_until: "it is deleted".into(), ..Owners::default() }
        }
        _ => return Diagnosis::new(&id, name, Verdict::Unread { is_gone: false }),
    };
    let is_doomed = cx.facts.get("namespaces", "", &id.namespace).is_ok_and(Json::is_terminating);
    let mut causes = not_deleted::obstacles(cx, std::slice::from_ref(&id), &[object], owners.is_garbage);
    // The owners of a deleted definition cannot be read, but gc-daemon has seen them go.
    let is_lost =
        |it: &(ObjectId, OwnerClass, String)| matches!(it.1, OwnerClass::Unknown | OwnerClass::Gone);
    if !owners.is_garbage && !owners.owners.is_empty() && owners.owners.iter().all(is_lost) {
        causes.extend(hold::of(cx, &[object]));
    }
    causes.extend(hooks::explain(cx, object));
    causes.extend(stale_claims::explain(cx, object).filter(|_| !is_doomed));
    let mut note = Finding::new("Status", format!("About {}", cx.name(object)), vec![id.clone()]);
    let warnings: Vec<&Value> =
        events::about(cx.facts, &id).into_iter().filter(|it| events::is_warning(it)).collect();
    events::newest(&warnings)
        .into_iter()
        .for_each(|it| note.row(Label::Event, events::describe(cx.facts, it)));
    if !is_doomed {
        owners::add_comeback(cx, &mut note, object);
    }
    if owners.is_garbage && causes.is_empty() {
        note.row(Label::Controller, find_controller(cx.facts, FOREGROUND_FINALIZER, &id).describe());
    }
    let should_be_deleted = owners.is_garbage || is_doomed;
    // A protected object that nobody wants to delete needs no attention.
    let (mut notes, causes): (Vec<Finding>, _) = causes
        .into_iter()
        .partition(|it| it.cause == "Status" || (it.cause == "Protected" && !should_be_deleted));
    notes.extend((!should_be_deleted).then(|| protection::unlabelled_volume(cx, object)).flatten());
    notes.extend(unserved::mistakes(cx, object));
    notes.push(note);
    let state = match is_doomed {
        true => {
            format!("is not deleted yet, but will be, because namespace/{} is being deleted.", id.namespace)
        }
        false if causes.iter().any(|it| it.cause == "Hook") => {
            "is not deleted yet, because Helm waits for a hook.".into()
        }
        false if !should_be_deleted && causes.iter().any(|it| it.cause == stale_claims::CAUSE) => {
            "is not being deleted, but pods are missing.".into()
        }
        false => fate(&owners),
    };
    let verdict = Verdict::Living { state, should_be_deleted, owners: owners.owners };
    Diagnosis { causes, notes, ..Diagnosis::new(&id, name, verdict) }
}

fn fate(Owners { owners, is_garbage, stays_until, .. }: &Owners) -> String {
    let count = |class: OwnerClass| owners.iter().filter(|it| it.1 == class).count();
    if owners.is_empty() {
        format!("is not being deleted. It has no owners, so it stays until {stays_until}.")
    } else if 0 < count(OwnerClass::Solid) {
        "is not being deleted, because it has an owner that exists.".into()
    } else if count(OwnerClass::Orphaning) == owners.len() {
        format!("is not being deleted. Its owners are orphaning it, so it stays until {stays_until}.")
    } else if 0 < count(OwnerClass::Orphaning) {
        "is not being deleted, but may be deleted later, because only some of its owners are orphaning it."
            .into()
    } else if *is_garbage {
        "should be deleted, because all of its owners have been deleted.".into()
    } else {
        "is not being deleted. It stays while an owner exists, or the garbage collector cannot look one up."
            .into()
    }
}

fn gone(cx: Context<'_>, id: &ObjectId, name: &str) -> Diagnosis {
    let events = events::about(cx.facts, id);
    let mut finding = Finding::new("Status", format!("The last events about {name}"), vec![id.clone()]);
    events::newest(&events)
        .into_iter()
        .for_each(|it| finding.row(Label::Event, events::describe(cx.facts, it)));
    let last_uid = events.last().map(|it| it.at("involvedObject.uid"));
    let is_invalid = |it: &&Value| {
        it["reason"] == "OwnerRefInvalidNamespace" && Some(it.at("involvedObject.uid")) == last_uid
    };
    let diagnosis = Diagnosis::new(id, name, Verdict::Gone);
    // A cluster-scoped object gets the same event, but the garbage collector leaves it alone.
    if id.namespace.is_empty() || !events.iter().any(is_invalid) {
        return Diagnosis { notes: vec![finding], ..diagnosis };
    }
    finding.cause = "InvalidOwner";
    finding.title = "The garbage collector has deleted it, because its owner is in another namespace".into();
    finding.row(
        Label::Reason,
        "an owner reference is only valid within a namespace, so such an owner counts as deleted",
    );
    let fix = "create it again without this owner reference, or in the namespace of its owner; if a controller adds the \
               reference, it has to use a label and a finalizer instead";
    finding.row(Label::Fix, fix);
    Diagnosis { causes: vec![finding], ..diagnosis }
}
