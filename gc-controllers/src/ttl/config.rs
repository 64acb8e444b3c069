//! The YAML file of `--ttl-config`. It lists resources whose objects are deleted some time after they have finished.
//!
//! Each error message is a single line that names the file and, where possible, the profile and the key (R7).

use std::path::Path;

use gc_client::Fields;
use gc_core::ttl::{FinishedSpec, Profile, ProfileSpec, SecondsSpec, TtlSpec};
use gc_telemetry::text::yaml_problem;
use serde::Deserialize;

use crate::ttl::eligible;

/// The default minimum time, in seconds, that a finished object is kept, so that its result can still be read (T7). A
/// profile can override it with `min`.
const MIN_AGE_S: i64 = 60;
/// The maximum number of profiles. Each has its own watch.
const PROFILES_MAX: usize = 100;

/// The content of the `--ttl-config` file.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
struct File {
    profiles: Vec<ProfileSpec>,
}

/// The resources that are exempt from the safety checks of T7. `None` exempts all resources, which is safe
/// for `--ttl-list`, because it only reads.
pub type Allowed<'a> = Option<&'a [String]>;

/// Reads the profiles from the `--ttl-config` file. Returns an empty list if there is no file.
///
/// # Errors
///
/// A one-line message with the file, the key and the problem.
pub fn read(file: Option<&Path>, allowed: Allowed<'_>) -> Result<Vec<Profile>, String> {
    let Some(file) = file else { return Ok(Vec::new()) };
    let error = |what: &str| format!("--ttl-config {}: {what}", file.display());
    let bytes = gc_client::read_file(file, "check the path").map_err(|it| error(&it))?;
    let text = String::from_utf8(bytes)
        .map_err(|_| error("it is not a text file; write profiles in YAML, see docs/ttl.md"))?;
    parse(&text, allowed).map_err(|what| error(&what))
}

/// Returns the built-in profiles followed by `given`. A profile in `given` replaces the built-in one for the same
/// resource.
pub fn with_built_in(given: Vec<Profile>) -> Vec<Profile> {
    let mut profiles = vec![Profile::batch_job(), Profile::volcano_job()];
    profiles.retain(|built_in| given.iter().all(|profile| profile.name() != built_in.name()));
    profiles.extend(given);
    profiles
}

/// Parses the profiles in `text`. Returns a one-line message on error.
pub fn parse(text: &str, allowed: Allowed<'_>) -> Result<Vec<Profile>, String> {
    if text.trim().is_empty() {
        return Err("it is empty; add profiles, see docs/ttl.md".to_owned());
    }
    let file: File = serde_saphyr::from_str(text).map_err(|yaml| {
        let problem = yaml_problem(&yaml.without_snippet());
        if problem.starts_with("multiple YAML documents") {
            return "it has several YAML documents; write all profiles into one list".to_owned();
        }
        problem
    })?;
    if file.profiles.is_empty() || PROFILES_MAX < file.profiles.len() {
        let count = file.profiles.len();
        return Err(format!("profiles: there are {count}; write 1 to {PROFILES_MAX}"));
    }
    let mut profiles: Vec<Profile> = Vec::new();
    for (index, spec) in file.profiles.into_iter().enumerate() {
        let at = |what: String| format!("profiles[{index}].{what}");
        let profile = profile(spec, allowed).map_err(at)?;
        if profiles.iter().any(|other| other.name() == profile.name()) {
            return Err(at(format!("resource: {} already has a profile; merge the two", profile.name())));
        }
        Fields::new(profile.paths()).map_err(|error| format!("profiles[{index}]: {error}"))?;
        profiles.push(profile);
    }
    if let Some(names) = allowed
        && let Some(name) = names.iter().find(|name| profiles.iter().all(|it| it.name() != *name))
    {
        return Err(format!("profiles: there is none for {name}; remove it from --ttl-allowed-resources"));
    }
    Ok(profiles)
}

/// Validates a spec and builds its profile. Error messages begin with the offending key.
fn profile(mut spec: ProfileSpec, allowed: Allowed<'_>) -> Result<Profile, String> {
    let mut built_in = [ProfileSpec::batch_job(), ProfileSpec::volcano_job()].into_iter();
    let built_in = built_in.find(|it| (&it.group, &it.resource) == (&spec.group, &spec.resource));
    let is_built_in = built_in.is_some();
    // If the file omits `finished` or `ttl`, take them from the built-in profile for the same resource and version.
    if let Some(built_in) = built_in.filter(|it| it.version == spec.version) {
        if spec.finished == FinishedSpec::default() {
            spec.finished = built_in.finished;
        }
        if spec.ttl == TtlSpec::default() {
            spec.ttl = built_in.ttl;
        }
    }
    let profile = Profile::new(&spec)?;
    if let Some(names) = allowed
        && names.iter().all(|name| name != profile.name())
        && let Some((key, why)) = eligible::find_violation(&spec)
    {
        let name = profile.name();
        return Err(format!("{key}: {why}; to delete them anyway, add --ttl-allowed-resources {name}"));
    }
    set_min_age(&mut spec, is_built_in)?;
    Profile::new(&spec)
}

/// Rejects TTLs in the file that are below `min`, which defaults to `MIN_AGE_S`. Also stores this default in
/// `spec.min`, except for a resource with a built-in profile: there, users set a TTL on each job and may choose zero.
fn set_min_age(spec: &mut ProfileSpec, is_built_in: bool) -> Result<(), String> {
    let min = SecondsSpec {
        success: spec.min.success.or(Some(MIN_AGE_S)),
        failure: spec.min.failure.or(Some(MIN_AGE_S)),
    };
    if !is_built_in {
        if min.success == Some(0) || min.failure == Some(0) {
            return Err(format!(
                "min: 0 leaves nobody time to read a result; write 1 or more, {MIN_AGE_S} is the default"
            ));
        }
        spec.min = min;
    }
    let ttl = spec.ttl.seconds.iter().map(|seconds| ("ttl.seconds", *seconds));
    let defaults = spec.defaults.iter().map(|default| ("defaults.seconds", default.seconds));
    for (key, seconds) in ttl.chain(defaults) {
        for (seconds, min) in [(seconds.success, min.success), (seconds.failure, min.failure)] {
            if let (Some(seconds), Some(min)) = (seconds, min)
                && seconds < min
            {
                return Err(format!(
                    "{key}: {seconds} is below the minimum age of {min} seconds; raise it, or lower min"
                ));
            }
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use expect_test::{Expect, expect};

    const README: &str = include_str!("../../../docs/ttl.md");

    #[test]
    fn t1_examples_in_the_documentation_are_valid() {
        let examples: Vec<&str> =
            README.split("```yaml\n").skip(1).filter_map(|rest| rest.split("```").next()).collect();
        assert!(2 <= examples.len());
        for example in examples {
            let parsed = parse(example, Some(&[]));
            assert!(parsed.is_ok(), "{example}: {:?}", parsed.err());
        }
    }

    #[test]
    fn t1_omitted_fields_use_the_built_in_profile() {
        let only_min = parse(
            "profiles:\n- {group: batch.volcano.sh, version: v1alpha1, resource: jobs, min: 30}\n\
             - {group: batch, version: v1, resource: jobs, propagation: Background}\n",
            Some(&[]),
        );
        let profiles = only_min.unwrap();
        assert_eq!(profiles[0].paths(), Profile::volcano_job().paths());
        assert_eq!(profiles[1].paths(), Profile::batch_job().paths());
    }

    const NAMESPACES: &str = "profiles:
- version: v1
  resource: namespaces
  finished: {phase: status.phase, success: [Active], time: metadata.creationTimestamp}
  ttl: {seconds: 0}
";

    /// Regression test: the profile in `NAMESPACES` once deleted all namespaces of a cluster within a second.
    #[test]
    fn t7_a_profile_for_namespaces_is_refused() {
        let parse = |text: &str, names: &[String]| parse(text, Some(names)).map(|it| it.len());
        let with_age = NAMESPACES.replace("seconds: 0", "seconds: 60");
        assert_eq!(parse(&with_age, &["namespaces".into()]), Ok(1));
        expect!["profiles[0].ttl.seconds: 0 is below the minimum age of 60 seconds; raise it, or lower min"]
            .assert_eq(&parse(NAMESPACES, &["namespaces".into()]).unwrap_err());
        expect!["profiles: there is none for nodes; remove it from --ttl-allowed-resources"]
            .assert_eq(&parse(&with_age, &["namespaces".into(), "nodes".into()]).unwrap_err());
        for allowed in [&[][..], &["namespace".into()]] {
            expect!["profiles[0].resource: namespaces are not finished jobs: of Kubernetes' own resources only jobs.batch and pods run to an end; to delete them anyway, add --ttl-allowed-resources namespaces"].assert_eq(&parse(NAMESPACES, allowed).unwrap_err());
        }
    }

    /// Parses each line of `script` as a `--ttl-config` file, and compares the minimum age or the error with the
    /// expected `>` line. `JOB` expands to the `batch/v1` Job resource, and `REPORT` to a custom resource.
    #[track_caller]
    fn check_files(script: &Expect) {
        let report = "group: example.org, version: v1, resource: reports, \
                      finished: {conditions: status.conditions, success: [Done]}";
        crate::script::check(script, |line| {
            let text =
                line.replace("JOB", "group: batch, version: v1, resource: jobs").replace("REPORT", report);
            parse(&text, Some(&[])).map_or_else(
                |error| error,
                |profiles| {
                    let shown = format!("{:?}", profiles[0]);
                    shown.split("min: ").nth(1).unwrap().split_inclusive('}').next().unwrap().to_owned()
                },
            )
        });
    }

    #[test]
    fn t7_every_configured_profile_has_a_minimum_age() {
        check_files(&expect![[r#"
            profiles: [{REPORT, ttl: {path: spec.ttl}}]
            > SecondsSpec { success: Some(60), failure: Some(60) }
            profiles: [{REPORT, ttl: {path: spec.ttl}, min: {success: 5}}]
            > SecondsSpec { success: Some(5), failure: Some(60) }
            profiles: [{REPORT, ttl: {path: spec.ttl}, min: 0}]
            > profiles[0].min: 0 leaves nobody time to read a result; write 1 or more, 60 is the default
            profiles: [{REPORT, ttl: {seconds: 59}}]
            > profiles[0].ttl.seconds: 59 is below the minimum age of 60 seconds; raise it, or lower min
            profiles: [{REPORT, ttl: {seconds: 59}, min: {success: 5}}]
            > profiles[0].ttl.seconds: 59 is below the minimum age of 60 seconds; raise it, or lower min
            profiles: [{JOB, defaults: [{seconds: {failure: 0}}]}]
            > profiles[0].defaults.seconds: 0 is below the minimum age of 60 seconds; raise it, or lower min
        "#]]);
    }

    #[test]
    fn r7_config_errors_name_the_key() {
        check_files(&expect![[r#"
            profiles: []
            > profiles: there are 0; write 1 to 100
            profiles: [{JOB, ttls: 5}]
            > unknown field `ttls`, expected one of group, version, resource, finished, ttl, defaults, min, propagation, protectAnnotation at line 1, column 56
            profiles: [{JOB, ttl: {seconds: soon}}]
            > expected a whole number of seconds, or {success: N, failure: N}, at line 1, column 71
            profiles: [{JOB, min: -1}]
            > profiles[0].min: -1 is not a number of seconds from 0 to 2147483647
            profiles: [{JOB, propagation: foreground}]
            > profiles[0].propagation: "foreground" is not one of Foreground, Background, Orphan
            profiles: [{JOB, min: {succes: 1}}]
            > expected a whole number of seconds, or {success: N, failure: N}, at line 1, column 61
            profiles: [{JOB}, {JOB}]
            > profiles[1].resource: jobs.batch already has a profile; merge the two
            profiles: [{group: example.org, version: v1, resource: reports}]
            > profiles[0].finished: needs either conditions or phase
            profiles: [{JOB, ttl: {path: metadata.resourceVersion}}]
            > profiles[0]: metadata.resourceVersion is read for every object and cannot be requested
        "#]]);
    }
}
