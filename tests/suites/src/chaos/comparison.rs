//! Compares the objects on the API server with the final state that a scenario's plan expects.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::Value;

use crate::chaos::plan::{KINDS, Member};
use crate::chaos::users::Users;
use crate::support::failure::Result;
use crate::support::json::ValueExt;

/// How many example objects a message lists for each category.
const EXAMPLES_MAX: usize = 5;

/// The differences between the objects and the plan.
#[derive(Debug, Default)]
pub struct Comparison {
    /// Objects that must be deleted, but still exist.
    pub lingering: Vec<String>,
    /// Surviving objects that still have an owner reference that should have been removed.
    pub unreleased: Vec<String>,
    /// Objects that should have survived, but are gone, replaced or terminating, or have lost an owner reference that
    /// they should have kept.
    pub wronged: Vec<String>,
    /// How many objects have survived as planned, with exactly the planned owners.
    pub alive: usize,
}

impl Comparison {
    /// Whether all objects are as planned.
    pub fn is_done(&self) -> bool {
        self.lingering.is_empty() && self.unreleased.is_empty() && self.wronged.is_empty()
    }

    /// Describes the differences.
    pub fn describe(&self) -> String {
        let parts =
            [("lingering", &self.lingering), ("unreleased", &self.unreleased), ("WRONGED", &self.wronged)];
        let parts = parts.iter().filter(|(_, names)| !names.is_empty()).map(|(what, names)| {
            let first: Vec<&str> = names.iter().take(EXAMPLES_MAX).map(String::as_str).collect();
            format!("{} {what}, such as {}", names.len(), first.join("; "))
        });
        parts.collect::<Vec<_>>().join("; ")
    }

    fn take(&mut self, family: usize, member: &Member, uid: &str, item: Option<&Value>, users: &Users<'_>) {
        let label = format!("{:?}/{}", member.kind, member.name);
        let Some(planned) = &member.in_the_end else {
            if let Some(item) = item {
                self.lingering.push(format!("{label} ({})", describe_state(item)));
            }
            return;
        };
        let Some(item) = item.filter(|item| item["metadata"]["uid"] == uid) else {
            self.wronged.push(format!("{label} is gone"));
            return;
        };
        let uid_of = |owner: &Value| owner["uid"].text().to_owned();
        let planned: BTreeSet<String> =
            planned.iter().map(|owner| uid_of(&users.reference(family, owner))).collect();
        let has: BTreeSet<String> = item["metadata"]["ownerReferences"].elements().map(uid_of).collect();
        if item["metadata"]["deletionTimestamp"].is_string() || !planned.is_subset(&has) {
            self.wronged.push(format!("{label} is {}, planned owners {planned:?}", describe_state(item)));
        } else if planned != has {
            self.unreleased.push(format!("{label} ({})", describe_state(item)));
        } else {
            self.alive += 1;
        }
    }
}

/// Compares all objects of a namespace with the plan. Objects that the users have not created yet are ignored.
pub fn compare(users: &Users<'_>) -> Result<Comparison> {
    let Users { api, namespace, families, .. } = users;
    let mut found: BTreeMap<(String, String), Value> = BTreeMap::new();
    for kind in KINDS {
        for item in api.list(&kind.resource().path(namespace, ""))? {
            let name = item.meta("name").to_owned();
            found.insert((kind.resource().kind, name), item);
        }
    }
    let mut comparison = Comparison::default();
    for (number, family) in families.iter().enumerate() {
        for (index, member) in family.iter().enumerate() {
            let Some(uid) = users.uid(number, index) else { continue };
            let item = found.get(&(member.kind.resource().kind, member.name.clone()));
            comparison.take(number, member, &uid, item, users);
        }
    }
    Ok(comparison)
}

fn describe_state(item: &Value) -> String {
    let metadata = &item["metadata"];
    let deleted = if metadata["deletionTimestamp"].is_string() { "going" } else { "there" };
    let owners: Vec<String> =
        metadata["ownerReferences"].elements().map(|it| it["name"].to_string()).collect();
    let (uid, finalizers) = (&metadata["uid"], &metadata["finalizers"]);
    format!("{deleted}, uid {uid}, finalizers {finalizers}, owners {}", owners.join(" "))
}
