//! Where a command searches. What the user may not list in the whole cluster is listed in the context's namespace.

use std::collections::BTreeSet;

use gc_client::ApiResource;
use gc_inventory::Scope;

use super::Gap;
use super::view::ClusterView;
use crate::output::failure::Failure;

impl ClusterView {
    /// The end of a sentence that says that nothing was found, if the user has asked about more than could be read.
    pub(crate) fn confinement(&self) -> String {
        if self.gaps.is_confined() { format!(" in the namespace {}", self.namespace) } else { String::new() }
    }

    /// Lists everything in the namespace of `--namespace`, or else as much of the cluster as the user may.
    pub(crate) fn list_all(&mut self) -> Result<(), Failure> {
        let namespaced = self.discovery.resources.iter().filter(|it| it.is_searched() && it.namespaced);
        let namespaced: Vec<String> = namespaced.map(ApiResource::to_string).collect();
        self.search(&namespaced, |cluster, namespace| {
            let scope =
                if namespace.is_empty() { Scope::Cluster } else { Scope::Namespace(namespace.into()) };
            cluster.list(vec![scope]);
        });
        self.check_listed(namespaced.into_iter())?;
        if self.inventory.graph().nodes().next().is_none() { self.check_namespace() } else { Ok(()) }
    }

    /// Calls `list` for the searched namespace, which is empty for all. If some of the namespaced `resources` are
    /// forbidden there, it is called again for the namespace of the context. `-A` asks for no less than all.
    pub(crate) fn search(&mut self, resources: &[String], mut list: impl FnMut(&mut ClusterView, &str)) {
        let searched = self.searched_namespace().to_owned();
        list(self, &searched);
        let refused = &BTreeSet::from_iter(resources.iter().cloned()) & &self.gaps.forbidden();
        if refused.is_empty() || !searched.is_empty() || self.is_all_namespaces {
            return;
        }
        self.gaps.remove(|gap| matches!(gap, Gap::Forbidden(name) if refused.contains(name)));
        let home = self.namespace.clone();
        list(self, &home);
        let only_at_home = &refused - &self.gaps.forbidden();
        if !only_at_home.is_empty() {
            // A later step must not take the inventory for that of the whole cluster.
            self.listed.remove(&Scope::Cluster);
        }
        self.gaps.extend(only_at_home.into_iter().map(Gap::OnlyAtHome));
        self.gaps.extend((refused.len() == resources.len()).then_some(Gap::OtherNamespaces));
    }

    /// Fails if the namespace of `--namespace` does not exist. Called after an empty search result, to catch typos.
    pub(crate) fn check_namespace(&self) -> Result<(), Failure> {
        let Some(namespaces) = self.built_in("", "namespaces").filter(|_| self.is_namespace_given) else {
            return Ok(());
        };
        match self.get_metadata(namespaces, "", &self.namespace).needed() {
            Err(error) if self.proves_absent(namespaces, &self.namespace, &error) => return Err(error.into()),
            Err(error) => self.gaps.add_unread(namespaces, &error),
            Ok(_) => {}
        }
        Ok(())
    }

    /// Fails if none of `resources` could be listed, because reporting "nothing was found" would be misleading.
    pub(crate) fn check_listed(
        &self,
        mut resources: impl Iterator<Item = String> + Clone,
    ) -> Result<(), Failure> {
        let missing = self.gaps.missing_resources();
        if !resources.clone().all(|it| missing.contains(&it)) {
            return Ok(());
        }
        if let Some(reason) = resources.find_map(|it| self.gaps.unlisted().remove(&it)) {
            return Err(Failure::incomplete(format!("the API server cannot list these objects: {reason}")));
        }
        Err(match self.searched_namespace() {
            "" => Failure::new("you may not list these objects in all namespaces").hint("add -n NAMESPACE"),
            namespace => {
                Failure::new(format!("you may not list these objects in the namespace {namespace:?}"))
                    .hint_if(self.gaps.is_confined(), "add -n with your own namespace")
            }
        })
    }
}
