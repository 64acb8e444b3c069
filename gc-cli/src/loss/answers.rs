//! Sends the requests for the questions of [`gc_loss`], and adds the objects that it reads to the inventory.

use std::collections::BTreeSet;
use std::sync::Arc;

use gc_api::{ObjectExt, Reference, Target};
use gc_assess::{Answer, Facts, Question};
use gc_client::ListQuery;
use gc_client::{ApiResource, Error};
use gc_graph::{Uid, group_of};
use serde_json::{Value, json};

use super::Reads;
use crate::cluster::{Cluster, ClusterView};
use crate::select::helm::{Driver, Release};

/// Where an answer comes from. Single objects are read together, because a list can be faster.
enum Source {
    Known(Answer),
    Read(Target),
}

const NOTHING: Source = Source::Known(Ok(Vec::new()));

/// Returns an answer for each question.
pub(super) fn answer(cluster: &mut ClusterView, reads: &Reads, questions: BTreeSet<Question>) -> Facts {
    let mut facts = Facts::new();
    let mut single_reads = Vec::new();
    let mut families = Vec::new();
    for question in questions {
        let source = match &question {
            Question::Object(uid) => source_of_uid(cluster, uid),
            Question::Named(reference) => source_of_reference(cluster, reference),
            Question::Family(uid) => {
                families.push(uid.clone());
                NOTHING
            }
            Question::Volumes => Source::Known(volumes(cluster, reads)),
            Question::Kind(kind, group) => Source::Known(objects_of_kind(cluster, kind, group)),
            Question::PodsOnNode(node) => Source::Known(pods_on_node(cluster, node)),
            Question::Release { namespace, name } => Source::Known(release(cluster, namespace, name)),
        };
        match source {
            Source::Read(target) => single_reads.push((question, target)),
            Source::Known(answer) => facts.extend([(question, answer)]),
        }
    }
    let (questions, targets): (Vec<Question>, Vec<Target>) = single_reads.into_iter().unzip();
    let replies = reads.objects(cluster, &targets);
    for ((question, target), reply) in questions.into_iter().zip(&targets).zip(replies) {
        let is_meant = |object: &Value| match &question {
            Question::Object(uid) => object.graph_uid() == *uid,
            _ => true,
        };
        let objects = reply.map(|object| object.into_iter().filter(is_meant).collect());
        facts.insert(question, observed(cluster, &target.resource, objects));
    }
    cluster.list_related(&families);
    facts
}

fn source_of_uid(cluster: &ClusterView, uid: &Uid) -> Source {
    cluster.target_of(uid).map_or(NOTHING, Source::Read)
}

fn source_of_reference(cluster: &Cluster, Reference { group, kind, namespace, name }: &Reference) -> Source {
    match resource_of(cluster, kind, group) {
        Some(resource) if resource.namespaced && namespace.is_empty() => NOTHING,
        Some(resource) => {
            let namespace = if resource.namespaced { namespace.clone() } else { String::new() };
            Source::Read(Target { resource: Arc::new(resource), namespace, name: name.clone() })
        }
        None if cluster.note_unavailable(|version| group_of(version) == group) => {
            Source::Known(Err(format!("the API {group} is not available")))
        }
        None => NOTHING,
    }
}

fn resource_of(cluster: &Cluster, kind: &str, group: &str) -> Option<ApiResource> {
    let mut resources = cluster.discovery.resources.iter();
    resources.find(|resource| resource.preferred && resource.group == group && resource.kind == kind).cloned()
}

fn volumes(cluster: &mut ClusterView, reads: &Reads) -> Answer {
    let resource =
        cluster.built_in("", "persistentvolumes").ok_or("persistentvolumes are not served")?.clone();
    let volumes = reads.list_volumes(cluster, &resource);
    observed(cluster, &resource, volumes)
}

/// A failure is not recorded, because it hides no loss: gc-loss lacks only names, or reports a doubt.
fn objects_of_kind(cluster: &mut ClusterView, kind: &str, group: &str) -> Answer {
    let Some(resource) = resource_of(cluster, kind, group) else { return Ok(Vec::new()) };
    let source = cluster.inventory.add_resource(&resource).ok_or("there are too many resources")?;
    let mut objects = Vec::new();
    let (cluster, inventory) = cluster.split();
    let listed = cluster.scan(&resource, "", |meta| {
        inventory.observe(source, &meta);
        objects.push(json!({"metadata": {"name": meta.name, "uid": meta.uid}}));
    });
    listed.needed().map(|()| objects).map_err(|error| error.to_string())
}

fn pods_on_node(cluster: &mut ClusterView, node: &str) -> Answer {
    let Some(resource) = cluster.built_in("", "pods").cloned() else { return Ok(Vec::new()) };
    let query = ListQuery { fields: &format!("spec.nodeName={node}"), ..ListQuery::default() };
    let pods = cluster.list_whole(&resource, query).needed();
    observed(cluster, &resource, pods)
}

fn release(cluster: &Cluster, namespace: &str, name: &str) -> Answer {
    let Some(release) = Release::read(cluster, Driver::Secrets, namespace, name)? else {
        return Ok(Vec::new());
    };
    let manifests = release.deleted_manifests().map(|manifest| {
        let mut object = manifest.object.clone();
        if manifest.namespace().is_empty() {
            object["metadata"]["namespace"] = release.id.target_namespace.as_str().into();
        }
        object
    });
    Ok(manifests.chain(release.records.iter().cloned()).collect())
}

fn observed(cluster: &mut ClusterView, resource: &ApiResource, read: Result<Vec<Value>, Error>) -> Answer {
    let objects = read.map_err(|error| cluster.describe_read_failure(resource, &error))?;
    objects.iter().for_each(|object| cluster.observe_object(resource, object));
    Ok(objects)
}
