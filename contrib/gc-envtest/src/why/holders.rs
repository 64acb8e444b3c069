//! Lists the metadata of all objects, and finds those that hold a terminating object.

use std::collections::{BTreeMap, BTreeSet};

use gc_api::ObjectId;
use gc_client::{ApiResource, Error};
use gc_graph::Uid;
use gc_inventory::Inventory;
use gc_why::{Answer, Holders};
use gc_why_client::{ClaimUsers, dependents, group, object_id, users_of_claims};

use super::requests::Server;

#[derive(Default)]
pub(super) struct Listing {
    inventory: Inventory,
    forbidden: BTreeSet<String>,
    /// The error of each API version and resource that cannot be listed for another reason.
    broken: BTreeMap<String, String>,
}

impl Listing {
    pub(super) fn new(server: &Server<'_>) -> Listing {
        let mut listing =
            Listing { broken: server.api.discovery.failed.iter().cloned().collect(), ..Listing::default() };
        let resources = server.api.discovery.resources.iter();
        for resource in resources.filter(|it| it.is_searched()) {
            let Some(source) = listing.inventory.add_resource(resource) else { continue };
            let listed =
                server.api.scan(resource, "", |meta| listing.inventory.observe(source, &meta)).needed();
            listing.note_failure(resource, listed);
        }
        listing.add_users_of_claims(server);
        listing.add_users_of_volumes(server);
        listing
    }

    pub(super) fn holders(&self, id: &ObjectId) -> Answer {
        let causes = self.inventory.causes_by_api_group(&[Uid::new(&id.uid)]);
        let holders = Holders {
            terminating: 1,
            groups: causes.iter().map(|found| group(&self.inventory, found)).collect(),
            forbidden: self.forbidden.iter().cloned().collect(),
            broken: self.broken.clone(),
            ..Holders::default()
        };
        Answer::Holders(holders)
    }

    pub(super) fn dependents(&self, id: &ObjectId) -> Answer {
        dependents(&self.inventory, &Uid::new(&id.uid))
    }

    fn add_users_of_claims(&mut self, server: &Server<'_>) {
        let Some(pods) = server.api.kinds.resolve("v1", "Pod") else { return };
        let Some(claims) = server.api.kinds.resolve("v1", "PersistentVolumeClaim") else { return };
        let mut by_namespace: BTreeMap<String, Vec<(String, Uid)>> = BTreeMap::new();
        for claim in self.terminating("PersistentVolumeClaim") {
            by_namespace.entry(claim.namespace).or_default().push((claim.name, Uid::new(&claim.uid)));
        }
        for (namespace, wanted) in by_namespace {
            let ClaimUsers { users, listed } =
                users_of_claims(&server.api, pods, claims, &namespace, &wanted);
            for (pod, claim) in users {
                self.inventory.add_user(claim, Uid::new(&pod.uid));
            }
            self.note_failure(pods, listed);
        }
    }

    fn add_users_of_volumes(&mut self, server: &Server<'_>) {
        for volume in self.terminating("PersistentVolume") {
            let Answer::Objects(read) = server.get("persistentvolumes", "", &volume.name) else { continue };
            let claim = read.first().and_then(gc_volumes::bound_claim);
            if let Some(claim) =
                claim.filter(|it| self.inventory.graph().get(it).is_some_and(|it| !it.is_virtual()))
            {
                self.inventory.add_user(Uid::new(&volume.uid), claim);
            }
        }
    }

    /// The terminating objects of a kind in the core group.
    fn terminating(&self, kind: &str) -> Vec<ObjectId> {
        let nodes = self.inventory.graph().nodes().filter(|it| it.is_being_deleted());
        nodes.map(object_id).filter(|id| id.is("", kind)).collect()
    }

    fn note_failure(&mut self, resource: &ApiResource, listed: Result<(), Error>) {
        match listed {
            Ok(()) => {}
            Err(Error::Status(status)) if status.code == 403 => {
                _ = self.forbidden.insert(resource.to_string());
            }
            Err(error) => _ = self.broken.insert(resource.to_string(), error.to_string()),
        }
    }
}
