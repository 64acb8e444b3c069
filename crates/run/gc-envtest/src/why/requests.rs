//! Answers the questions that need one request.

use gc_client::{ApiResource, Client, Discovery, Error, Request};
use gc_core::Kinds;
use gc_core::api::escape_into;
use gc_why::Answer;
use serde_json::Value;

/// An API server, and the resources that it serves.
pub(super) struct Server<'a> {
    pub(super) client: &'a Client,
    pub(super) discovery: &'a Discovery,
    pub(super) kinds: Kinds,
}

impl<'a> Server<'a> {
    pub(super) fn new(client: &'a Client, discovery: &'a Discovery) -> Server<'a> {
        Server { client, discovery, kinds: Kinds::new(discovery.resources.iter().cloned()) }
    }

    pub(super) fn get(&self, resource: &str, namespace: &str, name: &str) -> Answer {
        self.ask(resource, |resource| match self.client.read_object(resource, namespace, name) {
            Err(Error::Status(status)) if status.proves_absent(resource, name) => Ok(Answer::Absent),
            read => Ok(Answer::Objects(vec![read?])),
        })
    }

    /// A test has few objects, so the list has no pages.
    pub(super) fn list(&self, resource: &str, namespace: &str, labels: &str, fields: &str) -> Answer {
        self.ask(resource, |resource| {
            let mut path = resource.path(if resource.namespaced { namespace } else { "" }, "");
            for (key, selector) in [("?labelSelector=", labels), ("&fieldSelector=", fields)] {
                path.push_str(key);
                escape_into(&mut path, selector);
            }
            let response = self.client.send_ok(&Request::get(&path, "application/json"))?;
            let list: Value = serde_json::from_slice(&response.body).map_err(|error| Error::Decode {
                request: format!("GET {path}"),
                cause: error.to_string(),
            })?;
            let items = list["items"].as_array().into_iter().flatten().filter_map(Value::as_object).cloned();
            // The items of a list have no kind.
            let with_kind = items.map(|mut item| {
                item.insert("apiVersion".into(), resource.api_version().into());
                item.insert("kind".into(), resource.kind.as_str().into());
                Value::Object(item)
            });
            Ok(Answer::Objects(with_kind.collect()))
        })
    }

    /// Sends an empty patch as a dry run, which shows whether a webhook keeps finalizers from being removed.
    pub(super) fn check_update(&self, resource: &str, namespace: &str, name: &str) -> Answer {
        self.ask(resource, |it| self.client.check_update(it, namespace, name).map(|()| Answer::Accepted))
    }

    fn ask(&self, name: &str, request: impl Fn(&ApiResource) -> Result<Answer, Error>) -> Answer {
        let resource = self.discovery.resources.iter().find(|it| it.preferred && it.to_string() == name);
        match resource.map(request) {
            None => Answer::Failed(404, format!("{name} is not served")),
            Some(Ok(answer)) => answer,
            Some(Err(Error::Status(status))) => Answer::Failed(status.code, status.message),
            Some(Err(error)) => Answer::Failed(0, error.to_string()),
        }
    }
}
