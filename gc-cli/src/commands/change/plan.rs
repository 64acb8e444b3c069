//! Reads what [`gc_edit`] needs for the change of one object, and words its answer.

use std::collections::BTreeMap;

use gc_api::{ObjectId, Target};
use gc_client::{ObjectMeta, OwnerReference};
use gc_core::Class;
use gc_core::owner::metadata;
use gc_edit::{Editor, Fate, OwnerEditor, Refusal};
use gc_explain::{FinalizerEntry, KnownFinalizer};
use gc_graph::group_of;
use serde_json::{Value, json};

use crate::cluster::owners::{Relatives, namespace_target, owners_of};
use crate::cluster::{Cluster, ClusterView, WholeRead};
use crate::diagnosis;
use crate::output::failure::Failure;
use crate::output::section::Label;
use crate::output::text::{digest, name};
use crate::output::ttl::stays_until;
use crate::select::selector::Named;
use crate::volumes::wake::Wakeups;

/// A change to the metadata of an object.
pub(crate) enum Edit<'a> {
    AddOwner { owner: &'a Named, is_controller: bool },
    RemoveOwner(&'a str),
    RemoveFinalizer(&'a str),
}

/// A planned change, and a description of its consequences.
pub(crate) struct Plan {
    /// The sentence that the name of the object ends, such as "Remove the finalizer x from".
    pub(crate) action: String,
    pub(crate) name: String,
    pub(crate) rows: Vec<(Label, String)>,
    /// The `metadata` of the patch: the changed field, plus the object's UID and resourceVersion as preconditions.
    pub(crate) metadata: Value,
    pub(crate) wakeups: Wakeups,
    /// The whole object, if it may go after the change.
    pub(crate) going: Option<Value>,
}

impl Plan {
    /// The digest for `--expect`. It excludes the resourceVersion, which changes with every status update.
    pub(crate) fn digest(&self) -> String {
        let fields = ["uid", "finalizers", "ownerReferences"].map(|field| &self.metadata[field]);
        digest(&json!([format!("{} {}", self.action, self.name), fields]).to_string())
    }
}

/// Plans one edit for any number of objects.
pub(crate) struct Planner<'a> {
    edit: &'a Edit<'a>,
    /// Whether the user has named each object, instead of selecting objects by a filter or a manifest.
    are_named: bool,
    /// The description of the finalizer's controller for each API group. It takes several lists to find.
    controllers: BTreeMap<String, String>,
}

impl<'a> Planner<'a> {
    pub(crate) fn new(edit: &'a Edit<'a>, are_named: bool) -> Planner<'a> {
        Planner { edit, are_named, controllers: BTreeMap::new() }
    }

    /// Whether the edit concerns an object: it has the finalizer or the owner to remove, or is not the new owner.
    pub(crate) fn applies_to(&self, cluster: &Cluster, target: &Target, meta: &ObjectMeta) -> bool {
        // The metadata of a malformed object may lack entries, so let `plan` refuse it.
        meta.malformed.is_some()
            || match self.edit {
                Edit::AddOwner { owner, .. } => {
                    let owner = owner.beside(target);
                    let place =
                        |it: &Target| (it.resource.to_string(), it.namespace.clone(), it.name.clone());
                    place(&owner) != place(target)
                }
                Edit::RemoveOwner(owner) => !references_to(cluster, meta, owner).is_empty(),
                // `pvc --all` is meant to free the stuck claims, not to take the protection from those in use.
                Edit::RemoveFinalizer(finalizer) => {
                    meta.has_finalizer(finalizer) && (meta.being_deleted || self.are_named)
                }
            }
    }

    /// Says why the edit does not concern some objects, as a sentence without its subject.
    pub(crate) fn unconcerned(&self) -> String {
        match self.edit {
            Edit::AddOwner { .. } => "are the new owner".into(),
            Edit::RemoveOwner(owner) => format!("lack the owner {owner}"),
            Edit::RemoveFinalizer(finalizer) if self.are_named => {
                format!("lack the finalizer {finalizer}")
            }
            Edit::RemoveFinalizer(finalizer) => {
                format!("lack the finalizer {finalizer} or are not being deleted")
            }
        }
    }

    /// Plans the edit of each object, given the result of reading it. The owners and namespaces are read now. A plan
    /// fails if the edit is invalid or unsafe, for example if it would make the garbage collector delete the object.
    pub(crate) fn plan_each(
        &mut self,
        cluster: &mut ClusterView,
        targets: &[Target],
        reads: Vec<WholeRead>,
    ) -> Vec<Result<Plan, Failure>> {
        let mut needed = Vec::new();
        for (target, read) in targets.iter().zip(&reads) {
            let Ok((meta, _)) = read else { continue };
            match self.edit {
                Edit::AddOwner { owner, .. } => needed.push(owner.beside(target)),
                Edit::RemoveOwner(_) => needed.extend(owners_of(cluster, meta)),
                Edit::RemoveFinalizer(_) => continue,
            }
            needed.extend(namespace_target(cluster, &meta.namespace));
        }
        let relatives = Relatives::read(cluster, needed);
        targets.iter().zip(reads).map(|(target, read)| self.plan(cluster, target, read, &relatives)).collect()
    }

    fn plan(
        &mut self,
        cluster: &mut ClusterView,
        target: &Target,
        read: WholeRead,
        relatives: &Relatives,
    ) -> Result<Plan, Failure> {
        let (meta, object) = read?;
        let subject = Subject { name: cluster.target_name(target), target, meta, object, relatives };
        match *self.edit {
            Edit::AddOwner { owner, is_controller } => subject.add_owner(cluster, owner, is_controller),
            Edit::RemoveOwner(owner) => subject.remove_owner(cluster, owner),
            Edit::RemoveFinalizer(finalizer) => {
                subject.remove_finalizer(cluster, finalizer, &mut self.controllers)
            }
        }
    }
}

/// The object to change, as it was just read.
struct Subject<'a> {
    /// Its name for the user.
    name: String,
    target: &'a Target,
    meta: ObjectMeta,
    object: Value,
    relatives: &'a Relatives,
}

impl Subject<'_> {
    fn remove_finalizer(
        &self,
        cluster: &mut ClusterView,
        finalizer: &str,
        controllers: &mut BTreeMap<String, String>,
    ) -> Result<Plan, Failure> {
        let Subject { name, meta, object, .. } = self;
        let metadata = Editor::new(meta).and_then(|editor| editor.remove_finalizer(object, finalizer));
        let metadata = metadata.map_err(|refusal| self.refuse(cluster, refusal, finalizer))?;
        let id = ObjectId::of(object);
        let controller = controllers.entry(id.group().into()).or_insert_with(|| {
            let found = diagnosis::controllers(
                cluster,
                &mut diagnosis::new_facts(cluster),
                &[(finalizer, id.clone())],
            );
            found.iter().map(gc_why::Controller::describe).collect()
        });
        let mut rows = vec![(Label::CONTROLLER, controller.clone())];
        match FinalizerEntry::find_for_kind(finalizer, &id.kind, id.group()) {
            Some(entry) => {
                let probably = if entry.known.is_certain { "" } else { "probably " };
                rows.push((
                    Label::FIX,
                    "kubectl gc why says what the controller needs to finish by itself".into(),
                ));
                rows.push((Label::IF_REMOVED, format!("{probably}{}", entry.known.loss)));
            }
            None => {
                rows.push((Label::IF_REMOVED, "whatever the controller would have cleaned up stays".into()));
            }
        }
        if !meta.being_deleted {
            rows.push((
                Label::EFFECT,
                "it is not being deleted; a later deletion does not wait for this finalizer".into(),
            ));
        }
        Ok(Plan {
            action: format!("Remove the finalizer {finalizer} from"),
            name: name.clone(),
            rows,
            metadata,
            wakeups: Wakeups::default(),
            going: meta.being_deleted.then(|| object.clone()),
        })
    }

    fn owner_editor(&self, cluster: &mut ClusterView) -> Result<OwnerEditor<'_>, Failure> {
        let is_namespace_terminating = self.relatives.is_namespace_terminating(cluster, &self.meta.namespace);
        let editor = Editor::new(&self.meta).and_then(|editor| editor.owners(is_namespace_terminating));
        editor.map_err(|refusal| self.refuse(cluster, refusal, ""))
    }

    fn remove_owner(&self, cluster: &mut ClusterView, owner: &str) -> Result<Plan, Failure> {
        let (Subject { name, target, meta, object, relatives }, editor) = (self, self.owner_editor(cluster)?);
        let [removed] = references_to(cluster, meta, owner)[..] else {
            let owners = meta.owner_references.iter().map(|it| format!("{} ({})", shown(it), it.uid));
            let owners = owners.collect::<Vec<_>>().join(", ");
            return Err(Failure::new(format!("{owner:?} is not exactly one owner of {name}"))
                .hint(format!("name one of these, or its UID: [{owners}]")));
        };
        let mut after = meta.clone();
        after.owner_references.retain(|it| it.uid != removed.uid);
        // An owner that cannot be read only makes the checks stricter. An object can therefore be released from an owner
        // whose API is gone for good.
        let (others, _) = cluster.gaps.tolerate(|| relatives.judge(cluster, &after));
        let (classes, states): (Vec<_>, Vec<_>) =
            others.iter().map(|(it, (class, state))| (*class, format!("{} ({state})", shown(it)))).unzip();
        let states = states.join(", ");
        let class = relatives.state(cluster, removed, &meta.namespace).class();
        let is_gone = matches!(class, Some(Class::Dangling | Class::Waiting));
        let (metadata, fate) = editor
            .remove(removed, is_gone, &classes)
            .map_err(|refusal| self.refuse(cluster, refusal, &states))?;
        let until = stays_until(&target.resource, object);
        let mut effect = match fate {
            Fate::Unowned => format!("it has no other owner, so it stays until {until}"),
            Fate::Owned => format!("it is deleted when its other owners are gone: {states}"),
            Fate::Orphaned => {
                format!("it stays until {until}, because another owner is orphaning it: {states}")
            }
            Fate::Garbage => {
                "the garbage collector still deletes it, because its other owners are gone, too".into()
            }
            Fate::Uncertain => {
                format!("the garbage collector may still delete it, because of its other owners: {states}")
            }
        };
        if removed.controller == Some(true) && !is_gone {
            effect += "; its controller may adopt it again, so change its labels first";
        }
        let mut wakeups = Wakeups::default();
        if fate.stays() {
            wakeups.add(cluster, target, removed);
        }
        let then = wakeups.describe().map(|text| (Label::THEN, text));
        Ok(Plan {
            action: format!("Remove the owner {} from", shown(removed)),
            name: name.clone(),
            rows: [(Label::EFFECT, effect)].into_iter().chain(then).collect(),
            metadata,
            wakeups,
            going: (!fate.stays()).then(|| object.clone()),
        })
    }

    fn add_owner(
        &self,
        cluster: &mut ClusterView,
        owner: &Named,
        is_controller: bool,
    ) -> Result<Plan, Failure> {
        let (editor, found) = (self.owner_editor(cluster)?, owner.beside(self.target));
        let read = self.relatives.get(cluster, &found.resource, &found.namespace, &found.name)?;
        cluster.observe(&found.resource, &read);
        let owner = name(&found.resource.kind, &found.resource.api_version(), "", &found.name, "");
        let (metadata, replaced) = editor
            .add(&found.resource, &read, is_controller)
            .map_err(|refusal| self.refuse(cluster, refusal, &owner))?;
        let mut effect = "it is deleted when all of its owners are gone".to_owned();
        effect.extend(
            replaced.iter().map(|uid| format!("; this replaces the reference to an earlier {owner} ({uid})")),
        );
        let role = if is_controller { "the controller" } else { "an owner" };
        Ok(Plan {
            action: format!("Make {owner} {role} of"),
            name: self.name.clone(),
            rows: vec![(Label::EFFECT, effect)],
            metadata,
            wakeups: Wakeups::default(),
            going: None,
        })
    }

    /// `other` is what the refusal is about besides the object: the finalizer, the new owner or the other owners.
    fn refuse(&self, cluster: &ClusterView, refusal: Refusal, other: &str) -> Failure {
        let Subject { name, meta: ObjectMeta { namespace, finalizers, .. }, .. } = self;
        let invalid = Failure::refused(if cluster.selects_many { name } else { "" });
        match refusal {
            Refusal::Malformed(how) => {
                Failure::refused(format!("{name} is malformed: {how}")).hint("change it with kubectl edit")
            }
            Refusal::Terminating => {
                Failure::refused(format!("no owner can keep {name}, because it is being deleted"))
            }
            Refusal::NamespaceTerminating => Failure::refused(format!(
                "no owner can keep {name}, because namespace/{namespace} is being deleted"
            )),
            Refusal::CollectorFinalizer => {
                let hint = KnownFinalizer::find(other)
                    .map(|it| format!("otherwise, {}. Instead, {}", it.loss, it.fix));
                let message = format!("only the garbage collector may remove the finalizer {other}");
                hint.into_iter().fold(Failure::refused(message), Failure::hint)
            }
            Refusal::NamespaceFinalizer => Failure::refused(format!(
                "release does not remove the finalizer {other} from the spec of {name}, because any \
                 objects in it would stay in etcd"
            ))
            .hint(format!("why {name} says what is left, and how to go on")),
            Refusal::NoSuchFinalizer => {
                let present = if finalizers.is_empty() { "none".into() } else { finalizers.join(", ") };
                Failure::new(format!("{name} has no finalizer {other:?}")).hint(format!("it has {present}"))
            }
            Refusal::LastOwner => Failure::refused(format!(
                "without this owner, the garbage collector may delete {name}, whose other owners are \
                 [{other}]"
            ))
            .hint("first release it from the owners that are gone, unknown or waiting for their dependents"),
            Refusal::OwnerTerminating => {
                Failure::refused(format!("{other} is being deleted, and {name} would be deleted with it"))
            }
            // The advice of gc-owners is for programs that have not set the namespace yet.
            Refusal::InvalidOwner(metadata::Error::NamespacedOwner { owner }) => {
                invalid.because(format!(
"a cluster-scoped dependent cannot have an owner in a namespace ({owner:?}): it would never be \
                     collected"))
            }
            Refusal::InvalidOwner(error) => invalid.because(error),
        }
    }
}

fn shown(owner: &OwnerReference) -> String {
    name(&owner.kind, &owner.api_version, "", &owner.name, "")
}

/// The owner references of an object that `owner`, a UID or `TYPE/NAME`, refers to.
fn references_to<'a>(cluster: &Cluster, meta: &'a ObjectMeta, owner: &str) -> Vec<&'a OwnerReference> {
    let (kind, short) = owner.split_once('/').unwrap_or_default();
    let resource = cluster.resource(kind);
    let is_meant = |it: &&OwnerReference| {
        let is_kind = resource.is_some_and(|of| of.kind == it.kind && of.group == group_of(&it.api_version));
        it.uid == owner || shown(it) == owner || (is_kind && it.name == short)
    };
    meta.owner_references.iter().filter(is_meant).collect()
}
