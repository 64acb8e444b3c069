//! An aggregated API server that can be told to fail, and a webhook.

use std::io::{self, Read, Write};
use std::net::{Ipv4Addr, TcpListener, TcpStream};
use std::sync::{Arc, Mutex, PoisonError};
use std::thread;
use std::time::Duration;

use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use gc_client::ApiResource;
use rustls::pki_types::{PrivateKeyDer, PrivatePkcs8KeyDer};
use rustls::{ServerConfig, ServerConnection, StreamOwned};
use serde_json::{Value, json};

use crate::assumptions::ask::{self, patch};
use crate::assumptions::servers::{NAMESPACE, Servers, object};
use crate::failure::{Doing, Failure};
use crate::kinds;

/// How long an unresponsive server stalls: longer than kube-apiserver's discovery timeout (5 s).
const SILENCE: Duration = Duration::from_secs(20);

/// The path of the webhook.
const WEBHOOK: &str = "/refuse";

/// How the server answers.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Behavior {
    /// Answers correctly.
    Healthy,
    /// Discovery returns no resources.
    EmptyDiscovery,
    /// Answers 503 to every request.
    Unavailable,
    /// Accepts requests and never answers.
    Unresponsive,
    /// Answers 404 to every request, in plain text.
    NotFound,
}

/// A running server with its APIService.
pub struct Extension {
    pub resource: ApiResource,
    behavior: Arc<Mutex<Behavior>>,
}

impl Extension {
    /// Starts the server, and registers an APIService for the group `NAME.assume.example`.
    pub fn start(servers: &Servers, name: &str) -> Result<Extension, Failure> {
        let resource = kinds::namespaced(&format!("{name}.assume.example"), "v1", "parts", "Part");
        let behavior = Arc::new(Mutex::new(Behavior::Healthy));
        let (port, _) = listen(resource.clone(), Arc::clone(&behavior))?;

        let services = kinds::service();
        let mut service = object(&services, name, Value::Null);
        service["spec"] = json!({ "type": "ExternalName", "externalName": "localhost" });
        ask::create(&servers.first, &services.path(NAMESPACE, ""), &service).expect("a Service")?;
        let api_services = kinds::api_service();
        let mut api_service = object(&api_services, &format!("v1.{}", resource.group), Value::Null);
        api_service["spec"] = json!({
            "group": resource.group,
            "version": "v1",
            "groupPriorityMinimum": 100,
            "versionPriority": 100,
            "insecureSkipTLSVerify": true,
            "service": { "namespace": NAMESPACE, "name": name, "port": port },
        });
        ask::create(&servers.first, &api_services.path("", ""), &api_service).expect("an APIService")?;
        Ok(Extension { resource, behavior })
    }

    /// Changes how the server answers, and makes kube-apiserver ask for its discovery again.
    pub fn set_behavior(&self, servers: &Servers, behavior: Behavior) -> Result<(), Failure> {
        *self.behavior.lock().unwrap_or_else(PoisonError::into_inner) = behavior;
        let path = kinds::api_service().path("", &format!("v1.{}", self.resource.group));
        let change = json!({ "metadata": { "labels": { "behavior": format!("{behavior:?}") } } });
        patch(&servers.first, &path, &change).expect(&path).map(drop)
    }
}

/// Starts an admission webhook that rejects every request with a 404, as if the object did not exist, and returns its
/// `clientConfig`. This imitates the many webhooks that forward the error of a failed lookup.
pub fn start_webhook(resource: ApiResource) -> Result<Value, Failure> {
    let (port, certificate) = listen(resource, Arc::new(Mutex::new(Behavior::Healthy)))?;
    let bundle = BASE64_STANDARD.encode(certificate);
    Ok(json!({ "url": format!("https://localhost:{port}{WEBHOOK}"), "caBundle": bundle }))
}

/// Starts a server that runs until the process ends. Returns its port and certificate.
fn listen(resource: ApiResource, behavior: Arc<Mutex<Behavior>>) -> Result<(u16, String), Failure> {
    let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).doing(|| "no port for an extension".into())?;
    let port = listener.local_addr().doing(|| "no port for an extension".into())?.port();
    let (config, certificate) = tls()?;
    let config = Arc::new(config);
    let accept = move || {
        for client in listener.incoming().map_while(Result::ok) {
            let (config, resource, behavior) = (Arc::clone(&config), resource.clone(), Arc::clone(&behavior));
            let answer = move || answer(client, config, &resource, &behavior).ok();
            // If the thread cannot be spawned, the connection is dropped and the request fails.
            thread::Builder::new().name("extension".into()).spawn(answer).ok();
        }
    };
    thread::Builder::new().name("extension".into()).spawn(accept).doing(|| "no thread".into())?;
    Ok((port, certificate))
}

fn tls() -> Result<(ServerConfig, String), Failure> {
    let cannot = || "cannot make a certificate".to_owned();
    let own = rcgen::generate_simple_self_signed(["localhost".to_owned()]).doing(cannot)?;
    let key = PrivateKeyDer::Pkcs8(PrivatePkcs8KeyDer::from(own.signing_key.serialize_der()));
    let config = ServerConfig::builder_with_provider(Arc::new(rustls::crypto::ring::default_provider()))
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
    resource: &ApiResource,
    behavior: &Mutex<Behavior>,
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
    let path = head.split([' ', '?']).nth(1).unwrap_or_default();
    let behavior = *behavior.lock().unwrap_or_else(PoisonError::into_inner);
    let (status, body) = match behavior {
        _ if path == WEBHOOK => {
            let mut body = serde_json::Deserializer::from_reader(&mut stream).into_iter::<Value>();
            let review = body.next().transpose()?.unwrap_or_default();
            ("200 OK", refusal(&review["request"], resource).to_string())
        }
        Behavior::Healthy | Behavior::EmptyDiscovery => {
            match body_of(path, resource, behavior == Behavior::Healthy) {
                Some(body) => ("200 OK", body.to_string()),
                None => ("404 Not Found", "no such path".into()),
            }
        }
        Behavior::Unavailable => ("503 Service Unavailable", "not now".into()),
        Behavior::NotFound => ("404 Not Found", "no such path".into()),
        Behavior::Unresponsive => {
            thread::sleep(SILENCE);
            return Ok(());
        }
    };
    let length = body.len();
    let headers = format!("Content-Type: application/json\r\nContent-Length: {length}\r\nConnection: close");
    write!(stream, "HTTP/1.1 {status}\r\n{headers}\r\n\r\n{body}")?;
    stream.conn.send_close_notify();
    stream.flush()
}

fn refusal(request: &Value, resource: &ApiResource) -> Value {
    let details = json!({ "name": request["name"], "kind": resource.resource });
    let status =
        json!({ "code": 404, "reason": "NotFound", "message": "no such object", "details": details });
    let response = json!({ "uid": request["uid"], "allowed": false, "status": status });
    json!({ "apiVersion": "admission.k8s.io/v1", "kind": "AdmissionReview", "response": response })
}

/// The response for discovery or for an object. `None` for any other path.
fn body_of(path: &str, resource: &ApiResource, has_resource: bool) -> Option<Value> {
    let version = resource.api_version();
    let described = json!({
        "name": resource.resource, "singularName": "part", "kind": resource.kind, "namespaced": true,
        "verbs": ["get", "list", "watch", "delete", "patch"],
    });
    let resources = if has_resource { vec![described] } else { Vec::new() };
    if path == format!("/apis/{version}") {
        let list = json!({ "kind": "APIResourceList", "apiVersion": "v1", "groupVersion": version, "resources": resources });
        return Some(list);
    }
    (path == resource.path(NAMESPACE, "part"))
        .then(|| json!({ "kind": resource.kind, "apiVersion": version, "metadata": { "name": "part", "uid": "p" } }))
}
