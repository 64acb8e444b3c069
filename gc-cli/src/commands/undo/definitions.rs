//! Creates deleted definitions ahead of everything else. Without them, the server cannot list their objects in the past.

use std::sync::Arc;
use std::time::Duration;

use gc_api::{ObjectExt, Target};
use gc_client::{ApiResource, Error};
use gc_threads::Instant;
use serde_json::Value;

use super::Session;
use crate::args::Confirmation;
use crate::cluster::{Cluster, ClusterView};
use crate::driver::{Change, Driver, Sender};
use crate::output::failure::Failure;
use crate::output::report::Report;
use crate::past::Sources;

/// A definition is usually served within a second, or after five if the cluster has several API servers.
const WAIT_MAX: Duration = Duration::from_secs(30);
const PAUSE: Duration = Duration::from_millis(200);

impl Session<'_, '_> {
    /// Offers to create the CRDs among the members. Returns whether they were created, and then `sources` has their
    /// resources.
    pub(super) fn create_definitions(
        &mut self,
        cluster: &mut ClusterView,
        sources: &mut Sources,
        out: &mut Report<'_>,
    ) -> Result<bool, Failure> {
        let objects = self.undo.new_definitions();
        let Some(served) = create(cluster, objects, self.offers.confirmation, self.driver.reborrow(), out)?
        else {
            return Ok(false);
        };
        let resources = &mut sources.server.resources;
        resources.retain(|old| served.iter().all(|new| new.to_string() != old.to_string()));
        resources.extend(served);
        Ok(true)
    }
}

/// Offers to create those of `objects` that do not exist. Returns their resources if they were created.
fn create(
    cluster: &mut ClusterView,
    mut objects: Vec<Value>,
    confirmation: &Confirmation,
    driver: Driver<'_>,
    out: &mut Report<'_>,
) -> Result<Option<Vec<ApiResource>>, Failure> {
    let Some(resource) = cluster.built_in("apiextensions.k8s.io", "customresourcedefinitions").cloned()
    else {
        return Ok(None);
    };
    objects
        .retain(|definition| cluster.find(&resource, "", definition.name()).optional().flatten().is_none());
    if objects.is_empty() {
        return Ok(None);
    }
    let mut change = Definitions { resource: Arc::new(resource), objects };
    let names = Vec::from_iter(change.objects.iter().map(|it| it.name().to_owned()));
    out.tell(&format!(
        "The file may lack objects of {}. The server lists them only when their definition exists again, and only \
         for a few minutes after the deletion.",
        out.style.list(&names)
    ));
    driver.run(&mut change, confirmation, cluster, out)
}

struct Definitions {
    resource: Arc<ApiResource>,
    objects: Vec<Value>,
}

/// The resource of a definition. The stored version needs no conversion webhook, which may have been deleted too.
fn resource_of(cluster: &Cluster, definition: &Value) -> Option<ApiResource> {
    let stored =
        definition["spec"]["versions"].as_array()?.iter().find(|version| version["storage"] == true)?;
    let served = cluster.discovery.resources.iter().filter(|it| it.to_string() == definition.name());
    served.max_by_key(|it| (stored["name"] == it.version, it.preferred)).cloned()
}

impl Change for Definitions {
    const DONE: &'static str = "restored";
    type Result = Vec<ApiResource>;

    fn show(&self, _: &ClusterView, _: &mut Report<'_>) -> Result<(), Failure> {
        Ok(())
    }

    fn digest(&self) -> String {
        String::new()
    }

    fn question(&self) -> Option<String> {
        Some(format!("create the definition{} now", if self.objects.len() == 1 { "" } else { "s" }))
    }

    /// The rehearsal of the restore covers these requests.
    fn apply(
        &mut self,
        cluster: &mut ClusterView,
        sender: &Sender,
        out: &mut Report<'_>,
    ) -> Result<Vec<ApiResource>, Failure> {
        let unsaved =
            |definition: &Value| Failure::new(format!("the objects of {} are not saved", definition.name()));
        self.objects.retain(|definition| {
            let target = Target {
                resource: Arc::clone(&self.resource),
                namespace: String::new(),
                name: definition.name().into(),
            };
            match sender.create(&target, &gc_restore::early_definition(definition)) {
                Err(Error::Status(status)) if status.code == 409 => true,
                created => created.map_err(|error| out.fail(unsaved(definition).because(error))).is_ok(),
            }
        });
        let start = Instant::now();
        while self.objects.iter().any(|it| resource_of(cluster, it).is_none()) && start.elapsed() < WAIT_MAX {
            gc_threads::sleep(PAUSE);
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
