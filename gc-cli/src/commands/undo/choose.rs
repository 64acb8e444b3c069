//! Shows the deletions, and asks which the user means.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use gc_api::ObjectExt;
use gc_print::Command;
use gc_undo::disks::Storage;
use gc_undo::{Deletion, History, Intent, ListFiles, NoChoice, Record, Selection, parse_choice};
use gc_volumes::Volume;
use serde_json::Value;

use super::{Session, not_found};
use crate::args::Format;
use crate::cluster::Cluster;
use crate::output::failure::Failure;
use crate::output::json::time;
use crate::output::report::Report;
use crate::past::{Sources, print, table, table_from};
use crate::save::{Saved, save_copies};
use crate::volumes::expiry;

/// Without `-o wide`, this many chosen deletions get a line.
const ANNOUNCED_MAX: usize = 8;
const QUESTION: &str = "Which do you want to take back? Type numbers such as 1 or 1,3-5, or all:";

/// The files in which the listed deletions are saved.
#[derive(Default)]
pub(super) struct ListedFiles {
    latest: Option<Saved>,
    /// The directory of the earlier deletions of the same names.
    earlier: Option<PathBuf>,
}

impl ListedFiles {
    pub(super) fn save(
        cluster: &Cluster,
        files: ListFiles,
        path: Option<&Path>,
    ) -> Result<ListedFiles, Failure> {
        if files.latest.is_empty() {
            return Ok(ListedFiles::default());
        }
        let latest = save_copies(cluster, files.latest.into_iter(), path)?;
        let mut earlier = None;
        if !files.earlier.is_empty() {
            let directory = new_directory(&latest.sibling("earlier", ""))?;
            for (position, objects) in files.earlier {
                let file = directory.join(format!("{}.yaml", position + 1));
                save_copies(cluster, objects.into_iter(), Some(&file))?;
            }
            earlier = Some(directory);
        }
        Ok(ListedFiles { latest: Some(latest), earlier })
    }

    fn sentence(&self) -> Option<String> {
        let latest = self.latest.as_ref()?;
        let secrets = if latest.has_secrets() || self.earlier.is_some() { ", unencrypted," } else { "" };
        let earlier = match &self.earlier {
            Some(directory) => {
                format!(", and older ones of a name in {}", directory.join("NUMBER.yaml").display())
            }
            None => String::new(),
        };
        Some(format!("Saved{secrets} for restore -f in {}{earlier}", latest.path.display()))
    }
}

/// The numbers of the files must be those of this list, so a directory of an earlier run is not used.
fn new_directory(wanted: &Path) -> Result<PathBuf, Failure> {
    let mut directory = wanted.to_owned();
    let mut number = 1;
    while directory.exists() {
        number += 1;
        directory = format!("{}-{number}", wanted.display()).into();
    }
    let failure = |error| Failure::new(format!("cannot create {}", directory.display())).because(error);
    std::fs::create_dir(&directory).map_err(failure)?;
    Ok(directory)
}

impl Session<'_, '_> {
    /// The volumes of the listed deletions that the trash is going to destroy.
    fn expiring_volumes(&self) -> Vec<&Value> {
        let rows = self.undo.rows();
        let members: Vec<&Record> = rows.iter().flat_map(|row| &row.members).copied().collect();
        let Some(storage) = Storage::among(&members) else { return Vec::new() };
        let retained: BTreeSet<&str> = self.offers.retained().into_iter().map(Value::uid).collect();
        self.kept_volumes
            .iter()
            .filter(|volume| storage.has(volume) && !retained.contains(volume.uid()))
            .collect()
    }

    /// Retained, a terminating PV would disappear at once, and no file would name its disk.
    pub(super) fn retainable_in_trash(&self) -> Vec<Value> {
        self.expiring_volumes().into_iter().filter(|volume| !volume.is_terminating()).cloned().collect()
    }

    pub(super) fn choose(
        &mut self,
        cluster: &Cluster,
        sources: &Sources,
        saved: &ListedFiles,
        out: &mut Report<'_>,
    ) -> Result<(), Failure> {
        let rows = self.undo.rows();
        let history = self.undo.history();
        let mut shown = if out.format == Format::Text { table(cluster, &rows, history, out) } else { 0 };
        let mut notes = vec![print::limits(cluster, history, Some(sources), out.style).join(" ")];
        let has_trashed = rows.iter().any(|row| row.first.trashed_s.is_some());
        let exception = if has_trashed { ", without what the trash has" } else { "" };
        notes.extend(saved.sentence().map(|sentence| sentence + exception));
        let kept = Vec::from_iter(self.expiring_volumes().into_iter().map(Volume::new));
        notes.extend(expiry(&kept, cluster.now_s(), out.style));
        print::tell_lines(&notes, out);
        if !self.can_ask && self.flags.has_manifests() {
            return Err(deleted_twice(history));
        }
        if !self.can_ask {
            return Err(ambiguous(&history.selection, &rows, out));
        }
        let positions = loop {
            let answer = self.driver.reborrow().ask(cluster, QUESTION, out)?.unwrap_or_default();
            match parse_choice(&answer, &rows) {
                // Nothing is chosen unseen, because these can be the deletions of other people.
                Ok(positions) if positions.iter().any(|position| shown <= *position) => {
                    table_from(shown, cluster, &rows[shown..], history, out);
                    shown = rows.len();
                    break positions;
                }
                Ok(positions) => break positions,
                Err(NoChoice::Quit) => return Err(Failure::refused("nothing was restored")),
                Err(NoChoice::SameName) => {
                    out.lines("", "Two of these have the same name, and only one can come back.");
                }
                Err(_) => {
                    out.lines("", &format!("The numbers go from 1 to {}. An empty line quits.", rows.len()));
                }
            }
        };
        self.undo.choose(&positions, shown);
        self.announce(cluster, sources, &positions, out);
        Ok(())
    }

    /// If only some of the named objects were not found, the others are still saved and restored.
    pub(super) fn announce(
        &self,
        cluster: &Cluster,
        sources: &Sources,
        positions: &[usize],
        out: &mut Report<'_>,
    ) {
        let rows = self.undo.rows();
        let history = self.undo.history();
        let members: Vec<&Record> = rows.iter().flat_map(|row| &row.members).copied().collect();
        let missing = history.selection.missing(&members);
        // The objects of a deleted definition are found only later.
        if !missing.is_empty() && !self.flags.has_manifests() {
            out.fail(not_found::failure(cluster, &missing, history, sources, out.style));
        }
        if out.format == Format::Text {
            out.separate();
            let named = positions.len().min(out.style.shown_max().max(ANNOUNCED_MAX));
            for row in positions[..named].iter().filter_map(|position| rows.get(*position)) {
                let when = print::ago(row.period, history.now_s);
                out.lines("", &format!("Deleted {when}: {}", print::title(row)));
            }
            if named < positions.len() {
                out.lines("", &format!("And {} more deletions; -o wide shows all.", positions.len() - named));
            }
        }
    }
}

/// One UID would bring back only one object of the manifests, so this names a time.
fn deleted_twice(history: &History) -> Failure {
    let mut names = BTreeSet::new();
    let mut since_s = 0;
    for root in history.deletions().iter().flat_map(|deletion| &deletion.roots) {
        if !names.insert(&root.id) {
            since_s = since_s.max(history.period(root).latest_s + 1);
        }
    }
    let is_apart = history.deletions().first().is_some_and(|last| since_s <= last.period.latest_s);
    Failure::refused("nothing was restored, because objects of the manifests were deleted more than once")
        .hint("to choose, run the command in a terminal without --yes")
        .hint_if(is_apart, format!("for only the last deletion, add --since={}", time(since_s)))
}

fn ambiguous(selection: &Selection, rows: &[Deletion<'_>], out: &mut Report<'_>) -> Failure {
    if let Some(first) = rows.first() {
        let text = format!(
            "To take back {}, and be told what went at the same time:",
            print::subject(first.headline())
        );
        let undo = Command::plugin("undo").namespace(&first.headline().id.namespace);
        out.advise(&text, undo.word(&first.headline().uid).word("--yes"));
    }
    let has_since = selection.since_s.is_some();
    Failure::refused("nothing was restored, because the arguments do not say which deletion is meant")
        .hint_if(has_since, "one may be older than --since, or a name was deleted twice")
        .hint(match selection.intent() {
            Intent::Named => "name the UID, which -o wide shows",
            _ => "name the objects, or their UIDs, which -o wide shows",
        })
        .hint_if(!has_since, "or add --since to take back all of a period")
}
