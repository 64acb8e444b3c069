//! Decides how a user's snapshot gets its copy back.
//!
//! A content that names a disk belongs to its first snapshot for good, so the snapshot returns with a new content for the
//! same copy. A content that names the copy itself is only bound again, and the user's manifests still apply.

use gc_api::ObjectExt;
use serde_json::Value;

use crate::Snapshot;
use crate::copy::{Content, Copies, StoredCopy};

/// A name has at most 253 characters, and a part of the UID and a number are appended.
const NAME_CHARS_MAX: usize = 200;

/// A snapshot that the user wants to have.
#[derive(Clone, Copy, Debug)]
pub struct WantedSnapshot<'a> {
    /// Its namespace.
    pub namespace: &'a str,
    /// Its name.
    pub name: &'a str,
    /// Empty for a manifest.
    pub uid: &'a str,
    /// The name of the content to which it was bound, or that its manifest names.
    pub content: &'a str,
    /// That content, if the user's files have it.
    pub saved_content: Option<&'a Value>,
    /// Whether its saved status names a VolumeGroupSnapshot.
    pub is_in_group: bool,
    /// The snapshot that has its name now, unless that is about to go.
    pub present: Option<&'a Value>,
}

/// What a rescue does for a [`WantedSnapshot`].
#[derive(Clone, Copy, Debug)]
pub enum CopyFate<'a> {
    /// The snapshot stays as it is, in the cluster or in its manifest.
    Keep,
    /// The snapshot gets a content that names the copy of `origin`.
    Import {
        /// The live or saved content that has named the copy.
        origin: Content<'a>,
        /// The name of the content to bind. `None` if a new one is needed.
        reused: Option<&'a str>,
    },
    /// The snapshot does not return now, although its copy may exist.
    Blocked(Blocker<'a>),
    /// No content is left of it.
    Lost {
        /// The ID that its copy had, if the files show that.
        handle: Option<&'a str>,
    },
}

/// Why a snapshot does not return.
#[derive(Clone, Copy, Debug)]
pub enum Blocker<'a> {
    /// Its copy goes with a VolumeGroupSnapshot, so no content of the snapshot can keep it.
    InGroup,
    /// This content is about to destroy the copy.
    NotRetained(Content<'a>),
    /// Another snapshot has its name.
    NameTaken,
    /// Its content names no copy yet.
    NoHandle,
}

impl<'a> WantedSnapshot<'a> {
    /// The snapshot of a content, if it `stays` as far as the caller knows.
    pub fn of_content(content: &Content<'a>, stays: bool) -> WantedSnapshot<'a> {
        WantedSnapshot {
            namespace: content.namespace,
            name: content.snapshot_name,
            uid: content.snapshot_uid,
            content: content.name(),
            saved_content: None,
            is_in_group: false,
            present: content.snapshot.filter(|snapshot| stays && !snapshot.is_terminating()),
        }
    }

    /// How the names of its new contents begin. That is the same in each run for one deletion.
    pub fn import_prefix(&self) -> String {
        let id = self.uid.get(..8).unwrap_or(self.namespace);
        let name: String = self.name.chars().take(NAME_CHARS_MAX).collect();
        format!("{}-{id}-", name.trim_end_matches('.'))
    }
}

impl<'a> Copies<'a> {
    /// Decides for one snapshot, from the live contents.
    pub fn fate(&self, wanted: &WantedSnapshot<'a>) -> CopyFate<'a> {
        let is_manifest = wanted.uid.is_empty();
        if !is_manifest && wanted.present.is_some_and(|present| present.uid() == wanted.uid) {
            return CopyFate::Keep;
        }
        let prefix = wanted.import_prefix();
        let is_own_name = |name: &str| name == wanted.content || name.starts_with(&prefix);
        // A manifest can name the content of another snapshot.
        let own = Vec::from_iter(self.contents().filter(|content| {
            content.namespace == wanted.namespace
                && content.snapshot_name == wanted.name
                && is_own_name(content.name())
        }));

        let present_source =
            wanted.present.map(|present| Snapshot::new(present).source_content().unwrap_or_default());
        // The content of a manifest may be new, or may belong to a snapshot that stays.
        if is_manifest && wanted.present.is_none() && !own.iter().any(Content::is_abandoned) {
            return CopyFate::Keep;
        }
        let saved = wanted.saved_content.map(Content::new);
        let has_group = |content: &Content<'_>| {
            self.copy_of(content.name()).map_or(content.view().group(), StoredCopy::group).is_some()
        };
        if wanted.is_in_group || own.iter().chain(&saved).any(has_group) {
            return CopyFate::Blocked(Blocker::InGroup);
        }
        if present_source.is_some_and(|source| !is_own_name(source)) {
            return CopyFate::Blocked(Blocker::NameTaken);
        }
        if let Some(doomed) = own.iter().find(|content| wanted.present.is_none() && is_doomed(content)) {
            return CopyFate::Blocked(Blocker::NotRetained(*doomed));
        }

        let retained = saved.filter(|content| content.view().is_retained());
        let Some(origin) = own.iter().copied().chain(retained).find(|content| content.handle().is_some())
        else {
            return if own.is_empty() {
                CopyFate::Lost { handle: saved.and_then(|content| content.view().copy()) }
            } else {
                CopyFate::Blocked(Blocker::NoHandle)
            };
        };
        let reusable = own.iter().find(|it| it.view().source_copy().is_some() && !it.object.is_terminating());
        CopyFate::Import { origin, reused: present_source.or(reusable.map(Content::name)) }
    }
}

/// If a manifest has taken the Retain of a rescue back, the rescue sets it again without a question.
fn is_doomed(content: &Content<'_>) -> bool {
    let is_retained_again = content.view().goes_with_snapshot() && content.earlier_policy().is_some();
    content.view().deletes_copy() && !is_retained_again
}
