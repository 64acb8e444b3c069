//! `kubectl gc held confirm`: shows what a held deletion contains, and lets gc-daemon delete that many objects.

use std::collections::BTreeSet;

use gc_core::cascades::{CASCADE_LIMIT_MAX, DataAtStake, HeldCascade};
use gc_edit::held::{Confirmation as Part, Listing};
use gc_graph::Uid;
use serde_json::{Value, json};

use super::cascade;
use super::data::{self, Data};
use super::holds::Holds;
use super::lease::Lease;
use super::send::{self, RequestState};
use super::text::{self, counted, rows_by_resource, say, subject};
use crate::args::Confirmation;
use crate::cluster::ClusterView;
use crate::diagnosis;
use crate::driver::{Change, Driver, Rehearsal, Sender};
use crate::output::failure::Failure;
use crate::output::json;
use crate::output::report::Report;
use crate::output::style::Style;
use crate::output::text::digest;
use crate::unread::{self, Hidden};

pub(super) struct Plan<'a> {
    holds: &'a mut Holds,
    lease: Lease,
    parts: Vec<Part>,
    data: Data,
    /// What could not be read for the plan.
    failures: BTreeSet<String>,
    /// Whether a person sees the plan and answers.
    is_asked: bool,
}

impl<'a> Plan<'a> {
    pub(super) fn new(
        cluster: &mut ClusterView,
        holds: &'a mut Holds,
        selected: &[HeldCascade],
        is_asked: bool,
    ) -> Result<Plan<'a>, Failure> {
        let restart = "restart gc-daemon with a --cascade-limit that allows the deletion, or without one";
        let Some(lease) = holds.lease.clone() else {
            return Err(
                Failure::refused("gc-daemon has no Lease that could take a confirmation").hint(restart)
            );
        };
        if let Some(hold) = selected.iter().find(|it| it.release().is_none()) {
            return Err(Failure::refused(format!(
                "{} name an owner whose UID no object can have",
                subject(hold)
            ))
            .hint(format!("delete them with kubectl, or {restart}")));
        }
        if !lease.has_leader(cluster) {
            return Err(Failure::refused(format!("no gc-daemon holds {}", lease.name()))
                .hint("start gc-daemon first"));
        }
        let mut parts = read_parts(cluster, holds, selected)?;
        let protected = protected(cluster, &Vec::from_iter(parts.iter().flat_map(|it| &it.objects).cloned()));
        parts.iter_mut().for_each(|part| part.protect(cluster.inventory.graph(), &protected));
        let data = Data::assess(cluster, parts.iter().flat_map(Part::deleted).collect());
        Ok(Plan {
            holds,
            lease,
            parts,
            data,
            failures: cluster.gaps.failures().into_keys().collect(),
            is_asked,
        })
    }

    pub(super) fn run(
        mut self,
        cluster: &mut ClusterView,
        confirmation: &Confirmation,
        driver: Driver<'_>,
        out: &mut Report<'_>,
    ) -> Result<bool, Failure> {
        let result = self.to_json(cluster, out.style);
        driver.run(&mut self, confirmation, cluster, out)?;
        text::add_result(out, result);
        Ok(false)
    }

    /// gc-daemon deletes the held objects whether or not the user may list them.
    fn hidden(&self, cluster: &ClusterView, parts: &[Part]) -> Hidden {
        let mut doomed: Vec<Uid> = parts.iter().flat_map(Part::deleted).collect();
        doomed.extend_from_slice(&self.data.others);
        Hidden::around(cluster, &doomed, &cluster.gaps.forbidden(), self.is_asked)
    }

    /// Lists the objects again. Fails if there is one that the plan does not have, or if there could be one.
    fn read_again(
        &self,
        cluster: &mut ClusterView,
        selected: &[HeldCascade],
        style: &Style,
    ) -> Result<Vec<Part>, Failure> {
        cluster.forget();
        let parts = read_parts(cluster, self.holds, selected)?;
        self.hidden(cluster, &parts).check(style)?;
        let has_failed = cluster.gaps.failures().keys().any(|it| !self.failures.contains(it));
        for now in &parts {
            let shown = self.parts.iter().find(|it| it.hold.key == now.hold.key);
            let new = shown.map_or_else(|| now.objects.clone(), |shown| shown.unapproved(now));
            let reason = match (new.is_empty(), has_failed) {
                (true, false) => continue,
                (true, true) => "they could not be listed again".to_owned(),
                (false, _) => format!(
                    "the plan did not delete {}",
                    style.list(&cluster.all_names(&new, &now.hold.namespace))
                ),
            };
            let subject = subject(&now.hold);
            return Err(Failure::refused(format!("{subject} are still held, because {reason}"))
                .hint("run the command again"));
        }
        Ok(parts)
    }

    fn to_json(&self, cluster: &ClusterView, style: &Style) -> Value {
        let objects: Vec<Uid> = self.parts.iter().flat_map(Part::deleted).collect();
        let staying: Vec<Uid> = self.parts.iter().flat_map(Part::staying).cloned().collect();
        let holds: Value =
            self.parts.iter().map(|it| json!({"key": it.hold.key, "count": it.count()})).collect();
        let mut result = json!({
            "held": holds,
            "objects": json::objects(&cluster.inventory, &objects),
            "staying": json::objects(&cluster.inventory, &staying),
            "digest": self.digest(),
        });
        self.data.add_json(cluster, style, &mut result);
        result
    }
}

impl Change for Plan<'_> {
    const DONE: &'static str = "changed";
    type Result = ();

    fn show(&self, cluster: &ClusterView, out: &mut Report<'_>) -> Result<(), Failure> {
        self.data.show(cluster, out);
        for part in &self.parts {
            let title = format!("Delete {}: {}", subject(&part.hold), counted_objects(part.deleted_count()));
            text::write_plan(&title, &rows(cluster, part, self.holds.data(&part.hold), out.style), out);
        }
        if !self.hidden(cluster, &self.parts).accepted.is_empty() {
            out.paragraph("Dependents that you may not list go too, and are not shown.");
        }
        Ok(())
    }

    /// An unrelated API that is down must not keep a hold for ever.
    fn check(&mut self, cluster: &mut ClusterView, out: &mut Report<'_>) -> Result<(), Failure> {
        unread::check_failures(cluster, &unread::outages(cluster), out.style)?;
        self.hidden(cluster, &self.parts).check(out.style)
    }

    fn digest(&self) -> String {
        let mut parts: Vec<String> = self
            .parts
            .iter()
            .map(|it| json!([it.hold.key, it.count(), it.objects, it.staying()]).to_string())
            .collect();
        parts.sort_unstable();
        digest(&format!("confirm {}{}", parts.concat(), json!(self.data.objects())))
    }

    fn question(&self) -> Option<String> {
        let is_bounded = self.parts.iter().all(|it| it.count() <= CASCADE_LIMIT_MAX);
        let count = self.parts.iter().map(Part::deleted_count).sum();
        Some(format!("delete {}", if is_bounded { text::objects(count) } else { counted_objects(count) }))
    }

    fn rehearse(
        &mut self,
        _: &mut ClusterView,
        sender: &Sender,
        rehearsal: Rehearsal,
        _: &mut Report<'_>,
    ) -> Result<(), Failure> {
        let requests: Vec<String> = self.parts.iter().map(|it| it.hold.confirm_request(it.count())).collect();
        match rehearsal {
            Rehearsal::All => send::check_requests(sender, &self.lease, &requests),
            Rehearsal::Critical => Ok(()),
        }
    }

    /// Confirms the number of objects in a new list. If gc-daemon counts more, its count is confirmed only if the plan
    /// showed that many. Confirming a stale, higher count could delete an object that was not shown.
    fn apply(
        &mut self,
        cluster: &mut ClusterView,
        sender: &Sender,
        out: &mut Report<'_>,
    ) -> Result<(), Failure> {
        let program = out.style.program();
        self.holds.read_again(cluster)?;
        if let Some(part) = self.parts.iter().find(|it| self.holds.get(&it.hold.key).is_none()) {
            let subject = subject(&part.hold);
            return Err(Failure::refused(format!("{subject} are no longer held, so nothing was confirmed")));
        }
        let mut open: Vec<&Part> = self.parts.iter().collect();
        for is_recounted in [false, true] {
            let selected: Vec<HeldCascade> =
                open.iter().filter_map(|it| self.holds.get(&it.hold.key)).cloned().collect();
            if selected.is_empty() {
                break;
            }
            let request = |now: &Part| {
                now.hold.confirm_request(if is_recounted { now.hold.size.objects } else { now.objects.len() })
            };
            let requests: Vec<String> =
                self.read_again(cluster, &selected, out.style)?.iter().map(request).collect();
            if send::request(cluster, sender, &self.lease, &selected, &requests)? == RequestState::Withdrawn {
                return Err(Failure::new("gc-daemon has not answered, so the confirmation was withdrawn")
                    .hint(format!(
                        "check that it is ready, and not older than {program}. Its log has a kubectl \
                     command that works with every version"
                    )));
            }
            self.holds.read_again(cluster)?;
            for part in std::mem::take(&mut open) {
                match self.holds.get(&part.hold.key) {
                    None => say(out, &format!("Confirmed: gc-daemon deletes {}.", subject(&part.hold))),
                    Some(now) if !is_recounted && now.size.objects <= part.count() => open.push(part),
                    Some(now) => out.fail(
                        Failure::refused(format!(
                            "{} are still held, because gc-daemon counts {} now",
                            subject(now),
                            counted_objects(now.size.objects)
                        ))
                        .hint("run the command again"),
                    ),
                }
            }
        }
        Ok(())
    }
}

fn rows(cluster: &ClusterView, part: &Part, counted_data: &[DataAtStake], style: &Style) -> Vec<Vec<String>> {
    let mut rows = rows_by_resource(cluster, "Deleted", &part.deleted(), &part.hold.namespace, style);
    let mut add = |label: &str, text: String| rows.push(vec![label.to_owned(), text]);
    if CASCADE_LIMIT_MAX < part.count() {
        add(
            "No bound",
            "gc-daemon does not count this far, so it also deletes objects that are added".into(),
        );
    } else if let unlisted @ 1.. = part.count() - part.objects.len() {
        let unlisted = text::objects(unlisted);
        add(
            "Not listed",
            format!("{unlisted} that gc-daemon has counted: kept or deleted since, or hidden from you"),
        );
    }
    if part.objects.len() < part.count() {
        for entry in data::unlisted(cluster, &part.objects, counted_data) {
            add("Data", format!("{entry}, says gc-daemon"));
        }
    }
    for (label, objects, until) in [
        ("Still held", &part.held_otherwise, "another hold is confirmed too"),
        ("Protected", &part.protected, "the label of the protection policy is removed"),
    ] {
        if !objects.is_empty() {
            add(
                label,
                format!(
                    "{}: deleted once {until}",
                    style.list(&cluster.all_names(objects, &part.hold.namespace))
                ),
            );
        }
    }
    if let Some(kind) = &part.removed_kind {
        add(
            "Risk",
            format!(
                "if gc-daemon restarts meanwhile, the rest goes only when the kind {kind} is served again"
            ),
        );
    }
    rows
}

/// Fails if a confirmation would end the hold now, and delete the objects at some later time.
fn check_provable(part: &Part) -> Result<(), Failure> {
    match part.unprovable_kind() {
        None => Ok(()),
        Some(kind) => Err(Failure::refused(format!(
            "{} stay held: the kind {kind} is not served, and after a restart or takeover \
                 gc-daemon may be unable to prove that the owners are gone",
            subject(&part.hold)
        ))
        .hint("create the definition again and then confirm, or delete the objects with kubectl")),
    }
}

/// Lists the objects of the `selected` holds.
fn read_parts(
    cluster: &mut ClusterView,
    holds: &Holds,
    selected: &[HeldCascade],
) -> Result<Vec<Part>, Failure> {
    cascade::read(cluster, selected);
    let parts = Part::of_all(&Listing::new(&cluster.inventory, &cluster.discovery, &holds.held), selected);
    parts.iter().try_for_each(check_provable)?;
    Ok(parts)
}

/// Those of `objects` that the policy protects. If that cannot be found out, the plan has to call them deleted.
fn protected(cluster: &mut ClusterView, objects: &[Uid]) -> Vec<Uid> {
    let nodes = objects.iter().filter_map(|uid| cluster.inventory.graph().get(uid));
    let (objects, facts) =
        (Vec::from_iter(nodes.map(diagnosis::object_id)), &mut diagnosis::new_facts(cluster));
    diagnosis::gather(cluster, facts, |facts| gc_why::protected_objects(facts, &objects))
}

fn counted_objects(count: usize) -> String {
    if count == 1 { text::objects(1) } else { format!("{} objects", counted(count)) }
}
