//! Warns about flags that refer to resources that the API server does not serve.

use gc_client::{Discovery, similar_resource};
use gc_loss::scratch::ExemptOwner;
use log::warn;

use super::limit_names::{self, Names};

/// The flag that names kinds instead of resources.
const OWNERS_FLAG: &str = "--scratch-owners";

/// Checks the resources that the flags name, and warns once about each that is not served.
#[derive(Debug, Default)]
pub(super) struct NamedResources {
    /// The names that still have to be checked against discovery, grouped by flag.
    pub unchecked: Vec<(&'static str, Vec<String>)>,
    /// The warnings from the last check.
    warnings: Vec<String>,
}

impl NamedResources {
    pub(super) fn new(unchecked: Vec<(&'static str, Vec<String>)>) -> NamedResources {
        NamedResources { unchecked, warnings: Vec::new() }
    }

    pub(super) fn check(&mut self, discovery: &Discovery) {
        self.warnings =
            self.unchecked.iter().flat_map(|(flag, named)| unserved(flag, named, discovery)).collect();
    }

    /// Logs the result of the last check. These names are not checked again.
    pub(super) fn warn(&mut self) {
        self.unchecked.clear();
        self.warnings.drain(..).for_each(|message| warn!("{message}"));
    }
}

/// Returns a warning for each resource in `named`, the value of `flag`, that the API server does not serve. If
/// discovery of a group failed, its resources are skipped, because they may be served.
fn unserved(flag: &str, named: &[String], discovery: &Discovery) -> Vec<String> {
    if flag == OWNERS_FLAG {
        return named.iter().filter_map(|name| unserved_kind(name, discovery)).collect();
    }
    let other_names = if flag == limit_names::FLAG { Names::of(discovery) } else { Names::default() };
    let is_served = |name: &String| {
        discovery.resources.iter().any(|it| it.to_string() == *name) || !other_names.resolve(name).is_empty()
    };
    let has_failed = |name: &String| {
        let group = name.split_once('.').map_or("", |(_, group)| group);
        discovery.failed.iter().any(|(failed, _)| failed.split_once('/').map_or("", |it| it.0) == group)
    };
    let unserved = named.iter().filter(|name| !is_served(name) && !has_failed(name));
    unserved
        .map(|name| {
            let similar = similar_resource(name, discovery);
            let suggestion = match similar {
                _ if flag == limit_names::FLAG && name == "data" => {
                    "; to hold deletions that destroy data, write data without a number".into()
                }
                similar => similar.map(|it| format!("; did you mean {it}?")).unwrap_or_default(),
            };
            format!(
                "{flag} {name}: the API server does not serve this resource, so it has no effect{suggestion}"
            )
        })
        .collect()
}

fn unserved_kind(name: &str, discovery: &Discovery) -> Option<String> {
    let owner = ExemptOwner::parse(name)?;
    if discovery.resources.iter().any(|served| owner.matches(&served.api_version(), &served.kind))
        || discovery.failed.iter().any(|(version, _)| owner.matches(version, &owner.kind))
    {
        return None;
    }
    let meant = Names::of(discovery).resolve(&owner.kind.to_lowercase());
    let meant = discovery.resources.iter().filter(|served| meant.contains(&served.to_string()));
    let suggestion = meant.min_by_key(|served| served.group != owner.group).map(|served| {
        format!("; did you mean {}?", format!("{}.{}", served.kind, served.group).trim_end_matches('.'))
    });
    Some(format!(
        "{OWNERS_FLAG} {name}: the API server does not serve this kind{}",
        suggestion.unwrap_or_default()
    ))
}

#[cfg(test)]
pub(super) mod tests {
    use expect_test::expect;
    use gc_client::ApiResource;

    use super::*;

    /// Parses lines such as `Pod pods` or `Deployment deployments.apps deploy`: the kind, the resource with its group,
    /// and its short name.
    pub(in super::super) fn served(text: &str) -> Discovery {
        let mut discovery = Discovery::default();
        let parse = |(index, line): (usize, &str)| {
            let mut words = line.split_whitespace();
            let (kind, name) = (words.next().unwrap(), words.next().unwrap());
            discovery.names.extend(words.map(|short| (short.to_owned(), index)));
            let (resource, group) = name.split_once('.').unwrap_or((name, ""));
            ApiResource {
                group: group.into(),
                version: "v1".into(),
                resource: resource.into(),
                kind: kind.into(),
                namespaced: true,
                ..ApiResource::default()
            }
        };
        let resources = text.lines().enumerate().map(parse).collect();
        Discovery { resources, ..discovery }
    }

    #[test]
    fn s1_similar_resource_name_is_suggested() {
        let served = served(
            "ConfigMap configmaps cm
            Pod pods
            Secret secrets
            Service services
            Deployment deployments.apps deploy
            Job jobs.batch
            Job jobs.batch.volcano.sh
            Ingress ingresses.networking.k8s.io ing
            NetworkPolicy networkpolicies.networking.k8s.io
            Widget widgets.example.com
            Certificate certificates.cert-manager.io",
        );
        let table = expect![[r#"
            configmap: configmaps
            cm: configmaps
            configmpas: configmaps
            pod: pods
            deploy: deployments.apps
            deployments: deployments.apps
            deployment.apps: deployments.apps
            deployments.extensions: deployments.apps
            job: jobs.batch
            jobs: jobs.batch
            jobs.batch.volcano: jobs.batch.volcano.sh
            ing: ingresses.networking.k8s.io
            networkpolicy: networkpolicies.networking.k8s.io
            widgets: widgets.example.com
            widget.example.com: widgets.example.com
            widgets.exmaple.com: widgets.example.com
            certificate.cert-manager.io: certificates.cert-manager.io
            secrests: secrets
            frobnicators: nothing
            ps: nothing
            x: nothing
            cars.example.com: nothing
        "#]];
        gc_fixtures::script::check_table(&table, |name| {
            similar_resource(name, &served).unwrap_or_else(|| "nothing".to_owned())
        });
    }
}
