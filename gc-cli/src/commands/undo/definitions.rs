//! Creates deleted definitions ahead of everything else. Without them, the server cannot list their objects in the past.

use std::sync::Arc;
use std::time::{Duration, Instant};

use gc_client::{ApiResource, Error};
use gc_core::Target;
use gc_past::Past;
use gc_undo::Record;
use serde_json::Value;

use super::contents::Contents;
use crate::args::Confirmation;
use crate::cluster::Cluster;
use crate::commands::shared::driver::{Change, Driver, Rehearsal, Sender};
use crate::output::failure::Failure;
use crate::output::report::Report;

/// A definition is usually served within a second, or after five if the cluster has several API servers.
const WAIT_MAX: Duration = Duration::from_secs(30);
const PAUSE: Duration = Duration::from_millis(200);

/// Returns whether definitions were created, so that there is more to read.
pub(super) fn create(
    cluster: &mut Cluster,
    past: &mut Past,
    contents: &Contents,
    confirmation: &Confirmation,
    driver: Driver<'_>,
    out: &mut Report<'_>,
) -> Result<bool, Failure> {
    let Some(resource) = cluster.built_in("apiextensions.k8s.io", "customresourcedefinitions").cloned()
    else {
        return Ok(false);
    };
    let is_absent = |record: &&Record| {
        // Only the trash has the objects of an expired version.
        let is_readable = record.trashed_s.is_none() || past.oldest <= record.before();
        record.is_definition()
            && is_readable
            && cluster.read_if_possible(&resource, "", &record.id.name).is_none()
    };
    let objects: Vec<Value> =
        contents.members().into_iter().filter(is_absent).filter_map(Record::object).collect();
    if objects.is_empty() {
        return Ok(false);
    }
    let mut change = Definitions { resource: Arc::new(resource), objects };
    let names = Vec::from_iter(change.objects.iter().map(|it| name_of(it).to_owned()));
    out.tell(&format!(
        "The file may lack objects of {}. The server lists them only when their definition exists again, and only \
         for a few minutes after the deletion.",
        out.style.list(&names)
    ));
    let Some(served) = driver.run(&mut change, confirmation, cluster, out)? else { return Ok(false) };
    past.resources.retain(|old| served.iter().all(|new| new.to_string() != old.to_string()));
    past.resources.extend(served);
    Ok(true)
}

struct Definitions {
    resource: Arc<ApiResource>,
    objects: Vec<Value>,
}

fn name_of(definition: &Value) -> &str {
    definition["metadata"]["name"].as_str().unwrap_or_default()
}

/// The resource of a definition. The stored version needs no conversion webhook, which may have been deleted too.
fn resource_of(cluster: &Cluster, definition: &Value) -> Option<ApiResource> {
    let stored =
        definition["spec"]["versions"].as_array()?.iter().find(|version| version["storage"] == true)?;
    let served = cluster.discovery.resources.iter().filter(|it| it.to_string() == name_of(definition));
    served.max_by_key(|it| (stored["name"] == it.version, it.preferred)).cloned()
}

impl Change for Definitions {
    const DONE: &'static str = "restored";
    type Result = Vec<ApiResource>;

    fn show(&self, _: &Cluster, _: &mut Report<'_>) -> Result<(), Failure> {
        Ok(())
    }

    fn digest(&self) -> String {
        String::new()
    }

    fn question(&self) -> Option<String> {
        Some(format!("create the definition{} now", if self.objects.len() == 1 { "" } else { "s" }))
    }

    /// The rehearsal of the restore covers these requests.
    fn rehearse(
        &mut self,
        _: &mut Cluster,
        _: &Sender,
        _: Rehearsal,
        _: &mut Report<'_>,
    ) -> Result<(), Failure> {
        Ok(())
    }

    fn apply(
        &mut self,
        cluster: &mut Cluster,
        sender: &Sender,
        out: &mut Report<'_>,
    ) -> Result<Vec<ApiResource>, Failure> {
        let unsaved = |definition: &Value| {
            Failure::new(format!("the objects of {} are not saved", name_of(definition)))
        };
        self.objects.retain(|definition| {
            let target = Target {
                resource: Arc::clone(&self.resource),
                namespace: String::new(),
                name: name_of(definition).into(),
            };
            match sender.create(&target, &gc_restore::early_definition(definition)) {
                Err(Error::Status(status)) if status.code == 409 => true,
                created => created.map_err(|error| out.fail(unsaved(definition).because(error))).is_ok(),
            }
        });
        let start = Instant::now();
        while self.objects.iter().any(|it| resource_of(cluster, it).is_none()) && start.elapsed() < WAIT_MAX {
            std::thread::sleep(PAUSE);
            cluster.rediscover()?;
        }
        for definition in self.objects.iter().filter(|it| resource_of(cluster, it).is_none()) {
            out.fail(
                unsaved(definition)
                    .because("the server does not serve them yet")
                    .hint("run the command again"),
            );
        }
        Ok(self.objects.iter().filter_map(|definition| resource_of(cluster, definition)).collect())
    }
}
