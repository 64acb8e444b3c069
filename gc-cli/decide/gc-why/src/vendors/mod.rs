//! What is known about single products. The rules name no product except Helm; they ask this table.
//!
//! What is known about a finalizer and its controller is in gc-loss's `finalizers.tsv`.

mod habit;
mod table;

pub(crate) use habit::{Drain, Habit, Host, Source};

pub(crate) fn habits() -> impl Iterator<Item = &'static Habit> + Clone {
    table::VENDORS.iter().flat_map(|(_, habits)| *habits)
}

/// Iterates over the habits that match a pattern: `known!(Habit::Tool(name) => name)`.
macro_rules! known {
    ($habit:pat => $value:expr) => {
        $crate::vendors::habits().filter_map(|habit| match habit {
            $habit => Some($value),
            _ => None,
        })
    };
}
pub(crate) use known;

/// The objects for which `finalizer` keeps an object of this kind.
pub(crate) fn users_of(kind: &str, finalizer: &str) -> Option<&'static habit::Users> {
    known!(Habit::KeptForUsers(users) => users)
        .find(|it| kind.ends_with(it.kind) && finalizer.contains(it.finalizer))
}
