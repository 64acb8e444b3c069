//! Tests of the client against servers on loopback. The tests of logging are a separate binary.
#![allow(clippy::unwrap_used, clippy::panic, reason = "a test fails by panicking")]

mod credentials;
mod hostile;
mod http;
mod kubeconfig;
mod kubectl;
mod overload;
mod ping;
mod support;
mod tls;
mod watch;
