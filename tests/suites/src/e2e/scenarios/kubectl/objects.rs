//! The objects that the rows select. No row changes them.

use gc_client::{ApiResource, Propagation, discover};
use serde_json::json;

use crate::e2e::world::DEADLINE;
use crate::support::api::Api;
use crate::support::failure::Result;
use crate::support::kinds;
use crate::support::poll::{Poll, eventually};
use crate::support::threads::in_parallel;

const MANIFESTS: &str = include_str!("setup/objects.yaml");

/// Custom resources whose names compete: group, version, plural name, kind and short names. Each has an object `a` in
/// the namespace `shop`.
const CUSTOM: [(&str, &str, &str, &str, &[&str]); 7] = [
    ("argoproj.io", "v1alpha1", "applications", "Application", &["app", "apps"]),
    ("catalog.cattle.io", "v1", "apps", "App", &[]),
    ("serving.knative.dev", "v1", "services", "Service", &["ksvc"]),
    ("cert-manager.io", "v1", "certificates", "Certificate", &["cert"]),
    ("networking.internal.knative.dev", "v1alpha1", "certificates", "Certificate", &["kcert"]),
    // Only a version that its group does not prefer serves this kind. Built-in kinds have its short names, too.
    ("cert-manager.io", "v1alpha1", "certificatemaps", "CertificateMap", &["secret", "sts"]),
    ("acme.cert-manager.io", "v1", "orders", "Order", &["cert"]),
];

pub fn create(api: &Api) -> Result<()> {
    let resources =
        CUSTOM.map(|(group, version, plural, kind, _)| kinds::namespaced(group, version, plural, kind));
    for (resource, (.., short_names)) in resources.iter().zip(CUSTOM) {
        let mut definition = kinds::simple_definition(resource);
        definition["spec"]["names"]["shortNames"] = json!(short_names);
        if resource.group == "cert-manager.io" {
            definition["spec"]["names"]["categories"] = json!(["cert-manager"]);
        }
        api.create_definition(&definition)?;
    }
    api.create_manifests(MANIFESTS)?;
    let owner = api.create_owned(&kinds::config_map(), "attic", "owner", &[])?;
    api.create_owned(&kinds::secret(), "attic", "dependent", &[owner])?;
    api.delete(&kinds::secret().path("attic", "held"), Propagation::Background)?;
    // The API server compresses only responses of more than 128 KB.
    let large = json!({ "name": "large", "annotations": { "text": "x".repeat(200_000) } });
    api.create_bare(&kinds::config_map(), "bulk", &large)?;
    resources.iter().try_for_each(|resource| api.wait_until_served(resource))?;
    // The API server delays each creation by 2 s while the definition is new, so wait for all of them at once.
    let create = |n: usize| api.create_bare(&resources[n], "shop", &json!({ "name": "a" }));
    in_parallel(resources.len(), resources.len(), create)?;
    eventually("discovery lists the custom resources", DEADLINE, || {
        let served = discover(api.client())?.resources;
        let is_served = |it: &&ApiResource| served.iter().any(|of| of.path("", "") == it.path("", ""));
        Ok(resources
            .iter()
            .find(|it| !is_served(it))
            .map_or(Poll::Done(()), |it| Poll::NotYet(it.to_string())))
    })
}
