//! `kubectl gc held`: lists the deletions that `--cascade-limit` holds, and keeps their objects or confirms them.

mod cascade;
mod confirm;
mod data;
mod exempt;
mod holds;
mod keep;
mod lease;
mod list;
mod search;
mod send;
mod text;
mod unlisted;

use clap::Subcommand;

use crate::args::Confirmation;
use crate::cluster::ClusterView;
use crate::cluster::connection::Connection;
use crate::driver::Driver;
use crate::output::failure::Failure;
use crate::output::report::Report;
use holds::Holds;

#[derive(Debug, clap::Args)]
pub(crate) struct Flags {
    /// The address of gc-daemon, for example http://127.0.0.1:10262, if it does not run as a pod.
    #[arg(long, global = true, value_name = "URL")]
    daemon: Option<String>,
    #[command(subcommand)]
    action: Option<Action>,
}

#[derive(Debug, Subcommand)]
enum Action {
    /// Save the objects of a held deletion: hand them to the recreated owner, or remove their owner references.
    #[command(after_help = super::examples::HELD_KEEP)]
    Keep {
        #[command(flatten)]
        selection: Selection,
        /// Remove the references even if an owner of the same name exists again.
        #[arg(long)]
        orphan: bool,
        #[command(flatten)]
        confirmation: Confirmation,
    },
    /// Let gc-daemon delete the objects of a held deletion.
    #[command(after_help = super::examples::HELD_CONFIRM)]
    Confirm {
        #[command(flatten)]
        selection: Selection,
        #[command(flatten)]
        confirmation: Confirmation,
    },
}

#[derive(Debug, clap::Args)]
struct Selection {
    /// The held deletions, each as its key or as TYPE/NAME of the deleted owner.
    #[arg(value_name = "KEY|TYPE/NAME", required_unless_present = "all")]
    words: Vec<String>,
    /// All held deletions, or with -n those of one namespace.
    #[arg(long, conflicts_with = "words")]
    all: bool,
}

/// Returns whether a deletion is held, or would have been held, when the command ends.
pub(crate) fn run(
    cluster: &mut ClusterView,
    flags: &Flags,
    connection: &Connection,
    driver: Driver<'_>,
    out: &mut Report<'_>,
) -> Result<bool, Failure> {
    let program = out.style.program();
    let mut holds = Holds::find(cluster, connection, flags.daemon.as_deref().filter(|url| !url.is_empty()))?;
    let Some(action) = &flags.action else { return list::list(cluster, &holds, out) };
    let (Action::Keep { selection, .. } | Action::Confirm { selection, .. }) = action;
    let unlisted = match action {
        Action::Keep { .. } => unlisted::find(cluster, &holds, &selection.words),
        Action::Confirm { .. } => Vec::new(),
    };
    let selected = holds.select(cluster, program, selection, &unlisted)?;
    let left_out = if selection.all { holds.left_out(cluster) } else { Vec::new() };
    let (Action::Keep { confirmation, .. } | Action::Confirm { confirmation, .. }) = action;
    let is_asked = driver.can_ask(out) && !confirmation.yes;
    let needs_attention =
        match action {
            Action::Keep { orphan, .. } => keep::Plan::new(cluster, &mut holds, selected, *orphan, is_asked)
                .run(cluster, confirmation, driver, out),
            Action::Confirm { .. } => confirm::Plan::new(cluster, &mut holds, &selected, is_asked)
                .and_then(|plan| plan.run(cluster, confirmation, driver, out)),
        };
    // These come last, where a long plan does not hide them.
    let _ = out.print(cluster);
    let is_partial = !left_out.is_empty();
    left_out.into_iter().for_each(|it| out.warn(it));
    Ok(needs_attention? || is_partial)
}
