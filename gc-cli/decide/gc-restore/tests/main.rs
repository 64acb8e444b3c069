//! Steps a restore with a clock that the test sets. gc-cli tests the rest, against the simulated API server.
#![allow(clippy::unwrap_used, clippy::panic, reason = "a test fails by panicking")]

mod chosen_volumes;
mod finish;
mod leftovers;
mod preparation;
mod snapshot_attempt;
mod status;
mod unmount;
mod volumes;

use std::collections::BTreeMap;
use std::time::Duration;

use gc_api::ApiResource;
use gc_restore::{Action, Entry, Method, Options, Restore, Step};
use serde_json::{Value, json};

/// The objects of a cluster by kind and name, and the time.
#[derive(Default)]
struct Cluster {
    objects: BTreeMap<(String, String), Value>,
    now: Duration,
    /// The time at which each kind was last created.
    created: BTreeMap<String, Duration>,
}

fn resources() -> Vec<ApiResource> {
    let kinds = [
        ("", "Namespace", false),
        ("", "ConfigMap", true),
        ("", "Service", true),
        ("", "PersistentVolumeClaim", true),
        ("", "PersistentVolume", false),
        ("apps", "StatefulSet", true),
        ("", "Endpoints", true),
        ("example.com", "Database", true),
        ("admissionregistration.k8s.io", "ValidatingWebhookConfiguration", false),
    ];
    let resource = |(group, kind, namespaced)| ApiResource {
        namespaced,
        preferred: true,
        can_delete: true,
        ..ApiResource::new(group, "v1", kind, kind)
    };
    kinds.map(resource).into()
}

impl Cluster {
    fn insert(&mut self, kind: &str, name: &str, mut object: Value) -> Value {
        object["metadata"]["uid"] = format!("new-{name}").into();
        self.objects.insert((kind.into(), name.into()), object.clone());
        object
    }

    fn plan(&self, objects: Vec<Value>) -> Restore {
        let mut restore = Restore::new(objects, (&resources(), &[]), Options::default());
        self.read_all(&mut restore);
        restore
    }

    fn read_all(&self, restore: &mut Restore) {
        while let targets @ [_, ..] = &restore.unread()[..] {
            self.read(restore, targets);
        }
    }

    fn read(&self, restore: &mut Restore, targets: &[gc_api::Target]) {
        for target in targets {
            let object = self.objects.get(&(target.resource.kind.clone(), target.name.clone()));
            restore.observe(target, Ok(object.cloned()));
        }
    }

    /// `after_step` plays the other clients of the cluster.
    fn run(&mut self, mut restore: Restore, after_step: impl Fn(&mut Cluster)) -> Vec<Entry> {
        loop {
            match restore.step(self.now) {
                Step::Read(targets) => self.read(&mut restore, &targets),
                Step::Pause(pause, _) => self.now += pause,
                Step::Done(entries) => return entries,
                Step::Write(writes) => {
                    for write in writes {
                        assert_eq!(write.method, Method::Create);
                        let kind = &write.target.resource.kind;
                        self.created.insert(kind.clone(), self.now);
                        let created = self.insert(kind, &write.target.name, write.body.clone());
                        restore.written(&write, Ok(created));
                    }
                }
            }
            after_step(self);
        }
    }
}

fn dependent() -> Value {
    let owner = json!({"apiVersion": "v1", "kind": "ConfigMap", "name": "owner", "uid": "old"});
    json!({"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "a", "ownerReferences": [owner]}})
}

fn reasons(entries: &[Entry], name: &str) -> (Action, Vec<&'static str>) {
    let entry = entries.iter().find(|it| it.key.name == name).unwrap();
    (entry.action, entry.remarks.iter().map(|it| it.reason).collect())
}

/// ConfigMaps of which each is the owner of the next.
fn chain(length: usize) -> Vec<Value> {
    let link = |number: usize| {
        let owner =
            |it| json!({"apiVersion": "v1", "kind": "ConfigMap", "name": format!("c{it}"), "uid": "old"});
        let owners = Vec::from_iter(number.checked_sub(1).map(owner));
        let metadata = json!({"name": format!("c{number}"), "ownerReferences": owners});
        json!({"apiVersion": "v1", "kind": "ConfigMap", "metadata": metadata})
    };
    (0..length).map(link).collect()
}

#[test]
fn work_for_a_chain_grows_linearly() {
    let [short, long] = [20, 200].map(|length| {
        let mut cluster = Cluster::default();
        let restore = cluster.plan(chain(length));
        let allocations = allocation_counter::measure(|| drop(cluster.run(restore, |_| {}))).count_total;
        let last = &cluster.objects[&("ConfigMap".into(), format!("c{}", length - 1))];
        assert_eq!(last["metadata"]["ownerReferences"][0]["uid"], format!("new-c{}", length - 2));
        allocations
    });
    assert!(long <= 12 * short, "{short} and {long} allocations");
}

#[test]
fn slow_chain_notices_a_deleted_owner() {
    let mut cluster = Cluster::default();
    let restore = cluster.plan(chain(20));
    let result = cluster.run(restore, |cluster| {
        cluster.now += Duration::from_secs(1);
        cluster.objects.retain(|(_, name), _| name != "c0");
    });
    assert_eq!([reasons(&result, "c0").0, reasons(&result, "c19").0], [Action::Fail; 2]);
}

#[test]
fn owner_is_read_again_after_a_long_question() {
    let mut cluster = Cluster::default();
    cluster.insert("ConfigMap", "owner", json!({}));
    let restore = cluster.plan(vec![dependent()]);
    assert_eq!(reasons(&restore.plan(), "a"), (Action::Create, vec![]));
    cluster.objects.clear();
    cluster.now = Duration::from_secs(60);
    assert_eq!(reasons(&cluster.run(restore, |_| {}), "a"), (Action::Create, vec!["OwnerMissing"]));
    assert_eq!(
        cluster.objects[&("ConfigMap".into(), "a".into())]["metadata"]["ownerReferences"],
        Value::Null
    );
}

#[test]
fn object_that_is_deleted_again_is_reported() {
    let mut cluster = Cluster::default();
    let restore = cluster.plan(vec![dependent()]);
    let result = cluster.run(restore, |cluster| cluster.objects.retain(|(_, name), _| name != "a"));
    assert_eq!(reasons(&result, "a"), (Action::Fail, vec!["DeletedAgain"]));
}

#[test]
fn webhook_waits_for_a_ready_pod() {
    let service = json!({
        "apiVersion": "v1", "kind": "Service", "metadata": {"name": "web"}, "spec": {"selector": {"app": "web"}},
    });
    let webhook = json!({
        "apiVersion": "admissionregistration.k8s.io/v1", "kind": "ValidatingWebhookConfiguration",
        "metadata": {"name": "hook"},
        "webhooks": [{"clientConfig": {"service": {"namespace": "default", "name": "web"}}}],
    });
    for (ready_s, created_s, remarks) in [(10, 10..13, vec![]), (100, 30..33, vec!["WebhookNotReady"])] {
        let mut cluster = Cluster::default();
        let restore = cluster.plan(vec![service.clone(), webhook.clone()]);
        let result = cluster.run(restore, |cluster| {
            if ready_s <= cluster.now.as_secs() {
                cluster.insert("Endpoints", "web", json!({"subsets": [{"addresses": [{"ip": "10.0.0.1"}]}]}));
            }
        });
        assert_eq!(reasons(&result, "hook"), (Action::Create, remarks));
        assert!(created_s.contains(&cluster.created["ValidatingWebhookConfiguration"].as_secs()));
    }
}

#[test]
fn change_after_the_reply_is_found_by_reading_back() {
    let mut cluster = Cluster::default();
    let saved =
        json!({"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "a"}, "data": {"size": "9"}});
    let restore = cluster.plan(vec![saved]);
    let result =
        cluster.run(restore, |cluster| cluster.objects.values_mut().for_each(|it| it["data"] = json!({})));
    assert_eq!(reasons(&result, "a"), (Action::Create, vec!["Changed"]));
    assert!(
        result.iter().flat_map(|it| &it.remarks).any(|it| it.is_warning && it.message.ends_with("data.size"))
    );
}

#[test]
fn object_is_restored_although_its_fields_cannot_be_handed_over() {
    let mut cluster = Cluster::default();
    cluster.insert("Namespace", "default", json!({}));
    let metadata = json!({"name": "a", "annotations": {"meta.helm.sh/release-name": "web"}});
    let mut restore =
        cluster.plan(vec![json!({"apiVersion": "v1", "kind": "ConfigMap", "metadata": metadata})]);
    let Step::Write(writes) = restore.step(cluster.now) else { panic!() };
    let mut created = writes[0].body.clone();
    created["metadata"]["managedFields"] = json!([{"manager": gc_restore::FIELD_MANAGER}]);
    restore.written(&writes[0], Ok(cluster.insert("ConfigMap", "a", created)));
    let Step::Write(writes) = restore.step(cluster.now) else { panic!() };
    restore.written(&writes[0], Err(gc_restore::RequestError::status(403, "forbidden".into())));
    let result = cluster.run(restore, |_| {});
    assert_eq!(reasons(&result, "a"), (Action::Create, vec!["FieldsKept"]));
    assert!(result[0].remarks[0].is_warning);
}
