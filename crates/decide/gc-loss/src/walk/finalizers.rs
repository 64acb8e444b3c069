//! Applies the table of rules to a deleted object.

use gc_graph::{Node, group_of};

use super::Walk;
use crate::assessment::{Loss, Remedy, Unseen};
use crate::facts::Question;
use crate::inventories::Inventory;
use crate::rule::{Class, Rule};

/// The owners that make the same Secret again, or one that is as good, each as its kind and API group.
const SECRET_MAKERS: [(&str, &str); 5] = [
    ("ServiceAccount", ""),
    ("ExternalSecret", "external-secrets.io"),
    ("SealedSecret", "bitnami.com"),
    ("VaultStaticSecret", "secrets.hashicorp.com"),
    ("OnePasswordItem", "onepassword.com"),
];
/// The beginning of the name of Helm's record of a release.
const HELM_RECORD: &str = "sh.helm.release.v1.";

impl<'a> Walk<'a> {
    pub(super) fn visit_secret(&mut self, secret: Node<'a>) {
        let mut owners = secret.named_owners().map(|([version, kind, _], _)| (kind, group_of(version)));
        if !secret.name().starts_with(HELM_RECORD) && !owners.any(|owner| SECRET_MAKERS.contains(&owner)) {
            let loss = Loss::new(secret.uid(), Class::Secret, "the passwords and keys in Secrets");
            self.result.losses.push(Loss { is_in_object: true, ..loss });
        }
    }

    pub(super) fn visit_finalizers(&mut self, node: Node<'a>) {
        let (kind, group) = (node.kind(), group_of(node.api_version()));
        let mut rules: Vec<Rule> = Rule::of_object(kind, group, []).collect();
        for finalizer in self.cluster.finalizers(&node.uid()) {
            if let Some(inventory) = Inventory::find(finalizer, kind, group) {
                self.visit_inventory(node, inventory);
                continue;
            }
            match Rule::of_finalizer(finalizer, kind, group).filter(|rule| rule.class != Class::Unknown) {
                Some(rule) => rules.push(rule),
                None => self.result.unseen.push(Unseen { object: node.uid(), finalizer: finalizer.clone() }),
            }
        }
        rules.retain(|rule| rule.class.is_data() || rule.class == Class::Objects);
        // A finalizer's rule says more than that of the kind.
        if rules.iter().any(|rule| !rule.finalizer.is_empty()) {
            rules.retain(|rule| !rule.finalizer.is_empty());
        }
        rules.dedup_by_key(|rule| rule.destroys);
        rules.iter().for_each(|rule| self.apply_rule(node, rule));
    }

    fn apply_rule(&mut self, node: Node<'a>, rule: &Rule) {
        let mut loss = Loss::new(node.uid(), rule.class, rule.destroys);
        if !rule.unless.is_empty() {
            match self.read(Question::Object(node.uid())) {
                Some(Ok(object)) if !rule.unless.holds(object) => {}
                Some(Err(error)) => loss.doubt = Some(error.clone()),
                Some(Ok(_)) | None => return,
            }
        }
        if !rule.keep.is_empty() {
            loss.remedy = Remedy::Patch(rule.keep);
        }
        loss.claims = self.visit_backend(node);
        self.result.losses.push(loss);
    }
}
