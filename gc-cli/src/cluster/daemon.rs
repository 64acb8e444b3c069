//! Queries the HTTP endpoints of gc-daemon.

use gc_api::escape_into;
use gc_client::{Client, Config, Error, Options, Request};
use gc_forward::PodPort;
use gc_graph::Coordinate;
use serde::de::DeserializeOwned;

use crate::cluster::port_forward::PortForward;
use crate::output::failure::Failure;

/// A client for the HTTP endpoints of gc-daemon.
pub(crate) struct Daemon {
    /// How errors name this gc-daemon.
    label: String,
    route: Route,
    /// From `?token=` in the address. Empty if there is none.
    token: String,
}

enum Route {
    Address(Client),
    Pod(PodPort),
}

impl Daemon {
    pub(crate) fn new(url: &str) -> Result<Daemon, Failure> {
        Daemon::of_flag("--daemon", url)
    }

    /// Errors name `flag` as the source of the address.
    pub(crate) fn of_flag(flag: &str, url: &str) -> Result<Daemon, Failure> {
        let (url, token) = url.split_once("?token=").unwrap_or((url, ""));
        let client = Client::new(&Config::plain(url), &Options::default());
        let client = client.map_err(|error| Failure::new(format!("{flag} {url}")).because(error))?;
        Ok(Daemon { label: format!("{flag} {url}"), route: Route::Address(client), token: token.into() })
    }

    pub(crate) fn behind(PortForward { pod, port }: PortForward) -> Daemon {
        Daemon { label: format!("gc-daemon in {pod}"), route: Route::Pod(port), token: String::new() }
    }

    pub(crate) fn get<T: DeserializeOwned>(&self, path: &str) -> Result<T, Failure> {
        let failed = |why: String| Failure::new(&self.label).because(why);
        let target = self::path(path, &[("token", &self.token)]);
        let answer = match &self.route {
            Route::Address(client) => client.send(&Request::get(&target, "application/json")),
            Route::Pod(port) => port.get(&target),
        };
        let answer = answer.map_err(|error| failed(error.to_string()))?;
        let why = match answer.code {
            ..300 => match serde_json::from_slice(&answer.body) {
                Ok(page) => return Ok(page),
                Err(error) => format!("the answer is not from gc-daemon: {error}"),
            },
            404 => {
                let path = path.split('?').next().unwrap_or_default();
                format!("there is no page {path}; upgrade gc-daemon to the version of this plugin")
            }
            403 => "gc-daemon answers only root and its own user; connect as one of them, or end the address with \
                    ?token=TOKEN, which gc-daemon has logged at its last start"
                .into(),
            _ => Error::from(answer.status()).to_string(),
        };
        Err(failed(why))
    }

    /// The patterns of `--namespaces`. Empty if there are none, or if gc-daemon does not say.
    pub(crate) fn namespaces(&self) -> Vec<String> {
        self.flag("namespaces").unwrap_or_default().split_terminator(',').map(String::from).collect()
    }

    /// The value of a flag, which is empty if it is not set. `None` if gc-daemon does not say.
    pub(crate) fn flag(&self, name: &str) -> Option<String> {
        let flags: serde_json::Value = self.get("/configz").ok()?;
        Some(flags[name].as_str().unwrap_or_default().into())
    }

    /// The namespace and the name of the Lease. `None` without leader election, or if gc-daemon does not say.
    pub(crate) fn lease(&self) -> Option<(String, String)> {
        let flags: serde_json::Value = self.get("/configz").ok()?;
        let flag = |name: &str| flags[format!("leader-elect{name}")].as_str().map(String::from);
        flag("").filter(|is_on| is_on == "true").and(flag("-resource-namespace").zip(flag("-resource-name")))
    }

    /// Whether gc-daemon knows the object, and knows neither an owner nor a dependent of it.
    pub(crate) fn sees_no_relatives(&self, uid: &str) -> bool {
        let Ok(relatives) = self.get::<serde_json::Value>(&path("/ui/relatives", &[("uid", uid)])) else {
            return false;
        };
        relatives["isComplete"] == true && relatives["objects"].as_array().is_some_and(|it| it.len() == 1)
    }

    /// Asks gc-daemon for the objects that match `text`. [`gc_explain::search`] describes the matching.
    pub(crate) fn search(&self, text: &str) -> Result<Vec<Coordinate>, Failure> {
        self.get(&path("/ui/search", &[("text", text)]))
    }
}

/// Appends the parameters that are not empty to the path of a page.
pub(crate) fn path(page: &str, parameters: &[(&str, &str)]) -> String {
    let mut path = page.to_owned();
    for (key, value) in parameters.iter().filter(|(_, value)| !value.is_empty()) {
        let separator = if path.contains('?') { "&" } else { "?" };
        path.extend([separator, key, "="]);
        escape_into(&mut path, value);
    }
    path
}
