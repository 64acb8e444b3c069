//! Decides whether a workload is the controller of a finalizer, only a candidate, or neither.
//!
//! Rights to everything, a shared word and a shared image prove nothing, alone or together.

use gc_api::json::Json;
use gc_api::{ObjectExt, ObjectId};
use serde_json::Value;

use super::clues::{Clues, is_telling};
use super::lease::holder;
use super::permissions::{Grant, Permissions};
use super::workloads::{containers, image_name, is_holder, program};
use crate::finding::{Candidate, Resemblance};
use crate::words::distinctive;

/// A workload that is shown to be the controller. Only this module can make one, and only one of these is judged, so
/// a guess has no state, no log and no steps.
#[derive(Clone, Copy)]
pub(super) struct Proven<'a> {
    workload: &'a Value,
    pub(super) rank: Rank,
}

impl<'a> Proven<'a> {
    pub(super) fn workload(self) -> &'a Value {
        self.workload
    }
}

/// The fields are compared in their order, and greater is better.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Rank {
    /// How many records name the workload: the table, the controller's Lease, the definition, the field manager.
    pub(super) records: usize,
    role: Option<Grant>,
    /// The providers of one family share their roles, and differ in one word of the API group.
    words: usize,
    has_lease: bool,
}

/// What the log of a candidate says since the deletion.
pub(super) struct Testimony {
    pub(super) names_object: bool,
    /// Whether RBAC has refused a request for the object's resource.
    pub(super) is_refused: bool,
}

/// Compares workloads with what is known about the controller.
pub(super) struct Examiner<'a> {
    pub(super) clues: &'a Clues<'a>,
    pub(super) leases: &'a [&'a Value],
    pub(super) permissions: Option<&'a Permissions<'a>>,
}

impl Examiner<'_> {
    pub(super) fn prove<'w>(&self, workload: &'w Value) -> Option<Proven<'w>> {
        let clues = self.clues;
        if self.is_excluded(workload) {
            return None;
        }
        let (role, words) = (self.own_role(workload), clues.shared_words(workload));
        let has_lease = holds(workload, &clues.related_leases);
        let records = [
            self.is_in_table(workload),
            holds(workload, &clues.own_leases),
            clues.installer == Some(workload.name()),
            self.is_manager(workload),
            // It has the sidecar, and the whole name of the storage driver.
            !clues.container.is_empty() && 0 < words && words == clues.words.len(),
        ];
        let records = records.into_iter().filter(|it| *it).count();
        let has_word =
            0 < words || distinctive(workload.name()).any(|it| it.eq_ignore_ascii_case(&clues.id.kind));
        let has_title = is_titled(workload.name());
        let is_made_for_it = match role {
            // All operators of one company have its domain, and many may update ConfigMaps or pods.
            _ if !clues.is_of_kind || self.permissions.is_none() => false,
            Some(Grant::Subresource) => has_lease || has_word || has_title,
            Some(_) => has_lease || (has_word && has_title),
            // The operator of another kind can have the same API group, and a Lease of the same domain.
            None => has_lease && self.permissions.is_some_and(|it| !it.writes_custom_resources(workload)),
        };
        let rank = Rank { records, role, words, has_lease };
        (0 < records || (is_made_for_it && self.is_unrefuted(workload))).then_some(Proven { workload, rank })
    }

    /// A candidate that says so itself. With a role for the resource, its log must name the object. Without any right to
    /// it, its log must report that. `read_log` is called only if it can decide.
    pub(super) fn prove_by_log<'w>(
        &self,
        workload: &'w Value,
        read_log: impl Fn() -> Testimony,
    ) -> Option<Proven<'w>> {
        let is_proven = match self.suspect(workload).filter(|_| self.is_unrefuted(workload))?.resemblance {
            Resemblance::Role => read_log().names_object,
            Resemblance::Name => self.clues.is_of_kind && is_titled(workload.name()) && read_log().is_refused,
            Resemblance::NameAndRights | Resemblance::Copy => false,
        };
        let rank = Rank { records: 0, role: None, words: 0, has_lease: false };
        is_proven.then_some(Proven { workload, rank })
    }

    /// `None` if nothing suggests that the workload is the controller.
    pub(super) fn suspect(&self, workload: &Value) -> Option<Candidate> {
        let clues = self.clues;
        let may_update = self.permissions.is_some_and(|it| it.anywhere(workload).is_some());
        if self.is_excluded(workload) || is_helper(workload) {
            return None;
        }
        let has_word = !clues.has_names() && 0 < clues.shared_words(workload);
        let has_name =
            clues.entry.is_some_and(|it| it.is_workload(workload.name())) || self.is_renamed(workload);
        let is_program = clues.container.is_empty()
            && clues.manager.as_deref().is_some_and(|it| is_called(workload, it) || starts(workload, it));
        let has_marked = !clues.is_of_kind
            && !clues.has_names()
            && is_titled(workload.name())
            && clues.key_prefixes.contains(workload.name());
        let resemblance = if self.own_role(workload).is_some() && (has_name || !clues.has_names()) {
            Resemblance::Role
        } else if may_update && (has_word || has_name || is_program || has_marked) {
            Resemblance::NameAndRights
        } else if (has_word && is_titled(workload.name())) || (is_program && !clues.has_names()) {
            Resemblance::Name
        } else {
            return None;
        };
        // This comes last, because it compares the workload with all bindings.
        (may_update || !self.serves_others(workload))
            .then(|| Candidate::new(resemblance, ObjectId::of(workload)))
    }

    fn is_excluded(&self, workload: &Value) -> bool {
        let sidecar = self.clues.container;
        let is_sidecar = |it: &Value| it.text("name").contains(sidecar) || image_name(it).contains(sidecar);
        is_operand(self.clues, workload)
            || !(sidecar.is_empty() || containers(workload).iter().any(is_sidecar))
            || self.clues.overruling_manager().is_some_and(|manager| !resembles(workload, manager))
    }

    /// False if the table or the field manager names another program, or if many products implement the API.
    fn is_unrefuted(&self, workload: &Value) -> bool {
        let clues = self.clues;
        let manager = clues.manager.as_deref().filter(|it| is_telling(it));
        !is_helper(workload)
            && clues.container.is_empty()
            && (self.is_renamed(workload) || !(clues.has_names() || clues.group.ends_with(".k8s.io")))
            && manager.is_none_or(|it| resembles(workload, it))
    }

    /// A role that was written for the resource, even if its binding is lost. For the finalizer of another program
    /// than the kind's, the roles must also name the finalizer's domain.
    fn own_role(&self, workload: &Value) -> Option<Grant> {
        let (clues, permissions) = (self.clues, self.permissions?);
        let grant = permissions.dedicated(workload);
        match clues.is_of_kind {
            true => grant.or_else(|| permissions.role_for(workload).map(|_| Grant::Group)),
            false => grant
                .filter(|_| {
                    clues.group != clues.id.group() && permissions.names_group(workload, &clues.group)
                })
                .map(|_| Grant::Group),
        }
    }

    fn serves_others(&self, workload: &Value) -> bool {
        self.permissions.is_some_and(|it| {
            it.serves_other_group(workload, &self.clues.group) && it.without_role(workload).is_empty()
        })
    }

    /// The table has names such as `*-node-agent`, which other products use too.
    fn is_in_table(&self, workload: &Value) -> bool {
        let Some(entry) = self.clues.entry.filter(|it| it.is_workload(workload.name())) else { return false };
        let has_role = self.permissions.is_some_and(|it| it.dedicated(workload).is_some());
        let is_product =
            0 < self.clues.shared_words(workload) || entry.workloads().any(|it| it == workload.name());
        has_role || (is_product && !self.serves_others(workload))
    }

    /// A renamed workload keeps the names of its container and image.
    fn is_renamed(&self, workload: &Value) -> bool {
        let mut names = containers(workload).iter().flat_map(|it| [it.text("name"), image_name(it)]);
        self.clues.entry.is_some_and(|entry| names.any(|it| entry.is_workload(it)))
    }

    /// Whether the workload is the controller's field manager. One program can run in several workloads, for different
    /// purposes, so the program counts only together with a role that names the resource.
    fn is_manager(&self, workload: &Value) -> bool {
        // The sidecars of all drivers are the same program.
        let Some(manager) =
            self.clues.manager.as_deref().filter(|it| self.clues.container.is_empty() && is_telling(it))
        else {
            return false;
        };
        let has_role = self.permissions.is_some_and(|it| it.dedicated(workload).is_some());
        // An API or a webhook adds finalizers that another workload removes.
        let has_other_name = self.clues.has_names()
            && self.clues.overruling_manager().is_none()
            && !self.is_in_table(workload)
            && !self.is_renamed(workload);
        if is_helper(workload) || has_other_name {
            return false;
        }
        let renews = |lease: &&Value| {
            holds(workload, &[lease]) && lease.managers().iter().any(|it| it["manager"] == manager)
        };
        let is_program = is_called(workload, manager)
            || starts(workload, manager)
            || (has_role && self.leases.iter().any(renews));
        let may_update = self.permissions.is_some_and(|it| it.anywhere(workload).is_some());
        // A Helm release puts its name in front, but `gitlab-runner` need not be the program `runner`.
        let has_name = workload.name().eq_ignore_ascii_case(manager)
            || (manager.contains('-') && is_called(workload, manager));
        (has_name && (may_update || !self.serves_others(workload))) || (is_program && has_role)
    }
}

/// A workload that the object owns is what the operator operates.
fn is_operand(clues: &Clues<'_>, workload: &Value) -> bool {
    workload.owners().iter().any(|it| it["uid"] == clues.id.uid.as_str())
}

fn holds(workload: &Value, leases: &[&Value]) -> bool {
    leases.iter().any(|it| is_holder(workload, holder(it)))
}

pub(super) fn is_titled(name: &str) -> bool {
    ["operator", "controller", "manager", "provider"].iter().any(|it| name.contains(it))
}

/// Words in the names of workloads that accompany a controller, and often share its service account.
const HELPERS: [&str; 14] = [
    "webhook",
    "webhooks",
    "cainjector",
    "admission",
    "server",
    "apiserver",
    "api",
    "ui",
    "dashboard",
    "exporter",
    "metrics",
    "console",
    "notifications",
    "rbac",
];

pub(super) fn is_helper(workload: &Value) -> bool {
    workload.name().split('-').any(|word| HELPERS.contains(&word))
}

/// What ties an object to one of several copies of its controller: the value of a label, such as a shard's key, in
/// the name of the workload, or else the same namespace.
pub(super) fn affinity(object: &Value, workload: &Value) -> (usize, bool) {
    let name = format!("-{}-", workload.name());
    let marks = object.labels().chain(object.annotations());
    let marks = marks.filter(|(key, _)| key.contains('/') && !key.contains("kubernetes.io/"));
    (
        marks.filter(|(_, it)| name.contains(&format!("-{}-", it.text("")))).count(),
        workload.namespace() == object.namespace(),
    )
}

/// Whether the name of the workload ends with that of a field manager.
fn is_called(workload: &Value, manager: &str) -> bool {
    format!("-{}", workload.name()).ends_with(&format!("-{}", manager.to_lowercase())) && is_telling(manager)
}

/// Whether a word of `name` is in the name of the workload, of an image or of a program.
fn resembles(workload: &Value, name: &str) -> bool {
    let programs = containers(workload).iter().flat_map(|it| [it.text("image"), program(it)]);
    let own: Vec<&str> = programs.chain([workload.name()]).collect();
    distinctive(name).any(|word| own.iter().any(|it| it.contains(&word)))
}

/// Whether a container of the workload starts a program of this name.
fn starts(workload: &Value, name: &str) -> bool {
    containers(workload).iter().any(|it| program(it) == name || image_name(it) == name) && is_telling(name)
}
