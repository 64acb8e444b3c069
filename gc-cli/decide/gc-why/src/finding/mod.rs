//! What the rules find, without its wording: a cause, its evidence, the steps that help, and their price.

mod candidate;
mod cause;
mod doubt;
mod evidence;
mod price;
mod request;
mod standing;
mod step;

use std::collections::BTreeSet;

pub(crate) use candidate::{Candidate, Resemblance};
pub(crate) use cause::{Cause, Operation, Task, TaskState, TrashState};
pub(crate) use evidence::{Comeback, Evidence, HoldSource, Kubelet, LostNode, Removal};
use gc_api::{ObjectExt, ObjectId};

use crate::Outlook;
pub(crate) use price::{Destruction, Price, Scope, When, with_waiting};
pub(crate) use request::Request;
use serde_json::Value;
pub use standing::State;
pub(crate) use standing::{Identity, Lease, Proof, Standing, Unread};
pub(crate) use step::{Containers, HoldName, Program, Resort, Setting, Step};

use crate::facts::{Facts, Group};
use crate::signs::logs::{self, Container};
use crate::signs::message::Message;
use crate::signs::{events, status};

/// One part of an answer.
#[derive(Clone, Debug)]
pub(crate) struct Finding {
    pub(crate) cause: Cause,
    /// The objects that it is about, or examples of them.
    pub(crate) objects: Vec<ObjectId>,
    /// The number of objects, if it is greater than that of `objects`.
    pub(crate) count: usize,
    /// The object that these hold, the object that this one holds, and so on.
    pub(crate) holds: Vec<ObjectId>,
    pub(crate) evidence: Vec<Evidence>,
    /// What to do, the best first.
    pub(crate) steps: Vec<Step>,
    /// The steps that neither delete something nor remove a finalizer or another safeguard.
    pub(crate) gentle_steps: Vec<Step>,
    /// The steps that the user may not take, each with a request that is denied.
    pub(crate) denied: Vec<(Step, Request)>,
    /// Whether the steps can destroy data that only an administrator can keep.
    pub(crate) must_wait: bool,
    /// What the steps lead to. These become evidence when all findings are known.
    pub(crate) prices: Vec<Price>,
    pub(crate) outlook: Outlook,
    /// The earliest deletion that waits for this cause.
    pub(crate) since_s: Option<i64>,
}

impl Finding {
    pub(crate) fn new(cause: Cause, objects: Vec<ObjectId>) -> Finding {
        let (holds, evidence, steps, prices) = Default::default();
        Finding {
            cause,
            objects,
            count: 0,
            gentle_steps: Vec::new(),
            denied: Vec::new(),
            must_wait: false,
            holds,
            evidence,
            steps,
            prices,
            outlook: Outlook::Unknown,
            since_s: None,
        }
    }

    /// A finding about a group, with the chain that it holds.
    pub(crate) fn of_group(facts: &Facts, cause: Cause, group: &Group) -> Finding {
        // The objects may have no deletionTimestamp yet, unlike the object that waits for them.
        let top = group.holds.last().and_then(|it| facts.read(it).ok());
        let since_s = facts.sample(group).into_iter().chain(top).filter_map(Value::deleted_s).min();
        let mut finding =
            Finding { count: group.count, since_s, ..Finding::new(cause, group.objects.clone()) };
        finding.name_holders(group);
        finding
    }

    /// Names the chain of its first object, and the owners that wait for the others. All are objects of `group`.
    pub(crate) fn name_holders(&mut self, group: &Group) {
        self.holds = self.objects.first().map(|first| group.chain_of(&first.uid)).unwrap_or_default();
        if self.holds.is_empty() {
            self.holds.clone_from(&group.holds);
        }
        let owners = self.objects.iter().filter_map(|id| group.waiting_owners.get(&id.uid));
        let others: BTreeSet<&ObjectId> = owners.filter(|owner| !self.holds.contains(owner)).collect();
        if !others.is_empty() {
            self.note(Evidence::AlsoHolds(others.into_iter().cloned().collect()));
        }
    }

    pub(crate) fn note(&mut self, evidence: Evidence) {
        if !self.evidence.contains(&evidence) {
            self.evidence.push(evidence);
        }
    }

    pub(crate) fn advise(&mut self, step: Step) {
        if !self.steps.contains(&step) {
            self.steps.push(step);
        }
    }

    pub(crate) fn advise_all(&mut self, steps: &[Step]) {
        steps.iter().for_each(|step| self.advise(step.clone()));
    }

    pub(crate) fn quote(&mut self, messages: impl IntoIterator<Item = Message>) {
        messages
            .into_iter()
            .for_each(|message| self.note(Evidence::Message { message, objects: Vec::new() }));
    }

    /// The messages that it quotes.
    pub(crate) fn messages(&self) -> impl Iterator<Item = &Message> {
        self.evidence.iter().filter_map(|it| match it {
            Evidence::Message { message, .. } => Some(message),
            _ => None,
        })
    }

    /// Quotes the status and the events of `sample`, each message once.
    pub(crate) fn quote_signs(&mut self, facts: &Facts, sample: &[&Value]) {
        self.quote_signs_if(facts, sample, &|_| true);
    }

    /// Like [`Finding::quote_signs`], with only the events that are relevant.
    pub(crate) fn quote_signs_if(
        &mut self,
        facts: &Facts,
        sample: &[&Value],
        is_relevant: &dyn Fn(&Value) -> bool,
    ) {
        let of_status = |object: &Value| status::messages(facts, object);
        let of_events = |object: &Value| events::messages(facts, object, is_relevant);
        let mut found: Vec<(Message, Vec<ObjectId>)> = Vec::new();
        for read in [&of_status as &dyn Fn(&Value) -> Vec<Message>, &of_events] {
            let start = found.len();
            for (object, message) in sample.iter().flat_map(|it| read(it).into_iter().map(move |m| (it, m))) {
                match found[start..].iter_mut().find(|(it, _)| it.repeats(&message)) {
                    Some((_, objects)) if objects.contains(&ObjectId::of(object)) => {}
                    Some((_, objects)) => objects.push(ObjectId::of(object)),
                    None => found.push((message, vec![ObjectId::of(object)])),
                }
            }
        }
        if !sample.is_empty() && sample.len() < self.objects.len() {
            self.note(Evidence::Sampled(sample.len()));
        }
        for (message, objects) in found {
            let objects = if objects.len() == self.objects.len() { Vec::new() } else { objects };
            self.note(Evidence::Message { message, objects });
        }
        let events = sample.first().map(|it| events::about(facts, &ObjectId::of(it))).unwrap_or_default();
        let warning = events.into_iter().rfind(|it| events::is_warning(it) && is_relevant(it));
        self.evidence.extend(warning.map(|it| Evidence::LastWarning(events::quote(it))));
    }

    /// Quotes the lines of a log that name one of `objects`, or without objects its end.
    pub(crate) fn quote_log(&mut self, facts: &Facts, container: &Container, objects: &[&Value]) {
        let (messages, reading) = logs::about(facts, container, objects);
        self.quote(messages);
        self.note(Evidence::Log { container: container.clone(), reading });
    }
}

/// `Stuck` if there is a proof, and otherwise `Unknown`.
pub(crate) fn stuck_if(is_proven: bool) -> Outlook {
    if is_proven { Outlook::Stuck } else { Outlook::Unknown }
}

pub(crate) fn ids<'a>(objects: impl IntoIterator<Item = &'a &'a Value>) -> Vec<ObjectId> {
    objects.into_iter().map(|it| ObjectId::of(it)).collect()
}
