//! What all rules need: the facts, and how to name objects.

use serde_json::Value;

use crate::facts::{Facts, Group};
use crate::finding::{Finding, Label, SLOW_S};
use crate::json::Json;
use crate::object::ObjectId;
use crate::signs::message::{Message, Weight};
use crate::signs::{events, status};
use crate::words::{is_pending, shorten};

/// The number of objects of a group that are read.
const SAMPLE_MAX: usize = 10;

#[derive(Clone, Copy)]
pub(crate) struct Context<'a> {
    pub(crate) facts: &'a Facts,
    /// The namespace that names omit.
    pub(crate) namespace: &'a str,
    /// Whether to name all objects, instead of the first few.
    pub(crate) is_wide: bool,
}

impl<'a> Context<'a> {
    pub(crate) fn name(&self, object: &Value) -> String {
        ObjectId::of(object).shown(self.namespace)
    }

    /// For example "a, b, c and 5 more". `count` includes objects that are not in `objects`.
    pub(crate) fn names(&self, objects: &[ObjectId], count: usize) -> String {
        let mut names: Vec<String> = objects.iter().map(|it| it.shown(self.namespace)).collect();
        names.sort_unstable();
        names.dedup();
        shorten(names, count, if self.is_wide { usize::MAX } else { 3 })
    }

    /// Reads some objects of a group, spread over its kinds and names. The oldest deletion is first.
    pub(crate) fn sample(&self, group: &Group) -> Vec<&'a Value> {
        let mut sample: Vec<&Value> = sampled(group).filter_map(|it| self.facts.read(it).ok()).collect();
        sample.sort_by_key(|it| it.deleted_s().unwrap_or(i64::MAX));
        sample
    }

    /// A finding about a group, with the chain that it holds.
    pub(crate) fn finding(&self, cause: &'static str, group: &Group) -> Finding {
        let title = group.reason.title(&self.names(&group.objects, group.count));
        let mut finding = Finding::new(cause, title, group.objects.clone());
        self.add_holds(&mut finding, &group.holds);
        // The objects may have no deletionTimestamp yet, unlike the object that waits for them.
        let top = group.holds.last().and_then(|it| self.facts.read(it).ok());
        finding.since_s = self.sample(group).into_iter().chain(top).filter_map(Json::deleted_s).min();
        finding
    }

    pub(crate) fn add_holds(&self, finding: &mut Finding, holds: &[ObjectId]) {
        let names: Vec<String> = holds.iter().map(|it| it.shown(self.namespace)).collect();
        finding.row(Label::Holds, names.join(", which holds "));
    }

    /// Adds the status and the events of `objects`, and returns their messages.
    pub(crate) fn add_signs(&self, finding: &mut Finding, objects: &[&Value]) -> Vec<Message> {
        let statuses = self.add_messages(finding, Label::Status, objects, status::messages);
        let events = self.add_messages(finding, Label::Event, objects, events::messages);
        let warning = objects.first().and_then(|first| {
            events::about(self.facts, &ObjectId::of(first)).into_iter().rfind(|it| events::is_warning(it))
        });
        finding.fields.extend(warning.map(|it| ("event", events::describe(self.facts, it))));
        statuses.into_iter().chain(events).collect()
    }

    /// Adds each message once, with the names of its objects unless all objects of the finding have it.
    fn add_messages(
        &self,
        finding: &mut Finding,
        label: Label,
        objects: &[&Value],
        read: fn(&Facts, &Value) -> Vec<Message>,
    ) -> Vec<Message> {
        let mut found: Vec<(Message, Vec<ObjectId>)> = Vec::new();
        for object in objects {
            for message in read(self.facts, object) {
                match found.iter_mut().find(|(it, _)| it.text == message.text) {
                    Some((_, objects)) => objects.push(ObjectId::of(object)),
                    None => found.push((message, vec![ObjectId::of(object)])),
                }
            }
        }
        for (message, objects) in &found {
            match objects.len() == finding.objects.len() {
                true => finding.row(label, &message.text),
                false => finding.row(label, format!("{}: {}", self.names(objects, 0), message.text)),
            }
        }
        if !found.is_empty() && objects.len() < finding.objects.len() {
            finding.row(
                Label::Read,
                format!("{} of these objects; for another one, ask why about it", objects.len()),
            );
        }
        found.into_iter().map(|(message, _)| message).collect()
    }
}

/// The objects of a group that [`Context::sample`] reads.
pub(crate) fn sampled(group: &Group) -> impl Iterator<Item = &ObjectId> {
    let mut objects: Vec<&ObjectId> = group.objects.iter().collect();
    objects.sort_unstable();
    let step = objects.len().div_ceil(SAMPLE_MAX).max(1);
    objects.into_iter().step_by(step)
}

/// What the messages prove about a deletion that began `age_s` seconds ago.
pub(crate) fn heaviest(messages: &[Message], age_s: i64) -> Weight {
    let weight = |it: &Message| if age_s < SLOW_S && is_pending(&it.text) { Weight::None } else { it.weight };
    messages.iter().map(weight).max().unwrap_or_default()
}
