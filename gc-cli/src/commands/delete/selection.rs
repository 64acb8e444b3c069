//! Decides which objects get a DELETE.

use std::collections::BTreeSet;

use gc_graph::Uid;
use gc_uninstall::{Index, Reason};

use super::Flags;
use crate::cluster::Cluster;
use crate::commands::preview::Survey;
use crate::commands::shared::loss::Request;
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
    pub(super) fn new(
        cluster: &mut Cluster,
        flags: &Flags,
        out: &mut Report<'_>,
    ) -> Result<Selected, Failure> {
        let mut selected = match &flags.helm.release {
            Some(name) => of_release(helm::select(cluster, name, out)?, flags),
            None => of_arguments(cluster, flags, out)?,
        };
        if let Some(release) = selected.release.as_ref().filter(|_| !flags.include_kept) {
            release.warn_about_kept(cluster, out);
        }
        selected.request.options.keeps_volumes = flags.keep_volumes;
        Ok(selected)
    }

    /// Plans the deletion, after adding the objects that go along because they would be stranded.
    pub(super) fn survey(&mut self, cluster: &mut Cluster, flags: &Flags) -> Survey {
        loop {
            let survey = Survey::new(cluster, &self.request);
            let mut added =
                if flags.include_stranded { includable(cluster, &survey) } else { BTreeSet::new() };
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
fn of_arguments(cluster: &mut Cluster, flags: &Flags, out: &mut Report<'_>) -> Result<Selected, Failure> {
    let Selection { found, missing, mut kept } =
        select_with(cluster, &flags.objects, RemovedKinds::Skip, out)?;
    if found.is_empty() && !flags.objects.flags.has_manifests() {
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
        let names = cluster.names(&kept, &cluster.namespace);
        out.warn(format!("skipped because of {KEEP_ANNOTATION}, unless you add --include-kept: {names}"));
    }
    let targets = found.iter().map(|it| Uid::new(&it.meta.uid)).filter(|it| !kept.contains(it));
    Ok(Selected { request: Request::new(targets.collect(), flags.cascade), kept, release: None })
}

/// The stranded objects that `--include-stranded` adds. A built-in object with a finalizer is left out: an operator can
/// put its finalizer on a namespace or a Secret that has nothing else to do with it. So are the users of storage: a pod
/// would be replaced, and a claim has data.
pub(super) fn includable(cluster: &Cluster, survey: &Survey) -> BTreeSet<Uid> {
    let (index, mut objects) = (Index::new(&cluster.inventory), BTreeSet::new());
    let is_custom =
        |uid: &Uid| cluster.inventory.graph().get(uid).and_then(|it| index.definition_of(it)).is_some();
    for stranded in survey.plan.stranded.iter().filter(|it| !it.is_circular && it.reason != Reason::Storage) {
        let listed = stranded.objects.iter().filter(|it| cluster.inventory.graph().get(it).is_some());
        let is_of_finalizer = matches!(stranded.reason, Reason::Finalizer(_));
        objects.extend(listed.filter(|it| !is_of_finalizer || is_custom(it)).cloned());
    }
    objects
}
