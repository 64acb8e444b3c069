//! The table of limits: how many slots each class of work has, who may take one, and why (F2).

use std::time::Duration;

/// A class of work that needs a slot.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
#[non_exhaustive]
pub enum Class {
    /// An attempt that reads many owners.
    ManyOwners,
    /// The same, for a limited time, while other namespaces hold all slots of [`Class::ManyOwners`].
    ManyOwnersBriefly,
    /// An attempt that reads or changes an object with a huge number of owner references.
    HugeObject,
    /// A read that checks whether an owner exists that is known only from references.
    VirtualOwnerRead,
    /// A search for dependents. It also needs a slot of [`Class::FirstSearch`] or of [`Class::RepeatedSearch`].
    Search,
    /// A search in a namespace that was not searched recently.
    FirstSearch,
    /// A search in a namespace that was searched recently.
    RepeatedSearch,
    /// An attempt of an orphaning owner.
    Orphaning,
    /// An additional thread that releases the dependents of an orphaning owner.
    ReleaseThread,
}

/// The limits of one class.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Limit {
    /// The number of slots for all namespaces together.
    pub total: usize,
    pub share: Share,
    /// A slot counts towards `total` only for this long.
    pub counts_for: Duration,
    /// After this time, the holder must give up its slot if another namespace waits for one.
    pub expires_after: Duration,
    pub retry: Retry,
}

/// How many slots of a class one namespace may hold.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Share {
    One,
    /// One for each object that is named in a request for a slot.
    OnePerObject,
    /// Four fifths of the slots that other namespaces have left, so that the next namespace finds some too. It always
    /// gets its first slot, even beyond the total.
    Most,
}

/// When work that gets no slot is tried again.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Retry {
    /// Namespaces get free slots in the order in which they asked. Retries come after `delay` or more, `step` apart.
    InTurn { delay: Duration, step: Duration },
    /// The retries of each namespace come after `delay` or more, `step` apart. They do not delay those of other tenants.
    PerNamespace { delay: Duration, step: Duration },
    /// The caller keeps its own order of the waiting work. It asks again when a slot is released, or after `delay`.
    ByCaller { delay: Duration },
}

const SECOND: Duration = Duration::from_secs(1);

impl Class {
    /// The limits of this class, if each queue has this number of workers.
    pub(crate) fn limit(self, workers: usize) -> Limit {
        // Attempts that can occupy a worker for minutes. Each retry scans all owner references of an object, which may
        // have tens of thousands, so the retries are spread out.
        let long_attempts = |total: usize| Limit {
            total: total.max(1),
            share: Share::One,
            counts_for: Duration::MAX,
            expires_after: Duration::MAX,
            retry: Retry::InTurn { delay: SECOND, step: Duration::from_millis(10) },
        };
        let searches = |total| Limit { retry: Retry::ByCaller { delay: SECOND }, ..long_attempts(total) };
        let unlimited = long_attempts(usize::MAX);
        match self {
            // Most workers must remain for ordinary objects.
            Class::ManyOwners => long_attempts(workers / 4),
            // The slots of `ManyOwners` can stay taken for minutes. A second is enough for hundreds of ordinary owners.
            Class::ManyOwnersBriefly => Limit { expires_after: SECOND, ..long_attempts(workers / 4) },
            // A response with such an object takes up to 15 MB (F3). The slots are separate, so that other long attempts
            // do not wait for these objects.
            Class::HugeObject => long_attempts(workers / 8),
            // An attempt keeps its worker until it ends, because a new attempt would also release the objects that an
            // operator has created as replacements. The spare workers are left for the first owners of other namespaces.
            Class::Orphaning => Limit {
                share: Share::Most,
                retry: Retry::PerNamespace {
                    delay: Duration::from_millis(100),
                    step: Duration::from_millis(1),
                },
                ..long_attempts(workers)
            },
            // If each patch waits for a webhook, only more patches at once shorten the deletion. kube-controller-manager
            // has no limit, and needs a gigabyte of memory for 5,000 dependents.
            Class::ReleaseThread => Limit {
                share: Share::Most,
                retry: Retry::ByCaller { delay: SECOND },
                ..long_attempts(workers.saturating_mul(12))
            },
            // References can name one slow object with thousands of UIDs. Waiting for its read could occupy all workers.
            // The step is usually enough for one read.
            Class::VirtualOwnerRead => Limit {
                share: Share::OnePerObject,
                retry: Retry::PerNamespace {
                    delay: Duration::from_millis(10),
                    step: Duration::from_millis(10),
                },
                ..unlimited
            },
            // Each search takes several threads and connections.
            Class::Search => searches(32),
            // More searches would only compete for the server's capacity. A slow one must not block other namespaces.
            Class::FirstSearch => Limit { counts_for: SECOND, ..searches(8) },
            // A tenant that keeps causing searches in many namespaces could overload the API server.
            Class::RepeatedSearch => Limit { counts_for: 5 * SECOND, ..searches(2) },
        }
    }
}
