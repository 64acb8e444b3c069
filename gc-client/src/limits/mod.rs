//! Limits the number and the rate of requests. [`Options`](options::Options) has the limits and the timeouts.

pub(crate) mod gate;
pub(crate) mod handshakes;
pub(crate) mod options;
pub(crate) mod rate_limit;
pub(crate) mod seats;
pub(crate) mod semaphore;
pub(crate) mod throttle;
