//! Describes the volumes before and after the deletion.

use std::collections::BTreeMap;

use gc_api::ObjectExt;
use gc_api::json::text;
use gc_fence::{KeepVolumes, Marks, Outcome, Pair, Reach, Storage};
use gc_graph::Uid;
use gc_volumes::{Reclaim, Volume};
use serde_json::{Value, json};

use crate::args::Format;
use crate::cluster::Cluster;
use crate::output::failure::Failure;
use crate::output::report::Report;
use crate::output::text::name;
use crate::volumes::{finish_command, replica_risk};

/// What becomes, or has become, of a volume. The names are in the JSON output.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum State {
    /// Its claim goes, as planned.
    Kept,
    /// Its claim has gone, although the plan did not have it.
    Caught,
    /// Its claim stays, and so does Retain.
    StillRetained,
    PolicyRestored,
    /// The command does not change it.
    Unchanged,
    /// The object is gone, because it was selected or terminating.
    Gone,
    /// Somebody else has removed it or its policy Retain, and its claim is gone.
    Lost,
}

impl State {
    pub(super) fn planned(rules: &KeepVolumes, Pair { volume, claim }: Pair<'_>) -> State {
        if rules.expects_loss(volume) || claim.is_some_and(|claim| claim.is_terminating()) {
            State::Kept
        } else if !Volume::new(volume).policy.destroys_data() {
            State::Unchanged
        } else if rules.reach.has_operator {
            State::StillRetained
        } else {
            State::PolicyRestored
        }
    }

    /// The state before any policy is put back.
    pub(super) fn of(outcome: Outcome) -> State {
        match outcome {
            Outcome::Kept => State::Kept,
            Outcome::Caught => State::Caught,
            Outcome::Standing => State::StillRetained,
        }
    }
}

#[derive(Clone)]
pub(super) struct Row {
    pub(super) state: State,
    /// The `claimRef` of the volume.
    claim: Value,
    /// The policy that the volume had before the plugin retained it, if it has.
    policy: Option<Reclaim>,
    uid: Uid,
    is_terminating: bool,
    /// Whether a rescue needs the disk, which may then be the original and not the one that is to go.
    is_rescued: bool,
}

impl Row {
    /// The name of a whole volume, and its row.
    pub(super) fn entry(volume: &Value, state: State) -> (String, Row) {
        let claim = Volume::new(volume)
            .claim
            .map(|it| json!({"namespace": it.namespace, "name": it.name, "uid": it.uid}));
        let claim = claim.unwrap_or_default();
        let policy = Volume::new(volume).earlier_policy();
        let uid = volume.graph_uid();
        let is_terminating = volume.is_terminating();
        let is_rescued = Marks::of(volume).has_rescue();
        (volume.name().into(), Row { state, claim, policy, uid, is_terminating, is_rescued })
    }

    /// Replaces the planned state with what can be seen of the volume `name` without the marks of this command.
    pub(super) fn observe(&mut self, name: &str, storage: &Storage, reach: &Reach) {
        let has_claim = storage.claims.iter().any(|claim| claim.uid() == self.claim["uid"]);
        self.state = match storage
            .volumes
            .iter()
            .find(|volume| volume.name() == name)
            .map(|it| Volume::new(it).policy)
        {
            None if self.is_terminating || reach.deleted.contains(&self.uid) => State::Gone,
            Some(Reclaim::Retain) if self.state == State::Kept => State::Kept,
            Some(Reclaim::Retain) if !has_claim => State::Caught,
            Some(_) if has_claim => State::Unchanged,
            _ => State::Lost,
        };
    }
}

/// The name of a whole claim or volume.
pub(super) fn name_of(object: &Value, shown_namespace: &str) -> String {
    object.reference().shown(shown_namespace)
}

/// People know their claims, not the names of volumes.
fn claims(cluster: &Cluster, rows: &BTreeMap<String, Row>, state: State) -> Vec<String> {
    let shown = |(volume, Row { claim, .. }): (&String, &Row)| match text(&claim["name"]) {
        "" => name("PersistentVolume", "v1", "", volume, ""),
        short => name("PersistentVolumeClaim", "v1", text(&claim["namespace"]), short, &cluster.namespace),
    };
    let mut names: Vec<String> = rows.iter().filter(|(_, row)| row.state == state).map(shown).collect();
    names.sort_unstable();
    names
}

pub(super) fn plan(cluster: &Cluster, reach: &Reach, rows: &BTreeMap<String, Row>, out: &mut Report<'_>) {
    out.paragraph("KEPT VOLUMES");
    let namespaces = out.style.list(&reach.namespaces);
    let sentence = match (reach.namespaces.len(), rows.len()) {
        (0, _) => "The deletion affects no namespace.".into(),
        (_, 0) => format!("No claim in {namespaces} has a volume to keep."),
        _ => format!("The volumes of all claims in {namespaces} are set to Retain first."),
    };
    out.lines("  ", &format!("{sentence} Claims elsewhere, and ephemeral volumes, are not covered."));
    for (state, heading) in [
        (State::Kept, "These go, and their disks stay:"),
        (State::StillRetained, "These stay retained afterwards, because an operator may still delete them:"),
        (State::PolicyRestored, "These get their policy back afterwards, if they are still there:"),
        (State::Unchanged, "These are retained already:"),
    ] {
        let names = claims(cluster, rows, state);
        if !names.is_empty() {
            out.lines("  ", heading);
            out.lines("    ", &if state == State::Kept { names.join(", ") } else { out.style.list(&names) });
        }
    }
    if let Some(risk) = replica_risk(claims(cluster, rows, State::Kept).iter().map(String::as_str)) {
        out.lines("  ", &format!("Stop the clients first, and let the replicas catch up. {risk}"));
    }
}

/// Warns about what has gone unexpectedly.
pub(super) fn warnings(cluster: &Cluster, rows: &BTreeMap<String, Row>, out: &mut Report<'_>) {
    let names = |state| Some(claims(cluster, rows, state)).filter(|names| !names.is_empty());
    if let Some(names) = names(State::Caught) {
        out.warn(format!(
            "these claims were deleted too, although the plan did not have them; their volumes are kept: {}",
            names.join(", ")
        ));
    }
    if let Some(names) = names(State::Gone) {
        out.warn(format!(
            "the PersistentVolumes of these are gone; a disk whose policy was Retain stays in the storage system, \
             and only the saved file names it: {}",
            names.join(", ")
        ));
    }
    if let Some(names) = names(State::Lost) {
        let failure = Failure::new(format!("the data of {} may be lost", names.join(", ")));
        let failure = failure.because("somebody has removed the volume, or its policy Retain");
        out.fail(failure.hint("look for the disk in the storage system"));
    }
}

pub(super) fn result(
    cluster: &Cluster,
    rows: &BTreeMap<String, Row>,
    has_finished: bool,
    out: &mut Report<'_>,
) {
    let style = out.style;
    let names = |state| Some(claims(cluster, rows, state)).filter(|names| !names.is_empty());
    warnings(cluster, rows, out);
    if !has_finished {
        if rows.values().any(|row| row.policy.is_some()) {
            let text = "volumes stay set to Retain, because the deletion has not finished; to end that, run this \
                        command again, or restore the saved file";
            out.warn(text.into());
        }
        return;
    }
    if let Some(names) = names(State::PolicyRestored).filter(|_| out.format == Format::Text) {
        out.paragraph(&format!("Put the reclaim policy back for {}.", style.list(&names)));
    }
    let mut kept = rows.clone();
    kept.retain(|_, row| row.state == State::Kept && row.policy.is_some() && !row.is_rescued);
    if !kept.is_empty() {
        let text = format!(
            "A restore brings back the disks of {}. To free the storage instead, which destroys that data:",
            claims(cluster, &kept, State::Kept).join(", ")
        );
        out.advise(&text, finish_command(kept.keys().map(String::as_str)).word("--allow-data-loss"));
    }
    if let Some(names) = names(State::StillRetained) {
        let text = format!(
            "The volumes of {} stay set to Retain, because an operator may still delete these claims. Wait until \
             it has cleaned up, and no other deletion runs there. Then this puts the policy back for each claim that \
             is left:",
            style.list(&names)
        );
        let volumes = rows.iter().filter(|(_, row)| row.state == State::StillRetained).map(|(name, _)| name);
        out.advise(&text, finish_command(volumes.map(String::as_str)));
    }
}

pub(super) fn json(rows: &BTreeMap<String, Row>) -> Value {
    let entry = |(name, Row { state, claim, .. }): (&String, &Row)| {
        let claim = json!({"namespace": claim["namespace"], "name": claim["name"]});
        json!({"name": name, "claim": claim, "state": format!("{state:?}")})
    };
    rows.iter().map(entry).collect()
}
