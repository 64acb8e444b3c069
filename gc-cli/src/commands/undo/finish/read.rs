//! Reads what rescues have left. Every failed request is an error, because a missing claim would pass for a deleted one.

use std::collections::BTreeSet;
use std::sync::atomic::{AtomicBool, Ordering};

use gc_api::json::Json;
use gc_api::{ObjectExt, is_built_in};
use gc_client::Error;
use gc_restore::finish::{Disk, Facts};
use gc_restore::{claims_of_templates, snapshots};
use serde_json::Value;

use crate::cluster::{Cluster, send_in_parallel};
use crate::commands::restore::pairs;
use crate::commands::shared::safe_point;
use crate::commands::undo::flags::Flags;
use crate::output::failure::Failure;
use crate::select::manifests;

/// How many levels of owners are checked above a claim. This also ends a circle of owners.
const OWNER_LEVELS_MAX: usize = 5;

/// The rescues that the arguments mean.
pub(super) struct Scope {
    /// Empty for all.
    namespace: String,
    volumes: BTreeSet<String>,
    /// The objects in the files.
    saved: Vec<Value>,
}

impl Scope {
    pub(super) fn new(cluster: &Cluster, flags: &Flags) -> Result<Scope, Failure> {
        let mut volumes = BTreeSet::new();
        for (word, name) in pairs(&flags.words)? {
            let is_volume = cluster.resource(word).is_some_and(|it| it.resource == "persistentvolumes");
            let Some(name) = name.filter(|_| is_volume) else {
                return Err(Failure::new(format!("--finish cannot select {:?}", flags.words.join(" ")))
                    .hint("use -n NAMESPACE, -f FILE or pv/NAME"));
            };
            volumes.insert(name.to_owned());
        }
        let mut saved = Vec::new();
        if !flags.filename.is_empty() {
            saved.extend(
                manifests::read_saved(&flags.filename, flags.recursive)?.into_iter().map(|it| it.object),
            );
            if saved.is_empty() {
                return Err(Failure::new("there are no objects in the files of -f"));
            }
        }
        let namespace = if cluster.is_namespace_given { cluster.shown_namespace() } else { "" };
        Ok(Scope { namespace: namespace.into(), volumes, saved })
    }

    pub(super) fn is_everything(&self) -> bool {
        self.namespace.is_empty() && self.volumes.is_empty() && self.saved.is_empty()
    }

    /// Files select by the names of their claims, which includes the volumes that `--replace` has left.
    pub(super) fn disks(&self, cluster: &Cluster, facts: &Facts) -> Vec<Disk> {
        let of_templates = claims_of_templates(&self.saved, &facts.volumes, &cluster.namespace);
        let mut volumes: BTreeSet<&str> = self.volumes.iter().map(String::as_str).collect();
        let mut claims = BTreeSet::new();
        for object in self.saved.iter().chain(&of_templates) {
            if object.is("", "PersistentVolumeClaim") {
                let namespace = Some(object.namespace()).filter(|own| !own.is_empty());
                claims.insert([namespace.unwrap_or(&cluster.namespace), object.name()]);
                volumes.insert(object.text("spec.volumeName"));
            } else if object.is("", "PersistentVolume") {
                volumes.insert(object.name());
            }
        }
        let selects_all = self.volumes.is_empty() && self.saved.is_empty();
        let mut disks = facts.disks();
        disks.retain(|disk| self.namespace.is_empty() || disk.namespace == self.namespace);
        disks.retain(|it| {
            selects_all || volumes.contains(&*it.name) || claims.contains(&[&*it.namespace, &*it.claim])
        });
        disks
    }
}

pub(super) fn facts(cluster: &Cluster, scope: &Scope) -> Result<Facts, Error> {
    let mut facts = Facts::default();
    facts.volumes = cluster.list_volumes(|_| true)?;
    facts.snapshots = safe_point::list(cluster, "volumesnapshots", &scope.namespace)?;
    facts.snapshots.extend(safe_point::list(cluster, "volumesnapshotcontents", "")?);
    let disks = scope.disks(cluster, &facts);
    read_claims(cluster, &mut facts, &Vec::from_iter(&disks))?;
    Ok(facts)
}

/// Replaces what `facts` say about claims and pods by the present state around `disks`.
pub(super) fn read_claims(cluster: &Cluster, facts: &mut Facts, disks: &[&Disk]) -> Result<(), Error> {
    let namespaces = disks.iter().map(|disk| disk.namespace.clone()).filter(|it| !it.is_empty()).collect();
    facts.pods = cluster.list_in("", "pods", &namespaces)?;
    facts.claims = cluster.list_in("", "persistentvolumeclaims", &namespaces)?;
    let mut staying_namespaces = BTreeSet::new();
    if let Some(resource) = cluster.built_in("", "namespaces") {
        cluster.client.list(resource, "", &mut |namespace| {
            staying_namespaces.extend((!namespace.being_deleted).then(|| namespace.name.to_owned()));
        })?;
    }
    let mut endangered = BTreeSet::new();
    let mut staying_owners = BTreeSet::new();
    for claim in disks.iter().filter_map(|disk| facts.claim_of(disk)) {
        let mut stays = staying_namespaces.contains(claim.namespace());
        // An operator can delete a claim that it does not own, but it owns the pods.
        for object in facts.pods_of(claim).chain([claim]) {
            stays &= do_owners_stay(cluster, object, OWNER_LEVELS_MAX, &mut staying_owners)?;
        }
        if !stays {
            endangered.insert(claim.uid().to_owned());
        }
    }
    facts.endangered_claims = endangered;
    let exposed = disks.iter().filter(|disk| disk.was_kept_from_operator() && facts.claim_of(disk).is_some());
    let mut namespaces: BTreeSet<String> = exposed.map(|disk| disk.namespace.clone()).collect();
    namespaces.retain(|namespace| may_have_terminating_resource(cluster, namespace));
    facts.cleaning_namespaces = namespaces;
    Ok(())
}

/// An operator can remove its pods first, and then nothing leads from a claim to its custom resource.
fn may_have_terminating_resource(cluster: &Cluster, namespace: &str) -> bool {
    let mut resources = Vec::from_iter(&cluster.discovery.resources);
    resources.retain(|it| it.preferred && it.namespaced && it.can_list && it.can_delete);
    resources.retain(|it| !is_built_in(&it.group) && it.group != snapshots::GROUP);
    let is_found = AtomicBool::new(false);
    send_in_parallel(resources, |resource| {
        let mut has_terminating = false;
        let listed =
            cluster.client.list(resource, namespace, &mut |meta| has_terminating |= meta.being_deleted);
        // Whoever may not list a kind has not deleted its objects with the plugin either.
        let is_forbidden = matches!(&listed, Err(Error::Status(status)) if status.code == 403);
        let has_failed = cluster.noting(resource, listed).is_none() && !is_forbidden;
        is_found.fetch_or(has_terminating || has_failed, Ordering::Relaxed);
    });
    is_found.into_inner()
}

/// `staying` has the UIDs of the owners that need no second read.
fn do_owners_stay(
    cluster: &Cluster,
    object: &Value,
    levels: usize,
    staying: &mut BTreeSet<String>,
) -> Result<bool, Error> {
    for reference in object.owners().iter().filter(|_| 0 < levels) {
        if staying.contains(reference.text("uid")) {
            continue;
        }
        let Some(resource) = cluster.kinds.resolve_in_group(reference.group(), reference.kind()) else {
            return Ok(false);
        };
        let namespace = if resource.namespaced { object.namespace() } else { "" };
        let owner = match cluster.client.read_object(resource, namespace, reference.text("name")) {
            Err(Error::Status(status)) if status.code == 404 => return Ok(false),
            read => read?,
        };
        if reference["uid"] != owner.uid()
            || owner.is_terminating()
            || !do_owners_stay(cluster, &owner, levels - 1, staying)?
        {
            return Ok(false);
        }
        staying.insert(owner.uid().into());
    }
    Ok(true)
}
