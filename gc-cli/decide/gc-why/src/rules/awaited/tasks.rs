//! Jobs and pods that have to succeed before a deletion can finish.

use gc_api::json::Json;
use gc_api::{ObjectExt, ObjectId};
use serde_json::Value;

use crate::Outlook;
use crate::case::{Case, Trail};
use crate::controller::pods;
use crate::facts::Facts;
use crate::finding::{Cause, Evidence, Finding, Proof, State, Step, Task, TaskState, stuck_if};
use crate::rules::faults;
use crate::signs::events;
use crate::signs::message::{Message, Source, Weight};
use crate::time::{LASTING_S, REACTION_S};
use crate::words::one_line;

/// Finds the Jobs and pods that were created after the deletion, beside the object or its controller, and that belong
/// to the object or have its name.
pub(crate) fn started_for_it(case: &Case<'_>, object: &Value, trail: &mut Trail) {
    if !case.controller.may_have_workload() {
        return;
    }
    if case.age_s < REACTION_S || case.controller.state().is_down() || trail.awaited().next().is_some() {
        return;
    }
    let (facts, id) = (case.facts, ObjectId::of(object));
    let is_for_it = |task: &&Value| {
        let mut marks = task.labels().chain(task.annotations());
        let is_named = format!("-{}-", task.name()).contains(&format!("-{}-", id.name))
            || marks.any(|(_, it)| [&id.name, &id.uid].contains(&&it.text("").to_owned()));
        let is_own = match task.controller() {
            Some(owner) => owner["uid"] == id.uid.as_str(),
            None => {
                task.owners().iter().any(|it| it["uid"] == id.uid.as_str())
                    || (is_named && is_for_clean_up(task))
            }
        };
        is_own && is_task(task) && !task.is_terminating() && object.deleted_s() <= task.created_s()
    };
    let mut namespaces =
        vec![id.namespace.as_str(), case.controller.proven.as_ref().map_or("", |it| &it.namespace)];
    namespaces.dedup();
    for namespace in namespaces.into_iter().filter(|it| !it.is_empty()) {
        let all =
            ["jobs.batch", "pods"].into_iter().flat_map(|it| facts.list(it, namespace).unwrap_or_default());
        trail.findings.extend(all.filter(is_for_it).filter_map(|it| explain(facts, it, Task::CleanUp)));
    }
}

pub(super) fn is_task(object: &Value) -> bool {
    let id = ObjectId::of(object);
    id.is("batch", "Job") || id.is("", "Pod")
}

/// Anybody can give a Job the name of an application, so the name also has to say what it is for.
fn is_for_clean_up(task: &Value) -> bool {
    const WORDS: [&str; 12] = [
        "clean",
        "delet",
        "destroy",
        "uninstall",
        "deprovision",
        "teardown",
        "remov",
        "purge",
        "finaliz",
        "prun",
        "scrub",
        "runner",
    ];
    WORDS.iter().any(|it| task.name().contains(it))
}

/// Describes a Job or a pod that has not succeeded.
pub(super) fn explain(facts: &Facts, task: &Value, role: Task) -> Option<Finding> {
    if task.condition("Complete")["status"] == "True" || task.text("status.phase") == "Succeeded" {
        return None;
    }
    let id = ObjectId::of(task);
    let failed = Some(task.condition("Failed")).filter(|it| it["status"] == "True");
    let pod = if id.kind == "Pod" { Some(task) } else { newest_pod(facts, &id) };
    let standing = pod.map(|it| pods::of_pod(facts, it, ""));
    let mut warnings = events::warnings(facts, &id);
    warnings.extend(
        pod.filter(|_| id.kind != "Pod")
            .into_iter()
            .flat_map(|it| events::warnings(facts, &ObjectId::of(it))),
    );
    let is_failing = standing.as_ref().map_or(!warnings.is_empty(), |it| match (it.state, &it.proof) {
        (_, Proof::CannotStart { .. }) => true,
        // A pod whose volume cannot be mounted is only "not ready".
        (State::NotRunning, _) => !warnings.is_empty(),
        (state, _) => state.is_down(),
    });
    let state = match (failed, is_failing) {
        (Some(_), _) => TaskState::Failed,
        (None, true) => TaskState::Failing,
        (None, false) => TaskState::Running,
    };
    let mut finding = Finding::new(Cause::Task(role, state), vec![id.clone()]);
    finding.quote(failed.map(|it| Message {
        source: Source::Field(it.text("reason").into()),
        text: one_line(it.text("message")),
        weight: Weight::LastingFailure,
        since_s: None,
        is_current: true,
    }));
    finding.quote(warnings);
    if let Some(standing) = standing {
        finding.note(Evidence::Pod(standing.proof));
        standing.container.iter().for_each(|it| finding.quote_log(facts, it, &[]));
    }
    let is_lasting = facts.is_older(task.time_s("status.startTime").or(task.created_s()), LASTING_S);
    if state == TaskState::Running {
        finding.advise(Step::WaitForTask(id));
        return Some(Finding {
            outlook: if is_lasting { Outlook::Unknown } else { Outlook::Waiting },
            ..finding
        });
    }
    let errors: Vec<String> = finding.messages().map(|it| it.text.clone()).collect();
    faults::advise(facts, &mut finding, task, errors.iter().map(String::as_str).rev());
    finding.advise(Step::RepairTask(id.clone()));
    if state == TaskState::Failed {
        finding.advise(Step::DeleteJob(id));
    }
    Some(Finding { outlook: stuck_if(state == TaskState::Failed || is_lasting), ..finding })
}

fn newest_pod<'a>(facts: &'a Facts, job: &ObjectId) -> Option<&'a Value> {
    let named = facts.select("pods", &job.namespace, &format!("job-name={}", job.name), "").ok()?;
    let own = named.iter().filter(|it| it.controller().is_some_and(|it| it["uid"] == job.uid.as_str()));
    own.max_by_key(|it| it.created_s())
}
