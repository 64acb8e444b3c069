//! `kubectl gc held` without an action: the table of held deletions.

use std::collections::BTreeSet;

use gc_core::cascades::{CascadeCause, HeldCascade};
use gc_print::Command;
use serde_json::{Value, json};

use super::cascade::loss_of_namespace;
use super::exempt::write_setting;
use super::holds::{Holds, is_in_scope, is_relevant};
use super::text::{counted, resources, subject};
use crate::args::Format;
use crate::cluster::Cluster;
use crate::output::failure::Failure;
use crate::output::report::Report;

/// For how many holds the data is named without `-o wide`.
const DATA_SHOWN_MAX: usize = 10;
const NO_LIMIT: &str = "has no --cascade-limit, so it does not check what a limit would hold";

/// Returns whether a deletion is held or would have been held.
pub(super) fn list(cluster: &Cluster, holds: &Holds, out: &mut Report<'_>) -> Result<bool, Failure> {
    let held: Vec<&HeldCascade> = holds.held.iter().filter(|it| is_relevant(cluster, it)).collect();
    let missed: Vec<_> = holds.would_have_held.iter().filter(|(_, it)| is_relevant(cluster, it)).collect();
    warn(cluster, holds, out);
    let namespaces: BTreeSet<&str> = held.iter().map(|it| it.namespace.as_str()).collect();
    for loss in namespaces.into_iter().filter_map(|it| loss_of_namespace(cluster, it)) {
        out.warn(format!("{loss}; its holds are listed until gc-daemon counts them again"));
    }
    match out.format {
        Format::Text => {
            if !held.is_empty() || !holds.is_dry_run {
                write_held(holds, &held, out);
            }
            if holds.is_dry_run {
                out.separate();
                write_dry_run(holds, &missed, out);
            }
            write_setting(holds, held.iter().copied().chain(missed.iter().map(|(_, hold)| hold)), out);
        }
        // Like `kubectl get -o name`, this is meant for the arguments of another command.
        Format::Name => {
            holds.left_out(cluster).into_iter().for_each(|it| out.warn(it));
            let usable = held.iter().filter(|it| it.release().is_some() && is_in_scope(cluster, it));
            for it in usable {
                out.lines("", &it.key);
            }
        }
        _ => {
            let with_time = |(time, hold): &&(String, HeldCascade)| {
                let mut fields = to_json(holds, hold);
                fields["time"] = time.as_str().into();
                fields
            };
            out.add(json!({
                "dryRun": holds.is_dry_run,
                "held": held.iter().map(|hold| to_json(holds, hold)).collect::<Value>(),
                "wouldHaveHeld": missed.iter().map(with_time).collect::<Value>(),
            }));
        }
    }
    Ok(!held.is_empty() || !missed.is_empty() || holds.has_other_lease())
}

fn warn(cluster: &Cluster, holds: &Holds, out: &mut Report<'_>) {
    let needs_leader = !holds.is_dry_run || !holds.held.is_empty();
    if let Some(lease) = holds.lease.as_ref().filter(|it| needs_leader && !it.has_leader(cluster)) {
        out.warn(format!(
            "no gc-daemon holds {}, so this is what the last leader has left there; a hold does not stop any other \
             garbage collector",
            lease.name()
        ));
    }
    if holds.is_dry_run && out.format != Format::Text && holds.has_no_limit() {
        out.warn(format!("gc-daemon {NO_LIMIT}"));
    }
    holds.gap().into_iter().for_each(|it| out.warn(it));
}

fn write_held(holds: &Holds, held: &[&HeldCascade], out: &mut Report<'_>) {
    if held.is_empty() {
        out.lines(
            "",
            if holds.gap().is_some() {
                "None is listed, but the list is incomplete."
            } else {
                "No deletion is held."
            },
        );
        return;
    }
    let rows: Vec<_> = held.iter().map(|it| (it.key.as_str(), *it)).collect();
    write_rows("KEY", &rows, out);
    write_data(holds, held.iter().copied(), out);
    let key = match held {
        [only] if only.release().is_some() => &only.key,
        _ => "KEY",
    };
    out.blank();
    out.command("To keep the objects:  ", held_command("keep", key, holds));
    out.command("To delete them:       ", held_command("confirm", key, holds));
}

fn held_command(action: &str, key: &str, holds: &Holds) -> Command {
    let command = Command::plugin("held").words([action, key]);
    holds.flags.iter().fold(command, |command, (name, value)| command.flag(name, value))
}

fn write_dry_run(holds: &Holds, missed: &[&(String, HeldCascade)], out: &mut Report<'_>) {
    let start = "gc-daemon runs with --dry-run and holds nothing.";
    if missed.is_empty() && holds.has_no_limit() {
        out.lines("", &format!("{start} It {NO_LIMIT}."));
        return;
    }
    if missed.is_empty() {
        out.lines("", &format!("{start} Since its start, it has seen no deletion that it would have held."));
        return;
    }
    out.lines("", &format!("{start} It would have held these deletions:"));
    out.blank();
    let rows: Vec<_> = missed.iter().map(|(time, it)| (time.as_str(), it)).collect();
    write_rows("TIME", &rows, out);
    write_data(holds, missed.iter().map(|(_, hold)| hold), out);
    out.blank();
    out.lines("", "The cluster's garbage collector deletes the objects. To list them:");
    out.command("  ", Command::plugin("deleted"));
}

/// Writes the table. Each hold comes with its text for the column `last`. The Lease does not name resources.
fn write_rows(last: &str, holds: &[(&str, &HeldCascade)], out: &mut Report<'_>) {
    let mut rows = vec![["NAMESPACE", "CAUSE", "OBJECTS", "RESOURCES", last].map(str::to_owned).to_vec()];
    rows.extend(holds.iter().map(|(last, it)| {
        let resources = resources(&it.size, out.style.is_wide);
        vec![it.namespace.clone(), it.title(), counted(it.size.objects), resources, (*last).to_owned()]
    }));
    if holds.iter().all(|(_, it)| it.size.by_resource.is_empty()) {
        rows.iter_mut().for_each(|row| _ = row.remove(3));
    }
    out.table("", &rows);
}

fn write_data<'a>(holds: &Holds, listed: impl Iterator<Item = &'a HeldCascade>, out: &mut Report<'_>) {
    let mut with_data = listed.filter(|hold| !holds.data(hold).is_empty());
    for hold in with_data.by_ref().take(if out.style.is_wide { usize::MAX } else { DATA_SHOWN_MAX }) {
        out.blank();
        out.lines("", &format!("Data at stake in {}:", subject(hold)));
        for entry in holds.data(hold) {
            out.lines("  ", &entry.to_string());
        }
    }
    if let more @ 1.. = with_data.count() {
        out.blank();
        out.lines("", &format!("Data is at stake in {more} more; -o wide names it."));
    }
}

fn to_json(holds: &Holds, hold: &HeldCascade) -> Value {
    let HeldCascade { key, namespace, size, .. } = hold;
    let mut fields =
        json!({"key": key, "namespace": namespace, "count": size.objects, "resources": size.by_resource});
    fields["data"] = json!(holds.data(hold));
    fields["cause"] = match &hold.cause {
        CascadeCause::Owner(owner) => {
            fields["owner"] = json!(owner);
            "Owner".into()
        }
        CascadeCause::Kind(kind) => {
            fields["kind"] = kind.to_string().into();
            "Kind".into()
        }
        CascadeCause::Restored => "Restored".into(),
    };
    fields
}
