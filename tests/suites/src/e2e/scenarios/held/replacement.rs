//! gc-daemon is the cluster's garbage collector. It holds the claims, and the operator decides.

use serde_json::json;

use super::site::{NAMESPACE, Site, databases};
use crate::e2e::scenarios::observer::{alerts, wait_for_line, wait_for_metric};
use crate::e2e::world::{DEADLINE, World};
use crate::support::failure::{Result, ensure};
use crate::support::kinds;
use crate::support::poll::{Poll, eventually};

const HELD: &str = "gc_held_cascades";

pub fn replay(world: &mut World<'_>) -> Result<()> {
    let site = Site::start(world, "", &["--leader-elect", "--leader-elect-retry-period=500ms"])?;
    site.replace_pod_with_ephemeral_volume()?;
    pruned_owner(&site)?;
    recreated_owner(&site)?;
    intended_deletions(&site)?;
    dropped_definition(&site)
}

fn pruned_owner(site: &Site) -> Result<()> {
    let uid = site.create_database("orders")?;
    let (before, key) = (site.daemon.page("/metrics")?, format!("{NAMESPACE}/{uid}"));
    site.delete_database("orders")?;
    let (keep, confirm) = (format!("kubectl gc held keep {key}"), format!("kubectl gc held confirm {key}"));
    wait_for_line(
        &site.daemon,
        &["WARN", "are not deleted with it", "3 persistentvolumeclaims", &keep, &confirm],
    )?;
    wait_for_holds(site, 1)?;
    alerts::check(&before, &site.daemon.page("/metrics")?, 10, &["GcDaemonLargeCascade"])?;
    site.gc("held", 2, &["shop        database.db.example/orders   3", &keep, &confirm])?;
    site.gc("why -n shop pvc/orders-1", 2, &[&keep, &confirm])?;
    let plan =
        ["Keep the dependents of database.db.example/orders in shop: 3 objects", "remove the references"];
    site.gc(&format!("held keep {key}"), 3, &[plan[0], plan[1], "nothing was changed"])?;
    claims_have(site, "orders", &[&uid])?;
    site.gc(&format!("held keep {key} --yes"), 0, &["Kept 3 objects."])?;
    site.gc("held", 0, &["No deletion is held."])?;
    wait_for_metric(&site.daemon, HELD, "", 0)?;
    claims_have(site, "orders", &[])
}

/// As `kubectl replace --force` does it.
fn recreated_owner(site: &Site) -> Result<()> {
    site.create_database("users")?;
    site.delete_database("users")?;
    let new = site.create_owner("users")?;
    wait_for_holds(site, 1)?;
    let words = ["hand 3 objects to the recreated database.db.example/users", "Kept 3 objects."];
    site.gc("held keep -n shop database/users --yes", 0, &words)?;
    wait_for_metric(&site.daemon, HELD, "", 0)?;
    claims_have(site, "users", &[&new])
}

fn intended_deletions(site: &Site) -> Result<()> {
    for name in ["test", "staging"] {
        site.create_database(name)?;
        site.delete_database(name)?;
    }
    wait_for_holds(site, 2)?;
    let words = ["3 persistentvolumeclaims: persistentvolumeclaim/test-1", "Confirmed"];
    site.gc("held confirm -n shop database/test --yes", 0, &words)?;
    site.wait_until_claims_are_deleted("test")?;
    ensure(site.owners_of_claims("staging")?.len() == 3, || "WRONG DELETE: the claims of staging".into())?;
    site.gc("held confirm --all --yes", 0, &["Confirmed"])?;
    site.wait_until_claims_are_deleted("staging")
}

/// The claims of `users`, which were handed over before, are in danger again.
fn dropped_definition(site: &Site) -> Result<()> {
    site.create_database("billing")?;
    site.api().undefine(&databases())?;
    wait_for_holds(site, 1)?;
    site.gc("held", 2, &["owners of the kind Database.db.example   6"])?;
    site.gc("why -n shop pvc/billing-1", 2, &["Held by gc-daemon", "kubectl gc held keep Kind/"])?;
    site.gc(
        "held keep --all --yes",
        0,
        &["remove the references to database.db.example/billing", "Kept 6 objects."],
    )?;
    wait_for_metric(&site.daemon, HELD, "", 0)?;
    // Once the kind is served again, a garbage collector can prove that the old owners are gone.
    site.api().define(&databases(), &kinds::simple_definition(&databases()))?;
    let owner = kinds::owner_reference(&kinds::config_map(), "nobody", "nobody", false);
    site.api().create_bare(
        &databases(),
        NAMESPACE,
        &json!({ "name": "canary", "ownerReferences": [owner] }),
    )?;
    eventually("the canary is collected", DEADLINE, || {
        site.api().is_gone(&databases().path(NAMESPACE, "canary"))
    })?;
    ["orders", "users", "billing"].iter().try_for_each(|name| claims_have(site, name, &[]))
}

/// Waits until the metric and the Lease have this many held deletions.
fn wait_for_holds(site: &Site, count: u32) -> Result<()> {
    wait_for_metric(&site.daemon, HELD, "", count)?;
    eventually("the Lease names the held deletions", DEADLINE, || {
        let lease = site.api().text(&kinds::lease().path("kube-system", "gc-daemon"))?;
        Ok(if lease.matches("is_inherited").count() == count as usize {
            Poll::Done(())
        } else {
            Poll::NotYet(lease)
        })
    })
}

fn claims_have(site: &Site, database: &str, owners: &[&str]) -> Result<()> {
    let found = site.owners_of_claims(database)?;
    ensure(found.len() == 3 && found.iter().all(|it| it == owners), || {
        format!("three claims of {database} should have the owners {owners:?}, but there are: {found:?}")
    })
}
