//! Compares the settings that protect data with those of the leader, who publishes them in the Lease (R3b).

use std::collections::BTreeMap;
use std::fmt;
use std::sync::Mutex;

use gc_threads::lock;
use log::{info, warn};
use serde::{Deserialize, Serialize};

/// The annotation of the Lease that has the leader's settings.
pub const ANNOTATION: &str = "gc-daemon/leader-settings";

/// The values of flags, by their names. Equal settings must have equal text.
pub type Values = BTreeMap<String, String>;

/// The settings of this instance, and how they compare.
#[derive(Debug, Default)]
pub struct Safeguards {
    own: Mutex<Values>,
    /// `None` unless another instance leads.
    comparison: Mutex<Option<Comparison>>,
}

/// The value of [`ANNOTATION`].
#[derive(Deserialize, Serialize)]
struct Published {
    /// A leader of an older version leaves the annotation of its predecessor in the Lease.
    holder: String,
    flags: Values,
}

/// The settings of a standby, compared with the leader's.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase", tag = "state", content = "differences")]
pub(crate) enum Comparison {
    Same,
    Different(Vec<Difference>),
    /// The leader has not published its settings.
    Unknown,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub(crate) struct Difference {
    flag: String,
    here: String,
    leader: String,
}

impl Safeguards {
    /// Sets these values of this instance, and keeps its others.
    pub fn update(&self, values: Values) {
        lock(&self.own).extend(values);
    }

    /// The value of [`ANNOTATION`] for a Lease that this instance holds under the name `holder`.
    pub fn annotation(&self, holder: &str) -> String {
        let published = Published { holder: holder.to_owned(), flags: lock(&self.own).clone() };
        serde_json::to_string(&published).unwrap_or_default()
    }

    /// Compares with the `annotation` of a Lease that another instance holds, and logs the result if it is news.
    pub fn compare(&self, leader: &str, annotation: &str) {
        let comparison = compare(&lock(&self.own), leader, annotation);
        let before = lock(&self.comparison).replace(comparison.clone());
        if before.as_ref() == Some(&comparison) {
            return;
        }
        match comparison {
            Comparison::Different(_) => warn!("the settings that protect data are {comparison}"),
            Comparison::Same if before.is_none() => {}
            Comparison::Same | Comparison::Unknown => {
                info!("the settings that protect data are {comparison}");
            }
        }
    }

    /// Forgets the comparison, because no other instance leads.
    pub fn forget_leader(&self) {
        *lock(&self.comparison) = None;
    }

    pub(crate) fn comparison(&self) -> Option<Comparison> {
        lock(&self.comparison).clone()
    }

    /// The number of settings that are known to differ.
    pub(crate) fn differences_len(&self) -> usize {
        match &*lock(&self.comparison) {
            Some(Comparison::Different(differences)) => differences.len(),
            _ => 0,
        }
    }
}

/// A flag that only one of the two versions publishes is no difference.
fn compare(own: &Values, leader: &str, annotation: &str) -> Comparison {
    let published = serde_json::from_str::<Published>(annotation).ok();
    let Some(published) = published.filter(|published| published.holder == leader) else {
        return Comparison::Unknown;
    };
    let mut differences = Vec::new();
    for (flag, leader) in published.flags {
        if let Some(here) = own.get(&flag).filter(|here| **here != leader) {
            differences.push(Difference { flag, here: here.clone(), leader });
        }
    }
    if differences.is_empty() { Comparison::Same } else { Comparison::Different(differences) }
}

impl fmt::Display for Comparison {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Same => f.write_str("the same as the leader's"),
            Self::Unknown => {
                f.write_str("not compared, because the leader does not publish its own; upgrade it")
            }
            Self::Different(differences) => {
                f.write_str("different from the leader's, so what is deleted depends on who leads: ")?;
                for Difference { flag, here, leader } in differences {
                    write!(f, "--{flag} is {} here and {} there; ", or_not_set(here), or_not_set(leader))?;
                }
                f.write_str("give all instances the same flags")
            }
        }
    }
}

fn or_not_set(value: &str) -> &str {
    if value.is_empty() { "not set" } else { value }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn r3b_only_the_holders_own_settings_are_compared() {
        let own = Values::from([("cascade-limit".into(), "data".into()), ("older".into(), "a".into())]);
        let annotation = r#"{"holder":"a","flags":{"cascade-limit":"data","newer":"b"}}"#;
        assert_eq!(compare(&own, "a", annotation), Comparison::Same);
        assert_eq!(compare(&own, "b", annotation), Comparison::Unknown);
        assert_eq!(compare(&own, "a", ""), Comparison::Unknown);
    }
}
