//! Queries the HTTP endpoints of gc-daemon.

use gc_client::{Client, Config, Options, Request};
use gc_core::api::escape_into;
use gc_graph::Coordinate;
use serde::de::DeserializeOwned;

use crate::failure::Failure;

/// A client for the HTTP endpoints of gc-daemon.
pub(crate) struct Daemon {
    url: String,
    client: Client,
}

impl Daemon {
    pub(crate) fn new(url: &str) -> Result<Daemon, Failure> {
        let client = Client::new(&Config::plain(url), &Options::default());
        let client = client.map_err(|error| Failure::Other(format!("--daemon {url}: {error}")))?;
        Ok(Daemon { url: url.to_owned(), client })
    }

    pub(crate) fn get<T: DeserializeOwned>(&self, path: &str) -> Result<T, Failure> {
        let failed = |why: String| Failure::Other(format!("--daemon {}: {why}", self.url));
        let answer = self.client.send_ok(&Request::get(path, "application/json"));
        let answer = answer.map_err(|error| failed(error.to_string()))?;
        serde_json::from_slice(&answer.body)
            .map_err(|error| failed(format!("the answer is not from gc-daemon: {error}")))
    }

    /// Asks gc-daemon for the objects that match `text`. [`gc_core::explain::search`] describes the matching.
    pub(crate) fn search(&self, text: &str) -> Result<Vec<Coordinate>, Failure> {
        let mut path = "/ui/search?text=".to_owned();
        escape_into(&mut path, text);
        self.get(&path)
    }
}
