//! Hides and refuses the flags of the features that this build lacks (R15).

use clap::parser::ValueSource;
use clap::{Arg, ArgMatches, Command, CommandFactory};

use super::controllers::Controller;
use super::defs::Flags;
use crate::features::Feature;

/// The feature that the flag needs, if this build lacks it.
pub(super) fn missing_feature(flag: &Arg) -> Option<Feature> {
    Feature::of_flag(flag.get_long()?).filter(|feature| !feature.is_built())
}

/// Hides the flags of missing features, and begins the help with a note about them.
pub(super) fn without_missing_features(command: Command) -> Command {
    let Some(names) = Feature::missing_names() else { return command };
    let note = format!(
        "This build lacks the features {names}. It refuses their flags and controllers, although this help mentions some."
    );
    command
        .before_help(note)
        .mut_args(|arg| if missing_feature(&arg).is_some() { arg.hide(true) } else { arg })
}

impl Flags {
    /// Returns an error message if the flags ask for a part that this build lacks.
    pub(super) fn check_features(&self, matches: &ArgMatches) -> Result<(), String> {
        let command = Flags::command();
        let given = command
            .get_arguments()
            .filter(|flag| matches.value_source(flag.get_id().as_str()) == Some(ValueSource::CommandLine));
        let mut refused = given.filter_map(|flag| Some((flag.get_long()?, missing_feature(flag)?)));
        if let Some((flag, feature)) = refused.next() {
            // The `/configz` of a full build sets several of them.
            let others: String =
                refused.map(|(flag, feature)| format!("; --{flag} needs {}", feature.name())).collect();
            return Err(format!("--{flag}: {}{others}", feature.refusal()));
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
