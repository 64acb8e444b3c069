//! A cluster with kube-controller-manager, gc-daemon and databases that own three claims each.

use std::path::PathBuf;

use gc_client::{ApiResource, Propagation};
use serde_json::json;

use crate::e2e::scenarios::observer::launcher;
use crate::e2e::world::{DEADLINE, World};
use crate::support::api::Api;
use crate::support::cargo::build_cli;
use crate::support::collector::Collector;
use crate::support::dirs::RunDir;
use crate::support::failure::{Doing, Result, ensure};
use crate::support::json::ValueExt;
use crate::support::kinds::{self, claim_spec, simple_definition};
use crate::support::poll::{Poll, eventually};
use crate::support::process::{Process, tied};
use crate::support::rig::{self, Program, Rig, start_controllers};

/// The example in docs/prevent.md.
const LIMIT: &str = "--cascade-limit=data,1000,pods=500";
pub const NAMESPACE: &str = "shop";

/// The fields are dropped in this order, so the servers stop last.
pub struct Site {
    pub daemon: Collector,
    pub controllers: Process,
    plugin: PathBuf,
    _dir: RunDir,
    rig: Rig,
}

pub fn databases() -> ApiResource {
    kinds::namespaced("db.example", "v1", "databases", "Database")
}

pub fn claims() -> ApiResource {
    kinds::namespaced("", "v1", "persistentvolumeclaims", "PersistentVolumeClaim")
}

impl Site {
    /// Uses its own API server, because kube-controller-manager would change the objects of other scenarios.
    /// `controllers` run besides those for claims.
    pub fn start(world: &World<'_>, controllers: &str, flags: &[&str]) -> Result<Site> {
        let rig =
            Rig::start(rig::binaries_of(&world.flags().suite.servers, &[Program::KubeControllerManager])?)?;
        let dir = RunDir::new("gc-held")?;
        rig.api().define(&databases(), &simple_definition(&databases()))?;
        rig.api().create_namespace(NAMESPACE)?;
        let controllers = format!(
            "serviceaccount-controller,persistentvolumeclaim-protection-controller,ephemeral-volume-controller{controllers}"
        );
        let controllers = start_controllers(&rig, &controllers, dir.path())?;
        let daemon = launcher(world, rig.daemon_kubeconfig(), &dir)?.start_with(|settings| {
            settings.add_flags(&[LIMIT]);
            settings.add_flags(flags);
        })?;
        let plugin = world.flags().cli.clone().map_or_else(build_cli, Ok)?;
        Ok(Site { daemon, controllers, plugin, _dir: dir, rig })
    }

    pub fn api(&self) -> &Api {
        self.rig.api()
    }

    /// Creates a database without claims, and returns its UID.
    pub fn create_owner(&self, name: &str) -> Result<String> {
        let database = self.api().create_bare(&databases(), NAMESPACE, &json!({ "name": name }))?;
        Ok(database["metadata"]["uid"].text().to_owned())
    }

    /// Creates a database with three claims, waits until gc-daemon knows them, and returns the database's UID.
    pub fn create_database(&self, name: &str) -> Result<String> {
        let uid = self.create_owner(name)?;
        let mut owner = kinds::owner_reference(&databases(), name, &uid, true);
        owner["controller"] = true.into();
        for n in 1..=3 {
            let metadata = json!({ "name": format!("{name}-{n}"), "ownerReferences": [owner] });
            self.api().create(
                &claims().path(NAMESPACE, ""),
                &json!({ "metadata": metadata, "spec": claim_spec() }),
            )?;
        }
        let graph = format!("/debug/controllers/garbagecollector/graph?uid={uid}");
        eventually("gc-daemon knows the claims", DEADLINE, || {
            let page = self.daemon.page(&graph)?;
            Ok(if page.contains(&format!("{name}-3")) { Poll::Done(()) } else { Poll::NotYet(page) })
        })?;
        Ok(uid)
    }

    pub fn delete_database(&self, name: &str) -> Result<()> {
        self.api().delete(&databases().path(NAMESPACE, name), Propagation::Background).map(drop)
    }

    /// Deletes a pod with an ephemeral volume, and waits until the claim that Kubernetes made for it is gone too.
    pub fn replace_pod_with_ephemeral_volume(&self) -> Result<()> {
        let volume =
            json!({ "name": "scratch", "ephemeral": { "volumeClaimTemplate": { "spec": claim_spec() } } });
        let spec = json!({ "containers": [{ "name": "main", "image": "none" }], "volumes": [volume] });
        let pod = json!({ "metadata": { "name": "build" }, "spec": spec });
        eventually("the pod is created", DEADLINE, || {
            Ok(Poll::done_if_ok(self.api().create(&kinds::pod().path(NAMESPACE, ""), &pod)))
        })?;
        let claim = claims().path(NAMESPACE, "build-scratch");
        eventually("the pod has its claim", DEADLINE, || Ok(Poll::done_if_ok(self.api().text(&claim))))?;
        self.api().delete(&kinds::pod().path(NAMESPACE, "build"), Propagation::Background)?;
        eventually("the ephemeral claim is gone", DEADLINE, || self.api().is_gone(&claim))
    }

    /// The UIDs of the owners of each claim of a database. A claim that is being deleted is left out.
    pub fn owners_of_claims(&self, database: &str) -> Result<Vec<Vec<String>>> {
        let all = self.api().list(&claims().path(NAMESPACE, ""))?;
        let live = all.iter().map(|it| &it["metadata"]).filter(|it| it["deletionTimestamp"].is_null());
        let own = live.filter(|it| it["name"].text().starts_with(database));
        Ok(own
            .map(|it| it["ownerReferences"].elements().map(|it| it["uid"].text().to_owned()).collect())
            .collect())
    }

    pub fn wait_until_claims_are_deleted(&self, database: &str) -> Result<()> {
        eventually(&format!("the claims of {database} are deleted"), DEADLINE, || {
            let left = self.owners_of_claims(database)?.len();
            Ok(if left == 0 { Poll::Done(()) } else { Poll::NotYet(format!("{left} are left")) })
        })
    }

    /// Runs `kubectl gc`, checks its exit status, and that its output has each of `words`. Returns the output.
    pub fn gc(&self, args: &str, status: i32, words: &[&str]) -> Result<String> {
        let mut command = tied(&self.plugin);
        command.args(args.split(' ')).env("KUBECONFIG", self.rig.admin_kubeconfig());
        let output = command.output().doing(|| format!("run kubectl gc {args}"))?;
        let text = String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned();
        let is_expected = output.status.code() == Some(status) && words.iter().all(|it| text.contains(it));
        ensure(is_expected, || {
            format!(
                "kubectl gc {args}: expected the status {status} and {words:?}, but got {}:\n{text}",
                output.status
            )
        })?;
        Ok(text)
    }
}
