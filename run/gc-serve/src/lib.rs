#![forbid(unsafe_code)]
#![warn(unreachable_pub)]
//! The HTTP server of gc-daemon: health checks, metrics, debug pages and the [`Routes`] of optional parts, with TLS and
//! access control.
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
mod pages;
mod peer;
mod request;
mod routes;
mod server;
pub mod socket;
mod verbosity;

pub use access::{Access, Viewer};
pub use answer::{Answer, EVENTS, HTML, JSON};
pub use certificate::{Certificate, CertificateError, Files, TlsSettings, TlsVersion};
pub use dispatch::{FOREIGN_HOST, is_local};
pub use guard::{Guard, STRANGER, sent_token};
pub use pages::{FlagValues, Pages, Routes, ToConfig};
pub use request::{HEADERS_MAX, Query, parameter, parse_query};
pub use server::{Port, SECURE_CONNECTIONS_MAX, Security, Server};

// The example in the README runs as a test.
#[cfg(doctest)]
#[doc = include_str!("../README.md")]
struct Readme;
