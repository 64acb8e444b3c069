//! The attempts of all three controllers, behind one type.

use std::time::Duration;

use gc_api::MetaRef;

use crate::claims::ClaimsAttempt;
use crate::single::SingleAttempt;
use crate::{Answer, Controller, Key, Step, Tracker};

/// One attempt at a key. Call [`Attempt::step`] with `None` first, and then with the answer to each step, until it
/// returns [`Step::Done`].
#[derive(Debug)]
pub struct Attempt(Kind);

#[derive(Debug)]
enum Kind {
    Claims(ClaimsAttempt),
    Single(SingleAttempt),
}

impl Attempt {
    /// An attempt at a key that the controller's [`Tracker`] has returned.
    pub fn new(controller: Controller, key: &Key) -> Attempt {
        Attempt(match controller {
            Controller::Claims => Kind::Claims(ClaimsAttempt::new(&key.namespace)),
            Controller::Volumes | Controller::NodelessPods => {
                Kind::Single(SingleAttempt::new(controller, key))
            }
        })
    }

    /// Processes the answer to the last step, and returns the next step. `now` must never decrease.
    pub fn step(&mut self, now: Duration, tracker: &Tracker, answer: Option<Answer>) -> Step {
        match &mut self.0 {
            Kind::Claims(attempt) => attempt.step(now, answer),
            Kind::Single(attempt) => attempt.step(now, tracker, answer),
        }
    }

    /// Processes an object of the list that [`Step::List`] has asked for.
    pub fn add_listed(&mut self, object: &MetaRef<'_>) {
        if let Kind::Claims(attempt) = &mut self.0 {
            attempt.add_listed(object);
        }
    }
}
