//! What a finalizer destroys, and which kinds are data themselves.

use gc_api::{ObjectExt, is_built_in};
use serde_json::Value;

use crate::condition::Condition;
use crate::pattern::matches;

/// The table of finalizers, with a header and tab-separated columns. The README describes them. gc-core reads the
/// columns about controllers.
pub static FINALIZERS: &str = include_str!("finalizers.tsv");

/// What sort of thing is destroyed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Class {
    /// The contents of a disk, a pool or a bucket.
    Volume,
    /// A database, a table or a queue.
    Database,
    /// A snapshot or a backup.
    Backup,
    /// A resource outside the cluster, such as a machine or a network.
    Cloud,
    /// A password or a key.
    Secret,
    /// Other objects, which can have data: those that an application has deployed.
    Objects,
    /// It depends on code that the table cannot know, such as the handlers of an operator.
    Unknown,
    /// Something that a controller makes again, such as a load balancer.
    Replaceable,
    /// Only what other routes of the model find, such as the dependents of the object or the volume of a claim.
    Followed,
    /// Nothing.
    Nothing,
}

impl Class {
    /// Whether creating the object again does not bring back what was destroyed.
    pub fn is_data(self) -> bool {
        matches!(self, Class::Volume | Class::Database | Class::Backup | Class::Cloud | Class::Secret)
    }

    fn parse(word: &str) -> Option<Class> {
        Some(match word {
            "volume" => Class::Volume,
            "database" => Class::Database,
            "backup" => Class::Backup,
            "cloud" => Class::Cloud,
            "secret" => Class::Secret,
            "objects" => Class::Objects,
            "unknown" => Class::Unknown,
            "replaceable" => Class::Replaceable,
            "followed" => Class::Followed,
            "nothing" => Class::Nothing,
            _ => return None,
        })
    }
}

/// What is destroyed with an object. The texts are sentence fragments without a full stop.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Rule {
    /// The finalizer, in which `*` matches any text. Empty if the rule is for all objects of a kind.
    pub finalizer: &'static str,
    /// `GROUP` or `Kind.GROUP`. In the group, `*` matches any text. Empty if the rule is for all kinds.
    pub kind: &'static str,
    /// What sort of thing is destroyed.
    pub class: Class,
    /// What is destroyed, such as "the topic and its messages in Kafka".
    pub destroys: &'static str,
    /// If the object meets this condition, nothing is destroyed.
    pub unless: Condition,
    /// The merge patch of the object that makes it meet `unless`. Empty if the vendor has none.
    pub keep: &'static str,
}

impl Rule {
    /// The rule for a finalizer of an object. A rule for the kind wins over one for the API group, and that over a
    /// general rule. Then an exact name wins over a pattern, and a longer pattern over a shorter one.
    pub fn of_finalizer(finalizer: &str, kind: &str, group: &str) -> Option<Rule> {
        let is_candidate =
            |line: &&str| line.split_once('\t').is_some_and(|(pattern, _)| matches(pattern, finalizer));
        let rules = FINALIZERS.lines().skip(1).filter(is_candidate).filter_map(Rule::parse);
        rules.filter(|rule| rule.applies_to(kind, group)).max_by_key(|rule| {
            (rule.names_kind(), !rule.kind.is_empty(), rule.finalizer == finalizer, rule.finalizer.len())
        })
    }

    /// The rules for an object: that of its kind, and those of its finalizers.
    pub fn of_object<'a>(
        kind: &str,
        group: &str,
        finalizers: impl IntoIterator<Item = &'a str>,
    ) -> impl Iterator<Item = Rule> {
        // Only custom resources have a rule for their kind. The shortcut keeps the lookup for a pod cheap.
        let of_kind = (!is_built_in(group)).then_some("");
        let finalizers = finalizers.into_iter().filter(|finalizer| !finalizer.is_empty());
        of_kind.into_iter().chain(finalizers).filter_map(move |name| Rule::of_finalizer(name, kind, group))
    }

    /// The rules that apply to a whole object with its present settings.
    pub fn in_force(object: &Value) -> impl Iterator<Item = Rule> {
        Rule::of_object(object.kind(), object.group(), object.finalizers())
            .filter(|rule| !rule.unless.holds(object))
    }

    /// A finalizer of a whole object that may destroy anything.
    pub fn unknown_finalizer(object: &Value) -> Option<&str> {
        object.finalizers().find(|name| {
            Rule::of_finalizer(name, object.kind(), object.group()).is_none() && !Rule::is_harmless(name)
        })
    }

    /// Whether a finalizer has a row without a class. Such a finalizer only delays a deletion or tidies up.
    pub fn is_harmless(finalizer: &str) -> bool {
        FINALIZERS.lines().any(|line| {
            line.split_once('\t').is_some_and(|(pattern, _)| matches(pattern, finalizer))
                && Rule::parse(line).is_none()
        })
    }

    /// A finalizer of a whole object that may erase what is on a mounted disk. `Retain` does not prevent that.
    pub fn finalizer_that_may_erase(object: &Value) -> Option<&str> {
        let known = object.finalizers().find(|name| {
            Rule::of_finalizer(name, object.kind(), object.group())
                .is_some_and(|rule| rule.class == Class::Database && !rule.unless.holds(object))
        });
        known.or_else(|| Rule::unknown_finalizer(object))
    }

    /// All rules, in the order of the table.
    pub fn all() -> impl Iterator<Item = Rule> {
        FINALIZERS.lines().skip(1).filter_map(Rule::parse)
    }

    fn applies_to(&self, kind: &str, group: &str) -> bool {
        match self.kind.split_once('.').filter(|_| self.names_kind()) {
            Some((named, groups)) => named.eq_ignore_ascii_case(kind) && matches(groups, group),
            None => self.kind.is_empty() || matches(self.kind, group),
        }
    }

    /// An API group has no capital letter. The table writes each kind with one, and kinds are compared without case.
    fn names_kind(&self) -> bool {
        self.kind.contains(|letter: char| letter.is_ascii_uppercase())
    }

    fn parse(line: &'static str) -> Option<Rule> {
        let mut columns = line.split('\t');
        let [finalizer, kind, class, destroys, unless, keep] = core::array::from_fn(|_| columns.next());
        Some(Rule {
            finalizer: finalizer?,
            kind: kind?,
            class: Class::parse(class?)?,
            destroys: destroys?,
            unless: Condition(unless?),
            keep: keep?,
        })
    }
}
