//! An attempt at the claims of one namespace.
//!
//! The claims are listed before the pods. A claim was therefore terminating before the list of pods began, and a pod that
//! is missing from that list cannot start with the claim.

use std::collections::BTreeMap;
use std::time::Duration;

use gc_api::{MetaRef, ObjectMeta, Target, valid_until};

use crate::controller::CLAIM_FINALIZER;
use crate::step::{TOO_SLOW, WRONG_ANSWER, write_failure};
use crate::{Answer, Controller, Key, Outcome, Step, Wait, finalizer, pod};

#[derive(Debug, Default)]
enum Stage {
    #[default]
    Start,
    ListClaims,
    ListPods,
    Write(Target),
}

#[derive(Debug, Default)]
pub(crate) struct ClaimsAttempt {
    namespace: String,
    stage: Stage,
    /// The terminating claims with the finalizer that no listed pod uses, by name.
    unused: BTreeMap<String, ObjectMeta>,
    /// The other claims that lack the finalizer, by name.
    unprotected: BTreeMap<String, ObjectMeta>,
    /// When the last list of pods was requested.
    pods_listed_at: Duration,
    waits: Vec<Wait>,
    /// The first write that has failed. It does not stop the writes to other claims.
    failure: Option<String>,
}

impl ClaimsAttempt {
    pub(crate) fn new(namespace: &str) -> ClaimsAttempt {
        ClaimsAttempt { namespace: namespace.to_owned(), ..ClaimsAttempt::default() }
    }

    pub(crate) fn step(&mut self, now: Duration, answer: Option<Answer>) -> Step {
        match (std::mem::take(&mut self.stage), answer) {
            (Stage::Start, None) => {
                *self = ClaimsAttempt { stage: Stage::ListClaims, ..ClaimsAttempt::new(&self.namespace) };
                Step::List(Controller::Claims.resource(), self.namespace.clone(), &[])
            }
            (_, Some(Answer::Listed(Err(reason)))) => Step::retry(reason),
            (Stage::ListClaims, Some(Answer::Listed(Ok(())))) if !self.unused.is_empty() => {
                self.list_pods(now)
            }
            (Stage::ListPods, Some(Answer::Listed(Ok(())))) if self.has_expired(now) => Step::retry(TOO_SLOW),
            (Stage::ListClaims | Stage::ListPods, Some(Answer::Listed(Ok(())))) => self.next_write(now),
            (Stage::Write(target), Some(Answer::Reply(reply))) => {
                if let Some(reason) = write_failure(reply) {
                    self.failure.get_or_insert(format!("{target}: {reason}"));
                }
                self.next_write(now)
            }
            _ => Step::retry(WRONG_ANSWER),
        }
    }

    pub(crate) fn add_listed(&mut self, object: &MetaRef<'_>) {
        match self.stage {
            Stage::ListClaims => self.add_claim(object),
            Stage::ListPods => self.add_pod(object),
            Stage::Start | Stage::Write(_) => {}
        }
    }

    fn add_claim(&mut self, claim: &MetaRef<'_>) {
        let candidate = Controller::Claims.is_candidate(claim).then(|| claim.to_owned());
        if let Some(claim) = candidate.filter(finalizer::has_preconditions) {
            let claims = if claim.being_deleted { &mut self.unused } else { &mut self.unprotected };
            claims.insert(claim.name.clone(), claim);
        }
    }

    fn add_pod(&mut self, pod: &MetaRef<'_>) {
        let (used, verb) = match pod::uses(pod) {
            Some(mut uses) => {
                uses.retain(|it| self.unused.get(&it.claim).is_some_and(|claim| it.applies(pod, claim)));
                (uses.into_iter().map(|it| it.claim).collect(), "uses it")
            }
            None => (self.unused.keys().cloned().collect::<Vec<_>>(), "cannot be read, and may use it"),
        };
        for claim in used.iter().filter_map(|name| self.unused.remove(name)) {
            self.waits.push(Wait {
                object: Key::new(&self.namespace, &claim.name),
                blocker: Some(Key::new(&self.namespace, pod.name)),
                reason: format!("the pod {} {verb}", pod.name),
            });
        }
    }

    fn list_pods(&mut self, now: Duration) -> Step {
        (self.stage, self.pods_listed_at) = (Stage::ListPods, now);
        Step::List(Controller::Claims.blocker_resource(), self.namespace.clone(), pod::FIELDS)
    }

    /// Whether a claim remains to be released, but the list of pods is too old for that (S7).
    fn has_expired(&self, now: Duration) -> bool {
        !self.unused.is_empty() && valid_until(self.pods_listed_at) < now
    }

    fn next_write(&mut self, now: Duration) -> Step {
        if self.has_expired(now) {
            return self.list_pods(now);
        }
        let Some((name, claim)) = self.unused.pop_first().or_else(|| self.unprotected.pop_first()) else {
            let waits = std::mem::take(&mut self.waits);
            return Step::Done(self.failure.take().map_or(Outcome::Finished(waits), Outcome::Retry));
        };
        let target = Controller::Claims.target(&Key::new(&self.namespace, &name));
        let step = if claim.being_deleted {
            finalizer::remove(&target, &claim, CLAIM_FINALIZER, "no pod uses it".into())
        } else {
            finalizer::add(&target, &claim, CLAIM_FINALIZER)
        };
        self.stage = Stage::Write(target);
        step
    }
}
