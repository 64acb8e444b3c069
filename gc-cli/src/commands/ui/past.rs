//! The data of `/ui/past`: what `kubectl gc deleted` lists, in the form that the live page shows.

use std::collections::BTreeSet;
use std::ops::RangeInclusive;

use gc_api::ObjectExt;
use gc_journal::journal::{Deletions, Disk};
use gc_print::Command;
use gc_undo::{Account, Deletion, Findings, History, Record, Selection};
use serde_json::{Value, json};

use crate::cluster::Cluster;
use crate::cluster::connection::Connection;
use crate::cluster::daemon::Daemon;
use crate::output::failure::Failure;
use crate::output::json::time;
use crate::output::style::Style;
use crate::past::disks::Disks;
use crate::past::explain::{Explained, explain, first_objects};
use crate::past::{self, Sources, causes, journal, print};

/// The page shows the last hour.
const PERIOD_S: i64 = 3_600;
/// A row names this many of its objects.
const OBJECTS_MAX: usize = 200;

/// What the searches so far have found. The API server forgets a deletion within minutes.
#[derive(Default)]
pub(super) struct Earlier {
    found: Findings,
    /// The period that they cover without a gap, in seconds since the Unix epoch.
    covered_s: Option<RangeInclusive<i64>>,
}

/// Reads the history of all namespaces, because the page filters them itself.
pub(super) fn read(
    cluster: &Cluster,
    connection: &Connection,
    daemon: &Daemon,
    earlier: &mut Earlier,
    style: &Style,
) -> Result<Value, Failure> {
    // The journal comes first. Otherwise a deletion during the search would look like one that the server has forgotten.
    let journal = journal::read(cluster, daemon, &PERIOD_S.to_string(), &[]);
    let noted = journal.as_ref().ok();
    let sources = Sources::find(cluster, connection, None)?;
    let selection = Selection { since_s: Some(cluster.now_s() - PERIOD_S), ..Selection::default() };
    let mut history = past::search(cluster, &sources, selection, style);
    history.add_forgotten(std::mem::take(&mut earlier.found));
    history.add_journal(noted.map(journal::entries).unwrap_or_default());

    let account = history.account(&|record| {
        let is_recent =
            record.is_name_only || history.selection.since_s <= Some(history.period(record).latest_s);
        is_recent && !record.is_routine
    });
    let clues = noted.map(causes::of_list).unwrap_or_default();
    let firsts = first_objects(&history, &account.rows);
    let explained = explain(cluster, &history, &history.account(&|_| true), firsts, &clues);
    let members = Vec::from_iter(account.rows.iter().flat_map(|row| &row.members).copied());
    let volumes = noted.map(|noted| noted.volumes.clone()).unwrap_or_default();
    let disks = Disks::read(cluster, &history, &members, volumes, Some(""), style);
    let mut gaps = print::omissions(cluster, &history, Some(&sources), style);
    gaps.extend(journal.as_ref().err().map(|failure| format!("The journal was not read: {failure}.")));

    let known_since_s = print::known_since_s(&history, &sources);
    let adjoining = earlier.covered_s.as_ref().filter(|covered| covered.contains(&known_since_s));
    let since_s = adjoining.map_or(known_since_s, |covered| *covered.start());

    let others = noted.map(other_deletions).unwrap_or_default();
    let page =
        Page { cluster, history: &history, account: &account, explained, disks: &disks, others, style };
    let data = json!({
        "since": time(since_s),
        "gaps": gaps,
        "rows": Value::from_iter(account.rows.iter().map(|row| page.row_with_parts(row))),
        "volumes": Value::from_iter(disks.items.iter().map(|disk| page.disk(disk))),
    });
    *earlier = Earlier { covered_s: Some(since_s..=history.now_s), found: history.found };
    Ok(data)
}

/// The UIDs of the journal's deletions that are neither a cause nor caused by one.
fn other_deletions(deletions: &Deletions) -> BTreeSet<&str> {
    let causes = BTreeSet::from_iter(deletions.causes.iter().map(|cause| &cause.object.uid));
    let others = deletions.objects.iter().filter(|it| it.cause.is_empty() && !causes.contains(&it.uid));
    others.map(|object| object.uid.as_str()).collect()
}

/// What the rows are made from.
struct Page<'a> {
    cluster: &'a Cluster,
    history: &'a History,
    account: &'a Account<'a>,
    explained: Vec<Explained<'a>>,
    disks: &'a Disks,
    /// See [`other_deletions`]. The page must not count those twice.
    others: BTreeSet<&'a str>,
    style: &'a Style,
}

impl<'a> Page<'a> {
    /// Unless the row is in one namespace, it has a part for each, which is all that the filter of the page shows.
    fn row_with_parts(&self, row: &Deletion<'a>) -> Value {
        let namespaces = BTreeSet::from_iter(row.members.iter().map(|member| member.home()));
        let only = namespaces.first().copied().filter(|_| namespaces.len() == 1).unwrap_or_default();
        let mut fields = self.row(row, only);
        if only.is_empty() {
            fields["parts"] =
                self.account.parts(row).iter().map(|(namespace, part)| self.row(part, namespace)).collect();
        }
        fields
    }

    /// `namespace` is the one to which the row is confined, or empty.
    fn row(&self, row: &Deletion<'a>, namespace: &str) -> Value {
        let headline = row.headline();
        let is_member = |record: &Record| row.members.iter().any(|member| member.uid == record.uid);
        let wrong = Vec::from_iter(
            self.explained.iter().filter(|it| it.cause.is_wrong_reference() && is_member(it.record)),
        );
        let owners = Vec::from_iter(wrong.iter().filter_map(|it| it.record.object()));
        let explanation = wrong.first().map(|Explained { record, cause }| {
            match record.uid == headline.uid && row.roots.len() == 1 {
                true => cause.to_string(),
                false => format!("{}: {cause}", print::name(record)),
            }
        });
        let mut fields = self.object(headline, row);
        let period = self.history.shown_period(row.first);
        fields["time"] = time(period.latest_s).into();
        fields["notBefore"] = time(period.earliest_s).into();
        fields["release"] = json!(headline.release);
        fields["rootCount"] = row.roots.len().into();
        fields["confinedTo"] = namespace.into();
        fields["isRecreated"] = row.is_recreated().into();
        fields["isNameOnly"] = row.is_name_only().into();
        fields["explanation"] = json!(explanation);
        fields["command"] =
            json!(self.command(row, namespace).map(|command| self.style.renderer.line(&command)));
        fields["restoresOthers"] = self.exceeds(row, namespace).into();
        fields["otherCount"] = row.members.iter().filter(|it| self.others.contains(&*it.uid)).count().into();
        fields["absentOwners"] =
            owners.iter().flat_map(|object| object.owners()).map(|it| it["uid"].clone()).collect();
        fields["uids"] = row.members.iter().map(|member| &*member.uid).collect();
        fields["objects"] =
            row.members.iter().take(OBJECTS_MAX).map(|member| self.object(member, row)).collect();
        fields
    }

    /// Its `cause` is the root that has taken it along, if the row has that.
    fn object(&self, record: &Record, row: &Deletion<'a>) -> Value {
        let root = self.account.root_of(&record.uid).filter(|root| root.uid != record.uid);
        let mut fields = print::to_json(self.cluster, self.history, record);
        fields["cause"] =
            json!(root.filter(|root| row.roots.iter().any(|it| it.uid == root.uid)).map(|it| &it.uid));
        fields["claim"] =
            json!(print::claim_of(record).map(|claim| format!("{}/{}", claim.namespace, claim.name)));
        fields
    }

    /// Its `notBefore` shows whether its time is an estimate.
    fn disk(&self, disk: &Disk) -> Value {
        let mut objects = disk.item.claim.iter().chain(&disk.item.volume);
        let record = objects.find_map(|object| self.history.found.records.get(&object.uid.to_string()));
        let mut fields = json!(disk);
        fields["notBefore"] = json!(record.map(|record| time(self.history.shown_period(record).earliest_s)));
        fields
    }

    fn command(&self, row: &Deletion<'a>, namespace: &str) -> Option<Command> {
        let lost = if self.disks.can_be_saved_among(&row.members) { row.first } else { row.missing()? };
        let exceeds = self.exceeds(row, namespace);
        // Otherwise the command for one object would take back too little, or the objects of other namespaces too.
        let is_one_cascade = row.roots.len() == 1
            && !row.first.is_name_only
            && (exceeds || self.account.cascade(row.first).len() == row.members.len());
        Some(if is_one_cascade {
            print::undo_command(lost)
        } else {
            Command::plugin("undo").namespace(if exceeds { "" } else { namespace })
        })
    }

    /// Whether the row is confined to `namespace`, but has a CRD that has taken objects of other namespaces along.
    /// `undo -n` would not offer the row's objects, because they cannot come back without their CRD.
    fn exceeds(&self, row: &Deletion<'a>, namespace: &str) -> bool {
        let is_foreign = |member: &&Record| !["", namespace].contains(&member.home());
        let reaches_others = |root: &&Record| self.account.cascade(root).iter().any(is_foreign);
        !namespace.is_empty() && row.roots.iter().filter(|root| root.is_definition()).any(reaches_others)
    }
}
