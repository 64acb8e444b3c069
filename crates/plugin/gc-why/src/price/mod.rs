//! Names the data that a deletion or a piece of advice destroys, and the commands that keep it.
//!
//! The rules only note which deletion their advice leads to. When they are done, [`add`] asks what these deletions
//! destroy. The data of the deletion that is under way comes before all causes.

mod rows;

use gc_core::explain::FinalizerEntry;
use gc_loss::{Class, Rule};
use serde_json::Value;

use self::rows::CLAIMS;
use crate::command::Command;
use crate::context::Context;
use crate::diagnosis::{Diagnosis, Style, Verdict, data_as_text, losses_as_json};
use crate::facts::{Answer, Deletion, Facts, Loss, Losses, Question};
use crate::finding::{Finding, Label, Price, Scope};
use crate::json::Json;
use crate::object::ObjectId;

const NAMED_ABOVE: &str = "data that is named above";

impl Finding {
    /// Notes that a step lets `objects` go.
    pub(crate) fn deletes(&mut self, when: impl Into<String>, objects: Vec<ObjectId>) {
        let when = when.into();
        match self.prices.iter_mut().find(|price| price.when == when).map(|price| &mut price.scope) {
            Some(Scope::Other(Deletion::Objects { objects: earlier, .. })) => earlier.extend(objects),
            _ => self.leads_to(when, Deletion::Objects { objects, unprotected: Vec::new() }, ""),
        }
    }

    /// Notes that a step begins or finishes `deletion`.
    pub(crate) fn leads_to(&mut self, when: impl Into<String>, deletion: Deletion, otherwise: &str) {
        self.prices.push(Price {
            when: when.into(),
            scope: Scope::Other(deletion),
            otherwise: otherwise.into(),
        });
    }

    /// Says what goes when `finalizer` is done with `objects`. Where that depends on the objects, gc-loss decides.
    pub(crate) fn finishes(&mut self, when: &str, finalizer: &str, objects: &[ObjectId]) {
        let Some(first) = objects.first() else { return };
        let Some(rule) = Rule::of_finalizer(finalizer, &first.kind, first.group()) else { return };
        let entry = FinalizerEntry::find_for_kind(finalizer, &first.kind, first.group());
        let probably = if entry.is_some_and(|entry| !entry.known.is_certain) { "probably " } else { "" };
        let otherwise = format!("{probably}{}", rule.destroys);
        if destroys_data(&rule) || first.is("", "PersistentVolumeClaim") || first.is("", "PersistentVolume") {
            self.prices.push(Price { when: when.into(), scope: Scope::Part(objects.to_vec()), otherwise });
        } else if !rule.destroys.is_empty() {
            self.row(Label::Destroys, format!("{when}: {otherwise}"));
        }
    }

    /// Notes that a controller which runs again finishes all its deletions, not only that of `object`.
    pub(crate) fn starts_controller(&mut self, finalizer: &str, object: &ObjectId) {
        match Rule::of_finalizer(finalizer, &object.kind, object.group()) {
            Some(rule) if destroys_data(&rule) => {
                let (group, kind) = (object.group().into(), object.kind.clone());
                let deletion = Deletion::Finalized { group, kind, finalizer: finalizer.into() };
                self.leads_to("when it finishes its other deletions too", deletion, "");
            }
            Some(rule) if rule.class == Class::Followed => self.unblocks_others("this controller"),
            _ => {}
        }
    }

    /// Notes that deletions of any kind, anywhere in the cluster, may wait for the same `obstacle`.
    pub(crate) fn unblocks_others(&mut self, obstacle: &str) {
        let when = format!("other deletions that wait for {obstacle} finish too; to see their data");
        self.prices.push(Price { when, scope: Scope::Unknown, otherwise: String::new() });
    }
}

fn destroys_data(rule: &Rule) -> bool {
    rule.class.is_data() || rule.class == Class::Objects
}

/// `object`, and the deletions that go on when it is gone.
pub(crate) fn with_waiting(facts: &Facts, object: &Value) -> Vec<ObjectId> {
    // A namespace deletes its pods first, and stops at the first object of a kind that it may not delete.
    let is_awaited = object["kind"] == "Pod" || !object.is_terminating();
    let namespace = is_awaited.then(|| terminating_namespace(facts, object.namespace())).flatten();
    let volumes = object.items("spec.volumes").iter().filter(|_| object["kind"] == "Pod");
    let claims = volumes
        .map(|volume| facts.get(CLAIMS, object.namespace(), volume.text("persistentVolumeClaim.claimName")));
    let claims = claims.flatten().filter(|claim| claim.is_terminating());
    [object].into_iter().chain(namespace).chain(claims).map(ObjectId::of).collect()
}

fn terminating_namespace<'a>(facts: &'a Facts, name: &str) -> Option<&'a Value> {
    facts.get("namespaces", "", name).ok().filter(|namespace| namespace.is_terminating())
}

/// Adds the data to a diagnosis. `object` is the one that the user asks about, if there is one.
pub(crate) fn add(cx: Context<'_>, mut diagnosis: Diagnosis, object: Option<&Value>) -> Diagnosis {
    // If nobody has deleted a protected object, its finding is a note, and removing the label destroys nothing.
    for cause in diagnosis.causes.iter_mut().filter(|cause| cause.cause == "Protected") {
        let namespaces = cause.objects.iter().filter_map(|id| terminating_namespace(cx.facts, &id.namespace));
        let objects = namespaces.map(ObjectId::of).chain(cause.objects.clone());
        let deletion = Deletion::Objects { objects: objects.collect(), unprotected: cause.objects.clone() };
        let otherwise = "what the pending deletion has not deleted yet, at once";
        cause.leads_to("when the protection ends", deletion, otherwise);
    }
    let (title, pending) = match (&diagnosis.verdict, object) {
        (Verdict::Everything { count: 1.. }, _) => ("these deletions finish", Some(Deletion::Terminating)),
        (Verdict::Terminating { .. } | Verdict::Living { should_be_deleted: true, .. }, Some(object)) => {
            let prices = diagnosis.causes.iter().flat_map(|cause| &cause.prices);
            let parts = prices.filter_map(|price| match &price.scope {
                Scope::Part(objects) => Some(objects.iter().cloned()),
                Scope::Other(_) | Scope::Unknown => None,
            });
            let objects = with_waiting(cx.facts, object).into_iter().chain(parts.flatten()).collect();
            ("this deletion finishes", Some(Deletion::Objects { objects, unprotected: Vec::new() }))
        }
        _ => ("", None),
    };
    let pending = pending.and_then(|deletion| ask(cx.facts, deletion));
    for finding in diagnosis.causes.iter_mut().chain(&mut diagnosis.notes) {
        // Without an object, this is the answer of `stuck`.
        finding.prices.retain(|price| object.is_some() || !matches!(price.scope, Scope::Unknown));
        for price in std::mem::take(&mut finding.prices) {
            add_price(cx, finding, price, pending);
        }
    }
    let cost = pending.and_then(|losses| Cost::new(cx, &format!("if {title}"), losses));
    Diagnosis { data: cost.map(|cost| (cost.finding, cost.losses)), ..diagnosis }
}

/// The answer needs lists, so it is asked for when all other facts are known, which can change the question.
fn ask(facts: &Facts, mut deletion: Deletion) -> Option<&Losses> {
    if let Deletion::Objects { objects, .. } = &mut deletion {
        objects.sort_unstable();
        objects.dedup();
    }
    match facts.ask_for_losses(Question::Losses(deletion))? {
        Answer::Losses(losses) => Some(losses),
        _ => None,
    }
}

fn add_price(cx: Context<'_>, finding: &mut Finding, price: Price, pending: Option<&Losses>) {
    let Price { when, scope, otherwise } = price;
    let is_elsewhere = matches!(scope, Scope::Other(Deletion::Finalized { .. }));
    // These deletions have no known objects if their list fails.
    let needs_list = is_elsewhere || matches!(scope, Scope::Other(Deletion::Release { .. }));
    let (answer, part) = match scope {
        Scope::Part(objects) => (pending, Some(objects)),
        Scope::Other(deletion) => (ask(cx.facts, deletion), None),
        Scope::Unknown => return finding.step(Label::Destroys, when, Command::new("gc stuck")),
    };
    let Some(answer) = answer else {
        return finding.row(
            Label::Destroys,
            if otherwise.is_empty() { otherwise } else { format!("{when}: {otherwise}") },
        );
    };
    let is_in = |loss: &Loss, id: &ObjectId| {
        loss.object.uid == id.uid || loss.claims.iter().any(|(claim, _)| claim.shown("") == id.shown(""))
    };
    let mut losses: Vec<&Loss> = answer.losses.iter().filter(|loss| !loss.is_protected).collect();
    losses.retain(|loss| part.as_ref().is_none_or(|part| part.iter().any(|id| is_in(loss, id))));
    let is_named = |loss: &&Loss| pending.is_some_and(|pending| pending.losses.contains(loss));
    if is_elsewhere {
        losses.retain(|loss| !is_named(loss));
    }
    if !losses.is_empty() && losses.iter().all(is_named) {
        if !finding.rows.iter().any(|row| row.text.ends_with(NAMED_ABOVE)) {
            finding.row(Label::Destroys, format!("{when}: {NAMED_ABOVE}"));
        }
    } else if !losses.is_empty() {
        finding.row(Label::Destroys, format!("{when}:"));
        rows::add(cx, finding, &losses, "  ");
    }
    let is_new = |resource: &&String| pending.is_none_or(|pending| !pending.unlisted.contains(resource));
    let unlisted: Vec<String> = answer.unlisted.iter().filter(is_new).cloned().collect();
    if needs_list || unlisted.iter().any(|resource| resource == CLAIMS) {
        rows::add_unlisted(finding, &format!("{when}: "), &unlisted);
    }
}

/// The data that a deletion destroys, and the commands that keep it.
#[derive(Clone, Debug)]
pub struct Cost {
    finding: Finding,
    losses: Vec<Loss>,
}

impl Cost {
    /// `None` if nothing is destroyed, as far as claims and the other objects that could be read show.
    fn new(cx: Context<'_>, when: &str, Losses { losses, unlisted }: &Losses) -> Option<Cost> {
        let (protected, lost): (Vec<&Loss>, Vec<&Loss>) = losses.iter().partition(|loss| loss.is_protected);
        if lost.is_empty() && !unlisted.iter().any(|resource| resource == CLAIMS) {
            return None;
        }
        let mut finding = Finding::new("Data", format!("Data that is lost {when}"), Vec::new());
        rows::add(cx, &mut finding, &lost, "");
        rows::add_unlisted(&mut finding, "", unlisted);
        rows::add_protected(cx, &mut finding, &protected);
        Some(Cost { finding, losses: losses.clone() })
    }

    /// What is lost when full `objects` go, which they do without the work of `finalizer`. Names omit `namespace`.
    ///
    /// The result is complete only if `facts` has no open questions afterwards; see [`Facts::gather`].
    pub fn of_release(facts: &Facts, objects: &[&Value], finalizer: &str, namespace: &str) -> Option<Cost> {
        let released: Vec<ObjectId> = objects.iter().map(|object| ObjectId::of(object)).collect();
        let mut others: Vec<ObjectId> =
            objects.iter().flat_map(|object| with_waiting(facts, object)).collect();
        others.retain(|other| !released.contains(other));
        others.sort_unstable();
        others.dedup();
        let losses =
            ask(facts, Deletion::WithoutFinalizer { finalizer: finalizer.into(), released, others })?;
        Cost::new(Context { facts, namespace, is_wide: true }, "after this change", losses)
    }

    /// The text for a terminal.
    pub fn to_text(&self, style: Style<'_>) -> String {
        data_as_text(&self.finding, style)
    }

    /// The value of the field `destroyed`.
    pub fn to_json(&self, style: Style<'_>) -> Value {
        losses_as_json(&self.losses, style)
    }
}
