#![doc = include_str!("../README.md")]
#![forbid(unsafe_code)]

mod api;
mod auth;
mod certificates;
mod config;
mod config_error;
mod credential;
mod delete_response;
mod discovery;
mod dry_run;
mod environment;
mod error;
mod exec;
mod fields;
mod files;
mod gate;
mod http;
mod kubeconfig;
mod kubectl;
mod kubectl_flags;
mod kuberc;
mod list;
mod list_objects;
mod load;
mod options;
mod outages;
mod proxy;
mod rate_limit;
mod rate_token;
mod request_counts;
mod retry;
mod review;
mod secret;
mod semaphore;
mod session;
mod similar;
mod timeout_reader;
mod tls;
mod tls_settings;
mod warnings;
mod watch;
pub mod wire;
mod writer;

pub use api::MERGE_PATCH;
pub use config::Config;
pub use config_error::ConfigError;
pub use discovery::{Get, ResourceNames, discover, discover_with};
pub use error::parse_status;
pub use fields::Fields;
pub use files::{file_error, read_file};
pub use gc_api::{
    ApiResource, Discovery, Error, Field, Malformed, MetaRef, NamespaceFilter, ObjectFields, ObjectMeta,
    OwnerReference, OwnerReferenceRef, PatchType, Propagation, Status, Terminating, WatchEvent,
};
pub use http::{Client, Method, Request, Response, StatusCode, Stream};
pub use kubectl_flags::KubectlFlags;
pub use options::Options;
pub use rate_token::RateToken;
pub use request_counts::RequestCounts;
pub use review::Review;
pub use similar::similar_resource;
pub use tls::CONNECTION_REFUSED;
pub use watch::{Reflector, ReflectorOptions, list_watch};
pub use writer::{DeleteOptions, Writer};
