//! The one way from a plan to a write: show, check, compare the digest, rehearse, ask, save, apply.

mod prompt;
mod sender;

use std::io::{self, BufRead};

pub(crate) use self::sender::{DeleteOptions, Sender};
use crate::args::{Confirmation, DryRun, Format};
use crate::cluster::{Cluster, ClusterView};
use crate::output::failure::Failure;
use crate::output::report::Report;

/// The plan of a command that writes. The driver calls the methods in this order, and stops at the first error.
pub(crate) trait Change {
    /// The last word of a message such as "nothing was deleted".
    const DONE: &str;
    /// What [`Change::apply`] returns.
    type Result;

    /// Describes the plan. It is called only for text output.
    fn show(&self, cluster: &ClusterView, out: &mut Report<'_>) -> Result<(), Failure>;

    /// Fails if the plan must not be carried out.
    fn check(&mut self, _: &mut ClusterView, _: &mut Report<'_>) -> Result<(), Failure> {
        Ok(())
    }

    /// A hash of what the user agrees to, for `--expect`. Empty if the command lacks that flag.
    fn digest(&self) -> String;

    /// The action in the prompt "Do you want to ...?". `None` if there is nothing to do.
    fn question(&self) -> Option<String>;

    /// Lets the server check requests. The sender sends only dry runs.
    fn rehearse(
        &mut self,
        _: &mut ClusterView,
        _: &Sender,
        _: Rehearsal,
        _: &mut Report<'_>,
    ) -> Result<(), Failure> {
        Ok(())
    }

    /// Saves what it takes to undo the change.
    fn save(&mut self, _: &mut ClusterView, _: &mut Report<'_>) -> Result<(), Failure> {
        Ok(())
    }

    /// Makes the change. The cluster may have changed while the prompt waited for an answer.
    fn apply(
        &mut self,
        cluster: &mut ClusterView,
        sender: &Sender,
        out: &mut Report<'_>,
    ) -> Result<Self::Result, Failure>;
}

/// Which requests a rehearsal checks.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Rehearsal {
    /// All, for `--dry-run=server`.
    All,
    /// Those whose failure would leave the cluster worse off than no change.
    Critical,
}

pub(crate) struct Driver<'a> {
    /// The standard input, if that is a terminal.
    pub(crate) input: Option<&'a mut dyn BufRead>,
    /// Whether the standard input has manifests, although the user sits at a terminal.
    pub(crate) needs_terminal: bool,
    pub(crate) warnings_are_errors: bool,
}

impl Driver<'_> {
    /// A driver for one of several changes of a command.
    pub(crate) fn reborrow(&mut self) -> Driver<'_> {
        Driver { input: self.input.as_mut().map(|input| &mut **input as &mut dyn BufRead), ..*self }
    }

    pub(crate) fn can_ask(&self, out: &Report<'_>) -> bool {
        (self.input.is_some() || self.needs_terminal) && out.format == Format::Text
    }

    /// Asks a question that is no confirmation. Returns `None` if nobody can be asked.
    pub(crate) fn ask(
        self,
        cluster: &Cluster,
        question: &str,
        out: &mut Report<'_>,
    ) -> io::Result<Option<String>> {
        prompt::ask(cluster, question, self.input, self.needs_terminal, out)
    }

    /// Returns `None` after a dry run, or if there was nothing to do.
    pub(crate) fn run<C: Change>(
        self,
        change: &mut C,
        confirmation: &Confirmation,
        cluster: &mut ClusterView,
        out: &mut Report<'_>,
    ) -> Result<Option<C::Result>, Failure> {
        let (is_text, nothing) = (out.format == Format::Text, format!("nothing was {}", C::DONE));
        if is_text {
            change.show(cluster, out)?;
        }
        change.check(cluster, out)?;
        let digest = change.digest();
        check_digest(confirmation.expect.as_deref(), &digest)?;
        let Some(question) = change.question() else { return Ok(None) };
        out.print(cluster)?;
        let is_dry_run = confirmation.dry_run != DryRun::None;
        if confirmation.dry_run != DryRun::Client {
            let (sender, rehearsal) = (
                Sender::for_dry_runs(cluster),
                if is_dry_run { Rehearsal::All } else { Rehearsal::Critical },
            );
            change.rehearse(cluster, &sender, rehearsal, out)?;
        }
        if show_warnings(cluster, out) && self.warnings_are_errors {
            return Err(Failure::new(format!("{nothing}, because of --warnings-as-errors")));
        }
        out.print(cluster)?;
        if is_dry_run {
            if is_text && !digest.is_empty() {
                out.paragraph(&format!(
                    "To make exactly this change, replace --dry-run with --expect {digest}"
                ));
            }
            return Ok(None);
        }
        if !confirmation.yes {
            let answer =
                self.ask(cluster, &format!("Do you want to {question} in {}? [y/N]", cluster.server), out)?;
            if !matches!(answer.as_deref(), Some("y" | "Y" | "yes")) {
                return Err(Failure::refused(nothing)
                    .hint_if(answer.is_none(), "to go on without a question, add --yes"));
            }
        }
        change.save(cluster, out)?;
        let sender = Sender::for_writes(cluster);
        change.apply(cluster, &sender, out).map(Some)
    }
}

/// Fails if `--expect` names another digest.
pub(crate) fn check_digest(expected: Option<&str>, digest: &str) -> Result<(), Failure> {
    if expected.is_some_and(|expected| expected != digest) {
        return Err(Failure::refused("the plan has changed")
            .hint("run the command with --dry-run instead of --expect to see it"));
    }
    Ok(())
}

/// Passes on the server's warnings since the last call, and returns whether there is one.
pub(crate) fn show_warnings(cluster: &Cluster, out: &mut Report<'_>) -> bool {
    let warnings = cluster.requests.take_warnings();
    let is_any = !warnings.is_empty();
    warnings.into_iter().for_each(|warning| out.warn(warning));
    is_any
}
