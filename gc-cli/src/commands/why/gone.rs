//! `kubectl gc why` for an object that is gone: what the API server, the trash and the journal remember of it.

use gc_api::{ObjectExt, ObjectId};
use gc_deployers::sync::deployers_of;
use gc_journal::journal::{self, Volumes};
use gc_print::{Block, Cell, Command};
use gc_undo::cause::{Cause, Clues, Trigger};
use gc_undo::{Deletion, History, Record};
use gc_why::Diagnosis;
use serde_json::{Value, json};

use super::past::Remembered;
use crate::cluster::Cluster;
use crate::output::report::Report;
use crate::output::style::Style;
use crate::past::disks::Disks;
use crate::past::{self, audit, causes, print};

/// From this number of deletions of one name on, a program is likely to delete the next object too.
const REPEATED_MIN: usize = 3;

/// The deletion of one object, as far as the sources know it.
pub(super) struct Gone<'a> {
    id: ObjectId,
    past: Option<Past<'a>>,
    entry: Option<&'a journal::Record>,
    cause: Cause,
}

/// An object that the history has, and that can be taken back.
struct Past<'a> {
    history: &'a History,
    record: &'a Record,
    /// The first object of its deletion.
    root: &'a Record,
    /// The root, and what went with it.
    members: Vec<&'a Record>,
}

impl<'a> Past<'a> {
    /// `None` if the journal's `entry` is about a later object of this name.
    fn new(
        Remembered { history, record }: Remembered<'a>,
        entry: Option<&journal::Record>,
    ) -> Option<Past<'a>> {
        let other_time = entry.filter(|it| it.uid != record.uid).and_then(|it| it.time.parse().ok());
        if Some(history.period(record).latest_s) < other_time.map(jiff::Timestamp::as_second) {
            return None;
        }
        let is_stale = history.has_stale_owners(record);
        let account = history.account(&|other| !is_stale || other.uid == record.uid);
        let root = account.root_of(&record.uid).unwrap_or(record);
        Some(Past { history, record, root, members: account.cascade(root).to_vec() })
    }

    fn row(&self) -> Deletion<'a> {
        let members = self.members.clone();
        Deletion { first: self.root, roots: vec![self.root], members, period: self.history.period(self.root) }
    }

    fn disks(&self, cluster: &Cluster, style: &Style) -> Disks {
        Disks::read(cluster, self.history, &self.members, Volumes::default(), None, style)
    }

    fn undo_command(&self, disks: &Disks) -> Option<Command> {
        let first = self.first_restorable();
        let is_lost = first.is_missing() || disks.may_wait_for_undo();
        (is_lost && !first.is_routine).then(|| print::undo_command(first))
    }

    fn first_restorable(&self) -> &'a Record {
        if self.root.is_name_only { self.record } else { self.root }
    }

    /// Says so if objects of this name are deleted again and again. Returns whether they are.
    fn write_repetitions(&self, out: &mut Report<'_>) -> bool {
        let records = self.history.found.records.values();
        let namesakes =
            Vec::from_iter(records.filter(|it| it.id == self.record.id && it.deleted_by.is_some()));
        let Some(first) = namesakes.iter().min_by_key(|it| it.deleted_by) else { return false };
        if namesakes.len() < REPEATED_MIN || self.root.uid != self.record.uid || self.record.is_routine {
            return false;
        }
        let text = format!(
            "This name was deleted at least {} times, first {}, and created again in between. If a program deletes \
             it, that deletes a restored object too. To list the deletions, and find who has made them:",
            namesakes.len(),
            print::ago(self.history.shown_period(first), self.history.now_s)
        );
        out.advise(&text, Command::plugin("deleted").object(&self.record.id));
        true
    }
}

impl<'a> Gone<'a> {
    /// `None` if neither the history nor the journal knows a deletion.
    pub(super) fn new(
        cluster: &Cluster,
        remembered: Option<Remembered<'a>>,
        entry: Option<&'a journal::Record>,
        diagnosis: Option<&Diagnosis>,
    ) -> Option<Gone<'a>> {
        let past = remembered.and_then(|remembered| Past::new(remembered, entry));
        let entry = entry.filter(|entry| past.as_ref().is_none_or(|past| past.record.uid == entry.uid));
        let (id, mut clues) = match &past {
            Some(Past { history, record, root, .. }) => {
                (record.object_id(), Clues::of(history, record, root))
            }
            None => (id_of(cluster, entry?), Clues::default()),
        };
        if let Some(entry) = entry {
            clues.add_journal(causes::of_entry(cluster, entry));
        }
        causes::read_owners(cluster, std::slice::from_mut(&mut clues));
        if diagnosis.is_some_and(Diagnosis::has_owner_elsewhere) {
            clues.add_invalid_namespace();
        }
        Some(Gone { id, past, entry, cause: clues.cause() })
    }

    /// Whether a source has the whole object.
    pub(super) fn can_be_undone(&self) -> bool {
        self.past.is_some()
    }

    pub(super) fn to_json(&self, cluster: &Cluster) -> Value {
        let mut deletion = self.entry.map_or(json!({}), |entry| json!(entry));
        if let Some(Past { history, record, root, .. }) = &self.past {
            print::add_fields(&mut deletion, &print::to_json(cluster, history, record));
            if deletion["causes"][0].is_null() {
                let leader = Some(root).filter(|root| root.uid != record.uid);
                deletion["causes"] = leader.iter().map(|it| print::to_json(cluster, history, it)).collect();
            }
        }
        if let Some(clue) = self.clue() {
            deletion["clue"] = clue.into();
        }
        deletion["explanation"] = self.cause.to_string().into();
        deletion
    }

    /// Says when and why the object was deleted, what went with it, and how to take that back.
    pub(super) fn write(&self, cluster: &Cluster, out: &mut Report<'_>) {
        out.separate();
        let past = self.past.as_ref().filter(|past| !past.first_restorable().is_routine);
        let query = self.audit_query(cluster);
        let who = if query.is_some() { " The API server's audit log says who." } else { "" };
        out.lines("", &format!("{} was deleted {}. {}{who}", self.id.shown(""), self.when(), self.cause));
        // While the object can be brought back, that comes first.
        if let Some(query) = query.filter(|_| past.is_none() || out.style.is_wide) {
            out.push(Block::Table("  ", vec![vec![query]]));
        }
        if let Some(clue) = self.clue() {
            out.lines("", &clue);
        }
        let Some(past) = past else { return };
        let row = past.row();
        if 1 < row.members.len() {
            past::table(cluster, &[row], past.history, out);
        }
        let disks = past.disks(cluster, out.style);
        disks.write(out);
        if past.write_repetitions(out) && !disks.may_wait_for_undo() {
            return;
        }
        // The object itself is missing, even if a sync has made the first of its deletion again.
        // A pod that has a controller is never restored.
        let is_restored =
            !past.record.is_core("Pod") || past.record.object().is_none_or(|pod| pod.controller().is_none());
        let own_command = is_restored.then(|| print::undo_command(past.record));
        let Some(command) = past.undo_command(&disks).or(own_command) else { return };
        let deadline = if past.first_restorable().trashed_s.is_some() {
            "it expires"
        } else {
            "the API server forgets it"
        };
        let purpose = if self.declared_lifetime().is_some() {
            "Only if it was meant to stay, take that back"
        } else {
            "To take that back,"
        };
        out.advise(&format!("{purpose} before {deadline}:"), command);
    }

    /// The same, in short, for the predecessor of an object that exists. Returns whether it offers `undo`.
    pub(super) fn write_as_earlier(&self, cluster: &Cluster, out: &mut Report<'_>) -> bool {
        out.blank();
        out.lines("", &format!("An earlier object of this name was deleted {}. {}", self.when(), self.cause));
        let Some(past) = &self.past else { return false };
        let disks = past.disks(cluster, out.style);
        disks.write(out);
        if past.write_repetitions(out) && !disks.may_wait_for_undo() {
            return false;
        }
        let Some(command) = past.undo_command(&disks) else { return false };
        out.advise("To take that back:", command);
        true
    }

    /// What the last state shows of a program that can have deleted the object. Anybody else can have done it too.
    fn clue(&self) -> Option<String> {
        let root = self.requested_root()?;
        let subject = if root.uid == self.id.uid { "it".into() } else { print::name(root) };
        let clue = self.declared_lifetime().or_else(|| describe_manager(&root.object()?))?;
        Some(format!("A clue, not a proof: {subject} {clue}."))
    }

    /// The first object of the deletion, if a user or a controller has deleted that.
    fn requested_root(&self) -> Option<&'a Record> {
        let past = self.past.as_ref()?;
        matches!(self.cause.trigger, Trigger::Request).then_some(past.root)
    }

    /// The end of a sentence that quotes when that object was meant to be deleted.
    fn declared_lifetime(&self) -> Option<String> {
        let object = self.requested_root()?.object()?;
        let (key, value) = object.annotations().find(|(key, _)| key.ends_with("/hook-delete-policy"))?;
        Some(format!("was a hook, and declared when it is to be deleted: {key}={}", value.as_str()?))
    }

    fn when(&self) -> String {
        match (self.entry, &self.past) {
            (Some(entry), _) => format!("at {}", entry.time),
            (None, Some(past)) => print::ago(past.history.period(past.record), past.history.now_s),
            (None, None) => String::new(),
        }
    }

    /// Finds who has begun the deletion. `None` if the cause says that already.
    fn audit_query(&self, cluster: &Cluster) -> Option<Cell> {
        let first = self.cause.leader.as_ref().map_or(&self.id, |leader| &leader.id);
        let resource = cluster.kinds.resolve(&first.api_version, &first.kind)?;
        let is_open = matches!(self.cause.trigger, Trigger::Request | Trigger::Unknown(_));
        is_open.then(|| audit::query(&resource.to_string(), &first.namespace, &first.name))
    }
}

fn id_of(cluster: &Cluster, entry: &journal::Record) -> ObjectId {
    // kubectl accepts the plural in place of a kind that is no longer served.
    let (plural, group) = entry.resource.split_once('.').unwrap_or((&entry.resource, ""));
    let served = cluster.resource_named(&entry.resource).map(|it| (it.api_version(), it.kind.clone()));
    let (api_version, kind) = served.unwrap_or_else(|| (format!("{group}/"), plural.to_owned()));
    ObjectId::new(&api_version, &kind, &entry.namespace, &entry.name, &entry.uid)
}

/// The end of a sentence about an object.
fn describe_manager(object: &Value) -> Option<String> {
    if let Some(sync) = deployers_of(object).first() {
        return Some(format!("was deployed by the {} {}", sync.kind, sync.name));
    }
    if let Some(release) = object.annotation("meta.helm.sh/release-name") {
        return Some(format!("belonged to the Helm release {release}"));
    }
    if let Some(controller) = object.controller() {
        return Some(format!("was controlled by the {} {}", controller.kind(), controller["name"].as_str()?));
    }
    let (key, value) = object.labels().find(|(key, _)| key.ends_with("managed-by"))?;
    Some(format!("had the label {key}={}", value.as_str()?))
}
