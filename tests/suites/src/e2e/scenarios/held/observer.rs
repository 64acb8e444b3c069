//! gc-daemon only observes, and kube-controller-manager deletes the claims. Nothing may promise a rescue.

use super::site::Site;
use crate::e2e::scenarios::observer::{alerts, wait_for_line, wait_for_metric};
use crate::e2e::world::World;
use crate::support::failure::{Result, ensure};

pub fn replay(world: &mut World<'_>) -> Result<()> {
    let site = Site::start(world, ",garbage-collector-controller", &["--dry-run"])?;
    let daemon = format!("--daemon {}", site.daemon.url);
    // This also shows that kube-controller-manager has begun to collect garbage.
    site.replace_pod_with_ephemeral_volume()?;
    let before = site.daemon.page("/metrics")?;
    for (count, name, is_recreated) in [(1, "orders", false), (2, "users", true)] {
        site.create_database(name)?;
        // On a busy machine, kube-controller-manager could delete a claim before gc-daemon has counted it.
        site.controllers.signal("STOP")?;
        site.delete_database(name)?;
        if is_recreated {
            site.create_owner(name)?;
        }
        let line = format!("would have held 3 dependents of Database.db.example/v1 shop/{name}");
        wait_for_line(&site.daemon, &["WARN", &line, "a dry run holds nothing", "kubectl gc deleted"])?;
        site.controllers.signal("CONT")?;
        site.wait_until_claims_are_deleted(name)?;
        wait_for_metric(&site.daemon, "gc_dry_run_held_cascades_total", "", count)?;
        wait_for_metric(&site.daemon, "gc_held_cascades", "", 0)?;
        for action in ["keep", "confirm"] {
            site.gc(&format!("held {action} -n shop database/{name} --yes {daemon}"), 3, &["holds nothing"])?;
        }
    }
    // Nothing was held, so the claims are gone. gc-daemon counts a deletion a second after it has seen it.
    wait_for_metric(&site.daemon, "gc_observed_deletions_total", "type=\"persistentvolumeclaims\"", 6)?;
    alerts::check(&before, &site.daemon.page("/metrics")?, 1, &["GcDaemonDataDeleted"])?;
    let rows =
        ["database.db.example/orders   3", "database.db.example/users    3", "3 persistentvolumeclaims"];
    let listed = site.gc(&format!("held {daemon}"), 2, &["would have held", rows[0], rows[1], rows[2]])?;
    for text in [listed, site.daemon.page("/status")?, site.daemon.process.whole_log()] {
        let promises = ["are not deleted", "are held", "held keep", "held confirm", "annotate"];
        ensure(!promises.iter().any(|it| text.contains(it)), || {
            format!("a dry run promises a rescue:\n{text}")
        })?;
    }
    Ok(())
}
