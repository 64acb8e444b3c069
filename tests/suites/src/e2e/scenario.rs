//! What a scenario is, and where it can run.

use crate::e2e::world::World;
use crate::support::failure::Result;
use crate::support::flags::Provider;
use crate::support::process::is_installed;
use crate::support::rig::{DEFAULT_RELEASE, minor_version};

/// An end-to-end scenario.
pub struct Scenario {
    /// The name that is printed, and that `--only` selects.
    pub name: &'static str,
    pub run: Run,
    /// Whether the scenario uses the shared collector with default settings. Otherwise, the scenario starts and stops
    /// collectors itself.
    pub shares_collector: bool,
    /// Whether kube-controller-manager can pass the scenario too. If not, `--collector reference` skips the scenario.
    pub suits_reference: bool,
    /// Whether the scenario runs only with the default Kubernetes release, because it compares responses verbatim with
    /// recordings from that release.
    pub needs_default_release: bool,
    /// A feature of the API server that the scenario needs, and the first minor version of Kubernetes that has it.
    pub needs_feature: Option<(&'static str, u32)>,
    /// The clusters in which the scenario can run.
    pub place: Place,
    /// The controllers of kube-controller-manager that must not run, besides the garbage collector.
    pub replaces: &'static [&'static str],
    /// The programs that the scenario takes from the `PATH`. The rig brings its own.
    pub programs: &'static [&'static str],
}

/// The clusters in which a scenario can run, with the reason why it cannot run in others.
#[derive(Clone, Copy)]
pub enum Place {
    /// Also a cluster that belongs to somebody else. The scenario must follow the rules in [`crate::e2e::existing`].
    Anywhere,
    /// A cluster that is deleted afterwards: the rig or kind.
    Disposable(&'static str),
    Rig(&'static str),
    /// The scenario needs a kubelet, and runs commands on its node.
    Kind,
}

type Run = fn(&mut World<'_>) -> Result<()>;

pub const fn shared(name: &'static str, run: Run) -> Scenario {
    Scenario {
        name,
        run,
        shares_collector: true,
        suits_reference: true,
        needs_default_release: false,
        needs_feature: None,
        place: Place::Anywhere,
        replaces: &[],
        programs: &[],
    }
}

pub const fn own(name: &'static str, run: Run) -> Scenario {
    Scenario { shares_collector: false, ..shared(name, run) }
}

impl Scenario {
    /// What the scenario needs and the clusters of `provider` lack.
    pub fn unmet_need_of(&self, provider: Provider) -> Option<String> {
        match (self.place, provider) {
            (Place::Kind, Provider::Rig | Provider::Kubeconfig) => {
                Some("--provider kind: it runs gc-daemon's image on a node".into())
            }
            (_, Provider::Rig) => None,
            (Place::Rig(reason), _) => Some(format!("--provider rig: {reason}")),
            (Place::Disposable(reason), Provider::Kubeconfig) => {
                Some(format!("--provider rig or kind: {reason}"))
            }
            _ => None,
        }
    }

    /// Whether the scenario runs gc-daemon's image on a node.
    pub fn needs_image(&self) -> bool {
        matches!(self.place, Place::Kind)
    }

    /// A program that the scenario runs and this machine lacks. The rig has its own programs.
    pub fn missing_program(&self, provider: Provider) -> Option<&'static str> {
        self.programs.iter().copied().find(|program| provider != Provider::Rig && !is_installed(program))
    }

    /// What the scenario needs and a cluster with this `version` lacks.
    pub fn unmet_need(&self, version: &str, has_node: bool) -> Option<String> {
        if self.needs_image() && !has_node {
            return Some("a cluster with a node".into());
        }
        if self.needs_default_release && version != DEFAULT_RELEASE {
            return Some(format!("Kubernetes {DEFAULT_RELEASE}"));
        }
        let (feature, minor) = self.needs_feature.filter(|(_, minor)| minor_version(version) < *minor)?;
        Some(format!("{feature}, as in Kubernetes 1.{minor}"))
    }

    pub const fn needs(self, feature: &'static str, minor_version: u32) -> Scenario {
        Scenario { needs_feature: Some((feature, minor_version)), ..self }
    }

    pub const fn only_on_rig(self, reason: &'static str) -> Scenario {
        Scenario { place: Place::Rig(reason), ..self }
    }

    pub const fn only_in_kind(self) -> Scenario {
        Scenario { place: Place::Kind, ..self }
    }

    pub const fn runs(self, programs: &'static [&'static str]) -> Scenario {
        Scenario { programs, ..self }
    }

    pub const fn disturbs(self, reason: &'static str) -> Scenario {
        Scenario { place: Place::Disposable(reason), ..self }
    }

    pub const fn replaces(self, controllers: &'static [&'static str]) -> Scenario {
        Scenario { replaces: controllers, ..self }
    }

    pub const fn not_for_reference(self) -> Scenario {
        Scenario { suits_reference: false, ..self }
    }
}
