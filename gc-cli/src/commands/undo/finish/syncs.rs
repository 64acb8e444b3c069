//! Finds the disks and snapshots that a sync keeps in their rescue, and says how to go on.

use std::collections::{BTreeMap, BTreeSet};

use gc_api::{ObjectExt, Reference};
use gc_client::{Error, ListQuery};
use gc_deployers::sync::deployers_of;
use gc_deployers::wanted::is_managed;
use gc_restore::finish::{Facts, ReadOwner, Scope};
use serde_json::Value;

use super::owners::with_owners;
use crate::cluster::{Cluster, map_in_parallel};
use crate::output::finding::{Finding, Topic};
use crate::output::report::Report;
use crate::syncs::Syncs;
use crate::volumes::finish_command;

/// What the user is told about syncs.
#[derive(Default)]
pub(super) struct Advice {
    /// The objects that no sync shows to be wanted, with the volumes that stay retained for them.
    doubts: BTreeMap<BTreeSet<Reference>, BTreeSet<String>>,
    /// Such objects that hold nothing back, because the user has named the volumes.
    overruled: BTreeSet<Reference>,
    /// By the syncs that the marks name. Most claims of a namespace have the same ones.
    syncs: BTreeMap<BTreeSet<Reference>, Syncs>,
}

/// Sets [`Facts::paused`] and [`Facts::unwanted`].
pub(super) fn read(cluster: &Cluster, scope: &Scope, facts: &mut Facts) -> Result<Advice, Error> {
    let subjects = scope.subjects(facts);
    let names = subjects.iter().map(|subject| subject.object.namespace().to_owned()).collect();
    let sets = cluster.list_in("apps", "statefulsets", &names).needed()?;
    let namespaces = read_namespaces(cluster, &names)?;
    let users = Vec::from_iter(subjects.iter().map(|subject| facts.users_of(&subject.object, &sets)));
    let families: Vec<Vec<Value>> = with_owners(cluster, |read_owner| {
        users.iter().map(|users| add_owners(users.clone(), read_owner)).collect()
    })?;
    let mut advice = Advice::default();
    for (subject, mut objects) in subjects.into_iter().zip(families) {
        objects.extend(namespaces.iter().find(|it| it.name() == subject.object.namespace()).cloned());
        let named = objects.iter().filter(|object| is_managed(object)).flat_map(deployers_of).collect();
        let syncs =
            advice.syncs.entry(named).or_insert_with_key(|it| Syncs::read(cluster, it, &BTreeSet::new()));
        // A sync that has failed since the object returned has another cause than the accident.
        syncs.include_stalled(subject.object.created_s().unwrap_or_default());
        let doubted = syncs.in_doubt(&objects);
        if syncs.is_paused() {
            facts.paused.insert(subject.object.reference());
        } else if subject.is_named {
            advice.overruled.extend(doubted);
        } else if !doubted.is_empty() {
            facts.unwanted.insert(subject.object.reference());
            advice.doubts.entry(doubted).or_default().extend(subject.volume);
        }
    }
    Ok(advice)
}

/// Lists them, because the command needs that permission anyway.
fn read_namespaces(cluster: &Cluster, names: &BTreeSet<String>) -> Result<Vec<Value>, Error> {
    let mut found = Vec::new();
    let Some(resource) = cluster.built_in("", "namespaces") else { return Ok(found) };
    let lists = map_in_parallel(names.iter().collect(), |name| {
        cluster.list_whole(resource, ListQuery { name, ..ListQuery::default() }).needed()
    });
    for listed in lists {
        found.extend(listed?);
    }
    Ok(found)
}

/// Adds the owners at any depth.
fn add_owners(mut open: Vec<Value>, read_owner: ReadOwner<'_, Error>) -> Result<Vec<Value>, Error> {
    let mut reached = Vec::new();
    while let Some(object) = open.pop() {
        if reached.contains(&object) {
            continue;
        }
        for owner in object.owners() {
            open.extend(read_owner(owner, object.namespace())?);
        }
        reached.push(object);
    }
    Ok(reached)
}

impl Advice {
    /// Says what the syncs need before the rescues can end.
    pub(super) fn conclude(&mut self, out: &mut Report<'_>) {
        for (objects, volumes) in &self.doubts {
            let mut text =
                format!("{} Check that, and finish again after the next sync.", doubt(objects, out));
            let by_name = (!volumes.is_empty()).then(|| finish_command(volumes.iter().map(String::as_str)));
            if by_name.is_some() {
                text += " Or, if you are sure that no sync will delete it:";
            }
            out.conclude(Finding::new(Topic::Todo, text).with(by_name));
        }
        for syncs in self.syncs.values_mut() {
            syncs.keep_paused();
            if let Some(resume) = syncs.resume() {
                out.conclude(resume);
            }
        }
    }

    /// Belongs to the plan.
    pub(super) fn warn(&self, out: &mut Report<'_>) {
        if !self.overruled.is_empty() {
            let text = format!("{} A prune can then destroy the data.", doubt(&self.overruled, out));
            out.show("", &Finding::new(Topic::Warning, text));
        }
    }
}

fn doubt(objects: &BTreeSet<Reference>, out: &Report<'_>) -> String {
    let names = Vec::from_iter(objects.iter().map(|object| object.shown("")));
    format!("No sync that you can read shows that Git has {}.", out.style.list(&names))
}
