//! Replays two accidents, and checks what the operator reads. The commands in the output are run as they are printed.

use std::collections::BTreeSet;

use gc_client::{ApiResource, Propagation};
use jiff::Timestamp;
use serde_json::{Value, json};

use super::lab::Lab;
use crate::e2e::scenarios::chains::unschedulable_pod;
use crate::e2e::world::{DEADLINE, World};
use crate::support::failure::{Doing, Failure, Result, ensure};
use crate::support::json::ValueExt;
use crate::support::kinds;
use crate::support::poll::{Poll, eventually};
use crate::support::threads::in_parallel;

/// More than two pages of the default size.
const CONFIG_MAPS: usize = 250;
/// Each has a pod, which the namespace controller deletes before its owner.
const OWNERS: usize = 5;
/// The ConfigMaps, the owners with their pods, and the default ServiceAccount.
const IN_SHOP: usize = CONFIG_MAPS + 2 * OWNERS + 1;
const DEFINITION: &str = "customresourcedefinition.apiextensions.k8s.io/databases.db.example";

pub fn as_replacement(world: &mut World<'_>) -> Result<()> {
    let mut lab = Lab::start(world, false, &databases())?;
    replay(&mut lab)?;
    check_held_claims(&lab)
}

pub fn as_observer(world: &mut World<'_>) -> Result<()> {
    replay(&mut Lab::start(world, true, &databases())?)
}

fn replay(lab: &mut Lab) -> Result<()> {
    lab.until("kubectl gc deleted", &["no running pod of gc-daemon was found"])?;
    lab.create_daemon_pod("tenant", false)?;
    lab.until("kubectl gc deleted", &["a pod in tenant has the label of gc-daemon, but"])?;
    lab.create_daemon_pod("gc-system", true)?;
    lab.until("kubectl gc deleted", &["Found no such deletion", "The journal begins at"])?;

    create_shop(lab)?;
    create_databases(lab)?;
    lab.api().delete(&kinds::namespace().path("", "shop"), Propagation::Background)?;
    lab.api().undefine(&databases())?;
    eventually("the namespace is gone", DEADLINE, || {
        lab.api().is_gone(&kinds::namespace().path("", "shop"))
    })?;
    for is_from_file in [false, true] {
        if is_from_file {
            lab.restart_daemon()?;
            lab.until("kubectl gc deleted -o wide", &["gc-daemon was restarted at"])?;
        }
        check_namespace(lab)?;
        check_definition(lab)?;
        check_pages(lab)?;
    }
    lab.api().create_namespace("shop")?;
    lab.api().create_owned(&kinds::config_map(), "shop", "settings-7", &[])?;
    let earlier = ["An earlier object of this name", "It went with namespace/shop."];
    lab.until("kubectl gc why cm/settings-7 -n shop", &earlier).map(drop)
}

/// The owner of held claims is gone, but a user and the namespace controller delete them.
fn check_held_claims(lab: &Lab) -> Result<()> {
    let (api, claims) =
        (lab.api(), kinds::namespaced("", "v1", "persistentvolumeclaims", "PersistentVolumeClaim"));
    api.create_namespace("prune")?;
    let owner = api.create_owned(&kinds::config_map(), "prune", "p", &[])?;
    let spec = json!({ "accessModes": ["ReadWriteOnce"], "resources": { "requests": { "storage": "1Gi" } } });
    for name in ["p-0", "p-1"] {
        let metadata = json!({ "name": name, "ownerReferences": [owner] });
        api.create(&claims.path("prune", ""), &json!({ "metadata": metadata, "spec": spec }))?;
    }
    api.delete(&kinds::config_map().path("prune", "p"), Propagation::Background)?;
    eventually("the claims are held", DEADLINE, || {
        let page = lab.daemon.page("/metrics")?;
        Ok(if page.contains("\ngc_held_cascades 1") {
            Poll::Done(())
        } else {
            Poll::NotYet("no hold".into())
        })
    })?;
    lab.until("kubectl gc held -o json", &[r#""count": 2,"#])?;
    let status = lab.daemon.page("/ui/status")?;
    ensure(status.contains(r#""objects": 2,"#), || format!("the live page has another count:\n{status}"))?;
    api.delete(&claims.path("prune", "p-0"), Propagation::Background)?;
    lab.until("kubectl gc deleted pvc -n prune", &["persistentvolumeclaim/p-0"])?;
    api.delete(&kinds::namespace().path("", "prune"), Propagation::Background)?;
    let text = lab.until("kubectl gc deleted --because namespace/prune", &["persistentvolumeclaim/p-1"])?;
    check_audit_query(lab, &text)?;
    let text = text + &lab.until("kubectl gc deleted --because configmap/p -n prune", &["configmap/p"])?;
    ensure(!text.contains("/p-0"), || format!("the claim that a user has deleted has a cause:\n{text}"))
}

fn create_shop(lab: &Lab) -> Result<()> {
    let api = lab.api();
    api.create_namespace("shop")?;
    in_parallel(8, CONFIG_MAPS, |number| {
        api.create_owned(&kinds::config_map(), "shop", &format!("settings-{number}"), &[])
    })?;
    for number in 0..OWNERS {
        let name = format!("web-{number}");
        let mut pod = unschedulable_pod();
        let owner = api.create_owned(&kinds::secret(), "shop", &name, &[])?;
        pod["metadata"] = json!({ "name": name, "ownerReferences": [owner] });
        api.create(&kinds::pod().path("shop", ""), &pod)?;
    }
    let account = kinds::service_account().path("shop", "default");
    eventually("shop has its service account", DEADLINE, || Ok(Poll::done_if_ok(api.text(&account))))
}

fn databases() -> ApiResource {
    kinds::namespaced("db.example", "v1", "databases", "Database")
}

/// Two databases with three Secrets each.
fn create_databases(lab: &Lab) -> Result<()> {
    let api = lab.api();
    api.create_namespace("data")?;
    for name in ["orders", "users"] {
        let owners = [api.create_owned(&databases(), "data", name, &[])?];
        for number in 0..3 {
            api.create_owned(&kinds::secret(), "data", &format!("{name}-{number}"), &owners)?;
        }
    }
    eventually("gc-daemon has listed the databases", DEADLINE, || {
        let found = lab.daemon.page("/ui/search?text=users")?;
        Ok(if found.contains("Database") { Poll::Done(()) } else { Poll::NotYet(found) })
    })
}

fn check_namespace(lab: &Lab) -> Result<()> {
    let text = lab.until("kubectl gc deleted -n shop", &["namespace/shop ", "kubectl gc undo -n shop"])?;
    let rows = text.lines().filter(|line| line.starts_with(char::is_numeric));
    ensure(rows.count() == 1, || format!("more than one cause:\n{text}"))?;
    let text = lab.shell("kubectl gc deleted --because namespace/shop")?;
    let listed = text.matches("with namespace/shop").count();
    ensure(listed == IN_SHOP, || format!("{listed} objects are listed:\n{text}"))?;
    check_audit_query(lab, &text)?;
    lab.until("kubectl gc why pod/web-0 -n shop", &["It went with namespace/shop."]).map(drop)
}

fn check_definition(lab: &Lab) -> Result<()> {
    lab.until("kubectl gc deleted -n data", &["/databases.db.example"])?;
    // The API server no longer knows the type of the last two.
    for (arguments, object, count) in [
        ("--because crd/databases.db.example", "secret/users-2 -n data", 8),
        ("databases -n data -o wide", "database.db.example/orders", 2),
        ("--because database/users", "secret/users-0 -n data", 4),
    ] {
        let text = lab.until(&format!("kubectl gc deleted {arguments}"), &[object])?;
        let listed = text.matches(&format!("with {DEFINITION}")).count();
        ensure(listed == count, || format!("{listed} objects are listed:\n{text}"))?;
        check_audit_query(lab, &text)?;
    }
    let cause = format!("It went with {DEFINITION}.");
    lab.until("kubectl gc why database/orders -n data", &[&cause])?;
    let text = lab.until("kubectl gc why secret/orders-1 -n data -o wide", &[&cause])?;
    check_audit_query(lab, &text)
}

/// Runs the printed query on the audit log. It must find the one request of the administrator.
fn check_audit_query(lab: &Lab, text: &str) -> Result<()> {
    let found = lab.until(&format!("jq {}", command_after(" jq ", text)?), &[r#","admin","#, ",200]"])?;
    ensure(found.lines().count() == 1, || format!("the query finds other requests too:\n{found}"))
}

/// Reads the pages of the HTTP endpoint. Each object appears once, and no cause comes after its effect.
fn check_pages(lab: &Lab) -> Result<()> {
    let read = |path: &str| serde_json::from_str::<Value>(&lab.daemon.page(path)?).doing(|| path.into());
    let time = |it: &Value| it["time"].text().parse::<Timestamp>().doing(|| format!("the time of {it}"));
    let (mut uids, mut next) = (Vec::new(), String::new());
    while uids.is_empty() || !next.is_empty() {
        let page = read(&format!("/debug/journal/deleted?because=namespace/shop&continue={next}"))?;
        ensure(page["objects"][0].is_object(), || format!("an empty page: {page}"))?;
        for object in page["objects"].elements() {
            ensure(time(&page["causes"][0])? <= time(object)?, || format!("{object} is before its cause"))?;
            uids.push(object["uid"].text().to_owned());
        }
        page["continue"].text().clone_into(&mut next);
    }
    let counts = (uids.len(), BTreeSet::from_iter(&uids).len());
    ensure(counts == (IN_SHOP + 1, IN_SHOP + 1), || format!("objects and different objects: {counts:?}"))
}

/// The rest of the first line that has `label`.
fn command_after<'t>(label: &str, text: &'t str) -> Result<&'t str> {
    let command = text.lines().find_map(|line| Some(line.split_once(label)?.1.trim()));
    command.ok_or_else(|| Failure::new(format!("no line has {label:?}:\n{text}")))
}
