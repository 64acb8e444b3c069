//! Answers one question of a user.

use std::collections::BTreeMap;

use gc_api::{FOREGROUND_FINALIZER, ObjectExt, ObjectId};
use serde::{Deserialize, Serialize};
use serde_json::Value;

use crate::ancestors::{self, Ancestor};
use crate::case::{Living, Undeleted};
use crate::controller::find_controller;
use crate::diagnosis::{Diagnosis, Fate, Verdict, View};
use crate::facts::{Answer, Facts, Missing, OwnerClass, Owners, Question};
use crate::finding::{Cause, Evidence, Finding, Proof, Step, TrashState};
use crate::rules::{api, hold, orphan_record, orphaning, reclaim, rules};
use crate::signs::events;
use crate::signs::message::{Message, Source};
use crate::walk::{Walk, obstacles};
use crate::{Outlook, price, rights};

/// What a user asks about.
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
    let answer = |id: &ObjectId, name: &str, (verdict, findings): (Verdict, Vec<Finding>)| {
        let is_inside = id.is("", "Namespace") && matches!(subject, Subject::Object(..));
        let namespace = if is_inside { &id.name } else { &id.namespace }.clone();
        Diagnosis::new(
            id,
            name,
            verdict,
            findings,
            View { namespace, is_wide, now_s: facts.now_s(), unkeepable: BTreeMap::new() },
        )
    };
    let diagnosis = match subject {
        Subject::Object(id, name) => match facts.read(id) {
            Ok(object) => {
                let explain = if object.is_terminating() { terminating } else { living };
                price::add(facts, answer(&ObjectId::of(object), name, explain(facts, object)), Some(object))
            }
            Err(missing) => {
                answer(id, name, (Verdict::Unread { is_gone: missing == Missing::Absent }, Vec::new()))
            }
        },
        Subject::Gone(id, name) => {
            let mut note = Finding::new(Cause::LastEvents, vec![id.clone()]);
            note.quote(events::newest(&events::about(facts, id)).into_iter().map(events::quote));
            price::add(facts, answer(id, name, (Verdict::Gone, about(facts, id, note))), None)
        }
        Subject::Unconvertible(id, error) => price::add(
            facts,
            answer(id, "", (Verdict::Unconvertible, vec![api::conversion(facts, id, error)])),
            None,
        ),
        Subject::Terminating(namespace) => {
            price::add(facts, answer(&ObjectId::default(), "", everything(facts, namespace)), None)
        }
    };
    rights::add(facts, diagnosis)
}

/// Applies the rules for the object that a user asks about, and appends the note about it.
fn about(facts: &Facts, id: &ObjectId, mut note: Finding) -> Vec<Finding> {
    let mut findings: Vec<Finding> =
        rules!(Subject).filter_map(|check| check(facts, id, &mut note)).collect();
    findings.push(note);
    findings
}

fn terminating(facts: &Facts, object: &Value) -> (Verdict, Vec<Finding>) {
    let id = ObjectId::of(object);
    let mut walk = Walk::new(facts);
    walk.objects(std::slice::from_ref(&id), &[]);
    let outlook = Outlook::of_deletion(walk.findings.iter().map(|it| it.outlook), walk.last_gone_seconds);
    let mut findings = walk.findings;
    findings.sort_by_key(|it| (!it.cause.refuses_updates(), it.outlook != Outlook::Stuck));
    let mut note = Finding::new(Cause::About, vec![id.clone()]);
    note.quote_signs(facts, &[object]);
    let mut more = about(facts, &id, note);
    if let Some(note) = more.last_mut() {
        note.evidence
            .retain(|it| !matches!(it, Evidence::Message { message, .. } if is_repeated(message, &findings)));
    }
    findings.extend(more);
    (Verdict::Terminating { since_s: object.deleted_s().unwrap_or(facts.now_s()), outlook }, findings)
}

/// Whether a message about the object says only what the causes say.
fn is_repeated(message: &Message, causes: &[Finding]) -> bool {
    let has = |is_it: fn(&Cause) -> bool| causes.iter().any(|it| is_it(&it.cause));
    let is_summary = match &message.source {
        Source::Condition { name, .. } => match name.as_str() {
            "NamespaceContentRemaining" | "NamespaceFinalizersRemaining" => !causes.is_empty(),
            "NamespaceDeletionDiscoveryFailure" => has(|it| matches!(it, Cause::ApiUnavailable(_))),
            "NamespaceDeletionContentFailure" => {
                message.text.contains("unexpected items still remain")
                    || has(|it| {
                        matches!(
                            it,
                            Cause::WebhookDown { .. } | Cause::Protected { .. } | Cause::Unlistable(_)
                        )
                    })
            }
            _ => false,
        },
        _ => false,
    };
    is_summary
        || causes.iter().flat_map(|it| &it.evidence).any(|it| match it {
            Evidence::Message { message: other, .. } => other.repeats(message),
            Evidence::Error(error) => *error == message.text,
            _ => false,
        })
}

fn everything(facts: &Facts, namespace: &str) -> (Verdict, Vec<Finding>) {
    let mut walk = Walk::new(facts);
    let mut count = 0;
    walk.add(hold::all(facts, namespace));
    if namespace.is_empty() {
        walk.add(reclaim::all(facts));
    }
    if let Some(Answer::Holders(holders)) = facts.ask(Question::Terminating) {
        walk.everything(holders);
        count = holders.terminating;
    }
    walk.findings
        .sort_by_key(|it| (it.evidence.contains(&Evidence::Unexamined), it.since_s.unwrap_or(i64::MIN)));
    (Verdict::Everything { count, is_whole_cluster: namespace.is_empty() }, walk.findings)
}

fn living(facts: &Facts, object: &Value) -> (Verdict, Vec<Finding>) {
    let id = ObjectId::of(object);
    let mut owners = match facts.ask(Question::Owners(id.clone())) {
        Some(Answer::Owners(owners)) => owners.clone(),
        _ if object.owners().is_empty() => Owners::default(),
        _ => return (Verdict::Unread { is_gone: false }, Vec::new()),
    };
    let is_recorded = owners.is_garbage && orphan_record::has_owner_of(facts, object);
    owners.is_garbage &= !is_recorded;
    let is_doomed = facts.closed_namespace(&id.namespace).is_some();
    let (objects, is_garbage) = (std::slice::from_ref(&id), owners.is_garbage);
    let mut findings = obstacles(&Undeleted { facts, objects, sample: &[object], is_garbage });
    findings.extend(
        rules!(Living).flat_map(|check| check(&Living { facts, object, owners: &owners, is_doomed })),
    );
    if is_recorded || owners.owners.iter().any(|(_, class, _)| *class == OwnerClass::Orphaning) {
        findings.extend(orphaning::refusal(facts, object));
    }
    let mut note = Finding::new(Cause::About, vec![id.clone()]);
    note.quote(events::warnings(facts, &id).into_iter().filter(|message| !is_repeated(message, &findings)));
    if is_garbage {
        note.quote(events::earlier_back_off(facts, &id));
    }
    if is_garbage && findings.iter().all(|it| matches!(it.cause, Cause::UnservedOwner(_))) {
        name_collector(facts, &id, &mut note);
    }
    let has = |is_it: fn(&Cause) -> bool| findings.iter().any(|it| is_it(&it.cause));
    let reclaim =
        findings.iter().find(|it| matches!(it.cause, Cause::Unreclaimed { .. })).map(|it| it.outlook);
    let should_be_deleted = is_garbage || is_doomed || reclaim.is_some();
    let trash = findings.iter().find_map(|it| match it.cause {
        Cause::Trash(TrashState::Legacy | TrashState::Reserved | TrashState::InTheWay) => None,
        Cause::Trash(state) => Some(state),
        _ => None,
    });
    // An obstacle, such as a hold, already explains why garbage stays.
    let may_be_recorded =
        is_garbage && findings.is_empty() && orphan_record::may_have_owner_of(facts, object);
    let fate = match is_doomed {
        true => Fate::Doomed,
        false if is_recorded => Fate::Recorded,
        false if may_be_recorded => Fate::PerhapsRecorded,
        false if has(|it| matches!(it, Cause::LateUser(_))) => Fate::LateUser,
        false if reclaim.is_some() => Fate::Reclaimed { is_stuck: reclaim == Some(Outlook::Stuck) },
        false if has(|it| matches!(it, Cause::Task(..))) => Fate::AfterHook,
        false
            if !is_garbage
                && has(|it| {
                    matches!(it, Cause::StaleClaims { is_now: true, .. } | Cause::OverlookedPod(_))
                }) =>
        {
            Fate::MissesPods
        }
        false => trash.filter(|_| !is_garbage).map_or_else(|| fate(&owners), Fate::Trash),
    };
    let fate = if matches!(fate, Fate::Ownerless) { ownerless(object) } else { fate };
    let mut ancestor = if matches!(fate, Fate::Owned) {
        ancestors::find(facts, object, &owners).map(Box::new)
    } else {
        None
    };
    match ancestor.as_ref().and_then(|ancestor| of_ancestor(facts, ancestor)) {
        Some(obstacles) => findings.extend(obstacles),
        None => ancestor = None,
    }
    findings.extend(about(facts, &id, note));
    (
        Verdict::Living {
            fate,
            should_be_deleted: should_be_deleted || ancestor.is_some(),
            ancestor,
            owners,
        },
        findings,
    )
}

/// For garbage that nothing keeps.
fn name_collector(facts: &Facts, id: &ObjectId, note: &mut Finding) {
    let collector = find_controller(facts, FOREGROUND_FINALIZER, id);
    note.note(Evidence::Controller(collector.identity().into()));
    if !collector.state().is_down() {
        note.advise_all(&collector.standing.steps);
    }
    if matches!(collector.standing.proof, Proof::NoLease(_)) {
        note.advise(Step::CheckCollector);
    }
    note.doubt_collector();
}

/// What keeps the ancestor. `None` if it is to stay after all, as after a deletion with Orphan that gc-daemon remembers.
fn of_ancestor(facts: &Facts, ancestor: &Ancestor) -> Option<Vec<Finding>> {
    let object = facts.read(&ancestor.id).ok()?;
    let explain = if object.is_terminating() { terminating } else { living };
    match explain(facts, object) {
        (
            Verdict::Terminating { .. } | Verdict::Living { fate: Fate::Garbage | Fate::Doomed, .. },
            findings,
        ) => Some(findings),
        _ => None,
    }
}

fn ownerless(object: &Value) -> Fate {
    if object.annotation("helm.sh/hook").is_some() {
        Fate::Hook
    } else if object.annotation("helm.sh/resource-policy") == Some("keep") {
        Fate::KeptByHelm
    } else {
        Fate::Ownerless
    }
}

fn fate(Owners { owners, is_garbage, .. }: &Owners) -> Fate {
    let count = |class: OwnerClass| owners.iter().filter(|it| it.1 == class).count();
    match count(OwnerClass::Orphaning) {
        _ if owners.is_empty() => Fate::Ownerless,
        _ if 0 < count(OwnerClass::Solid) => Fate::Owned,
        0 if *is_garbage => Fate::Garbage,
        0 => Fate::Unclear,
        orphaning if orphaning == owners.len() => Fate::Orphaned,
        _ => Fate::PartlyOrphaned,
    }
}
