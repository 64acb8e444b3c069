//! Answers the questions of gc-why that need requests, and not the inventory. Similar questions share a list.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use gc_api::json::Json;
use gc_api::{ObjectExt, ObjectId, Target, escape_into};
use gc_client::wire::{self, Format};
use gc_client::{ApiResource, Error};
use gc_read::{LIST_FROM, list_without_data};
use gc_why::{Answer, Owners, Question, is_refusal};
use gc_why_client::{failed, get, list};
use serde_json::{Value, json};

use super::updates::updates_from_samples;
use crate::cluster::owners::{Relatives, owners_of};
use crate::cluster::{Cluster, map_in_parallel};
use crate::output::ttl::stays_until;

/// The end of a log that is searched. The kubelet applies `limitBytes` to the beginning of these lines.
const LOG_TAIL: &str = "tailLines=2000&limitBytes=8000000";

/// Sends the requests of one diagnosis.
#[derive(Default)]
pub(super) struct Requests {
    /// The objects that were read and are not terminating, by their question. A question about their owners can follow.
    living: BTreeMap<Question, Value>,
}

impl Requests {
    /// The result lacks the questions about the inventory. Records failed requests in `cluster`.
    pub(super) fn answer(
        &mut self,
        cluster: &Cluster,
        mut open: BTreeSet<Question>,
    ) -> BTreeMap<Question, Answer> {
        let dependents = Vec::from_iter(open.iter().filter_map(|question| match question {
            Question::Owners(id) => Some((id.clone(), question_for(cluster, id)?)),
            _ => None,
        }));
        let unread = dependents.iter().map(|(_, get)| get).filter(|get| !self.living.contains_key(get));
        open.extend(unread.cloned());

        let mut answers = objects_from_lists(cluster, &open);
        answers.append(&mut events_from_lists(cluster, &open));
        answers.append(&mut updates_from_samples(cluster, &open, |question| answer(cluster, question)));
        open.retain(|question| !answers.contains_key(question));
        let rest =
            map_in_parallel(open.into_iter().collect(), |it| answer(cluster, &it).map(|answer| (it, answer)));
        answers.extend(rest.into_iter().flatten());

        for (question, answer) in &answers {
            if let (Question::Get { .. }, Answer::Objects(objects)) = (question, answer) {
                let living = objects.iter().filter(|object| !object.is_terminating());
                self.living.extend(living.map(|object| (question.clone(), object.clone())));
            }
        }
        let objects = dependents.into_iter().filter_map(|(id, get)| match answers.get(&get) {
            Some(Answer::Objects(objects)) => Some((id, objects.first()?)),
            _ => Some((id, self.living.get(&get)?)),
        });
        let mut of_owners = owners(cluster, objects.collect());
        answers.append(&mut of_owners);
        answers
    }
}

/// The question that reads an object.
fn question_for(cluster: &Cluster, id: &ObjectId) -> Option<Question> {
    let resource = cluster.kinds.resolve(&id.api_version, &id.kind)?.to_string();
    Some(Question::Get { resource, namespace: id.namespace.clone(), name: id.name.clone() })
}

/// Answers those questions about single objects for which a list costs less.
fn objects_from_lists(cluster: &Cluster, open: &BTreeSet<Question>) -> BTreeMap<Question, Answer> {
    let mut questions = Vec::new();
    let mut targets = Vec::new();
    for question in open {
        if let Question::Get { resource, namespace, name } = question
            && let Some(resource) = cluster.resource_named(resource)
            && resource.namespaced != namespace.is_empty()
        {
            let resource = Arc::new(resource.clone());
            questions.push(question);
            targets.push(Target { resource, namespace: namespace.clone(), name: name.clone() });
        }
    }
    let mut answers = BTreeMap::new();
    for (index, read) in list_without_data(cluster, &targets) {
        if let Ok(object) = read {
            let answer = object.map_or(Answer::Absent, |object| Answer::Objects(vec![object]));
            answers.insert(questions[index].clone(), answer);
        }
    }
    answers
}

/// Answers the questions about the events of many objects of one kind with one list. For each list, the server reads
/// all events of the namespace from etcd.
fn events_from_lists(cluster: &Cluster, open: &BTreeSet<Question>) -> BTreeMap<Question, Answer> {
    let mut groups: BTreeMap<(&str, &str), BTreeMap<&str, &Question>> = BTreeMap::new();
    for question in open {
        if let Question::List { resource, namespace, labels, fields } = question
            && (resource.as_str(), labels.as_str()) == ("events", "")
            && let Some((selector, name)) = fields.split_once(",involvedObject.name=")
            && !name.contains(['\\', ','])
        {
            groups.entry((namespace, selector)).or_default().insert(name, question);
        }
    }
    groups.retain(|_, questions| LIST_FROM <= questions.len());
    let answers = map_in_parallel(groups.into_iter().collect(), |((namespace, selector), questions)| {
        let listed = list(cluster, cluster.resource_named("events")?, namespace, "", selector);
        let Ok(Answer::Objects(events)) = listed else { return None };
        let mut by_name: BTreeMap<String, Vec<Value>> = BTreeMap::new();
        for event in events {
            by_name.entry(event.text("involvedObject.name").into()).or_default().push(event);
        }
        Some(Vec::from_iter(questions.into_iter().map(|(name, question)| {
            (question.clone(), Answer::Objects(by_name.remove(name).unwrap_or_default()))
        })))
    });
    answers.into_iter().flatten().flatten().collect()
}

/// Answers a question that needs one request, or the pages of one list.
fn answer(cluster: &Cluster, question: &Question) -> Option<Answer> {
    let with = |name: &str, request: &dyn Fn(&ApiResource) -> Result<Answer, Error>| {
        let Some(resource) = cluster.resource_named(name) else {
            return Answer::Failed(404, format!("{name} is not served"));
        };
        request(resource).unwrap_or_else(|error| {
            cluster.gaps.add_unread(resource, &error);
            failed(&error)
        })
    };
    Some(match question {
        Question::Get { resource, namespace, name } => {
            with(resource, &|it| match get(cluster, it, namespace, name) {
                Err(error @ Error::Decode { .. }) if cluster.leaves_out_unparsed(it, namespace) => {
                    Ok(failed(&error))
                }
                read => read,
            })
        }
        Question::List { resource, namespace, labels, fields } => {
            with(resource, &|it| list(cluster, it, namespace, labels, fields))
        }
        Question::Update { resource, namespace, name } => {
            with(resource, &|it| update(cluster, it, namespace, name))
        }
        // A kubelet that cannot be reached is part of the answer, and does not make it incomplete.
        Question::Log { namespace, pod, container, is_previous, .. } => with("pods", &|it| {
            Ok(log(cluster, &it.path(namespace, pod), container, *is_previous)
                .unwrap_or_else(|error| failed(&error)))
        }),
        // If this fails, the advice only lacks a remark.
        Question::Allowed { verb, resource, namespace, name } => {
            let (resource, subresource) = resource.split_once('/').unwrap_or((resource, ""));
            let (resource, group) = resource.split_once('.').unwrap_or((resource, ""));
            let attributes = json!({
                "verb": verb, "group": group, "resource": resource, "subresource": subresource,
                "namespace": namespace, "name": name,
            });
            cluster.is_allowed(&attributes).needed().map_or_else(|error| failed(&error), Answer::Allowed)
        }
        _ => return None,
    })
}

fn update(cluster: &Cluster, resource: &ApiResource, namespace: &str, name: &str) -> Result<Answer, Error> {
    let Err(error) = cluster.requests.check_update(resource, namespace, name) else {
        return Ok(Answer::Accepted);
    };
    match &error {
        Error::Status(it)
            if is_refusal(it.code, &it.message) || !matches!(it.code, 401 | 408 | 429 | 500..) =>
        {
            Ok(failed(&error))
        }
        _ => Err(error),
    }
}

fn log(cluster: &Cluster, pod: &str, container: &str, is_previous: bool) -> Result<Answer, Error> {
    let mut path = format!("{pod}/log?{LOG_TAIL}&timestamps=true&previous={is_previous}&container=");
    escape_into(&mut path, container);
    Ok(Answer::Lines(cluster.requests.get_text(&path)?.lines().map(String::from).collect()))
}

/// Reads the owners of full objects.
fn owners(cluster: &Cluster, objects: Vec<(ObjectId, &Value)>) -> BTreeMap<Question, Answer> {
    let metadata =
        objects.iter().map(|(_, it)| wire::read_object(Format::Json, it.to_string().as_bytes()).ok());
    let metadata = Vec::from_iter(metadata);
    let relatives = Relatives::read(cluster, metadata.iter().flatten().flat_map(|it| owners_of(cluster, it)));
    let mut answers = BTreeMap::new();
    for ((id, object), meta) in objects.into_iter().zip(&metadata) {
        let mut found = Owners::default();
        if let Some(meta) = meta {
            let (owners, verdict) = relatives.judge(cluster, meta);
            found = gc_why_client::owners(cluster, &meta.namespace, owners);
            found.is_garbage = matches!(verdict, Some(gc_core::Verdict::Delete { .. }));
            let resource = cluster.kinds.resolve(object.api_version(), object.kind());
            found.stays_until = resource.map(|it| stays_until(it, object)).unwrap_or_default();
        }
        answers.insert(Question::Owners(id), Answer::Owners(found));
    }
    answers
}
