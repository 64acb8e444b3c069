//! R5i: replays the cases in tests/incidents with `--cascade-limit=data`. The README there describes the files.

use std::fs;
use std::path::Path;

use expect_test::expect;
use gc_api::ObjectMeta;
use gc_core::cascades::{CascadeCause, CascadeSize, HeldCascade};
use gc_tests::sim::{ApiServer, Request, Timestamp};
use serde_json::{Value, json};

use crate::world::{World, get, write};

const DEFINITIONS: &str = "/apis/apiextensions.k8s.io/v1/customresourcedefinitions";
/// The finalizers that the simulator or gc-daemon removes. The test removes all others, as their controllers would.
const BUILT_IN: [&str; 3] = ["foregroundDeletion", "orphan", "customresourcecleanup.apiextensions.k8s.io"];

struct Case(Value);

fn text(value: &Value) -> &str {
    value.as_str().unwrap_or_default()
}

fn items(value: &Value) -> impl Iterator<Item = &Value> {
    value.as_array().into_iter().flatten()
}

fn api_path(object: &Value) -> String {
    let api_version = text(&object["apiVersion"]);
    format!("/{}/{api_version}", if api_version.contains('/') { "apis" } else { "api" })
}

fn collection(object: &Value) -> String {
    let namespace =
        object["namespace"].as_str().map(|name| format!("/namespaces/{name}")).unwrap_or_default();
    format!("{}{namespace}/{}", api_path(object), text(&object["resource"]))
}

fn path(object: &Value) -> String {
    format!("{}/{}", collection(object), text(&object["name"]))
}

fn read(server: &mut ApiServer, object: &Value) -> Option<ObjectMeta> {
    let response = get(server, &path(object));
    (response.code == 200).then(|| serde_json::from_value(response.value()["metadata"].clone()).unwrap())
}

impl Case {
    fn object(&self, id: &Value) -> &Value {
        items(&self.0["objects"])
            .find(|object| object["id"] == *id)
            .unwrap_or_else(|| panic!("no object {id}"))
    }

    fn present(&self) -> impl Iterator<Item = &Value> {
        items(&self.0["objects"]).filter(|object| object["absent"] != true)
    }

    /// Defines each kind that the simulator lacks, in all versions that the case uses.
    fn define_kinds(&self, server: &mut ApiServer) {
        for object in items(&self.0["objects"]) {
            if get(server, &collection(object)).code == 200 {
                continue;
            }
            let (group, _) = text(&object["apiVersion"]).split_once('/').unwrap();
            let same = items(&self.0["objects"]).filter(|other| other["resource"] == object["resource"]);
            let versions =
                same.filter_map(|other| text(&other["apiVersion"]).strip_prefix(group)?.strip_prefix('/'));
            let versions = std::collections::BTreeSet::from_iter(versions).into_iter().enumerate();
            let schema = json!({"openAPIV3Schema": {"type": "object"}});
            let version = |(index, name)| json!({"name": name, "served": true, "storage": index == 0, "schema": schema});
            let definition = json!({
                "metadata": {"name": format!("{}.{group}", text(&object["resource"]))},
                "spec": {
                    "group": group,
                    "scope": if object["namespace"].is_null() { "Cluster" } else { "Namespaced" },
                    "names": {"plural": object["resource"], "kind": object["kind"]},
                    "versions": versions.map(version).collect::<Value>(),
                },
            });
            write(server, &Request::post(DEFINITIONS, &definition));
            server.settle(Timestamp::now());
        }
    }

    fn create(&self, server: &mut ApiServer) {
        self.define_kinds(server);
        for object in self.present() {
            if let Some(namespace) = object["namespace"].as_str() {
                let namespace = json!({"metadata": {"name": namespace}});
                server.handle(Timestamp::now(), &Request::post("/api/v1/namespaces", &namespace));
            }
            if read(server, object).is_none() {
                let metadata = json!({"name": object["name"]});
                let body =
                    json!({"apiVersion": object["apiVersion"], "kind": object["kind"], "metadata": metadata});
                write(server, &Request::post(&collection(object), &body));
            }
        }
        for object in self.present() {
            let reference = |id: &Value| {
                let owner = self.object(id);
                let meta = read(server, owner).filter(|_| owner["absent"] != true);
                let uid = meta.map_or_else(|| format!("absent-{}", text(id)), |meta| meta.uid);
                json!({"apiVersion": owner["apiVersion"], "kind": owner["kind"], "name": owner["name"], "uid": uid})
            };
            let owners: Value = items(&object["owners"]).map(reference).collect();
            let patch = json!({"metadata": {"ownerReferences": owners, "finalizers": object["finalizers"]}});
            write(server, &Request::merge_patch(&path(object), &patch));
        }
    }

    /// Removes the finalizers of terminating objects. Returns whether nothing more will be deleted: no object is
    /// terminating, and each object that has lost its owners is held.
    fn advance(&self, server: &mut ApiServer, holds: &[HeldCascade]) -> bool {
        let living: Vec<(&Value, ObjectMeta)> =
            self.present().filter_map(|object| Some((object, read(server, object)?))).collect();
        let mut is_over = true;
        for (object, meta) in &living {
            if meta.being_deleted {
                let left: Vec<&String> =
                    meta.finalizers.iter().filter(|name| BUILT_IN.contains(&name.as_str())).collect();
                server.handle(
                    Timestamp::now(),
                    &Request::merge_patch(&path(object), &json!({"metadata": {"finalizers": left}})),
                );
            }
            let owners = &meta.owner_references;
            let is_owned = owners.iter().any(|owner| living.iter().any(|(_, other)| other.uid == owner.uid));
            let is_held =
                owners.iter().any(|owner| holds.iter().any(|hold| hold.covers(owner, &meta.namespace)));
            // A cluster-scoped object with a namespaced owner is never collected.
            let is_invalid = meta.namespace.is_empty()
                && items(&object["owners"]).any(|id| self.object(id)["namespace"].is_string());
            is_over &= !meta.being_deleted && (owners.is_empty() || is_owned || is_held || is_invalid);
        }
        is_over
    }

    fn replay(&self) -> &'static str {
        let world = World::with("", &["--cascade-limit=data"], |server| {
            self.create(server);
            server.switches.namespace_controller = false;
        });
        for id in items(&self.0["deleted"]) {
            world.write(&Request::delete(&format!("{}?propagationPolicy=Background", path(self.object(id)))));
        }
        // The real namespace controller waits five seconds, in which the watches show that a namespace is terminating.
        world.load("ns/fence owners=[ns/default]");
        world.until("gc-daemon has seen the namespaces", |world| {
            world.daemon.page("/debug/controllers/garbagecollector/graph").1.contains("fence")
        });
        world.server(|server| server.switches.namespace_controller = true);
        world.until("the deletion is over or held", |world| {
            let holds = holds(world);
            world.server(|server| self.advance(server, &holds))
        });
        let is_lost = |id: &Value| world.server(|server| read(server, self.object(id)).is_none());
        match (items(&self.0["lost"]).any(is_lost), holds(&world).is_empty()) {
            (true, _) => "LOST",
            (false, false) => "held",
            (false, true) => "not held",
        }
    }
}

fn holds(world: &World) -> Vec<HeldCascade> {
    let status: Value = serde_json::from_str(&world.daemon.page("/status?format=json").1).unwrap();
    let hold = |item: &Value| {
        let cause: CascadeCause = serde_json::from_value(item["hold"]["cause"].clone()).unwrap();
        HeldCascade::new(
            cause,
            String::new(),
            text(&item["hold"]["namespace"]).into(),
            CascadeSize::default(),
        )
    };
    items(&status["heldCascades"]["items"]).map(hold).collect()
}

/// One line for each case in the folder, with its result.
fn replay_all(folder: &str) -> String {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("../tests/incidents").join(folder);
    let mut files: Vec<_> = fs::read_dir(folder).unwrap().map(|entry| entry.unwrap().path()).collect();
    files.sort();
    let line = |file: &std::path::PathBuf| {
        let case = Case(serde_saphyr::from_str(&fs::read_to_string(file).unwrap()).unwrap());
        format!("{}: {}\n", file.file_stem().unwrap().display(), case.replay())
    };
    files.iter().map(line).collect()
}

#[test]
fn r5i_first_set_of_incidents() {
    expect![[r#"
        bank-vaults-unseal-keys: held
        capsule-tenant-namespaces: held
        crossplane-provider-cloud-resources: held
        eck-copied-secret: held
        harvester-restore-record: held
        koperator-topics-users: held
        kubeflow-upgrade-profile: held
        prisma-console-volume: held
        rook-wrong-owner-name: held
        velero-schedule-backups: LOST
    "#]]
    .assert_eq(&replay_all("first"));
}

#[test]
fn r5i_second_set_of_incidents() {
    expect![[r#"
        cloudnative-pg-cluster-volumes: held
        crossplane-claim-other-namespace: LOST
        harvester-kept-volume: held
        integreatly-product-namespaces: not held
        karpenter-provisioner-nodes: LOST
        koperator-certificate-authority: LOST
        kubeflow-operator-profiles: not held
        sealed-secrets-definition: held
        trident-driver: LOST
    "#]]
    .assert_eq(&replay_all("second"));
}

#[test]
fn r5i_everyday_cases_are_not_held() {
    expect![[r#"
        actions-runner-finished: not held
        argo-workflows-run-pruned: not held
        cert-manager-renewal: not held
        ci-namespace-deleted: not held
        crossplane-old-revision: not held
        karpenter-consolidation: not held
        knative-revision-collected: not held
        kubernetes-cronjob-history: not held
        kubernetes-ephemeral-volume: not held
        kubernetes-rollout-history: not held
        kueue-job-cancelled: not held
        tekton-run-pruned: not held
    "#]]
    .assert_eq(&replay_all("everyday"));
}
