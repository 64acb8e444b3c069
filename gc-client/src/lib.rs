#![doc = include_str!("../README.md")]
#![forbid(unsafe_code)]

mod api;
mod http;
mod limits;
mod login;
mod settings;
mod tls;
mod watch;
pub mod wire;

pub use api::discovery::{Get, ResourceNames, discover, discover_with};
pub use api::read::MERGE_PATCH;
pub use api::review::Review;
pub use api::similar::similar_resource;
pub use api::watch_error::watch_error;
pub use api::writer::{DeleteOptions, Writer};
pub use gc_api::{
    ApiResource, Discovery, Error, Field, ListQuery, Malformed, MetaRef, NamespaceFilter, ObjectFields,
    ObjectMeta, OwnerReference, OwnerReferenceRef, PatchType, Propagation, Status, Terminating, WatchEvent,
};
pub use http::rate_token::RateToken;
pub use http::request_counts::RequestCounts;
pub use http::{Client, HeaderMap, Method, Request, Response, StatusCode, Stream};
pub use limits::options::Options;
pub use limits::seats::Seats;
pub use limits::throttle::Seat;
pub use login::config::Config;
pub use login::kubectl_flags::KubectlFlags;
pub use settings::error::ConfigError;
pub use settings::files::{decode_text, file_error, read_file};
pub use settings::yaml::{exceeded_yaml_limit, yaml_options};
pub use tls::certificates::crypto_provider;
pub use tls::connector::CONNECTION_REFUSED;
pub use watch::{Reflector, ReflectorOptions, list_watch};
pub use wire::fields::Fields;
pub use wire::status::parse_status;
