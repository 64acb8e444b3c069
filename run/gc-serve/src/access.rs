//! Authentication and authorization for the secure port (R13). As in kube-controller-manager, both are delegated to the
//! API server, unless a client certificate names the user.

use std::cell::Cell;
use std::sync::Mutex;
use std::time::{Duration, Instant};

use gc_client::{Client, Config, ConfigError, Options, RequestCounts, Review};
use gc_threads::lock;
use hashbrown::HashMap;
use log::warn;
use serde_json::{Value, json};

use crate::answer::Answer;
use crate::request::PAGES_MAX;

/// How long a granted permission is cached, as in kube-controller-manager.
const PERMISSION_TTL: Duration = Duration::from_secs(10);
/// The maximum number of cached permissions. There are usually a few clients, with a few pages each. Even with the
/// longest possible tokens, the cache takes less than 1 MB.
const PERMISSIONS_MAX: usize = 100;
/// The timeout of a review request. A page needs two reviews, a TokenReview and a SubjectAccessReview. Both must finish
/// within Prometheus' default scrape timeout of 10 s.
const REVIEW_TIMEOUT: Duration = Duration::from_secs(3);
/// The rate limit for reviews, so that nobody can overload the API server by trying tokens.
const REVIEWS_PER_SECOND: f32 = 20.0;
/// The maximum number of access reviews for the objects in one response. Unreviewed objects stay hidden until a later
/// response.
const REVIEWS_PER_RESPONSE_MAX: u32 = 20;
/// How long the result of a [`Viewer`]'s access review is cached, whether access was granted or denied. The live page
/// gets 15 updates in this time, each with up to 20 reviews. It can therefore show objects that need up to 300
/// different reviews.
const DECISION_TTL: Duration = Duration::from_secs(30);
/// The capacity of the cache `Access::decisions`. It exceeds the number of reviews that the rate limit allows within
/// [`DECISION_TTL`].
const DECISIONS_MAX: usize = 1_000;

/// Asks the API server who may read which page.
pub struct Access {
    client: Client,
    /// The cache of granted permissions, each with the time of the review and the user. Denials are not cached, so that
    /// a new permission works at once, and so that nobody can fill the cache with invalid tokens.
    allowed: Mutex<HashMap<Permission, (Instant, Value)>>,
    /// Caches what a [`Viewer`] may see. Maps the JSON spec of a SubjectAccessReview to its time and its result.
    decisions: Mutex<HashMap<String, (Instant, bool)>>,
}

#[derive(PartialEq, Eq, Hash)]
struct Permission {
    credential: Credential,
    verb: String,
    path: String,
}

/// How a client says who it is.
#[derive(Clone, PartialEq, Eq, Hash)]
pub(crate) enum Credential {
    Token(String),
    /// The user of a verified client certificate.
    Certificate(Value),
}

impl Credential {
    /// As in Kubernetes, the user of a certificate comes before the token in the `Authorization` header.
    pub(crate) fn of(certified_user: Option<&Value>, authorization: &[u8]) -> Option<Credential> {
        match certified_user {
            Some(user) => Some(Credential::Certificate(user.clone())),
            None => bearer_token(authorization).map(|token| Credential::Token(token.to_owned())),
        }
    }
}

/// What a request does, in the terms of a ClusterRole's rule for `nonResourceURLs`.
#[derive(Clone, Copy)]
pub(crate) struct Action<'a> {
    /// The HTTP method in lower case.
    pub verb: &'a str,
    pub path: &'a str,
}

impl Action<'_> {
    /// The action of reading a page.
    pub(crate) fn get(path: &str) -> Action<'_> {
        Action { verb: "get", path }
    }
}

/// The client that sent a request. Its permissions determine which objects the live page shows (R14b).
pub enum Viewer<'a> {
    /// A client whom the plain port has admitted, who may see everything.
    Unrestricted,
    /// A user of the secure port.
    #[allow(missing_docs, reason = "only this crate creates a user")]
    #[non_exhaustive]
    User { access: &'a Access, user: Value, now: Instant, reviews_left: Cell<u32> },
}

impl Viewer<'_> {
    /// Whether the client may list `resource`, such as `deployments.apps`. An empty `namespace` means all namespaces.
    pub fn may_list(&self, resource: &str, namespace: &str) -> bool {
        let (resource, group) = resource.split_once('.').unwrap_or((resource, ""));
        let attributes =
            json!({ "verb": "list", "group": group, "resource": resource, "namespace": namespace });
        self.may_list_all() || self.may("resourceAttributes", attributes)
    }

    /// Whether the client may list all resources in all namespaces.
    pub fn may_list_all(&self) -> bool {
        self.may("resourceAttributes", json!({ "verb": "list", "group": "*", "resource": "*" }))
    }

    /// Whether the client may get this non-resource URL.
    pub fn may_get(&self, path: &str) -> bool {
        self.may("nonResourceAttributes", json!({ "verb": "get", "path": path }))
    }

    fn may(&self, field: &str, attributes: Value) -> bool {
        let Viewer::User { access, user, now, reviews_left } = self else { return true };
        let spec = access_review(user, field, attributes);
        let counts = |since: &Instant| now.saturating_duration_since(*since) < DECISION_TTL;
        if let Some((_, is_allowed)) =
            lock(&access.decisions).get(&spec.to_string()).filter(|it| counts(&it.0))
        {
            return *is_allowed;
        }
        // If the review fails, `reviews_left` stays at the zero that `take` leaves behind. The remaining reviews for
        // this response are then skipped, so the response waits for at most one failed review.
        let Some(left) = reviews_left.take().checked_sub(1) else { return false };
        let Ok(status) = access.client.review(Review::SubjectAccess, &spec) else { return false };
        reviews_left.set(left);
        let is_allowed = status["allowed"] == true;
        let mut decisions = lock(&access.decisions);
        decisions.retain(|_, (since, _)| counts(since));
        if decisions.len() < DECISIONS_MAX {
            decisions.insert(spec.to_string(), (*now, is_allowed));
        }
        is_allowed
    }
}

fn access_review(user: &Value, field: &str, attributes: Value) -> Value {
    let mut spec = json!({ "user": user["username"], "uid": user["uid"], "groups": user["groups"], "extra": user["extra"] });
    spec[field] = attributes;
    spec
}

impl Access {
    /// Creates a separate API client, so that reviews never wait behind the controllers' requests.
    ///
    /// # Errors
    ///
    /// The configuration is invalid.
    pub fn new(config: &Config, options: &Options) -> Result<Access, ConfigError> {
        let (qps, burst) = (REVIEWS_PER_SECOND, REVIEWS_PER_SECOND as u32);
        let response_timeout = REVIEW_TIMEOUT;
        let options = Options { max_in_flight: PAGES_MAX, qps, burst, response_timeout, ..options.clone() };
        let client = Client::new(config, &options)?;
        Ok(Access { client, allowed: Mutex::default(), decisions: Mutex::default() })
    }

    /// Checks whether the credential allows this action.
    ///
    /// # Errors
    ///
    /// The credential is missing or invalid (401), access is denied (403), or a review has failed (503).
    pub(crate) fn check(
        &self,
        credential: Option<Credential>,
        action: Action<'_>,
        now: Instant,
    ) -> Result<Viewer<'_>, Answer> {
        let Some(credential) = credential else {
            return Err(Answer::error(401, "send a token in the header: Authorization: Bearer TOKEN"));
        };
        let permission =
            Permission { credential: credential.clone(), verb: action.verb.into(), path: action.path.into() };
        let counts = |since: &Instant| now.saturating_duration_since(*since) < PERMISSION_TTL;
        let viewer =
            |user| Viewer::User { access: self, user, now, reviews_left: REVIEWS_PER_RESPONSE_MAX.into() };
        if let Some((_, user)) = lock(&self.allowed).get(&permission).filter(|it| counts(&it.0)) {
            return Ok(viewer(user.clone()));
        }
        let user = self.ask(credential, action)?;
        let mut allowed = lock(&self.allowed);
        allowed.retain(|_, (since, _)| counts(since));
        if allowed.len() < PERMISSIONS_MAX {
            allowed.insert(permission, (now, user.clone()));
        }
        Ok(viewer(user))
    }

    fn ask(&self, credential: Credential, Action { verb, path }: Action<'_>) -> Result<Value, Answer> {
        let review = |review, spec| {
            self.client.review(review, &spec).map_err(|error| {
                // Unauthenticated clients can trigger this warning. They cannot flood the log, because repeats are
                // printed only once a minute.
                warn!("cannot ask who may read the pages on the secure port: {error}");
                let why = "the API server cannot be asked who may read this page; see the log of gc-daemon";
                Answer::error(503, why)
            })
        };
        let user = match credential {
            Credential::Certificate(user) => user,
            Credential::Token(token) => {
                let owner = review(Review::Token, json!({ "token": token }))?;
                if owner["authenticated"] != true {
                    return Err(Answer::error(401, "the API server does not accept this token"));
                }
                owner["user"].clone()
            }
        };
        let spec = access_review(&user, "nonResourceAttributes", json!({ "path": path, "verb": verb }));
        if review(Review::SubjectAccess, spec)?["allowed"] != true {
            let name = &user["username"];
            let why = format!("{name} may not {verb} {path}; bind a ClusterRole with this nonResourceURL");
            return Err(Answer::error(403, &why));
        }
        Ok(user)
    }

    /// Counts the review requests.
    pub fn request_counts(&self) -> RequestCounts {
        self.client.request_counts()
    }

    /// Aborts all reviews in flight.
    pub(crate) fn stop(&self) {
        self.client.shut_down();
    }
}

pub(crate) fn bearer_token(authorization: &[u8]) -> Option<&str> {
    let (scheme, token) = std::str::from_utf8(authorization).ok()?.trim().split_once(' ')?;
    let token = token.trim();
    (scheme.eq_ignore_ascii_case("bearer") && !token.is_empty()).then_some(token)
}
