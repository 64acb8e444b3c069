//! Tokens with which a caller waits for the rate limit before it prepares a request.

use std::marker::PhantomData;
use std::time::Instant;

use crossbeam_channel::never;

use crate::limits::rate_limit::RateLimit;
use crate::{Client, Error};

/// Lets the next request of this thread pass the rate limit without waiting. If the token is dropped before such a
/// request, other requests can use it.
#[must_use]
pub struct RateToken<'c> {
    /// `None` if the rate is not limited, or if the thread already had a token.
    rate: Option<&'c RateLimit>,
    /// The token belongs to a thread, so it must not be `Send`.
    thread: PhantomData<*const ()>,
}

impl Client {
    /// Waits for the rate limit ([`Options::qps`](crate::Options::qps)) in advance, so that the duration of the next
    /// request says how fast the server is. Returns at once if this thread already has a token.
    ///
    /// # Errors
    ///
    /// [`Error::ShutDown`].
    pub fn wait_for_token(&self) -> Result<RateToken<'_>, Error> {
        self.take_token(false)
    }

    /// Like [`Client::wait_for_token`], for the first request of new work. Only a few threads can reserve such tokens
    /// at a time, and they let other requests go first. The requests of work in progress therefore stay close together.
    ///
    /// # Errors
    ///
    /// [`Error::ShutDown`].
    pub fn wait_for_turn(&self) -> Result<RateToken<'_>, Error> {
        self.take_token(true)
    }

    /// When this thread began to wait for its [`RateToken`]. `None` if it has no unspent token.
    pub fn token_asked_at(&self) -> Option<Instant> {
        self.gate().rate.as_ref()?.asked_at()
    }

    fn take_token(&self, is_turn: bool) -> Result<RateToken<'_>, Error> {
        let gate = self.gate();
        let Some(rate) = gate.rate.as_ref().filter(|_| self.token_asked_at().is_none()) else {
            return Ok(RateToken { rate: None, thread: PhantomData });
        };
        let asked_at = Instant::now();
        if is_turn {
            let turn = gate.wait(&rate.turns, &never())?;
            let mut left = rate.longest_yield();
            loop {
                let wait = rate.next_token_in().min(left);
                if wait.is_zero() {
                    break;
                }
                gate.pause(wait)?;
                left -= wait;
            }
            turn.detach();
        }
        let wait = rate.hold(asked_at, is_turn);
        let token = RateToken { rate: Some(rate), thread: PhantomData };
        gate.pause(wait)?;
        Ok(token)
    }
}

impl Drop for RateToken<'_> {
    fn drop(&mut self) {
        if let Some(rate) = self.rate {
            rate.give_back();
        }
    }
}

impl std::fmt::Debug for RateToken<'_> {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("RateToken").finish_non_exhaustive()
    }
}
