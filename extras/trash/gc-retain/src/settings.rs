//! The flags of the trash's volumes.

use std::time::Duration;

/// The entry of [`Settings::classes`] for each class whose volumes show that their storage is their own.
const ALL_CLASSES: &str = "*";

/// The values of the flags.
#[derive(Clone, Debug)]
pub struct Settings {
    /// How long a volume outlives its claim. With zero, bound volumes lose their mark.
    pub period: Duration,
    /// The storage classes whose volumes are kept. A name is the administrator's word that no later volume gets the
    /// storage of an earlier one. `*`, or an empty list, selects the volumes for which there is other evidence.
    pub classes: Vec<String>,
}

impl Settings {
    pub(crate) fn names(&self, class: &str) -> bool {
        self.classes.iter().any(|name| name == class)
    }

    pub(crate) fn selects(&self, class: &str) -> bool {
        self.classes.is_empty() || self.names(ALL_CLASSES) || self.names(class)
    }

    /// The flag that keeps this class, and all that is kept now.
    pub(crate) fn flag_with(&self, class: &str) -> String {
        let present = if self.classes.is_empty() { ALL_CLASSES.into() } else { self.classes.join(",") };
        format!("--keep-volumes-classes='{present},{class}'")
    }
}
