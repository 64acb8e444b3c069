//! Plans the change that `release` or `adopt` makes to one object, and describes its consequences.

use std::collections::BTreeMap;

use gc_client::{ObjectMeta, OwnerReference};
use gc_core::explain::{FinalizerEntry, KnownFinalizer};
use gc_core::owner::{Editable, Owner, OwnerError, metadata};
use gc_core::{FOREGROUND_FINALIZER, ORPHAN_FINALIZER, Target, Verdict};
use gc_graph::group_of;
use gc_why::ObjectId;
use serde_json::{Value, json};

use crate::cluster::Cluster;
use crate::cluster::owners::{all_are_orphaning, has_solid_owner, is_known_gone, judge};
use crate::commands::shared::diagnosis;
use crate::commands::shared::ttl::stays_until;
use crate::commands::shared::wake::Wakeups;
use crate::output::failure::Failure;
use crate::output::section::Label;
use crate::output::text::{digest, name};
use crate::select::selector::Named;

/// A change to the metadata of an object.
pub(crate) enum Edit<'a> {
    AddOwner { owner: &'a Named, is_controller: bool },
    RemoveOwner(&'a str),
    RemoveFinalizer(&'a str),
}

/// A planned change, and a description of its consequences.
pub(crate) struct Plan {
    pub(crate) title: String,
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
        digest(&json!([self.title, fields]).to_string())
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

    /// Reads the object and plans the edit. Fails if the edit is invalid or unsafe, for example if it would make the
    /// garbage collector delete the object.
    pub(crate) fn plan(&mut self, cluster: &mut Cluster, target: &Target) -> Result<Plan, Failure> {
        let edit = self.edit;
        let (meta, object) = cluster.read(&target.resource, &target.namespace, &target.name)?;
        let shown = cluster.target_name(target);
        // Refuse to edit a malformed object. The patch replaces all finalizers or all owner references, so it would drop
        // the entries that could not be decoded (S9).
        if let Some(malformed) = &meta.malformed {
            return Err(Failure::Refused(format!(
                "{shown} is malformed: {malformed}; change it with kubectl edit"
            )));
        }
        if !matches!(edit, Edit::RemoveFinalizer(_)) {
            let own = meta.being_deleted.then(|| "it".to_owned());
            if let Some(terminating) = own.or_else(|| cluster.terminating_namespace(&meta.namespace)) {
                return Err(Failure::Refused(format!(
                    "no owner can keep {shown}, because {terminating} is being deleted"
                )));
            }
        }
        let mut plan = match edit {
            Edit::AddOwner { owner, is_controller } => {
                add_owner(cluster, target, &meta, owner, *is_controller)
            }
            Edit::RemoveOwner(owner) => remove_owner(cluster, target, (&meta, &object), owner),
            Edit::RemoveFinalizer(finalizer) => {
                remove_finalizer(cluster, target, (&meta, &object), finalizer, &mut self.controllers)
            }
        }?;
        plan.metadata["uid"] = meta.uid.into();
        plan.metadata["resourceVersion"] = meta.resource_version.into();
        Ok(plan)
    }
}

fn remove_finalizer(
    cluster: &mut Cluster,
    target: &Target,
    (meta, object): (&ObjectMeta, &Value),
    finalizer: &str,
    controllers: &mut BTreeMap<String, String>,
) -> Result<Plan, Failure> {
    if let (FOREGROUND_FINALIZER | ORPHAN_FINALIZER, Some(known)) =
        (finalizer, KnownFinalizer::find(finalizer))
    {
        let KnownFinalizer { loss, fix, .. } = known;
        return Err(Failure::Refused(format!(
            "only the garbage collector may remove the finalizer {finalizer}; otherwise, {loss}. Instead, {fix}"
        )));
    }
    let target = cluster.target_name(target);
    let in_spec =
        object["spec"]["finalizers"].as_array().is_some_and(|all| all.iter().any(|it| it == finalizer));
    if in_spec && object["kind"] == "Namespace" && !meta.has_finalizer(finalizer) {
        return Err(Failure::Refused(format!(
            "release does not remove the finalizer {finalizer} from the spec of {target}, because the objects in it \
             would stay in etcd; find out what blocks them with why {target}"
        )));
    }
    if !meta.has_finalizer(finalizer) {
        let present = match meta.finalizers.join(", ") {
            present if present.is_empty() => "it has none".to_owned(),
            present => format!("it has {present}"),
        };
        return Err(Failure::Other(format!("{target} has no finalizer {finalizer:?}; {present}")));
    }
    let others: Value = meta.finalizers.iter().filter(|it| *it != finalizer).map(String::as_str).collect();
    let id = ObjectId::of(object);
    let controller = controllers.entry(id.group().into()).or_insert_with(|| {
        let found =
            diagnosis::controllers(cluster, &mut diagnosis::new_facts(cluster), &[(finalizer, id.clone())]);
        found.iter().map(gc_why::Controller::describe).collect()
    });
    let mut rows = vec![(Label::CONTROLLER, controller.clone())];
    match FinalizerEntry::find_for_kind(finalizer, &id.kind, id.group()).map(|it| it.known) {
        Some(known) => {
            let probably = if known.is_certain { "" } else { "probably " };
            rows.extend([
                (Label::FIX, known.fix.into()),
                (Label::IF_REMOVED, format!("{probably}{}", known.loss)),
            ]);
        }
        None => rows.push((Label::IF_REMOVED, "whatever the controller would have cleaned up stays".into())),
    }
    if !meta.being_deleted {
        rows.push((
            Label::EFFECT,
            "it is not being deleted; a later deletion does not wait for this finalizer".into(),
        ));
    }
    Ok(Plan {
        title: format!("Remove the finalizer {finalizer} from {target}"),
        rows,
        metadata: json!({ "finalizers": others }),
        wakeups: Wakeups::default(),
        going: meta.being_deleted.then(|| object.clone()),
    })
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

fn remove_owner(
    cluster: &Cluster,
    target: &Target,
    (meta, object): (&ObjectMeta, &Value),
    owner: &str,
) -> Result<Plan, Failure> {
    let [removed] = references_to(cluster, meta, owner)[..] else {
        let owners = meta.owner_references.iter().map(|it| format!("{} ({})", shown(it), it.uid));
        let owners = owners.collect::<Vec<_>>().join(", ");
        return Err(Failure::Other(format!(
            "{owner:?} is not exactly one owner of {}; name one of these, or its UID: [{owners}]",
            cluster.target_name(target)
        )));
    };
    let mut after = meta.clone();
    after.owner_references.retain(|it| it.uid != removed.uid);
    // An owner that cannot be read is shown as unknown, and never counts as keeping the object.
    let (others, verdict) = cluster.tolerating_failures(|| judge(cluster, &after));
    let states = others.iter().map(|(it, (_, state))| format!("{} ({state})", shown(it)));
    let states = states.collect::<Vec<_>>().join(", ");
    // If the removed owner cannot be read, it counts as existing, which only makes the checks stricter. An object
    // can therefore be released from an owner whose API is gone for good.
    let is_gone = is_known_gone(cluster, removed, meta);
    let mut effect = match verdict {
        _ if others.is_empty() => {
            format!("it has no other owner, so it stays until {}", stays_until(&target.resource, object))
        }
        _ if has_solid_owner(&others) => format!("it is deleted when its other owners are gone: {states}"),
        _ if all_are_orphaning(&others) => {
            let until = stays_until(&target.resource, object);
            format!("it stays until {until}, because another owner is orphaning it: {states}")
        }
        _ if !is_gone => {
            return Err(Failure::Refused(format!(
                "without this owner, the garbage collector may delete {}, whose other owners are [{states}]; \
                 first release it from the owners that are gone, unknown or waiting for their dependents",
                cluster.target_name(target)
            )));
        }
        Some(Verdict::Delete { .. }) => {
            "the garbage collector still deletes it, because its other owners are gone, too".into()
        }
        _ => format!("the garbage collector may still delete it, because of its other owners: {states}"),
    };
    if removed.controller == Some(true) && !is_gone {
        effect += "; its controller may adopt it again, so change its labels first";
    }
    let stays = others.is_empty() || has_solid_owner(&others) || all_are_orphaning(&others);
    let mut wakeups = Wakeups::default();
    if stays {
        wakeups.add(cluster, target, removed);
    }
    let then = wakeups.describe().map(|text| (Label::THEN, text));
    Ok(Plan {
        title: format!("Remove the owner {} from {}", shown(removed), cluster.target_name(target)),
        rows: [(Label::EFFECT, effect)].into_iter().chain(then).collect(),
        metadata: owner_references(&after.owner_references),
        wakeups,
        going: (!stays).then(|| object.clone()),
    })
}

fn add_owner(
    cluster: &mut Cluster,
    target: &Target,
    meta: &ObjectMeta,
    owner: &Named,
    is_controller: bool,
) -> Result<Plan, Failure> {
    let found = owner.beside(target);
    let (read, _) = cluster.read(&found.resource, &found.namespace, &found.name)?;
    let (shown_owner, target) = (
        name(&found.resource.kind, &found.resource.api_version(), "", &found.name, ""),
        cluster.target_name(target),
    );
    if read.being_deleted {
        return Err(Failure::Refused(format!(
            "{shown_owner} is being deleted, and {target} would be deleted with it"
        )));
    }
    let api_version = found.resource.api_version();
    let owner = Owner {
        api_version: &api_version,
        kind: &found.resource.kind,
        namespace: &read.namespace,
        name: &read.name,
        uid: &read.uid,
    };
    let about = if cluster.selects_many { format!("{target}: ") } else { String::new() };
    // The owner was read after the object, so a reference with its name and another UID is known to be stale.
    let mut edited = Editable(meta.clone());
    let adopted = match is_controller {
        true => metadata::set_controller_reference(&mut edited, &owner.into()),
        false => edited.add_owner(&owner.into()),
    };
    adopted.map_err(|error| Failure::Refused(format!("{about}{}", refusal(error))))?;
    let references = edited.0.owner_references;
    let mut effect = "it is deleted when all of its owners are gone".to_owned();
    for stale in meta.owner_references.iter().filter(|old| references.iter().all(|new| new.uid != old.uid)) {
        effect += &format!("; this replaces the reference to an earlier {shown_owner} ({})", stale.uid);
    }
    let role = if is_controller { "the controller" } else { "an owner" };
    Ok(Plan {
        title: format!("Make {shown_owner} {role} of {target}"),
        rows: vec![(Label::EFFECT, effect)],
        metadata: owner_references(&references),
        wakeups: Wakeups::default(),
        going: None,
    })
}

fn refusal(error: metadata::Error) -> String {
    match error {
        // The advice of gc-owners is for programs that have not set the namespace yet.
        metadata::Error::NamespacedOwner { owner } => OwnerError::NamespacedOwner { owner }.to_string(),
        error => error.to_string(),
    }
}

fn owner_references(references: &[OwnerReference]) -> Value {
    json!({"ownerReferences": references})
}
