//! Asks the user before a change, and checks `--expect`.

use std::io::{BufRead, Write};

use crate::args::{Confirmation, Format};
use crate::cluster::Cluster;
use crate::output::failure::Failure;
use crate::output::report::Report;
use crate::output::text::printable;

/// Fails if `--expect` names another digest.
pub(crate) fn check_digest(confirmation: &Confirmation, digest: &str) -> Result<(), Failure> {
    if confirmation.expect.as_ref().is_some_and(|expected| expected != digest) {
        return Err(Failure::Refused(
            "the plan has changed; run the command with --dry-run instead of --expect to see it".into(),
        ));
    }
    Ok(())
}

/// Asks whether the user wants to do `action`, such as "change it".
pub(crate) fn ask(
    cluster: &Cluster,
    action: &str,
    input: Option<&mut dyn BufRead>,
    out: &mut Report<'_>,
) -> Result<bool, Failure> {
    let Some(input) = input.filter(|_| out.format == Format::Text) else {
        return Err(Failure::Refused(
            "nothing was changed; to change it without a question, add --yes".into(),
        ));
    };
    write!(out, "\nDo you want to {action} in {}? [y/N] ", printable(&cluster.server))?;
    out.print(cluster)?;
    let mut answer = String::new();
    // A read error counts as "no".
    let _ = input.read_line(&mut answer);
    Ok(matches!(answer.trim(), "y" | "Y" | "yes"))
}
