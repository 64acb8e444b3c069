//! `kubectl gc jobs`: finished jobs, and when their TTL deletes them.

use std::ops::ControlFlow;

use gc_api::ApiResource;
use gc_client::MetaRef;
use gc_core::ttl::{Profile, Verdict};
use gc_graph::group_of;
use gc_print::age;
use serde_json::{Value, json};

use crate::args::Format;
use crate::cluster::ClusterView;
use crate::output::failure::Failure;
use crate::output::json;
use crate::output::report::Report;
use crate::output::text::name;

/// A job is overdue if it still exists this long after its TTL expired.
const OVERDUE_S: i64 = 60;

struct FinishedJob {
    object: Value,
    name: String,
    /// The terminal condition or phase, such as `Complete`.
    end: String,
    finished_s: Option<i64>,
    expiry: Expiry,
}

enum Expiry {
    /// The Unix time at which the TTL expires.
    At(i64),
    /// The reason why the job will not be deleted by a TTL.
    Never(String),
}

/// Prints finished Kubernetes and Volcano jobs, sorted by TTL expiry. Returns whether any job is overdue.
pub(crate) fn jobs(cluster: &mut ClusterView, out: &mut Report<'_>) -> Result<bool, Failure> {
    let mut jobs = Vec::new();
    let profiles = [Profile::batch_job(), Profile::volcano_job()];
    let mut served = Vec::from_iter(profiles.iter().map(|profile| profile.resource().to_string()));
    served.retain(|name| cluster.resource_named(name).is_some());
    cluster.search(&served, |cluster, namespace| {
        let found = list(cluster, &profiles, namespace);
        jobs.retain(|job: &FinishedJob| job.object["namespace"] != namespace);
        jobs.extend(found);
    });
    if jobs.is_empty() {
        cluster.check_listed(std::iter::once("jobs.batch".to_owned()))?;
        cluster.check_namespace()?;
    }
    jobs.sort_by_cached_key(|job| (job.due_s().unwrap_or(i64::MAX), job.name.clone()));
    let now_s = cluster.now_s();
    let is_overdue = jobs.iter().any(|job| job.due_s().is_some_and(|due_s| due_s + OVERDUE_S < now_s));
    if out.format != Format::Text {
        let jobs: Value = jobs.into_iter().map(FinishedJob::into_json).collect();
        out.add(json!({"jobs": jobs}));
        return Ok(is_overdue);
    }
    if jobs.is_empty() {
        out.lines("", &format!("There are no finished jobs{}.", cluster.confinement()));
    } else {
        let mut rows = vec![["JOB", "END", "FINISHED", "DELETED"].map(str::to_owned).to_vec()];
        rows.extend(jobs.into_iter().map(|job| job.into_row(now_s)));
        out.table("", &rows);
    }
    Ok(is_overdue)
}

fn list(cluster: &mut ClusterView, profiles: &[Profile], namespace: &str) -> Vec<FinishedJob> {
    let mut jobs = Vec::new();
    for profile in profiles {
        let ApiResource { group, resource, .. } = profile.resource();
        let Some(resource) = cluster.built_in(group, resource).cloned() else {
            cluster.note_unavailable(|version| group_of(version) == group);
            continue;
        };
        let paths = Vec::from_iter(
            profile.paths().iter().map(|path| Vec::from_iter(path.iter().map(String::as_str))),
        );
        let fields = Vec::from_iter(paths.iter().map(Vec::as_slice));
        let read = cluster.scan_fields(&resource, namespace, &fields, |meta| {
            jobs.extend(FinishedJob::new(profile, &resource, &meta, namespace));
            ControlFlow::Continue(())
        });
        read.listed();
    }
    jobs
}

impl FinishedJob {
    /// Returns `None` if the job has not finished.
    fn new(profile: &Profile, resource: &ApiResource, meta: &MetaRef<'_>, namespace: &str) -> Option<Self> {
        let finished = profile.finished(meta).ok()??;
        let expiry = match profile.verdict(meta) {
            Verdict::DueAt { due_ms, .. } => Expiry::At(due_ms / 1_000),
            Verdict::BeingDeleted => Expiry::Never("it is already being deleted".into()),
            Verdict::Protected => Expiry::Never("it is protected".into()),
            Verdict::NoTtl => {
                let controller = meta.owner_references.iter().find(|it| it.controller == Some(true));
                Expiry::Never(controller.map_or("it has no TTL".into(), |it| {
                    let controller = name(it.kind, it.api_version, "", it.name, "");
                    format!("it has no TTL, but {controller} may delete it")
                }))
            }
            Verdict::Invalid(why) | Verdict::NoFinishTime(why) => Expiry::Never(why),
            Verdict::NotFinished => return None,
        };
        let api_version = resource.api_version();
        Some(FinishedJob {
            object: json!({
                "apiVersion": api_version, "kind": resource.kind,
                "namespace": meta.namespace, "name": meta.name, "uid": meta.uid,
            }),
            name: name(&resource.kind, &api_version, meta.namespace, meta.name, namespace),
            end: finished.because,
            finished_s: finished.at_ms.ok().map(|ms| ms / 1_000),
            expiry,
        })
    }

    fn due_s(&self) -> Option<i64> {
        match self.expiry {
            Expiry::At(due_s) => Some(due_s),
            Expiry::Never(_) => None,
        }
    }

    fn into_row(self, now_s: i64) -> Vec<String> {
        let deleted = match self.expiry {
            Expiry::At(due_s) if now_s < due_s => format!("in {}", age(due_s - now_s)),
            Expiry::At(due_s) => format!("due {} ago", age(now_s - due_s)),
            Expiry::Never(why) => why,
        };
        let finished = self.finished_s.map(|finished_s| format!("{} ago", age(now_s - finished_s)));
        vec![self.name, self.end, finished.unwrap_or_default(), deleted]
    }

    fn into_json(self) -> Value {
        let mut fields = self.object;
        fields["end"] = self.end.into();
        fields["finished"] = self.finished_s.map(json::time).into();
        (fields["due"], fields["staysBecause"]) = match self.expiry {
            Expiry::At(due_s) => (json::time(due_s).into(), Value::Null),
            Expiry::Never(why) => (Value::Null, why.into()),
        };
        fields
    }
}
