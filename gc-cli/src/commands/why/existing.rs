//! Prints the answers about objects that exist. Equal answers are printed once.

use std::collections::BTreeMap;

use gc_journal::journal::Record;
use gc_why::{Diagnosis, Style};

use super::gone::Gone;
use super::past::Past;
use super::print::print;
use super::undo::{self, KeptVolumes};
use crate::cluster::ClusterView;
use crate::output::report::Report;
use crate::output::text::objects;
use crate::select::selector::Selected;

/// What is known about earlier objects with the names of the selected ones.
pub(super) struct Predecessors<'a> {
    pub(super) past: Option<&'a Past>,
    /// The journal's entry for each selected object.
    pub(super) entries: &'a [Option<Record>],
}

impl<'a> Predecessors<'a> {
    /// The predecessor of the selected `object` at `index`.
    pub(super) fn of(&self, cluster: &ClusterView, index: usize, object: &Selected) -> Option<Gone<'a>> {
        let past = self.past.filter(|_| !object.meta.being_deleted);
        let entry = self.entries.get(index).and_then(Option::as_ref);
        Gone::new(cluster, past.and_then(|it| it.newest(&object.target)), entry, None)
    }
}

/// Objects whose answers differ only in their own names and in ages.
struct Answer<'a> {
    diagnosis: &'a Diagnosis,
    object: &'a Selected,
    predecessor: Option<Gone<'a>>,
    others: Vec<&'a Selected>,
}

/// `selected` has the object of each diagnosis, but is empty unless the output is text.
pub(super) fn print_existing(
    cluster: &ClusterView,
    diagnoses: &[Diagnosis],
    selected: &[Selected],
    predecessors: &Predecessors<'_>,
    out: &mut Report<'_>,
) {
    if selected.is_empty() {
        for diagnosis in diagnoses {
            print(diagnosis, out.style.for_diagnosis(), out);
        }
        return;
    }
    let mut answers: Vec<Answer<'_>> = Vec::new();
    let mut index_by_text: BTreeMap<String, usize> = BTreeMap::new();
    for (position, (diagnosis, object)) in diagnoses.iter().zip(selected).enumerate() {
        let predecessor = predecessors.of(cluster, position, object);
        // What is said about a predecessor, or about old disks, holds for only one object.
        let index = if predecessor.is_some() || undo::can_have_old_disks(&object.target) {
            answers.len()
        } else {
            let text = without_identity(&diagnosis.to_text(Style::default()), object);
            *index_by_text.entry(text).or_insert(answers.len())
        };
        match answers.get_mut(index) {
            Some(same) => same.others.push(object),
            None => answers.push(Answer { diagnosis, object, predecessor, others: Vec::new() }),
        }
    }
    let kept = KeptVolumes::new();
    for answer in answers {
        answer.print(cluster, &kept, out);
    }
}

impl Answer<'_> {
    fn print(&self, cluster: &ClusterView, kept: &KeptVolumes, out: &mut Report<'_>) {
        print(self.diagnosis, out.style.for_diagnosis(), out);
        if !self.others.is_empty() {
            let names = Vec::from_iter(self.others.iter().map(|other| cluster.target_name(&other.target)));
            let count = objects(names.len()).replacen(' ', " more ", 1);
            out.blank();
            out.lines(
                "",
                &format!("The same holds for {count}, apart from name and age: {}", out.style.list(&names)),
            );
        }
        print_predecessor(cluster, self.object, self.predecessor.as_ref(), kept, out);
    }
}

/// Says what has become of an earlier object with the name of `object`, or else of its old disks.
pub(super) fn print_predecessor(
    cluster: &ClusterView,
    object: &Selected,
    predecessor: Option<&Gone<'_>>,
    kept: &KeptVolumes,
    out: &mut Report<'_>,
) {
    let offers_undo = predecessor.is_some_and(|gone| gone.write_as_earlier(cluster, out));
    if !offers_undo {
        undo::name_old_disks(cluster, &object.target, kept, out);
    }
}

/// The words of an answer, without the name and the UID of its object, and without ages.
fn without_identity(answer: &str, object: &Selected) -> String {
    let own_name = format!("/{}", object.target.name);
    let mut words = Vec::new();
    for word in answer.split_whitespace().map(|word| word.trim_end_matches([',', '.', ':', ';'])) {
        if !is_age(word) && word != object.meta.uid {
            words.push(word.trim_suffix(&own_name));
        }
    }
    words.join(" ")
}

/// For example `5s` or `2h10m`.
fn is_age(word: &str) -> bool {
    const UNITS: [char; 4] = ['s', 'm', 'h', 'd'];
    let is_number = |digits: &str| digits.parse::<u32>().is_ok();
    word.strip_suffix(UNITS).is_some_and(|rest| rest.split(UNITS).all(is_number))
}
