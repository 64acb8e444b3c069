//! Reads the syncs that deploy the restored objects, and says how to pause and resume them. The plugin does neither.

use std::collections::BTreeSet;

use gc_api::{ObjectExt, Reference};
use gc_client::{Error, ListQuery};
use gc_deployers::sync::{Pausing, Switch, authors_of, deployers_of, pausing};
use gc_deployers::wanted::is_in_doubt;
use gc_print::Command;
use gc_restore::Key;
use serde_json::Value;

use crate::cluster::{Cluster, map_in_parallel};
use crate::output::finding::{Finding, Topic};
use crate::output::report::Report;
use crate::output::style::Style;

/// The syncs as they are now.
pub(crate) struct Syncs {
    /// The whole syncs. If a mark fits several, all of them are here, because any of them may prune.
    objects: Vec<Value>,
    switches: Vec<Switch>,
    /// The syncs and programs for which no command is known.
    others: BTreeSet<String>,
    /// See [`Pausing::unpausable`].
    unpausable: BTreeSet<Reference>,
}

impl Syncs {
    /// `named` are the syncs in the marks of the saved objects. Those of the live `applications` count too.
    pub(crate) fn read(
        cluster: &Cluster,
        named: &BTreeSet<Reference>,
        applications: &BTreeSet<&Key>,
    ) -> Syncs {
        let found =
            map_in_parallel(applications.iter().collect(), |key| find(cluster, &key.reference()).ok());
        let live = Vec::from_iter(found.into_iter().flatten().flatten());
        let mut open = Vec::from_iter(named.iter().cloned().chain(live.iter().flat_map(deployers_of)));
        let mut seen = BTreeSet::new();
        let mut syncs = Vec::new();
        let mut others = BTreeSet::new();
        let mut ambiguous = Vec::new();
        while let Some(wanted) = open.pop() {
            if !seen.insert(wanted.clone()) {
                continue;
            }
            match find(cluster, &wanted) {
                Ok(found) if found.len() <= 1 => {
                    open.extend(found.iter().flat_map(deployers_of));
                    syncs.extend(found);
                    continue;
                }
                Ok(several) => ambiguous.extend(several),
                Err(_) => {}
            }
            others.insert(format!("the {} {}", wanted.kind, wanted.name));
        }
        if syncs.is_empty() && others.is_empty() {
            others = live.iter().flat_map(authors_of).map(|name| format!("the manager {name}")).collect();
        }
        let definition =
            syncs.iter().any(|sync| sync.kind() == "Application").then(|| read_definition(cluster));
        let Pausing { switches, unpausable, .. } = pausing(&syncs, definition.flatten().as_ref());
        // These get no command that pauses them, because they may belong to another application.
        syncs.extend(with_parents(cluster, ambiguous));
        Syncs { objects: syncs, switches, others, unpausable }
    }

    /// Lets each Application count as paused whose self-heal has been off since `time_s` or longer.
    pub(crate) fn include_stalled(&mut self, time_s: i64) {
        for switch in self.switches.iter_mut().filter(|switch| switch.pause.is_some()) {
            if let Some(restart) = switch.restart(time_s) {
                *switch = restart;
            }
        }
    }

    /// Those of these whole objects, and of the syncs themselves, that are not known to be wanted. A sync that could not
    /// be read wants nothing.
    pub(crate) fn in_doubt(&self, objects: &[Value]) -> BTreeSet<Reference> {
        let all = objects.iter().chain(&self.objects);
        all.filter(|object| is_in_doubt(object, &self.objects)).map(Value::reference).collect()
    }

    /// Whether one has the pause of a printed command.
    pub(crate) fn is_paused(&self) -> bool {
        self.switches.iter().any(|switch| switch.pause.is_none())
    }

    /// The step that comes before all others. `None` if no sync is seen to be active.
    fn pause(&self, start: &str, style: &Style) -> Option<Finding> {
        let active = Vec::from_iter(self.switches.iter().filter_map(|it| Some((it, it.pause.as_ref()?))));
        let mut sentences = Vec::new();
        if !self.others.is_empty() {
            sentences.push(format!(
                "The application was deployed by {}. If that acts by itself, pause it first.",
                style.list(&self.others)
            ));
        }
        if !self.unpausable.is_empty() {
            sentences.push(format!(
                "{} would take a pause of the sync back, and no patch is known that prevents this. Turn the automatic \
                 sync off there before any other step, and on again at the end.",
                style.list(&Vec::from_iter(self.unpausable.iter().map(|parent| parent.shown(""))))
            ));
        }
        if !active.is_empty() {
            let has_set = active.iter().any(|(switch, _)| switch.sync.kind == "ApplicationSet");
            let reach = if has_set { ", with all Applications of its set" } else { "" };
            sentences.push(format!("{start} pause the sync from Git{reach}:"));
        }
        let commands = active.into_iter().map(|(switch, patch)| patch_command(switch, patch));
        (!sentences.is_empty()).then(|| Finding::new(Topic::Todo, sentences.join(" ")).with(commands))
    }

    /// The resume comes with the pause, because the command may never reach its end.
    pub(crate) fn advise_before_question(&self, out: &mut Report<'_>) {
        let pause = self.pause("Before you go on,", out.style);
        if let Some(pause) = pause.filter(|it| !it.commands.is_empty() || !self.unpausable.is_empty()) {
            out.empty_line();
            for step in [pause].iter().chain(&self.resume()) {
                out.show("", step);
            }
        }
    }

    /// Makes the pause the first of the last steps.
    pub(crate) fn advise_pausing(&self, out: &mut Report<'_>) {
        if let Some(pause) = self.pause("First", out.style) {
            out.conclude(pause);
        }
    }

    /// Leaves only the syncs that the user has paused with a printed command.
    pub(crate) fn keep_paused(&mut self) {
        self.switches.retain(|switch| switch.pause.is_none());
    }

    /// The last step. A parent resumes after its child.
    pub(crate) fn resume(&self) -> Option<Finding> {
        let commands = self.switches.iter().rev().map(|switch| patch_command(switch, &switch.resume));
        let mut text = "When the application is back, and Git has it, resume the sync".to_owned();
        if self.switches.iter().any(|switch| switch.restarts) {
            text +=
                ". The last sync of Argo CD has not succeeded, so this starts a whole one, with its hooks";
        }
        (!self.switches.is_empty()).then(|| Finding::new(Topic::Todo, text + ":").with(commands))
    }
}

/// These syncs, and those that may deploy them, at any depth.
fn with_parents(cluster: &Cluster, mut open: Vec<Value>) -> Vec<Value> {
    let mut seen = BTreeSet::new();
    let mut reached = Vec::new();
    while let Some(sync) = open.pop() {
        if !seen.insert(sync.reference()) {
            continue;
        }
        for parent in deployers_of(&sync) {
            open.extend(find(cluster, &parent).unwrap_or_default());
        }
        reached.push(sync);
    }
    reached
}

fn patch_command(switch: &Switch, patch: &Value) -> Command {
    let command = Command::kubectl("patch").object(&switch.sync).merge_patch(&patch.to_string());
    match switch.field_manager() {
        Some(manager) => command.flag("field-manager", manager),
        None => command,
    }
}

/// Without it, the pause is one that all versions of Argo CD understand.
fn read_definition(cluster: &Cluster) -> Option<Value> {
    let resource = cluster.built_in("apiextensions.k8s.io", "customresourcedefinitions")?;
    cluster.get(resource, "", "applications.argoproj.io").for_advice()
}

/// The objects of this name, in all namespaces if `wanted` has none. A failure is also recorded.
fn find(cluster: &Cluster, wanted: &Reference) -> Result<Vec<Value>, Error> {
    let Some(resource) = cluster.kinds.resolve_in_group(&wanted.group, &wanted.kind) else {
        return Ok(Vec::new());
    };
    let query = ListQuery { namespace: &wanted.namespace, name: &wanted.name, ..ListQuery::default() };
    cluster.list_whole(resource, query).needed().inspect_err(|error| cluster.gaps.add_unread(resource, error))
}
