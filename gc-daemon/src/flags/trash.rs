//! The flags of the trash.

use std::path::PathBuf;
use std::time::Duration;

use super::values;

#[derive(Clone, Debug, PartialEq, clap::Args)]
#[group(skip)]
pub(crate) struct TrashFlags {
    /// Let PVs outlive their PVCs for this time, such as 24h, and then destroy them.
    ///
    /// This needs the admission policy in deploy/trash.yaml, and concerns provisioned PVs with the reclaim policy
    /// Delete. With 0, bound PVs are no longer kept. See docs/trash.md.
    #[arg(long, value_name = "DURATION", help_heading = "Trash", value_parser = values::whole_seconds)]
    pub(crate) keep_volumes_for: Option<Duration>,

    /// The storage classes whose PVs are kept; by default *, which is all whose storage is not used again.
    ///
    /// Name a class only if no later PV of it can get the storage of an earlier one. Otherwise, new
    /// PVCs can lose their data. To keep one more class than by default, write '*,NAME'.
    #[arg(long, value_name = "LIST", help_heading = "Trash", value_delimiter = ',', value_parser = values::object_name_or_all)]
    pub(crate) keep_volumes_classes: Vec<String>,

    /// Keep deleted objects in this directory, encrypted, for `kubectl gc undo`.
    ///
    /// Each instance needs its own directory.
    #[arg(long, value_name = "DIR", help_heading = "Trash", value_parser = values::path)]
    pub(crate) trash_dir: Option<PathBuf>,

    /// The Secret with the key of the trash; if it is empty, gc-daemon creates a key in it.
    #[arg(long, value_name = "NAMESPACE/NAME", help_heading = "Trash", value_parser = values::namespaced_name)]
    #[arg(default_value = "kube-system/gc-daemon-trash")]
    pub(crate) trash_key_secret: String,

    /// How long the trash keeps an object.
    #[arg(long, value_name = "DURATION", help_heading = "Trash", default_value = "168h", value_parser = values::trash_age)]
    pub(crate) trash_max_age: Duration,

    /// The size of the trash; beyond it, the largest namespace loses its oldest objects.
    #[arg(long, value_name = "SIZE", help_heading = "Trash", default_value = "1Gi", value_parser = values::trash_size)]
    pub(crate) trash_max_size: u64,
}

impl TrashFlags {
    pub(super) fn is_on(&self) -> bool {
        self.keep_volumes_for.is_some() || self.trash_dir.is_some()
    }
}
