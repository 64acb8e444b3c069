//! `kubectl gc deleted`: lists what the API server, the trash and gc-daemon's journal know of deletions.

mod flags;
mod objects;

use std::collections::BTreeSet;

use gc_api::ObjectExt;
use gc_journal::journal::Deletions;
use gc_print::{Command, age};
use gc_undo::{Deletion, History, Record};
use serde_json::json;

pub(crate) use self::flags::Flags;
use self::objects::Objects;
use crate::args::Format;
use crate::cluster::connection::Connection;
use crate::cluster::daemon::{self, Daemon};
use crate::cluster::port_forward::PortForward;
use crate::cluster::{Cluster, ClusterView};
use crate::output::failure::Failure;
use crate::output::json::time;
use crate::output::report::Report;
use crate::past::disks::Disks;
use crate::past::explain::{self, Explained};
use crate::past::{self, Sources, causes, journal, print};

/// Prints the deletions that `flags` select. A past deletion needs no attention, so the result is never true.
pub(crate) fn run(
    cluster: &ClusterView,
    flags: &Flags,
    connection: &Connection,
    out: &mut Report<'_>,
) -> Result<bool, Failure> {
    let journal = read_journal(cluster, flags, connection)?;
    let noted = journal.as_ref().ok().map(|journal| &journal.deletions);
    let journal_gaps = match &journal {
        Ok(journal) => journal::gaps(&journal.deletions, !flags.because.is_empty()),
        Err(reason) => vec![format!("The journal of gc-daemon was not read: {reason}")],
    };
    let causes = flags.causes(cluster);
    let shown = flags.shown(cluster);
    let sources = flags
        .check_types(cluster, out.style)
        .and_then(|()| Sources::find(cluster, connection, flags.daemon()));
    let (mut history, mut caveats) = match sources {
        Ok(sources) => {
            let history = past::search(cluster, &sources, causes, out.style);
            let reach = Some(print::reach(&history, Some(&sources)));
            let omissions = print::omissions(cluster, &history, Some(&sources), out.style);
            (history, Caveats { reach, omissions, of_journal: Vec::new() })
        }
        Err(failure) if noted.is_none() => return Err(failure),
        Err(failure) => {
            let omissions = vec![format!("Only the journal was read: {failure}")];
            (
                History::new(causes, cluster.now_s()),
                Caveats { reach: None, omissions, of_journal: Vec::new() },
            )
        }
    };
    caveats.of_journal = journal_gaps;
    history.add_journal(noted.map(journal::entries).unwrap_or_default());
    // The journal has applied the filters itself, also for a type that is no longer served.
    let selected = BTreeSet::from_iter(noted.iter().flat_map(|noted| &noted.objects).map(|it| &*it.uid));
    let is_shown = |record: &Record| match record.is_name_only {
        _ if flags.words.is_empty() => true,
        true => selected.contains(&*record.uid),
        false => shown.selects(record),
    };
    let is_named = !flags.type_and_name().1.is_empty();
    let mut clues = noted.map(causes::of_list).unwrap_or_default();
    if let Ok(Journal { daemon, deletions }) = &journal
        && !flags.words.is_empty()
    {
        let uids = Vec::from_iter(deletions.objects.iter().rev().map(|object| object.uid.clone()));
        journal::add_cascades(cluster, daemon, &mut history, &uids)?;
        // The whole entry has the owners, from which `why` takes the cause too.
        if let Some(newest) = deletions.objects.last().filter(|_| is_named) {
            let entries: Vec<_> = daemon.get(&daemon::path("/debug/journal", &[("uid", &newest.uid)]))?;
            clues.extend(
                journal::deletion_among(&entries)
                    .map(|entry| (&*newest.uid, causes::of_entry(cluster, entry))),
            );
        }
    }

    let is_wanted = |record: &Record| {
        if record.is_name_only {
            return flags.is_narrow() || !record.is_routine;
        }
        let is_asked_for = !flags.words.is_empty() && flags.because.is_empty() && is_shown(record);
        shown.since_s <= Some(history.period(record).latest_s)
            && (is_asked_for || history.selection.selects(record))
    };
    // What went at the same time as a selected object must not get into its row.
    let wanted = history.account(&is_wanted);
    let rows = history.account(&|root| wanted.cascade(root).iter().any(|member| is_shown(member))).rows;
    let everything = history.account(&|_| true);
    // A complete journal knows better whether a dependent went because of its owner, or only after it.
    let is_complete = caveats.of_journal.is_empty();
    let has_all_dependents = is_complete && !selected.is_empty() && !flags.because.is_empty();
    let is_left_to_journal = |record: &Record| {
        record.is_name_only || has_all_dependents && record.object().is_some_and(|it| !it.owners().is_empty())
    };
    let members = Vec::from_iter(rows.iter().flat_map(|row| &row.members).copied().filter(|it| is_shown(it)));
    let listed = members.iter().copied().filter(|member| !is_left_to_journal(member)).collect();
    let mut objects = Objects::merge(cluster, &history, &everything, listed, noted);
    let volumes = noted.map(|noted| noted.volumes.clone()).unwrap_or_default();
    let whole_namespace = (!flags.is_narrow()).then_some(&*shown.namespace);
    let disks = Disks::read(cluster, &history, &members, volumes, whole_namespace, out.style);

    // One named object gets its cause, whatever that is.
    let firsts = if is_named { members } else { explain::first_objects(&history, &rows) };
    let explained = explain::explain(cluster, &history, &everything, firsts, &clues);

    let mut gaps = caveats.all();
    if out.format == Format::Text {
        if !out.style.is_wide && !objects.all.is_empty() {
            gaps = vec![caveats.in_one_line(&history)];
        }
        write(cluster, flags, &Found { history: &history, rows, explained, objects, disks }, out);
    } else {
        gaps.retain(|_| !is_complete);
        objects.add_explanations(&explained);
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

/// The sentences about what the list may lack.
struct Caveats {
    /// How far back the API server and the trash reach. `None` if they were not read.
    reach: Option<String>,
    /// What they may lack within that time.
    omissions: Vec<String>,
    of_journal: Vec<String>,
}

impl Caveats {
    fn all(&self) -> Vec<String> {
        self.reach.iter().chain(&self.omissions).chain(&self.of_journal).cloned().collect()
    }

    /// Whoever has found their object needs no more than this.
    fn in_one_line(&self, history: &History) -> String {
        match history.remembered_s() {
            Some(seconds) if self.omissions.is_empty() => {
                format!("Deletions from more than {} ago may be missing; -o wide says more.", age(seconds))
            }
            Some(seconds) => {
                format!(
                    "Some deletions may be missing, especially from more than {} ago; -o wide says why.",
                    age(seconds)
                )
            }
            None => "This list may be incomplete; -o wide says why.".into(),
        }
    }
}

/// What the text shows.
struct Found<'a> {
    history: &'a History,
    rows: Vec<Deletion<'a>>,
    explained: Vec<Explained<'a>>,
    objects: Objects,
    disks: Disks,
}

struct Journal {
    daemon: Daemon,
    deletions: Deletions,
}

/// The inner error says why there is no journal. One that `--daemon` names has to answer.
fn read_journal(
    cluster: &ClusterView,
    flags: &Flags,
    connection: &Connection,
) -> Result<Result<Journal, String>, Failure> {
    let filters = flags.filters(cluster)?;
    let daemon = match flags.daemon() {
        Some(url) => Daemon::new(url)?,
        None => match PortForward::start(cluster, connection) {
            Ok(forward) => Daemon::behind(forward),
            Err(reason) => return Ok(Err(format!("{reason}{}", reason.advice()))),
        },
    };
    let has_no_collector = || daemon.flag("controllers").is_some_and(|list| list.contains("-garbage"));
    match journal::read(cluster, &daemon, &flags.since.parameter, &filters) {
        Ok(noted) if noted.objects.is_empty() && has_no_collector() => {
            Ok(Err("this instance runs no garbage collector".into()))
        }
        Err(failure) if flags.daemon().is_some() => Err(failure),
        read => {
            Ok(read.map(|deletions| Journal { daemon, deletions }).map_err(|failure| failure.to_string()))
        }
    }
}

fn write(cluster: &Cluster, flags: &Flags, found: &Found<'_>, out: &mut Report<'_>) {
    let Found { history, rows, explained, objects, disks } = found;
    let is_named = !flags.type_and_name().1.is_empty();
    let can_undo = rows.iter().any(|row| row.missing().is_some()) || disks.can_be_saved();
    if !rows.is_empty() {
        past::table(cluster, rows, history, out);
    } else if objects.all.is_empty() {
        out.lines("", &format!("Found no such deletion in the recent past ({}).", cluster.server));
    } else if !out.style.is_wide {
        out.lines("", "Found only routine deletions, such as those of pods; -o wide lists them.");
    }
    if flags.is_narrow() || out.style.is_wide {
        objects.write(cluster.searched_namespace(), out);
    }
    let worth_telling = explained.iter().filter(|it| is_named || it.cause.is_wrong_reference());
    explain::write(&Vec::from_iter(worth_telling), out);
    if !flags.because.is_empty() || is_named || out.style.is_wide {
        objects.write_causes(explained, out);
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
