//! The commands that change volumes. gc-loss knows their patches.

use gc_volumes::{Advice, Volume};

use crate::command::Command;

impl Command {
    /// Applies `advice` to the volumes with these names.
    pub fn patch_volumes(names: &[&str], advice: &Advice) -> Command {
        Command::kubectl("patch pv").words(names).volume_patch(advice)
    }

    /// Appends the patch of `advice` to `kubectl patch pv NAME`.
    pub fn volume_patch(self, advice: &Advice) -> Command {
        advice.arguments().iter().fold(self, |command, word| match word.as_str() {
            // Users pass this command on to an administrator, whose shell is unknown.
            Volume::RETAIN_PATCH => command.portable(Volume::QUOTED_RETAIN_PATCH.trim_matches('"')),
            Advice::RECORDING_PATCH => command.portable(Advice::RECORDING_PATCH),
            other => command.word(other),
        })
    }
}
