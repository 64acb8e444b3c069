//! Creates the optional parts that this build has, and plugs them into the collector. No other file names their crates.
#![cfg_attr(
    not(feature = "default"),
    allow(unused, reason = "each feature uses only some of the parameters")
)]

use std::sync::Arc;

use crossbeam_channel::Receiver;
use gc_client::{Client, Config};
use gc_controllers::{Context, Controllers};
use gc_serve::{Answer, FlagValues, Query, Routes, Viewer};
use gc_telemetry::observer::Observers;
use gc_telemetry::reporter::Reporter;
use gc_telemetry::sources::Sources;

use crate::error::Error;
use crate::features::Feature;
use crate::flags::{Controller, Flags};

/// The exit code of `--dry-run-for` if the verdict is inconclusive, or if there is none.
pub const INCONCLUSIVE: u8 = 4;

/// The optional parts of one daemon. Each has its metrics even if no flag turns it on.
pub(crate) struct Extras {
    #[cfg(feature = "journal")]
    journal: Arc<gc_journal_run::JournalPart>,
    #[cfg(feature = "namespaces")]
    namespace_queue: Arc<gc_namespaces_run::NamespaceQueue>,
    #[cfg(feature = "protection")]
    protection_metrics: Arc<gc_protection_run::ProtectionMetrics>,
    #[cfg(feature = "recording")]
    recording: Option<Arc<gc_recording_run::Recording>>,
    #[cfg(feature = "trash")]
    retention_report: Arc<gc_retain_run::RetentionReport>,
    #[cfg(feature = "trash")]
    trash_metrics: Arc<gc_trash_run::TrashMetrics>,
    #[cfg(feature = "verdict")]
    dry_run: Option<Arc<gc_verdict_run::DryRun>>,
}

impl Extras {
    pub(crate) fn new(flags: &Flags, sources: &Sources) -> Result<Extras, Error> {
        Ok(Extras {
            #[cfg(feature = "journal")]
            journal: gc_journal_run::JournalPart::start(sources, flags.journal_file.clone())
                .map_err(Error::Thread)?
                .into(),
            #[cfg(feature = "namespaces")]
            namespace_queue: Arc::default(),
            #[cfg(feature = "protection")]
            protection_metrics: Arc::default(),
            #[cfg(feature = "recording")]
            recording: start_recording(flags, sources)?,
            #[cfg(feature = "trash")]
            retention_report: Arc::default(),
            #[cfg(feature = "trash")]
            trash_metrics: Arc::default(),
            #[cfg(feature = "verdict")]
            dry_run: dry_run(flags, sources),
        })
    }

    pub(crate) fn reporters(&self) -> Vec<Arc<dyn Reporter>> {
        vec![
            #[cfg(feature = "journal")]
            self.journal.clone(),
            #[cfg(feature = "namespaces")]
            self.namespace_queue.clone(),
            #[cfg(feature = "protection")]
            self.protection_metrics.clone(),
            #[cfg(feature = "trash")]
            self.retention_report.clone(),
            #[cfg(feature = "trash")]
            self.trash_metrics.clone(),
            #[cfg(feature = "verdict")]
            Arc::new(gc_verdict_run::VerdictReport(self.dry_run.clone())),
        ]
    }

    pub(crate) fn observers(&self) -> Observers {
        let mut observers = Observers::default();
        #[cfg(feature = "journal")]
        observers.0.push(self.journal.clone());
        #[cfg(feature = "recording")]
        if let Some(recording) = &self.recording {
            observers.0.push(recording.clone());
        }
        #[cfg(feature = "verdict")]
        if let Some(dry_run) = &self.dry_run {
            observers.0.push(dry_run.clone());
        }
        observers
    }

    pub(crate) fn routes(&self, flags: &Flags, page: PageInputs<'_>) -> Vec<Arc<dyn Routes>> {
        vec![
            #[cfg(feature = "page")]
            Arc::new(self.live_page(flags, page)),
            #[cfg(feature = "journal")]
            self.journal.clone(),
            #[cfg(feature = "trash")]
            Arc::new(gc_trash_run::TrashRoutes(flags.trash.trash_dir.clone())),
            Arc::new(MissingPages),
        ]
    }

    #[cfg(feature = "page")]
    fn live_page(&self, flags: &Flags, inputs: PageInputs<'_>) -> gc_page_run::LivePage {
        let PageInputs { sources, values, config, client, is_in_plugin } = inputs;
        let journal = self.journal.journal.clone();
        let mut page =
            gc_page_run::LivePage::new(sources.clone(), journal, values.clone(), config, client.clone());
        page.lease = flags.lease();
        page.is_in_plugin = is_in_plugin;
        page
    }

    /// Starts the optional controllers that the flags turn on.
    pub(crate) fn start_controllers(
        &self,
        flags: &Flags,
        context: &Arc<Context>,
        controllers: &mut Controllers,
    ) -> Result<(), Error> {
        #[cfg(feature = "namespaces")]
        let namespaces = self.start_namespaces(flags, context, controllers)?;
        #[cfg(feature = "protection")]
        for kind in protections(flags) {
            // The namespace controller does not watch the pods and claims that it waits for.
            let on_deletion = cfg_select! {
                feature = "namespaces" => namespaces.clone().map(|controller| {
                    Arc::new(move |namespace: &str| controller.wake(namespace)) as gc_protection_run::OnDeletion
                }),
                _ => None,
            };
            let metrics = self.protection_metrics.clone();
            let controller =
                gc_protection_run::ProtectionController::new(context, kind, metrics, on_deletion);
            controllers.add(controller).map_err(Error::Controllers)?;
        }
        #[cfg(feature = "trash")]
        self.start_trash(flags, context, controllers)?;
        Ok(())
    }

    #[cfg(feature = "namespaces")]
    fn start_namespaces(
        &self,
        flags: &Flags,
        context: &Arc<Context>,
        controllers: &mut Controllers,
    ) -> Result<Option<Arc<gc_namespaces_run::NamespaceController>>, Error> {
        use gc_namespaces_run::{NamespaceController, NamespaceSettings, OnDecision};

        // The flags refuse this controller in a dry run, which has no writer.
        let (true, Some(writer)) = (flags.runs(Controller::Namespace), context.writer.clone()) else {
            return Ok(None);
        };
        let settings = NamespaceSettings {
            workers: flags.concurrent_namespace_syncs,
            finalize_delay: flags.namespace_finalize_delay,
        };
        let on_decision: Option<OnDecision> = cfg_select! {
            feature = "recording" => self.recording.clone().map(|recording| -> OnDecision {
                Box::new(move |input, decision| recording.record_decision(input.into(), decision))
            }),
            _ => None,
        };
        let controller =
            NamespaceController::new(context, writer, settings, &self.namespace_queue, on_decision);
        controllers.add(controller).map(Some).map_err(Error::Controllers)
    }

    #[cfg(feature = "trash")]
    fn start_trash(
        &self,
        flags: &Flags,
        context: &Arc<Context>,
        controllers: &mut Controllers,
    ) -> Result<(), Error> {
        use gc_retain_run::RetentionController;
        use gc_trash_run::{TrashController, TrashSettings};

        let trash = &flags.trash;
        if let Some(period) = trash.keep_volumes_for {
            let settings = gc_retain::Settings { period, classes: trash.keep_volumes_classes.clone() };
            let exemptions = crate::settings::exemptions(flags);
            let controller =
                RetentionController::new(context, settings, exemptions, self.retention_report.clone());
            controllers.add(controller).map_err(Error::Controllers)?;
        }
        if let Some(directory) = trash.trash_dir.clone() {
            let settings = TrashSettings {
                directory,
                key_secret: trash.trash_key_secret.clone(),
                age_max: trash.trash_max_age,
                bytes_max: trash.trash_max_size,
                scratch_namespaces: flags.scratch_namespaces.clone(),
            };
            let controller = TrashController::new(context, settings, self.trash_metrics.clone())
                .map_err(|error| Error::Extra(format!("--trash-dir: {error}")))?;
            controllers.add(controller).map_err(Error::Controllers)?;
        }
        Ok(())
    }

    /// Returns a channel that works like `stop`, and also asks to stop when `--dry-run-for` is over.
    pub(crate) fn with_timer(&self, flags: &Flags, stop: &Receiver<()>) -> Result<Receiver<()>, Error> {
        #[cfg(feature = "verdict")]
        if let (Some(duration), Some(dry_run)) = (flags.dry_run_for, &self.dry_run) {
            return gc_verdict_run::start_timer(duration, dry_run.clone(), stop.clone())
                .map_err(Error::Thread);
        }
        Ok(stop.clone())
    }

    /// Logs the verdict of a dry run that has ended, and returns the exit code that `--dry-run-for` has for it.
    pub(crate) fn log_verdict(&self) -> Option<u8> {
        cfg_select! {
            feature = "verdict" => {
                use gc_verdict_run::Conclusion;

                Some(match self.dry_run.as_ref()?.log()? {
                    Conclusion::Agrees => 0,
                    Conclusion::Differs => 3,
                    Conclusion::Inconclusive => INCONCLUSIVE,
                    Conclusion::AgreesInPart => 5,
                })
            }
            _ => None,
        }
    }
}

/// What the live page needs besides the journal.
#[derive(Clone, Copy)]
pub(crate) struct PageInputs<'a> {
    pub sources: &'a Sources,
    pub values: &'a FlagValues,
    pub config: &'a Config,
    pub client: &'a Client,
    pub is_in_plugin: bool,
}

/// Answers for the parts that this build lacks. A 404 could pass for "there is no such entry".
struct MissingPages;

impl Routes for MissingPages {
    fn index(&self) -> &'static str {
        ""
    }

    fn page(&self, path: &str, _query: &Query, _viewer: &Viewer<'_>) -> Option<Answer> {
        let missing = Feature::of_page(path).filter(|feature| !feature.is_built())?;
        Some(Answer::error(501, &missing.refusal()))
    }
}

/// The number of requests that the optional controllers can have in flight.
pub(crate) fn requests_in_flight(flags: &Flags) -> usize {
    let mut count = 0;
    #[cfg(feature = "namespaces")]
    if flags.runs(Controller::Namespace) {
        count += flags.concurrent_namespace_syncs * gc_namespaces_run::REQUESTS_IN_PARALLEL;
    }
    #[cfg(feature = "protection")]
    {
        count += protections(flags).count() * gc_protection_run::WORKERS;
    }
    count
}

/// The protection controllers that the flags turn on.
#[cfg(feature = "protection")]
fn protections(flags: &Flags) -> impl Iterator<Item = gc_protection::Controller> {
    let all = [
        (Controller::ClaimProtection, gc_protection::Controller::Claims),
        (Controller::VolumeProtection, gc_protection::Controller::Volumes),
        (Controller::NodelessPods, gc_protection::Controller::NodelessPods),
    ];
    all.into_iter().filter(|(controller, _)| flags.runs(*controller)).map(|(_, kind)| kind)
}

#[cfg(feature = "recording")]
fn start_recording(
    flags: &Flags,
    sources: &Sources,
) -> Result<Option<Arc<gc_recording_run::Recording>>, Error> {
    let Some(directory) = &flags.record else { return Ok(None) };
    let recording = gc_recording_run::Recording::start(directory, sources.start);
    Ok(Some(Arc::new(recording.map_err(|error| Error::Extra(error.to_string()))?)))
}

#[cfg(feature = "verdict")]
fn dry_run(flags: &Flags, sources: &Sources) -> Option<Arc<gc_verdict_run::DryRun>> {
    if !flags.dry_run || !flags.runs(Controller::GarbageCollector) {
        return None;
    }
    let mut ignored = flags.gc_ignored_resources.clone();
    // The built-in collector ignores Events too, so leaving them out is no gap in the comparison.
    ignored.retain(|name| !crate::settings::ALWAYS_IGNORED.contains(&name.as_str()));
    Some(Arc::new(gc_verdict_run::DryRun::new(sources, ignored)))
}

/// Runs `gc-daemon replay` with the arguments after that word.
///
/// # Errors
///
/// A one-line message if the recording cannot be read, if a decision differs, or if this build cannot replay.
#[cfg_attr(
    not(feature = "recording"),
    expect(clippy::needless_pass_by_value, reason = "only a build that can replay reads the arguments")
)]
pub fn replay(args: impl Iterator<Item = std::ffi::OsString>) -> Result<(), String> {
    cfg_select! {
        feature = "recording" => {
            // For `--help` or a usage error, clap prints a message and exits with 0 or 2.
            let args = clap::Parser::parse_from(args);
            gc_recording_run::replay(args, &mut std::io::stdout().lock())
        }
        _ => Err(format!("replay: {}", Feature::Recording.refusal())),
    }
}

#[cfg(all(test, feature = "default"))]
mod tests {
    use gc_telemetry::metrics::Metrics;

    use super::*;

    #[test]
    fn r2_optional_parts_add_their_metrics() {
        let mut sources = Sources::new(gc_core::State::new(gc_core::Options::default()));
        let alone = Metrics::new(sources.clone()).prometheus_text().unwrap();
        let extras = Extras::new(&Flags::from_args(["gc-daemon"]).unwrap(), &sources).unwrap();
        extras.retention_report.set_no_longer_kept([("nas", 2), ("gp3", 0)].into_iter());
        sources.reporters = extras.reporters();
        let page = Metrics::new(sources).prometheus_text().unwrap();
        let is_added = |line: &&str| !line.starts_with("process_") && !alone.lines().any(|it| it == *line);
        let added: String = page.lines().filter(is_added).map(|line| format!("{line}\n")).collect();
        expect_test::expect_file!["../tests/extra-metrics.txt"].assert_eq(&added);
    }
}
