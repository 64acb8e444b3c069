//! What kind of error a message reports. The API server's errors have a fixed form; the others are known by words.

use crate::words::has_phrase;

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Fault {
    /// An object cannot be created in a terminating namespace.
    NamespaceClosed,
    /// The webhook of this name does not answer.
    WebhookFailed(String),
    WebhookDenied(String),
    PolicyDenied {
        policy: String,
        binding: String,
    },
    /// RBAC refuses a request.
    Forbidden(Access),
    /// The kind or API group of this name is not served.
    NotServed(String),
    /// `resource` is a kind or a resource as the message writes it, which need not be one of Kubernetes.
    NotFound {
        resource: String,
        name: String,
    },
    /// This field, label or annotation of the object tells the controller to keep it.
    Kept(String),
    /// The controller adds a finalizer to a terminating object, which the API server refuses.
    AddsFinalizer,
    Panic,
    DeletionProtection,
    /// Something outside of the cluster is in use, or not empty.
    Occupied,
    Credentials,
    /// With the namespace and the name of a Service, if the message has its host name.
    Unreachable(Option<(String, String)>),
    /// Something that the controller looks for does not exist.
    Absent,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Access {
    pub(crate) user: String,
    pub(crate) verb: String,
    /// For example `deployments.apps/status`.
    pub(crate) resource: String,
    /// Empty for the whole cluster.
    pub(crate) namespace: String,
}

/// The faults that are known by words, the most specific first, with phrases for [`has_phrase`].
const BY_WORDS: [(Fault, &str); 6] = [
    (Fault::Panic, "panic*|nil pointer|null pointer exception"),
    (Fault::DeletionProtection, "deletion protection|termination protection|delete protection|scope locked"),
    (Fault::Occupied, "not empty|dependency violation|in use|being used|dependent object*|delete conflict"),
    (
        Fault::Credentials,
        "access denied|unauthorized|not authorized|authorization failed|permission denied|authentication|credential*|\
         expired token|token expired|token has expired|invalid token|invalid client|invalid grant",
    ),
    (
        Fault::Unreachable(None),
        "no such host|connection refused|i/o timeout|no route to host|unreachable|dial tcp|unknown host|failed to connect",
    ),
    (Fault::Absent, "not found|not exist|doesn't exist|no such|already deleted|status 404|code 404"),
];

impl Fault {
    /// The most specific fault in a message.
    pub(crate) fn read(message: &str) -> Option<Fault> {
        Fault::all(message).into_iter().next()
    }

    /// All faults that fit a message, the most specific first. A webhook can deny a request because of another one.
    pub(crate) fn all(message: &str) -> Vec<Fault> {
        let message = message.replace("\\\"", "\"");
        let quoted = |before: &str| after(&message, before, '"').map(String::from);
        let policy =
            after(&message, "ValidatingAdmissionPolicy '", '\'').zip(after(&message, "with binding '", '\''));
        let kind =
            ["no matches for kind \"", "no matches for "].iter().find_map(|it| after(&message, it, '"'));
        let exact = [
            message.contains("because it is being terminated").then_some(Fault::NamespaceClosed),
            message.contains("no new finalizers can be added").then_some(Fault::AddsFinalizer),
            quoted("failed calling webhook \"").map(Fault::WebhookFailed),
            quoted("admission webhook \"").map(Fault::WebhookDenied),
            policy.map(|(policy, binding)| Fault::PolicyDenied {
                policy: policy.into(),
                binding: binding.into(),
            }),
            access(&message).map(Fault::Forbidden),
            kind.and_then(|it| it.split([',', ' ']).next()).map(|it| Fault::NotServed(it.into())),
            not_found(&message),
            setting(&message).map(Fault::Kept),
        ];
        let by_words = BY_WORDS.into_iter().filter(|(_, phrases)| has_phrase(&message, phrases));
        let by_words = by_words.map(|(fault, _)| match fault {
            Fault::Unreachable(_) => Fault::Unreachable(service(&message)),
            fault => fault,
        });
        exact.into_iter().flatten().chain(by_words).collect()
    }

    /// Whether the API server has said so, and not only some words.
    pub(crate) fn is_exact(&self) -> bool {
        !matches!(self, Fault::Unreachable(_)) && BY_WORDS.iter().all(|(fault, _)| fault != self)
    }

    /// Whether an error may end by itself. A cloud reports that a resource is busy or in use while it takes it apart.
    pub(crate) fn may_pass(message: &str) -> bool {
        matches!(Fault::read(message), None | Some(Fault::Occupied))
    }

    /// Whether it keeps a controller from filling its cache, without which it does not work on any object.
    pub(crate) fn stops_cache(&self) -> bool {
        match self {
            Fault::Forbidden(Access { verb, .. }) => ["list", "watch"].contains(&verb.as_str()),
            fault => matches!(fault, Fault::NotServed(_)),
        }
    }
}

/// The text between `before` and the next `end`, or the end of the message.
fn after<'a>(message: &'a str, before: &str, end: char) -> Option<&'a str> {
    message.split_once(before)?.1.split(end).next().filter(|it| !it.is_empty())
}

/// The resource and the name in the API server's `pods "web" is forbidden`.
pub(crate) fn subject(message: &str) -> Option<(String, String)> {
    let message = message.replace("\\\"", "\"");
    let (before, name) = message.split_once("\" is forbidden")?.0.rsplit_once(" \"")?;
    // This is the name in an error about a whole collection.
    (name != "Unknown").then_some((before.rsplit([' ', '"', '=']).next()?.into(), name.into()))
}

/// Reads `User "U" cannot VERB resource "R" in API group "G" in the namespace "N"`.
fn access(message: &str) -> Option<Access> {
    let (user, rest) = message.split_once("User \"")?.1.split_once("\" cannot ")?;
    let (verb, rest) = rest.split_once(" resource \"")?;
    let (resource, rest) = rest.split_once("\" in API group \"")?;
    let (group, rest) = rest.split_once('"')?;
    let namespace = rest.strip_prefix(" in the namespace \"").and_then(|it| it.split('"').next());
    let (plural, part) = resource.split_at(resource.find('/').unwrap_or(resource.len()));
    let resource = format!("{plural}{}{group}{part}", if group.is_empty() { "" } else { "." });
    Some(Access {
        user: user.into(),
        verb: verb.into(),
        resource,
        namespace: namespace.unwrap_or_default().into(),
    })
}

/// Reads the API server's `secrets "credentials" not found`, or a controller's `secret shop/credentials not found`.
fn not_found(message: &str) -> Option<Fault> {
    let end = [" not found", " does not exist"].iter().filter_map(|it| message.rfind(it)).max()?;
    let mut words = message[..end].trim_end_matches(" was").rsplit(' ');
    let (name, resource) = (words.next()?, words.next()?.rsplit(['"', ':', '=', '(']).next()?);
    // "user alice not found" is about a database, even if the cluster has a kind User.
    let is_ours = ["secret", "configmap", "serviceaccount"].contains(&resource.to_lowercase().as_str());
    let is_typed =
        resource.starts_with(char::is_uppercase) || resource.ends_with('s') || resource.contains('.');
    let is_of_server = is_typed && name.starts_with('"') && message[end..].starts_with(" not found");
    let bare = name.trim_matches(['"', '\'', '`']).rsplit('/').next()?;
    (is_of_server || is_ours).then(|| Fault::NotFound { resource: resource.into(), name: bare.into() })
}

/// Reads `spec.deletionPolicy is preventing deletion`, or the same about an annotation such as `example.com/keep`.
fn setting(message: &str) -> Option<String> {
    let has = |phrases: &str| has_phrase(message, phrases);
    let is_kept = has("delet*|terminat*|remov*")
        && has("prevent*|protect*|blocks|blocked by|blocking")
        && !has("invalid");
    let is_key =
        |word: &str| has("annotation|label") && word.split_once('/').is_some_and(|it| it.0.contains('.'));
    let mut words = message
        .split(|it: char| !it.is_alphanumeric() && !"./-_".contains(it))
        .map(|it| it.trim_matches('.'));
    words.find(|it| is_kept && (it.starts_with("spec.") || is_key(it))).map(Into::into)
}

/// Reads the host name `NAME.NAMESPACE.svc`.
fn service(message: &str) -> Option<(String, String)> {
    let host = message.split_once(".svc")?.0;
    let mut labels =
        host.rsplit(|it: char| !it.is_ascii_alphanumeric() && !"-.".contains(it)).next()?.rsplit('.');
    Some((labels.next()?.into(), labels.next()?.into()))
}
