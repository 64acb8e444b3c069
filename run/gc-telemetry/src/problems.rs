//! The problems with objects and kinds that `/status` lists.

use std::collections::BTreeMap;
use std::fmt;

use gc_core::cascades::{CascadeCause, DataAtStake, HeldWithData};
use gc_graph::Coordinate;
use jiff::Timestamp;
use serde::Serialize;

/// The maximum number of items in each section of `/status`. `Failures` also tracks at most this many objects.
pub const NAMED_MAX: usize = 100;

/// One section of the page: the total number of problems, and up to `NAMED_MAX` of them.
#[derive(Clone, Debug, Default, Serialize)]
pub struct Problems {
    /// The number of all problems, including those that are not listed.
    pub count: usize,
    /// How many of them concern the namespace of a [`HoldFilter`], if it has one.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub selected: Option<usize>,
    /// The listed problems.
    pub items: Vec<Problem>,
}

/// Selects the held deletions that `/status` lists.
#[derive(Clone, Debug, Default)]
pub struct HoldFilter<'a> {
    /// Only those that can have objects in this namespace; empty for all.
    pub namespace: &'a str,
    /// Their maximum number; 100 by default.
    pub limit: Option<usize>,
}

impl HoldFilter<'_> {
    /// `count` is the number of all holds, and `selected` are those of the namespace.
    pub(crate) fn cut(&self, count: usize, selected: impl ExactSizeIterator<Item = Problem>) -> Problems {
        Problems {
            count,
            selected: (!self.namespace.is_empty()).then_some(selected.len()),
            items: selected.take(self.limit.unwrap_or(NAMED_MAX)).collect(),
        }
    }
}

/// A problem with an object or a kind.
#[derive(Clone, Debug, Default, Serialize)]
pub struct Problem {
    /// The name of the object or the kind.
    pub name: String,
    /// When the problem began; empty if that is not known.
    pub since: String,
    /// What is wrong, and what to do.
    pub message: String,
    /// The command that `message` suggests; empty if there is none.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub command: String,
    /// The details of a held cascade.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub hold: Option<Box<Hold>>,
}

/// A held cascade in the JSON of `/status`.
#[derive(Clone, Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Hold {
    pub(crate) key: String,
    pub(crate) cause: CascadeCause,
    pub(crate) title: String,
    pub(crate) namespace: String,
    pub(crate) objects: usize,
    pub(crate) resources: BTreeMap<String, usize>,
    pub(crate) data: Vec<DataAtStake>,
    pub(crate) would_have_held: bool,
    pub(crate) keep_command: String,
    pub(crate) confirm_command: String,
    /// The Lease that takes confirmations.
    pub(crate) lease: Option<Coordinate>,
}

impl Hold {
    pub(crate) fn without_commands(HeldWithData { cascade, data, .. }: &HeldWithData) -> Hold {
        Hold {
            key: cascade.key.clone(),
            cause: cascade.cause.clone(),
            title: cascade.title(),
            namespace: cascade.namespace.clone(),
            objects: cascade.size.objects,
            resources: cascade.size.by_resource.clone(),
            data: data.clone(),
            would_have_held: false,
            keep_command: String::new(),
            confirm_command: String::new(),
            lease: None,
        }
    }
}

impl Problems {
    /// Lists the first [`NAMED_MAX`] of `count` problems.
    pub fn new(count: usize, items: impl IntoIterator<Item = Problem>) -> Problems {
        Problems { count, selected: None, items: items.into_iter().take(NAMED_MAX).collect() }
    }
}

impl Problem {
    /// A problem with `object`, without a time.
    pub fn of(object: &impl fmt::Display, message: String) -> Problem {
        Problem { name: object.to_string(), message, ..Problem::default() }
    }
}

/// The current time in RFC 3339 format, without fractional seconds.
pub fn current_time() -> String {
    format!("{:.0}", Timestamp::now())
}
