//! Finds out what a deletion destroys: answers the questions of [`gc_loss`] from the cluster.

mod answers;
mod companions;
mod consequences;
mod json;
mod print;
mod reads;
mod remedies;
mod trash;

use std::collections::BTreeSet;

use gc_api::Propagation;
use gc_assess::{Assessment, Effect, Facts, Question};
use gc_graph::{Graph, Uid};
use gc_uninstall::Deletion;
use gc_volumes::Volume;

pub(crate) use self::consequences::Consequences;
pub(crate) use self::print::{loss_names, write_losses};
pub(crate) use self::reads::Reads;
pub(crate) use self::remedies::{VolumeAdvice, write_remedies};
pub(crate) use self::trash::parts_of_trash;
use crate::cluster::ClusterView;
pub(crate) use crate::select::request::Request;

/// Assesses one request.
pub(crate) struct Assessor<'a> {
    request: &'a Request,
    reads: &'a Reads,
    facts: Facts,
    companions: Vec<(Uid, Uid)>,
}

impl<'a> Assessor<'a> {
    pub(crate) fn new(request: &'a Request, reads: &'a Reads) -> Assessor<'a> {
        let facts = Facts::from_iter(reads.volumes.take().map(|volumes| (Question::Volumes, Ok(volumes))));
        Assessor { request, reads, facts, companions: Vec::new() }
    }

    /// What the deletion destroys if the API server refuses to delete the `protected` objects. The families of the
    /// targets must be listed.
    pub(crate) fn assess(&mut self, cluster: &mut ClusterView, protected: &[Uid]) -> Assessment {
        loop {
            let listed = Listed { cluster, assessor: self, protected };
            match gc_assess::assess(&listed, &self.facts, &self.request.options) {
                Err(questions) => self.facts.extend(answers::answer(cluster, self.reads, questions)),
                Ok(mut assessment) => {
                    let mut new = companions::find(cluster, &assessment.deleted);
                    new.retain(|pair| !self.companions.contains(pair));
                    if new.is_empty() {
                        // The only Secrets among the companions are tokens, which Kubernetes makes again.
                        let companions: BTreeSet<&Uid> =
                            self.companions.iter().map(|(_, second)| second).collect();
                        assessment.losses.retain(|loss| !companions.contains(&loss.object));
                        return assessment;
                    }
                    self.companions.extend(new);
                }
            }
        }
    }

    /// Completes an assessment without protected objects. The API server refuses to delete those in `protected`.
    pub(crate) fn consequences(
        &mut self,
        cluster: &mut ClusterView,
        all: Assessment,
        protected: &[Uid],
    ) -> Consequences {
        let mut spared = BTreeSet::new();
        if !protected.is_empty() {
            let actual = self.assess(cluster, protected);
            spared.extend(all.deleted.iter().chain(all.losses.iter().map(|loss| &loss.object)).cloned());
            for uid in actual.deleted.iter().chain(actual.losses.iter().map(|loss| &loss.object)) {
                spared.remove(uid);
            }
        }
        let volume_error =
            self.facts.get(&Question::Volumes).and_then(|answer| answer.as_ref().err().cloned());
        let volumes = self.volumes();
        let trash::Outlook { kept_until, not_kept } =
            trash::outlook(cluster, self.reads, &volumes, &self.request.targets, &all);
        let exposed = exposed_volumes(&volumes, &all);
        let retained = volumes.iter().filter(|volume| all.retained.contains(&Uid::new(volume.uid)));
        let rescued =
            retained.filter_map(|volume| Some((Uid::new(volume.uid), volume.describe_rescue()?))).collect();
        Consequences { assessment: all, spared, kept_until, not_kept, exposed, rescued, volume_error }
    }

    /// A selected volume is read alone, and the volumes of claims come from a list.
    fn volumes(&self) -> Vec<Volume<'_>> {
        let objects = self.facts.values().flatten().flatten();
        objects.filter(|object| object["kind"] == "PersistentVolume").map(Volume::new).collect()
    }

    /// The request with all that controllers add to it.
    pub(crate) fn deletion<'c>(&'c self, cluster: &'c ClusterView, effects: &[Effect]) -> Deletion<'c> {
        let Request { targets, cascade, at_risk, .. } = self.request;
        let mut deletion = Deletion::new(&cluster.inventory, &cluster.kinds, targets, *cascade);
        deletion.companions.clone_from(&self.companions);
        let of_controllers = effects.iter().map(|effect| {
            let policy = if effect.orphans { Propagation::Orphan } else { Propagation::Background };
            (effect.cause.clone(), effect.object.clone(), policy)
        });
        let of_programs = at_risk.iter().map(|(cause, object)| (cause.clone(), object.clone(), *cascade));
        deletion.effects = of_controllers.chain(of_programs).collect();
        deletion
    }
}

/// Lost volumes count too, because Retain is the advice for them.
fn exposed_volumes(volumes: &[Volume<'_>], assessment: &Assessment) -> BTreeSet<String> {
    let lost = assessment.losses.iter().map(|loss| &loss.object);
    let affected: BTreeSet<&Uid> = lost.chain(&assessment.retained).chain(&assessment.to_retain).collect();
    let volumes = volumes.iter().filter(|volume| affected.contains(&Uid::new(volume.uid)));
    volumes.filter(|volume| volume.is_exposed_despite_retain()).map(|volume| volume.name.to_owned()).collect()
}

impl Drop for Assessor<'_> {
    fn drop(&mut self) {
        self.reads.volumes.set(self.facts.remove(&Question::Volumes).and_then(Result::ok));
    }
}

struct Listed<'a> {
    cluster: &'a ClusterView,
    assessor: &'a Assessor<'a>,
    protected: &'a [Uid],
}

impl gc_assess::Cluster for Listed<'_> {
    fn graph(&self) -> &Graph {
        self.cluster.inventory.graph()
    }

    fn finalizers(&self, uid: &Uid) -> &[String] {
        self.cluster.inventory.finalizers(uid)
    }

    fn cascade(&self, effects: &[Effect]) -> Vec<Uid> {
        let mut deletion = self.assessor.deletion(self.cluster, effects);
        deletion.protected = self.protected.to_vec();
        deletion.preview().deleted
    }
}
