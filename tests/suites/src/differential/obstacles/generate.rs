//! Generates a history with obstacles around the deletion of one owner.
//!
//! Two races are left out, because either collector can delete more in them: Orphan after another policy, and the
//! deletion of a second owner while the first one is orphaning.

use gc_client::Propagation::{self, Background, Foreground, Orphan};
use gc_tests::random::Random;

use crate::differential::model::Kind;

/// Objects are numbered in the order of their creation, and these are the first two.
pub const OWNER: usize = 0;
pub const SECOND_OWNER: usize = 1;
/// The rounds after the one that deletes the owner.
const LATER_ROUNDS: usize = 4;
pub const ROUNDS: usize = 3 + LATER_ROUNDS;
const KINDS: [Kind; 4] = [Kind::ConfigMap, Kind::Secret, Kind::Claim, Kind::Widget];

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Step {
    Create(Spec),
    /// The operator puts the references of this object back.
    Apply(usize),
    Delete(usize, Propagation),
    RemoveFinalizers,
    /// Admission refuses these operations of the collector.
    Refuse(usize, &'static str),
    Allow(usize),
    /// The aggregated API answers 503 for its owner in this history.
    FailApi,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Spec {
    pub kind: Kind,
    pub owners: Vec<usize>,
    pub has_aggregated_owner: bool,
    pub blocks: bool,
    /// Whether it has the finalizer of another controller.
    pub is_held: bool,
}

#[derive(Debug)]
pub struct History {
    pub seed: u64,
    /// The policy of the owner's first deletion.
    pub policy: Propagation,
    pub rounds: Vec<Vec<Step>>,
    /// The steps that end a refusal. Without them, it lasts for good.
    pub ending: Vec<Step>,
}

impl History {
    pub fn new(seed: u64) -> History {
        let random = &mut Random::new(seed);
        let objects = objects(random);
        let count = objects.len();
        let refused = if random.below(8) == 0 { OWNER } else { any_dependent(random, count) };
        let mut obstacles = Vec::new();
        let mut ending = vec![Step::Allow(refused)];
        match random.below(4) {
            0 => {}
            1 => obstacles.push(Step::Refuse(refused, "UPDATE.DELETE")),
            2 => obstacles.push(Step::Refuse(refused, "UPDATE")),
            _ => {
                obstacles.push(Step::Refuse(refused, "UPDATE"));
                ending.clear();
            }
        }
        if random.below(3) != 0 {
            obstacles.push(Step::FailApi);
        }
        if random.below(2) == 0 {
            obstacles.push(Step::Delete(SECOND_OWNER, Background));
        }
        let policy = [Orphan, Orphan, Orphan, Orphan, Foreground, Background][random.below(6)];
        let creations = objects.into_iter().map(Step::Create).collect();
        let mut rounds = vec![creations, obstacles, vec![Step::Delete(OWNER, policy)]];
        // A second deletion would hide an owner that hangs.
        let is_user_patient = seed % 4 == 1;
        for round in 0..LATER_ROUNDS {
            // The operator tends to act first, and the user later.
            let step = match round + random.below(6) {
                0 | 2 => Step::Create(spec(random, vec![OWNER])),
                1 | 3 => Step::Apply(any_dependent(random, count)),
                4 => Step::Allow(refused),
                _ if is_user_patient => Step::FailApi,
                _ if random.below(3) == 0 => Step::RemoveFinalizers,
                _ => Step::Delete(OWNER, [Background, Foreground][random.below(2)]),
            };
            rounds.push(vec![step]);
        }
        History { seed, policy, rounds, ending }
    }

    pub fn has_refusal(&self) -> bool {
        self.rounds.iter().flatten().any(|step| matches!(step, Step::Refuse(..)))
    }
}

/// The two owners, and two to five objects below the first one.
fn objects(random: &mut Random) -> Vec<Spec> {
    let owner = Spec { is_held: random.below(4) == 0, ..spec(random, Vec::new()) };
    let mut objects = vec![owner, spec(random, Vec::new()), spec(random, vec![OWNER])];
    for _ in 0..=random.below(4) {
        objects.push(match random.below(6) {
            0 => spec(random, vec![OWNER, SECOND_OWNER]),
            1 | 2 => Spec { has_aggregated_owner: true, ..spec(random, vec![OWNER]) },
            3 => spec(random, vec![objects.len() - 1]),
            _ => spec(random, vec![OWNER]),
        });
    }
    objects
}

pub fn spec(random: &mut Random, owners: Vec<usize>) -> Spec {
    let kind = KINDS[random.below(KINDS.len())];
    Spec { kind, owners, has_aggregated_owner: false, blocks: random.below(3) != 0, is_held: false }
}

fn any_dependent(random: &mut Random, objects: usize) -> usize {
    let first = SECOND_OWNER + 1;
    first + random.below(objects - first)
}
