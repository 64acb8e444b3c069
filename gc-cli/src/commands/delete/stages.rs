//! Carries out a confirmed plan. Each stage is the first stage of a new plan, made from new lists.

use std::collections::BTreeSet;
use std::io::Write;
use std::thread;
use std::time::{Duration, Instant};

use gc_client::Error;
use gc_core::explain::{Outlook, Scope, age};
use gc_core::{Kinds, Target};
use gc_graph::Uid;
use gc_uninstall::{Approval, Stage, StageKind};
use gc_why::Diagnosis;
use serde_json::Value;

use super::dependents::Dependents;
use super::gaps::Gaps;
use super::helm::Helm;
use super::object::{self, Object};
use super::registrations::Registrations;
use super::selection::Selected;
use super::send::Mode;
use super::{Flags, checks, consent, retain, send, stuck, verify, waiting};
use crate::args::Format;
use crate::cluster::Cluster;
use crate::cluster::connection::Connection;
use crate::cluster::types::Types;
use crate::commands::preview::Survey;
use crate::commands::shared::diagnosis;
use crate::commands::shared::loss::Request;
use crate::output::failure::Failure;
use crate::output::report::Report;
use crate::output::text::and_more;
use crate::select::helm::ReleaseObjects;

/// The pause between two looks at the objects of a stage. It doubles after each look.
const PAUSE_MIN: Duration = Duration::from_millis(50);
const PAUSE_MAX: Duration = Duration::from_secs(1);
/// The minimum time between two lines about the same stage.
const PROGRESS_EVERY: Duration = Duration::from_secs(5);
/// While no object goes, `why` is asked this often whether the stage is stuck.
const DIAGNOSE_EVERY: Duration = Duration::from_secs(15);
/// Without `--timeout`, the command stops when no object has gone for this long.
const IDLE_MAX: Duration = Duration::from_secs(300);
/// How often a new plan is tried. Discovery takes a moment to notice that an API or a definition is gone.
const SURVEYS_MAX: usize = 4;

pub(super) enum End {
    Done,
    /// A stage has not finished, or dependents stay. With the answers of `why`, for scripts.
    Stuck(Vec<Value>),
}

pub(super) struct Execution<'a> {
    flags: &'a Flags,
    connection: &'a Connection,
    approval: Approval,
    gaps: &'a Gaps,
    /// Whether the user could list everything for the first plan.
    may_list_all: bool,
    request: &'a Request,
    /// The selected objects that may still exist.
    targets: Vec<Object>,
    /// The objects whose deletion was shown to destroy data.
    destructive: BTreeSet<Uid>,
    registrations: Registrations,
    dependents: Dependents,
    /// Helm and the objects that are left to it, until it has run.
    helm: Option<(Helm, &'a ReleaseObjects)>,
    /// What was listed for the first plan.
    scopes: Vec<Scope>,
    /// The objects that earlier stages have waited for.
    gone: BTreeSet<Uid>,
    /// The number of stages that were begun.
    stages: usize,
    start: Instant,
}

impl<'a> Execution<'a> {
    /// `survey` is the plan that the user has confirmed.
    pub(super) fn new(
        cluster: &Cluster,
        connection: &'a Connection,
        (flags, gaps): (&'a Flags, &'a Gaps),
        (selected, helm): (&'a Selected, Option<Helm>),
        survey: &Survey,
    ) -> Execution<'a> {
        Execution {
            flags,
            connection,
            gaps,
            may_list_all: cluster.forbidden.is_empty() && survey.unchecked.is_empty(),
            approval: Approval::new(&cluster.inventory, &survey.plan),
            request: &selected.request,
            targets: Object::find_all(cluster, &selected.request.targets),
            destructive: survey.consequences.destructive(),
            registrations: Registrations::new(cluster, survey),
            dependents: Dependents::among(cluster, &survey.plan.preview.deleted),
            helm: helm.zip(selected.release.as_ref()),
            scopes: cluster.listed.iter().cloned().collect(),
            gone: BTreeSet::new(),
            stages: 0,
            start: Instant::now(),
        }
    }

    /// `survey` is the confirmed plan, if it is recent enough for the first stage.
    pub(super) fn run(
        mut self,
        cluster: &mut Cluster,
        survey: Option<Survey>,
        out: &mut Report<'_>,
    ) -> Result<End, Failure> {
        self.start = Instant::now();
        let mut selected = self.targets.clone();
        let end = self.run_stages(cluster, survey, out).map_err(|failure| {
            out.fail(failure);
            Failure::Refused(match self.stages {
                0 => "nothing was deleted".into(),
                stages => {
                    format!("stopped after the start of stage {stages}; to continue, run the command again")
                }
            })
        });
        if !matches!(end, Ok(End::Done)) {
            // A run that stops must not leave a broken webhook either.
            self.remove_returned_registrations(cluster, out);
            return end;
        }
        if !self.flags.wait {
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
        self.flags.timeout.map(|timeout| timeout.saturating_sub(self.start.elapsed()))
    }

    fn run_stages(
        &mut self,
        cluster: &mut Cluster,
        mut recent: Option<Survey>,
        out: &mut Report<'_>,
    ) -> Result<End, Failure> {
        while !self.targets.is_empty() {
            let survey = match recent.take() {
                Some(survey) => survey,
                None => self.plan_again(cluster)?,
            };
            let Some(stage) = survey.plan.stages.first() else { break };
            // Before each stage, because a claim may have been bound since the first plan.
            retain::retain_and_tell(cluster, &survey, |_| true, out)?;
            if self.stages == 0 && out.format == Format::Text {
                writeln!(out)?;
            }
            self.stages += 1;
            let (awaited, is_last) = match self.helm.take_if(|_| is_left_to_helm(cluster, stage)) {
                Some((helm, release)) => self.uninstall(cluster, (&helm, release), out)?,
                None => {
                    self.begin(cluster, stage, out)?;
                    (Object::find_all(cluster, &stage.awaited), survey.plan.stages.len() == 1)
                }
            };
            if is_last && !self.flags.wait {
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

    /// Lets Helm remove the rest of the release. Returns the objects to wait for, and whether no other target is left.
    fn uninstall(
        &self,
        cluster: &Cluster,
        (helm, release): (&Helm, &ReleaseObjects),
        out: &mut Report<'_>,
    ) -> Result<(Vec<Object>, bool), Failure> {
        self.tell(cluster, &format!("Stage {}: {}", self.stages, helm.describe()), out);
        let output = helm.uninstall(self.flags.cascade, self.time_left())?;
        output.lines().filter(|line| !line.trim().is_empty()).for_each(|line| self.tell(cluster, line, out));
        let left = self.targets.iter().filter(|object| Object::find(cluster, &object.uid).is_some());
        let (of_release, others): (Vec<_>, Vec<_>) =
            left.cloned().partition(|object| release.deleted.contains(&object.uid));
        Ok((of_release, others.is_empty()))
    }

    /// Lists again, and returns the plan for the targets that are left. Fails if the user has not agreed to it.
    fn plan_again(&mut self, cluster: &mut Cluster) -> Result<Survey, Failure> {
        let mut survey = self.survey(cluster)?;
        for _ in 1..SURVEYS_MAX {
            if self.gaps.covers_failures(cluster) {
                break;
            }
            thread::sleep(PAUSE_MAX);
            survey = self.survey(cluster)?;
        }
        checks::check_plan(cluster, &survey, self.flags, self.gaps)?;
        // Deleting it once more would not help while its operator runs. It goes as soon as its Service is gone.
        let has_returned = |uid: &Uid| {
            Object::find(cluster, uid).is_some_and(|object| self.registrations.has_returned(&object))
        };
        checks::check_stranded(cluster, (&survey, self.flags), &has_returned, None)?;
        let names = |objects: &[Uid]| cluster.names(objects, &cluster.namespace);
        let mut losses: Vec<_> = survey.consequences.assessment.losses.iter().collect();
        losses.retain(|loss| !loss.is_in_object && !self.destructive.contains(&loss.object));
        if !losses.is_empty() {
            let names = consent::names(cluster, &losses);
            return Err(Failure::Refused(format!("the deletion would now also destroy the data of {names}")));
        }
        let unapproved = self.approval.unapproved(&cluster.inventory, &survey.plan);
        if !unapproved.is_empty() {
            return Err(Failure::Refused(format!(
                "the deletion would now also remove objects that were not shown: {}",
                names(&unapproved)
            )));
        }
        let awaited = survey.plan.stages.iter().flat_map(|stage| &stage.awaited);
        let back: Vec<Uid> = awaited.filter(|it| self.gone.contains(it)).cloned().collect();
        if !back.is_empty() {
            return Err(Failure::Other(format!(
                "the API server lists objects that it cannot find: {}",
                names(&back)
            )));
        }
        Ok(survey)
    }

    fn survey(&mut self, cluster: &mut Cluster) -> Result<Survey, Failure> {
        cluster.forget();
        cluster.unread.clear();
        (cluster.discovery, cluster.types) = Types::discover(&cluster.client)?;
        cluster.kinds = Kinds::new(cluster.discovery.resources.iter().cloned());
        // Where the user may list the whole cluster, one such list replaces all others.
        let is_wide = |it: &Scope| *it == Scope::Cluster;
        let (wide, narrow): (Vec<Scope>, _) = self.scopes.iter().cloned().partition(is_wide);
        if !wide.is_empty() && self.may_list_all {
            cluster.list(wide);
            cluster.listed.extend(narrow);
        } else {
            cluster.list(narrow);
        }
        let is_listed = |cluster: &Cluster, it: &Object| Object::find(cluster, &it.uid).is_some();
        let unlisted =
            self.targets.iter().filter(|it| !is_listed(cluster, it) && !self.gone.contains(&it.uid));
        let unlisted: Vec<Target> = unlisted.map(|it| it.target.clone()).collect();
        for reply in cluster.read_each(&unlisted) {
            match reply {
                Err(Error::Status(status)) if status.code == 404 => {}
                reply => drop(reply?),
            }
        }
        let existing = self.targets.iter().filter(|it| is_listed(cluster, it));
        let mut request =
            Request { targets: existing.map(|it| it.uid.clone()).collect(), ..self.request.clone() };
        request.at_risk.retain(|(_, object)| Object::find(cluster, object).is_some());
        Ok(Survey::new(cluster, &request))
    }

    /// Sends the requests of a stage.
    fn begin(&self, cluster: &Cluster, stage: &Stage, out: &mut Report<'_>) -> Result<(), Failure> {
        let verb = if stage.batches.is_empty() { "waiting for" } else { "deleting" };
        // In a terminal, the plan is just above, and three long names would fill six lines.
        let is_brief = cluster.layout.columns.is_some() && !cluster.is_wide && 1 < stage.awaited.len();
        let names = if is_brief {
            object::count(stage.awaited.len())
        } else {
            cluster.names(&stage.awaited, &cluster.namespace)
        };
        self.tell(cluster, &format!("Stage {}: {verb} {names}", self.stages), out);
        let grace_period_s = self.flags.kubectl.grace_period_s();
        for batch in &stage.batches {
            send::send(cluster, &object::requests(cluster, batch, grace_period_s), Mode::Real, out)?;
            self.remove_returned_registrations(cluster, out);
        }
        Ok(())
    }

    /// A webhook whose Service is gone could refuse the next requests, and those of the namespace controller.
    fn remove_returned_registrations(&self, cluster: &Cluster, out: &mut Report<'_>) {
        if self.registrations.can_return() {
            verify::sweep(cluster, &self.registrations, out);
        }
    }

    /// Waits until `objects` are gone. Returns the answers of `why` if they are stuck, or the time is up.
    fn wait(
        &self,
        cluster: &mut Cluster,
        mut objects: Vec<Object>,
        out: &mut Report<'_>,
    ) -> Result<Option<Vec<Diagnosis>>, Failure> {
        let (mut pause, mut progressed, mut diagnosed) = (PAUSE_MIN, Instant::now(), Instant::now());
        let (mut told, mut told_at) = (0, Instant::now());
        loop {
            let before = objects.len();
            let error = waiting::remove_gone(&cluster.client, &mut objects);
            let Some(first) = objects.first() else { return Ok(None) };
            if objects.len() < before {
                progressed = Instant::now();
            }
            self.remove_returned_registrations(cluster, out);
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
            thread::sleep(pause.min(left));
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
            answers.clone().try_for_each(|it| write!(out, "\n{}", it.to_text(diagnosis::style(cluster))))?;
        }
        Ok(End::Stuck(answers.map(|it| it.to_json(diagnosis::style(cluster))).collect()))
    }

    /// Prints a line of progress. Ignores write errors: the user has confirmed the deletion, whether or not anybody
    /// reads on.
    fn tell(&self, cluster: &Cluster, line: &str, out: &mut Report<'_>) {
        if out.format == Format::Text {
            let elapsed = i64::try_from(self.start.elapsed().as_secs()).unwrap_or(i64::MAX);
            let _ =
                writeln!(out, "{}", cluster.layout.fill(&format!("{:<8}", age(elapsed)), "          ", line));
        }
        let _ = out.print(cluster);
    }
}

/// Whether Helm has to run instead of `stage`. It cannot run once a namespace or a definition of its release is gone.
fn is_left_to_helm(cluster: &Cluster, stage: &Stage) -> bool {
    let mut nodes = stage.awaited.iter().filter_map(|uid| cluster.inventory.graph().get(uid));
    stage.kind == StageKind::Rest
        || nodes.any(|node| matches!(node.kind(), "Namespace" | "CustomResourceDefinition"))
}
