//! The plan and the result of a restore. Here the findings become remarks.

use gc_api::ObjectExt;
use serde_json::Value;

use super::Restore;
use crate::decide::findings::Finding;
use crate::decide::review::review;
use crate::decide::{Action, Decision};
use crate::disks::findings::Loss;
use crate::key::Key;
use crate::live::cluster::Seen;
use crate::live::view::View;
use crate::saved::body;
use crate::saved::claims::volume_of;
use crate::wording::reason::Reason;
use crate::wording::remark::Remark;

/// The reason of a warning, and that of a note which it makes untrue.
const CONTRADICTIONS: [(Reason, Reason); 3] = [
    (Reason::VolumeWiped, Reason::VolumeRebound),
    (Reason::StatusOverwritten, Reason::StatusRestored),
    (Reason::StatusRefused, Reason::StatusRestored),
];

/// One object of a plan or of a result.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Entry {
    /// The object.
    pub key: Key,
    /// As in the file.
    pub api_version: String,
    /// The UID of the object that has this name in the cluster, or empty.
    pub uid: String,
    /// What happens to it.
    pub action: Action,
    /// The reason for the action, and how the result differs from the saved object.
    pub remarks: Vec<Remark>,
}

impl Restore {
    pub(super) fn entry(&self, index: usize, action: Action, mut remarks: Vec<Remark>) -> Option<Entry> {
        for (warning, outdated) in CONTRADICTIONS {
            if remarks.iter().any(|remark| remark.kind == warning) {
                remarks.retain(|remark| remark.kind != outdated);
            }
        }
        let item = &self.archive.items[index];
        let uid = self.live.object(&item.key).map(Value::uid).unwrap_or_default().to_owned();
        let entry =
            Entry { key: item.key.clone(), api_version: item.api_version().into(), uid, action, remarks };
        (!item.is_implied || action != Action::Keep).then_some(entry)
    }

    fn word(&self, findings: impl IntoIterator<Item = Finding>) -> Vec<Remark> {
        findings.into_iter().map(|finding| finding.remark(&self.options)).collect()
    }

    /// What the restore would do with each object.
    pub fn plan(&self) -> Vec<Entry> {
        let view = self.view();
        let mut entries = Vec::new();
        for (index, decision) in self.decisions(&view).into_iter().enumerate() {
            let review = review(&view, &self.archive.items[index], &decision, &self.histories[index]);
            let remarks = self.word(decision.wait.into_iter().chain(decision.findings).chain(review));
            entries.extend(self.entry(index, decision.action, remarks));
        }
        entries
    }

    /// Describes all planned changes, with the contents of the objects, for a digest.
    pub fn fingerprint(&self) -> String {
        let mut lines = Vec::new();
        for entry in self.plan().into_iter().filter(|it| matches!(it.action, Action::Create | Action::Update))
        {
            let Some(item) = self.archive.find(&entry.key).map(|index| &self.archive.items[index]) else {
                continue;
            };
            let remarks: Vec<&str> = entry.remarks.iter().map(|it| it.message.as_str()).collect();
            let body = body::fresh(&item.key, &item.object);
            let owners = &item.owners;
            lines.push(format!("{:?} {body} {owners:?} {remarks:?}", entry.action));
        }
        lines.join("\n")
    }

    /// What has become of each object.
    pub(super) fn result(&self, view: &View<'_>, decisions: Vec<Decision<'_>>) -> Vec<Entry> {
        let mut entries = Vec::new();
        for (index, decision) in decisions.into_iter().enumerate() {
            let item = &self.archive.items[index];
            let history = &self.histories[index];
            let review = review(view, item, &decision, history);
            let (action, mut remarks) = self.outcome(index, decision);
            // No command saves a volume that has gone since its claim was created.
            let gone = volume_of(item).filter(|it| matches!(self.live.get(it), Seen::Absent));
            let advice = remarks.iter_mut().find(|it| it.kind == Reason::VolumeLost && it.command.is_some());
            if let Some((volume, advice)) = gone.zip(advice) {
                *advice = Finding::from(Loss::VolumeGone(volume)).remark(&self.options);
            }
            if action != Action::Fail {
                remarks.extend(self.word(review.into_iter().chain(history.managers_refusal.clone())));
            }
            entries.extend(self.entry(index, action, remarks));
        }
        entries
    }

    /// Combines the last decision about an item with the writes that this run has made for it.
    fn outcome(&self, index: usize, decision: Decision<'_>) -> (Action, Vec<Remark>) {
        let history = &self.histories[index];
        let waits_for_binding = decision.waits_for_binding();
        let is_about_policy = decision.findings.iter().any(Finding::is_about_policy);
        let wait = decision.wait.map(|wait| wait.remark(&self.options));
        let latest = self.word(decision.findings);
        // The last word on a policy replaces the earlier ones.
        let mut earlier = self.word(history.findings.iter().filter(|it| !it.is_about_policy()).cloned());
        match (decision.action, history.done) {
            (_, done) if waits_for_binding => {
                earlier.extend(wait.map(Remark::in_vain));
                (done.unwrap_or(Action::Keep), earlier)
            }
            (Action::Create | Action::Update, _) => {
                let needed = decision.needs.first().map(|needed| Finding::from(self.needs(index, *needed)));
                let cause = wait.map(Remark::timed_out).or(needed.map(|it| it.remark(&self.options)));
                (Action::Fail, Vec::from_iter(cause))
            }
            (Action::Keep, Some(done)) if is_about_policy => {
                earlier.extend(latest);
                (done, earlier)
            }
            // Somebody has bound the claim to another volume during the restore.
            (Action::Keep, Some(done)) if latest.iter().any(|it| it.is_warning) => (done, latest),
            (Action::Keep | Action::Skip, Some(done)) => (done, self.word(history.findings.clone())),
            (action, _) => (action, latest),
        }
    }
}
