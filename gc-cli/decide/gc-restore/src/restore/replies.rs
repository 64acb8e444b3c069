//! What follows from the reply to a write.

use serde_json::Value;

use super::{PAUSE_MIN, Restore, Sent, key_of};
use crate::decide::field_managers::expects_apply;
use crate::decide::findings::{Failure, Findings, ObjectFinding, Wait};
use crate::decide::write::{Method, Write};
use crate::decide::{Action, History, status};
use crate::live::cluster::{RequestError, StatusWrite};
use crate::object::set;
use crate::saved::body::Allocation;
use crate::saved::bookkeeping::OBSERVED_GENERATION;

/// After this number of patches of one object, the next waits for a pause. Somebody else may be undoing them.
const PATCHES_MAX: u32 = 8;

impl Restore {
    /// Records the reply to a write: the object as the server has returned it, or an error.
    pub fn written(&mut self, write: &Write, reply: Result<Value, RequestError>) {
        let key = key_of(&write.target);
        let sent = self.sent.remove(&write.item);
        let (Some(history), Some(item)) =
            (self.histories.get_mut(write.item), self.archive.items.get(write.item))
        else {
            return;
        };
        let error = match reply {
            Ok(object) => {
                let is_first = history.done.is_none() || write.method == Method::Create;
                // The reservation of a volume precedes the claim, and does not count as its creation.
                if let Some(Sent { action, findings, replacements }) =
                    sent.filter(|sent| key == item.key || sent.action == Action::Update)
                {
                    record(history, action, findings);
                    history.replacements.extend(replacements);
                }
                if is_first && key == item.key {
                    (self.progress_at, self.pause) = (None, PAUSE_MIN);
                }
                if write.method == Method::Create {
                    self.live.created.insert(key.clone());
                }
                match write.method {
                    Method::Create
                        if self.order.stateful.contains(&key)
                            && !status::has_status(item)
                            && expects_apply(&item.object) =>
                    {
                        self.live.status_writes.insert(key.clone(), StatusWrite::Recent(None));
                    }
                    Method::Create => {
                        self.live.status_writes.entry(key.clone()).or_insert(StatusWrite::Due);
                    }
                    Method::PatchStatus if self.order.stateful.contains(&key) => {
                        history.status_writes += 1;
                        self.live.status_writes.insert(key.clone(), StatusWrite::Recent(None));
                    }
                    Method::PatchStatus => _ = self.live.status_writes.insert(key.clone(), StatusWrite::Done),
                    Method::Patch => {}
                }
                count_patch(history, Wait::Undone);
                let earlier = self.live.reads.remove(&key).and_then(Result::ok).flatten();
                if let Some(object) = complete(object, write, earlier) {
                    self.live.reads.insert(key, Ok(Some(object)));
                }
                return;
            }
            Err(error) => error,
        };
        self.live.reads.remove(&key);
        // The status is there, and only its repair has failed. The result names the conditions that it lacks.
        if write.method == Method::PatchStatus && 0 < history.status_writes && error.code != 409 {
            history.status_writes += 1;
            return;
        }
        let is_refused =
            |it: &Allocation| !history.refused.contains(it) && it.is_refused(&key, &error.message);
        let refused: Vec<Allocation> = Allocation::ALL.into_iter().filter(is_refused).collect();
        match (error.code, write.method) {
            _ if !refused.is_empty() => history.refused.extend(refused),
            // The kind has no such subresource, so the status was stored with the object.
            (404, Method::PatchStatus) => _ = self.live.status_writes.insert(key, StatusWrite::Done),
            (422, _) if error.message.contains(OBSERVED_GENERATION) && !history.is_zero_refused => {
                history.is_zero_refused = true;
            }
            (409, _) | (404, Method::Patch) => count_patch(history, Wait::Conflict(error)),
            _ if error.is_temporary() => {
                history.setback = Some(Wait::Refused(error).into());
                history.setbacks += 1;
            }
            (_, Method::PatchStatus) => {
                self.live.status_writes.insert(key, StatusWrite::Refused(error.message));
            }
            // Only the patch of the field managers is refused, so the object counts as restored.
            (_, Method::Patch) if write.body["metadata"]["managedFields"].is_array() => {
                let expects_apply = expects_apply(&item.object);
                history.managers_refusal =
                    Some(ObjectFinding::ManagersRefused { error, expects_apply }.into());
            }
            _ => {
                history.failure = Some(Failure::Refused(error.clone()).into());
                self.live.refused.insert(key, error);
            }
        }
    }
}

/// Adds the content to a reply that has only metadata. `earlier` is the object before the write, if that is known.
fn complete(mut reply: Value, write: &Write, earlier: Option<Value>) -> Option<Value> {
    if reply["kind"] != "PartialObjectMetadata" {
        return Some(reply);
    }
    let mut object = if write.method == Method::Create { write.body.clone() } else { earlier? };
    set(&mut object, &["metadata"], reply["metadata"].take());
    Some(object)
}

fn record(history: &mut History, action: Action, mut findings: Findings) {
    if action == Action::Create {
        history.findings = Findings::default();
    }
    if findings.iter().any(|it| it.is_about_policy() && !history.findings.contains(it)) {
        history.findings.retain(|it| !it.is_about_policy());
    }
    let done = history.done.map_or(action, |done| done.min(action));
    findings.retain(|it| {
        !(history.findings.contains(it) || done == Action::Create && it.only_completes_creation())
    });
    history.findings.extend(findings);
    history.done = Some(done);
}

/// `setback` is why the next patch waits, if this one was one too many.
fn count_patch(history: &mut History, setback: Wait) {
    history.patches += 1;
    if PATCHES_MAX <= history.patches {
        history.setback = Some(setback.into());
    }
}
