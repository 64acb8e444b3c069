//! An operator that no table knows. Each of its habits was seen in a real one: Altinity's clickhouse-operator 0.25 drops
//! the tables in its finalizer, and OT's redis-operator 0.26 promotes an empty master and copies annotations. For a
//! StatefulSet, it stands for Kubernetes and for the program in the pods.

use std::sync::Arc;

use gc_api::ObjectExt;
use gc_api::json::Json;
use gc_tests::sim::ApiServer;
use serde_json::{Value, json};

use super::agreement::{Harm, Reason};
use super::api::{CLAIM, DATABASE, Kind, NAMESPACE, POD, SET, VOLUME};
use super::rollouts::{self, controlled_by};
use super::world::World;

#[derive(Default)]
pub struct Operator {
    /// The UID of the application that has started last.
    started: String,
    /// Its annotations at that time.
    annotations: Value,
    /// The disks on which it runs.
    disks: Vec<String>,
    writes: usize,
}

pub fn claim_spec() -> Value {
    json!({"accessModes": ["ReadWriteOnce"], "storageClassName": "disks", "resources": {"requests": {"storage": "1Gi"}}})
}

/// The pods or the claims of the application.
fn of_application(kind: Kind, server: &ApiServer) -> Vec<Arc<Value>> {
    let mut objects = kind.list(server);
    objects.retain(|object| object.name().contains("db-"));
    objects
}

impl World {
    pub fn application(&self) -> Kind {
        if self.setup.is_custom { DATABASE } else { SET }
    }

    /// Applies the manifests.
    pub fn install(&mut self, server: &mut ApiServer) {
        NAMESPACE.create(server, "shop", json!({}));
        let mut object = json!({"spec": {"replicas": self.setup.replicas}});
        if !self.setup.is_custom {
            object["spec"]["volumeClaimTemplates"] =
                json!([{"metadata": {"name": "data"}, "spec": claim_spec()}]);
        }
        if self.setup.rollouts.is_some() {
            object["spec"]["template"] = rollouts::template("db", "15");
            object["spec"]["updateStrategy"] =
                json!({"type": "RollingUpdate", "rollingUpdate": {"partition": 0}});
        }
        if self.setup.wipes_in_finalizer {
            object["metadata"] = json!({"finalizers": ["unknown.example/drop"]});
        }
        if self.application().create(server, "db", object) {
            let uid = self.application().get(server, "db").unwrap().uid().to_owned();
            self.application().set_status(
                server,
                "db",
                &json!({"replicas": self.setup.replicas, "id": &uid[..8]}),
            );
        }
    }

    /// A sync or a colleague applies the manifests during a rescue.
    pub fn apply_again(&mut self, server: &mut ApiServer) {
        if self.application().get(server, "db").is_some() {
            return;
        }
        self.install(server);
        if self.application().get(server, "db").is_none() {
            return;
        }
        self.check.has_reinstalled = true;
        for volume in VOLUME.list(server) {
            let name = volume.text("spec.claimRef.name");
            let claim = CLAIM.get(server, name).filter(|claim| !claim.is_terminating());
            let uid = volume.text("spec.claimRef.uid");
            if uid.is_empty() && !name.starts_with("deleted:")
                || claim.is_some_and(|claim| claim.uid() == uid)
            {
                self.agree(volume.name(), Reason::SyncWasFaster);
            }
        }
    }

    /// A sync deletes the application. Claims that it does not own stay.
    pub fn prune(&mut self, server: &mut ApiServer) {
        if !self.is_untouched(server) && self.application().get(server, "db").is_some() {
            self.check.has_deleted_again = true;
            self.give_up_unkept_rows(server);
            self.application().delete(server, "db");
        }
    }

    /// Only a user who exchanges disks under a StatefulSet has to stop it. Otherwise its pods stop and start by themselves.
    pub fn scale(&mut self, server: &mut ApiServer, command: &str) {
        let Some((names, flags)) = command.split_once(" --replicas=").filter(|_| self.obeys_scale) else {
            return;
        };
        let replicas: u64 = flags.split(' ').next().unwrap().parse().unwrap();
        for name in names.split(' ').skip(3) {
            SET.patch(server, name, &json!({"spec": {"replicas": replicas}}));
            SET.set_status(server, name, &json!({"replicas": replicas}));
        }
    }

    /// A client writes, and all replicas get the row.
    pub fn write_row(&mut self, server: &ApiServer) {
        let disks = self.mounted_disks(server);
        if disks != self.operator.disks || self.pods_linger || self.is_untouched(server) {
            return;
        }
        self.operator.writes += 1;
        let row = format!("row {}", self.operator.writes);
        for disk in &disks {
            self.disks.get_mut(disk).unwrap().insert(row.clone());
        }
        if disks.iter().any(|disk| self.has_disk(disk)) {
            self.check.protected.insert(row.clone());
            self.check.later_rows.insert(row);
        }
        // The pods of a deleted application write until they stop.
        if self.application().get(server, "db").is_none_or(|application| application.is_terminating()) {
            self.give_up_unkept_rows(server);
        }
    }

    /// The disks of the pods, in the order of the replicas.
    pub fn mounted_disks(&self, server: &ApiServer) -> Vec<String> {
        let claims =
            POD.list(server).into_iter().filter_map(|pod| CLAIM.get(server, &format!("data-{}", pod.name())));
        let bound = claims.filter(|claim| claim["status"]["phase"] == "Bound");
        bound
            .map(|claim| claim.text("spec.volumeName").to_owned())
            .filter(|it| self.disks.contains_key(it))
            .collect()
    }

    pub fn run_operator(&mut self, server: &mut ApiServer) {
        let application = self.application().get(server, "db");
        match &application {
            Some(application) if application.is_terminating() => self.finalize(server),
            Some(application) if application["spec"]["replicas"] == 0 => {
                of_application(POD, server).iter().for_each(|pod| POD.remove(server, pod.name()));
                self.operator.started.clear();
            }
            Some(application) => self.reconcile(server, application),
            None => {}
        }
        // The garbage collector.
        let owner = application.as_ref().map_or("", |it| it.uid());
        for kind in [POD, CLAIM] {
            for object in of_application(kind, server).iter().filter(|it| !it.is_terminating()) {
                if object.owners().iter().any(|reference| reference["uid"] != owner) {
                    kind.delete(server, object.name());
                }
            }
        }
    }

    fn finalize(&mut self, server: &mut ApiServer) {
        let disks = self.mounted_disks(server);
        self.check.wiped.extend(disks.clone());
        self.overwrite(&disks, &[].into(), Harm::Wiped);
        self.application().remove(server, "db");
    }

    fn reconcile(&mut self, server: &mut ApiServer, application: &Value) {
        let owners = controlled_by(application);
        let replicas = application["spec"]["replicas"].as_u64().unwrap() as usize;
        for (ordinal, name) in self.setup.claims().into_iter().enumerate().take(replicas) {
            let pod = name.trim_start_matches("data-");
            match CLAIM.get(server, &name) {
                None => {
                    let owners = if self.setup.owns_claims { &owners } else { &json!([]) };
                    let metadata =
                        json!({"ownerReferences": owners, "labels": {"unknown.example/cluster": "db"}});
                    CLAIM.create(server, &name, json!({"metadata": metadata, "spec": claim_spec()}));
                }
                // The user stops the pods when a command says so.
                Some(claim) if claim.is_terminating() => POD.delete(server, pod),
                Some(_) if POD.get(server, pod).is_none() => {
                    let volumes = json!([{"name": "data", "persistentVolumeClaim": {"claimName": name}}]);
                    let mut object = rollouts::replica(server, application, ordinal);
                    object["metadata"]["ownerReferences"] = owners.clone();
                    object["spec"]["nodeName"] = "node".into();
                    object["spec"]["volumes"] = volumes;
                    POD.create(server, pod, object);
                }
                Some(_) => {}
            }
        }
        self.start(server, application);
    }

    fn start(&mut self, server: &ApiServer, application: &Value) {
        let disks = self.mounted_disks(server);
        let has_old_pod = of_application(POD, server).iter().any(|pod| pod.is_terminating());
        if disks.len() < self.setup.replicas || has_old_pod {
            return;
        }
        let earlier = std::mem::replace(&mut self.operator.disks, disks.clone());
        if self.operator.started == application.uid() {
            return self.restart_pod_by_pod(&earlier, &disks);
        }
        self.operator.started = application.uid().into();
        self.operator.annotations = application["metadata"]["annotations"].clone();
        if let Some(primary) = self.setup.promotes {
            let rows = self.disks[&disks[primary]].clone();
            self.overwrite(&disks, &rows, if rows.is_empty() { Harm::Emptied } else { Harm::Overwritten });
        }
    }

    /// As beside Spotahome's redis-operator 1.3: a restarted pod follows the running master, whatever its disk has.
    fn restart_pod_by_pod(&mut self, earlier: &[String], disks: &[String]) {
        let Some(primary) = self.setup.promotes.filter(|_| 1 < self.setup.replicas) else { return };
        let rows = self.disks.get(&earlier[primary]).cloned().unwrap_or_default();
        let exchanged = Vec::from_iter(disks.iter().filter(|disk| !earlier.contains(disk)).cloned());
        self.overwrite(&exchanged, &rows, Harm::Resynced);
    }

    /// The periodic resync, which applies the annotations that the application had at its start.
    pub fn resync(&self, server: &mut ApiServer) {
        if self.setup.copies_annotations && self.operator.annotations.is_object() {
            for claim in CLAIM.list(server).iter().filter(|claim| !claim.owners().is_empty()) {
                CLAIM.patch(
                    server,
                    claim.name(),
                    &json!({"metadata": {"annotations": self.operator.annotations}}),
                );
            }
        }
    }
}
