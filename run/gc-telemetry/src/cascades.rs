//! Messages about cascading deletions that are held because of `--cascade-limit`.

use std::collections::VecDeque;
use std::sync::Mutex;

use gc_api::list_names;
use gc_core::cascades::{
    CASCADE_LIMIT_MAX, CascadeCause, Cascades, DataAtStake, HeldCascade, HeldWithData, HoldOrder,
};
use gc_graph::Coordinate;
use gc_threads::lock;

use crate::problems::{Hold, HoldFilter, Problem, Problems, current_time};

/// The annotation of the leader election Lease in which a user can confirm held cascades without `kubectl gc`.
pub const RELEASE_ANNOTATION: &str = HeldCascade::RELEASE_ANNOTATION;

/// The maximum number of resources that a message lists. Those with the most objects come first.
const NAMED_RESOURCES_MAX: usize = 10;

/// A message names no further data after this many bytes, so that its commands fit into an event.
const DATA_BYTES_MAX: usize = 400;

/// The newest cascades that a dry run would have held, each with its time. They are listed even after another
/// collector has deleted their objects.
#[derive(Debug, Default)]
pub struct WouldHold(Mutex<VecDeque<(String, HeldWithData)>>);

impl WouldHold {
    /// Adds a cascade. Returns false if it is known already.
    pub fn record(&self, cascade: HeldCascade) -> bool {
        self.record_hold(cascade.into())
    }

    /// Like [`WouldHold::record`], with the data at stake.
    pub fn record_hold(&self, hold: HeldWithData) -> bool {
        let mut cascades = lock(&self.0);
        let is_new = cascades.iter().all(|(_, known)| known.cascade.key != hold.cascade.key);
        if is_new {
            cascades.push_front((current_time(), hold));
        }
        if Cascades::LISTED_MAX < cascades.len() {
            let holds = cascades.iter().map(|(_, hold)| &hold.cascade);
            let order: HoldOrder<'_> = holds.clone().collect();
            let oldest_of_backlog =
                holds.enumerate().max_by_key(|(_, hold)| order.similar(hold)).map_or(0, |(index, _)| index);
            drop(order);
            cascades.remove(oldest_of_backlog);
        }
        is_new
    }

    /// The section of `/status` in a dry run.
    pub(crate) fn problems(&self, filter: &HoldFilter<'_>) -> Problems {
        let all = lock(&self.0);
        let holds: Vec<_> = all.iter().map(|(_, hold)| (&hold.cascade, !hold.data.is_empty())).collect();
        let sorted = HoldOrder::positions(&holds).into_iter().filter_map(|position| all.get(position));
        let cascades: Vec<_> = sorted.filter(|(_, hold)| hold.cascade.concerns(filter.namespace)).collect();
        let problem = |(since, hold): &(String, HeldWithData)| Problem {
            since: since.clone(),
            hold: Some(Box::new(Hold { would_have_held: true, ..Hold::without_commands(hold) })),
            ..Problem::of(&name(&hold.cascade), describe_hold_in_dry_run(hold))
        };
        filter.cut(all.len(), cascades.into_iter().map(problem))
    }
}

/// The section of `/status` that lists the held cascades.
pub(crate) fn problems(cascades: &Cascades, lease: Option<&Coordinate>, filter: &HoldFilter<'_>) -> Problems {
    let mut held = cascades.in_order();
    held.retain(|cascade| cascade.concerns(filter.namespace));
    let problem = |cascade: &&HeldCascade| {
        let hold = cascades.with_data((*cascade).clone());
        Problem {
            command: release_command(cascade, lease).unwrap_or_default(),
            hold: Some(Box::new(Hold {
                keep_command: keep_command(cascade).unwrap_or_default(),
                confirm_command: confirm_command(cascade, lease).unwrap_or_default(),
                lease: lease.cloned(),
                ..Hold::without_commands(&hold)
            })),
            ..Problem::of(&name(cascade), describe_hold(&hold, lease))
        }
    };
    filter.cut(cascades.held_len(), held.iter().map(problem))
}

/// Names the cause of a held cascade, for messages. The cause is one deleted owner, several owners of one kind that
/// were deleted together, or objects that were restored without their owners.
pub fn name(cascade: &HeldCascade) -> String {
    match (&cascade.cause, cascade.namespace.as_str()) {
        (CascadeCause::Owner(owner), _) => owner.to_string(),
        (CascadeCause::Kind(kind), _) => format!("owners of the kind {kind}"),
        (CascadeCause::Restored, "") => "restored cluster-scoped objects".into(),
        (CascadeCause::Restored, namespace) => format!("restored objects in {namespace}"),
    }
}

/// The command that saves the objects of a held cascade. `None` if it would contain characters that are unsafe in a
/// shell.
pub(crate) fn keep_command(cascade: &HeldCascade) -> Option<String> {
    cascade.release().map(|_| format!("kubectl gc held keep {}", cascade.key))
}

/// The command that lets a held cascade be deleted. `None` if there is no Lease, or if the command would contain
/// characters that are unsafe in a shell.
pub fn confirm_command(cascade: &HeldCascade, lease: Option<&Coordinate>) -> Option<String> {
    lease.and(cascade.release()).map(|_| format!("kubectl gc held confirm {}", cascade.key))
}

/// Like [`confirm_command`], for users who do not have the plugin.
pub(crate) fn release_command(cascade: &HeldCascade, lease: Option<&Coordinate>) -> Option<String> {
    let (release, Coordinate { namespace, name, .. }) = (cascade.release()?, lease?);
    Some(format!("kubectl -n {namespace} annotate lease {name} --overwrite {RELEASE_ANNOTATION}={release}"))
}

/// Returns a message that describes a held cascade, and how to keep its objects or confirm their deletion. `lease` is
/// the Lease of the leader election, if there is one.
pub fn describe(cascade: &HeldCascade, lease: Option<&Coordinate>) -> String {
    describe_hold(&cascade.clone().into(), lease)
}

/// Like [`describe`], with the data at stake.
pub fn describe_hold(
    HeldWithData { cascade, data, .. }: &HeldWithData,
    lease: Option<&Coordinate>,
) -> String {
    let keep = match keep_command(cascade) {
        Some(command) => format!("to keep them, run: {command}"),
        None => "to keep them, remove their owner references".to_owned(),
    };
    let confirm = match confirm_command(cascade, lease).zip(release_command(cascade, lease)) {
        Some((command, without_plugin)) => format!("run: {command}, or: {without_plugin}"),
        None if CASCADE_LIMIT_MAX < cascade.size.objects => {
            format!("restart gc-daemon without --cascade-limit, which cannot be above {CASCADE_LIMIT_MAX}")
        }
        None if !data.is_empty() => "restart gc-daemon without data in --cascade-limit".to_owned(),
        None => "restart gc-daemon with a higher --cascade-limit".to_owned(),
    };
    let with_it = if let CascadeCause::Owner(_) = cascade.cause { " with it" } else { "" };
    let (objects, reason) = (objects(cascade), reason(cascade, data));
    format!("{objects} are not deleted{with_it}, because {reason}; {keep}; to delete them, {confirm}")
}

/// Like [`describe`], for a dry run, which cannot stop another collector. It also names the data at stake.
pub fn describe_hold_in_dry_run(HeldWithData { cascade, data, .. }: &HeldWithData) -> String {
    format!(
        "would have held {}, because {}; a dry run holds nothing, so the cluster's garbage collector deletes them; \
         to see what was deleted, run: kubectl gc deleted",
        objects(cascade),
        reason(cascade, data)
    )
}

fn objects(cascade: &HeldCascade) -> String {
    let count = match cascade.size.objects {
        count @ ..=CASCADE_LIMIT_MAX => count.to_string(),
        _ => format!("more than {CASCADE_LIMIT_MAX}"),
    };
    let dependents = if cascade.cause == CascadeCause::Restored { "" } else { "dependents of " };
    format!("{count} {dependents}{}", name(cascade))
}

fn reason(cascade: &HeldCascade, data: &[DataAtStake]) -> String {
    let resources = cascade.size.resources();
    let names = resources.iter().map(|(resource, count)| format!("{count} {resource}"));
    let names = list_names(names, resources.len(), NAMED_RESOURCES_MAX);
    let verb = if cascade.is_inherited { "of a previous leader has held them" } else { "allows fewer" };
    let cause = match cascade.cause {
        CascadeCause::Owner(_) => "",
        CascadeCause::Kind(_) => {
            "; these owners were deleted with their definition, or were all missing in a new list"
        }
        CascadeCause::Restored => "; they name owners that were gone before them",
    };
    if data.is_empty() {
        format!("--cascade-limit {verb}{}{names}{cause}", if names.is_empty() { "" } else { ": " })
    } else {
        let whose = if cascade.is_inherited { " of a previous leader" } else { "" };
        format!("--cascade-limit{whose} protects data: {}{cause}", list_data(data))
    }
}

fn list_data(data: &[DataAtStake]) -> String {
    let (mut named, mut others) = (Vec::<String>::new(), 0);
    for entry in data {
        let text = entry.to_string();
        if named.is_empty() || (others == 0 && named.concat().len() + text.len() <= DATA_BYTES_MAX) {
            named.push(text);
        } else {
            others += entry.count;
        }
    }
    named.extend((0 < others).then(|| format!("{others} other objects can destroy data too")));
    named.join("; ")
}

#[cfg(test)]
mod tests {
    use expect_test::expect;
    use gc_core::cascades::CascadeSize;
    use gc_graph::Uid;

    use super::*;

    #[test]
    fn r5_message_contains_both_commands() {
        let owner = |uid: &str| Coordinate {
            kind: "Deployment".into(),
            api_version: "apps/v1".into(),
            namespace: "shop".into(),
            name: "web".into(),
            uid: Uid::new(uid),
        };
        let by_resource = [("replicasets.apps".to_owned(), 1), ("pods".to_owned(), 5_000)].into();
        let size = CascadeSize { objects: 5_001, by_resource };
        let held = |uid: &str, size| {
            HeldCascade::new(CascadeCause::Owner(owner(uid)), uid.into(), "shop".into(), size)
        };
        let cascade = held("0d5f-1", size.clone());
        let lease = Coordinate { namespace: "kube-system".into(), name: "gc-daemon".into(), ..owner("") };
        let lease = Some(&lease);
        expect!["5001 dependents of Deployment.apps/v1 shop/web (0d5f-1) are not deleted with it, because --cascade-limit allows fewer: 5000 pods, 1 replicasets.apps; to keep them, run: kubectl gc held keep 0d5f-1; to delete them, run: kubectl gc held confirm 0d5f-1, or: kubectl -n kube-system annotate lease gc-daemon --overwrite gc-daemon/release-cascade=0d5f-1:5001"].assert_eq(&describe(&cascade, lease));
        expect!["5001 dependents of Deployment.apps/v1 shop/web (0d5f-1) are not deleted with it, because --cascade-limit allows fewer: 5000 pods, 1 replicasets.apps; to keep them, run: kubectl gc held keep 0d5f-1; to delete them, restart gc-daemon with a higher --cascade-limit"].assert_eq(&describe(&cascade, None));
        expect!["would have held 5001 dependents of Deployment.apps/v1 shop/web (0d5f-1), because --cascade-limit allows fewer: 5000 pods, 1 replicasets.apps; a dry run holds nothing, so the cluster's garbage collector deletes them; to see what was deleted, run: kubectl gc deleted"].assert_eq(&describe_hold_in_dry_run(&cascade.clone().into()));
        let restored = HeldCascade { cause: CascadeCause::Restored, ..cascade };
        expect!["5001 restored objects in shop are not deleted, because --cascade-limit allows fewer: 5000 pods, 1 replicasets.apps; they name owners that were gone before them; to keep them, run: kubectl gc held keep 0d5f-1; to delete them, run: kubectl gc held confirm 0d5f-1, or: kubectl -n kube-system annotate lease gc-daemon --overwrite gc-daemon/release-cascade=0d5f-1:5001"].assert_eq(&describe(&restored, lease));
        assert!(!describe(&held("x; rm -rf /", size.clone()), lease).contains("kubectl"));
        let size = CascadeSize { objects: CASCADE_LIMIT_MAX + 1, ..size };
        assert!(describe(&held("0d5f-1", size.clone()), lease).contains("more than 20000 dependents"));
        let advice = describe(&held("0d5f-1", size), None);
        assert!(
            advice.ends_with("restart gc-daemon without --cascade-limit, which cannot be above 20000"),
            "{advice}"
        );
    }

    #[test]
    fn r5i_message_with_much_data_fits_into_an_event() {
        let uid = "0d5f4a2e-0d5f-4a2e-8d5f-0d5f4a2e0d5f";
        let owner = Coordinate {
            namespace: "shop".into(),
            name: "gc-daemon".into(),
            uid: uid.into(),
            ..Coordinate::default()
        };
        let cascade = HeldCascade::new(
            CascadeCause::Owner(owner.clone()),
            format!("shop/{uid}"),
            "shop".into(),
            CascadeSize::default(),
        );
        let entry = serde_json::json!({
            "resource": "buckets.s3.aws.upbound.io", "count": 4, "names": ["images", "invoices", "logs"],
            "destroys": "the cloud resource and its data, unless deletionPolicy is Orphan",
        });
        let mut hold = HeldWithData::from(cascade);
        hold.data = vec![serde_json::from_value(entry).unwrap(); 5];
        let message = describe_hold(&hold, Some(&owner));
        assert!(
            message.len() < 1_024 && message.contains("Orphan; 12 other objects can destroy data too"),
            "{message}"
        );
        assert!(describe_hold(&hold, None).ends_with("restart gc-daemon without data in --cascade-limit"));
    }

    #[test]
    fn r4_r5_dry_run_remembers_the_first_count() {
        let held = |key: usize, objects| {
            let size = CascadeSize { objects, ..CascadeSize::default() };
            HeldCascade::new(CascadeCause::Restored, key.to_string(), "shop".into(), size)
        };
        let would_hold = WouldHold::default();
        assert!(would_hold.record(held(0, 7)) && !would_hold.record(held(0, 2)));
        assert!(would_hold.record(held(1, 9)));
        let sizes: Vec<_> = would_hold
            .problems(&HoldFilter::default())
            .items
            .into_iter()
            .map(|it| it.hold.unwrap().objects)
            .collect();
        assert_eq!(sizes, [9, 7]);
        would_hold.record(HeldCascade { namespace: "prod".into(), ..held(2, 1) });
        (3..Cascades::LISTED_MAX + 10).for_each(|key| _ = would_hold.record(held(key, 2)));
        let listed = would_hold.problems(&HoldFilter::default());
        assert_eq!(
            (listed.count, listed.items[0].name.as_str()),
            (Cascades::LISTED_MAX, "restored objects in prod")
        );
    }
}
