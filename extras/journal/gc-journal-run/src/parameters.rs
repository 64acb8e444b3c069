//! The URL query parameters of `/debug/journal/deleted`.

use std::time::Duration;

use gc_graph::Uid;
use gc_journal::journal::DeletionQuery;
use jiff::Timestamp;

/// The period without `since`.
const DEFAULT_PERIOD: Duration = Duration::from_secs(3_600);
/// The number of objects without `limit`, and of causes without `causes`.
const DEFAULT_LIMIT: usize = 100;
/// The number of deletions outside of cascades without `others`.
const DEFAULT_OTHERS: usize = 10;

/// A query parameter that is unknown or has an invalid value.
#[derive(Debug, thiserror::Error)]
#[error("invalid parameter {key:?} with the value {value:?}; use {expected}")]
pub struct InvalidParameter {
    key: String,
    value: String,
    expected: &'static str,
}

pub(crate) fn parse(
    parameters: &[(String, String)],
    now: Timestamp,
) -> Result<DeletionQuery, InvalidParameter> {
    let ago = |period: Duration| now.checked_sub(period).unwrap_or_default().max(Timestamp::UNIX_EPOCH);
    let mut query = DeletionQuery::default();
    (query.since, query.objects_max, query.causes_max) = (ago(DEFAULT_PERIOD), DEFAULT_LIMIT, DEFAULT_LIMIT);
    query.others_max = DEFAULT_OTHERS;
    for (key, value) in parameters {
        let invalid = |expected| InvalidParameter { key: key.clone(), value: value.clone(), expected };
        match key.as_str() {
            "namespace" => value.clone_into(&mut query.namespace),
            "because" => value.clone_into(&mut query.because),
            "type" => value.clone_into(&mut query.type_name),
            "name" => value.clone_into(&mut query.name),
            "search" => value.clone_into(&mut query.search),
            "limit" => query.objects_max = value.parse().map_err(|_| invalid("a number"))?,
            "causes" => query.causes_max = value.parse().map_err(|_| invalid("a number"))?,
            "others" => query.others_max = value.parse().map_err(|_| invalid("a number"))?,
            "since" => {
                let time =
                    value.parse().map(Duration::from_secs).map(ago).or_else(|_| value.parse::<Timestamp>());
                query.since = time.map_err(|_| invalid("seconds, or a time such as 2026-01-31T08:00:00Z"))?;
            }
            "continue" if value.is_empty() => {}
            "continue" => {
                let after =
                    value.split_once('_').and_then(|(time, uid)| Some((time.parse().ok()?, Uid::new(uid))));
                query.after = Some(after.ok_or_else(|| invalid("the field continue of the previous page"))?);
            }
            _ => {
                return Err(invalid(
                    "since, namespace, because, type, name, search, limit, causes, others or continue",
                ));
            }
        }
    }
    Ok(query)
}
