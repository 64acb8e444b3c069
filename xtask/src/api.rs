//! A client that reads and writes whole objects as JSON. It wraps `gc_client`, which decodes only metadata.

use std::time::Duration;

use gc_client::{ApiResource, Client, Config, Method, Options, Request, Response, Writer};
use serde_json::{Value, json};

use crate::failure::{Doing, Failure};
use crate::kinds;
use crate::poll::{Poll, eventually};

/// How long to wait for a CRD to be served or removed. One CRD takes a second or two, but thousands take minutes.
const DEFINITION_DEADLINE: Duration = Duration::from_secs(300);

/// A connection to one API server with the permissions of one user.
#[derive(Clone)]
pub struct Api {
    client: Client,
    writer: Writer,
}

/// The `propagationPolicy` of a DELETE request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Policy {
    /// The object is deleted at once, its dependents afterwards.
    Background,
    /// The object is deleted after its blocking dependents.
    Foreground,
    /// The dependents stay, and their owner references to the object are removed.
    Orphan,
}

impl From<Client> for Api {
    fn from(client: Client) -> Api {
        Api { writer: Writer::new(client.clone()), client }
    }
}

impl Api {
    /// Connects to the server in `config`.
    pub fn connect(config: &Config) -> Result<Api, Failure> {
        Ok(Client::new(config, &Options::default())?.into())
    }

    /// The underlying client.
    pub fn client(&self) -> &Client {
        &self.client
    }

    /// The underlying client for write requests.
    pub fn writer(&self) -> &Writer {
        &self.writer
    }

    /// Returns the object or list, or `None` if it does not exist.
    pub fn get(&self, path: &str) -> Result<Option<Value>, Failure> {
        self.call(&Method::GET, path, "", None)
    }

    /// One step of a polling loop: returns `Done` if the object no longer exists.
    pub fn is_gone(&self, path: &str) -> Result<Poll<()>, Failure> {
        Ok(self.get(path)?.map_or(Poll::Done(()), |object| Poll::NotYet(object["metadata"].to_string())))
    }

    /// Returns a plain-text response, for example of `/metrics`.
    pub fn text(&self, path: &str) -> Result<String, Failure> {
        let response = self.send(Method::GET, path, "*/*", "", b"")?;
        let text = String::from_utf8_lossy(&response.body).into_owned();
        if response.code == 200 {
            Ok(text)
        } else {
            Err(Failure::new(format!("GET {path}: {}: {text}", response.code)))
        }
    }

    /// Creates an object and returns it as stored.
    pub fn create(&self, path: &str, object: &Value) -> Result<Value, Failure> {
        let created = self.call(&Method::POST, path, "application/json", Some(object))?;
        created.ok_or_else(|| Failure::new(format!("POST {path}: not found")))
    }

    /// Creates an object from protobuf, as encoded by `gc_tests::encode`, and returns it as stored.
    pub fn create_protobuf(&self, path: &str, object: &[u8]) -> Result<Value, Failure> {
        let protobuf = "application/vnd.kubernetes.protobuf";
        let response = self.send(Method::POST, path, "application/json", protobuf, object)?;
        let body_text =
            || String::from_utf8_lossy(response.body.get(..500).unwrap_or(&response.body)).into_owned();
        if response.code == 201 {
            return serde_json::from_slice(&response.body).doing(|| format!("POST {path}: {}", body_text()));
        }
        Err(Failure::new(format!("POST {path}: {}: {}", response.code, body_text())))
    }

    /// Sends a JSON merge patch and returns the changed object, or `None` if it does not exist.
    pub fn merge_patch(&self, path: &str, patch: &Value) -> Result<Option<Value>, Failure> {
        self.call(&Method::PATCH, path, "application/merge-patch+json", Some(patch))
    }

    /// Sends a DELETE request with a propagation policy. Returns whether the object existed.
    pub fn delete(&self, path: &str, policy: Policy) -> Result<bool, Failure> {
        let options = json!({
            "apiVersion": "v1",
            "kind": "DeleteOptions",
            "propagationPolicy": format!("{policy:?}"),
            // Pods in tests need no time to shut down.
            "gracePeriodSeconds": 0,
        });
        self.delete_with(path, &options)
    }

    /// Sends a DELETE request with any `meta/v1` DeleteOptions. Returns whether the object existed.
    pub fn delete_with(&self, path: &str, options: &Value) -> Result<bool, Failure> {
        Ok(self.call(&Method::DELETE, path, "application/json", Some(options))?.is_some())
    }

    /// Creates the objects in the YAML text `manifests`, and returns the paths of the new objects. Objects that exist
    /// already are skipped. An unknown field is an error.
    pub fn create_manifests(&self, manifests: &str) -> Result<Vec<String>, Failure> {
        let objects: Vec<Value> =
            serde_saphyr::from_multiple(manifests).doing(|| "cannot read the manifests".into())?;
        let mut created = Vec::new();
        for object in objects {
            let text = |pointer: &str| object.pointer(pointer).and_then(Value::as_str).unwrap_or_default();
            let (api_version, kind) = (text("/apiVersion"), text("/kind"));
            // A kustomization is input for kubectl, not an API object.
            if api_version.starts_with("kustomize.config.k8s.io/") {
                continue;
            }
            let resource = kinds::of_manifest(api_version, kind)
                .ok_or_else(|| Failure::new(format!("no resource known for {api_version} {kind}")))?;
            let [namespace, name] = [text("/metadata/namespace"), text("/metadata/name")];
            let path = resource.path(namespace, name);
            if self.get(&path)?.is_none() {
                self.create(&(resource.path(namespace, "") + "?fieldValidation=Strict"), &object)?;
                created.push(path);
            }
        }
        Ok(created)
    }

    /// The items of the list at `path`, or an empty vector if the server responds with a `NotFound` status.
    pub fn list(&self, path: &str) -> Result<Vec<Value>, Failure> {
        let mut list = self.get(path)?.unwrap_or_default();
        Ok(list["items"].as_array_mut().map(std::mem::take).unwrap_or_default())
    }

    pub fn create_namespace(&self, name: &str) -> Result<(), Failure> {
        self.create_bare(&kinds::namespace(), "", &json!({ "name": name })).map(drop)
    }

    /// Creates an object that has only metadata, and returns it as stored.
    pub fn create_bare(
        &self,
        resource: &ApiResource,
        namespace: &str,
        metadata: &Value,
    ) -> Result<Value, Failure> {
        let (api_version, kind) = (resource.api_version(), &resource.kind);
        let object = json!({ "apiVersion": api_version, "kind": kind, "metadata": metadata });
        self.create(&resource.path(namespace, ""), &object)
    }

    /// Creates a CustomResourceDefinition, and waits until the resource is served.
    pub fn define(&self, resource: &ApiResource, definition: &Value) -> Result<(), Failure> {
        self.create(&kinds::custom_resource_definition().path("", ""), definition)?;
        self.wait_until_served(resource)
    }

    /// Waits until the API server serves a custom resource whose CRD has been created.
    pub fn wait_until_served(&self, resource: &ApiResource) -> Result<(), Failure> {
        let path = resource.path("", "");
        eventually(&format!("{path} is served"), DEFINITION_DEADLINE, || {
            // Until it serves the resource, the server returns a plain 404, which `get` reports as an error.
            Ok(match self.get(&path) {
                Ok(Some(_)) => Poll::Done(()),
                other => Poll::NotYet(format!("{other:?}")),
            })
        })
    }

    /// Deletes a CustomResourceDefinition with all its objects, and waits until they are no longer served.
    pub fn undefine(&self, resource: &ApiResource) -> Result<(), Failure> {
        let path = kinds::definition_path(resource);
        self.delete(&path, Policy::Background)?;
        let served = resource.path("", "");
        eventually(&format!("{path} is gone"), DEFINITION_DEADLINE, || {
            let is_defined = self.get(&path)?.is_some();
            let is_served = self.get(&served).is_ok_and(|list| list.is_some());
            let state = format!("defined: {is_defined}, served: {is_served}");
            Ok(if is_defined || is_served { Poll::NotYet(state) } else { Poll::Done(()) })
        })
    }

    fn call(
        &self,
        method: &Method,
        path: &str,
        content_type: &str,
        body: Option<&Value>,
    ) -> Result<Option<Value>, Failure> {
        let bytes = body.map(Value::to_string).unwrap_or_default();
        let response = self.send(method.clone(), path, "application/json", content_type, bytes.as_bytes())?;
        let value: Value = serde_json::from_slice(&response.body).unwrap_or_default();
        match response.code {
            200..=299 => Ok(Some(value)),
            404 if value["reason"] == "NotFound" => Ok(None),
            code => {
                let body_text = String::from_utf8_lossy(&response.body);
                let message = value["message"].as_str().unwrap_or(&body_text);
                Err(Failure::new(format!("{method} {path}: {code}: {message}")))
            }
        }
    }

    pub fn send(
        &self,
        method: Method,
        path: &str,
        accept: &str,
        content_type: &str,
        body: &[u8],
    ) -> Result<Response, Failure> {
        let request = Request { method, path, accept, content_type, body, audit_id: "" };
        self.writer.send(&request).map_err(Failure::from)
    }
}
