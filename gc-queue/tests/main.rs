//! Tests of the queue's contract.

mod client_go;
mod custom_limiter;
mod model;
mod owned_guard;
mod priorities;
mod reports;
mod script;
