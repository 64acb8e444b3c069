//! Translates the names in `--cascade-limit`, such as `pvc`, to the names of resources.

use std::collections::{BTreeMap, BTreeSet};

use gc_client::Discovery;
use gc_core::Options;
use gc_core::cascades::CascadeLimit;

/// The flag, as `Reloadable::named_resources` names it.
pub(super) const FLAG: &str = "--cascade-limit";

/// The plural, singular and short names of the served resources, each with the full names of its resources.
#[derive(Debug, Default)]
pub(super) struct Names(BTreeMap<String, BTreeSet<String>>);

impl Names {
    pub(super) fn of(discovery: &Discovery) -> Names {
        let others = discovery.names.iter();
        let others =
            others.filter_map(|(name, index)| Some((name.clone(), discovery.resources.get(*index)?)));
        let own = discovery
            .resources
            .iter()
            .flat_map(|it| [(it.resource.clone(), it), (it.kind.to_lowercase(), it)]);
        let mut names = Names::default();
        for (name, resource) in own.chain(others) {
            names.0.entry(name).or_default().insert(resource.to_string());
        }
        names
    }

    /// The resources that `word` means. The full name of a resource means only that one. Any other name means all
    /// resources that have it, so that a new definition with the same short name cannot take the limit from another.
    pub(super) fn resolve(&self, word: &str) -> BTreeSet<String> {
        let (name, group) = word.split_once('.').map_or((word, None), |(name, group)| (name, Some(group)));
        let resources = self.0.get(name).into_iter().flatten();
        let is_exact = resources.clone().any(|it| it == word);
        let is_in_group = |it: &str| group.is_none() || it.split_once('.').map(|(_, it)| it) == group;
        resources.filter(|it| if is_exact { *it == word } else { is_in_group(it) }).cloned().collect()
    }
}

/// Keeps the options of the state in step with discovery.
#[derive(Debug)]
pub(super) struct LimitNames {
    /// The options as the user wrote them.
    written: Options,
    /// The names of the last discovery.
    names: Names,
    /// The resources that each name in a limit has meant. None is removed, so that a limit survives a failed discovery.
    resources: BTreeMap<String, BTreeSet<String>>,
}

impl LimitNames {
    pub(super) fn new(written: Options) -> LimitNames {
        LimitNames { written, names: Names::default(), resources: BTreeMap::new() }
    }

    /// Returns new options if a name means more resources now.
    pub(super) fn discovered(&mut self, discovery: &Discovery) -> Option<Options> {
        let before = self.options();
        self.names = Names::of(discovery);
        self.resolve();
        Some(self.options()).filter(|it| it.cascade_limits != before.cascade_limits)
    }

    pub(super) fn reloaded(&mut self, written: Options) -> Options {
        self.written = written;
        self.resolve();
        self.options()
    }

    fn resolve(&mut self) {
        for name in self.written.cascade_limits.iter().filter_map(CascadeLimit::named_resource) {
            self.resources.entry(name.into()).or_default().extend(self.names.resolve(name));
        }
    }

    fn options(&self) -> Options {
        let translate = |limit: &CascadeLimit| -> Vec<CascadeLimit> {
            let resources = limit.resource.as_ref().and_then(|name| self.resources.get(name));
            let limit_of = |it: &String| CascadeLimit { resource: Some(it.clone()), ..limit.clone() };
            match resources.filter(|it| !it.is_empty()) {
                Some(resources) => resources.iter().map(limit_of).collect(),
                None => vec![limit.clone()],
            }
        };
        let cascade_limits = self.written.cascade_limits.iter().flat_map(translate).collect();
        Options { cascade_limits, ..self.written.clone() }
    }
}

#[cfg(test)]
mod tests {
    use expect_test::expect;

    use super::super::unserved::tests::served;
    use super::*;

    const SERVED: &str = "PersistentVolumeClaim persistentvolumeclaims pvc
        Pod pods po
        PodMetrics pods.metrics.k8s.io
        StatefulSet statefulsets.apps sts
        Job jobs.batch
        Job jobs.batch.volcano.sh vcjob";

    #[test]
    fn r5_limits_take_the_names_that_kubectl_takes() {
        let names = Names::of(&served(SERVED));
        let table = expect![[r#"
            pvc: persistentvolumeclaims
            persistentvolumeclaim: persistentvolumeclaims
            pods: pods
            sts: statefulsets.apps
            sts.apps: statefulsets.apps
            statefulsets: statefulsets.apps
            jobs: jobs.batch jobs.batch.volcano.sh
            jobs.batch: jobs.batch
            job.batch: jobs.batch
            vcjob: jobs.batch.volcano.sh
            sts.batch: nothing
        "#]];
        gc_fixtures::script::check_table(&table, |name| {
            let resources = Vec::from_iter(names.resolve(name)).join(" ");
            if resources.is_empty() { "nothing".into() } else { resources }
        });
    }

    #[test]
    fn r5_short_name_survives_a_failed_discovery() {
        let limit = |name: &str| CascadeLimit { resource: Some(name.into()), objects: 1, percent: 0 };
        let options = |name: &str| Options { cascade_limits: vec![limit(name)], ..Options::default() };
        let mut names = LimitNames::new(options("vcjob"));
        assert!(names.discovered(&served("Pod pods po")).is_none());
        let translated = names.discovered(&served(SERVED)).unwrap();
        assert_eq!(translated.cascade_limits, [limit("jobs.batch.volcano.sh")]);
        assert!(names.discovered(&served("Pod pods po")).is_none());
        assert_eq!(names.reloaded(options("po")).cascade_limits, [limit("pods")]);
    }
}
