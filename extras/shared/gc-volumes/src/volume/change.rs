//! Every patch that gc-daemon or the plugin sends to a volume.

use gc_api::ObjectExt;
use serde_json::{Value, json};

use super::{Evidence, Mark, Phase, Reclaim, Record, Volume, keys};

/// A change of a volume.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Change<'a> {
    /// Adds the label, so that the admission policy stops its release.
    Mark {
        /// How long it is kept at most.
        period_s: i64,
    },
    /// Removes the label. If its claim is gone, Kubernetes then does what it would have done.
    Unmark,
    /// Puts it into the trash.
    Keep(Record<'a>),
    /// Changes its time in the trash.
    Count(Record<'a>),
    /// Takes it out of the trash, and lets Kubernetes release it. **With the policy Delete, this destroys its data.**
    Release,
    /// Reserves it for the next claim with the name of its earlier one. No other claim can take it.
    ReserveForRestore,
    /// Sets the policy Retain, and records the earlier one for a restore.
    Retain,
    /// Puts this earlier policy back. Only for a volume whose claim lives on.
    PutBack(Reclaim),
    /// Records why its storage counts as its own, for the plugin, which does not know gc-daemon's flags.
    RecordEvidence(Evidence),
    /// Like [`Change::Unmark`], and records that the reason is a lack of evidence.
    UnmarkWithoutEvidence,
}

impl Volume<'_> {
    /// Whether [`Change::Retain`] has to come before a deletion of the claim that is to keep the data for good.
    pub fn needs_retain(&self) -> bool {
        // `--keep-volumes-for=0`, or a gc-daemon that was not upgraded, would put Delete back on a legacy volume.
        self.policy.destroys_data() || self.is_legacy()
    }

    /// The merge patch for a change. It names the UID and the resourceVersion, so it fails if anybody else has changed
    /// the volume since it was read.
    pub fn patch(&self, change: Change<'_>) -> Value {
        let mut patch = json!({"metadata": {"uid": self.uid, "resourceVersion": self.version()}});
        let claim_name = self.claim.map_or("", |claim| claim.name);
        match change {
            Change::Mark { period_s } => {
                set_label(&mut patch, "true");
                annotate(&mut patch, keys::PERIOD, period_s.to_string());
                self.remove_annotations(&mut patch, &[keys::RECORD]);
                self.remove_legacy_annotations(&mut patch);
            }
            Change::Unmark => self.unmark(&mut patch),
            Change::RecordEvidence(evidence) => set_evidence(&mut patch, evidence),
            Change::UnmarkWithoutEvidence => {
                self.unmark(&mut patch);
                set_evidence(&mut patch, Evidence::None);
            }
            Change::Keep(record) => {
                set_label(&mut patch, "kept");
                annotate(&mut patch, keys::RECORD, record.to_annotation(self.uid));
                set_claim(&mut patch, &format!("{}{claim_name}", keys::RESERVATION_PREFIX), None);
            }
            Change::Count(record) => annotate(&mut patch, keys::RECORD, record.to_annotation(self.uid)),
            Change::Release => {
                self.unmark(&mut patch);
                set_claim(&mut patch, claim_name, self.claim_uid());
            }
            Change::ReserveForRestore => {
                if self.mark() == Mark::Kept {
                    set_label(&mut patch, "true");
                }
                self.remove_annotations(&mut patch, &[keys::RECORD]);
                // The phase is about to change, and with it the only sign of an administrator's late patch.
                if self.was_retained_late()
                    && self.retained_from().is_some()
                    && self.annotation(keys::RETAINED_LATE).is_none()
                {
                    annotate(&mut patch, keys::RETAINED_LATE, "true");
                }
                set_claim(&mut patch, claim_name, None);
            }
            Change::Retain => {
                // A legacy volume gets no record, because a person may rely on its Retain.
                if self.policy.destroys_data() {
                    let record = format!("{},{}", self.policy.as_str(), self.claim_uid().unwrap_or_default());
                    annotate(&mut patch, keys::EARLIER_POLICY, record);
                    // The patch names this version, so the phase says whether a provisioner can have begun.
                    if self.phase == Phase::Released {
                        annotate(&mut patch, keys::RETAINED_LATE, "true");
                    } else {
                        self.remove_annotations(&mut patch, &[keys::RETAINED_LATE]);
                    }
                }
                self.remove_legacy_annotations(&mut patch);
                patch["spec"] = json!({"persistentVolumeReclaimPolicy": "Retain"});
            }
            Change::PutBack(policy) => {
                self.remove_annotations(
                    &mut patch,
                    &[keys::EARLIER_POLICY, keys::PATCHED_POLICY, keys::COMMANDS, keys::RETAINED_LATE],
                );
                self.remove_legacy_annotations(&mut patch);
                patch["spec"] = json!({"persistentVolumeReclaimPolicy": policy.as_str()});
            }
        }
        patch
    }

    fn unmark(&self, patch: &mut Value) {
        // A person's exemption stays.
        if matches!(self.object.label(keys::LABEL), Some("true" | "kept")) {
            set_label(patch, Value::Null);
        }
        if self.object.label(keys::EVIDENCE).is_some() {
            patch["metadata"]["labels"][keys::EVIDENCE] = Value::Null;
        }
        self.remove_annotations(patch, &[keys::PERIOD, keys::RECORD]);
    }

    fn remove_legacy_annotations(&self, patch: &mut Value) {
        if !self.has_legacy_exemption() {
            self.remove_annotations(patch, &[keys::LEGACY_PERIOD, keys::LEGACY_COUNTDOWN]);
        }
    }

    fn remove_annotations(&self, patch: &mut Value, keys: &[&str]) {
        for key in keys.iter().filter(|key| self.annotation(key).is_some()) {
            annotate(patch, key, Value::Null);
        }
    }
}

/// Whether the volume that the API server has `stored` has the policy and the claim of `patch`. A webhook can put either
/// back, and the request still succeeds.
pub fn is_stored(patch: &Value, stored: &Value) -> bool {
    let fields = ["/spec/persistentVolumeReclaimPolicy", "/spec/claimRef/name", "/spec/claimRef/uid"];
    fields.into_iter().all(|field| match patch.pointer(field) {
        Some(wanted) => wanted == stored.pointer(field).unwrap_or(&Value::Null),
        None => true,
    })
}

fn set_label(patch: &mut Value, value: impl Into<Value>) {
    patch["metadata"]["labels"][keys::LABEL] = value.into();
}

fn set_evidence(patch: &mut Value, evidence: Evidence) {
    patch["metadata"]["labels"][keys::EVIDENCE] = evidence.label().into();
}

fn annotate(patch: &mut Value, key: &str, value: impl Into<Value>) {
    patch["metadata"]["annotations"][key] = value.into();
}

fn set_claim(patch: &mut Value, name: &str, uid: Option<&str>) {
    patch["spec"]["claimRef"] = json!({"name": name, "uid": uid, "resourceVersion": null});
}
