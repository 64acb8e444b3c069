//! Chooses the versions at which the past is listed.

use std::collections::BTreeSet;

/// The lowest version from `low` on for which `holds` is true. It must be true for `high`, and stay true once it is.
/// The search begins at `high`, because the answer is usually near it.
///
/// # Errors
///
/// The first error of `holds`.
pub fn first_version<E>(
    mut low: u64,
    mut high: u64,
    mut holds: impl FnMut(u64) -> Result<bool, E>,
) -> Result<u64, E> {
    let mut stride: u64 = 1;
    while low < high {
        let version = high - stride.min((high - low).div_ceil(2));
        if holds(version)? {
            high = version;
        } else {
            low = version + 1;
        }
        stride = stride.saturating_mul(16);
    }
    Ok(high)
}

/// Like [`first_version`], in fewer round trips. `count_holding` gets up to `width` versions, the newest first, and
/// returns for how many of them, from the first on, the condition is true.
///
/// # Errors
///
/// The first error of `count_holding`.
pub fn first_version_in_rounds<E>(
    mut low: u64,
    mut high: u64,
    width: u64,
    mut count_holding: impl FnMut(&[u64]) -> Result<usize, E>,
) -> Result<u64, E> {
    // The answer is usually near `high`, so the first round only looks for the magnitude of the distance.
    let magnitudes = std::iter::successors(Some(64_u64), |distance| distance.checked_mul(16));
    let mut distances = Vec::from_iter((0..width).zip(magnitudes).map(|(_, distance)| distance));
    while low < high {
        let mut versions = Vec::from_iter(distances.iter().map(|it| high.saturating_sub(*it).max(low)));
        versions.dedup();
        let (holding, failing) = versions.split_at(count_holding(&versions)?.min(versions.len()));
        high = holding.last().copied().unwrap_or(high);
        low = failing.first().map_or(low, |version| version + 1);
        let step = (high - low).div_ceil(width + 1);
        distances = (1..=width.max(1)).map(|index| step.saturating_mul(index)).collect();
    }
    Ok(high)
}

/// `low`, and up to twice `count` versions between it and `high`, the newest first. Half of them are evenly spaced, and
/// the others close in on `high`.
pub fn samples(low: u64, high: u64, count: u32) -> Vec<u64> {
    let (span, parts) = (high.saturating_sub(low), u64::from(count) + 1);
    let step = span.div_ceil(parts);
    let even = (0..parts).map(|index| low.saturating_add(step.saturating_mul(index)));
    let near = (1..=count).filter_map(|index| Some(high - step.checked_shr(index)?));
    let all: BTreeSet<u64> =
        even.chain(near).filter(|version| (low..high).contains(version)).chain([low]).collect();
    all.into_iter().rev().collect()
}
