//! Finds out which deletions the user means.

use std::collections::{BTreeMap, BTreeSet};

use gc_undo::disks::needs_retain_before_choice;
use gc_undo::{Deletion, Intent, Record, uid_of};
use serde_json::Value;

use super::Flags;
use super::contents::Contents;
use crate::args::Format;
use crate::cluster::Cluster;
use crate::commands::shared::driver::Driver;
use crate::commands::shared::past::{Search, print};
use crate::commands::shared::save::{Saved, save_copies};
use crate::commands::shared::volumes::RetainOffers;
use crate::output::failure::Failure;
use crate::output::report::Report;
use crate::output::style::Style;

/// How many of the newest deletions are read in full before the question. Each takes a list of every resource.
const ONGOING_MAX: usize = 5;
const QUESTION: &str = "Which do you want to take back? Type numbers, such as 1 or 1,3-5:";

/// Returns the roots of each chosen deletion.
pub(super) fn choose(
    cluster: &mut Cluster,
    search: &mut Search<'_>,
    flags: &Flags,
    offers: &mut RetainOffers<'_>,
    driver: &mut Driver<'_>,
    out: &mut Report<'_>,
) -> Result<Vec<Vec<Record>>, Failure> {
    check_found(search, out)?;
    let chosen = if search.filter.intent().means_all(&search.deletions()) {
        search.deletions()
    } else {
        search.widen();
        let deletions = search.deletions();
        let ongoing = read_ongoing(cluster, search, &deletions, out.style);
        let files = save_all(cluster, search, &deletions, &ongoing, flags);
        let can_ask = !flags.yes && driver.input.is_some() && out.format == Format::Text;
        let shown = if out.format == Format::Text { print::table(&deletions, search, out)? } else { 0 };
        out.tell(&print::window(search));
        print::gaps(&search.found.gaps, out.style).iter().for_each(|gap| out.tell(gap));
        for (which, saved) in files.iter().flatten() {
            let command = format!("{} TYPE/NAME", saved.undo_command(out.style));
            out.advise(&format!("{} To bring back {which} later:", saved.summary()), &command);
        }
        if can_ask {
            let members = deletions.iter().flat_map(|deletion| deletion.members.iter().copied());
            let members = members.filter(|member| !search.only_in_trash.contains(&member.uid));
            let members = Vec::from_iter(members.chain(ongoing.values().flat_map(Contents::members)));
            offers.offer_for(cluster, &members, needs_retain_before_choice, driver.reborrow(), out)?;
        }
        files?;
        if !can_ask {
            return Err(ambiguous(search.filter.intent()));
        }
        ask(cluster, &deletions[..shown], driver, out).inspect_err(|_| offers.name_unneeded(&[], out))?
    };
    if out.format == Format::Text {
        for deletion in &chosen {
            let when = print::ago(deletion.period, search.now_s);
            out.lines("", &format!("Deleted {when}: {}", print::title(deletion)))?;
        }
    }
    Ok(chosen.into_iter().map(|deletion| deletion.roots.into_iter().cloned().collect()).collect())
}

/// The contents of the deletions that may not have finished, by their positions. A search finds only what is gone or
/// terminating, but a namespace deletes its claims after its pods.
fn read_ongoing(
    cluster: &Cluster,
    search: &Search<'_>,
    deletions: &[Deletion<'_>],
    style: &Style,
) -> BTreeMap<usize, Contents> {
    let is_ongoing = |(index, deletion): &(usize, &Deletion<'_>)| {
        (*index == 0 || deletion.members.iter().any(|member| member.gone_by.is_none()))
            && !search.only_in_trash.contains(&deletion.first.uid)
    };
    let read = |(index, deletion): (usize, &Deletion<'_>)| {
        let mut contents = Contents::default();
        contents.read(cluster, search, &[deletion.roots.iter().copied().cloned().collect()], style);
        (index, contents)
    };
    deletions.iter().enumerate().filter(is_ongoing).take(ONGOING_MAX).map(read).collect()
}

/// Saves the deletions in one file. `restore` takes the newest object of a name, so an earlier deletion of the same name
/// gets a file of its own. What is in the trash does not expire, and need not lie around unencrypted.
fn save_all(
    cluster: &Cluster,
    search: &Search<'_>,
    deletions: &[Deletion<'_>],
    ongoing: &BTreeMap<usize, Contents>,
    flags: &Flags,
) -> Result<Vec<(String, Saved)>, Failure> {
    let (mut names, mut files) = (BTreeSet::new(), BTreeMap::<Option<usize>, Vec<usize>>::new());
    for (index, deletion) in deletions.iter().enumerate().filter(|(_, it)| it.first.trashed_s.is_none()) {
        let is_repeated = deletion.roots.iter().any(|root| names.contains(&root.id));
        names.extend(deletion.members.iter().map(|member| &member.id));
        files.entry(is_repeated.then_some(index)).or_default().push(index);
    }
    let objects_of = |index: usize| -> Vec<Value> {
        let found = || deletions[index].members.iter().filter_map(|member| member.object()).collect();
        ongoing.get(&index).map_or_else(found, |contents| contents.objects().collect())
    };
    let save = |(single, indices): (Option<usize>, Vec<usize>)| {
        let mut uids = BTreeSet::new();
        let objects =
            indices.into_iter().flat_map(objects_of).filter(|object| uids.insert(uid_of(object).to_owned()));
        let which = single.map_or("the latest deletion of a name".into(), |index| {
            format!("number {}, deleted {},", index + 1, print::ago(deletions[index].period, search.now_s))
        });
        Ok((which, save_copies(cluster, objects, flags.settings.save.as_deref())?))
    };
    files.into_iter().map(save).collect()
}

/// Fails if nothing was found. If only some of the named objects are missing, the others are still saved and restored.
fn check_found(search: &Search<'_>, out: &mut Report<'_>) -> Result<(), Failure> {
    let members: Vec<&Record> =
        search.deletions().into_iter().flat_map(|deletion| deletion.members).collect();
    let (filter, missing) = (search.filter, search.filter.missing(&members));
    if missing.is_empty() && !members.is_empty() {
        return Ok(());
    }
    let is_closing =
        |it: &&Record| it.is_core("Namespace") && it.id.name == filter.namespace && it.gone_by.is_none();
    if let Some(namespace) = search.found.records.values().find(is_closing).filter(|_| members.is_empty()) {
        return Err(Failure::new(format!(
            "the whole {} is being deleted, with all that is left in it",
            print::name(namespace)
        ))
        .hint(format!(
            "to save its objects and volumes, run at once: {}",
            print::undo_command(namespace, out.style)
        )));
    }
    let what = if missing.is_empty() {
        "such deletion".into()
    } else {
        format!("deletion of {}", missing.join(", "))
    };
    let is_namespaced =
        filter.types.is_empty() || filter.types.iter().any(|(resource, _)| resource.namespaced);
    let place = match &*filter.namespace {
        namespace if is_namespaced && !namespace.is_empty() => format!(" in the namespace {namespace}"),
        _ => String::new(),
    };
    let period = if filter.since_s.is_some() { " within --since" } else { "" };
    let reasons =
        [vec![print::window(search)], print::gaps(&search.found.gaps, out.style)].concat().join(" ");
    let failure = Failure::new(format!("found no {what}{place}{period}. {reasons}"));
    if members.is_empty() {
        return Err(failure);
    }
    out.fail(failure);
    Ok(())
}

fn ambiguous(intent: Intent) -> Failure {
    let has_since = matches!(intent, Intent::Since(_));
    Failure::refused("nothing was restored, because the arguments do not say which deletion is meant")
        .hint_if(has_since, "one may be older than --since, or a name was deleted twice")
        .hint(match intent {
            Intent::Named => "name the UID, which -o wide shows",
            _ => "name the objects, or their UIDs, which -o wide shows",
        })
        .hint_if(!has_since, "or add --since to take back all of a period")
        .hint("until then, this command retains no volume")
}

fn ask<'a>(
    cluster: &Cluster,
    deletions: &[Deletion<'a>],
    driver: &mut Driver<'_>,
    out: &mut Report<'_>,
) -> Result<Vec<Deletion<'a>>, Failure> {
    loop {
        let answer = driver.reborrow().ask(cluster, QUESTION, out)?.unwrap_or_default();
        if ["", "n", "no", "q"].contains(&&*answer) {
            return Err(Failure::refused("nothing was restored"));
        }
        let chosen = parse_numbers(&answer, deletions.len())
            .map(|numbers| Vec::from_iter(numbers.iter().map(|number| deletions[number - 1].clone())));
        match chosen {
            Some(chosen) if Intent::Named.means_all(&chosen) => return Ok(chosen),
            Some(_) => out.lines("", "Two of these have the same name, and only one can come back.")?,
            None => {
                out.lines(
                    "",
                    &format!("The numbers go from 1 to {}. An empty line quits.", deletions.len()),
                )?;
            }
        }
    }
}

/// Parses `1,3-5`. There is at least one number, and all are from 1 to `highest`.
fn parse_numbers(answer: &str, highest: usize) -> Option<BTreeSet<usize>> {
    let mut numbers = BTreeSet::new();
    for part in answer.split([',', ' ']).filter(|part| !part.is_empty()) {
        let (first, last) = part.split_once('-').unwrap_or((part, part));
        let (first, last): (usize, usize) = (first.parse().ok()?, last.parse().ok()?);
        numbers.extend((1 <= first && first <= last && last <= highest).then_some(first..=last)?);
    }
    (!numbers.is_empty()).then_some(numbers)
}
