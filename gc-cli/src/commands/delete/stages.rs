//! Carries out a confirmed plan. Each stage is the first stage of a new plan, made from new lists.

use std::collections::BTreeSet;
use std::time::Duration;

use gc_api::Target;
use gc_graph::Uid;
use gc_inventory::Scope;
use gc_print::age;
use gc_threads::Instant;
use gc_uninstall::checks::{listed_although_gone, new_losses};
use gc_uninstall::hooks::is_left_to_helm;
use gc_uninstall::{Approval, Stage};
use gc_why::{Diagnosis, Outlook};
use serde_json::Value;

use super::dependents::Dependents;
use super::gaps::Gaps;
use super::helm::Helm;
use super::keep_volumes::KeptVolumes;
use super::object::{self, Object};
use super::registrations::Registrations;
use super::selection::Selected;
use super::{Flags, checks, consent, refresh, send, stuck, verify, waiting};
use crate::args::Format;
use crate::cluster::connection::Connection;
use crate::cluster::{Cluster, ClusterView, Gap, Outline};
use crate::commands::preview::Survey;
use crate::driver::Sender;
use crate::loss::Request;
use crate::output::failure::{Failure, Kind};
use crate::output::report::Report;
use crate::output::style::Style;
use crate::output::text::and_more;
use crate::save::{Saved, Tracker};

/// The pause between two looks at the objects of a stage. It doubles after each look.
const PAUSE_MIN: Duration = Duration::from_millis(50);
const PAUSE_MAX: Duration = Duration::from_secs(1);
/// The minimum time between two lines about the same stage.
const PROGRESS_EVERY: Duration = Duration::from_secs(5);
/// While no object goes, `why` is asked this often whether the stage is stuck.
const DIAGNOSE_EVERY: Duration = Duration::from_secs(15);
/// Without `--timeout`, the command stops when no object has gone for this long.
const IDLE_MAX: Duration = Duration::from_secs(300);
/// The wait ends if reads are denied for this long. An API server that is starting denies them for a moment.
const DENIED_MAX: Duration = Duration::from_secs(5);
/// How often a new plan is tried. Discovery takes a moment to notice that an API or a definition is gone.
const SURVEYS_MAX: usize = 4;

pub(super) enum End {
    Done,
    /// A stage has not finished, or dependents stay. With the answers of `why`, for scripts.
    Stuck(Vec<Value>),
}

/// What the user has agreed to.
#[derive(Clone, Copy)]
pub(super) struct Confirmed<'a> {
    pub(super) flags: &'a Flags,
    pub(super) selected: &'a Selected,
    pub(super) survey: &'a Survey,
    pub(super) gaps: &'a Gaps,
    pub(super) helm: Option<&'a Helm>,
    /// The objects with data that go before a pre-delete hook.
    pub(super) before_hook: &'a [Uid],
    pub(super) saved: Option<&'a Saved>,
}

pub(super) struct Execution<'a> {
    confirmed: Confirmed<'a>,
    sender: &'a Sender,
    kept_volumes: Option<&'a mut KeptVolumes>,
    /// Unless nothing was saved.
    tracker: Option<&'a mut Tracker>,
    connection: &'a Connection,
    approval: Approval,
    /// The selected objects that may still exist.
    targets: Vec<Object>,
    /// The objects whose deletion was shown to destroy data.
    destructive: BTreeSet<Uid>,
    registrations: Registrations<'a>,
    dependents: Dependents,
    /// Until it has run.
    helm: Option<&'a Helm>,
    /// What was listed for the first plan.
    scopes: BTreeSet<Scope>,
    /// The objects that earlier stages have waited for.
    gone: BTreeSet<Uid>,
    /// The number of stages that were begun.
    stages: usize,
    start: Instant,
}

impl<'a> Execution<'a> {
    pub(super) fn new(
        cluster: &ClusterView,
        connection: &'a Connection,
        sender: &'a Sender,
        confirmed: Confirmed<'a>,
        kept_volumes: Option<&'a mut KeptVolumes>,
        tracker: Option<&'a mut Tracker>,
    ) -> Execution<'a> {
        let Confirmed { selected, survey, helm, .. } = confirmed;
        let outline = (cluster.outline == Outline::Complete).then_some(Scope::Cluster);
        Execution {
            confirmed,
            sender,
            kept_volumes,
            tracker,
            connection,
            approval: Approval::new(&cluster.inventory, &survey.plan),
            targets: Object::find_all(cluster, &selected.request.targets),
            destructive: survey.consequences.destructive(),
            registrations: Registrations::new(cluster, sender, survey),
            dependents: Dependents::among(cluster, &survey.plan.preview.deleted),
            helm,
            scopes: cluster.listed.iter().cloned().chain(outline).collect(),
            gone: BTreeSet::new(),
            stages: 0,
            start: Instant::now(),
        }
    }

    pub(super) fn run(mut self, cluster: &mut ClusterView, out: &mut Report<'_>) -> Result<End, Failure> {
        let mut selected = self.targets.clone();
        let end = self.run_stages(cluster, out).map_err(|failure| {
            out.fail(failure);
            match self.stages {
                0 => Failure::refused("nothing was deleted"),
                stages => Failure::refused(format!("stopped after the start of stage {stages}"))
                    .hint("to continue, run the command again"),
            }
        });
        if let Some(tracker) = &mut self.tracker
            && 0 < self.stages
        {
            refresh::at_the_end(cluster, tracker, out);
        }
        if !matches!(end, Ok(End::Done)) {
            // A run that stops must not leave a broken webhook either.
            self.remove_returned_registrations(cluster, out);
            return end;
        }
        if !self.confirmed.flags.wait {
            self.tell(cluster, "All requests were sent.", out);
            return end;
        }
        verify::outlast_pods(cluster, &self.registrations, self.time_left(), out);
        verify::check_registrations(cluster, &self.registrations, out)?;
        selected.retain(|object| object.target.resource.resource != "pods");
        verify::warn_about_returned(cluster, &selected, out);
        let answers = self.dependents.obstacles(cluster, self.connection, self.time_left(), out)?;
        if !answers.is_empty() {
            return self.stop(cluster, "The selected objects are gone, but dependents stay.", &answers, out);
        }
        self.tell(cluster, "Done.", out);
        end
    }

    /// What is left of `--timeout`.
    fn time_left(&self) -> Option<Duration> {
        self.confirmed.flags.timeout.map(|timeout| timeout.saturating_sub(self.start.elapsed()))
    }

    fn run_stages(&mut self, cluster: &mut ClusterView, out: &mut Report<'_>) -> Result<End, Failure> {
        // The question may have been open for any time, so the plan is made again after it.
        let mut is_recent = self.confirmed.flags.confirmation.yes;
        while !self.targets.is_empty() {
            let survey =
                if is_recent { self.confirmed.survey } else { &self.plan_again(cluster, out.style)? };
            let is_just_saved = std::mem::take(&mut is_recent);
            let Some(stage) = survey.plan.stages.first() else { break };
            if self.stages == 0 && out.format == Format::Text {
                out.blank();
            }
            // Before each stage, because a claim may have been bound since the first plan.
            self.retain_volumes(cluster, survey, out)?;
            if let Some(kept_volumes) = &mut self.kept_volumes
                && kept_volumes.exposed.is_due()
            {
                kept_volumes.exposed.secure(cluster, self.sender, self.confirmed.flags, out)?;
                // That can take minutes, so the plan is made again.
                continue;
            }
            if let Some(tracker) = &mut self.tracker
                && (!is_just_saved || tracker.is_due())
            {
                refresh::before_stage(cluster, tracker, out)?;
            }
            self.stages += 1;
            let (awaited, is_last) = match self.helm.take_if(|_| is_left_to_helm(&cluster.inventory, stage)) {
                Some(helm) => self.uninstall(cluster, helm, out)?,
                None => {
                    self.begin(cluster, stage, out)?;
                    (Object::find_all(cluster, &stage.awaited), survey.plan.stages.len() == 1)
                }
            };
            if is_last && !self.confirmed.flags.wait {
                break;
            }
            let uids: Vec<Uid> = awaited.iter().map(|object| object.uid.clone()).collect();
            if let Some(answers) = self.wait(cluster, awaited, out)? {
                let later = if is_last { "" } else { " Later stages have not begun." };
                let line = format!(
                    "Stage {} has not finished.{later} To continue, run the command again.",
                    self.stages
                );
                return self.stop(cluster, &line, &answers, out);
            }
            self.gone.extend(uids);
            // Before another stage, its lists have to confirm that these objects are gone.
            if is_last {
                self.targets.retain(|it| !self.gone.contains(&it.uid));
            }
        }
        Ok(End::Done)
    }

    fn retain_volumes(
        &mut self,
        cluster: &mut ClusterView,
        survey: &Survey,
        out: &mut Report<'_>,
    ) -> Result<(), Failure> {
        let Some(kept_volumes) = &mut self.kept_volumes else { return Ok(()) };
        kept_volumes.extend(cluster, survey)?;
        match kept_volumes.retain_all(cluster, self.sender)? {
            0 => {}
            1 => self.tell(cluster, "Set 1 volume to Retain.", out),
            count => self.tell(cluster, &format!("Set {count} volumes to Retain."), out),
        }
        Ok(())
    }

    /// Lets Helm remove the rest of the release. Returns the objects to wait for, and whether no other target is left.
    fn uninstall(
        &self,
        cluster: &ClusterView,
        helm: &Helm,
        out: &mut Report<'_>,
    ) -> Result<(Vec<Object>, bool), Failure> {
        self.tell(cluster, &format!("Stage {}: {}", self.stages, helm.command()), out);
        let Confirmed { flags, selected: Selected { release, .. }, saved, .. } = self.confirmed;
        let output = helm.uninstall(flags.cascade, self.time_left()).inspect_err(|failure| {
            if failure.kind != Kind::Refused {
                let has_hooks = release.iter().any(|it| !it.release.hooks.is_empty());
                helm.advise_after_failure(has_hooks, saved.map(|it| it.undo_command()), out);
            }
        })?;
        output.lines().filter(|line| !line.trim().is_empty()).for_each(|line| self.tell(cluster, line, out));
        let left = self.targets.iter().filter(|object| Object::find(cluster, &object.uid).is_some());
        let (of_release, others): (Vec<_>, Vec<_>) =
            left.cloned().partition(|object| release.iter().any(|it| it.deleted.contains(&object.uid)));
        Ok((of_release, others.is_empty()))
    }

    /// Lists again, and returns the plan for the targets that are left. Fails if the user has not agreed to it.
    fn plan_again(&mut self, cluster: &mut ClusterView, style: &Style) -> Result<Survey, Failure> {
        let mut survey = self.survey(cluster)?;
        for _ in 1..SURVEYS_MAX {
            // An operator can register its webhook again between two lists of a survey.
            let mut stranded = survey.plan.stranded.iter().flat_map(|it| &it.objects);
            let has_unlisted =
                self.registrations.can_return() && stranded.any(|uid| Object::find(cluster, uid).is_none());
            if self.confirmed.gaps.covers_failures(cluster) && !has_unlisted {
                break;
            }
            gc_threads::sleep(PAUSE_MAX);
            survey = self.survey(cluster)?;
        }
        checks::check_plan(cluster, &survey, self.confirmed.flags, self.confirmed.gaps, style)?;
        // Deleting it once more would not help while its operator runs. It goes as soon as its Service is gone.
        let has_returned = |uid: &Uid| {
            Object::find(cluster, uid).is_some_and(|object| self.registrations.has_returned(&object))
        };
        checks::check_stranded(cluster, &survey, self.confirmed.flags, &has_returned, None, style)?;
        let names = |objects: &[Uid]| cluster.names(objects, style);
        let own: Vec<Uid> = self.kept_volumes.iter().flat_map(|it| it.exposed.snapshots()).collect();
        let mut losses = new_losses(&survey.consequences.assessment.losses, &self.destructive);
        losses.retain(|loss| !own.contains(&loss.object));
        if !losses.is_empty() {
            let names = consent::names(cluster, &losses, style);
            return Err(Failure::refused(format!("the deletion would now also destroy the data of {names}")));
        }
        let mut unapproved = self.approval.unapproved(&cluster.inventory, &survey.plan);
        unapproved.retain(|uid| !own.contains(uid));
        if !unapproved.is_empty() {
            return Err(Failure::refused(format!(
                "the deletion would now also remove objects that were not shown: {}",
                names(&unapproved)
            )));
        }
        let mut early = self.confirmed.selected.data_before_hook(cluster, &survey);
        early.retain(|uid| self.helm.is_some() && !self.confirmed.before_hook.contains(uid));
        if !early.is_empty() {
            return Err(Failure::refused(format!(
                "{} would now go before the pre-delete hook",
                names(&early)
            )));
        }
        let back = listed_although_gone(&survey.plan, &self.gone);
        if !back.is_empty() {
            return Err(Failure::new(format!(
                "the API server lists objects that it cannot find: {}",
                names(&back)
            )));
        }
        Ok(survey)
    }

    fn survey(&mut self, cluster: &mut ClusterView) -> Result<Survey, Failure> {
        cluster.forget();
        cluster.gaps.remove(|gap| matches!(gap, Gap::TooManyOwners(_)));
        cluster.rediscover()?;
        cluster.list_scopes(self.scopes.clone());
        let is_listed = |cluster: &ClusterView, it: &Object| Object::find(cluster, &it.uid).is_some();
        let unlisted =
            self.targets.iter().filter(|it| !is_listed(cluster, it) && !self.gone.contains(&it.uid));
        let unlisted: Vec<Target> = unlisted.map(|it| it.target.clone()).collect();
        for (target, reply) in unlisted.iter().zip(cluster.read_each(&unlisted)) {
            match reply {
                Err(error) if cluster.proves_absent(&target.resource, &target.name, &error) => {}
                reply => drop(reply?),
            }
        }
        let existing = self.targets.iter().filter(|it| is_listed(cluster, it));
        let mut request = Request {
            targets: existing.map(|it| it.uid.clone()).collect(),
            ..self.confirmed.selected.request.clone()
        };
        request.at_risk.retain(|(_, object)| Object::find(cluster, object).is_some());
        Ok(match self.helm {
            Some(_) => self.confirmed.selected.survey_of(cluster, &request),
            None => Survey::new(cluster, &request),
        })
    }

    /// Sends the requests of a stage.
    fn begin(&self, cluster: &ClusterView, stage: &Stage, out: &mut Report<'_>) -> Result<(), Failure> {
        let verb = if stage.batches.is_empty() { "waiting for" } else { "deleting" };
        // In a terminal, the plan is just above, and three long names would fill six lines.
        let is_brief = out.style.layout.columns.is_some() && !out.style.is_wide && 1 < stage.awaited.len();
        let names = if is_brief {
            object::count(stage.awaited.len())
        } else {
            cluster.names(&stage.awaited, out.style)
        };
        self.tell(cluster, &format!("Stage {}: {verb} {names}", self.stages), out);
        let grace_period_s = self.confirmed.flags.kubectl.grace_period_s();
        for batch in &stage.batches {
            send::send(
                cluster,
                self.sender,
                &object::requests(cluster, batch, grace_period_s),
                &|_, _| false,
                out,
            )?;
            self.remove_returned_registrations(cluster, out);
        }
        Ok(())
    }

    /// A webhook whose Service is gone could refuse the next requests, and those of the namespace controller.
    fn remove_returned_registrations(&self, cluster: &ClusterView, out: &mut Report<'_>) {
        if self.registrations.can_return() {
            verify::sweep(cluster, &self.registrations, out);
        }
    }

    /// Waits until `objects` are gone. Returns the answers of `why` if they are stuck, or the time is up.
    fn wait(
        &mut self,
        cluster: &mut ClusterView,
        mut objects: Vec<Object>,
        out: &mut Report<'_>,
    ) -> Result<Option<Vec<Diagnosis>>, Failure> {
        let (mut pause, mut progressed, mut diagnosed) = (PAUSE_MIN, Instant::now(), Instant::now());
        let (mut told, mut told_at) = (0, Instant::now());
        let mut allowed_at = Instant::now();
        loop {
            let before = objects.len();
            let error = waiting::remove_gone(cluster, &mut objects);
            let Some(first) = objects.first() else { return Ok(None) };
            if objects.len() < before {
                progressed = Instant::now();
            }
            match &error {
                Some(error) if waiting::is_denied(error) && allowed_at.elapsed() >= DENIED_MAX => {
                    let message = format!("cannot check whether stage {} has finished", self.stages);
                    let hint = "if you have deleted your own permissions, only another user can run the command again, \
                                with --ignore-not-found";
                    return Err(Failure::new(message).because(error.clone()).hint(hint));
                }
                Some(error) if waiting::is_denied(error) => {}
                _ => allowed_at = Instant::now(),
            }
            self.remove_returned_registrations(cluster, out);
            if let Some(tracker) = &mut self.tracker {
                refresh::while_waiting(cluster, tracker, out);
            }
            let left = self.time_left().unwrap_or_else(|| IDLE_MAX.saturating_sub(progressed.elapsed()));
            if let Some(error) = error.filter(|_| left.is_zero()) {
                return Err(error.into());
            }
            if left.is_zero() || DIAGNOSE_EVERY <= progressed.max(diagnosed).elapsed() {
                let answers = stuck::diagnose(cluster, self.connection, &objects, out)?;
                if left.is_zero() || answers.iter().any(|it| it.outlook() == Some(Outlook::Stuck)) {
                    return Ok(Some(answers));
                }
                // The failed requests of a diagnosis do not concern the deletion.
                cluster.forget();
                diagnosed = Instant::now();
            }
            if told != objects.len() && PROGRESS_EVERY <= told_at.elapsed() {
                let names = and_more(first.name(cluster), objects.len() - 1);
                self.tell(cluster, &format!("Stage {}: waiting for {names}", self.stages), out);
                (told, told_at) = (objects.len(), Instant::now());
            }
            gc_threads::sleep(pause.min(left));
            pause = (2 * pause).min(PAUSE_MAX);
        }
    }

    /// Says why the command stops.
    fn stop(
        &self,
        cluster: &Cluster,
        line: &str,
        answers: &[Diagnosis],
        out: &mut Report<'_>,
    ) -> Result<End, Failure> {
        self.tell(cluster, line, out);
        let answers = answers.iter().filter(|it| !it.is_empty());
        if out.format == Format::Text {
            for answer in answers.clone() {
                out.blank();
                out.append(answer.to_document(out.style.for_diagnosis()));
            }
        }
        Ok(End::Stuck(answers.map(|it| it.to_json(out.style.for_diagnosis())).collect()))
    }

    /// Prints a line of progress. Ignores write errors: the user has confirmed the deletion, whether or not anybody
    /// reads on.
    fn tell(&self, cluster: &Cluster, line: &str, out: &mut Report<'_>) {
        if out.format == Format::Text {
            let elapsed = i64::try_from(self.start.elapsed().as_secs()).unwrap_or(i64::MAX);
            out.hanging(&format!("{:<8}", age(elapsed)), "          ", line);
        }
        let _ = out.print(cluster);
    }
}
