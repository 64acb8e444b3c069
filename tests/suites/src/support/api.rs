//! A client that reads and writes whole objects as JSON. It wraps `gc_client`, which decodes only metadata.

use std::io::Read;
use std::path::Path;
use std::time::Duration;

use gc_client::{ApiResource, Client, Config, Method, Options, Propagation, Request, Response, Writer};
use serde_json::{Value, json};

use crate::support::failure::{Doing, Failure, Result, ensure};
use crate::support::kinds;
use crate::support::poll::{Poll, eventually};

/// How long to wait for a CRD to be served or removed. One CRD takes a second or two, but thousands take minutes.
const DEFINITION_DEADLINE: Duration = Duration::from_secs(300);
const METRICS_TIMEOUT: Duration = Duration::from_secs(30);

/// A connection to one API server with the permissions of one user.
#[derive(Clone)]
pub struct Api {
    client: Client,
    writer: Writer,
}

impl Api {
    /// Connects to the server in `config`.
    pub fn connect(config: &Config) -> Result<Api> {
        let client = Client::new(config, &Options::default())?;
        Ok(Api { writer: Writer::new(client.clone()), client })
    }

    /// Connects to the server in a kubeconfig file.
    pub fn load(kubeconfig: &Path) -> Result<Api> {
        Api::connect(&Config::load(Some(kubeconfig), None)?)
    }

    /// The underlying client.
    pub fn client(&self) -> &Client {
        &self.client
    }

    /// Returns the object or list, or `None` if it does not exist.
    pub fn get(&self, path: &str) -> Result<Option<Value>> {
        self.call(&Method::GET, path, "", None)
    }

    /// One step of a polling loop: returns `Done` if the object no longer exists.
    pub fn is_gone(&self, path: &str) -> Result<Poll<()>> {
        Ok(self.get(path)?.map_or(Poll::Done(()), |object| Poll::NotYet(object["metadata"].to_string())))
    }

    /// Reads `/metrics`. With hundreds of kinds, the page is larger than the client's limit for a whole response.
    pub fn metrics(&self) -> Result<String> {
        let mut page = String::new();
        let mut stream = self.client.open("/metrics", "*/*", METRICS_TIMEOUT)?;
        stream.read_to_string(&mut page).doing(|| "cannot read /metrics".into())?;
        Ok(page)
    }

    /// Sends a GET request, for example to `/readyz`, and returns the response body as text.
    pub fn text(&self, path: &str) -> Result<String> {
        let response = self.send(Method::GET, path, "*/*", "", b"")?;
        let text = String::from_utf8_lossy(&response.body).into_owned();
        ensure(response.code == 200, || format!("GET {path}: {}: {text}", response.code))?;
        Ok(text)
    }

    /// Creates an object and returns it as stored.
    pub fn create(&self, path: &str, object: &Value) -> Result<Value> {
        let created = self.call(&Method::POST, path, "application/json", Some(object))?;
        created.ok_or_else(|| Failure::new(format!("POST {path}: not found")))
    }

    /// Creates an object from protobuf, as encoded by `gc_tests::encode`, and returns it as stored.
    pub fn create_protobuf(&self, path: &str, object: &[u8]) -> Result<Value> {
        let protobuf = "application/vnd.kubernetes.protobuf";
        let response = self.send(Method::POST, path, "application/json", protobuf, object)?;
        let body_start = String::from_utf8_lossy(response.body.get(..500).unwrap_or(&response.body));
        ensure(response.code == 201, || format!("POST {path}: {}: {body_start}", response.code))?;
        serde_json::from_slice(&response.body).doing(|| format!("POST {path}: {body_start}"))
    }

    /// Sends a JSON merge patch and returns the changed object, or `None` if it does not exist.
    pub fn merge_patch(&self, path: &str, patch: &Value) -> Result<Option<Value>> {
        self.call(&Method::PATCH, path, "application/merge-patch+json", Some(patch))
    }

    /// Sends a JSON merge patch. Fails if the object does not exist.
    pub fn patch_existing(&self, path: &str, patch: &Value) -> Result<()> {
        ensure(self.merge_patch(path, patch)?.is_some(), || format!("{path} was gone before it was changed"))
    }

    /// Sends a DELETE request with a propagation policy. Returns whether the object existed.
    pub fn delete(&self, path: &str, policy: Propagation) -> Result<bool> {
        let options = json!({
            "apiVersion": "v1",
            "kind": "DeleteOptions",
            "propagationPolicy": format!("{policy:?}"),
            // Pods in tests need no time to shut down.
            "gracePeriodSeconds": 0,
        });
        self.delete_with(path, &options)
    }

    /// Sends a DELETE request with the given `meta/v1` DeleteOptions. Returns whether the object existed.
    pub fn delete_with(&self, path: &str, options: &Value) -> Result<bool> {
        Ok(self.call(&Method::DELETE, path, "application/json", Some(options))?.is_some())
    }

    /// Creates the objects in the YAML text `manifests`, and returns the paths of the new objects. Objects that exist
    /// already are skipped. An unknown field is an error.
    pub fn create_manifests(&self, manifests: &str) -> Result<Vec<String>> {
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
    pub fn list(&self, path: &str) -> Result<Vec<Value>> {
        let mut list = self.get(path)?.unwrap_or_default();
        Ok(list["items"].as_array_mut().map(std::mem::take).unwrap_or_default())
    }

    pub fn create_namespace(&self, name: &str) -> Result<()> {
        self.create_bare(&kinds::namespace(), "", &json!({ "name": name })).map(drop)
    }

    /// Creates an object that has only metadata, and returns it as stored.
    pub fn create_bare(&self, resource: &ApiResource, namespace: &str, metadata: &Value) -> Result<Value> {
        let (api_version, kind) = (resource.api_version(), &resource.kind);
        let object = json!({ "apiVersion": api_version, "kind": kind, "metadata": metadata });
        self.create(&resource.path(namespace, ""), &object)
    }

    /// Creates an object that has only a name and `owners`, and returns a non-blocking owner reference to it.
    pub fn create_owned(
        &self,
        resource: &ApiResource,
        namespace: &str,
        name: &str,
        owners: &[Value],
    ) -> Result<Value> {
        let metadata = json!({ "name": name, "ownerReferences": owners });
        Ok(kinds::reference_to(resource, &self.create_bare(resource, namespace, &metadata)?, false))
    }

    /// Creates a CustomResourceDefinition. Does not wait until the resource is served.
    pub fn create_definition(&self, definition: &Value) -> Result<()> {
        self.create(&kinds::custom_resource_definition().path("", ""), definition).map(drop)
    }

    /// Creates a CustomResourceDefinition, and waits until the resource is served.
    pub fn define(&self, resource: &ApiResource, definition: &Value) -> Result<()> {
        self.create_definition(definition)?;
        self.wait_until_served(resource)
    }

    /// Requests a token for a service account. `spec` is the `spec` field of the TokenRequest.
    pub fn create_token(&self, namespace: &str, account: &str, spec: &Value) -> Result<String> {
        let path = kinds::service_account().path(namespace, account) + "/token";
        let request =
            json!({ "apiVersion": "authentication.k8s.io/v1", "kind": "TokenRequest", "spec": spec });
        let token = self.create(&path, &request)?["status"]["token"].as_str().map(str::to_owned);
        token.ok_or_else(|| Failure::new(format!("{path} returned no token")))
    }

    /// Waits until the API server serves a custom resource whose CRD has been created.
    pub fn wait_until_served(&self, resource: &ApiResource) -> Result<()> {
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
    pub fn undefine(&self, resource: &ApiResource) -> Result<()> {
        let path = kinds::definition_path(resource);
        self.delete(&path, Propagation::Background)?;
        let served = resource.path("", "");
        eventually(&format!("{path} is gone"), DEFINITION_DEADLINE, || {
            let is_defined = self.get(&path)?.is_some();
            let is_served = self.get(&served).is_ok_and(|list| list.is_some());
            let state = format!("defined: {is_defined}, served: {is_served}");
            Ok(if is_defined || is_served { Poll::NotYet(state) } else { Poll::Done(()) })
        })
    }

    /// Replaces the object at `path`, unless it has changed since it was read or is gone.
    pub fn update(&self, path: &str, object: &Value) -> Result<()> {
        self.call(&Method::PUT, path, "application/json", Some(object)).map(drop)
    }

    fn call(
        &self,
        method: &Method,
        path: &str,
        content_type: &str,
        body: Option<&Value>,
    ) -> Result<Option<Value>> {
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
    ) -> Result<Response> {
        let request = Request { method, path, accept, content_type, body, audit_id: "" };
        self.writer.send(&request).map_err(Failure::from)
    }
}
