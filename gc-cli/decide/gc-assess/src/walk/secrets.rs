//! Decides whether a deleted Secret is the only copy of its contents.

use gc_api::Reference;
use gc_api::json::text;
use gc_graph::{Node, group_of};
use gc_loss::Class;
use serde_json::Value;

use super::Walk;
use crate::assessment::Loss;
use crate::facts::Question;

const EXTERNAL_SECRET: (&str, &str) = ("ExternalSecret", "external-secrets.io");
/// The owners that make the same Secret again, or one that is as good, each as its kind and API group.
const SECRET_MAKERS: [(&str, &str); 5] = [
    ("ServiceAccount", ""),
    EXTERNAL_SECRET,
    ("SealedSecret", "bitnami.com"),
    ("VaultStaticSecret", "secrets.hashicorp.com"),
    ("OnePasswordItem", "onepassword.com"),
];
/// The beginning of the name of Helm's record of a release.
const HELM_RECORD: &str = "sh.helm.release.v1.";

impl<'a> Walk<'a> {
    pub(super) fn visit_secret(&mut self, secret: Node<'a>) {
        if secret.name().starts_with(HELM_RECORD) {
            return;
        }
        let mut owners =
            secret.named_owners().map(|([version, kind, name], _)| ((kind, group_of(version)), name));
        let doubt = match owners.find(|(kind, _)| SECRET_MAKERS.contains(kind)) {
            None => None,
            Some((EXTERNAL_SECRET, name)) => {
                let (kind, group) = (EXTERNAL_SECRET.0.into(), EXTERNAL_SECRET.1.into());
                let owner =
                    Reference { group, kind, namespace: secret.namespace().into(), name: name.into() };
                match self.read(Question::Named(owner)) {
                    Some(Ok(owner)) if generates_contents(owner) => None,
                    Some(Ok(_)) => return,
                    Some(Err(error)) => Some(error.clone()),
                    None => Some("their ExternalSecret is gone, and may have generated them".into()),
                }
            }
            Some(_) => return,
        };
        let loss = Loss::new(secret.uid(), Class::Secret, "the passwords and keys in Secrets");
        self.result.losses.push(Loss { is_in_object: true, doubt, ..loss });
    }
}

/// Whether an ExternalSecret makes up a value, which is then in no vault. A new token is as good as the old one.
fn generates_contents(external: &Value) -> bool {
    let sources =
        ["data", "dataFrom"].into_iter().filter_map(|key| external["spec"][key].as_array()).flatten();
    let mut generators = sources.map(|source| &source["sourceRef"]["generatorRef"]);
    generators.any(|generator| generator.is_object() && !text(&generator["kind"]).ends_with("Token"))
}
