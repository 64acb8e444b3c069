//! The order in which holds are listed and saved, so that a backlog of similar ones hides no other (R5k).

use std::cmp::Reverse;
use std::collections::BinaryHeap;

use gc_fair::Shares;

use super::HeldCascade;

/// Ranks the holds from which it was collected.
#[derive(Clone, Debug)]
pub struct HoldOrder<'a> {
    by_kind: Shares<[&'a str; 2]>,
    by_kind_and_namespace: Shares<([&'a str; 2], &'a str)>,
}

impl<'a> FromIterator<&'a HeldCascade> for HoldOrder<'a> {
    fn from_iter<I: IntoIterator<Item = &'a HeldCascade>>(holds: I) -> HoldOrder<'a> {
        let groups: Vec<_> =
            holds.into_iter().map(|hold| (hold.owner_kind(), hold.namespace.as_str())).collect();
        HoldOrder {
            by_kind: groups.iter().map(|(kind, _)| (*kind, 1)).collect(),
            by_kind_and_namespace: groups.into_iter().map(|group| (group, 1)).collect(),
        }
    }
}

impl<'a> HoldOrder<'a> {
    /// From this number on, similar holds are a backlog.
    pub const MANY: usize = gc_fair::BACKLOG_MIN;

    /// The key for sorting. Backlogs come last, the longest at the end. Otherwise data comes first, and then size.
    pub fn rank(&self, hold: &'a HeldCascade, has_data: bool) -> impl Ord + Copy + use<'a> {
        let backlogs = [self.similar(hold), self.by_kind.of(&hold.owner_kind())]
            .map(|count| if count < Self::MANY { 0 } else { count });
        (backlogs, !has_data, Reverse(hold.size.objects), hold.key.as_str())
    }

    /// The positions of `holds` in sorted order. Each hold comes with whether it has data. It is not generic, because
    /// each copy of a sort adds to the resident memory of the program.
    pub fn positions(holds: &[(&HeldCascade, bool)]) -> Vec<usize> {
        let order: HoldOrder<'_> = holds.iter().map(|(hold, _)| *hold).collect();
        let ranks: BinaryHeap<_> =
            holds.iter().map(|(hold, has_data)| order.rank(hold, *has_data)).zip(0..).collect();
        ranks.into_sorted_vec().into_iter().map(|(_, position)| position).collect()
    }

    /// The number of holds in the namespace of `hold` that have its kind of owner.
    pub fn similar(&self, hold: &'a HeldCascade) -> usize {
        self.by_kind_and_namespace.of(&(hold.owner_kind(), &hold.namespace))
    }
}
