//! Answers the questions that need one request.

use std::sync::Arc;

use gc_client::{ApiResource, Client, Discovery, Error};
use gc_read::Api;
use gc_why::Answer;
use gc_why_client::{failed, get, list};

/// An API server, and the resources that it serves.
pub(super) struct Server<'a> {
    client: &'a Client,
    pub(super) api: Api,
}

impl<'a> Server<'a> {
    pub(super) fn new(client: &'a Client, discovery: &Discovery) -> Server<'a> {
        let reader = Arc::new(gc_read_client::Server::new(client.clone()));
        Server { client, api: Api::new(reader, discovery.clone()) }
    }

    pub(super) fn get(&self, resource: &str, namespace: &str, name: &str) -> Answer {
        self.ask(resource, |it| get(&self.api, it, namespace, name))
    }

    pub(super) fn list(&self, resource: &str, namespace: &str, labels: &str, fields: &str) -> Answer {
        self.ask(resource, |it| list(&self.api, it, namespace, labels, fields))
    }

    /// Sends an empty patch as a dry run, which shows whether a webhook keeps finalizers from being removed.
    pub(super) fn check_update(&self, resource: &str, namespace: &str, name: &str) -> Answer {
        self.ask(resource, |it| self.client.check_update(it, namespace, name).map(|()| Answer::Accepted))
    }

    fn ask(&self, name: &str, request: impl Fn(&ApiResource) -> Result<Answer, Error>) -> Answer {
        match self.api.resource_named(name).map(request) {
            None => Answer::Failed(404, format!("{name} is not served")),
            Some(answer) => answer.unwrap_or_else(|error| failed(&error)),
        }
    }
}
