//! A list of objects that answers questions as an API server would.

use gc_api::{ApiResource, ObjectId};
use gc_why::{Answer, Facts, Group, Holders, Owners, Question, Reason, Style, Subject, diagnose};
use serde_json::{Value, json};

pub const NOW_S: i64 = 1_800_000_000;
pub const FINALIZER: &str = "acme.io/cleanup";

const KINDS: &str = "v1 Pod, v1 Service, v1 Secret, v1 Event, v1 Node cluster, v1 Namespace cluster, apps/v1 Deployment, \
    acme.io/v1 Widget, acme.io/v1 Backup, acme.io/v1 Gadget, v1 ServiceAccount, v1 PersistentVolumeClaim, \
    postgresql.cnpg.io/v1 Cluster, postgresql.cnpg.io/v1 Database, \
    coordination.k8s.io/v1 Lease, discovery.k8s.io/v1 EndpointSlice, policy/v1 PodDisruptionBudget, \
    rbac.authorization.k8s.io/v1 ClusterRole cluster, rbac.authorization.k8s.io/v1 ClusterRoleBinding cluster, \
    rbac.authorization.k8s.io/v1 RoleBinding, admissionregistration.k8s.io/v1 ValidatingWebhookConfiguration cluster";

fn resources() -> Vec<ApiResource> {
    let resource = |text: &str| {
        let words: Vec<&str> = text.split(' ').collect();
        let (group, version) = words[0].split_once('/').unwrap_or(("", words[0]));
        ApiResource {
            group: group.into(),
            version: version.into(),
            resource: words[1].to_lowercase() + "s",
            kind: words[1].into(),
            namespaced: words.len() == 2,
            preferred: true,
            ..ApiResource::default()
        }
    };
    KINDS.split(", ").map(resource).collect()
}

pub fn ago(minutes: i64) -> String {
    jiff::Timestamp::from_second(NOW_S - minutes * 60).unwrap().to_string()
}

#[derive(Clone, Default)]
pub struct Cluster {
    pub objects: Vec<Value>,
    pub log: Vec<String>,
    /// The resources for which every request fails with 403.
    pub forbidden: Vec<&'static str>,
    /// Whether the garbage collector should delete the object that is asked about.
    pub is_garbage: bool,
    /// A second object that waits for the same reason as the one that is asked about.
    pub companion: Option<&'static str>,
    /// A dependent that nobody has deleted, and for which a foreground deletion waits.
    pub blocker: Option<&'static str>,
    /// The status and the message with which a dry run of an update fails. Without them, the user may not send one.
    pub update_error: Option<(u16, &'static str)>,
}

impl Cluster {
    /// The Widget `shop/a`, which was deleted so many minutes ago, and its operator `ops/acme-operator`.
    pub fn with_operator(deleted_minutes: i64) -> Cluster {
        let rules = json!([{"apiGroups": ["acme.io"], "resources": ["widgets", "widgets/status"], "verbs": ["update"]}]);
        Cluster::default()
            .put("Namespace shop", json!({}))
            .put(
                "Widget shop/a",
                json!({"metadata": {"deletionTimestamp": ago(deleted_minutes), "finalizers": [FINALIZER]}}),
            )
            .workload("acme-operator", &rules)
    }

    /// Adds a ready Deployment in the namespace `ops`, with a pod `NAME-0` and a role.
    pub fn workload(self, name: &str, rules: &Value) -> Cluster {
        let (labels, containers) =
            (json!({"app": name}), json!([{"name": "manager", "image": format!("a.io/{name}:1")}]));
        let template = json!({"metadata": {"labels": labels}, "spec": {"serviceAccountName": name, "containers": containers}});
        let status = json!({
            "phase": "Running", "conditions": [{"type": "Ready", "status": "True"}],
            "containerStatuses": [{"name": "manager", "ready": true}],
        });
        let subjects = json!([{"kind": "ServiceAccount", "namespace": "ops", "name": name}]);
        self.put(
            &format!("Deployment ops/{name}"),
            json!({"spec": {"selector": {"matchLabels": labels}, "template": template}}),
        )
        .put(
            &format!("Pod ops/{name}-0"),
            json!({"metadata": {"labels": labels}, "spec": template["spec"], "status": status}),
        )
        .put(&format!("ClusterRole {name}"), json!({"rules": rules}))
        .put(
            &format!("ClusterRoleBinding {name}"),
            json!({"roleRef": {"kind": "ClusterRole", "name": name}, "subjects": subjects}),
        )
    }

    /// Creates the object `KIND [NAMESPACE/]NAME`, or merges `fields` into it.
    pub fn put(mut self, name: &str, fields: Value) -> Cluster {
        let id = id(name);
        if !self.objects.iter().any(|it| ObjectId::of(it) == id) {
            let metadata = json!({"namespace": id.namespace, "name": id.name, "uid": id.uid});
            self.objects.push(json!({"apiVersion": id.api_version, "kind": id.kind, "metadata": metadata}));
        }
        merge(self.objects.iter_mut().find(|it| ObjectId::of(it) == id).unwrap(), fields);
        self
    }

    pub fn without(mut self, name: &str) -> Cluster {
        self.objects.retain(|it| ObjectId::of(it) != id(name));
        self
    }

    pub fn gather<T>(&self, run: impl Fn(&Facts) -> T) -> (Facts, T) {
        let mut facts = Facts::new(NOW_S, &resources());
        let result = facts.gather(|all| all.iter().map(|it| self.answer(it)).collect(), run);
        (facts, result)
    }

    pub fn facts(&self, name: &str) -> (Subject, Facts) {
        let subject = Subject::Object(id(name), id(name).shown("shop"));
        let (facts, _) = self.gather(|facts| diagnose(facts, &subject, false));
        (subject, facts)
    }

    pub fn json(&self, name: &str) -> Value {
        let (subject, facts) = self.facts(name);
        diagnose(&facts, &subject, false).to_json(Style::default())
    }

    pub fn why(&self, name: &str) -> String {
        let (subject, facts) = self.facts(name);
        diagnose(&facts, &subject, false).to_text(Style::default())
    }

    pub fn stuck(&self) -> String {
        let subject = Subject::Terminating("shop".into());
        self.gather(|facts| diagnose(facts, &subject, false)).1.to_text(Style::default())
    }

    /// The outlook of the Widget, and the field `controller` of its first cause.
    pub fn verdict(&self) -> (String, String) {
        let json = self.json("Widget shop/a");
        (
            json["outlook"].as_str().unwrap().into(),
            json["causes"][0]["controller"].as_str().unwrap_or_default().into(),
        )
    }

    fn answer(&self, question: &Question) -> Answer {
        let all = |resource: &str, namespace: &str| -> Vec<Value> {
            let kind = resources().into_iter().find(|it| it.to_string() == resource).unwrap().kind;
            let is_in = |it: &&Value| {
                it["kind"] == kind && (namespace.is_empty() || it["metadata"]["namespace"] == namespace)
            };
            self.objects.iter().filter(is_in).cloned().collect()
        };
        match question {
            Question::Get { resource, .. }
            | Question::List { resource, .. }
            | Question::Update { resource, .. }
                if self.forbidden.contains(&resource.as_str()) =>
            {
                Answer::Failed(403, "forbidden".into())
            }
            Question::Get { resource, namespace, name } => {
                let found = all(resource, namespace).into_iter().find(|it| it["metadata"]["name"] == *name);
                found.map_or(Answer::Absent, |it| Answer::Objects(vec![it]))
            }
            Question::List { resource, namespace, labels, fields } => {
                let mut objects = all(resource, namespace);
                for (key, value) in labels.split(',').filter_map(|it| it.split_once('=')) {
                    objects.retain(|it| it["metadata"]["labels"][key] == value);
                }
                for (path, value) in
                    fields.split(',').filter(|it| !it.contains('!')).filter_map(|it| it.split_once('='))
                {
                    objects.retain(|it| path.split('.').fold(it, |it, key| &it[key]) == value);
                }
                Answer::Objects(objects)
            }
            Question::Log { .. } => Answer::Lines(self.log.clone()),
            Question::Update { .. } => {
                let (code, message) = self.update_error.unwrap_or((403, "forbidden"));
                Answer::Failed(code, message.into())
            }
            Question::Holders(id) => {
                let object = self.objects.iter().find(|it| ObjectId::of(it) == *id).unwrap();
                let finalizer = object["metadata"]["finalizers"][0].as_str();
                let reason = finalizer.map_or(Reason::Containers, |it| Reason::Finalizer(it.into()));
                let mut holders = Holders::default();
                let mut objects = vec![id.clone()];
                objects.extend(self.companion.map(self::id));
                holders.groups = vec![Group::new(reason, objects, Vec::new())];
                if let Some(blocker) = self.blocker {
                    let reason = Reason::NotDeleted("foregroundDeletion".into());
                    holders.groups = vec![Group::new(reason, vec![self::id(blocker)], vec![id.clone()])];
                }
                Answer::Holders(holders)
            }
            Question::Terminating => {
                // All pods block a foreground deletion, and the first one that of the Widget `a`.
                let pods = all("pods", "shop").iter().map(ObjectId::of).collect();
                let reason = Reason::NotDeleted("foregroundDeletion".into());
                let mut holders = Holders {
                    groups: vec![Group::new(reason, pods, vec![id("Widget shop/a")])],
                    ..Holders::default()
                };
                for pod in all("pods", "shop") {
                    let owner = pod["metadata"]["ownerReferences"][0]["name"].as_str().unwrap();
                    holders.groups[0]
                        .waiting_owners
                        .insert(ObjectId::of(&pod).uid, id(&format!("Widget shop/{owner}")));
                }
                Answer::Holders(holders)
            }
            Question::Owners(_) => {
                let owners = Owners { is_garbage: self.is_garbage, ..Owners::default() };
                Answer::Owners(owners)
            }
            _ => Answer::Dependents(Vec::new()),
        }
    }
}

fn id(text: &str) -> ObjectId {
    let (kind, place) = text.split_once(' ').unwrap();
    let (namespace, name) = place.split_once('/').unwrap_or(("", place));
    let resource = resources().into_iter().find(|it| it.kind == kind).unwrap();
    ObjectId::new(&resource.api_version(), kind, namespace, name, &format!("uid-{kind}-{name}"))
}

fn merge(object: &mut Value, patch: Value) {
    match patch {
        Value::Object(fields) if object.is_object() => {
            fields.into_iter().for_each(|(key, it)| merge(&mut object[key], it));
        }
        patch => *object = patch,
    }
}
