//! Turns the reports of attempts into log lines and Events. Retries are rate-limited, and so are these Events.

use gc_graph::{Node, Uid};
use gc_queue::Queue;
use gc_telemetry::failures::FAILURES_MIN;
use gc_workers::Report;
use log::{trace, warn};

use super::shared::Shared;
use crate::advice::{KEEPS_COMING_BACK, with_account_advice};

pub(super) fn report(shared: &Shared, report: Report<'_>) {
    let recorder = &shared.context.recorder;
    let coordinate = |uid| shared.state().graph().get(uid).map(Node::coordinate);
    match report {
        Report::Unanswered(resource) => warn!(
            "requests for {resource} are not answered in time; gc-daemon postpones the objects that depend on them, \
             and continues with all others"
        ),
        Report::DeleteRefused(uid, error) => {
            let is_retry = 0 < shared.to_delete.num_requeues(uid);
            if is_retry && let Some(object) = coordinate(uid) {
                recorder.delete_refused(object, &with_account_advice(error));
            }
        }
        Report::DeleteConflicts(uid, advice) => {
            if is_on_status_page(&shared.to_delete, uid)
                && let Some(object) = coordinate(uid)
            {
                recorder.delete_conflicts(object, advice);
            }
        }
        Report::GarbageReturns(uid) => {
            if let Some(object) = coordinate(uid) {
                warn!("{object}: {KEEPS_COMING_BACK}");
                recorder.garbage_returns(object, KEEPS_COMING_BACK);
            }
        }
        Report::OrphaningFails(uid, reason) => {
            if is_on_status_page(&shared.to_orphan, uid)
                && let Some(owner) = coordinate(uid)
            {
                recorder.orphaning_fails(owner, &with_account_advice(reason));
            }
        }
        Report::Released(dependent, outcome) => trace!("the release of {dependent}: {outcome}"),
    }
}

/// Whether `/status` shows the object once its current attempt has failed.
fn is_on_status_page(queue: &Queue<Uid>, object: &Uid) -> bool {
    FAILURES_MIN <= queue.num_requeues(object) + 1
}
