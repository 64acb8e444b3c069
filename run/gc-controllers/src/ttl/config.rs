//! The YAML file of `--ttl-config`. It lists resources whose objects are deleted some time after they have finished.

use std::path::Path;

use gc_client::Fields;
use gc_core::ttl::{Profile, ProfileSpec, configured_profile};
use gc_telemetry::text::yaml_problem;
use serde::Deserialize;
use serde::de::DeserializeOwned;

use super::config_error::{ConfigError, Problem};
use super::empty_values::{EmptyKey, Yaml};

/// The maximum number of profiles. Each has its own watch.
const PROFILES_MAX: usize = 100;

/// The content of the `--ttl-config` file.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
struct File {
    profiles: Vec<ProfileSpec>,
}

/// The resources that are exempt from the check that they are finished jobs. `None` exempts all resources, which is safe
/// for `--ttl-list`, because it only reads.
pub type Allowed<'a> = Option<&'a [String]>;

/// Reads the profiles from the `--ttl-config` file. Returns an empty list if there is no file.
///
/// # Errors
///
/// The file cannot be read, or its content is invalid.
pub fn read(file: Option<&Path>, allowed: Allowed<'_>) -> Result<Vec<Profile>, ConfigError> {
    let Some(file) = file else { return Ok(Vec::new()) };
    let error = |problem| ConfigError { file: file.to_owned(), problem };
    let bytes =
        gc_client::read_file(file, "check the path").map_err(|why| error(Problem::Unreadable(why)))?;
    let text = gc_client::decode_text(&bytes).ok_or_else(|| error(Problem::NotText))?;
    parse(&text, allowed).map_err(error)
}

/// Parses the profiles in `text`.
///
/// # Errors
///
/// The first problem in the text.
pub fn parse(text: &str, allowed: Allowed<'_>) -> Result<Vec<Profile>, Problem> {
    if text.trim().is_empty() {
        return Err(Problem::Empty);
    }
    let structure: Yaml = from_yaml(text)?;
    if let Some(EmptyKey { key, line }) = structure.find_empty_key() {
        return Err(Problem::EmptyValue { key, line });
    }
    let file: File = from_yaml(text)?;
    if file.profiles.is_empty() || PROFILES_MAX < file.profiles.len() {
        return Err(Problem::ProfileCount { count: file.profiles.len(), max: PROFILES_MAX });
    }
    let is_exempt = |name: &str| allowed.is_none_or(|names| names.iter().any(|it| it == name));
    let mut profiles: Vec<Profile> = Vec::new();
    for (index, spec) in file.profiles.into_iter().enumerate() {
        let profile = configured_profile(spec, is_exempt).map_err(|error| Problem::Profile(index, error))?;
        if profiles.iter().any(|other| other.name() == profile.name()) {
            return Err(Problem::Duplicate(index, profile.name().to_owned()));
        }
        Fields::new(profile.paths()).map_err(|why| Problem::Fields(index, why))?;
        profiles.push(profile);
    }
    if let Some(names) = allowed
        && let Some(name) = names.iter().find(|name| profiles.iter().all(|it| it.name() != *name))
    {
        return Err(Problem::AllowedWithoutProfile(name.clone()));
    }
    Ok(profiles)
}

fn from_yaml<T: DeserializeOwned>(text: &str) -> Result<T, Problem> {
    serde_saphyr::from_str_with_options(text, gc_client::yaml_options()).map_err(|yaml| {
        let problem =
            gc_client::exceeded_yaml_limit(&yaml).unwrap_or_else(|| yaml_problem(&yaml.without_snippet()));
        if problem.starts_with("multiple YAML documents") {
            Problem::SeveralDocuments
        } else {
            Problem::Yaml(problem)
        }
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use expect_test::{Expect, expect};

    const README: &str = include_str!("../../../../docs/ttl.md");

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
        let parse = |text: &str, names: &[String]| {
            parse(text, Some(names)).map(|it| it.len()).map_err(|it| it.to_string())
        };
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
        gc_fixtures::script::check(script, |line| {
            let text =
                line.replace("JOB", "group: batch, version: v1, resource: jobs").replace("REPORT", report);
            parse(&text, Some(&[])).map_or_else(
                |error| error.to_string(),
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
    fn t7_empty_values_that_delete_more_are_refused() {
        let problem = |keys: &str| {
            let text = format!("profiles:\n- group: batch\n  version: v1\n  resource: jobs\n  {keys}\n");
            parse(&text, Some(&[])).err().map(|problem| problem.to_string())
        };
        let refused = [
            ("defaults:\n  - namespace:\n    seconds: 600", "defaults.namespace", 6),
            ("defaults:\n  - seconds: 600\n    namespace: ''", "defaults.namespace", 7),
            ("protectAnnotation:", "protectAnnotation", 5),
            ("propagation: null", "propagation", 5),
            ("min:\n    success: 600\n    failure:", "min.failure", 7),
            ("ttl: {seconds: }", "ttl", 5),
            ("finished:", "finished", 5),
        ];
        for (keys, key, line) in refused {
            let expected = format!("{key}: needs a value at line {line}; for the default, remove the key");
            assert_eq!(problem(keys), Some(expected));
        }
        for keys in [
            "defaults: []",
            "ttl: {path: null, seconds: 600}",
            "defaults: [{seconds: {success: 60, failure: }}]",
        ] {
            assert_eq!(problem(keys), None, "{keys}");
        }
    }

    #[test]
    fn r7_config_errors_name_the_key() {
        check_files(&expect![[r#"
            profiles: []
            > profiles: there are 0; write 1 to 100
            profiles: [{JOB, ttls: 5}]
            > unknown field `ttls`, expected one of `group`, `version`, `resource`, `finished`, `ttl`, `defaults`, `min`, `propagation`, `protectAnnotation` at line 1, column 56
            profiles: [{JOB, ttl: {seconds: soon}}]
            > expected a whole number of seconds, or {success: N, failure: N}, at line 1, column 71
            profiles: [{JOB, min: -1}]
            > profiles[0].min: -1 is not a number of seconds from 0 to 2147483647
            profiles: [{JOB, propagation: foreground}]
            > profiles[0].propagation: "foreground" is not one of Foreground, Background, Orphan
            profiles: [{JOB, protectAnnotation: <no value>}]
            > profiles[0].protectAnnotation: "<no value>" is not a name such as example.com/protect
            profiles: [{JOB, protectAnnotation: /keep}]
            > profiles[0].protectAnnotation: "/keep" is not a name such as example.com/protect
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
