//! A cluster whose CI deletes claims all day, and a database that is deleted among them.

use gc_client::{ApiResource, Propagation};
use serde_json::{Value, json};

use super::site::{NAMESPACE, Site, claims};
use crate::e2e::scenarios::observer::{alerts, wait_for_metric};
use crate::e2e::world::{DEADLINE, World};
use crate::support::failure::{Doing, Result, ensure};
use crate::support::kinds::{self, claim_spec, reference_to, simple_definition};
use crate::support::poll::{Poll, eventually};
use crate::support::threads::in_parallel;

const BUILDS: usize = 1_000;
const FLAGS: [&str; 5] = [
    "--leader-elect",
    "--leader-elect-retry-period=500ms",
    "--scratch-namespaces=ci-*",
    "--scratch-labels=ci.example/workspace=true",
    "--scratch-owners=PipelineRun.tekton.dev:direct,SparkApplication.sparkoperator.k8s.io",
];
const POLICY: &str = "
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata: {name: audit-trail}
spec:
  matchConstraints:
    resourceRules: [{apiGroups: [''], apiVersions: [v1], operations: [DELETE], resources: [configmaps], resourceNames: [trail]}]
  validations: [{expression: 'false', message: the audit trail must stay}]
";
const BINDING: &str = "
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata: {name: audit-trail}
spec: {policyName: audit-trail, validationActions: [Deny]}
";
const DEAD_API: &str = "
apiVersion: apiregistration.k8s.io/v1
kind: APIService
metadata: {name: v1beta1.metrics.k8s.io}
spec:
  {group: metrics.k8s.io, version: v1beta1, groupPriorityMinimum: 100, versionPriority: 100,
   insecureSkipTLSVerify: true, service: {namespace: kube-system, name: metrics-server}}
";

fn runs() -> ApiResource {
    kinds::namespaced("tekton.dev", "v1", "pipelineruns", "PipelineRun")
}

fn applications() -> ApiResource {
    kinds::namespaced("sparkoperator.k8s.io", "v1beta2", "sparkapplications", "SparkApplication")
}

pub fn replay(world: &mut World<'_>) -> Result<()> {
    let site = Site::start(world, "", &FLAGS)?;
    site.api().create_namespace("ci-1")?;
    for resource in [runs(), applications()] {
        let mut definition = simple_definition(&resource);
        // Groups below k8s.io need this annotation.
        definition["metadata"]["annotations"] = json!({ "api-approved.kubernetes.io": "unapproved" });
        site.api().define(&resource, &definition)?;
    }
    // The API server loads the policy while the builds run.
    create(&site, &kinds::validating_admission_policy(), POLICY)?;
    create(&site, &kinds::validating_admission_policy_binding(), BINDING)?;
    database_among_builds(&site)?;
    policy_refuses_a_dependent(&site)?;
    create(&site, &kinds::api_service(), DEAD_API)?;
    eventually("the page names the dead API", DEADLINE, || {
        let page = site.daemon.page("/ui/status")?;
        Ok(if page.contains("all kinds of metrics.k8s.io/v1beta1") {
            Poll::Done(())
        } else {
            Poll::NotYet(page)
        })
    })
}

fn create(site: &Site, resource: &ApiResource, yaml: &str) -> Result<Value> {
    site.api().create(&resource.path("", ""), &serde_saphyr::from_str(yaml).doing(|| format!("read {yaml}"))?)
}

fn database_among_builds(site: &Site) -> Result<()> {
    let builds = in_parallel(8, BUILDS, |number| create_build(site, number))?;
    site.create_database("orders")?;
    let before = site.daemon.page("/metrics")?;
    in_parallel(8, BUILDS, |number| {
        if number == BUILDS / 2 {
            site.delete_database("orders")?;
        }
        site.api().delete(&builds[number], Propagation::Background)
    })?;
    eventually("only the claims of the database are left", 3 * DEADLINE, || {
        let all = site.api().list(&claims().path("", ""))?;
        let left = all.iter().filter(|claim| claim["metadata"]["deletionTimestamp"].is_null()).count();
        Ok(if left == 3 { Poll::Done(()) } else { Poll::NotYet(format!("{left} are left")) })
    })?;
    wait_for_metric(&site.daemon, "gc_held_cascades", "", 1)?;
    let after = site.daemon.page("/metrics")?;
    alerts::check_one(&before, &after, 1, "GcDaemonLargeCascade")?;
    wait_for_metric(&site.daemon, "gc_observed_data_deletions_total", "", 0)?;
    let (status, deleted) = (site.daemon.page("/ui/status")?, site.daemon.page("/ui/deleted?limit=0")?);
    ensure(status.contains("database.db.example/orders"), || {
        format!("the page lacks the database: {status}")
    })?;
    ensure(deleted.contains(r#""counts": {}"#), || format!("the page lists scratch data: {deleted}"))?;
    site.gc(
        &format!("held keep -n shop database/orders --yes --daemon {}", site.daemon.url),
        0,
        &["Kept 3 objects."],
    )?;

    site.api().delete(&claims().path(NAMESPACE, "orders-1"), Propagation::Background)?;
    wait_for_metric(&site.daemon, "gc_observed_data_deletions_total", "", 1)?;
    alerts::check_one(&after, &site.daemon.page("/metrics")?, 1, "GcDaemonDataDeleted")
}

/// Creates a build with a claim, and returns the path of the object whose deletion ends it. Each of five sorts of
/// builds needs another exemption, and four share the namespace of the database.
fn create_build(site: &Site, number: usize) -> Result<String> {
    let (name, sort) = (format!("build-{number}"), number % 5);
    let (namespace, chain) = match sort {
        0 => ("ci-1", vec![kinds::pod()]),
        1 => (NAMESPACE, vec![runs()]),
        2 => (NAMESPACE, vec![applications(), kinds::pod()]),
        _ => (NAMESPACE, vec![kinds::pod()]),
    };
    let mut owners = json!([]);
    for resource in chain.iter().chain([&claims()]) {
        let (spec, is_labelled) = match resource.kind.as_str() {
            "Pod" => (json!({ "containers": [{ "name": "main", "image": "none" }] }), sort == 3),
            "PersistentVolumeClaim" => (claim_spec(), sort == 4),
            _ => (json!({}), false),
        };
        let metadata = json!({ "name": name, "labels": { "ci.example/workspace": is_labelled.to_string() }, "ownerReferences": owners });
        let object = json!({ "apiVersion": resource.api_version(), "kind": resource.kind, "metadata": metadata, "spec": spec });
        owners = json!([reference_to(
            resource,
            &site.api().create(&resource.path(namespace, ""), &object)?,
            true
        )]);
    }
    Ok(chain[0].path(namespace, &name))
}

fn policy_refuses_a_dependent(site: &Site) -> Result<()> {
    let maps = kinds::config_map();
    let owner = site.api().create_bare(&maps, "default", &json!({ "name": "ledger" }))?;
    let metadata = json!({ "name": "trail", "ownerReferences": [reference_to(&maps, &owner, true)] });
    site.api().create_bare(&maps, "default", &metadata)?;
    site.api().delete(&maps.path("default", "ledger"), Propagation::Foreground)?;
    let words = ["refused to let gc-daemon delete configmap/trail", "the audit trail must stay"];
    eventually("why names the policy", DEADLINE, || {
        Ok(Poll::done_if_ok(site.gc("why cm/trail", 2, &words)))
    })?;
    site.gc("why cm/ledger", 2, &words).map(drop)
}
