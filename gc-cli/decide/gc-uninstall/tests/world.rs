//! A small cluster in memory. The name of an object is also its UID.

use gc_api::{ApiResource, Kinds, ObjectMeta, OwnerReference, Propagation};
use gc_graph::{Coordinate, Uid};
use gc_inventory::Inventory;
use gc_uninstall::{Deletion, Need, Plan, Reason};

/// The group, the plural, the kind, and whether it is namespaced.
const KINDS: [(&str, &str, &str, bool); 12] = [
    ("", "namespaces", "Namespace", false),
    ("apiextensions.k8s.io", "customresourcedefinitions", "CustomResourceDefinition", false),
    (
        "admissionregistration.k8s.io",
        "validatingwebhookconfigurations",
        "ValidatingWebhookConfiguration",
        false,
    ),
    ("rbac.authorization.k8s.io", "clusterrolebindings", "ClusterRoleBinding", false),
    ("example.com", "gadgets", "Gadget", false),
    ("example.com", "widgets", "Widget", true),
    ("apps", "deployments", "Deployment", true),
    ("", "pods", "Pod", true),
    ("", "services", "Service", true),
    ("", "secrets", "Secret", true),
    ("", "serviceaccounts", "ServiceAccount", true),
    ("", "persistentvolumeclaims", "PersistentVolumeClaim", true),
];

pub fn resource(kind: &str) -> ApiResource {
    let (group, plural, kind, namespaced) = KINDS.into_iter().find(|it| it.2 == kind).expect(kind);
    ApiResource { namespaced, preferred: true, ..ApiResource::new(group, "v1", plural, kind) }
}

#[derive(Clone, Debug, Default)]
pub struct Object {
    pub kind: &'static str,
    pub name: String,
    pub namespace: String,
    /// The kind and the name of each owner.
    pub owners: Vec<(&'static str, String)>,
    pub finalizer: Option<String>,
    pub is_terminating: bool,
}

/// A program, which works as long as all of its `parts` exist.
#[derive(Clone, Debug)]
pub struct Program {
    pub reason: Reason,
    pub parts: Vec<String>,
}

#[derive(Clone, Debug, Default)]
pub struct World {
    pub objects: Vec<Object>,
    pub programs: Vec<Program>,
    /// Each claim with a pod that mounts it.
    pub users: Vec<(String, String)>,
    /// Each object with one that its controller deletes with it.
    pub effects: Vec<(String, String)>,
    /// The lines from which the world was made.
    pub text: String,
}

impl World {
    /// Each line is `KIND NAME`, followed by any of `@NAMESPACE`, `^OWNER`, `!FINALIZER`, `+CLAIM` and `terminating`, or
    /// else `controller FINALIZER PART...`, `webhook PART...` or `prunes HOLDER OBJECT...`.
    /// An owner that does not exist is a Widget.
    pub fn parse(text: &str) -> World {
        let mut world = World::default();
        for line in text.lines() {
            world.add(line);
        }
        world
    }

    pub fn add(&mut self, line: &str) {
        self.text += &format!("{line}\n");
        let program =
            |reason, parts: &[&str]| Program { reason, parts: parts.iter().map(|it| (*it).into()).collect() };
        match line.split_whitespace().collect::<Vec<_>>()[..] {
            [] => {}
            ["controller", name, ref parts @ ..] => {
                self.programs.push(program(Reason::Finalizer(name.into()), parts));
            }
            ["prunes", holder, ref objects @ ..] => {
                self.effects.extend(objects.iter().map(|object| (holder.into(), (*object).into())));
            }
            ["webhook", ref parts @ ..] => self.programs.push(program(Reason::Webhook, parts)),
            [kind, name, ref words @ ..] => {
                let kind = KINDS.into_iter().find(|it| it.2 == kind).expect(kind).2;
                let mut object = Object { kind, name: name.into(), ..Object::default() };
                for word in words {
                    match word.split_at(1) {
                        ("@", namespace) => object.namespace = namespace.into(),
                        ("^", owner) => {
                            object
                                .owners
                                .push((self.get(owner).map_or("Widget", |it| it.kind), owner.into()));
                        }
                        ("!", finalizer) => object.finalizer = Some(finalizer.into()),
                        ("+", claim) => self.users.push((claim.into(), name.into())),
                        _ => object.is_terminating = true,
                    }
                }
                self.objects.push(object);
            }
            _ => panic!("{line}"),
        }
    }

    pub fn kinds() -> Kinds {
        Kinds::new(KINDS.map(|it| resource(it.2)))
    }

    pub fn get(&self, name: &str) -> Option<&Object> {
        self.objects.iter().find(|it| it.name == name)
    }

    pub fn clients(&self, program: &Program) -> Vec<&Object> {
        let is_client = |it: &&Object| match &program.reason {
            Reason::Finalizer(finalizer) => it.finalizer.as_ref() == Some(finalizer),
            _ => it.kind == "ValidatingWebhookConfiguration",
        };
        self.objects.iter().filter(is_client).collect()
    }

    pub fn inventory(&self) -> Inventory {
        let mut inventory = Inventory::default();
        for object in &self.objects {
            let reference = |(kind, name): &(&str, String)| OwnerReference {
                api_version: resource(kind).api_version(),
                kind: (*kind).into(),
                name: name.clone(),
                uid: name.clone(),
                controller: Some(true),
                block_owner_deletion: None,
            };
            let meta = ObjectMeta {
                name: object.name.clone(),
                namespace: object.namespace.clone(),
                uid: object.name.clone(),
                being_deleted: object.is_terminating,
                finalizers: object.finalizer.iter().cloned().collect(),
                owner_references: object.owners.iter().map(reference).collect(),
                ..ObjectMeta::default()
            };
            let source = inventory.add_resource(&resource(object.kind)).unwrap();
            meta.lend(&[], |meta| inventory.observe(source, meta));
            let absent = meta.owner_references.iter().filter(|it| self.get(&it.name).is_none());
            let absent: Vec<Coordinate> = absent.map(|it| it.coordinate_in(&object.namespace)).collect();
            absent.into_iter().for_each(|owner| inventory.record_absent(owner));
        }
        inventory
    }

    /// Plans the deletion of those `targets` that exist.
    pub fn plan(&self, targets: &[&str], policy: Propagation) -> Plan {
        let existing = targets.iter().filter(|it| self.get(it).is_some());
        let targets: Vec<Uid> = existing.map(|it| Uid::new(it)).collect();
        let need = |program: &Program| {
            let clients = self.clients(program).into_iter().map(|it| Uid::new(&it.name)).collect();
            let mut need = Need::new(program.reason.clone(), program.parts.join("+"), clients);
            program.parts.iter().for_each(|part| need.require_any([Uid::new(part)]));
            need
        };
        let (inventory, kinds) = (self.inventory(), Kinds::new(KINDS.map(|it| resource(it.2))));
        let mut deletion = Deletion::new(&inventory, &kinds, &targets, policy);
        deletion.users = self.users.iter().map(|(used, user)| (Uid::new(used), Uid::new(user))).collect();
        let effects = self.effects.iter().filter(|(_, object)| self.get(object).is_some());
        deletion.effects = effects
            .map(|(cause, object)| (Uid::new(cause), Uid::new(object), Propagation::Background))
            .collect();
        deletion.plan(&self.programs.iter().map(need).collect::<Vec<_>>())
    }
}

pub fn uids<T: FromIterator<Uid>>(names: &str) -> T {
    names.split_whitespace().map(Uid::new).collect()
}
