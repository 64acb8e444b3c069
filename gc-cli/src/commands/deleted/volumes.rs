//! The first sections of `kubectl gc deleted`: each deleted claim, with its volume below it.

use gc_core::journal::{DeletedVolume, Fate};
use gc_graph::Coordinate;
use gc_loss::volume::RETAIN_WARNING;
use gc_print::{Block, Cell};

use super::risk::{Assessed, Risk, retain, retain_all};
use crate::cluster::Cluster;
use crate::output::report::Report;
use crate::output::text::{self};

/// How many claims each section of the overview shows.
const SHOWN_MAX: usize = 10;

/// `count` includes the claims and volumes that gc-daemon has not named.
pub(super) fn write(
    cluster: &Cluster,
    all: &[Assessed],
    count: usize,
    lists_all: bool,
    out: &mut Report<'_>,
) {
    let sections = [
        (Risk::Gone, "Claims and volumes that are gone"),
        (Risk::CanBeSaved, "Volumes that can still be saved"),
        (Risk::None, "Claims and volumes whose data is not at risk"),
    ];
    for (risk, heading) in sections {
        let section: Vec<&Assessed> = all.iter().filter(|assessed| assessed.risk == risk).collect();
        if section.is_empty() {
            continue;
        }
        let shown = if lists_all { section.len() } else { section.len().min(SHOWN_MAX) };
        out.blank();
        out.lines("", &format!("{heading}: {}", section.len()));
        let rows =
            section.iter().take(shown).flat_map(|assessed| rows(assessed, cluster.searched_namespace()));
        out.table("  ", &rows.collect::<Vec<_>>());
        if shown < section.len() {
            out.lines(" ", &format!("{}; -o wide shows them.", text::and_more("", section.len() - shown)));
        }
        if risk == Risk::CanBeSaved {
            write_commands(&section, out);
        }
        let exposed = section.iter().filter(|assessed| assessed.is_exposed_despite_retain);
        let names: Vec<String> =
            exposed.filter_map(|it| it.item.volume.as_ref()).map(|it| it.name.clone()).collect();
        if !names.is_empty() {
            out.lines("  ", &format!("Warning for {}: {RETAIN_WARNING}.", out.style.list(&names)));
        }
    }
    if all.len() < count {
        let more = count - all.len();
        out.blank();
        out.lines(
            "",
            &format!("{more} more claims and volumes are not named above; select fewer with -n or --since."),
        );
    }
}

fn write_commands(section: &[&Assessed], out: &mut Report<'_>) {
    let items = section.iter().map(|assessed| &assessed.item);
    let mut known = items.clone().filter_map(|item| item.volume.as_ref()).peekable();
    let for_known = known.peek().is_some().then(|| retain_all(known));
    let for_unknown = items.filter(|item| item.volume.is_none()).filter_map(retain);
    let rows = for_known
        .into_iter()
        .chain(for_unknown)
        .map(|command| vec!["Keep the data".into(), Cell::Command(command)]);
    out.blank();
    out.push(Block::Table("  ", rows.collect()));
}

fn rows(Assessed { item, risk, reclaim_policy, expiry, .. }: &Assessed, namespace: &str) -> Vec<Vec<String>> {
    let DeletedVolume { time, fate, claim, is_claim_deleted, volume, cause, .. } = item;
    let name = |object: &Coordinate| {
        text::name(&object.kind, &object.api_version, &object.namespace, &object.name, namespace)
    };
    let with = cause.as_ref().map(|cause| format!(", with {}", name(cause))).unwrap_or_default();
    let when = match fate {
        Fate::ClaimTerminating | Fate::VolumeTerminating => format!("terminating since {time:.0}{with}"),
        Fate::NamespaceTerminating => format!("its namespace is terminating since {time:.0}"),
        _ => format!("deleted at {time:.0}{with}"),
    };
    let state = match (fate, volume, reclaim_policy.as_str()) {
        (Fate::Destroyed, ..) => "destroyed, with its disk".to_owned(),
        (Fate::VolumeDeleted, ..) => "gone; its disk may be destroyed".into(),
        (Fate::VolumeReclaiming, ..) => "terminating; its disk may be destroyed already".into(),
        (Fate::ClaimDeleted, ..) => "no volume of it is known".into(),
        (_, None, _) if *risk == Risk::None => "it has no volume".into(),
        (_, None, _) => "its volume is unknown, because volumes cannot be listed".into(),
        (_, _, "") if *risk == Risk::None => "exists, and no longer belongs to this claim".into(),
        (_, _, "") => "its reclaim policy cannot be read".into(),
        (Fate::VolumeTerminating, _, policy) if *is_claim_deleted => {
            format!("terminating; its reclaim policy is {policy}")
        }
        (_, _, policy) => format!("its reclaim policy is {policy}"),
    };
    let state = expiry.clone().unwrap_or(state);
    let below = |volume: &Coordinate| format!("  {}", name(volume));
    match (claim, volume) {
        (Some(claim), Some(volume)) if *is_claim_deleted || *fate == Fate::NamespaceTerminating => {
            vec![vec![name(claim), when], vec![below(volume), state]]
        }
        (Some(claim), Some(volume)) => {
            vec![vec![name(claim), "not deleted".into()], vec![below(volume), format!("{when}; {state}")]]
        }
        (Some(object), None) | (None, Some(object)) => vec![vec![name(object), format!("{when}; {state}")]],
        (None, None) => Vec::new(),
    }
}
