//! What happens to the data of a volume.

use super::{Countdown, Evidence, Reclaim, Volume, format_time};

/// What happens to the data of a volume if nobody acts.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Fate {
    /// It is destroyed when its claim goes, or is being destroyed. For a marked volume, also see
    /// [`Volume::countdown_if_claim_goes`].
    DestroyedWithClaim,
    /// It is in the trash, and is destroyed at this time at the earliest, in seconds since the Unix epoch.
    KeptUntil(i64),
    /// It stays until a claim is bound to it again. Afterwards, it goes with that claim.
    KeptForRestore,
    /// It stays until a person changes the volume.
    KeptForGood,
}

impl Volume<'_> {
    /// What happens to its data. `now_s` matters only for a countdown that gc-daemon has yet to begin.
    pub fn fate(&self, now_s: i64) -> Fate {
        if self.policy == Reclaim::Retain {
            return if self.earlier_policy().is_some() { Fate::KeptForRestore } else { Fate::KeptForGood };
        }
        if self.is_in_trash {
            return self.fate_in_trash(now_s);
        }
        match self.claim {
            Some(claim) if claim.uid.is_none() => Fate::KeptForRestore,
            _ => Fate::DestroyedWithClaim,
        }
    }

    /// Whether its data goes with the claim that it names, without a time in the trash that is certain.
    pub fn goes_with_claim(&self) -> bool {
        self.claim_uid().is_some() && self.policy.destroys_data() && !self.is_in_trash
    }

    /// Whether its data is to be destroyed, with its claim or after its time in the trash.
    pub fn can_expire(&self) -> bool {
        self.goes_with_claim() || self.is_in_trash && self.policy.destroys_data()
    }

    /// Whether it has to be retained now, for its data to be there in `margin_s` seconds.
    pub fn is_at_risk(&self, now_s: i64, margin_s: i64) -> bool {
        match self.fate(now_s) {
            Fate::DestroyedWithClaim => true,
            Fate::KeptUntil(until_s) => until_s <= now_s.saturating_add(margin_s),
            Fate::KeptForRestore | Fate::KeptForGood => false,
        }
    }

    fn fate_in_trash(&self, now_s: i64) -> Fate {
        let is_never_freed = self.is_protected() || self.has_recorded(Evidence::None);
        let Some(record) = self.record.filter(|_| !is_never_freed) else { return Fate::KeptForGood };
        if let Some(deleted_s) = self.deleted_in_trash_s() {
            return Fate::KeptUntil(deleted_s);
        }
        let restarted = || Countdown::new(self.period_s().unwrap_or(0), now_s);
        Fate::KeptUntil(record.countdown.unwrap_or_else(restarted).until_s)
    }
}

impl Fate {
    /// The time of [`Fate::KeptUntil`] in RFC 3339.
    pub fn until(self) -> Option<String> {
        if let Fate::KeptUntil(until_s) = self { Some(format_time(until_s)) } else { None }
    }

    /// The words that follow "its data is".
    pub fn describe(self, now_s: i64) -> String {
        match self {
            Fate::DestroyedWithClaim => "destroyed with its claim".into(),
            Fate::KeptUntil(until_s) if until_s < now_s => {
                format!("due to be destroyed since {}", format_time(until_s))
            }
            Fate::KeptUntil(until_s) => format!("kept until {}, and then destroyed", format_time(until_s)),
            Fate::KeptForRestore => "kept for a restore".into(),
            Fate::KeptForGood => "kept for good".into(),
        }
    }
}
