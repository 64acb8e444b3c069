//! The flags of `kubectl delete` about grace periods and the question.

use gc_api::parse_boolean;

use crate::args::values::OptionalValue;
use crate::output::failure::Failure;

#[derive(Debug, clap::Args)]
pub(super) struct KubectlFlags {
    /// The seconds that the selected objects get to terminate. 0 means 1, and a negative number is ignored.
    #[arg(long, value_name = "SECONDS", allow_negative_numbers = true)]
    grace_period: Option<i64>,
    /// The same as --grace-period=1.
    #[arg(long, value_name = "BOOL", value_parser = parse_boolean, optional_value = "true")]
    now: bool,
    #[arg(long, hide = true, value_name = "BOOL", value_parser = parse_boolean, optional_value = "true")]
    force: bool,
    #[arg(short, long, hide = true, value_name = "BOOL", value_parser = parse_boolean, optional_value = "true")]
    interactive: bool,
}

impl KubectlFlags {
    pub(super) fn check(&self, has_yes: bool, has_helm: bool) -> Result<(), Failure> {
        let message = if self.force {
            "--force is not supported: it removes pods from the API while they may still run, so a later stage could \
             begin too early; use --now, or kubectl delete --force for a pod on a lost node"
        } else if self.now && self.grace_period.is_some_and(|it| 0 <= it) {
            "--now cannot be combined with --grace-period"
        } else if has_helm && self.grace_period_s().is_some() {
            "--helm cannot be combined with --grace-period or --now, which Helm lacks"
        } else if self.interactive && has_yes {
            "-i cannot be combined with --yes"
        } else {
            return Ok(());
        };
        Err(Failure::new(message))
    }

    /// Never 0, which would be a forced deletion.
    pub(super) fn grace_period_s(&self) -> Option<i64> {
        self.grace_period.filter(|it| 0 <= *it).map(|it| it.max(1)).or(self.now.then_some(1))
    }
}
