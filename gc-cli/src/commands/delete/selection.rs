//! Decides which objects get a DELETE.

use std::collections::BTreeSet;

use gc_graph::Uid;
use gc_uninstall::checks::includable;
use gc_uninstall::hooks;

use super::Flags;
use crate::cluster::ClusterView;
use crate::commands::preview::Survey;
use crate::loss::Request;
use crate::output::failure::Failure;
use crate::output::report::Report;
use crate::output::text::and_more;
use crate::select::helm::{self, ReleaseObjects};
use crate::select::selector::{KEEP_ANNOTATION, RemovedKinds, Selection, select_with};

pub(super) struct Selected {
    pub(super) request: Request,
    /// The objects that Helm would keep, and that have to stay.
    pub(super) kept: Vec<Uid>,
    pub(super) release: Option<ReleaseObjects>,
}

impl Selected {
    /// With `resumes`, an earlier run has work left, so it is no error if all objects are gone.
    pub(super) fn new(
        cluster: &mut ClusterView,
        flags: &Flags,
        resumes: bool,
        out: &mut Report<'_>,
    ) -> Result<Selected, Failure> {
        let mut selected = match &flags.helm.release {
            Some(name) if resumes && helm::is_gone(cluster, name) => {
                Selected { request: Request::new(Vec::new(), flags.cascade), kept: Vec::new(), release: None }
            }
            Some(name) => of_release(helm::select(cluster, name, out)?, flags),
            None => of_arguments(cluster, flags, resumes, out)?,
        };
        if let Some(release) = selected.release.as_ref().filter(|_| !flags.include_kept) {
            release.warn_about_kept(cluster, out);
        }
        selected.request.options.keeps_volumes = flags.keep_volumes;
        Ok(selected)
    }

    pub(super) fn pre_delete_hooks(&self) -> &[String] {
        self.release.as_ref().map_or(&[], |objects| &objects.release.pre_delete_hooks)
    }

    /// The objects with data that the plan deletes before a pre-delete hook runs.
    pub(super) fn data_before_hook(&self, cluster: &ClusterView, survey: &Survey) -> Vec<Uid> {
        if self.pre_delete_hooks().is_empty() {
            return Vec::new();
        }
        hooks::data_before_helm(
            &cluster.inventory,
            &cluster.kinds,
            &survey.plan,
            &survey.consequences.assessment,
        )
    }

    /// Plans `request` for the time before Helm has run. Where the order is free, a hook runs before any data goes.
    pub(super) fn survey_of(&self, cluster: &mut ClusterView, request: &Request) -> Survey {
        let mut survey = Survey::new(cluster, request);
        if survey.keeps_programs && !self.data_before_hook(cluster, &survey).is_empty() {
            hooks::put_helm_first(&mut survey.plan);
        }
        survey
    }

    /// Plans the deletion, after adding the objects that go along because they would be stranded.
    pub(super) fn survey(&mut self, cluster: &mut ClusterView, flags: &Flags) -> Survey {
        loop {
            let survey = self.survey_of(cluster, &self.request);
            let mut added = if flags.include_stranded {
                includable(&cluster.inventory, &survey.plan)
            } else {
                BTreeSet::new()
            };
            // An operator makes these at run time, so they are in no manifest. They cannot work without the release.
            if self.release.is_some() {
                let is_left =
                    |uid: &&Uid| !survey.plan.preview.deleted.contains(uid) && !self.kept.contains(uid);
                added.extend(survey.lost_services.webhooks.iter().filter(is_left).cloned());
            }
            added.retain(|uid| !self.request.targets.contains(uid));
            if added.is_empty() {
                return survey;
            }
            self.request.targets.extend(added);
        }
    }
}

fn of_release(release: ReleaseObjects, flags: &Flags) -> Selected {
    let (mut request, mut kept) = (release.request(flags.cascade), release.kept.clone());
    if flags.include_kept {
        request.targets.append(&mut kept);
    }
    Selected { request, kept, release: Some(release) }
}

/// Objects that do not exist are skipped, because an interrupted run may have deleted them. Only if none of the names
/// on the command line exists, that is an error, as in kubectl.
fn of_arguments(
    cluster: &mut ClusterView,
    flags: &Flags,
    resumes: bool,
    out: &mut Report<'_>,
) -> Result<Selected, Failure> {
    let Selection { found, missing, mut kept } =
        select_with(cluster, &flags.objects, RemovedKinds::Skip, out)?;
    if found.is_empty() && !resumes && !flags.objects.flags.has_manifests() {
        missing.into_iter().for_each(|(_, error)| out.fail(error.into()));
    } else if let Some((first, _)) = missing.first() {
        out.warn(format!(
            "not found, and skipped: {}",
            and_more(cluster.target_name(first), missing.len() - 1)
        ));
    }
    if flags.include_kept {
        kept.clear();
    } else if !kept.is_empty() {
        let names = cluster.names(&kept, out.style);
        out.warn(format!("skipped because of {KEEP_ANNOTATION}, unless you add --include-kept: {names}"));
    }
    let targets = found.iter().map(|it| Uid::new(&it.meta.uid)).filter(|it| !kept.contains(it));
    Ok(Selected { request: Request::new(targets.collect(), flags.cascade), kept, release: None })
}
