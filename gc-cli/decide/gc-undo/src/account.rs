//! The one account of what went with what, for `deleted`, `why` and the live page.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use gc_volumes::Volume;

use crate::deletion::Deletion;
use crate::history::History;
use crate::record::Record;

/// Deletions in which each object occurs once, whichever source knows it.
pub struct Account<'a> {
    /// The rows of a list. The most important comes first.
    pub rows: Vec<Deletion<'a>>,
    /// The root of each member, by its UID. A link leads there; a common time only lets two roots share a row.
    roots: BTreeMap<&'a str, &'a Record>,
    /// The members of each root, by its UID.
    cascades: BTreeMap<&'a str, Vec<&'a Record>>,
}

impl History {
    /// The deletions whose roots are wanted.
    pub fn account(&self, is_wanted: &dyn Fn(&Record) -> bool) -> Account<'_> {
        let mut rows = self.to_rows(self.deletions_of(is_wanted));
        let links = self.links();
        // An object with two leaders went with the later one, unless the journal has seen otherwise.
        let mut newest_first = Vec::from_iter(rows.iter().flat_map(|row| &row.roots).copied());
        newest_first.sort_by_key(|root| (root.noted_s.is_some(), Reverse(root.deleted_by)));
        let mut roots = BTreeMap::new();
        let mut members = BTreeMap::new();
        for root in newest_first {
            for member in links.members([&*root.uid]) {
                let is_new = members.insert(&*member.uid, member).is_none();
                if is_new || member.uid == root.uid || self.notes.causes.get(&member.uid) == Some(&root.uid) {
                    roots.insert(&*member.uid, root);
                }
            }
        }
        let mut cascades: BTreeMap<&str, Vec<&Record>> = BTreeMap::new();
        for (root, member) in roots.values().zip(members.into_values()) {
            cascades.entry(&root.uid).or_default().push(member);
        }
        for row in &mut rows {
            row.members =
                row.roots.iter().filter_map(|root| cascades.get(&*root.uid)).flatten().copied().collect();
        }
        Account { rows, roots, cascades }
    }
}

impl<'a> Account<'a> {
    /// The object whose deletion has taken the one with this UID along, or else that itself.
    pub fn root_of(&self, uid: &str) -> Option<&'a Record> {
        self.roots.get(uid).copied()
    }

    /// A root, and what went with it. Empty for any other object.
    pub fn cascade(&self, root: &Record) -> &[&'a Record] {
        self.cascades.get(&*root.uid).map_or(&[], Vec::as_slice)
    }

    /// The part of a row in each namespace. It has no object of another namespace, but can have a cluster-scoped root.
    pub fn parts(&self, row: &Deletion<'a>) -> BTreeMap<String, Deletion<'a>> {
        let mut parts = BTreeMap::new();
        for &root in &row.roots {
            let home = namespace_of(root);
            let mut by_namespace: BTreeMap<String, Vec<&Record>> = BTreeMap::new();
            for &member in self.cascade(root) {
                if let Some(namespace) = namespace_of(member).or_else(|| home.clone()) {
                    by_namespace.entry(namespace).or_default().push(member);
                }
            }
            for (namespace, mut members) in by_namespace {
                if home.is_none() {
                    members.push(root);
                }
                let is_foreign = home.as_ref().is_some_and(|home| *home != namespace);
                let roots = if is_foreign { members.clone() } else { vec![root] };
                let Some(&first) = roots.first() else { continue };
                let empty = Deletion { first, roots: Vec::new(), members: Vec::new(), period: row.period };
                let part = parts.entry(namespace).or_insert(empty);
                part.roots.extend(roots);
                part.members.extend(members);
            }
        }
        parts
    }
}

/// A volume belongs to the namespace of its claim.
fn namespace_of(record: &Record) -> Option<String> {
    if record.is_core("PersistentVolume") {
        return Some(Volume::new(&record.object()?).claim?.namespace.into());
    }
    Some(record.home().to_owned()).filter(|home| !home.is_empty())
}
