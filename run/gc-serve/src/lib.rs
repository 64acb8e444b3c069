#![forbid(unsafe_code)]
#![warn(unreachable_pub)]
//! The HTTP server of gc-daemon: health checks, metrics, debug pages and the live page, with TLS and access control.
//!
//! It uses only the standard library, httparse and rustls, because its task is simple: the only request body is a
//! number, each page is a string, and each connection is closed after one response. There are two such servers. The
//! *secure port* has TLS and authentication. The *plain port* listens only on a loopback address, and a [`Guard`] keeps
//! the other users of the machine out.

mod access;
mod answer;
mod certificate;
mod client_certificate;
mod dispatch;
#[cfg(test)]
mod fuzz;
mod guard;
mod live_page;
mod pages;
mod peer;
mod relay;
mod request;
mod routes;
mod server;
mod socket;
mod storage_probe;
mod trash;
mod verbosity;

pub use access::Access;
pub use certificate::{Certificate, CertificateError, Files, TlsSettings, TlsVersion};
pub use guard::Guard;
pub use live_page::commands::WriteCommand;
pub use pages::{FlagValues, Pages, ToConfig};
pub use relay::{PluginPages, ReadPast, ReadWhy, relay};
pub use server::{Port, SECURE_CONNECTIONS_MAX, Security, Server};

// The example in the README runs as a test.
#[cfg(doctest)]
#[doc = include_str!("../README.md")]
struct Readme;
