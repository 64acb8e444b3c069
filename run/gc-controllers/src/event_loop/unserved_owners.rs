//! Warns about owner references to kinds that the API server does not serve, such as `Configmap`.

use std::collections::BTreeSet;

use gc_api::quoted;
use gc_core::watches::UnservedOwner;
use log::warn;

use crate::workers::Shared;

/// A process warns about this many kinds. `/status` shows those that objects wait for at the moment.
const WARNINGS_MAX: usize = 100;
/// How many kinds one call looks at. Each needs a search while the state is locked.
const KINDS_AT_ONCE: usize = 10;
/// Kinds are remembered by this many characters, because a reference can contain any text.
const NAME_CHARS_MAX: usize = 253;

/// The kinds that were found, as `KIND.API_VERSION`.
#[derive(Debug, Default)]
pub(super) struct UnservedOwners {
    warned: BTreeSet<String>,
    /// Those of the previous call. A kind must be found twice, because discovery lags behind a new definition.
    found: BTreeSet<String>,
}

impl UnservedOwners {
    /// Call this about once per second.
    pub(super) fn warn(&mut self, shared: &Shared) {
        let max = KINDS_AT_ONCE.min(WARNINGS_MAX.saturating_sub(self.warned.len()));
        let is_known = |api_version: &str, kind: &str| self.warned.contains(&name(api_version, kind));
        let owners = shared.state().unserved_owners(max, is_known);
        let before = std::mem::take(&mut self.found);
        for UnservedOwner { dependent, api_version, kind, similar, .. } in owners {
            let kind = name(&api_version, &kind);
            if !before.contains(&kind) {
                self.found.insert(kind);
                continue;
            }
            let advice = similar.map(|(version, kind)| format!("; did you mean {}?", name(&version, &kind)));
            warn!(
                "{dependent} is not collected: the API server does not serve {kind}, the kind of its owner{}",
                advice.unwrap_or_default()
            );
            self.warned.insert(kind);
        }
    }
}

fn name(api_version: &str, kind: &str) -> String {
    let short = |text: &str| quoted(&text.chars().take(NAME_CHARS_MAX).collect::<String>()).to_string();
    format!("{}.{}", short(kind), short(api_version))
}
