//! Cases in which it matters when a collector acts. Both collectors must pass the same checks. The cases mostly wait,
//! so they run side by side.

use std::ops::Range;
use std::time::{Duration, Instant};

use gc_client::Propagation::{Foreground, Orphan};
use serde_json::{Value, json};

use crate::differential::obstacles::Obstacles;
use crate::differential::pair::Pair;
use crate::support::api::Api;
use crate::support::failure::{Result, ensure};
use crate::support::poll::{Poll, eventually};
use crate::support::threads::in_parallel;
use crate::support::{interrupt, kinds, workloads};

const DEADLINE: Duration = Duration::from_secs(180);
const BACKUP_TIME: Duration = Duration::from_secs(80);
/// A busy machine needs a few seconds. A delay that doubles exceeds this within [`CLAIMS`] rounds.
const LIFE_MAX: Duration = Duration::from_secs(25);
const CLAIMS: usize = 18;
/// More than fit into the orphan record.
const OWNERS: usize = 1_050;

/// Replaces the collectors of `pair` by ones with leader election. The histories with obstacles need that too, and run
/// during the longest wait.
pub fn run(pair: &mut Pair, seeds: Range<u64>) -> Result<()> {
    let apis = [pair.left.api().clone(), pair.right.api().clone()];
    let obstacles = Obstacles::prepare(&apis, seeds)?;
    if let Some(daemon) = pair.right.supervisor.launcher.daemon() {
        obstacles.run_migrations(pair, &daemon)?;
    }
    let _proxies = [pair.left.restart_behind_proxy()?, pair.right.restart_behind_proxy()?];
    let names = [pair.left.name, pair.right.name];
    let on_both = |case: fn(&Api) -> Result<()>| {
        in_parallel(2, 2, |side| case(&apis[side]).map_err(|failure| failure.context(names[side])))
    };
    in_parallel(3, 3, |index| match index {
        0 => on_both(g7_last_backup_finishes),
        1 => on_both(d19_doomed_claims_never_live_long),
        _ => {
            obstacles.run()?;
            // Some objects are refused for good by now, and must not delay these owners.
            on_both(o3_orphaning_goes_on_while_an_api_is_down)
        }
    })?;
    println!("ok the cases about timing");
    Ok(())
}

/// An operator's finalizer holds an owned Secret until an owned Job has made a last backup.
fn g7_last_backup_finishes(api: &Api) -> Result<()> {
    let namespace = "last-backup";
    api.create_namespace(namespace)?;
    let owner = api.create_bare(&kinds::config_map(), namespace, &json!({ "name": "owner" }))?;
    let owners = [kinds::reference_to(&kinds::config_map(), &owner, true)];
    let secret =
        json!({ "name": "key", "ownerReferences": owners, "finalizers": ["operator.example/backup"] });
    api.create_bare(&kinds::secret(), namespace, &secret)?;
    let secret = kinds::secret().path(namespace, "key");
    interrupt::sleep(Duration::from_secs(5))?;
    api.delete(&kinds::config_map().path(namespace, "owner"), Foreground)?;
    eventually("the Secret is terminating", DEADLINE, || {
        Ok(Poll::done_if_ok(ensure_terminating(api, &secret)))
    })?;

    // Either collector deletes a Job that it sees during its first look at the owner.
    interrupt::sleep(Duration::from_secs(5))?;
    create_job(api, namespace, &owners)?;
    interrupt::sleep(BACKUP_TIME)?;
    let job = kinds::job().path(namespace, "work");
    let is_running = api.get(&job)?.is_some_and(|job| job["metadata"]["deletionTimestamp"].is_null());
    ensure(is_running, || "the last backup was deleted".into())?;

    api.patch_existing(&secret, &json!({ "metadata": { "finalizers": null } }))?;
    eventually("the Job goes after the Secret", DEADLINE, || api.is_gone(&job))
}

/// An operator keeps creating a claim whose owner is in another namespace.
fn d19_doomed_claims_never_live_long(api: &Api) -> Result<()> {
    let namespace = "doomed";
    api.create_namespace(namespace)?;
    let owner = api.create_bare(&kinds::config_map(), "default", &json!({ "name": "elsewhere" }))?;
    let owners = [kinds::reference_to(&kinds::config_map(), &owner, false)];
    let claim =
        json!({ "metadata": { "name": "data", "ownerReferences": owners }, "spec": kinds::claim_spec() });
    let mut longest = Duration::ZERO;
    for _ in 0..CLAIMS {
        api.create(&kinds::claim().path(namespace, ""), &claim)?;
        let created = Instant::now();
        eventually("the claim is deleted", LIFE_MAX, || {
            api.is_gone(&kinds::claim().path(namespace, "data"))
        })?;
        longest = longest.max(created.elapsed());
    }
    eprintln!("differential: a doomed claim lived for at most {:.1} s", longest.as_secs_f64());
    Ok(())
}

fn o3_orphaning_goes_on_while_an_api_is_down(api: &Api) -> Result<()> {
    let namespace = "api-down";
    api.create_namespace(namespace)?;
    let spec = json!({
        "group": "down.example", "version": "v1", "groupPriorityMinimum": 100, "versionPriority": 1,
        "service": { "namespace": namespace, "name": "missing" }, "insecureSkipTLSVerify": true,
    });
    let service = json!({ "metadata": { "name": "v1.down.example" }, "spec": spec });
    api.create(&kinds::api_service().path("", ""), &service)?;
    in_parallel(4, OWNERS, |number| {
        let name = format!("owner-{number}");
        api.create_bare(&kinds::config_map(), namespace, &json!({ "name": name }))?;
        api.delete(&kinds::config_map().path(namespace, &name), Orphan)
    })?;
    eventually("all owners are gone", DEADLINE, || {
        let left = api.list(&kinds::config_map().path(namespace, ""))?.len();
        Ok(Poll::done_if_ok(ensure(left == 0, || format!("{left} are left"))))
    })
}

fn create_job(api: &Api, namespace: &str, owners: &[Value]) -> Result<Value> {
    let job = json!({
        "metadata": { "name": "work", "ownerReferences": owners },
        "spec": { "template": workloads::pod_body("", &Value::Null) },
    });
    api.create(&kinds::job().path(namespace, ""), &job)
}

fn ensure_terminating(api: &Api, path: &str) -> Result<()> {
    let object = api.get(path)?.unwrap_or_default();
    ensure(object["metadata"]["deletionTimestamp"].is_string(), || format!("{path} is not terminating"))
}
