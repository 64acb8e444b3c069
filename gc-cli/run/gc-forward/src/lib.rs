#![doc = include_str!("../README.md")]
#![forbid(unsafe_code)]

mod http;
mod tunnel;

use std::io::{Read, Write};
use std::time::Duration;

use gc_client::{Error, Response};
use gc_read_client::Server;
use tungstenite::handshake::client::generate_key;
use tungstenite::handshake::derive_accept_key;
use tungstenite::http::{HeaderMap, HeaderValue, header};

use crate::tunnel::Tunnel;

/// If the pod is silent for this long, a read fails.
const SILENCE_MAX: Duration = Duration::from_secs(60);

/// A TCP port of a pod.
#[derive(Clone, Debug)]
pub struct PodPort {
    server: Server,
    path: String,
}

impl PodPort {
    /// Sends nothing yet.
    pub fn new(server: &Server, namespace: &str, pod: &str, port: u16) -> PodPort {
        let path = format!("/api/v1/namespaces/{namespace}/pods/{pod}/portforward?ports={port}");
        PodPort { server: server.clone(), path }
    }

    /// Opens a connection to the port. If nothing listens there, the first read fails.
    ///
    /// # Errors
    ///
    /// As [`Server::upgrade`], and [`Error::Transport`] if the answer is not that of a WebSocket server.
    pub fn connect(&self) -> Result<impl Read + Write + Send + use<>, Error> {
        let key = generate_key();
        let headers = HeaderMap::from_iter([
            (header::CONNECTION, HeaderValue::from_static("Upgrade")),
            (header::UPGRADE, HeaderValue::from_static("websocket")),
            (header::SEC_WEBSOCKET_VERSION, HeaderValue::from_static("13")),
            (header::SEC_WEBSOCKET_PROTOCOL, HeaderValue::from_static("v4.channel.k8s.io")),
            (header::SEC_WEBSOCKET_KEY, HeaderValue::from_str(&key).map_err(|error| self.failure(error))?),
        ]);
        let (answer, connection) = self.server.upgrade(&self.path, &headers, SILENCE_MAX)?;
        let expected = derive_accept_key(key.as_bytes());
        if answer.get(header::SEC_WEBSOCKET_ACCEPT).is_none_or(|accepted| *accepted != expected) {
            return Err(self.failure("the server or a proxy does not speak WebSocket"));
        }
        Ok(Tunnel::new(connection))
    }

    /// Sends a GET on a new connection to an HTTP server that states the length of each body.
    ///
    /// # Errors
    ///
    /// As [`PodPort::connect`], and [`Error::Transport`] if the response is incomplete. Any status from the pod is `Ok`.
    pub fn get(&self, target: &str) -> Result<Response, Error> {
        http::get(self.connect()?, target).map_err(|error| self.failure(error))
    }

    fn failure(&self, cause: impl std::fmt::Display) -> Error {
        Error::Transport { request: format!("GET {}", self.path), cause: cause.to_string() }
    }
}
