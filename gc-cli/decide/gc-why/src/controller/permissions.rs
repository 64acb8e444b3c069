//! Which service accounts RBAC allows to update a resource.

use std::collections::BTreeMap;

use gc_api::json::Json;
use gc_api::{ObjectExt, ObjectId, is_built_in};
use serde_json::Value;

use super::workloads::service_account;
use crate::facts::{Facts, Kind};
use crate::signs::fault::Access;
use crate::words::organization;

/// How a role allows to update a resource. A greater value says more about the purpose of the role.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Grant {
    /// It allows this for all API groups.
    Everything,
    /// It names the API group.
    Group,
    /// It also names the status or the finalizers of the resource, as the role of its controller does.
    Subresource,
}

/// The bindings whose role allows to update one resource.
pub(super) struct Permissions<'a> {
    /// The API group of the resource.
    group: String,
    granting: Vec<(&'a Value, Grant)>,
    bindings: Vec<&'a Value>,
    roles: Vec<&'a Value>,
    /// The namespace and the name of each role that allows it.
    grants: BTreeMap<(&'a str, &'a str), Grant>,
}

impl<'a> Permissions<'a> {
    /// Returns `None` if not all roles and bindings can be read, or if the cluster has none.
    pub(super) fn read(facts: &'a Facts, kind: &Kind) -> Option<Permissions<'a>> {
        let lists = ["clusterroles", "roles", "clusterrolebindings", "rolebindings"];
        let [cluster_roles, roles, cluster_bindings, bindings] =
            lists.map(|it| facts.list(&format!("{it}.rbac.authorization.k8s.io"), "").ok());
        let roles: Vec<&Value> = cluster_roles?.iter().chain(roles?).collect();
        let bindings: Vec<&Value> = cluster_bindings?.iter().chain(bindings?).collect();
        let resource = kind.resource();
        let grants: BTreeMap<(&str, &str), Grant> = facts
            .filter_once(format!("roles for {resource}"), &roles, |role| grant(role, kind).is_some())
            .into_iter()
            .filter_map(|role| Some(((role.namespace(), role.name()), grant(role, kind)?)))
            .collect();
        let granting = facts
            .filter_once(format!("bindings for {resource}"), &bindings, |it| {
                grants.contains_key(&role_of(it))
            })
            .into_iter()
            .filter_map(|it| Some((it, *grants.get(&role_of(it))?)))
            .collect();
        (!roles.is_empty()).then_some(Permissions {
            group: kind.group.clone(),
            granting,
            bindings,
            roles,
            grants,
        })
    }

    /// How `workload` may update the resource in at least one namespace.
    pub(super) fn anywhere(&self, workload: &Value) -> Option<Grant> {
        self.of(workload).map(|(_, grant)| *grant).max()
    }

    /// The same, by a role that names the API group. Kubernetes' roles for people collect the rules of all operators.
    pub(super) fn dedicated(&self, workload: &Value) -> Option<Grant> {
        let own = self
            .granting
            .iter()
            .filter(|(binding, _)| names_account(binding, workload) && !is_for_people(binding));
        own.map(|(_, grant)| *grant).max().filter(|it| Grant::Group <= *it)
    }

    /// Each binding whose role allows it as `least` does, with the namespace and the name of each service account.
    pub(super) fn accounts(&self, least: Grant) -> impl Iterator<Item = (&'a Value, (&'a str, &'a str))> {
        let bindings =
            self.granting.iter().filter(move |(binding, grant)| least <= *grant && !is_for_people(binding));
        bindings.flat_map(|(binding, _)| {
            let subjects = binding.items("subjects").iter().filter(|it| it["kind"] == "ServiceAccount");
            subjects.map(|it| {
                (
                    *binding,
                    (
                        Some(it.text("namespace")).filter(|it| !it.is_empty()).unwrap_or(binding.namespace()),
                        it.text("name"),
                    ),
                )
            })
        })
    }

    /// The ClusterRole that names the resource's API group, and whose name begins with that of `workload` or of its
    /// service account.
    pub(super) fn role_for(&self, workload: &Value) -> Option<&'a str> {
        let names =
            [workload.name(), service_account(workload)].map(|it| it.trim_end_matches("-controller-manager"));
        // Kubebuilder generates such roles for people.
        let is_generated = |role: &str| ["edit", "admin", "view"].iter().any(|it| role.contains(it));
        let roles = self.grants.iter().filter(|((namespace, role), grant)| {
            namespace.is_empty()
                && Grant::Group <= **grant
                && !is_generated(role)
                && names.iter().any(|it| role.starts_with(it))
        });
        roles.max_by_key(|(_, grant)| **grant).map(|((_, role), _)| *role)
    }

    /// The namespaces in which `workload` may update the resource. The empty name stands for all.
    pub(super) fn namespaces(&self, workload: &Value) -> Vec<&'a str> {
        self.of(workload).map(|(binding, _)| binding.namespace()).collect()
    }

    fn of(&self, workload: &Value) -> impl Iterator<Item = &(&'a Value, Grant)> {
        self.granting.iter().filter(move |(binding, _)| {
            let is_group = |subject: &Value| {
                let name = subject.text("name");
                let is_of_namespace =
                    name.strip_prefix("system:serviceaccounts:") == Some(workload.namespace());
                is_of_namespace || ["system:serviceaccounts", "system:authenticated"].contains(&name)
            };
            names_account(binding, workload) || binding.items("subjects").iter().any(is_group)
        })
    }

    /// All bindings of the service account of `workload`, and their roles.
    pub(super) fn objects(&self, workload: &Value) -> Vec<ObjectId> {
        let bindings = self.bindings.iter().filter(|it| names_account(it, workload));
        let with_role = |binding: &&'a Value| {
            let role = self.roles.iter().find(|it| (it.namespace(), it.name()) == role_of(binding));
            [Some(*binding), role.copied()]
        };
        bindings.flat_map(with_role).flatten().map(ObjectId::of).collect()
    }

    /// Whether `workload` is the controller of other custom resources, and none of its roles names `group`.
    pub(super) fn serves_other_group(&self, workload: &Value, group: &str) -> bool {
        self.writes_custom_resources(workload) && !self.names_group(workload, group)
    }

    /// Whether a role of `workload` names the API group of any custom resource, and allows updates in it.
    pub(super) fn writes_custom_resources(&self, workload: &Value) -> bool {
        let mut writes =
            self.rules(workload).filter(|it| it.allows("verbs", "update") || it.allows("verbs", "patch"));
        writes.any(|rule| rule.items("apiGroups").iter().any(|it| !is_built_in(it.text(""))))
    }

    /// Whether a role of `workload` names `group`. For another one than the resource's, its organization is enough.
    pub(super) fn names_group(&self, workload: &Value, group: &str) -> bool {
        self.rules(workload).flat_map(|it| it.items("apiGroups")).map(|it| it.text("")).any(|own| {
            own == group
                || (group != self.group && own.contains('.') && organization(own) == organization(group))
        })
    }

    fn rules(&self, workload: &Value) -> impl Iterator<Item = &'a Value> {
        let bound: Vec<(&str, &str)> =
            self.bindings.iter().filter(|it| names_account(it, workload)).map(|it| role_of(it)).collect();
        self.roles
            .iter()
            .filter(move |it| bound.contains(&(it.namespace(), it.name())))
            .flat_map(|it| it.items("rules"))
    }

    /// The bindings of the service account of `workload` whose role does not exist.
    pub(super) fn without_role(&self, workload: &Value) -> Vec<&'a Value> {
        let has_role =
            |binding: &Value| self.roles.iter().any(|it| (it.namespace(), it.name()) == role_of(binding));
        self.bindings.iter().copied().filter(|it| names_account(it, workload) && !has_role(it)).collect()
    }
}

/// Whether a binding of the service account allows a request now. `name` is that of its object, if it has one.
pub(crate) fn is_allowed(facts: &Facts, access: &Access, name: &str) -> bool {
    let list = |resources: [&str; 2]| {
        resources.map(|it| facts.list(&format!("{it}.rbac.authorization.k8s.io"), "").unwrap_or_default())
    };
    let (path, part) = access.resource.split_at(access.resource.find('/').unwrap_or(access.resource.len()));
    let (plural, group) = path.split_once('.').unwrap_or((path, ""));
    let is_bound = |binding: &&Value| {
        let is_user = |it: &Value| {
            format!("system:serviceaccount:{}:{}", it.text("namespace"), it.text("name")) == access.user
        };
        ["", &access.namespace].contains(&binding.namespace())
            && binding.items("subjects").iter().any(is_user)
    };
    let bound: Vec<(&str, &str)> = list(["clusterrolebindings", "rolebindings"])
        .into_iter()
        .flatten()
        .filter(is_bound)
        .map(role_of)
        .collect();
    let roles = list(["clusterroles", "roles"])
        .into_iter()
        .flatten()
        .filter(|it| bound.contains(&(it.namespace(), it.name())));
    roles.flat_map(|it| it.items("rules")).any(|rule| {
        rule.allows("verbs", &access.verb)
            && rule.allows("apiGroups", group)
            && rule.allows("resources", &format!("{plural}{part}"))
            && (rule.items("resourceNames").is_empty() || rule.has("resourceNames", name))
    })
}

/// The namespace and the name of a binding's role.
fn role_of(binding: &Value) -> (&str, &str) {
    (
        if binding.text("roleRef.kind") == "Role" { binding.namespace() } else { "" },
        binding.text("roleRef.name"),
    )
}

fn is_for_people(binding: &Value) -> bool {
    matches!(role_of(binding), ("", "admin" | "edit"))
}

fn names_account(binding: &Value, workload: &Value) -> bool {
    let (namespace, account) = (workload.namespace(), service_account(workload));
    binding.items("subjects").iter().any(|subject| match subject.text("kind") {
        "ServiceAccount" => {
            let own = Some(subject.text("namespace")).filter(|it| !it.is_empty());
            subject["name"] == account && own.unwrap_or(binding.namespace()) == namespace
        }
        _ => {
            let user = subject.text("name").strip_prefix("system:serviceaccount:");
            user.and_then(|it| it.split_once(':')) == Some((namespace, account))
        }
    })
}

fn grant(role: &Value, kind: &Kind) -> Option<Grant> {
    let rules = role.items("rules").iter().filter(|rule| {
        rule.allows("apiGroups", &kind.group)
            && (rule.allows("verbs", "update") || rule.allows("verbs", "patch"))
    });
    let for_object = rules.clone().filter(|rule| rule.allows("resources", &kind.plural));
    let named =
        |rule: &Value| if rule.has("apiGroups", &kind.group) { Grant::Group } else { Grant::Everything };
    let grant = for_object.map(named).max()?;
    let mut resources =
        rules.flat_map(|rule| rule.items("resources")).filter_map(|it| it.text("").split_once('/'));
    let has_subresource =
        resources.any(|(plural, part)| plural == kind.plural && ["status", "finalizers"].contains(&part));
    Some(if has_subresource { Grant::Subresource } else { grant })
}
