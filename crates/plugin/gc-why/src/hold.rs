//! Deletions that gc-daemon holds because of `--cascade-limit`. Its Lease names them; events are the fallback.

use std::collections::BTreeMap;

use gc_core::explain::Outlook;
use gc_core::lease::{self, DEFAULT_NAME, DEFAULT_NAMESPACE};
use gc_core::{
    CASCADE_LIMIT_MAX, CascadeCause, CascadeSize, DataAtStake, HeldCascade, HeldWithData, OwnerReference,
};
use serde_json::Value;

use crate::command::Command;
use crate::context::Context;
use crate::facts::{Facts, Missing};
use crate::finding::{Finding, Label};
use crate::json::Json;
use crate::object::ObjectId;
use crate::signs::events;

const LEASES: &str = "leases.coordination.k8s.io";
const EVENT: &str = "the event CascadeHeld";
/// If the Lease was not renewed for this long, gc-daemon does not run.
const EXPIRED_S: i64 = 5 * 60;

struct Hold {
    cascade: HeldCascade,
    /// What gc-daemon has found at stake. Empty unless its limit is `data`.
    data: Vec<DataAtStake>,
    /// Where the hold is recorded, for the user.
    source: String,
    /// Whether no gc-daemon runs. The next one inherits the hold.
    is_stopped: bool,
    /// The flags that make `kubectl gc held` find the same Lease.
    flags: Vec<String>,
}

struct Holds {
    all: Vec<Hold>,
    /// Whether there can be more, because the Lease cannot be read or is full.
    is_partial: bool,
}

/// The holds that keep the garbage collector from deleting `objects`, which are not terminating.
pub(crate) fn of(cx: Context<'_>, objects: &[&Value]) -> Vec<Finding> {
    if objects.is_empty() {
        return Vec::new();
    }
    let holds = in_leases(cx.facts);
    let mut findings: BTreeMap<String, Finding> = BTreeMap::new();
    for object in objects {
        for reference in object.items("metadata.ownerReferences") {
            let [api_version, kind, name, uid] =
                ["apiVersion", "kind", "name", "uid"].map(|it| reference.text(it).to_owned());
            let owner = ObjectId::new(&api_version, &kind, object.namespace(), &name, &uid);
            let reference = OwnerReference { api_version, kind, name, uid, ..OwnerReference::default() };
            let covering = holds.all.iter().filter(|it| {
                it.cascade.covers(&reference, object.namespace())
                    && (it.cascade.cause != CascadeCause::Restored
                        || cx.facts.read(&owner) == Err(Missing::Absent))
            });
            let hold = covering.min_by_key(|it| !matches!(it.cascade.cause, CascadeCause::Owner(_)));
            let reported =
                (hold.is_none() && holds.is_partial).then(|| in_events(cx.facts, &owner, &reference));
            if let Some(hold) = hold.or(reported.flatten().as_ref()) {
                let found = findings.entry(hold.cascade.key.clone()).or_insert_with(|| priced(hold));
                found.objects.push(ObjectId::of(object));
            }
        }
    }
    findings.into_values().collect()
}

/// All holds, for `stuck`. `namespace` is empty for the whole cluster.
pub(crate) fn all(cx: Context<'_>, namespace: &str) -> Vec<Finding> {
    let mut holds = in_leases(cx.facts).all;
    // What a stopped gc-daemon has left in its Lease may be long gone.
    holds.retain(|Hold { cascade, is_stopped, .. }| {
        let spans_namespaces = cascade.namespace.is_empty() && cascade.cause != CascadeCause::Restored;
        !is_stopped && (spans_namespaces || ["", cascade.namespace.as_str()].contains(&namespace))
    });
    holds.sort_by_key(|it| std::cmp::Reverse(it.cascade.size.objects));
    holds.iter().map(with_counted_data).collect()
}

/// A Lease outside kube-system counts only if there is none inside, because any tenant can create one.
fn in_leases(facts: &Facts) -> Holds {
    let is_active = |lease: &&Value| {
        !lease.text("spec.holderIdentity").is_empty()
            && lease.time_s("spec.renewTime").is_some_and(|it| facts.since(it) < EXPIRED_S)
    };
    let (given, name) = facts.daemon_lease.as_ref().map_or(("", ""), |(namespace, name)| (namespace, name));
    let home = if given.is_empty() { DEFAULT_NAMESPACE } else { given };
    let is_meant = |lease: &&Value| lease::is_meant(lease, name);
    let listed = facts.list(LEASES, home);
    let mut is_unread = listed == Err(Missing::Forbidden);
    let at_home: Vec<&Value> = match is_unread {
        true => {
            facts.get(LEASES, home, if name.is_empty() { DEFAULT_NAME } else { name }).into_iter().collect()
        }
        false => listed.unwrap_or_default().iter().filter(is_meant).collect(),
    };
    let mut leases: Vec<&Value> = at_home.iter().copied().filter(is_active).collect();
    if leases.is_empty() && given.is_empty() && listed.is_ok() {
        let all = facts.select(LEASES, "", "", "metadata.namespace!=kube-node-lease");
        is_unread = all == Err(Missing::Forbidden);
        leases.extend(all.unwrap_or_default().iter().filter(is_meant).filter(is_active));
    }
    let is_stopped = leases.is_empty();
    leases.extend(at_home.iter().filter(|_| is_stopped));
    let mut all = Vec::new();
    for lease in leases {
        let saved: Vec<HeldWithData> =
            serde_json::from_str(lease.annotation(HeldCascade::ANNOTATION)).unwrap_or_default();
        let source = format!("the Lease {}/{}", lease.namespace(), lease.name());
        let mut flags = Vec::from_iter((!given.is_empty()).then(|| format!("--daemon-namespace={given}")));
        flags.extend((lease.name() != DEFAULT_NAME).then(|| format!("--daemon-lease={}", lease.name())));
        let hold = |HeldWithData { cascade, data, .. }| Hold {
            cascade,
            data,
            source: source.clone(),
            is_stopped,
            flags: flags.clone(),
        };
        all.extend(saved.into_iter().map(hold));
    }
    Holds { is_partial: is_unread || HeldCascade::SAVED_MAX <= all.len(), all }
}

/// The hold that an event about `owner` reports. Its size is not known.
fn in_events(facts: &Facts, owner: &ObjectId, reference: &OwnerReference) -> Option<Hold> {
    let is_hold = |it: &&Value| it["reason"] == "CascadeHeld" && it.text("involvedObject.uid") == owner.uid;
    events::about(facts, owner).into_iter().find(is_hold)?;
    let cause = CascadeCause::Owner(reference.coordinate_in(&owner.namespace));
    let key = format!("{}/{}", owner.namespace, owner.uid);
    let cascade = HeldCascade::new(cause, key, owner.namespace.clone(), CascadeSize::default());
    Some(Hold { cascade, data: Vec::new(), source: EVENT.into(), is_stopped: false, flags: Vec::new() })
}

/// A confirmation deletes all objects of a hold, not only the one that the user asks about.
fn priced(hold: &Hold) -> Finding {
    let CascadeCause::Owner(owner) = &hold.cascade.cause else { return with_counted_data(hold) };
    let (mut finding, uid) = (finding(hold), owner.uid.to_string());
    let owner = ObjectId::new(&owner.api_version, &owner.kind, &owner.namespace, &owner.name, &uid);
    finding.deletes("if you confirm it", vec![owner]);
    finding
}

/// Where the objects of a hold are not listed, gc-daemon's count says what is at stake. `held confirm` names them.
fn with_counted_data(hold: &Hold) -> Finding {
    let mut finding = finding(hold);
    let claims = hold.cascade.size.by_resource.get("persistentvolumeclaims").filter(|_| hold.data.is_empty());
    let claims =
        claims.map(|count| format!("deleting {count} persistentvolumeclaims can destroy their data"));
    for text in hold.data.iter().map(ToString::to_string).chain(claims) {
        finding.row(Label::Destroys, format!("if you confirm it: {text}"));
    }
    finding
}

fn finding(Hold { cascade, source, is_stopped, flags, .. }: &Hold) -> Finding {
    let dependents = if cascade.cause == CascadeCause::Restored { "" } else { "dependents of " };
    let place = if cascade.namespace.is_empty() { "" } else { " in " };
    let title = format!("Held by gc-daemon: the {dependents}{}{place}{}", cascade.title(), cascade.namespace);
    let mut finding = Finding::new("Held", title, Vec::new());
    let objects = match cascade.size.objects {
        0 => "them".to_owned(),
        1 => "1 object".to_owned(),
        count @ ..=CASCADE_LIMIT_MAX => format!("{count} objects"),
        _ => format!("more than {CASCADE_LIMIT_MAX} objects"),
    };
    finding
        .row(Label::Reason, format!("--cascade-limit holds {objects} until somebody decides, says {source}"));
    if *is_stopped {
        let state = "gc-daemon does not run; the hold does not stop any other garbage collector";
        finding.row(Label::Controller, state);
    }
    if source == EVENT {
        let advice = "if the Lease is full, these commands need --daemon with the address of gc-daemon";
        finding.row(Label::Fix, advice);
    }
    let command =
        |words| flags.iter().fold(Command::new(words).word(&cascade.key), |command, flag| command.word(flag));
    let keep = command("gc held keep");
    finding.step(Label::Fix, "if the deletion is a mistake, keep the objects", keep);
    let confirm = command("gc held confirm");
    finding.step(Label::Fix, "if it is intended, confirm it", confirm);
    finding.fields.push(("key", cascade.key.clone()));
    finding.outlook = Outlook::Stuck;
    finding
}
