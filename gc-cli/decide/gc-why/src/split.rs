//! Divides a group by the diagnosis of each object. Metadata has formed the group, and shows neither the node of a pod
//! nor the error of a controller.

use std::collections::BTreeSet;
use std::mem::{Discriminant, discriminant};

use gc_api::{ObjectExt, ObjectId};

use crate::Outlook;
use crate::case::End;
use crate::facts::{Facts, Group, Reason};
use crate::finding::{Cause, Evidence, Finding, Kubelet, State, Step};

/// The number of lost nodes whose pods are listed. A node has up to about a hundred pods.
const LISTED_NODES_MAX: usize = 5;

/// Something that must be equal for two objects to share a finding. Their own names and times may differ.
#[derive(PartialEq)]
enum Feature {
    Cause(Cause, Outlook),
    Controller(Option<String>, State),
    Node(String),
    LostNode(String),
    Step(Step),
    KindOfStep(Discriminant<Step>),
}

struct Part {
    features: Vec<Feature>,
    objects: Vec<ObjectId>,
}

pub(crate) struct Split {
    pub(crate) parts: Vec<Group>,
    /// The objects that were not read, if the others allow no conclusion about them.
    pub(crate) unexamined: Vec<ObjectId>,
}

/// `None` if the group stays whole. `diagnose` gets one object at a time.
pub(crate) fn split(end: &End<'_>, mut diagnose: impl FnMut(&End<'_>) -> Vec<Finding>) -> Option<Split> {
    let End { facts, group, holders, .. } = end;
    if group.objects.len() < 2 || !facts.covers_each_object {
        return None;
    }
    let mut parts: Vec<Part> = Vec::new();
    for object in facts.examine(group) {
        let single = group.part(vec![ObjectId::of(object)]);
        let findings = diagnose(&End { facts, group: &single, sample: vec![object], holders });
        let features: Vec<Feature> = findings.iter().flat_map(features).collect();
        match parts.iter_mut().find(|part| part.features == features) {
            Some(part) => part.objects.extend(single.objects),
            None => parts.push(Part { features, objects: single.objects }),
        }
    }
    // A sample that agrees stands for its group, but says nothing about the nodes of other pods.
    let mut all_features = parts.iter().flat_map(|part| &part.features);
    if parts.len() < 2 && !all_features.any(|it| matches!(it, Feature::Node(_) | Feature::LostNode(_))) {
        return None;
    }
    let examined: BTreeSet<&str> = parts.iter().flat_map(|part| &part.objects).map(|id| &*id.uid).collect();
    let mut unexamined = group.objects.clone();
    unexamined.retain(|id| !examined.contains(&*id.uid));
    if group.reason == Reason::Containers && !unexamined.is_empty() {
        add_pods_of_lost_nodes(facts, &mut parts, &mut unexamined);
    }
    let parts = parts.into_iter().map(|part| group.part(part.objects)).collect();
    Some(Split { parts, unexamined })
}

/// A lost node explains all its pods, and one list finds them.
fn add_pods_of_lost_nodes(facts: &Facts, parts: &mut [Part], unexamined: &mut Vec<ObjectId>) {
    let lost = parts.iter_mut().filter_map(|part| Some((lost_node(&part.features)?, &mut part.objects)));
    for (node, objects) in lost.take(LISTED_NODES_MAX) {
        let pods = facts.select("pods", "", "", &format!("spec.nodeName={node}")).unwrap_or_default();
        let on_node = pods.iter().filter(|pod| pod["spec"]["nodeName"] == node);
        let uids: BTreeSet<&str> = on_node.map(ObjectExt::uid).collect();
        objects.extend(unexamined.extract_if(.., |id| uids.contains(&*id.uid)));
    }
}

fn lost_node(features: &[Feature]) -> Option<&str> {
    features.iter().find_map(|feature| match feature {
        Feature::LostNode(node) => Some(node.as_str()),
        _ => None,
    })
}

fn features(finding: &Finding) -> Vec<Feature> {
    let mut features = vec![Feature::Cause(finding.cause.clone(), finding.outlook)];
    // Otherwise a healthy rollout would get a finding for each node.
    if finding.outlook <= Outlook::Waiting {
        return features;
    }
    features.extend(finding.evidence.iter().filter_map(|evidence| match evidence {
        Evidence::Controller(it) => Some(Feature::Controller(it.name.clone(), it.standing.state)),
        Evidence::Kubelet { node, state: Kubelet::Lost(_) } => Some(Feature::LostNode(node.clone())),
        Evidence::Kubelet { node, .. }
        | Evidence::OnLostNode { node, .. }
        | Evidence::Attached { node, .. } => Some(Feature::Node(node.clone())),
        _ => None,
    }));
    features.extend(finding.steps.iter().map(|step| match step {
        Step::Create { .. } | Step::InstallKind(_) => Feature::Step(step.clone()),
        _ => Feature::KindOfStep(discriminant(step)),
    }));
    features
}
