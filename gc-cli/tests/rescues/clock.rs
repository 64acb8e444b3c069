//! The time of the simulation. It passes only with requests, with the pauses of a command, and between commands.

use std::cell::RefCell;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use gc_tests::random::Random;
use gc_tests::sim::{ApiServer, Timestamp};
use gc_threads::Scheduler;

/// 2027-01-01T00:00:00Z.
const START: Duration = Duration::from_secs(1_798_761_600);

/// The time since the Unix epoch, which the plugin and the API server share.
#[derive(Clone)]
pub struct Clock(Arc<Mutex<Duration>>);

impl Clock {
    pub fn new() -> Clock {
        Clock(Arc::new(Mutex::new(START)))
    }

    pub fn now(&self) -> Timestamp {
        Timestamp::UNIX_EPOCH + *self.0.lock().unwrap()
    }

    pub fn advance(&self, server: &mut ApiServer, duration: Duration) {
        *self.0.lock().unwrap() += duration;
        server.simulated_time = Some(self.now());
    }
}

/// Gives one command the simulated time, and lets the seed order its parallel requests.
pub struct SeededScheduler {
    pub clock: Clock,
    pub random: RefCell<Random>,
}

impl Scheduler for SeededScheduler {
    fn now(&self) -> Duration {
        *self.clock.0.lock().unwrap()
    }

    fn sleep(&self, duration: Duration) {
        *self.clock.0.lock().unwrap() += duration;
    }

    fn choose(&self, count: usize) -> usize {
        self.random.borrow_mut().below(count)
    }
}

pub fn now(server: &ApiServer) -> Timestamp {
    server.simulated_time.unwrap()
}
