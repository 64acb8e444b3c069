//! Parses request paths, and handles requests for objects.

use serde_json::{Value, json};

use super::ApiServer;
use super::deletion::{DeleteOptions, Deleted, check_dry_run};
use super::list;
use super::object;
use super::patch::Patch;
use super::protobuf;
use super::registry::{Actor, Part, Scope};
use super::render::{self, Form, Shape};
use super::request::{Method, Request, Response};
use super::resources::Resource;
use super::status::{self, ApiError};
use super::watch::Watch;

/// A parsed path.
pub(crate) enum Route<'p> {
    Health,
    Version,
    /// Discovery of the core group.
    Api,
    /// Discovery of all other groups.
    Apis,
    Group(&'p str),
    /// Discovery of a group and version.
    Resources {
        group: &'p str,
        version: &'p str,
    },
    OpenApiIndex,
    /// The OpenAPI document of a group and version.
    OpenApi {
        group: &'p str,
        version: &'p str,
    },
    Objects(Target<'p>),
    Unknown,
}

/// The parsed path of an object or a collection. Fields that the path does not contain are empty.
pub(crate) struct Target<'p> {
    pub group: &'p str,
    pub version: &'p str,
    pub namespace: &'p str,
    pub plural: &'p str,
    pub name: &'p str,
    pub part: &'p str,
}

/// Splits a path into its decoded segments.
pub(crate) fn segments(path: &str) -> Vec<String> {
    path.split('/')
        .filter(|p| !p.is_empty())
        .map(|p| percent_encoding::percent_decode_str(p).decode_utf8_lossy().into_owned())
        .collect()
}

impl Route<'_> {
    pub fn parse(segments: &[String]) -> Route<'_> {
        let segments: Vec<&str> = segments.iter().map(String::as_str).collect();
        match segments[..] {
            ["healthz" | "livez" | "readyz", ..] => Route::Health,
            ["version"] => Route::Version,
            ["openapi", "v3"] => Route::OpenApiIndex,
            ["openapi", "v3", "api", version] => Route::OpenApi { group: "", version },
            ["openapi", "v3", "apis", group, version] => Route::OpenApi { group, version },
            ["api"] => Route::Api,
            ["apis"] => Route::Apis,
            ["apis", group] => Route::Group(group),
            ["api", version] => Route::Resources { group: "", version },
            ["apis", group, version] => Route::Resources { group, version },
            ["api", version, ref rest @ ..] => objects("", version, rest),
            ["apis", group, version, ref rest @ ..] => objects(group, version, rest),
            _ => Route::Unknown,
        }
    }
}

fn objects<'p>(group: &'p str, version: &'p str, rest: &[&'p str]) -> Route<'p> {
    let (namespace, rest) = match rest {
        // `status` and `finalize` are subresources of the Namespace object, not resources in that namespace.
        ["namespaces", _, "status" | "finalize"] => ("", rest),
        ["namespaces", namespace, rest @ ..] if !rest.is_empty() => (*namespace, rest),
        rest => ("", rest),
    };
    let (plural, name, part) = match *rest {
        [plural] => (plural, "", ""),
        [plural, name] => (plural, name, ""),
        [plural, name, part] => (plural, name, part),
        _ => return Route::Unknown,
    };
    Route::Objects(Target { group, version, namespace, plural, name, part })
}

/// A request for an object or a collection, with a validated path and `Accept` header.
struct Call<'r> {
    actor: Actor<'r>,
    request: &'r Request,
    scope: Scope,
    name: &'r str,
    part: Part,
    form: Form,
}

impl Call<'_> {
    fn respond(&self, code: u16, object: &Value) -> Result<Response, ApiError> {
        self.form.object(code, &self.scope, object, self.actor.now)
    }
}

impl ApiServer {
    pub(super) fn serve(
        &mut self,
        actor: Actor<'_>,
        request: &Request,
        target: &Target<'_>,
    ) -> Result<Response, ApiError> {
        let state = &self.registry.state;
        let resource = state.find(target.group, target.version, target.plural).cloned();
        let resource = resource.ok_or_else(|| state.not_served(target.group))?;
        let scope_fits = if resource.namespaced {
            !target.namespace.is_empty() || target.name.is_empty()
        } else {
            target.namespace.is_empty()
        };
        if !scope_fits {
            let custom = resource.custom;
            return Err(if custom { ApiError::page_not_found() } else { ApiError::resource_not_served() });
        }
        if resource.traits.read_only && (request.method != Method::Get || request.query_flag("watch")) {
            return Err(ApiError::method_not_allowed());
        }
        let part = part(&resource, target)?;
        let form = render::negotiate(&request.accept, self.switches.protobuf)?;
        let scope = Scope { resource, version: target.version.into(), namespace: target.namespace.into() };
        self.check_convertible(&scope, request)?;
        if request.method == Method::Get && target.name.is_empty() {
            self.check_listable(&scope, request)?;
        }
        let dry_run = request.query("dryRun");
        check_dry_run(request.method, dry_run.as_deref())?;
        let call = Call { actor, request, scope, name: target.name, part, form };
        self.undo_if(dry_run.is_some(), |server| server.carry_out(&call))
    }

    /// Runs `act`. If `dry_run` is set, restores the previous state and write log afterwards.
    fn undo_if<T>(&mut self, dry_run: bool, act: impl FnOnce(&mut ApiServer) -> T) -> T {
        let registry = &mut self.registry;
        let before = dry_run.then(|| (registry.state.clone(), std::mem::take(&mut registry.writes)));
        let result = act(self);
        if let Some((state, writes)) = before {
            self.registry.state = state;
            self.registry.writes = writes;
        }
        result
    }

    fn carry_out(&mut self, call: &Call<'_>) -> Result<Response, ApiError> {
        let resource = &*call.scope.resource;
        let has_namespace = !resource.namespaced || !call.scope.namespace.is_empty();
        match (call.request.method, call.name.is_empty()) {
            _ if call.part == Part::Finalize && call.request.method != Method::Put => {
                Err(ApiError::method_not_allowed())
            }
            (Method::Get, true) if call.request.query_flag("watch") => self.watch(call),
            (Method::Get, _) => self.read(call),
            (Method::Post, true) if has_namespace => {
                let created = self.registry.create(call.actor, &call.scope, decode(call)?)?;
                call.respond(201, &created)
            }
            (Method::Put, false) => self.replace(call),
            (Method::Patch, false) => self.patch(call),
            (Method::Delete, false) if call.part == Part::Main => self.delete(call),
            (Method::Delete, true) if has_namespace && resource.verbs().contains(&"deletecollection") => {
                self.delete_collection(call)
            }
            (Method::Delete, false) if call.part == Part::Status && resource.custom => {
                Err(ApiError::not_supported(resource, "delete"))
            }
            _ => Err(ApiError::method_not_allowed()),
        }
    }

    /// Rejects a list or watch that fails because of `Switches::unreadable`.
    fn check_listable(&self, scope: &Scope, request: &Request) -> Result<(), ApiError> {
        for (resource, namespace) in &self.switches.unreadable {
            let is_covered = scope.namespace.is_empty() || scope.namespace == *namespace;
            if *resource == scope.resource.qualified() && (is_covered || request.query_flag("watch")) {
                let message = format!("cannot decode one of the {resource} in {namespace}");
                return Err(ApiError::status(500, "", &message, Value::Null));
            }
        }
        Ok(())
    }

    /// Simulates a failing conversion webhook: rejects reads, lists and watches of the resources in
    /// `Switches::broken_resources`.
    fn check_convertible(&self, scope: &Scope, request: &Request) -> Result<(), ApiError> {
        let resource = &scope.resource;
        if request.method != Method::Get || !self.switches.broken_resources.contains(&resource.qualified()) {
            return Ok(());
        }
        if request.query_flag("watch") {
            let details = json!({"retryAfterSeconds": 1});
            let error = ApiError::status(429, "TooManyRequests", "storage is (re)initializing", details);
            return Err(error.retry_after(1));
        }
        let message = format!("conversion webhook for {} failed", resource.qualified_kind());
        Err(ApiError::status(500, "", &message, Value::Null))
    }

    fn read(&self, call: &Call<'_>) -> Result<Response, ApiError> {
        let Call { actor, request, scope, name, form, .. } = call;
        let state = &self.registry.state;
        let cached = match self.switches.cache_at {
            Some(version) if request.query("resourceVersion").is_some_and(|asked| asked == "0") => {
                state.at_version(&scope.resource, version).map(|objects| (version, objects))
            }
            _ => None,
        };
        if name.is_empty() {
            return list::list(state, cached, scope, request, *form, actor.now);
        }
        let key = scope.key(name);
        let object = match &cached {
            Some((_, objects)) => objects.get(&key),
            None => state.get(&scope.resource, &key),
        };
        call.respond(200, object.ok_or_else(|| ApiError::not_found(&scope.resource, name))?)
    }

    fn watch(&mut self, call: &Call<'_>) -> Result<Response, ApiError> {
        let Call { actor, request, scope, form, .. } = call;
        if form.shape == Shape::PartialList {
            return Err(ApiError::not_acceptable("the requested object is not a list"));
        }
        self.open_watch(Watch::open(&self.registry.state, scope, request, *form, actor.now)?)
    }

    fn replace(&mut self, call: &Call<'_>) -> Result<Response, ApiError> {
        let Call { actor, scope, name, part, .. } = call;
        let object = decode(call)?;
        if object::name(&object) != *name {
            return Err(ApiError::bad_request("the name of the object does not match the name in the path"));
        }
        let absent = self.registry.get(scope, name).is_err();
        if absent && scope.resource.traits.create_on_update && *part == Part::Main {
            let created = self.registry.create(*actor, scope, object)?;
            return call.respond(201, &created);
        }
        let uid = object::uid(&object).to_string();
        let updated = self.registry.update(*actor, scope, name, *part, &uid, &|_| Ok(object.clone()))?;
        call.respond(200, &updated)
    }

    fn patch(&mut self, call: &Call<'_>) -> Result<Response, ApiError> {
        let (resource, request) = (&call.scope.resource, call.request);
        let patch = Patch::parse(resource, &request.content_type, &request.body)?;
        let change = |old: &Value| {
            let shown = render::full(&call.scope, old);
            Ok(render::to_stored(resource, patch.apply(&shown)?))
        };
        let updated = self.registry.update(call.actor, &call.scope, call.name, call.part, "", &change)?;
        call.respond(200, &updated)
    }

    fn delete(&mut self, call: &Call<'_>) -> Result<Response, ApiError> {
        let Call { actor, request, scope, name, form, .. } = call;
        let options = DeleteOptions::parse(request)?;
        match self.undo_if(options.dry_run, |server| server.registry.delete(*actor, scope, name, &options))? {
            Deleted::Gone(last) if scope.resource.traits.returns_deleted => call.respond(200, &last),
            Deleted::Gone(last) => Ok(form.status(200, &status::deleted(&scope.resource, name, &last))),
            Deleted::Waiting(object) => {
                call.respond(if options.orphan_dependents == Some(false) { 202 } else { 200 }, &object)
            }
        }
    }

    fn delete_collection(&mut self, call: &Call<'_>) -> Result<Response, ApiError> {
        let Call { actor, request, scope, form, .. } = call;
        let options = DeleteOptions::parse(request)?;
        // The response contains the objects as they were before their deletion.
        let mut listed = list::list(&self.registry.state, None, scope, request, *form, actor.now)?;
        let full = Form { protobuf: false, shape: Shape::Full };
        let page = list::list(&self.registry.state, None, scope, request, full, actor.now)?.value();
        if form.shape == Shape::PartialList && !form.protobuf && page["items"] == json!([]) {
            // kube-apiserver returns `"items": null` here instead of an empty list, because Go encodes a nil slice as
            // null.
            let mut value = listed.value();
            value["items"] = Value::Null;
            listed = Response::json(200, &value);
        }
        if options.dry_run {
            return Ok(listed);
        }
        for item in page.get("items").and_then(Value::as_array).into_iter().flatten() {
            match self.registry.delete(*actor, scope, object::name(item), &options) {
                Err(error) if error.code != 404 => return Err(error),
                _ => {}
            }
        }
        Ok(listed)
    }
}

fn part(resource: &Resource, target: &Target<'_>) -> Result<Part, ApiError> {
    match target.part {
        "" => Ok(Part::Main),
        "status" if resource.traits.status => Ok(Part::Status),
        "finalize" if resource.is_built_in("namespaces") => Ok(Part::Finalize),
        // If a custom resource has no such subresource, kube-apiserver says that the object does not exist.
        _ if resource.custom => Err(ApiError::not_found(resource, target.name)),
        _ => Err(ApiError::resource_not_served()),
    }
}

/// Decodes the object in a POST or PUT, and checks that it belongs to this resource.
fn decode(call: &Call<'_>) -> Result<Value, ApiError> {
    let (resource, request) = (&*call.scope.resource, call.request);
    let media_type = request.content_type.split(';').next().unwrap_or_default().trim();
    let object: Option<Value> = match media_type {
        "" | "application/json" => serde_json::from_slice(&request.body).ok(),
        "application/vnd.kubernetes.protobuf" if !resource.custom => protobuf::decode(&request.body),
        _ => {
            let message = "the body of the request was in an unknown format";
            return Err(ApiError::status(415, "UnsupportedMediaType", message, Value::Null));
        }
    };
    let Some(mut object) = object.filter(Value::is_object) else {
        return Err(ApiError::bad_request("the body of the request is not an object"));
    };
    check_type(&call.scope, &object)?;
    object::tidy(&mut object);
    Ok(render::to_stored(resource, object))
}

/// Checks that the object's `apiVersion` and `kind` match the request path. Built-in resources may omit both fields;
/// custom resources may not.
fn check_type(scope: &Scope, object: &Value) -> Result<(), ApiError> {
    let resource = &*scope.resource;
    let text = |key: &str| object.get(key).and_then(Value::as_str).unwrap_or_default();
    let (api_version, kind) = (text("apiVersion"), text("kind"));
    let fits = |given: &str, expected: &str| given == expected || given.is_empty() && !resource.custom;
    if !fits(api_version, &resource.api_version(&scope.version)) || kind.is_empty() && resource.custom {
        return Err(ApiError::bad_request(&format!(
            "{api_version:?} is another version than that of the path"
        )));
    }
    if fits(kind, &resource.kind) {
        return Ok(());
    }
    let why = format!("kind: must be {}", resource.kind);
    Err(match resource.custom {
        true => ApiError::invalid(&resource.group, kind, object::name(object), &why),
        false => ApiError::bad_request(&why),
    })
}
