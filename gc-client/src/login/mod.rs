//! Finds the server and the credentials, in a kubeconfig or in a pod. `session` renews the credentials while the client
//! runs.

mod auth;
pub(crate) mod config;
mod credential;
mod exec;
mod kubeconfig;
mod kubectl;
pub(crate) mod kubectl_flags;
mod kuberc;
mod load;
pub(crate) mod session;
