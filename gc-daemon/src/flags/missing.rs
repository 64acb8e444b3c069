//! Hides and refuses the flags of the features that this build lacks (R15).

use clap::parser::ValueSource;
use clap::{Arg, ArgMatches, CommandFactory};

use super::controllers::Controller;
use super::defs::Flags;
use crate::features::Feature;

/// The feature that the flag needs, if this build lacks it.
pub(super) fn missing_feature(flag: &Arg) -> Option<Feature> {
    Feature::of_flag(flag.get_long()?).filter(|feature| !feature.is_built())
}

impl Flags {
    /// Returns an error message if the flags ask for a part that this build lacks.
    pub(super) fn check_features(&self, matches: &ArgMatches) -> Result<(), String> {
        for flag in Flags::command().get_arguments() {
            if let Some(feature) = missing_feature(flag)
                && matches.value_source(flag.get_id().as_str()) == Some(ValueSource::CommandLine)
            {
                return Err(format!("--{}: {}", flag.get_long().unwrap_or_default(), feature.refusal()));
            }
        }
        for controller in Controller::ALL.into_iter().filter(|controller| self.runs(*controller)) {
            if let Some(feature) = controller.feature().filter(|feature| !feature.is_built()) {
                return Err(format!(
                    "--controllers: includes {}, but {}",
                    controller.name(),
                    feature.refusal()
                ));
            }
        }
        Ok(())
    }
}
