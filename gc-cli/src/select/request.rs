//! A deletion, as the command line describes it.

use gc_api::Propagation;
use gc_assess::Options;
use gc_graph::Uid;

/// A deletion that the user asks about.
#[derive(Clone)]
pub(crate) struct Request {
    /// The objects that get a DELETE. They must be in the inventory.
    pub(crate) targets: Vec<Uid>,
    pub(crate) cascade: Propagation,
    pub(crate) options: Options,
    /// Pairs in which another program may delete the second object when the first goes. No request is sent for it.
    pub(crate) at_risk: Vec<(Uid, Uid)>,
}

impl Request {
    /// The deletion of objects that the user has selected.
    pub(crate) fn new(targets: Vec<Uid>, cascade: Propagation) -> Request {
        let options = Options { selected: targets.iter().cloned().collect(), ..Options::default() };
        Request { targets, cascade, options, at_risk: Vec::new() }
    }
}
