//! Follows a deletion along all routes, until no more objects go.

mod bystanders;
mod conclude;
mod containers;
mod finalizers;
mod inventory;
mod labels;
mod managed;
mod secrets;
mod unknown;
mod volumes;

use std::collections::{BTreeMap, BTreeSet};

use gc_api::ObjectExt;
use gc_graph::{Node, Uid, group_of};
use gc_loss::Rule;
use gc_volumes::{POLICY_NAME, bound_claim};
use serde_json::Value;

use crate::assessment::{Assessment, Effect, Loss, Route};
use crate::facts::{Answer, Cluster, Facts, Question};

/// What the user has asked for.
#[derive(Clone, Debug, Default)]
pub struct Options {
    /// The objects that the user has named or selected.
    pub selected: BTreeSet<Uid>,
    /// Whether volumes are set to Retain before anything is deleted.
    pub keeps_volumes: bool,
}

/// Says what the deletion of `cluster` destroys.
///
/// # Errors
///
/// The questions that are not answered yet. The caller adds the answers to `facts`, and calls this function again.
pub fn assess(
    cluster: &dyn Cluster,
    facts: &Facts,
    options: &Options,
) -> Result<Assessment, BTreeSet<Question>> {
    let volumes = facts.get(&Question::Volumes).and_then(|answer| answer.as_deref().ok()).unwrap_or_default();
    let claims = cluster.graph().nodes_of_kind("v1", "PersistentVolumeClaim");
    let mut walk = Walk {
        cluster,
        facts,
        options,
        volumes_by_uid: volumes.iter().map(|volume| (volume.graph_uid(), volume)).collect(),
        volumes_by_claim: volumes.iter().filter_map(|volume| Some((bound_claim(volume)?, volume))).collect(),
        volume_objects: BTreeSet::new(),
        terminating_claims: claims.filter(|claim| claim.is_being_deleted()).collect(),
        cloud_resources: BTreeMap::new(),
        held_by_policy: Vec::new(),
        questions: BTreeSet::new(),
        result: Assessment::default(),
    };
    let (mut visited, mut direct) = (BTreeSet::new(), None);
    loop {
        let (deleted, effects) = (cluster.cascade(&walk.result.effects), walk.result.effects.len());
        let new = deleted.iter().filter(|uid| visited.insert((*uid).clone()));
        new.filter_map(|uid| cluster.graph().get(uid)).for_each(|node| walk.visit(node));
        direct.get_or_insert_with(|| visited.clone());
        walk.result.deleted = deleted;
        if walk.result.effects.len() == effects {
            break;
        }
    }
    if walk.questions.is_empty() {
        walk.visit_claims_of_unknown_finalizers();
    }
    if walk.questions.is_empty() {
        Ok(walk.conclude(&direct.unwrap_or_default()))
    } else {
        Err(walk.questions)
    }
}

struct Walk<'a> {
    cluster: &'a dyn Cluster,
    facts: &'a Facts,
    options: &'a Options,
    volumes_by_uid: BTreeMap<Uid, &'a Value>,
    volumes_by_claim: BTreeMap<Uid, &'a Value>,
    /// The deleted objects of drivers that stand for one volume each. Their dependents are parts of that volume.
    volume_objects: BTreeSet<Uid>,
    terminating_claims: Vec<Node<'a>>,
    /// The deleted objects that stand for cloud resources, whole, each with its rule. Some have opted out.
    cloud_resources: BTreeMap<Uid, (&'a Value, Rule)>,
    /// What is lost because the admission policy of the trash is deleted.
    held_by_policy: Vec<Loss>,
    questions: BTreeSet<Question>,
    result: Assessment,
}

impl<'a> Walk<'a> {
    fn visit(&mut self, node: Node<'a>) {
        match (group_of(node.api_version()), node.kind()) {
            ("", "PersistentVolumeClaim") => self.visit_claim(node),
            ("", "PersistentVolume") => self.visit_volume(node),
            ("", "Pod") => self.visit_pod(node),
            ("", "Secret") => self.visit_secret(node),
            ("", "Node") => self.visit_node(node),
            ("admissionregistration.k8s.io", _) if node.name() == POLICY_NAME => {
                self.visit_policy_of_trash(node.uid());
            }
            _ => {}
        }
        self.visit_finalizers(node);
    }

    fn visit_node(&mut self, node: Node<'a>) {
        let pods = self.ask(Question::PodsOnNode(node.name().into()));
        for pod in pods.and_then(|answer| answer.as_deref().ok()).unwrap_or_default() {
            self.add_effect(node, pod.graph_uid(), Route::Node, false);
        }
    }

    /// Returns `None` if the caller has to answer first.
    fn ask(&mut self, question: Question) -> Option<&'a Answer> {
        let answer = self.facts.get(&question);
        self.questions.extend(answer.is_none().then_some(question));
        answer
    }

    /// The whole object. Returns `None` if it is not read yet, or is gone.
    fn read(&mut self, question: Question) -> Option<Result<&'a Value, &'a String>> {
        self.ask(question)?.as_ref().map(|objects| objects.first()).transpose()
    }

    fn add_effect(&mut self, cause: Node<'_>, object: Uid, route: Route, orphans: bool) {
        // The dependents of a volume could be anywhere, and are not worth a list of the whole cluster.
        if matches!(route, Route::Inventory | Route::Composite | Route::Node) {
            self.ask(Question::Family(object.clone()));
        }
        self.result.effects.push(Effect { cause: cause.uid(), object, route, orphans });
    }
}
