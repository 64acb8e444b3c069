//! `kubectl gc preview delete`: which objects a deletion would cascade to, and who would miss them.

mod controllers;
mod print;
mod protection;
mod roles;
mod services;
mod survey;
mod table;
mod trash;
mod volumes;

use gc_api::Propagation;
use gc_graph::Uid;

pub(crate) use self::print::{Audience, Description};
pub(crate) use self::survey::Survey;
use crate::args::{Format, Objects};
use crate::cluster::ClusterView;
use crate::cluster::connection::Connection;
use crate::driver::check_digest;
use crate::loss::Request;
use crate::output::failure::Failure;
use crate::output::report::Report;
use crate::select::helm;
use crate::select::selector::{KEEP_ANNOTATION, select};

/// The admission plugin NamespaceLifecycle, which is on by default, keeps these.
const SYSTEM_NAMESPACES: [&str; 3] = ["default", "kube-public", "kube-system"];

/// The deletion to preview.
pub(crate) struct Deletion<'a> {
    pub(crate) objects: &'a Objects,
    /// The value of `--helm`.
    pub(crate) release: Option<&'a str>,
    pub(crate) cascade: Propagation,
    /// The digest from `--expect`, which the preview must match.
    pub(crate) expected: Option<&'a str>,
}

/// Prints what would be deleted, what stays, and which controllers have to clean up first. Returns whether the deletion
/// would get stuck, be refused, or strand other objects.
pub(crate) fn preview(
    cluster: &mut ClusterView,
    connection: &Connection,
    deletion: &Deletion<'_>,
    out: &mut Report<'_>,
) -> Result<bool, Failure> {
    let mut request = match deletion.release {
        Some(name) => {
            let release = helm::select(cluster, name, out)?;
            release.warn_about_kept(cluster, out);
            release.request(deletion.cascade)
        }
        None => Request::new(select_targets(cluster, deletion.objects, out)?, deletion.cascade),
    };
    if request.targets.is_empty() && out.has_failed() {
        return Ok(false);
    }
    let is_refused = leave_out_system_namespaces(cluster, &mut request, out);
    let mut survey = Survey::new(cluster, &request);
    trash::add_kept_secrets(cluster, connection, &mut survey.consequences, out);
    check_digest(deletion.expected, &survey.digest())?;
    let description = Description::new(cluster, out.style, &survey, Audience::Preview);
    if out.format != Format::Text {
        out.add(description.to_json());
    } else if !request.targets.is_empty() {
        description.write(out);
    }
    if !request.targets.is_empty() {
        volumes::report_hidden_claims(cluster, &survey.plan.preview.deleted, out);
    }
    Ok(is_refused || survey.needs_attention())
}

/// Returns whether the request had one of the [`SYSTEM_NAMESPACES`].
fn leave_out_system_namespaces(cluster: &ClusterView, request: &mut Request, out: &mut Report<'_>) -> bool {
    let refused: Vec<Uid> = request.targets.extract_if(.., |uid| is_system_namespace(cluster, uid)).collect();
    if !refused.is_empty() {
        let names = cluster.names(&refused, out.style);
        out.warn(format!("the API server refuses to delete these, so they and their contents stay: {names}"));
    }
    !refused.is_empty()
}

fn is_system_namespace(cluster: &ClusterView, uid: &Uid) -> bool {
    let Some(node) = cluster.inventory.graph().get(uid) else { return false };
    node.api_version() == "v1" && node.kind() == "Namespace" && SYSTEM_NAMESPACES.contains(&node.name())
}

fn select_targets(
    cluster: &mut ClusterView,
    objects: &Objects,
    out: &mut Report<'_>,
) -> Result<Vec<Uid>, Failure> {
    let selection = select(cluster, objects, out)?;
    if !selection.kept.is_empty() {
        let names = cluster.names(&selection.kept, out.style);
        out.warn(format!(
            "kubectl delete removes these objects, but Helm and this plugin's delete skip them, because of \
             {KEEP_ANNOTATION}: {names}"
        ));
    }
    Ok(selection.existing(out).iter().map(|it| Uid::new(&it.meta.uid)).collect())
}
