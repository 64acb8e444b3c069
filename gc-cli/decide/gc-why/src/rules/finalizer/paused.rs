//! The controller has been told to leave the objects alone.

use gc_api::ObjectId;

use crate::Outlook;
use crate::case::Case;
use crate::finding::{Evidence, Finding, Step, stuck_if};
use crate::signs::message::Source;
use crate::signs::pause;
use crate::time::REACTION_S;

pub(crate) fn paused(case: &Case<'_>, finding: &mut Finding) -> Option<Outlook> {
    let is_confirmed = case.messages().any(|it| {
        let is_condition = matches!(&it.source, Source::Condition { name, reason, .. } if [name, reason].iter().any(|it| it.contains("Pause")));
        is_condition || it.text.to_lowercase().contains("pause")
    });
    // A field such as `spec.pause` can also mean that a database is stopped, while its controller works.
    let is_ignored = case.reacted_s.is_some() && !is_confirmed;
    let mut is_paused = false;
    for object in &case.end.sample {
        for pause in pause::find(case.facts, object) {
            let is_cause = pause.may_block && !is_ignored;
            finding.note(Evidence::Paused { object: ObjectId::of(object), pause: pause.clone(), is_cause });
            if is_cause {
                finding.advise(Step::Unpause(pause));
            }
            is_paused |= is_cause;
        }
    }
    (is_paused && !case.controller.state().is_down()).then(|| stuck_if(REACTION_S <= case.age_s))
}
