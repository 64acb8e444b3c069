//! Asks the API server whether this account may delete and patch. An account that may only list and watch, such as
//! that of kube-controller-manager, otherwise seems to work until there is garbage.

use std::mem::discriminant;
use std::time::{Duration, Instant};

use gc_client::{Client, Discovery, Error};
use gc_telemetry::account::WriteAccess;
use log::{Level, log};
use serde_json::json;

use crate::context::Context;

/// The timeout of each review. It is short, because discovery waits meanwhile.
const REVIEW_TIMEOUT: Duration = Duration::from_secs(2);
/// The minimum time between two checks. Discovery runs every 30 s, but far more often after a change of a CRD.
const CHECK_PAUSE: Duration = Duration::from_secs(25);
/// How many names of `--namespaces` are checked. Each costs two requests.
const NAMESPACES_MAX: usize = 5;

#[derive(Debug, Default)]
pub(crate) struct PermissionCheck {
    checked_at: Option<Instant>,
}

impl PermissionCheck {
    /// Asks the API server if a check is due, and reports the answer.
    pub(crate) fn run(&mut self, context: &Context, discovery: &Discovery) {
        let needs = Needs::of(context);
        let previous = context.metrics.account().write_access.clone();
        let is_settled = previous.as_ref().is_some_and(|access| needs.is_settled_by(access));
        let is_recent = self.checked_at.is_some_and(|at| at.elapsed() < CHECK_PAUSE);
        if is_settled || is_recent || !serves_reviews(discovery) {
            return;
        }
        let client = context.client.with_response_timeout(REVIEW_TIMEOUT);
        let answer = needs.check(&|verb, resource, namespace| ask(&client, verb, resource, namespace));
        let access = answer.unwrap_or_else(|cause| {
            WriteAccess::Unknown(format!("it is unknown whether this account may delete and patch: {cause}"))
        });
        self.checked_at = Some(Instant::now());
        let is_new = previous.as_ref().map(discriminant) != Some(discriminant(&access));
        if is_new && !context.is_stopping() {
            let level = match access {
                WriteAccess::Denied(_) if !needs.is_dry_run => Level::Warn,
                WriteAccess::Allowed if previous.is_none() => Level::Debug,
                _ => Level::Info,
            };
            log!(level, "{access}");
        }
        context.metrics.account().write_access = Some(access);
    }

    /// Replaces the result of the last check if `error` shows that the credentials were revoked, or have expired.
    pub(crate) fn forget_if_rejected(context: &Context, error: &Error) {
        if let (Error::Status(status), Some(access)) = (error, &mut context.metrics.account().write_access)
            && status.code == 401
        {
            *access = WriteAccess::Unknown("the API server no longer accepts the credentials".into());
        }
    }
}

fn serves_reviews(discovery: &Discovery) -> bool {
    let mut resources = discovery.resources.iter();
    resources.any(|it| it.group == "authorization.k8s.io" && it.resource == "selfsubjectaccessreviews")
}

/// `resource` is `*` or in the core group. An empty `namespace` stands for all.
fn ask(client: &Client, verb: &str, resource: &str, namespace: &str) -> Result<bool, String> {
    let group = if resource == "*" { "*" } else { "" };
    let attributes = json!({ "verb": verb, "group": group, "resource": resource, "namespace": namespace });
    let status = client.review_own_access(&attributes).map_err(|error| error.to_string())?;
    match (status["allowed"].as_bool(), status["evaluationError"].as_str()) {
        (Some(true), _) => Ok(true),
        (_, Some(error)) if !error.is_empty() => Err(format!("an authorizer failed: {error}")),
        (Some(false), _) => Ok(false),
        (None, _) => Err("the review has no answer".to_owned()),
    }
}

/// [`ask`] without its client.
type Ask<'a> = &'a dyn Fn(&str, &str, &str) -> Result<bool, String>;

/// The flags that determine which permissions are needed.
#[derive(Clone, Copy)]
struct Needs<'a> {
    is_dry_run: bool,
    collects_pods: bool,
    /// The patterns of `--namespaces`.
    namespaces: Option<&'a [String]>,
}

impl Needs<'_> {
    fn of(context: &Context) -> Needs<'_> {
        let mut ignored = context.settings.ignored_resources.iter();
        let ignores_pods = ignored.any(|(group, resource)| group.is_empty() && resource == "pods");
        Needs {
            is_dry_run: context.is_dry_run(),
            collects_pods: context.settings.collects_garbage && !ignores_pods,
            namespaces: context.namespace_filter().and_then(|filter| filter.patterns()),
        }
    }

    /// Only a problem is checked again, so that its report ends when it is fixed.
    fn is_settled_by(self, access: &WriteAccess) -> bool {
        match access {
            WriteAccess::Unknown(_) => false,
            WriteAccess::Denied(_) => self.is_dry_run,
            _ => true,
        }
    }

    fn check(self, ask: Ask<'_>) -> Result<WriteAccess, String> {
        let denied = denied_verbs(ask, "*", "")?;
        if denied.is_empty() {
            return Ok(WriteAccess::Allowed);
        }
        // A role may name its resources or namespaces on purpose. Pods are the sample, as the most common dependents.
        for namespace in self.namespaces_to_check() {
            let denied = denied_verbs(ask, "pods", namespace)?;
            if !denied.is_empty() {
                return Ok(WriteAccess::Denied(self.describe_denial(&denied, namespace)));
            }
        }
        let verbs = denied.join(" or ");
        Ok(WriteAccess::Restricted(format!(
            "this account is restricted: it has no permission to {verbs} that covers all resources and namespaces"
        )))
    }

    fn namespaces_to_check(&self) -> Vec<&str> {
        if !self.collects_pods {
            return Vec::new();
        }
        let Some(patterns) = self.namespaces else { return vec![""] };
        // A review cannot ask about a prefix.
        let names = patterns.iter().filter(|pattern| !pattern.ends_with('*'));
        names.take(NAMESPACES_MAX).map(String::as_str).collect()
    }

    fn describe_denial(self, verbs: &[&str], namespace: &str) -> String {
        let verbs = verbs.join(" or ");
        let scope = match namespace {
            "" => "cluster-wide".to_owned(),
            name => format!("in the namespace {name}"),
        };
        let effect = if self.is_dry_run {
            "which is fine for a dry run; without --dry-run,"
        } else {
            "so garbage can stay;"
        };
        format!(
            "this account may not {verbs} pods {scope}, {effect} use the account of deploy/rbac.yaml \
             (docs/node.md shows how to create its kubeconfig)"
        )
    }
}

fn denied_verbs(ask: Ask<'_>, resource: &str, namespace: &str) -> Result<Vec<&'static str>, String> {
    let mut denied = Vec::new();
    for verb in ["delete", "patch"] {
        let is_allowed = ask(verb, resource, namespace)?;
        if !is_allowed {
            denied.push(verb);
        }
    }
    Ok(denied)
}

#[cfg(test)]
mod tests {
    use super::*;

    const COLLECTOR: Needs<'_> = Needs { is_dry_run: false, collects_pods: true, namespaces: None };

    #[test]
    fn r2c_restricted_accounts_cause_no_alarm() {
        let names = ["shop".to_owned(), "test-*".to_owned()];
        let answers = [
            COLLECTOR.check(&|_, resource, _| Ok(resource == "pods")),
            Needs { namespaces: Some(&names), ..COLLECTOR }.check(&|_, _, namespace| Ok(namespace == "shop")),
            Needs { collects_pods: false, ..COLLECTOR }.check(&|_, resource, _| Ok(resource == "jobs")),
        ];
        assert!(answers.iter().all(|it| matches!(it, Ok(WriteAccess::Restricted(_)))), "{answers:?}");
    }

    #[test]
    fn r2c_denial_names_the_verb_and_namespace() {
        let names = ["shop".to_owned(), "bank".to_owned()];
        let needs = Needs { namespaces: Some(&names), ..COLLECTOR };
        let access = needs.check(&|verb, _, namespace| Ok(verb == "delete" || namespace == "shop")).unwrap();
        assert!(access.to_string().contains("may not patch pods in the namespace bank,"), "{access}");
    }
}
