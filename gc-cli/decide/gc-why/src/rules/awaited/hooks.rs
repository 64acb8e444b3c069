//! The Jobs that Helm or a deployer runs before or after a deletion.

use gc_api::json::Json;
use gc_api::{ObjectExt, ObjectId, is_built_in};
use serde_json::Value;

use super::tasks;
use crate::Outlook;
use crate::case::{Case, Living, Trail};
use crate::facts::Facts;
use crate::finding::{Finding, Step, Task};
use crate::signs::references::is_remote;
use crate::vendors::{Habit, known};
use crate::words::names;

/// The labels with which a chart marks the objects of a release.
const RELEASE_LABELS: [&str; 2] = ["app.kubernetes.io/instance", "release"];

/// The hooks of a terminating object, or of the Helm release that it stands for.
pub(crate) fn of_deletion(case: &Case<'_>, object: &Value, trail: &mut Trail) {
    let facts = case.facts;
    if is_remote(object) {
        return;
    }
    let mut runs = known!(Habit::RunsHooks { finalizer, namespace } => (*finalizer, *namespace));
    if let Some((_, path)) = runs.find(|(it, _)| case.finalizer.contains(it)) {
        let is_own =
            |job: &&Value| is_deployed_by(job, object.name()) && object.deleted_s() <= job.created_s();
        let hooks = hooks_in(facts, object.text(path)).into_iter().filter(is_own);
        return trail.findings.extend(hooks.filter_map(|it| tasks::explain(facts, it, Task::Hook(None))));
    }
    let release = represented_release(case, object)
        .or_else(|| release_of(facts, object).filter(|_| object["kind"] == "Secret"));
    trail.findings.extend(
        release.into_iter().flat_map(|it| of_uninstalling(facts, it, object.text("spec.targetNamespace"))),
    );
}

/// The hooks that Helm waits for before it deletes an object.
pub(crate) fn of_release(Living { facts, object, .. }: &Living<'_>) -> Vec<Finding> {
    release_of(facts, object).map(|it| of_uninstalling(facts, it, "")).unwrap_or_default()
}

fn is_deployed_by(job: &Value, name: &str) -> bool {
    let keys = known!(Habit::DeployedBy(source) => source.key).chain(RELEASE_LABELS);
    keys.flat_map(|key| [job.label(key).unwrap_or_default(), job.annotation(key).unwrap_or_default()])
        .any(|it| it.split(':').next() == Some(name))
        || job.name().starts_with(&format!("{name}-"))
}

fn of_uninstalling(facts: &Facts, release: &Value, target: &str) -> Vec<Finding> {
    let namespace = release.namespace();
    let name = release.label("name").unwrap_or_default();
    let mut namespaces = vec![namespace, target];
    namespaces.dedup();
    let is_own = |job: &&Value| {
        // Helm does not mark hooks. One that its chart has not marked is this release's if no other is uninstalling.
        let is_unmarked = RELEASE_LABELS.iter().all(|it| job.label(it).unwrap_or_default().is_empty())
            && !job.annotation("helm.sh/hook").unwrap_or_default().is_empty();
        let is_alone = || {
            let all = facts.select("secrets", job.namespace(), "owner=helm,status=uninstalling", "");
            all.is_ok_and(|all| all.iter().all(|it| it.label("name") == Some(name)))
        };
        RELEASE_LABELS.iter().any(|it| job.label(it) == Some(name))
            || (is_unmarked && (is_deployed_by(job, name) || is_alone()))
    };
    let hooks = namespaces.into_iter().flat_map(|it| hooks_in(facts, it)).filter(is_own);
    let mut findings: Vec<Finding> =
        hooks.filter_map(|it| tasks::explain(facts, it, Task::Hook(Some(name.into())))).collect();
    for finding in findings.iter_mut().filter(|it| it.outlook != Outlook::Waiting) {
        finding.advise(Step::SkipHooks { namespace: namespace.into(), release: name.into() });
    }
    findings
}

/// The Secret of the release that `object` is or belongs to, if that release is being uninstalled.
fn release_of<'a>(facts: &'a Facts, object: &'a Value) -> Option<&'a Value> {
    if object["kind"] == "Secret" && object.label("owner") == Some("helm") {
        return Some(object).filter(|it| it.label("status") == Some("uninstalling"));
    }
    let name = object.annotation("meta.helm.sh/release-name")?;
    // The annotation has the target, but a deployer can keep the records beside its own object.
    let labelled =
        known!(Habit::ReleaseNamespaceLabel(label) => label).filter_map(|label| object.label(label));
    let mut places = object.annotation("meta.helm.sh/release-namespace").into_iter().chain(labelled);
    places.find_map(|namespace| uninstalling(facts, namespace, name))
}

/// Operators name a release after their object, and store it beside the object or in its target.
fn represented_release<'a>(case: &Case<'a>, object: &Value) -> Option<&'a Value> {
    let id = ObjectId::of(object);
    let mentions_helm = case
        .messages_about(object)
        .iter()
        .any(|it| ["release", "uninstall", "hook"].iter().any(|word| names(&it.text, word)));
    let uses_helm =
        [case.finalizer, id.group(), &id.kind].iter().any(|it| it.to_lowercase().contains("helm"));
    if is_built_in(id.group()) || !(uses_helm || mentions_helm) {
        return None;
    }
    let last = object.items("status.history").first().map_or("", |it| it.text("name"));
    let namespaces =
        [object.text("spec.storageNamespace"), object.namespace(), object.text("spec.targetNamespace")];
    let releases = [object.text("spec.releaseName"), last, object.name()];
    namespaces
        .into_iter()
        .find_map(|namespace| releases.iter().find_map(|name| uninstalling(case.facts, namespace, name)))
}

fn uninstalling<'a>(facts: &'a Facts, namespace: &str, name: &str) -> Option<&'a Value> {
    let releases = (!namespace.is_empty() && !name.is_empty())
        .then(|| facts.select("secrets", namespace, "owner=helm,status=uninstalling", "").ok())??;
    releases.iter().find(|it| it.label("name") == Some(name))
}

fn hooks_in<'a>(facts: &'a Facts, namespace: &str) -> Vec<&'a Value> {
    let is_hook = |job: &&Value| {
        known!(Habit::HookAnnotation(key) => job.annotation(key).unwrap_or_default())
            .any(|it| it.to_lowercase().contains("delete"))
    };
    if namespace.is_empty() {
        return Vec::new();
    }
    facts.list("jobs.batch", namespace).unwrap_or_default().iter().filter(is_hook).collect()
}
