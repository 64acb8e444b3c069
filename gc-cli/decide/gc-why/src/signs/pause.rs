//! Annotations, labels and fields that tell a controller to leave an object alone.

use gc_api::json::Json;
use gc_api::{ObjectExt, ObjectId, is_built_in};
use serde_json::Value;

use crate::facts::{Facts, is_pause};
use crate::vendors::{Habit, known};

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Pause {
    /// The object that has the mark.
    pub(crate) on: ObjectId,
    pub(crate) mark: Mark,
    /// False if the controller is known to finish a deletion in spite of the pause.
    pub(crate) may_block: bool,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Mark {
    Annotation(String, String),
    Label(String, String),
    /// This field of the spec is true.
    Field(&'static str),
}

/// The pauses of an object, and of the object that it is paused with.
pub(crate) fn find(facts: &Facts, object: &Value) -> Vec<Pause> {
    let parents = known!(Habit::PausedWith { label, resource } => facts.get(resource, object.namespace(), object.label(label).unwrap_or_default()));
    let parents = parents.flatten().filter(|it| it.uid() != object.uid());
    own(object).into_iter().chain(parents.flat_map(own)).collect()
}

fn own(object: &Value) -> Vec<Pause> {
    const FIELDS: [&str; 6] = ["paused", "pause", "suspend", "suspended", "pauseReconciliation", "unmanaged"];
    let id = ObjectId::of(object);
    let pause = |key: &str, mark: Mark| {
        let is_ignored =
            known!(Habit::IgnoresPause(it) => *it).any(|it| id.group().contains(it) || key.contains(it));
        Pause { on: id.clone(), mark, may_block: !is_ignored }
    };
    let marked = |path: &'static str, mark: fn(String, String) -> Mark| {
        let marks = object.entries(path).filter(|(key, value)| is_pause(key, value.text("")));
        marks.map(move |(key, value)| pause(key, mark(key.clone(), value.text("").into())))
    };
    let fields = FIELDS.into_iter().filter(|it| object["spec"][it] == true && !is_built_in(id.group()));
    marked("metadata.annotations", Mark::Annotation)
        .chain(marked("metadata.labels", Mark::Label))
        .chain(fields.map(|it| pause(it, Mark::Field(it))))
        .collect()
}
