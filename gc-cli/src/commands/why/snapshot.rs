//! `why --snapshot FILE` and `why --from FILE`.

use std::collections::BTreeMap;
use std::fs;
use std::io::{self, Write};
use std::path::Path;

use gc_why::{Diagnosis, Facts, Snapshot, Subject, diagnose};

use super::print::print;
use crate::cluster::ClusterView;
use crate::input::{self, ReadError};
use crate::output::coverage::Coverage;
use crate::output::failure::Failure;
use crate::output::report::Report;
use crate::save::create_private;

pub(super) fn save(
    cluster: &ClusterView,
    subjects: Vec<Subject>,
    facts: Facts,
    path: &Path,
    out: &mut Report<'_>,
) {
    let mut snapshot = Snapshot::default();
    (snapshot.subjects, snapshot.facts, snapshot.selects_many) = (subjects, facts, cluster.selects_many);
    (snapshot.failures, snapshot.footer) = (cluster.failures(), cluster.footer(out.style));
    snapshot.not_included = cluster.not_included();
    match write(path, &snapshot.to_text()) {
        Ok(()) => out.warn(format!(
            "{} has no data of Secrets, but names, statuses, events and lines of logs; read it before you share it",
            path.display()
        )),
        Err(error) => out.fail(Failure::new(format!("--snapshot: cannot create {}", path.display())).because(error)),
    }
}

/// Leaves no partial file, as with a full disk, because the next attempt would refuse to replace it.
fn write(path: &Path, text: &str) -> io::Result<()> {
    let written = create_private(path)?.write_all(text.as_bytes());
    written.inspect_err(|_| _ = fs::remove_file(path))
}

fn read(path: &Path) -> Result<Snapshot, String> {
    let bytes = input::read_file(path, Snapshot::is_start).map_err(|error| match error {
        ReadError::Io(error) => gc_client::file_error(path, &error, "check the path"),
        ReadError::TooLarge => format!("{error}, and does not begin as a file of why --snapshot"),
    })?;
    let text = gc_client::decode_text(&bytes).ok_or("it is not a text file")?;
    Snapshot::from_text(&text)
}

/// A snapshot in place of a cluster.
struct Stored {
    snapshot: Snapshot,
}

/// Prints the answers to the questions in a snapshot, and returns the exit status.
pub(crate) fn replay(path: &Path, mut out: Report<'_>) -> Result<u8, Failure> {
    let mut snapshot = read(path)
        .map_err(|error| Failure::new(format!("--from: cannot read {}", path.display())).because(error))?;
    let diagnoses: Vec<Diagnosis> =
        snapshot.subjects.iter().map(|it| diagnose(&snapshot.facts, it, out.style.is_wide)).collect();
    if !snapshot.facts.take_open_questions().is_empty() {
        let reason = "this version needs facts that it does not have";
        snapshot.failures.insert("the snapshot".into(), reason.into());
    }
    out.has_items = snapshot.selects_many;
    for (subject, diagnosis) in snapshot.subjects.iter().zip(&diagnoses) {
        print(diagnosis, out.style.for_diagnosis(), &mut out);
        if let (Subject::Gone(_, name), false) = (subject, diagnosis.has_cause()) {
            out.fail(Failure::new(format!("{name} did not exist, and the snapshot does not say why")));
        }
    }
    Ok(out.finish(&Stored { snapshot }, Ok(diagnoses.iter().any(Diagnosis::needs_attention))))
}

impl Coverage for Stored {
    fn failures(&self) -> BTreeMap<String, String> {
        self.snapshot.failures.clone()
    }

    fn not_included(&self) -> Vec<String> {
        self.snapshot.not_included.clone()
    }

    fn footer(&self, _: &crate::output::style::Style) -> Vec<String> {
        self.snapshot.footer.clone()
    }

    fn implied_namespace(&self) -> &str {
        ""
    }
}
