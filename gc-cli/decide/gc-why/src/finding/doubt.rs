//! One process runs many controllers, and renews its Lease even if one of them hangs or is turned off. So if a controller
//! has not done its work, a Lease alone does not prove that it runs.

use super::{Evidence, Finding, Proof, State, Step};

impl Finding {
    /// Takes back the statement that the controller runs, if only Leases support it.
    pub(crate) fn doubt_lease(&mut self) {
        for evidence in &mut self.evidence {
            if let Evidence::Controller(identity) = evidence
                && identity.standing.state == State::Healthy
                && has_only_leases(&identity.standing.proof)
            {
                identity.standing.state = State::Unknown;
                identity.standing.proof = identity.standing.proof.clone().but(Proof::OnlyLease);
            }
        }
    }

    /// Like [`Finding::doubt_lease`], for the garbage collector. A switch to gc-daemon that has failed halfway leaves it
    /// turned off in kube-controller-manager.
    pub(crate) fn doubt_collector(&mut self) {
        let has_only_manager = |evidence: &Evidence| {
            matches!(evidence, Evidence::Controller(identity)
                if matches!(&identity.standing.proof, Proof::Lease(lease)
                    if lease.is_held && lease.name == "kube-controller-manager"))
        };
        if self.evidence.iter().any(has_only_manager) {
            self.advise(Step::CheckCollectorFlag);
        }
        self.doubt_lease();
    }
}

fn has_only_leases(proof: &Proof) -> bool {
    match proof {
        Proof::And(both) => both.iter().all(has_only_leases),
        _ => matches!(proof, Proof::Lease(_)),
    }
}
