//! `kubectl gc deleted`: lists what the API server, the trash and gc-daemon's journal know of deletions.

mod flags;
mod objects;

use gc_api::ObjectExt;
use gc_core::journal::Deletions;
use gc_print::Command;
use gc_undo::{Deletion, History, Record};
use serde_json::json;

pub(crate) use self::flags::Flags;
use self::objects::Objects;
use crate::args::Format;
use crate::cluster::connection::Connection;
use crate::cluster::daemon::Daemon;
use crate::cluster::port_forward::PortForward;
use crate::cluster::{Cluster, ClusterView};
use crate::commands::shared::past::disks::Disks;
use crate::commands::shared::past::{self, Sources, journal, print};
use crate::output::failure::Failure;
use crate::output::json::time;
use crate::output::report::Report;

/// Prints the deletions that `flags` select. A past deletion needs no attention, so the result is never true.
pub(crate) fn run(
    cluster: &ClusterView,
    flags: &Flags,
    connection: &Connection,
    out: &mut Report<'_>,
) -> Result<bool, Failure> {
    let (noted, journal_gaps) = match read_journal(cluster, flags, connection)? {
        Ok(noted) => {
            let gaps = journal::gaps(&noted, !flags.because.is_empty());
            (Some(noted), gaps)
        }
        Err(reason) => (None, vec![format!("The journal of gc-daemon was not read: {reason}")]),
    };
    let causes = flags.causes(cluster);
    let shown = flags.shown(cluster);
    let sources = flags
        .check_types(cluster, out.style)
        .and_then(|()| Sources::find(cluster, connection, flags.daemon()));
    let (mut history, limits) = match sources {
        Ok(sources) => {
            let history = past::search(cluster, &sources, causes, out.style);
            let limits = print::limits(cluster, &history, Some(&sources), out.style);
            (history, limits)
        }
        Err(failure) if noted.is_none() => return Err(failure),
        Err(failure) => {
            (History::new(causes, cluster.now_s()), vec![format!("Only the journal was read: {failure}")])
        }
    };
    history.add_journal(noted.as_ref().map(journal::entries).unwrap_or_default());

    let is_shown = |record: &Record| flags.words.is_empty() || shown.selects(record);
    let mut rows = history.rows_of(&|record| {
        let is_asked_for = !flags.words.is_empty() && flags.because.is_empty() && is_shown(record);
        shown.since_s <= Some(history.period(record).latest_s)
            && (is_asked_for || history.selection.selects(record))
    });
    rows.retain(|row| row.members.iter().any(|member| is_shown(member)));
    // A complete journal knows better whether a dependent went because of its owner, or only after it.
    let is_complete = journal_gaps.is_empty();
    let has_all_dependents =
        is_complete && noted.as_ref().is_some_and(|it| !it.objects.is_empty()) && !flags.because.is_empty();
    let is_listed = |record: &Record| {
        let is_left_to_journal =
            has_all_dependents && record.object().is_some_and(|it| !it.owners().is_empty());
        is_shown(record) && !is_left_to_journal
    };
    let objects = Objects::merge(cluster, &history, &rows, &is_listed, noted.as_ref());
    let members = Vec::from_iter(rows.iter().flat_map(|row| &row.members).copied().filter(|it| is_shown(it)));
    let volumes = noted.as_ref().map(|noted| noted.volumes.clone()).unwrap_or_default();
    let whole_namespace = (!flags.is_narrow()).then_some(&*shown.namespace);
    let disks = Disks::read(cluster, &history, &members, volumes, whole_namespace, out.style);

    let mut gaps = [limits, journal_gaps].concat();
    if out.format == Format::Text {
        write(cluster, flags, &history, rows, &objects, &disks, out);
    } else {
        gaps.retain(|_| !is_complete);
        let since = noted.map_or(time(flags.since.time_s(cluster.now_s())), |noted| noted.since.to_string());
        out.add(json!({
            "since": since, "gaps": gaps, "volumes": disks.items, "volumeCount": disks.count,
            "rootCauses": objects.causes, "objects": objects.all,
        }));
    }
    if !gaps.is_empty() {
        out.tell(&gaps.join(" "));
    }
    Ok(false)
}

/// The inner error says why there is no journal. One that `--daemon` names has to answer.
fn read_journal(
    cluster: &ClusterView,
    flags: &Flags,
    connection: &Connection,
) -> Result<Result<Deletions, String>, Failure> {
    let filters = flags.filters(cluster)?;
    let daemon = match flags.daemon() {
        Some(url) => Daemon::new(url)?,
        None => match PortForward::start(cluster, connection, 0) {
            Ok(forward) => Daemon::behind(forward)?,
            Err(reason) => return Ok(Err(format!("{reason}{}", reason.advice()))),
        },
    };
    let has_no_collector = || daemon.flag("controllers").is_some_and(|list| list.contains("-garbage"));
    match journal::read(cluster, &daemon, &flags.since.parameter, &filters) {
        Ok(noted) if noted.objects.is_empty() && has_no_collector() => {
            Ok(Err("this instance runs no garbage collector".into()))
        }
        Err(failure) if flags.daemon().is_some() => Err(failure),
        read => Ok(read.map_err(|failure| failure.to_string())),
    }
}

fn write<'a>(
    cluster: &Cluster,
    flags: &Flags,
    history: &'a History,
    mut rows: Vec<Deletion<'a>>,
    objects: &Objects,
    disks: &Disks,
    out: &mut Report<'_>,
) {
    let can_undo = rows.iter().any(|row| !row.is_recreated()) || disks.can_be_saved();
    rows.extend(history.expired_rows(&|record| flags.is_narrow() || !record.is_routine));
    if !rows.is_empty() {
        past::table(cluster, &rows, history, out);
    } else if objects.all.is_empty() {
        out.lines("", &format!("Found no such deletion in the recent past ({}).", cluster.server));
    } else if !out.style.is_wide {
        out.lines("", "Found only routine deletions, such as those of pods; -o wide lists them.");
    }
    if flags.is_narrow() || out.style.is_wide {
        objects.write(cluster.searched_namespace(), out);
    }
    if !flags.because.is_empty() || !flags.type_and_name().1.is_empty() || out.style.is_wide {
        objects.write_causes(out);
    }
    disks.write(out);
    if can_undo {
        let command = Command::plugin("undo").namespace(cluster.searched_namespace());
        let text = if disks.can_be_saved() {
            "To keep the disks, and take a deletion back, run at once:"
        } else {
            "To save the objects before they expire, and take a deletion back:"
        };
        out.advise(text, command);
    }
}
