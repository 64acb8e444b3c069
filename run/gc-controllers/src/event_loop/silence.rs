//! Notices for the health checks that the API server has stopped answering. No decision depends on this.
//!
//! The watches notice it only after a minute, because a server that is frozen or shuts down keeps them open.

use gc_client::{Client, StatusCode};
use gc_telemetry::health::Health;
use log::{info, warn};

/// After this many seconds without an answer, the server counts as silent. Five pings fall into this time, and even a
/// busy server answers them, because it does not queue them. Ticks are counted, so that the time in which this process
/// was suspended is not held against the server.
const SILENT_AFTER_TICKS: u32 = 10;

/// Counts the ticks since the last answer to any request.
#[derive(Default)]
pub(super) struct Silence {
    answers: u64,
    ticks: u32,
}

impl Silence {
    /// Call this once a second.
    pub(super) fn report(&mut self, client: &Client, health: &Health) {
        // Without pings, a healthy server gets no request for minutes.
        if !client.can_ping() {
            return;
        }
        let counts = client.request_counts().snapshot();
        let answers = counts.into_iter().filter(|((_, status), _)| is_from_server(*status));
        let is_silent = self.tick(answers.map(|(_, count)| count).sum());
        let was_silent = std::mem::replace(&mut health.state().is_server_silent, is_silent);
        match (was_silent, is_silent) {
            (false, true) => warn!("the API server has not answered for {SILENT_AFTER_TICKS} s"),
            (true, false) => info!("the API server answers again"),
            _ => {}
        }
    }

    /// Returns whether the server is silent. `answers` counts all answers so far.
    fn tick(&mut self, answers: u64) -> bool {
        self.ticks = if answers == self.answers { self.ticks.saturating_add(1) } else { 0 };
        self.answers = answers;
        SILENT_AFTER_TICKS <= self.ticks
    }
}

/// A proxy answers 502 to 504 in the place of a server that is down.
fn is_from_server(status: Option<StatusCode>) -> bool {
    status.is_some_and(|status| !(502..=504).contains(&status.as_u16()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn r2_server_is_silent_until_its_next_answer() {
        let mut silence = Silence::default();
        assert!((0..10).all(|_| !silence.tick(5)));
        assert!(silence.tick(5));
        assert!(silence.tick(5));
        assert!(!silence.tick(6));
    }

    #[test]
    fn r2_slow_server_is_not_silent() {
        let mut silence = Silence::default();
        assert!((10..100).all(|second| !silence.tick(second / 10)));
    }

    #[test]
    fn r2_refusals_are_answers_but_proxy_errors_are_not() {
        let is_answer = |code| is_from_server(StatusCode::from_u16(code).ok());
        assert_eq!([200, 403, 429, 500].map(is_answer), [true; 4]);
        assert_eq!([502, 503, 504].map(is_answer), [false; 3]);
        assert!(!is_from_server(None));
    }
}
