//! Applies the table of rules to a deleted object.

use gc_graph::{Node, group_of};
use gc_loss::{Class, Rule};

use super::Walk;
use crate::assessment::{Loss, Unseen};
use crate::facts::Question;
use crate::inventories::Inventory;

impl<'a> Walk<'a> {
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
        // The claims themselves say more than a rule about them.
        if self.visit_labelled(node) {
            rules.retain(|rule| rule.class != Class::Database);
        }
        // A finalizer's rule says more than that of the kind.
        if rules.iter().any(|rule| !rule.finalizer.is_empty()) {
            rules.retain(|rule| !rule.finalizer.is_empty());
        }
        rules.dedup_by_key(|rule| rule.destroys);
        rules.iter().for_each(|rule| self.apply_rule(node, rule));
    }

    fn apply_rule(&mut self, node: Node<'a>, rule: &Rule) {
        let mut loss = Loss::of_rule(node.uid(), rule);
        if !rule.unless.is_empty() {
            let read = self.read(Question::Object(node.uid()));
            if let (Some(Ok(object)), Class::Cloud) = (read, rule.class) {
                self.cloud_resources.insert(node.uid(), (object, *rule));
            }
            match read {
                Some(Ok(object)) if !rule.unless.holds(object) => {}
                Some(Err(error)) => loss.doubt = Some(error.clone()),
                Some(Ok(_)) | None => return,
            }
        }
        loss.claims = self.visit_backend(node);
        self.result.losses.push(loss);
    }
}
