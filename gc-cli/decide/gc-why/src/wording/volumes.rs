//! One command for the volumes of several answers.

use gc_api::ObjectId;
use gc_print::Command;
use gc_volumes::Advice;

use super::command;
use crate::diagnosis::Diagnosis;
use crate::finding::Step;

/// The command that frees each volume in the trash for which these answers give such a command, and which no claim
/// waits for. `None` unless there are several.
pub fn command_to_free_all(diagnoses: &[Diagnosis]) -> Option<Command> {
    let mut volumes: Vec<&ObjectId> = Vec::new();
    for finding in diagnoses.iter().flat_map(|diagnosis| diagnosis.causes.iter().chain(&diagnosis.notes)) {
        let is_awaited =
            finding.steps.iter().any(|step| matches!(step, Step::ChangeVolume(_, Advice::Bind { .. })));
        for step in finding.steps.iter().filter(|_| !is_awaited) {
            if let Step::ChangeVolume(volume, Advice::Free) = step {
                volumes.push(volume);
            }
        }
    }
    volumes.sort_unstable();
    volumes.dedup();
    (1 < volumes.len()).then(|| command::on_volumes(&volumes, &Advice::Free))
}
