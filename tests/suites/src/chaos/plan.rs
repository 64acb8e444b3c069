//! What the users of a scenario do, and which objects must exist at the end. The plan consists of *families*: groups of
//! objects that are connected only to each other by owner references. Each family is created and deleted in a fixed
//! way, so that the result does not depend on timing.

use gc_client::{ApiResource, Propagation};
use gc_tests::random::Random;

use crate::support::kinds;

/// The kinds of the objects in a plan.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Kind {
    ConfigMap,
    Secret,
    /// A namespaced custom resource.
    Widget,
    /// A cluster-scoped kind. ClusterRoles are safe to create, because they grant nothing without a binding.
    ClusterRole,
}

pub const KINDS: [Kind; 4] = [Kind::ConfigMap, Kind::Secret, Kind::Widget, Kind::ClusterRole];

impl Kind {
    pub fn resource(self) -> ApiResource {
        match self {
            Kind::ConfigMap => kinds::config_map(),
            Kind::Secret => kinds::secret(),
            Kind::Widget => kinds::namespaced("gc-chaos.example", "v1", "widgets", "Widget"),
            Kind::ClusterRole => kinds::cluster_role(),
        }
    }
}

/// The owner in an owner reference.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Owner {
    /// Another object of the family.
    Member {
        /// Its index in the family.
        index: usize,
        /// The value of `blockOwnerDeletion` in the owner reference.
        blocks: bool,
    },
    /// A ConfigMap that has never existed.
    Nobody,
    /// An object of a kind that is not served.
    OfUnknownKind,
}

/// An object of a family.
#[derive(Clone, Debug)]
pub struct Member {
    pub kind: Kind,
    /// `<prefix>-<index of the family>-<index in the family>`
    pub name: String,
    /// The owners at creation.
    pub owners: Vec<Owner>,
    /// The owners at the end, or `None` if the object must be deleted by then.
    pub in_the_end: Option<Vec<Owner>>,
    /// If set, a user deletes this object with this propagation policy after the whole family has been created.
    pub deleted: Option<Propagation>,
}

/// A group of objects with no owner references to other families. Owners come before their dependents.
pub type Family = Vec<Member>;

/// Creates random families with at least `objects` objects in total.
pub fn families(random: &mut Random, objects: usize, prefix: &str) -> Vec<Family> {
    let mut families = Vec::new();
    let mut planned = 0;
    while planned < objects {
        let name = format!("{prefix}-{}", families.len());
        // Use each function in `MAKERS` once before choosing at random, so that even small scenarios cover them all.
        let kind = if families.len() < MAKERS.len() { families.len() } else { random.below(MAKERS.len()) };
        let mut maker = Maker { random, name, family: Vec::new() };
        MAKERS[kind](&mut maker);
        planned += maker.family.len();
        families.push(maker.family);
    }
    families
}

const MAKERS: [fn(&mut Maker<'_>); 8] = [
    |maker| maker.tree(Propagation::Background),
    |maker| maker.tree(Propagation::Foreground),
    |maker| maker.orphans(),
    |maker| maker.chain(),
    |maker| maker.two_owners(),
    |maker| maker.untouched(),
    |maker| maker.cluster_scoped_owner(),
    |maker| maker.owner_never_existed(),
];

struct Maker<'r> {
    random: &'r mut Random,
    name: String,
    family: Family,
}

impl Maker<'_> {
    /// Adds a tree whose root is deleted with `policy`. The whole tree must be deleted.
    fn tree(&mut self, policy: Propagation) {
        let blocks = policy == Propagation::Foreground;
        let root = self.deleted_owner(Kind::ConfigMap, policy);
        for _ in 0..3 {
            let middle = self.below(root, blocks);
            for _ in 0..6 {
                self.below(middle, blocks);
            }
        }
    }

    /// Adds an owner that is deleted with the Orphan policy. Its dependents, and their dependents, must survive.
    fn orphans(&mut self) {
        let root = self.deleted_owner(Kind::ConfigMap, Propagation::Orphan);
        for _ in 0..8 {
            let child = self.add_any(&[member(root, true)], Some(&[]));
            self.add_any(&[member(child, false)], Some(&[member(child, false)]));
        }
    }

    /// Adds an owner that is deleted, with a chain of eight dependents below it. The whole chain must be deleted.
    fn chain(&mut self) {
        let policy = self.cascading_policy();
        let mut last = self.deleted_owner(Kind::Widget, policy);
        for _ in 0..8 {
            last = self.below(last, true);
        }
    }

    /// Adds two owners, one of which is deleted. Dependents that also reference the other owner must survive.
    fn two_owners(&mut self) {
        let policy = self.cascading_policy();
        let goes = self.deleted_owner(Kind::ConfigMap, policy);
        let stays = self.add(Kind::Secret, &[], Some(&[]));
        for _ in 0..6 {
            self.add_any(&[member(goes, true), member(stays, true)], Some(&[member(stays, true)]));
            self.below(goes, true);
        }
    }

    /// Adds objects that must all survive: an owner that is not deleted, its dependents, and objects whose owner has a
    /// kind that is not served.
    fn untouched(&mut self) {
        let alone = self.add(Kind::ConfigMap, &[], Some(&[]));
        for _ in 0..3 {
            self.add_any(&[member(alone, true)], Some(&[member(alone, true)]));
        }
        for _ in 0..2 {
            self.add_any(&[Owner::OfUnknownKind], Some(&[Owner::OfUnknownKind]));
        }
    }

    /// Adds a cluster-scoped owner that is deleted. Its namespaced dependents must be deleted too.
    fn cluster_scoped_owner(&mut self) {
        let root = self.deleted_owner(Kind::ClusterRole, Propagation::Background);
        for _ in 0..6 {
            self.below(root, true);
        }
    }

    /// Adds objects whose owner never existed, each with one dependent. All of them must be deleted.
    fn owner_never_existed(&mut self) {
        for _ in 0..3 {
            let child = self.add_any(&[Owner::Nobody], None);
            self.below(child, false);
        }
    }

    fn below(&mut self, owner: usize, blocks: bool) -> usize {
        self.add_any(&[member(owner, blocks)], None)
    }

    /// Adds an object without owners, which a user deletes with `policy`.
    fn deleted_owner(&mut self, kind: Kind, policy: Propagation) -> usize {
        let index = self.add(kind, &[], None);
        self.family[index].deleted = Some(policy);
        index
    }

    fn cascading_policy(&mut self) -> Propagation {
        if self.random.number_below(2) == 0 { Propagation::Background } else { Propagation::Foreground }
    }

    /// Adds an object of a random namespaced kind.
    fn add_any(&mut self, owners: &[Owner], in_the_end: Option<&[Owner]>) -> usize {
        let kind = [Kind::ConfigMap, Kind::Secret, Kind::Widget][self.random.below(3)];
        self.add(kind, owners, in_the_end)
    }

    fn add(&mut self, kind: Kind, owners: &[Owner], in_the_end: Option<&[Owner]>) -> usize {
        let index = self.family.len();
        self.family.push(Member {
            kind,
            name: format!("{}-{index}", self.name),
            owners: owners.to_vec(),
            in_the_end: in_the_end.map(<[Owner]>::to_vec),
            deleted: None,
        });
        index
    }
}

fn member(index: usize, blocks: bool) -> Owner {
    Owner::Member { index, blocks }
}
