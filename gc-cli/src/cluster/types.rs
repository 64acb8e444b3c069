//! Resolves the name of a type, such as `deploy` or `Deployment.v1.apps`, to the resource that kubectl means by it.

use gc_client::{ApiResource, Discovery, Error};
use gc_read_client::Server;

/// The served resources with their names. They are in the server's order, which is the order of priority.
pub(crate) struct Types(Vec<Type>);

struct Type {
    resource: ApiResource,
    singular: String,
    short_names: Vec<String>,
    categories: Vec<String>,
}

pub(crate) struct Resolved<'a> {
    pub(crate) resource: &'a ApiResource,
    /// kubectl's warning for each other resource that has the same short name.
    pub(crate) warnings: Vec<String>,
}

/// One reading of a name with dots. An empty `version` or `group` matches any.
#[derive(Clone, Copy)]
struct Name<'a> {
    name: &'a str,
    version: &'a str,
    group: &'a str,
}

impl Types {
    pub(crate) fn discover(server: &Server) -> Result<(Discovery, Types), Error> {
        let (discovery, names) = server.discover()?;
        let types = discovery.resources.iter().cloned().zip(names).map(|(resource, names)| Type {
            resource,
            singular: names.singular,
            short_names: names.short_names,
            categories: names.categories,
        });
        let types = Types(types.collect());
        Ok((discovery, types))
    }

    /// The names of the resources in a category such as `all`, or `None` if there is no such category.
    pub(crate) fn category(&self, word: &str) -> Option<Vec<String>> {
        let members = self.0.iter().filter(|it| it.categories.iter().any(|category| category == word));
        Some(members.map(|it| it.resource.to_string()).collect::<Vec<_>>()).filter(|names| !names.is_empty())
    }

    /// The first short name of a kind, such as `pvc`.
    pub(crate) fn short_name(&self, group: &str, kind: &str) -> Option<&str> {
        let found = self.0.iter().find(|it| it.resource.group == group && it.resource.kind == kind)?;
        found.short_names.first().map(String::as_str)
    }

    pub(crate) fn resolve(&self, word: &str) -> Option<Resolved<'_>> {
        // kubectl refuses a short name or a group in upper case. They are accepted here if they mean nothing else.
        self.resolve_as_written(word).or_else(|| self.resolve_as_written(&word.to_lowercase()))
    }

    /// `a.b.c` is first read as name, version and group, then as name and group. Both readings are tried as the name of
    /// a resource before they are tried as a kind.
    fn resolve_as_written(&self, word: &str) -> Option<Resolved<'_>> {
        let (name, group) = word.split_once('.').unwrap_or((word, ""));
        let with_version = group.split_once('.').map(|(version, group)| Name { name, version, group });
        let readings = || with_version.into_iter().chain([Name { name, version: "", group }]);
        let mut warnings = Vec::new();
        let resource = readings()
            .find_map(|name| self.by_resource(self.expand(name, &mut warnings)))
            .or_else(|| readings().find_map(|name| self.by_kind(name)))?;
        // kubectl goes from the name to the kind, and back to the last resource of that kind. OpenShift has several.
        let has_kind = |it: &&ApiResource| {
            (&it.group, &it.version, &it.kind) == (&resource.group, &resource.version, &resource.kind)
        };
        Some(Resolved { resource: self.0.iter().map(|it| &it.resource).rfind(has_kind)?, warnings })
    }

    /// Replaces a short name with the plural and the group of its resource. A plural or singular name of any resource
    /// takes precedence over a short name.
    fn expand<'a>(&'a self, wanted: Name<'a>, warnings: &mut Vec<String>) -> Name<'a> {
        let Name { name, group, .. } = wanted;
        let in_group = || self.0.iter().filter(|it| group.is_empty() || it.resource.group == group);
        if in_group().any(|it| it.resource.resource == name || it.singular == name) {
            return wanted;
        }
        let has_short_name = |it: &&Type| it.short_names.iter().any(|short| short == name);
        let mut found = in_group().filter(has_short_name).map(|it| &it.resource);
        if let Some(first) = found.next() {
            let others = found.map(ToString::to_string).filter(|other| *other != first.to_string());
            warnings.extend(
                others.map(|it| format!("short name {name:?} could also match lower priority resource {it}")),
            );
            // kubectl drops the version here, so `hpa.v1.autoscaling` means the preferred version.
            return Name { name: &first.resource, version: "", group: &first.group };
        }
        match self.0.iter().filter(has_short_name).find(|it| it.resource.group.starts_with(group)) {
            Some(Type { resource, .. }) => {
                Name { name: &resource.resource, group: &resource.group, ..wanted }
            }
            None => wanted,
        }
    }

    /// Finds a resource by its plural or singular name. Without a version, the beginning of the group is enough.
    fn by_resource(&self, wanted: Name<'_>) -> Option<&ApiResource> {
        let (name, Name { version, group, .. }) = (wanted.name.to_lowercase(), wanted);
        self.first(|Type { resource, singular, .. }| {
            let is_singular = if singular.is_empty() {
                resource.kind.eq_ignore_ascii_case(&name)
            } else {
                *singular == name
            };
            let is_in_place = match version {
                "" => resource.group.starts_with(group),
                _ => resource.version == version && (group.is_empty() || resource.group == group),
            };
            (resource.resource == name || is_singular) && is_in_place
        })
    }

    fn by_kind(&self, Name { name, version, group }: Name<'_>) -> Option<&ApiResource> {
        self.first(|Type { resource, .. }| {
            resource.kind.eq_ignore_ascii_case(name)
                && (group.is_empty() || resource.group == group)
                && (version.is_empty() || resource.version == version)
        })
    }

    /// The match in the group with the highest priority, in its preferred version if that matches too.
    fn first(&self, matches: impl Fn(&Type) -> bool) -> Option<&ApiResource> {
        let found = || self.0.iter().filter(|it| matches(it)).map(|it| &it.resource);
        let first = found().next()?;
        Some(found().find(|it| it.group == first.group && it.preferred).unwrap_or(first))
    }
}
