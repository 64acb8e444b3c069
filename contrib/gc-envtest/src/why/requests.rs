//! Answers the questions that need one request.

use gc_api::Kinds;
use gc_client::{ApiResource, Client, Discovery, Error};
use gc_why::Answer;
use gc_why_client::{failed, get, list};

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
        self.ask(resource, |it| get(self.client, it, namespace, name))
    }

    pub(super) fn list(&self, resource: &str, namespace: &str, labels: &str, fields: &str) -> Answer {
        self.ask(resource, |it| {
            list(it, namespace, labels, fields, |query, sink| {
                self.client.list_selected(it, query, sink).map(drop)
            })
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
            Some(answer) => answer.unwrap_or_else(|error| failed(&error)),
        }
    }
}
