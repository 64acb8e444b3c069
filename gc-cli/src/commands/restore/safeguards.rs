//! Reads what gc-restore needs to see whether a restore would do harm, and explains the result.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Mutex;

use gc_api::{ObjectExt, Reference};
use gc_client::{ApiResource, Error};
use gc_print::Command;
use gc_restore::{Grant, Hold, Key, Restore, waits_for_controller};
use gc_threads::lock;
use serde_json::Value;

use super::again::Arguments;
use crate::cluster::{Cluster, send_in_parallel};
use crate::output::report::Report;

/// Without `-o wide`, this many terminating objects get a command.
const HOLDS_MAX: usize = 5;

/// Keeps the records of an uninstalled Helm release away from a newer one.
pub(super) fn match_releases(cluster: &Cluster, restore: &mut Restore) {
    for release in restore.releases() {
        let Some(resource) = cluster.kinds.resolve("v1", &release.kind) else { continue };
        let mut live = Vec::new();
        let listed = cluster.client.list_objects(resource, &release.namespace, &mut |object| {
            if object.helm_release() == Some(&release.name) {
                live.push(object);
            }
        });
        cluster.noting(resource, listed);
        restore.match_release(&release, &live);
    }
}

/// The deletions that a returning object may finish.
#[derive(Default)]
pub(super) struct Holds {
    holds: Vec<Hold>,
    /// The resources that can have such a deletion, and that could not be listed.
    unchecked: BTreeSet<String>,
}

impl Holds {
    /// Holds back the controllers in `restore`. `namespaces` are those of its objects.
    pub(super) fn find(
        cluster: &Cluster,
        restore: &mut Restore,
        namespaces: &BTreeSet<String>,
        unused: &BTreeSet<String>,
    ) -> Holds {
        let may_start_controller = restore.may_start_controller();
        let mut rbac = Vec::new();
        let mut is_complete = may_start_controller;
        let names = ["roles", "rolebindings", "clusterroles", "clusterrolebindings"];
        for name in names.into_iter().filter(|_| may_start_controller) {
            let Some(resource) = cluster.built_in("rbac.authorization.k8s.io", name) else { continue };
            if cluster.client.list_objects(resource, "", &mut |object| rbac.push(object)).is_ok() {
                continue;
            }
            is_complete = false;
            for namespace in namespaces.iter().filter(|_| resource.namespaced) {
                let _ = cluster.client.list_objects(resource, namespace, &mut |object| rbac.push(object));
            }
        }
        let grants = restore.grants(&rbac, is_complete);

        let terminating = Mutex::new(BTreeMap::new());
        let unchecked = Mutex::new(BTreeSet::new());
        send_in_parallel(places(cluster, restore, &grants, unused), |(resource, namespace)| {
            match list_terminating(cluster, resource, &namespace) {
                Ok(objects) => {
                    for object in objects {
                        lock(&terminating).insert(object.reference(), (resource.resource.clone(), object));
                    }
                }
                // Without the roles, each resource is tried, and a tenant may list few of them.
                Err(Error::Status(status)) if status.code == 404 || status.code == 403 && !is_complete => {}
                Err(_) => _ = lock(&unchecked).insert(resource.to_string()),
            }
        });
        let terminating = Vec::from_iter(std::mem::take(&mut *lock(&terminating)).into_values());
        let mut holds = restore.hold_back(&grants, &terminating);
        holds.sort_by(|a, b| a.object.cmp(&b.object));
        Holds { holds, unchecked: std::mem::take(&mut lock(&unchecked)) }
    }

    pub(super) fn has(&self, object: &Reference) -> bool {
        self.holds.iter().any(|hold| hold.object.reference() == *object)
    }

    pub(super) fn explain(&self, arguments: &Arguments, out: &mut Report<'_>) {
        let style = out.style;
        if !self.unchecked.is_empty() {
            out.tell(&format!(
                "These could not be checked for deletions that a returning object would finish: {}.",
                style.list(&self.unchecked)
            ));
        }
        for hold in self.holds.iter().filter(|hold| !hold.started.is_empty()) {
            out.tell(&format!(
                "Warning: {} You have named {}, which may do that.",
                danger(hold),
                names(&hold.started)
            ));
        }
        let held: Vec<&Hold> =
            self.holds.iter().filter(|hold| !hold.held.is_empty() || hold.obstacle.is_some()).collect();
        let controllers: BTreeSet<Key> = held.iter().flat_map(|hold| &hold.held).cloned().collect();
        if held.is_empty() {
            return;
        }
        if !controllers.is_empty() {
            out.tell(&format!(
                "Held back: {}. A deletion that is under way may only be waiting for it, and can still be stopped.",
                names(&controllers)
            ));
        }
        let shown = held.len().min(style.shown_max().max(HOLDS_MAX));
        for hold in &held[..shown] {
            explain_hold(hold, out);
        }
        if shown < held.len() {
            out.tell(&format!("{} more objects are terminating; -o wide shows all.", held.len() - shown));
        }
        out.advise("Then restore the rest:", arguments.command_for_all());
        let unsaved = held[..shown].iter().filter(|hold| !hold.is_saved);
        let more_files = Vec::from_iter(unsaved.flat_map(|hold| ["-f".into(), file_for(hold)]));
        if !more_files.is_empty() {
            out.advise("Or, with what you have let go:", arguments.files_only().words(more_files));
        }
        if held.iter().all(|hold| hold.obstacle.is_some()) {
            return;
        }
        let words = controllers.iter().map(|key| key.reference().type_and_name());
        out.advise(
            "Or, if these deletions are meant to finish, restore what is held back by naming it:",
            arguments.files_only().words(words),
        );
    }
}

fn explain_hold(hold: &Hold, out: &mut Report<'_>) {
    let object = hold.object.reference();
    out.tell(&danger(hold));
    if let Some(obstacle) = &hold.obstacle {
        out.tell(&format!("The restore does not wait for it, because {obstacle}."));
    }
    if !hold.is_saved {
        out.advise(
            "It is no part of this restore, and goes without its finalizers. To save it:",
            Command::kubectl("get")
                .object(&object)
                .select_cluster()
                .words(["-o", "yaml"])
                .writing_to(&file_for(hold)),
        );
    }
    for finalizer in &hold.finalizers {
        let command = Command::plugin("release --finalizer").word(finalizer).object(&object);
        out.advise("To let it go without that clean-up, after seeing which dependents go with it:", command);
    }
}

/// Where the user saves an object that the files lack. `kubectl delete -f .` would read a file that ends in `.yaml`.
fn file_for(Hold { object, .. }: &Hold) -> String {
    format!("{}-{}-{}.saved", object.kind.to_lowercase(), object.namespace, object.name)
}

fn danger(hold: &Hold) -> String {
    let stake = match &hold.stake {
        Some(stake) => format!("Its controller would delete {stake}."),
        None => "Its controller would clean up after it, which can delete other objects or data.".into(),
    };
    format!(
        "{} is terminating, with the finalizer {}. {stake}",
        hold.object.with_namespace(),
        hold.finalizers.join(", ")
    )
}

fn names(keys: &BTreeSet<Key>) -> String {
    Vec::from_iter(keys.iter().map(Key::with_namespace)).join(", ")
}

/// Each resource with a namespace in which a deletion can wait for this restore. The namespace is empty for all.
fn places<'a>(
    cluster: &'a Cluster,
    restore: &Restore,
    grants: &[Grant],
    unused: &BTreeSet<String>,
) -> Vec<(&'a ApiResource, String)> {
    let mut resources = Vec::from_iter(&cluster.discovery.resources);
    resources.retain(|it| it.preferred && it.can_list && it.can_delete && it.resource != "events");
    let mut places = restore.places_of_users(&resources);
    places.retain(|(resource, namespace)| !unused.contains(&resource.path(namespace, "")));
    for resource in resources {
        let covering = grants.iter().filter(|grant| grant.covers(&resource.group, &resource.resource));
        let namespaces: BTreeSet<&str> = covering.map(Grant::namespace).collect();
        if namespaces.contains("") {
            places.push((resource, String::new()));
        } else if resource.namespaced {
            places.extend(namespaces.into_iter().map(|namespace| (resource, namespace.into())));
        }
    }
    places.sort_by_cached_key(|(resource, namespace)| resource.path(namespace, ""));
    places.dedup_by_key(|(resource, namespace)| resource.path(namespace, ""));
    places
}

/// The whole objects that wait for a controller.
fn list_terminating(cluster: &Cluster, resource: &ApiResource, namespace: &str) -> Result<Vec<Value>, Error> {
    let mut names = BTreeSet::new();
    cluster.client.list(resource, namespace, &mut |meta| {
        if meta.being_deleted && meta.finalizers.iter().any(|finalizer| waits_for_controller(finalizer)) {
            names.insert([meta.namespace.to_owned(), meta.name.to_owned()]);
        }
    })?;
    let mut objects = Vec::new();
    for [namespace, name] in names {
        match cluster.client.read_object(resource, &namespace, &name) {
            Err(Error::Status(status)) if status.code == 404 => {}
            read => objects.push(read?),
        }
    }
    Ok(objects)
}
