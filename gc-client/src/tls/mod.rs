//! Opens connections, with TLS and through proxies. Reads certificates and keys, and decides whether to trust a server.

pub(crate) mod certificates;
pub(crate) mod connection_budget;
pub(crate) mod connector;
pub(crate) mod handover;
mod hedge;
mod keep_alive;
pub(crate) mod pem;
