//! Selects the settings that all instances with one Lease must share (R3b).

use std::collections::BTreeSet;
use std::time::Duration;

use gc_telemetry::safeguards::Values;
use sha2::{Digest, Sha256};

use crate::flags::{Controller, Flags};

/// A longer list is abridged, because all annotations of the Lease share 256 KiB, and each renewal sends them.
const VALUE_BYTES_MAX: usize = 512;

/// The flags by which the leader decides what is deleted, held or kept. The trash for objects is not among them: each
/// instance has its own, whoever leads.
pub(crate) fn values(flags: &Flags) -> Values {
    let mut values = Values::new();
    let mut lists = vec![
        "keep-volumes-classes",
        "namespaces",
        "scratch-labels",
        "scratch-namespaces",
        "scratch-owners",
        "ttl-allowed-resources",
    ];
    if flags.runs(Controller::GarbageCollector) {
        lists.extend(["cascade-limit", "gc-ignored-resources"]);
        values.insert("orphan-wait-limit".into(), seconds(flags.orphan_wait_limit));
    }
    for name in lists {
        let list = flags.values.get(name).map(String::as_str).unwrap_or_default();
        values.insert(name.into(), sorted(list.split(',')));
    }
    let controllers = Controller::ALL.into_iter().filter(|controller| flags.runs(*controller));
    values.insert("controllers".into(), sorted(controllers.map(Controller::name)));
    values.insert("keep-volumes-for".into(), flags.trash.keep_volumes_for.map(seconds).unwrap_or_default());
    values
}

fn seconds(duration: Duration) -> String {
    format!("{}s", duration.as_secs_f64())
}

fn sorted<'a>(items: impl Iterator<Item = &'a str>) -> String {
    let items = Vec::from_iter(BTreeSet::from_iter(items));
    let list = items.join(",");
    if list.len() <= VALUE_BYTES_MAX {
        return list;
    }
    let hash: String = Sha256::digest(list).iter().take(8).map(|byte| format!("{byte:02x}")).collect();
    format!("a list of {} with the hash {hash}", items.len())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn of(flags: &str) -> Values {
        values(&Flags::from_args(std::iter::once("gc-daemon").chain(flags.split(' '))).unwrap())
    }

    #[test]
    fn r3b_order_and_units_are_no_difference() {
        assert_eq!(
            of("--cascade-limit=data,1000 --keep-volumes-for=1h --controllers=garbagecollector -v=2"),
            of("--cascade-limit=1000 --cascade-limit=data --keep-volumes-for=60m --orphan-wait-limit=30s")
        );
    }

    #[test]
    fn r3b_end_of_a_long_list_is_compared() {
        let list: String = (0..200).map(|number| format!("ci-{number},")).collect();
        let values = of(&format!("--scratch-namespaces={list}y"));
        assert!(values["scratch-namespaces"].starts_with("a list of 201 with the hash "));
        assert_ne!(values, of(&format!("--scratch-namespaces={list}z")));
    }
}
