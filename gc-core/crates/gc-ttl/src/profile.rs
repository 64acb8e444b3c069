//! Describes how the objects of one kind finish, and when they are deleted.

use gc_api::{ApiResource, Propagation};
use serde::{Deserialize, Deserializer, Serialize, Serializer, de};

use crate::error::SpecError;
use crate::spec::{ProfileSpec, propagation};

/// The rules for deleting the finished objects of one kind.
///
/// ```
/// use gc_ttl::{Profile, ProfileSpec, SecondsSpec};
///
/// // Volcano's jobs, including aborted ones. Each stays for at least 30 seconds, so that clients can read its result.
/// let mut spec = ProfileSpec::volcano_job();
/// spec.finished.failure.push("Aborted".into());
/// spec.min = SecondsSpec::both(30);
/// let profile = Profile::new(&spec).unwrap();
/// assert_eq!(profile.name(), "jobs.batch.volcano.sh");
/// assert_eq!(profile.paths()[0], ["status", "state", "phase"]);
/// ```
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Profile {
    name: String,
    resource: ApiResource,
    pub(crate) spec: ProfileSpec,
    paths: Vec<Vec<String>>,
    // Where `paths` has the finish time, the TTL and the protecting annotation, if the profile uses them. Index 0 is
    // always the conditions or the phase.
    pub(crate) time_field: Option<usize>,
    pub(crate) ttl_field: Option<usize>,
    pub(crate) protection_field: Option<usize>,
}

impl Profile {
    /// Creates a profile from its description.
    ///
    /// # Errors
    ///
    /// The first problem in `spec`, as one line that begins with the name of the invalid key.
    pub fn new(spec: &ProfileSpec) -> Result<Profile, String> {
        Profile::from_spec(spec).map_err(|error| error.to_string())
    }

    /// Like [`Profile::new`], with a typed error.
    ///
    /// # Errors
    ///
    /// The first problem in `spec`.
    pub fn from_spec(spec: &ProfileSpec) -> Result<Profile, SpecError> {
        spec.check()?;
        Ok(Profile::build(spec))
    }

    /// The profile of `batch/v1` Jobs; see [`ProfileSpec::batch_job`].
    pub fn batch_job() -> Profile {
        Profile::build(&ProfileSpec::batch_job())
    }

    /// The profile of Volcano's Jobs; see [`ProfileSpec::volcano_job`].
    pub fn volcano_job() -> Profile {
        Profile::build(&ProfileSpec::volcano_job())
    }

    fn build(spec: &ProfileSpec) -> Profile {
        let resource = ApiResource::new(&spec.group, &spec.version, &spec.resource, "");
        let keyed = spec.all_paths();
        let index_of = |wanted: &str| keyed.iter().position(|(key, _)| *key == wanted);
        Profile {
            name: resource.to_string(),
            resource,
            spec: spec.clone(),
            time_field: index_of("finished.time"),
            ttl_field: index_of("ttl.path"),
            protection_field: index_of("protectAnnotation"),
            paths: keyed.into_iter().map(|(_, path)| path).collect(),
        }
    }

    /// A copy of the profile that keeps only the default TTLs that can apply in `namespace`. This keeps recordings
    /// small: they store the profile with each decision, and a profile can have thousands of default TTLs.
    #[must_use]
    pub fn for_namespace(&self, namespace: &str) -> Profile {
        let spec = &self.spec;
        let defaults =
            spec.defaults.iter().filter(|it| it.namespace.as_deref().is_none_or(|it| it == namespace));
        Profile::build(&ProfileSpec {
            group: spec.group.clone(),
            version: spec.version.clone(),
            resource: spec.resource.clone(),
            finished: spec.finished.clone(),
            ttl: spec.ttl.clone(),
            defaults: defaults.cloned().collect(),
            min: spec.min,
            propagation: spec.propagation.clone(),
            protect_annotation: spec.protect_annotation.clone(),
        })
    }

    /// The name for logs and metrics, for example `jobs.batch`.
    pub fn name(&self) -> &str {
        &self.name
    }

    /// The group, the version and the plural name of the resource. The other fields of the `ApiResource` are not set.
    pub fn resource(&self) -> &ApiResource {
        &self.resource
    }

    /// The propagation policy for deleting expired objects.
    pub fn propagation(&self) -> Propagation {
        self.spec.propagation.as_deref().and_then(propagation).unwrap_or(Propagation::Foreground)
    }

    /// The fields to read besides the metadata, as lists of keys. [`Profile::verdict`] needs their values in the same
    /// order. There are at most four paths, and none is a prefix of another.
    pub fn paths(&self) -> &[Vec<String>] {
        &self.paths
    }

    /// The path of a field as text, for messages.
    pub(crate) fn path_text(&self, field: usize) -> String {
        self.paths.get(field).map_or_else(String::new, |path| path.join("."))
    }
}

impl Serialize for Profile {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        self.spec.serialize(serializer)
    }
}

impl<'de> Deserialize<'de> for Profile {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Profile, D::Error> {
        Profile::from_spec(&ProfileSpec::deserialize(deserializer)?).map_err(de::Error::custom)
    }
}
