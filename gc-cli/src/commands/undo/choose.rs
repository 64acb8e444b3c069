//! Finds out which deletions the user means.

use std::collections::{BTreeMap, BTreeSet};

use gc_undo::{Deletion, Intent, Record};

use super::Flags;
use super::rescue::Rescuer;
use crate::args::Format;
use crate::cluster::Cluster;
use crate::commands::shared::driver::Driver;
use crate::commands::shared::past::{Search, print};
use crate::commands::shared::save::save_copies;
use crate::output::failure::Failure;
use crate::output::report::Report;

const QUESTION: &str = "Which do you want to take back? Type numbers, such as 1 or 1,3-5:";

/// Returns the roots of each chosen deletion.
pub(super) fn choose(
    cluster: &mut Cluster,
    search: &mut Search<'_>,
    flags: &Flags,
    rescuer: &mut Rescuer<'_>,
    driver: &mut Driver<'_>,
    out: &mut Report<'_>,
) -> Result<Vec<Vec<Record>>, Failure> {
    check_found(search, out)?;
    let chosen = if search.filter.intent().means_all(&search.deletions()) {
        search.deletions()
    } else {
        search.widen();
        let deletions = search.deletions();
        let members: BTreeMap<_, _> =
            deletions.iter().flat_map(|it| &it.members).map(|it| (&it.uid, *it)).collect();
        let members: Vec<&Record> = members.into_values().collect();
        let saved = save_copies(
            cluster,
            members.iter().filter_map(|it| it.object()),
            flags.settings.save.as_deref(),
        )?;
        let can_ask = !flags.yes && driver.input.is_some() && out.format == Format::Text;
        let shown = if out.format == Format::Text { print::table(&deletions, search.now_s, out)? } else { 0 };
        out.tell(&print::window(search));
        print::gaps(&search.found.gaps, out.style).iter().for_each(|gap| out.tell(gap));
        let command = format!("{} TYPE/NAME", saved.undo_command(out.style));
        out.advise(&format!("{} To bring back one of these deletions later:", saved.summary()), &command);
        if !can_ask {
            return Err(ambiguous(search.filter.intent()));
        }
        rescuer.run(cluster, &members, driver.reborrow(), out)?;
        ask(cluster, &deletions[..shown], driver, out)?
    };
    if out.format == Format::Text {
        for deletion in &chosen {
            let when = print::ago(deletion.period, search.now_s);
            out.lines("", &format!("Deleted {when}: {}", print::title(deletion)))?;
        }
    }
    Ok(chosen.into_iter().map(|deletion| deletion.roots.into_iter().cloned().collect()).collect())
}

/// Fails if nothing was found. If only some of the named objects are missing, the others are still saved and restored.
fn check_found(search: &Search<'_>, out: &mut Report<'_>) -> Result<(), Failure> {
    let members: Vec<&Record> =
        search.deletions().into_iter().flat_map(|deletion| deletion.members).collect();
    let (filter, missing) = (search.filter, search.filter.missing(&members));
    if missing.is_empty() && !members.is_empty() {
        return Ok(());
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
        .hint("name the objects, or their UIDs, which -o wide shows")
        .hint_if(!has_since, "or add --since to take back all of a period")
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
                out.lines("", &format!("The numbers go from 1 to {}. An empty line quits.", deletions.len()))?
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
