//! Asks gc-daemon for its held deletions.

use std::collections::BTreeMap;

use gc_core::cascades::{CascadeCause, CascadeSize, Cascades, DataAtStake, HeldCascade, HeldWithData};
use serde::Deserialize;

use crate::cluster::daemon::Daemon;
use crate::output::failure::Failure;

/// What gc-daemon holds, or would have held.
#[derive(Default)]
pub(crate) struct NamedHolds {
    pub(crate) is_dry_run: bool,
    /// The number of all holds. An older gc-daemon names only 100.
    pub(crate) count: usize,
    /// Each hold with its time, which only a dry run knows.
    pub(crate) items: Vec<(String, HeldWithData)>,
}

/// The fields of `/status` that are needed here.
#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Status {
    #[serde(default)]
    dry_run: bool,
    held_cascades: Items,
}

#[derive(Deserialize)]
struct Items {
    count: usize,
    items: Vec<Item>,
}

#[derive(Deserialize)]
struct Item {
    since: String,
    /// `None` from a gc-daemon that is older than `kubectl gc held`.
    hold: Option<Hold>,
}

#[derive(Deserialize)]
struct Hold {
    key: String,
    cause: CascadeCause,
    namespace: String,
    objects: usize,
    resources: BTreeMap<String, usize>,
    #[serde(default)]
    data: Vec<DataAtStake>,
}

impl Daemon {
    pub(crate) fn holds(&self) -> Result<NamedHolds, Failure> {
        let Status { dry_run, held_cascades: Items { count, items } } =
            self.get(&format!("/status?format=json&limit={}", Cascades::LISTED_MAX))?;
        let items = items.into_iter().filter_map(|Item { since, hold }| {
            let Hold { key, cause, namespace, objects, resources, data } = hold?;
            let size = CascadeSize { objects, by_resource: resources };
            let mut hold = HeldWithData::from(HeldCascade::new(cause, key, namespace, size));
            hold.data = data;
            Some((since, hold))
        });
        Ok(NamedHolds { is_dry_run: dry_run, count, items: items.collect() })
    }
}
