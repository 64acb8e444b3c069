//! Saves most dry runs for many objects of one built-in resource, if no admission rule can treat them differently.

use std::collections::{BTreeMap, BTreeSet};

use gc_api::is_built_in;
use gc_api::json::Json;
use gc_why::{Answer, Question};
use serde_json::Value;

use crate::cluster::{Cluster, map_in_parallel};

const ADMISSION: &str = "admissionregistration.k8s.io";
const RULE_RESOURCES: [&str; 4] = [
    "validatingwebhookconfigurations",
    "mutatingwebhookconfigurations",
    "validatingadmissionpolicies",
    "mutatingadmissionpolicies",
];
/// A smaller group takes only a few round trips, and so gains little from a sample.
const SAMPLED_FROM: usize = 100;
const SAMPLE_SIZE: usize = 10;

/// Answers the questions about updates of large groups. If the whole sample of a group is accepted, so are its other
/// objects. Otherwise the result lacks those. `try_update` sends one dry run.
pub(super) fn updates_from_samples(
    cluster: &Cluster,
    open: &BTreeSet<Question>,
    try_update: impl Fn(&Question) -> Option<Answer> + Sync,
) -> BTreeMap<Question, Answer> {
    let mut groups: BTreeMap<(&str, &str), Vec<&Question>> = BTreeMap::new();
    for question in open {
        if let Question::Update { resource, namespace, .. } = question {
            groups.entry((resource, namespace)).or_default().push(question);
        }
    }
    // The schema of a CRD can refuse single objects, so each custom resource gets its own dry run.
    groups.retain(|(resource, _), questions| {
        let group = resource.split_once('.').map_or("", |(_, group)| group);
        questions.len() >= SAMPLED_FROM && is_built_in(group)
    });
    let mut answers = BTreeMap::new();
    if groups.is_empty() {
        return answers;
    }

    // A webhook or a policy can refuse one object out of a thousand, and only its own dry run shows that.
    let Some(rules) = admission_rules(cluster) else { return answers };
    groups.retain(|(resource, _), _| !rules.iter().any(|rule| may_match_update(rule, resource)));

    for questions in groups.into_values() {
        let sample = questions.iter().copied().step_by(questions.len().div_ceil(SAMPLE_SIZE));
        let tried = map_in_parallel(sample.collect(), |question| (question, try_update(question)));
        if tried.iter().all(|(_, answer)| *answer == Some(Answer::Accepted)) {
            answers.extend(questions.into_iter().map(|question| (question.clone(), Answer::Accepted)));
        } else {
            answers
                .extend(tried.into_iter().filter_map(|(question, answer)| Some((question.clone(), answer?))));
        }
    }
    answers
}

/// The rules of all webhooks and policies. `None` if some cannot be listed.
fn admission_rules(cluster: &Cluster) -> Option<Vec<Value>> {
    let resources = RULE_RESOURCES.iter().filter_map(|name| cluster.built_in(ADMISSION, name));
    let mut rules = Vec::new();
    for listed in
        map_in_parallel(resources.collect(), |resource| cluster.list_whole(resource, "").for_advice())
    {
        for object in listed? {
            rules.extend(object.items("webhooks").iter().flat_map(|webhook| webhook.items("rules")).cloned());
            rules.extend(object.items("spec.matchConstraints.resourceRules").iter().cloned());
        }
    }
    Some(rules)
}

/// The API group is ignored, because a rule can also match the same resource in another group.
fn may_match_update(rule: &Value, resource: &str) -> bool {
    let plural = resource.split('.').next().unwrap_or_default();
    // A rule for `configmaps/*` covers the ConfigMaps themselves, too.
    let names = rule.items("resources").iter().filter_map(Value::as_str);
    rule.items("operations").iter().any(|operation| operation == "UPDATE" || operation == "*")
        && names.map(|name| name.trim_end_matches("/*")).any(|name| name == plural || name == "*")
}
