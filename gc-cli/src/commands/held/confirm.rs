//! `kubectl gc held confirm`: shows what a held deletion contains, and lets gc-daemon delete that many objects.

use std::collections::BTreeSet;

use gc_core::{CASCADE_LIMIT_MAX, CascadeCause, DataAtStake, HeldCascade};
use gc_graph::Uid;
use serde_json::{Value, json};

use super::cascade::{Listing, is_removed};
use super::data::{self, Data};
use super::holds::Holds;
use super::lease::Lease;
use super::send::{self, RequestState};
use super::text::{self, counted, rows_by_resource, say, subject};
use crate::cluster::Cluster;
use crate::commands::shared::diagnosis;
use crate::output::failure::Failure;
use crate::output::json;
use crate::output::report::Report;
use crate::output::text::digest;

pub(super) struct Plan {
    lease: Lease,
    parts: Vec<Part>,
    data: Data,
    /// What could not be read for the plan.
    failures: BTreeSet<String>,
}

/// The plan for one held deletion.
struct Part {
    hold: HeldCascade,
    /// The objects that the user's lists have shown.
    objects: Vec<Uid>,
    /// Those of `objects` that stay because of a hold that is not confirmed.
    held_otherwise: Vec<Uid>,
    /// Those of `objects` that stay because of the protection policy.
    protected: Vec<Uid>,
    /// A kind of their owners that is not served.
    removed_kind: Option<String>,
    /// The data that gc-daemon has found.
    counted_data: Vec<DataAtStake>,
}

impl Part {
    /// `others` are the holds that are not confirmed.
    fn new(cluster: &Cluster, listing: &Listing, hold: &HeldCascade, others: &[&HeldCascade]) -> Part {
        let graph = cluster.inventory.graph();
        let mut objects = listing.objects(cluster, hold);
        objects.retain(|uid| graph.get(uid).is_some_and(|it| !it.is_being_deleted()));
        let (mut held_otherwise, mut removed_kind) = (Vec::new(), None);
        for node in objects.iter().filter_map(|uid| graph.get(uid)) {
            for owner in node.owner_references() {
                let is_removed = is_removed(cluster, &owner);
                // Only gc-daemon knows which owners the other causes include.
                let holds = |it: &&HeldCascade| {
                    it.covers(&owner, node.namespace())
                        && match it.cause {
                            CascadeCause::Owner(_) => true,
                            CascadeCause::Kind(_) => is_removed,
                            CascadeCause::Restored => false,
                        }
                };
                held_otherwise.extend(others.iter().any(holds).then(|| node.uid()));
                removed_kind = removed_kind.or(is_removed.then_some(owner.kind));
            }
        }
        let held_otherwise = with_dependents(cluster, &objects, &held_otherwise);
        Part {
            hold: hold.clone(),
            objects,
            held_otherwise,
            protected: Vec::new(),
            removed_kind,
            counted_data: Vec::new(),
        }
    }

    /// Fails if a confirmation would end the hold now, and delete the objects at some later time.
    fn check_provable(&self) -> Result<(), Failure> {
        match self.removed_kind.as_ref().filter(|_| self.hold.is_inherited) {
            None => Ok(()),
            Some(kind) => Err(Failure::Refused(format!(
                "{} stay held: the kind {kind} is not served, and after a restart or takeover gc-daemon may be unable \
                 to prove that the owners are gone; create the definition again and then confirm, or delete the \
                 objects with kubectl",
                subject(&self.hold)
            ))),
        }
    }

    fn staying(&self) -> BTreeSet<&Uid> {
        self.held_otherwise.iter().chain(&self.protected).collect()
    }

    fn deleted(&self) -> Vec<Uid> {
        let staying = self.staying();
        self.objects.iter().filter(|it| !staying.contains(it)).cloned().collect()
    }

    /// The number of objects that the user is asked about.
    fn deleted_count(&self) -> usize {
        let count = self.count();
        if count <= CASCADE_LIMIT_MAX { count - self.staying().len() } else { count }
    }

    /// The highest number that may be confirmed. gc-daemon's count includes objects that the user may not list, but can
    /// be a minute old.
    fn count(&self) -> usize {
        self.objects.len().max(self.hold.size.objects)
    }

    fn rows(&self, cluster: &Cluster) -> Vec<Vec<String>> {
        let mut rows = rows_by_resource(cluster, "Deleted", &self.deleted(), &self.hold.namespace);
        let mut add = |label: &str, text: String| rows.push(vec![label.to_owned(), text]);
        if CASCADE_LIMIT_MAX < self.count() {
            add(
                "No bound",
                "gc-daemon does not count this far, so it also deletes objects that are added".into(),
            );
        } else if let unlisted @ 1.. = self.count() - self.objects.len() {
            let unlisted = text::objects(unlisted);
            add(
                "Not listed",
                format!("{unlisted} that gc-daemon has counted: kept or deleted since, or hidden from you"),
            );
        }
        if self.objects.len() < self.count() {
            for entry in data::unlisted(cluster, &self.objects, &self.counted_data) {
                add("Data", format!("{entry}, says gc-daemon"));
            }
        }
        for (label, objects, until) in [
            ("Still held", &self.held_otherwise, "another hold is confirmed too"),
            ("Protected", &self.protected, "the label of the protection policy is removed"),
        ] {
            if !objects.is_empty() {
                add(label, format!("{}: deleted once {until}", cluster.names(objects, &self.hold.namespace)));
            }
        }
        if let Some(kind) = &self.removed_kind {
            add(
                "Risk",
                format!(
                    "if gc-daemon restarts meanwhile, the rest goes only when the kind {kind} is served again"
                ),
            );
        }
        rows
    }
}

impl Plan {
    pub(super) fn new(
        cluster: &mut Cluster,
        holds: &Holds,
        selected: &[HeldCascade],
    ) -> Result<Plan, Failure> {
        let restart = "restart gc-daemon with a --cascade-limit that allows the deletion, or without one";
        let Some(lease) = holds.lease.clone() else {
            return Err(Failure::Refused(format!(
                "gc-daemon has no Lease that could take a confirmation; {restart}"
            )));
        };
        if let Some(hold) = selected.iter().find(|it| it.release().is_none()) {
            return Err(Failure::Refused(format!(
                "{} name an owner whose UID no object can have; delete them with kubectl, or {restart}",
                subject(hold)
            )));
        }
        if !lease.has_leader(cluster) {
            return Err(Failure::Refused(format!(
                "no gc-daemon holds {}; start gc-daemon first",
                lease.name()
            )));
        }
        let mut parts = read_parts(cluster, holds, selected)?;
        let protected = protected(cluster, &Vec::from_iter(parts.iter().flat_map(|it| &it.objects).cloned()));
        for part in &mut parts {
            part.protected = with_dependents(cluster, &part.objects, &protected);
            part.counted_data = holds.data(&part.hold).to_vec();
        }
        let data = Data::assess(cluster, parts.iter().flat_map(Part::deleted).collect());
        Ok(Plan { lease, parts, data, failures: cluster.failures().into_keys().collect() })
    }

    pub(super) fn show(&self, cluster: &Cluster, out: &mut Report<'_>) -> Result<(), Failure> {
        self.data.show(cluster, out)?;
        self.parts.iter().try_for_each(|part| {
            let title = format!("Delete {}: {}", subject(&part.hold), counted_objects(part.deleted_count()));
            text::write_plan(&title, &part.rows(cluster), out)
        })
    }

    pub(super) fn question(&self) -> String {
        let is_bounded = self.parts.iter().all(|it| it.count() <= CASCADE_LIMIT_MAX);
        let count = self.parts.iter().map(Part::deleted_count).sum();
        format!("delete {}", if is_bounded { text::objects(count) } else { counted_objects(count) })
    }

    pub(super) fn digest(&self) -> String {
        let mut parts: Vec<String> = self
            .parts
            .iter()
            .map(|it| json!([it.hold.key, it.count(), it.objects, it.staying()]).to_string())
            .collect();
        parts.sort_unstable();
        digest(&format!("confirm {}{}", parts.concat(), json!(self.data.objects())))
    }

    /// Asks the API server whether it would accept the confirmation.
    pub(super) fn check(&self, cluster: &Cluster) -> Result<(), Failure> {
        send::check_requests(cluster, &self.lease, &self.requests())
    }

    fn requests(&self) -> Vec<String> {
        self.parts.iter().map(|it| it.hold.confirm_request(it.count())).collect()
    }

    /// Confirms the number of objects in a new list. If gc-daemon counts more, its count is confirmed only if the plan
    /// showed that many. Confirming a stale, higher count could delete an object that was not shown.
    pub(super) fn apply(
        &self,
        cluster: &mut Cluster,
        program: &str,
        holds: &mut Holds,
        out: &mut Report<'_>,
    ) -> Result<(), Failure> {
        holds.read_again(cluster)?;
        if let Some(part) = self.parts.iter().find(|it| holds.get(&it.hold.key).is_none()) {
            let subject = subject(&part.hold);
            return Err(Failure::Refused(format!("{subject} are no longer held, so nothing was confirmed")));
        }
        let mut open: Vec<&Part> = self.parts.iter().collect();
        for is_recounted in [false, true] {
            let selected: Vec<HeldCascade> =
                open.iter().filter_map(|it| holds.get(&it.hold.key)).cloned().collect();
            if selected.is_empty() {
                break;
            }
            let request = |now: &Part| {
                now.hold.confirm_request(if is_recounted { now.hold.size.objects } else { now.objects.len() })
            };
            let requests: Vec<String> =
                self.read_again(cluster, holds, &selected)?.iter().map(request).collect();
            if send::request(cluster, &self.lease, &selected, &requests)? == RequestState::Withdrawn {
                return Err(Failure::Other(format!(
                    "gc-daemon has not answered, so the confirmation was withdrawn; check that it is ready, and not \
                     older than {program}. Its log has a kubectl command that works with every version"
                )));
            }
            holds.read_again(cluster)?;
            for part in std::mem::take(&mut open) {
                match holds.get(&part.hold.key) {
                    None => say(out, &format!("Confirmed: gc-daemon deletes {}.", subject(&part.hold))),
                    Some(now) if !is_recounted && now.size.objects <= part.count() => open.push(part),
                    Some(now) => out.fail(Failure::Refused(format!(
                        "{} are still held, because gc-daemon counts {} now; run the command again",
                        subject(now),
                        counted_objects(now.size.objects)
                    ))),
                }
            }
        }
        Ok(())
    }

    /// Lists the objects again. Fails if there is one that the plan does not have, or if there could be one.
    fn read_again(
        &self,
        cluster: &mut Cluster,
        holds: &Holds,
        selected: &[HeldCascade],
    ) -> Result<Vec<Part>, Failure> {
        cluster.forget();
        let parts = read_parts(cluster, holds, selected)?;
        let has_failed = cluster.failures().keys().any(|it| !self.failures.contains(it));
        for now in &parts {
            let shown = self.parts.iter().filter(|it| it.hold.key == now.hold.key);
            let objects: BTreeSet<&Uid> = shown.clone().flat_map(|it| &it.objects).collect();
            let held: BTreeSet<&Uid> = shown.flat_map(|it| &it.held_otherwise).collect();
            let is_new = |uid: &&Uid| {
                !objects.contains(uid)
                    || (held.contains(uid) && now.held_otherwise.binary_search(uid).is_err())
            };
            let new: Vec<Uid> = now.objects.iter().filter(is_new).cloned().collect();
            let reason = match (new.is_empty(), has_failed) {
                (true, false) => continue,
                (true, true) => "they could not be listed again".to_owned(),
                (false, _) => format!("the plan did not delete {}", cluster.names(&new, &now.hold.namespace)),
            };
            let subject = subject(&now.hold);
            return Err(Failure::Refused(format!(
                "{subject} are still held, because {reason}; run the command again"
            )));
        }
        Ok(parts)
    }

    pub(super) fn to_json(&self, cluster: &Cluster) -> Value {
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
        self.data.add_json(cluster, &mut result);
        result
    }
}

/// Lists the objects of the `selected` holds.
fn read_parts(cluster: &mut Cluster, holds: &Holds, selected: &[HeldCascade]) -> Result<Vec<Part>, Failure> {
    let listing = Listing::read(cluster, selected, &holds.held);
    let others: Vec<&HeldCascade> =
        holds.held.iter().filter(|other| selected.iter().all(|it| it.key != other.key)).collect();
    let parts: Vec<Part> = selected.iter().map(|hold| Part::new(cluster, &listing, hold, &others)).collect();
    parts.iter().try_for_each(Part::check_provable)?;
    Ok(parts)
}

/// Those of `objects` that the policy protects. If that cannot be found out, the plan has to call them deleted.
fn protected(cluster: &mut Cluster, objects: &[Uid]) -> Vec<Uid> {
    let nodes = objects.iter().filter_map(|uid| cluster.inventory.graph().get(uid));
    let (objects, facts) =
        (Vec::from_iter(nodes.map(diagnosis::object_id)), &mut diagnosis::new_facts(cluster));
    diagnosis::gather(cluster, facts, |facts| gc_why::protected_objects(facts, &objects))
}

/// Those of `objects` that are among `owners`, or would be deleted only with them.
fn with_dependents(cluster: &Cluster, objects: &[Uid], owners: &[Uid]) -> Vec<Uid> {
    let mut all: BTreeSet<Uid> = owners.iter().cloned().collect();
    cluster.inventory.graph().cascade_of_owners(owners, usize::MAX, |node| _ = all.insert(node.uid()));
    objects.iter().filter(|it| all.contains(it)).cloned().collect()
}

fn counted_objects(count: usize) -> String {
    if count == 1 { text::objects(1) } else { format!("{} objects", counted(count)) }
}
