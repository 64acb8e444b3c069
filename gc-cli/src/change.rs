//! `kubectl gc release` and `kubectl gc adopt`, the only commands that change objects. No other module has a `Writer`.

use std::io::{BufRead, Write};

use gc_client::{Error, MERGE_PATCH, Method, ObjectMeta, OwnerReference, Request, Writer};
use gc_core::explain::{KnownFinalizer, ObjectHistory};
use gc_core::owner::{Owner, set_controller_reference, set_owner_reference};
use gc_core::{Class, FOREGROUND_FINALIZER, ORPHAN_FINALIZER, Target, Verdict};
use gc_graph::{Uid, group_of};
use serde_json::{Value, json};

use crate::args::{Confirmation, Format};
use crate::cluster::Cluster;
use crate::evidence::read_evidence;
use crate::failure::Failure;
use crate::jobs::stays_until;
use crate::json;
use crate::owners::{all_are_orphaning, has_solid_owner, judge, state_of};
use crate::section::{Label, write_rows};
use crate::text::{digest, name, printable, target_name};
use crate::why::finalizer_rows;

/// A change to the metadata of one object.
pub(crate) enum Edit<'a> {
    AddOwner { owner: &'a str, is_controller: bool },
    RemoveOwner(&'a str),
    RemoveFinalizer(&'a str),
}

/// A planned change, and a description of its consequences.
struct Plan {
    title: String,
    rows: Vec<(Label, String)>,
    /// The `metadata` of the patch: the changed field, plus the object's UID and resourceVersion as preconditions.
    metadata: Value,
}

/// Prints the plan, validates it with a server-side dry run, asks for confirmation, and applies the change. The prompt
/// needs both `input` (the terminal) and text output; otherwise the user must pass `--yes`.
pub(crate) fn change(
    cluster: &mut Cluster,
    (object, edit, confirmation): (&[String], &Edit<'_>, &Confirmation),
    input: Option<&mut dyn BufRead>,
    format: Format,
    out: &mut dyn Write,
) -> Result<(), Failure> {
    let target = cluster.target(object)?;
    let plan = plan(cluster, &target, edit)?;
    if format == Format::Text {
        writeln!(out, "{}", printable(&plan.title))?;
        write_rows(&plan.rows, out)?;
    }
    send(cluster, &target, &plan, "&dryRun=All")?;
    // The digest excludes the resourceVersion, which changes with every status update.
    let fields = ["uid", "finalizers", "ownerReferences"].map(|field| &plan.metadata[field]);
    let digest = digest(&json!([plan.title, fields]).to_string());
    if confirmation.expect.as_ref().is_some_and(|expected| *expected != digest) {
        return Err(Failure::Refused(
            "the plan has changed; run the command with --dry-run instead of --expect to see it".into(),
        ));
    }
    if !confirmation.dry_run {
        if !confirmation.yes && !ask(input.filter(|_| format == Format::Text), out)? {
            return Err(Failure::Refused("nothing was changed".into()));
        }
        // Plan again, because an owner may have been deleted while the prompt was open. The patch's preconditions would
        // not detect that: they cover only the patched object.
        if self::plan(cluster, &target, edit)?.metadata != plan.metadata {
            return Err(changed(&target));
        }
        send(cluster, &target, &plan, "")?;
    }
    match format {
        Format::Text if confirmation.dry_run => {
            writeln!(out, "\nTo make exactly this change, replace --dry-run with --expect {digest}")?;
        }
        Format::Text => writeln!(out, "{} was changed.", printable(&target_name(&target)))?,
        _ => {
            let uid = Uid::new(plan.metadata["uid"].as_str().unwrap_or_default());
            let object = cluster.inventory.graph().get(&uid).map(json::object);
            json::write(cluster, format, json!({ "object": object, "digest": digest }), out)?;
        }
    }
    Ok(())
}

fn ask(input: Option<&mut dyn BufRead>, out: &mut dyn Write) -> Result<bool, Failure> {
    let Some(input) = input else {
        return Err(Failure::Refused(
            "nothing was changed; to change it without a question, add --yes".into(),
        ));
    };
    write!(out, "\nDo you want to change it? [y/N] ")?;
    out.flush()?;
    let mut answer = String::new();
    // A read error counts as "no".
    let _ = input.read_line(&mut answer);
    Ok(matches!(answer.trim(), "y" | "Y" | "yes"))
}

fn send(cluster: &Cluster, target: &Target, plan: &Plan, dry_run: &str) -> Result<(), Failure> {
    let path = target.resource.path(&target.namespace, &target.name);
    let sent = Writer::new(cluster.client.clone()).send_ok(&Request {
        method: Method::PATCH,
        path: &format!("{path}?fieldManager=kubectl-gc{dry_run}"),
        accept: "application/json",
        content_type: MERGE_PATCH,
        body: json!({"metadata": plan.metadata}).to_string().as_bytes(),
        audit_id: "",
    });
    match sent {
        Ok(_) => Ok(()),
        Err(Error::Status(status)) if status.code == 409 => Err(changed(target)),
        Err(error) => Err(error.into()),
    }
}

fn changed(target: &Target) -> Failure {
    Failure::Refused(format!("{} has changed in the meantime; run the command again", target_name(target)))
}

/// Reads the object and plans the edit. Fails if the edit is invalid or unsafe, for example if it would make the
/// garbage collector delete the object.
fn plan(cluster: &mut Cluster, target: &Target, edit: &Edit<'_>) -> Result<Plan, Failure> {
    let (meta, object) = cluster.read(&target.resource, &target.namespace, &target.name)?;
    let shown = target_name(target);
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
        Edit::AddOwner { owner, is_controller } => add_owner(cluster, target, &meta, owner, *is_controller),
        Edit::RemoveOwner(owner) => remove_owner(cluster, target, (&meta, &object), owner),
        Edit::RemoveFinalizer(finalizer) => {
            remove_finalizer(cluster, target, &meta, &ObjectHistory::new(&object), finalizer)
        }
    }?;
    plan.metadata["uid"] = meta.uid.into();
    plan.metadata["resourceVersion"] = meta.resource_version.into();
    Ok(plan)
}

fn remove_finalizer(
    cluster: &mut Cluster,
    target: &Target,
    meta: &ObjectMeta,
    history: &ObjectHistory,
    finalizer: &str,
) -> Result<Plan, Failure> {
    if let (FOREGROUND_FINALIZER | ORPHAN_FINALIZER, Some(known)) =
        (finalizer, KnownFinalizer::find(finalizer))
    {
        let KnownFinalizer { loss, fix, .. } = known;
        return Err(Failure::Refused(format!(
            "only the garbage collector may remove the finalizer {finalizer}; otherwise, {loss}. Instead, {fix}"
        )));
    }
    let target = target_name(target);
    if !meta.has_finalizer(finalizer) {
        let present = match meta.finalizers.join(", ") {
            present if present.is_empty() => "it has none".to_owned(),
            present => format!("it has {present}"),
        };
        return Err(Failure::Other(format!("{target} has no finalizer {finalizer:?}; {present}")));
    }
    let health = read_evidence(cluster, [finalizer]).health(finalizer, history);
    let others: Value = meta.finalizers.iter().filter(|it| *it != finalizer).map(String::as_str).collect();
    Ok(Plan {
        title: format!("Remove the finalizer {finalizer} from {target}"),
        rows: finalizer_rows(finalizer, &health).into(),
        metadata: json!({ "finalizers": others }),
    })
}

fn remove_owner(
    cluster: &Cluster,
    target: &Target,
    (meta, object): (&ObjectMeta, &Value),
    owner: &str,
) -> Result<Plan, Failure> {
    let shown = |it: &OwnerReference| name(&it.kind, &it.api_version, "", &it.name, "");
    let (kind, short) = owner.split_once('/').unwrap_or_default();
    let resource = cluster.resource(kind);
    let is_meant = |it: &&OwnerReference| {
        let is_kind = resource.is_some_and(|of| of.kind == it.kind && of.group == group_of(&it.api_version));
        it.uid == owner || shown(it) == owner || (is_kind && it.name == short)
    };
    let meant: Vec<&OwnerReference> = meta.owner_references.iter().filter(is_meant).collect();
    let [removed] = meant[..] else {
        let owners = meta.owner_references.iter().map(|it| format!("{} ({})", shown(it), it.uid));
        let owners = owners.collect::<Vec<_>>().join(", ");
        return Err(Failure::Other(format!(
            "{owner:?} is not exactly one owner of {}; name one of these, or its UID: [{owners}]",
            target_name(target)
        )));
    };
    let mut after = meta.clone();
    after.owner_references.retain(|it| it.uid != removed.uid);
    let (others, verdict) = judge(cluster, &after);
    let states = others.iter().map(|(it, (_, state))| format!("{} ({state})", shown(it)));
    let states = states.collect::<Vec<_>>().join(", ");
    let is_gone = matches!(state_of(cluster, removed, meta).0, Some(Class::Dangling | Class::Waiting));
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
                target_name(target)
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
    Ok(Plan {
        title: format!("Remove the owner {} from {}", shown(removed), target_name(target)),
        rows: vec![(Label::EFFECT, effect)],
        metadata: owner_references(&after.owner_references),
    })
}

fn add_owner(
    cluster: &mut Cluster,
    target: &Target,
    meta: &ObjectMeta,
    owner: &str,
    is_controller: bool,
) -> Result<Plan, Failure> {
    let found = cluster.target(&[owner.to_owned()])?;
    let (read, _) = cluster.read(&found.resource, &found.namespace, &found.name)?;
    let (shown_owner, target) = (target_name(&found), target_name(target));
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
    let mut references = meta.owner_references.clone();
    let set = if is_controller { set_controller_reference } else { set_owner_reference };
    set(&mut references, &owner, &meta.namespace).map_err(|error| Failure::Refused(error.to_string()))?;
    let role = if is_controller { "the controller" } else { "an owner" };
    Ok(Plan {
        title: format!("Make {shown_owner} {role} of {target}"),
        rows: vec![(Label::EFFECT, "it is deleted when all of its owners are gone".into())],
        metadata: owner_references(&references),
    })
}

fn owner_references(references: &[OwnerReference]) -> Value {
    json!({"ownerReferences": references})
}
