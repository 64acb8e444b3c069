//! Carries out what the graph builder has decided: queues objects, starts and ends watches, and pauses the workers.

use gc_client::ApiResource;
use gc_core::watches::{Input, MonitorId, Notice};
use gc_workers::Host;
use log::{error, info, warn};

use super::Loop;
use crate::discovery::Question;
use crate::workers::apply_effects;

impl Loop<'_> {
    /// Applies the effects and notices of the graph builder.
    pub(super) fn apply_output(&mut self) {
        if self.is_leader {
            apply_effects(self.shared, &mut self.output.effects);
        } else {
            self.output.effects.clear();
        }
        self.health.set_missing_kinds(self.builder.monitors().missing());
        for notice in std::mem::take(&mut self.output.notices) {
            self.apply_notice(notice);
        }
    }

    fn apply_notice(&mut self, notice: Notice) {
        let monitors = self.builder.monitors();
        match notice {
            Notice::Start(id, resource) => self.start_watch(id, &resource),
            Notice::End(id, resource) => {
                self.watch_report.ended(&resource);
                self.readers.end(id);
            }
            Notice::TooMany(resource) => {
                warn!("{resource} is not watched: 65,536 resources are the limit");
            }
            Notice::Discover(trigger) => self.ask_discovery(Question::Discovery(trigger)),
            Notice::ReadDefinition(resource, name) => {
                self.ask_discovery(Question::Definition(resource, name));
            }
            Notice::ListApiServices(resource) => self.ask_discovery(Question::ApiServices(resource)),
            Notice::Listed(id, is_first) => {
                if let Some(monitor) = monitors.get(id) {
                    self.watch_report.listed(monitor, is_first);
                }
            }
            Notice::Failed(id, error, is_new_error) => {
                if let Some(monitor) = monitors.get(id) {
                    self.watch_report.failed(monitor, &error, is_new_error);
                }
            }
            Notice::Malformed(object, why) => {
                self.malformed.report(self.shared, self.is_leader, object, &why.to_string());
            }
            Notice::VersionsKeepDecreasing(id) => self.versions_keep_decreasing(id),
            Notice::NothingServed => {
                warn!("discovery returned no resources; continuing with the previous ones");
                self.context.metrics.sync_errors.inc();
            }
            Notice::Discovered => {
                info!("{} resources are watched", monitors.iter().count());
                self.health.set_not_ready("waiting for the first lists");
            }
            // In this arm and the next, update the health before logging, so that `/readyz` already agrees with the
            // log line.
            Notice::PausedWithoutServer => {
                self.shared.pause.begin();
                self.health.set_not_ready("no API server responds");
                warn!("no API server responds; nothing is processed until one does");
            }
            Notice::PausedAfterRestore(resource, version) => {
                self.shared.pause.begin();
                self.health.set_not_ready("the server's data was restored: listing everything again");
                warn!(
                    "{resource} is at version {version}, older than before: the server's data was restored"
                );
            }
            Notice::ListingAgain(resource, version) => warn!(
                "{resource} is at version {version}, older than before: its aggregated API was restored or has \
                 restarted, and is listed again"
            ),
            Notice::NothingListed(error) => {
                self.health.set_not_ready(&format!("no resource can be listed: {error}"));
                warn!("no resource can be listed yet, so nothing is processed; will retry: {error}");
            }
            Notice::Collecting(why) => self.start_workers(why),
        }
    }

    /// Sends a question to the discovery thread, or drops it if the channel is full; see [`super::QUESTIONS_MAX`].
    fn ask_discovery(&self, question: Question) {
        _ = self.questions.try_send(question);
    }

    fn start_watch(&mut self, id: MonitorId, resource: &ApiResource) {
        self.watch_report.started(resource);
        if resource.to_string() == "leases.coordination.k8s.io" {
            self.lease_monitor = Some(id);
        }
        let exemptions = self.shared.state().exemptions().clone();
        if !self.readers.start(id, resource, exemptions) {
            self.change(&mut self.shared.state(), Input::CouldNotStart(id));
        }
    }

    fn versions_keep_decreasing(&self, id: MonitorId) {
        let Some(monitor) = self.builder.monitors().get(id) else { return };
        let name = &monitor.resource;
        warn!("the resourceVersions of {name} keep decreasing, so this no longer counts as a restore");
    }

    /// Starts the workers, or lets them continue after a pause (S4).
    fn start_workers(&mut self, why: &str) {
        self.watch_report.missing_kinds(self.builder.monitors());
        self.inherit_cascades();
        // Warn now about resources that the flags name but the server does not serve. An earlier warning could be
        // wrong, because an API server that has just started does not serve custom resources yet.
        self.named_resources.warn();
        // If only some of the workers can be started, the next discovery tries again.
        if let Err(error) = self.workers.start_missing()
            && self.workers.threads.is_empty()
        {
            error!("{error}; trying again");
            return self.change(&mut self.shared.state(), Input::CouldNotCollect);
        }
        let nodes = self.shared.state().graph().len();
        let resources = self.builder.monitors().iter().count();
        let role = if self.context.leadership.is_leader() {
            "collecting"
        } else {
            "collecting nothing until this instance is the leader (--leader-elect)"
        };
        info!("{role}: {why}; {nodes} objects in {resources} resources");
        if self.builder.is_collecting() {
            // After a pause, another API server may be answering.
            self.shared.scheduler().reset_breaker();
            self.health.set_ready();
            self.shared.pause.end();
        }
    }
}
