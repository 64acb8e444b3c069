//! The description of a profile as written by the user, and its validation (T1).

use gc_api::Propagation;
use serde::{Deserialize, Serialize};

use crate::error::{Problem, SpecError};

/// The longest TTL that a profile may set. It is the maximum of Kubernetes' `ttlSecondsAfterFinished`, 68 years.
const SECONDS_MAX: i64 = i32::MAX as i64;
/// The maximum number of keys in a path. Real paths are much shorter, and the decoder needs memory for each key.
const PATH_KEYS_MAX: usize = 16;
/// The longest name that Kubernetes allows.
const NAME_BYTES_MAX: usize = 253;
/// The longest key of an annotation: a domain name, a slash, and a name of up to 63 bytes.
const KEY_BYTES_MAX: usize = NAME_BYTES_MAX + 64;
/// The maximum number of entries in `finished.success`, and in `finished.failure`. Each entry is checked for every
/// object, and real kinds have at most ten.
const ENDS_MAX: usize = 64;
/// The maximum number of default TTLs. It allows one per namespace in a very large cluster.
const DEFAULTS_MAX: usize = 10_000;

/// A profile as described in a configuration file. Keys are in camel case, as in Kubernetes (`protectAnnotation`).
/// [`Profile::new`](crate::Profile::new) validates the description.
///
/// A path consists of keys with dots between them, for example `status.state.phase`. A dot in a key is written `\.`, as
/// in `kubectl get -o jsonpath`.
///
/// ```
/// use gc_ttl::{FinishedSpec, Profile, ProfileSpec, TtlSpec};
///
/// let spec = ProfileSpec {
///     group: "argoproj.io".into(),
///     version: "v1alpha1".into(),
///     resource: "workflows".into(),
///     finished: FinishedSpec {
///         phase: Some("status.phase".into()),
///         success: vec!["Succeeded".into()],
///         failure: vec!["Failed".into(), "Error".into()],
///         time: Some("status.finishedAt".into()),
///         ..FinishedSpec::default()
///     },
///     ttl: TtlSpec { path: Some("spec.ttlStrategy.secondsAfterCompletion".into()), ..TtlSpec::default() },
///     ..ProfileSpec::default()
/// };
/// assert_eq!(Profile::new(&spec).unwrap().name(), "workflows.argoproj.io");
///
/// let error = Profile::new(&ProfileSpec { propagation: Some("foreground".into()), ..spec }).unwrap_err();
/// assert_eq!(error, "propagation: \"foreground\" is not one of Foreground, Background, Orphan");
/// ```
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields, rename_all = "camelCase")]
pub struct ProfileSpec {
    /// For example `batch`. Empty for the core group.
    pub group: String,
    /// For example `v1`.
    pub version: String,
    /// The plural name, for example `jobs`.
    pub resource: String,
    /// How to detect that an object has finished.
    pub finished: FinishedSpec,
    /// How long an object stays after it has finished.
    pub ttl: TtlSpec,
    /// TTLs for objects that do not set one. There are none by default. An entry for the object's namespace takes
    /// precedence over one without a namespace.
    pub defaults: Vec<DefaultSpec>,
    /// The minimum time for which a finished object is kept, whatever its TTL is, so that clients can read the result.
    /// There is none by default, but gc-daemon sets 60 seconds for configured kinds.
    pub min: SecondsSpec,
    /// The propagation policy for deleting expired objects: `Foreground` (the default), `Background` or `Orphan`.
    pub propagation: Option<String>,
    /// The name of an annotation that protects objects from deletion, unless its value is `false`. There is none by
    /// default.
    pub protect_annotation: Option<String>,
}

/// How to detect that an object has finished. Exactly one of `conditions` and `phase` must be set.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields, rename_all = "camelCase")]
pub struct FinishedSpec {
    /// The path of a list of conditions, usually `status.conditions`. The object has finished when a condition whose
    /// type is in `success` or `failure` has the status `True`.
    pub conditions: Option<String>,
    /// The path of the phase field. The object has finished when its phase is in `success` or `failure`.
    pub phase: Option<String>,
    /// The condition types or phases of objects that succeeded.
    pub success: Vec<String>,
    /// The condition types or phases of objects that failed.
    pub failure: Vec<String>,
    /// The path of the finish time, in RFC 3339. It is required with `phase`. With `conditions`, the default is the
    /// `lastTransitionTime` of the condition.
    pub time: Option<String>,
}

/// How long an object is kept after it has finished. Exactly one of these fields must be set.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields, rename_all = "camelCase")]
pub struct TtlSpec {
    /// The path of the field that contains the TTL, in whole seconds. Objects without this field are kept, unless a
    /// default TTL applies.
    pub path: Option<String>,
    /// The same TTL for every object.
    pub seconds: Option<SecondsSpec>,
}

/// A TTL for objects that do not set one.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
pub struct DefaultSpec {
    /// The namespace to which this default applies. `None` means all namespaces without an entry of their own.
    pub namespace: Option<String>,
    /// The default TTL.
    pub seconds: SecondsSpec,
    /// Whether the default TTL applies to objects that have a controller. By default it does not, because controllers
    /// such as CronJob have their own history limits.
    #[serde(default)]
    pub also_controlled: bool,
}

/// Whether a finished object succeeded or failed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum End {
    /// The object succeeded.
    Success,
    /// The object failed.
    Failure,
}

/// A number of seconds, with separate values for objects that succeeded and objects that failed. In a configuration
/// file, a single number sets both.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(from = "Seconds")]
pub struct SecondsSpec {
    /// For objects that succeeded.
    pub success: Option<i64>,
    /// For objects that failed.
    pub failure: Option<i64>,
}

#[derive(Deserialize)]
#[serde(
    untagged,
    deny_unknown_fields,
    expecting = "expected a whole number of seconds, or {success: N, failure: N},"
)]
enum Seconds {
    Both(i64),
    Each { success: Option<i64>, failure: Option<i64> },
}

impl From<Seconds> for SecondsSpec {
    fn from(seconds: Seconds) -> SecondsSpec {
        match seconds {
            Seconds::Both(seconds) => SecondsSpec::both(seconds),
            Seconds::Each { success, failure } => SecondsSpec { success, failure },
        }
    }
}

impl SecondsSpec {
    /// The same number of seconds for objects that succeeded and objects that failed.
    pub fn both(seconds: i64) -> SecondsSpec {
        SecondsSpec { success: Some(seconds), failure: Some(seconds) }
    }

    /// The number of seconds for an object that finished with the result `end`.
    pub(crate) fn after(self, end: End) -> Option<i64> {
        match end {
            End::Success => self.success,
            End::Failure => self.failure,
        }
    }

    fn check(self, key: &'static str) -> Result<(), SpecError> {
        for value in [self.success, self.failure].into_iter().flatten() {
            if !(0..=SECONDS_MAX).contains(&value) {
                return Err(Problem::SecondsOutOfRange { value, max: SECONDS_MAX }.at(key));
            }
        }
        Ok(())
    }
}

impl ProfileSpec {
    /// The profile of `batch/v1` Jobs. A Job is finished when it has the condition `Complete` or `Failed`.
    pub fn batch_job() -> ProfileSpec {
        ProfileSpec {
            group: "batch".into(),
            version: "v1".into(),
            resource: "jobs".into(),
            finished: FinishedSpec {
                conditions: Some("status.conditions".into()),
                success: vec!["Complete".into()],
                failure: vec!["Failed".into()],
                ..FinishedSpec::default()
            },
            ttl: TtlSpec { path: Some("spec.ttlSecondsAfterFinished".into()), ..TtlSpec::default() },
            ..ProfileSpec::default()
        }
    }

    /// The profile of `batch.volcano.sh/v1alpha1` Jobs. As in Volcano, they have finished in the phase
    /// `Completed`, `Failed` or `Terminated`. An `Aborted` Job can be resumed, so it is not deleted unless the user
    /// adds this phase to `finished.failure` (volcano-sh/volcano#3604).
    pub fn volcano_job() -> ProfileSpec {
        ProfileSpec {
            group: "batch.volcano.sh".into(),
            version: "v1alpha1".into(),
            resource: "jobs".into(),
            finished: FinishedSpec {
                phase: Some("status.state.phase".into()),
                success: vec!["Completed".into()],
                failure: vec!["Failed".into(), "Terminated".into()],
                time: Some("status.state.lastTransitionTime".into()),
                ..FinishedSpec::default()
            },
            ttl: TtlSpec { path: Some("spec.ttlSecondsAfterFinished".into()), ..TtlSpec::default() },
            ..ProfileSpec::default()
        }
    }

    /// Validates the spec. Returns the first error.
    pub(crate) fn check(&self) -> Result<(), SpecError> {
        check_name("version", &self.version, "v1")?;
        check_name("resource", &self.resource, "jobs")?;
        if !self.group.is_empty() {
            check_name("group", &self.group, "batch.volcano.sh")?;
        }
        self.finished.check()?;
        match (&self.ttl.path, &self.ttl.seconds) {
            (Some(path), None) => check_path("ttl.path", path)?,
            (None, Some(seconds)) => seconds.check("ttl.seconds")?,
            _ => return Err(Problem::NeedsEither("path", "seconds").at("ttl")),
        }
        if self.ttl.seconds == Some(SecondsSpec::default()) {
            return Err(missing("ttl.seconds", "3600"));
        }
        self.min.check("min")?;
        self.check_defaults()?;
        if let Some(text) = &self.propagation
            && propagation(text).is_none()
        {
            return Err(invalid("propagation", text, "one of Foreground, Background, Orphan"));
        }
        if let Some(annotation) = &self.protect_annotation
            && (annotation.is_empty() || KEY_BYTES_MAX < annotation.len())
        {
            return Err(invalid("protectAnnotation", annotation, "a name such as example.com/protect"));
        }
        self.check_overlap()
    }

    fn check_defaults(&self) -> Result<(), SpecError> {
        if DEFAULTS_MAX < self.defaults.len() {
            return Err(Problem::TooManyEntries { max: DEFAULTS_MAX }.at("defaults"));
        }
        let mut seen = hashbrown::HashSet::new();
        for default in &self.defaults {
            default.seconds.check("defaults.seconds")?;
            if let Some(namespace) = &default.namespace {
                check_name("defaults.namespace", namespace, "team-a")?;
            }
            if !seen.insert(&default.namespace) {
                let value = default.namespace.as_deref().unwrap_or("all namespaces");
                return Err(Problem::ListedTwice(value.into()).at("defaults.namespace"));
            }
        }
        Ok(())
    }

    /// Rejects a path that is a prefix of another path, because the decoder stores each value only once.
    fn check_overlap(&self) -> Result<(), SpecError> {
        let paths = self.all_paths();
        for (i, (key, path)) in paths.iter().enumerate() {
            for (other_key, other) in &paths[..i] {
                if path.starts_with(other) || other.starts_with(path) {
                    return Err(Problem::Overlaps(other_key).at(key));
                }
            }
        }
        Ok(())
    }

    /// All paths to read, each with its configuration key, in the order of
    /// [`Profile::paths`](crate::Profile::paths).
    pub(crate) fn all_paths(&self) -> Vec<(&'static str, Vec<String>)> {
        let FinishedSpec { conditions, phase, time, .. } = &self.finished;
        let given = [
            ("finished.conditions", conditions),
            ("finished.phase", phase),
            ("finished.time", time),
            ("ttl.path", &self.ttl.path),
        ];
        let mut paths: Vec<_> = given
            .into_iter()
            .filter_map(|(key, path)| path.as_deref().map(|path| (key, parse_path(path))))
            .collect();
        if let Some(annotation) = &self.protect_annotation {
            let path = vec!["metadata".into(), "annotations".into(), annotation.clone()];
            paths.push(("protectAnnotation", path));
        }
        paths
    }
}

impl FinishedSpec {
    fn check(&self) -> Result<(), SpecError> {
        match (&self.conditions, &self.phase) {
            (Some(path), None) => check_path("finished.conditions", path)?,
            (None, Some(path)) => check_path("finished.phase", path)?,
            _ => return Err(Problem::NeedsEither("conditions", "phase").at("finished")),
        }
        match &self.time {
            Some(path) => check_path("finished.time", path)?,
            None if self.phase.is_some() => return Err(missing("finished.time", "status.finishedAt")),
            None => {}
        }
        if self.success.is_empty() && self.failure.is_empty() {
            return Err(missing("finished.success", "[Complete]"));
        }
        for (key, ends) in [("finished.success", &self.success), ("finished.failure", &self.failure)] {
            if ENDS_MAX < ends.len() {
                return Err(Problem::TooManyEntries { max: ENDS_MAX }.at(key));
            }
            for (i, end) in ends.iter().enumerate() {
                if end.is_empty() || NAME_BYTES_MAX < end.len() {
                    return Err(invalid(key, end, "a name such as Complete"));
                }
                let is_success = key == "finished.failure" && self.success.contains(end);
                if is_success || ends[..i].contains(end) {
                    return Err(Problem::ListedTwice(end.clone()).at(key));
                }
            }
        }
        Ok(())
    }
}

/// Splits a path into its keys. A dot in a key is written `\.`.
///
/// ```
/// use gc_ttl::parse_path;
/// assert_eq!(parse_path("status.phase"), ["status", "phase"]);
/// assert_eq!(parse_path(r"metadata.annotations.example\.com/ttl"), ["metadata", "annotations", "example.com/ttl"]);
/// ```
pub fn parse_path(text: &str) -> Vec<String> {
    let (mut keys, mut key, mut chars) = (Vec::new(), String::new(), text.chars().peekable());
    while let Some(c) = chars.next() {
        match c {
            '\\' if chars.peek() == Some(&'.') => key.extend(chars.next()),
            '.' => keys.push(std::mem::take(&mut key)),
            c => key.push(c),
        }
    }
    keys.push(key);
    keys
}

pub(crate) fn propagation(text: &str) -> Option<Propagation> {
    [Propagation::Foreground, Propagation::Background, Propagation::Orphan]
        .into_iter()
        .find(|policy| policy.as_str() == text)
}

fn check_path(key: &'static str, text: &str) -> Result<(), SpecError> {
    let keys = parse_path(text);
    let is_odd =
        |key: &String| key.is_empty() || KEY_BYTES_MAX < key.len() || key.contains(['[', ']', '{', '}']);
    if keys.len() < 2 || PATH_KEYS_MAX < keys.len() || keys.iter().any(is_odd) {
        return Err(invalid(key, text, &format!("a path of 2 to {PATH_KEYS_MAX} keys such as status.phase")));
    }
    Ok(())
}

fn missing(key: &'static str, example: &'static str) -> SpecError {
    Problem::Missing { example }.at(key)
}

fn invalid(key: &'static str, value: &str, expected: &str) -> SpecError {
    Problem::Invalid { value: value.into(), expected: expected.into() }.at(key)
}

/// Checks the name of a group, version, resource or namespace. These names become part of a URL.
fn check_name(key: &'static str, text: &str, example: &'static str) -> Result<(), SpecError> {
    if text.is_empty() {
        return Err(missing(key, example));
    }
    let is_inner = |c: char| c.is_ascii_lowercase() || c.is_ascii_digit();
    let is_name = text.len() <= NAME_BYTES_MAX
        && text.starts_with(is_inner)
        && text.ends_with(is_inner)
        && text.chars().all(|c| is_inner(c) || c == '-' || c == '.');
    if is_name { Ok(()) } else { Err(invalid(key, text, &format!("a name such as {example}"))) }
}
