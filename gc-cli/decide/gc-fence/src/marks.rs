//! The annotation in which each command records that it needs a volume retained.

use std::collections::BTreeMap;

use gc_api::ObjectExt;
use gc_volumes::keys;
use serde_json::{Value, json};

/// The ID of the mark of a rescue. Earlier builds take it for that of another deletion, and leave the volume retained.
const RESCUE: &str = "rescue";

/// Why a command needs a volume retained. A later run no longer sees the deleted objects, so the volume has to say it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Mark {
    /// Only until the deletion has finished.
    Temporary,
    /// An operator may delete the claim at any time.
    Kept,
    /// The same, and the command has not seen the end of its deletion. Earlier builds read this as `Kept`.
    Running,
    /// The plan has shown that the claim goes.
    Deleted,
}

/// The marks of one volume, by the ID of their command.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Marks<'a>(pub(crate) BTreeMap<&'a str, Mark>);

impl<'a> Marks<'a> {
    /// The marks of a whole volume.
    pub fn of(volume: &'a Value) -> Marks<'a> {
        let parse = |entry: &'a str| match entry.split_once(':') {
            None => (entry, Mark::Temporary),
            Some((id, "deleted")) => (id, Mark::Deleted),
            Some((id, "running")) => (id, Mark::Running),
            Some((id, _)) => (id, Mark::Kept),
        };
        let list = volume.annotation(keys::COMMANDS).unwrap_or_default();
        Marks(list.split_terminator(',').map(parse).collect())
    }

    /// Whether no command needs the volume retained.
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Whether a rescue has touched the volume.
    pub fn has_rescue(&self) -> bool {
        self.0.contains_key(RESCUE)
    }

    /// Whether a run of `delete --keep-volumes` has left a mark.
    pub fn has_deletion(&self) -> bool {
        self.0.keys().any(|id| *id != RESCUE)
    }

    /// Adds the mark of a rescue.
    pub fn with_rescue(mut self) -> Marks<'a> {
        self.0.insert(RESCUE, Mark::Kept);
        self
    }

    /// Leaves out the deletions that `others` has. The mark of a rescue stays.
    pub fn without(mut self, others: &Marks<'_>) -> Marks<'a> {
        self.0.retain(|id, _| *id == RESCUE || !others.0.contains_key(id));
        self
    }

    /// Adds the commands that `others` has.
    pub fn with(mut self, others: Marks<'a>) -> Marks<'a> {
        self.0.extend(others.0);
        self
    }

    /// The value of the annotation, or null.
    pub fn to_value(&self) -> Value {
        let entries = self.0.iter().map(|(id, mark)| match mark {
            Mark::Temporary => (*id).to_owned(),
            Mark::Kept => format!("{id}:kept"),
            Mark::Running => format!("{id}:running"),
            Mark::Deleted => format!("{id}:deleted"),
        });
        (!self.is_empty()).then(|| Vec::from_iter(entries).join(",")).into()
    }

    /// The patch that gives this version of a volume these marks. `None` if it has them.
    pub fn patch(&self, volume: &Value) -> Option<Value> {
        let (uid, version) = (&volume["metadata"]["uid"], &volume["metadata"]["resourceVersion"]);
        let annotations = json!({keys::COMMANDS: self.to_value()});
        let metadata = json!({"uid": uid, "resourceVersion": version, "annotations": annotations});
        (*self != Marks::of(volume)).then(|| json!({ "metadata": metadata }))
    }
}
