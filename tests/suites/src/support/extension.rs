//! A small HTTPS server that kube-apiserver calls as an aggregated API or as a webhook.

use std::io::{self, Read, Write};
use std::net::TcpStream;
use std::sync::Arc;
use std::thread;
use std::time::Duration;

use gc_client::ApiResource;
use rustls::pki_types::{PrivateKeyDer, PrivatePkcs8KeyDer};
use rustls::{ServerConfig, ServerConnection, StreamOwned};
use serde_json::{Value, json};

use crate::support::api::Api;
use crate::support::failure::{Doing, Result};
use crate::support::kinds;
use crate::support::net;

/// The verbs that a garbage collector needs.
pub const ALL_VERBS: &[&str] = &["get", "list", "watch", "delete", "patch"];

/// A request from kube-apiserver.
pub struct Request<'r> {
    pub method: &'r str,
    pub path: &'r str,
    /// The part of the URL after `?`.
    pub query: &'r str,
    pub is_watch: bool,
    pub body: Value,
}

/// The answer to a [`Request`].
#[derive(Default)]
pub struct Response {
    pub code: u16,
    pub body: String,
    /// The value of the `Date` header. With `None`, kube-apiserver fills in its own time.
    pub date: Option<&'static str>,
    /// How long the connection stays open after the body is sent, to imitate a watch.
    pub open_for: Duration,
}

impl Response {
    pub fn new(code: u16, body: &(impl ToString + ?Sized)) -> Response {
        Response { code, body: body.to_string(), ..Response::default() }
    }
}

/// Starts an HTTPS server that answers each request with `handle` and runs until the process ends. Returns its port,
/// and its certificate in PEM format.
pub fn listen(handle: impl Fn(&Request<'_>) -> Response + Send + Sync + 'static) -> Result<(u16, String)> {
    listen_as(vec!["localhost".to_owned()], handle)
}

/// Like [`listen`], with a certificate for the host names in `names`.
pub fn listen_as(
    names: Vec<String>,
    handle: impl Fn(&Request<'_>) -> Response + Send + Sync + 'static,
) -> Result<(u16, String)> {
    let (config, certificate) = tls(names)?;
    let config = Arc::new(config);
    let address = net::serve("extension", move |client| answer(client, Arc::clone(&config), &handle))?;
    Ok((address.port(), certificate))
}

/// Creates a Service in `namespace` and an APIService, so that the server at `port` serves the version `v1` of `group`.
/// Returns the path of the APIService.
pub fn register(api: &Api, group: &str, namespace: &str, port: u16) -> Result<String> {
    let name = group.replace('.', "-");
    let spec = json!({ "type": "ExternalName", "externalName": "localhost" });
    let service = json!({ "metadata": { "name": name }, "spec": spec });
    api.create(&kinds::service().path(namespace, ""), &service)?;
    create_api_service(api, group, &json!({ "namespace": namespace, "name": name, "port": port }))
}

/// Creates an APIService that sends requests for the version `v1` of `group` to `service`, and returns its path.
pub fn create_api_service(api: &Api, group: &str, service: &Value) -> Result<String> {
    let name = format!("v1.{group}");
    let spec = json!({
        "group": group,
        "version": "v1",
        "groupPriorityMinimum": 100,
        "versionPriority": 100,
        "insecureSkipTLSVerify": true,
        "service": service,
    });
    api.create(&kinds::api_service().path("", ""), &json!({ "metadata": { "name": name }, "spec": spec }))?;
    Ok(kinds::api_service().path("", &name))
}

/// A discovery response with one entry for each pair of a resource name and its verbs in `resources`. The parameter
/// `resource` only supplies the API version and the kind, which are the same for all entries.
pub fn discovery(resource: &ApiResource, resources: &[(&str, &[&str])]) -> Response {
    let described = resources.iter().map(|(name, verbs)| {
        json!({ "name": name, "singularName": "", "kind": resource.kind, "namespaced": true, "verbs": verbs })
    });
    let (version, described) = (resource.api_version(), described.collect::<Value>());
    let list = json!({ "kind": "APIResourceList", "apiVersion": "v1", "groupVersion": version, "resources": described });
    Response::new(200, &list)
}

pub fn tls(names: Vec<String>) -> Result<(ServerConfig, String)> {
    let cannot = || "cannot make a certificate".to_owned();
    let own = rcgen::generate_simple_self_signed(names).doing(cannot)?;
    let key = PrivateKeyDer::Pkcs8(PrivatePkcs8KeyDer::from(own.signing_key.serialize_der()));
    let config = ServerConfig::builder_with_provider(gc_client::crypto_provider())
        .with_safe_default_protocol_versions()
        .doing(cannot)?
        .with_no_client_auth()
        .with_single_cert(vec![own.cert.der().clone()], key)
        .doing(cannot)?;
    Ok((config, own.cert.pem()))
}

/// Answers one request and closes the connection.
fn answer(
    client: TcpStream,
    config: Arc<ServerConfig>,
    handle: &impl Fn(&Request<'_>) -> Response,
) -> io::Result<()> {
    let connection = ServerConnection::new(config).map_err(io::Error::other)?;
    let mut stream = StreamOwned::new(connection, client);
    let mut head = Vec::new();
    while !head.ends_with(b"\r\n\r\n") {
        let mut byte = [0];
        stream.read_exact(&mut byte)?;
        head.push(byte[0]);
    }
    let head = String::from_utf8_lossy(&head);
    let mut words = head.split(' ');
    let (method, target) = (words.next().unwrap_or_default(), words.next().unwrap_or_default());
    let (path, query) = target.split_once('?').unwrap_or((target, ""));
    let mut bodies = serde_json::Deserializer::from_reader(&mut stream).into_iter();
    let body = if method == "GET" { None } else { bodies.next().transpose()? }.unwrap_or_default();
    let Response { code, body, date, open_for } =
        handle(&Request { method, path, query, is_watch: head.contains("watch=true"), body });
    let date = date.map(|date| format!("Date: {date}\r\n")).unwrap_or_default();
    write!(
        stream,
        "HTTP/1.1 {code} -\r\n{date}Content-Type: application/json\r\nConnection: close\r\n\r\n{body}"
    )?;
    stream.flush()?;
    thread::sleep(open_for);
    stream.conn.send_close_notify();
    stream.flush()
}
