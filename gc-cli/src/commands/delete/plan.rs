//! The plan of a deletion, as the driver steps it.

use gc_graph::Uid;
use serde_json::Value;

use super::gaps::Gaps;
use super::helm::Helm;
use super::keep_volumes::KeptVolumes;
use super::object::count;
use super::selection::Selected;
use super::stages::{Confirmed, End, Execution};
use super::unexpected::Start;
use super::{Flags, checks, consent, rehearsal};
use crate::args::{DryRun, Format};
use crate::cluster::ClusterView;
use crate::cluster::connection::Connection;
use crate::commands::preview::{Audience, Description, Survey};
use crate::driver::{Change, Rehearsal, Sender};
use crate::output::failure::Failure;
use crate::output::json;
use crate::output::report::Report;
use crate::output::style::Style;
use crate::save::{Saved, Tracker, save};

pub(super) struct Plan<'a> {
    flags: &'a Flags,
    connection: &'a Connection,
    selected: Selected,
    pub(super) survey: Survey,
    pub(super) gaps: Gaps,
    helm: Option<Helm>,
    /// The objects with data that have to go before a pre-delete hook of Helm runs.
    before_hook: Vec<Uid>,
    /// With `--keep-volumes`.
    kept_volumes: Option<KeptVolumes>,
    saved: Option<Saved>,
    tracker: Option<Tracker>,
    /// What has gone without being in the plan.
    unexpected: Option<Value>,
}

impl<'a> Plan<'a> {
    pub(super) fn new(
        cluster: &mut ClusterView,
        flags: &'a Flags,
        connection: &'a Connection,
        out: &mut Report<'_>,
    ) -> Result<Plan<'a>, Failure> {
        let mut kept_volumes = flags.keep_volumes.then(|| KeptVolumes::new(cluster, flags));
        let mut selected =
            Selected::new(cluster, flags, kept_volumes.as_ref().is_some_and(KeptVolumes::resumes), out)?;
        if out.has_failed() {
            return Err(Failure::new("nothing was deleted"));
        }
        let release = selected.release.as_ref().filter(|_| flags.confirmation.dry_run != DryRun::Client);
        let helm = release.map(|objects| Helm::new(connection, objects)).transpose()?;
        let survey = selected.survey(cluster, flags);
        let before_hook = selected.data_before_hook(cluster, &survey);
        if let Some(kept_volumes) = &mut kept_volumes {
            kept_volumes.plan(
                cluster,
                &survey,
                selected.release.as_ref().is_some_and(|it| !it.release.hooks.is_empty()),
            );
        }
        let gaps = Gaps::accept(cluster, &survey, flags);
        Ok(Plan {
            flags,
            connection,
            selected,
            survey,
            gaps,
            helm,
            before_hook,
            kept_volumes,
            saved: None,
            tracker: None,
            unexpected: None,
        })
    }

    fn description<'s>(&'s self, cluster: &'s ClusterView, style: &'s Style) -> Description<'s> {
        Description::new(cluster, style, &self.survey, Audience::Delete { is_saved: !self.flags.no_save })
    }

    fn is_empty(&self) -> bool {
        self.selected.request.targets.is_empty()
    }

    pub(super) fn to_json(&self, cluster: &ClusterView, style: &Style) -> Value {
        let mut result = self.description(cluster, style).to_json();
        result["kept"] = json::objects(&cluster.inventory, &self.selected.kept);
        if !self.before_hook.is_empty() {
            result["beforeHook"] = json::objects(&cluster.inventory, &self.before_hook);
        }
        result
    }

    /// Adds the fields that are known only at the end.
    pub(super) fn add_outcome(&self, result: &mut Value) {
        if let Some(saved) = &self.saved {
            result["saved"] = saved.to_json();
        }
        if let Some(unexpected) = &self.unexpected {
            result["unexpected"] = unexpected.clone();
        }
        if let Some(kept_volumes) = &self.kept_volumes {
            result["fence"] = kept_volumes.to_json();
        }
    }

    /// `--allow-data-loss` is no consent to this, because the user may rely on the hook's backup.
    fn check_hook(&self, cluster: &ClusterView, style: &Style) -> Result<(), Failure> {
        let confirmation = &self.flags.confirmation;
        let is_unseen =
            confirmation.yes && confirmation.expect.is_none() && confirmation.dry_run == DryRun::None;
        if self.before_hook.is_empty() || !is_unseen {
            return Ok(());
        }
        let names = cluster.names(&self.before_hook, style);
        Err(Failure::refused(format!("{names} would go before Helm runs its pre-delete hook"))
            .hint("if the hook is a backup, make one yourself")
            .hint(format!("to agree, leave out --yes, or add --expect {}", self.digest())))
    }
}

impl Change for Plan<'_> {
    const DONE: &'static str = "deleted";
    type Result = End;

    fn show(&self, cluster: &ClusterView, out: &mut Report<'_>) -> Result<(), Failure> {
        if !self.is_empty() {
            self.description(cluster, out.style).write(out);
        }
        if let Some(kept_volumes) = &self.kept_volumes {
            kept_volumes.show(cluster, out);
        }
        if let Some(helm) = &self.helm {
            out.paragraph(&format!("The objects of the release go last, with: {}", helm.command()));
        }
        if !self.gaps.forbidden.is_empty() {
            out.paragraph("Dependents that you may not list go too, and are neither shown nor saved.");
        }
        if !self.before_hook.is_empty() {
            out.paragraph(&format!(
                "These objects have to go while their controller runs, and so before the pre-delete hook {}. If \
                 that is a backup, it will not have their data: {}",
                out.style.list(self.selected.pre_delete_hooks()),
                cluster.all_names(&self.before_hook, &cluster.namespace).join(", ")
            ));
        }
        Ok(())
    }

    fn check(&mut self, cluster: &mut ClusterView, out: &mut Report<'_>) -> Result<(), Failure> {
        let Plan { flags, selected, survey, gaps, kept_volumes, .. } = self;
        checks::check_kept(cluster, survey, &selected.kept, out.style)?;
        checks::check_plan(cluster, survey, flags, gaps, out.style)?;
        consent::check(cluster, survey, flags, out)?;
        kept_volumes.iter_mut().try_for_each(KeptVolumes::check)?;
        let price = consent::price_of_including(cluster, &selected.request, survey, flags, out)?;
        checks::check_stranded(cluster, survey, flags, &|_| false, price, out.style)?;
        if let Some(kept_volumes) = kept_volumes {
            kept_volumes.exposed.check(cluster, flags, out)?;
        }
        self.check_hook(cluster, out.style)
    }

    fn digest(&self) -> String {
        self.survey.digest()
    }

    fn question(&self) -> Option<String> {
        if self.is_empty() {
            let resumes = self.kept_volumes.as_ref().is_some_and(KeptVolumes::resumes);
            return resumes.then(|| "put the policies of volumes back where that is safe".into());
        }
        let objects = count(self.survey.plan.preview.deleted.len());
        let early = match self.before_hook.len() {
            0 => String::new(),
            early => format!(" ({early} with data before the hook)"),
        };
        // The names are at the top, and may have left the screen.
        let data = match self.survey.consequences.destructive().len() {
            0 => String::new(),
            destructive => format!(", and destroy the data of {} for good,", count(destructive)),
        };
        Some(format!("delete {objects}{early}{data}"))
    }

    fn rehearse(
        &mut self,
        cluster: &mut ClusterView,
        sender: &Sender,
        which: Rehearsal,
        out: &mut Report<'_>,
    ) -> Result<(), Failure> {
        self.kept_volumes
            .iter()
            .try_for_each(|kept_volumes| kept_volumes.retain_all(cluster, sender).map(drop))?;
        rehearsal::rehearse(cluster, sender, &self.survey.plan, self.flags, which, out)
    }

    fn save(&mut self, cluster: &mut ClusterView, out: &mut Report<'_>) -> Result<(), Failure> {
        if self.flags.no_save || self.is_empty() {
            return Ok(());
        }
        let (preview, consequences) = (&self.survey.plan.preview, &self.survey.consequences);
        let objects = preview.deleted.iter().chain(&preview.unknown);
        let objects: Vec<Uid> =
            objects.filter(|uid| !consequences.assessment.storage.contains(uid)).cloned().collect();
        let copies = self
            .kept_volumes
            .as_ref()
            .map(|kept_volumes| kept_volumes.copies(cluster))
            .transpose()?
            .unwrap_or_default();
        let (saved, tracker) = save(cluster, &objects, copies, self.flags.save.as_deref())?;
        let mut notice = saved.notice();
        self.saved = Some(saved);
        self.tracker = Some(tracker);
        if !consequences.destructive().is_empty() {
            notice.paragraph(
                "",
                "",
                "A restore brings back the objects, but not what is destroyed for good.",
            );
        }
        if out.format == Format::Text {
            out.blank();
            out.append(notice);
        } else {
            let text = out.style.layout.render(&notice, &out.style.renderer);
            text.lines().for_each(|line| out.warn(line.to_owned()));
        }
        Ok(out.print(cluster)?)
    }

    fn apply(
        &mut self,
        cluster: &mut ClusterView,
        sender: &Sender,
        out: &mut Report<'_>,
    ) -> Result<End, Failure> {
        let is_empty = self.is_empty();
        let Plan {
            flags,
            connection,
            selected,
            survey,
            gaps,
            helm,
            before_hook,
            kept_volumes,
            saved,
            tracker,
            unexpected,
        } = self;
        let mut start = flags.wait.then(|| Start::read(cluster, survey)).flatten();
        let confirmed = Confirmed {
            flags,
            selected,
            survey,
            gaps,
            helm: helm.as_ref(),
            before_hook,
            saved: saved.as_ref(),
        };
        let end = match is_empty {
            true => Ok(End::Done),
            false => Execution::new(
                cluster,
                connection,
                sender,
                confirmed,
                kept_volumes.as_mut(),
                tracker.as_mut(),
            )
            .run(cluster, out),
        };
        let has_finished = matches!(end, Ok(End::Done)) && flags.wait;
        let finished = kept_volumes
            .iter_mut()
            .try_for_each(|kept_volumes| kept_volumes.finish(cluster, sender, has_finished, out));
        finished.unwrap_or_else(|failure| out.fail(failure));
        if let (Some(start), Some(kept_volumes)) = (&mut start, kept_volumes) {
            start.predicted.extend(kept_volumes.exposed.snapshots());
        }
        match start.map_or(Ok(None), |start| start.compare(cluster, flags, out)) {
            Ok(found) => *unexpected = found,
            Err(failure) => out.warn(format!("cannot check or save what else has gone: {failure}")),
        }
        end
    }
}
