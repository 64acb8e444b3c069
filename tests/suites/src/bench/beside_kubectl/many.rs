//! The rows in which one answer concerns many objects.

use gc_client::Propagation;
use serde_json::{Value, json};

use super::{Bench, FINALIZER, Link, Row, held, noise};
use crate::bench::load::CONNECTIONS;
use crate::support::failure::Result;
use crate::support::kinds;
use crate::support::threads::in_parallel;

const LARGE_OBJECTS: usize = 200;
const LARGE_OBJECT_BYTES: usize = 100_000;
const STUCK_NAMESPACES: usize = 50;

impl Bench<'_> {
    /// Each object is in foreground deletion, and waits for the next.
    pub(super) fn waiting_chain(&self, count: usize) -> Result<()> {
        let api = self.rig.api();
        let maps = kinds::config_map();
        let namespace = format!("waiting-{count}");
        api.create_namespace(&namespace)?;
        let mut owners = Vec::new();
        for number in 0..count {
            let finalizer = if number + 1 == count { FINALIZER } else { "foregroundDeletion" };
            let metadata = json!({"name": format!("link-{number}"), "finalizers": [finalizer], "ownerReferences": owners});
            owners = vec![kinds::reference_to(&maps, &api.create_bare(&maps, &namespace, &metadata)?, true)];
        }
        self.loader.delete_at(count - 1, Propagation::Foreground, |it| {
            maps.path(&namespace, &format!("link-{it}"))
        })?;
        api.delete(&maps.path(&namespace, &format!("link-{}", count - 1)), Propagation::Background)?;
        self.compare(&Row {
            name: &format!("`why`, the top of a chain of {count} objects"),
            link: Link::Near,
            plugin: &format!("why cm/link-0 -n {namespace}"),
            expected: FINALIZER,
            kubectl: &format!("get cm -n {namespace} -o json"),
        })
    }

    /// One object has `count` owners, and a file has one dependent of each.
    pub(super) fn shared_dependent(&self, count: usize) -> Result<()> {
        let api = self.rig.api();
        let maps = kinds::config_map();
        let namespace = format!("owners-{count}");
        api.create_namespace(&namespace)?;
        let owners = in_parallel(CONNECTIONS, count, |number| {
            let metadata = json!({"name": format!("owner-{number}"), "labels": {"role": "owner"}});
            Ok(kinds::reference_to(&maps, &api.create_bare(&maps, &namespace, &metadata)?, false))
        })?;
        api.create_bare(&maps, &namespace, &json!({"name": "shared", "ownerReferences": owners}))?;
        self.compare(&Row {
            name: &format!("`preview delete`, the {count} owners of one object"),
            link: Link::Near,
            plugin: &format!("preview delete cm -l role=owner -n {namespace}"),
            expected: "DELETED",
            kubectl: &format!("get cm -n {namespace} -o json"),
        })?;

        let manifests = owners.iter().enumerate().map(|(number, owner)| {
            let metadata = json!({"name": format!("part-{number}"), "ownerReferences": [owner]});
            json!({"apiVersion": "v1", "kind": "ConfigMap", "metadata": metadata})
        });
        self.write_list("parts.json", &manifests.collect::<Value>())?;
        self.compare(&Row {
            name: &format!("`lint -f`, {count} objects with their own owners"),
            link: Link::Near,
            plugin: &format!("lint -f parts.json -n {namespace}"),
            expected: "No mistakes",
            kubectl: &format!("create -f parts.json -n {namespace} --dry-run=client"),
        })
    }

    pub(super) fn large_dependents(&self) -> Result<()> {
        let api = self.rig.api();
        let maps = kinds::config_map();
        api.create_namespace("large")?;
        let owner =
            kinds::reference_to(&maps, &api.create_bare(&maps, "large", &json!({"name": "owner"}))?, false);
        self.create_each(&maps, "large", LARGE_OBJECTS, |number| {
            let metadata = json!({"name": format!("large-{number}"), "ownerReferences": [owner]});
            json!({"metadata": metadata, "data": {"key": noise(number)[..LARGE_OBJECT_BYTES]}})
        })?;
        for command in ["why cm --all", "tree cm/owner -o wide"] {
            self.compare(&Row {
                name: &format!("`{command}`, {LARGE_OBJECTS} objects of 100 KB, far"),
                link: Link::Far,
                plugin: &format!("{command} -n large"),
                expected: "large-0",
                kubectl: "get cm -n large",
            })?;
        }
        Ok(())
    }

    pub(super) fn stuck_namespaces(&self) -> Result<()> {
        let api = self.rig.api();
        let names = in_parallel(CONNECTIONS, STUCK_NAMESPACES, |number| {
            let name = format!("closing-{number}");
            api.create_namespace(&name)?;
            api.create(&kinds::config_map().path(&name, ""), &held("held"))?;
            api.delete(&kinds::config_map().path(&name, "held"), Propagation::Background)?;
            api.delete(&kinds::namespace().path("", &name), Propagation::Background)?;
            Ok(name)
        })?;
        self.compare(&Row {
            name: &format!("`why`, {STUCK_NAMESPACES} stuck namespaces, far"),
            link: Link::Far,
            plugin: &format!("why namespace {}", names.join(" ")),
            expected: FINALIZER,
            kubectl: &format!("get namespace {}", names.join(" ")),
        })
    }
}
