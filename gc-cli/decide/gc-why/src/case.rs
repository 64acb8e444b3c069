//! What a rule is given: the places at which the walk stops.

use gc_api::{ObjectExt, ObjectId};
use serde_json::Value;

use crate::controller::{Controller, find_controller};
use crate::facts::{Facts, Group, Holders, Owners};
use crate::finding::{Cause, Evidence, Finding, Resort, State, Step};
use crate::marks::VOLUME_CONTROLLER_FINALIZER;
use crate::signs::message::{Message, Source, Weight, heaviest};
use crate::signs::{events, logs};
use crate::time::REACTION_S;

/// Objects at the end of a chain, which still exist for the same reason.
pub(crate) struct End<'a> {
    pub(crate) facts: &'a Facts,
    pub(crate) group: &'a Group,
    /// Those that were read. The oldest deletion is first.
    pub(crate) sample: Vec<&'a Value>,
    pub(crate) holders: &'a Holders,
}

impl End<'_> {
    pub(crate) fn finding(&self, cause: Cause) -> Finding {
        Finding::of_group(self.facts, cause, self.group)
    }
}

/// Objects that are not terminating.
pub(crate) struct Undeleted<'a> {
    pub(crate) facts: &'a Facts,
    pub(crate) objects: &'a [ObjectId],
    /// Those that were read.
    pub(crate) sample: &'a [&'a Value],
    /// Whether it is the garbage collector that should delete them.
    pub(crate) is_garbage: bool,
}

/// The object that a user asks about, if it is not terminating.
pub(crate) struct Living<'a> {
    pub(crate) facts: &'a Facts,
    pub(crate) object: &'a Value,
    pub(crate) owners: &'a Owners,
    /// Whether its namespace is being deleted.
    pub(crate) is_doomed: bool,
}

/// What the controller of a terminating object waits for.
#[derive(Default)]
pub(crate) struct Trail {
    /// Terminating objects, which have causes of their own.
    pub(crate) terminating: Vec<ObjectId>,
    /// Objects that use the object, and that nobody has deleted.
    pub(crate) users: Vec<ObjectId>,
    /// Whether the controller's words and names suggest these users, and no table says so.
    pub(crate) are_users_inferred: bool,
    /// Objects that the controller has yet to delete or evict.
    pub(crate) pending: Vec<ObjectId>,
    pub(crate) findings: Vec<Finding>,
    /// Objects that name the object, if nothing says that the controller waits for them.
    pub(crate) namers: Vec<ObjectId>,
    /// Resources that the controller says it waits for, and that have no objects.
    pub(crate) empty: Vec<String>,
    /// What else was seen on the way.
    pub(crate) notes: Vec<Evidence>,
    /// Objects that were left out because of a limit.
    pub(crate) unfollowed: Vec<ObjectId>,
}

impl Trail {
    /// Adds an object that has to go first. Unless it is terminating, the answer advises to delete it.
    pub(crate) fn add(&mut self, object: &Value) {
        let list = if object.is_terminating() { &mut self.terminating } else { &mut self.users };
        if !list.contains(&ObjectId::of(object)) {
            list.push(ObjectId::of(object));
        }
    }

    /// Whether it leads to other causes.
    pub(crate) fn leads_on(&self) -> bool {
        !(self.terminating.is_empty() && self.users.is_empty() && self.findings.is_empty())
    }

    pub(crate) fn awaited(&self) -> impl Iterator<Item = &ObjectId> {
        let found = self.findings.iter().flat_map(|it| &it.objects);
        self.terminating.iter().chain(&self.users).chain(&self.pending).chain(found)
    }
}

/// Objects with one finalizer, and the evidence about its controller.
pub(crate) struct Case<'a> {
    pub(crate) facts: &'a Facts,
    pub(crate) end: &'a End<'a>,
    pub(crate) finalizer: &'a str,
    pub(crate) controller: Controller,
    /// What the status, the events and the log say, each with its objects unless it is about all.
    messages: Vec<(Message, Vec<ObjectId>)>,
    /// How long the oldest object has been terminating.
    pub(crate) age_s: i64,
    /// When the controller has last written to an object or reported an event, after the deletion.
    pub(crate) reacted_s: Option<i64>,
    /// Whether the API server refuses every update of the objects. That is a cause of its own.
    pub(crate) is_refused: bool,
    /// What the controller waits for, for some of the objects.
    pub(crate) trails: Vec<(ObjectId, Trail)>,
}

impl<'a> Case<'a> {
    /// Returns the case, and its finding with the evidence but without advice.
    pub(crate) fn open(
        end: &'a End<'a>,
        finalizer: &'a str,
        is_refused: bool,
    ) -> Option<(Case<'a>, Finding)> {
        let End { facts, sample, group, .. } = end;
        let first = sample.first().map(|it| ObjectId::of(it)).or(group.objects.first().cloned())?;
        let controller = find_controller(facts, finalizer, &first);
        let mut finding = end.finding(Cause::Finalizer(finalizer.into()));
        finding.note(Evidence::Controller(controller.identity().into()));
        let is_relevant = |event: &Value| controller.may_have_reported(finalizer, &first, event);
        finding.quote_signs_if(facts, sample, &is_relevant);
        // Only the volume controller writes the status of a volume. The note about the volume quotes it.
        if first.is("", "PersistentVolume") && finalizer != VOLUME_CONTROLLER_FINALIZER {
            finding.evidence.retain(|it| {
                !matches!(it, Evidence::Message { message: Message { source: Source::Field(_), .. }, .. })
            });
        }
        if let Some(container) = &controller.standing.container {
            finding.quote_log(
                facts,
                container,
                if controller.state() == State::Crashing { &[] } else { sample },
            );
        }
        // The status and the events of these kinds come from Kubernetes, and say nothing about another controller.
        let is_of_others = first.is("", "Pod") || ["apps", "batch"].contains(&first.group());
        let messages = finding.evidence.iter().filter_map(|it| match it {
            Evidence::Message { message, .. }
                if is_of_others && !matches!(message.source, Source::Log { .. }) =>
            {
                None
            }
            Evidence::Message { message, objects } => Some((message.clone(), objects.clone())),
            _ => None,
        });
        let deleted_s = sample.first().and_then(|it| it.deleted_s());
        let event_s =
            events::about(facts, &first).into_iter().filter(|it| is_relevant(it)).map(events::last_s).max();
        let case = Case {
            messages: messages.collect(),
            reacted_s: controller.written_s.max(event_s).filter(|it| deleted_s < Some(*it)),
            age_s: deleted_s.map_or(0, |it| facts.since(it)),
            trails: Vec::new(),
            facts,
            end,
            finalizer,
            controller,
            is_refused,
        };
        Some((case, finding))
    }

    pub(crate) fn messages(&self) -> impl Iterator<Item = &Message> + Clone {
        self.messages.iter().map(|(message, _)| message)
    }

    /// The current messages about one object.
    pub(crate) fn messages_about(&self, object: &Value) -> Vec<&Message> {
        let id = ObjectId::of(object);
        let about = self.messages.iter().filter(|(_, objects)| objects.is_empty() || objects.contains(&id));
        about.map(|(message, _)| message).filter(|it| it.is_current).collect()
    }

    /// The object that a message is about, or the first object if it is about all of them.
    pub(crate) fn subject(&self, message: &Message) -> Option<&Value> {
        let quoted = self.messages.iter().find(|(other, _)| other == message);
        let uid = match &message.source {
            Source::Log { subject_uid, .. } => subject_uid.as_deref(),
            _ => quoted.and_then(|(_, objects)| objects.first()).map(|id| id.uid.as_str()),
        };
        let named = self.end.sample.iter().find(|object| uid == Some(object.uid()));
        named.or(self.end.sample.first()).copied()
    }

    pub(crate) fn weight(&self) -> Weight {
        heaviest(self.messages(), self.age_s)
    }

    /// When the controller has last shown that it works on the objects, also by a line in its log.
    pub(crate) fn active_s(&self) -> Option<i64> {
        let lines = self.messages().filter_map(|it| match it.source {
            Source::Log { last_s, .. } => last_s,
            _ => None,
        });
        lines.max().max(self.reacted_s)
    }

    /// When the controller has last said something new. If it says nothing, a write to the object counts.
    pub(crate) fn changed_s(&self) -> i64 {
        let deleted_s = self.facts.now_s().saturating_sub(self.age_s);
        let mut current = self.messages().filter(|it| it.is_current).peekable();
        let written_s = self.controller.written_s.filter(|_| current.peek().is_none());
        current.filter_map(|it| it.since_s).chain(written_s).fold(deleted_s, i64::max)
    }

    /// The errors in the controller's log that are about no single object. This reads the log again.
    pub(crate) fn general_errors(&self) -> Vec<Message> {
        let container = self.controller.standing.container.iter().filter(|_| REACTION_S <= self.age_s);
        let kind = self.end.group.objects.first().map_or("", |first| &first.kind);
        container.flat_map(|it| logs::general_errors(self.facts, it, kind)).collect()
    }

    /// The steps that remove the finalizer by hand, one for each namespace.
    pub(crate) fn release(&self, resort: Resort) -> Vec<Step> {
        use gc_api::{
            CLAIM_FINALIZER, DEFINITION_FINALIZER, FOREGROUND_FINALIZER, NAMESPACE_FINALIZER,
            ORPHAN_FINALIZER, VOLUME_FINALIZER,
        };
        const NAMED_MAX: usize = 30;
        // Removing one of these never lets a deletion finish as it was meant.
        let is_kept = match self.finalizer {
            NAMESPACE_FINALIZER | FOREGROUND_FINALIZER | ORPHAN_FINALIZER | DEFINITION_FINALIZER => true,
            CLAIM_FINALIZER | VOLUME_FINALIZER => resort != Resort::Unused,
            _ => false,
        };
        let End { group, sample, .. } = self.end;
        // An error concerns only the objects that were read, but a controller that is down concerns all.
        let mut objects: Vec<ObjectId> = match self.controller.state().is_down() && group.count <= NAMED_MAX {
            _ if is_kept => Vec::new(),
            true => group.objects.clone(),
            false => crate::finding::ids(sample),
        };
        objects.sort_unstable_by(|a, b| (&a.namespace, a).cmp(&(&b.namespace, b)));
        let is_partial = objects.len() < group.count;
        let step = |objects: &[ObjectId]| Step::Release {
            objects: objects.to_vec(),
            finalizer: self.finalizer.into(),
            resort,
            is_partial,
        };
        objects.chunk_by(|a, b| a.namespace == b.namespace).map(step).collect()
    }
}
