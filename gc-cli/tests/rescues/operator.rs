//! An operator that no table knows. Each of its habits was seen in a real one: Altinity's clickhouse-operator 0.25 drops
//! the tables in its finalizer, and OT's redis-operator 0.26 promotes an empty master and copies annotations. For a
//! StatefulSet, it stands for Kubernetes and for the program in the pods.

use gc_api::ObjectExt;
use gc_api::json::Json;
use gc_tests::sim::ApiServer;
use serde_json::{Value, json};

use super::api::{CLAIM, DATABASE, Kind, NAMESPACE, POD, SET};
use super::check::Harm;
use super::world::World;

#[derive(Default)]
pub struct Operator {
    /// The UID of the application that has started last.
    started: String,
    /// Its annotations at that time.
    annotations: Value,
}

pub fn claim_spec() -> Value {
    json!({"accessModes": ["ReadWriteOnce"], "storageClassName": "disks", "resources": {"requests": {"storage": "1Gi"}}})
}

impl World {
    pub fn application(&self) -> Kind {
        if self.setup.is_custom { DATABASE } else { SET }
    }

    /// Applies the manifests. An application that the user starts does no harm here, because no command could prevent it.
    pub fn install(&mut self, server: &mut ApiServer) {
        NAMESPACE.create(server, "shop", json!({}));
        let mut object = json!({"spec": {"replicas": self.setup.replicas}});
        if !self.setup.is_custom {
            object["spec"]["volumeClaimTemplates"] =
                json!([{"metadata": {"name": "data"}, "spec": claim_spec()}]);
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
            self.operator = Operator { started: uid, annotations: Value::Null };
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
            Some(application) => self.reconcile(server, application),
            None => {}
        }
        // The garbage collector.
        let owner = application.as_ref().map_or("", |it| it.uid());
        for kind in [POD, CLAIM] {
            for object in kind.list(server).iter().filter(|it| !it.is_terminating()) {
                if object.owners().iter().any(|reference| reference["uid"] != owner) {
                    kind.delete(server, object.name());
                }
            }
        }
    }

    fn finalize(&mut self, server: &mut ApiServer) {
        for disk in self.mounted_disks(server) {
            self.check.wiped.insert(disk.clone());
            self.disks.insert(disk, [].into());
        }
        self.judge_harm(Harm::Wiped);
        self.application().remove(server, "db");
    }

    fn reconcile(&mut self, server: &mut ApiServer, application: &Value) {
        let owners = json!([{
            "apiVersion": application["apiVersion"], "kind": application["kind"], "name": "db",
            "uid": application.uid(), "controller": true,
        }]);
        for name in self.setup.claims() {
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
                    let spec = json!({"nodeName": "node", "volumes": volumes});
                    POD.create(server, pod, json!({"metadata": {"ownerReferences": owners}, "spec": spec}));
                }
                Some(_) => {}
            }
        }
        self.start(server, application);
    }

    fn start(&mut self, server: &ApiServer, application: &Value) {
        let disks = self.mounted_disks(server);
        let has_old_pod = POD.list(server).iter().any(|pod| pod.is_terminating());
        if self.operator.started == application.uid() || disks.len() < self.setup.replicas || has_old_pod {
            return;
        }
        self.operator.started = application.uid().into();
        self.operator.annotations = application["metadata"]["annotations"].clone();
        if let Some(primary) = self.setup.promotes {
            let rows = self.disks[&disks[primary]].clone();
            let harm = if rows.is_empty() { Harm::Emptied } else { Harm::Overwritten };
            for disk in disks {
                self.disks.insert(disk, rows.clone());
            }
            self.judge_harm(harm);
        }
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
