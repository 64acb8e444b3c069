//! The events of a watch.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use crate::Error;

/// An event of the reflector that lists and watches one resource.
///
/// `O` is the metadata of the objects that the event is about: a [`MetaRef`](crate::MetaRef) on the reflector's thread,
/// or a [`MetaBatch`](crate::MetaBatch) when the event is sent to another thread.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum WatchEvent<O> {
    /// A list begins. An object that is not listed before [`ListDone`](WatchEvent::ListDone) no longer existed when the
    /// list was made. If a list fails, another `ListStarted` follows, and the objects from the failed list no longer
    /// count as listed.
    ListStarted,
    /// Objects of the list. The same object can be listed twice if a page had to be read again.
    Listed(O),
    /// The list is complete as of this resourceVersion, which is never empty. If it is lower than an earlier one, the
    /// server was restored from a backup, and earlier deletions may be undone.
    ListDone(String),
    /// The resource cannot be listed as a whole, so the list is complete only for these namespaces. No watch
    /// follows.
    NamespacesListed(BTreeSet<String>),
    /// Objects were created or changed.
    Applied(O),
    /// Objects were deleted. The metadata is the last stored state, so it still contains the finalizer whose removal
    /// completed the deletion. The resourceVersion is that of the deletion.
    Deleted(O),
    /// All changes up to this resourceVersion have been delivered. The value is never empty.
    Bookmark(String),
    /// The server's resourceVersion has decreased to this value: the server was restored from a backup, and earlier
    /// deletions may be undone. Do not rely on the next `ListDone` to show the decrease, because the
    /// resourceVersion may have caught up by then.
    VersionDecreased(String),
    /// The watch has ended normally, after all of its events. No changes arrive until the next
    /// [`Watching`](WatchEvent::Watching).
    Ended,
    /// The watch failed, timed out, ended early or late, or had no event. Before it watches again, the reflector checks
    /// whether the server's resourceVersion has decreased.
    Probing,
    /// The watch is open. It first replays the changes since the list or since the previous watch.
    Watching,
    /// The check that `Probing` announced is complete: the server's resourceVersion has not decreased. The watch
    /// resumes without a relist, unless several watches in a row have failed to open or have ended early.
    Resumed,
    /// A list or a watch has failed and will be tried again. A failure does not show whether any object exists. If the
    /// resource is no longer served, the error is a 404.
    Failed(Error),
    /// The reflector's thread has panicked. The code that started the thread sends this event, and no event follows.
    Died,
}

impl<O> WatchEvent<O> {
    /// The objects that the event is about, if any.
    pub fn objects(&self) -> Option<&O> {
        match self {
            Self::Listed(objects) | Self::Applied(objects) | Self::Deleted(objects) => Some(objects),
            _ => None,
        }
    }

    /// Converts the objects of the event to another type.
    pub fn map<P>(self, convert: impl FnOnce(O) -> P) -> WatchEvent<P> {
        match self {
            WatchEvent::ListStarted => WatchEvent::ListStarted,
            WatchEvent::Listed(objects) => WatchEvent::Listed(convert(objects)),
            WatchEvent::ListDone(version) => WatchEvent::ListDone(version),
            WatchEvent::NamespacesListed(namespaces) => WatchEvent::NamespacesListed(namespaces),
            WatchEvent::Applied(objects) => WatchEvent::Applied(convert(objects)),
            WatchEvent::Deleted(objects) => WatchEvent::Deleted(convert(objects)),
            WatchEvent::Bookmark(version) => WatchEvent::Bookmark(version),
            WatchEvent::VersionDecreased(version) => WatchEvent::VersionDecreased(version),
            WatchEvent::Ended => WatchEvent::Ended,
            WatchEvent::Probing => WatchEvent::Probing,
            WatchEvent::Watching => WatchEvent::Watching,
            WatchEvent::Resumed => WatchEvent::Resumed,
            WatchEvent::Failed(error) => WatchEvent::Failed(error),
            WatchEvent::Died => WatchEvent::Died,
        }
    }
}
