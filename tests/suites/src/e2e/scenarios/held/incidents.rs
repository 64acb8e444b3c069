//! Two accidents in which few objects take much data along. The Lease does not have the default name.

use gc_client::{ApiResource, Propagation};
use serde_json::{Value, json};

use super::site::{NAMESPACE, Site, databases};
use crate::e2e::scenarios::observer::{wait_for_line, wait_for_metric};
use crate::e2e::world::{DEADLINE, World};
use crate::support::failure::{Result, ensure};
use crate::support::kinds::{self, definition_path, reference_to, simple_definition};
use crate::support::poll::{Poll, eventually};

const FINALIZER: &str = "resources-finalizer.argocd.argoproj.io";

pub fn replay(world: &mut World<'_>) -> Result<()> {
    let flags = ["--leader-elect", "--leader-elect-retry-period=500ms", "--leader-elect-resource-name=gc2"];
    let site = Site::start(world, "", &flags)?;
    let revisions = kinds::cluster_scoped("pkg.example", "v1", "revisions", "Revision");
    let caches = kinds::namespaced("db.example", "v1", "caches", "Cache");
    let sets = kinds::namespaced("argoproj.io", "v1alpha1", "applicationsets", "ApplicationSet");
    let applications = kinds::namespaced("argoproj.io", "v1alpha1", "applications", "Application");
    for resource in [&revisions, &caches, &sets, &applications] {
        site.api().define(resource, &simple_definition(resource))?;
    }
    revision_owns_definitions(&site, &revisions, &caches)?;
    set_owns_applications(&site, &sets, &applications)
}

fn revision_owns_definitions(site: &Site, revisions: &ApiResource, caches: &ApiResource) -> Result<()> {
    let revision = site.api().create_bare(revisions, "", &json!({ "name": "v1" }))?;
    let owned = json!({ "metadata": { "ownerReferences": [reference_to(revisions, &revision, true)] } });
    let definitions = [definition_path(caches), definition_path(&databases())];
    definitions.iter().try_for_each(|path| site.api().patch_existing(path, &owned))?;
    site.api().create_bare(caches, NAMESPACE, &json!({ "name": "sessions" }))?;
    site.create_database("orders")?;
    site.api().delete(&revisions.path("", "v1"), Propagation::Background)?;

    let data = "(caches.db.example, databases.db.example) can destroy all objects of the defined kind";
    wait_for_line(&site.daemon, &["WARN", "are not deleted with it", data])?;
    wait_until_stuck_names(site, "revision.pkg.example/v1")?;
    let plan = [
        "database.db.example/orders -n shop",
        "persistentvolumeclaim/orders-1 -n shop",
        "nothing was changed",
    ];
    site.gc("held confirm --all", 3, &plan)?;
    site.gc("held keep --all --yes", 0, &["Kept 2 objects."])?;
    wait_for_metric(&site.daemon, "gc_held_cascades", "", 0)?;
    let left = [living(site, caches)?, living(site, &databases())?, site.owners_of_claims("orders")?.len()];
    ensure(left == [1, 1, 3], || format!("WRONG DELETE: {left:?} caches, databases and claims are left"))
}

fn set_owns_applications(site: &Site, sets: &ApiResource, applications: &ApiResource) -> Result<()> {
    let set = site.api().create_bare(sets, NAMESPACE, &json!({ "name": "teams" }))?;
    for number in 1..=8 {
        let owners = [reference_to(sets, &set, true)];
        let metadata =
            json!({ "name": format!("team-{number}"), "finalizers": [FINALIZER], "ownerReferences": owners });
        site.api().create_bare(applications, NAMESPACE, &metadata)?;
    }
    site.api().delete(&sets.path(NAMESPACE, "teams"), Propagation::Foreground)?;

    wait_until_stuck_names(site, "applicationset.argoproj.io/teams")?;
    site.gc("held", 2, &["Data at stake", "applications.argoproj.io can destroy"])?;
    let left = living(site, applications)?;
    ensure(left == 8, || format!("WRONG DELETE: {left} of 8 Applications are left"))?;
    site.gc(
        "held confirm --all --yes",
        0,
        &["DESTROYED FOR GOOD", "application.argoproj.io/team-8", "Confirmed"],
    )?;
    eventually("the Applications are being deleted", DEADLINE, || {
        let left = living(site, applications)?;
        Ok(if left == 0 { Poll::Done(()) } else { Poll::NotYet(format!("{left} are left")) })
    })
}

fn wait_until_stuck_names(site: &Site, owner: &str) -> Result<()> {
    let held = format!("Held by gc-daemon: the dependents of {owner}");
    eventually("stuck names the hold", DEADLINE, || {
        Ok(Poll::done_if_ok(site.gc("stuck", 2, &[&held, "the Lease kube-system/gc2"])))
    })
    .map(drop)
}

/// The number of objects that are not being deleted.
fn living(site: &Site, resource: &ApiResource) -> Result<usize> {
    let is_living = |object: &&Value| object["metadata"]["deletionTimestamp"].is_null();
    Ok(site.api().list(&resource.path(NAMESPACE, ""))?.iter().filter(is_living).count())
}
