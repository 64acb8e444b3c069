//! Serializes a map as a list of pairs, because JSON keys must be strings.

use serde::{Deserialize, Deserializer, Serialize, Serializer};

pub(crate) fn serialize<'m, M, S: Serializer>(map: &'m M, serializer: S) -> Result<S::Ok, S::Error>
where
    &'m M: IntoIterator<Item: Serialize>,
{
    serializer.collect_seq(map)
}

pub(crate) fn deserialize<'de, M, D: Deserializer<'de>>(deserializer: D) -> Result<M, D::Error>
where
    M: IntoIterator<Item: Deserialize<'de>> + FromIterator<<M as IntoIterator>::Item>,
{
    Ok(Vec::<M::Item>::deserialize(deserializer)?.into_iter().collect())
}
