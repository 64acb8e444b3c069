//! Reads what is needed to plan a deletion, and plans it.

use std::collections::BTreeSet;

use gc_core::explain::{Preview, Scope};
use gc_graph::Uid;
use gc_uninstall::{Plan, can_serve};

use super::controllers::{self, Held};
use super::services::{self, LostServices};
use super::{protection, volumes};
use crate::cluster::Cluster;
use crate::commands::shared::diagnosis;
use crate::commands::shared::loss::{Assessor, Consequences, Request};
use crate::output::failure::Failure;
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
}

impl Survey {
    pub(crate) fn new(cluster: &mut Cluster, request: &Request) -> Survey {
        cluster.list_families(&request.targets);
        cluster.read_missing_owners();
        let mut assessor = Assessor::new(request);
        let mut assessment = assessor.assess(cluster, &[]);
        let (mut needs, mut lost_services, mut unchecked) =
            (Vec::new(), LostServices::default(), BTreeSet::new());
        let is_program_deleted = deletes_a_program(cluster, &assessment.deleted);
        if is_program_deleted {
            // What the user may not list elsewhere is not missing from the deleted objects, so it is kept apart.
            let forbidden = std::mem::take(&mut cluster.forbidden);
            if !cluster.listed.contains(&Scope::Cluster) {
                cluster.list(vec![Scope::Cluster]);
                cluster.read_missing_owners();
                assessment = assessor.assess(cluster, &[]);
            }
            (needs, lost_services) = services::needs(cluster, &assessment.deleted);
            unchecked = &cluster.forbidden - &forbidden;
            cluster.forbidden = forbidden;
        }
        // A volume that goes with its claim is left to its driver, and the label does not keep its disk.
        let deleted = assessment.deleted.iter().filter(|uid| !assessment.storage.contains(uid));
        let (deleted, facts) = (deleted.cloned().collect(), &mut diagnosis::new_facts(cluster));
        let protected = protection::find(cluster, facts, &deleted);
        let (held, of_controllers) = controllers::find(cluster, facts, &deleted, is_program_deleted);
        needs.extend(of_controllers);
        let consequences = assessor.consequences(cluster, assessment, &protected.refused);
        let mut deletion = assessor.deletion(cluster, &consequences.assessment.effects);
        deletion.users = volumes::users(cluster, &Vec::from_iter(deleted));
        let (plan, targets) = (deletion.plan(&needs), request.targets.iter().cloned().collect());
        Survey { plan, consequences, targets, held, protected: protected.labelled, unchecked, lost_services }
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

    pub(crate) fn check_digest(&self, expected: Option<&str>) -> Result<(), Failure> {
        let digest = self.digest();
        if expected.is_some_and(|expected| expected != digest) {
            return Err(Failure::Refused(format!(
                "the plan has changed, its digest is now {digest}; run the command without --expect to see it"
            )));
        }
        Ok(())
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

fn deletes_a_program(cluster: &Cluster, deleted: &[Uid]) -> bool {
    deleted.iter().filter_map(|uid| cluster.inventory.graph().get(uid)).any(can_serve)
}
