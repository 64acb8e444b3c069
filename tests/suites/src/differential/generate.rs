//! Random histories whose result does not depend on timing.
//!
//! A history consists of bursts. The steps of a burst follow each other as fast as the server responds, while the
//! collector is working. After a burst, the test waits until nothing changes any more. The next burst is generated from
//! the objects that exist then, so a history depends only on its seed as long as both collectors agree.
//! [`Burst::allows`] accepts only steps that lead to the same result for every order in which the collector may see
//! them.

use std::collections::{BTreeMap, BTreeSet};

use gc_client::Propagation;
use gc_tests::random::Random;

use crate::differential::burst::{Burst, Circumstances};
use crate::differential::model::{
    HOLDS, IMPOSSIBLE_NAME, Identity, Kind, Object, Place, Reference, Snapshot, Step, Uid,
};
use crate::differential::parse;

/// The range from which the number of random steps in a history is chosen.
const STEPS: std::ops::RangeInclusive<u64> = 10..=30;
/// Random steps end before the burst with this number, even if the history has fewer steps than planned.
const BURSTS_MAX: u32 = 14;
/// Once this many objects exist, random steps normally stop creating more. With more objects, most of them would be
/// unrelated.
const OBJECTS_MAX: usize = 14;
/// A burst ends after this number of failed attempts to generate an allowed step.
const REJECTED_MAX: u32 = 30;
/// Object names. The pool is small, so that deleted objects are often created again under the same name.
const NAMES: [&str; 5] = ["a", "b", "c", "d", "e"];

/// The server-wide disruption that a history contains. Only histories of the same class can run at the same time.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Class {
    /// No disruption.
    Plain,
    /// During every second burst, the collector is killed. It starts again after the burst.
    Restarts,
    /// A CustomResourceDefinition is deleted with all its objects, and created again later.
    Definitions,
}

impl Class {
    /// The class of the history with this seed.
    pub fn of(seed: u64) -> Class {
        match seed % 10 {
            0 => Class::Definitions,
            3 | 6 | 9 => Class::Restarts,
            _ => Class::Plain,
        }
    }
}

/// In a `Definitions` history, the number of the burst that deletes the CRD of widgets. The burst before it removes
/// other controllers' finalizers, which would block that deletion. The burst after it adds owner references to
/// widgets, and the following burst recreates the CRD.
const UNDEFINED_IN_BURST: u32 = 4;

/// Generates one history.
pub struct Generator {
    class: Class,
    random: Random,
    steps_left: usize,
    bursts: u32,
    ending: Ending,
    is_over: bool,
    /// The scripted bursts that precede the random bursts. They are in reverse order, so that `pop` returns the next
    /// one.
    opening: Vec<Vec<Step>>,
    /// All objects that have ever existed.
    identities: BTreeMap<u32, Identity>,
    next_nobody: u32,
    /// Objects that were deleted with the Orphan policy. They get no new dependents, because gc-daemon keeps such a
    /// dependent and kube-controller-manager deletes it (see the script "late" in `intended.rs`).
    orphaned: BTreeSet<u32>,
    ended: BTreeSet<Place>,
    /// The widgets that were deleted with their definition.
    undefined: BTreeSet<u32>,
    /// The situations that have occurred so far.
    pub features: BTreeSet<Feature>,
}

/// How a history ends if objects still have finalizers of other controllers.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Ending {
    /// The finalizers stay, so the final comparison includes them.
    Held,
    /// One last burst removes all finalizers.
    AtOnce,
    /// Random steps remove no finalizers. Instead, each of the last bursts removes one finalizer whose removal causes
    /// no race. A final burst removes any that remain.
    OneByOne,
}

/// A situation that can occur in a history. Each run counts these situations to measure its coverage.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Feature {
    /// The collector was killed during a burst.
    Kill,
    /// An object referenced an owner whose kind was not served.
    UnservedOwner,
    /// A CRD was deleted while objects of its kind existed.
    UndefinedWithObjects,
    /// A namespace was deleted while objects existed in it.
    EndOfNamespace,
    /// Another controller's finalizer stayed until the end of the history, and was then removed in a burst of its own
    /// (`Ending::OneByOne`).
    HeldForLong,
    /// The owner references of an object changed after its own deletion, or the deletion of an owner, had begun.
    OwnedWhileDeleting,
    /// An object referenced an owner in another namespace.
    WrongNamespace,
    /// An owner reference used an API version that collectors do not watch.
    OtherVersion,
}

impl Feature {
    pub const ALL: [Feature; 8] = [
        Feature::Kill,
        Feature::UnservedOwner,
        Feature::UndefinedWithObjects,
        Feature::EndOfNamespace,
        Feature::HeldForLong,
        Feature::OwnedWhileDeleting,
        Feature::WrongNamespace,
        Feature::OtherVersion,
    ];
}

impl Generator {
    /// Creates the generator for the history with this seed.
    pub fn new(seed: u64) -> Generator {
        let mut random = Random::new(seed);
        let span = STEPS.end() - STEPS.start() + 1;
        let steps_left = usize::try_from(STEPS.start() + random.number_below(span)).unwrap_or_default();
        let ending = match random.number_below(4) {
            0 => Ending::Held,
            1 | 2 => Ending::AtOnce,
            _ => Ending::OneByOne,
        };
        let class = Class::of(seed);
        let opening =
            if class == Class::Definitions { of_text(CUSTOM_RESOURCES) } else { opening(&mut random) };
        Generator {
            class,
            random,
            steps_left,
            bursts: 0,
            ending,
            is_over: false,
            opening,
            identities: BTreeMap::new(),
            next_nobody: 1,
            orphaned: BTreeSet::new(),
            ended: BTreeSet::new(),
            undefined: BTreeSet::new(),
            features: BTreeSet::new(),
        }
    }

    /// Generates the next burst from the existing objects. Returns `None` at the end of the history. The burst may be
    /// empty, in which case the test only waits for the collectors.
    pub fn burst(&mut self, now: &Snapshot) -> Option<Vec<Step>> {
        if self.is_over {
            return None;
        }
        self.bursts += 1;
        if let Some(steps) = self.scripted_crd_steps(now) {
            return Some(steps);
        }
        if let Some(steps) = self.opening.pop() {
            steps.iter().for_each(|step| self.note(step, now));
            return Some(self.with_kill(steps));
        }
        let steps = if self.bursts < BURSTS_MAX { self.random_steps(now) } else { Vec::new() };
        if !steps.is_empty() {
            return Some(self.with_kill(steps));
        }
        self.last_steps(now)
    }

    /// Returns the next of the final bursts, which remove the finalizers of other controllers as [`Ending`] specifies.
    /// Returns `None` if there is nothing more to remove.
    fn last_steps(&mut self, now: &Snapshot) -> Option<Vec<Step>> {
        let releases = releases(now);
        let one = match self.ending {
            Ending::OneByOne if self.bursts < BURSTS_MAX => {
                let burst = Burst::new(now, self.circumstances());
                let allowed: Vec<Step> = releases.iter().filter(|step| burst.allows(step)).cloned().collect();
                self.random.pick(&allowed).cloned()
            }
            Ending::Held | Ending::AtOnce | Ending::OneByOne => None,
        };
        if one.is_some() {
            self.features.insert(Feature::HeldForLong);
            return one.map(|step| vec![step]);
        }
        self.is_over = true;
        (self.ending != Ending::Held && !releases.is_empty()).then_some(releases)
    }

    fn is_restarting(&self) -> bool {
        self.class == Class::Restarts && self.bursts.is_multiple_of(2)
    }

    /// In every second burst of a `Restarts` history, inserts a step that kills the collector halfway through.
    fn with_kill(&mut self, mut steps: Vec<Step>) -> Vec<Step> {
        if self.is_restarting() && !steps.is_empty() {
            self.features.insert(Feature::Kill);
            steps.insert(steps.len().div_ceil(2), Step::Kill);
        }
        steps
    }

    /// For the class `Definitions`, returns the scripted burst that is due, if any: removing finalizers, deleting the
    /// CRD, or recreating it.
    fn scripted_crd_steps(&mut self, now: &Snapshot) -> Option<Vec<Step>> {
        if self.class != Class::Definitions {
            return None;
        }
        const BEFORE: u32 = UNDEFINED_IN_BURST - 1;
        const AFTER: u32 = UNDEFINED_IN_BURST + 2;
        match self.bursts {
            BEFORE => Some(releases(now)),
            UNDEFINED_IN_BURST => {
                let widgets = now.iter().filter(|(_, object)| object.identity.kind == Kind::Widget);
                self.undefined = widgets.map(|(number, _)| *number).collect();
                if !self.undefined.is_empty() {
                    self.features.insert(Feature::UndefinedWithObjects);
                }
                Some(vec![Step::Undefine])
            }
            AFTER => Some(vec![Step::Define]),
            _ => None,
        }
    }

    /// Whether the kind Widget is not served at the moment.
    fn is_undefined(&self) -> bool {
        self.class == Class::Definitions && self.bursts == UNDEFINED_IN_BURST + 1
    }

    fn circumstances(&self) -> Circumstances {
        let is_before = self.class == Class::Definitions && self.bursts < UNDEFINED_IN_BURST;
        Circumstances {
            has_kill: self.class == Class::Restarts,
            is_restarting: self.is_restarting(),
            unserved: self.is_undefined().then_some(Kind::Widget),
            rejects_unresolvable: is_before,
            ended: self.ended.clone(),
        }
    }

    fn random_steps(&mut self, now: &Snapshot) -> Vec<Step> {
        let mut burst = Burst::new(now, self.circumstances());
        if self.is_undefined()
            && let Some(step) = self.child_of_gone_widget(&burst)
            && burst.allows(&step)
        {
            self.note(&step, &burst.objects);
            burst.push(step);
        }
        let size = self.burst_size(now);
        let mut rejected = 0;
        while burst.steps.len() < size && rejected < REJECTED_MAX {
            if let Some(step) = self.propose(&burst).filter(|step| burst.allows(step)) {
                self.note(&step, &burst.objects);
                burst.push(step);
            } else {
                rejected += 1;
            }
        }
        self.steps_left = self.steps_left.saturating_sub(burst.steps.len());
        burst.steps
    }

    fn burst_size(&mut self, now: &Snapshot) -> usize {
        if self.is_undefined() {
            return 5;
        }
        let usual = if now.is_empty() { 8 } else { 1 + self.random.number_below(6) };
        usize::try_from(usual).unwrap_or(1).min(self.steps_left)
    }

    /// Records the effects of a step: the objects that it creates or orphans, the namespace that it deletes, and each
    /// [`Feature`] that it covers. `now` contains the objects before the step.
    fn note(&mut self, step: &Step, now: &Snapshot) {
        match step {
            Step::Create { number, identity, owners, .. } => {
                self.identities.insert(*number, identity.clone());
                self.note_owners(identity.place, owners);
            }
            Step::Own { number, owners } => {
                let Some(object) = now.get(number) else { return };
                self.note_owners(object.identity.place, owners);
                if is_deleting_around(object, now) {
                    self.features.insert(Feature::OwnedWhileDeleting);
                }
            }
            Step::Delete { number, policy: Some(Propagation::Orphan) } => {
                self.orphaned.insert(*number);
            }
            Step::EndNamespace { place } => {
                self.ended.insert(*place);
                if now.values().any(|object| object.identity.place == *place) {
                    self.features.insert(Feature::EndOfNamespace);
                }
            }
            _ => {}
        }
    }

    fn note_owners(&mut self, place: Place, owners: &[Reference]) {
        for reference in owners {
            if reference.is_by_other_version() {
                self.features.insert(Feature::OtherVersion);
            }
            if self.is_undefined() && reference.named_kind() == Some(Kind::Widget) {
                self.features.insert(Feature::UnservedOwner);
            }
            if self.is_foreign(place, reference) {
                self.features.insert(Feature::WrongNamespace);
            }
        }
    }

    /// Whether the owner is in a namespace other than `place`. Random steps never make such a reference blocking,
    /// because the collectors would then differ (see the script "foreign" in `intended`).
    fn is_foreign(&self, place: Place, reference: &Reference) -> bool {
        let Uid::Object(number) = reference.uid else { return false };
        let owner = self.identities.get(&number).map(|identity| identity.place);
        place != Place::Cluster && owner.is_some_and(|owner| ![place, Place::Cluster].contains(&owner))
    }

    fn propose(&mut self, burst: &Burst) -> Option<Step> {
        let dice = self.random.number_below(100);
        if self.is_undefined() {
            // While the kind is not served, only create objects and change owner references.
            let (number, object) = any(&mut self.random, &burst.objects, |_, _| true)?;
            return if dice < 60 { self.create(burst) } else { self.own(burst, number, object) };
        }
        if burst.objects.len() < 4 || (dice < 20 && burst.objects.len() < OBJECTS_MAX) {
            return self.create(burst);
        }
        let (number, object) = any(&mut self.random, &burst.objects, |_, _| true)?;
        match dice {
            0..57 if self.random.number_below(2) == 0 => {
                // Prefer deleting owners, because that starts a cascade.
                let owner = *self.random.pick(&burst.owners())?;
                Some(self.delete(burst, owner))
            }
            0..57 => Some(self.delete(burst, number)),
            57..60 => {
                let place = if self.random.number_below(4) == 0 { Place::One } else { Place::Two };
                Some(Step::EndNamespace { place })
            }
            60..68 => {
                let objects = &burst.objects;
                let (number, object) =
                    any(&mut self.random, objects, |_, object| is_deleting_around(object, objects))?;
                self.own(burst, number, object)
            }
            68..78 => self.own(burst, number, object),
            78..84 => Some(self.toggle(number, object)),
            84..90 => Some(Step::Hold { number, finalizer: self.finalizer() }),
            90..97 if self.ending != Ending::OneByOne => self.release(burst),
            _ => Some(Step::Touch { number }),
        }
    }

    /// Returns a step that creates a dependent of a deleted widget. The collector cannot resolve this owner until the
    /// CRD is recreated.
    fn child_of_gone_widget(&mut self, burst: &Burst) -> Option<Step> {
        let place = Place::One;
        let owner = self.gone_widget(place)?;
        let free = self.free_names(burst, Kind::ConfigMap, place);
        let name = (*self.random.pick(&free)?).to_owned();
        let identity = Identity { kind: Kind::ConfigMap, place, name };
        let (number, finalizers) = (self.next_number(), Vec::new());
        Some(Step::Create { number, identity, owners: vec![owner], finalizers })
    }

    fn next_number(&self) -> u32 {
        u32::try_from(self.identities.len()).unwrap_or_default() + 1
    }

    fn free_names(&self, burst: &Burst, kind: Kind, place: Place) -> Vec<&'static str> {
        let taken = |name: &str| {
            let mut objects = burst.objects.values().map(|object| &object.identity);
            objects.any(|other| other.kind == kind && other.place == place && other.name == name)
        };
        NAMES.into_iter().filter(|name| !taken(name)).collect()
    }

    fn create(&mut self, burst: &Burst) -> Option<Step> {
        let unserved = self.is_undefined().then_some(Kind::Widget);
        let kind = Some(*self.random.pick(&Kind::ALL)?).filter(|kind| unserved != Some(*kind))?;
        let place = match kind.is_namespaced() {
            true if self.random.number_below(4) == 0 => Place::Two,
            true => Place::One,
            false => Place::Cluster,
        };
        let free = self.free_names(burst, kind, place);
        let name = (*self.random.pick(&free)?).to_owned();
        let number = self.next_number();
        let owners = self.references(burst, number, place, &[]);
        let finalizers = if self.random.number_below(4) == 0 { vec![self.finalizer()] } else { Vec::new() };
        Some(Step::Create { number, identity: Identity { kind, place, name }, owners, finalizers })
    }

    /// Returns a step that deletes the object `number` with a random policy. One time in four, the step instead deletes
    /// an object that is already terminating, if there is any.
    fn delete(&mut self, burst: &Burst, number: u32) -> Step {
        let again = if self.random.number_below(4) == 0 {
            any(&mut self.random, &burst.objects, |_, object| object.deleting).map(|(number, _)| number)
        } else {
            None
        };
        let policy = match self.random.number_below(10) {
            0..3 => Some(Propagation::Background),
            3..7 => Some(Propagation::Foreground),
            7..9 => Some(Propagation::Orphan),
            _ => None,
        };
        Step::Delete { number: again.unwrap_or(number), policy }
    }

    fn own(&mut self, burst: &Burst, number: u32, object: &Object) -> Option<Step> {
        let owners = if self.random.number_below(5) == 0 {
            Vec::new()
        } else {
            self.references(burst, number, object.identity.place, &object.owners)
        };
        (owners != object.owners).then_some(Step::Own { number, owners })
    }

    fn toggle(&mut self, number: u32, object: &Object) -> Step {
        let mut owners = object.owners.clone();
        for owner in &mut owners {
            owner.block = self.random.number_below(2) == 0 && !self.is_foreign(object.identity.place, owner);
        }
        Step::Own { number, owners }
    }

    fn release(&mut self, burst: &Burst) -> Option<Step> {
        let (number, object) = any(&mut self.random, &burst.objects, |_, object| object.is_held())?;
        let held: Vec<&String> =
            object.finalizers.iter().filter(|name| HOLDS.contains(&name.as_str())).collect();
        Some(Step::Release { number, finalizer: (*self.random.pick(&held)?).clone() })
    }

    fn finalizer(&mut self) -> String {
        HOLDS[usize::from(self.random.number_below(2) == 0)].into()
    }

    /// Generates up to three owner references with distinct UIDs. `present` contains the dependent's current
    /// references. If the same owner is chosen again, its reference is reused with new `controller` and
    /// `blockOwnerDeletion` flags.
    fn references(
        &mut self,
        burst: &Burst,
        dependent: u32,
        place: Place,
        present: &[Reference],
    ) -> Vec<Reference> {
        let count = [0, 1, 1, 1, 1, 2, 2, 2, 3, 3][self.random.below(10)];
        let mut references: Vec<Reference> = Vec::new();
        for _ in 0..count {
            let Some(mut reference) = self.reference(burst, dependent, place) else { continue };
            if self.may_name_other_version(&reference) && self.random.number_below(4) == 0 {
                reference = reference.by_other_version();
            }
            if let Some(same) = present.iter().find(|present| present.uid == reference.uid) {
                reference = same.clone();
            }
            reference.block = self.random.number_below(2) == 0 && !self.is_foreign(place, &reference);
            reference.controller = references.is_empty() && self.random.number_below(4) == 0;
            if references.iter().all(|other| other.uid != reference.uid) {
                references.push(reference);
            }
        }
        references
    }

    /// Whether a reference may use the API version that collectors do not watch. This is not allowed for a widget whose
    /// CRD will be deleted later. After that deletion, gc-daemon could not prove that the widget is absent, because a
    /// 404 for a version that is no longer served proves nothing (see [`evidence`](super::evidence)).
    fn may_name_other_version(&self, reference: &Reference) -> bool {
        let is_before = self.class == Class::Definitions && self.bursts < UNDEFINED_IN_BURST;
        !is_before || reference.named_kind() != Some(Kind::Widget)
    }

    fn reference(&mut self, burst: &Burst, dependent: u32, place: Place) -> Option<Reference> {
        if self.is_undefined() && self.random.number_below(3) > 0 {
            return self.gone_widget(place);
        }
        match self.random.number_below(100) {
            0..70 => self.right(burst, dependent, place),
            70..78 => self.gone_owner(burst, place),
            78..84 => Some(self.nobody(place)),
            84..98 => self.wrong(burst, dependent, place),
            98 => {
                let right = self.right(burst, dependent, place)?;
                Some(Reference { api_version: "v1".into(), kind: "Nonsense".into(), ..right })
            }
            _ => Some(Reference { name: IMPOSSIBLE_NAME.into(), ..self.right(burst, dependent, place)? }),
        }
    }

    fn right(&mut self, burst: &Burst, dependent: u32, place: Place) -> Option<Reference> {
        let (number, object) = any(&mut self.random, &burst.objects, |number, object| {
            let is_near = [place, Place::Cluster].contains(&object.identity.place);
            number != dependent && !self.orphaned.contains(&number) && is_near
        })?;
        Some(Reference::to(number, &object.identity))
    }

    fn gone_owner(&mut self, burst: &Burst, place: Place) -> Option<Reference> {
        self.known_owner(|number, identity| {
            !burst.objects.contains_key(&number)
                && (identity.place != Place::Two || place == Place::Two)
                && (place != Place::Cluster || identity.place == Place::Cluster)
        })
    }

    fn gone_widget(&mut self, place: Place) -> Option<Reference> {
        self.known_owner(|_, identity| identity.kind == Kind::Widget && identity.place == place)
    }

    /// A reference to a random object, existing or deleted, that satisfies `fits`. Skips the objects in `orphaned`.
    /// While widgets are not served, also skips those that went before their definition.
    fn known_owner(&mut self, fits: impl Fn(u32, &Identity) -> bool) -> Option<Reference> {
        let is_undefined = self.is_undefined();
        let (number, identity) = any(&mut self.random, &self.identities, |number, identity| {
            let is_raced = is_undefined && identity.kind == Kind::Widget && !self.undefined.contains(&number);
            fits(number, identity) && !self.orphaned.contains(&number) && !is_raced
        })?;
        Some(Reference::to(number, identity))
    }

    fn nobody(&mut self, place: Place) -> Reference {
        self.next_nobody += 1;
        let kind = if place == Place::Cluster { Kind::Gadget } else { Kind::ConfigMap };
        let identity = Identity { kind, place, name: "nobody".into() };
        Reference { uid: Uid::Nobody(self.next_nobody), ..Reference::to(0, &identity) }
    }

    /// Generates a reference with the UID of an existing object, but usually with a wrong name, kind or namespace.
    fn wrong(&mut self, burst: &Burst, dependent: u32, place: Place) -> Option<Reference> {
        let fits = |number, _: &Object| number != dependent && !self.orphaned.contains(&number);
        let (number, object) = any(&mut self.random, &burst.objects, fits)?;
        let right = Reference::to(number, &object.identity);
        match self.random.number_below(4) {
            0 => Some(Reference { name: (*self.random.pick(&NAMES)?).into(), ..right }),
            1 => {
                let kinds: Vec<Kind> =
                    Kind::ALL.into_iter().filter(|kind| *kind != object.identity.kind).collect();
                let kind = *self.random.pick(&kinds)?;
                let resource = kind.resource();
                Some(Reference { api_version: resource.api_version(), kind: resource.kind, ..right })
            }
            // Reference an owner outside the dependent's namespace. This is invalid unless the owner is cluster-scoped.
            _ => (object.identity.place != place).then_some(right),
        }
    }
}

/// An owner with dependents in its own namespace and in another one (kubernetes/kubernetes#65200).
const WRONG_NAMESPACE: &str = "
    create cm/a#1 @two
    create cm/b#2 @one owners=[cm/a#1]
    create secret/a#3 @two owners=[cm/a#1!]
    create cm/c#4 @one
    create cm/d#5 @one owners=[cm/a#1!, cm/c#4]
    create secret/b#6 @two owners=[cm/a#1, secret/a#3!]
    (wait)
    delete #1 Foreground";

/// Dependents whose owner references use the API version that collectors do not watch.
const OTHER_VERSION_OWNER: &str = "
    create widget/a#1 @one
    create cm/b#2 @one owners=[widget@v1beta1/a#1!]
    create widget/c#3 @one owners=[widget@v1beta1/a#1, cm/b#2]
    create widget/d#4 @one owners=[widget/a#1!]
    (wait)
    delete #1 Foreground";

/// Custom resources as owners and as dependents, before their definition is deleted.
const CUSTOM_RESOURCES: &str = "
    create widget/a#1 @one
    create cm/b#2 @one owners=[widget/a#1!]
    create widget/c#3 @one owners=[cm/b#2]
    create cm/d#4 @one
    create widget/d#5 @one owners=[cm/d#4!]
    create secret/e#6 @one owners=[widget/d#5, cm/d#4]";

/// Parses a script into bursts. Returns them in reverse order, as the field `Generator::opening` requires. An invalid
/// script yields no bursts.
fn of_text(text: &str) -> Vec<Vec<Step>> {
    let mut bursts = parse::bursts(text).unwrap_or_default();
    bursts.reverse();
    bursts
}

/// Whether the object is being deleted, or one of its owners is.
fn is_deleting_around(object: &Object, now: &Snapshot) -> bool {
    let mut owners = object.owners.iter().filter_map(|reference| now.get(&reference.uid.number()?));
    object.deleting || owners.any(|owner| owner.deleting)
}

/// Generates the scripted bursts that start about half of the histories, and returns them in reverse order. These
/// bursts set up a situation that random steps rarely reach, usually the foreground deletion of a chain of blocking
/// references. The chain often ends in an object with a finalizer, or forms a cycle.
fn opening(random: &mut Random) -> Vec<Vec<Step>> {
    let shape = random.number_below(16);
    if let 10..12 = shape {
        return of_text(WRONG_NAMESPACE);
    } else if let 12 | 13 = shape {
        return of_text(OTHER_VERSION_OWNER);
    } else if !(5..10).contains(&shape) {
        return Vec::new();
    }
    let place = if random.number_below(3) == 0 { Place::Cluster } else { Place::One };
    let kinds: &[Kind] = &Vec::from_iter(
        Kind::ALL.into_iter().filter(|kind| kind.is_namespaced() == (place != Place::Cluster)),
    );
    let mut chain: Vec<Identity> = Vec::new();
    let mut creates = Vec::new();
    for (name, number) in NAMES.into_iter().zip(1..=3 + u32::from(random.number_below(2) == 0)) {
        let blocking = |(above, number)| Reference { block: true, ..Reference::to(number, above) };
        let owners = chain.last().zip(number.checked_sub(1)).map(blocking).into_iter().collect();
        let kind = random.pick(kinds).copied().unwrap_or(Kind::ConfigMap);
        let identity = Identity { kind, place, name: name.into() };
        chain.push(identity.clone());
        creates.push(Step::Create { number, identity, owners, finalizers: Vec::new() });
    }
    let number = u32::try_from(chain.len()).unwrap_or_default();
    let deletion = vec![Step::Delete { number: 1, policy: Some(Propagation::Foreground) }];
    match (shape, chain.last()) {
        (5..8, _) => vec![deletion, vec![Step::Hold { number, finalizer: HOLDS[0].into() }], creates],
        (8, Some(bottom)) => {
            let owner = Reference { block: true, ..Reference::to(number, bottom) };
            vec![deletion, vec![Step::Own { number: 1, owners: vec![owner] }], creates]
        }
        _ => vec![[creates, deletion].concat()],
    }
}

/// A random entry of `all` that satisfies `fits`.
fn any<'a, T>(
    random: &mut Random,
    all: &'a BTreeMap<u32, T>,
    fits: impl Fn(u32, &T) -> bool,
) -> Option<(u32, &'a T)> {
    let entries = all.iter().map(|(number, it)| (*number, it));
    let fitting: Vec<(u32, &T)> = entries.filter(|(number, it)| fits(*number, it)).collect();
    random.pick(&fitting).copied()
}

/// The steps that remove all finalizers of other controllers. Afterwards, only an unresolvable owner reference can
/// stall a deletion.
pub(super) fn releases(now: &Snapshot) -> Vec<Step> {
    let each = now.iter().flat_map(|(number, object)| {
        let held = object.finalizers.iter().filter(|name| HOLDS.contains(&name.as_str()));
        held.map(|finalizer| Step::Release { number: *number, finalizer: finalizer.clone() })
    });
    each.collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn opening_scripts_are_valid() {
        for script in [WRONG_NAMESPACE, OTHER_VERSION_OWNER, CUSTOM_RESOURCES] {
            assert!(!parse::bursts(script).unwrap().is_empty(), "{script}");
        }
    }

    #[test]
    fn no_features_are_counted_after_the_last_burst() {
        for seed in 0..50 {
            let mut generator = Generator { bursts: BURSTS_MAX, opening: Vec::new(), ..Generator::new(seed) };
            assert!(generator.burst(&Snapshot::new()).is_none());
            assert_eq!(generator.features, BTreeSet::new(), "seed {seed}");
        }
    }
}
