//! Reads what is needed to plan a deletion, and plans it.

use std::collections::BTreeSet;

use gc_assess::{Assessment, Route};
use gc_graph::Uid;
use gc_inventory::{Preview, Scope};
use gc_uninstall::services::LostServices;
use gc_uninstall::{Plan, can_serve};

use super::controllers::{self, Held};
use super::{protection, roles, services, volumes};
use crate::cluster::{ClusterView, Gap, Outline};
use crate::diagnosis;
use crate::loss::{Assessor, Consequences, Reads, Request};
use crate::output::text::digest;

/// The plan of a deletion, and what was found out about the controllers that take part in it.
pub(crate) struct Survey {
    pub(crate) plan: Plan,
    pub(crate) consequences: Consequences,
    pub(super) targets: BTreeSet<Uid>,
    pub(super) held: Vec<Held>,
    /// The deleted objects that have the label of the protection policy.
    pub(crate) protected: Vec<Uid>,
    /// The resources that the user may not list in the whole cluster. Their objects may need a deleted program.
    pub(crate) unchecked: BTreeSet<String>,
    pub(crate) lost_services: LostServices,
    /// Whether all programs that objects need are known to stay, so that any order of the stages is safe.
    pub(crate) keeps_programs: bool,
}

impl Survey {
    pub(crate) fn new(cluster: &mut ClusterView, request: &Request) -> Survey {
        if !cluster.list_related(&request.targets) {
            cluster.read_missing_owners();
        }
        let reads = Reads::default();
        let mut assessor = Assessor::new(request, &reads);
        let mut assessment = assess(cluster, &mut assessor);
        let (mut needs, mut lost_services, mut unchecked) =
            (Vec::new(), LostServices::default(), BTreeSet::new());
        let is_program_deleted = deletes_a_program(cluster, &assessment.deleted);
        if is_program_deleted {
            // What the user may not list elsewhere is not missing from the deleted objects, so it is kept apart.
            let forbidden = cluster.gaps.forbidden();
            cluster.gaps.remove(Gap::is_forbidden);
            if cluster.list_scopes([Scope::Cluster].into()) {
                cluster.read_missing_owners();
                assessment = assess(cluster, &mut assessor);
            }
            (needs, lost_services) = services::needs(cluster, &assessment.deleted);
            needs.extend(roles::needs(cluster, &assessment.deleted));
            unchecked = &cluster.gaps.forbidden() - &forbidden;
            cluster.gaps.remove(Gap::is_forbidden);
            cluster.gaps.extend(forbidden.into_iter().map(Gap::Forbidden));
        }
        // A volume that goes with its claim is left to its driver, and the label does not keep its disk.
        let deleted = assessment.deleted.iter().filter(|uid| !assessment.storage.contains(uid));
        let (deleted, facts) = (deleted.cloned().collect(), &mut diagnosis::new_facts(cluster));
        let protected = protection::find(cluster, facts, &deleted);
        let (held, of_controllers) = controllers::find(cluster, facts, &deleted, is_program_deleted);
        needs.extend(of_controllers);
        needs.retain(|need| need.parts().any(|part| assessment.deleted.contains(part)));
        // Only the owners of a client show whether it is going away already.
        let clients = needs.iter().flat_map(|need| &need.clients).filter(|client| !deleted.contains(client));
        if cluster.outline == Outline::Complete {
            cluster.list_related(&Vec::from_iter(clients.cloned()));
        }
        let keeps_programs = needs.is_empty()
            && (!is_program_deleted || held.iter().all(|it| !it.controller.workloads().is_empty()));
        let consequences = assessor.consequences(cluster, assessment, &protected.refused);
        let mut deletion = assessor.deletion(cluster, &consequences.assessment.effects);
        deletion.users = volumes::users(cluster, &Vec::from_iter(deleted));
        // An operator also deletes the pods that use its claims, and a terminating object is lost to its users already.
        for effect in &consequences.assessment.effects {
            if matches!(effect.route, Route::Label | Route::Unblocked) {
                deletion.users.retain(|(used, user)| {
                    *used != effect.object || consequences.assessment.deleted.contains(user)
                });
            }
        }
        let (plan, targets) = (deletion.plan(&needs), request.targets.iter().cloned().collect());
        Survey {
            plan,
            consequences,
            targets,
            held,
            protected: protected.labelled,
            unchecked,
            lost_services,
            keeps_programs,
        }
    }

    /// The digest for `--expect`: a hash of the sorted UIDs of the objects that would be deleted, would lose an owner,
    /// or have an unknown outcome, and of those that destroy data.
    pub(crate) fn digest(&self) -> String {
        let Preview { deleted, released, unknown, .. } = &self.plan.preview;
        let sorted = |uids: &Vec<Uid>| uids.iter().map(Uid::to_string).collect::<BTreeSet<_>>();
        let [deleted, released, unknown] = [deleted, released, unknown].map(sorted);
        let destructive: String =
            self.consequences.destructive().iter().map(|uid| format!(" {uid}")).collect();
        digest(&format!("{deleted:?} {released:?} {unknown:?}{destructive}"))
    }

    /// Whether `kubectl delete` would get stuck, be refused, or strand other objects.
    pub(super) fn needs_attention(&self) -> bool {
        let is_stuck = |it: &Held| it.is_controller_deleted || it.controller.state().is_down();
        let Plan { preview, stranded, leaving, .. } = &self.plan;
        self.held.iter().any(is_stuck)
            || !(preview.blocked.is_empty()
                && stranded.is_empty()
                && leaving.is_empty()
                && self.protected.is_empty())
    }
}

/// The outline can show dependents of a volume, in namespaces that are not listed yet.
fn assess(cluster: &mut ClusterView, assessor: &mut Assessor<'_>) -> Assessment {
    loop {
        let assessment = assessor.assess(cluster, &[]);
        if cluster.outline != Outline::Complete || !cluster.list_related(&assessment.deleted) {
            return assessment;
        }
    }
}

fn deletes_a_program(cluster: &ClusterView, deleted: &[Uid]) -> bool {
    deleted.iter().filter_map(|uid| cluster.inventory.graph().get(uid)).any(can_serve)
}
