//! Everything that changes the graph and the caches, except for the steps of attempts.

use std::time::Duration;

use gc_api::{Discovery, Finding, MetaBatch, WatchEvent};

use super::{GraphBuilder, MonitorId, Output};
use crate::cascades::HeldCascade;
use crate::orphan_record::RecordEvent;
use crate::{Options, State};

/// An input of the garbage collector. Each variant has the parameters of the method that it links to.
#[derive(Clone, Debug)]
#[allow(missing_docs, reason = "the fields are the parameters of the named functions")]
pub enum Input {
    /// [`GraphBuilder::handle_event`]
    Watch { monitor: MonitorId, received_at: Duration, event: WatchEvent<MetaBatch> },
    /// [`GraphBuilder::discovered`]
    Discovery(Discovery),
    /// [`GraphBuilder::definition_read`]
    Definition { name: String, resource_version: String, is_served: bool },
    /// [`GraphBuilder::api_services_listed`]
    ApiServices(Vec<(String, bool)>),
    /// [`GraphBuilder::first_lists_due`]
    FirstListsDue,
    /// [`GraphBuilder::could_not_collect`]
    CouldNotCollect,
    /// [`GraphBuilder::could_not_start`]
    CouldNotStart(MonitorId),
    /// [`State::apply`]
    Finding(Finding),
    /// [`State::recheck_cascades`]
    Releases(String),
    /// [`State::inherit_cascades`]
    Inherited(Vec<HeldCascade>),
    /// [`State::set_options`]
    Options(Options),
    /// [`State::apply_record_event`]
    OrphanRecord(RecordEvent),
}

impl State {
    /// Applies an input at the time [`State::now`], and adds what the caller must do to `out`. Both gc-daemon and the
    /// replay of its recordings call this method, so they cannot diverge.
    pub fn apply_input(&mut self, builder: &mut GraphBuilder, input: &Input, out: &mut Output) {
        let now = self.now();
        match input {
            Input::Watch { monitor, received_at, event } => {
                builder.handle_event(self, now, *received_at, *monitor, event, out);
            }
            Input::Discovery(discovery) => builder.discovered(self, now, discovery, out),
            Input::Definition { name, resource_version, is_served } => {
                builder.definition_read(self, (name, resource_version, *is_served), out);
            }
            Input::ApiServices(found) => builder.api_services_listed(self, found, out),
            Input::FirstListsDue => builder.first_lists_due(now, out),
            Input::CouldNotCollect => builder.could_not_collect(now),
            Input::CouldNotStart(monitor) => builder.could_not_start(*monitor),
            Input::Finding(finding) => self.apply(finding, &mut out.effects),
            Input::Releases(releases) => self.recheck_cascades(releases, &mut out.effects),
            Input::Inherited(cascades) => self.inherit_cascades(cascades),
            Input::OrphanRecord(event) => self.apply_record_event(event, &mut out.effects),
            Input::Options(options) => {
                let labels = self.exemptions().labels.clone();
                self.set_options(options.clone());
                // Readers pass on only the labels that were exempt when they started.
                if labels != self.exemptions().labels && !self.exemptions().labels.is_empty() {
                    builder.relist_all(self, out);
                }
            }
        }
    }
}
