//! Opens a connection that continues in another protocol, such as WebSocket.

use std::io::{Read, Write};
use std::sync::Arc;
use std::time::Duration;

use ureq::http::{HeaderMap, StatusCode, Uri};
use ureq::unversioned::transport::time::Instant;
use ureq::unversioned::transport::{Connector, NextTimeout, TransportAdapter};

use super::Client;
use super::exchange::Delivery;
use super::message::{Request, invalid};
use crate::Error;
use crate::tls::connector;
use crate::tls::handover::Handover;

impl Client {
    /// Sends a GET with the `headers` that ask for another protocol, through the proxy and with the credentials of all
    /// requests. Returns the headers of the response, and the connection.
    ///
    /// `within` is the timeout for each read and write. Written bytes may wait for the next read. The request is retried
    /// as in [`Client::open`], and [`Client::shut_down`] does not close the connection.
    ///
    /// # Errors
    ///
    /// As [`Client::send`], and [`Error::Status`] for any status but 101.
    pub fn upgrade(
        &self,
        path: &str,
        headers: &HeaderMap,
        within: Duration,
    ) -> Result<(HeaderMap, impl Read + Write + Send + use<>), Error> {
        let request = Request::get(path, "");
        let url = format!("{}{path}", self.inner.server.base);
        let target: Uri = url.parse().map_err(|_| invalid(&request, "the path is not valid in a URL"))?;
        let resolver = &self.inner.session.resolver;
        let mut retry = self.retry();
        loop {
            let mut current = self.inner.session.current(&self.inner.gate)?;
            let added = headers.iter().map(|(name, value)| (name.clone(), value.clone()));
            current.headers = current.headers.iter().cloned().chain(added).collect();

            let (heir, handed_over) = crossbeam_channel::bounded(1);
            let chain = connector::chain(current.agents.connector.clone(), resolver.clone());
            let chain = chain.chain(Handover { target: target.clone(), heir });
            let agent = ureq::Agent::with_parts(current.agents.api.config().clone(), chain, resolver.clone());
            let response = match self.inner.server.start(&current, &request, &agent, within, Delivery::Whole)
            {
                Ok(response) => response,
                Err(failure) if self.inner.can_retry(&mut retry, &current, &failure)? => continue,
                Err(failure) => return Err(failure.error),
            };
            if response.status() != StatusCode::SWITCHING_PROTOCOLS {
                let response =
                    self.inner.server.finish(response, &request).map_err(|failure| failure.error)?;
                if response.code == 401 && self.inner.renew(&mut retry, &current)? {
                    continue;
                }
                return Err(response.status().into());
            }

            // The response or the agent may still have the connection.
            let (head, body) = response.into_parts();
            drop(body);
            drop(agent);
            let transport =
                handed_over.try_recv().map_err(|_| invalid(&request, "bug: the connection is lost"))?;
            let mut connection = TransportAdapter::new(transport, Arc::new(Instant::now));
            let timeout = Some(within.into());
            connection.set_timeout(NextTimeout {
                per_read: timeout,
                per_write: timeout,
                ..NextTimeout::default()
            });
            return Ok((head.headers, connection));
        }
    }
}
