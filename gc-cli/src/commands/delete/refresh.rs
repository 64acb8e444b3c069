//! Brings the saved file up to date, and decides what a failure to do so means at each point of a deletion.

use gc_client::Error;

use super::object::Object;
use crate::cluster::{Cluster, ClusterView};
use crate::output::failure::Failure;
use crate::output::report::Report;
use crate::output::text::and_more;
use crate::save::{Tracker, Unread};

/// Fails unless the file has the present version of each object that the lists for this stage have shown.
pub(super) fn before_stage(
    cluster: &ClusterView,
    tracker: &mut Tracker,
    out: &mut Report<'_>,
) -> Result<(), Failure> {
    let mut unread = refresh(cluster, tracker, out)?.into_iter();
    match unread.find(|it| Object::find(cluster, &it.uid).is_some()) {
        Some(Unread { name, error, .. }) => {
            Err(Failure::new(format!("cannot save {name} again")).because(error))
        }
        None => Ok(()),
    }
}

/// Objects go by cascade during the wait, and the user can interrupt it. The next call repeats what has failed.
pub(super) fn while_waiting(cluster: &Cluster, tracker: &mut Tracker, out: &mut Report<'_>) {
    if tracker.is_due() {
        let _ = refresh(cluster, tracker, out);
    }
}

pub(super) fn at_the_end(cluster: &Cluster, tracker: &mut Tracker, out: &mut Report<'_>) {
    let mut unread = match refresh(cluster, tracker, out) {
        Ok(unread) => unread,
        Err(failure) => return out.fail(failure.hint("the file has earlier versions of some objects")),
    };
    // The deletion can take a definition, an API or the user's own permissions along.
    unread.retain(
        |it| !matches!(&it.error, Error::Status(status) if matches!(status.code, 401 | 403 | 404 | 503)),
    );
    if let Some(Unread { name, error, .. }) = unread.first() {
        let names = and_more(name.clone(), unread.len() - 1);
        out.warn(format!("cannot check whether the file has the last version of {names}: {error}"));
    }
}

fn refresh(cluster: &Cluster, tracker: &mut Tracker, out: &mut Report<'_>) -> Result<Vec<Unread>, Failure> {
    let refreshed = tracker.refresh(cluster)?;
    if let Some(path) = tracker.first_path().filter(|_| !refreshed.edited.is_empty()) {
        out.tell(&format!(
            "Saved again after a change: {}. The earlier content is in {}.",
            out.style.list(&refreshed.edited),
            path.display()
        ));
        let _ = out.print(cluster);
    }
    Ok(refreshed.unread)
}
