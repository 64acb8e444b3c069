//! Answers the questions of gc-why from the cluster.

use std::collections::BTreeSet;

use gc_api::ObjectId;
use gc_graph::{Node, Uid};
use gc_inventory::FoundCause;
use gc_why::{Answer, Collected, Facts, Holders, Question};

use super::collected::collected;
use super::holders;
use super::losses::Appraiser;
use super::requests::Requests;
use crate::cluster::users::find_users;
use crate::cluster::{Cluster, ClusterView, Fault, Gap};
use crate::output::failure::Failure;

#[derive(Default)]
pub(super) struct Gaps {
    /// The resources that the user may not list.
    pub(super) forbidden: BTreeSet<String>,
    /// The error of a request to the gc-daemon of `--daemon`.
    pub(super) failure: Option<Failure>,
}

pub(crate) fn new_facts(cluster: &Cluster) -> Facts {
    Facts::new(cluster.now_s(), &cluster.discovery.resources)
}

/// Runs a function of gc-why until `facts` has all that it needs. Records failed requests in `cluster`.
pub(crate) fn gather<T>(cluster: &mut ClusterView, facts: &mut Facts, diagnose: impl Fn(&Facts) -> T) -> T {
    gather_all(cluster, facts, false, diagnose).0
}

/// Like [`gather`], but also returns what is missing. With `needs_all`, groups name all their
/// objects, even if gc-daemon has only counted them.
pub(super) fn gather_all<T>(
    cluster: &mut ClusterView,
    facts: &mut Facts,
    needs_all: bool,
    diagnose: impl Fn(&Facts) -> T,
) -> (T, Gaps) {
    let (mut gaps, mut appraiser) = (Gaps::default(), Appraiser::new(needs_all));
    let mut requests = Requests::default();
    let ask = |questions: &[Question]| {
        let mut answers = requests.answer(cluster, questions.iter().map(as_request).collect());
        read_ahead(cluster, &appraiser, questions);
        let answer = |question: &Question| {
            if let Question::Losses(deletion) = question {
                return Answer::Losses(appraiser.answer(cluster, deletion));
            }
            if let Question::Leftovers(namespace) = question {
                return Answer::Leftovers(appraiser.leftovers(cluster, namespace));
            }
            let answer = match question {
                Question::Log { .. } => answers.get(&as_request(question)).cloned(),
                _ => answers.remove(question),
            };
            let answer = answer.unwrap_or_else(|| from_inventory(cluster, question, needs_all, &mut gaps));
            if let (Question::List { resource, .. }, Answer::Failed(403, _)) = (question, &answer) {
                gaps.forbidden.insert(resource.clone());
            }
            answer
        };
        questions.iter().map(answer).collect()
    };
    (facts.gather(ask, diagnose), gaps)
}

/// The questions about the inventory are answered one after the other, so their requests are sent before, and together.
fn read_ahead(cluster: &mut ClusterView, appraiser: &Appraiser, questions: &[Question]) {
    let mut held = Vec::new();
    let mut deletions = Vec::new();
    for question in questions {
        match question {
            Question::Holders(id) => held.push(Uid::new(&id.uid)),
            Question::Losses(deletion) => deletions.push(deletion),
            _ => {}
        }
    }
    if 1 < held.len() {
        // gc-daemon reports most holders without a list.
        if cluster.daemon.is_none() {
            cluster.list_holders(&held);
        }
        find_users(cluster, &held);
    }
    appraiser.read_ahead(cluster, &deletions);
}

/// The questions about one log share a request, because gc-why selects the lines.
fn as_request(question: &Question) -> Question {
    let mut request = question.clone();
    if let Question::Log { words, .. } = &mut request {
        words.clear();
    }
    request
}

fn from_inventory(
    cluster: &mut ClusterView,
    question: &Question,
    needs_all: bool,
    gaps: &mut Gaps,
) -> Answer {
    match question {
        Question::Terminating => {
            observe_empty_namespace(cluster);
            let nodes = cluster.inventory.graph().nodes();
            let targets: Vec<Uid> = nodes.filter(|node| node.is_being_deleted()).map(Node::uid).collect();
            find_users(cluster, &targets);
            Answer::Holders(describe(cluster, &targets))
        }
        Question::Holders(id) => {
            let uid = observe(cluster, id);
            if let Err(error) = holders::find(cluster, &uid, needs_all) {
                gaps.failure = Some(error);
                return Answer::Failed(0, "gc-daemon does not answer".into());
            }
            Answer::Holders(describe(cluster, &[uid]))
        }
        Question::Dependents(id) => {
            let uid = observe(cluster, id);
            holders::forget_report(cluster);
            if !cluster.listed.contains(&gc_inventory::Scope::Cluster) {
                cluster.list_families(std::slice::from_ref(&uid));
            }
            gc_why_client::dependents(&cluster.inventory, &uid)
        }
        Question::Collected(owners) => {
            // `--daemon` is there to save lists.
            let daemon = cluster.daemon.as_ref();
            if daemon.is_some_and(|daemon| owners.iter().all(|id| daemon.sees_no_relatives(&id.uid))) {
                return Answer::Collected(Collected::default());
            }
            let owners: Vec<Uid> = owners.iter().map(|id| observe(cluster, id)).collect();
            Answer::Collected(collected(cluster, &owners).collected)
        }
        _ => Answer::Failed(0, "the object cannot be read".into()),
    }
}

/// The lists of one namespace lack the namespace itself. If it is empty, it may be all that is stuck.
fn observe_empty_namespace(cluster: &mut ClusterView) {
    let name = cluster.searched_namespace().to_owned();
    if name.is_empty() || cluster.inventory.graph().nodes().next().is_some() {
        return;
    }
    if let Some(namespaces) = cluster.built_in("", "namespaces").cloned() {
        // The search has read it already, and has recorded a failure.
        _ = cluster.read(&namespaces, "", &name);
    }
}

/// Adds a terminating object to the inventory, unless it is there already.
fn observe(cluster: &mut ClusterView, id: &ObjectId) -> Uid {
    let uid = Uid::new(&id.uid);
    if !cluster.inventory.graph().get(&uid).is_some_and(|it| it.is_being_deleted())
        && let Some(resource) = cluster.kinds.resolve(&id.api_version, &id.kind).cloned()
        && let Err(error) = cluster.read(&resource, &id.namespace, &id.name)
        && !cluster.proves_absent(&resource, &id.name, &error)
    {
        cluster.gaps.add_unread(&resource, &error);
    }
    uid
}

fn describe(cluster: &ClusterView, targets: &[Uid]) -> Holders {
    let group = |found: &FoundCause| {
        let mut group = gc_why_client::group(&cluster.inventory, found);
        group.count = holders::count(cluster, found);
        group
    };
    let broken = cluster.gaps.unlisted().into_iter().filter(|(_, fault)| *fault != Fault::NotFound);

    Holders {
        terminating: targets.len(),
        groups: cluster.inventory.causes_by_api_group(targets).iter().map(group).collect(),
        forbidden: cluster.gaps.forbidden().iter().cloned().collect(),
        broken: broken.map(|(name, fault)| (name, fault.to_string())).collect(),
        is_complete: cluster.gaps.all().iter().all(|gap| matches!(gap, Gap::Unadvised(..))),
        last_gone_seconds: cluster.remaining.last_gone_seconds,
    }
}
