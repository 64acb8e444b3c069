#![doc = include_str!("../README.md")]
#![forbid(unsafe_code)]

// `tests/src/encode.rs`, which is included below, refers to this crate as `gc_client`.
#[cfg(test)]
extern crate self as gc_client;

mod api;
mod auth;
mod certificates;
mod config;
mod discovery;
mod dry_run;
#[cfg(test)]
#[allow(dead_code, reason = "the tests need a part of the encoder")]
#[path = "../../tests/src/encode.rs"]
mod encode;
mod error;
mod exec;
mod fields;
mod gate;
mod http;
mod kubeconfig;
mod kubectl;
mod kuberc;
mod list;
mod outages;
mod proxy;
mod rate_limit;
mod request_counts;
mod retry;
mod review;
mod secret;
mod session;
mod similar;
mod tls;
mod warnings;
mod watch;
pub mod wire;
mod writer;

pub use api::MERGE_PATCH;
pub use config::{Config, ConfigError, file_error, read_file};
pub use discovery::{Get, ResourceNames, discover, discover_with};
pub use error::parse_status;
pub use fields::Fields;
pub use gc_api::{
    ApiResource, Discovery, Error, Field, Malformed, MetaRef, ObjectFields, ObjectMeta, OwnerReference,
    OwnerReferenceRef, PatchType, Propagation, Status, WatchEvent,
};
pub use http::{Client, Method, Options, Request, Response, StatusCode, Stream};
pub use kubectl::KubectlFlags;
pub use rate_limit::RateToken;
pub use request_counts::RequestCounts;
pub use review::Review;
pub use similar::similar_resource;
pub use watch::{Reflector, ReflectorOptions, list_watch};
pub use writer::{DeleteOptions, Writer};
