//! The commands with which a person changes a volume. None needs gc-daemon.
//!
//! A command can be run long after it was printed. So each that can lead to a loss is a JSON patch, which first tests
//! that the volume is still in the state for which it was meant.

use gc_api::shell_word;
use serde_json::{Value, json};

use super::{Reclaim, Volume, keys};

/// Something that a person can do with a volume.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Advice {
    /// Set the policy Retain.
    Retain,
    /// The same for a terminating volume. The object then goes, so the command prints it.
    RetainAndPrint,
    /// Free a volume that is in the trash.
    Free,
    /// The same, if somebody has removed its label.
    FreeUnmarked,
    /// The same, if the plugin has retained it for a restore.
    FreeRetained,
    /// Free a volume that is released and retained, by giving it this policy.
    FreeReleased(Reclaim),
    /// Free a marked volume whose claim is gone, and which gc-daemon has not put into the trash.
    Unmark,
    /// Take a volume out of the trash, for this claim.
    Bind {
        /// The namespace of the claim.
        namespace: String,
        /// The name of the claim.
        name: String,
    },
    /// Give a bound legacy volume the policy Delete back, so that the trash marks it.
    Convert,
    /// Let a legacy volume keep the policy Retain, and end the reports about it.
    AcceptRetain,
    /// Reserve a retained volume for the successor of its terminating claim, which has this UID.
    Reserve(String),
    /// Set the policy Retain until the rescue is finished, for somebody who cannot see the present one. The patch fails
    /// for a volume without annotations; a provisioner gives each some.
    RetainForRescue,
}

impl Advice {
    /// The patch of [`Advice::RetainForRescue`]. As YAML, it means the same between the double quotes of every shell.
    pub const RECORDING_PATCH: &'static str = "[{op: copy, from: /spec/persistentVolumeReclaimPolicy, \
        path: /metadata/annotations/kubectl-gc~1patched-policy}, \
        {op: add, path: /spec/persistentVolumeReclaimPolicy, value: Retain}]";

    /// How to keep this volume for good.
    pub fn retain(volume: &Volume<'_>) -> Advice {
        if volume.is_terminating() { Advice::RetainAndPrint } else { Advice::Retain }
    }

    /// How to free this volume, which is in the trash or kept for a restore.
    pub fn free(volume: &Volume<'_>) -> Advice {
        match volume.earlier_policy() {
            Some(_) if volume.is_in_trash => Advice::FreeRetained,
            Some(policy) => Advice::FreeReleased(policy),
            None if volume.mark().stops_release() => Advice::Free,
            None => Advice::FreeUnmarked,
        }
    }

    /// What the command is for, as a clause that precedes it.
    pub fn purpose(&self) -> &'static str {
        match self {
            Advice::Retain => "to keep the disk for good",
            Advice::RetainForRescue => "to keep the disk until the rescue is finished",
            Advice::RetainAndPrint => {
                "to keep the disk for good; the object then goes, and undo cannot bring it back, so save the output"
            }
            Advice::Free
            | Advice::FreeUnmarked
            | Advice::FreeRetained
            | Advice::FreeReleased(_)
            | Advice::Unmark => "to destroy the disk and its data now",
            Advice::Bind { .. } => "to give the claim this volume, with its data",
            Advice::Convert => {
                "if nobody relies on Retain, give it the policy Delete back, with which the trash keeps it"
            }
            Advice::AcceptRetain => "to keep Retain",
            Advice::Reserve(_) => "to give it to the next claim of the same name",
        }
    }

    /// Whether the command destroys the disk.
    pub fn destroys_data(&self) -> bool {
        matches!(
            self,
            Advice::Free
                | Advice::FreeUnmarked
                | Advice::FreeRetained
                | Advice::FreeReleased(_)
                | Advice::Unmark
        )
    }

    /// The arguments of `kubectl patch pv NAME`.
    pub fn arguments(&self) -> Vec<String> {
        let phase = |phase: &str| operation("test", "/status/phase", phase);
        let policy =
            |policy: Reclaim| operation("add", "/spec/persistentVolumeReclaimPolicy", policy.as_str());
        let label = pointer("labels", keys::LABEL);
        // Only a volume in the trash has the record.
        let leave_trash = removal(&pointer("annotations", keys::RECORD));
        // With a UID that no claim has, Kubernetes releases the volume.
        let release = operation("add", "/spec/claimRef/uid", "freed");
        let operations = match self {
            Advice::Retain => return vec!["-p".into(), Volume::RETAIN_PATCH.into()],
            Advice::RetainAndPrint => {
                return ["-p", Volume::RETAIN_PATCH, "-o", "yaml"].map(String::from).into();
            }
            Advice::RetainForRescue => {
                let manager = format!("--field-manager={}", keys::ADMINISTRATOR_MANAGER);
                return vec![manager, "--type=json".into(), "-p".into(), Advice::RECORDING_PATCH.into()];
            }
            Advice::FreeRetained => {
                vec![phase("Available"), leave_trash, removal(&label), release, policy(Reclaim::Delete)]
            }
            Advice::Free => vec![phase("Available"), leave_trash, removal(&label), release],
            Advice::FreeUnmarked => vec![phase("Available"), leave_trash, release],
            Advice::FreeReleased(earlier) => vec![phase("Released"), policy(*earlier)],
            // If it has a claim again by then, this changes nothing that lasts.
            Advice::Unmark => vec![operation("test", &label, "true"), removal(&label)],
            Advice::Bind { namespace, name } => vec![
                phase("Available"),
                leave_trash,
                operation("add", "/spec/claimRef", json!({"namespace": namespace, "name": name})),
            ],
            Advice::Convert => {
                vec![
                    phase("Bound"),
                    removal(&pointer("annotations", keys::LEGACY_PERIOD)),
                    policy(Reclaim::Delete),
                ]
            }
            Advice::Reserve(uid) => {
                vec![operation("test", "/spec/claimRef/uid", uid.as_str()), removal("/spec/claimRef/uid")]
            }
            Advice::AcceptRetain => vec![removal(&pointer("annotations", keys::LEGACY_PERIOD))],
        };
        vec!["--type=json".into(), "-p".into(), Value::from(operations).to_string()]
    }

    /// The command for a shell, without the flags that select the cluster.
    pub fn command(&self, volumes: &[&str]) -> String {
        let arguments = self.arguments();
        let words = volumes.iter().copied().chain(arguments.iter().map(String::as_str));
        let quote = |word| match word {
            Volume::RETAIN_PATCH => Volume::QUOTED_RETAIN_PATCH.to_owned(),
            other => shell_word(other),
        };
        let words: Vec<String> = words.map(quote).collect();
        format!("kubectl patch pv {}", words.join(" "))
    }
}

fn operation(verb: &str, path: &str, value: impl Into<Value>) -> Value {
    json!({"op": verb, "path": path, "value": value.into()})
}

/// It fails if the field is missing.
fn removal(path: &str) -> Value {
    json!({"op": "remove", "path": path})
}

fn pointer(map: &str, key: &str) -> String {
    format!("/metadata/{map}/{}", key.replace('/', "~1"))
}
