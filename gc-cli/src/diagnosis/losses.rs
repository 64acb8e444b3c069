//! Answers the question of gc-why what a deletion destroys, with the model that `preview delete` uses.

use std::collections::BTreeSet;
use std::rc::Rc;
use std::sync::Arc;

use gc_api::{ObjectExt, ObjectId, Propagation, Target, is_built_in};
use gc_assess::{Assessment, Claim, Remedy};
use gc_client::ApiResource;
use gc_graph::{Node, Uid};
use gc_loss::{Class, Rule};
use gc_volumes::Volume;
use gc_why::{Deletion, Facts, Leftovers, Loss, Losses, protected_objects};
use gc_why_client::object_id;
use serde_json::{Value, json};

use super::candidates::{Candidates, can_have_data};
use super::{holders, requests};
use crate::cluster::{ClusterView, Gap};
use crate::loss::{Assessor, Reads, Request};
use crate::output::style::Style;
use crate::select::helm::{Driver, Release};

/// Answers the questions of one command, and remembers what it has read for them.
#[derive(Default)]
pub(super) struct Appraiser {
    /// How many pruned objects are named.
    style: Style,
    candidates: Candidates,
    /// Shared with each [`Assessor`].
    reads: Rc<Reads>,
    /// The facts about protection.
    facts: Option<Facts>,
    /// The resources that are missing from the current answer.
    unlisted: BTreeSet<String>,
}

struct Whole {
    resource: Arc<ApiResource>,
    object: Value,
}

impl Appraiser {
    pub(super) fn new(names_all: bool) -> Appraiser {
        Appraiser { style: Style { is_wide: names_all, ..Style::default() }, ..Appraiser::default() }
    }

    /// Reads the objects of many questions at once, which [`Appraiser::answer`] would read one after the other.
    pub(super) fn read_ahead(&self, cluster: &ClusterView, deletions: &[&Deletion]) {
        if deletions.len() < 2 {
            return;
        }
        let named = deletions.iter().flat_map(|deletion| match deletion {
            Deletion::Objects { objects, .. } => &objects[..],
            Deletion::WithoutFinalizer { released, .. } => released,
            _ => &[],
        });
        let targets = Vec::from_iter(named.filter_map(|id| cluster.locate(&id.reference()).ok()));
        self.reads.objects(cluster, &targets);
    }

    /// A list that fails is part of the answer. It does not make the command incomplete, so that `release` still works
    /// while an unrelated API is down.
    pub(super) fn answer(&mut self, cluster: &mut ClusterView, deletion: &Deletion) -> Losses {
        holders::forget_report(cluster);
        let before = cluster.gaps.all();
        let mut roots = self.roots(cluster, deletion);
        let owners =
            roots.iter().filter_map(|uid| cluster.inventory.graph().get(uid)).map(object_id).collect();
        self.unlisted.extend(self.candidates.list_below(cluster, owners));
        let mut unprotected: &[ObjectId] = &[];
        let mut originals = Vec::new();
        match deletion {
            Deletion::Objects { objects, unprotected: ids } => {
                roots.extend(self.dependents_of_gone(cluster, objects));
                unprotected = ids;
            }
            Deletion::WithoutFinalizer { finalizer, released, .. } if !finalizer.is_empty() => {
                originals = self.read_whole(cluster, released);
                let spared = originals.iter().filter_map(|whole| remove_finalizer(cluster, whole, finalizer));
                let spared = BTreeSet::from_iter(spared);
                roots.retain(|uid| !spared.contains(uid));
            }
            _ => {}
        }
        let mut answer = Losses::default();
        let (orphaning, others) =
            roots.into_iter().partition(|uid| cluster.inventory.policy_of(uid) == Propagation::Orphan);
        for request in
            [Request::new(others, Propagation::Background), Request::new(orphaning, Propagation::Orphan)]
        {
            let mut losses = self.assess(cluster, &request, unprotected);
            losses.retain(|loss| !answer.losses.contains(loss));
            answer.losses.extend(losses);
        }
        // Later questions are about the objects as they are.
        for whole in &originals {
            cluster.observe_object(&whole.resource, &whole.object);
        }
        answer.losses.sort_by(|a, b| (&a.object, &a.destroys).cmp(&(&b.object, &b.destroys)));
        let new = cluster.gaps.remove(|gap| gap.missing_resource().is_some() && !before.contains(gap));
        let failed = new.iter().filter_map(Gap::missing_resource);
        self.unlisted
            .extend(failed.filter(|name| cluster.resource_named(name).is_some_and(can_have_data)).cloned());
        answer.unlisted = std::mem::take(&mut self.unlisted).into_iter().collect();
        answer
    }

    /// The objects of a missing namespace. The question about their data uses the same lists.
    pub(super) fn leftovers(&mut self, cluster: &mut ClusterView, namespace: &str) -> Leftovers {
        holders::forget_report(cluster);
        let mut leftovers = Leftovers {
            unlisted: self.candidates.list_namespace(cluster, namespace).into_iter().collect(),
            ..Leftovers::default()
        };
        let nodes = cluster.inventory.graph().nodes();
        let left = nodes.filter(|node| !node.is_virtual() && node.namespace() == namespace);
        leftovers.objects = left.map(object_id).collect();
        leftovers.objects.sort_unstable();
        leftovers
    }

    /// The objects at which a deletion begins. Adds them to the inventory.
    fn roots(&mut self, cluster: &mut ClusterView, deletion: &Deletion) -> Vec<Uid> {
        let terminating = |cluster: &ClusterView, is_meant: &dyn Fn(Node<'_>) -> bool| {
            let nodes = cluster.inventory.graph().nodes();
            nodes.filter(|node| node.is_being_deleted() && is_meant(*node)).map(Node::uid).collect()
        };
        match deletion {
            Deletion::Objects { objects, .. } => self.read(cluster, objects),
            Deletion::WithoutFinalizer { released, others, .. } => {
                self.read(cluster, &[&released[..], others].concat())
            }
            Deletion::Terminating => {
                // With `--namespace`, the lists do not have the namespace itself.
                let namespace = ObjectId::new("v1", "Namespace", "", cluster.searched_namespace(), "");
                if namespace.name.is_empty() {
                    return terminating(cluster, &|_| true);
                }
                self.read(cluster, std::slice::from_ref(&namespace));
                // Earlier questions, such as that about the pods of a node, can have added other namespaces.
                terminating(cluster, &|node| match (node.api_version(), node.kind()) {
                    ("v1", "Namespace") => node.name() == namespace.name,
                    _ => ["", &namespace.name].contains(&node.namespace()),
                })
            }
            Deletion::Finalized { group, kind, finalizer } => {
                let is_meant = |resource: &ApiResource| {
                    resource.group == *group && (!is_built_in(group) || resource.kind == *kind)
                };
                self.unlisted.extend(self.candidates.list(cluster, &[String::new()].into(), is_meant));
                let inventory = &cluster.inventory;
                terminating(cluster, &|node| {
                    inventory.resource(node).is_some_and(is_meant)
                        && inventory.finalizers(&node.uid()).contains(finalizer)
                })
            }
            Deletion::Resumed { namespace } => {
                self.unlisted.extend(self.candidates.list_namespace(cluster, namespace));
                terminating(cluster, &|node| node.namespace() == namespace)
            }
            Deletion::Release { namespace, name } => {
                let release = Release::read(cluster, Driver::Secrets, namespace, name);
                self.unlisted.extend(release.is_err().then(|| format!("those of the release {name}")));
                let Ok(Some(release)) = release else { return Vec::new() };
                let ids = release.deleted_manifests().map(|manifest| {
                    let id = ObjectId::of(&manifest.object);
                    ObjectId::new(
                        &id.api_version,
                        &id.kind,
                        release.namespace_for_helm(manifest),
                        &id.name,
                        "",
                    )
                });
                self.read(cluster, &ids.collect::<Vec<_>>())
            }
        }
    }

    /// The UIDs of those objects that exist. An object without a UID is found by its name.
    fn read(&mut self, cluster: &mut ClusterView, objects: &[ObjectId]) -> Vec<Uid> {
        let (known, open): (Vec<&ObjectId>, Vec<_>) = objects.iter().partition(|id| exists(cluster, id));
        let mut uids: Vec<Uid> = known.iter().map(|id| Uid::new(&id.uid)).collect();
        let (open, targets): (Vec<&ObjectId>, Vec<Target>) =
            open.into_iter().filter_map(|id| Some((id, cluster.locate(&id.reference()).ok()?))).unzip();
        for ((id, target), reply) in open.iter().zip(&targets).zip(self.reads.objects(cluster, &targets)) {
            match reply {
                Ok(Some(object)) => {
                    cluster.observe_object(&target.resource, &object);
                    uids.extend((id.uid.is_empty() || id.uid == object.uid()).then(|| object.graph_uid()));
                }
                Ok(None) => {}
                Err(_) => {
                    self.unlisted
                        .extend(can_have_data(&target.resource).then(|| target.resource.to_string()));
                }
            }
        }
        uids
    }

    /// Leaves out the objects that cannot be read.
    fn read_whole(&self, cluster: &ClusterView, objects: &[ObjectId]) -> Vec<Whole> {
        let targets = Vec::from_iter(objects.iter().filter_map(|id| cluster.locate(&id.reference()).ok()));
        let reads = self.reads.objects(cluster, &targets);
        let found = targets.into_iter().zip(reads);
        found
            .filter_map(|(target, read)| Some(Whole { resource: target.resource, object: read.ok()?? }))
            .collect()
    }

    /// The objects that the garbage collector deletes because one of `owners` is gone.
    fn dependents_of_gone(&mut self, cluster: &mut ClusterView, owners: &[ObjectId]) -> Vec<Uid> {
        let gone: Vec<&ObjectId> =
            owners.iter().filter(|id| !id.uid.is_empty() && !exists(cluster, id)).collect();
        self.unlisted.extend(self.candidates.list_below(cluster, gone.iter().copied().cloned().collect()));
        let mut dependents = Vec::new();
        for owner in gone {
            let (graph, uid) = (cluster.inventory.graph(), Uid::new(&owner.uid));
            graph.cascade(&uid, &owner.namespace, usize::MAX, |node| dependents.push(node.uid()));
        }
        dependents
    }

    fn assess(
        &mut self,
        cluster: &mut ClusterView,
        request: &Request,
        unprotected: &[ObjectId],
    ) -> Vec<Loss> {
        if request.targets.is_empty() {
            return Vec::new();
        }
        let reads = Rc::clone(&self.reads);
        let mut assessor = Assessor::new(request, &reads);
        let all = assessor.assess(cluster, &[]);
        let mut protected = self.protected(cluster, &all);
        protected.retain(|uid| unprotected.iter().all(|id| Uid::new(&id.uid) != *uid));
        let consequences = assessor.consequences(cluster, all, &protected);
        let stored = |uid: &Uid, class: Class, destroys: String, remedy: Remedy| {
            let mut loss = Loss::default();
            loss.object = object_id(cluster.inventory.graph().get(uid)?);
            (loss.class, loss.destroys) = (format!("{class:?}"), destroys);
            loss.keep = match remedy {
                Remedy::Retain => Volume::RETAIN_PATCH,
                Remedy::Patch(patch) => patch,
                Remedy::None => "",
            }
            .into();
            if class == Class::Volume {
                loss.kept_until = consequences.kept_until.get(uid).cloned();
            }
            loss.is_protected = consequences.spared.contains(uid);
            Some(loss)
        };
        let claim = |claim: &Claim| {
            (
                ObjectId::new("v1", "PersistentVolumeClaim", &claim.namespace, &claim.name, ""),
                claim.volume.clone(),
            )
        };
        let losses = consequences.assessment.losses.iter().filter_map(|found| {
            let mut loss = stored(&found.object, found.class, found.destroys.into(), found.remedy)?;
            (loss.claims, loss.doubt) = (found.claims.iter().map(claim).collect(), found.doubt.clone());
            Some(loss)
        });
        let prunings = consequences.assessment.prunings.iter().filter_map(|pruning| {
            let destroys = format!(
                "what {} has deployed: {}",
                pruning.vendor,
                self.style.list(&cluster.all_names(&pruning.objects, ""))
            );
            // A holder that is pruned itself needs no change. The holders above it are losses of their own.
            let own = pruning.keep.iter().find(|(holder, _)| *holder == pruning.holder);
            stored(&pruning.holder, Class::Objects, destroys, own.map_or(Remedy::None, |(_, remedy)| *remedy))
        });
        losses.chain(prunings).collect()
    }

    /// The deleted objects that the API server refuses to delete. Only those count that have data or other objects below.
    fn protected(&mut self, cluster: &ClusterView, all: &Assessment) -> Vec<Uid> {
        if all.losses.is_empty() && all.prunings.is_empty() {
            return Vec::new();
        }
        let nodes = || all.deleted.iter().filter_map(|uid| cluster.inventory.graph().get(uid));
        // The API server deletes the objects of a definition without asking any policy.
        let definitions: BTreeSet<&str> = nodes()
            .filter(|node| node.kind() == "CustomResourceDefinition")
            .map(|node| node.name())
            .collect();
        let matters = |node: &Node<'_>| {
            let Some(resource) = cluster.inventory.resource(*node) else { return false };
            let is_container = matches!(node.kind(), "Namespace" | "CustomResourceDefinition");
            !node.is_being_deleted()
                && (can_have_data(resource) || is_container || node.dependents().next().is_some())
                && !definitions.contains(&*resource.to_string())
        };
        let objects: Vec<ObjectId> = nodes().filter(matters).map(object_id).collect();
        let facts = self.facts.get_or_insert_with(|| Facts::new(0, &cluster.discovery.resources));
        let ask = |questions: &[_]| {
            let mut answers =
                requests::Requests::default().answer(cluster, questions.iter().cloned().collect());
            questions.iter().map_while(|question| answers.remove(question)).collect()
        };
        facts.gather(ask, |facts| protected_objects(facts, &objects))
    }
}

fn exists(cluster: &ClusterView, id: &ObjectId) -> bool {
    cluster.inventory.graph().get(&Uid::new(&id.uid)).is_some_and(|node| !node.is_virtual())
}

/// Removes a finalizer from the inventory's copy of an object. Returns the UID of a volume that then goes without its
/// disk, because no provisioner holds it any more.
fn remove_finalizer(
    cluster: &mut ClusterView,
    Whole { resource, object }: &Whole,
    finalizer: &str,
) -> Option<Uid> {
    let others = Vec::from_iter(object.finalizers().filter(|other| *other != finalizer));
    let mut metadata = object.get("metadata")?.as_object()?.clone();
    metadata.insert("finalizers".into(), json!(others));
    cluster.observe_object(resource, &json!({ "metadata": metadata }));
    let deletes_disk = Rule::of_object(&resource.kind, &resource.group, others.iter().copied())
        .any(|rule| rule.class == Class::Followed);
    let is_volume = resource.group.is_empty() && resource.kind == "PersistentVolume";
    (is_volume && !deletes_disk).then(|| object.graph_uid())
}
