//! Tests of the client against servers on loopback. The tests of logging are a separate binary.
#![allow(clippy::unwrap_used, clippy::panic, reason = "a test fails by panicking")]

mod credentials;
#[allow(dead_code, reason = "these tests need a part of the encoder")]
#[path = "../../tests/src/encode.rs"]
mod encode;
mod hostile;
mod http;
mod kubeconfig;
mod kubectl;
mod support;
mod tls;
mod watch;
