//! Builds the profiles that a user has written, and checks that they describe finished jobs.

use crate::eligible::find_violation;
use crate::error::Problem;
use crate::min_age::set_min_age;
use crate::profile::Profile;
use crate::profile_error::ProfileError;
use crate::spec::{FinishedSpec, ProfileSpec, TtlSpec};

/// Like [`Profile::from_spec`], for a spec that a user has written. It also fills in defaults, and checks that the profile
/// describes finished jobs and keeps them for a minimum time.
///
/// `is_exempt` gets the name of the profile. If it returns true, the objects need not be jobs.
///
/// # Errors
///
/// The spec is invalid, or fails one of these checks.
pub fn configured_profile(
    mut spec: ProfileSpec,
    is_exempt: impl FnOnce(&str) -> bool,
) -> Result<Profile, ProfileError> {
    let mut built_in = [ProfileSpec::batch_job(), ProfileSpec::volcano_job()].into_iter();
    let built_in = built_in.find(|it| (&it.group, &it.resource) == (&spec.group, &spec.resource));
    let is_built_in = built_in.is_some();
    // If the spec omits `finished` or `ttl`, take them from the built-in profile for the same resource and version.
    if let Some(built_in) = built_in.filter(|it| it.version == spec.version) {
        if spec.finished == FinishedSpec::default() {
            spec.finished = built_in.finished;
        }
        if spec.ttl == TtlSpec::default() {
            spec.ttl = built_in.ttl;
        }
    }
    let profile = Profile::from_spec(&spec).map_err(ProfileError::Invalid)?;
    // No object can have another key, so nothing would be protected.
    if let Some(key) = spec.protect_annotation.as_ref().filter(|key| !is_annotation_key(key)) {
        let expected = "a name such as example.com/protect".into();
        let problem = Problem::Invalid { value: key.clone(), expected };
        return Err(ProfileError::Invalid(problem.at("protectAnnotation")));
    }
    if !is_exempt(profile.name())
        && let Some((key, why)) = find_violation(&spec)
    {
        return Err(ProfileError::NotEligible { name: profile.name().to_owned(), key, why });
    }
    set_min_age(&mut spec, is_built_in)?;
    Profile::from_spec(&spec).map_err(ProfileError::Invalid)
}

/// Whether `key` has the form `NAME` or `DOMAIN/NAME`.
fn is_annotation_key(key: &str) -> bool {
    let is_name = |name: &str| {
        name.starts_with(|c: char| c.is_ascii_alphanumeric())
            && name.ends_with(|c: char| c.is_ascii_alphanumeric())
            && name.chars().all(|c| c.is_ascii_alphanumeric() || "-_.".contains(c))
    };
    key.splitn(2, '/').all(is_name)
}

/// Returns the built-in profiles followed by `given`. A profile in `given` replaces the built-in one for the same
/// resource.
pub fn with_built_in(given: Vec<Profile>) -> Vec<Profile> {
    let mut profiles = vec![Profile::batch_job(), Profile::volcano_job()];
    profiles.retain(|built_in| given.iter().all(|profile| profile.name() != built_in.name()));
    profiles.extend(given);
    profiles
}
