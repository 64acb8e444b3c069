//! `cargo xtask demo`: shows what a garbage collector does, to readers who know little about Kubernetes.
//!
//! The explanations go to standard error. Standard output has only the result of comparing the propagation policies:
//! the six lines that `gc_tests::experiment` prints.

use std::error::Error;
use std::io;
use std::thread;
use std::time::{Duration, Instant};

use gc_client::{Client, Config, Options};
use gc_tests::http::Front;
use gc_tests::sim::{ApiServer, Request, Timestamp};
use serde_json::Value;

use crate::collector::Collector;
use crate::directory::Directory;

/// A fixed seed, so that every demo has the same objects with the same UIDs.
const SEED: u64 = 1;
/// The timeout for each wait in the demo, and for the comparison of the propagation policies. The whole demo takes a
/// few seconds; the rest is a margin for busy machines.
const DEADLINE: Duration = Duration::from_secs(30);
/// How long the demo waits to show that nothing happens without a garbage collector.
const WITHOUT_COLLECTOR: Duration = Duration::from_secs(2);

/// Runs the demo.
pub fn run() -> Result<(), Box<dyn Error>> {
    let start = Instant::now();
    let front = Front::start(ApiServer::started_at(SEED, Timestamp::now()))?;
    eprintln!("This demo runs a simulated Kubernetes API server and gc-daemon on this computer.\n");
    leave_garbage(&front)?;

    let directory = Directory::new("demo")?;
    let mut collector = Collector::start(&front.url(), directory.path())?;
    let result =
        collect(&front).and_then(|()| compare_policies(&front)).and_then(|()| explain_stuck_deletion(&front));
    if let Err(error) = result {
        collector.check()?;
        return Err(format!("{error}\nThe log of gc-daemon:\n{}", collector.log()).into());
    }
    eprintln!(
        "\nThe demo took {:.0} s. What next?
  cargo xtask play   try it yourself with kubectl
  README.md          use gc-daemon in tests or in a cluster",
        start.elapsed().as_secs_f64()
    );
    Ok(())
}

fn leave_garbage(front: &Front) -> Result<(), Box<dyn Error>> {
    load(
        front,
        "deploy/web @demo\nrs/web-1 @demo owners=[deploy/web!*]\npod/web-1-a @demo owners=[rs/web-1!*]",
    )?;
    eprintln!(
        "1. Without a garbage collector

In Kubernetes, objects own other objects. Here, the Deployment \"web\" owns a ReplicaSet, which owns a Pod.
The API server deletes only the object that it is told to delete:"
    );
    delete(front, "/apis/apps/v1/namespaces/demo/deployments/web", "Background")?;
    eprintln!("  deleted deployment web");
    thread::sleep(WITHOUT_COLLECTOR);
    let left = front.with(|server| server.show());
    let left: Vec<&str> = left.lines().filter_map(|line| line.split(' ').next()).collect();
    eprintln!("  {} s later, these still exist: {}\n", WITHOUT_COLLECTOR.as_secs(), left.join(", "));
    Ok(())
}

fn collect(front: &Front) -> Result<(), Box<dyn Error>> {
    eprintln!("2. With gc-daemon\n\ngc-daemon is running now, and deletes what has no owner any more:");
    wait_until_gone(front, "pods", "web-1-a")?;
    eprintln!("  deleted the ReplicaSet and the Pod that were left");
    load(
        front,
        "deploy/shop @demo\nrs/shop-1 @demo owners=[deploy/shop!*]\npod/shop-1-a @demo owners=[rs/shop-1!*]",
    )?;
    delete(front, "/apis/apps/v1/namespaces/demo/deployments/shop", "Background")?;
    eprintln!("  deleted deployment shop");
    wait_until_gone(front, "pods", "shop-1-a")?;
    let took =
        time_of_deletion(front, "demo/shop-1-a")?.duration_since(time_of_deletion(front, "demo/shop")?);
    eprintln!("  {} ms later, its ReplicaSet and its Pod were deleted too\n", took.as_millis());
    Ok(())
}

fn compare_policies(front: &Front) -> Result<(), Box<dyn Error>> {
    eprintln!(
        "3. Three ways to delete an owner

  foreground  The dependents are deleted first.
  background  The owner is deleted first. This is the default.
  orphan      The dependents stay, without an owner.

Here are three owners with a child each. A finalizer keeps the children for a moment, so that you see the order:"
    );
    let options = Options { user_agent: "demo".into(), ..Options::default() };
    let client = Client::new(&Config::plain(&front.url()), &options)?;
    gc_tests::experiment::run(&client, "demo", DEADLINE, &mut io::stdout())?;
    eprintln!();
    Ok(())
}

fn explain_stuck_deletion(front: &Front) -> Result<(), Box<dyn Error>> {
    eprintln!(
        "4. A deletion that does not end

The ConfigMap \"database\" owns \"backup\", and is deleted in the foreground. A second later, both still exist:"
    );
    load(front, "cm/database @demo\ncm/backup @demo owners=[cm/database!] finalizers=[example.com/upload]")?;
    delete(front, "/api/v1/namespaces/demo/configmaps/database", "Foreground")?;
    wait_until(front, "backup is being deleted", |server| {
        let backup = server.object("configmaps", "demo", "backup");
        backup.is_some_and(|backup| !backup["metadata"]["deletionTimestamp"].is_null())
    })?;
    thread::sleep(Duration::from_secs(1));
    for name in ["database", "backup"] {
        let object = front.with(|server| server.object("configmaps", "demo", name));
        let object =
            object.ok_or_else(|| format!("{name} was deleted, although a finalizer holds backup"))?;
        eprintln!("  {name} waits for: {}", finalizers(&object).join(", "));
    }
    eprintln!(
        "\n\"foregroundDeletion\" means: waits for its dependents. So \"backup\" holds \"database\".
\"example.com/upload\" is a finalizer: some program must do its work first, and then remove this entry.
If that program no longer exists, you can remove the entry:"
    );
    let patch = serde_json::json!({ "metadata": { "finalizers": null } });
    let path = "/api/v1/namespaces/demo/configmaps/backup";
    send(front, &Request::merge_patch(path, &patch))?;
    wait_until_gone(front, "configmaps", "database")?;
    eprintln!("  removed the finalizer of backup; now backup and database are deleted");
    Ok(())
}

fn load(front: &Front, objects: &str) -> Result<(), Box<dyn Error>> {
    Ok(front.with(|server| server.load(Timestamp::now(), objects))?)
}

fn delete(front: &Front, path: &str, policy: &str) -> Result<(), Box<dyn Error>> {
    send(front, &Request::delete(&format!("{path}?propagationPolicy={policy}")))
}

fn send(front: &Front, request: &Request) -> Result<(), Box<dyn Error>> {
    let response = front.with(|server| server.handle(Timestamp::now(), request));
    if response.code < 300 { Ok(()) } else { Err(response.value()["message"].to_string().into()) }
}

fn finalizers(object: &Value) -> Vec<&str> {
    let finalizers = object.pointer("/metadata/finalizers").and_then(Value::as_array);
    finalizers.into_iter().flatten().filter_map(Value::as_str).collect()
}

/// Returns the time at which the server deleted the object. `key` is `namespace/name`.
fn time_of_deletion(front: &Front, key: &str) -> Result<Timestamp, String> {
    front.with(|server| {
        let write = server.writes().rev().find(|write| write.key == key && write.after.is_none());
        write.map(|write| write.time).ok_or_else(|| format!("{key} was not deleted"))
    })
}

fn wait_until_gone(front: &Front, resource: &str, name: &str) -> Result<(), String> {
    wait_until(front, &format!("{name} is deleted"), |server| server.object(resource, "demo", name).is_none())
}

fn wait_until(front: &Front, what: &str, holds: impl Fn(&ApiServer) -> bool) -> Result<(), String> {
    let deadline = Instant::now() + DEADLINE;
    while !front.with(|server| holds(server)) {
        if deadline < Instant::now() {
            return Err(format!("after {} s, it is still not true that {what}", DEADLINE.as_secs()));
        }
        thread::sleep(Duration::from_millis(5));
    }
    Ok(())
}
