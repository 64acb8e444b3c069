//! A request that an advised command sends.

use gc_api::ObjectId;

use crate::facts::Facts;

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Request {
    pub(crate) verb: String,
    /// For example `deployments.apps/scale`.
    pub(crate) resource: String,
    pub(crate) namespace: String,
    name: String,
}

impl Request {
    pub(crate) fn new(verb: &str, resource: &str, namespace: &str, name: &str) -> Request {
        let [verb, resource, namespace, name] = [verb, resource, namespace, name].map(String::from);
        Request { verb, resource, namespace, name }
    }

    /// `subresource` is empty, or begins with a slash. `None` if the kind is not served.
    pub(crate) fn on(facts: &Facts, verb: &str, object: &ObjectId, subresource: &str) -> Option<Request> {
        // The API server authorizes a request for a namespace as one in that namespace.
        let namespace = if object.is("", "Namespace") { &object.name } else { &object.namespace };
        Some(Request::new(verb, &(facts.kind_of(object)?.resource() + subresource), namespace, &object.name))
    }

    /// Asks about all objects first, which answers for many requests at once.
    pub(crate) fn is_denied(&self, facts: &Facts) -> bool {
        let Request { verb, resource, namespace, name } = self;
        facts.denies(verb, resource, namespace, "") && facts.denies(verb, resource, namespace, name)
    }
}
