//! The object of Argo CD or Flux that has applied another, and may prune it.

use gc_api::json::Json;
use gc_api::{ObjectExt, Reference};
use serde_json::Value;

/// The object of Argo CD or Flux that has applied another.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Deployer<'a> {
    /// Its resource, with the API group.
    pub resource: &'static str,
    /// Empty if unknown.
    namespace: &'a str,
    name: &'a str,
}

const APPLICATIONS: &str = "applications.argoproj.io";
const KUSTOMIZATIONS: &str = "kustomizations.kustomize.toolkit.fluxcd.io";

impl<'a> Deployer<'a> {
    /// The deployer that the labels or annotations of an object name.
    pub fn of(object: &'a Value) -> Option<Deployer<'a>> {
        if let Some(name) = object.label("kustomize.toolkit.fluxcd.io/name") {
            let namespace = object.label("kustomize.toolkit.fluxcd.io/namespace").unwrap_or_default();
            return Some(Deployer { resource: KUSTOMIZATIONS, namespace, name });
        }
        let mark = object
            .annotation("argocd.argoproj.io/tracking-id")
            .or(object.label("argocd.argoproj.io/instance"));
        Some(Deployer::application(mark?.split(':').next()?))
    }

    /// Like [`Deployer::of`], but also by the label that Argo CD used before version 3. Many charts set that label too,
    /// so it counts only if such an Application is found.
    pub fn suspected(json: &'a Value) -> Option<Deployer<'a>> {
        let is_applied = json.annotation("kubectl.kubernetes.io/last-applied-configuration").is_some();
        let label = json
            .label("app.kubernetes.io/instance")
            .filter(|_| is_applied || Deployer::is_applied_by_argo(json));
        Deployer::of(json).or(label.map(Deployer::application))
    }

    /// Whether the field manager of Argo CD is on a whole object.
    pub fn is_applied_by_argo(object: &Value) -> bool {
        object.managers().iter().any(|entry| entry["manager"] == "argocd-controller")
    }

    /// The entry of `object` in the list of a whole sync of Argo CD or Flux.
    pub(crate) fn entry_for<'s>(sync: &'s Value, object: &Value) -> Option<&'s Value> {
        let Reference { group, kind, namespace, name } = object.reference();
        let flux_id = format!("{namespace}_{}_{group}_{kind}", name.replace(':', "__"));
        let mut entries = sync.items("status.inventory.entries").iter().chain(sync.items("status.resources"));
        entries.find(|entry| {
            let id = ["group", "kind", "namespace", "name"].map(|field| entry.text(field));
            entry["id"] == flux_id || id == [&group, &kind, &namespace, &name]
        })
    }

    fn application(mark: &'a str) -> Deployer<'a> {
        let (namespace, name) = mark.split_once('_').unwrap_or(("", mark));
        Deployer { resource: APPLICATIONS, namespace, name }
    }

    /// Its kind and name. The namespace is empty if it is unknown.
    pub fn reference(&self) -> Reference {
        let (_, group) = self.resource.split_once('.').unwrap_or_default();
        let kind = if self.resource == APPLICATIONS { "Application" } else { "Kustomization" };
        Reference {
            group: group.into(),
            kind: kind.into(),
            namespace: self.namespace.into(),
            name: self.name.into(),
        }
    }

    /// Whether the object of this kind and name can be the deployer.
    pub fn can_be(&self, candidate: &Reference) -> bool {
        let own = self.reference();
        own.group == candidate.group
            && own.kind == candidate.kind
            && self.has_name(&candidate.namespace, &candidate.name)
    }

    /// Whether the whole `deployer` may prune `object` if that returns. Flux prunes an object only once.
    pub fn may_prune(&self, object: &Value, deployer: &Value) -> bool {
        self.resource == APPLICATIONS && !lists(deployer, object)
    }

    /// Says whether the deployer deletes `object` again. `candidates` are the readable objects of [`Deployer::resource`].
    pub fn verdict(&self, object: &Value, candidates: &[Value]) -> String {
        let is_argo = self.resource == APPLICATIONS;
        let title = format!(
            "the {} {}",
            if is_argo { "Argo CD Application" } else { "Flux Kustomization" },
            self.name
        );
        let [deployer] = Vec::from_iter(candidates.iter().filter(|it| self.is(it)))[..] else {
            return format!(
                "came from {title}, which was not found or could not be read; whether it is pruned again is unknown"
            );
        };
        let automated = &deployer["spec"]["syncPolicy"]["automated"];
        match (lists(deployer, object), is_argo) {
            (true, _) => format!("{title} still lists it, and may create or overwrite it from Git"),
            (false, true) if automated["prune"] == true && automated["enabled"] != false => format!(
                "{title} no longer lists it, and prunes automatically: expect it to be deleted again, unless you first \
                 put it back into Git or turn off the automatic sync"
            ),
            (false, true) => format!("{title} no longer lists it; a sync with pruning deletes it again"),
            (false, false) => {
                format!("{title} no longer lists it, and so neither updates it nor deletes it again")
            }
        }
    }

    fn is(&self, candidate: &Value) -> bool {
        self.has_name(candidate.namespace(), candidate.name())
    }

    fn has_name(&self, namespace: &str, name: &str) -> bool {
        name == self.name && ["", namespace].contains(&self.namespace)
    }
}

/// Whether the inventory of an Application or a Kustomization has the object.
fn lists(deployer: &Value, object: &Value) -> bool {
    Deployer::entry_for(deployer, object).is_some_and(|entry| entry["requiresPruning"] != true)
}
