//! Finds out what a returning controller may change. To remove a finalizer, it must be allowed to update or patch the
//! object, so its roles show which objects it can serve, whoever has written it.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use gc_api::ObjectExt;
use gc_api::json::{items, text};
use serde_json::Value;

use crate::key::{ACCOUNT, Key};
use crate::saved::archive::{Archive, Item};

const RBAC: &str = "rbac.authorization.k8s.io";

/// The permission of a returning controller to change some objects.
#[derive(Clone, Debug)]
pub(crate) struct Grant {
    /// The workload that is created, or the binding that gives a running one its permission back.
    pub(crate) controller: Key,
    /// Empty for all.
    namespace: String,
    /// A rule of a role. `None` if the role is unknown, and so may allow anything.
    rule: Option<Value>,
    /// The rules of the service accounts outside the controller's namespace.
    other_rules: Arc<[Value]>,
}

impl Grant {
    /// The namespace in which it applies. Empty for the whole cluster.
    pub fn namespace(&self) -> &str {
        &self.namespace
    }

    /// Whether it covers objects of the resource with this API group and plural name.
    pub fn covers(&self, group: &str, resource: &str) -> bool {
        let Some(rule) = &self.rule else { return true };
        has(&rule["apiGroups"], group) && has(&rule["resources"], resource)
    }

    /// Whether the controller's role names this API group, and no role of an account in another namespace does.
    pub(crate) fn is_only_one_for(&self, group: &str, resource: &str) -> bool {
        let is_for = |rule: &Value| {
            items(&rule["apiGroups"]).iter().any(|it| it == group) && has(&rule["resources"], resource)
        };
        self.rule.as_ref().is_some_and(is_for) && !self.other_rules.iter().any(is_for)
    }

    pub(crate) fn covers_object(&self, resource: &str, object: &Value) -> bool {
        let names = self.rule.as_ref().map(|rule| items(&rule["resourceNames"])).unwrap_or_default();
        self.covers(object.group(), resource)
            && ["", object.namespace()].contains(&&*self.namespace)
            && (names.is_empty() || names.iter().any(|name| name == object.name()))
    }
}

fn has(list: &Value, word: &str) -> bool {
    items(list).iter().any(|it| it == word || it == "*")
}

/// The roles and bindings as they will be after the restore.
pub(crate) struct Access<'a> {
    objects: BTreeMap<Key, &'a Value>,
    /// The items that are about to be created.
    created: Vec<&'a Item>,
    is_complete: bool,
}

impl<'a> Access<'a> {
    pub(crate) fn can_start(item: &Item) -> bool {
        account_of(item).is_some() || is_binding(&item.key)
    }

    pub(crate) fn new(
        archive: &'a Archive,
        created: &BTreeSet<usize>,
        live: &'a [Value],
        is_complete: bool,
    ) -> Access<'a> {
        let created: Vec<&Item> = created.iter().map(|index| &archive.items[*index]).collect();
        let mut objects: BTreeMap<Key, &Value> = live.iter().map(|it| (Key::of(it), it)).collect();
        for item in created.iter().filter(|item| item.key.group == RBAC) {
            objects.insert(item.key.clone(), &item.object);
        }
        Access { objects, created, is_complete }
    }

    pub(crate) fn grants(&self) -> Vec<Grant> {
        let mut grants = Vec::new();
        let mut accounts = BTreeSet::new();
        for item in &self.created {
            let Some(account) = account_of(item) else { continue };
            for (key, binding) in self.objects.iter().filter(|(key, _)| is_binding(key)) {
                if subjects(key, binding).any(|subject| subject == account) {
                    grants.extend(self.of_binding(&item.key, key, binding));
                }
            }
            // Whoever gives a workload an account of its own has probably bound a role to it.
            if !self.is_complete && account.name != "default" {
                grants.push(Grant {
                    controller: item.key.clone(),
                    namespace: account.namespace.clone(),
                    rule: None,
                    other_rules: Arc::default(),
                });
            }
            accounts.insert(account);
        }
        // The workload of such an account may be running, and lack only its permission.
        for Item { key, object, .. } in self.created.iter().filter(|item| is_binding(&item.key)) {
            // The API server makes the bindings of the control plane again by itself when it starts.
            let is_default = object.label("kubernetes.io/bootstrapping") == Some("rbac-defaults");
            if !is_default && subjects(key, object).any(|subject| !accounts.contains(&subject)) {
                grants.extend(self.of_binding(key, key, object));
            }
        }
        let mut by_namespace: BTreeMap<String, Arc<[Value]>> = BTreeMap::new();
        for grant in &mut grants {
            let entry = by_namespace.entry(grant.controller.namespace.clone());
            grant.other_rules =
                Arc::clone(entry.or_insert_with_key(|namespace| self.rules_outside(namespace)));
        }
        grants
    }

    /// The rules with which the service accounts of other namespaces may change objects in `namespace`.
    fn rules_outside(&self, namespace: &str) -> Arc<[Value]> {
        let mut rules = Vec::new();
        for (key, binding) in self.objects.iter().filter(|(key, _)| is_binding(key)) {
            let applies = ["", namespace].contains(&&*key.namespace);
            if applies && subjects(key, binding).any(|account| account.namespace != namespace) {
                rules.extend(self.of_binding(key, key, binding).into_iter().filter_map(|grant| grant.rule));
            }
        }
        rules.into()
    }

    fn of_binding(&self, controller: &Key, key: &Key, binding: &Value) -> Vec<Grant> {
        let grant = |rule| Grant {
            controller: controller.clone(),
            namespace: key.namespace.clone(),
            rule,
            other_rules: Arc::default(),
        };
        let kind = text(&binding["roleRef"]["kind"]);
        let namespace = if kind == "Role" { &key.namespace } else { "" };
        let Some(role) =
            self.objects.get(&Key::new((RBAC, kind), namespace, text(&binding["roleRef"]["name"])))
        else {
            return if self.is_complete { Vec::new() } else { vec![grant(None)] };
        };
        let rules = items(&role["rules"]).iter();
        let writing = rules.filter(|rule| has(&rule["verbs"], "update") || has(&rule["verbs"], "patch"));
        writing.map(|rule| grant(Some(rule.clone()))).collect()
    }
}

fn is_binding(key: &Key) -> bool {
    matches!(key.kind(), (RBAC, "RoleBinding" | "ClusterRoleBinding"))
}

/// The service accounts that a binding names.
fn subjects<'a>(key: &'a Key, binding: &'a Value) -> impl Iterator<Item = Key> + 'a {
    let accounts = items(&binding["subjects"]).iter().filter(|subject| subject["kind"] == "ServiceAccount");
    accounts
        .map(|it| Key::new(ACCOUNT, it["namespace"].as_str().unwrap_or(&key.namespace), text(&it["name"])))
}

/// The pod of a workload, or its template.
pub(crate) fn pod_of(item: &Item) -> Option<&Value> {
    match item.key.kind() {
        ("", "Pod") => Some(&item.object),
        _ if item.object["spec"]["replicas"] == 0 => None,
        ("batch", "CronJob") => item.object.pointer("/spec/jobTemplate/spec/template"),
        ("apps" | "batch", _) | ("", "ReplicationController") => item.object.pointer("/spec/template"),
        _ => None,
    }
}

fn account_of(item: &Item) -> Option<Key> {
    let name = pod_of(item)?["spec"]["serviceAccountName"].as_str().unwrap_or("default");
    Some(Key::new(ACCOUNT, &item.key.namespace, name))
}
