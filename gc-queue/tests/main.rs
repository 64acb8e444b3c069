//! Tests of the queue's contract.

mod async_tasks;
mod client_go;
mod custom_limiter;
mod flow_limits;
mod memory;
mod model;
mod no_lost_work;
mod owned_guard;
mod priorities;
mod reports;
mod retry_rate;
mod script;
mod task;
mod workers;
