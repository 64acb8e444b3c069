//! Finds the pods that keep a terminating claim from going.

use std::ops::ControlFlow;

use gc_api::{ApiResource, Error, ObjectMeta};
use gc_graph::Uid;
use gc_protection::pod;
use gc_read::Api;

/// What [`users_of_claims`] has found.
#[derive(Debug)]
pub struct ClaimUsers {
    /// Each pod, with the UID of a claim that it uses.
    pub users: Vec<(ObjectMeta, Uid)>,
    /// The result of the list of pods. After an error, `users` can be incomplete.
    pub listed: Result<(), Error>,
}

/// Finds the pods in `namespace` that use the `wanted` claims, which are given by name and UID.
pub fn users_of_claims(
    api: &Api,
    pods: &ApiResource,
    claims: &ApiResource,
    namespace: &str,
    wanted: &[(String, Uid)],
) -> ClaimUsers {
    let mut uses: Vec<(ObjectMeta, pod::Use, Uid)> = Vec::new();
    let scanned = api.scan_fields(pods, namespace, pod::FIELDS, |pod| {
        for used in pod::uses(&pod).unwrap_or_default() {
            if let Some((_, uid)) = wanted.iter().find(|(name, _)| *name == used.claim) {
                uses.push((pod.to_owned(), used, uid.clone()));
            }
        }
        ControlFlow::Continue(())
    });

    // A pod uses an ephemeral claim only if it owns that. A claim that cannot be read counts as the pod's own, which it
    // nearly always is.
    let mut users = Vec::new();
    for (pod, used, uid) in uses {
        let claim = if used.is_ephemeral {
            api.get_metadata(claims, namespace, &used.claim).for_advice()
        } else {
            None
        };
        if claim.is_none_or(|claim| pod.lend(&[], |pod| used.applies(pod, &claim))) {
            users.push((pod, uid));
        }
    }
    ClaimUsers { users, listed: scanned.needed() }
}
